// Holds embedded replicas of one npm package for embedding.py: node application.js PACKAGE DESCRIPTOR
// A line of input is [path, method, argument…], and its answer on the descriptor is {value} or {error}.

import { writeFileSync } from "node:fs";
import { createInterface } from "node:readline";

const library = await import(process.argv[2]);

function libsql(path, url, authToken, options) {
  const db = library.createClient({ url: `file:${path}`, syncUrl: url, authToken, ...options });
  return {
    read: async (sql) => (await db.execute(sql)).rows.map((row) => Array.from(row)),
    write: async (...sql) => void (await (sql.length > 1 ? db.batch(sql, "write") : db.execute(sql[0]))),
    transact: async (sql) => {
      const transaction = await db.transaction("write");
      await transaction.execute(sql);
      await transaction.commit();
    },
    pull: () => db.sync(),
    push: () => {},
    close: () => db.close(),
  };
}

async function turso(path, url, authToken, options) {
  const db = await library.connect({ path, url, authToken, ...options });
  return {
    read: async (sql) => (await db.prepare(sql)).raw().all(),
    write: (...sql) => db.exec(["BEGIN", ...sql, "COMMIT"].join(";")),
    pull: () => db.pull(),
    push: () => db.push(),
    close: () => db.close(),
  };
}

const open = library.createClient ? libsql : turso;
const replicas = new Map();

async function answer(path, method, ...rest) {
  if (method !== "open") return replicas.get(path)[method](...rest);
  const [url, token, options] = rest;
  replicas.set(path, await open(path, url, token || undefined, options));
}

for await (const line of createInterface({ input: process.stdin })) {
  const outcome = await answer(...JSON.parse(line)).then(
    (value) => ({ value }),
    (error) => ({ error: String(error) }),
  );
  writeFileSync(Number(process.argv[3]), `${JSON.stringify(outcome)}\n`);
}
