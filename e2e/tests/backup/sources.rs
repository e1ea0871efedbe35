//! An archive without an alarm can be restored, also when the copy that fed it was wrong.

use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use tidegate_backup::destination::{Access, connect};
use tidegate_backup::folder::{BASES, Folder};
use tidegate_backup::found::Writer;
use tidegate_backup::pieces::hash;
use tidegate_e2e::Node;
use tidegate_e2e::listed::{LIMIT, run, status, wait_count};
use tidegate_e2e::node::{converge, tidegate};
use tidegate_engine::damage;

use super::repairs::{insert, objects, restored_rows, wait_alarm};
use super::{DATABASE, answer, archiving, files, text, wait_archived, wait_writes};

const PAGE_BYTES: usize = 4096;
/// The first bytes of the leaf pages of indexes and of tables.
const INDEX: u8 = 0x0a;
pub const TABLE: u8 = 0x0d;
pub const SHOP: [&str; 2] = ["--database", "shop"];
const DEFAULT: [&str; 2] = ["--database", "default"];
pub const ACCOUNTS: [&str; 2] = [
    "CREATE TABLE account (id INTEGER PRIMARY KEY, login UNIQUE, iban)",
    "INSERT INTO account SELECT value, 'user' || value || 'a', 'DE' || value || 'a' FROM generate_series(1, 999)",
];

pub async fn with_accounts(
    dir: &Path,
    ids: &[&str],
    more: &[&str],
) -> Result<(Vec<Node>, PathBuf)> {
    let (mut nodes, folder) = archiving(dir, ids, more).await?;
    wait_archived(&mut nodes[0]).await?;
    for sql in ACCOUNTS {
        run(&nodes[0], sql).await?;
    }
    wait_archived(&mut nodes[0]).await?;
    Ok((nodes, folder))
}

/// Adds a named database with the rows of `default`.
pub async fn add_shop(node: &mut Node, folder: &Path) -> Result<()> {
    let url = node.client().url();
    answer(&["db", "enable", "--url", &url]).await?;
    answer(&["db", "fork", "default", "shop", "--url", &url]).await?;
    wait_iban(node, folder, &SHOP, "DE700a").await
}

/// Finds the folders of `default` and `shop` in a data directory.
pub fn both_copies(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for file in files(dir)?.iter().filter(|it| it.ends_with(DATABASE)) {
        if std::fs::read(file)?.windows(6).any(|it| it == b"DE700a") {
            found.extend(file.parent().map(Path::to_owned));
        }
    }
    ensure!(found.len() == 2, "{found:?}");
    Ok(found)
}

fn edit(dir: &Path) -> Result<()> {
    for copy in both_copies(dir)? {
        let sqlite = rusqlite::Connection::open(copy.join(DATABASE))?;
        let rows = sqlite.execute("UPDATE account SET iban = 'edited' WHERE id = 700", [])?;
        ensure!(rows == 1, "the edit was not planted");
    }
    Ok(())
}

pub async fn accept(node: &Node, more: &[&str]) -> Result<()> {
    let url = node.client().url();
    answer(&[&["scrub", &url, "--accept"], more].concat())
        .await
        .map(drop)
}

/// Calls `change` with each page of this kind that holds the word, and the place of the word's last byte.
fn change_pages(file: &mut [u8], kind: u8, word: &str, change: fn(&mut [u8], usize)) {
    let mut is_planted = false;
    for page in file.chunks_mut(PAGE_BYTES).filter(|page| page[0] == kind) {
        while let Some(at) = page
            .windows(word.len())
            .position(|it| it == word.as_bytes())
        {
            change(page, at + word.len() - 1);
            is_planted = true;
        }
    }
    assert!(is_planted, "no page of kind {kind} holds {word}");
}

/// Turns an `a` into a `c`.
fn flip(page: &mut [u8], at: usize) {
    page[at] ^= 2;
}

