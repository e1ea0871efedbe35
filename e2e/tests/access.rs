//! Who gets in, and may do what: tokens, roles, TLS for clients (`tls`), and the listener of the node's own machine.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;
use tidegate_e2e::certs::{self, certificates};
use tidegate_e2e::client::{Client, text};
use tidegate_e2e::node::{binary, signal, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::{DEADLINE, Wait};
use tidegate_e2e::{Node, NodeOptions, Outcome};

#[path = "access/definitions.rs"]
mod definitions;
#[path = "access/files.rs"]
mod files;
#[path = "access/tls.rs"]
mod tls;

const ROLES: [&str; 4] = ["read", "write", "schema", "admin"];
/// What `docs/security.md` says of nobody's token.
const NOTHING: &str = "nothing";

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Runs a command that must succeed; what it printed.
async fn command(words: &[&str]) -> Result<String> {
    let (code, said) = tidegate(words, DEADLINE).await?;
    ensure!(code == 0, "{words:?}: {code}: {said}");
    Ok(said)
}

/// A list with a token for each role, and the tokens by name. `late` has one that has ended.
async fn tokens(dir: &Path) -> Result<(String, BTreeMap<String, String>)> {
    let file = dir.join("tokens").display().to_string();
    let mut tokens = BTreeMap::new();
    for name in ROLES.into_iter().chain(["late"]) {
        let role = if name == "late" { "admin" } else { name };
        let token = tidegate_e2e::tokens::create(&file, name, role).await?;
        tokens.insert(name.to_owned(), token);
    }
    let lines = std::fs::read_to_string(&file)?;
    let line = lines
        .lines()
        .find(|line| line.starts_with("late "))
        .context("a line")?;
    std::fs::write(&file, lines.replace(line, &format!("{line} 2020-01-01")))?;
    Ok((file, tokens))
}

/// A pair that asks for tokens, with its folder.
async fn pair() -> Result<(TempDir, Node, Node, String, BTreeMap<String, String>)> {
    let dir = tidegate_e2e::scratch()?;
    let (file, tokens) = tokens(dir.path()).await?;
    let mut first = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    let mut second = NodeOptions::replica_of(&first, "n2", &dir.path().join("n2"))?;
    for options in [&mut first, &mut second] {
        options
            .extra
            .extend(["--tokens-file".to_owned(), file.clone()]);
    }
    let mut primary = Node::start(first)?;
    primary.wait_ready(READY_LIMIT).await?;
    let mut replica = Node::start(second)?;
    replica.wait_ready(READY_LIMIT).await?;
    Ok((dir, primary, replica, file, tokens))
}

/// Paths of the page's table with the role that each asks for.
fn told_paths() -> Result<BTreeMap<String, String>> {
    let page = std::fs::read_to_string(root().join("docs/security.md"))?;
    let (_, table) = page
        .split_once("| path | asks for |")
        .context("the table")?;
    let rows = table
        .lines()
        .skip(2)
        .take_while(|line| line.starts_with('|'));
    let mut told = BTreeMap::new();
    for row in rows {
        let cells: Vec<&str> = row.trim_matches('|').split('|').collect();
        let [paths, need] = cells[..] else {
            anyhow::bail!("{row}");
        };
        let role = need
            .split('`')
            .nth(1)
            .filter(|_| !need.trim().starts_with(NOTHING));
        for path in paths.split('`').skip(1).step_by(2) {
            told.insert(path.to_owned(), role.unwrap_or(NOTHING).to_owned());
        }
    }
    Ok(told)
}

/// Paths that the client listener has for `default`, and whether they take GET. Another page has those of libSQL's server.
async fn routes(node: &Node) -> Result<BTreeMap<String, bool>> {
    let document: Value = serde_json::from_str(&node.client().get("/openapi.json").await?.1)?;
    let mut routes = BTreeMap::new();
    for (path, methods) in document["paths"].as_object().context("paths")? {
        let takes = |method: &str| methods[method]["x-served"][0] == "default";
        if (takes("get") || takes("post")) && !path.starts_with("/v1/namespaces/") {
            routes.insert(path.clone(), takes("get"));
        }
    }
    Ok(routes)
}

#[tokio::test]
async fn the_openapi_file_is_what_a_node_serves() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut node = Node::start(NodeOptions::primary("n1", &dir.path().join("n1"))?)?;
    node.wait_ready(READY_LIMIT).await?;
    let (status, served) = node.client().get("/openapi.json").await?;
    ensure!(status == 200, "{status}: {served}");
    let file = root().join("docs/openapi.json");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(&file, &served)?;
    }
    ensure!(
        std::fs::read_to_string(file)? == served,
        "docs/openapi.json is not up to date: run this test with UPDATE_DOCS=1"
    );
    Ok(())
}

