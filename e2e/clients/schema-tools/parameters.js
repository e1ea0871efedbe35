// Leaves out an argument in each way to send a statement, and prints each outcome: node parameters.js HTTP_URL
import { createClient } from "@libsql/client";
import Database from "libsql";

const url = process.argv[2];
const NAMED = "UPDATE member SET email = :email, name = :name WHERE id = :id";
const STATEMENTS = [
  { sql: NAMED, args: { name: "b", id: 1 } },
  { sql: "UPDATE member SET name = ?, email = ?", args: ["b"] },
  { sql: "DELETE FROM member WHERE ?2 IS NULL", args: [1] },
  { sql: "SELECT id FROM member WHERE email IS NOT ?", args: [] },
];

async function report(send) {
  try {
    await send();
    console.log("ran");
  } catch (error) {
    console.log(error.message);
  }
}

for (const scheme of ["http", "ws"]) {
  const db = createClient({ url: url.replace("http", scheme) + "/" });
  for (const statement of STATEMENTS) {
    await report(() => db.execute(statement));
    await report(() => db.batch(["UPDATE member SET name = 'c'", statement], "write"));
    await report(() => db.executeMultiple(statement.sql));
    const transaction = await db.transaction("write");
    await report(() => transaction.execute(statement));
    await transaction.commit();
  }
  db.close();
}

const native = new Database(url);
await report(() => native.prepare(NAMED).run({ email: "b@example.com", name: "b", id: 1 }));
await report(() => native.prepare(STATEMENTS[1].sql).run("b"));
await report(() => native.prepare(STATEMENTS[3].sql).all());
native.close();
