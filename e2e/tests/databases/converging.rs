//! What the consistency checks of `default` and of named databases have in common.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::watch::{closed_pair, converges, tamper};
use crate::{dir_of, eventually, run, wait_closed};

#[tokio::test]
async fn a_check_of_either_kind_is_followed_by_its_id() -> Result<()> {
    let pair = closed_pair(&[]).await?;
    for client in [pair.primary.client(), pair.replica.client()] {
        for prefix in ["", "/db/shop"] {
            let path = format!("{prefix}/admin/v1/converge");
            let (status, started) = client.post(&path, &json!({})).await?;
            ensure!(
                status == 202 && (!prefix.is_empty() || started["nodes"][0]["started"] == true),
                "{started}"
            );
            let id = started["id"].as_u64().context("an id")?;
            let verdict = eventually(async || {
                let found: Value =
                    serde_json::from_str(&client.get(&format!("{path}?id={id}")).await?.1)?;
                ensure!(found["ended"] == true, "{found}");
                Ok(found["nodes"][0].clone())
            })
            .await?;
            ensure!(
                verdict["node"] == "n2" && verdict["verdict"] == "equal",
                "{verdict}"
            );
            ensure!(client.get(&format!("{path}?id={}", id + 1)).await?.0 == 404);
        }
    }
    Ok(())
}

#[tokio::test]
async fn the_verdict_on_one_table_of_a_named_database_comes_from_a_new_pass() -> Result<()> {
    let pair = closed_pair(&[]).await?;
    let shop = pair.primary.client().in_database("shop");
    run(&shop, "CREATE TABLE Other (v)").await?;
    let [t, other, none] =
        ["--table=t", "--table=other", "--table=none"].map(|it| ["--database=shop", it]);
    converges(&pair.primary, &t, 0, &["shop"]).await?;
    converges(&pair.primary, &none, 3, &["has no table"]).await?;
    let dir = dir_of(&pair.replica, "shop").await?;
    wait_closed(&pair.primary.client(), "shop").await?;
    tamper(&dir, "UPDATE t SET v = 2").await?;
    for node in [&pair.primary, &pair.replica] {
        converges(node, &t, 1, &["t row 4711"]).await?;
        converges(node, &other, 0, &["these differ: t"]).await?;
    }
    tamper(&dir, "INSERT INTO other VALUES (1)").await?;
    converges(&pair.primary, &other, 1, &[]).await
}
