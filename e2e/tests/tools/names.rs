//! Names with capitals over the wire: a dump is the same text from either node, SQLite reads it, and one of
//! SQLite's is read here; numbers of deleted rows are never given again.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use rusqlite::Connection;
use tidegate_e2e::listed::LIMIT;
use tidegate_e2e::node::{converge, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::{Node, NodeOptions, Pair};

/// A migration as Prisma writes it, of a table whose last row is gone.
const INVOICES: [&str; 12] = [
    r#"CREATE TABLE "Customer" ("id" INTEGER PRIMARY KEY, "eMail" TEXT UNIQUE)"#,
    r#"CREATE TABLE "Invoice" ("id" INTEGER PRIMARY KEY AUTOINCREMENT, "total" REAL)"#,
    r#"INSERT INTO "Invoice" ("total") VALUES (1.5), (2.5), (3.5)"#,
    r#"CREATE TABLE "new_Invoice" ("id" INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, "total" REAL, "customerId" INTEGER REFERENCES "Customer" ("id"))"#,
    r#"INSERT INTO "new_Invoice" ("id", "total") SELECT "id", "total" FROM "Invoice""#,
    r#"DROP TABLE "Invoice""#,
    r#"ALTER TABLE "new_Invoice" RENAME TO "Invoice""#,
    r#"CREATE INDEX "byTotal" ON "Invoice" ("total")"#,
    r#"CREATE TRIGGER "noTotal" AFTER INSERT ON "Invoice" WHEN new."total" IS NULL BEGIN UPDATE "Invoice" SET "total" = 0 WHERE "Invoice"."id" = new."id"; END"#,
    r#"INSERT INTO "Invoice" DEFAULT VALUES"#,
    r#"CREATE VIEW "Totals" AS SELECT sum("total") AS "sumTotal" FROM "Invoice""#,
    r#"DELETE FROM "Invoice" WHERE "Invoice"."id" > 2"#,
];

/// The end of what `sqlite3 .dump` writes for such a table.
const FROM_SQLITE: &str = r#"PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "Order" ("id" INTEGER PRIMARY KEY AUTOINCREMENT, "item" TEXT);
INSERT INTO "Order" VALUES(1,'pen');
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('Invoice',4);
INSERT INTO sqlite_sequence VALUES('Order',9);
CREATE INDEX "byItem" ON "Order" ("item");
COMMIT;
"#;

#[tokio::test]
async fn both_nodes_give_the_same_dump_and_sqlite_goes_on_with_it() -> Result<()> {
    let mut pair = Pair::start(&INVOICES.map(str::to_owned), &[]).await?;
    let dump = same_on_both(&mut pair).await?;
    let copy = Connection::open_in_memory()?;
    copy.execute_batch(&dump).context(dump.clone())?;
    let insert = r#"INSERT INTO "Invoice" DEFAULT VALUES RETURNING "id""#;
    let next: i64 = copy.query_row(insert, [], |row| row.get(0))?;
    ensure!(next == 5, "SQLite gives {next} after our dump:\n{dump}");

    let file = pair.dir.path().join("from sqlite.sql");
    std::fs::write(&file, FROM_SQLITE)?;
    ok(&pair.primary, &format!(".read '{}'", file.display())).await?;
    let next = r#"INSERT INTO "Order" ("item") VALUES ('ink') RETURNING "id""#;
    let next = ok(&pair.primary, next).await?;
    ensure!(next.contains("10"), "after SQLite's dump: {next}");

    // Known after a restart, to a new replica, and equal in the end.
    pair.stop()?;
    pair.primary.spawn()?;
    pair.primary.wait_ready(READY_LIMIT).await?;
    pair.replica = another_replica(&pair).await?;
    let again = same_on_both(&mut pair).await?;
    ensure!(again.contains(r#"CREATE TABLE "Invoice""#), "{again}");
    let (code, said) = converge(&pair.primary, &[]).await?;
    ensure!(code == 0, "converge answered {code}: {said}");
    pair.stop_and_compare()
}

async fn another_replica(pair: &Pair) -> Result<Node> {
    let directory: &Path = &pair.dir.path().join("n3");
    let options = NodeOptions::replica_of(pair.primary.options(), "n3", directory)?;
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    Ok(node)
}

/// The dump, which must be the same text from both, as must the catalogue and the shell's lists.
async fn same_on_both(pair: &mut Pair) -> Result<String> {
    pair.wait_same("SELECT count(*), sum(seq) FROM sqlite_sequence", LIMIT)
        .await?;
    let catalogue = "SELECT type, name, tbl_name, sql FROM sqlite_master";
    for command in [catalogue, ".tables", ".schema", ".indexes", ".dump"] {
        let (ours, theirs) = (
            ok(&pair.primary, command).await?,
            ok(&pair.replica, command).await?,
        );
        ensure!(
            ours == theirs,
            "{command}\n{ours}\non the replica\n{theirs}"
        );
        ensure!(
            ours.contains("Invoice") || ours.contains("byTotal"),
            "{command}\n{ours}"
        );
    }
    ok(&pair.replica, ".dump").await
}

/// What the shell prints.
async fn ok(node: &Node, text: &str) -> Result<String> {
    let url = node.client().url();
    let (code, output) = tidegate(&["sql", &url, "--mode", "list", "-c", text], LIMIT).await?;
    ensure!(code == 0, "{text}\n{output}");
    Ok(output)
}
