//! Readiness, lag, consistency checks, metrics, compaction and the dashboard's calls.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tidegate_e2e::client::Client;
use tidegate_e2e::node::{Node, converge, tidegate};
use tidegate_e2e::pair::Pair;
use tidegate_e2e::waiting::in_time;
use tidegate_engine::disk::DATABASE_FILE;

use super::{
    LIMIT, create, dir_of, eventually, lone, number, order, pair, run, trio, wait_closed, wait_rows,
};

const IDLE: &str = "--databases-idle=1s";

/// `shop` and `blog` with one row each, closed on both nodes.
pub(crate) async fn closed_pair(extra: &[&str]) -> Result<Pair> {
    let pair = pair(&[&[IDLE], extra].concat()).await?;
    for name in ["shop", "blog"] {
        let client = create(&pair.primary.client(), name).await?;
        run(&client, "INSERT INTO t VALUES (4711, 1)").await?;
    }
    for node in [&pair.primary, &pair.replica] {
        wait_closed(&node.client(), "shop").await?;
        wait_closed(&node.client(), "blog").await?;
    }
    Ok(pair)
}

/// Waits until the node has let go of the file.
pub(crate) async fn tamper(dir: &Path, sql: &str) -> Result<()> {
    let _lock = eventually(async || {
        let lock = std::fs::File::open(dir.join("LOCK"))?;
        lock.try_lock()?;
        Ok(lock)
    })
    .await?;
    Ok(rusqlite::Connection::open(dir.join(DATABASE_FILE))?.execute_batch(sql)?)
}

pub(crate) async fn converges(
    node: &Node,
    flags: &[&str],
    exit: i32,
    words: &[&str],
) -> Result<()> {
    let (code, said) = converge(node, &[&["--timeout=100"], flags].concat()).await?;
    ensure!(
        code == exit && words.iter().all(|word| said.contains(word)),
        "converge {flags:?}: {code}\n{said}\n{}",
        node.log_tail()
    );
    Ok(())
}

