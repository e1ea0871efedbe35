// Listing and selecting named databases, as an admin and as a tenant.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";

import { assertUsable, button, goTo, KEEPS_PAGES, launch, NARROW, open, picture, sees, submit } from "../support/browser.js";
import { Cluster, tidegate } from "../support/nodes.js";

const cluster = new Cluster(2);
const [n1, n2] = cluster.nodes;
let browser, admin, tenant;

before(async () => {
  const file = join(cluster.dir, "tokens");
  admin = await tidegate("token", "create", "root", "--role=admin", "--file", file);
  tenant = await tidegate("token", "create", "ann", "--role=write", "--database=blog", "--file", file);
  [browser] = await Promise.all([launch(), cluster.startPair("--tokens-file", file)]);
  const url = `--url=unix:${n1.dir}/local.sock`;
  await tidegate("db", "enable", url);
  await cluster.ready();
  for (const name of ["blog", "wiki"]) {
    await tidegate("db", "create", name, url);
    await tidegate("sql", url, "--database", name, "-c", `CREATE TABLE of_${name} (v)`);
  }
});
after(() => Promise.all([browser?.close(), cluster.remove()]));

async function signedIn(t, token) {
  const page = await open(t, browser, `${n2.url}/ui/`);
  await page.locator("input[type=password]").fill(token.trim());
  await page.keyboard.press("Enter");
  return page;
}

test("an admin lists the databases, and every view follows the selection", async (t) => {
  const page = await signedIn(t, admin);
  await goTo(page, "Databases");
  await sees(page, "2 named databases");
  await assertUsable(page, "databases");
  await page.getByRole("link", { name: "wiki" }).click();
  await sees(page, "of_wiki");
  await submit(page, "INSERT INTO of_wiki VALUES (1)");
  await sees(page, "1 row changed");
  await goTo(page, "Convergence");
  await sees(page, "Proven equal");
  await button(page, "Run check").click();
  await sees(page, "The check of n2 has started");
  await goTo(page, "Activity");
  await sees(page, "of_wiki");
  await goTo(page, "Cluster");
  await picture(page, "databases-cluster");
  await page.goto(`${n2.url}/ui/?database=none`);
  await sees(page, "does not exist");
});

test("Back does not undo Sign out", async (t) => {
  const keeping = await launch(KEEPS_PAGES);
  t.after(() => keeping.close());
  const page = await keeping.newPage();
  await page.addInitScript(() => addEventListener("pageshow", (it) => it.persisted && (sessionStorage.restored = 1)));
  await page.goto(`${n2.url}/ui/`);
  await page.locator("input[type=password]").fill(admin.trim());
  await page.keyboard.press("Enter");
  await goTo(page, "Databases");
  await page.getByRole("link", { name: "wiki" }).click();
  await sees(page, "of_wiki");
  await button(page, "Sign out").click();
  await page.locator("input[type=password]").waitFor();
  await page.evaluate(() => history.back());
  await page.waitForURL((url) => !url.search);
  await page.locator("input[type=password]").waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.restored), "1");
  assert.equal(await page.getByText("wiki").count(), 0);
});

test("the list shows access, migration and usage", async (t) => {
  const [url, folder] = [`--url=unix:${n1.dir}/local.sock`, join(cluster.dir, "migrations")];
  mkdirSync(folder);
  writeFileSync(join(folder, "0001_tags.sql"), "CREATE TABLE tags (v);");
  await tidegate("db", "migrate", folder, "--accept-history", "--database=blog", url);
  await tidegate("db", "suspend", "blog", "--read-only", url);
  const page = await signedIn(t, admin);
  await goTo(page, "Databases");
  await sees(page, "Read-only");
  await button(page, "Migration of blog: Show").click();
  await sees(page, "0001_tags");
  await button(page, "Usage").click();
  await sees(page, "Rows scanned");
  await assertUsable(page, "databases-usage");
});

test("a tenant begins in its own database, and sees no other", async (t) => {
  const page = await signedIn(t, tenant);
  await sees(page, "1 named database");
  assert.doesNotMatch(await page.locator("body").innerText(), /wiki/);
  await page.setViewportSize(NARROW);
  await assertUsable(page, "databases-narrow");
  await page.goto(`${n2.url}/ui/?database=blog#data`);
  await sees(page, "of_blog");
  await page.goto(`${n2.url}/ui/?database=wiki#data`);
  await sees(page, "not valid for the database");
});
