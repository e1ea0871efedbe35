//! Indexes that release 0.2.0 has computed with functions whose results were corrected since.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::dump::compare;
use tidegate_e2e::node::{converge, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::released::{Release, Stored, THIRD};
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, NodeOptions};

use super::{pair_of, run, update};

/// There, the appended NULL is dropped and the arrow gives NULL.
const SCHEMA: [&str; 6] = [
    "CREATE TABLE \"Doc\" (id INTEGER PRIMARY KEY, body, longer AS (json_insert(body, '$[#]', NULL)) UNIQUE)",
    "CREATE UNIQUE INDEX \"Second\" ON doc (body ->> '[1]')",
    "CREATE INDEX eights ON doc (id) WHERE body ->> '[1]' = 8",
    "CREATE INDEX unchanged ON doc (json_extract(body, '$[0]'))",
    "INSERT INTO doc VALUES (1, '[1,8]'), (2, '[2,8]'), (3, '[3,9]')",
    "INSERT INTO doc VALUES (4, '[4,4]')",
];
const APPENDED: &str = "SELECT json_insert('[1]', '$[#]', NULL)";
const EIGHTS: &str = "SELECT group_concat(id) FROM doc WHERE body ->> '[1]' = 8";

async fn answers(node: &mut Node, sql: &str, expected: &str) -> Result<()> {
    let client = node.client();
    let gives = async || {
        let rows = client.execute(sql, &[]).await.rows();
        rows.is_ok_and(|rows| rows[0][0]["value"] == expected)
    };
    node.wait_for_rows(&format!("{expected} from {sql}"), READY_LIMIT, gives)
        .await
}

async fn logs(node: &Node, text: &str) -> Result<()> {
    let wait = Wait::new(format!("`{text}` in the log"));
    while !node.log().contains(text) {
        wait.pause().await.with_context(|| node.log_tail())?;
    }
    Ok(())
}

async fn is_sound(pair: &mut [Node; 2]) -> Result<()> {
    pair[1].wait_well(READY_LIMIT).await?;
    let (code, said) = converge(&pair[0], &[]).await?;
    ensure!(code == 0, "{said}");
    for node in pair {
        answers(node, "PRAGMA integrity_check", "ok").await?;
    }
    Ok(())
}

/// C SQLite computes every entry again.
fn is_sound_for_sqlite([mut primary, mut replica]: [Node; 2]) -> Result<()> {
    replica.stop_in_order()?;
    primary.stop_in_order()?;
    let compared = compare(&primary.database(), &replica.database())?;
    ensure!(
        compared.is_equal() && compared.integrity.is_empty(),
        "{compared:#?}"
    );
    Ok(())
}

async fn exports(node: &Node, dir: &Path, eights: &str) -> Result<()> {
    let [copy, file] = ["copy", "db"].map(|it| dir.with_extension(it).display().to_string());
    let url = node.client().url();
    for words in [
        ["backup", &url, "--to", &copy],
        ["restore", &copy, "--file", &file],
    ] {
        let (code, said) = tidegate(&words, READY_LIMIT).await?;
        ensure!(code == 0, "{words:?}: {said}");
    }
    let sqlite = rusqlite::Connection::open(file)?;
    for (sql, expected) in [("PRAGMA integrity_check", "ok"), (EIGHTS, eights)] {
        let found: String = sqlite.query_row(sql, [], |row| row.get(0))?;
        ensure!(found == expected, "{sql}: {found}");
    }
    Ok(())
}

#[tokio::test]
async fn stored_indexes_of_wrong_functions_are_rebuilt_and_colliding_rows_stay() -> Result<()> {
    let dir = Stored::own(THIRD).unpack()?;
    let first = NodeOptions::primary("n1", &dir.path().join("wrong-indexes/n1"))?;
    let second = NodeOptions::replica_of(&first, "n2", &dir.path().join("wrong-indexes/n2"))?;
    let mut primary = Node::start(first)?;
    // For all that the primary knows, its replica still runs the release.
    answers(&mut primary, APPENDED, "[1]").await?;
    let mut pair = [primary, Node::start(second)?];
    logs(&pair[0], "unique index second: row ids 1 and 2").await?;
    for node in &mut pair {
        answers(node, APPENDED, "[1,null]").await?;
        answers(node, EIGHTS, "1,2").await?;
    }
    is_sound(&mut pair).await?;
    is_sound_for_sqlite(pair)
}

