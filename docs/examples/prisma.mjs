// An adapter and a retry for Prisma. See "Prisma" in docs/clients.md.
import { setTimeout as sleep } from "node:timers/promises";
import { PrismaLibSql } from "@prisma/adapter-libsql";

// Prisma tells violations apart by SQLite's numbers, which @libsql/client sets only for a local file.
const NUMBERS = { UNIQUE: 2067, "NOT NULL": 1299, "FOREIGN KEY": 787 };
const VIOLATION = /^(?:SQLITE_CONSTRAINT\w*: )+(UNIQUE|NOT NULL|FOREIGN KEY) constraint failed/;
const CONFLICT = /\b(SQLITE_BUSY_SNAPSHOT|TIDEGATE_DEADLOCK): /;

/** Makes the errors of a client or a transaction carry those numbers. */
function numbering(target) {
  const execute = target.execute.bind(target);
  target.execute = (...statement) =>
    execute(...statement).catch((error) => {
      error.rawCode ??= NUMBERS[VIOLATION.exec(error.message)?.[1]];
      throw error;
    });
  return target;
}

/** With this adapter Prisma recognizes violated constraints. */
export class TidegateAdapter extends PrismaLibSql {
  createClient(config) {
    const client = numbering(super.createClient(config));
    const transaction = client.transaction.bind(client);
    client.transaction = async (mode) => numbering(await transaction(mode));
    return client;
  }
}

/** Runs a transaction, and again if another has changed what it read. Nothing of a failed attempt is committed. */
export async function withRetry(prisma, work, attempts = 10) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await prisma.$transaction(work);
    } catch (error) {
      if (attempt === attempts || !CONFLICT.test(error.message)) throw error;
      await sleep(Math.random() * 5 * 2 ** attempt);
    }
  }
}
