// The last two steps need MySQL 8, and fail on MariaDB.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { eq, like } from "drizzle-orm";
import { drizzle } from "drizzle-orm/mysql2";
import { migrate } from "drizzle-orm/mysql2/migrator";
import { url } from "./connection.js";
import * as schema from "./drizzle-schema.js";

const { ports, ships } = schema;
const db = drizzle(url, { schema, mode: "default" });
const migrationsFolder = mkdtempSync(`${tmpdir()}/migrations-`);
const kit = (words, more) =>
  execFileSync("node_modules/.bin/drizzle-kit", [...words, "--dialect=mysql", "--schema=drizzle-schema.js"], { env: { ...process.env, ...more } });
after(() => [rmSync(migrationsFolder, { recursive: true }), db.$client.end()]);

test("migrate", () => {
  kit(["generate", `--out=${migrationsFolder}`]);
  return migrate(db, { migrationsFolder });
});
test("write", async () => {
  await db.insert(ports).values([{ name: "Kiel" }, { name: "Aarhus" }]);
  await db.insert(ships).values([{ port: 1, name: "Pamir" }, { port: 1, name: "Tug" }, { name: "Wreck" }]);
  await db.insert(ports).values({ name: "Kiel" }).onDuplicateKeyUpdate({ set: { name: "Kiel" } });
});
test("search", async () => {
  assert.equal((await db.select().from(ships).innerJoin(ports, eq(ships.port, ports.id)).where(like(ships.name, "pa%"))).length, 1);
});
test("transaction", () => db.transaction((inner) => inner.update(ships).set({ crew: 3 })));
test("relations", async () => {
  const withShips = await db.query.ports.findMany({ with: { ships: { with: { home: true } } }, orderBy: ports.id });
  assert.deepEqual(withShips.map((port) => port.ships.map((ship) => ship.home.name)), [["Kiel", "Kiel"], []]);
  const withHome = await db.query.ships.findMany({ with: { home: true }, orderBy: ships.id });
  assert.deepEqual(withHome.map((ship) => ship.home?.name), ["Kiel", "Kiel", undefined]);
});
test("push", async () => {
  const said = kit(["push", "--force", "--verbose", `--url=${url}`], { WITH_MASTS: "yes" });
  await assert.doesNotReject(db.execute("SELECT masts FROM ships"), said.toString());
});