#[tokio::test]
async fn every_path_asks_for_what_the_page_says() -> Result<()> {
    let (_dir, node, _replica, _file, tokens) = pair().await?;
    let (told, routes) = (told_paths()?, routes(&node).await?);
    let names = |paths: BTreeSet<&String>| paths.into_iter().cloned().collect::<Vec<_>>();
    let (on_page, served) = (told.keys().collect(), routes.keys().collect());
    ensure!(names(on_page) == names(served), "{told:?}\n{routes:?}");
    let mut wrong = Vec::new();
    for (path, need) in &told {
        let is_get = routes.get(path);
        let path = path.replace("{call}", "Hello").replace("{node}", "n1");
        let path = path.replace("{file}", "main.js");
        // A valid request would be answered for ever.
        let path = path.replace("/changes", "/changes?rows=maybe");
        let ask = async |client: Client| match is_get {
            Some(true) => Ok::<_, anyhow::Error>(client.get(&path).await?.0),
            // An empty order is refused for its own reasons, if at all.
            _ => Ok(client.post(&path, &json!({"to": "nobody"})).await?.0),
        };
        let client = node.client();
        let stranger = format!("tgt_{}", "A".repeat(43));
        for who in [None, Some(stranger.as_str()), Some(tokens["late"].as_str())] {
            let client = who.map_or_else(|| client.clone(), |token| client.with_token(token));
            let status = ask(client).await?;
            // Nobody looks at a token where none is asked for.
            if (status == 401) != (need != NOTHING) && !(path == "/" && who.is_some()) {
                wrong.push(format!("{path} answers {status} to {who:?}"));
            }
        }
        let least = ROLES.iter().position(|role| role == need).unwrap_or(0);
        // `demote` and `drain` would be carried out.
        let is_order = need == "admin";
        for (rank, role) in ROLES.iter().enumerate() {
            if is_order && *role == "admin" && !path.ends_with("history") {
                continue;
            }
            let status = ask(client.with_token(&tokens[*role])).await?;
            if status == 401 || (status == 403) != (rank < least) {
                wrong.push(format!("{path} answers {status} to {role}"));
            }
        }
    }
    ensure!(wrong.is_empty(), "{wrong:#?}");
    Ok(())
}

/// Statements with the role that each needs.
const STATEMENTS: &[(&str, &str)] = &[
    ("SELECT 1", "read"),
    ("EXPLAIN QUERY PLAN SELECT * FROM t", "read"),
    ("PRAGMA user_version", "read"),
    ("INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING", "write"),
    ("UPDATE t SET id = id", "write"),
    (
        "WITH x AS (SELECT 9 AS v) INSERT INTO t SELECT v FROM x WHERE v = 0",
        "write",
    ),
    ("REPLACE INTO t VALUES (2)", "write"),
    (
        "CREATE TABLE IF NOT EXISTS u (id INTEGER PRIMARY KEY)",
        "schema",
    ),
    ("CREATE INDEX IF NOT EXISTS i ON t (id)", "schema"),
    ("DROP VIEW IF EXISTS v", "schema"),
    ("PRAGMA user_version = 3", "schema"),
];

fn is_forbidden(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Failed(code, _) if code == "TIDEGATE_FORBIDDEN")
}

