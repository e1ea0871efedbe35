//! MySQL clients through the wrong shard.

use std::cell::Cell;

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::tokens;
use tidegate_e2e::waiting::Wait;

use super::{Shards, shard_order};
use crate::mysql::connection::Connection;
use crate::{LIMIT, eventually, order};

const SOCKET: &str = "--mysql-socket={dir}/{node}.sock";
const INIT_DB: u8 = 2;
const CHANGE_USER: u8 = 17;
const EXECUTE: u8 = 23;
const LONG_DATA: u8 = 24;
const RESET: u8 = 31;
/// Runs statement 1, whose one parameter is a string that came in advance.
const WITH_LONG: &[u8] = &[1, 0, 0, 0, 0, 1, 0, 0, 0, 0, 1, 253, 0];

impl Shards {
    async fn log_in(&self, node: &str, login: (&str, &str), database: &str) -> Result<Connection> {
        Connection::open(
            &self.dir.path().join(format!("{node}.sock")),
            login,
            database,
        )
        .await
    }

    /// Connects, and checks a script.
    async fn mysql(&self, node: &str, database: &str, script: &str) -> Result<Connection> {
        let mut wire = self.log_in(node, ("root", ""), database).await?;
        wire.check(script).await?;
        Ok(wire)
    }

    /// `default` and `a` on `s1`, `b` on `s2`. Each has a table `m` with its name in it.
    async fn with_mysql(extra: &[&str]) -> Result<Self> {
        let shards = Self::start(&[&[SOCKET], extra].concat()).await?;
        shards.create("a", 0).await?;
        shards.create("b", 1).await?;
        for (node, name) in [("s2a", "tidegate"), ("s2b", "a"), ("s1a", "b")] {
            let script = format!(
                "CREATE TABLE m (id INT PRIMARY KEY AUTO_INCREMENT, v TEXT)\nINSERT INTO m (v) VALUES ('{name}')"
            );
            shards.mysql(node, name, &script).await?;
        }
        Ok(shards)
    }
}

async fn done(wire: &mut Connection, kind: u8, body: &[u8]) -> Result<()> {
    let answer = wire.command(kind, body).await?;
    ensure!(answer.is_empty(), "command {kind}: {answer}");
    Ok(())
}