pub fn flip_in(dir: &Path, kind: u8, word: &str) -> Result<()> {
    let mut bytes = std::fs::read(dir.join(DATABASE))?;
    change_pages(&mut bytes, kind, word, flip);
    let file = std::fs::File::options()
        .write(true)
        .open(dir.join(DATABASE))?;
    Ok(file.write_all_at(&bytes, 0)?)
}

pub async fn restart(node: &mut Node, meanwhile: impl FnOnce(&Path) -> Result<()>) -> Result<()> {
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
pub async fn restored_iban(folder: &Path, more: &[&str]) -> Result<(String, String)> {
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("plain.db");
    let words = [&["restore", text(folder)?, "--file", text(&file)?], more].concat();
    let (code, said) = tidegate(&words, LIMIT).await?;
    ensure!(matches!(code, 0 | 2), "{said}");
    let sqlite = rusqlite::Connection::open(file)?;
    let one = |sql: &str| sqlite.query_row(sql, [], |row| row.get::<_, String>(0));
    ensure!(one("PRAGMA integrity_check")? == "ok");
    Ok((one("SELECT iban FROM account WHERE id = 700")?, said))
}

pub async fn wait_iban(node: &mut Node, folder: &Path, more: &[&str], iban: &str) -> Result<()> {
    let has_it = async || {
        restored_iban(folder, more)
            .await
            .is_ok_and(|it| it.0 == iban)
    };
    node.wait_for_rows(&format!("to archive {iban}"), LIMIT, has_it)
        .await
}

pub async fn verify(folder: &Path) -> Result<(i32, String)> {
    tidegate(&["backup", "verify", "--deep", text(folder)?], LIMIT).await
}

async fn base(node: &Node) -> Result<(i32, String)> {
    tidegate(&["backup", "base", &node.client().url()], LIMIT).await
}

#[tokio::test]
async fn a_bad_base_backup_fails_verification_and_a_restore_rebuilds_or_avoids_it() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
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
async fn a_copy_with_a_bad_index_gives_no_base_backup_until_it_is_repaired() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    let (node, before) = (&mut nodes[0], objects(&folder, "base.json")?);
    restart(node, |dir| {
        flip_in(dir, INDEX, "user700a")?;
        Ok(damage::write_sums(dir)?)
    })
    .await?;
    run(
        node,
        "INSERT INTO account VALUES (1000, 'user700a', 'a duplicate')",
    )
    .await?;
    wait_archived(node).await?;
    let (code, said) = base(node).await?;
    ensure!(code == 1 && said.contains("copy_damaged"), "{said}");
    wait_alarm(node, "does not match its table").await?;
    let (code, said) = tidegate(&["backup", &node.client().url()], LIMIT).await?;
    ensure!(
        code == 1 && objects(&folder, "base.json")? == before,
        "{said}"
    );
    // No restore can pass the duplicate in the log, so the repair must give a new base backup.
    ensure!(verify(&folder).await?.0 == 1);
    run(node, "DELETE FROM account WHERE id = 1000").await?;
    run(node, "REINDEX account").await?;
    answer(&["scrub", &node.client().url()]).await?;
    wait_iban(node, &folder, &[], "DE700a").await
}

#[tokio::test]
async fn a_base_backup_whose_rows_break_a_rule_restores_and_they_hide_no_bad_index() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    let edit = "UPDATE account SET iban = NULL WHERE id < 200; INSERT INTO t VALUES (1); PRAGMA writable_schema = ON; \
                UPDATE sqlite_schema SET sql = replace(sql, 'iban', 'iban NOT NULL') WHERE name = 'account'";
    let open = |dir: &Path| rusqlite::Connection::open(dir.join(DATABASE));
    restart(&mut nodes[0], |dir| Ok(open(dir)?.execute_batch(edit)?)).await?;
    let from = text(&folder)?;
    let has_it = async || restored_rows(from, &[]).await.is_ok_and(|it| it == 1);
    nodes[0]
        .wait_for_rows("to archive the edit", LIMIT, has_it)
        .await?;
    nodes[0].stop_in_order()?;
    ensure!(verify(&folder).await?.0 == 0);
    forge_base(&folder, |file| change_pages(file, INDEX, "user700a", flip))?;
    let (code, said) = verify(&folder).await?;
    ensure!(code == 1 && said.contains("integrity check"), "{said}");
    Ok(())
}

