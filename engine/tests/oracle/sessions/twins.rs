//! Runs a script on a node and on SQLite.
//!
//! A script has one statement on each line. `B:` gives it to the second session. Parameter number n has the value n.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::sync::Arc;

use rusqlite::types::ValueRef;
use rusqlite::{Connection, ffi};
use tidegate_engine::ErrorCode;
use tidegate_engine::StatementOptions;
use tidegate_engine::session::SessionState;
use tidegate_engine::statement_gate::SessionValues;
use tidegate_engine::store::Synchronous;
use tidegate_engine::testing::{Copies, patient_options};
use tidegate_engine::{Engine, Error, Params, ResultSet, Session, Value};
use tokio::runtime::Runtime;

use crate::answer::{Answer, is_same};

/// How a statement can end without a difference.
pub const EQUAL: &str = "equal";
pub const SAME_ERROR: &str = "the same error";
pub const UNNAMED_ERROR: &str =
    "the error of a nested trigger under OR IGNORE has no code of its own";
const OTHER_CONSTRAINT: &str = "another constraint is checked first";
pub const NOT_ITS_TURN: &str = "skipped during the other session's transaction";
/// After these, the two databases may differ.
const ENDS_TRANSACTION: &str = "an error ends the transaction";
const NO_JOURNAL: &str = "what a wrong type leaves in a transaction depends on the plan";
pub const MISSED_ORPHAN: &str = "SQLite accepts a row that its own foreign_key_check reports";
/// It has no journal for a statement of which it expects only FAIL. Outside a transaction, it undoes that statement.
pub const KEPT_ORPHAN: &str = "SQLite reports a violated foreign key, and keeps the orphan";
const UNSTORED_TYPE: &str = "refused: a wrong type in a row that is not inserted";
pub const UNNAMED_REFUSAL: &str =
    "refused under OR IGNORE: OR REPLACE for a key that a trigger's upsert does not target";
const SEQUENCE_GAP: &str = "FAIL leaves a gap in a sequence";
/// sqlite.org/isolation.html leaves open whether a running SELECT sees such a change.
pub const CHANGED_SOURCE: &str = "a foreign key's action changes the rows that its INSERT selects";

type Rows = Vec<Vec<Value>>;

pub struct Twins {
    runtime: Runtime,
    copies: Copies,
    is_generated: bool,
    engine: Arc<Engine>,
    sessions: [Session; 2],
    sqlite: [Connection; 2],
    _dir: tempfile::TempDir,
}

pub struct Difference {
    pub line: usize,
    pub what: &'static str,
    ours: String,
    theirs: String,
}

impl Difference {
    /// What differs, with the name if it is a table.
    pub fn kind(&self) -> (&str, Option<&str>) {
        let table = self.ours.split(' ').next();
        (self.what, table.filter(|_| self.what == "table"))
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (what, ours, theirs) = (self.what, &self.ours, &self.theirs);
        write!(f, "-- {what}\n-- Tidegate: {ours}\n-- SQLite:   {theirs}")
    }
}

