//! Levels of freshness, in `default` and in named databases.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;
use tidegate_e2e::client::{Client, Outcome};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::{Node, NodeOptions, tidegate};
use tidegate_e2e::proxy::{Conditions, Proxy};

use crate::mysql::connection::Connection;
use crate::socket::Socket;
use crate::{LIMIT, create, eventually, number, run, trio, wait_closed, wait_rows};

const TABLE: &str = "CREATE TABLE t (id INTEGER PRIMARY KEY, v)";
const INSERT: &str = "INSERT INTO t (v) VALUES (1)";
const COUNT: &str = "SELECT count(*) FROM t";

/// A static pair whose replica reaches its primary through a proxy.
pub(crate) struct Distant {
    pub primary: Node,
    pub replica: Node,
    pub link: Proxy,
    /// Of `app`, with the level `0ms`.
    pub token: String,
    dir: TempDir,
}

impl Distant {
    pub async fn start(extra: &[&str]) -> Result<Self> {
        let dir = tidegate_e2e::scratch()?;
        let path = dir.path().display();
        let command = [
            "token",
            "create",
            "app",
            "--role=write",
            "--freshness=0ms",
            &format!("--file={path}/tokens"),
        ];
        let said = tidegate(&command, LIMIT).await?.1;
        let token = said
            .lines()
            .find(|it| it.starts_with("tgt_"))
            .context(said.clone())?
            .to_owned();
        let first = NodeOptions::primary("n1", &dir.path().join("n1"))?;
        let link = Proxy::start(first.ports[1]).await?;
        let mut second = NodeOptions::replica_of(&first, "n2", &dir.path().join("n2"))?;
        second.primary = Some(link.url());
        second.extra = vec![
            format!("--tokens-file={path}/tokens"),
            format!("--mysql-socket={path}/sock"),
        ];
        second.extra.extend(
            ["--auth-mode=prefer"]
                .iter()
                .chain(extra)
                .map(|&it| it.to_owned()),
        );
        let mut primary = Node::start(first)?;
        primary.wait_ready(LIMIT).await?;
        run(&primary.client(), TABLE).await?;
        let mut replica = Node::start(second)?;
        replica.wait_ready(LIMIT).await?;
        Ok(Self {
            primary,
            replica,
            link,
            token,
            dir,
        })
    }

    pub async fn mysql(&self, token: &str) -> Result<Connection> {
        Connection::open(&self.dir.path().join("sock"), ("app", token), "").await
    }
}

fn check_failed(outcome: &Outcome, part: &str) -> Result<()> {
    ensure!(
        !outcome.is_acknowledged() && format!("{outcome:?}").contains(part),
        "{outcome:?} lacks {part}"
    );
    Ok(())
}

async fn post(client: &Client, route: &str, level: &str) -> Result<String> {
    let statement = json!({"type": "execute", "stmt": {"sql": COUNT}});
    let body: Value =
        json!({"stmt": {"sql": COUNT}, "requests": [statement], "batch": {"steps": [statement]}});
    let request = tidegate_e2e::client::plain_http()
        .build()?
        .post(format!("{}/{route}", client.url()));
    Ok(request
        .header("tidegate-freshness", level)
        .json(&body)
        .send()
        .await?
        .text()
        .await?)
}

