//! A write is translated for the schema that the primary has when it runs.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use tidegate_e2e::listed::run;
use tidegate_e2e::node::{converge, free_port};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::released::Release;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, NodeOptions};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use super::sessions::{STRING, sized};
use super::{Server, Wire, error};

/// A pair whose replication can be paused while forwarded statements go on.
struct Lagging {
    primary: Server,
    replica: Server,
    /// The first so many connections of the replica are paused.
    paused: watch::Sender<usize>,
    /// Those that it had before it forwarded anything.
    following: usize,
}

async fn serve(mut options: NodeOptions, dir: TempDir) -> Result<Server> {
    let port = free_port()?;
    options.extra = vec!["--mysql-addr".into(), format!("127.0.0.1:{port}")];
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    Ok(Server {
        node,
        port,
        _dir: dir,
    })
}

async fn relay(
    mut from: TcpStream,
    port: u16,
    number: usize,
    mut paused: watch::Receiver<usize>,
) -> Result<()> {
    let mut to = TcpStream::connect(("127.0.0.1", port)).await?;
    from.set_nodelay(true)?;
    to.set_nodelay(true)?;
    let mut copying = std::pin::pin!(tokio::io::copy_bidirectional(&mut from, &mut to));
    loop {
        paused.wait_for(|paused| number >= *paused).await?;
        tokio::select! {
            biased;
            changed = paused.changed() => changed?,
            _ = &mut copying => return Ok(()),
        }
    }
}

/// Until the first value of a query is this text.
async fn shows(node: &Node, sql: &str, expected: &str) -> Result<()> {
    let wait = Wait::for_rows(format!("{sql} to give {expected}"));
    loop {
        let rows = run(node, sql).await?;
        if rows.first().is_some_and(|row| row[0]["value"] == expected) {
            return Ok(());
        }
        wait.pause().await.with_context(|| format!("{rows:?}"))?;
    }
}

async fn gauge(node: &Node, name: &str) -> Result<f64> {
    let (_, metrics) = node.client().health("/metrics").await?;
    let name = format!("tidegate_{name} ");
    let value = metrics.lines().find_map(|line| line.strip_prefix(&name));
    Ok(value.context(name)?.parse()?)
}

impl Lagging {
    async fn start(primary_program: Option<PathBuf>) -> Result<Self> {
        let dirs = (tidegate_e2e::scratch()?, tidegate_e2e::scratch()?);
        let mut first = NodeOptions::primary("n1", &dirs.0.path().join("n1"))?;
        let mut second = NodeOptions::replica_of(&first, "n2", &dirs.1.path().join("n2"))?;
        first.program = primary_program;
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        second.primary = Some(format!("http://{}", listener.local_addr()?));
        let (paused, accepted) = (watch::Sender::new(0), Arc::new(AtomicUsize::new(0)));
        let (port, watching, counting) = (first.ports[1], paused.subscribe(), accepted.clone());
        tokio::spawn(async move {
            while let Ok((from, _)) = listener.accept().await {
                let number = counting.fetch_add(1, Ordering::SeqCst);
                tokio::spawn(relay(from, port, number, watching.clone()));
            }
        });
        Ok(Self {
            primary: serve(first, dirs.0).await?,
            replica: serve(second, dirs.1).await?,
            following: accepted.load(Ordering::SeqCst),
            paused,
        })
    }

    /// Both nodes get `t (id, s VARCHAR(3))` and no `u`; then only the primary gets this change.
    async fn behind(&self, change: &str) -> Result<Wire> {
        let mut client = self.replica.login().await?;
        for sql in [
            "SET sql_mode = ''",
            "DROP TABLE IF EXISTS t, u",
            "CREATE TABLE t (id INT, s VARCHAR(3))",
        ] {
            client.run(sql).await?;
        }
        self.paused.send_replace(self.following);
        self.primary.login().await?.run(change).await?;
        Ok(client)
    }