impl Twins {
    pub fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let mut options = patient_options(dir.path().join("d"));
        (options.synchronous, options.readers) = (Synchronous::Normal, 1);
        let engine = Engine::open(options).expect("an empty directory");
        engine.start_primary("n1", "oracle").expect("it may write");
        let connect = || {
            let sqlite = Connection::open(dir.path().join("sqlite")).expect("a file");
            let settings =
                "PRAGMA synchronous = 0; PRAGMA journal_mode = memory; PRAGMA foreign_keys = 1";
            sqlite.execute_batch(settings).expect("settings");
            sqlite
        };
        // As SQLite's connections have, each has asked for foreign keys.
        let session = || {
            let mut session = engine.session();
            session.restore(SessionState {
                drops_cascade: true,
                ..session.state()
            });
            session
        };
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        Self {
            runtime: runtime.enable_all().build().expect("a runtime"),
            sessions: [session(), session()],
            sqlite: [connect(), connect()],
            is_generated: false,
            copies: Copies::of(engine.store(), dir.path()).expect("copies"),
            engine,
            _dir: dir,
        }
    }

    /// Returns twins whose script ends with an index check and a restore.
    pub fn for_generator() -> Self {
        let mut twins = Self::new();
        twins.is_generated = true;
        twins
    }

    /// True when SQLite can prepare each statement.
    pub fn is_valid(script: &[String]) -> bool {
        let sqlite = Connection::open_in_memory().expect("memory");
        script.iter().all(|line| {
            let prepared = sqlite.prepare(line.trim_start_matches("B: "));
            prepared.map(|mut it| it.raw_execute().is_ok()).is_ok()
        })
    }

    /// Counts how the statements end, until the first difference.
    pub fn play(
        &mut self,
        script: &[String],
        tally: &mut BTreeMap<&'static str, u64>,
    ) -> Result<(), Difference> {
        for (line, text) in script.iter().enumerate() {
            let (at, sql) = session_of(text);
            let source = self.selected_children(at, sql);
            let ended = match self.turn(at, sql) {
                Err(it)
                    if ["table", "rows"].contains(&it.what)
                        && (source != self.selected_children(at, sql)
                            || self.agrees_if_read_first(&script[..line], at, sql)) =>
                {
                    CHANGED_SOURCE
                }
                ended => ended.map_err(|it| Difference { line, ..it })?,
            };
            *tally.entry(ended).or_default() += 1;
            if [
                ENDS_TRANSACTION,
                NO_JOURNAL,
                MISSED_ORPHAN,
                KEPT_ORPHAN,
                UNSTORED_TYPE,
                UNNAMED_REFUSAL,
                SEQUENCE_GAP,
                CHANGED_SOURCE,
            ]
            .contains(&ended)
            {
                break;
            }
        }
        let line = script.len() - 1;
        self.compare_replica()
            .map_err(|it| Difference { line, ..it })
    }

    /// The rows of the table that an INSERT selects from, if that is another one and refers to its target. With an INSERT
    /// trigger, SQLite reads them all first.
    fn selected_children(&self, at: usize, sql: &str) -> Option<Rows> {
        let behind = |word: &str| sql.split_once(word)?.1.split([' ', ')']).next();
        let (target, source) = (behind(" INTO ")?, behind(" FROM ")?);
        let rows = format!(
            "SELECT * FROM {source} WHERE '{target}' IN (SELECT \"table\" FROM pragma_foreign_key_list('{source}')) \
             AND NOT EXISTS (SELECT 1 FROM sqlite_schema WHERE sql LIKE '% INSERT ON {target} %')"
        );
        let is_due = target != source && self.sqlite[1 - at].is_autocommit();
        Some(is_due.then(|| ask_sqlite(&self.sqlite[at], &rows))?.ok()?.1)
    }

    /// For such an INSERT in a trigger: true when SQLite gives our result once the target has an idle INSERT trigger.
    fn agrees_if_read_first(&self, before: &[String], at: usize, sql: &str) -> bool {
        let triggers = before.iter().filter(|it| it.starts_with("CREATE TRIGGER"));
        let inserts = triggers.flat_map(|it| it.split(';')).filter(|it| {
            self.selected_children(at, it)
                .is_some_and(|rows| !rows.is_empty())
        });
        let targets = inserts.filter_map(|it| it.split_once(" INTO ")?.1.split(' ').next());
        let idle = String::from_iter(targets.map(|it| {
            format!("CREATE TEMP TRIGGER IF NOT EXISTS idle_{it} AFTER INSERT ON {it} BEGIN SELECT 1; END;")
        }));
        if idle.is_empty() {
            return false;
        }
        let mut again = Self::new();
        let mut turns = before.iter().map(|it| session_of(it));
        turns.all(|(at, sql)| again.turn(at, sql).is_ok())
            && again.sqlite[at].execute_batch(&idle).is_ok()
            && matches!(again.turn(at, sql), Ok(EQUAL | SAME_ERROR))
    }

    /// The rows that a failed statement keeps must be in the log too.
    fn compare_replica(&mut self) -> Result<(), Difference> {
        let found = match self.is_generated {
            true => self.copies.check(self.engine.store()),
            false => self.copies.compare(self.engine.store()),
        };
        same("replica", found.map_err(|e| e.to_string()), Ok(()))
    }

    fn turn(&mut self, at: usize, sql: &str) -> Result<&'static str, Difference> {
        if !self.sqlite[1 - at].is_autocommit() && !sql.starts_with("SELECT") {
            return Ok(NOT_ITS_TURN);
        }
        let ours = self.ask(at, sql);
        if let Err(Error::Refused { reason, .. }) = ours {
            self.take_over_values(at);
            return self.compare_tables(at).map(|()| reason);
        }
        let is_violation = ours
            .as_ref()
            .is_err_and(|it| it.code() == ErrorCode::ForeignKey);
        let orphans = is_violation.then(|| self.orphans(at));
        let theirs = ask_sqlite(&self.sqlite[at], sql);
        if orphans.is_some_and(|before| self.orphans(at) > before) {
            match &theirs {
                Ok(_) => return Ok(MISSED_ORPHAN),
                Err(it) if it.to_string().starts_with("FOREIGN KEY") => return Ok(KEPT_ORPHAN),
                Err(_) => {}
            }
        }
        let ended = match (&ours, &theirs) {
            (Ok(ours), Ok((names, rows))) => {
                same_rows("rows", "", &ours.rows, rows)?;
                let our_names = ours.columns.iter().map(|column| column.name.clone());
                same("column names", &our_names.collect(), names)?;
                EQUAL
            }
            (Err(ours), theirs)
                if ours.code() == ErrorCode::Datatype
                    && !theirs
                        .as_ref()
                        .is_err_and(|it| it.to_string().starts_with("cannot store"))
                    && self.may_skip_type(at, sql) =>
            {
                return Ok(UNSTORED_TYPE);
            }
            // SQLite goes on behind that row, and may come to a FAIL.
            (Err(ours), theirs)
                if self.may_hide_refusal(at, sql, ours)
                    && (theirs.is_ok() || self.compare_tables(at).is_err()) =>
            {
                return Ok(UNNAMED_REFUSAL);
            }
            (Err(ours), Err(theirs)) => compare_errors(ours, theirs)?,
            _ => return Err(differs("only one fails", ours.err(), theirs.err())),
        };
        self.compare_state(at, sql, ours, ended)
    }

    /// True when an error only names a trigger, whose upsert with a target can run under OR REPLACE.
    fn may_hide_refusal(&self, at: usize, sql: &str, error: &Error) -> bool {
        let has = |condition: &str| {
            let triggers =
                format!("SELECT 1 FROM sqlite_schema WHERE type = 'trigger' AND {condition}");
            !ask_sqlite(&self.sqlite[at], &triggers)
                .expect("triggers")
                .1
                .is_empty()
        };
        let message = error.to_string();
        message
            .split_once(" mismatch in trigger ")
            .is_some_and(|(_, name)| {
                has(&format!("name = '{name}' AND sql LIKE '%ON CONFLICT (%'"))
                    && (sql.contains("REPLACE") || has("sql LIKE '%REPLACE%'"))
            })
    }

    /// True when the statement or a trigger has a text for a number, and a clause that can skip its row.
    fn may_skip_type(&self, at: usize, sql: &str) -> bool {
        let triggers = "SELECT sql FROM sqlite_schema WHERE type = 'trigger'";
        let triggers = ask_sqlite(&self.sqlite[at], triggers).expect("triggers").1;
        let bodies = triggers.iter().filter_map(|row| row[0].as_text());
        let may_skip = |it: &str| it.contains(" ON CONFLICT") || it.contains("OR IGNORE");
        let mut statements = bodies.flat_map(|it| it.split(';')).chain([sql]);
        statements.any(|it| it.contains("'x'") && (may_skip(it) || sql.contains("OR IGNORE")))
    }

    /// After a statement that has `ended` alike on both.
    fn compare_state(
        &mut self,
        at: usize,
        sql: &str,
        ours: Result<ResultSet, Error>,
        ended: &'static str,
    ) -> Result<&'static str, Difference> {
        let is_open = !self.sqlite[at].is_autocommit();
        if is_open
            && matches!(ours, Err(Error::TransactionGone { .. }))
            && sql.contains("OR ROLLBACK")
        {
            return Ok(ENDS_TRANSACTION);
        }
        same("transaction", !self.sessions[at].is_autocommit(), is_open)?;
        let tables = (!sql.starts_with("CREATE")).then(|| self.compare_tables(at));
        if let Some(Err(found)) = tables {
            return match ours.as_ref().map_err(Error::code) {
                Err(_) if found.ours.contains("sqlite_sequence") => Ok(SEQUENCE_GAP),
                Err(ErrorCode::Mismatch | ErrorCode::Datatype) if is_open => Ok(NO_JOURNAL),
                _ => Err(found),
            };
        }
        let has_same_end =
            ended == SAME_ERROR && ours.as_ref().is_err_and(|it| leaves_known_id(sql, it));
        // The statements that SQLite runs for these, also inside FTS5, show in its values.
        if !["CREATE", "DROP", "ALTER", "UPDATE f "]
            .iter()
            .any(|verb| sql.starts_with(verb))
        {
            self.compare_values(at, ours.ok().filter(|_| sql != "REINDEX"), has_same_end)?;
        }
        self.take_over_values(at);
        Ok(ended)
    }

    /// How many rows of SQLite violate a foreign key that is enforced and due.
    fn orphans(&self, at: usize) -> usize {
        let sql = format!(
            "SELECT 1 FROM pragma_foreign_key_check c, sqlite_schema s, pragma_foreign_keys, pragma_defer_foreign_keys \
             WHERE s.name = c.\"table\" AND foreign_keys AND NOT defer_foreign_keys AND ({} OR sql NOT LIKE '%DEFERRED%')",
            self.sqlite[at].is_autocommit()
        );
        ask_sqlite(&self.sqlite[at], &sql).expect("orphans").1.len()
    }

    /// The second session binds by name where it can.
    fn ask(&mut self, at: usize, sql: &str) -> Result<ResultSet, Error> {
        let sqlite = &self.sqlite[at];
        let mut params = Params::default();
        // Another connection's change of the schema is noticed when a statement runs.
        ask_sqlite(sqlite, "SELECT 1 FROM sqlite_schema LIMIT 0").expect("the schema");
        if let Ok(statement) = sqlite.prepare(sql) {
            for number in 1..=statement.parameter_count() {
                let value = Value::Integer(number as i64);
                let name = statement.parameter_name(number).filter(|_| at == 1);
                params
                    .named
                    .extend(name.map(|name| (name.to_owned(), value.clone())));
                params.positional.push(name.map_or(value, |_| Value::Null));
            }
        }
        // As a Hrana stream does it.
        let is_legacy = sqlite.pragma_query_value(None, "legacy_alter_table", |row| row.get(0));
        let mut options = StatementOptions::default();
        options.plan.switches.legacy_alter_table =
            is_legacy == Ok(true) && sql.starts_with("ALTER");
        let sql = match sql.starts_with("PRAGMA legacy_alter_table") {
            true => "",
            false => sql,
        };
        (self.runtime).block_on(self.sessions[at].execute_with(sql, &options, params, true))
    }

    fn compare_tables(&mut self, at: usize) -> Result<(), Difference> {
        let tables = "SELECT name FROM pragma_table_list WHERE type = 'table' AND name NOT LIKE '%schema' \
 ORDER BY name = 'sqlite_sequence'";
        for table in ask_sqlite(&self.sqlite[at], tables).expect("tables").1 {
            let name = table[0].as_text().expect("a name");
            let sql = format!("SELECT * FROM \"{name}\"");
            let theirs = ask_sqlite(&self.sqlite[at], &sql).expect("rows").1;
            let ours = self.sessions[at].execute(&sql, Params::default(), true);
            let ours = self.runtime.block_on(ours);
            let ours = ours.map_err(|error| differs("table", error, name))?;
            same_rows("table", name, &ours.rows, &theirs)?;
        }
        Ok(())
    }

    fn compare_values(
        &self,
        at: usize,
        result: Option<ResultSet>,
        has_same_end: bool,
    ) -> Result<(), Difference> {
        let (ours, theirs) = (self.sessions[at].state().values, self.values_of_sqlite(at));
        // FTS5 runs statements of its own on SQLite's connection, also at COMMIT.
        let searches = "SELECT 1 FROM pragma_table_list WHERE type = 'virtual'";
        let searches = ask_sqlite(&self.sqlite[at], searches).expect("tables").1;
        let written = result.as_ref().filter(|it| it.last_insert_rowid.is_some());
        if searches.is_empty() || written.is_some() {
            same("changes()", ours.changes, theirs.changes)?;
        }
        // What an undone statement leaves in the other two depends on how far it came.
        if result.is_none() && theirs.changes == 0 && !has_same_end {
            return Ok(());
        }
        same(
            "last_insert_rowid()",
            ours.last_insert_rowid,
            theirs.last_insert_rowid,
        )?;
        if searches.is_empty() && result.is_some() {
            same("total_changes()", ours.total_changes, theirs.total_changes)?;
        }
        written.map_or(Ok(()), |it| {
            let expected = (theirs.changes as u64, Some(theirs.last_insert_rowid));
            same("count and id", (it.changes, it.last_insert_rowid), expected)
        })
    }

    fn values_of_sqlite(&self, at: usize) -> SessionValues {
        SessionValues {
            last_insert_rowid: self.sqlite[at].last_insert_rowid(),
            changes: self.sqlite[at].changes() as i64,
            total_changes: self.sqlite[at].total_changes() as i64,
        }
    }

    /// What was not compared must not show in later statements.
    fn take_over_values(&mut self, at: usize) {
        let mut state = self.sessions[at].state();
        state.values = self.values_of_sqlite(at);
        self.sessions[at].restore(state);
    }
}

