//! Prepared statements: kept, bound, driven to their end, described.

use std::num::NonZeroUsize;
use std::ops::ControlFlow;

use lru::LruCache;
use rustc_hash::FxBuildHasher;
use tidegate_sql::ErrorCode;
use tidegate_sql::stored_text::without_comments;
use turso_core as tc;

use super::instructions::calls_programs;
use super::kept_queries::Queries;
use super::translate::{from_core_error, sql, to_core};
use super::{Bindings, Row};
use crate::budget::PlanShare;
use crate::error::Result;
use crate::statement_gate::Parameters;
use crate::value::Value;

/// Statements a connection keeps prepared. Preparing costs 30–45 µs, reuse 1–2 µs.
const STATEMENT_CACHE_MAX: usize = 256;
/// Most bytes of their texts, unless one alone has more. The program of a long INSERT takes some fifty times its text,
/// and each INSERT of a dump is another one.
const STATEMENT_CACHE_BYTES_MAX: usize = 1 << 20;
/// A client's statement with a longer text is kept only until it has run.
const LARGE_BYTES: usize = 64 << 10;
/// The estimated memory of a program: for each byte of its text, and beside that.
const PROGRAM_BYTES_PER_BYTE: usize = 50;
const PROGRAM_BYTES: usize = 4 << 10;

/// The programs of a full cache, such as those of the pieces of a long INSERT, take up to a twentieth of the memory.
fn text_bytes_max() -> usize {
    STATEMENT_CACHE_BYTES_MAX.min(crate::memory::limit().unwrap_or(usize::MAX) / 2_048)
}

/// Returns true for a statement that is kept only until it has run.
fn is_large(sql: &str, weight: usize) -> bool {
    sql.len() > LARGE_BYTES || weight > text_bytes_max()
}

/// Least recently used statements leave first.
pub(super) struct StatementCache {
    /// A text keeps its place while its statement runs. So few of them need no hash that withstands an attacker.
    entries: LruCache<String, Entry, FxBuildHasher>,
    /// This is the sum of their weights.
    text_bytes: usize,
    may_have_large: bool,
    pub(super) share: PlanShare,
    /// Those that its statements run inside themselves.
    pub(super) nested: Queries,
}

struct Entry {
    statement: Option<Box<tc::Statement>>,
    /// This is the length of a text whose program is as large as this one with all that it calls.
    weight: usize,
}

impl Default for StatementCache {
    fn default() -> Self {
        Self {
            entries: LruCache::unbounded_with_hasher(FxBuildHasher),
            text_bytes: 0,
            may_have_large: false,
            share: PlanShare::default(),
            nested: Queries::default(),
        }
    }
}

impl StatementCache {
    pub(super) fn take(&mut self, sql: &str) -> Option<Box<tc::Statement>> {
        self.entries.peek_mut(sql)?.statement.take()
    }

    /// Makes room for a statement whose triggers and actions have programs of this size.
    pub(super) fn expect(&mut self, sql: &str, called_bytes: usize) {
        if called_bytes > 0 {
            self.text_bytes -= self.entries.pop(sql).map_or(0, |it| it.weight);
            self.add(sql, None, sql.len() + called_bytes / PROGRAM_BYTES_PER_BYTE);
        }
    }

    pub(super) fn put(&mut self, sql: &str, mut statement: Box<tc::Statement>) {
        // The values may be large, and the next user of the connection must not see them.
        statement.clear_bindings();
        match self.entries.get_mut(sql) {
            Some(entry) => entry.statement = Some(statement),
            None => self.add(sql, Some(statement), sql.len()),
        }
    }

    fn add(&mut self, sql: &str, statement: Option<Box<tc::Statement>>, weight: usize) {
        self.may_have_large |= is_large(sql, weight);
        while self.is_full_for(weight)
            && let Some((_, oldest)) = self.entries.pop_lru()
        {
            self.text_bytes -= oldest.weight;
        }
        self.share.set(self.memory_with(weight));
        self.text_bytes += weight;
        self.entries
            .put(sql.to_owned(), Entry { statement, weight });
    }

