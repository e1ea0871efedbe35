import assert from "node:assert/strict";
import { after, test } from "node:test";
import knex from "knex";
import { url } from "./connection.js";

const db = knex({ client: "mysql2", connection: url });
const migration = {
  up: ({ schema }) =>
    schema
      .createTable("ports", (t) => [t.increments(), t.string("name").unique()])
      .createTable("ships", (t) => {
        t.bigIncrements();
        t.integer("port").unsigned().references("ports.id").onDelete("CASCADE");
        t.string("name").index();
        t.decimal("price", 8, 2);
        t.json("cargo");
        t.timestamps(true, true);
      }),
  down: ({ schema }) => schema.dropTable("ships").dropTable("ports"),
};
const migrationSource = { getMigrations: () => ["one"], getMigrationName: (name) => name, getMigration: () => migration };
after(() => db.destroy());

test("migrate", () => db.migrate.latest({ migrationSource }));
test("write", async () => {
  const [port] = await db("ports").insert({ name: "Kiel" });
  await db("ships").insert([{ port, name: "Pamir", price: 1.5, cargo: '{"wheat":3}' }, { port, name: "Tug" }]);
  await db("ports").insert({ name: "KIEL" }).onConflict("name").merge();
});
test("search", async () => {
  const joined = db("ships").join("ports", "ports.id", "port").whereILike("ships.name", "pa%").whereJsonPath("cargo", "$.wheat", ">", 2);
  assert.deepEqual(await joined.select("ports.name", "price"), [{ name: "KIEL", price: "1.50" }]);
});
test("transaction", () =>
  db.transaction(async (t) => {
    await t("ships").forUpdate();
    await assert.rejects(t.transaction((inner) => inner("ports").insert({ name: "Kiel" })), { errno: 1062 });
    assert.equal(await t("ships").increment("price", 2), 2);
  }));
test("alter", async () => {
  await db.schema.alterTable("ships", (t) => [t.integer("crew").defaultTo(3), t.string("name", 99).alter()]);
  await db.schema.alterTable("ports", (t) => t.renameColumn("name", "title"));
  assert.equal((await db("ships").columnInfo("name")).maxLength, 99);
});
test("roll back", () => db.migrate.rollback({ migrationSource }));
