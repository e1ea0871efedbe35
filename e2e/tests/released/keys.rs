//! Foreign keys while one node runs the previous release.

use anyhow::{Context, Result, ensure};
use tidegate_e2e::Node;
use tidegate_e2e::client::as_integer;
use tidegate_e2e::node::converge;
use tidegate_e2e::released::Release;

use super::{pair_of, run, update};

/// Made by the released version.
const BEFORE: &[&str] = &[
    "CREATE TABLE team (id INTEGER PRIMARY KEY, up REFERENCES team)",
    "CREATE TABLE \"Card\" (id INTEGER PRIMARY KEY AUTOINCREMENT, price DECIMAL(10,2) DEFAULT -1, team INTEGER REFERENCES team(id))",
    "CREATE INDEX \"Card_price\" ON \"Card\" (price)",
    "CREATE TABLE note (card REFERENCES \"Card\" ON DELETE CASCADE)",
    "CREATE TRIGGER noted AFTER INSERT ON \"Card\" BEGIN INSERT INTO note VALUES (new.id); END",
    "CREATE TABLE p (a INT, b INT, PRIMARY KEY (a, b))",
    "CREATE TABLE c (x INT, y INT, FOREIGN KEY (y, x) REFERENCES p(b, a))",
    "INSERT INTO team VALUES (1, NULL), (2, 1)",
    "INSERT INTO \"Card\" VALUES (3, 1.5, 1), (7, 2, 2)",
    "DELETE FROM \"Card\" WHERE id = 7",
    "INSERT INTO p VALUES (1, 2)",
];

/// Run by this version.
const AFTER: &[&str] = &[
    "ALTER TABLE \"Card\" DROP COLUMN team",
    "INSERT INTO \"Card\" DEFAULT VALUES",
    "INSERT INTO c VALUES (1, 2)",
    "DELETE FROM c",
    "DELETE FROM p",
    "CREATE TABLE required (card INTEGER REFERENCES \"Card\"(id) NOT NULL)",
    "DELETE FROM team",
    "INSERT INTO team VALUES (1, NULL), (2, 1)",
    "DROP TABLE team",
];

async fn is_equal(primary: &Node) -> Result<()> {
    let (code, said) = converge(primary, &[]).await?;
    ensure!(code == 0, "{said}");
    Ok(())
}

#[tokio::test]
async fn a_released_replica_follows_changes_of_tables_with_foreign_keys() -> Result<()> {
    if let Some(release) = Release::previous()? {
        let dir = tidegate_e2e::scratch()?;
        let [mut primary, replica] = pair_of(&release.program, dir.path()).await?;
        run(&primary, BEFORE).await?;
        update(&mut primary).await?;
        for sql in AFTER {
            run(&primary, &[sql]).await?;
            is_equal(&primary).await.context(*sql)?;
        }
        let notes = "SELECT sum(card) FROM note";
        let found = replica.client().execute(notes, &[]).await.rows()?;
        ensure!(as_integer(&found[0][0]) == Some(3 + 8), "{found:?}");
    }
    Ok(())
}
