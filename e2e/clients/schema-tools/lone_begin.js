// Runs a transfer whose BEGIN is a call of its own, and prints each outcome: node lone_begin.js URL
import { createClient } from "@libsql/client";

const db = createClient({ url: process.argv[2] + "/" });
const report = (sql) =>
  db.execute(sql).then(
    () => console.log("ran"),
    (error) => console.log(error.message),
  );

await report("BEGIN");
await report("UPDATE account SET balance = balance - 30 WHERE id = 1");
await report("UPDATE account SET balance = balance + 30 WHERE id = 2");
await report("ROLLBACK");
// A transaction that is closed unused leaves the connection usable.
(await db.transaction("write")).close();
await report("UPDATE account SET balance = balance + 1");
db.close();
