//! Pushes of Turso's embedded replicas (G63). `e2e/clients/embedded` has the published clients.

use anyhow::{Result, ensure};
use tidegate_e2e::client::{Client, text};
use tidegate_e2e::embedded::Embedded;
use tidegate_e2e::proxy::Conditions;
use tidegate_e2e::pushing::{Change, TABLE, push, read_marker, send, send_changes};

use crate::freshness::Distant;
use crate::{eventually, lone, number, pair, run, trio};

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

const LIBRARY: [&str; 4] = [
    "CREATE TABLE author (id TEXT PRIMARY KEY, v TEXT)",
    "CREATE TABLE book (id TEXT PRIMARY KEY, v TEXT REFERENCES author ON DELETE CASCADE)",
    "INSERT INTO author VALUES ('a', 'Ann'), ('b', 'Bob')",
    "INSERT INTO book VALUES ('1', 'a'), ('2', 'b')",
];
const BOOKS: &str =
    "SELECT CAST(group_concat(id, '') AS INTEGER) FROM (SELECT id FROM book ORDER BY id)";

fn insert(table: &str, id: &str, value: &str) -> Change {
    let sql = format!(
        r#"INSERT INTO "{table}"("id", "v") VALUES (?,?) ON CONFLICT("id") DO UPDATE SET "id" = excluded."id","v" = excluded."v""#
    );
    (sql, vec![text(id), text(value)])
}

fn delete_author(id: &str) -> Change {
    (
        r#"DELETE FROM "author" WHERE "id" IS ?"#.into(),
        vec![text(id)],
    )
}

async fn library(client: Client) -> Result<Client> {
    for sql in LIBRARY {
        run(&client, sql).await?;
    }
    Ok(client)
}

#[tokio::test]
async fn a_push_has_its_net_effect() -> Result<()> {
    let pair = pair(&[]).await?;
    let client = library(pair.replica.client()).await?;
    let changes = [
        insert("book", "3", "c"),
        insert("book", "4", "nobody"),
        delete_author("a"),
        delete_author("b"),
        insert("author", "a", "Anna"),
        insert("author", "c", "Cy"),
    ];
    let pushed = send_changes(&client, &changes, 6).await;
    ensure!(pushed.is_err_and(|it| it.to_string().contains("FOREIGN KEY")));
    assert_eq!(number(&pair.primary.client(), BOOKS).await?, 13);
    assert_eq!(read_marker(&client).await?, 6);
    Ok(())
}

#[tokio::test]
async fn a_push_for_another_schema_changes_nothing_and_stays_with_its_client() -> Result<()> {
    let (node, _dir) = lone(&[]).await?;
    let client = library(node.client()).await?;
    run(&client, "ALTER TABLE author RENAME id TO k").await?;
    for change in [
        insert("author", "c", "Cy"),
        delete_author("a"),
        ("DROP table author".into(), Vec::new()),
    ] {
        let pushed = send_changes(&client, &[insert("book", "3", "a"), change], 2).await;
        assert_eq!(
            (number(&client, BOOKS).await?, read_marker(&client).await?),
            (12, 0)
        );
        ensure!(pushed.is_err_and(|it| it.to_string().contains("push again")));
    }
    Ok(())
}

#[tokio::test]
async fn the_next_primary_tells_a_renamed_column_from_one_in_the_place_of_a_dropped_one()
-> Result<()> {
    let (mut cluster, _dir) = trio(&["--sync-enabled=true"]).await?;
    let first = cluster.primary().await?;
    let client = library(cluster.nodes[(first + 1) % 3].client()).await?;
    let [_, mut replica] = Embedded::both()?;
    replica.sync(&client.url()).await?;
    run(&client, "ALTER TABLE author RENAME v TO bio").await?;
    cluster.nodes[first].stop()?;
    eventually(async || replica.clone().sync(&client.url()).await).await?;
    run(&client, "ALTER TABLE author DROP bio").await?;
    run(&client, "ALTER TABLE author ADD role").await?;
    let pulled = replica.sync(&client.url()).await;
    ensure!(pulled.is_err_and(|it| it.to_string().contains("author.role has taken the place")));
    Ok(())
}
