//! What embedded replicas hold (G62). The published clients are in `e2e/clients/embedded`.

use std::os::unix::fs::FileExt;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tidegate_e2e::client::Client;
use tidegate_e2e::embedded::Embedded;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::rng::Rng;
use tidegate_e2e::sizes;

use crate::freshness::with_witness;
use crate::mysql::connection::Connection;
use crate::{LIMIT, create, eventually, lone, order, pair, run, wait_closed};

const ON: &str = "--sync-enabled";
const ROWS: &str = "SELECT id || quote(v) FROM t ORDER BY id";

fn texts(replica: &Embedded, sql: &str) -> Result<Vec<String>> {
    replica.read(|file| {
        Ok(file
            .prepare(sql)?
            .query_map([], |row| row.get(0))?
            .collect::<Result<_, _>>()?)
    })
}

/// Syncs, and compares the answers to queries of one text column.
async fn check_equal(replicas: &mut [Embedded], client: &Client, queries: &[&str]) -> Result<()> {
    for replica in replicas {
        match replica.sync(&client.url()).await {
            Err(error) if error.to_string().contains("into wrong columns") => {
                [_, *replica] = Embedded::both()?;
                replica.sync(&client.url()).await?;
            }
            synced => synced?,
        }
        for sql in queries {
            let rows = run(client, sql).await?;
            let wanted = Vec::from_iter(
                rows.iter()
                    .map(|row| row[0]["value"].as_str().unwrap_or("?")),
            );
            assert_eq!(
                texts(replica, sql).context(sql.to_string())?,
                wanted,
                "{sql}"
            );
        }
    }
    Ok(())
}

async fn generation(client: &Client) -> Result<u64> {
    let info: Value = serde_json::from_str(&client.get("/info").await?.1)?;
    info["current_generation"].as_u64().context(info)
}

