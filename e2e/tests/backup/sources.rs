//! An archive without an alarm can be restored, also when the copy that fed it was wrong.

use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use tidegate::backup::destination::{Access, connect};
use tidegate::backup::folder::{BASES, Folder};
use tidegate::backup::found::Writer;
use tidegate::backup::pieces::hash;
use tidegate_e2e::Node;
use tidegate_e2e::listed::{LIMIT, run, wait_count};
use tidegate_e2e::node::{converge, tidegate};
use tidegate_engine::damage;

use super::repairs::{insert, objects, restored_rows, wait_alarm};
use super::{DATABASE, answer, archiving, files, text, wait_archived, wait_writes};

const PAGE_BYTES: usize = 4096;
/// The first bytes of the leaf pages of indexes and of tables.
const INDEX: u8 = 0x0a;
const TABLE: u8 = 0x0d;
const ACCOUNTS: [&str; 2] = [
    "CREATE TABLE account (id INTEGER PRIMARY KEY, login UNIQUE, iban)",
    "INSERT INTO account SELECT value, 'user' || value || 'a', 'DE' || value || 'a' FROM generate_series(1, 999)",
];

async fn with_accounts(dir: &Path, ids: &[&str], more: &[&str]) -> Result<(Vec<Node>, PathBuf)> {
    let (mut nodes, folder) = archiving(dir, ids, more).await?;
    wait_archived(&mut nodes[0]).await?;
    for sql in ACCOUNTS {
        run(&nodes[0], sql).await?;
    }
    wait_archived(&mut nodes[0]).await?;
    Ok((nodes, folder))
}

/// Calls `change` with each page of this kind that holds the word, and the place of the word's last byte.
fn change_pages(file: &mut [u8], kind: u8, word: &str, change: fn(&mut [u8], usize)) {
    for page in file.chunks_mut(PAGE_BYTES).filter(|page| page[0] == kind) {
        while let Some(at) = page
            .windows(word.len())
            .position(|it| it == word.as_bytes())
        {
            change(page, at + word.len() - 1);
        }
    }
}

/// Turns an `a` into a `c`.
fn flip(page: &mut [u8], at: usize) {
    page[at] ^= 2;
}

fn flip_in(dir: &Path, kind: u8, word: &str) -> Result<()> {
    let mut bytes = std::fs::read(dir.join(DATABASE))?;
    change_pages(&mut bytes, kind, word, flip);
    let file = std::fs::File::options()
        .write(true)
        .open(dir.join(DATABASE))?;
    Ok(file.write_all_at(&bytes, 0)?)
}

async fn restart(node: &mut Node, meanwhile: impl FnOnce(&Path) -> Result<()>) -> Result<()> {
    node.stop_in_order()?;
    meanwhile(&node.options().data_dir)?;
    node.spawn()?;
    node.wait_ready(LIMIT).await
}

/// Changes the pages of the newest base backup, and gives it the hashes that fit them.
fn forge_base(folder: &Path, change: impl FnOnce(&mut [u8])) -> Result<()> {
    let archive = Folder::find_all(&connect(text(folder)?, &Access::default())?)?.remove(0);
    let mark = archive.list_bases(BASES)?.pop_last().context("a base")?;
    let (found, mut bytes) = (archive.base_backup(BASES, mark)?, Vec::new());
    found.stream(&mut |chunk| {
        bytes.extend_from_slice(chunk);
        Ok(())
    })?;
    change(&mut bytes);
    std::fs::remove_dir_all(found.dir())?;
    let mut base = found.base;
    base.hash = hash(&bytes);
    let mut writer = Writer::start(archive.site(), BASES, base)?.context("a free name")?;
    writer.append(&bytes)?;
    Ok(writer.complete().map(drop)?)
}

/// Restores, has SQLite check the result, and returns the IBAN of row 700 with what the command said.
async fn restored_iban(folder: &Path, more: &[&str]) -> Result<(String, String)> {
    let dir = TempDir::new()?;
    let file = dir.path().join("plain.db");
    let words = [&["restore", text(folder)?, "--file", text(&file)?], more].concat();
    let (code, said) = tidegate(&words, LIMIT).await?;
    ensure!(matches!(code, 0 | 2), "{said}");
    let sqlite = rusqlite::Connection::open(file)?;
    let one = |sql: &str| sqlite.query_row(sql, [], |row| row.get::<_, String>(0));
    ensure!(one("PRAGMA integrity_check")? == "ok");
    Ok((one("SELECT iban FROM account WHERE id = 700")?, said))
}

