// Holds the connections of one npm package for devices.py: node driver.js PACKAGE DESCRIPTOR
// A line of input is [path, method, argument…], and its answer on the descriptor is {value} or {error}.

import { mkdirSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";

const library = await import(process.argv[2]);
let migrations = 0;

async function each(queries, read) {
  const results = [];
  for (const sql of queries) results.push(await read(sql));
  return results;
}

async function migrateWithDrizzle(db, folder, statements) {
  const { drizzle } = await import("drizzle-orm/libsql");
  const { migrate } = await import("drizzle-orm/libsql/migrator");
  mkdirSync(`${folder}/meta`, { recursive: true });
  writeFileSync(`${folder}/meta/_journal.json`, JSON.stringify({ entries: [{ tag: "next", when: ++migrations }] }));
  writeFileSync(`${folder}/next.sql`, statements.join("--> statement-breakpoint\n"));
  await migrate(drizzle(db), { migrationsFolder: folder });
}

function libsql(path, url, hasFile) {
  const db = library.createClient(hasFile ? { url: `file:${path}`, syncUrl: url } : { url });
  return {
    read: (queries) => each(queries, async (sql) => (await db.execute(sql)).rows.map((row) => Array.from(row))),
    async calls(statements) {
      for (const sql of statements) await db.execute(sql);
    },
    async transaction(statements) {
      const transaction = await db.transaction("write");
      try {
        for (const sql of statements) await transaction.execute(sql);
        await transaction.commit();
      } finally {
        transaction.close();
      }
    },
    batch: async (statements) => void (await db.batch(statements, "write")),
    script: (statements) => db.executeMultiple(statements.map((sql) => sql.replace(/;?$/, ";")).join("\n")),
    migrate: async (statements) => void (await db.migrate(statements)),
    drizzle: (statements) => migrateWithDrizzle(db, `${path}.drizzle`, statements),
    pull: () => db.sync(),
    close: () => db.close(),
  };
}

async function turso(path, url) {
  const db = await library.connect({ path, url });
  async function calls(statements) {
    try {
      for (const sql of statements) await db.exec(sql);
    } catch (error) {
      await db.exec("ROLLBACK").catch(() => {}); // The error may have ended the transaction.
      throw error;
    }
  }
  return {
    read: (queries) => each(queries, async (sql) => (await db.prepare(sql)).raw().all()),
    calls,
    pull: () => db.pull(),
    push: () => db.push(),
    close: () => db.close(),
  };
}

const connections = new Map();

async function answer(path, method, ...rest) {
  if (method === "open") return void connections.set(path, await (library.createClient ? libsql : turso)(path, ...rest));
  const connection = connections.get(path);
  if (method === "close") connections.delete(path);
  return connection[method](...rest);
}

for await (const line of createInterface({ input: process.stdin })) {
  const outcome = await answer(...JSON.parse(line)).then(
    (value) => ({ value }),
    (error) => ({ error: String(error) }),
  );
  writeFileSync(Number(process.argv[3]), `${JSON.stringify(outcome)}\n`);
}