    /// Lets the replica go on when the primary shows what `work` did: its answer waits for that.
    async fn does(
        &self,
        work: impl Future<Output = Result<()>>,
        (sql, expected): (&str, &str),
    ) -> Result<()> {
        let shown = async {
            shows(&self.primary.node, sql, expected).await?;
            self.paused.send_replace(0);
            Ok(())
        };
        let checked = async {
            work.await?;
            let rows = run(&self.primary.node, sql).await?;
            ensure!(rows[0][0]["value"] == expected, "{rows:?}");
            Ok(())
        };
        tokio::try_join!(shown, checked).map(drop)
    }
}

const WIDEN: &str = "ALTER TABLE t MODIFY s VARCHAR(30)";
const ADD: &str = "ALTER TABLE t ADD n INT";
const CREATE: &str = "CREATE TABLE u (s VARCHAR(30))";
const INSERT: &str = "INSERT INTO t VALUES (1, 'abcdefgh')";
const INSERT_NEW: &str = "INSERT INTO u VALUES ('abcdefgh')";
const WHOLE: (&str, &str) = ("SELECT max(s) FROM t", "abcdefgh");
const WHOLE_NEW: (&str, &str) = ("SELECT max(s) FROM u", "abcdefgh");
const TABLES: &str = "SELECT count(*) FROM sqlite_schema WHERE name IN ('t', 'u')";

#[tokio::test]
async fn a_replica_that_is_behind_writes_for_the_schema_of_the_primary() -> Result<()> {
    let pair = Lagging::start(None).await?;
    let rows = vec!["(1, 'abcdefgh')"; 9_000].join(",");
    let long = format!("INSERT INTO t VALUES {rows}");
    let added = ("SELECT max(n) FROM t", "4");
    let cases: [(&str, &[&str], (&str, &str)); 11] = [
        (WIDEN, &[INSERT], WHOLE),
        (WIDEN, &[&long], WHOLE),
        (WIDEN, &["BEGIN", INSERT, INSERT, "COMMIT"], WHOLE),
        (WIDEN, &["SET autocommit = 0", INSERT, "COMMIT"], WHOLE),
        (
            WIDEN,
            &["LOCK TABLES t WRITE", INSERT, "UNLOCK TABLES"],
            WHOLE,
        ),
        (CREATE, &[INSERT_NEW], WHOLE_NEW),
        (
            CREATE,
            &["BEGIN", "DO (SELECT s FROM u)", INSERT_NEW, "COMMIT"],
            WHOLE_NEW,
        ),
        (ADD, &["INSERT INTO t (id, n) VALUES (1, 4)"], added),
        (CREATE, &["DROP TABLE IF EXISTS u"], (TABLES, "1")),
        (CREATE, &["DROP TABLE u"], (TABLES, "1")),
        (
            "DROP TABLE t",
            &["CREATE TABLE IF NOT EXISTS t (a INT)"],
            (TABLES, "1"),
        ),
    ];
    for (change, statements, outcome) in cases {
        let mut client = pair.behind(change).await?;
        let work = async {
            for sql in statements {
                client.run(sql).await?;
            }
            Ok(())
        };
        let done = pair.does(work, outcome).await;
        done.map_err(|error| error.context(format!("{change}; {:.60}", statements[0])))?;
    }
    for (change, sql, outcome) in [
        (WIDEN, "INSERT INTO t VALUES (1, ?)", WHOLE),
        (CREATE, "INSERT INTO u VALUES (?)", WHOLE_NEW),
    ] {
        let mut client = pair.behind(change).await?;
        let work = async {
            let id = client.prepared(sql).await?;
            ensure!(client.execute(id, STRING, &sized("abcdefgh")).await?[0] == 0);
            Ok(())
        };
        pair.does(work, outcome).await?;
    }
    let mut client = pair.replica.login().await?;
    ensure!(error(&client.ask("DELETE FROM nowhere").await?)? == 1146);
    ensure!(converge(&pair.replica.node, &[]).await?.0 == 0);
    Ok(())
}

