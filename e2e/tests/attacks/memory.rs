//! Large results, statements that build huge values, and slow reads: the node stays within its
//! memory, and other clients are served.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::client::text;
use tidegate_e2e::node::free_port;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::in_time;
use tidegate_e2e::{Node, NodeOptions, Outcome};
use tokio::task::JoinSet;

use super::clients::{WAYS, Way, ask};

const MEMORY_MIB: u64 = 256;
/// A result of 24 MB, where one may have 32 MiB.
const LARGE: &str = "SELECT body FROM big";
const LARGE_BYTES: usize = 24_000_000;
const ENDLESS: &str = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)";

struct Server {
    node: Node,
    ports: (u16, u16),
}

impl Server {
    async fn start(mut options: NodeOptions) -> Result<Self> {
        let ports = (options.ports[0], free_port()?);
        let more = format!(
            "--memory {MEMORY_MIB}MiB --readers 2 --statement-timeout 600s --mysql-addr 127.0.0.1:{}",
            ports.1
        );
        options.extra.extend(more.split(' ').map(str::to_owned));
        let mut node = Node::start(options)?;
        node.wait_ready(READY_LIMIT).await?;
        Ok(Self { node, ports })
    }

    async fn with_rows(dir: &Path) -> Result<Self> {
        let server = Self::start(NodeOptions::primary("n1", &dir.join("n1"))?).await?;
        for sql in [
            "CREATE TABLE big (id INTEGER PRIMARY KEY, body TEXT)",
            "INSERT INTO big SELECT value, printf('%10000d', value) FROM generate_series(1, 2400)",
        ] {
            server.node.client().execute(sql, &[]).await.rows()?;
        }
        Ok(server)
    }

    /// So many clients ask at once, in all of these ways, and read at once. Each gets its rows, or
    /// is told why not. Their connections stay open until all are done.
    async fn serve_or_refuse(&self, ways: &[Way], sql: &str, clients: usize) -> Result<()> {
        let mut reading = JoinSet::new();
        for way in ways.iter().copied().cycle().take(clients) {
            let mut asked = ask(way, self.ports, sql).await?;
            reading.spawn(async move {
                let answer = asked.answer().await?;
                let is_served = answer.len() > LARGE_BYTES;
                let text = || String::from_utf8_lossy(&answer[..answer.len().min(2_000)]);
                let is_refused = || {
                    ["node.memory", "overloaded"]
                        .iter()
                        .any(|key| text().contains(key))
                };
                ensure!(is_served || is_refused(), "{way:?}: {}", text());
                Ok((is_served, asked))
            });
        }
        let done: Result<Vec<_>> = reading.join_all().await.into_iter().collect();
        ensure!(done?.iter().any(|(is_served, _)| *is_served), "none served");
        self.check_memory(sql)
    }

    /// No memory stays reserved: else the second result would find none.
    async fn serve_one_by_one(&self) -> Result<()> {
        for way in WAYS {
            self.serve_or_refuse(&[way], LARGE, 1).await?;
        }
        Ok(())
    }

    fn check_memory(&self, after: &str) -> Result<()> {
        let peak = self.node.memory_peak_kib().context("the node has ended")? >> 10;
        ensure!(peak < MEMORY_MIB, "{peak} MiB after {after}");
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn many_large_results_at_once_are_served_or_refused_within_the_memory_limit() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let server = Server::with_rows(dir.path()).await?;
    server.serve_or_refuse(&WAYS, LARGE, 64).await?;
    let returning = "UPDATE big SET id = id WHERE id <= 240 \
                     RETURNING body || body || body || body || body, printf('%50001d', id)";
    server
        .serve_or_refuse(&[Way::Pipeline], returning, 12)
        .await?;
    server.serve_one_by_one().await
}

#[tokio::test(flavor = "multi_thread")]
async fn results_forwarded_by_a_replica_stay_within_the_memory_limit_of_both_nodes() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let primary = Server::with_rows(dir.path()).await?;
    let options = NodeOptions::replica_of(primary.node.options(), "n2", &dir.path().join("n2"))?;
    let replica = Server::start(options).await?;
    // One after the other, so that the primary has memory for each; none of them is read.
    let mut unread = Vec::new();
    // The answer that finds no memory waits until an earlier client is disconnected.
    while !replica.node.log().contains("stopped reading its result") {
        ensure!(unread.len() < 12, "memory was never short");
        let mut asked = ask(Way::Transaction, replica.ports, LARGE).await?;
        let first = asked.first_bytes().await?;
        ensure!(!first.contains("node.memory"), "{first}");
        unread.push(asked);
    }
    drop(unread);
    replica
        .serve_or_refuse(&[Way::Transaction], LARGE, 12)
        .await?;
    primary.check_memory("forwarding")
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_that_stop_reading_keep_neither_small_nor_large_results_from_others() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let server = Server::with_rows(dir.path()).await?;
    let mut unread = Vec::new();
    for way in WAYS.into_iter().cycle().take(18) {
        unread.push(ask(way, server.ports, LARGE).await?);
    }
    let client = server.node.client();
    for asked in &mut unread {
        asked.first_bytes().await?;
        let small = client.execute("SELECT body FROM big LIMIT 5", &[]).await;
        ensure!(small.rows()?.len() == 5);
    }
    server.check_memory("unread results")?;
    // Those that were answered are disconnected, one after the other.
    let is_served = async || {
        server
            .serve_or_refuse(&[Way::Pipeline], LARGE, 1)
            .await
            .is_ok()
    };
    let until_served = async { while !is_served().await {} };
    in_time("an answer", until_served).await?;
    ensure!(server.node.log().contains("stopped reading its result"));
    Ok(())
}

