// Applies a folder with Postgrator: node postgrator.js FILE FOLDER
import { DatabaseSync } from "node:sqlite";

import Postgrator from "postgrator";

// Its usual driver, `sqlite3`, leaves foreign keys off.
const file = new DatabaseSync(process.argv[2], { enableForeignKeyConstraints: false });
await new Postgrator({
  migrationPattern: `${process.argv[3]}/*`,
  driver: "sqlite3",
  schemaTable: "postgrator_migrations",
  execQuery: (sql) => ({ rows: file.prepare(sql).all() }),
  execSqlScript: (sql) => file.exec(sql),
}).migrate();
file.close();
