//! The listener for clients of MySQL, spoken to byte by byte: what it does with too much, too little and nonsense.
//! That PHP understands it is for `e2e/clients/php`.

#[path = "mysql/activity.rs"]
mod activity;
#[path = "mysql/altering.rs"]
mod altering;
#[path = "mysql/copies.rs"]
mod copies;
#[path = "mysql/definitions.rs"]
mod definitions;
#[path = "mysql/limits.rs"]
mod limits;
#[path = "mysql/lost.rs"]
mod lost;
#[path = "mysql/retained.rs"]
mod retained;
#[path = "mysql/schema_changes.rs"]
mod schema_changes;
#[path = "mysql/sessions.rs"]
mod sessions;
#[path = "mysql/text.rs"]
mod text;
#[path = "mysql/transactions.rs"]
mod transactions;

use std::ops::{Deref, DerefMut};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use tempfile::TempDir;
use tidegate_e2e::listed::run;
use tidegate_e2e::node::free_port;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::wire::{self, login};
use tidegate_e2e::{Node, NodeOptions};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// A login may take ten seconds, and tests share the machine.
const SLOW_LOGIN_MAX: Duration = Duration::from_secs(40);

struct Server {
    node: Node,
    port: u16,
    _dir: TempDir,
}

/// A connection, to which the modules add what they need.
struct Wire(wire::Wire);

impl Deref for Wire {
    type Target = wire::Wire;

    fn deref(&self) -> &wire::Wire {
        &self.0
    }
}

impl DerefMut for Wire {
    fn deref_mut(&mut self) -> &mut wire::Wire {
        &mut self.0
    }
}

impl Server {
    async fn start(more: &[&str]) -> Result<Self> {
        Self::start_in(tidegate_e2e::scratch()?, more).await
    }

    /// Its data directory is `n1` in this one.
    async fn start_in(dir: TempDir, more: &[&str]) -> Result<Self> {
        let port = free_port()?;
        let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
        let address = format!("127.0.0.1:{port}");
        let words = ["--mysql-addr", &address]
            .into_iter()
            .chain(more.iter().copied());
        options.extra = words.map(str::to_owned).collect();
        let mut node = Node::start(options)?;
        node.wait_ready(READY_LIMIT).await?;
        Ok(Self {
            node,
            port,
            _dir: dir,
        })
    }

    /// With its primary.
    async fn replica() -> Result<(Node, Self)> {
        let (dir, port) = (tidegate_e2e::scratch()?, free_port()?);
        let first = NodeOptions::primary("n1", &dir.path().join("n1"))?;
        let mut primary = Node::start(first.clone())?;
        primary.wait_ready(READY_LIMIT).await?;
        let mut second = NodeOptions::replica_of(&first, "n2", &dir.path().join("n2"))?;
        second.extra = vec!["--mysql-addr".into(), format!("127.0.0.1:{port}")];
        let mut replica = Self {
            node: Node::start(second)?,
            port,
            _dir: dir,
        };
        replica.node.wait_ready(READY_LIMIT).await?;
        Ok((primary, replica))
    }

    async fn connect(&self) -> Result<Wire> {
        Ok(Wire(wire::Wire::connect("127.0.0.1", self.port).await?))
    }

    /// The stored names of temporary tables, as soon as there are so many.
    async fn wait_for_temporary(&self, count: usize) -> Result<Vec<String>> {
        let wait = Wait::new(format!("{count} temporary tables"));
        loop {
            let names = self.node.client().mysql_temporary_tables().await?;
            if names.len() == count {
                return Ok(names);
            }
            wait.pause().await.with_context(|| format!("{names:?}"))?;
        }
    }

    /// A connection behind its login.
    async fn login(&self) -> Result<Wire> {
        let mut wire = self.connect().await?;
        wire.log_in().await?;
        Ok(wire)
    }
}

impl Wire {
    async fn is_closed(&mut self) -> Result<()> {
        let mut rest = Vec::new();
        // Closed with bytes of ours unread it is an error, and closed as well.
        let read = tokio::time::timeout(SLOW_LOGIN_MAX, self.socket.read_to_end(&mut rest)).await;
        drop(read.context("it stays open")?);
        Ok(())
    }
}

/// The number of an error.
fn error(packet: &[u8]) -> Result<u16> {
    match packet {
        [0xff, low, high, ..] => Ok(u16::from_le_bytes([*low, *high])),
        other => bail!("no error: {other:?}"),
    }
}

#[tokio::test]
async fn a_packet_beyond_the_limit_ends_its_connection_and_no_other() -> Result<()> {
    let mut server = Server::start(&["--mysql-packet-max", "64KiB"]).await?;
    let (mut greedy, mut modest) = (server.login().await?, server.login().await?);
    let long = format!("DO '{}'", "x".repeat(64 << 10));
    ensure!(error(&greedy.ask(&long).await?)? == 1153);
    greedy.is_closed().await?;
    ensure!(modest.ask("SELECT @@max_allowed_packet").await?[0] == 1);
    server.node.stop_in_order()
}