#[tokio::test]
async fn a_damaged_lone_node_archives_its_log_and_takes_a_base_backup_once_it_is_accepted()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    let (node, from) = (&mut nodes[0], text(&folder)?);
    add_shop(node, &folder).await?;
    restart(node, |_| Ok(())).await?;
    let (before, url) = (objects(&folder, "base.json")?, node.client().url());
    node.client()
        .in_database("shop")
        .execute("SELECT * FROM t", &[])
        .await
        .rows()?;
    for copy in both_copies(&node.options().data_dir)? {
        flip_in(&copy, TABLE, "DE700a")?;
    }
    for name in ["default", "shop"] {
        let (client, which) = (node.client().in_database(name), ["--database", name]);
        ensure!(
            tidegate(&["scrub", &url, "--database", name], LIMIT)
                .await?
                .0
                == 1
        );
        client
            .execute("INSERT INTO t VALUES (1)", &[])
            .await
            .rows()?;
        let has_it = async || restored_rows(from, &which).await.is_ok_and(|it| it == 1);
        node.wait_for("to archive its log", LIMIT, has_it).await?;
        wait_alarm(node, "copy_damaged").await?;
        let (code, said) = tidegate(&["backup", "base", &url, "--database", name], LIMIT).await?;
        ensure!(code == 1 && said.contains("copy_damaged"), "{said}");
        ensure!(restored_iban(&folder, &which).await?.0 == "DE700a");
    }
    ensure!(objects(&folder, "base.json")? == before);
    accept(node, &[]).await?;
    wait_iban(node, &folder, &DEFAULT, "DE700c").await?;
    let (code, said) = tidegate(&["backup", &url], LIMIT).await?;
    ensure!(code == 1 && said.contains("all but 1"), "{said}");
    accept(node, &SHOP).await?;
    wait_iban(node, &folder, &SHOP, "DE700c").await
}

#[tokio::test]
async fn a_base_backup_that_meets_a_damaged_page_is_taken_from_a_sound_copy() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1", "n2"], &[]).await?;
    insert(&mut nodes[0], 1).await?;
    wait_count(&mut nodes[1], 1).await?;
    restart(&mut nodes[1], |_| Ok(())).await?;
    wait_writes(&mut nodes[0], false).await?;
    flip_in(&nodes[1].options().data_dir, TABLE, "DE700a")?;
    let (code, said) = base(&nodes[0]).await?;
    ensure!(code == 0, "{said}");
    ensure!(nodes[1].log().contains("the database is damaged"));
    insert(&mut nodes[0], 1).await?;
    ensure!(restored_iban(&folder, &[]).await?.0 == "DE700a");
    let verified = answer(&["backup", "verify", "--deep", text(&folder)?]).await?;
    let periods = verified[0]["stretches"].as_array().context("periods")?;
    ensure!(periods.len() == 1, "{verified}");
    Ok(())
}

#[tokio::test]
async fn the_archive_follows_a_repair_from_a_replica() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1", "n2"], &[]).await?;
    add_shop(&mut nodes[0], &folder).await?;
    ensure!(converge(&nodes[0], &[]).await?.0 == 0);
    nodes[1].stop_in_order()?;
    for copy in both_copies(&nodes[1].options().data_dir)? {
        flip_in(&copy, TABLE, "DE700a")?;
        damage::write_sums(&copy)?;
    }
    nodes[1].spawn()?;
    let client = nodes[1].client();
    let differs = async || status(&client, "state").await == "diverged";
    nodes[1].wait_for_rows("to differ", LIMIT, differs).await?;
    let (code, said) = converge(&nodes[0], &["--repair", "--from", "n2"]).await?;
    ensure!(code == 0, "{said}");
    wait_iban(&mut nodes[1], &folder, &DEFAULT, "DE700c").await?;
    wait_iban(&mut nodes[1], &folder, &SHOP, "DE700c").await
}

