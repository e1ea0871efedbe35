// What the page does with users' data, and how it can be used: console, CSV, markup, widths, keyboard.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";

import {
  assertUsable,
  button,
  goTo,
  launch,
  measure,
  NARROW,
  nodeCard,
  open,
  sees,
  submit,
  WIDE,
} from "../support/browser.js";
import { Cluster } from "../support/nodes.js";

const MARKUP = `<img src=x onerror=alert(1)>"'&amp;</table>`;
const name = `"${MARKUP.replaceAll('"', '""')}"`;
const text = `'${MARKUP.replaceAll("'", "''")}'`;

const cluster = new Cluster(2);
const [n1] = cluster.nodes;
let browser;

before(async () => {
  await cluster.import(`
    CREATE TABLE orders (id INTEGER PRIMARY KEY, customer TEXT NOT NULL, total REAL DEFAULT 0);
    CREATE INDEX orders_by_customer ON orders (customer);
    INSERT INTO orders SELECT value, 'customer ' || (value % 7), value * 1.25 FROM generate_series(1, 60);
    CREATE VIEW large_orders AS SELECT *, total*2 FROM orders WHERE total > 5`);
  [browser] = await Promise.all([launch(), cluster.startPair("--backup-to", `${cluster.dir}/archive`)]);
  await n1.sql(`CREATE TABLE ${name} (${name} TEXT DEFAULT ${text}); INSERT INTO ${name} VALUES (${text})`);
});
after(() => Promise.all([browser?.close(), cluster.remove()]));

test("a pair is drawn from files of the node alone, under 300 kB", async (t) => {
  const page = await open(t, browser, `${n1.url}/version`);
  const { ms, bytes, files } = await measure(page, `${n1.url}/ui`);
  t.diagnostic(`first content after ${ms} ms, ${bytes} bytes`);
  assert.ok(bytes > 50_000 && bytes < 300_000, `${bytes} bytes`);
  assert.deepEqual(
    files.filter((file) => !file.startsWith(`${n1.url}/ui/`)),
    [],
  );
  const { version } = await n1.status();
  await sees(nodeCard(page, "n1"), `Primary Ready Version ${version}`);
  await sees(nodeCard(page, "n2"), /Replica Ready Version .* Disk .* Proven equal/);
  await sees(page, /lag [\d.]+ m?s/);
  await sees(page, /Recoverable up to (just now|\d+ s ago)/);
  await sees(page.locator(".legend").first(), /n1 [\d.]+ n2 [\d.]+/);
});

test("markup in names, values, definitions and errors stays text", async (t) => {
  const page = await open(t, browser, `${n1.url}/ui/#data`);
  const assertInert = async () => assert.equal(await page.locator("main img, dialog img").count(), 0);
  await page.getByRole("link", { name: MARKUP }).click();
  await sees(page.getByRole("group", { name: "Rows" }), `Row ${MARKUP} 1 ${MARKUP}`);
  await button(page, "Open row 1").click();
  await sees(page.getByRole("dialog"), `${MARKUP} text ${MARKUP}`);
  await assertInert();
  await page.keyboard.press("Escape");
  await button(page, "Schema").click();
  await sees(page, `DEFAULT ${text}`);
  await assertInert();
  await page.getByRole("link", { name: "SQL console" }).click();
  await submit(page, `SELECT * FROM "<img src=y>"`);
  await sees(page, "no such table: <img src=y>");
  await assertInert();
  await goTo(page, "Convergence");
  await sees(page.getByRole("list", { name: "Tables of n2" }), MARKUP);
  await assertInert();
  await assert.rejects(
    page.evaluate(() => (document.body.innerHTML = "<b>")),
    /TrustedHTML/,
  );
  page.expectFault(/TrustedHTML/);
});

test("the console shows the shell's errors, explains, and leaves no transaction open", async (t) => {
  const page = await open(t, browser, `${n1.url}/ui/#data`);
  for (const sql of ["SELECT id,\n  custmer FROM orders", "SELECT 1;\nSELECT 'é' FRM orders x"]) {
    const [message, ...excerpt] = (await n1.sql(sql).catch((error) => error.stderr)).trimEnd().split("\n");
    await submit(page, sql);
    await sees(page, `Line 2: ${message.replace("tidegate: ", "")}`);
    assert.equal(await page.locator(".excerpt").textContent(), excerpt.map((line) => line.slice(2)).join("\n"));
  }
  await submit(page, "DELETE FROM orders WHERE customer = 'customer 1'", "Explain");
  await sees(page, /Query plan .*orders_by_customer/);
  await submit(page, "BEGIN; DELETE FROM orders");
  await sees(page, "The open transaction was rolled back");
  assert.equal(await n1.sql("SELECT count(*) FROM orders"), "60\n");
  await submit(
    page,
    `CREATE TABLE notes (note); -- a; comment
     CREATE TRIGGER noted AFTER UPDATE ON orders BEGIN INSERT INTO notes VALUES (CASE WHEN 1 THEN 'a;b' END); END;
     UPDATE orders SET total = total WHERE id < 3; SELECT group_concat(note), 9223372036854775807, 1.0, x'00ff', NULL FROM notes`,
  );
  await sees(page, /Line 3: 2 rows changed .* a;b,a;b 9223372036854775807 1\.0 x'00ff' NULL/);
  await page.getByRole("link", { name: "notes" }).waitFor();
});