#[tokio::test]
async fn one_connection_too_many_is_told_so_and_a_place_that_is_left_is_free() -> Result<()> {
    let mut server = Server::start(&["--mysql-connections-max", "2"]).await?;
    let (first, mut second) = (server.login().await?, server.login().await?);
    ensure!(error(&server.connect().await?.read().await?)? == 1040);
    drop(first);
    let freed = async || server.login().await.is_ok();
    while !freed().await {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    ensure!(second.ask("SET @a = 1").await?[0] == 0);
    server.node.stop_in_order()
}

#[tokio::test]
async fn nonsense_half_packets_and_silence_end_a_connection_and_the_node_goes_on() -> Result<()> {
    let mut server = Server::start(&[]).await?;
    let mut silent = server.connect().await?;
    let mut page = server.connect().await?;
    page.read().await?;
    page.socket
        .write_all(b"POST / HTTP/1.1\r\ncontent-length: 1\r\n\r\nx")
        .await?;
    ensure!(error(&page.read().await?)? == 1156);
    page.is_closed().await?;

    let mut confused = server.login().await?;
    confused.sequence = 7;
    confused.write(b"\x0e").await?;
    ensure!(error(&confused.read().await?)? == 1156);

    let mut half = server.login().await?;
    half.socket.write_all(&[200, 0, 0, 0, 3, b'S']).await?;
    drop(half);

    let mut odd = server.login().await?;
    odd.sequence = 0;
    odd.write(&[99, 1, 2]).await?;
    ensure!(error(&odd.read().await?)? == 1047);
    ensure!(error(&odd.ask("SELECT 'no end").await?)? == 1064);
    ensure!(odd.ask("SELECT VERSION()").await?[0] == 1);

    silent.read().await?;
    silent.is_closed().await?;
    server.node.stop_in_order()
}

#[tokio::test]
async fn a_write_waits_for_a_primary_before_it_says_that_there_is_none() -> Result<()> {
    let (mut primary, mut replica) = Server::replica().await?;
    let mut client = replica.login().await?;
    let made = client.ask("CREATE TABLE t (id INT PRIMARY KEY)").await?;
    ensure!(made[0] == 0, "{}", String::from_utf8_lossy(&made));

    primary.kill()?;
    let asked = Instant::now();
    ensure!(error(&client.ask("INSERT INTO t VALUES (1)").await?)? == 1053);
    ensure!(asked.elapsed() > Duration::from_secs(4));

    primary.spawn()?;
    primary.wait_ready(READY_LIMIT).await?;
    let written = replica
        .login()
        .await?
        .ask("INSERT INTO t VALUES (1)")
        .await?;
    ensure!(written[0] == 0, "{}", String::from_utf8_lossy(&written));
    replica.node.stop_in_order()?;
    primary.stop_in_order()
}

#[tokio::test]
async fn a_temporary_table_goes_with_its_connection_and_after_a_crash() -> Result<()> {
    let mut server = Server::start(&[]).await?;
    let (mut leaves, mut stays) = (server.login().await?, server.login().await?);
    leaves.run("CREATE TEMPORARY TABLE t (a INT)").await?;
    stays.run("CREATE TEMPORARY TABLE t (b INT)").await?;
    server.wait_for_temporary(2).await?;
    drop(leaves);
    server.wait_for_temporary(1).await?;
    stays.run("INSERT INTO t (b) VALUES (1)").await?;

    server.node.kill()?;
    server.node.spawn()?;
    server.node.wait_ready(READY_LIMIT).await?;
    server.wait_for_temporary(0).await?;
    server.node.stop_in_order()
}

#[tokio::test]
async fn another_client_can_neither_find_nor_read_a_temporary_table() -> Result<()> {
    let mut server = Server::start(&[]).await?;
    let mut owner = server.login().await?;
    owner.run("CREATE TABLE lasting (a INT)").await?;
    let create = "CREATE TEMPORARY TABLE own (id INT AUTO_INCREMENT PRIMARY KEY, a INT, KEY (a))";
    owner.run(create).await?;
    owner.run("INSERT INTO own (a) VALUES (1)").await?;
    let (name, other) = (
        server.wait_for_temporary(1).await?.remove(0),
        server.node.client(),
    );
    for listing in [
        "sqlite_schema",
        "pragma_table_list",
        "mysql_schema",
        "main.MYSQL_SCHEMA AS a JOIN mysql_schema b",
    ] {
        let rows = other
            .execute(&format!("SELECT * FROM {listing}"), &[])
            .await
            .rows()?;
        let rows = format!("{rows:?}");
        ensure!(
            rows.contains("lasting") && !rows.contains("mysql_temporary"),
            "{rows}"
        );
    }
    for sql in [
        "SELECT * FROM {}",
        "SELECT * FROM '{}'",
        "DELETE FROM {} RETURNING a",
        "INSERT INTO lasting VALUES ((SELECT a FROM {}))",
        "CREATE VIEW v AS SELECT * FROM {}",
        "ALTER TABLE {} RENAME TO mine",
    ] {
        let answer = other.execute(&sql.replace("{}", &name), &[]).await.rows();
        ensure!(
            answer.is_err_and(|it| it.to_string().contains("no such table")),
            "{sql}"
        );
    }
    let view = "CREATE VIEW definitions AS SELECT * FROM mysql_schema";
    other.execute(view, &[]).await.rows()?;
    for sql in [
        "SELECT * FROM definitions",
        "CREATE TABLE copied AS SELECT * FROM definitions",
        "INSERT INTO lasting SELECT count(*) FROM definitions",
        "CREATE TRIGGER spy AFTER INSERT ON mysql_schema BEGIN SELECT 1; END",
        "CREATE TRIGGER spy AFTER INSERT ON lasting BEGIN SELECT * FROM definitions; END",
        "INSERT INTO mysql_schema (name) VALUES ('x') ON CONFLICT DO UPDATE SET name = name RETURNING *",
    ] {
        let answer = other.execute(sql, &[]).await.rows();
        ensure!(
            answer.is_err_and(|it| it.to_string().contains("cannot use mysql_schema")),
            "{sql}"
        );
    }
    let update = "UPDATE mysql_schema AS m SET name = name RETURNING name";
    let rows = format!("{:?}", other.execute(update, &[]).await.rows()?);
    ensure!(
        rows.contains("lasting") && !rows.contains("mysql_temporary"),
        "{rows}"
    );
    let mut second = server.login().await?;
    for table in [name.as_str(), "own", "sqlite_schema", "mysql_schema"] {
        ensure!(error(&second.ask(&format!("SELECT * FROM {table}")).await?)? == 1146);
    }
    owner.run("UPDATE own SET a = 2").await?;
    server.node.stop_in_order()
}

#[tokio::test]
async fn a_temporary_table_of_another_node_is_dropped_only_when_it_is_old() -> Result<()> {
    let mut server = Server::start(&[]).await?;
    let name = |made_s: u64| format!("mysql_temporary_{0:016x}_{made_s:016x}_{0:016x}_t", 7);
    let now_s = std::time::UNIX_EPOCH.elapsed()?.as_secs();
    for hours in [23, 25] {
        let sql = format!("CREATE TABLE {} (a)", name(now_s - hours * 3600));
        server.node.client().execute(&sql, &[]).await.rows()?;
    }
    server
        .login()
        .await?
        .run("CREATE TEMPORARY TABLE t (a INT)")
        .await?;
    let young = name(now_s - 23 * 3600);
    ensure!(server.wait_for_temporary(1).await? == [young.as_str()]);

    let mut client = server.login().await?;
    ensure!(error(&client.ask(&format!("DELETE FROM {young}")).await?)? == 1146);
    ensure!(
        error(
            &client
                .ask(&format!("CREATE TABLE {young}2 (a INT)"))
                .await?
        )? == 1103
    );
    server.node.stop_in_order()
}

#[tokio::test]
async fn what_was_meant_for_a_lost_temporary_table_does_not_reach_the_one_it_hid() -> Result<()> {
    let mut server = Server::start(&[]).await?;
    let mut client = server.login().await?;
    client.run("CREATE TABLE t (a INT)").await?;
    client.run("CREATE TEMPORARY TABLE t (a INT)").await?;
    let sql = format!("DROP TABLE {}", server.wait_for_temporary(1).await?[0]);
    server.node.client().execute(&sql, &[]).await.rows()?;
    ensure!(error(&client.ask("DELETE FROM t").await?)? == 1146);
    client.run("DROP TABLE t").await?;
    client.run("DELETE FROM t").await?;
    server.node.stop_in_order()
}

#[tokio::test]
async fn what_temporary_tables_cannot_do_is_refused() -> Result<()> {
    let mut server = Server::start(&[]).await?;
    let mut client = server.login().await?;
    let one_more = "CREATE TEMPORARY TABLE t (a INT)";
    let child = "CREATE TEMPORARY TABLE t (a INT, FOREIGN KEY (a) REFERENCES p (id))";
    ensure!(error(&client.ask(child).await?)? == 1215);
    for n in 0..64 {
        client
            .run(&format!("CREATE TEMPORARY TABLE t{n} (a INT)"))
            .await?;
    }
    ensure!(error(&client.ask(one_more).await?)? == 1235);
    ensure!(error(&client.ask("ALTER TABLE t0 RENAME TO u").await?)? == 1235);
    drop(client);
    server.wait_for_temporary(0).await?;
    server.node.stop_in_order()
}

#[tokio::test]
async fn a_numeric_column_of_sqlite_keeps_its_fractions() -> Result<()> {
    let server = Server::start(&[]).await?;
    run(&server.node, "CREATE TABLE t (d NUMERIC)").await?;
    server
        .login()
        .await?
        .run("INSERT INTO t VALUES (2.55)")
        .await?;
    ensure!(run(&server.node, "SELECT d FROM t").await?[0][0]["value"] == 2.55);
    Ok(())
}
