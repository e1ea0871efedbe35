//! FTS5 tables beside C SQLite: statement by statement, in suspended transactions, and from a file through a cluster
//! back into SQLite.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rusqlite::Connection;
use rusqlite::types::ValueRef;
use tempfile::TempDir;
use tidegate_e2e::Node;
use tidegate_e2e::listed::{promote, started};
use tidegate_e2e::node::converge;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::readiness::never_ready_while_diverging;
use tidegate_engine::locking::Isolation;
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Params, ResultSet, Session, Value};

use crate::commands::{are_equal, ask, command, restored_file, sql, text};

fn engine(dir: &TempDir) -> Result<Arc<Engine>> {
    let options = patient_options(dir.path().join("data"));
    let engine = Engine::open(options)?;
    engine.start_primary("n1", "test")?;
    Ok(engine)
}

async fn run(session: &mut Session, sql: &str) -> Result<ResultSet> {
    let answer = session.execute(sql, Params::default(), true).await;
    answer.with_context(|| sql.to_owned())
}

/// Column names, then rows. Scores may differ in their last digits.
fn shown(names: Vec<String>, rows: Vec<Vec<Value>>) -> String {
    let show = |value: &Value| match value {
        Value::Real(real) => format!("{real:.10e}"),
        other => format!("{other:?}"),
    };
    let rows = rows.iter().map(|row| row.iter().map(show).collect());
    format!("{names:?} {:?}", rows.collect::<Vec<Vec<_>>>())
}

fn in_sqlite(sqlite: &Connection, sql: &str) -> rusqlite::Result<String> {
    let mut statement = sqlite.prepare(sql)?;
    let names: Vec<String> = (statement.column_names().into_iter().map(str::to_owned)).collect();
    let mut found = match statement.parameter_count() {
        0 => statement.query([])?,
        _ => statement.query(("fox", "[", 2))?,
    };
    let mut rows = Vec::new();
    while let Some(row) = found.next()? {
        let values = (0..names.len()).map(|at| match row.get_ref_unwrap(at) {
            ValueRef::Null => Value::Null,
            ValueRef::Integer(integer) => integer.into(),
            ValueRef::Real(real) => real.into(),
            ValueRef::Text(text) => String::from_utf8_lossy(text).into_owned().into(),
            ValueRef::Blob(blob) => blob.to_vec().into(),
        });
        rows.push(values.collect());
    }
    Ok(shown(names, rows))
}

async fn in_tidegate(session: &mut Session, sql: &str) -> tidegate_engine::Result<String> {
    let mut params = Params::default();
    if sql.contains("?1") || sql.contains(":q") {
        params.positional = vec!["fox".into(), "[".into(), Value::Integer(2)];
    }
    let result = session.execute(sql, params, true).await?;
    let names = result.columns.into_iter().map(|column| column.name);
    Ok(shown(names.collect(), result.rows))
}

/// A trigger that would see the id of a row in the queue.
const ASKS_FOR_ID: &str = "CREATE TABLE events (a); CREATE TABLE ids (a);
    CREATE TRIGGER asks AFTER INSERT ON ids BEGIN SELECT last_insert_rowid(); END;
    CREATE TRIGGER fires AFTER INSERT ON events BEGIN
        INSERT INTO bare (bare) VALUES ('optimize'); INSERT INTO ids VALUES (1); END";

#[tokio::test]
async fn statements_on_fts5_tables_answer_as_in_sqlite() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut session, sqlite) = (engine(&dir)?.session(), Connection::open_in_memory()?);
    for line in include_str!("search.sql").lines() {
        let sql = line.trim_start_matches('!');
        let (ours, right) = (
            in_tidegate(&mut session, sql).await,
            in_sqlite(&sqlite, sql),
        );
        if line.starts_with('!') {
            ensure!(
                ours.is_err() && right.is_err(),
                "{line}: {ours:?} {right:?}"
            );
        } else if !line.starts_with("--") {
            assert_eq!(ours.context(line)?, right.context(line)?, "{line}");
            let values = match sql.split(' ').next() {
                Some("UPDATE" | "DELETE") => "SELECT changes()",
                // SQLite sets the row id to 0 after a command.
                Some("INSERT" | "REPLACE") if sqlite.last_insert_rowid() != 0 => {
                    "SELECT changes(), last_insert_rowid()"
                }
                _ => continue,
            };
            let ours = in_tidegate(&mut session, values).await?;
            assert_eq!(ours, in_sqlite(&sqlite, values)?, "after {line}");
        }
    }
    let fired = "INSERT INTO events VALUES (1)";
    session.execute_script(ASKS_FOR_ID).await?;
    let refused = in_tidegate(&mut session, fired)
        .await
        .err()
        .context(fired)?;
    ensure!(
        refused.to_string().contains("last_insert_rowid()"),
        "{refused}"
    );
    for sql in [
        "DELETE FROM notes_data",
        "REPLACE INTO notes_content (id) VALUES (1)",
        "DROP TABLE p_idx",
        "CREATE TRIGGER t AFTER INSERT ON posts BEGIN DELETE FROM p_docsize; END",
    ] {
        let refused = in_tidegate(&mut session, sql).await.err().context(sql)?;
        ensure!(refused.to_string().contains("shadow table"), "{refused}");
    }
    Ok(())
}