impl Drop for Twins {
    fn drop(&mut self) {
        // An open transaction would be waited for.
        self.sessions = [self.engine.session(), self.engine.session()];
        self.engine.shutdown();
    }
}

fn session_of(line: &str) -> (usize, &str) {
    line.strip_prefix("B: ").map_or((0, line), |sql| (1, sql))
}

/// Whether SQLite checks a foreign key before or after it inserts depends on the plan, and FTS5 fails within statements
/// of its own. The id after a failed upsert is a documented difference.
fn leaves_known_id(sql: &str, error: &Error) -> bool {
    error.code() != ErrorCode::ForeignKey
        && !sql.contains("INTO f ")
        && !sql.contains("DO UPDATE SET")
}

fn ask_sqlite(sqlite: &Connection, sql: &str) -> rusqlite::Result<(Vec<String>, Rows)> {
    let mut statement = sqlite.prepare(sql)?;
    let names = Vec::from_iter(statement.column_names().into_iter().map(String::from));
    let values = rusqlite::params_from_iter(1..=statement.parameter_count() as i64);
    let rows = statement.query_map(values, |row| {
        let value = |at| match row.get_ref_unwrap(at) {
            ValueRef::Null => Value::Null,
            ValueRef::Integer(number) => Value::Integer(number),
            ValueRef::Real(number) => Value::Real(number),
            ValueRef::Text(text) => Value::Text(String::from_utf8_lossy(text).into()),
            ValueRef::Blob(bytes) => Value::Blob(bytes.to_vec()),
        };
        Ok((0..names.len()).map(value).collect())
    })?;
    let rows = rows.collect::<rusqlite::Result<_>>()?;
    Ok((names, rows))
}

