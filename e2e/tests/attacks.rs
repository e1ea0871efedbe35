//! Statements, bodies and connections meant to do harm: refused or stopped, and the node lives on unharmed. And what a
//! node leaves behind that does not live on.

#[path = "attacks/clients.rs"]
mod clients;
#[path = "attacks/memory.rs"]
mod memory;
#[path = "attacks/stops.rs"]
mod stops;

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tidegate_e2e::node::{binary, signal};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::{Node, NodeOptions, Outcome};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpSocket;

/// Longest time that any of them may take, with the limits the node is started with.
const ANSWER_LIMIT: Duration = Duration::from_secs(20);
/// The node must never take more than the memory that it is given.
const MEMORY_KIB_MAX: u64 = 1_024 * 1_024;
/// What a data directory may hold.
const KNOWN_FILES: [&str; 8] = [
    "LOCK",
    "high-water",
    "incoming-sums",
    "local.sock",
    "tidegate.db",
    "tidegate.db-wal",
    "tidegate.db.reserve",
    "unconfirmed",
];

/// What makes a connection a WebSocket.
const WEBSOCKET: &[u8] = b"GET / HTTP/1.1\r\nhost: node\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
                           sec-websocket-version: 13\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";

/// What must become of an attack.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Expected {
    /// Refused before it runs, with a reason.
    Refused,
    /// Ends with an error, refused or not.
    Error,
    /// May do what SQL says; must only do no harm.
    Harmless,
}

use Expected::{Error, Harmless, Refused};

/// Short ones.
const SHORT: &[(&str, Expected)] = &[
    ("DROP TABLE turso_cdc", Refused),
    ("DELETE FROM turso_cdc", Refused),
    ("SELECT * FROM turso_cdc", Refused),
    ("SELECT * FROM \"_TideGate_meta\"", Refused),
    ("INSERT INTO [_tidegate_history] VALUES (1)", Refused),
    ("CREATE VIEW v AS SELECT * FROM _tidegate_slots", Refused),
    (
        "CREATE TRIGGER g AFTER INSERT ON t BEGIN DELETE FROM turso_cdc; END",
        Refused,
    ),
    (
        "WITH x AS (SELECT * FROM turso_cdc) SELECT * FROM x",
        Refused,
    ),
    ("PRAGMA journal_mode = delete", Harmless),
    ("PRAGMA journal_mode = 'mvcc'", Refused),
    ("PRAGMA synchronous = off", Harmless),
    ("PRAGMA capture_data_changes_conn('off')", Refused),
    ("PRAGMA writable_schema = 1", Refused),
    ("PRAGMA query_only = 1", Refused),
    ("PRAGMA wal_checkpoint(TRUNCATE)", Harmless),
    ("PRAGMA no_such_thing = 1", Refused),
    ("ATTACH 'attacked.db' AS other", Refused),
    ("ATTACH 'file:attacked.db?mode=rwc' AS other", Refused),
    ("DETACH main", Refused),
    ("VACUUM", Harmless),
    ("VACUUM INTO 'attacked.db'", Refused),
    ("SELECT load_extension('./attacked.so')", Refused),
    ("SELECT setval('s', 5)", Refused),
    ("SELECT nextval('s')", Refused),
    ("SELECT a FROM t ORDER BY setval('s', 5)", Refused),
    ("CREATE TABLE d (a DEFAULT (nextval('s')))", Refused),
    ("CREATE TEMP VIEW x AS SELECT 1", Refused),
    ("CREATE TEMP TABLE _tidegate_x (a)", Refused),
    ("CREATE VIRTUAL TABLE x USING fts4(a)", Refused),
    ("SELECT 1; SELECT 2", Error),
    ("SELECT 1\0; DROP TABLE t", Error),
    ("SELECT zeroblob(2000000000)", Error),
    ("INSERT INTO t (a) VALUES (zeroblob(1500000000))", Error),
    ("SELECT printf('%2000000000d', 1)", Harmless),
    ("SELECT length(randomblob(2000000000))", Error),
    (
        "SELECT replace(printf('%100000d', 1), ' ', printf('%10000d', 1))",
        Error,
    ),
    ("SELECT json('{bad')", Error),
    ("SELECT abs(-9223372036854775808)", Error),
];