#[tokio::test]
async fn suspended_transactions_share_an_index_without_waiting_for_each_other() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let engine = engine(&dir)?;
    let mut other = engine.session();
    other.set_lock_timeout(Some(Duration::ZERO));
    run(&mut other, "CREATE VIRTUAL TABLE f USING fts5(a)").await?;
    let mut sessions = [engine.session(), engine.session()];
    let count = async |session: &mut Session| -> Result<Option<i64>> {
        let found = run(session, "SELECT count(*) FROM f('word')").await?;
        Ok(found.rows[0][0].as_integer())
    };
    // The second writes so much that its search indexes the queue.
    for (session, rows) in sessions.iter_mut().zip([1, 100]) {
        run(session, Isolation::ReadCommitted.begin_sql()).await?;
        let values = vec!["('word')"; rows].join(", ");
        run(session, &format!("INSERT INTO f VALUES {values}")).await?;
        ensure!(count(session).await? == Some(rows as i64));
        run(session, "INSERT INTO f VALUES ('word')").await?;
    }
    run(&mut other, "INSERT INTO f VALUES ('word')").await?;
    ensure!(count(&mut other).await? == Some(1));
    for session in &mut sessions {
        run(session, "COMMIT").await?;
    }
    ensure!(count(&mut other).await? == Some(104));
    run(&mut other, "INSERT INTO f(f) VALUES ('integrity-check')").await?;
    Ok(())
}

#[tokio::test]
async fn the_index_of_a_fulltext_key_proposes_every_row_that_a_scan_finds() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut session = engine(&dir)?.session();
    let steps = [
        "CREATE TABLE t (id INTEGER PRIMARY KEY, u UNIQUE, a, b, more); \
         INSERT INTO t (u, a, b) VALUES (1, 'Harbour pilot', NULL), (2, 'the ÄRGER', 'harbours'), (3, 'pilot', 'boat'); \
         CREATE INDEX \"t.k\" ON t (a, b) WHERE 'fulltext' = ''",
        "INSERT INTO t (a) VALUES ('open sea'); UPDATE t SET b = 'harbour', id = id + 10 WHERE id > 2",
        "REPLACE INTO t (u, a) VALUES (1, 'pilot in the harbour'); INSERT INTO t (id, a) VALUES (1, 'ärger')",
        "ALTER TABLE t DROP COLUMN more; INSERT INTO t (a) VALUES ('harbour pilot')",
        "ALTER TABLE t RENAME TO v; INSERT INTO v (b) VALUES ('ärger'); ALTER TABLE v RENAME TO t",
    ];
    for step in steps {
        session.execute_script(step).await?;
        for wanted in [
            "'harbour ärger', 0",
            "'+pilot +harb*', 1",
            "'\"the ärger\" -boat', 1",
        ] {
            let search = format!("SELECT id FROM t WHERE mysql_match({wanted}, t.a, t.b)");
            let scanned = run(&mut session, &format!("{search} OR id IS NULL")).await?;
            ensure!(!scanned.rows.is_empty(), "{search}");
            assert_eq!(
                run(&mut session, &search).await?.rows,
                scanned.rows,
                "{step}: {search}"
            );
            let plan = run(&mut session, &format!("EXPLAIN QUERY PLAN {search}")).await?;
            ensure!(format!("{:?}", plan.rows).contains("SEARCH t"), "{plan:?}");
        }
    }
    Ok(())
}

/// Each kind of content, with enough rows for segments of several blocks.
const FILE: &str = "
    CREATE TABLE posts (id INTEGER PRIMARY KEY, body TEXT);
    CREATE VIRTUAL TABLE \"Own\" USING fts5(body, tokenize = porter);
    CREATE VIRTUAL TABLE outer_ USING fts5(body, content = posts, content_rowid = id, prefix = 2);
    CREATE VIRTUAL TABLE bare USING fts5(body, content = '');
    INSERT INTO own (own, rank) VALUES ('rank', 'bm25(2.0)');
    CREATE VIEW found AS SELECT rowid AS id, rank FROM outer_ WHERE outer_ MATCH 'w3';
    CREATE TRIGGER added AFTER INSERT ON posts BEGIN
        INSERT INTO own (rowid, body) VALUES (new.id, new.body);
        INSERT INTO outer_ (rowid, body) VALUES (new.id, new.body);
        INSERT INTO bare (rowid, body) VALUES (new.id, new.body);
    END;
    CREATE TRIGGER removed BEFORE DELETE ON posts BEGIN
        DELETE FROM own WHERE rowid = old.id;
        DELETE FROM outer_ WHERE rowid = old.id;
        INSERT INTO bare (bare, rowid, body) VALUES ('delete', old.id, old.body);
    END";

