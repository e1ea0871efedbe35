//! A damaged lone node acknowledges only what its archive can take.

use std::path::Path;

use anyhow::{Result, bail, ensure};
use tidegate_e2e::Node;
use tidegate_e2e::client::Outcome;
use tidegate_e2e::listed::{LIMIT, order, run};

use super::repairs::{restored_rows, wait_alarm};
use super::sources::{
    ACCOUNTS, SHOP, TABLE, accept, add_shop, both_copies, flip_in, restart, wait_iban,
    with_accounts,
};
use super::{answer, archiving, text, wait_archived};

const NAMES: [&str; 2] = ["default", "shop"];
const INSERT: &str = "INSERT INTO t VALUES (1)";

fn take_down(folder: &Path) -> Result<()> {
    std::fs::rename(folder, folder.with_extension("away"))?;
    Ok(std::fs::write(folder, "no folder")?)
}

fn bring_up(folder: &Path) -> Result<()> {
    std::fs::remove_file(folder)?;
    Ok(std::fs::rename(folder.with_extension("away"), folder)?)
}

async fn execute(node: &Node, name: &str, sql: &str) -> Outcome {
    node.client().in_database(name).execute(sql, &[]).await
}

/// Changes a byte of row 700 in both databases while they are open, and has a scrub find that.
async fn damage(node: &Node) -> Result<()> {
    execute(node, "shop", "SELECT * FROM t").await.rows()?;
    for copy in both_copies(&node.options().data_dir)? {
        flip_in(&copy, TABLE, "DE700a")?;
    }
    let (code, said) = order(node, "scrub", &["--all"]).await?;
    ensure!(code == 1, "{said}");
    Ok(())
}

async fn refuses_writes(node: &Node) -> Result<()> {
    for name in NAMES {
        match execute(node, name, INSERT).await {
            Outcome::Failed(_, why) if why.contains("its archive cannot go on") => {}
            outcome => bail!("{name}: {outcome:?}"),
        }
        execute(node, name, "SELECT * FROM t").await.rows()?;
    }
    Ok(())
}

#[tokio::test]
async fn a_lone_node_refuses_writes_while_damage_stalls_its_archive() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    let (node, from) = (&mut nodes[0], text(&folder)?);
    run(node, "CREATE INDEX t_a ON t (a)").await?;
    let url = node.client().url();
    answer(&["db", "enable", "--url", &url]).await?;
    answer(&["db", "fork", "default", "shop", "--url", &url]).await?;
    let has_shop = async || restored_rows(from, &SHOP).await.is_ok();
    node.wait_for("to archive shop", LIMIT, has_shop).await?;
    wait_archived(node).await?;
    take_down(&folder)?;
    for name in NAMES {
        for sql in ACCOUNTS {
            execute(node, name, sql).await.rows()?;
        }
    }
    restart(node, |_| Ok(())).await?;
    damage(node).await?;
    let client = node.client();
    let has_noticed = async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        let alarm = status["alarms"]["unavailable"].as_str().unwrap_or_default();
        alarm.matches("damage has stalled its archive").count() == NAMES.len()
    };
    node.wait_for("to notice", LIMIT, has_noticed).await?;
    refuses_writes(node).await?;

    bring_up(&folder)?;
    wait_alarm(node, "the latest changes cannot be read").await?;
    refuses_writes(node).await?;
    // No write slips through before the archiver's first turn.
    restart(node, |_| Ok(())).await?;
    refuses_writes(node).await?;
    for name in NAMES {
        execute(node, name, "REINDEX t_a").await.rows()?;
    }

    accept(node, &["--all"]).await?;
    for name in NAMES {
        execute(node, name, INSERT).await.rows()?;
        let which = ["--database", name];
        let has_it = async || restored_rows(from, &which).await.is_ok_and(|it| it == 1);
        node.wait_for_rows("to archive", LIMIT, has_it).await?;
        wait_iban(node, &folder, &which, "DE700c").await?;
    }
    Ok(())
}

#[tokio::test]
async fn damage_to_archived_rows_stops_no_write_while_the_store_is_down() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    let (node, from) = (&mut nodes[0], text(&folder)?);
    add_shop(node, &folder).await?;
    restart(node, |_| Ok(())).await?;
    // The node learns where both archives end.
    for name in NAMES {
        execute(node, name, INSERT).await.rows()?;
        let which = ["--database", name];
        let has_it = async || restored_rows(from, &which).await.is_ok_and(|it| it == 1);
        node.wait_for_rows("to archive", LIMIT, has_it).await?;
    }
    take_down(&folder)?;
    damage(node).await?;
    // The archiver has a turn each second.
    for _ in 0..6 {
        for name in NAMES {
            execute(node, name, INSERT).await.rows()?;
        }
        tokio::time::sleep(std::time::Duration::from_millis(500)).await;
    }
    bring_up(&folder)?;
    for name in NAMES {
        let which = ["--database", name];
        let has_all = async || restored_rows(from, &which).await.is_ok_and(|it| it == 7);
        node.wait_for_rows("to catch up", LIMIT, has_all).await?;
    }
    Ok(())
}
