//! An ALTER TABLE that rebuilds its table keeps rows and rules, whichever other client changes it and whatever it waits for.

use std::time::Duration;

use anyhow::{Result, ensure};
use tidegate_e2e::listed::{count, run};
use tidegate_e2e::pair::READY_LIMIT;

use super::{Server, error};

const PARENT: &str = "CREATE TABLE p (id INT PRIMARY KEY, v INT)";
const REBUILD: &str = "ALTER TABLE p MODIFY v VARCHAR(9) NOT NULL";
/// For a statement to be planned and begin to wait. Where that takes longer the tests show less, and pass.
const A_MOMENT: Duration = Duration::from_millis(200);

#[tokio::test]
async fn a_rebuild_that_waits_for_its_primary_deletes_no_rows_that_refer_to_it() -> Result<()> {
    let (mut primary, replica) = Server::replica().await?;
    let mut client = replica.login().await?;
    for sql in [
        PARENT,
        "CREATE TABLE t (p INT, FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE)",
        "INSERT INTO p VALUES (1, 1)",
        "INSERT INTO t VALUES (1)",
    ] {
        client.run(sql).await?;
    }
    primary.kill()?;
    let comes_back = async {
        tokio::time::sleep(A_MOMENT).await;
        primary.spawn()?;
        primary.wait_ready(READY_LIMIT).await
    };
    let (answer, ()) = tokio::try_join!(client.ask(REBUILD), comes_back)?;
    if answer[0] != 0 {
        // The primary took longer than a statement waits.
        ensure!(error(&answer)? == 1053);
        client = replica.login().await?;
    }
    ensure!(count(&primary).await? == 1, "the row was deleted");
    client.run("DELETE FROM p").await?;
    ensure!(count(&primary).await? == 0, "foreign keys stayed off");
    Ok(())
}

#[tokio::test]
async fn a_rebuild_keeps_what_was_added_while_it_waited_for_its_turn() -> Result<()> {
    let (primary, replica) = Server::replica().await?;
    let (mut first, mut second) = (replica.login().await?, replica.login().await?);
    first.run(PARENT).await?;
    let other = primary.client();
    let mut other = other.stream();
    for sql in [
        "BEGIN IMMEDIATE",
        "ALTER TABLE p ADD w TEXT",
        "INSERT INTO p VALUES (1, 1, 'kept')",
        "CREATE TABLE t (p)",
        "CREATE TRIGGER noted AFTER DELETE ON p BEGIN INSERT INTO t VALUES (old.id); END",
    ] {
        other.execute(sql, &[]).await.rows()?;
    }
    let commits = async {
        tokio::time::sleep(A_MOMENT).await;
        other.execute("COMMIT", &[]).await.rows()
    };
    let twice = second.ask("ALTER TABLE p ADD w INT FIRST");
    let ((), twice, _) = tokio::try_join!(first.run(REBUILD), twice, commits)?;
    ensure!(error(&twice)? == 1060, "not a duplicate column");
    let row = run(&primary, "SELECT typeof(v) || ' ' || w FROM p").await?;
    ensure!(row[0][0]["value"] == "text kept", "{row:?}");
    first.run("DELETE FROM p").await?;
    ensure!(count(&primary).await? == 1, "the trigger is gone");
    Ok(())
}

#[tokio::test]
async fn a_rebuild_keeps_the_rules_of_other_clients_or_is_refused() -> Result<()> {
    let server = Server::start(&[]).await?;
    let mut client = server.login().await?;
    client.run(PARENT).await?;
    for sql in [
        "CREATE UNIQUE INDEX late ON p (v) WHERE id > 1",
        "CREATE TABLE t (p INT REFERENCES p ON DELETE CASCADE, v INT)",
        "CREATE UNIQUE INDEX once ON t (v)",
        "INSERT INTO p VALUES (1, 1), (2, 1)",
        "INSERT INTO t VALUES (1, 1), (2, 2)",
    ] {
        run(&server.node, sql).await?;
    }
    client.run(REBUILD).await?;
    client.run("ALTER TABLE t MODIFY v INT NOT NULL").await?;
    for (sql, number) in [
        ("INSERT INTO p VALUES (3, 1)", 1062),
        ("UPDATE t SET v = 1", 1062),
        ("TRUNCATE p", 1701),
        ("ALTER TABLE p DROP PRIMARY KEY, ADD UNIQUE (id)", 1553),
        ("DROP TABLE p", 3730),
    ] {
        ensure!(error(&client.ask(sql).await?)? == number, "{sql}");
    }
    for sql in [
        "DROP INDEX once ON t",
        "UPDATE t SET v = 1",
        "DELETE FROM p WHERE id = 1",
    ] {
        client.run(sql).await?;
    }
    ensure!(count(&server.node).await? == 1);
    for rule in [
        "w",
        "w INT UNIQUE",
        "w NUMERIC",
        "w TEXT, PRIMARY KEY (w COLLATE NOCASE)",
        "CHECK (v > 0)",
        "w INT DEFAULT (1 + 1)",
        "w INT REFERENCES p DEFERRABLE INITIALLY DEFERRED",
    ] {
        run(&server.node, &format!("CREATE TABLE o (v INT, {rule})")).await?;
        client.run("ALTER TABLE o ADD x INT").await?;
        ensure!(
            error(&client.ask("ALTER TABLE o MODIFY v TEXT").await?)? == 1235,
            "{rule}"
        );
        client.run("DROP TABLE o").await?;
    }
    Ok(())
}
