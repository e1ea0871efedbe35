//! Each workaround of the gate is needed, and helps: with it the engine answers as SQLite does, and without it not.
//!
//! The gate and the engine run on the test's thread, for which alone a workaround can be turned off.

use std::path::Path;

use rusqlite::types::ValueRef;
use tidegate_engine::adapter::Connection;
use tidegate_engine::statement_gate::{
    GateWorkaround, KeyedWrite, Limits, SchemaFacts, inspect_with_outline,
};
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Error, Store, Value};

const CASES: &str = include_str!("workarounds.sql");
/// Follows the statements that only a session can run, such as those that fill an FTS5 table.
const SERVED: &str = "-- so far through a session";
/// Precedes a query for the right rows, where a later SQLite than the linked one has changed its answer.
const NEWER: &str = "-- SQLite 3.55 answers as: ";

type Rows = Vec<Vec<Value>>;

#[test]
fn the_engine_is_wrong_without_each_workaround_and_right_with_it() {
    let all = || {
        GateWorkaround::ALL
            .iter()
            .filter_map(|it| problem(*it))
            .collect::<Vec<_>>()
    };
    let thread = std::thread::Builder::new().stack_size(tidegate_sql::STACK_BYTES);
    let problems = thread.spawn(all).unwrap().join().unwrap();
    assert!(problems.is_empty(), "{}", problems.join("\n"));
    assert_eq!(CASES.matches("\n-- ## ").count(), GateWorkaround::ALL.len());
}

fn problem(workaround: GateWorkaround) -> Option<String> {
    let Some((_, rest)) = CASES.split_once(&format!("\n-- ## {workaround:?}\n")) else {
        return Some(format!("{workaround:?} has no case in workarounds.sql"));
    };
    let mut script: Vec<&str> = rest.lines().take_while(|line| !line.is_empty()).collect();
    let refusal = script.pop_if(|line| line.starts_with("-- refused: "));
    let newer = script.pop_if(|line| line.starts_with(NEWER));
    let right = match newer {
        Some(line) => of_sqlite(&[&line[NEWER.len()..]]),
        None => of_sqlite(&script),
    };
    match of_engine(&script) {
        Ok(rows) if rows == right && refusal.is_none() => {}
        Err(Error::Refused { reason, .. }) if refusal.is_some_and(|it| it.ends_with(reason)) => {}
        other => {
            return Some(format!(
                "{workaround:?} gives {other:?}, and SQLite {right:?}"
            ));
        }
    }
    match workaround.without(|| of_engine(&script)) {
        Ok(rows) if rows == right => {
            Some(format!("{workaround:?} is no longer needed for its case"))
        }
        Err(Error::Refused { reason, .. }) => Some(format!(
            "without {workaround:?}, {reason} hides the engine's answer"
        )),
        _ => None,
    }
}

/// The rows of the last statement.
fn of_engine(script: &[&str]) -> Result<Rows, Error> {
    let dir = tempfile::tempdir().unwrap();
    let served = script.iter().position(|line| *line == SERVED);
    if let Some(end) = served {
        serve(dir.path(), &script[..end].concat());
    }
    let script = &script[served.map_or(0, |end| end + 1)..];
    let store = Store::open(dir.path()).unwrap();
    let mut connection = store.capturing(true).unwrap();
    connection.execute("BEGIN", &[]).unwrap();
    let mut rows = Vec::new();
    for sql in script {
        let facts = SchemaFacts::read(&mut connection)?;
        rows = run(&mut connection, sql, &facts).map_err(|error| facts.explain(error))?;
    }
    Ok(sorted(rows))
}

fn serve(dir: &Path, script: &str) {
    let engine = Engine::open(patient_options(dir)).unwrap();
    engine.start_primary("n1", "test").unwrap();
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().build().unwrap();
    runtime
        .block_on(engine.session().execute_script(script))
        .unwrap();
    engine.shutdown();
}

fn run(connection: &mut Connection, sql: &str, facts: &SchemaFacts) -> Result<Rows, Error> {
    let (inspected, outline) =
        inspect_with_outline(sql, Default::default(), facts, &Limits::default())?;
    if let Some(tracing) = &outline.tracing {
        let sql = &inspected.sql;
        return connection.with_tracing(sql, tracing, |it| it.query_all(sql, &[]));
    }
    let Some(write) = KeyedWrite::of(&inspected, &inspected.sql, facts) else {
        return connection.query_all(&inspected.sql, &[]);
    };
    for row in connection.query_all(&write.rows, &[])? {
        connection.execute(&write.step, &row[1..])?;
    }
    Ok(Vec::new())
}

fn of_sqlite(script: &[&str]) -> Rows {
    let sqlite = rusqlite::Connection::open_in_memory().unwrap();
    let (last, before) = script.split_last().unwrap();
    sqlite.execute_batch(&before.join("\n")).unwrap();
    let mut statement = sqlite.prepare(last).unwrap();
    let count = statement.column_count();
    let rows = statement.query_map([], |row| {
        let value = |at| match row.get_ref_unwrap(at) {
            ValueRef::Null => Value::Null,
            ValueRef::Integer(number) => Value::Integer(number),
            ValueRef::Real(number) => Value::Real(number),
            ValueRef::Text(text) => Value::Text(String::from_utf8_lossy(text).into()),
            ValueRef::Blob(bytes) => Value::Blob(bytes.to_vec()),
        };
        Ok((0..count).map(value).collect())
    });
    sorted(rows.unwrap().map(Result::unwrap).collect())
}

fn sorted(mut rows: Rows) -> Rows {
    rows.sort_by_key(|row| format!("{row:?}"));
    rows
}