#[tokio::test]
async fn a_replica_that_is_cut_off_answers_only_within_the_bound() -> Result<()> {
    let pair = Distant::start(&[]).await?;
    let client = pair.replica.client();
    assert_eq!(number(&client.with_freshness("1h"), COUNT).await?, 0);
    pair.link.set(Conditions::loud());
    eventually(async || check_failed(&client.execute("BEGIN IMMEDIATE", &[]).await, "NOT_READY"))
        .await?;
    run(&pair.primary.client(), INSERT).await?;

    for level in ["any", "1h"] {
        assert_eq!(number(&client.with_freshness(level), COUNT).await?, 0);
    }
    let (by_url, by_token) = (client.with_freshness("0ms"), client.with_token(&pair.token));
    for strict in [&by_url, &by_token, &by_token.with_freshness("any")] {
        for sql in [
            COUNT,
            "BEGIN READONLY",
            "SELECT * FROM missing",
            "PRAGMA user_version",
            "SELECT * FROM searched('word')",
        ] {
            check_failed(&strict.execute(sql, &[]).await, "NOT_READY")?;
        }
        assert_eq!(
            strict
                .post("/v1/execute", &json!({"stmt": {"sql": COUNT}}))
                .await?
                .0,
            503
        );
    }
    for route in [
        "v1/execute",
        "v1/batch",
        "v2/pipeline",
        "v3/pipeline",
        "v3/cursor",
    ] {
        ensure!(
            post(&client, route, "1h, 0ms").await?.contains("NOT_READY"),
            "{route}"
        );
        ensure!(
            post(&client, route, "soon").await?.contains("not a level"),
            "{route}"
        );
    }
    ensure!(
        post(&client, "ui/api/nodes/n2/read", "0ms")
            .await?
            .contains("NOT_READY")
    );
    let script = json!({"requests": [
        {"type": "execute", "stmt": {"sql": "BEGIN READONLY"}},
        {"type": "execute", "stmt": {"sql": "PRAGMA tidegate_freshness = '0ms'"}},
        {"type": "sequence", "sql": "COMMIT; BEGIN READONLY"},
    ]});
    ensure!(
        client
            .post("/v3/pipeline", &script)
            .await?
            .1
            .to_string()
            .contains("NOT_READY")
    );
    let mut stream = client.stream();

    stream
        .execute("PRAGMA tidegate_freshness = '0ms'", &[])
        .await
        .rows()?;
    check_failed(&stream.execute(COUNT, &[]).await, "NOT_READY")?;
    for (client, token) in [(&by_url, None), (&client, Some(pair.token.as_str()))] {
        let refusal = Socket::open(client, token)
            .await?
            .run(COUNT)
            .await
            .unwrap_err();
        ensure!(refusal.to_string().contains("NOT_READY"), "{refusal}");
    }
    let mut wire = pair.mysql("").await?;
    wire.check("SET tidegate_freshness = '1h'").await?;
    assert_eq!(wire.ask(COUNT).await?, "0");
    let refusal = pair.mysql(&pair.token).await?.ask("SHOW TABLES").await?;
    ensure!(refusal.starts_with("!1053"), "{refusal}");

    pair.link.heal();
    assert_eq!(eventually(async || number(&by_url, COUNT).await).await?, 1);
    Ok(())
}

#[tokio::test]
async fn a_fresh_read_over_mysql_sees_new_rows_columns_and_tables() -> Result<()> {
    let pair = Distant::start(&[]).await?;
    let (primary, mut wire) = (pair.primary.client(), pair.mysql("").await?);
    wire.check("SET tidegate_freshness = '0ms'").await?;
    pair.link.set(Conditions {
        delay: Duration::from_millis(15),
        ..Conditions::default()
    });
    let modes = [
        "SET autocommit = 1",
        "SET autocommit = 0",
        "SET tidegate_transactions = concurrent",
        "SET transaction_read_only = 1",
    ];
    for (round, mode) in modes.into_iter().enumerate() {
        wire.check(mode).await?;
        let (table, read) = (format!("u{round}"), format!("SELECT * FROM u{round}"));
        for (change, read, part) in [
            (
                format!("CREATE TABLE {table} AS SELECT 'first' AS a"),
                &*read,
                "first",
            ),
            (format!("UPDATE {table} SET a = 'second'"), &read, "second"),
            (
                format!("ALTER TABLE {table} ADD b TEXT DEFAULT 'third'"),
                &read,
                "third",
            ),
            (
                format!("CREATE TABLE {table}x (a)"),
                "SHOW TABLES",
                &format!("{table}x"),
            ),
        ] {
            run(&primary, &change).await?;
            let answer = wire.ask(read).await?;
            ensure!(answer.contains(part), "{mode}; {change}: {answer}");
            wire.check("COMMIT").await?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_level_that_cannot_be_given_is_refused_and_base_url_keeps_one() -> Result<()> {
    let pair = Distant::start(&["--base-url=http://n2.example"]).await?;
    let client = pair.replica.client();
    for node in [&pair.primary, &pair.replica] {
        check_failed(
            &node
                .client()
                .with_freshness("linearizable")
                .execute(COUNT, &[])
                .await,
            "managed",
        )?;
    }
    let late = [
        "BEGIN READONLY",
        "PRAGMA tidegate_freshness = '1s'",
        COUNT,
        "COMMIT",
        COUNT,
    ]
    .map(|sql| (sql, &[][..]));
    let outcomes = client.pipeline(&late).await;
    check_failed(&outcomes[2], "before BEGIN")?;
    ensure!(outcomes[4].is_acknowledged(), "{outcomes:?}");
    check_failed(
        &client.execute("PRAGMA tidegate_freshness = 5", &[]).await,
        "not a level",
    )?;
    ensure!(
        post(&client, "fresh/v2/pipeline", "any")
            .await?
            .contains("last slash")
    );
    let doubled = post(&client, "fresh/any/fresh/any/v2/pipeline", "any").await?;
    ensure!(doubled.contains("only one level"), "{doubled}");
    let mut wire = pair.mysql("").await?;
    ensure!(
        wire.ask("SET tidegate_freshness = strong")
            .await?
            .starts_with("!1231")
    );
    ensure!(
        wire.ask("SELECT /*+ SET_VAR(tidegate_freshness = '1s') */ 1")
            .await?
            .starts_with("!1235")
    );
    wire.check("SET tidegate_freshness = linearizable").await?;
    ensure!(wire.ask(COUNT).await?.starts_with("!1235"));
    for route in ["fresh/5s/v3/pipeline", "fresh/5s/v3/cursor"] {
        let answer = post(&client, route, "0ms").await?;
        ensure!(
            answer.contains("\"http://n2.example/fresh/5000ms/\""),
            "{answer}"
        );
    }
    Ok(())
}

/// `n1`, `n2` and a witness, and the index of the primary.
pub(crate) async fn with_witness(dir: &TempDir, extra: &[&str]) -> Result<(Managed, usize)> {
    let flags = [&["--ack=1", "--lease=3s", "--ack-timeout=1s"], extra].concat();
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "w"], &flags).await?;
    cluster.wait_ready().await?;
    let primary = cluster.primary().await?;
    let client = cluster.nodes[primary].client();
    eventually(async || run(&client, "CREATE TABLE IF NOT EXISTS t (v)").await).await?;
    Ok((cluster, primary))
}

#[tokio::test]
async fn a_linearizable_read_needs_a_quorum_although_the_lease_lasts() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, primary) = with_witness(&dir, &[]).await?;
    let client = cluster.nodes[primary]
        .client()
        .with_freshness("linearizable");
    cluster.nodes[2].kill()?;
    wait_rows(&client, 0).await?;
    cluster.nodes[1 - primary].kill()?;
    check_failed(&client.execute(COUNT, &[]).await, "FENCED")
}

