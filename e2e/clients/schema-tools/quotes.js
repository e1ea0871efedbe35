// Prints the rows or the missing column of each statement, in each way to send it: node quotes.js URL STATEMENT…
import { createClient } from "@libsql/client";

const [url, ...statements] = process.argv.slice(2);
const db = createClient({ url });

async function inTransaction(sql) {
  const transaction = await db.transaction("write");
  try {
    return await transaction.execute(sql);
  } finally {
    await transaction.rollback();
  }
}

const ways = [inTransaction, async (sql) => (await db.batch([sql], "write"))[0], (sql) => db.execute(sql)];
const missing = (error) => error.message.match(/no such column: "?(\w+)/)?.[1] ?? error.message;
for (const sql of statements) {
  for (const way of ways) {
    console.log(sql, JSON.stringify(await way(sql).then(({ rows }) => rows.map((row) => Array.from(row)), missing)));
  }
}
db.close();
