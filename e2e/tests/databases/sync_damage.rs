//! Damage in the files of a mirror reaches no embedded replica.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::client::Client;
use tidegate_e2e::embedded::Embedded;
use tidegate_e2e::paths::files;
use tidegate_e2e::rng::Rng;

use crate::{create, lone, run};

const PAGE_BYTES: usize = 4096;
const DIGEST: &str = "SELECT count(*) || ' ' || sum(id * length(v)) || ' ' || sum(length(replace(v, '0', ''))) FROM t";

#[derive(Debug, Clone, Copy)]
enum Damage {
    Bit,
    Zeroed,
    /// In a log, the other page is often an earlier version.
    Misplaced,
    Short,
    Unreadable,
}

fn damage(path: &Path, kind: Damage, rng: &mut Rng) -> Result<()> {
    let mut bytes = std::fs::read(path)?;
    let is_log = path.extension().is_some_and(|it| it == "db-wal");
    let (first, step) = if is_log {
        (56, PAGE_BYTES + 24)
    } else {
        (0, PAGE_BYTES)
    };
    let places = Vec::from_iter((first..bytes.len()).step_by(step));
    let mut pick = || rng.choose(&places).copied().context("a page");
    let (at, other) = (pick()?, pick()?);
    match kind {
        Damage::Bit => bytes[at + PAGE_BYTES - 20] ^= 1,
        Damage::Zeroed => bytes[at..at + PAGE_BYTES].fill(0),
        Damage::Misplaced => bytes.copy_within(other..other + PAGE_BYTES, at),
        Damage::Short => bytes.truncate(at),
        Damage::Unreadable => {
            return Ok(std::fs::remove_file(path).and_then(|()| std::fs::create_dir(path))?);
        }
    }
    Ok(std::fs::write(path, bytes)?)
}

/// Only the sync that meets the damage may fail.
async fn check(replicas: &mut [Embedded], client: &Client) -> Result<()> {
    let wanted = run(client, DIGEST).await?;
    for replica in replicas {
        if replica.sync(&client.url()).await.is_err() {
            replica.sync(&client.url()).await?;
        }
        let found: String =
            replica.read(|file| Ok(file.query_row(DIGEST, [], |row| row.get(0))?))?;
        ensure!(
            wanted[0][0]["value"] == found.as_str(),
            "{found}, not {wanted:?}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_damaged_mirror_is_neither_served_nor_built_upon() -> Result<()> {
    use Damage::{Bit, Misplaced, Short, Unreadable, Zeroed};
    let (node, _dir) = lone(&["--sync-enabled"]).await?;
    let (client, mut rng) = (create(&node.client(), "shop").await?, Rng::new(1));
    let mirrors = node.options().data_dir.join("mirrors");
    // These rows are more than SQLite caches, and each page has four.
    run(
        &client,
        "INSERT INTO t (v) SELECT hex(zeroblob(450)) FROM generate_series(1, 600)",
    )
    .await?;
    let (mut old, mut rounds) = (Embedded::both()?, 0);
    for (name, writes_first) in [
        ("mirror.db", false),
        ("mirror.db", true),
        ("mirror.db-wal", false),
        ("mirror.db-wal", true),
        ("twin.db-wal", true),
    ] {
        for kind in [Bit, Zeroed, Misplaced, Short, Unreadable] {
            // Each round has a new mirror.
            rounds += 1;
            run(&client, &format!("CREATE VIEW v{rounds} AS SELECT 1")).await?;
            check(&mut old, &client).await?;
            let change = "UPDATE t SET v = v || 'x' WHERE id % 4 = 3";
            if name.ends_with("-wal") {
                run(&client, change).await?;
                check(&mut old, &client).await?;
            }
            let file = files(&mirrors)?.into_iter().find(|it| it.ends_with(name));
            damage(&file.context(name)?, kind, &mut rng)?;
            if writes_first {
                run(&client, change).await?;
            }
            let case = || format!("{kind:?} in {name}, writes first: {writes_first}");
            check(&mut old, &client).await.with_context(case)?;
            check(&mut Embedded::both()?, &client)
                .await
                .with_context(case)?;
        }
    }
    let log = node.log();
    ensure!(
        log.contains("does not match its checksum") && log.contains("written alike, and differ")
    );
    Ok(())
}
