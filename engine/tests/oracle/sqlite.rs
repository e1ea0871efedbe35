//! C SQLite, which knows the answers, and whether a question has only one.
//!
//! Some questions leave the answer to the plan: a LIMIT without an order, a column beside an
//! aggregate, which of two spellings stands for a group. So where Tidegate differs, SQLite is asked
//! again with its tables read in other orders, its views stored, and without indexes of its own making or
//! anybody's. If that changes its answer, there was nothing to be right about.
//!
//! A statement that was made shorter may join everything with everything. So one that takes long, or
//! gives many rows, is given up.

use std::sync::{Arc, Mutex, Once, PoisonError};
use std::time::{Duration, Instant};

use rusqlite::config::DbConfig;
use rusqlite::types::{ToSqlOutput, Value as Owned, ValueRef};
use rusqlite::{Connection, InterruptHandle, params_from_iter};
use tidegate_engine::Value;
use tidegate_engine::names::quote;

use crate::answer::{Answer, Named};
use crate::script::{Question, Setup};

/// Longest statement.
const TIME_MAX: Duration = Duration::from_millis(300);
/// Orders in which tables are read. With two, the first and the last of any three rows would always be the same.
const ORDERS: [&str; 5] = [
    "rowid DESC",
    "rowid",
    "rowid % 2, rowid",
    "rowid % 2 DESC, rowid DESC",
    "rowid % 3 = 2 DESC, rowid",
];
/// Most rows of an answer.
const ROWS_MAX: usize = 2_000;

/// What runs at the moment, and since when.
static RUNNING: Mutex<Vec<(Instant, Arc<InterruptHandle>)>> = Mutex::new(Vec::new());
static WATCH: Once = Once::new();

/// A database in memory.
pub struct Sqlite(Connection);

impl Sqlite {
    /// Without foreign keys, so that rows come in whatever they refer to.
    pub fn new() -> Self {
        let connection = Connection::open_in_memory().expect("memory");
        for config in [
            DbConfig::SQLITE_DBCONFIG_DQS_DML,
            DbConfig::SQLITE_DBCONFIG_DQS_DDL,
        ] {
            connection
                .set_db_config(config, false)
                .expect("it is known");
        }
        connection
            .execute_batch("PRAGMA foreign_keys = OFF")
            .expect("it is known");
        Self(connection)
    }

    pub fn enforce_foreign_keys(&self) {
        self.0
            .execute_batch("PRAGMA foreign_keys = ON")
            .expect("it is known");
    }

    /// The same database, read in other ways.
    pub fn others(setup: &Setup) -> Vec<Self> {
        let load = || {
            let other = Self::new();
            for statement in setup.statements() {
                other.ask(&statement);
            }
            other
        };
        let scanned = load();
        let pragmas = "PRAGMA reverse_unordered_selects = ON; PRAGMA automatic_index = OFF";
        scanned.0.execute_batch(pragmas).expect("they are known");
        // With an index, `(a, b) IN (SELECT …)` converts a where b has to be converted.
        let unindexed = load();
        let indexes = "SELECT 'DROP INDEX \"' || name || '\"' FROM sqlite_schema WHERE type = 'index' \
                       AND sql IS NOT NULL";
        if let Answer::Rows(drops) = unindexed.ask(&Question::plain(indexes)) {
            let drops = drops.iter().filter_map(|row| row[0].as_text());
            drops.for_each(|drop| unindexed.0.execute_batch(drop).expect("it is there"));
        }
        let turned = |order: &str| {
            let other = load();
            other
                .0
                .execute_batch("PRAGMA legacy_alter_table = ON")
                .expect("it is known");
            for table in &setup.tables {
                let (name, base) = (quote(&table.name), quote(&format!("{} base", table.name)));
                let rows = match table.options {
                    "" => format!("* FROM {base}"),
                    _ => {
                        let columns: Vec<&str> = table.columns.iter().map(|c| &*c.0).collect();
                        let numbered =
                            format!("SELECT *, row_number() OVER () AS rowid FROM {base}");
                        format!("{} FROM ({numbered})", columns.join(", "))
                    }
                };
                // A LIMIT keeps the order from being taken for needless.
                let turn = format!(
                    "ALTER TABLE {name} RENAME TO {base}; CREATE VIEW {name} AS SELECT {rows} \
                     ORDER BY {order} LIMIT -1"
                );
                other.0.execute_batch(&turn).ok();
            }
            other
        };
        // What an aggregate shows of no rows at all hangs on whether a view is a part of the question.
        let stored = Self::new();
        for statement in setup.statements() {
            let view = statement.sql.strip_prefix("CREATE VIEW ");
            let table = view.map(|rest| Question::plain(format!("CREATE TABLE {rest}")));
            stored.ask(&table.unwrap_or(statement));
        }
        let mut others = vec![scanned, unindexed, stored];
        others.extend(ORDERS.map(turned));
        others
    }

