//! Indexes that release 0.2.0 has computed with functions whose results were corrected since.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::dump::compare;
use tidegate_e2e::node::{converge, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::released::{Stored, THIRD, unpack_case};
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::{Node, NodeOptions};

use super::{run, update};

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

/// Starts the node of an unpacked case, with a new replica.
async fn pair_in(dir: &Path) -> Result<[Node; 2]> {
    let first = NodeOptions::primary("n1", &dir.join("n1"))?;
    let second = NodeOptions::replica_of(&first, "n2", &dir.join("n2"))?;
    let mut pair = [Node::start(first)?, Node::start(second)?];
    for node in &mut pair {
        node.wait_ready(READY_LIMIT).await?;
    }
    Ok(pair)
}

/// The backup in `copy` is restored as a file whose indexes C SQLite finds right.
async fn exports(copy: &Path, eights: &str) -> Result<()> {
    let [copy, file] = [copy, &copy.with_extension("db")].map(|it| it.display().to_string());
    let (code, said) = tidegate(&["restore", &copy, "--file", &file], READY_LIMIT).await?;
    ensure!(code == 0, "{said}");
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
    let mut pair = [Node::start(first)?, Node::start(second)?];
    logs(&pair[0], "unique index second: row ids 1 and 2").await?;
    for node in &mut pair {
        answers(node, APPENDED, "[1,null]").await?;
        answers(node, EIGHTS, "1,2").await?;
    }
    is_sound(&mut pair).await?;
    is_sound_for_sqlite(pair)
}

#[tokio::test]
async fn indexes_of_wrong_functions_are_rebuilt_at_the_upgrade_and_in_exports() -> Result<()> {
    for case in ["wrong-functions", "wrong-functions-text-key"] {
        let dir = unpack_case(case)?;
        exports(&dir.path().join("copy"), "1,2,4").await?;
        let mut pair = pair_in(dir.path()).await?;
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
        let (url, after) = (pair[1].client().url(), dir.path().join("after"));
        let backup = ["backup", &url, "--to", &after.display().to_string()];
        let (code, said) = tidegate(&backup, READY_LIMIT).await?;
        ensure!(code == 0, "{said}");
        exports(&after, "1,2").await?;
        is_sound_for_sqlite(pair)?;
    }
    Ok(())
}

#[tokio::test]
async fn duplicates_under_a_table_constraint_are_named_and_delay_the_rebuild() -> Result<()> {
    let dir = unpack_case("wrong-constraint")?;
    let mut pair = pair_in(dir.path()).await?;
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
    let dir = unpack_case("downgraded-functions")?;
    let mut pair = pair_in(dir.path()).await?;
    answers(&mut pair[0], EIGHTS, "1").await?;
    is_sound(&mut pair).await?;
    is_sound_for_sqlite(pair)
}
