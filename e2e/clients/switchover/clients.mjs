// Each turn of a client adds one to both counters. No turn may fail, and the counters must end at the number of turns.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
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
const stop = new AbortController();

async function repeat(name, turn) {
  turns[name] ??= 0;
  while (!stop.signal.aborted) {
    await turn().then(
      () => turns[name]++,
      (error) => failures.push(`${name}: ${error.message}`),
    );
  }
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

async function libsql(url) {
  const client = createClient({ url });
  await Promise.all([
    repeat(`${client.protocol} execute`, () => client.execute(BOTH)),
    repeat(`${client.protocol} batch`, () => client.batch(HALVES)),
    repeat(`${client.protocol} transaction`, () => transact(client)),
  ]);
  client.close();
}

async function serverless(url) {
  const client = connect({ url });
  await repeat("serverless", () => client.run(BOTH));
}

async function mysqli(port) {
  const running = run("php", ["client.php"], { env: { ...process.env, MYSQL_PORT: port } });
  stop.signal.addEventListener("abort", () => running.child.stdin.end());
  const told = JSON.parse((await running).stdout);
  turns.mysqli = (turns.mysqli ?? 0) + told.turns;
  failures.push(...told.failures);
}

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
const clients = [
  ...urls.flatMap((url) => [libsql(url), libsql(url.replace("http", "ws")), serverless(url)]),
  ...process.env.MYSQL_PORTS.split(" ").filter(Boolean).map(mysqli),
];
for (let left = Number(process.argv[2]); left > 0; left--) {
  const from = await primary();
  await run(process.env.TIDEGATE_BIN, ["switchover", "--to", `n${(from + 1) % urls.length}`, urls[from]]);
}
const last = urls[await primary()];
stop.abort();
await Promise.all(clients);

const sum = Object.values(turns).reduce((a, b) => a + b);
console.log(`${sum} turns in ${process.argv[2]} switchovers, ${failures.length} failed`, turns);
assert.deepEqual([...new Set(failures)], []);
assert.ok(Object.values(turns).every((count) => count > 0));
const [{ a, b }] = (await createClient({ url: last }).execute("SELECT a, b FROM t")).rows;
assert.deepEqual([a, b], [sum, sum]);
