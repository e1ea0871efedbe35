//! Size limits, shared budgets, a full disk, and the change feed.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tidegate_e2e::client::{Client, Outcome};
use tidegate_e2e::lab::{self, Disk, Family, Lab};
use tidegate_e2e::node::{Node, NodeOptions};

use super::{
    LIMIT, create, dir_of, eventually, lone, number, order, pair, run, trio, wait_closed, wait_rows,
};

const CLOSING: &str = "--databases-idle=1s";

fn rows(count: u32, bytes: u32) -> String {
    format!("INSERT INTO t (v) SELECT zeroblob({bytes}) FROM generate_series(1, {count})")
}

async fn over_limit(client: &Client, statements: &[&str]) -> Result<()> {
    let statements: Vec<_> = statements.iter().map(|sql| (*sql, &[][..])).collect();
    let outcomes = client.pipeline(&statements).await;
    let is_refused = matches!(outcomes.last(), Some(Outcome::Failed(code, why)) if code == "SQLITE_FULL" && why.contains("size limit"));
    ensure!(is_refused, "{statements:?}: {outcomes:?}");
    Ok(())
}

struct Changes {
    response: reqwest::Response,
    text: String,
    position: String,
}

impl Changes {
    async fn open(client: &Client, query: &str) -> Result<Self> {
        let http = tidegate_e2e::client::plain_http().timeout(LIMIT).build()?;
        let response = http
            .get(format!("{}/v1/changes?{query}", client.url()))
            .send()
            .await?;
        ensure!(response.status() == 200, "{}", response.text().await?);
        Ok(Self {
            response,
            text: String::new(),
            position: String::new(),
        })
    }

    async fn next(&mut self) -> Result<Value> {
        loop {
            while let Some(end) = self.text.find('\n') {
                let line: String = self.text.drain(..=end).collect();
                if let Some(data) = line.strip_prefix("data:") {
                    return Ok(serde_json::from_str(data)?);
                }
            }
            self.text += &String::from_utf8_lossy(
                &self
                    .response
                    .chunk()
                    .await?
                    .context("the stream has ended")?,
            );
        }
    }

    /// Reads so many `put` events, and the position after them.
    async fn puts(&mut self, count: usize) -> Result<Vec<i64>> {
        let mut ids = Vec::new();
        loop {
            let event = self.next().await?;
            if let Some(position) = event["position"].as_str() {
                position.clone_into(&mut self.position);
                if ids.len() >= count {
                    return Ok(ids);
                }
            } else {
                ensure!(event["type"] == "put", "{event}");
                ids.extend(event["rowid"].as_i64());
            }
        }
    }
}

#[tokio::test]
async fn the_size_limit_counts_only_what_clients_can_delete() -> Result<()> {
    let pair = pair(&[]).await?;
    let admin = pair.primary.client();
    let (shop, copy) = (
        create(&admin, "shop").await?,
        pair.replica.client().in_database("shop"),
    );
    order(
        &admin,
        "set",
        json!({"name": "shop", "size_limit": 1 << 20}),
    )
    .await?;
    // A subscriber keeps the log, which outgrows the limit.
    Changes::open(&shop, "tables=t&rows=true").await?;
    run(&shop, &rows(10_000, 1)).await?;
    for _ in 0..5 {
        run(&shop, "UPDATE t SET v = random() % 100").await?;
    }
    ensure!(number(&shop, "PRAGMA page_count").await? > 256);
    run(&shop, &rows(7, 100_000)).await?;
    let large = rows(1, 3_000_000);
    over_limit(&shop, &[&rows(2, 100_000)]).await?;
    over_limit(&copy, &[&large]).await?;
    over_limit(&shop, &["UPDATE t SET v = zeroblob(100) WHERE id < 9000"]).await?;
    over_limit(&shop, &["CREATE INDEX i ON t (v)"]).await?;
    over_limit(
        &shop,
        &["BEGIN", "DELETE FROM t WHERE id < 3", &large, "COMMIT"],
    )
    .await?;
    run(&shop, "DELETE FROM t WHERE id > 10000").await?;
    run(&shop, &rows(7, 100_000)).await?;
    wait_rows(&copy, 10_007).await?;

    order(&admin, "set", json!({"name": "shop", "size_limit": null})).await?;
    run(&shop, &large).await?;
    run(&shop, "CREATE TABLE other (a)").await?;
    order(
        &admin,
        "set",
        json!({"name": "shop", "size_limit": 1 << 20}),
    )
    .await?;
    over_limit(&shop, &[&rows(1, 10_000)]).await?;
    for sql in [
        "DELETE FROM t WHERE id % 2 = 1",
        "DROP TABLE other",
        "UPDATE t SET v = NULL WHERE id = 10002",
        "DELETE FROM t",
        &rows(8, 100_000),
    ] {
        run(&shop, sql).await?;
    }
    wait_rows(&copy, 8).await
}

