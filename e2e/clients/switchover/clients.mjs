// Each turn of a client adds one to both counters. No turn may fail, and the counters must end at the number of turns.
//
// A switchover gives the open transactions one second in all, and they take the write lock one after another. So that
// they fit on a busy machine, the kinds of transactions take turns: each switchover meets one kind, through every node.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

const require = createRequire(new URL("../node/package.json", import.meta.url));
const { createClient } = require("@libsql/client");
const { connect } = await import(
  new URL("../node/node_modules/@tursodatabase/serverless/dist/index.js", import.meta.url)
);

const run = promisify(execFile);
const urls = process.env.HTTP_PORTS.split(" ").map((port) => `http://127.0.0.1:${port}`);
const BOTH = "UPDATE t SET a = a + 1, b = b + 1";
const HALVES = ["UPDATE t SET a = a + 1", "UPDATE t SET b = b + 1"];
const turns = {};
const failures = [];

/** Resolves after the first turn, to a function that stops the client. */
async function repeat(name, turn) {
  turns[name] ??= 0;
  const take = () =>
    turn().then(
      () => turns[name]++,
      (error) => failures.push(`${name}: ${error.message}`),
    );
  await take();
  let isStopped = false;
  const running = (async () => {
    while (!isStopped) await take();
  })();
  return () => {
    isStopped = true;
    return running;
  };
}

async function transact(client) {
  const transaction = await client.transaction("write");
  try {
    for (const sql of HALVES) await transaction.execute(sql);
    await transaction.commit();
  } finally {
    transaction.close();
  }
}

async function mysqli(way, port) {
  const name = `mysqli ${way}`;
  const running = run("php", ["client.php", way], { env: { ...process.env, MYSQL_PORT: port } });
  await Promise.race([running, once(running.child.stdout, "data")]);
  return async () => {
    running.child.stdin.end();
    const told = JSON.parse((await running).stdout);
    turns[name] = (turns[name] ?? 0) + told.turns;
    failures.push(...told.failures.map((message) => `${name}: ${message}`));
  };
}

const stopAll = (clients) => Promise.all(clients.map((stop) => stop()));

/** The index of the primary, once every node is ready. */
async function primary() {
  for (;;) {
    await sleep(500);
    const all = await Promise.all(urls.map(async (url) => (await fetch(`${url}/status`)).json()));
    const index = all.findIndex((status) => status.role === "primary");
    if (all.every((status) => status.ready) && all[index]?.control.members.every((member) => member.in_sync)) return index;
  }
}

await primary();
for (const url of urls) {
  // A node has what was written through it.
  await createClient({ url }).batch([
    "CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, a INTEGER, b INTEGER)",
    "REPLACE INTO t VALUES (1, 0, 0)",
  ]);
}
const http = urls.map((url) => createClient({ url }));
const ws = urls.map((url) => createClient({ url: url.replace("http", "ws") }));
const mysqlPorts = process.env.MYSQL_PORTS.split(" ").filter(Boolean);
const kinds = [
  ...[http, ws].flatMap((clients) => [
    () => clients.map((client) => repeat(`${client.protocol} batch`, () => client.batch(HALVES))),
    () => clients.map((client) => repeat(`${client.protocol} transaction`, () => transact(client))),
  ]),
  // A write of a MySQL client can be a transaction even in autocommit.
  ...(mysqlPorts.length ? ["statement", "upsert", "page"] : []).map((way) => () => mysqlPorts.map((port) => mysqli(way, port))),
  // The protocols together, each through another node.
  () => [
    repeat("http batch", () => http[0].batch(HALVES)),
    repeat("ws transaction", () => transact(ws[1])),
    ...mysqlPorts.slice(2).map((port) => mysqli("page", port)),
  ],
];
const statements = await Promise.all([
  ...[...http, ...ws].map((client) => repeat(`${client.protocol} execute`, () => client.execute(BOTH))),
  ...urls.map((url) => connect({ url })).map((client) => repeat("serverless", () => client.run(BOTH))),
]);
let from = await primary();
for (let round = 0; round < Number(process.argv[2]); round++) {
  const transactions = await Promise.all(kinds[round % kinds.length]());
  await run(process.env.TIDEGATE_BIN, ["switchover", "--to", `n${(from + 1) % urls.length}`, urls[from]]);
  from = await primary();
  await stopAll(transactions);
}
const last = urls[from];
await stopAll(statements);
for (const client of [...http, ...ws]) client.close();

const sum = Object.values(turns).reduce((a, b) => a + b);
console.log(`${sum} turns in ${process.argv[2]} switchovers, ${failures.length} failed`, turns);
assert.deepEqual([...new Set(failures)], []);
assert.ok(Object.values(turns).every((count) => count > 0));
const [{ a, b }] = (await createClient({ url: last }).execute("SELECT a, b FROM t")).rows;
assert.deepEqual([a, b], [sum, sum]);
