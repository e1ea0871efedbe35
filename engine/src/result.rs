//! What goes into a statement and what comes out of it.

use std::time::Duration;

use xxhash_rust::xxh3::Xxh3;

pub use crate::adapter::Column;
use crate::adapter::Description;
use crate::change::Seq;
use crate::functions::report::Report;
use crate::statement_gate::{Inspected, Kind, Verb};
use crate::threads::access::add;
use crate::value::Value;

/// Values for a statement's parameters. A parameter without a value is an error, and so is
/// a value without a parameter.
#[derive(Debug, Clone, Default)]
pub struct Params {
    /// Values for `?` and `?NNN`, in order.
    pub positional: Vec<Value>,
    /// Values by name, with or without the prefix `:`, `@` or `$`.
    pub named: Vec<(String, Value)>,
}

/// The answer to one statement.
#[derive(Debug, Clone, Default)]
pub struct ResultSet {
    /// Names and declared types of the result's columns.
    pub columns: Vec<Column>,
    /// Rows, when they were asked for.
    pub rows: Vec<Vec<Value>>,
    /// Rows that the statement itself inserted, updated or deleted; zero for reads.
    pub changes: u64,
    /// The session's last inserted row id, after a statement that writes.
    pub last_insert_rowid: Option<i64>,
    /// The position this answer stands for: after a write, where it is committed; after a
    /// read, the snapshot that was read. `None` inside a transaction that has not ended.
    pub position: Option<Seq>,
    /// Rows that the statement gave.
    pub rows_read: u64,
    /// Rows that the statement wrote.
    pub rows_written: u64,
    /// It was given before: the write had taken effect, and nothing was run.
    pub replayed: bool,
    /// From the moment the session handed the statement over to its answer.
    pub elapsed: Duration,
    /// MySQL's warnings and counts, if the statement has asked for them and they add something to the result.
    pub report: Option<Box<Report>>,
}

/// What a statement looks like, without running it.
#[derive(Debug, Clone, Default)]
pub struct Described {
    /// Result columns.
    pub columns: Vec<Column>,
    /// Parameters in order: `None` for `?`, the name with its prefix otherwise.
    pub parameters: Vec<Option<String>>,
    /// True when the statement writes nothing.
    pub is_readonly: bool,
    /// True for EXPLAIN.
    pub is_explain: bool,
}

impl ResultSet {
    /// Returns a digest of its rows, in their order. Nodes compare it, so it belongs to the peer protocol.
    pub fn digest(&self) -> u64 {
        let mut digest = Xxh3::new();
        (self.rows.iter().flatten()).for_each(|value| add(&mut digest, value.as_ref()));
        digest.digest()
    }
}

impl Described {
    pub(crate) fn new(description: Description, inspected: &Inspected, verb: Verb) -> Self {
        let writes = matches!(
            inspected.kind,
            Kind::Write(_) | Kind::Ddl(_) | Kind::HeaderPragma { .. }
        );
        Self {
            columns: description.columns,
            parameters: description.parameters,
            is_readonly: !writes,
            is_explain: verb == Verb::Explain,
        }
    }
}

/// The newest committed position, and when it was committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Head {
    /// The position.
    pub seq: Seq,
    /// Milliseconds since 1970 on the primary's clock.
    pub committed_ms: i64,
}

impl Params {
    /// Values for `?` in order.
    pub fn positional(values: impl IntoIterator<Item = Value>) -> Self {
        Self {
            positional: values.into_iter().collect(),
            named: Vec::new(),
        }
    }

    /// Bytes of all values, for limits on memory.
    pub fn size_bytes(&self) -> usize {
        let positional: usize = self.positional.iter().map(Value::size_bytes).sum();
        let named = self.named.iter();
        let named: usize = named.map(|(n, v)| n.len() + v.size_bytes()).sum();
        positional + named
    }
}

impl ResultSet {
    /// The answer to `PRAGMA foreign_keys`.
    pub(crate) fn foreign_keys(on: bool) -> Self {
        Self::flag("foreign_keys", on)
    }

    /// The answer of a PRAGMA that is on or off.
    pub(crate) fn flag(pragma: &str, on: bool) -> Self {
        Self {
            columns: vec![Column {
                name: pragma.into(),
                decltype: None,
            }],
            rows: vec![vec![Value::Integer(i64::from(on))]],
            rows_read: 1,
            ..Self::default()
        }
    }

    /// Returns a copy of the report, or an empty one.
    pub fn report(&self) -> Report {
        self.report.as_deref().cloned().unwrap_or_default()
    }

    /// Keeps a report, unless it adds nothing to the result.
    pub(crate) fn set_report(&mut self, report: Report) {
        if !report.is_needless(self.changes) {
            self.report = Some(Box::new(report));
        }
    }

    /// The only value of the only row, for tests and small questions.
    pub fn single(&self) -> Option<&Value> {
        match self.rows.as_slice() {
            [row] => row.first(),
            _ => None,
        }
    }
}