fn statement(rng: &mut Rng) -> String {
    const KINDS: [&str; 5] = [
        "(k INTEGER PRIMARY KEY AUTOINCREMENT, u UNIQUE, v REAL)",
        "(k TEXT PRIMARY KEY, u UNIQUE ON CONFLICT IGNORE, v) WITHOUT ROWID",
        "(k, g AS (k || 'x') STORED, u TEXT COLLATE NOCASE UNIQUE, v NUMERIC CHECK (v IS NOT 7))",
        "(rowid TEXT, k INT PRIMARY KEY, u INT, v ANY) STRICT",
        "(k INTEGER PRIMARY KEY, u REFERENCES a ON DELETE CASCADE, v)",
    ];
    const VALUES: [&str; 7] = [
        "NULL",
        "0.5",
        "'12'",
        "x'00ff'",
        "hex(zeroblob(3000))",
        "'é'",
        "-9007199254",
    ];
    let mut pick = |all: &[&'static str]| *rng.choose(all).unwrap();
    let ([table, other], kind, value) = (
        [(); 2].map(|()| pick(&["a", "Bb", "\"c c\""])),
        pick(&KINDS),
        pick(&VALUES),
    );
    let (k, u) = (rng.below(12), rng.below(12));
    match rng.below(40) {
        0..=5 => format!("CREATE TABLE {table} {kind}"),
        6 => format!("PRAGMA foreign_keys = ON; DROP TABLE {table}; CREATE TABLE {table} {kind}"),
        7 => format!(
            "BEGIN; ALTER TABLE {table} RENAME TO x; ALTER TABLE {other} RENAME TO {table}; ALTER TABLE x RENAME TO {other}; COMMIT"
        ),
        8 => format!(
            "BEGIN; ALTER TABLE {table} DROP v; ALTER TABLE {table} ADD v DEFAULT 3; COMMIT"
        ),
        9 => format!("CREATE INDEX i{k} ON {table} (lower(u) DESC, k) WHERE k > 2"),
        10 => format!("PRAGMA user_version = {k}"),
        11 => format!(
            "INSERT INTO {table} (k) SELECT value FROM generate_series(100, 1100); DELETE FROM {table}"
        ),
        12 => format!(
            "CREATE TRIGGER r{k} AFTER DELETE ON {table} BEGIN UPDATE {other} SET u = NULL WHERE k = {k}; END"
        ),
        13..=16 => format!("DELETE FROM {table} WHERE k = {k}"),
        17..=20 => format!("UPDATE OR REPLACE {table} SET k = {u} + 20 WHERE k = {k}"),
        21..=23 => format!("UPDATE {table} SET u = -1 - u; UPDATE {table} SET u = 12 + u"),
        _ => format!("REPLACE INTO {table} (k, u, v) VALUES ({k}, {u}, {value})"),
    }
}

#[tokio::test]
async fn local_files_equal_the_database_under_generated_writes_and_schema_changes() -> Result<()> {
    let pair = pair(&[ON]).await?;
    let node = &pair.primary;
    let (client, mut replicas, mut rng) = (
        node.client(),
        Embedded::both()?,
        Rng::new(sizes::first_seed(56)),
    );
    run(
        &client,
        "CREATE TABLE counted (k INTEGER PRIMARY KEY AUTOINCREMENT, u, v)",
    )
    .await?;
    let tables = "SELECT name FROM sqlite_schema WHERE type = 'table' AND name != 'sqlite_sequence' ORDER BY 1";
    for _ in 0..sizes::sized(60, 60, 1_500) {
        for _ in 0..=rng.below(6) {
            let script = json!({"requests": [{"type": "sequence", "sql": statement(&mut rng)}, {"type": "close"}]});
            client.post("/v3/pipeline", &script).await?;
        }
        let rows = |name: &Vec<Value>| {
            format!(
                "SELECT quote(k) || quote(u) || quote(v) FROM {} ORDER BY 1",
                name[0]["value"]
            )
        };
        let rows = Vec::from_iter(run(&client, tables).await?.iter().map(rows));
        let mut queries = vec![
            tables,
            "SELECT sql FROM sqlite_schema WHERE type = 'index' AND sql NOT NULL ORDER BY 1",
            "SELECT name || seq FROM sqlite_sequence ORDER BY 1",
            "SELECT user_version || '' FROM pragma_user_version",
        ];
        queries.extend(rows.iter().map(String::as_str));
        check_equal(
            &mut replicas[rng.below(2) as usize..][..1],
            &client,
            &queries,
        )
        .await?;
    }
    let log = node.log();
    ensure!(
        log.lines()
            .all(|line| !line.contains("is replaced") || line.contains("schema has changed")),
        "{log}"
    );
    let dir = tidegate_e2e::scratch()?;
    let [url, other] = [node, &pair.replica].map(|it| it.client().url());
    let [backups, file] =
        ["backups", "plain.db"].map(|it| format!("{}/{it}", dir.path().display()));
    for words in [
        &["converge", "--url", &url][..],
        &["scrub", "--url", &url],
        &["scrub", "--url", &other],
        &["backup", &url, "--to", &backups],
        &["restore", &backups, "--database=default", "--file", &file],
    ] {
        let (code, said) = tidegate(words, LIMIT).await?;
        ensure!(code == 0 && !said.contains("left out"), "{words:?}: {said}");
    }
    Ok(())
}

#[tokio::test]
async fn a_local_file_has_no_byte_of_what_clients_cannot_read() -> Result<()> {
    let (node, _dir) = lone(&[ON, "--databases-idle=1s"]).await?;
    let (client, mut replicas) = (create(&node.client(), "shop").await?, Embedded::both()?);
    run(&client, "PRAGMA change_feed_keys = ON").await?;
    run(&client, "CREATE TABLE u (k TEXT PRIMARY KEY)").await?;
    run(&client, "CREATE VIRTUAL TABLE f USING fts5 (body)").await?;
    let mut generations = Vec::new();
    for round in 0..2 {
        let mut stream = client.stream();
        run(
            &client.with_key(&format!("secret-{round}")),
            "INSERT INTO u VALUES ('secret') RETURNING k",
        )
        .await?;
        for sql in [
            "DELETE FROM u",
            "CREATE TEMP TABLE own AS SELECT 'secret' AS v",
            &format!(
                "CREATE TRIGGER r{round} AFTER INSERT ON t BEGIN INSERT INTO f SELECT 'indexed' WHERE new.v <> 'secret'; END"
            ),
            "INSERT INTO t (v) VALUES ('public')",
        ] {
            stream.execute(sql, &[]).await.rows()?;
        }
        check_equal(&mut replicas, &client, &[ROWS]).await?;
        ensure!(
            replicas
                .iter()
                .all(|it| !String::from_utf8_lossy(&it.file).contains("secret"))
        );
        check_equal(
            &mut replicas[..1],
            &client,
            &["SELECT body FROM f('indexed')"],
        )
        .await?;
        ensure!(!String::from_utf8_lossy(&replicas[1].file).contains("indexed"));
        generations.push(generation(&client).await?);
        stream.close().await;
        wait_closed(&node.client(), "shop").await?;
    }
    assert_eq!(
        generations[0], generations[1],
        "neither these objects nor closing replace the mirror"
    );
    Ok(())
}

#[tokio::test]
async fn a_sync_shows_no_commit_that_only_the_primary_holds() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (cluster, primary) = with_witness(&dir, &[ON]).await?;
    let (client, mut replicas, rows) = (
        cluster.nodes[primary].client(),
        Embedded::both()?,
        "SELECT v FROM t",
    );
    let before = eventually(async || generation(&client).await).await?;
    check_equal(&mut replicas, &client, &[rows]).await?;
    cluster.freeze(1 - primary, true)?;
    ensure!(
        !client
            .execute("INSERT INTO t VALUES ('in doubt')", &[])
            .await
            .is_acknowledged()
    );
    for replica in &mut replicas {
        ensure!(replica.sync(&client.url()).await.is_err() && texts(replica, rows)?.is_empty());
    }
    cluster.freeze(1 - primary, false)?;
    eventually(async || check_equal(&mut replicas.clone(), &client, &[rows]).await).await?;
    ensure!(generation(&client).await? < before + 200);
    Ok(())
}