#[tokio::test]
async fn indexes_of_wrong_functions_are_rebuilt_once_every_member_is_upgraded() -> Result<()> {
    let Some(release) = Release::find(THIRD)? else {
        return Ok(());
    };
    for (first, key) in [(0, "INTEGER"), (1, "TEXT")] {
        let dir = tidegate_e2e::scratch()?;
        let mut pair = pair_of(&release.program, dir.path()).await?;
        run(&pair[0], &[&SCHEMA[0].replace("INTEGER", key)]).await?;
        run(&pair[0], &SCHEMA[1..]).await?;
        update(&mut pair[first]).await?;
        let mixed = [
            "UPDATE doc SET body = '[4,8]' WHERE id = 4",
            "CREATE INDEX later ON doc (json_set(body, '$[#]', ''))",
            "INSERT INTO doc VALUES (5, '[5,5]')",
        ];
        run(&pair[0], &mixed).await?;
        is_sound(&mut pair).await?;
        answers(&mut pair[first], APPENDED, "[1]").await?;
        let not_indexed = "SELECT hex(jsonb_insert('[1]', '$[#]', 2))";
        answers(&mut pair[first], not_indexed, "4B13311332").await?;
        exports(&pair[first], &dir.path().join("before"), "1,2,4").await?;

        update(&mut pair[1 - first]).await?;
        logs(&pair[0], "unique index second: row ids 1 and 2, 1 and 4.").await?;
        logs(&pair[0], "eights, later, second, sqlite_autoindex_").await?;
        for node in &mut pair {
            answers(node, APPENDED, "[1,null]").await?;
            answers(node, EIGHTS, "1,2,4").await?;
        }
        for body in ["[6,8]", "[6,9]"] {
            let insert = format!("INSERT INTO doc VALUES (6, '{body}')");
            let refused = format!("{:?}", pair[0].client().execute(&insert, &[]).await);
            ensure!(refused.contains("UNIQUE"), "{refused}");
        }
        let after = [
            "UPDATE doc SET body = '[0,8]' WHERE id = 2",
            "DELETE FROM doc WHERE id = 4",
            "INSERT INTO doc VALUES (7, '[7,7]')",
        ];
        run(&pair[0], &after).await?;
        is_sound(&mut pair).await?;
        exports(&pair[1], &dir.path().join("after"), "1,2").await?;
        is_sound_for_sqlite(pair)?;
    }
    Ok(())
}

#[tokio::test]
async fn duplicates_under_a_table_constraint_are_named_and_delay_the_rebuild() -> Result<()> {
    let Some(release) = Release::find(THIRD)? else {
        return Ok(());
    };
    let dir = tidegate_e2e::scratch()?;
    let mut pair = pair_of(&release.program, dir.path()).await?;
    let table = "CREATE TABLE doc (id INTEGER PRIMARY KEY, body, tail AS ((json_insert(body, '$[#]', NULL) || '') ->> '$[#-2]') UNIQUE)";
    run(&pair[0], &[table, SCHEMA[4]]).await?;
    update(&mut pair[1]).await?;
    update(&mut pair[0]).await?;
    logs(&pair[0], "row ids 1 and 2; change or delete").await?;
    is_sound(&mut pair).await?;
    run(&pair[0], &["UPDATE doc SET body = '[2,7]' WHERE id = 2"]).await?;
    update(&mut pair[0]).await?;
    answers(
        &mut pair[1],
        "SELECT group_concat(id) FROM doc WHERE tail = 7",
        "2",
    )
    .await?;
    is_sound_for_sqlite(pair)
}

#[tokio::test]
async fn entries_that_a_downgraded_node_has_written_are_rebuilt_at_its_upgrade() -> Result<()> {
    let Some(release) = Release::find(THIRD)? else {
        return Ok(());
    };
    let dir = tidegate_e2e::scratch()?;
    let mut pair = pair_of(&release.program, dir.path()).await?;
    update(&mut pair[0]).await?;
    update(&mut pair[1]).await?;
    run(&pair[0], &SCHEMA[..4]).await?;
    is_sound(&mut pair).await?;
    update(&mut pair[1]).await?;
    pair[1].stop_in_order()?;
    pair[1].options_mut().program = Some(release.program.clone());
    pair[1].spawn()?;
    run(&pair[0], &["INSERT INTO doc VALUES (1, '[1,8]')"]).await?;
    is_sound(&mut pair).await?;
    update(&mut pair[1]).await?;
    answers(&mut pair[1], EIGHTS, "1").await?;
    is_sound_for_sqlite(pair)
}