    /// The same database, whose statements have all run without any index that is not a key.
    pub fn unindexed(setup: &Setup) -> Self {
        let other = Self::new();
        other.ask(&Question::plain("PRAGMA automatic_index = OFF"));
        let statements = setup.statements();
        let (tables, after) = statements.split_at(statements.len() - setup.after.len());
        tables.iter().for_each(|it| drop(other.ask(it)));
        other.enforce_foreign_keys();
        for statement in after
            .iter()
            .filter(|it| !it.sql.starts_with("CREATE INDEX"))
        {
            other.ask(statement);
        }
        other
    }

    /// The table and the key of each row whose parent is missing.
    pub fn orphans(&self) -> Vec<Vec<Value>> {
        let queries = r#"SELECT format('SELECT %Q, "%w" FROM "%w" AS child WHERE "%w" NOT NULL AND NOT EXISTS
            (SELECT 1 FROM "%w" WHERE id = +child."%w")', name, "from", name, "from", "table", "from")
            FROM sqlite_schema, pragma_foreign_key_list(name) WHERE type = 'table'"#;
        let queries = self
            .rows(queries, &[], &mut Vec::new())
            .unwrap_or_default()
            .concat();
        let orphans = |query: &Value| self.rows(query.as_text()?, &[], &mut Vec::new()).ok();
        queries.iter().filter_map(orphans).flatten().collect()
    }

    pub fn ask(&self, question: &Question) -> Answer {
        self.ask_named(question).0
    }

    pub fn ask_named(&self, question: &Question) -> Named {
        question.run(|sql, values| {
            let mut names = Vec::new();
            (self.execute(sql, &values, &mut names), names)
        })
    }

    fn execute(&self, sql: &str, values: &[Value], names: &mut Vec<String>) -> Answer {
        WATCH.call_once(|| drop(std::thread::spawn(watch)));
        let handle = Arc::new(self.0.get_interrupt_handle());
        running(|all| all.push((Instant::now(), handle.clone())));
        let rows = self.rows(sql, values, names);
        running(|all| all.retain(|(_, other)| !Arc::ptr_eq(other, &handle)));
        match rows {
            Ok(rows) if rows.len() > ROWS_MAX => Answer::Late,
            Ok(rows) => Answer::Rows(rows),
            Err(error) => match error.sqlite_error_code() {
                Some(rusqlite::ErrorCode::OperationInterrupted) => Answer::Late,
                _ => Answer::Failed(error.to_string()),
            },
        }
    }

    fn rows(
        &self,
        sql: &str,
        values: &[Value],
        names: &mut Vec<String>,
    ) -> rusqlite::Result<Vec<Vec<Value>>> {
        let mut statement = self.0.prepare(sql)?;
        names.extend(statement.column_names().into_iter().map(String::from));
        let columns = statement.column_count();
        let mut rows = statement.query(params_from_iter(values.iter().map(parameter)))?;
        let mut found = Vec::new();
        while let Some(row) = rows.next()?
            && found.len() <= ROWS_MAX
        {
            let values = (0..columns).map(|at| row.get_ref(at).map(to_value));
            found.push(values.collect::<rusqlite::Result<_>>()?);
        }
        Ok(found)
    }
}

fn running<T>(change: impl FnOnce(&mut Vec<(Instant, Arc<InterruptHandle>)>) -> T) -> T {
    change(&mut RUNNING.lock().unwrap_or_else(PoisonError::into_inner))
}

fn watch() {
    loop {
        std::thread::sleep(TIME_MAX / 10);
        running(|all| {
            let late = all.iter().filter(|(since, _)| since.elapsed() > TIME_MAX);
            late.for_each(|(_, handle)| handle.interrupt());
        });
    }
}

fn parameter(value: &Value) -> ToSqlOutput<'static> {
    ToSqlOutput::Owned(match value {
        Value::Null => Owned::Null,
        Value::Integer(number) => Owned::Integer(*number),
        Value::Real(number) => Owned::Real(*number),
        Value::Text(text) => Owned::Text(text.clone()),
        Value::Blob(bytes) => Owned::Blob(bytes.clone()),
    })
}

fn to_value(value: ValueRef<'_>) -> Value {
    match value {
        ValueRef::Null => Value::Null,
        ValueRef::Integer(number) => Value::Integer(number),
        ValueRef::Real(number) => Value::Real(number),
        ValueRef::Text(text) => Value::Text(String::from_utf8_lossy(text).into_owned()),
        ValueRef::Blob(bytes) => Value::Blob(bytes.to_vec()),
    }
}