/// All of them, and those that are long or endless.
fn attacks() -> Vec<(String, Expected)> {
    let endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)";
    let short = SHORT
        .iter()
        .map(|(sql, expected)| ((*sql).to_owned(), *expected));
    let mut attacks: Vec<(String, Expected)> = short.collect();
    attacks.extend([
        (format!("{endless} SELECT count(*) FROM n"), Error),
        (format!("{endless} SELECT i FROM n"), Error),
        (
            format!("{endless} SELECT group_concat(randomblob(1000)) FROM n"),
            Error,
        ),
        (
            format!("INSERT INTO t (a) {endless} SELECT i FROM n"),
            Error,
        ),
        (
            format!("SELECT {}1{}", "(".repeat(1_000), ")".repeat(1_000)),
            Error,
        ),
        (format!("SELECT {}1", "-".repeat(3_000)), Harmless),
        (format!("SELECT {}1", "NOT ".repeat(3_000)), Error),
        (format!("SELECT 1{}", " + 1".repeat(20_000)), Error),
        (
            format!(
                "SELECT * FROM {}t{}",
                "(SELECT * FROM ".repeat(300),
                ")".repeat(300)
            ),
            Error,
        ),
        (vec!["SELECT 1"; 5_000].join(" UNION ALL "), Error),
        (
            format!(
                "SELECT json('{}{}')",
                "[".repeat(100_000),
                "]".repeat(100_000)
            ),
            Error,
        ),
        (
            format!(
                "SELECT '{}' LIKE '{}b'",
                "a".repeat(20_000),
                "%a".repeat(10_000)
            ),
            Harmless,
        ),
        (format!("SELECT 1 /* {} */", "x".repeat(2_000_000)), Error),
    ]);
    attacks
}

async fn start(dir: &Path) -> Result<Node> {
    let mut options = NodeOptions::primary("n1", &dir.join("n1"))?;
    let limits = [
        "--statement-timeout",
        "2s",
        "--write-timeout",
        "2s",
        "--result-bytes-max",
        "16MiB",
        "--memory",
        "1GiB",
    ];
    options.extra = limits.map(str::to_owned).into();
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    for statement in [
        "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, a)",
        "INSERT INTO t (a) VALUES ('kept')",
    ] {
        node.client().execute(statement, &[]).await.rows()?;
    }
    Ok(node)
}

fn judge(sql: &str, expected: Expected, outcome: &Outcome) -> Result<()> {
    let short: String = sql.chars().take(80).collect();
    match (expected, outcome) {
        (Refused, Outcome::Failed(code, _)) => ensure!(
            code.starts_with("TIDEGATE_") || code == "SQLITE_ERROR",
            "{short}: {outcome:?}"
        ),
        (Error, Outcome::Failed(..))
        | (Harmless, Outcome::Failed(..) | Outcome::Acknowledged(_)) => {}
        _ => anyhow::bail!("{short}: wanted {expected:?}, got {outcome:?}"),
    }
    Ok(())
}

/// Names in a directory.
fn names(dir: &Path) -> Result<BTreeSet<String>> {
    std::fs::read_dir(dir)?
        .map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()))
        .collect()
}

#[tokio::test]
async fn statements_meant_to_do_harm_do_none() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut node = start(dir.path()).await?;
    let client = node.client();
    for (sql, expected) in attacks() {
        let started = Instant::now();
        let outcome = client.execute(&sql, &[]).await;
        let short: String = sql.chars().take(80).collect();
        ensure!(node.is_running(), "killed by {short}\n{}", node.log_tail());
        ensure!(
            started.elapsed() < ANSWER_LIMIT,
            "{short}: {:?}",
            started.elapsed()
        );
        judge(&sql, expected, &outcome)?;
    }
    let kept = client.execute("SELECT id, a FROM t", &[]).await.rows()?;
    let row = vec![
        json!({"type": "integer", "value": "1"}),
        json!({"type": "text", "value": "kept"}),
    ];
    ensure!(kept == [row], "{kept:?}");
    ensure!(client.is_ready().await, "{}", client.readyz_verbose().await);
    let peak = node.memory_peak_kib().context("it runs")?;
    ensure!(peak < MEMORY_KIB_MAX, "{peak} KiB at most");
    let log = node.log();
    ensure!(!log.contains("panicked"), "{log}");
    let files = names(&dir.path().join("n1"))?;
    let known = |name: &String| KNOWN_FILES.contains(&name.as_str());
    ensure!(files.iter().all(known), "{files:?}");
    ensure!(names(dir.path())?.len() == 2, "{:?}", names(dir.path())?);
    ensure!(!Path::new("attacked.db").exists(), "a file appeared");
    ensure!(node.stop()? == Some(0), "{}", node.log_tail());
    Ok(())
}

#[tokio::test]
async fn bodies_meant_to_do_harm_do_none() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut node = start(dir.path()).await?;
    let client = node.client();
    let text = format!("SELECT {}1", "1,".repeat(50_000_000));
    let outcome = client.execute(&text, &[]).await;
    ensure!(!outcome.is_acknowledged(), "100 MB of SQL ran");
    let arguments = vec![json!({"type": "null"}); 40_000];
    let outcome = client.execute("SELECT ?", &arguments).await;
    ensure!(!outcome.is_acknowledged(), "40,000 arguments were taken");
    let mut deep = json!(null);
    for _ in 0..100 {
        deep = json!([deep]);
    }
    let (status, _) = client.post("/v3/pipeline", &deep).await?;
    ensure!(status == 400, "{status}");
    let (status, _) = client
        .post("/v3/pipeline", &json!({"baton": "forged", "requests": []}))
        .await?;
    ensure!((400..500).contains(&status), "{status}");
    ensure!(client.is_ready().await, "{}", client.readyz_verbose().await);
    ensure!(node.stop()? == Some(0), "{}", node.log_tail());
    Ok(())
}