/// Each would take more than the node has.
fn huge_statements() -> Vec<String> {
    let over_500_mb = [
        "length(group_concat(a.body))",
        "length(string_agg(a.body, ','))",
        "length(json_group_array(a.body))",
        "length(jsonb_group_object(a.id, a.body))",
    ];
    let doubled = [
        "s || s",
        "s || s || s || s || s || s || s || s",
        "replace(s, 'x', 'xx')",
        "replace(s, 'x', s || s)",
        "printf('%s%s', s, s)",
        "concat(s, s, s)",
        "hex(s)",
        "json_array(s, s)",
    ];
    let at_once = [
        "zeroblob(400000000)",
        "randomblob(400000000)",
        "hex(hex(hex(hex(hex(zeroblob(20000000))))))",
        "repeat('x', 400000000)",
        "lpad('x', 400000000)",
        "rpad('x', 400000000, 'y')",
        "printf(repeat('%1000000d', 400))",
        "json_pretty(repeat('[', 100) || 1 || repeat(']', 100), repeat(' ', 50000))",
    ];
    let rows = "FROM big a, generate_series(1, 21)";
    let mut all = Vec::new();
    all.extend(over_500_mb.map(|what| format!("SELECT {what} {rows}")));
    all.extend(doubled.map(|next| {
        format!(
            "WITH RECURSIVE d(s) AS (SELECT 'x' UNION ALL SELECT {next} FROM d \
             WHERE octet_length(s) < 200000000) SELECT max(octet_length(s)) FROM d"
        )
    }));
    all.extend(at_once.map(|what| format!("SELECT octet_length({what})")));
    all.extend([
        "SELECT length(group_concat(repeat(body, 21)) OVER ()) FROM big LIMIT 1".to_owned(),
        format!("INSERT INTO big (body) SELECT length(group_concat(a.body)) {rows}"),
        "SELECT * FROM huge".to_owned(),
        "CREATE INDEX i ON big (length(repeat(body, 40000)))".to_owned(),
    ]);
    all
}

