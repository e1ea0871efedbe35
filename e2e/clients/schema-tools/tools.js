// Has a schema tool alter the table `author`. Each line of input is [tool, way, change, url], and is answered with null
// or the tool's error. The way is "plain", as on a file, or "documented", as in docs/schema-tools.md.
import { createInterface } from "node:readline";
import { LibsqlDialect } from "@libsql/kysely-libsql";
import { EntitySchema as MikroSchema, MikroORM } from "@mikro-orm/libsql";
import makeKnex from "knex";
import BetterSqlite from "knex/lib/dialects/better-sqlite3/index.js";
import { Kysely, sql } from "kysely";
import Database from "libsql";
import { DataSource, EntitySchema } from "typeorm";

/** Returns the columns of `author` after a change. */
function columns(change) {
  const zip = { type: change === "type" ? "text" : "integer", nullable: change !== "not null" };
  return { id: { type: "integer", primary: true }, name: { type: "text", nullable: true }, ...(change !== "drop" && { zip }) };
}

async function withKnex(isPlain, change, url) {
  class Libsql extends BetterSqlite {
    _driver() { return Database; }
  }
  const knex = makeKnex({ client: Libsql, connection: { filename: url }, useNullAsDefault: true });
  const alter = {
    type: (table) => table.text("zip").alter(),
    "not null": (table) => table.dropNullable("zip"),
    drop: (table) => table.dropColumn("zip"),
  }[change];
  try {
    if (isPlain) return await knex.schema.alterTable("author", alter);
    await knex.transaction(async (trx) => {
      await trx.raw("PRAGMA foreign_keys = OFF");
      await trx.schema.alterTable("author", alter);
    });
  } finally {
    await knex.destroy();
  }
}

async function withTypeorm(isPlain, change, url) {
  const entities = [new EntitySchema({ name: "author", columns: columns(change) })];
  const driver = function () { return new Database(url); };
  const source = new DataSource({ type: "better-sqlite3", driver, database: ":memory:", statementCacheSize: 0, entities });
  await source.initialize();
  try {
    if (isPlain) return await source.synchronize();
    const { upQueries } = await source.driver.createSchemaBuilder().log();
    await source.transaction(async (manager) => {
      await manager.query("PRAGMA foreign_keys = OFF");
      for (const { query, parameters } of upQueries) await manager.query(query, parameters);
    });
  } finally {
    await source.destroy();
  }
}

async function withMikroOrm(isPlain, change, url) {
  const entities = [new MikroSchema({ name: "Author", properties: columns(change) })];
  const orm = await MikroORM.init({ dbName: url, entities, schemaGenerator: { skipTables: ["book", "page"] } });
  try {
    if (isPlain) return await orm.schema.update();
    const script = await orm.schema.getUpdateSchemaSQL({ wrap: false });
    await orm.em.getConnection().executeDump(`BEGIN; PRAGMA foreign_keys = OFF; ${script} COMMIT;`);
  } finally {
    await orm.close();
  }
}

/** Kysely leaves SQLite's rebuild to its user. */
async function rebuild(db, change) {
  const wanted = columns(change);
  let table = db.schema.createTable("writers");
  for (const [name, { type, primary, nullable }] of Object.entries(wanted)) {
    table = table.addColumn(name, type, (it) => (primary ? it.primaryKey() : nullable ? it : it.notNull()));
  }
  await table.execute();
  await db.insertInto("writers").expression(db.selectFrom("author").select(Object.keys(wanted))).execute();
  await db.schema.dropTable("author").execute();
  await db.schema.alterTable("writers").renameTo("author").execute();
}

async function withKysely(isPlain, change, url) {
  const db = new Kysely({ dialect: new LibsqlDialect({ url }) });
  try {
    if (isPlain && change === "drop") return await db.schema.alterTable("author").dropColumn("zip").execute();
    if (isPlain) {
      await sql`PRAGMA foreign_keys = OFF`.execute(db);
      return await rebuild(db, change);
    }
    await db.transaction().execute(async (trx) => {
      await sql`PRAGMA foreign_keys = OFF`.execute(trx);
      await rebuild(trx, change);
    });
  } finally {
    await db.destroy();
  }
}

const TOOLS = { Knex: withKnex, TypeORM: withTypeorm, MikroORM: withMikroOrm, Kysely: withKysely };
for await (const line of createInterface({ input: process.stdin })) {
  const [tool, way, change, url] = JSON.parse(line);
  console.log(JSON.stringify(await TOOLS[tool](way === "plain", change, url).then(() => null, String)));
}