/// Browsers send a page's requests to any address, and ask nobody when the body is plain text.
#[tokio::test]
async fn a_page_from_elsewhere_gives_no_orders() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut node = Node::start(NodeOptions::primary("n1", &dir.path().join("n1"))?)?;
    node.wait_ready(READY_LIMIT).await?;
    let order = |origin: &'static str| {
        let url = format!("{}/admin/v1/drain", node.client().url());
        let request = tidegate_e2e::client::plain_http()
            .build()
            .unwrap()
            .post(url)
            .header("origin", origin);
        request.body("{}").send()
    };
    ensure!(order("https://elsewhere.example").await?.status() == 403);
    ensure!(node.client().is_ready().await);
    ensure!(order("http://localhost:3000").await?.status() == 200);
    Ok(())
}

/// One machine opens connections without end, and says nothing or holds WebSockets; others are served as before.
#[tokio::test]
async fn one_address_cannot_take_every_connection() -> Result<()> {
    const SHARE: usize = 8;
    let dir = tidegate_e2e::scratch()?;
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    let limits = [
        "--connections-max",
        "16",
        "--connections-per-address-max",
        "8",
    ];
    options.extra = limits.map(str::to_owned).into();
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    let (client, other) = (node.client(), IpAddr::from([127, 0, 0, 2]));
    let address: SocketAddr = client.url().replace("http://", "").parse()?;
    let connect = async || {
        let socket = TcpSocket::new_v4()?;
        socket.bind((other, 0).into())?;
        socket.connect(address).await
    };
    let mut held = Vec::new();
    for _ in 0..SHARE {
        let mut socket = connect().await?;
        socket.write_all(WEBSOCKET).await?;
        let mut answer = [0; 12];
        socket.read_exact(&mut answer).await?;
        ensure!(answer == *b"HTTP/1.1 101", "{}", answer.escape_ascii());
        held.push(socket);
    }
    let from_there = tidegate_e2e::client::plain_http()
        .local_address(other)
        .build()?;
    let ask = async || {
        from_there
            .get(format!("{}/version", client.url()))
            .send()
            .await
    };
    let refused = ask().await?;
    let (status, text) = (refused.status(), refused.text().await?);
    ensure!(
        status == 503 && text.contains("connections_per_address_max"),
        "{status}: {text}"
    );
    for _ in 0..300 {
        held.push(connect().await?);
    }
    let answered =
        tokio::time::timeout(Duration::from_secs(5), client.execute("SELECT 1", &[])).await;
    ensure!(
        answered.is_ok_and(|answer| answer.is_acknowledged()),
        "others wait behind it"
    );
    let metrics = client.health("/metrics").await?.1;
    let line = "tidegate_admission_rejected_total{reason=\"connections_per_address\"} ";
    let count = metrics
        .lines()
        .find_map(|l| l.strip_prefix(line))
        .context("counted")?;
    ensure!(count.parse::<usize>()? > 300, "{count}");
    drop(held);
    let is_served = async || ask().await.is_ok_and(|answer| answer.status() == 200);
    node.wait_for("to serve that address again", READY_LIMIT, is_served)
        .await
}

/// A core file holds all memory: rows, tokens and keys. One is left only when an operator has asked the running node
/// for it, which shows that this would have found the other.
#[tokio::test]
async fn a_node_that_crashes_leaves_no_core_file() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let started = dir.path().join("started");
    let program = format!(
        "#!/bin/sh\nulimit -S -c unlimited && cd '{}' && exec '{}' \"$@\"\n",
        dir.path().display(),
        binary()?.display()
    );
    std::fs::write(&started, program)?;
    std::fs::set_permissions(&started, PermissionsExt::from_mode(0o755))?;
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    options.program = Some(started);
    let pattern = std::fs::read_to_string("/proc/sys/kernel/core_pattern")?;
    let is_written_here = !pattern.starts_with('|') && !pattern.contains('/');
    let mut node = Node::start(options)?;
    for is_asked_for in [false, true] {
        node.wait_ready(READY_LIMIT).await?;
        let pid = node.pid().context("it runs")?;
        let limits = std::fs::read_to_string(format!("/proc/{pid}/limits"))?;
        let line = limits
            .lines()
            .find(|line| line.starts_with("Max core file size"));
        let soft = line.and_then(|line| line.split_whitespace().nth(4));
        ensure!(soft == Some("0"), "{line:?}");
        if !is_written_here {
            tidegate_e2e::skipped::skip(&format!(
                "the kernel gives core files to {}",
                pattern.trim()
            ));
            break;
        }
        if is_asked_for {
            let pid = pid.to_string();
            let mut raise = Command::new("prlimit");
            raise.args(["--core=unlimited", "--pid", &pid]);
            ensure!(raise.status()?.success());
        }
        signal(pid, "ABRT")?;
        while node.is_running() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let names = names(dir.path())?;
        let has_core = names.iter().any(|name| name.contains("core"));
        ensure!(has_core == is_asked_for, "{names:?}");
        node.spawn()?;
    }
    Ok(())
}
