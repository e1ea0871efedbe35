//! Data directories and nodes of the released versions.
//!
//! What lies under `engine/tests/released` was made by the first, and how is said there.
//! `tidegate_e2e::released` finds the daemon of the previous release, and the files that `stored` opens.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::client::as_integer;
use tidegate_e2e::dump::compare;
use tidegate_e2e::listed::status;
use tidegate_e2e::node::{converge, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::released::Release;
use tidegate_e2e::{Node, NodeOptions};

#[path = "released/feed_keys.rs"]
mod feed_keys;
#[path = "released/functions.rs"]
mod functions;
#[path = "released/keys.rs"]
mod keys;
#[path = "released/shards.rs"]
mod shards;
#[path = "released/stored.rs"]
mod stored;
#[path = "released/texts.rs"]
mod texts;
#[path = "released/too_old.rs"]
mod too_old;

/// Schema statements of many kinds. Both versions must print what they made of them alike.
const SCHEMA: &str = include_str!("released/schema.sql");

async fn run(node: &Node, statements: &[&str]) -> Result<()> {
    for statement in statements {
        let outcome = node.client().execute(statement, &[]).await;
        outcome.rows().with_context(|| (*statement).to_owned())?;
    }
    Ok(())
}

#[tokio::test]
async fn directories_of_the_released_version_serve_and_feed_a_replica() -> Result<()> {
    for (name, rows) in [("used", 3), ("rebuilt", 2)] {
        let dir = tidegate_e2e::scratch()?;
        let data = dir.path().join("n1");
        std::fs::create_dir(&data)?;
        let from = Path::new(env!("CARGO_MANIFEST_DIR")).join("../engine/tests/released");
        for file in ["tidegate.db", "tidegate.db-wal"] {
            std::fs::copy(from.join(name).join(file), data.join(file))?;
        }
        let first = NodeOptions::primary("n1", &data)?;
        let second = NodeOptions::replica_of(&first, "n2", &dir.path().join("n2"))?;
        let mut primary = Node::start(first)?;
        primary.wait_ready(READY_LIMIT).await?;
        let count = "SELECT count(*) FROM \"Post\"";
        let found = primary.client().execute(count, &[]).await.rows()?;
        ensure!(as_integer(&found[0][0]) == Some(rows), "{name}: {found:?}");
        let mut replica = Node::start(second)?;
        replica.wait_ready(READY_LIMIT).await?;
        run(
            &primary,
            &["INSERT INTO \"Post\"(\"Title\") VALUES ('new')"],
        )
        .await?;
        let (code, said) = converge(&primary, &[]).await?;
        ensure!(code == 0, "{name}: {said}");
        replica.stop_in_order()?;
        primary.stop_in_order()?;
        let compared = compare(&primary.database(), &replica.database())?;
        ensure!(
            compared.is_equal() && compared.integrity.is_empty(),
            "{compared:#?}"
        );
    }
    Ok(())
}

/// An imported file with capitals, in a pair of the previous version.
async fn pair_of(previous: &Path, dir: &Path) -> Result<[Node; 2]> {
    let file = dir.join("mine.db");
    rusqlite::Connection::open(&file)?.execute_batch(
        "CREATE TABLE \"Post\" (id INTEGER PRIMARY KEY AUTOINCREMENT, \"Title\" TEXT UNIQUE);
         CREATE INDEX \"Post_Idx\" ON \"Post\" (\"Title\"); INSERT INTO \"Post\" VALUES (5, 'a');
         CREATE VIEW \"Titles\" AS SELECT \"Title\" FROM \"Post\"",
    )?;
    let mut first = NodeOptions::primary("n1", &dir.join("n1"))?;
    let import = Command::new(previous)
        .arg("import")
        .arg(&file)
        .arg("--data-dir")
        .arg(&first.data_dir)
        .output()?;
    ensure!(import.status.success(), "{import:?}");
    let mut second = NodeOptions::replica_of(&first, "n2", &dir.join("n2"))?;
    first.program = Some(previous.to_owned());
    second.program = Some(previous.to_owned());
    let mut primary = Node::start(first)?;
    primary.wait_ready(READY_LIMIT).await?;
    let mut replica = Node::start(second)?;
    replica.wait_ready(READY_LIMIT).await?;
    Ok([primary, replica])
}

async fn update(node: &mut Node) -> Result<()> {
    node.stop_in_order()?;
    node.options_mut().program = None;
    node.spawn()?;
    node.wait_well(READY_LIMIT).await
}

/// `status` of an upgraded replica, at both of its listeners, while the primary runs a release.
async fn shows_both_versions(replica: &mut Node) -> Result<()> {
    let (old, new) = (Release::VERSION, env!("CARGO_PKG_VERSION"));
    let expected = format!("versions: n1 {old}, n2 {new}");
    for url in [replica.client().url(), replica.client().health_url()] {
        let shows = async || {
            let ran = tidegate(&["status", &url], READY_LIMIT).await;
            ran.is_ok_and(|(_, said)| said.contains(&expected))
        };
        replica.wait_for_rows(&expected, READY_LIMIT, shows).await?;
    }
    Ok(())
}

/// What one version does with a schema statement, the other must find equal.
async fn is_equal_after_many_schema_statements(primary: &Node) -> Result<()> {
    let statements = SCHEMA
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with("--"));
    for part in statements.collect::<Vec<_>>().chunks(10) {
        run(primary, part).await?;
        let (code, said) = converge(primary, &[]).await?;
        ensure!(code == 0, "one of {part:#?}: {said}");
    }
    Ok(())
}

