//! The one module that touches the engine's core API.
//!
//! The surface of the core changes between releases, so nothing outside this module names one
//! of its types. What the adapter adds: typed errors, a loop that drives a statement to its
//! end, statements prepared once and kept, a time limit, interruption, and containment of
//! panics (a connection that panicked is marked broken and must be dropped).
//!
//! Everything here blocks. Call it from threads of our own, never from an async runtime:
//! the engine does its I/O inside `step`.
//!
//! A [`Connection`] has one user at a time (`&mut`), which also keeps the engine's rule that
//! a connection runs one writing statement at a time.
//!
//! Many of its files work around faults of the engine. Each workaround needs a case in
//! `engine/tests/facts/workarounds`, which shows that the engine still has the fault.

mod added_columns;
mod altered;
mod best_rows;
mod buffers;
pub(crate) mod cache_loan;
pub(crate) mod colliding;
pub(crate) mod commit_sync;
mod compile_cost;
mod compiling;
pub(crate) mod copy;
pub(crate) mod copy_failure;
mod corrected;
mod covering;
mod cursor;
mod cycle_guard;
mod cycle_triggers;
pub(crate) mod data_file;
mod dependent;
mod dialect;
mod doomed_rows;
mod edited_schema;
pub(crate) mod functions;
mod growth;
mod header;
mod held;
mod held_frames;
mod inner_queries;
mod instructions;
mod interrupt;
mod join;
pub(crate) mod journal;
mod json;
mod json_tables;
mod kept_queries;
mod keyed_writes;
mod keys;
mod like_patterns;
mod listing;
mod loaded;
mod log_file;
mod log_rows;
mod mended;
mod moments;
mod nested;
mod packed;
mod partial_keys;
mod past_pages;
mod percentiles;
mod printf;
pub(crate) mod program;
mod quoted_strings;
mod reads;
pub(crate) mod recording;
mod reindex;
mod remembered;
mod replacement;
mod resolution;
mod result_types;
mod runs;
mod schema_versions;
mod settings;
mod sized;
mod spared;
mod spilled;
mod statements;
mod stepped_cascades;
mod supervised;
mod text_children;
pub(crate) mod trace;
mod traced;
mod translate;
mod trigger_errors;
mod uncounted;
mod undo;
mod verified;
mod violations;
mod watch;
mod watched_file;

use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use turso_core as tc;

use crate::budget::CacheShare;
use crate::effort;
use crate::error::{Error, Result};
use crate::opaque::Opaque;
use crate::statement_gate::{Parameters, Tracing};
use crate::sums::guard::Guard;
use crate::value::{Value, ValueRef};
pub(crate) use buffers::Unpooled;
pub use buffers::keep_no_buffers;
pub(crate) use cursor::{RowCursor, RowFunction};
pub use interrupt::InterruptHandle;
pub use listing::{Inside, Listing};
use log_file::{Disk, Log};
pub(crate) use log_rows::INSERT_LOG_ROW;
pub(crate) use nested::Nested;
pub use reads::{Reads, table_exists};
use remembered::Remembered;
use schema_versions::SchemaVersions;
pub(crate) use spared::{at_disk, hand_over_sockets, sparing};
pub(crate) use statements::Counted;
#[cfg(test)]
pub(crate) use statements::ROWS_READ;
use statements::{
    StatementCache, bind_all, describe_parameters, drop_journal, first_word, rows_visited,
    step_to_end,
};
pub(crate) use supervised::Interval;
pub(crate) use translate::real_as_text;
use translate::{contain, from_core, not_utf8, to_core};

/// An open database file.
#[derive(Clone)]
pub struct Database {
    inner: Opaque<Arc<tc::Database>>,
    log: Arc<Log>,
    guard: Opaque<Option<Arc<Guard>>>,
    schemas: Opaque<Arc<SchemaVersions>>,
    /// It is set if the database is a private copy.
    copy: Option<copy_failure::FailureSlot>,
}