#[tokio::test]
async fn a_base_backup_is_renewed_when_its_uploader_is_found_diverged() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) =
        with_accounts(dir.path(), &["n1", "n2"], &["--backup-uploader=n2"]).await?;
    wait_writes(&mut nodes[1], true).await?;
    let made = answer(&["backup", "base", &nodes[1].client().url()]).await?;
    nodes[1].stop_in_order()?;
    let data = nodes[1].options().data_dir.clone();
    flip_in(&data, TABLE, "DE700a")?;
    damage::write_sums(&data)?;
    nodes[1].spawn()?;
    let at = made["position"].to_string();
    let doubt = format!("rows_in_doubt: n2 uploaded the base backup of position {at} ");
    wait_alarm(&mut nodes[0], &doubt).await?;
    let (code, said) = converge(&nodes[0], &["--repair"]).await?;
    ensure!(code == 0, "{said}");
    wait_count(&mut nodes[1], 0).await?;
    wait_alarm(&mut nodes[1], "archive_repaired").await?;
    let (iban, said) = restored_iban(&folder, &[]).await?;
    ensure!(
        iban == "DE700a" && !said.contains("rows_in_doubt"),
        "{said}"
    );
    let (_, said) = restored_iban(&folder, &["--at", &at]).await?;
    ensure!(said.contains("rows_in_doubt"), "{said}");
    Ok(())
}

#[tokio::test]
async fn a_doubt_outlasts_a_restart_and_marks_every_base_backup_of_its_node() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) =
        with_accounts(dir.path(), &["n1", "n2"], &["--backup-uploader=n2"]).await?;
    let mut positions = Vec::new();
    for _ in 0..2 {
        insert(&mut nodes[0], 1).await?;
        positions.push(
            answer(&["backup", "base", &nodes[0].client().url()]).await?["position"].to_string(),
        );
    }
    nodes[1].stop_in_order()?;
    let (data, away) = (nodes[1].options().data_dir.clone(), dir.path().join("away"));
    std::fs::rename(&folder, &away)?;
    std::fs::write(&folder, "no folder")?;
    flip_in(&data, TABLE, "DE700a")?;
    damage::write_sums(&data)?;
    nodes[1].spawn()?;
    let remembers = || files(&data.join("archive-doubts")).is_ok_and(|it| !it.is_empty());
    nodes[1]
        .wait_for_rows("to note the doubt", LIMIT, async || remembers())
        .await?;
    let (code, said) = converge(&nodes[0], &["--repair"]).await?;
    ensure!(code == 0, "{said}");
    nodes.iter_mut().try_for_each(Node::kill)?;
    std::fs::remove_file(&folder)?;
    std::fs::rename(&away, &folder)?;
    nodes.iter_mut().try_for_each(Node::spawn)?;
    nodes[1]
        .wait_for_rows("to record the doubt", LIMIT, async || !remembers())
        .await?;
    for at in &positions {
        let (_, said) = restored_iban(&folder, &["--at", at]).await?;
        ensure!(said.contains("rows_in_doubt"), "{at}: {said}");
    }
    let is_renewed = async || {
        restored_iban(&folder, &[])
            .await
            .is_ok_and(|it| !it.1.contains("rows_in_doubt"))
    };
    nodes[1]
        .wait_for_rows("to renew the base backup", LIMIT, is_renewed)
        .await
}

