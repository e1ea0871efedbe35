//! The same statements on one stream of a replica and in C SQLite, which must give the same answers.

use anyhow::{Result, ensure};
use rusqlite::Connection;
use rusqlite::types::ValueRef;
use tidegate_e2e::Node;
use tidegate_e2e::client::Outcome;
use tidegate_e2e::listed::{run, started};
use tidegate_e2e::rng::Rng;
use tidegate_e2e::sizes::{seeds, sized};

use crate::commands::{LIMIT, are_equal, command, restored_file};

/// One statement in each line, and an empty line between two scripts. Each drops what it has made.
const WRITTEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/sql/table_kinds.sql");
const WRITES: usize = 30;

#[tokio::test]
async fn statements_on_tables_of_every_kind_answer_as_in_sqlite_and_replicate() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let nodes = started(dir.path(), &["n1", "n2"]).await?;
    for script in std::fs::read_to_string(WRITTEN)?.split("\n\n") {
        compare(&nodes[1], &script.lines().collect::<Vec<_>>()).await?;
    }
    for seed in seeds(0, sized(1, 12, 40)) {
        let script = generated(seed);
        compare(
            &nodes[0],
            &script.iter().map(String::as_str).collect::<Vec<_>>(),
        )
        .await?;
        are_equal(&nodes[0], &[]).await?;
        for node in &nodes {
            command(&["scrub", "--url", &node.client().url()]).await?;
        }
    }
    restored_file(&nodes[0], dir.path()).await.map(drop)
}

#[tokio::test]
async fn a_temp_table_belongs_to_its_stream_and_is_dropped_after_it() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    let script = [
        "CREATE TEMP TABLE own AS SELECT zeroblob(400000) AS a",
        "SELECT length(a) FROM own",
    ];
    for outcome in nodes[1]
        .client()
        .pipeline(&script.map(|sql| (sql, &[][..])))
        .await
    {
        outcome.rows()?;
    }
    ensure!(run(&nodes[1], "SELECT * FROM own").await.is_err());
    let client = nodes[0].client();
    let is_freed = async || {
        let freed = client
            .execute(
                "SELECT 1 FROM pragma_freelist_count WHERE freelist_count > 80",
                &[],
            )
            .await;
        freed.rows().is_ok_and(|rows| !rows.is_empty())
    };
    nodes[0]
        .wait_for("to drop the table", LIMIT, is_freed)
        .await?;
    are_equal(&nodes[0], &[]).await
}

