import { relations, sql } from "drizzle-orm";
import { bigint, check, int, mysqlTable, serial, text, timestamp, varchar } from "drizzle-orm/mysql-core";

// MariaDB rejects the `serial AUTO_INCREMENT` that Drizzle writes.
const key = process.env.ON_MARIADB ? bigint({ mode: "number", unsigned: true }).autoincrement() : serial();
export const ports = mysqlTable("ports", { id: key.primaryKey(), name: varchar({ length: 40 }).notNull().unique() });
export const ships = mysqlTable(
  "ships",
  {
    id: int().autoincrement().primaryKey(),
    port: bigint({ mode: "number", unsigned: true }).references(() => ports.id),
    name: text(),
    crew: int().default(1),
    seen: timestamp().defaultNow(),
    ...(process.env.WITH_MASTS && { masts: int() }),
  },
  (table) => [check("manned", sql`${table.crew} > 0`)],
);
export const ofPorts = relations(ports, ({ many }) => ({ ships: many(ships) }));
export const ofShips = relations(ships, ({ one }) => ({ home: one(ports, { fields: [ships.port], references: [ports.id] }) }));
