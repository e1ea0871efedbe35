//! Running statements of both protocols: listed, killed, limited in time, counted and logged.

#[path = "activity/locks.rs"]
mod locks;
#[path = "activity/schema.rs"]
mod schema;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use tidegate_e2e::client::{Client, Outcome, as_integer};
use tidegate_e2e::listed::run;
use tidegate_e2e::node::{free_port, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::released::Release;
use tidegate_e2e::waiting::{Wait, in_time};
use tidegate_e2e::{Node, NodeOptions, tokens};
use tokio::task::JoinHandle;

use super::{Server, Wire, error};

const QUERY: u8 = 3;
/// Nothing ends by a limit of the node.
const PATIENT: [&str; 6] = [
    "--statement-timeout=10m",
    "--write-timeout=10m",
    "--permit-wait=10m",
    "--transaction-idle=10m",
    "--transaction-permit-idle=10m",
    "--transaction-total=10m",
];
/// 10^12 rows, in either dialect.
const ENDLESS: &str = "SELECT count(*) FROM n a, n b, n c, n d WHERE a.id + b.id + c.id + d.id < 0";
/// Changes rows before it comes to the endless part.
const ENDLESS_WRITE: &str = "UPDATE n SET v = CASE WHEN id < 900 THEN 1 ELSE \
    (SELECT count(*) FROM n a, n b, n c, n d WHERE a.id + b.id + c.id + d.id < n.id - 5000) END";

async fn fill(client: &Client) -> Result<()> {
    let rows: Vec<String> = (1..=1_000).map(|id| format!("({id}, 0)")).collect();
    let insert = format!("INSERT INTO n VALUES {}", rows.join(", "));
    for sql in ["CREATE TABLE n (id INTEGER PRIMARY KEY, v INT)", &insert] {
        client.execute(sql, &[]).await.rows()?;
    }
    Ok(())
}

async fn server(more: &[&str]) -> Result<Server> {
    let server = Server::start(more).await?;
    fill(&server.node.client()).await?;
    Ok(server)
}

/// A patient primary, and its replica.
async fn pair() -> Result<(Node, Server)> {
    pair_of([None, None]).await
}

/// The same of other programs than the built one.
async fn pair_of(programs: [Option<PathBuf>; 2]) -> Result<(Node, Server)> {
    let (dir, port) = (tidegate_e2e::scratch()?, free_port()?);
    let mut first = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    let mut second = NodeOptions::replica_of(&first, "n2", &dir.path().join("n2"))?;
    [first.program, second.program] = programs;
    first.extra.extend(PATIENT.map(str::to_owned));
    second.extra.push(format!("--mysql-addr=127.0.0.1:{port}"));
    let mut primary = Node::start(first)?;
    primary.wait_ready(READY_LIMIT).await?;
    let mut node = Node::start(second)?;
    node.wait_ready(READY_LIMIT).await?;
    fill(&node.client()).await?;
    let replica = Server {
        node,
        port,
        _dir: dir,
    };
    Ok((primary, replica))
}

fn start(client: &Client, sql: &'static str) -> JoinHandle<Outcome> {
    let client = client.clone();
    tokio::spawn(async move { client.execute(sql, &[]).await })
}

async fn get(client: &Client, path: &str) -> Result<Value> {
    Ok(serde_json::from_str(&client.get(path).await?.1)?)
}

/// The session in this state whose text begins so, as soon as it is listed.
async fn listed(client: &Client, state: &str, text: &str) -> Result<Value> {
    let wait = Wait::new(format!("a session that is {state}"));
    loop {
        let answer = get(client, "/admin/v1/activity").await?;
        let mut sessions = answer["sessions"].as_array().context("sessions")?.iter();
        let has_text = |one: &Value| one["text"].as_str().is_some_and(|t| t.starts_with(text));
        // A write first waits for the writer thread, behind no session.
        let is_settled = |one: &Value| state != "waiting for lock" || !one["blocked_by"].is_null();
        if let Some(found) =
            sessions.find(|one| one["state"] == state && has_text(one) && is_settled(one))
        {
            return Ok(found.clone());
        }
        wait.pause().await.with_context(|| answer.to_string())?;
    }
}

/// The session whose text begins so and that waits for this lock, as soon as there is one.
async fn waiting_for(client: &Client, text: &str, lock: &str) -> Result<Value> {
    let find = async {
        loop {
            let session = listed(client, "waiting for lock", text).await?;
            if session["waits_for"] == lock {
                return Ok(session);
            }
        }
    };
    let found = in_time("a waiting session", find).await;
    found.with_context(|| format!("no session waits for {lock}"))?
}

/// On a loaded machine a kill may be answered before it has taken effect.
async fn kill(client: &Client, session: &Value, scope: &str) -> Result<()> {
    let body = json!({"id": session["id"], "scope": scope});
    let (_, answer) = client.post("/admin/v1/kill", &body).await?;
    let outcome = answer["outcome"].as_str();
    ensure!(
        matches!(outcome, Some("stopped" | "ended" | "pending")),
        "{answer}"
    );
    Ok(())
}

fn failed(outcome: Outcome, code: &str, words: &str) -> Result<()> {
    match outcome {
        Outcome::Failed(found, message) if found == code && message.contains(words) => Ok(()),
        other => bail!("not {code} with `{words}`: {other:?}"),
    }
}

async fn sum(node: &Node) -> Result<i64> {
    as_integer(&run(node, "SELECT sum(v) FROM n").await?[0][0]).context("a sum")
}

impl Wire {
    /// The bytes of all rows.
    async fn rows(&mut self, sql: &str) -> Result<String> {
        let first = self.ask(sql).await?;
        ensure!(first.len() == 1, "{sql}: {}", first.escape_ascii());
        self.until_eof().await?;
        Ok(String::from_utf8_lossy(&self.until_eof().await?.concat()).into_owned())
    }
}

#[tokio::test]
async fn a_killed_statement_fails_and_leaves_nothing_behind() -> Result<()> {
    const ENDLESS_TABLE: &str = "CREATE TABLE copy AS SELECT a.id FROM n a, n b, n c, n d \
        WHERE a.id + b.id + c.id + d.id < 0";
    let server = server(&PATIENT).await?;
    let client = server.node.client();
    for sql in [ENDLESS, ENDLESS_WRITE, ENDLESS_TABLE] {
        let running = start(&client, sql);
        let session = listed(&client, "running", sql).await?;
        ensure!(session["client"] == "127.0.0.1" && session["protocol"] == "hrana");
        let other = json!({"id": session["id"], "statement": 99});
        ensure!(client.post("/admin/v1/kill", &other).await?.1["outcome"] == "idle");
        kill(&client, &session, "statement").await?;
        failed(running.await?, "SQLITE_INTERRUPT", "killed by an operator")?;
    }
    ensure!(sum(&server.node).await? == 0);
    run(&server.node, "CREATE TABLE copy (a)").await?;
    Ok(())
}

#[tokio::test]
async fn a_write_killed_in_a_transaction_says_whether_that_is_still_open() -> Result<()> {
    let server = server(&PATIENT).await?;
    let client = server.node.client();
    let one_row = format!("UPDATE n SET v = ({ENDLESS}) WHERE id = 2");
    for sql in [ENDLESS_WRITE, &one_row] {
        let (before, mut stream) = (sum(&server.node).await?, client.stream());
        for sql in ["BEGIN IMMEDIATE", "UPDATE n SET v = v + 7 WHERE id = 1000"] {
            stream.execute(sql, &[]).await.rows()?;
        }
        let killing = async {
            listed(&client, "running", sql).await?;
            // Into the engine's loop, if the machine allows; either outcome must be told truly.
            tokio::time::sleep(Duration::from_millis(100)).await;
            kill(
                &client,
                &listed(&client, "running", sql).await?,
                "statement",
            )
            .await
        };
        let (outcome, killed) = tokio::join!(stream.execute(sql, &[]), killing);
        killed?;
        let is_gone = failed(outcome.clone(), "SQLITE_INTERRUPT", "rolled back").is_ok();
        failed(outcome, "SQLITE_INTERRUPT", "killed")?;
        let commit = stream.execute("COMMIT", &[]).await;
        ensure!(commit.is_acknowledged() != is_gone, "{sql}: {commit:?}");
        ensure!(sum(&server.node).await? == before + if is_gone { 0 } else { 7 });
    }
    Ok(())
}

#[tokio::test]
async fn a_waiting_write_names_the_holder_and_is_never_run_once_killed() -> Result<()> {
    let server = server(&PATIENT).await?;
    let client = server.node.client();
    let mut holder = client.stream();
    for sql in ["BEGIN IMMEDIATE", "UPDATE n SET v = 100 WHERE id = 1"] {
        holder.execute(sql, &[]).await.rows()?;
    }
    let idle = listed(&client, "idle in transaction", "UPDATE n SET v = 100").await?;
    let doomed = start(&client, "UPDATE n SET v = v + 10 WHERE id = 1");
    // Each waits for the write lock first, and has no blocker for a moment after that.
    let table = "table \"n\"";
    let waiting = waiting_for(&client, "UPDATE n SET v = v + 10", table).await?;
    ensure!(
        waiting["blocked_by"] == idle["id"],
        "{waiting} behind {idle}"
    );
    let patient = start(&client, "UPDATE n SET v = v + 2 WHERE id = 1");
    waiting_for(&client, "UPDATE n SET v = v + 2", table).await?;

    let (code, shown) = tidegate(&["top", &client.url()], READY_LIMIT).await?;
    let waits = format!("waiting for {}", idle["id"]);
    ensure!(code == 0 && shown.matches(&waits).count() == 2, "{shown}");
    ensure!(shown.contains("`tidegate kill ID`"), "{shown}");

    kill(&client, &waiting, "statement").await?;
    failed(doomed.await?, "SQLITE_INTERRUPT", "killed")?;
    let words = ["kill", &idle["id"].to_string(), "--url", &client.url()];
    let (code, said) = tidegate(&words, READY_LIMIT).await?;
    ensure!(code == 1 && said.contains("--session"), "{said}");
    let (code, said) = tidegate(&[&words[..], &["--session"]].concat(), READY_LIMIT).await?;
    ensure!(code == 0 || code == 2, "{said}");
    patient.await?.rows()?;
    let commit = holder.execute("COMMIT", &[]).await;
    failed(commit, "TIDEGATE_TXN_TIMEOUT", "killed by an operator")?;
    ensure!(sum(&server.node).await? == 2);
    Ok(())
}

#[tokio::test]
async fn writes_that_race_with_kills_are_committed_exactly_when_they_say_so() -> Result<()> {
    let server = server(&PATIENT).await?;
    let mut writers = Vec::new();
    for _ in 0..3 {
        let mut wire = server.login().await?;
        let id = String::from_utf8(wire.values(b"SELECT CONNECTION_ID()").await?.remove(0))?;
        writers.push((wire, id));
    }
    let mut killer = server.login().await?;
    let mut acknowledged = 0;
    for round in 0..60 {
        for (wire, _) in &mut writers {
            wire.send(QUERY, b"UPDATE n SET v = v + 1 WHERE id <= 100")
                .await?;
        }
        killer
            .run(&format!("KILL QUERY {}", writers[round % 3].1))
            .await?;
        for (wire, _) in &mut writers {
            match wire.read().await? {
                answer if answer[0] == 0 => acknowledged += 100,
                answer => ensure!(error(&answer)? == 1317, "{}", answer.escape_ascii()),
            }
        }
    }
    ensure!(sum(&server.node).await? == acknowledged);
    Ok(())
}

#[tokio::test]
async fn mysql_lists_and_kills_as_its_clients_expect() -> Result<()> {
    let server = server(&PATIENT).await?;
    let (mut victim, mut operator) = (server.login().await?, server.login().await?);
    let long = format!("{ENDLESS} AND 'a very long condition' <> 'beyond a hundred characters'");
    victim.send(QUERY, long.as_bytes()).await?;
    let id = listed(&server.node.client(), "running", &long).await?["id"].clone();
    let short = operator.rows("SHOW PROCESSLIST").await?;
    ensure!(
        short.contains(&long[..100]) && !short.contains(&long[..101]),
        "{short}"
    );
    ensure!(
        operator
            .rows("SHOW FULL PROCESSLIST")
            .await?
            .contains(&long)
    );
    let query = "SELECT id FROM information_schema.processlist WHERE info LIKE 'SELECT count%'";
    ensure!(operator.values(query.as_bytes()).await? == [id.to_string().into_bytes()]);

    operator.run(&format!("KILL QUERY {id}")).await?;
    ensure!(error(&victim.read().await?)? == 1317);
    // A kill between two statements leaves the next one alone.
    operator.run(&format!("KILL QUERY {id}")).await?;
    victim.run("BEGIN").await?;
    victim.run("UPDATE n SET v = 1 WHERE id = 1").await?;
    operator.run(&format!("KILL {id}")).await?;
    victim.is_closed().await?;
    operator.run("UPDATE n SET v = v + 2 WHERE id = 1").await?;
    ensure!(sum(&server.node).await? == 2);
    for (sql, number) in [
        ("KILL 4000000000", 1094),
        ("KILL -1", 1094),
        ("KILL QUERY", 1064),
        ("KILL QUERY CONNECTION_ID()", 1317),
    ] {
        ensure!(error(&operator.ask(sql).await?)? == number, "{sql}");
    }
    Ok(())
}

#[tokio::test]
async fn a_client_limits_its_statements_also_through_a_replica() -> Result<()> {
    let (primary, replica) = pair().await?;
    let mut wire = replica.login().await?;
    let hinted = ENDLESS.replace("SELECT", "SELECT /*+ MAX_EXECUTION_TIME(21) */");
    let prefixed = format!("SET STATEMENT max_statement_time = 0.022 FOR {ENDLESS_WRITE}");
    for (setting, sql, limit) in [
        ("max_execution_time = 0", hinted.as_str(), "21ms"),
        ("max_execution_time = 0", &prefixed, "22ms"),
        ("max_execution_time = 23", ENDLESS, "23ms"),
        ("max_statement_time = 0.024", ENDLESS_WRITE, "24ms"),
    ] {
        wire.run(&format!("SET {setting}")).await?;
        let answer = wire.ask(sql).await?;
        let said = String::from_utf8_lossy(&answer);
        ensure!(
            error(&answer)? == 3024 && said.contains(limit),
            "{sql}: {said}"
        );
    }
    ensure!(sum(&primary).await? == 0);
    ensure!(
        replica
            .node
            .log()
            .matches("stopped at its time limit")
            .count()
            == 4
    );
    Ok(())
}

#[tokio::test]
async fn forwarded_work_is_listed_and_killed_on_either_node() -> Result<()> {
    let (primary, replica) = pair().await?;
    let (far, near) = (primary.client(), replica.node.client());
    for is_on_primary in [false, true] {
        let killer = if is_on_primary { &far } else { &near };
        let running = start(&near, ENDLESS_WRITE);
        let there = listed(&far, "running", ENDLESS_WRITE).await?;
        ensure!(
            there["via"] == "n2" && there["client"] == "127.0.0.1",
            "{there}"
        );
        let here = listed(&near, "forwarded", ENDLESS_WRITE).await?;
        kill(
            killer,
            if is_on_primary { &there } else { &here },
            "statement",
        )
        .await?;
        failed(running.await?, "SQLITE_INTERRUPT", "killed")?;

        let mut stream = near.stream();
        for sql in ["BEGIN IMMEDIATE", "UPDATE n SET v = 100 WHERE id = 1"] {
            stream.execute(sql, &[]).await.rows()?;
        }
        let idle = listed(killer, "idle in transaction", "UPDATE").await?;
        kill(killer, &idle, "session").await?;
        run(&primary, "UPDATE n SET v = v + 1 WHERE id = 1").await?;
        let commit = stream.execute("COMMIT", &[]).await;
        failed(commit, "TIDEGATE_TXN_TIMEOUT", "killed")?;
    }
    ensure!(sum(&primary).await? == 2);
    Ok(())
}

#[tokio::test]
async fn beside_the_previous_release_a_forwarded_statement_is_killed_at_the_replica() -> Result<()>
{
    let Some(Release { program }) = Release::previous()? else {
        return Ok(());
    };
    for programs in [[None, Some(program.clone())], [Some(program), None]] {
        let (primary, replica) = pair_of(programs).await?;
        let client = replica.node.client();
        let running = start(&client, ENDLESS_WRITE);
        listed(&primary.client(), "running", ENDLESS_WRITE).await?;
        let session = listed(&client, "forwarded", ENDLESS_WRITE).await?;
        kill(&client, &session, "statement").await?;
        failed(running.await?, "SQLITE_INTERRUPT", "killed")?;
        run(&replica.node, "UPDATE n SET v = 2 WHERE id = 1").await?;
        ensure!(sum(&primary).await? == 2);
    }
    Ok(())
}

#[tokio::test]
async fn long_query_time_is_the_threshold_of_its_session() -> Result<()> {
    let server = server(&["--log-slow-statement=10m"]).await?;
    let (mut eager, mut other) = (server.login().await?, server.login().await?);
    eager.run("SET long_query_time = 0").await?;
    eager.run("UPDATE n SET v = 1 WHERE id = 1").await?;
    other.run("DELETE FROM n WHERE id = 2").await?;
    eager.run("SET long_query_time = DEFAULT").await?;
    eager.run("DELETE FROM n WHERE id = 3").await?;
    ensure!(eager.values(b"SELECT @@long_query_time").await? == [b"600.000000"]);
    for (sql, number) in [
        ("SET long_query_time = 'soon'", 1231),
        ("SET long_query_time = -1", 1231),
        ("SET GLOBAL long_query_time = 1", 1227),
    ] {
        ensure!(error(&other.ask(sql).await?)? == number, "{sql}");
    }
    let log = server.node.log();
    ensure!(
        log.contains("UPDATE n SET v = ?") && !log.contains("DELETE"),
        "{log}"
    );
    Ok(())
}

#[tokio::test]
async fn a_token_sees_and_kills_only_its_own() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("tokens").display().to_string();
    let mut secrets = Vec::new();
    for (name, role) in [("app", "read"), ("other", "schema"), ("root", "admin")] {
        secrets.push(tokens::create(&file, name, role).await?);
    }
    let server = Server::start(&["--tokens-file", &file, PATIENT[0]]).await?;
    let [app, other, root] = [0, 1, 2].map(|at| server.node.client().with_token(&secrets[at]));
    fill(&root).await?;
    for (killer, name) in [(&app, "app"), (&root, "root")] {
        let running = start(&app, ENDLESS);
        let session = listed(killer, "running", ENDLESS).await?;
        ensure!(session["token"] == "app");
        ensure!(get(&other, "/admin/v1/activity").await?["sessions"] == json!([]));
        let body = json!({"id": session["id"], "scope": "session"});
        ensure!(other.post("/admin/v1/kill", &body).await?.0 == 404);
        kill(killer, &session, "statement").await?;
        failed(
            running.await?,
            "SQLITE_INTERRUPT",
            &format!("killed by {name}"),
        )?;
    }
    Ok(())
}

