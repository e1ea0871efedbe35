import assert from "node:assert/strict";
import { after, test } from "node:test";
import { DataSource, EntitySchema, Like, TableColumn } from "typeorm";
import { url } from "./connection.js";

const id = { type: "int", primary: true, generated: true };
const columns = {
  id,
  name: { type: "varchar" },
  price: { type: "decimal", precision: 10, scale: 2, default: 1 },
  changed: { type: "datetime", updateDate: true },
  cargo: { type: "json", nullable: true },
};
const relations = { port: { type: "many-to-one", target: "port", onDelete: "CASCADE", cascade: true } };
const entities = [
  new EntitySchema({ name: "port", columns: { id, name: { type: "varchar", length: 40, unique: true } } }),
  new EntitySchema({ name: "ship", columns, relations }),
];
const db = await new DataSource({ type: process.env.ON_MARIADB ? "mariadb" : "mysql", url, entities }).initialize();
const ships = db.getRepository("ship");
after(() => db.destroy());

test("synchronize", async () => {
  await db.synchronize();
  assert.deepEqual((await db.driver.createSchemaBuilder().log()).upQueries, []);
});
test("write", async () => {
  await ships.save([{ name: "Pamir", port: { name: "Kiel" }, cargo: { wheat: 3 } }, { name: "Tug" }]);
  await db.getRepository("port").upsert({ name: "Kiel" }, ["name"]);
});
test("search", async () => {
  const [found, count] = await ships.findAndCount({ where: { name: Like("pam%") }, relations: { port: true }, take: 5 });
  assert.deepEqual([count, found[0].port.name], [1, "Kiel"]);
});
test("transaction", () =>
  db.transaction(async (manager) => {
    await manager.findOne("ship", { where: { id: 1 }, lock: { mode: "pessimistic_write" } });
    await manager.increment("ship", { id: 1 }, "price", 2);
  }));
test("alter", async () => {
  const runner = db.createQueryRunner();
  await runner.addColumn("ship", new TableColumn({ name: "crew", type: "int", default: 3 }));
  await runner.renameColumn("ship", "crew", "hands");
  await runner.renameTable("ship", "vessel");
  await runner.renameTable("vessel", "ship");
  await runner.release();
  await db.synchronize();
  assert.equal(await ships.count(), 2);
});
test("drop", () => db.dropDatabase());