#[tokio::test]
async fn a_statement_that_builds_huge_values_is_stopped_within_the_memory_limit() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let server = Server::with_rows(dir.path()).await?;
    let client = server.node.client().with_patience(READY_LIMIT);
    let view = "CREATE VIEW huge AS SELECT length(repeat(body, 40000)) FROM big LIMIT 1";
    client.execute(view, &[]).await.rows()?;
    for sql in huge_statements() {
        let outcome = client.execute(&sql, &[]).await;
        server.check_memory(&sql)?;
        let is_stopped =
            matches!(&outcome, Outcome::Failed(code, _) if code == "TIDEGATE_TOO_LARGE");
        ensure!(is_stopped, "{sql}: {outcome:?}");
    }
    let joined = "SELECT LENGTH(GROUP_CONCAT(a.body)) FROM big a, big b WHERE b.id <= 21";
    let repeated = (0..12).map(|n| format!("LENGTH(REPEAT('x', {}))", 30_000_000 + n));
    let repeated = format!("SELECT {}", repeated.collect::<Vec<_>>().join(" + "));
    for sql in [joined, &repeated] {
        let answer = ask(Way::Mysql, server.ports, sql).await?.answer().await?;
        let answer = String::from_utf8_lossy(&answer);
        ensure!(answer.contains("node.memory"), "{sql}: {answer}");
    }
    // What fits is answered, and so are these functions where the engine checks their types.
    for sql in [
        "SELECT length(group_concat(body)) FROM big",
        "SELECT length(zeroblob(20000000))",
        "INSERT INTO big (body) VALUES (zeroblob(16000000))",
        "CREATE TABLE s (a TEXT CHECK (replace(a, ' ', '') <> '')) STRICT",
        "CREATE INDEX r ON s (replace(a, 'x', 'y'))",
        "INSERT INTO s VALUES ('x')",
    ] {
        client.execute(sql, &[]).await.rows().context(sql)?;
    }
    let pretty = r#"SELECT json_pretty(jsonb('{a:["\"[",1]}'), '-'), json_pretty('[1]'), json_pretty(NULL) IS NULL"#;
    let printed = client.execute(pretty, &[]).await.rows()?;
    let values: Vec<_> = printed[0].iter().map(|value| &value["value"]).collect();
    ensure!(
        values == ["{\n-\"a\": [\n--\"\\\"[\",\n--1\n-]\n}", "[\n    1\n]", "1"],
        "{values:?}"
    );
    let outcome = client.execute("SELECT repeat('x', 1e15)", &[]).await;
    ensure!(matches!(outcome, Outcome::Failed(..)), "{outcome:?}");
    server.check_memory("all")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_statement_that_copies_large_rows_or_parameters_is_stopped_within_the_memory_limit()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let server = Server::start(NodeOptions::primary("n1", &dir.path().join("n1"))?).await?;
    let client = server.node.client().with_patience(READY_LIMIT);
    for sql in [
        "CREATE TABLE wide (id INTEGER PRIMARY KEY, a, b)",
        "INSERT INTO wide VALUES (1, 'small', 'small')",
        "INSERT INTO wide VALUES (2, zeroblob(20000000), 'small')",
    ] {
        client.execute(sql, &[]).await.rows().context(sql)?;
    }
    let many = |what: &str| vec![what; 64].join(", ");
    let joined: Vec<String> = (0..20).map(|n| format!("wide t{n}")).collect();
    let joined = joined
        .join(" USING (id) JOIN ")
        .replacen(" USING (id)", "", 1);
    for sql in [
        format!("SELECT {} FROM wide", many("a")),
        format!("SELECT {} FROM wide", many("a, b")),
        format!("SELECT length(max({})) FROM wide", many("a")),
        format!("SELECT * FROM {joined} USING (id)"),
        "SELECT a, a, a, a, a, a, a FROM wide ORDER BY b".to_owned(),
        format!("UPDATE wide SET b = length(max({}))", many("a")),
        format!(
            "CREATE TABLE made AS SELECT max({}) AS a FROM wide",
            many("a")
        ),
    ] {
        let outcome = client.execute(&sql, &[]).await;
        server.check_memory(&sql)?;
        let is_stopped =
            matches!(&outcome, Outcome::Failed(code, _) if code == "TIDEGATE_TOO_LARGE");
        ensure!(is_stopped, "{sql}: {outcome:?}");
    }
    let bound = format!("SELECT length(max({}))", many("?1"));
    client.execute(&bound, &[text("x")]).await.rows()?;
    let outcome = client
        .execute(&bound, &[text(&"x".repeat(9_000_000))])
        .await;
    server.check_memory(&bound)?;
    ensure!(matches!(&outcome, Outcome::Failed(code, _) if code == "TIDEGATE_TOO_LARGE"));
    let fits = "SELECT length(max(a, b, a)) FROM wide WHERE id = 2";
    ensure!(client.execute(fits, &[]).await.rows()?[0][0]["value"] == "20000000");
    server.check_memory(fits)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_statement_that_copies_a_row_from_a_large_cache_is_stopped_within_the_memory_limit()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    options.extra = vec!["--cache".into(), "32MiB".into()];
    let server = Server::start(options).await?;
    let client = server.node.client().with_patience(READY_LIMIT);
    for sql in [
        "CREATE TABLE wide (a, b)",
        "INSERT INTO wide VALUES (zeroblob(12000000), 0)",
    ] {
        client.execute(sql, &[]).await.rows().context(sql)?;
    }
    let sql = format!("SELECT {} FROM wide ORDER BY b", ["a"; 16].join(", "));
    for _ in 0..3 {
        // Puts the row into the caches of the readers.
        for _ in 0..4 {
            let fits = "SELECT length(max(a, b)) FROM wide";
            client.execute(fits, &[]).await.rows()?;
        }
        let outcome = client.execute(&sql, &[]).await;
        server.check_memory(&sql)?;
        ensure!(matches!(&outcome, Outcome::Failed(code, _) if code == "TIDEGATE_TOO_LARGE"));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn short_reads_and_health_checks_pass_any_number_of_long_reads() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let server = Server::start(NodeOptions::primary("n1", &dir.path().join("n1"))?).await?;
    let mut long = JoinSet::new();
    for n in 0..100 {
        let sql = format!("{ENDLESS} SELECT count(*) FROM n WHERE i > {n}");
        let mut asked = ask(Way::Pipeline, server.ports, &sql).await?;
        long.spawn(async move { asked.answer().await });
    }
    // Until all are refused but the two that run, which takes longer than a self-test may be old.
    let (client, mut asked) = (server.node.client(), 0);
    while long.len() > 2 {
        asked += 1;
        let sql = format!("SELECT lower('A'), {asked}");
        client.execute(&sql, &[]).await.rows()?;
        ensure!(client.is_ready().await, "{}", client.readyz_verbose().await);
        ensure!(client.health("/livez").await?.0 == 200);
        let next = tokio::time::timeout(Duration::from_millis(100), long.join_next());
        if let Ok(Some(answer)) = next.await {
            ensure!(String::from_utf8(answer??)?.contains("waited too long"));
        }
    }
    Ok(())
}
