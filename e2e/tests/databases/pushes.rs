//! Pushes of Turso's embedded replicas (G63). `e2e/clients/embedded` has the published clients.

use anyhow::{Result, ensure};
use tidegate_e2e::client::Client;
use tidegate_e2e::proxy::Conditions;
use tidegate_e2e::pushing::{TABLE, push, read_marker, send};

use crate::freshness::Distant;
use crate::{eventually, number, run, trio};

async fn check_applied_once(client: &Client, changes: i64) -> Result<()> {
    for count in ["count(*)", "count(DISTINCT n)"] {
        let found = number(client, &format!("SELECT {count} FROM pushed")).await?;
        ensure!(found == changes, "{count} is {found}, not {changes}");
    }
    Ok(())
}

#[tokio::test]
async fn a_lagging_replica_never_tells_a_push_an_old_marker() -> Result<()> {
    let pair = Distant::start(&[]).await?;
    let (primary, replica) = (pair.primary.client(), pair.replica.client());
    run(&primary, TABLE).await?;
    // The replica lacks the table of markers at first, and then only the newest marker.
    for last in [2, 4] {
        pair.link.set(Conditions::loud());
        eventually(async || {
            ensure!(run(&replica, "BEGIN IMMEDIATE").await.is_err());
            Ok(())
        })
        .await?;
        push(&primary, last).await?;
        let told = read_marker(&replica).await;
        ensure!(told.is_err(), "{told:?}");
        pair.link.heal();
        eventually(async || push(&replica, last + 1).await).await?;
        check_applied_once(&primary, last + 1).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_push_that_arrives_after_its_repetition_changes_nothing() -> Result<()> {
    let (cluster, _dir) = trio(&[]).await?;
    let primary = cluster.nodes[cluster.primary().await?].client();
    run(&primary, TABLE).await?;
    let mut marker = 0;
    for client in cluster.nodes.iter().map(|node| node.client()) {
        for last in [marker + 2, marker + 3] {
            push(&client, last).await?;
            let late = send(&client, marker, marker + 2).await;
            ensure!(late.is_err_and(|it| it.to_string().contains("push again")));
            check_applied_once(&primary, last).await?;
        }
        marker = read_marker(&client).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_push_beside_a_locked_table_is_sent_again_whole() -> Result<()> {
    let pair = Distant::start(&[]).await?;
    let (primary, replica) = (pair.primary.client(), pair.replica.client());
    run(&replica, TABLE).await?;
    push(&replica, 1).await?;
    let mut importer = pair.mysql(&pair.token).await?;
    // A serial session's lock would hold up the push's BEGIN instead.
    importer
        .check("SET tidegate_transactions = concurrent")
        .await?;
    for (client, last) in [(&primary, 3), (&replica, 5)] {
        importer.check("LOCK TABLES pushed WRITE").await?;
        ensure!(push(client, last).await.is_err());
        importer.check("UNLOCK TABLES").await?;
        push(client, last).await?;
        check_applied_once(&primary, last).await?;
    }
    Ok(())
}
