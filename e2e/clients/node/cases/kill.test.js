// A WebSocket session of `@libsql/client` is listed and killed, at the node at TIDEGATE_URL.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createClient } from "@libsql/client";

const base = process.env.TIDEGATE_URL ?? "http://127.0.0.1:8080";

/** Each node lists its own sessions, and a proxy may have given the WebSocket to any of TIDEGATE_TEST_NODES. */
const nodes = process.env.TIDEGATE_TEST_NODES?.split(",").map((name) => `${base}/node/${name}`) ?? [base];

/** Kills the session with this text as soon as it is listed in this state. */
async function kill(state, text, scope) {
  let turn = 0;
  for (const end = Date.now() + 120_000; Date.now() < end; await sleep(5)) {
    const node = nodes[turn++ % nodes.length];
    const { sessions } = await (await fetch(`${node}/admin/v1/activity`)).json();
    const session = sessions.find((one) => one.state === state && one.text === text);
    if (!session) continue;
    assert.deepEqual([session.protocol, session.client], ["hrana", "127.0.0.1"]);
    const body = JSON.stringify({ id: session.id, scope });
    return assert.ok((await fetch(`${node}/admin/v1/kill`, { method: "POST", body })).ok);
  }
  assert.fail(`never ${state}: ${text}`);
}

test("a statement and a transaction of a WebSocket are killed, and the connection goes on", async (t) => {
  const client = createClient({ url: base.replace(/^http/, "ws") });
  t.after(() => client.close());
  const endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";
  await Promise.all([
    assert.rejects(client.execute(endless), /SQLITE_INTERRUPT.*killed/),
    kill("running", endless, "statement"),
  ]);

  const table = `killed_${process.pid}`;
  await client.execute(`CREATE TABLE ${table} (a)`);
  // A deferred transaction that has only read keeps no other test waiting.
  const [transaction, read] = [await client.transaction("deferred"), `SELECT a FROM ${table}`];
  await transaction.execute(read);
  await kill("idle in transaction", read, "session");
  await assert.rejects(transaction.execute(`INSERT INTO ${table} VALUES (1)`), /TIDEGATE_TXN_TIMEOUT.*killed/);
  transaction.close();
  assert.deepEqual((await client.execute(read)).rows, []);
});