/// A connection: one user at a time.
pub struct Connection {
    inner: Opaque<Arc<tc::Connection>>,
    cache: Opaque<StatementCache>,
    /// Of a named database: the memory of its page cache.
    pub(crate) cache_share: Option<CacheShare>,
    guard: Opaque<Option<Arc<Guard>>>,
    remembered: Option<Remembered>,
    /// The AUTOINCREMENT counters as it read them last.
    pub(crate) counters: Opaque<crate::counter_list::Counters>,
    schemas: Opaque<Arc<SchemaVersions>>,
    /// The version that `schemas` has of this connection's open transaction.
    own_schema: Option<i64>,
    types: result_types::KnownTypes,
    copy: Option<copy_failure::FailureSlot>,
    broken: bool,
    only_planned: bool,
    spoiled: bool,
    kept_rows: bool,
    /// See [`Self::take_counted`].
    counted: Option<Counted>,
    /// The rows that its statements have visited, with their triggers.
    pub(crate) rows_scanned: u64,
    /// The rows with which the running schema statement has filled a new table.
    pub(crate) rows_copied: u64,
    /// See [`Self::take_half_written`].
    is_half_written: bool,
    ignores_violations: bool,
    /// See [`Self::without_journal`].
    skips_journal: bool,
    /// See [`Self::limit_transaction`].
    journal: Opaque<Option<Box<journal::Journal>>>,
    has_lacked_undo: bool,
    /// The schema version of the statements in the cache that [`Self::prepare_anew`] has marked.
    marked_under: Option<u32>,
    /// That of the last snapshot: no statement in the cache is older.
    snapshot_under: Option<u32>,
}

/// The row under the cursor.
pub struct Row<'a> {
    inner: &'a tc::Row,
}

/// A statement's result columns: name and declared type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Column {
    /// The name as the engine gives it.
    pub name: String,
    /// The declared type of the table's column, when the result is a bare column.
    pub decltype: Option<String>,
}

/// What a prepared statement looks like from outside.
#[derive(Debug, Clone)]
pub struct Description {
    /// Result columns; empty for statements that give no rows.
    pub columns: Vec<Column>,
    /// Parameters in order: `None` for `?`, the name with its prefix otherwise.
    pub parameters: Vec<Option<String>>,
}

/// The capture setting of a connection, to be given to others. Setting it by PRAGMA waits for
/// the engine's write lock; handing on what a PRAGMA has once set does not.
#[derive(Clone)]
pub struct CaptureSetting {
    inner: tc::CaptureDataChangesInfo,
}

/// Values for the parameters of one run of a statement.
#[derive(Debug, Clone, Copy, Default)]
pub struct Bindings<'a> {
    /// In order of position.
    pub positional: &'a [Value],
    /// By name, with or without the prefix.
    pub named: &'a [(String, Value)],
}

/// A state of the file's pages: the same one holds the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Watermark {
    max_frame: u64,
    /// Number of the log: it begins again after each checkpoint.
    checkpoint: u32,
}

impl Database {
    /// Opens the file, creating it when absent, with table functions of ours. Experimental features of
    /// the engine stay off.
    pub(crate) fn open_with(path: &Path, listings: impl Iterator<Item = Listing>) -> Result<Self> {
        let path = path
            .to_str()
            .ok_or_else(|| Error::Io(format!("{} is not UTF-8", path.display())))?;
        let (log, schemas) = (Log::of(path), Arc::<SchemaVersions>::default());
        effort::OPENINGS.raise();
        let inner = contain(|| {
            let io: Arc<dyn tc::IO> = Arc::new(Disk::new(path)?);
            let database = tc::Database::open(io, path, Self::options()?)?;
            Self::register(&database, listings, &schemas)?;
            Ok(database)
        })?;
        Ok(Self {
            inner: Opaque::new(inner),
            log,
            guard: Opaque::new(Guard::of(Path::new(path))),
            schemas: Opaque::new(schemas),
            copy: None,
        })
    }

    /// Returns the dialect and the functions that every database has.
    fn options() -> tc::Result<tc::OpenOptions> {
        let options = tc::OpenOptions::new(Arc::new(resolution::OwnDialect::new()?));
        let options = json::add_to(moments::add_to(percentiles::add_to(options)?)?)?;
        dialect::add_to(functions::add_to(Self::with_query_functions(options)?)?)
    }

    fn register(
        database: &tc::Database,
        mut listings: impl Iterator<Item = Listing>,
        schemas: &Arc<SchemaVersions>,
    ) -> tc::Result<()> {
        listings.try_for_each(|listing| {
            let table = listing::Registered(listing, schemas.clone());
            database.register_internal_vtab(table).map(drop)
        })
    }

