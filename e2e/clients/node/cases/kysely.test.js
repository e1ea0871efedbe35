// `kysely` through `@libsql/kysely-libsql` (which brings an older `@libsql/client`): migrations,
// introspection, transactions.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { LibsqlDialect } from "@libsql/kysely-libsql";
import { Kysely, sql } from "kysely";
import { Migrator } from "kysely/migration";

const base = process.env.TIDEGATE_URL ?? "http://127.0.0.1:8080";

for (const url of [base, base.replace(/^http/, "ws")]) {
  const protocol = new URL(url).protocol.slice(0, -1);
  const prefix = `k_${protocol}_${process.pid}`;
  const [person, pet] = [`${prefix}_person`, `${prefix}_pet`];

  const migrations = {
    "001_person": {
      up: (db) =>
        db.schema.createTable(person)
          .addColumn("id", "integer", (c) => c.primaryKey().autoIncrement())
          .addColumn("name", "text", (c) => c.notNull())
          .addColumn("created_at", "text", (c) => c.defaultTo(sql`CURRENT_TIMESTAMP`).notNull())
          .execute(),
      down: (db) => db.schema.dropTable(person).execute(),
    },
    "002_pet": {
      up: async (db) => {
        await db.schema.createTable(pet)
          .addColumn("id", "integer", (c) => c.primaryKey())
          .addColumn("owner_id", "integer", (c) =>
            c.references(`${person}.id`).onDelete("cascade").notNull())
          .addColumn("name", "text", (c) => c.notNull().unique())
          .execute();
        await db.schema.createIndex(`${pet}_owner`).on(pet).column("owner_id").execute();
      },
      down: (db) => db.schema.dropTable(pet).execute(),
    },
    "003_age": {
      up: (db) => db.schema.alterTable(person).addColumn("age", "integer").execute(),
      down: (db) => db.schema.alterTable(person).dropColumn("age").execute(),
    },
  };

  describe(`kysely over ${protocol}`, () => {
    let db;
    let migrator;

    before(async () => {
      db = new Kysely({ dialect: new LibsqlDialect({ url }) });
      migrator = new Migrator({
        db,
        provider: { getMigrations: async () => migrations },
        migrationTableName: `${prefix}_migration`,
        migrationLockTableName: `${prefix}_lock`,
      });
      const { error } = await migrator.migrateToLatest();
      assert.equal(error, undefined);
    });
    after(() => db.destroy());

    test("migrations go down and up again", async () => {
      const down = await migrator.migrateDown();
      assert.deepEqual([down.error, down.results[0].status], [undefined, "Success"]);
      const up = await migrator.migrateToLatest();
      assert.deepEqual(up.results.map((r) => r.migrationName), ["003_age"]);
      const done = await migrator.migrateToLatest();
      assert.deepEqual(done.results, []);
    });

    test("introspection sees tables and columns", async () => {
      const tables = await db.introspection.getTables();
      const columns = tables.find((t) => t.name === person).columns;
      assert.deepEqual(columns.map((c) => [c.name, c.isNullable]).sort(), [
        ["age", true], ["created_at", false], ["id", true], ["name", false],
      ]);
      assert.equal(columns.find((c) => c.name === "id").isAutoIncrementing, true);
    });

    test("rows are created, joined, changed and deleted", async () => {
      const { id } = await db.insertInto(person).values({ name: "Ada", age: 36 }).returning("id")
        .executeTakeFirstOrThrow();
      await db.insertInto(pet).values([{ owner_id: id, name: "a" }, { owner_id: id, name: "b" }]).execute();
      const joined = await db.selectFrom(person).innerJoin(pet, `${pet}.owner_id`, `${person}.id`)
        .select([`${person}.name as owner`, `${pet}.name as pet`]).orderBy(`${pet}.name`).execute();
      assert.deepEqual(joined.map((row) => ({ ...row })), [
        { owner: "Ada", pet: "a" }, { owner: "Ada", pet: "b" },
      ]);
      const updated = await db.updateTable(person).set({ age: 37 }).where("id", "=", id).executeTakeFirst();
      assert.equal(updated.numUpdatedRows, 1n);
      await db.insertInto(pet).values({ owner_id: id, name: "a" })
        .onConflict((c) => c.column("name").doUpdateSet({ name: "c" })).execute();
      await db.deleteFrom(person).where("id", "=", id).execute();
      assert.equal((await db.selectFrom(pet).selectAll().execute()).length, 0);
    });

    test("a transaction commits or rolls back", async () => {
      await db.transaction().execute((tx) => tx.insertInto(person).values({ name: "in" }).execute());
      await assert.rejects(db.transaction().execute(async (tx) => {
        await tx.insertInto(person).values({ name: "out" }).execute();
        throw new Error("changed my mind");
      }), /changed my mind/);
      const rows = await db.selectFrom(person).select("name").where("name", "in", ["in", "out"]).execute();
      assert.deepEqual(rows.map((r) => r.name), ["in"]);
    });
  });
}