async fn wait_iban(node: &mut Node, folder: &Path, more: &[&str], iban: &str) -> Result<()> {
    let has_it = async || {
        restored_iban(folder, more)
            .await
            .is_ok_and(|it| it.0 == iban)
    };
    node.wait_for(&format!("to archive {iban}"), LIMIT, has_it)
        .await
}

async fn verify(folder: &Path) -> Result<(i32, String)> {
    tidegate(&["backup", "verify", "--deep", text(folder)?], LIMIT).await
}

async fn base(node: &Node) -> Result<(i32, String)> {
    tidegate(&["backup", "base", &node.client().url()], LIMIT).await
}

#[tokio::test]
async fn a_bad_base_backup_fails_verification_and_a_restore_rebuilds_or_avoids_it() -> Result<()> {
    let dir = TempDir::new()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    ensure!(base(&nodes[0]).await?.0 == 0);
    run(&nodes[0], "DELETE FROM account WHERE id = 300").await?;
    wait_archived(&mut nodes[0]).await?;
    nodes[0].stop_in_order()?;
    let zero: fn(&mut [u8], usize) = |page, _| page.fill(0);
    for (kind, word, change, warning) in [
        (
            INDEX,
            "user700a",
            flip as fn(&mut [u8], usize),
            "were rebuilt",
        ),
        (INDEX, "user300a", flip, "were rebuilt"),
        (INDEX, "user301a", zero, "were rebuilt"),
        (TABLE, "DE700a", flip, "another backup was used"),
        (TABLE, "DE100a", zero, "another backup was used"),
    ] {
        forge_base(&folder, |file| change_pages(file, kind, word, change))?;
        let (code, said) = verify(&folder).await?;
        ensure!(code == 1, "{word}: {said}");
        let (iban, said) = restored_iban(&folder, &[]).await.context(word)?;
        ensure!(
            iban == "DE700a" && said.contains(warning),
            "{word}: {iban}: {said}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_copy_with_a_bad_index_gives_no_base_backup() -> Result<()> {
    let dir = TempDir::new()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    let (node, before) = (&mut nodes[0], objects(&folder, "base.json")?);
    restart(node, |dir| {
        flip_in(dir, INDEX, "user700a")?;
        Ok(damage::write_sums(dir)?)
    })
    .await?;
    let (code, said) = base(node).await?;
    ensure!(code == 1 && said.contains("copy_damaged"), "{said}");
    wait_alarm(node, "does not match its table").await?;
    let (code, said) = tidegate(&["backup", &node.client().url()], LIMIT).await?;
    ensure!(
        code == 1 && objects(&folder, "base.json")? == before,
        "{said}"
    );
    ensure!(restored_iban(&folder, &[]).await?.0 == "DE700a");
    Ok(())
}

#[tokio::test]
async fn a_damaged_lone_node_archives_its_log_and_takes_a_base_backup_once_it_is_accepted()
-> Result<()> {
    let dir = TempDir::new()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    let (node, before) = (&mut nodes[0], objects(&folder, "base.json")?);
    restart(node, |_| Ok(())).await?;
    flip_in(&node.options().data_dir, TABLE, "DE700a")?;
    ensure!(run(node, "SELECT max(iban) FROM account").await.is_err());
    insert(node, 2).await?;
    wait_alarm(node, "copy_damaged").await?;
    ensure!(base(node).await?.0 == 1 && objects(&folder, "base.json")? == before);
    ensure!(restored_rows(text(&folder)?, &[]).await? == 2);
    ensure!(restored_iban(&folder, &[]).await?.0 == "DE700a");

    restart(node, |dir| Ok(damage::accept(dir)?)).await?;
    wait_iban(node, &folder, &[], "DE700c").await
}

#[tokio::test]
async fn a_base_backup_is_renewed_when_its_uploader_is_found_diverged() -> Result<()> {
    let dir = TempDir::new()?;
    let (mut nodes, folder) =
        with_accounts(dir.path(), &["n1", "n2"], &["--backup-uploader=n2"]).await?;
    wait_writes(&mut nodes[1], true).await?;
    let made = answer(&["backup", "base", &nodes[1].client().url()]).await?;
    nodes[1].stop_in_order()?;
    let data = nodes[1].options().data_dir.clone();
    flip_in(&data, TABLE, "DE700a")?;
    damage::write_sums(&data)?;
    nodes[1].spawn()?;
    wait_alarm(&mut nodes[0], "rows_in_doubt: n2").await?;
    let (code, said) = converge(&nodes[0], &["--repair"]).await?;
    ensure!(code == 0, "{said}");
    wait_count(&mut nodes[1], 0).await?;
    wait_alarm(&mut nodes[1], "archive_repaired").await?;
    let (iban, said) = restored_iban(&folder, &[]).await?;
    ensure!(
        iban == "DE700a" && !said.contains("rows_in_doubt"),
        "{said}"
    );
    let (_, said) = restored_iban(&folder, &["--at", &made["position"].to_string()]).await?;
    ensure!(said.contains("rows_in_doubt"), "{said}");
    Ok(())
}

#[tokio::test]
async fn an_edit_with_sqlite_reaches_the_archive_and_each_listed_second_restores() -> Result<()> {
    let dir = TempDir::new()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    let (node, named) = (&mut nodes[0], ["--database", "shop"]);
    answer(&["db", "enable", "--url", &node.client().url()]).await?;
    answer(&[
        "db",
        "fork",
        "default",
        "shop",
        "--url",
        &node.client().url(),
    ])
    .await?;
    wait_iban(node, &folder, &named, "DE700a").await?;
    restart(node, |dir| {
        for file in files(dir)?.iter().filter(|it| it.ends_with(DATABASE)) {
            if std::fs::read(file)?.windows(6).any(|it| it == b"DE700a") {
                rusqlite::Connection::open(file)?
                    .execute_batch("UPDATE account SET iban = 'edited' WHERE id = 700")?;
            }
        }
        Ok(())
    })
    .await?;
    let shop = node.client().in_database("shop");
    shop.execute("INSERT INTO t VALUES (1)", &[]).await.rows()?;
    wait_iban(node, &folder, &[], "edited").await?;
    wait_iban(node, &folder, &named, "edited").await?;
    let (code, said) = verify(&folder).await?;
    ensure!(code == 0, "{said}");

    let listed = answer(&["backup", "list", text(&folder)?]).await?;
    let last = &listed[0]["stretches"][0]["to"];
    let second = last["committed_ms"].as_i64().context("a time")? / 1000;
    let (iban, said) = restored_iban(&folder, &["--at", &format!("@{second}")]).await?;
    ensure!(
        iban == "DE700a" && said.contains("has nothing between"),
        "{said}"
    );
    let within = (last["position"].as_u64().context("a position")? + 1).to_string();
    let refusal = restored_iban(&folder, &["--at", &within])
        .await
        .err()
        .context("a gap")?;
    ensure!(refusal.to_string().contains("has a gap"), "{refusal}");
    Ok(())
}

#[tokio::test]
async fn the_archive_follows_a_database_whose_lost_commits_were_accepted() -> Result<()> {
    let dir = TempDir::new()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    let (node, earlier) = (&mut nodes[0], dir.path().join("earlier.db"));
    restart(node, |dir| {
        Ok(std::fs::copy(dir.join(DATABASE), &earlier).map(drop)?)
    })
    .await?;
    run(node, "UPDATE account SET iban = 'lost'").await?;
    let lost = answer(&["backup", "base", &node.client().url()]).await?["position"].to_string();
    insert(node, 2).await?;
    restart(node, |dir| {
        std::fs::copy(&earlier, dir.join(DATABASE))?;
        Ok(damage::accept(dir)?)
    })
    .await?;
    wait_iban(node, &folder, &[], "DE700a").await?;
    insert(node, 1).await?;
    ensure!(restored_rows(text(&folder)?, &[]).await? == 1);
    ensure!(restored_iban(&folder, &["--at", &lost]).await?.0 == "lost");
    let (code, said) = verify(&folder).await?;
    ensure!(code == 0, "{said}");
    Ok(())
}