    /// True when no connection and no clone of this database is left. The engine keeps one
    /// database for each file of a process, so that a file that is to be moved must have
    /// been let go by everybody.
    pub fn is_unshared(&self) -> bool {
        Arc::strong_count(&self.inner) == 1
    }

    /// True when this committed version of the schema is in memory and has no trigger. Nothing is read.
    pub(crate) fn lacks_triggers(&self, version: i64) -> bool {
        self.schemas
            .committed(version)
            .is_some_and(|rows| rows.triggers().count() == 0)
    }

    /// A bare connection: capture off, foreign keys off, automatic checkpoints off.
    /// Only the factory of this crate turns it into one that may write.
    pub fn connect(&self) -> Result<Connection> {
        let inner = contain(|| self.inner.connect(tc::ConnectOpts::new()))?;
        inner.wal_auto_actions_disable();
        effort::CONNECTIONS.raise();
        Ok(Connection {
            cache_share: None,
            inner: Opaque::new(inner),
            cache: Opaque::new(StatementCache::default()),
            guard: self.guard.clone(),
            remembered: None,
            counters: Opaque::new(Default::default()),
            schemas: self.schemas.clone(),
            own_schema: None,
            types: result_types::KnownTypes::default(),
            copy: self.copy.clone(),
            broken: false,
            only_planned: false,
            spoiled: false,
            kept_rows: false,
            counted: None,
            rows_scanned: 0,
            rows_copied: 0,
            is_half_written: false,
            ignores_violations: false,
            skips_journal: false,
            journal: Opaque::new(None),
            has_lacked_undo: false,
            marked_under: None,
            snapshot_under: None,
        })
    }
}

