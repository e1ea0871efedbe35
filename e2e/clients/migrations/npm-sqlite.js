// Applies a folder with the migrator of npm's `sqlite`: node npm-sqlite.js FILE FOLDER
import wasm from "node-sqlite3-wasm";
import { Database } from "sqlite";

// The usual driver, `sqlite3`, downloads a binary when it is installed. This one is SQLite too, but it is built with
// foreign keys on, which `sqlite3` leaves off.
const file = new wasm.Database(process.argv[2]);
file.exec("PRAGMA foreign_keys = OFF");
const database = {
  run: (sql, ...values) => file.run(sql, values),
  all: (sql) => file.all(sql),
  exec: (sql) => file.exec(sql),
};
await Database.prototype.migrate.call(database, { migrationsPath: process.argv[3] });
file.close();