#[tokio::test]
async fn reading_a_closed_database_writes_nothing() -> Result<()> {
    use std::os::unix::fs::MetadataExt;
    let (node, _dir) = lone(&[CLOSING]).await?;
    let shop = create(&node.client(), "shop").await?;
    let file = dir_of(&node, "shop").await?.join("tidegate.db");
    let closed = async || {
        wait_closed(&node.client(), "shop").await?;
        ensure!(file.with_extension("db-wal").metadata()?.len() == 0);
        Ok(std::fs::read(&file)?)
    };
    let before = eventually(&closed).await?;
    let count = || number(&shop, "SELECT count(*) FROM generate_series(1, 200000)");
    tokio::try_join!(count(), count(), count(), count(), count())?;
    ensure!(eventually(&closed).await? == before);
    ensure!(file.metadata()?.blocks() * 512 < 2 * before.len() as u64);
    Ok(())
}

#[test]
fn a_closed_database_reads_and_deletes_on_a_full_disk() -> Result<()> {
    lab::run(async |dir| {
        let _loopback = Lab::new(dir, Family::V4)?;
        let disk = Disk::mount(&dir.join("disk"), 150)?;
        let mut options = NodeOptions::primary("n1", &dir.join("disk/data"))?;
        options.extra = vec![CLOSING.to_owned()];
        let mut node = Node::start(options)?;
        node.wait_ready(LIMIT).await?;
        order(&node.client(), "enable", json!({})).await?;
        let shop = create(&node.client(), "shop").await?;
        run(&shop, &rows(2_000, 1_000)).await?;
        for left in [2_000, 1_000] {
            wait_closed(&node.client(), "shop").await?;
            disk.fill()?;
            ensure!(number(&shop, "SELECT count(*) FROM t").await? == left);
            let grown = shop.execute(&rows(2_000, 1_000), &[]).await;
            ensure!(
                matches!(&grown, Outcome::Failed(code, _) if code == "SQLITE_FULL"),
                "{grown:?}"
            );
            run(&shop, &format!("DELETE FROM t WHERE id > {left} / 2")).await?;
        }
        run(&shop, "DROP TABLE t").await.map(drop)
    })
}

#[tokio::test]
async fn subscribers_outlast_closings_and_end_at_a_drop() -> Result<()> {
    let (cluster, _dir) = trio(&[CLOSING]).await?;
    let admin = cluster.nodes[cluster.primary().await?].client();
    let shop = create(&admin, "shop").await?;
    let mut streams = Vec::new();
    for node in &cluster.nodes {
        // By then it has the table.
        wait_closed(&admin, "shop").await?;
        wait_closed(&node.client(), "shop").await?;
        let mut changes = Changes::open(&node.client().in_database("shop"), "tables=t").await?;
        changes.puts(0).await?;
        streams.push(changes);
    }
    for id in 1..=2 {
        for node in &cluster.nodes {
            wait_closed(&node.client(), "shop").await?;
        }
        run(&shop, &rows(1, 1)).await?;
        for changes in &mut streams {
            ensure!(changes.puts(1).await? == [id]);
        }
    }
    order(&admin, "drop", json!({"name": "shop"})).await?;
    for changes in &mut streams {
        let end = changes.puts(1).await.err().context("an end")?.to_string();
        ensure!(end.contains("was dropped"), "{end}");
    }
    Ok(())
}

#[tokio::test]
async fn a_subscriber_that_stops_reading_keeps_nothing_open() -> Result<()> {
    let (node, _dir) = lone(&[CLOSING]).await?;
    let shop = create(&node.client(), "shop").await?;
    let mut changes = Changes::open(&shop, "tables=t&rows=true").await?;
    run(&shop, &rows(1_000, 20_000)).await?;
    wait_closed(&node.client(), "shop").await?;
    ensure!(changes.puts(1_000).await?.into_iter().eq(1..=1_000));
    Ok(())
}

