//! What an archive holds, and what it does not.

use anyhow::{Context, Result, ensure};
use tidegate_backup::base::Base;
use tidegate_e2e::Pair;
use tidegate_e2e::certs::{self, certificates};
use tidegate_e2e::listed::run;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::waiting::DEADLINE;

use super::{DATABASE, answer, archiving, files, restore, setup, text, wait_archived};

#[tokio::test]
async fn changes_of_more_pages_than_a_cache_holds_come_back() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    for sql in [
        "CREATE TABLE large (id INTEGER PRIMARY KEY AUTOINCREMENT, k INTEGER, v)",
        "CREATE INDEX large_k ON large (k)",
        "INSERT INTO large SELECT value, value * 7919 % 10007, zeroblob(900) FROM generate_series(1, 12000)",
        "UPDATE large SET k = k * 31 % 10007 WHERE id % 3 = 0",
        // Only the engine can check this one, for which the file is opened once more.
        "CREATE INDEX odd ON large (k + 1) WHERE id % 2",
        "DELETE FROM large WHERE id % 5 = 0",
    ] {
        run(&nodes[0], sql).await?;
        wait_archived(&mut nodes[0]).await?;
    }
    let file = dir.path().join("plain.db");
    restore(&["restore", text(&folder)?, "--file", text(&file)?]).await?;
    let sqlite = rusqlite::Connection::open(&file)?;
    let one = |sql: &str| sqlite.query_row(sql, [], |row| row.get::<_, String>(0));
    ensure!(one("PRAGMA integrity_check")? == "ok");
    ensure!(one("SELECT count(*) || '' FROM sqlite_schema WHERE name GLOB '_tidegate*'")? == "0");
    let sum = "SELECT count(*) || ' ' || sum(id * k + length(v)) FROM large";
    ensure!(run(&nodes[0], sum).await?[0][0]["value"] == one(sum)?);
    Ok(())
}

#[tokio::test]
async fn a_plain_file_holds_nothing_but_live_data() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    for sql in [
        "CREATE TABLE dropped_secret (a)",
        "INSERT INTO dropped_secret SELECT 'secret' || hex(zeroblob(9000)) || 'secret'",
        "INSERT INTO t SELECT iif(value % 3, 'secret ', 'live-value ') || value FROM generate_series(1, 2000)",
    ] {
        run(&nodes[0], sql).await?;
    }
    wait_archived(&mut nodes[0]).await?;
    run(&nodes[0], "DROP TABLE dropped_secret").await?;
    let client = nodes[0].client().with_key("secret-key");
    let delete = "DELETE FROM t WHERE a LIKE 'secret%' RETURNING a";
    client.execute(delete, &[]).await.rows()?;
    wait_archived(&mut nodes[0]).await?;
    let (copied, restored) = (dir.path().join("copied.db"), dir.path().join("restored.db"));
    answer(&["backup", &client.url(), "--file", text(&copied)?]).await?;
    restore(&["restore", text(&folder)?, "--file", text(&restored)?]).await?;
    for file in [copied, restored] {
        let bytes = String::from_utf8_lossy(&std::fs::read(&file)?).into_owned();
        for remains in ["secret", "_tidegate", "turso"] {
            ensure!(!bytes.contains(remains), "{remains} in {file:?}");
        }
        ensure!(bytes.matches("live-value").count() == 666);
        let check = "PRAGMA integrity_check";
        let found: String =
            rusqlite::Connection::open(&file)?.query_row(check, [], |row| row.get(0))?;
        ensure!(found == "ok", "{found}");
    }
    Ok(())
}

#[tokio::test]
async fn a_whole_backup_that_differs_from_what_was_live_is_not_restored() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let pair = Pair::start(&setup(), &[]).await?;
    let (folder, back) = (dir.path().join("backups"), dir.path().join("back"));
    answer(&[
        "backup",
        &pair.primary.client().url(),
        "--to",
        text(&folder)?,
    ])
    .await?;
    let head = files(&folder)?
        .into_iter()
        .find(|path| path.ends_with("base.json"));
    let head = head.context("a base")?;
    let mut base: Base = serde_json::from_slice(&std::fs::read(&head)?)?;
    base.holds.tables[0].rows += 1;
    std::fs::write(head, serde_json::to_vec(&base.sealed())?)?;
    let words = ["restore", text(&folder)?, "--data-dir", text(&back)?];
    let (code, said) = tidegate(&words, DEADLINE).await?;
    ensure!(
        code == 1 && said.contains("does not match the live database"),
        "{code}: {said}"
    );
    ensure!(!back.join(DATABASE).exists());
    Ok(())
}

#[tokio::test]
async fn no_token_and_no_key_is_in_an_archive_or_in_what_comes_back() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (list, back) = (dir.path().join("tokens"), dir.path().join("back"));
    let token = &tidegate_e2e::tokens::create(text(&list)?, "app", "admin").await?;
    let own = certificates(dir.path(), &["n1"]).await?.join("n1");
    let secured = certs::flags(&own);
    let mut flags = vec!["--tokens-file", text(&list)?, "--auth-mode", "prefer"];
    flags.extend(secured.iter().map(String::as_str));
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &flags).await?;
    // The answer to a write with a key is stored with the rows.
    let client = nodes[0].client().with_token(token).with_key("once");
    client
        .execute("INSERT INTO t VALUES ('planted-value')", &[])
        .await
        .rows()?;
    wait_archived(&mut nodes[0]).await?;
    restore(&["restore", text(&folder)?, "--data-dir", text(&back)?]).await?;
    let mut all = String::new();
    for path in [files(&folder)?, files(&back)?].concat() {
        // The node goes on, and renames what it has written.
        all += &String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default());
    }
    let key = std::fs::read_to_string(own.join("tls.key"))?;
    ensure!(all.contains("planted-value"));
    ensure!(!all.contains(token) && !all.contains(key.lines().nth(1).context("a key")?));
    Ok(())
}
