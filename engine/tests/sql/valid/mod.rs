//! Statements that the engine alone rejects, accepts or answers otherwise than SQLite, asked through a session and of SQLite itself.

mod excluded;
mod fulltext;
mod grouped;
mod guards;
mod invalid;
mod json_values;
mod key_order;
mod like;
mod nested;
mod parameters;
mod pragmas;
mod queries;
mod quotes;
mod rare;
mod replace_cycles;
mod triggers;
mod upserts;

use std::sync::Arc;

use rusqlite::types::{Value as SqliteValue, ValueRef};
use tidegate_engine::store::Synchronous;
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Error, Params, Session, Value};
use tokio::runtime::Runtime;

/// Column names and rows, or the primary code of the error.
type Outcome = Result<(Vec<String>, Vec<Vec<Value>>), String>;

/// A node and a SQLite that are told the same.
struct Twins {
    runtime: Runtime,
    engine: Arc<Engine>,
    session: Session,
    sqlite: rusqlite::Connection,
    _dir: tempfile::TempDir,
}

const SHOP: &str = "
    CREATE TABLE t(id INTEGER PRIMARY KEY, a INT, s TEXT COLLATE NOCASE, b);
    INSERT INTO t VALUES (1, 1, '1', 'x'), (2, 2, 'A', 2), (3, NULL, 'b', '2');
    CREATE TABLE u(k INT PRIMARY KEY, v INT, w TEXT);
    INSERT INTO u VALUES (1, 5, '1'), (2, 6, 'a'), (7, 7, '2');
    CREATE TABLE one(n INT);
    INSERT INTO one VALUES (2), (3);
    CREATE TABLE log(x, y);";

impl Twins {
    fn with(schema: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut options = patient_options(dir.path());
        options.synchronous = Synchronous::Normal;
        let engine = Engine::open(options).unwrap();
        engine.start_primary("n1", "test").unwrap();
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let mut twins = Self {
            runtime: runtime.enable_all().build().unwrap(),
            session: engine.session(),
            engine,
            sqlite: rusqlite::Connection::open_in_memory().unwrap(),
            _dir: dir,
        };
        twins.run(schema);
        twins
    }

    /// Runs a script on both.
    fn run(&mut self, script: &str) {
        let ran = self.runtime.block_on(self.session.execute_script(script));
        ran.unwrap_or_else(|error| panic!("{script}\n  fails: {error}"));
        self.sqlite.execute_batch(script).unwrap();
    }

    fn ask(&mut self, sql: &str, params: Params) -> Result<tidegate_engine::ResultSet, Error> {
        (self.runtime).block_on(self.session.execute(sql, params, true))
    }

    fn ask_sqlite(&self, sql: &str, values: &[Value]) -> rusqlite::Result<Outcome> {
        let mut statement = self.sqlite.prepare(sql)?;
        let names = Vec::from_iter(statement.column_names().into_iter().map(String::from));
        let values = values.iter().map(|value| match value {
            Value::Null => SqliteValue::Null,
            Value::Integer(i) => (*i).into(),
            Value::Real(r) => (*r).into(),
            Value::Text(t) => t.clone().into(),
            Value::Blob(b) => b.clone().into(),
        });
        let found = statement.query_map(rusqlite::params_from_iter(values), |row| {
            let value = |i| match row.get_ref_unwrap(i) {
                ValueRef::Null => Value::Null,
                ValueRef::Integer(i) => Value::Integer(i),
                ValueRef::Real(r) => Value::Real(r),
                ValueRef::Text(t) => Value::Text(String::from_utf8_lossy(t).into()),
                ValueRef::Blob(b) => Value::Blob(b.to_vec()),
            };
            Ok((0..names.len()).map(value).collect())
        })?;
        let rows = found.collect::<rusqlite::Result<_>>()?;
        Ok(Ok((names, rows)))
    }

    /// Asks both, SQLite with `values` by position, and says how they differ. Rows without ORDER BY may come in any order.
    fn difference(&mut self, sql: &str, params: Params, values: &[Value]) -> Option<String> {
        let answer = self.ask(sql, params);
        let why = answer.as_ref().err().map(ToString::to_string);
        let mut ours: Outcome = match answer {
            Ok(result) => Ok((
                result.columns.into_iter().map(|c| c.name).collect(),
                result.rows,
            )),
            Err(error) => Err(error
                .code()
                .as_str()
                .split('_')
                .nth(1)
                .unwrap_or_default()
                .into()),
        };
        let mut theirs = self.ask_sqlite(sql, values).unwrap_or_else(|error| {
            let code = error.sqlite_error().map(|error| error.extended_code & 0xff);
            Err(match code {
                Some(rusqlite::ffi::SQLITE_CONSTRAINT) => "CONSTRAINT".into(),
                Some(rusqlite::ffi::SQLITE_MISMATCH) => "MISMATCH".into(),
                _ => "ERROR".into(),
            })
        });
        for (_, rows) in [&mut ours, &mut theirs].into_iter().flatten() {
            if !sql.contains("ORDER BY") {
                rows.sort_by_key(|row| format!("{row:?}"));
            }
        }
        (ours != theirs)
            .then(|| format!("{sql}\n  Tidegate: {ours:?} {why:?}\n  SQLite: {theirs:?}"))
    }

    /// Each statement, one on each line, fails on the node with these words.
    fn fail_with(&mut self, words: &str, statements: &str) {
        for sql in statements.lines() {
            let error = self.ask(sql, Params::default()).expect_err(sql);
            assert!(format!("{error:?}").contains(words), "{sql}: {error}");
        }
    }

    /// Runs the statements, one on each line, on both. One that begins with `!` fails in SQLite, and no other.
    fn same(&mut self, statements: &str) {
        let mut differences = Vec::new();
        for line in statements.lines().map(str::trim).filter(|l| !l.is_empty()) {
            let sql = line.trim_start_matches('!');
            if sql == line && !sql.starts_with("PRAGMA") {
                (self.sqlite.prepare(sql)).unwrap_or_else(|error| panic!("{sql}: {error}"));
            }
            differences.extend(self.difference(sql, Params::default(), &[]));
        }
        assert!(differences.is_empty(), "{}", differences.join("\n"));
        if statements.contains("CREATE TRIGGER") {
            let renewed = self.runtime.block_on(self.engine.renew_triggers());
            assert_eq!(renewed.unwrap(), [""; 0], "rewritten a second time");
        }
    }
}

impl Drop for Twins {
    fn drop(&mut self) {
        self.engine.shutdown();
    }
}
