//! What a write does to `last_insert_rowid()`, `changes()` and `total_changes()`.
//!
//! Connections are shared, so a session carries these values. The gate puts them into the text of a statement that
//! asks. Here the connection is primed for the rarer one that asks from within a trigger, and read out afterwards.

use tidegate_sql::ErrorCode;
use turso_parser::ast::ResolveType;

use crate::adapter::{Connection, Counted, trace};
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::log::{DELETE_RECORD, logged};
use crate::names;
use crate::result::ResultSet;
use crate::statement_gate::{Count, Kind, Outline, SchemaFacts, SessionValues, Verb};
use crate::threads::statement::Statement;

/// The savepoint in which a connection is primed. Clients cannot name it.
const PRIME_SAVEPOINT: &str = "\"_tidegate_prime\"";

/// The state before a statement.
pub(super) struct Mark {
    last_insert_rowid: i64,
    /// Of the log, if the statement can change more rows than its own.
    head: Option<Seq>,
    /// The same for a MySQL client's REPLACE.
    replaced_from: Option<Seq>,
    /// The statement is an upsert, and the row id is another session's and not yet in its table.
    may_repeat: bool,
}

impl Mark {
    /// Gives the connection the session's values.
    pub(super) fn before(connection: &mut Connection, statement: &Statement) -> Result<Self> {
        let outline = &statement.inspected.outline;
        if statement.inspected.touches_session_triggers {
            prime(connection, &statement.values)?;
        }
        if let Some(tracing) = &outline.tracing {
            trace::begin(tracing, statement.values);
        }
        let rowid = connection.last_insert_rowid();
        let head = outline.changes_more.then(|| logged::head(connection));
        let counts_replaced =
            outline.resolution == Some(ResolveType::Replace) && statement.report.is_some();
        Ok(Self {
            last_insert_rowid: rowid,
            head: head.transpose()?,
            replaced_from: counts_replaced
                .then(|| logged::head(connection))
                .transpose()?,
            may_repeat: rowid != statement.values.last_insert_rowid
                && outline.verb == Verb::Upsert
                && !has_row(connection, statement, rowid)?,
        })
    }

    /// Adds the rows that a REPLACE has deleted to its report.
    pub(super) fn with_replaced(
        &self,
        connection: &mut Connection,
        statement: &Statement,
        mut result: ResultSet,
    ) -> Result<ResultSet> {
        if let (Some(head), Kind::Write(info)) = (self.replaced_from, &statement.inspected.kind) {
            let mut report = result.report();
            report.counts.replaced =
                deletes_since(connection, head, std::slice::from_ref(&info.table))?.unsigned_abs();
            result.set_report(report);
        }
        Ok(result)
    }

    /// The id of the last row that a failed statement has inserted, if there is known to be one.
    pub(super) fn last_undone(
        &self,
        connection: &Connection,
        facts: &SchemaFacts,
        statement: &Statement,
        counted: Counted,
    ) -> Option<i64> {
        let (outline, rowid) = (&statement.inspected.outline, connection.last_insert_rowid());
        let Kind::Write(info) = &statement.inspected.kind else {
            return None;
        };
        if is_tallied(outline) {
            return Some(trace::values().last_insert_rowid);
        }
        let has_inserted = rowid != self.last_insert_rowid
            || outline.verb == Verb::Insert && own_changes(outline, counted) > 0;
        (outline.inserts() && has_inserted && !facts.table(&info.table)?.is_without_rowid())
            .then_some(rowid)
    }

    /// The session's values after the statement, before anything else is written.
    pub(super) fn after(
        &self,
        connection: &mut Connection,
        facts: &SchemaFacts,
        statement: &Statement,
        counted: Counted,
    ) -> Result<SessionValues> {
        let (outline, before) = (&statement.inspected.outline, statement.values);
        let Kind::Write(info) = &statement.inspected.kind else {
            return Ok(before);
        };
        let traced = is_tallied(outline).then(trace::values);
        let changes = own_changes(outline, counted);
        if let Some(traced) = traced {
            return Ok(SessionValues { changes, ..traced });
        }
        // Where the connection's id has not moved, the statement may have inserted the same id as one before it.
        let rowid = connection.last_insert_rowid();
        let has_inserted = outline.inserts()
            && changes > 0
            && !(facts.table(&info.table)).is_some_and(|table| table.is_without_rowid())
            && (outline.verb == Verb::Insert
                || rowid != self.last_insert_rowid
                || self.may_repeat && has_row(connection, statement, rowid)?);
        let all = match self.head {
            Some(head) => changes_since(connection, head, &outline.uncounted_deletes)?,
            None => changes,
        };
        Ok(SessionValues {
            last_insert_rowid: match has_inserted {
                true => rowid,
                false => before.last_insert_rowid,
            },
            changes,
            total_changes: before.total_changes + all,
        })
    }
}