#[tokio::test]
async fn a_linearizable_read_shows_no_commit_that_only_the_primary_holds() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (cluster, primary) = with_witness(&dir, &[]).await?;
    let client = cluster.nodes[primary].client();
    let strict = client.with_freshness("linearizable");
    cluster.freeze(1 - primary, true)?;
    check_failed(&client.execute(INSERT, &[]).await, "Indeterminate")?;
    assert_eq!(number(&client, COUNT).await?, 1);
    let (alone, inside) = tokio::join!(
        strict.execute(COUNT, &[]),
        strict.pipeline(&[("BEGIN READONLY", &[]), (COUNT, &[])])
    );
    check_failed(&alone, "NOT_ENOUGH_REPLICAS")?;
    check_failed(&inside[1], "NOT_ENOUGH_REPLICAS")?;
    cluster.freeze(1 - primary, false)?;
    wait_rows(&strict, 1).await
}

#[tokio::test]
async fn a_closed_database_is_read_at_each_level_through_each_node_after_a_failover() -> Result<()>
{
    let (mut cluster, _dir) = trio(&["--ack=1", "--databases-idle=1s"]).await?;
    let primary = cluster.primary().await?;
    run(
        &create(&cluster.nodes[primary].client(), "shop").await?,
        INSERT,
    )
    .await?;
    for node in &cluster.nodes {
        wait_closed(&node.client(), "shop").await?;
    }
    cluster.nodes[primary].kill()?;
    let next = cluster.successor(Some(primary)).await?;
    cluster.wait_in_sync(next, 2).await?;
    let clients =
        [next, 3 - next - primary].map(|at| cluster.nodes[at].client().in_database("shop"));
    for rows in 1..4 {
        for client in &clients {
            for level in ["linearizable", "0ms"] {
                assert_eq!(number(&client.with_freshness(level), COUNT).await?, rows);
            }
        }
        run(&clients[0], INSERT).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_lagging_replica_refuses_no_description_of_a_write_by_its_own_schema() -> Result<()> {
    let pair = Distant::start(&[]).await?;
    let (primary, replica) = (pair.primary.client(), pair.replica.client());
    let describe = async |sql: &str| {
        let body = json!({"requests": [{"type": "describe", "sql": sql}, {"type": "close"}]});
        anyhow::Ok(replica.post("/v2/pipeline", &body).await?.1.to_string())
    };
    let write = "UPDATE later SET a = 1";
    let answer = describe(write).await?;
    ensure!(answer.contains("no such table"), "{answer}");
    pair.link.set(Conditions::loud());
    eventually(async || {
        ensure!(run(&replica, "BEGIN IMMEDIATE").await.is_err());
        Ok(())
    })
    .await?;
    run(&primary, "CREATE TABLE later (a)").await?;
    let answer = describe(write).await?;
    ensure!(
        answer.contains("TIDEGATE_") && !answer.contains("no such table"),
        "{answer}"
    );
    let answer = describe("SELECT a FROM later").await?;
    ensure!(answer.contains("no such table"), "{answer}");
    Ok(())
}