#[tokio::test]
async fn statistics_and_the_log_have_shapes_and_no_values() -> Result<()> {
    let server = Server::start(&["--log-slow-statement=0s"]).await?;
    let (client, mut wire) = (server.node.client(), server.login().await?);
    run(
        &server.node,
        "CREATE TABLE users (id INTEGER PRIMARY KEY, pw TEXT)",
    )
    .await?;
    for sql in [
        "INSERT INTO users VALUES (1, 'hunter1')",
        "INSERT INTO users VALUES (2, 'hunter2'), (3, 'hunter3') -- hunter4",
        "INSERT INTO users VALUES (1, /* hunter5 */ 'hunter6')",
        r#"SELECT "id" FROM "users" WHERE "pw" = "hunter7""#,
        "SELECT id FROM users WHERE pw = hunter8",
        "SELECT 'O'hunter9', 'hunter10'",
    ] {
        client.execute(sql, &[]).await;
    }
    for sql in [
        r#"UPDATE users SET pw = "hunter11" WHERE pw = 'x\'hunter12' # hunter13"#,
        "SET @pw = 'hunter14'",
        "CREATE USER a IDENTIFIED BY hunter15",
        "ALTER TABLE users ADD note VARCHAR(20) DEFAULT 'hunter16'",
    ] {
        wire.ask(sql).await?;
    }
    let statistics = get(&client, "/admin/v1/statements?sort=calls").await?;
    let first = &statistics["statements"][0];
    let counts = ["shape", "calls", "rows", "errors"].map(|name| &first[name]);
    ensure!(
        json!(counts) == json!(["INSERT INTO users VALUES (...)", 3, 3, 1]),
        "{first}"
    );
    let log = server.node.log();
    for shape in [r#"\"id\" FROM \"users\" WHERE \"pw\" = ?"#, "SET @pw = ?"] {
        ensure!(log.contains(shape), "{shape} is not in {log}");
    }
    for told in [
        log,
        statistics.to_string(),
        client.health("/metrics").await?.1,
    ] {
        ensure!(!told.contains("hunter"), "{told}");
    }
    client
        .post("/admin/v1/statements/reset", &json!({}))
        .await?;
    run(&server.node, "INSERT INTO users (id) VALUES (9)").await?;
    ensure!(get(&client, "/admin/v1/statements").await?["calls"] == 1);
    Ok(())
}

#[tokio::test]
async fn statistics_show_which_statement_lacks_an_index() -> Result<()> {
    let server = Server::start(&[]).await?;
    let (client, mut wire) = (server.node.client(), server.login().await?);
    let table = "CREATE TABLE t AS SELECT value AS n FROM generate_series(1, 5000)";
    run(&server.node, table).await?;
    client
        .post("/admin/v1/statements/reset", &json!({}))
        .await?;
    run(&server.node, "SELECT n FROM t").await?;
    run(&server.node, "SELECT n FROM t WHERE n = 7").await?;
    wire.ask("SELECT n FROM t WHERE n IN (7, 8)").await?;
    let statistics = get(&client, "/admin/v1/statements?sort=scanned").await?;
    for (at, (source, rows)) in [("hrana", 1), ("mysql", 2), ("hrana", 5000)]
        .iter()
        .enumerate()
    {
        let totals = &statistics["statements"][at];
        ensure!(
            totals["source"] == *source && totals["rows"] == *rows,
            "{statistics}"
        );
        ensure!(
            (5000..5200).contains(&totals["rows_scanned"].as_u64().unwrap_or(0)),
            "{totals}"
        );
    }
    Ok(())
}
