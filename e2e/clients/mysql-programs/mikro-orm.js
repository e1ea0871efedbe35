import assert from "node:assert/strict";
import { after, test } from "node:test";
import { EntitySchema, LockMode } from "@mikro-orm/core";
import { url } from "./connection.js";

const { MikroORM } = await import(process.env.ON_MARIADB ? "@mikro-orm/mariadb" : "@mikro-orm/mysql");
const id = { type: "number", primary: true };
/** Returns an ORM whose ships have `more` properties, and its two entities. */
async function open(more) {
  const Port = new EntitySchema({
    name: "Port",
    properties: { id, name: { type: "string", unique: true }, ships: { kind: "1:m", entity: () => Ship, mappedBy: "port" } },
  });
  const Ship = new EntitySchema({
    name: "Ship",
    indexes: [{ properties: "name", type: "fulltext" }],
    properties: {
      id,
      name: { type: "string" },
      rig: { enum: true, items: ["barque", "sloop"], default: "sloop" },
      cargo: { type: "json", nullable: true },
      version: { type: "number", version: true },
      port: { kind: "m:1", entity: () => Port, deleteRule: "cascade" },
      ...more,
    },
  });
  return { orm: await MikroORM.init({ clientUrl: url, entities: [Port, Ship], allowGlobalContext: true }), Port, Ship };
}
const { orm, Port, Ship } = await open();
after(() => orm.close());

test("create the schema", async () => {
  await orm.schema.create();
  assert.equal(await orm.schema.getUpdateSchemaSQL({ wrap: false }), "");
});
test("write", async () => {
  orm.em.create(Port, { name: "Kiel", ships: [{ name: "Pamir of Hamburg", cargo: { wheat: 3 } }, { name: "Tug" }] });
  await orm.em.flush();
  assert.equal((await orm.em.fork().upsertMany(Port, [{ name: "Kiel" }, { name: "Aarhus" }]))[0].id, 1);
});
test("search", async () => {
  const where = { ships: { name: { $fulltext: "hamburg" }, cargo: { wheat: 3 } } };
  const [found, count] = await orm.em.fork().findAndCount(Port, where, { populate: ["ships"], limit: 5, orderBy: { ships: { name: "asc" } } });
  assert.deepEqual([count, found[0].ships.length], [1, 2]);
});
test("transaction", () =>
  orm.em.fork().transactional(async (em) => {
    for (const ship of await em.find(Ship, {}, { lockMode: LockMode.PESSIMISTIC_WRITE })) ship.rig = "barque";
  }));
test("update the schema", async (t) => {
  const { orm: later, Ship: Later } = await open({ name: { type: "string", length: 300 }, crew: { type: "number", default: 3, check: "crew > 0" } });
  t.after(() => later.close());
  await later.schema.update();
  assert.equal(await later.em.count(Later, { crew: 3, version: 2 }), 2);
  assert.equal(await later.schema.getUpdateSchemaSQL({ wrap: false }), "");
});
test("clear and drop", async () => {
  await orm.schema.clear();
  await orm.schema.drop();
});
