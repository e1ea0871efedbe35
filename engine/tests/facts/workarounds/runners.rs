//! Runs the statements of a case on SQLite, on the bare engine or through Tidegate, and prints each outcome.

use std::collections::HashMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use rusqlite::types::ValueRef;
use tempfile::TempDir;
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Error, Params, Value};
use turso_core as tc;

use super::case::{Case, Step};

type Rows = Vec<Vec<Value>>;

pub fn of_sqlite(case: &Case<'_>) -> Vec<String> {
    let dir = directory(&case.file);
    let connections = [(); 2].map(|()| sqlite(dir.path()));
    let run = |step: &Step<'_>| {
        let mut statement = connections[step.connection].prepare(step.sql)?;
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
        rows?.collect::<rusqlite::Result<Rows>>()
    };
    case.steps.iter().map(run).map(print).collect()
}

pub fn of_session(case: &Case<'_>) -> Vec<String> {
    let dir = tempfile::tempdir().unwrap();
    let engine = Engine::open(patient_options(dir.path())).unwrap();
    engine.start_primary("n1", "test").unwrap();
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().build().unwrap();
    let mut sessions = [engine.session(), engine.session()];
    let outcomes = Vec::from_iter(case.steps.iter().map(|step| {
        let run = sessions[step.connection].execute(step.sql, Params::default(), true);
        match runtime.block_on(run) {
            Err(Error::Panicked(_)) => "panic".to_owned(),
            outcome => print(outcome.map(|result| result.rows)),
        }
    }));
    drop(sessions);
    engine.shutdown();
    outcomes
}

/// A statement that occurs twice is prepared once, as the adapter would.
pub fn of_engine(case: &Case<'_>) -> Vec<String> {
    let dir = directory(&case.file);
    let connections = [(); 2].map(|()| bare(dir.path()));
    let mut kept = HashMap::<String, tc::Statement>::new();
    let mut run = |step: &Step<'_>| -> tc::Result<Rows> {
        let connection = connections[step.connection].clone()?;
        let mut statement = kept
            .remove(step.sql)
            .map_or_else(|| connection.prepare(step.sql), Ok)?;
        let rows = statement.run_collect_rows()?;
        statement.reset()?;
        kept.insert(step.sql.to_owned(), statement);
        Ok(rows
            .iter()
            .map(|row| row.iter().map(from_core).collect())
            .collect())
    };
    let contained =
        |step| catch_unwind(AssertUnwindSafe(|| run(step))).map_or("panic".to_owned(), print);
    case.steps.iter().map(contained).collect()
}

/// Connects to the engine without the adapter's dialect, functions and files.
pub fn bare(dir: &Path) -> tc::Result<Arc<tc::Connection>> {
    let options = tc::OpenOptions::new(Arc::new(tc::SqliteDialect));
    let database = tc::Database::open(
        Arc::new(tc::UnixIO::new()?),
        dir.join("db").to_str().unwrap(),
        options,
    )?;
    let connection = database.connect(tc::ConnectOpts::new())?;
    connection.set_sync_mode(tc::SyncMode::Off);
    connection.set_foreign_keys_enabled(true);
    Ok(connection)
}

/// Makes a directory in whose database SQLite has run these statements.
pub fn directory(statements: &[&str]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    for sql in statements {
        sqlite(dir.path()).execute_batch(sql).unwrap();
    }
    dir
}

pub fn sqlite(dir: &Path) -> rusqlite::Connection {
    let connection = rusqlite::Connection::open(dir.join("db")).unwrap();
    let settings = "PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; PRAGMA foreign_keys = ON";
    connection.execute_batch(settings).unwrap();
    connection
}

fn from_core(value: &tc::Value) -> Value {
    match value {
        tc::Value::Null => Value::Null,
        tc::Value::Numeric(tc::Numeric::Integer(number)) => Value::Integer(*number),
        tc::Value::Numeric(tc::Numeric::Float(number)) => Value::Real((*number).into()),
        tc::Value::Text(text) => Value::Text(text.as_str().to_owned()),
        tc::Value::Blob(bytes) => Value::Blob(bytes.to_vec()),
    }
}

fn print(outcome: Result<Rows, impl std::fmt::Display>) -> String {
    let value = |value: &Value| match value {
        Value::Null => "NULL".to_owned(),
        Value::Integer(number) => number.to_string(),
        Value::Real(number) => format!("{number:?}"),
        Value::Text(text) => format!("'{text}'"),
        Value::Blob(bytes) => format!("x'{}'", hex::encode(bytes)),
    };
    let row = |row: &Vec<Value>| Vec::from_iter(row.iter().map(value)).join(", ");
    match outcome {
        Ok(rows) if rows.is_empty() => "done".to_owned(),
        Ok(rows) => Vec::from_iter(rows.iter().map(row)).join("; "),
        Err(error) => format!(
            "error: {}",
            error.to_string().trim_start_matches("Parse error: ")
        ),
    }
}
