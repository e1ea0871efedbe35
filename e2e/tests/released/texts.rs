//! Declared texts in a pair of mixed versions, and in what is restored or dumped.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use rusqlite::Connection;
use tidegate_e2e::dump::compare;
use tidegate_e2e::node::{converge, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::released::Release;
use tidegate_e2e::waiting::DEADLINE;
use tidegate_e2e::{Node, NodeOptions, Pair};

/// The first two as Drizzle writes them. The gate runs the last three in other words.
const SCHEMA: [&str; 9] = [
    "CREATE TABLE `users` (\n\t`id` integer PRIMARY KEY NOT NULL,\n\t`name` text(20) DEFAULT 'a',\n\t\
     `rank` numeric DEFAULT -1,\n\t`locked` integer DEFAULT false,\n\t\
     `made` text DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')) NOT NULL\n)",
    "CREATE TABLE `sessions` (`user` integer, `gone` text, \
     FOREIGN KEY (`user`) REFERENCES `users`(`id`) ON UPDATE no action ON DELETE cascade)",
    "create index if not exists by_name on users(lower(name)) where rank<>0",
    "create view ranks as select id, rank from users -- all\n where rank<>0",
    "create trigger ranked after update of rank on users begin delete from sessions where user==old.id; end",
    "INSERT INTO users (name) VALUES ('first')",
    "CREATE TABLE state (name CHECK (name IN (\"open\", \"*/\")))",
    "ALTER TABLE state ADD weight NUMERIC(4, 1) DEFAULT 0.0",
    "CREATE TRIGGER sweeps AFTER INSERT ON state BEGIN \
     DELETE FROM sessions WHERE gone = new.name->new.name; END",
];

/// The CHECK of the table `state` has strings in double quotes.
const LENIENT: &str = "--strict-quotes=false";

const ALTERS: [&str; 4] = [
    "ALTER TABLE state RENAME COLUMN name TO word",
    "ALTER TABLE users ADD COLUMN score DECIMAL(8, 2) DEFAULT -2.5",
    "ALTER TABLE users RENAME COLUMN rank TO level",
    "ALTER TABLE users RENAME TO people",
];

const TEXTS: &str = "SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL \
    AND name NOT GLOB 'sqlite_*' AND name NOT GLOB '__turso*' ORDER BY name";
/// What Drizzle compares. Of a table that a released version made, the default 0.0 is known as 0.
const COLUMNS: &str = "SELECT m.name || '.' || p.name || ' ' || p.type || ' ' || ifnull(p.dflt_value, '-') \
    FROM sqlite_master AS m JOIN pragma_table_xinfo(m.name) AS p \
    WHERE m.type = 'table' AND m.name NOT IN ('state', 'sqlite_sequence') ORDER BY m.name, p.cid";

async fn run(node: &Node, sqlite: &Connection, statements: &[&str]) -> Result<()> {
    for sql in statements {
        sqlite.execute_batch(sql)?;
        let outcome = node.client().execute(sql, &[]).await;
        outcome.rows().with_context(|| (*sql).to_owned())?;
    }
    let (code, said) = converge(node, &[]).await?;
    ensure!(code == 0, "after {statements:#?}: {said}");
    Ok(())
}

fn in_sqlite(sqlite: &Connection, sql: &str) -> Result<Vec<String>> {
    let mut statement = sqlite.prepare(sql)?;
    let rows = statement.query_map([], |row| row.get(0))?;
    Ok(rows.collect::<Result<_, _>>()?)
}

async fn answers_as(node: &Node, sqlite: &Connection, sql: &str) -> Result<()> {
    let rows = node.client().execute(sql, &[]).await.rows()?;
    let ours = rows.iter().filter_map(|row| row[0]["value"].as_str());
    let (ours, theirs) = (ours.collect::<Vec<_>>(), in_sqlite(sqlite, sql)?);
    ensure!(ours == theirs, "{ours:#?}\nSQLite: {theirs:#?}");
    Ok(())
}

async fn start(options: NodeOptions) -> Result<Node> {
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    Ok(node)
}

async fn restart_as(node: &mut Node, program: Option<&Path>) -> Result<()> {
    node.stop_in_order()?;
    node.options_mut().program = program.map(Path::to_owned);
    node.spawn()?;
    node.wait_well(READY_LIMIT).await
}

/// The node with the index `old` runs the release: the primary is 0.
async fn mixed(old: usize) -> Result<()> {
    let Some(release) = Release::previous()? else {
        return Ok(());
    };
    let (dir, sqlite) = (tidegate_e2e::scratch()?, Connection::open_in_memory()?);
    let first = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    let second = NodeOptions::replica_of(&first, "n2", &dir.path().join("n2"))?;
    let mut options = [first, second];
    options[old].program = Some(release.program.clone());
    for it in &mut options {
        it.extra.push(LENIENT.to_owned());
    }
    let [first, second] = options;
    let mut nodes = [start(first).await?, start(second).await?];
    run(&nodes[0], &sqlite, &SCHEMA).await?;
    run(&nodes[0], &sqlite, &ALTERS[..2]).await?;
    answers_as(
        &nodes[1 - old],
        &sqlite,
        if old == 1 { TEXTS } else { COLUMNS },
    )
    .await?;

    // Each release uses the texts that the other has recorded.
    restart_as(&mut nodes[old], None).await?;
    restart_as(&mut nodes[1 - old], Some(&release.program)).await?;
    answers_as(&nodes[old], &sqlite, COLUMNS).await?;
    run(&nodes[0], &sqlite, &ALTERS[2..3]).await?;
    restart_as(&mut nodes[1 - old], None).await?;
    run(&nodes[0], &sqlite, &ALTERS[3..]).await?;
    for node in &nodes {
        answers_as(node, &sqlite, COLUMNS).await?;
    }
    for node in nodes.iter_mut().rev() {
        node.stop_in_order()?;
    }
    let compared = compare(&nodes[0].database(), &nodes[1].database())?;
    ensure!(compared.is_equal(), "{compared:#?}");
    Ok(())
}

#[tokio::test]
async fn beside_a_released_primary_schema_statements_succeed_and_copies_stay_equal() -> Result<()> {
    mixed(0).await
}

#[tokio::test]
async fn beside_a_released_replica_schema_statements_succeed_and_copies_stay_equal() -> Result<()> {
    mixed(1).await
}

async fn command(words: &[&str]) -> Result<String> {
    let (code, said) = tidegate(words, DEADLINE).await?;
    ensure!(code == 0, "{words:?}: {said}");
    Ok(said)
}

#[tokio::test]
async fn dumps_and_restored_databases_have_the_declared_texts() -> Result<()> {
    let (pair, sqlite) = (
        Pair::start(&[], &[LENIENT]).await?,
        Connection::open_in_memory()?,
    );
    run(&pair.primary, &sqlite, &SCHEMA).await?;
    run(&pair.primary, &sqlite, &ALTERS).await?;
    let path = |name: &str| pair.dir.path().join(name).display().to_string();
    let (url, theirs) = (pair.replica.client().url(), in_sqlite(&sqlite, TEXTS)?);

    let loaded = Connection::open_in_memory()?;
    loaded.execute_batch(&command(&["sql", &url, "-c", ".dump"]).await?)?;
    ensure!(in_sqlite(&loaded, TEXTS)? == theirs, "the dump");

    command(&["backup", &url, "--to", &path("backups")]).await?;
    command(&["restore", &path("backups"), "--file", &path("plain.db")]).await?;
    let file = Connection::open(path("plain.db"))?;
    ensure!(in_sqlite(&file, "PRAGMA integrity_check")? == ["ok"]);
    let restored = in_sqlite(&file, TEXTS)?;
    ensure!(restored == theirs, "{restored:#?}");

    command(&["restore", &path("backups"), "--data-dir", &path("n3")]).await?;
    let node = start(NodeOptions::primary("n3", Path::new(&path("n3")))?).await?;
    answers_as(&node, &sqlite, TEXTS).await
}