impl Connection {
    /// Runs `work` in a transaction of its own that may write: committed when it succeeds, else rolled back.
    pub fn in_transaction<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        self.execute("BEGIN IMMEDIATE", &[])?;
        let done = work(self).and_then(|done| {
            self.execute("COMMIT", &[])?;
            Ok(done)
        });
        if done.is_err() && !self.is_broken() && !self.is_autocommit() {
            self.execute("ROLLBACK", &[]).ok();
        }
        done
    }

    /// Runs a statement, ignoring rows. Returns the number of rows it changed.
    pub fn execute(&mut self, sql: &str, params: &[Value]) -> Result<i64> {
        self.query(sql, params, |_| Ok(()))
    }

    /// Writes a name into a row of the schema table. The schema in memory stays as it is.
    pub(crate) fn rename_schema_row(&mut self, row: i64, name: &str) -> Result<()> {
        // The engine compiles such a write only as a part of another statement.
        self.inner.start_nested();
        let statement = self.take_statement("UPDATE sqlite_schema SET name = ? WHERE rowid = ?");
        self.inner.end_nested();
        let mut statement = statement?;
        let params = [Value::from(name), Value::from(row)];
        let params = params.iter().map(Value::as_ref);
        let outcome = self.drive(&mut statement, params, |_| Ok(ControlFlow::Continue(())));
        if self.is_autocommit() {
            // The version stays.
            self.schemas.forget();
        }
        outcome.map(drop)
    }

    /// Runs a statement and hands each row to `each`. Returns the number of rows changed.
    /// An error from `each` ends the statement.
    pub fn query(
        &mut self,
        sql: &str,
        params: &[Value],
        each: impl FnMut(&Row<'_>) -> Result<()>,
    ) -> Result<i64> {
        self.run(sql, params.iter().map(Value::as_ref), each)
    }

    /// Runs a query of the node until `each` breaks, and does not keep its program.
    pub(crate) fn query_once(
        &mut self,
        sql: &str,
        params: &[Value],
        each: impl FnMut(&Row<'_>) -> Result<ControlFlow<()>>,
    ) -> Result<()> {
        let mut statement = self.take_statement(sql)?;
        let counted = self.counted;
        let outcome = self.drive(&mut statement, params.iter().map(Value::as_ref), each);
        self.counted = counted;
        outcome.map(drop)
    }

    /// The same as [`Self::query`] with borrowed parameters; text must be UTF-8.
    pub fn run<'p>(
        &mut self,
        sql: &str,
        params: impl Iterator<Item = ValueRef<'p>>,
        mut each: impl FnMut(&Row<'_>) -> Result<()>,
    ) -> Result<i64> {
        self.run_until(sql, params, |row| each(row).map(ControlFlow::Continue))
    }

    /// The same, until `each` breaks: the rows behind that one are never computed.
    pub fn run_until<'p>(
        &mut self,
        sql: &str,
        params: impl Iterator<Item = ValueRef<'p>>,
        each: impl FnMut(&Row<'_>) -> Result<ControlFlow<()>>,
    ) -> Result<i64> {
        let mut statement = self.take_statement(sql)?;
        let begins_with = |word| first_word(sql).eq_ignore_ascii_case(word);
        if self.skips_journal && (begins_with("CREATE") || begins_with("ALTER")) {
            drop_journal(&statement);
            let outcome = self.drive(&mut statement, params, each);
            self.is_half_written |= outcome.is_err();
            return outcome;
        }
        let outcome = self.drive(&mut statement, params, each);
        if outcome.is_ok() {
            self.cache.put(sql, statement);
        }
        outcome
    }

    /// Runs a client's statement, or the rewrite of one that has the parameters `written`. It gives the result's columns as
    /// they are when the statement ends, because the engine prepares a statement again after a change of the schema.
    pub(crate) fn run_rewritten(
        &mut self,
        sql: &str,
        bindings: Bindings<'_>,
        written: Option<&Parameters>,
        tracing: Option<&Tracing>,
        columns: Option<&mut Vec<Column>>,
        mut each: impl FnMut(&Row<'_>) -> Result<()>,
    ) -> Result<i64> {
        let own_text = tracing.map(|_| format!("/*traced*/ {sql}"));
        let sql = own_text.as_deref().unwrap_or(sql);
        let mut statement = match tracing {
            Some(tracing) => self.take_traced(sql, tracing)?,
            None => self.take_statement(sql)?,
        };
        let outcome = bind_all(&mut statement, bindings, written).and_then(|()| {
            let each = |row: &Row<'_>| each(row).map(ControlFlow::Continue);
            self.drive(&mut statement, std::iter::empty(), each)
        });
        if let (Ok(_), Some(columns)) = (&outcome, columns) {
            // It may run queries of its own.
            let counted = (self.counted, self.rows_scanned);
            *columns = self.describe_columns(&statement)?;
            (self.counted, self.rows_scanned) = counted;
        }
        if outcome.is_ok() {
            self.cache.put(sql, statement);
        }
        outcome
    }

    /// Prepares and keeps a statement. What fails here fails without any effect.
    pub fn prepare(&mut self, sql: &str) -> Result<()> {
        let statement = self.take_statement(sql)?;
        self.cache.put(sql, statement);
        Ok(())
    }

    /// The only value of the only row; an error when there is none.
    pub fn query_value(&mut self, sql: &str, params: &[Value]) -> Result<Value> {
        let mut found = None;
        self.query(sql, params, |row| {
            if found.is_none() {
                found = Some(row.value(0)?);
            }
            Ok(())
        })?;
        found.ok_or_else(|| Error::Corrupt(format!("no row from: {sql}")))
    }

    /// The only value as an integer; NULL counts as `None`.
    pub fn query_integer(&mut self, sql: &str, params: &[Value]) -> Result<Option<i64>> {
        match self.query_value(sql, params)? {
            Value::Integer(i) => Ok(Some(i)),
            Value::Null => Ok(None),
            other => Err(Error::Corrupt(format!(
                "{other:?} is not an integer: {sql}"
            ))),
        }
    }

    /// All rows, owned.
    pub fn query_all(&mut self, sql: &str, params: &[Value]) -> Result<Vec<Vec<Value>>> {
        let mut rows = Vec::new();
        self.query(sql, params, |row| {
            rows.push(row.to_values()?);
            Ok(())
        })?;
        Ok(rows)
    }

    /// Prepares without running: columns and parameters. Always again: only running a statement tells that
    /// the schema has changed under it.
    pub fn describe(&mut self, sql: &str) -> Result<Description> {
        drop(self.cache.take(sql));
        let statement = self.take_statement(sql)?;
        let columns = self.describe_columns(&statement)?;
        let parameters = describe_parameters(&statement);
        self.cache.put(sql, statement);
        self.forget_large_statements();
        Ok(Description {
            columns,
            parameters,
        })
    }

    /// True while no transaction is open.
    pub fn is_autocommit(&self) -> bool {
        self.inner.get_auto_commit()
    }

    /// Row id of the last insert of this connection.
    pub fn last_insert_rowid(&self) -> i64 {
        self.inner.last_insert_rowid()
    }

    /// The capture setting in force; `None` when capture is off.
    pub fn capture_setting(&self) -> Option<CaptureSetting> {
        let info = self.inner.get_capture_data_changes_info().clone();
        info.map(|inner| CaptureSetting { inner })
    }

    /// Takes over the capture setting of another connection of this database.
    pub fn set_capture_setting(&mut self, setting: &CaptureSetting) {
        self.cache.clear();
        self.inner
            .set_capture_data_changes_info(Some(setting.inner.clone()));
    }

    /// Runs `work` with capture off, which must log its changes in another way. Nothing that it prepares is kept.
    pub(crate) fn without_capture<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        let setting = self.capture_setting().expect("a capturing connection");
        self.cache.clear();
        self.inner.set_capture_data_changes_info(None);
        let done = work(self);
        self.set_capture_setting(&setting);
        done
    }

    /// Rows changed by the last statement.
    pub fn changes(&self) -> i64 {
        self.inner.changes()
    }

    /// Rows changed since the connection was made.
    pub fn total_changes(&self) -> i64 {
        self.inner.total_changes()
    }

    /// Sets what `changes()` answers on this connection.
    pub fn set_changes(&self, changes: i64) {
        self.inner.set_changes(changes);
    }

    /// Limits each later statement to this time; zero means no limit.
    pub fn set_query_timeout(&mut self, limit: Duration) {
        self.inner.set_query_timeout(limit);
    }

    /// Waits this long for the engine's lock before answering busy. Zero at first.
    pub fn set_busy_timeout(&mut self, limit: Duration) {
        self.inner.set_busy_timeout(limit);
    }

    /// `PRAGMA query_only = 1`, without compiling it.
    pub(crate) fn forbid_writes(&mut self) {
        self.inner.set_query_only(true);
    }

    /// `PRAGMA synchronous`, without compiling it. With `None`, not even checkpoints sync.
    pub(crate) fn set_syncs(&mut self, each_commit: Option<bool>) {
        self.inner.set_sync_mode(match each_commit {
            Some(true) => tc::SyncMode::Full,
            Some(false) => tc::SyncMode::Normal,
            None => tc::SyncMode::Off,
        });
    }

    /// A handle that can interrupt this connection.
    pub fn interrupt_handle(&self) -> InterruptHandle {
        InterruptHandle {
            inner: Arc::<tc::Connection>::clone(&self.inner),
        }
    }

    /// True when the last statement failed and kept what it had done until then: OR FAIL, a
    /// constraint declared ON CONFLICT FAIL, RAISE(FAIL).
    pub fn has_kept_rows(&self) -> bool {
        self.kept_rows
    }

    /// True after a panic: drop the connection.
    pub fn is_broken(&self) -> bool {
        self.broken
    }

    /// True when the panic came while a statement was planned: it had touched no row and no page.
    pub(crate) fn panicked_planning(&self) -> bool {
        self.only_planned
    }

    /// Not to be used again, though nothing went wrong.
    pub(crate) fn spoil(&mut self) {
        self.spoiled = true;
    }

    pub(crate) fn is_spoiled(&self) -> bool {
        self.spoiled
    }

    /// Moves the write-ahead log into the file and truncates it. False when a reader or writer kept it
    /// from finishing.
    ///
    /// Not by its PRAGMA, which answers "busy" whatever went wrong, a failed fsync of the file too. By then
    /// the log counts as empty, and the next checkpoint would cut off the only copy that is durable.
    pub fn checkpoint_truncate(&mut self) -> Result<bool> {
        self.checkpoint(tc::CheckpointMode::Truncate {
            upper_bound_inclusive: None,
        })
    }

    /// Copies the frames up to this one into the file and syncs it, so that the next checkpoint begins behind them. The
    /// log stays as it is.
    pub(crate) fn checkpoint_until(&mut self, frame: u64) -> Result<bool> {
        self.checkpoint(tc::CheckpointMode::Passive {
            upper_bound_inclusive: Some(frame),
        })
    }

    fn checkpoint(&mut self, mode: tc::CheckpointMode) -> Result<bool> {
        match contain(|| self.inner.checkpoint(mode).map_err(verified::as_damage)) {
            Ok(_) => Ok(true),
            Err(Error::Busy) => Ok(false),
            Err(error) => Err(self.note(error)),
        }
    }

    /// The state of the database that this connection's last read transaction saw. Open, it is what
    /// [`Self::read_page`] needs.
    pub fn watermark(&mut self) -> Result<Watermark> {
        let state = contain(|| self.inner.wal_state()).map_err(|e| self.note(e))?;
        Ok(Watermark {
            max_frame: state.max_frame,
            checkpoint: state.checkpoint_seq_no,
        })
    }

    /// Reads one page (numbers start at 1) as of the watermark. A page that did not exist
    /// then leaves `false`.
    pub fn read_page(&mut self, page: u32, at: Watermark, buffer: &mut [u8]) -> Result<bool> {
        contain(|| {
            self.inner
                .try_wal_watermark_read_page(page, buffer, Some(at.max_frame))
        })
        .map_err(|e| self.note(e))
    }

    /// Frees the texts and programs of large statements.
    pub(crate) fn forget_large_statements(&mut self) {
        self.cache.forget_large();
    }

    /// Forgets prepared statements.
    pub fn clear_statements(&mut self) {
        self.cache.clear();
    }

    /// Closes the connection. With automatic checkpoints off, as here, not even the last one
    /// moves the write-ahead log into the file: checkpoint first.
    pub fn close(mut self) -> Result<()> {
        self.cache.clear();
        contain(|| self.inner.close())
    }

    /// The cache is emptied before ALTER TABLE as a precaution: the engine changes the table in place, and panics if
    /// anything else holds it (fact 71).
    fn take_statement(&mut self, sql: &str) -> Result<Box<tc::Statement>> {
        if self.broken {
            return Err(Error::Panicked("the connection is retired".into()));
        }
        held::note_connection(&self.inner);
        if first_word(sql).eq_ignore_ascii_case("ALTER") {
            self.cache.clear();
        }
        match self.take_current(sql) {
            Some(statement) => Ok(statement),
            None => contain(|| Ok(self.prepare_anew(sql).map(Box::new)))
                .and_then(|prepared| prepared)
                .map_err(|error| {
                    self.only_planned = matches!(error, Error::Panicked(_));
                    self.note(error)
                }),
        }
    }

    fn drive<'p>(
        &mut self,
        statement: &mut tc::Statement,
        mut params: impl Iterator<Item = ValueRef<'p>>,
        mut each: impl FnMut(&Row<'_>) -> Result<ControlFlow<()>>,
    ) -> Result<i64> {
        self.drive_any(statement, &mut params, &mut each)
    }

    /// This is compiled once, and not for each of the hundred closures that read rows.
    fn drive_any(
        &mut self,
        statement: &mut tc::Statement,
        params: &mut dyn Iterator<Item = ValueRef<'_>>,
        each: &mut dyn FnMut(&Row<'_>) -> Result<ControlFlow<()>>,
    ) -> Result<i64> {
        let outcome = self.journaled(statement, |it, statement| {
            it.drive_to_end(statement, params, each)
        });
        self.shrink_cache_under_pressure();
        outcome
    }

    fn drive_to_end<'p>(
        &mut self,
        statement: &mut tc::Statement,
        params: impl Iterator<Item = ValueRef<'p>>,
        mut each: impl FnMut(&Row<'_>) -> Result<ControlFlow<()>>,
    ) -> Result<i64> {
        self.check_own_schema();
        let _keys = (self.ignores_violations).then(|| uncounted::OffOnceBegun::new(&self.inner));
        // The inner result is the engine's, the outer one the caller's closure's.
        let (mut kept_rows, mut counted) = (false, None);
        let run = || {
            for (index, value) in params.enumerate() {
                let at = NonZeroUsize::new(index + 1).expect("parameters count from one");
                statement.bind_at(at, to_core(value)?)?;
            }
            undo::prepare(statement);
            let before = rows_visited(statement);
            let outcome = step_to_end(statement, &mut each);
            self.rows_scanned += rows_visited(statement).saturating_sub(before);
            let outcome = journal::settle(statement, outcome.as_ref().err()).and(outcome);
            counted = Some(Counted::of(statement));
            self.is_half_written |=
                matches!(&outcome, Err(error) if undo::is_incomplete(statement, error));
            kept_rows = matches!(
                outcome,
                Err(tc::LimboError::Raise(
                    turso_parser::ast::ResolveType::Fail,
                    _
                ))
            );
            if outcome.is_err() || matches!(outcome, Ok(Err(_))) {
                statement.reset_best_effort();
            } else {
                statement.reset()?;
            }
            outcome
        };
        let driven = self
            .cache
            .nested
            .lent_to(|| Self::with_inner_queries(|| contain(run)));
        json::shrink_cache();
        doomed_rows::forget();
        (self.kept_rows, self.counted) = (kept_rows, counted);
        self.is_half_written |= matches!(
            driven,
            Err(Error::Interrupted | Error::Corrupt(_) | Error::Io(_))
        ) && undo::lacks_undo(statement);
        let sql = &statement.get_program().sql;
        self.settle_own_schema(sql, matches!(driven, Ok(Ok(_))));
        match driven {
            Ok(Ok(changes)) if first_word(sql).eq_ignore_ascii_case("ALTER") => {
                let settled = self.settle_altered(sql);
                self.broken |= settled.is_err();
                settled.map(|()| changes)
            }
            Ok(Ok(changes)) => Ok(changes),
            Ok(Err(from_closure)) => Err(from_closure),
            Err(error) => Err(self.note(error)),
        }
    }

    /// The counts of the last statement that began to run, once.
    pub(crate) fn take_counted(&mut self) -> Option<Counted> {
        self.counted.take()
    }

    /// True, once, after a write has failed that the engine cannot undo by itself. Its transaction can then only
    /// be rolled back as a whole: COMMIT fails, also behind a ROLLBACK TO.
    pub(crate) fn take_half_written(&mut self) -> bool {
        std::mem::take(&mut self.is_half_written)
    }

    /// Remembers that a panic happened, so that the connection is never used again. A malformed page only makes a scrub
    /// due: a fault of the engine must not take one node after another out of service.
    fn note(&mut self, error: Error) -> Error {
        if let (Error::Corrupt(_), Some(guard)) = (&error, &*self.guard) {
            guard
                .is_suspect
                .store(true, std::sync::atomic::Ordering::Relaxed);
        }
        if matches!(error, Error::Panicked(_)) {
            self.broken = true;
            self.cache.clear();
        }
        error
    }
}

impl<'a> Row<'a> {
    /// Number of columns.
    pub fn len(&self) -> usize {
        self.inner.len()
    }

    /// True for a row without columns.
    pub fn is_empty(&self) -> bool {
        self.inner.is_empty()
    }

    /// The value in a column, borrowed. Panics when `index` is out of range.
    pub fn get(&self, index: usize) -> ValueRef<'a> {
        from_core(self.inner.get_value(index))
    }

    /// The value in a column, owned.
    pub fn value(&self, index: usize) -> Result<Value> {
        self.get(index).to_value().ok_or_else(not_utf8)
    }

    /// All values, borrowed.
    pub fn values(&self) -> impl Iterator<Item = ValueRef<'a>> + use<'a> {
        self.inner.get_values().map(from_core)
    }

    /// All values, owned.
    pub fn to_values(&self) -> Result<Vec<Value>> {
        // Collected from results, the vector would have capacity to spare in each row of a result.
        let mut values = Vec::with_capacity(self.len());
        for value in self.values() {
            values.push(value.to_value().ok_or_else(not_utf8)?);
        }
        Ok(values)
    }

    /// An integer column; anything else is an error that names it.
    pub fn integer(&self, index: usize) -> Result<i64> {
        self.get(index)
            .as_integer()
            .ok_or_else(|| Error::Corrupt(format!("column {index} is not an integer")))
    }

    /// A text column; anything else is an error that names it.
    pub fn text(&self, index: usize) -> Result<&'a str> {
        self.get(index)
            .as_text()
            .ok_or_else(|| Error::Corrupt(format!("column {index} is not text")))
    }
}
