//! Names and databases change their shard.

use anyhow::Result;
use serde_json::json;

use super::{Shards, shard_order, wait_on};
use crate::{eventually, listed, number, order, run, wait_rows};

const INSERT: &str = "INSERT INTO t (v) VALUES (randomblob(100))";

#[tokio::test]
async fn a_database_moves_back_and_forth_with_its_id_and_its_idempotency_keys() -> Result<()> {
    let shards = Shards::start(&[]).await?;
    let (first, shop) = (shards.primary(0).await?, shards.create("shop", 0).await?);
    let id = listed(&first, "shop").await?["id"].clone();
    run(&shop.with_key("once"), INSERT).await?;
    for (rows, shard) in (2..).zip([1, 0, 1, 0]) {
        let shop = shards.relocate("shop", shard).await?;
        run(&shop.with_key("once"), INSERT).await?;
        run(&shop, INSERT).await?;
        for node in &shards.all[shard].nodes {
            wait_rows(&node.client().in_database("shop"), rows).await?;
        }
        assert_eq!(listed(&first, "shop").await?["id"], id);
        let dir = crate::dir_of(&shards.all[shard].nodes[0], "shop").await?;
        assert!(
            !dir.join("tidegate.db.reserve").exists(),
            "it has a disk reserve of its own"
        );
    }
    for node in shards.all.iter().flat_map(|it| &it.nodes) {
        assert!(
            !node.log().contains("ERROR") && !node.log().contains("\"error\","),
            "{}",
            node.log()
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_name_is_one_database_on_all_shards_and_outlasts_its_shard() -> Result<()> {
    let shards = Shards::start(&[]).await?;
    let (first, second) = (shards.primary(0).await?, shards.primary(1).await?);
    for name in ["a", "b", "c", "d"] {
        let create = |client, shard| order(client, "create", json!({"name": name, "shard": shard}));
        let (one, other) = tokio::join!(create(&first, "s2"), create(&second, "s1"));
        assert!(one.is_err() || other.is_err(), "{name} was created twice");
    }
    run(&shards.create("shop", 1).await?, INSERT).await?;
    let twice = shards.create("shop", 0).await.err().unwrap().to_string();
    assert!(twice.contains("TIDEGATE_DATABASE_EXISTS"), "{twice}");
    order(
        &first,
        "fork",
        json!({"from": "shop", "name": "copy", "shard": "s2"}),
    )
    .await?;
    wait_on(&first, "copy", "s2").await?;
    order(
        &first,
        "set",
        json!({"name": "copy", "size_limit": 1 << 20}),
    )
    .await?;
    order(&first, "drop", json!({"name": "copy"})).await?;

    let remove = || {
        shard_order(
            &second,
            "remove",
            json!({"name": "s2", "accept_loss": true}),
        )
    };
    assert!(
        remove()
            .await
            .unwrap_err()
            .to_string()
            .contains("shard drain")
    );
    shard_order(&first, "drain", json!({"name": "s2"})).await?;
    assert!(shards.create("late", 1).await.is_err());
    // One that comes back during the drain leaves too.
    order(&first, "restore", json!({"name": "copy"})).await?;
    wait_on(&first, "copy", "s1").await?;
    order(&first, "drop", json!({"name": "copy"})).await?;
    eventually(remove).await?;
    assert_eq!(
        number(&first.in_database("shop"), "SELECT count(*) FROM t").await?,
        1
    );
    assert!(run(&second.in_database("shop"), INSERT).await.is_err());
    order(&first, "create", json!({"name": "copy"})).await?;
    assert_eq!(listed(&first, "copy").await?["size_limit"], 1 << 20);
    Ok(())
}
