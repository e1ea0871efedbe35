// Steering a pair from the page, and that no other page can.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request } from "node:http";
import { after, before, test } from "node:test";

import {
  assertUsable,
  button,
  confirm,
  goTo,
  launch,
  NARROW,
  nodeCard,
  open,
  picture,
  sees,
} from "../support/browser.js";
import { Cluster, sqlite, until } from "../support/nodes.js";

/** No time limit ends the transaction that the page is to kill. */
const PATIENT = ["transaction-idle", "transaction-permit-idle", "transaction-total", "stream-idle"].map(
  (flag) => `--${flag}=5m`,
);

const cluster = new Cluster(2);
const [n1, n2] = cluster.nodes;
let browser;

before(async () => {
  await cluster.import(`
    CREATE TABLE Orders (id INTEGER PRIMARY KEY, customer TEXT, total REAL);
    INSERT INTO Orders SELECT value, 'customer ' || value, value * 1.25 FROM generate_series(1, 900);
    INSERT INTO Orders VALUES (9007199254740993, 'beyond a double', 1);
    CREATE TABLE products (name); INSERT INTO products VALUES ('anchor')`);
  [browser] = await Promise.all([launch(), cluster.startPair(...PATIENT)]);
});
after(() => Promise.all([browser?.close(), cluster.remove()]));

/** Runs statements in a new stream, which stays open. Resolves to the first result. */
async function post(...texts) {
  const body = JSON.stringify({ requests: texts.map((sql) => ({ type: "execute", stmt: { sql } })) });
  return (await (await fetch(`${n1.url}/v2/pipeline`, { method: "POST", body })).json()).results[0];
}

test("a page of another origin can neither call a node nor frame its dashboard", async (t) => {
  const site = createServer((_, response) =>
    response.setHeader("content-type", "text/html").end("<title>Another site</title>"),
  );
  await once(site.listen(0, n1.host), "listening");
  t.after(() => site.close());
  const page = await open(t, browser, `http://${n1.host}:${site.address().port}/`);
  for (const path of ["/ui/api/nodes/n1/drain", "/ui/api/nodes/n2/drain", "/admin/v1/drain"]) {
    const send = (url) =>
      fetch(url, { method: "POST", mode: "no-cors" })
        .catch(() => null)
        .then(() => null);
    await page.evaluate(send, n1.url + path);
  }
  assert.deepEqual([(await n1.status()).draining, (await n2.status()).draining], [false, false]);
  await assert.rejects(
    page.evaluate((url) => fetch(url, { method: "POST" }), `${n1.url}/ui/api/session`),
    /Failed to fetch/,
  );
  const frame = (src) =>
    new Promise((onload) => document.body.append(Object.assign(document.createElement("iframe"), { src, onload })));
  await page.evaluate(frame, `${n1.url}/ui/`);
  assert.notEqual(page.frames()[1].url(), `${n1.url}/ui/`);
  page.expectFault(/frame-ancestors/);
});

test("without tokens a node admits its own page by its address, and not by a name that could be rebound", async () => {
  const statusFor = async (host) => {
    const headers = { host, origin: `http://${host}` };
    const [response] = await once(request(`${n1.url}/ui/api/session`, { method: "POST", headers }).end(), "response");
    return response.resume().statusCode;
  };
  assert.deepEqual([await statusFor(`${n1.host}:18080`), await statusFor("rebound.example:18080")], [200, 403]);
});

test("the holder of the write lock is named and killed, and the statement behind it goes on", async (t) => {
  const page = await open(t, browser, `${n2.url}/ui/#activity`);
  // After a schema statement a transaction cannot be suspended, and keeps the write lock.
  await post("BEGIN IMMEDIATE", "CREATE TABLE pinned (a)", "UPDATE products SET name = '<b>held</b>'");
  // It gives up after a while, and is then sent again.
  const waiter = until("the insert", async () => (await post("INSERT INTO products VALUES ('rope')"))?.type === "ok");
  const holder = page.getByRole("row").filter({ hasText: "holds the write lock" });
  await sees(holder, /Idle in transaction .* UPDATE products SET name = '<b>held<\/b>'/);
  await sees(page, /Session \d+ has held the write lock .* blocked by \d+/);
  await picture(page, "activity-blocked");
  await page.setViewportSize(NARROW);
  await assertUsable(page, "activity-blocked-360");
  await holder.getByRole("button").click();
  await sees(page.getByRole("dialog"), "Its transaction is rolled back");
  await confirm(page, "Kill");
  await waiter;
  assert.equal(await n1.sql("SELECT name FROM products"), "anchor\nrope\n");
  await sees(page.getByRole("group", { name: "Statement statistics" }), /INSERT INTO products VALUES \(\.\.\.\)/);
});

