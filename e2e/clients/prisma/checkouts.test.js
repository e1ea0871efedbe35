import assert from "node:assert/strict";
import { after, beforeEach, test } from "node:test";
import { PrismaClient } from "@prisma/client";
import { TidegateAdapter, withRetry } from "./node_modules/.manual.mjs";

const CHECKOUTS = 100;
const STOCK = 1000;
const connect = () => new PrismaClient({ adapter: new TidegateAdapter({ url: process.env.TIDEGATE_URL }) });
const clients = Array.from({ length: 4 }, connect);
const [first] = clients;

beforeEach(async () => {
  for (const sql of [
    "DROP TABLE IF EXISTS Sale",
    "DROP TABLE IF EXISTS Product",
    "CREATE TABLE Product (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, stock INTEGER NOT NULL)",
    "CREATE TABLE Sale (id INTEGER PRIMARY KEY AUTOINCREMENT, productId INTEGER NOT NULL REFERENCES Product)",
  ]) {
    await first.$executeRawUnsafe(sql);
  }
  await first.product.createMany({ data: [0, 1, 2, 3, 4].map((id) => ({ id, name: `p${id}`, stock: STOCK })) });
});
after(() => Promise.all(clients.map((client) => client.$disconnect())));

async function checkOut(transaction, id) {
  const { stock } = await transaction.product.findUniqueOrThrow({ where: { id } });
  await transaction.product.update({ where: { id }, data: { stock: stock - 1 } });
  await transaction.sale.create({ data: { productId: id } });
}

/** Lets all clients check out at once, and compares the stock with the sales. */
async function sell(each) {
  await Promise.all(
    clients.map(async (client, number) => {
      for (let turn = 0; turn < CHECKOUTS; turn++) await each(client, number, turn);
    }),
  );
  const products = await first.product.findMany({ include: { _count: true } });
  for (const product of products) assert.equal(product.stock + product._count.sales, STOCK);
  assert.equal(await first.sale.count(), clients.length * CHECKOUTS);
}

test("check-outs of different products need no retry", () =>
  sell((client, number) => client.$transaction((transaction) => checkOut(transaction, number))));

test("check-outs of the same products all commit with the retry", async (context) => {
  let attempts = 0;
  await sell((client, number, turn) =>
    withRetry(client, (transaction) => {
      attempts++;
      return checkOut(transaction, (turn * (number + 1)) % 5);
    }),
  );
  context.diagnostic(`${attempts} attempts for ${clients.length * CHECKOUTS} check-outs`);
  assert.ok(attempts > clients.length * CHECKOUTS);
});

test("violations have Prisma's codes, also in a transaction", async () => {
  for (const run of [(work) => work(first), (work) => withRetry(first, work)]) {
    for (const data of [{ id: 0, name: "new" }, { id: 9, name: "p0" }]) {
      await assert.rejects(run((it) => it.product.create({ data: { ...data, stock: 1 } })), { code: "P2002" });
    }
    await assert.rejects(run((it) => it.sale.create({ data: { productId: 9 } })), { code: "P2003" });
  }
});
