// Cursors whose results exceed what the nodes of this suite hold whole.

import assert from "node:assert/strict";
import { test } from "node:test";
import { BatchCond, openWs } from "@libsql/hrana-client";
import { connect } from "@tursodatabase/serverless";
import { sized } from "../../../harness/sizes.mjs";

const url = process.env.TIDEGATE_URL ?? "http://127.0.0.1:8080";
const ROWS = sized(1000, 1000, 8000);
const LARGE = `SELECT value, printf('%10000d', value) FROM generate_series(1, ${ROWS})`;
const FAILS_LAST = `${LARGE} WHERE abs(-9223372036854775807 - value / ${ROWS})`;

test("a WebSocket cursor streams its rows, and a step that fails midway counts as failed", async (t) => {
  const client = openWs(url.replace(/^http/, "ws"), undefined, 3);
  t.after(() => client.close());
  await client.getVersion();
  const stream = client.openStream();
  const batch = stream.batch(true);
  const whole = batch.step().query(LARGE);
  const failing = batch.step();
  const failure = assert.rejects(failing.query(FAILS_LAST), /overflow/);
  const skipped = batch.step().condition(BatchCond.ok(failing)).query("SELECT 1");
  await batch.execute();
  assert.deepEqual((await whole).rows.map((row) => row[0]), Array.from({ length: ROWS }, (_, at) => at + 1));
  await failure;
  assert.equal(await skipped, undefined);
  assert.equal(await stream.getAutocommit(), true);
});

test("an HTTP cursor streams its rows, and throws when it fails midway", async (t) => {
  const connection = connect({ url });
  t.after(() => connection.close());
  assert.equal((await (await connection.prepare(LARGE)).all()).length, ROWS);
  await assert.rejects((await connection.prepare(FAILS_LAST)).all(), /overflow/);
});
