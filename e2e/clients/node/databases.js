// Tokens and connections of the databases `shop` and `blog`. Run by ../database-tokens/test.

import assert from "node:assert/strict";
import { createHash, sign } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { createClient } from "@libsql/client";
import { openWs } from "@libsql/hrana-client";

const { TIDEGATE_URL: base, KEYS: keys } = process.env;
const urlOf = (scheme, name) => `${base.replace(/^http/, scheme)}/db/${name}/`;
const patience = { timeout: 60_000 };

function jwt(claims) {
  const part = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const signed = `${part({ alg: "EdDSA" })}.${part(claims)}`;
  return `${signed}.${sign(null, Buffer.from(signed), readFileSync(`${keys}/jwt.key`)).toString("base64url")}`;
}

async function execute(scheme, name, authToken, sql = "SELECT 1") {
  const client = createClient({ url: urlOf(scheme, name), authToken });
  return client.execute(sql).finally(() => client.close());
}

function openStream(t, name, token) {
  const client = openWs(urlOf("ws", name), token);
  t.after(() => client.close());
  return client.openStream();
}

async function order(action, name) {
  const response = await fetch(`${base}/admin/v1/databases/${action}`, {
    method: "POST",
    body: JSON.stringify({ name }),
  });
  assert.equal(response.status, 200, await response.text());
}

for (const scheme of ["http", "ws"]) {
  test(`${scheme}: the claims id and p name databases`, async () => {
    const write = "CREATE TABLE IF NOT EXISTS claimed (v)";
    const both = jwt({ p: { rw: { ns: ["shop"] }, ro: { ns: ["blog", "gone"] } } });
    await execute(scheme, "shop", jwt({ id: "shop" }), write);
    await execute(scheme, "shop", both, write);
    await execute(scheme, "blog", both);
    await assert.rejects(execute(scheme, "blog", both, write), /FORBIDDEN/);
    await assert.rejects(execute(scheme, "gone", both), /UNKNOWN_DATABASE/);
    for (const name of ["default", "blog", "gone"]) {
      await assert.rejects(execute(scheme, name, jwt({ id: "shop" })), /FORBIDDEN/);
      await assert.rejects(execute(scheme, name, "wrong"), /UNAUTHENTICATED/);
    }
    for (const claims of [{}, { id: "*" }, { id: "Shop" }]) {
      await assert.rejects(execute(scheme, "shop", jwt(claims)), /FORBIDDEN/);
    }
  });
}

test("a WebSocket outlives the closing of its database, but not its drop", patience, async (t) => {
  await order("create", "brief");
  const stream = openStream(t, "brief");
  await stream.run("CREATE TABLE t (v)");
  const list = async () => (await (await fetch(`${base}/admin/v1/databases`)).json()).databases;
  while ((await list()).some(({ name, open }) => name === "brief" && open)) await sleep(100, null, t);
  await stream.run("INSERT INTO t VALUES (1)");
  await order("drop", "brief");
  await order("create", "brief");
  await assert.rejects(stream.run("SELECT 1"), /dropped/);
  await order("drop", "brief");
});

test("WebSockets take turns in one place for open databases", patience, async (t) => {
  const streams = ["shop", "blog"].map((name) => openStream(t, name));
  for (let turn = 0; turn < 100; turn++) {
    const first = streams[turn % 2].run("SELECT 1");
    // The other request meets its database while that is closing.
    await Promise.all([first, sleep(turn % 5).then(() => streams[1 - (turn % 2)].run("SELECT 1"))]);
  }
});

test("open connections lose a database with their token", patience, async (t) => {
  const hash = createHash("sha256").update(base).digest("hex");
  const headers = { authorization: `Bearer ${base}` };
  const grant = (names) => writeFileSync(`${keys}/tokens`, `app read ${hash} db=${names}\n`);
  const names = ["default", "blog"];
  grant(names);
  while (!(await execute("http", "blog", base).catch(() => false))) await sleep(100, null, t);
  const streams = names.map((name) => openStream(t, name, base));
  const feeds = await Promise.all(names.map((name) => fetch(`${urlOf("http", name)}v1/changes`, { headers })));
  for (const stream of streams) await stream.run("SELECT 1");
  grant("shop");
  for (const feed of feeds) assert.match(await feed.text(), /FORBIDDEN/);
  for (const stream of streams) await assert.rejects(stream.run("SELECT 1"), /not valid for/);
});