#[tokio::test]
async fn a_role_holds_wherever_a_statement_runs() -> Result<()> {
    let (_dir, primary, replica, _file, tokens) = pair().await?;
    // What is written through the replica is there when it is answered, and on the primary before.
    let admin = replica.client().with_token(&tokens["admin"]);
    let made = admin
        .execute("CREATE TABLE t (id INTEGER PRIMARY KEY)", &[])
        .await;
    ensure!(made.is_acknowledged(), "{made:?}");
    for node in [&replica, &primary] {
        for (rank, role) in ROLES.iter().enumerate() {
            let client = node.client().with_token(&tokens[*role]);
            for (sql, needed) in STATEMENTS {
                let may = ROLES.iter().position(|role| role == needed) <= Some(rank);
                let alone = client.execute(sql, &[]).await;
                let told = format!("{} as {role}: {sql}", node.options().id);
                ensure!(is_forbidden(&alone) != may, "{told}: {alone:?}");
                ensure!(alone.is_acknowledged() == may, "{told}: {alone:?}");
                // The same in a transaction, which goes on behind what was refused.
                let begun = [
                    ("BEGIN", &[][..]),
                    (sql, &[]),
                    ("SELECT 2", &[]),
                    ("ROLLBACK", &[]),
                ];
                let all = client.pipeline(&begun).await;
                ensure!(
                    is_forbidden(&all[1]) != may,
                    "{told} in a transaction: {all:?}"
                );
                let others = [&all[0], &all[2], &all[3]];
                ensure!(
                    others.iter().all(|o| o.is_acknowledged()),
                    "{told}: {all:?}"
                );
            }
            // Nothing of a script runs when a part of it may not.
            let script = "SELECT 1; INSERT INTO t VALUES (77); DROP TABLE t";
            if *role == "write" {
                let request = json!({"type": "sequence", "sql": script});
                let (_, reply) = client
                    .post("/v3/pipeline", &json!({"requests": [request]}))
                    .await?;
                let code = &reply["results"][0]["error"]["code"];
                ensure!(code == "TIDEGATE_FORBIDDEN", "{reply}");
                // Nor of a batch, unless steps wait for others.
                let steps = script.split("; ").map(|sql| json!({"stmt": {"sql": sql}}));
                let batch = json!({"steps": steps.collect::<Vec<_>>()});
                let request = json!({"type": "batch", "batch": batch});
                let body = json!({"requests": [request]});
                let (_, reply) = client.post("/v3/pipeline", &body).await?;
                let errors = &reply["results"][0]["response"]["result"]["step_errors"];
                ensure!(errors[2]["code"] == "TIDEGATE_FORBIDDEN", "{reply}");
                let cursor = json!({"batch": batch});
                let (_, entries) = client.post("/v3/cursor", &cursor).await?;
                ensure!(
                    entries.to_string().contains("TIDEGATE_FORBIDDEN"),
                    "{entries}"
                );
                let left = client
                    .execute("SELECT * FROM t WHERE id = 77", &[])
                    .await
                    .rows()?;
                ensure!(left.is_empty(), "{left:?}");
            }
        }
    }
    let reader = primary.client().with_token(&tokens["read"]);
    let outcome = reader.execute("BEGIN IMMEDIATE", &[]).await;
    ensure!(
        is_forbidden(&outcome),
        "a reader would keep writers waiting: {outcome:?}"
    );
    Ok(())
}

#[tokio::test]
async fn a_baton_is_good_for_nobody_else() -> Result<()> {
    let (_dir, node, _replica, _file, tokens) = pair().await?;
    let begin = json!({"requests": [{"type": "execute", "stmt": {"sql": "BEGIN"}}]});
    let writer = node.client().with_token(&tokens["write"]);
    let (_, begun) = writer.post("/v3/pipeline", &begin).await?;
    let go_on = json!({"baton": begun["baton"], "requests": [{"type": "get_autocommit"}]});
    let admin = node.client().with_token(&tokens["admin"]);
    let (status, refused) = admin.post("/v3/pipeline", &go_on).await?;
    ensure!(
        (status, &refused["code"]) == (404, &json!("STREAM_NOT_FOUND")),
        "{refused}"
    );
    // And it is as it was for its owner.
    let (_, reply) = writer.post("/v3/pipeline", &go_on).await?;
    let state = &reply["results"][0]["response"]["is_autocommit"];
    ensure!(state == &json!(false), "{reply}");
    Ok(())
}

#[tokio::test]
async fn tokens_come_and_go_while_the_node_runs_and_its_own_machine_needs_none() -> Result<()> {
    let (dir, mut node, _replica, file, tokens) = pair().await?;
    let client = node.client().with_token(&tokens["write"]);
    ensure!(client.execute("SELECT 1", &[]).await.is_acknowledged());
    command(&["token", "revoke", "write", "--file", &file]).await?;
    let is_out = async || matches!(client.get("/status").await, Ok((401, _)));
    node.wait_for("to refuse a revoked token", READY_LIMIT, is_out)
        .await?;
    let listed = command(&["token", "list", "--file", &file]).await?;
    ensure!(
        listed.contains("schema") && !listed.contains("write"),
        "{listed}"
    );

    // Half a file is not taken, and said.
    std::fs::write(&file, "nonsense")?;
    let own = node.client();
    let told = async || {
        own.readyz_verbose()
            .await
            .contains("[-]tokens failed (an alarm only)")
    };
    node.wait_for("to complain", READY_LIMIT, told).await?;
    let reader = node.client().with_token(&tokens["read"]);
    ensure!(reader.execute("SELECT 1", &[]).await.is_acknowledged());

    let socket = dir.path().join("n1/local.sock");
    let mode = PermissionsExt::mode(&std::fs::metadata(&socket)?.permissions());
    ensure!(mode & 0o777 == 0o600, "{mode:o}");
    let url = format!("unix:{}", socket.display());
    let said = command(&["sql", "--url", &url, "-c", "SELECT 40 + 2"]).await?;
    ensure!(said.contains("42"), "{said}");
    command(&["drain", "--url", &url]).await?;
    node.wait_unready(READY_LIMIT).await?;
    node.stop_in_order()?;
    ensure!(!socket.exists(), "the door is left open");
    Ok(())
}

