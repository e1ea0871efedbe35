// Sends statements through `@libsql/client`. Each line of input is [URL, way, statements], and is answered with null or the error.
import { createInterface } from "node:readline";
import { createClient } from "@libsql/client";

async function inTurn(target, statements) {
  for (const sql of statements) await target.execute(sql);
}

const ways = {
  calls: inTurn,
  batch: (db, statements) => db.batch(statements, "write"),
  migrate: (db, statements) => db.migrate(statements),
  script: (db, statements) => db.executeMultiple(statements.join(";\n")),
  async transaction(db, statements) {
    const transaction = await db.transaction("write");
    try {
      await inTurn(transaction, statements);
      await transaction.commit();
    } finally {
      transaction.close();
    }
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [url, way, statements] = JSON.parse(line);
  const db = createClient({ url });
  console.log(JSON.stringify(await ways[way](db, statements).then(() => null, (error) => error.message)));
  db.close();
}