#[tokio::test]
async fn recursive_triggers_refuses_the_writes_whose_result_it_would_change() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let nodes = started(dir.path(), &["n1", "n2"]).await?;
    let script = [
        ("CREATE TABLE r (id INTEGER PRIMARY KEY, a, b)", true),
        ("PRAGMA recursive_triggers = on", true),
        ("REPLACE INTO r VALUES (1, 1, 1);", true),
        (
            "CREATE TRIGGER d AFTER DELETE ON r BEGIN SELECT 1; END",
            true,
        ),
        (
            "CREATE TRIGGER u AFTER UPDATE OF a ON r BEGIN UPDATE r SET a = 2 WHERE a = 1; END",
            true,
        ),
        ("REPLACE INTO r VALUES (1, 1, 1)", false),
        ("UPDATE r SET a = 1", false),
        ("UPDATE r SET b = 1 -- fires nothing", true),
        ("PRAGMA recursive_triggers = 0", true),
        ("REPLACE INTO r VALUES (1, 1, 1)", true),
    ];
    let outcomes = nodes[1]
        .client()
        .pipeline(&script.map(|(sql, _)| (sql, &[][..])))
        .await;
    for ((sql, passes), outcome) in script.into_iter().zip(outcomes) {
        let is_refused =
            matches!(&outcome, Outcome::Failed(_, why) if why.contains("recursive_triggers on"));
        ensure!(
            (outcome.is_acknowledged(), is_refused) == (passes, !passes),
            "{sql}: {outcome:?}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn legacy_alter_table_renames_all_but_fts5_tables() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let nodes = started(dir.path(), &["n1", "n2"]).await?;
    let setup = [
        "CREATE TABLE log (a)",
        "CREATE TABLE viewed (a)",
        "CREATE VIEW v AS WITH unused AS (SELECT * FROM Viewed) SELECT 1",
        "CREATE TABLE parent (a PRIMARY KEY)",
        "CREATE TABLE child (a REFERENCES parent)",
        "CREATE TABLE consulted (a)",
        "CREATE TRIGGER t AFTER INSERT ON child WHEN new.a IN (SELECT a FROM consulted) \
         BEGIN INSERT INTO log VALUES (1); END",
        "CREATE VIRTUAL TABLE f USING fts5(a)",
        "PRAGMA recursive_triggers = on",
        "PRAGMA legacy_alter_table = on",
        "ALTER TABLE child RENAME TO renamed",
        "ALTER TABLE log RENAME TO former_log",
        "ALTER TABLE viewed RENAME TO former_viewed",
        "ALTER TABLE consulted RENAME TO former_consulted",
        "PRAGMA foreign_keys = off",
        "ALTER TABLE parent RENAME TO former_parent",
    ];
    let script = setup.into_iter().chain(["ALTER TABLE f RENAME TO other"]);
    let requests: Vec<_> = script.map(|sql| (sql, &[][..])).collect();
    let outcomes = nodes[1].client().pipeline(&requests).await;
    for (at, ((sql, _), outcome)) in requests.iter().zip(outcomes).enumerate() {
        let is_as_expected = match at < setup.len() {
            true => outcome.is_acknowledged(),
            false => {
                matches!(&outcome, Outcome::Failed(_, why) if why.contains("legacy_alter_table on"))
            }
        };
        ensure!(is_as_expected, "{sql}: {outcome:?}");
    }
    are_equal(&nodes[0], &[]).await
}

async fn compare(node: &Node, script: &[&str]) -> Result<()> {
    let sqlite = Connection::open_in_memory()?;
    sqlite.execute_batch("PRAGMA foreign_keys = ON")?;
    let requests: Vec<_> = script.iter().map(|sql| (*sql, &[][..])).collect();
    for (at, outcome) in node
        .client()
        .pipeline(&requests)
        .await
        .into_iter()
        .enumerate()
    {
        // This refusal must leave no trace, which the next reads show.
        if matches!(&outcome, Outcome::Failed(_, why) if why.contains("ON CONFLICT REPLACE and holds NULL"))
        {
            ensure!(
                script[at].starts_with("INSERT  INTO") && script[at].contains("NULL"),
                "{}: {outcome:?}",
                script[at]
            );
            continue;
        }
        let right = answer(&sqlite, script[at]);
        let ours = outcome
            .clone()
            .rows()
            .ok()
            .map(|rows| rows.iter().flatten().map(shown).collect::<Vec<_>>());
        let before = script[..=at].join(";\n");
        ensure!(
            ours.as_ref() == right.as_ref().ok(),
            "{before}\nSQLite: {right:?}\nTidegate: {outcome:?}"
        );
    }
    Ok(())
}

fn shown(value: &serde_json::Value) -> String {
    match &value["value"] {
        serde_json::Value::String(text) if value["type"] == "text" => format!("'{text}'"),
        serde_json::Value::String(integer) => integer.clone(),
        other => format!("{:?}", other.as_f64()),
    }
}

fn answer(sqlite: &Connection, sql: &str) -> rusqlite::Result<Vec<String>> {
    let mut statement = sqlite.prepare(sql)?;
    let (width, mut values) = (statement.column_count(), Vec::new());
    let mut rows = statement.query([])?;
    while let Some(row) = rows.next()? {
        for at in 0..width {
            values.push(match row.get_ref(at)? {
                ValueRef::Text(text) => format!("'{}'", String::from_utf8_lossy(text)),
                ValueRef::Integer(integer) => integer.to_string(),
                other => format!("{:?}", other.as_f64().ok()),
            });
        }
    }
    Ok(values)
}

/// A table with some of the features, and writes that collide. Its names end in the seed.
fn generated(seed: u64) -> Vec<String> {
    let mut rng = Rng::new(seed);
    let mut script: Vec<String> = [
        "CREATE TABLE t@ (g <INT|TEXT|REAL|> AS (<a * 2|a % 5|a>) <STORED|> <|NOT NULL|UNIQUE>, \
         id INTEGER PRIMARY KEY <|ON CONFLICT REPLACE>, a INT <|NOT NULL DEFAULT 3|NOT NULL ON CONFLICT REPLACE DEFAULT 3> UNIQUE <|ON CONFLICT REPLACE>, \
         b TEXT <|COLLATE NOCASE>) <|WITHOUT ROWID>",
        "CREATE <UNIQUE|> INDEX i@ ON t@ (<b|b, g>) <|WHERE a != 2>",
        "CREATE TABLE u@ (k INTEGER PRIMARY KEY, v UNIQUE)",
        "INSERT INTO u@ VALUES (0, 0), (1, 1), (2, 2), (3, 3)",
        "CREATE TRIGGER r@ AFTER <INSERT|UPDATE> ON t@ BEGIN \
         UPDATE <OR REPLACE|> u@ SET v = new.a WHERE k = new.id % 4; END",
    ]
    .map(|form| filled(form, &mut rng))
    .into();
    let writes = [
        "INSERT <|OR REPLACE|OR IGNORE> INTO t@ (id, a, b) VALUES (#, <#|NULL|'4'>, <'a'|'A'|'b'|#>)",
        "INSERT INTO t@ (id, a) VALUES (#, #) ON CONFLICT (id) DO UPDATE SET a = <excluded.a|'5'>, b = g",
        "UPDATE <|OR REPLACE|OR REPLACE|OR IGNORE> t@ SET <a = #|a = NULL|id = #|b = 'a'> WHERE id = #",
    ];
    for _ in 0..WRITES {
        let form = rng.choose(&writes).expect("there are forms");
        // That combination is refused.
        if form.contains("DO UPDATE") && script[0].contains("ON CONFLICT") {
            continue;
        }
        script.push(filled(form, &mut rng));
        // The keys need no sort, after which SQLite 3.51 would return a whole VIRTUAL REAL as an integer.
        script.push("SELECT * FROM t@ ORDER BY id".to_owned());
        script.push("SELECT * FROM u@ ORDER BY k".to_owned());
    }
    script.push("PRAGMA integrity_check".to_owned());
    script
        .iter()
        .map(|sql| sql.replace('@', &seed.to_string()))
        .collect()
}

/// Chooses one of each `<a|b>`, and a digit for each `#`.
fn filled(form: &str, rng: &mut Rng) -> String {
    let mut text = String::new();
    for (at, part) in form.split(['<', '>']).enumerate() {
        let choices: Vec<&str> = if at % 2 == 0 {
            vec![part]
        } else {
            part.split('|').collect()
        };
        for character in rng.choose(&choices).expect("a split has a part").chars() {
            match character {
                '#' => text += &rng.below(7).to_string(),
                other => text.push(other),
            }
        }
    }
    text
}