/// Within less than the time after which a node looks by itself, three times, so that this cannot be chance.
#[tokio::test]
async fn a_node_that_is_asked_takes_new_tokens_at_once() -> Result<()> {
    const AT_ONCE: Duration = Duration::from_secs(3);
    let (_dir, mut node, _replica, file, tokens) = pair().await?;
    for name in ["read", "write", "schema"] {
        let client = node.client().with_token(&tokens[name]);
        ensure!(client.execute("SELECT 1", &[]).await.is_acknowledged());
        command(&["token", "revoke", name, "--file", &file]).await?;
        signal(node.pid().context("it runs")?, "HUP")?;
        let is_out = async || matches!(client.get("/status").await, Ok((401, _)));
        node.wait_for("to know it", AT_ONCE, is_out).await?;
    }
    Ok(())
}

/// A closed terminal says the same word, and its node would go on where nobody sees it.
#[tokio::test]
async fn a_node_stops_in_order_when_its_terminal_is_closed() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let in_terminal = dir.path().join("in-terminal");
    let binary = binary()?.display().to_string();
    std::fs::write(
        &in_terminal,
        format!("#!/bin/sh\nexec script -qc \"exec {binary} $*\" /dev/null\n"),
    )?;
    std::fs::set_permissions(&in_terminal, PermissionsExt::from_mode(0o755))?;
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    options.program = Some(in_terminal);
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    let socket = dir.path().join("n1/local.sock");
    ensure!(socket.exists(), "it is open");
    // The terminal, not the node.
    node.kill()?;
    let wait = Wait::new("the socket to be closed");
    while socket.exists() {
        wait.pause().await?;
    }
    Ok(())
}

#[tokio::test]
async fn no_secret_is_ever_told() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (file, tokens) = tokens(dir.path()).await?;
    let certs = certificates(dir.path(), &["n1"]).await?;
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    options.extra.extend(certs::flags(&certs.join("n1")));
    for (flag, value) in [("--tokens-file", file.as_str()), ("--log-level", "debug")] {
        options.extra.extend([flag.to_owned(), value.to_owned()]);
    }
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    let client = node.client().with_token(&tokens["schema"]);
    let (value, wrong) = ("planted-value-7261", "tgt_planted-token-5519");
    let table = "CREATE TABLE t (v TEXT PRIMARY KEY CHECK (v <> 'planted-value-7261x'))";
    ensure!(client.execute(table, &[]).await.is_acknowledged());
    for _again in 0..2 {
        client
            .execute("INSERT INTO t VALUES (?)", &[text(value)])
            .await;
        client
            .execute(&format!("INSERT INTO t VALUES ('{value}x')"), &[])
            .await;
        client.execute(&format!("SELECT * FROM {value}"), &[]).await;
        client.with_key(value).execute("SELECT 1", &[]).await;
        node.client()
            .with_token(wrong)
            .execute("SELECT 1", &[])
            .await;
    }
    let mut told = node.log();
    for path in [
        "/status",
        "/metrics",
        "/readyz?verbose",
        "/lag",
        "/convergence",
    ] {
        told += &node.client().health(path).await?.1;
    }
    told += &node.client().with_token(wrong).get("/status").await?.1;
    node.stop_in_order()?;
    told += &node.log();
    let key = std::fs::read_to_string(certs.join("n1/tls.key"))?;
    let key = key.lines().nth(1).context("a key")?;
    let secrets = tokens.values().map(String::as_str);
    for secret in secrets.chain([value, wrong, key]) {
        let line = told.lines().find(|line| line.contains(secret));
        ensure!(line.is_none(), "{secret} is told: {line:?}");
    }
    Ok(())
}
