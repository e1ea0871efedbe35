//! One table, or one file, without a detour.

use std::cell::Cell;

use anyhow::{Context, Result, bail, ensure};
use tidegate_e2e::listed::run;
use tidegate_e2e::node::{converge, tidegate};
use tidegate_e2e::waiting::DEADLINE;
use tidegate_e2e::{Node, Pair};

use super::{answer, archiving, restore, setup, text, wait_archived};

async fn dump(node: &Node, table: &str) -> Result<String> {
    let words = ["sql", &node.client().url(), "-c", &format!(".dump {table}")];
    let (code, said) = tidegate(&words, DEADLINE).await?;
    ensure!(code == 0, "{said}");
    Ok(said)
}

#[tokio::test]
async fn a_dropped_table_is_found_in_the_list_and_restored_into_the_running_cluster() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1", "n2"], &[]).await?;
    let more = [
        "INSERT INTO Item (v) VALUES (x'00ff'), ('COMMIT;' || char(10, 0, 27)), ('last')",
        "DELETE FROM Item WHERE v = 'last'",
        "CREATE TABLE child (item REFERENCES Item ON DELETE CASCADE)",
        "INSERT INTO child VALUES (1)",
        "CREATE TABLE mysql_schema (name TEXT PRIMARY KEY, definition TEXT)",
        "INSERT INTO mysql_schema VALUES ('Item', 'its definition')",
    ];
    for sql in setup().iter().map(String::as_str).chain(more) {
        run(&nodes[0], sql).await?;
    }
    wait_archived(&mut nodes[0]).await?;
    let (before, logged) = (
        dump(&nodes[0], "Item").await?,
        dump(&nodes[0], "log").await?,
    );
    for sql in [
        "DELETE FROM child",
        "DROP TABLE Item",
        "DELETE FROM mysql_schema",
    ] {
        run(&nodes[0], sql).await?;
    }
    wait_archived(&mut nodes[0]).await?;
    let listed = answer(&["backup", "list", text(&folder)?]).await?;
    let last = listed[0]["schema_changes"]
        .as_array()
        .and_then(|all| all.last());
    let last = last.context(listed.to_string())?;
    ensure!(
        last["sql"] == r#"DROP TABLE "item""# && last["committed_ms"].as_i64() > Some(0),
        "{listed}"
    );

    // Through the replica, which forwards it.
    let (at, url) = (last["before"].to_string(), nodes[1].client().url());
    let words = ["restore", text(&folder)?, "--into", &url, "--table"];
    let with = |more: &[&'static str]| [&words[..], more, &["--at", &at]].concat();
    let (code, _) = converge(&nodes[0], &[]).await?;
    ensure!(code == 0);
    let (code, said) = tidegate(&with(&["Item", "--table", "none"]), DEADLINE).await?;
    ensure!(code == 1 && said.contains("no table none"), "{said}");
    restore(&with(&["item"])).await?;
    ensure!(dump(&nodes[0], "Item").await? == before && dump(&nodes[0], "log").await? == logged);
    ensure!(run(&nodes[0], "SELECT * FROM mysql_schema").await?.len() == 1);

    for sql in [
        "INSERT INTO Item (v) VALUES ('seventh')",
        "INSERT INTO child VALUES (2)",
    ] {
        run(&nodes[0], sql).await?;
    }
    let (code, _) = converge(&nodes[0], &[]).await?;
    ensure!(code == 0);
    let (code, said) = tidegate(&with(&["Item"]), DEADLINE).await?;
    ensure!(code == 3 && said.contains("--replace"), "{said}");
    ensure!(
        said.contains("CREATE TABLE old AS SELECT") && !said.contains("rename"),
        "{said}"
    );
    for sql in [
        "ALTER TABLE Item ADD COLUMN added_column",
        "CREATE INDEX added_index ON Item (n)",
        "CREATE VIRTUAL TABLE search USING fts5(v, content='item', content_rowid=id)",
        "INSERT INTO search (search) VALUES ('rebuild')",
    ] {
        run(&nodes[0], sql).await?;
    }
    let seventh = "SELECT rowid FROM search('seventh')";
    ensure!(run(&nodes[0], seventh).await?.len() == 1);
    let (_, said) = tidegate(&with(&["Item", "--replace", "--in-steps"]), DEADLINE).await?;
    let listed = ["is back", "added_column", "CREATE INDEX added_index"];
    ensure!(
        listed.iter().all(|part| said.contains(part)) && !said.contains("item_v"),
        "{said}"
    );
    ensure!(run(&nodes[0], seventh).await?.is_empty());
    ensure!(run(&nodes[0], "SELECT rowid FROM search('b')").await?.len() == 1);
    let after = dump(&nodes[0], "Item").await?;
    ensure!(
        after == before.replace("'Item',6", "'Item',7") && after != before,
        "{after}"
    );
    ensure!(
        run(&nodes[0], "SELECT * FROM child WHERE item = 2")
            .await?
            .len()
            == 1,
        "the drop has cascaded"
    );
    Ok(())
}

