//! Two shards with named databases, whose nodes ran a release and were killed at once.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::Value;
use tidegate_e2e::NodeOptions;
use tidegate_e2e::client::text;
use tidegate_e2e::listed::LIMIT;
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::{converge, tidegate};
use tidegate_e2e::released::{ALL, PREVIOUS, Release, Stored};

use super::stored::on_their_own_ports;
use super::{knows_lowest, update};

const VALUES: &str = "SELECT v FROM t ORDER BY rowid";

/// The values of the table `t` in each database.
type Rows = BTreeMap<String, Vec<String>>;

fn described(dir: &Path, key: &str) -> Result<Value> {
    let mut all: Value = serde_json::from_slice(&std::fs::read(dir.join("shards.json"))?)?;
    Ok(all[key].take())
}

async fn start(dir: &Path, program: Option<&Path>) -> Result<(Vec<Managed>, Rows)> {
    let ports: BTreeMap<String, Vec<[u16; 4]>> = serde_json::from_value(described(dir, "ports")?)?;
    let (data, mut names) = (dir.join("shards-killed"), Vec::new());
    for entry in data.read_dir()? {
        let entry = entry?;
        names.extend(
            entry
                .path()
                .is_dir()
                .then(|| entry.file_name().display().to_string()),
        );
    }
    names.sort();
    let mut shards = Vec::new();
    for (names, ports) in names.chunks(3).zip(ports.into_values()) {
        let mut all = Vec::new();
        for (name, [client, peer, health, _]) in names.iter().zip(ports) {
            all.push(NodeOptions {
                ports: [client, peer, health],
                program: program.map(Path::to_owned),
                ..NodeOptions::primary(name, &data.join(name))?
            });
        }
        shards.push(Managed::of(all, &["--ack=1", "--lease=3s"]).await?);
    }
    Ok((shards, serde_json::from_value(described(dir, "rows")?)?))
}

async fn every_node_gives(shards: &mut [Managed], rows: &Rows) -> Result<()> {
    for shard in &mut *shards {
        shard.wait_ready().await?;
        shard.wait_in_sync(shard.primary().await?, 3).await?;
    }
    for node in shards.iter_mut().flat_map(|shard| &mut shard.nodes) {
        for (name, values) in rows {
            let client = node.client().in_database(name);
            let expected: Vec<_> = values.iter().map(|value| [text(value)]).collect();
            let gives = async || {
                client
                    .execute(VALUES, &[])
                    .await
                    .rows()
                    .is_ok_and(|it| it == expected)
            };
            node.wait_for_rows(&format!("{values:?} in {name}"), LIMIT, gives)
                .await?;
        }
        let dropped = node
            .client()
            .in_database("dropped")
            .execute(VALUES, &[])
            .await;
        ensure!(
            format!("{dropped:?}").contains("TIDEGATE_UNKNOWN_DATABASE"),
            "{dropped:?}"
        );
    }
    Ok(())
}

/// Adds a row to each database, through each shard.
async fn write(shards: &mut [Managed], rows: &mut Rows) -> Result<()> {
    every_node_gives(shards, rows).await?;
    for shard in &*shards {
        for (name, values) in &mut *rows {
            let value = format!("row {}", values.len());
            let client = shard.nodes[0].client().in_database(name);
            client
                .execute("INSERT INTO t (v) VALUES (?)", &[text(&value)])
                .await
                .rows()?;
            values.push(value);
        }
    }
    every_node_gives(shards, rows).await
}

async fn are_equal(shards: &[Managed]) -> Result<()> {
    for shard in shards {
        let (code, said) = converge(&shard.nodes[shard.primary().await?], &[]).await?;
        ensure!(code == 0, "{said}");
    }
    Ok(())
}

#[test]
fn killed_shards_of_a_release_serve_every_database_through_every_node() -> Result<()> {
    on_their_own_ports(&Stored::of(&ALL[3..]), async |stored| {
        let dir = stored.unpack()?;
        let (mut shards, mut rows) = start(dir.path(), None).await?;
        write(&mut shards, &mut rows).await?;
        are_equal(&shards).await
    })
}

#[test]
fn shards_of_the_previous_release_are_upgraded_node_by_node() -> Result<()> {
    let Some(release) = Release::previous()? else {
        return Ok(());
    };
    on_their_own_ports(&[Stored::own(PREVIOUS)], async |stored| {
        let dir = stored.unpack()?;
        let (mut shards, mut rows) = start(dir.path(), Some(&release.program)).await?;
        write(&mut shards, &mut rows).await?;
        for step in 0..6 {
            update(&mut shards[step % 2].nodes[step / 2]).await?;
            write(&mut shards, &mut rows).await?;
        }
        for node in shards.iter_mut().flat_map(|shard| &mut shard.nodes) {
            knows_lowest(node, 6).await?;
        }
        are_equal(&shards).await
    })
}

#[tokio::test]
async fn the_named_databases_of_a_release_are_restored_from_its_archive() -> Result<()> {
    for stored in Stored::of(&ALL[3..]) {
        let dir = stored.unpack()?;
        let path = |name: &str| dir.path().join(name).display().to_string();
        for (name, values) in serde_json::from_value::<Rows>(described(dir.path(), "rows")?)? {
            let (from, file) = (path("shards-archive"), path(&name));
            let (code, said) = tidegate(
                &["restore", &from, "--database", &name, "--file", &file],
                LIMIT,
            )
            .await?;
            // A node that was killed may not have archived the digests of its last changes.
            let is_unproven = code == 2 && said.contains("complete, but unproven");
            ensure!(code == 0 || is_unproven, "{name}: {said}");
            let sqlite = rusqlite::Connection::open(file)?;
            let found: Vec<String> = sqlite
                .prepare(VALUES)?
                .query_map([], |row| row.get(0))?
                .collect::<Result<_, _>>()?;
            ensure!(found == values, "{name}: {found:?}");
        }
    }
    Ok(())
}