fn compare_errors(ours: &Error, theirs: &rusqlite::Error) -> Result<&'static str, Difference> {
    let message = theirs.to_string();
    let code = match theirs.sqlite_error().map_or(1, |error| error.extended_code) {
        // The one of FTS5 has no extended code.
        ffi::SQLITE_CONSTRAINT | ffi::SQLITE_CONSTRAINT_PRIMARYKEY => ErrorCode::PrimaryKey,
        ffi::SQLITE_CONSTRAINT_ROWID => ErrorCode::RowId,
        ffi::SQLITE_CONSTRAINT_UNIQUE => ErrorCode::Unique,
        // SQLite implements RESTRICT as a trigger.
        _ if message.starts_with("FOREIGN KEY") => ErrorCode::ForeignKey,
        ffi::SQLITE_CONSTRAINT_NOTNULL => ErrorCode::NotNull,
        ffi::SQLITE_CONSTRAINT_CHECK => ErrorCode::Check,
        ffi::SQLITE_CONSTRAINT_TRIGGER => ErrorCode::Trigger,
        ffi::SQLITE_CONSTRAINT_DATATYPE => ErrorCode::Datatype,
        ffi::SQLITE_MISMATCH => ErrorCode::Mismatch,
        ffi::SQLITE_CORRUPT_VTAB => ErrorCode::CorruptVirtualTable,
        _ => ErrorCode::Error,
    };
    let is_of_row = |code: ErrorCode| {
        code.is_constraint() && code != ErrorCode::Constraint || code == ErrorCode::Mismatch
    };
    match ours.code() {
        same if same == code => Ok(SAME_ERROR),
        ErrorCode::Constraint if ours.to_string().contains(" in trigger ") => Ok(UNNAMED_ERROR),
        other if is_of_row(other) && is_of_row(code) && ours.to_string() != message => {
            Ok(OTHER_CONSTRAINT)
        }
        _ => Err(differs("error code", ours, theirs)),
    }
}

fn same_rows(what: &'static str, name: &str, ours: &Rows, theirs: &Rows) -> Result<(), Difference> {
    let only = |these: &Rows, those: &Rows| {
        let count = |rows: &Rows, row| rows.iter().filter(|other| *other == row).count();
        let rows = these
            .iter()
            .filter(|row| count(these, *row) > count(those, *row));
        format!("{name} {}", Answer::Rows(rows.cloned().collect()).told())
    };
    match is_same(ours, theirs, false) {
        true => Ok(()),
        false => Err(differs(what, only(ours, theirs), only(theirs, ours))),
    }
}

fn same<T: PartialEq + Debug>(what: &'static str, ours: T, theirs: T) -> Result<(), Difference> {
    match ours == theirs {
        true => Ok(()),
        false => Err(differs(what, ours, theirs)),
    }
}

fn differs(what: &'static str, ours: impl Debug, theirs: impl Debug) -> Difference {
    Difference {
        line: 0,
        what,
        ours: format!("{ours:?}"),
        theirs: format!("{theirs:?}"),
    }
}