async fn wait_for_sleep(wire: &mut Connection) -> Result<()> {
    let wait = Wait::new("a sleeping statement");
    while !wire.ask("SHOW PROCESSLIST").await?.contains("SLEEP(") {
        wait.pause().await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_consistent_snapshot_is_taken_at_once_on_another_shard() -> Result<()> {
    let shards = Shards::with_mysql(&[]).await?;
    for (node, selected, rows) in [("s2a", "", 1), ("s2b", "tidegate", 2), ("s1a", "b", 1)] {
        let mut reader = shards
            .mysql(
                node,
                selected,
                "START TRANSACTION /*!40100 WITH CONSISTENT SNAPSHOT */",
            )
            .await?;
        shards
            .mysql(node, selected, "INSERT INTO m (v) VALUES ('later')")
            .await?;
        reader
            .check(&format!("SELECT COUNT(*) FROM m => {rows}"))
            .await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_session_goes_to_its_shard_with_all_its_state() -> Result<()> {
    let shards = Shards::with_mysql(&[]).await?;
    shards.mysql("s2a", "", "SELECT 1 + 1 => 2\nCOMMIT AND CHAIN\nSELECT v FROM m => tidegate\nCOMMIT\nUSE b\nSELECT v FROM m => b\nUSE a").await?;
    shards
        .mysql(
            "s1b",
            "",
            "SELECT v FROM b.m => b\nSELECT v FROM m => tidegate\nSELECT 1 FROM a.m, b.m => !1235",
        )
        .await?;
    shards
        .mysql(
            "s1b",
            "",
            "START TRANSACTION READ ONLY\nUSE b\nDELETE FROM m => !1792",
        )
        .await?;
    shards
        .mysql(
            "s1b",
            "",
            "BEGIN\nDELETE FROM b.m\nKILL 1 => !1235\nROLLBACK\nSELECT v FROM b.m => b",
        )
        .await?;
    let refusal = shards
        .mysql("s2a", "none", "")
        .await
        .err()
        .context("a login")?;
    ensure!(refusal.to_string().starts_with("!1049"), "{refusal}");

    let mut wire = shards
        .mysql(
            "s1a",
            "",
            "SET NAMES latin1\nSET @d = 1.50, time_zone = '+02:00', sql_mode = 'ANSI_QUOTES'",
        )
        .await?;
    let id = wire.ask("SELECT CONNECTION_ID()").await?;
    wire.prepare("SET @p = ?").await?;
    wire.send(LONG_DATA, b"\x01\0\0\0\0\0long").await?;
    done(&mut wire, INIT_DB, b"b").await?;
    wire.check("SELECT \"v\", @d, @@character_set_client, FROM_UNIXTIME(0) FROM m => b,1.50,latin1,1970-01-01 02:00:00").await?;
    done(&mut wire, EXECUTE, WITH_LONG).await?;
    wire.check(&format!(
        "SELECT @p, CONNECTION_ID(), DATABASE() => long,{id},b
         USE a
         SELECT v, @d FROM m => a,1.50
         USE b
         BEGIN
         DELETE FROM m
         USE a => !1235
         ROLLBACK
         USE none => !1049
         SHOW DATABASES => information_schema,a,b,tidegate
         SELECT table_schema FROM information_schema.tables => !1235
         SELECT DISTINCT table_schema FROM information_schema.tables WHERE ISNULL('a') OR table_schema LIKE 'a' => a
         SELECT COUNT(*) FROM information_schema.tables WHERE table_schema = 'a' => 2"
    ))
    .await?;

    let mut killer = shards.mysql("s1a", "b", "SELECT v FROM m => b").await?;
    let kill = async {
        wait_for_sleep(&mut killer).await?;
        killer
            .check(&format!("SELECT v FROM m => b\nKILL QUERY {id}"))
            .await
    };
    tokio::try_join!(wire.check("SELECT SLEEP(600) => !1317"), kill)?;
    done(&mut wire, RESET, b"").await?;
    wire.check("SELECT v, @d FROM m => b,NULL\nSELECT GET_LOCK('l', 0) => 1")
        .await?;
    done(&mut wire, CHANGE_USER, b"other\0\0a\0").await?;
    wire.check("SELECT v FROM m => a").await?;
    killer.check("SELECT GET_LOCK('l', 60) => 1").await?;
    let id = killer.ask("SELECT CONNECTION_ID()").await?;
    wire.check(&format!("KILL {id}")).await?;
    ensure!(killer.ask("SELECT 1").await.is_err());

    // Each shard gets one, since they share a disk.
    for name in ["x", "y"] {
        wire.check(&format!(
            "CREATE DATABASE {name} COLLATE utf8mb4_bin
             CREATE DATABASE {name} => !1007
             USE {name}
             SELECT @@collation_database => utf8mb4_bin
             USE a"
        ))
        .await?;
    }
    wire.check(
        "CREATE DATABASE IF NOT EXISTS b
         CREATE TEMPORARY TABLE own (v INT)
         USE b => !1235
         DROP TABLE own
         SELECT v FROM b.m => b
         DROP DATABASE x
         DROP DATABASE y
         DROP DATABASE b
         USE b => !1049
         SELECT v FROM b.m => !1049
         SELECT v FROM m => a",
    )
    .await
}

#[tokio::test]
async fn a_connection_follows_moves_and_a_failover_or_is_closed() -> Result<()> {
    // The first move waits until the reader has reached the shipped idle limit.
    let mut shards = Shards::with_mysql(&["--transaction-idle=30s"]).await?;
    let mut temporary = shards
        .mysql("s1a", "b", "CREATE TEMPORARY TABLE m (v INT)")
        .await?;
    let mut reader = shards
        .mysql(
            "s1a",
            "b",
            "START TRANSACTION READ ONLY\nSELECT v FROM m => b",
        )
        .await?;
    let (has_moved, written) = (Cell::new(false), Cell::new(1));
    let write = async |node| {
        let mut wire = shards.mysql(node, "b", "SET @v = 'x'").await?;
        wire.prepare("INSERT INTO m (v) VALUES (CONCAT(@v, ?))")
            .await?;
        while !has_moved.get() {
            wire.send(LONG_DATA, b"\x01\0\0\0\0\0y").await?;
            done(&mut wire, EXECUTE, WITH_LONG).await.context(node)?;
            wire.check("SELECT v FROM m WHERE id = LAST_INSERT_ID() => xy")
                .await
                .context(node)?;
            written.set(written.get() + 1);
        }
        anyhow::Ok(wire)
    };
    let moves = async {
        shards.relocate("b", 0).await?;
        temporary.check("DELETE FROM m => !1053").await?;
        reader
            .check("SELECT v FROM m => !1213\nROLLBACK\nSELECT v FROM m WHERE id = 1 => b")
            .await?;
        shards.relocate("b", 1).await?;
        has_moved.set(true);
        Ok(())
    };
    let (mut idle, mut busy, ..) = tokio::try_join!(
        write("s1a"),
        write("s1b"),
        write("s2a"),
        write("s2b"),
        moves
    )?;
    let count = format!("SELECT COUNT(*), @v FROM m => {},x", written.get());
    idle.check(&count).await?;

    let primary = shards.all[1].primary().await?;
    let mut open = shards.mysql("s1a", "b", "BEGIN\nDELETE FROM m").await?;
    let mut watcher = shards
        .mysql(&shards.all[1].nodes[primary].options().id, "", "")
        .await?;
    let fail = async {
        wait_for_sleep(&mut watcher).await?;
        shards.all[1].nodes[primary].kill()
    };
    tokio::try_join!(
        busy.check("SELECT SLEEP(600) => !1105 #HY000indeterminate"),
        fail
    )?;
    let successor = shards.all[1].successor(Some(primary)).await?;
    ensure!(open.ask("COMMIT").await.is_err());
    idle.check(&count).await?;

    shards.all[1].nodes[successor].kill()?;
    shards.mysql("s1a", "a", "SHOW DATABASES => !1105\nSELECT COUNT(*) FROM information_schema.tables WHERE table_schema = 'a' => 2").await.map(drop)
}

#[tokio::test]
async fn a_token_has_its_own_rights_on_another_shard_until_it_ends() -> Result<()> {
    let mut shards = Shards {
        all: Vec::new(),
        dir: tidegate_e2e::scratch()?,
    };
    let file = shards.dir.path().join("tokens").display().to_string();
    let admin = tokens::create(&file, "root", "admin").await?;
    let said = tidegate(
        &[
            "token",
            "create",
            "app",
            "--role=read",
            "--database=b",
            "--file",
            &file,
        ],
        LIMIT,
    )
    .await?
    .1;
    let app = (
        "app",
        said.lines()
            .find(|it| it.starts_with("tgt_"))
            .context("a token")?,
    );
    // The owner has no MySQL listener.
    let flags = [SOCKET, "--tokens-file", &file];
    let (first, second) = tokio::try_join!(
        shards.cluster("s1".into(), &flags),
        shards.cluster("s2".into(), &flags[1..])
    )?;
    let url = second.nodes[0].options().peer_url();
    shards.all = vec![first, second];
    let client = shards.primary(0).await?.with_token(&admin);
    order(&client, "enable", json!({})).await?;
    shard_order(&client, "add", json!({"name": "s2", "url": url})).await?;
    for name in ["b", "c"] {
        order(&client, "create", json!({"name": name, "shard": "s2"})).await?;
    }
    let mut root = shards.log_in("s1a", ("root", &admin), "b").await?;
    root.check("CREATE TABLE m (v INT)").await?;
    let id = root.ask("SELECT CONNECTION_ID()").await?;
    let mut wire = shards.log_in("s1a", app, "b").await?;
    wire.check(&format!(
        "SELECT COUNT(*) FROM m => 0
         DELETE FROM m => !1142
         USE c => !1044
         DROP DATABASE b => !1044
         KILL {id} => !1094
         SHOW DATABASES => information_schema,b"
    ))
    .await?;
    ensure!(
        tidegate(&["token", "revoke", "app", "--file", &file], LIMIT)
            .await?
            .0
            == 0
    );
    eventually(async || {
        let list = shards
            .log_in("s1a", ("root", &admin), "")
            .await?
            .ask("SHOW PROCESSLIST")
            .await?;
        ensure!(!list.contains(",app,"), "{list}");
        Ok(())
    })
    .await?;
    ensure!(wire.ask("SELECT 1").await.is_err());
    Ok(())
}