#[tokio::test]
async fn every_node_retains_the_log_of_a_database_with_a_subscriber() -> Result<()> {
    let pair = pair(&[CLOSING]).await?;
    let admin = pair.primary.client();
    let shop = create(&admin, "shop").await?;
    let copy = pair.replica.client().in_database("shop");
    wait_rows(&copy, 0).await?;
    let mut changes = Changes::open(&copy, "tables=t").await?;
    changes.puts(0).await?;
    let query = format!("tables=t&since={}", changes.position);
    drop(changes);
    let used = dir_of(&pair.primary, "shop").await?.join("changes.used");
    eventually(async || Ok(used.metadata()?)).await?;
    wait_closed(&admin, "shop").await?;
    run(&shop, &rows(25_000, 1)).await?;
    wait_closed(&admin, "shop").await?;
    for node in [&pair.primary, &pair.replica] {
        let first = Changes::open(&node.client().in_database("shop"), &query)
            .await?
            .next()
            .await?;
        ensure!(first["type"] == "put", "{first}");
        ensure!(!node.options().data_dir.join("changes.used").exists());
    }
    Ok(())
}

#[tokio::test]
async fn a_database_gets_half_of_the_subscribers() -> Result<()> {
    let (node, _dir) = lone(&["--changes-subscribers-max=2"]).await?;
    let admin = node.client();
    let (a, b) = (create(&admin, "a").await?, create(&admin, "b").await?);
    let refusal = async |client| {
        Changes::open(client, "tables=t")
            .await
            .err()
            .map(|it| it.to_string())
            .unwrap_or_default()
    };
    let first = Changes::open(&a, "tables=t").await?;
    ensure!(refusal(&a).await.contains("half of"));
    let _second = Changes::open(&b, "tables=t").await?;
    ensure!(refusal(&admin).await.contains("this node has 2"));
    drop(first);
    eventually(async || Changes::open(&a, "tables=t").await.map(drop)).await
}

#[tokio::test]
async fn a_database_gets_half_of_the_memory_for_bodies() -> Result<()> {
    use tokio::io::AsyncWriteExt;
    let (node, _dir) = lone(&["--request-memory=4MiB", "--request-bytes-max=2MiB"]).await?;
    let admin = node.client();
    let (a, b) = (create(&admin, "a").await?, create(&admin, "b").await?);
    let large = [tidegate_e2e::client::text(&"x".repeat(1 << 20))];
    let ask = async |client: &Client| client.execute("SELECT length(?)", &large).await;
    let address = admin.url().replace("http://", "");
    let head = format!(
        "POST /db/a/v2/pipeline HTTP/1.1\r\nHost: {address}\r\nContent-Length: 2000000\r\n\r\n"
    );
    let unfinished = eventually(async || {
        let mut socket = tokio::net::TcpStream::connect(&address).await?;
        socket
            .write_all((head.clone() + &" ".repeat(1_900_000)).as_bytes())
            .await?;
        let outcome = ask(&a).await;
        ensure!(
            format!("{outcome:?}").contains("http.request_memory"),
            "{outcome:?}"
        );
        Ok(socket)
    })
    .await?;
    ask(&b).await.rows()?;
    drop(unfinished);
    eventually(async || ask(&a).await.rows().map(drop)).await
}

#[tokio::test]
async fn an_idle_subscriber_misses_nothing_in_a_failover() -> Result<()> {
    let (mut cluster, _dir) = trio(&[CLOSING]).await?;
    let primary = cluster.primary().await?;
    let other = cluster.nodes[(primary + 1) % 3].client();
    let shop = create(&other, "shop").await?;
    let mut changes = Changes::open(&shop, "tables=t").await?;
    changes.puts(0).await?;
    wait_closed(&other, "shop").await?;
    cluster.nodes[primary].kill()?;
    eventually(async || run(&shop, "INSERT OR IGNORE INTO t VALUES (7, 7)").await).await?;
    loop {
        match changes.puts(1).await {
            Ok(ids) => {
                ensure!(ids == [7]);
                return Ok(());
            }
            Err(end) => ensure!(end.to_string().contains(r#""retryable":true"#), "{end}"),
        }
        let position = changes.position;
        let query = format!("tables=t&since={position}");
        changes = Changes {
            position,
            ..eventually(async || Changes::open(&shop, &query).await).await?
        };
    }
}