/// The OR clause of a statement that has stopped at a constraint to which it applies.
pub(super) fn applied_clause(
    outline: &Outline,
    error: &Error,
    counted: Counted,
) -> Option<ResolveType> {
    // The engine counts a row before the actions of its foreign keys, and the tally after them.
    let is_nested =
        || trace::is_nested() || own_changes(outline, counted) > trace::values().changes;
    let applies = matches!(
        error.code(),
        ErrorCode::Unique | ErrorCode::PrimaryKey | ErrorCode::NotNull | ErrorCode::Check
    ) && !(is_tallied(outline) && is_nested());
    outline.resolution.filter(|_| applies)
}

/// True when a statement is known to have stopped in DO UPDATE, where no conflict clause applies.
pub(super) fn has_failed_in_update(outline: &Outline) -> bool {
    is_tallied(outline) && trace::is_updating()
}

fn is_tallied(outline: &Outline) -> bool {
    (outline.tracing.as_ref()).is_some_and(|tracing| !tracing.tallies.is_empty())
}

fn own_changes(outline: &Outline, counted: Counted) -> i64 {
    match outline.count {
        Count::Reported => counted.changes,
        Count::Logged(each) => counted.logged / each,
        Count::Traced => trace::values().changes,
    }
}

/// The engine's own total includes log rows and buffered rows.
fn changes_since(connection: &mut Connection, head: Seq, uncounted: &[String]) -> Result<i64> {
    let all = logged::head(connection)?.to_sql() - head.to_sql();
    Ok(all - deletes_since(connection, head, uncounted)?)
}

fn deletes_since(connection: &mut Connection, head: Seq, tables: &[String]) -> Result<i64> {
    let mut deletes = 0;
    if !tables.is_empty() {
        let sql = "SELECT table_name FROM turso_cdc WHERE change_id > ? AND change_type = ?";
        connection.query(sql, &[head.to_sql().into(), DELETE_RECORD.into()], |row| {
            let table = row.text(0)?;
            deletes += i64::from(tables.iter().any(|name| names::same(name, table)));
            Ok(())
        })?;
    }
    Ok(deletes)
}

/// Whether the table that the statement writes to has this row.
fn has_row(connection: &mut Connection, statement: &Statement, rowid: i64) -> Result<bool> {
    let Kind::Write(info) = &statement.inspected.kind else {
        return Ok(false);
    };
    let is_free = |alias: &&str| !connection.has_column(&info.table, alias);
    let Some(alias) = names::ROWID_ALIASES.into_iter().find(is_free) else {
        return Ok(false);
    };
    let table = names::quote(&info.table);
    let sql = format!("SELECT 1 FROM {table} WHERE {alias} = ?");
    match connection.query_all(&sql, &[rowid.into()]) {
        // It is no table, which the statement says in its own words.
        Err(Error::Sql { .. }) if !connection.is_autocommit() => Ok(false),
        rows => Ok(!rows?.is_empty()),
    }
}

/// Makes the connection answer the session's values. There is no setter for the row id, but
/// it survives the rollback of the insert that set it.
fn prime(connection: &mut Connection, values: &SessionValues) -> Result<()> {
    if connection.last_insert_rowid() != values.last_insert_rowid {
        let insert = format!(
            "INSERT OR REPLACE INTO {}(to_seq, from_seq, keys) VALUES (?, 0, x'')",
            names::KEYS_TABLE
        );
        connection.execute(&format!("SAVEPOINT {PRIME_SAVEPOINT}"), &[])?;
        connection.execute(&insert, &[values.last_insert_rowid.into()])?;
        connection.execute(&format!("ROLLBACK TO {PRIME_SAVEPOINT}"), &[])?;
        connection.execute(&format!("RELEASE {PRIME_SAVEPOINT}"), &[])?;
    }
    connection.set_changes(values.changes);
    Ok(())
}