test("views, hidden rowids and long values are read by page", async (t) => {
  await n1.sql(
    `CREATE TABLE odd (rowid, body); INSERT INTO odd VALUES ('mine', hex(zeroblob(500000))), (NULL, zeroblob(9000))`,
  );
  const page = await open(t, browser, `${n1.url}/ui/#data?table=odd`);
  await sees(page.getByRole("group", { name: "Rows" }), /1 mine 0{120}… 2 NULL x'0+…/);
  await page.getByRole("link", { name: "large_orders" }).click();
  await button(page, "Next").click();
  await sees(page.getByRole("group", { name: "Rows" }), / 51 55 customer 6 68\.75 137\.5 .* 75\.0 150\.0/);
  await page.goto(`${n1.url}/ui/#data?table=gone`);
  await sees(page, "There is no table gone.");
});

test("a table that is shown follows its rows and its schema", async (t) => {
  await n1.sql(`CREATE TABLE "live, ""1""" (body); INSERT INTO "live, ""1""" VALUES ('ebb')`);
  const page = await open(t, browser, `${cluster.nodes[1].url}/ui/#data?table=${encodeURIComponent('live, "1"')}`);
  await sees(page, /body 1 ebb/);
  for (const [sql, shown] of [
    ["UPDATE % SET body = 'flood'", /body 1 flood/],
    ["ALTER TABLE % ADD COLUMN height DEFAULT 4", /body height 1 flood 4/],
    ["DELETE FROM %", "No rows."],
    ["DROP TABLE %", "There is no table"],
  ]) {
    await n1.sql(sql.replace("%", '"live, ""1"""'));
    await sees(page, shown);
  }
});

test("a CSV download starts no formula, and equals the shell's", async (t) => {
  const sql = `SELECT '=1+1' AS "@head", -5 AS n, '-5' AS t, ' +x' AS s, 'a;=b' || char(10) || '"@c' AS inner_cell, NULL AS z`;
  const page = await open(t, browser, `${n1.url}/ui/#data`);
  await submit(page, sql);
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "CSV").click()]);
  const expected = `"'@head","n","t","s","inner_cell","z"\r\n"'=1+1",-5,"'-5","' +x","a;'=b\n'""@c",\r\n`;
  assert.equal(readFileSync(await download.path(), "utf8"), `\ufeff${expected}`);
  assert.equal(await n1.sql(sql, "spreadsheet"), expected);
});

test("every view fits 360 and 1,600 pixels and passes axe, light and dark", async (t) => {
  const page = await open(t, browser, `${n1.url}/ui/`);
  const views = {
    cluster: "Proven equal",
    convergence: "tables compared",
    "data?table=orders": "customer 3",
    activity: "Switch over",
  };
  for (const [size, colorScheme] of [
    [WIDE, "light"],
    [NARROW, "dark"],
  ]) {
    await page.setViewportSize(size);
    await page.emulateMedia({ colorScheme });
    for (const [view, content] of Object.entries(views)) {
      await page.goto(`${n1.url}/ui/#${view}`);
      await sees(page, content);
      await assertUsable(page, `${view.split("?")[0]}-${size.width}`);
    }
  }
  const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  const dark = await background();
  await button(page, "Switch between light and dark").click();
  await page.reload();
  assert.notEqual(await background(), dark);
});

test("the keyboard alone runs a query, and the focus outlasts refreshes", async (t) => {
  const page = await open(t, browser, `${n1.url}/ui/`);
  const tabTo = async (target) => {
    await target.waitFor();
    for (let presses = 0; !(await target.evaluate((element) => element === document.activeElement)); presses++) {
      assert.ok(presses < 40, "it is not in the tab order");
      await page.keyboard.press("Tab");
    }
  };
  await sees(page, "Proven equal");
  await tabTo(page.getByRole("link", { name: "Data" }));
  await page.keyboard.press("Enter");
  await page.getByRole("link", { name: "large_orders" }).waitFor();
  await tabTo(page.getByRole("textbox", { name: "SQL" }));
  await page.keyboard.type("SELECT 4200 ");
  for (let refreshes = 0; refreshes < 2; refreshes++) await page.waitForResponse(/n1\/report/);
  await page.keyboard.type("+ 42");
  await page.keyboard.press("Control+Enter");
  await sees(page, "4242");
});