#[tokio::test]
async fn a_write_that_waits_behind_an_alter_table_is_translated_again() -> Result<()> {
    let server = Server::start(&["--transactions=serial", "--transaction-permit-idle=60s"]).await?;
    let mut holder = server.login().await?;
    holder.run("CREATE TABLE t (id INT, s VARCHAR(3))").await?;
    let mut waiting = Vec::new();
    holder.run("BEGIN").await?;
    for (first, then) in [
        ("SET @a = 1", WIDEN),
        ("START TRANSACTION WITH CONSISTENT SNAPSHOT", INSERT),
    ] {
        let mut client = server.login().await?;
        client.run("SET sql_mode = ''").await?;
        client.run(first).await?;
        let before = gauge(&server.node, "write_queue_depth").await?;
        client.send(3, then.as_bytes()).await?;
        waiting.push(client);
        // The node's own work waits in that queue too, and opens no transaction.
        let wait = Wait::new(format!("{then} to wait"));
        while gauge(&server.node, "open_transactions").await? < 2.0
            || gauge(&server.node, "write_queue_depth").await? <= before
        {
            wait.pause().await?;
        }
    }
    holder.run("COMMIT").await?;
    // The last one keeps the write lock until it commits.
    for client in waiting.iter_mut().rev() {
        let answer = client.read().await?;
        ensure!(answer[0] == 0, "{}", String::from_utf8_lossy(&answer));
        client.run("COMMIT").await?;
    }
    let rows = run(&server.node, "SELECT group_concat(s) FROM t").await?;
    ensure!(rows[0][0]["value"] == "abcdefgh", "{rows:?}");
    Ok(())
}

#[tokio::test]
async fn a_primary_of_the_last_release_has_the_functions_of_ordinary_writes() -> Result<()> {
    let Some(release) = Release::previous()? else {
        return Ok(());
    };
    let pair = Lagging::start(Some(release.program)).await?;
    let mut client = pair.replica.login().await?;
    client
        .run("CREATE TABLE u (n INT, s TEXT, b BLOB, d DATE, m DATETIME(3))")
        .await?;
    client
        .run("INSERT INTO u VALUES (0, 'Ab', 'x', '2024-06-01', '2024-06-01 12:00:00.123')")
        .await?;
    let conditions = [
        "s LIKE 'a%' AND s = LOWER(s) AND CHAR_LENGTH(s) = 2",
        "REPLACE(CONCAT(s, CHAR(10)), CHAR(10), 'c') = 'abc'",
        "NULLIF(TRIM(s), '') IS NOT NULL AND (n ^ 64) > 0",
        "CONCAT(b, 'y') > 'x' AND LEFT(b, 1) = 'x'",
        "m = '2024-06-01 12:00:00.123' AND m > 20240601 AND d < m",
        "d >= DATE_SUB('2024-06-02 00:00:00', INTERVAL 1 DAY) AND d < NOW()",
        "(n + 0.5) / 0.5 > 1",
    ];
    for (done, condition) in (1..).zip(conditions) {
        let sql = format!("UPDATE u SET n = n + 1 WHERE {condition}");
        client.run(&sql).await?;
        let rows = run(&pair.primary.node, "SELECT n FROM u").await?;
        ensure!(rows[0][0]["value"] == format!("{done}").as_str(), "{sql}");
    }
    Ok(())
}

#[tokio::test]
async fn a_primary_of_the_last_release_takes_writes_that_name_their_schema() -> Result<()> {
    let Some(release) = Release::previous()? else {
        return Ok(());
    };
    let pair = Lagging::start(Some(release.program)).await?;
    let mut client = pair.replica.login().await?;
    for sql in [
        "DROP TABLE IF EXISTS u",
        CREATE,
        "CREATE TABLE IF NOT EXISTS u (a INT)",
        INSERT_NEW,
        "BEGIN",
        "INSERT INTO u VALUES (CONCAT('a', 1e0))",
        "COMMIT",
    ] {
        client.run(sql).await?;
    }
    ensure!(error(&client.ask(INSERT).await?)? == 1146);
    shows(
        &pair.replica.node,
        "SELECT group_concat(s) FROM u",
        "abcdefgh,a1",
    )
    .await
}
