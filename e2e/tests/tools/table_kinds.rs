//! Generated columns, WITHOUT ROWID, REPLACE, INSTEAD OF triggers and TEMP tables: from an SQLite file, through a cluster,
//! and back into SQLite. C SQLite runs the same statements, and says what every copy must hold.

mod statements;

use anyhow::{Result, ensure};
use rusqlite::Connection;
use tidegate_e2e::listed::{promote, started};
use tidegate_e2e::pair::READY_LIMIT;

use crate::commands::{are_equal, ask, command, restored_file, sql, text};

/// STORED columns before and between others, more rows than the import moves at once, long values, and short rows.
const FILE: &str = r#"
    PRAGMA page_size = 1024; PRAGMA auto_vacuum = INCREMENTAL;
    CREATE TABLE "Item" (
        total REAL GENERATED ALWAYS AS (price * amount) STORED NOT NULL,
        id INTEGER PRIMARY KEY AUTOINCREMENT, price REAL, label AS (name || "!"),
        folded TEXT AS (lower(name)) STORED UNIQUE, name TEXT, amount INT, body BLOB);
    CREATE INDEX by_total ON Item (total DESC, amount);
    CREATE INDEX by_amount ON Item (amount);
    WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2500)
    INSERT INTO Item (id, price, name, amount, body)
    SELECT i * 2, i % 9 / 2.0, 'Name ' || i, i % 5, iif(i % 500, NULL, zeroblob(9000)) FROM n;
    ALTER TABLE Item ADD COLUMN note DECIMAL DEFAULT 3.0;
    CREATE TABLE log (what, size AS (length(what)) STORED, kind AS (typeof(what)));
    CREATE TRIGGER noted AFTER UPDATE ON Item BEGIN INSERT INTO log VALUES (new.folded); END;
    CREATE TABLE Tag (note, item INTEGER, word TEXT COLLATE NOCASE, size REAL AS (length(word)) STORED,
        code UNIQUE ON CONFLICT REPLACE, PRIMARY KEY (word DESC, item)) WITHOUT ROWID;
    CREATE INDEX by_item ON Tag (item);
    INSERT INTO Tag SELECT body, id, 'w' || amount, id FROM Item;
    ALTER TABLE Tag ADD COLUMN since DEFAULT 'ever';
    CREATE VIEW Words AS SELECT word, item, code FROM Tag;
    CREATE TRIGGER Added INSTEAD OF INSERT ON Words BEGIN
        INSERT INTO Tag (word, item, code) VALUES (new.word, new.item, new.code); END;
    CREATE TRIGGER coded INSTEAD OF UPDATE OF code ON Words BEGIN
        UPDATE Tag SET code = new.code WHERE item = old.item; END;
    ANALYZE"#;

const BEFORE_KILL: &str = "DROP TABLE sqlite_stat1;
    UPDATE Item SET amount = amount + 1 WHERE id % 20 = 0;
    INSERT INTO Item (price, name, amount) VALUES (2, 'NAME 7', 1) ON CONFLICT (folded) DO UPDATE SET price = 8;
    UPDATE Words SET code = 4 WHERE item = 2; INSERT INTO Words VALUES ('first', 1, 6);
    ALTER TABLE Item RENAME COLUMN price TO cost;
    CREATE TABLE later (a, b INT AS (a + 1) STORED, c); INSERT INTO later VALUES (1, 'z')";

const AFTER_PROMOTION: &str = "DELETE FROM Item WHERE total > 15;
    UPDATE Item SET name = name || 'X' WHERE folded = 'name 9';
    UPDATE Words SET code = 10 WHERE item = 8; INSERT INTO Words VALUES ('second', 3, 12);
    ALTER TABLE later ADD COLUMN d AS (b || c); INSERT INTO later VALUES (5, 'y')";

/// Each gives one text.
const QUESTIONS: [&str; 7] = [
    "SELECT group_concat(concat_ws(' ', length(note), item, word, quote(size), code, since)) \
     FROM (SELECT * FROM Tag ORDER BY item)",
    "SELECT group_concat(name || tbl_name || sql) FROM (SELECT * FROM sqlite_schema WHERE type = 'trigger' ORDER BY 2)",
    "SELECT group_concat(concat_ws(' ', id, quote(total), quote(cost), label, folded, amount, length(body), \
     quote(note))) FROM (SELECT * FROM Item ORDER BY id)",
    "SELECT group_concat(id) FROM (SELECT id FROM Item INDEXED BY by_total WHERE total = 8 ORDER BY id)",
    "SELECT group_concat(what || size || kind) FROM (SELECT * FROM log ORDER BY what)",
    "SELECT group_concat(concat(a, b, c, d)) FROM later",
    "SELECT group_concat(integrity_check) FROM pragma_integrity_check",
];
const COLUMNS: &str =
    "SELECT group_concat(name || ' ' || type || ' ' || hidden) FROM pragma_table_xinfo('Item')";

#[tokio::test]
async fn tables_of_every_kind_survive_import_kill_promotion_dump_and_restore() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let place = |name: &str| dir.path().join(name);
    let (file, data) = (place("original.db"), place("n1"));
    Connection::open(&file)?.execute_batch(FILE)?;
    command(&["check", text(&file)?]).await?;
    command(&["import", text(&file)?, "--data-dir", text(&data)?]).await?;
    let original = Connection::open(&file)?;
    original.execute_batch(&format!("{BEFORE_KILL}; {AFTER_PROMOTION}"))?;

    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    sql(&nodes[0], BEFORE_KILL).await?;
    are_equal(&nodes[0], &[]).await?;
    for node in &mut nodes {
        node.kill()?;
        node.spawn()?;
        node.wait_ready(READY_LIMIT).await?;
    }
    are_equal(&nodes[0], &[]).await?;
    nodes[0].kill()?;
    promote(&nodes[1], &["--accept-loss", "any"]).await?;
    sql(&nodes[1], AFTER_PROMOTION).await?;

    let dumped = Connection::open_in_memory()?;
    dumped.execute_batch(&sql(&nodes[1], ".dump").await?)?;
    let plain = restored_file(&nodes[1], dir.path()).await?;
    let restored = Connection::open(&plain)?;
    for question in QUESTIONS {
        let right = ask(&original, question)?;
        ensure!(
            sql(&nodes[1], question).await?.trim() == right,
            "served: {question}"
        );
        ensure!(ask(&dumped, question)? == right, "dumped: {question}");
        ensure!(ask(&restored, question)? == right, "restored: {question}");
    }
    let declared = ask(&original, COLUMNS)?;
    ensure!(sql(&nodes[1], COLUMNS).await?.trim() == declared);
    ensure!(ask(&dumped, COLUMNS)? == declared);
    ensure!(ask(&dumped, "SELECT '' || wr FROM pragma_table_list('Tag')")? == "1");
    restored.execute_batch("INSERT INTO Words VALUES ('third', 5, 'new')")?;
    command(&["check", text(&plain)?]).await.map(drop)
}