/// Runs on the file, before the kill, after the promotion, and on the copies.
const WRITES: &str = "
    INSERT INTO posts (body) WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 600)
        SELECT 'running w' || (i % 7) || ' x' || i || ' w' || (i % 11) FROM n;
    DELETE FROM posts WHERE id % 13 = (SELECT count(*) % 13 FROM posts)";

/// Each gives one text.
const QUESTIONS: [&str; 5] = [
    "SELECT group_concat(s) FROM (SELECT printf('%d %.6f %s', rowid, rank, snippet(own, 0, '[', ']', '', 3)) AS s \
     FROM own('run w5') ORDER BY rank, rowid LIMIT 50)",
    "SELECT group_concat(s) FROM (SELECT printf('%d %.6f', id, rank) AS s FROM found ORDER BY id)",
    "SELECT group_concat(rowid) FROM outer_('x5*')",
    "SELECT group_concat(rowid) FROM bare('w1 NOT w2')",
    "SELECT group_concat(sql) FROM (SELECT sql FROM sqlite_schema WHERE rootpage = 0 ORDER BY name)",
];

#[tokio::test]
async fn an_index_survives_import_repair_kill_promotion_dump_and_restore() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let place = |name: &str| dir.path().join(name);
    let (file, data) = (place("original.db"), place("n1"));
    Connection::open(&file)?.execute_batch(&format!("{FILE}; {WRITES}"))?;
    command(&["import", text(&file)?, "--data-dir", text(&data)?]).await?;
    let original = Connection::open(&file)?;
    original.execute_batch(&format!("{WRITES}; {WRITES}"))?;

    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    sql(&nodes[0], WRITES).await?;
    sql(
        &nodes[0],
        "ALTER TABLE own RENAME TO away; ALTER TABLE away RENAME TO \"Own\"",
    )
    .await?;
    original.execute_batch("ALTER TABLE own RENAME TO away; ALTER TABLE away RENAME TO \"Own\"")?;
    are_equal(&nodes[0], &[]).await?;
    planted_block_is_repaired(&mut nodes[1]).await?;
    nodes[0].kill()?;
    promote(&nodes[1], &["--accept-loss", "any"]).await?;
    sql(&nodes[1], WRITES).await?;

    let dump = sql(&nodes[1], ".dump").await?;
    let dumped = Connection::open_in_memory()?;
    dumped.execute_batch(&dump)?;
    let mut loaded = engine(&dir)?.session();
    loaded.execute_script(&dump).await?;
    let plain = restored_file(&nodes[1], dir.path()).await?;
    let restored = Connection::open(&plain)?;
    for question in QUESTIONS {
        let right = ask(&original, question)?;
        assert_eq!(sql(&nodes[1], question).await?.trim(), right, "served");
        assert_eq!(
            run(&mut loaded, question).await?.rows,
            [[right.as_str().into()]]
        );
        assert_eq!(ask(&dumped, question)?, right, "dumped");
        assert_eq!(ask(&restored, question)?, right, "restored");
    }
    for sqlite in [&dumped, &restored] {
        assert_eq!(ask(sqlite, "PRAGMA integrity_check")?, "ok");
        sqlite.execute_batch(WRITES)?;
        for table in ["own", "outer_", "bare"] {
            let check =
                format!("INSERT INTO {table} ({table}, rank) VALUES ('integrity-check', 1)");
            sqlite.execute_batch(&check).context(check)?;
        }
    }
    Ok(())
}

async fn planted_block_is_repaired(replica: &mut Node) -> Result<()> {
    replica.stop()?;
    let plant = "UPDATE own_data SET block = zeroblob(length(block)) WHERE id = (SELECT max(id) FROM own_data)";
    ensure!(Connection::open(replica.database())?.execute(plant, [])? == 1);
    replica.spawn()?;
    never_ready_while_diverging(replica).await?;
    let (code, said) = converge(replica, &[]).await?;
    ensure!(
        code == 1 && said.to_lowercase().contains("own_data"),
        "{said}"
    );
    are_equal(replica, &["--repair"]).await?;
    replica.wait_ready(READY_LIMIT).await?;
    are_equal(replica, &[]).await
}
