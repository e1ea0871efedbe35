//! Concurrent transactions and locks, as clients of a primary and of a replica meet them.

use std::time::Duration;

use anyhow::{Result, ensure};
use tidegate_e2e::pair::READY_LIMIT;

use super::{Server, Wire, error, login};

impl Wire {
    async fn run_all(&mut self, statements: &str) -> Result<()> {
        for sql in statements.split("; ") {
            self.run(sql).await?;
        }
        Ok(())
    }

    async fn gives(&mut self, sql: &str, expected: &str) -> Result<()> {
        let found = self.values(sql.as_bytes()).await?.join(&b' ');
        ensure!(
            found == expected.as_bytes(),
            "{sql}: {}",
            found.escape_ascii()
        );
        Ok(())
    }

    async fn fails(&mut self, sql: &str, number: u16) -> Result<()> {
        let answer = self.ask(sql).await?;
        ensure!(
            error(&answer)? == number,
            "{sql}: {}",
            answer.escape_ascii()
        );
        Ok(())
    }
}

/// Two concurrent sessions, and a table with two rows.
async fn sessions(server: &Server) -> Result<(Wire, Wire)> {
    let (mut a, mut b) = (server.login().await?, server.login().await?);
    a.run_all("CREATE TABLE t (id INT PRIMARY KEY, v INT); INSERT INTO t VALUES (1, 0), (2, 0)")
        .await?;
    for session in [&mut a, &mut b] {
        session
            .run("SET tidegate_transactions = concurrent")
            .await?;
    }
    Ok((a, b))
}

#[tokio::test]
async fn a_concurrent_transaction_waits_only_for_the_holders_of_its_rows() -> Result<()> {
    let (primary, (_other, replica)) = (Server::start(&[]).await?, Server::replica().await?);
    for server in [primary, replica] {
        let (mut a, mut b) = sessions(&server).await?;
        a.run("BEGIN").await?;
        a.gives("SELECT v FROM t WHERE id = 1 FOR UPDATE", "0")
            .await?;
        b.run_all("SET innodb_lock_wait_timeout = 1; BEGIN").await?;
        b.fails(
            "SELECT v FROM t WHERE id = 1 LOCK IN SHARE MODE NOWAIT",
            1205,
        )
        .await?;
        b.gives(
            "SELECT id FROM t ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED",
            "2",
        )
        .await?;
        b.run("UPDATE t SET v = 2 WHERE id = 2").await?;
        b.fails("UPDATE t SET v = 2 WHERE id = 1", 1205).await?;
        b.run("COMMIT").await?;
        a.gives("SELECT coalesce(max(id), 0) FROM t FOR UPDATE", "2")
            .await?;
        a.run_all("UPDATE t SET v = v + 1; COMMIT").await?;
        b.gives("SELECT group_concat(v ORDER BY id) FROM t", "1,3")
            .await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_concurrent_transaction_never_reads_two_states_before_it_writes() -> Result<()> {
    // With a limit of one, no snapshot is kept between statements.
    for (limit, keeps) in [("16", true), ("1", false)] {
        let server = Server::start(&["--transactions-max", limit]).await?;
        let (mut a, mut b) = sessions(&server).await?;
        a.run("SET autocommit = 0").await?;
        a.gives("SELECT v FROM t WHERE id = 1", "0").await?;
        a.gives("SELECT v FROM t WHERE id = 2", "0").await?;
        b.run("UPDATE t SET v = 5").await?;
        match keeps {
            true => a.gives("SELECT sum(v) FROM t", "0").await?,
            false => a.fails("SELECT sum(v) FROM t", 1213).await?,
        }
        a.run_all("ROLLBACK; SAVEPOINT s; DELETE FROM t; ROLLBACK TO s; COMMIT")
            .await?;
        a.gives("SELECT sum(v) FROM t", "10").await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_named_lock_has_one_holder_whose_connection_ends_with_the_primary() -> Result<()> {
    let (mut primary, replica) = Server::replica().await?;
    let (mut a, mut b) = sessions(&replica).await?;
    a.gives("SELECT IF(GET_LOCK(CONCAT('k', 1), 0), 'yes', 'no')", "yes")
        .await?;
    a.gives("SELECT IS_USED_LOCK('k1') = CONNECTION_ID()", "1")
        .await?;
    b.gives(
        "SELECT GET_LOCK('K1', 0) + IS_FREE_LOCK('k1') + RELEASE_LOCK('k1')",
        "0",
    )
    .await?;
    b.fails("SELECT GET_LOCK(id, 0) FROM t", 1235).await?;
    b.fails("SELECT GET_LOCK('', 0)", 3057).await?;
    a.gives("SELECT RELEASE_ALL_LOCKS()", "1").await?;
    b.gives("SELECT GET_LOCK('k1', -1)", "1").await?;
    primary.kill()?;
    primary.spawn()?;
    primary.wait_ready(READY_LIMIT).await?;
    error(&b.ask("UPDATE t SET v = 9").await?)?;
    b.is_closed().await?;
    a.gives("SELECT GET_LOCK('k1', 0)", "1").await?;
    a.gives("SELECT sum(v) FROM t", "0").await
}

#[tokio::test]
async fn a_named_lock_is_taken_once_although_the_schema_changes_during_the_wait() -> Result<()> {
    let server = Server::start(&[]).await?;
    let (mut a, mut b) = sessions(&server).await?;
    a.gives("SELECT GET_LOCK('k', 0)", "1").await?;
    let releasing = async {
        let waiters =
            "SELECT count(*) FROM information_schema.processlist WHERE state LIKE '%lock%'";
        while a.gives(waiters, "1").await.is_err() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        a.run_all("CREATE TABLE u (a INT); DO RELEASE_LOCK('k')")
            .await
    };
    tokio::try_join!(b.gives("SELECT GET_LOCK('k', 60)", "1"), releasing)?;
    b.gives("SELECT RELEASE_ALL_LOCKS()", "1").await
}

#[tokio::test]
async fn a_write_under_lock_tables_is_durable_when_it_is_answered() -> Result<()> {
    let mut server = Server::start(&["--transaction-permit-idle", "50s"]).await?;
    let (mut a, mut b) = sessions(&server).await?;
    a.run_all("SET tidegate_transactions = serial; LOCK TABLES t WRITE; UPDATE t SET v = 1")
        .await?;
    b.fails("LOCK TABLES t READ NOWAIT", 1205).await?;
    b.run("SET lock_wait_timeout = 0").await?;
    b.fails("DELETE FROM t", 1205).await?;
    server.node.kill()?;
    server.node.spawn()?;
    server.node.wait_ready(READY_LIMIT).await?;
    server
        .login()
        .await?
        .gives("SELECT sum(v) FROM t", "2")
        .await
}

#[tokio::test]
async fn a_client_that_could_not_load_the_plugin_is_asked_to_change() -> Result<()> {
    let server = Server::start(&[]).await?;
    let mut wire = server.connect().await?;
    wire.read().await?;
    let mut packet = login();
    // CLIENT_PLUGIN_AUTH
    packet[2] |= 8;
    packet.extend(b"dummy_fallback_auth\0");
    wire.write(&packet).await?;
    ensure!(wire.read().await?[0] == 0xfe);
    wire.write(&[]).await?;
    ensure!(wire.read().await?[0] == 0);
    wire.run("SET @a = 1").await
}