    pub(super) fn forget_large(&mut self) {
        if std::mem::take(&mut self.may_have_large) {
            self.entries.retain(|sql, it| !is_large(sql, it.weight));
            self.text_bytes = self.entries.iter().map(|(_, it)| it.weight).sum();
            self.share.set(self.memory_with(0) - PROGRAM_BYTES);
        }
    }

    fn is_full_for(&self, weight: usize) -> bool {
        self.entries.len() >= STATEMENT_CACHE_MAX
            || self.text_bytes + weight > text_bytes_max()
            || !self.share.allows(self.memory_with(weight))
    }

    fn memory_with(&self, weight: usize) -> usize {
        (self.text_bytes + weight) * PROGRAM_BYTES_PER_BYTE
            + (self.entries.len() + 1) * PROGRAM_BYTES
    }

    pub(super) fn clear(&mut self) {
        self.entries.clear();
        self.text_bytes = 0;
        self.share.set(0);
        self.nested = Queries::default();
    }
}

/// What the engine has counted for a statement, without its triggers and the actions of foreign keys.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Counted {
    /// Changed rows, and those that its queries have buffered.
    pub(crate) changes: i64,
    /// Rows of the log.
    pub(crate) logged: i64,
}

impl Counted {
    pub(super) fn of(statement: &tc::Statement) -> Self {
        let changes = statement.n_change();
        let logged = statement.n_total_change() - changes;
        Self { changes, logged }
    }
}

/// Returns the rows that all runs of a statement have visited. The engine's `rows_read` leaves out those that a seek
/// finds. A deferred seek fetches the row of an index entry that is counted already.
pub(super) fn rows_visited(statement: &tc::Statement) -> u64 {
    let metrics = statement.metrics();
    metrics.rows_read
        + metrics
            .btree_seeks
            .saturating_sub(metrics.btree_deferred_seeks)
}

/// The first word of a statement, whatever blanks and comments stand before it.
pub(super) fn first_word(sql: &str) -> &str {
    let rest = without_comments(sql);
    &rest[..rest.bytes().take_while(u8::is_ascii_alphabetic).count()]
}

/// `written`: the parameters of the client's text, of which the statement is a rewrite.
pub(super) fn bind_all(
    statement: &mut tc::Statement,
    bindings: Bindings<'_>,
    written: Option<&Parameters>,
) -> Result<()> {
    let count = written.map_or(statement.parameters_count(), Parameters::count);
    if bindings.positional.len() > count {
        return Err(sql(
            ErrorCode::Range,
            format!(
                "{} values for {count} parameters",
                bindings.positional.len()
            ),
        ));
    }
    for (index, value) in bindings.positional.iter().enumerate() {
        bind_one(statement, NonZeroUsize::MIN.saturating_add(index), value)?;
    }
    for (name, value) in bindings.named {
        let at = match written {
            Some(written) => written.number(name).and_then(NonZeroUsize::new),
            None => find_parameter(statement, name),
        };
        let at =
            at.ok_or_else(|| sql(ErrorCode::Range, format!("no parameter is named {name}")))?;
        bind_one(statement, at, value)?;
    }
    Ok(())
}

pub(super) fn bind_one(
    statement: &mut tc::Statement,
    at: NonZeroUsize,
    value: &Value,
) -> Result<()> {
    to_core(value.as_ref())
        .and_then(|value| statement.bind_at(at, value))
        .map_err(from_core_error)
}

fn find_parameter(statement: &tc::Statement, name: &str) -> Option<NonZeroUsize> {
    statement.parameter_index(name).or_else(|| {
        [":", "@", "$"]
            .iter()
            .find_map(|prefix| statement.parameter_index(&format!("{prefix}{name}")))
    })
}

