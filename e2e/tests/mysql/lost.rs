//! A transaction that the server has rolled back is never said to be committed.

use anyhow::{Result, ensure};
use tidegate_e2e::listed::{count, run};
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::READY_LIMIT;

use super::{Server, error};

#[tokio::test]
async fn the_rest_of_a_transaction_that_an_error_took_along_does_not_run() -> Result<()> {
    let server = Server::start(&[]).await?;
    run(
        &server.node,
        "CREATE TABLE t (a INT UNIQUE ON CONFLICT ROLLBACK)",
    )
    .await?;
    let mut client = server.login().await?;
    for next in ["INSERT INTO t VALUES (2)", "COMMIT", "BEGIN"] {
        client.run("BEGIN").await?;
        client.run("INSERT INTO t VALUES (1)").await?;
        error(&client.ask("INSERT INTO t VALUES (1)").await?)?;
        ensure!(error(&client.ask(next).await?)? == 1213, "{next}");
    }
    ensure!(count(&server.node).await? == 0);
    Ok(())
}

#[tokio::test]
async fn a_commit_by_other_words_tells_of_a_transaction_that_was_lost_meanwhile() -> Result<()> {
    let (mut primary, server) = Server::replica().await?;
    let mut client = server.login().await?;
    for sql in [
        "CREATE TABLE t (a INT)",
        "SET autocommit = 0",
        "INSERT INTO t VALUES (1)",
    ] {
        client.run(sql).await?;
    }
    primary.kill()?;
    let words = [
        "promote",
        "--accept-loss",
        "any",
        &server.node.client().url(),
    ];
    let (code, said) = tidegate(&words, READY_LIMIT).await?;
    ensure!(code == 0, "{said}");
    ensure!(error(&client.ask("SET autocommit = 1").await?)? == 1213);
    Ok(())
}