test("a suspended transaction that keeps a write waiting is a problem of the cluster, and is killed", async (t) => {
  const page = await open(t, browser, `${n2.url}/ui/`);
  await post("PRAGMA tidegate_transactions = concurrent", "BEGIN IMMEDIATE", "DELETE FROM Orders WHERE id = 3");
  const update = "UPDATE Orders SET total = 0 WHERE id = 3";
  const waiter = until("the update", async () => (await post(update))?.type === "ok");
  await sees(page.getByRole("region", { name: "Health" }), /Session \d+ on n1 keeps 1 statement waiting/);
  await picture(page, "cluster-blocked");
  await page.getByRole("link", { name: "Open activity" }).click();
  await sees(page, /Session \d+ holds a lock .* blocked by \d+ on row 3 of table "orders"/);
  await picture(page, "activity-row-lock");
  await page.getByRole("row").filter({ hasText: "Idle in transaction" }).getByRole("button").click();
  await confirm(page, "Kill");
  await waiter;
  assert.equal(await n1.sql("SELECT total FROM Orders WHERE id = 3"), "0.0\n");
});

test("a drain and a switchover tell their cost, and wait for a confirmation", async (t) => {
  const page = await open(t, browser, `${n2.url}/ui/#activity`);
  await button(page, "Drain n1").click();
  await sees(page.getByRole("dialog"), /Nodes that stay ready n2 n1 stays the primary/);
  await page.keyboard.press("Enter");
  await button(page, "Drain n2").click();
  await confirm(page, "Drain");
  await button(page, "End drain of n2").waitFor();
  assert.deepEqual([(await n1.status()).draining, (await n2.status()).draining], [false, true]);
  await button(page, "End drain of n2").click();
  await button(page, "Switch over to n2").click();
  await sees(page.getByRole("dialog"), /No committed write is lost.* Lag of n2/);
  await assertUsable(page, "switchover");
  await confirm(page, "Switch over");
  await goTo(page, "Cluster");
  await sees(nodeCard(page, "n2"), "Primary Ready");
  await sees(nodeCard(page, "n1"), "Replica Ready");
});

test("a replica that differs is shown side by side, and repaired", async (t) => {
  const [primary, replica] = (await n1.status()).role === "primary" ? [n1, n2] : [n2, n1];
  await replica.stop();
  await sqlite(
    `${replica.dir}/tidegate.db`,
    `UPDATE Orders SET customer = '<i>other</i>' WHERE id = 7; DELETE FROM Orders WHERE id = 9007199254740993;
     INSERT INTO Orders VALUES (901, 'extra', 0)`,
  );
  replica.start();
  const page = await open(t, browser, `${primary.url}/ui/`);
  await sees(page.getByRole("region", { name: "Health" }), `${replica.name} differs from the primary`);
  await picture(page, "cluster-diverged");
  await page.getByRole("link", { name: "Open convergence" }).click();
  await sees(page, /Orders\W+differs.* products\W+equal/);
  const sides = page.getByRole("group", { name: "Both sides of the row" });
  await button(page, "Orders, row 7 changed").click();
  await sees(sides, /id 7 7 customer \(differs\) customer 7 <i>other<\/i> total 8\.75 8\.75/);
  await assertUsable(page, "differences");
  await button(page, `Orders, row 9007199254740993 missing on ${replica.name}`).click();
  await sees(sides, "beyond a double no such row");
  await button(page, `Orders, row 901 only on ${replica.name}`).click();
  await sees(sides, "no such row extra");
  await page.setViewportSize(NARROW);
  await assertUsable(page, "differences-360");
  await button(page, "Repair…").click();
  await sees(page.getByRole("dialog"), "fetches 3 rows");
  await confirm(page, "Repair");
  await sees(page, "Proven equal");
  assert.equal(await replica.sql("SELECT * FROM Orders"), await primary.sql("SELECT * FROM Orders"));
});

test("a node whose dashboard is off serves no page and takes no call, and is still drawn", async (t) => {
  await n1.stop();
  n1.start("--dashboard=false");
  await n1.ready();
  for (const [method, path] of [
    ["GET", "/ui/"],
    ["GET", "/ui/main.js"],
    ["POST", "/ui/api/session"],
  ]) {
    assert.equal((await fetch(n1.url + path, { method })).status, 404, path);
  }
  const page = await open(t, browser, `${n2.url}/ui/`);
  await sees(nodeCard(page, "n1"), /Ready .*has the dashboard turned off/);
  const refusal = await fetch(`${n2.url}/ui/api/nodes/n1/drain`, { method: "POST" });
  assert.deepEqual([refusal.status, (await n1.status()).draining], [502, false]);
});
