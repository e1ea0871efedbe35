// The page behind a proxy that takes the nodes in turn. The suite `proxies` starts the cluster, and runs
// node proxied.js URL PRIMARY PRIMARY_PID OTHER_PID…

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { button, confirm, goTo, launch, open, picture, sees, submit } from "./support/browser.js";

const [url, primary, primaryPid, ...otherPids] = process.argv.slice(2);
const browser = await launch();
after(() => browser.close());

/** Runs statements in a new stream, which stays open. */
async function post(prefix, ...texts) {
  const body = JSON.stringify({ requests: texts.map((sql) => ({ type: "execute", stmt: { sql } })) });
  assert.ok((await fetch(`${url}${prefix}/v2/pipeline`, { method: "POST", body })).ok);
}

async function useEveryView(page, table) {
  const { control } = await (await fetch(`${url}/status`)).json();
  const replica = control.members.find(({ node, leads }) => !leads && node !== primary).node;
  await goTo(page, /^Data$/);
  await submit(page, `BEGIN; CREATE TABLE ${table} (body); INSERT INTO ${table} VALUES ('ebb'); COMMIT`);
  await sees(page, "4 of 4 statements ran");
  await page.getByRole("link", { name: table }).click();
  await sees(page, "body 1 ebb");
  await post("", `UPDATE ${table} SET body = 'flood'`);
  await sees(page, "body 1 flood");

  await goTo(page, "Convergence");
  await button(page, "Run check").and(page.locator(":enabled")).first().click();
  await sees(page, new RegExp(`${table}\\W+equal`));

  await goTo(page, "Activity");
  await post("/node/@primary", "BEGIN IMMEDIATE", `DROP TABLE ${table}`);
  const holder = page.getByRole("row").filter({ hasText: "holds the write lock" });
  await holder.getByRole("button").click();
  await confirm(page, "Kill");
  await holder.waitFor({ state: "detached" });
  await button(page, `Drain ${replica}`).click();
  await confirm(page, "Drain");
  await button(page, `End drain of ${replica}`).click();
  await button(page, `Drain ${replica}`).waitFor();

  await goTo(page, "Databases");
  await sees(page, /1 named database.* shop/);
  await picture(page, `proxied-databases-${table}`);
}

test("every view works through the proxy alone, before and after a failover", async (t) => {
  const page = await open(t, browser, `${url}/ui/`);
  // The policy lacks the own address of the node that served the page, which the page tries when the proxy fails.
  page.expectFault(/\/ui\/identity/);
  // The page would otherwise move to a node's own address.
  await page.route(
    ({ origin }) => origin !== url,
    (route) => route.abort(),
  );
  await sees(page, /Primary Ready .* Replica Ready .* Replica Ready/);
  await useEveryView(page, "earlier");
  // The proxy's header takes the request for the list to the primary.
  await sees(page, new RegExp(`Live via (?!${primary}).* On ${primary} `, "i"));

  await goTo(page, "Cluster");
  process.kill(Number(primaryPid), "SIGKILL");
  await sees(page.getByRole("region", { name: "Health" }), `${primary} does not answer`);
  await sees(page, /epoch [2-9].* Primary Ready .* Replica Ready/);
  await picture(page, "proxied-failed-over");
  await useEveryView(page, "later");

  await goTo(page, /^Data$/);
  for (const pid of otherPids) process.kill(Number(pid), "SIGKILL");
  await submit(page, "DELETE FROM later");
  await sees(page, /A proxy got no answer from a node \(HTTP 50\d\)\. Writes may have taken effect/);
  await picture(page, "proxied-gone");
});