#[tokio::test]
async fn a_restore_in_steps_never_replaces_a_row_that_a_client_wrote_between_them() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let setup = [
        "CREATE TABLE t (k UNIQUE ON CONFLICT REPLACE, v)",
        "INSERT INTO t SELECT value, zeroblob(600000) FROM generate_series(1, 4)",
    ];
    let pair = Pair::start(&setup.map(str::to_owned), &[]).await?;
    let (client, folder) = (pair.primary.client(), dir.path().join("backups"));
    let url = client.url();
    answer(&["backup", &url, "--to", text(&folder)?]).await?;
    let words = [
        "restore",
        text(&folder)?,
        "--into",
        &url,
        "--table",
        "t",
        "--in-steps",
    ];
    // A client that comes after the last step proves nothing.
    for _ in 0..20 {
        run(&pair.primary, "DROP TABLE t").await?;
        let is_over = Cell::new(false);
        let restoring = async {
            let outcome = tidegate(&words, DEADLINE).await;
            is_over.set(true);
            outcome
        };
        let writing = async {
            while !is_over.get() {
                let insert = client.execute("INSERT OR ABORT INTO t VALUES (4, 'client')", &[]);
                if insert.await.is_acknowledged() {
                    return true;
                }
            }
            false
        };
        let (outcome, has_written) = tokio::join!(restoring, writing);
        let (code, said) = outcome?;
        if has_written {
            let kept = run(&pair.primary, "SELECT k FROM t WHERE v = 'client'").await?;
            ensure!(kept.len() == 1, "the client's row was replaced: {said}");
            ensure!(code == 1 && said.contains("may be incomplete"), "{said}");
            return Ok(());
        }
        ensure!(code == 0, "{said}");
    }
    bail!("no client could write between two steps")
}

#[tokio::test]
async fn writing_a_file_removes_nothing_beside_it() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let pair = Pair::start(&setup(), &[]).await?;
    let (url, folder) = (pair.primary.client().url(), dir.path().join("backups"));
    answer(&["backup", &url, "--to", text(&folder)?]).await?;
    for (command, source) in [("restore", text(&folder)?), ("backup", &url)] {
        let place = tidegate_e2e::scratch()?;
        let (file, other) = (
            place.path().join("x.db"),
            place.path().join("x.db.restoring"),
        );
        std::fs::create_dir(&other)?;
        std::fs::write(other.join("notes"), "kept")?;
        answer(&[command, source, "--file", text(&file)?]).await?;
        ensure!(std::fs::read(other.join("notes"))? == b"kept", "{command}");
        ensure!(std::fs::read_dir(place.path())?.count() == 2, "{command}");
    }
    Ok(())
}

#[tokio::test]
async fn a_running_node_gives_a_plain_file_that_import_takes_back() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut pair = Pair::start(&setup(), &[]).await?;
    pair.wait_same("SELECT * FROM log", DEADLINE).await?;
    let (file, url) = (dir.path().join("plain.db"), pair.replica.client().url());
    let words = ["backup", &url, "--file", text(&file)?];
    answer(&words).await?;
    let (code, said) = tidegate(&words, DEADLINE).await?;
    ensure!(code == 3 && said.contains("already exists"), "{said}");
    ensure!(std::fs::read_dir(dir.path())?.count() == 1);
    let sqlite = rusqlite::Connection::open(&file)?;
    sqlite.execute_batch("INSERT INTO Item (v) VALUES ('here')")?;
    let sql = "SELECT max(id) || ' ' || (SELECT group_concat(what) FROM log) FROM Item";
    ensure!(sqlite.query_row(sql, [], |row| row.get::<_, String>(0))? == "4 a,b,here");
    drop(sqlite);
    answer(&[
        "import",
        text(&file)?,
        "--data-dir",
        text(&dir.path().join("data"))?,
    ])
    .await?;
    Ok(())
}