pub(super) fn step_to_end(
    statement: &mut tc::Statement,
    each: &mut impl FnMut(&Row<'_>) -> Result<ControlFlow<()>>,
) -> tc::Result<Result<i64>> {
    loop {
        match statement.step()? {
            tc::StepResult::Done => return Ok(Ok(statement.n_change())),
            tc::StepResult::Row => {
                #[cfg(test)]
                ROWS_READ.set(ROWS_READ.get() + 1);
                let inner = statement.row().expect("a row is present after Row");
                match each(&Row { inner }) {
                    Ok(ControlFlow::Continue(())) => {}
                    Ok(ControlFlow::Break(())) => return Ok(Ok(statement.n_change())),
                    Err(error) => return Ok(Err(error)),
                }
            }
            tc::StepResult::IO | tc::StepResult::Yield => statement._io().step()?,
            tc::StepResult::Sleep { duration } => std::thread::sleep(duration),
            tc::StepResult::Busy if is_stopped_in_callee(statement) => {
                statement.reset_best_effort();
                return Err(tc::LimboError::Interrupt);
            }
            tc::StepResult::Busy => return Err(tc::LimboError::Busy),
            tc::StepResult::Interrupt => return Err(tc::LimboError::Interrupt),
        }
    }
}

/// The engine takes an interrupted trigger or action for busy. It ends the statement only if it retries, and the reason
/// still holds. A statement that has the write lock waits for no other.
fn is_stopped_in_callee(statement: &tc::Statement) -> bool {
    let program = statement.get_program();
    program.connection.is_in_write_tx() && calls_programs(program)
}

#[cfg(test)]
thread_local! {
    /// The rows that statements have given on this thread.
    pub(crate) static ROWS_READ: std::cell::Cell<u64> = const { std::cell::Cell::new(0) };
}

/// Has a statement run without a statement journal.
pub(super) fn drop_journal(statement: &tc::Statement) {
    let journal = &statement.get_program().needs_stmt_subtransactions;
    journal.store(false, std::sync::atomic::Ordering::Relaxed);
}

pub(super) fn describe_parameters(statement: &tc::Statement) -> Vec<Option<String>> {
    let parameters = statement.parameters();
    (1..=statement.parameters_count())
        .map(|i| parameters.name(NonZeroUsize::new(i)?))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_push_the_oldest_statements_out_of_the_cache() {
        let dir = tempfile::tempdir().unwrap();
        let database =
            super::super::Database::open_with(&dir.path().join("db"), std::iter::empty());
        let mut connection = database.unwrap().connect().unwrap();
        let text =
            |number: usize, bytes: usize| format!("SELECT {number}, '{}'", "x".repeat(bytes));
        let mut prepare = |sql: &str| {
            connection.prepare(sql).unwrap();
            let mut kept: Vec<String> = connection
                .cache
                .entries
                .iter()
                .map(|(sql, _)| sql.clone())
                .collect();
            kept.sort();
            kept
        };
        let long: Vec<String> = (0..6)
            .map(|n| text(n, STATEMENT_CACHE_BYTES_MAX * 3 / 10))
            .collect();
        for (at, sql) in long.iter().enumerate() {
            assert!(prepare(sql) == long[at.saturating_sub(2)..=at], "at {at}");
        }
        // One that exceeds the limit is kept alone, until the next.
        for sql in [text(0, STATEMENT_CACHE_BYTES_MAX), text(1, 1)] {
            assert!(prepare(&sql) == [sql]);
        }
        connection.describe(&text(2, LARGE_BYTES)).unwrap();
        assert!(connection.cache.entries.contains(&text(1, 1)));
        assert!(connection.cache.text_bytes < LARGE_BYTES);
    }

    #[test]
    fn the_first_word_is_found_behind_comments() {
        for sql in [
            "ALTER TABLE t",
            " \n ALTER\tTABLE",
            "-- a\n/* b */ALTER TABLE",
        ] {
            assert_eq!(first_word(sql), "ALTER", "{sql}");
        }
        assert_eq!(first_word("/* never closed"), "");
        assert_eq!(first_word("(SELECT 1)"), "");
    }
}