#[tokio::test]
async fn an_index_that_release_0_4_0_has_spoilt_fails_no_restore() -> Result<()> {
    let archives = concat!(env!("CARGO_MANIFEST_DIR"), "/archives/bad-indexes");
    for (name, left_out) in [
        ("clock", &["in_base", "in_log"][..]),
        ("rowid", &["by_rowid"]),
    ] {
        let dir = tidegate_e2e::scratch()?;
        let (from, file) = (format!("{archives}/{name}"), dir.path().join("plain.db"));
        answer(&[
            "restore",
            &from,
            "--data-dir",
            text(&dir.path().join("node"))?,
        ])
        .await?;
        let said = answer(&["restore", &from, "--file", text(&file)?])
            .await?
            .to_string();
        for index in left_out {
            ensure!(
                said.contains(&format!("index {index} was left out")),
                "{said}"
            );
        }
        let sqlite = rusqlite::Connection::open(file)?;
        let one = |sql: &str| sqlite.query_row(sql, [], |row| row.get::<_, String>(0));
        ensure!(one("PRAGMA integrity_check")? == "ok");
        ensure!(one("SELECT group_concat(a) FROM u NOT INDEXED")? == "2020-01-01,now");
        let kept = "SELECT group_concat(name) FROM (SELECT name FROM sqlite_schema WHERE name LIKE 'good%' ORDER BY 1)";
        ensure!(one(kept)? == "Good1,good2", "{said}");
    }
    Ok(())
}

#[tokio::test]
async fn an_edit_with_sqlite_reaches_the_archive_and_each_listed_second_restores() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    let node = &mut nodes[0];
    add_shop(node, &folder).await?;
    restart(node, edit).await?;
    let shop = node.client().in_database("shop");
    shop.execute("INSERT INTO t VALUES (1)", &[]).await.rows()?;
    wait_iban(node, &folder, &DEFAULT, "edited").await?;
    wait_iban(node, &folder, &SHOP, "edited").await?;
    for which in [&DEFAULT[..], &SHOP] {
        let (_, said) = restored_iban(&folder, which).await?;
        let advice = said.split_once("unaccepted_edit").context("a warning")?.1;
        let at = advice
            .split(' ')
            .find(|it| it.starts_with('@'))
            .context("a time")?;
        let (iban, said) = restored_iban(&folder, &[which, &["--at", at]].concat()).await?;
        ensure!(
            iban == "DE700a" && !said.contains("unaccepted_edit"),
            "{said}"
        );
        accept(node, which).await?;
        shop.execute("INSERT INTO t VALUES (1)", &[]).await.rows()?;
        let is_quiet = async || {
            restored_iban(&folder, which)
                .await
                .is_ok_and(|it| !it.1.contains("unaccepted_edit"))
        };
        node.wait_for_rows("to archive the acceptance", LIMIT, is_quiet)
            .await?;
    }
    let (code, said) = verify(&folder).await?;
    ensure!(code == 0, "{said}");

    let listed = answer(&["backup", "list", text(&folder)?]).await?;
    let last = &listed[0]["stretches"][0]["to"];
    let second = last["committed_ms"].as_i64().context("a time")? / 1000;
    let (iban, said) = restored_iban(
        &folder,
        &["--database=default", "--at", &format!("@{second}")],
    )
    .await?;
    ensure!(
        iban == "DE700a" && said.contains("has nothing between"),
        "{said}"
    );
    let within = (last["position"].as_u64().context("a position")? + 1).to_string();
    let refusal = restored_iban(&folder, &["--database=default", "--at", &within])
        .await
        .err()
        .context("a gap")?;
    ensure!(refusal.to_string().contains("has a gap"), "{refusal}");
    Ok(())
}

#[tokio::test]
async fn a_listed_period_ends_before_a_log_segment_that_lacks_a_piece() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = with_accounts(dir.path(), &["n1"], &[]).await?;
    run(&nodes[0], "INSERT INTO t VALUES (zeroblob(17000000))").await?;
    wait_archived(&mut nodes[0]).await?;
    nodes[0].kill()?;
    std::fs::remove_file(objects(&folder, "-e1.")?.pop().context("a piece")?)?;
    let (_, said) = tidegate(&["backup", "list", text(&folder)?, "--output=json"], LIMIT).await?;
    let listed: serde_json::Value = serde_json::from_str(&said).context(said)?;
    let end = listed[0]["stretches"][0]["to"]["position"].to_string();
    ensure!(restored_rows(text(&folder)?, &["--at", &end]).await? == 0);
    Ok(())
}
