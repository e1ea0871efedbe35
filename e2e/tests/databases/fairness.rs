//! One tenant leaves the node to the others.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tidegate_e2e::client::Client;

use super::{LIMIT, create, eventually, lone, number};

/// On a new connection, which stays open while its client is kept. So does the stream.
async fn ask(to: &Client, sql: &str) -> Result<(reqwest::Client, String)> {
    let http = tidegate_e2e::client::plain_http().timeout(LIMIT).build()?;
    let request = http.post(format!("{}/v2/pipeline", to.url()));
    let answer = request
        .body(pipeline(sql).to_string())
        .send()
        .await?
        .text()
        .await?;
    Ok((http, answer))
}

fn pipeline(sql: &str) -> Value {
    json!({"requests": [{"type": "execute", "stmt": {"sql": sql}}]})
}

#[tokio::test]
async fn a_database_gets_half_of_the_http_connections() -> Result<()> {
    let (node, _dir) = lone(&["--connections-max=16"]).await?;
    let (a, b) = (
        create(&node.client(), "a").await?,
        create(&node.client(), "b").await?,
    );
    let mut idle = Vec::new();
    for _ in 0..24 {
        idle.push(ask(&a, "SELECT 1").await?);
    }
    ensure!(idle[0].1.contains("rows") && idle[23].1.contains("half of http.connections_max"));
    ensure!(ask(&b, "SELECT 1").await?.1.contains("rows"));
    drop(idle);
    eventually(async || {
        ensure!(ask(&a, "SELECT 1").await?.1.contains("rows"));
        Ok(())
    })
    .await
}

#[tokio::test]
async fn transactions_end_where_the_memory_for_page_caches_does() -> Result<()> {
    let (node, _dir) = lone(&["--memory=256MiB", "--transactions-max=100"]).await?;
    let (a, b) = (
        create(&node.client(), "a").await?,
        create(&node.client(), "b").await?,
    );
    let mut last = String::new();
    for _ in 0..50 {
        last = a
            .post("/v2/pipeline", &pipeline("BEGIN TRANSACTION READONLY"))
            .await?
            .1
            .to_string();
    }
    ensure!(last.contains("page cache"), "{last}");
    b.stream().execute("BEGIN IMMEDIATE", &[]).await.rows()?;
    Ok(())
}

#[tokio::test]
async fn the_statements_of_many_databases_share_their_memory() -> Result<()> {
    let (node, _dir) = lone(&["--memory=256MiB"]).await?;
    let before = node.memory_kib().context("its memory")?;
    let list = vec!["'0123456789'"; 1000].join(",");
    for name in 0..8 {
        let client = create(&node.client(), &format!("d{name}")).await?;
        for id in 0..70 {
            number(
                &client,
                &format!("SELECT count(*) + {id} FROM t WHERE v IN ({list})"),
            )
            .await?;
        }
    }
    let grown = (node.memory_kib().context("its memory")? - before) >> 10;
    println!("the node grew by {grown} MiB");
    ensure!(grown < 100);
    Ok(())
}