pub(crate) async fn shows(client: &Client, path: &str, status: u16, part: &str) -> Result<()> {
    eventually(async || {
        let (code, text) = client.health(path).await?;
        ensure!(
            code == status && text.contains(part),
            "{path}: {code} {text}"
        );
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_row_changed_in_a_closed_database_is_named_and_repaired() -> Result<()> {
    let mut pair = closed_pair(&[]).await?;
    let (primary, replica) = (pair.primary.client(), pair.replica.client());
    converges(&pair.primary, &[], 0, &["found equal: 2"]).await?;
    tamper(&dir_of(&pair.replica, "shop").await?, "UPDATE t SET v = 2").await?;
    converges(&pair.primary, &["--database=blog"], 0, &["blog"]).await?;
    converges(&pair.primary, &[], 1, &["shop", "t row 4711"]).await?;
    converges(&pair.primary, &["--database=default"], 0, &[]).await?;
    converges(
        &pair.replica,
        &["--database=shop", "--repair", "--dry-run"],
        1,
        &["copies shop"],
    )
    .await?;
    for path in ["/readyz", "/replica", "/readyz/databases"] {
        shows(&replica, path, 200, "").await?;
    }
    shows(&replica, "/readyz?verbose", 200, "[-]database_copies").await?;
    for (name, state) in [("blog", "ready"), ("shop", "diverged")] {
        let status: Value =
            serde_json::from_str(&replica.get(&format!("/db/{name}/status")).await?.1)?;
        assert!(
            status["state"] == state && status["ready"] == (name == "blog"),
            "{status}"
        );
        assert_eq!(
            number(&replica.in_database(name), "SELECT v FROM t").await?,
            1
        );
    }
    for client in [&primary, &replica] {
        shows(client, "/convergence", 409, r#""faulty":"shop""#).await?;
        shows(client, "/lag", 200, r#""ready":true"#).await?;
        shows(
            client,
            "/metrics",
            200,
            "tidegate_diverged{replica=\"n2\"} 1",
        )
        .await?;
        assert_eq!(client.get("/db/shop/convergence").await?.0, 409);
        assert_eq!(client.get("/db/blog/convergence").await?.0, 200);
    }
    let (_, said) = tidegate(&["status", &replica.url()], LIMIT).await?;
    assert!(
        said.contains("2 live") && said.contains("database shop"),
        "{said}"
    );
    converges(&pair.primary, &["--repair"], 0, &["found equal: 2"]).await?;
    pair.replica.wait_ready(LIMIT).await?;
    assert_eq!(
        number(&replica.in_database("shop"), "SELECT v FROM t").await?,
        1
    );
    shows(&primary, "/convergence", 200, "equal").await
}

#[tokio::test]
async fn a_restarted_replica_is_not_ready_before_all_are_verified() -> Result<()> {
    let mut pair = closed_pair(&[]).await?;
    let (dir, replica) = (dir_of(&pair.replica, "blog").await?, pair.replica.client());
    pair.replica.stop_in_order()?;
    // As by a bad disk: the file's time does not tell.
    let file = std::fs::File::open(dir.join(DATABASE_FILE))?;
    let modified = file.metadata()?.modified()?;
    tamper(&dir, "UPDATE t SET v = 2").await?;
    file.set_modified(modified)?;
    pair.replica.spawn()?;
    let watch = async {
        while !replica.is_ready().await {
            tokio::task::yield_now().await;
        }
    };
    in_time("the verdict", watch).await?;
    let (code, text) = replica.health("/convergence").await?;
    assert!(code == 409 && text.contains("blog"), "{code} {text}");
    assert_eq!(
        number(&replica.in_database("blog"), "SELECT v FROM t").await?,
        1
    );
    converges(&pair.replica, &["--database=blog", "--repair"], 0, &[]).await?;
    shows(&replica, "/readyz?verbose", 200, "2 of 2 verified").await
}

#[tokio::test]
async fn the_catalog_and_an_unreadable_file_are_repaired() -> Result<()> {
    let mut pair = closed_pair(&[]).await?;
    let (dir, replica) = (dir_of(&pair.replica, "shop").await?, pair.replica.client());
    let catalog = dir.with_file_name("0".repeat(32));
    pair.replica.stop_in_order()?;
    std::fs::write(dir.join(DATABASE_FILE), [7; 8192])?;
    tamper(&catalog, "DELETE FROM databases WHERE entry LIKE '%blog%'").await?;
    pair.replica.spawn()?;
    shows(&replica, "/readyz", 503, "the catalog is diverged").await?;
    converges(
        &pair.primary,
        &["--repair"],
        0,
        &["(catalog)", "found equal: 2"],
    )
    .await?;
    pair.replica.wait_ready(LIMIT).await?;
    wait_rows(&replica.in_database("shop"), 1).await?;

    pair.replica.stop_in_order()?;
    std::fs::write(catalog.join(DATABASE_FILE), [7; 8192])?;
    pair.replica.spawn()?;
    pair.replica.wait_ready(LIMIT).await?;
    converges(&pair.primary, &[], 0, &["found equal: 2"]).await
}

#[tokio::test]
async fn a_database_that_the_primary_has_lost_is_an_alarm_and_not_equal() -> Result<()> {
    let pair = closed_pair(&[]).await?;
    let dir = dir_of(&pair.primary, "shop").await?;
    tamper(&dir, "").await?;
    std::fs::remove_dir_all(dir)?;
    converges(
        &pair.primary,
        &["--repair"],
        2,
        &["shop", "the primary's copy"],
    )
    .await?;
    for node in [&pair.primary, &pair.replica] {
        shows(&node.client(), "/readyz?verbose", 200, "[-]database_copies").await?;
        shows(&node.client(), "/convergence", 424, "shop").await?;
    }
    Ok(())
}

#[tokio::test]
async fn an_absent_replica_lags_and_is_not_proven() -> Result<()> {
    let (mut cluster, _dir) = trio(&[]).await?;
    let leader = cluster.primary().await?;
    let primary = cluster.nodes[leader].client();
    let shop = create(&primary, "shop").await?;
    converges(&cluster.nodes[leader], &[], 0, &[]).await?;
    shows(&primary, "/lag?max=0changes", 200, r#""slowest":null"#).await?;
    cluster.nodes[(leader + 1) % 3].stop_in_order()?;
    eventually(async || run(&shop, "REPLACE INTO t VALUES (1, 1)").await).await?;
    shows(&primary, "/lag?max=0changes", 503, r#""slowest":"shop""#).await?;
    assert_eq!(primary.get("/db/shop/lag?max=0changes").await?.0, 503);
    let (code, said) = tidegate(&["converge", &primary.url()], LIMIT).await?;
    assert!(code == 2 && said.contains("does not answer"), "{said}");
    Ok(())
}

#[tokio::test]
async fn names_and_rows_are_shown_only_within_a_scope() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("tokens").display().to_string();
    let token = async |name, scope| {
        let (_, said) = tidegate(
            &[
                "token",
                "create",
                name,
                "--role=read",
                "--database",
                scope,
                "--file",
                &file,
            ],
            LIMIT,
        )
        .await?;
        let line = said
            .lines()
            .find(|line| !line.is_empty() && !line.contains(' '));
        line.map(str::to_owned).context(said.clone())
    };
    let (shop, blog) = (
        token("s", "shop,default").await?,
        token("b", "blog,default").await?,
    );
    let pair = closed_pair(&["--auth-mode=prefer", "--tokens-file", &file]).await?;
    tamper(&dir_of(&pair.replica, "shop").await?, "UPDATE t SET v = 2").await?;
    converges(&pair.primary, &[], 1, &["shop"]).await?;
    for client in [pair.primary.client(), pair.replica.client()] {
        let (shop, blog) = (client.with_token(&shop), client.with_token(&blog));
        shows(&client, "/convergence", 409, "diverged").await?;
        for path in ["/status", "/lag", "/convergence"] {
            assert!(shop.get(path).await?.1.contains("row 4711"), "{path}");
            for (_, text) in [
                client.health(path).await?,
                blog.get(path).await?,
                blog.get(&format!("/db/blog{path}")).await?,
            ] {
                assert!(
                    !text.contains("shop") && !text.contains("row 4711"),
                    "{text}"
                );
            }
        }
        shows(&client, "/metrics?database=shop", 403, "token").await?;
        assert_eq!(shop.get("/db/shop/metrics").await?.0, 200);
        let read = json!({"requests": [{"type": "execute", "stmt": {"sql": "SELECT id FROM t"}}, {"type": "close"}]});
        let (_, rows) = blog.post("/db/blog/ui/api/nodes/n1/read", &read).await?;
        assert!(rows.to_string().contains("\"4711\""), "{rows}");
        assert_eq!(
            blog.post("/db/shop/ui/api/nodes/n1/read", &read).await?.0,
            403
        );
        assert_eq!(
            blog.post("/ui/api/nodes/n1/shop%2Fread", &read).await?.0,
            404
        );
    }
    Ok(())
}

#[tokio::test]
async fn counters_outlast_closing_and_a_closed_database_is_compacted() -> Result<()> {
    let (node, _dir) = lone(&[IDLE]).await?;
    let client = node.client();
    let commits = async || {
        let (_, text) = client.health("/metrics").await?;
        let count = text
            .lines()
            .find_map(|line| line.strip_prefix("tidegate_commit_seconds_count "));
        anyhow::Ok(count.context("a count")?.parse::<u64>()?)
    };
    let shop = create(&client, "shop").await?;
    let before = commits().await?;
    for _ in 0..20 {
        run(&shop, "INSERT INTO t (v) VALUES (zeroblob(9000))").await?;
    }
    let open = commits().await?;
    wait_closed(&client, "shop").await?;
    assert!(open >= before + 20 && commits().await? >= open);
    shows(
        &client,
        "/metrics",
        200,
        "tidegate_databases{state=\"open\"} 0",
    )
    .await?;
    shows(
        &client,
        "/metrics?database=shop",
        200,
        "tidegate_applied_seq",
    )
    .await?;
    shows(&client, "/metrics?database=none", 404, "does not exist").await?;
    let (code, said) = tidegate(&["compact", &client.url(), "--database=shop"], LIMIT).await?;
    assert_eq!(code, 0, "{said}");
    let status: Value = serde_json::from_str(&client.get("/db/shop/status").await?.1)?;
    assert_eq!(status["database"]["compaction"]["step"], "done");
    wait_rows(&shop, 20).await?;
    order(&client, "drop", json!({"name": "shop"})).await?;
    assert!(commits().await? >= open);
    std::fs::create_dir_all(node.options().data_dir.join("databases/quarantine/old"))?;
    shows(&client, "/readyz?verbose", 200, "1 with files in").await
}