/// While the versions are mixed and after: equal, with writes and schema changes in between.
async fn is_equal(primary: &Node, round: u32) -> Result<()> {
    let table = format!("CREATE TABLE \"Mixed{round}\" (a INTEGER DEFAULT (1 + 2), \"B\" TEXT)");
    let column = format!("ALTER TABLE \"Mixed{round}\" ADD COLUMN \"C\" TEXT DEFAULT 'x'");
    let index =
        format!("CREATE INDEX \"Mixed{round}_b\" ON \"Mixed{round}\" (\"B\" COLLATE NOCASE DESC)");
    let row = "INSERT INTO \"Post\"(\"Title\") VALUES (random())";
    run(primary, &[&table, &column, &index, row]).await?;
    let (code, said) = converge(primary, &[]).await?;
    ensure!(code == 0, "round {round}: {said}");
    Ok(())
}

/// Waits until a node knows that this is the lowest protocol among the members.
async fn knows_lowest(node: &mut Node, lowest: u32) -> Result<()> {
    let (client, expected) = (node.client(), format!("\"lowest\":{lowest}"));
    let knows = async || status(&client, "protocol").await.contains(&expected);
    node.wait_for(&expected, READY_LIMIT, knows).await
}

#[tokio::test]
async fn a_pair_is_upgraded_from_the_previous_release_in_either_order() -> Result<()> {
    let Some(release) = Release::previous()? else {
        return Ok(());
    };
    for replica_first in [true, false] {
        let dir = tidegate_e2e::scratch()?;
        let [mut primary, mut replica] = pair_of(&release.program, dir.path()).await?;
        is_equal(&primary, 0).await?;
        if replica_first {
            update(&mut replica).await?;
            shows_both_versions(&mut replica).await?;
            is_equal_after_many_schema_statements(&primary).await?;
            knows_lowest(&mut replica, 5).await?;
            update(&mut primary).await?;
        } else {
            update(&mut primary).await?;
            is_equal_after_many_schema_statements(&primary).await?;
            knows_lowest(&mut primary, 5).await?;
            update(&mut replica).await?;
        }
        for node in [&mut primary, &mut replica] {
            knows_lowest(node, 6).await?;
        }
        is_equal(&primary, 1).await?;
        let copies = replica.log().matches("snapshot").count();
        println!(
            "replica first: {replica_first}; the replica's log names a snapshot {copies} times"
        );
        replica.stop_in_order()?;
        primary.stop_in_order()?;
        let compared = compare(&primary.database(), &replica.database())?;
        ensure!(
            compared.is_equal() && compared.integrity.is_empty(),
            "{compared:#?}"
        );
    }
    Ok(())
}