#[tokio::test]
async fn a_generation_that_a_promotion_has_lost_is_not_used_again() -> Result<()> {
    let mut pair = pair(&[ON]).await?;
    let (old, new, mut replicas) = (
        pair.primary.client(),
        pair.replica.client(),
        Embedded::both()?,
    );
    generation(&old).await?;
    run(&new, "CREATE TABLE t (id INTEGER PRIMARY KEY, v)").await?;
    pair.replica.stop_in_order()?;
    run(&old, "INSERT INTO t (v) VALUES ('lost')").await?;
    check_equal(&mut replicas, &old, &[ROWS]).await?;
    pair.primary.kill()?;
    pair.replica.spawn()?;
    eventually(async || {
        let (code, said) = tidegate(&["promote", &new.url(), "--accept-loss=any"], LIMIT).await?;
        ensure!(code == 0, "{said}");
        Ok(())
    })
    .await?;
    run(&new, "INSERT INTO t (v) VALUES ('kept')").await?;
    check_equal(&mut replicas, &new, &[ROWS]).await
}

#[tokio::test]
async fn the_file_of_another_database_and_a_database_past_the_limit_are_refused() -> Result<()> {
    let (node, _dir) = lone(&[ON, "--sync-max-size=1MiB"]).await?;
    let (client, mut replicas) = (create(&node.client(), "shop").await?, Embedded::both()?);
    check_equal(&mut replicas, &client, &[ROWS]).await?;
    run(&client, "INSERT INTO t (v) VALUES (zeroblob(1100000))").await?;
    for replica in &mut replicas {
        let refusal = replica.sync(&client.url()).await.unwrap_err().to_string();
        ensure!(
            refusal.starts_with("413") && refusal.contains("sync.max_size"),
            "{refusal}"
        );
    }
    run(&client, "UPDATE t SET v = 1").await?;
    eventually(async || check_equal(&mut replicas.clone(), &client, &[ROWS]).await).await?;
    order(&node.client(), "drop", json!({"name": "shop"})).await?;
    create(&node.client(), "shop").await?;
    for replica in &mut replicas {
        let refusal = replica.sync(&client.url()).await.unwrap_err().to_string();
        ensure!(
            refusal.starts_with("409") && refusal.contains("delete"),
            "{refusal}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_mirror_that_differs_is_reported_and_replaced() -> Result<()> {
    let (node, _dir) = lone(&[ON, "--proof-renewal=1s"]).await?;
    let (client, mut replicas) = (create(&node.client(), "shop").await?, Embedded::both()?);
    run(&client, "INSERT INTO t (v) VALUES ('right')").await?;
    check_equal(&mut replicas, &client, &[ROWS]).await?;
    let dir = node
        .options()
        .data_dir
        .join("mirrors")
        .read_dir()?
        .next()
        .context("a mirror")??
        .path();
    let at = replicas[0]
        .file
        .windows(5)
        .position(|it| it == b"right")
        .context("the row")?;
    std::fs::OpenOptions::new()
        .write(true)
        .open(dir.join("mirror.db"))?
        .write_all_at(b"wrong", at as u64)?;
    eventually(async || {
        node.log()
            .contains("rows of t differ")
            .then_some(())
            .context("an alarm")
    })
    .await?;
    check_equal(&mut Embedded::both()?, &client, &[ROWS]).await
}

#[tokio::test]
async fn tables_of_mysql_clients_are_mirrored_with_their_generated_values() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let socket = dir.path().join("sock");
    let (node, _dir) = lone(&[ON, &format!("--mysql-socket={}", socket.display())]).await?;
    let (mut wire, mut replicas) = (
        Connection::open(&socket, ("app", ""), "").await?,
        Embedded::both()?,
    );
    for sql in [
        "CREATE TABLE Items (id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, name VARCHAR(40) COLLATE utf8mb4_0900_ai_ci UNIQUE, \
         price DECIMAL(30, 2) DEFAULT 1, at TIMESTAMP DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP, kind ENUM('a', 'b'), \
         loud VARCHAR(50) AS (CONCAT(name, '!')), CHECK (price > 0), FULLTEXT (name), KEY ((LOWER(name))))",
        "INSERT INTO Items (name, price) VALUES ('école', 123456789012345678901234.5)",
        "ALTER TABLE Items ALTER price SET DEFAULT 2",
        "INSERT INTO Items (name, kind) VALUES ('b', 'b')",
    ] {
        wire.check(sql).await?;
        check_equal(
            &mut replicas,
            &node.client(),
            &["SELECT id || name || quote(price) || at || loud FROM Items ORDER BY 1"],
        )
        .await?;
    }
    run(
        &node.client(),
        "CREATE TABLE t (id INTEGER PRIMARY KEY, e F32_BLOB(2), v AS (vector_extract(e)))",
    )
    .await?;
    run(
        &node.client(),
        "CREATE INDEX near ON t (libsql_vector_idx(e))",
    )
    .await?;
    for _ in 0..2 {
        run(
            &node.client(),
            "INSERT INTO t (e) VALUES (vector32('[1, 2]'))",
        )
        .await?;
        check_equal(&mut replicas, &node.client(), &[ROWS]).await?;
    }
    Ok(())
}
