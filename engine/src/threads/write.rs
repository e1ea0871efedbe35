//! One writing statement inside an open transaction, and what it does to its session.

use std::time::Duration;

use tidegate_sql::ErrorCode;
use turso_parser::ast::{ResolveType, Stmt};

use crate::adapter::{Bindings, Connection, Interval, recording, trace};
use crate::ddl;
use crate::error::{Error, Result};
use crate::functions::upserts;
use crate::log::logged::{self, Ledger};
use crate::names;
use crate::result::ResultSet;
use crate::schema::{default_markers, exact_indexes, key_indexes, qualified_indexes, texts};
use crate::search::{self as fts, queue};
use crate::statement_gate::{
    Count, DdlInfo, ExactIndex, Kind, Limits, SessionValues, Verb, generated_column, search,
};
use crate::stored_text::carried;
use crate::supervision::{stop_when_killed, supervise};
use crate::threads::alter_column::AlteredColumn;
use crate::threads::applicable;
use crate::threads::cancel::Reason;
use crate::threads::copied_views;
use crate::threads::counts::{Mark, applied_clause, has_failed_in_update};
use crate::threads::dependents::Dependents;
use crate::threads::drop_column::KeyColumn;
use crate::threads::evictions;
use crate::threads::facts::Facts;
use crate::threads::generated;
use crate::threads::key_order;
use crate::threads::keys;
use crate::threads::legacy_rename;
use crate::threads::quoted_definitions;
use crate::threads::quoted_strings;
use crate::threads::rebuilds;
use crate::threads::statement::{self, Reply, RunLimits, Statement};
use crate::threads::view_tables;

/// The schema that a statement was inspected under, and the limits of that inspection.
#[derive(Clone, Copy)]
pub(crate) struct Gate<'a> {
    pub(crate) facts: &'a Facts,
    pub(crate) limits: &'a Limits,
    /// Its transaction is not committed after a failure, so that need not be undone.
    pub(crate) is_whole: bool,
}

/// Runs a write, a schema statement or a header pragma and notes it in the ledger. An interrupt may end the transaction.
pub(crate) fn run(
    connection: &mut Connection,
    ledger: &mut Ledger,
    gate: Gate<'_>,
    statement: &Statement,
    limits: RunLimits,
) -> Result<Reply> {
    (statement.inspected.outline).check_duties(statement.cancel.is_translated)?;
    applicable::check_write(connection, gate.facts, &statement.inspected.outline)?;
    let outcome = run_and_note(connection, ledger, gate, statement, limits);
    if connection.take_half_written() && outcome.is_err() && !connection.is_autocommit() {
        connection.execute("ROLLBACK", &[])?;
    }
    outcome
}

fn run_and_note(
    connection: &mut Connection,
    ledger: &mut Ledger,
    gate: Gate<'_>,
    statement: &Statement,
    limits: RunLimits,
) -> Result<Reply> {
    connection.rows_copied = 0;
    ledger.has_unlogged |= match &statement.inspected.kind {
        Kind::Write(info) => !names::is_user(&info.table),
        kind => matches!(kind, Kind::HeaderPragma { .. }),
    };
    let (mut result, values) = match statement.inspected.kind {
        Kind::Ddl(_) => {
            statement.check_parameters()?;
            Mark::before(connection, statement)?;
            recording::rewind();
            let change = |it: &mut Connection| change_schema(it, gate, statement);
            supervise(|| quoted_strings::around(connection, statement, change))?;
            (ResultSet::default(), statement.values)
        }
        // REINDEX, and the PRAGMAs of the header.
        _ if statement.inspected.outline.verb == Verb::Other => {
            let result = statement::run(connection, statement, limits)?;
            match statement.inspected.kind {
                Kind::Write(_) => ledger.reindexed(),
                _ => ledger.wrote(0, true),
            }
            (result, statement.values)
        }
        _ => write_rows(connection, ledger, gate.facts, statement, limits)?,
    };
    result.rows_written = result.changes + connection.rows_copied;
    result.last_insert_rowid = Some(values.last_insert_rowid);
    Ok(Reply { result, values })
}

fn write_rows(
    connection: &mut Connection,
    ledger: &mut Ledger,
    facts: &Facts,
    statement: &Statement,
    limits: RunLimits,
) -> Result<(ResultSet, SessionValues)> {
    let (schema, outline) = (facts.of_gate(), &statement.inspected.outline);
    if statement.sql().contains(search::FUNCTION) {
        queue::shorten(connection, schema)?;
    }
    let mut after = None;
    let attempt = |connection: &mut Connection, time_max| {
        let limits = RunLimits { time_max, ..limits };
        run_once(connection, facts, statement, limits, &mut after)
    };
    let outcome = keys::run(connection, schema, statement, limits.time_max, attempt);
    let mut values = after.unwrap_or(statement.values);
    let outcome = outcome.and_then(|mut result| {
        outline.check_changes(values.changes)?;
        result.changes = values.changes.unsigned_abs();
        run_commands(connection, facts, statement, &mut values).map(|()| result)
    });
    match outcome {
        Ok(result) => {
            // A count that is taken from the log says nothing about the log.
            let is_independent = outline.count == Count::Reported;
            // An INSERT whose rows were all ignored may still have moved a sequence, which leaves no log row.
            let is_quiet =
                !matches!(outline.verb, Verb::Update | Verb::Delete) || outline.may_count_early;
            ledger.wrote(if is_independent { values.changes } else { 0 }, is_quiet);
            Ok((result, values))
        }
        Err(mut error) => {
            if may_have_kept(connection, statement) {
                ledger.wrote(0, true);
            }
            if connection.has_kept_rows() {
                error = outline.error_of_fail(error);
            }
            if after.is_some() {
                note_failure(connection, facts, statement, &error, values);
            }
            Err(error)
        }
    }
}

/// Tells the session what a write that has failed leaves of the values that it had reached.
fn note_failure(
    connection: &Connection,
    facts: &Facts,
    statement: &Statement,
    error: &Error,
    reached: SessionValues,
) {
    let has_kept_rows = connection.has_kept_rows() && is_settled(error, connection, statement);
    let mut values = match has_kept_rows {
        true => reached,
        false => SessionValues {
            changes: 0,
            ..statement.values
        },
    };
    // The id of a row outlasts its rollback. After other errors the statement may be sent again, as if it had not run.
    if let Kind::Write(info) = &statement.inspected.kind
        && (error.code().is_constraint()
            || matches!(error.code(), ErrorCode::Error | ErrorCode::Mismatch))
        && !names::is_internal(&info.table)
        && facts.of_gate().search_table(&info.table).is_none()
    {
        values.last_insert_rowid = reached.last_insert_rowid;
    }
    // A refusal would say that nothing has changed.
    let is_error_final = has_kept_rows || has_failed_in_update(&statement.inspected.outline);
    statement.cancel.note_values(values, is_error_final);
}

/// Carries out what a write has queued for FTS5 tables and cannot wait for COMMIT.
fn run_commands(
    connection: &mut Connection,
    facts: &Facts,
    statement: &Statement,
    values: &mut SessionValues,
) -> Result<()> {
    let table = match &statement.inspected.kind {
        Kind::Write(info) => facts.of_gate().search_table(&info.table),
        _ => None,
    };
    if table.is_none() && !statement.inspected.outline.gives_commands {
        return Ok(());
    }
    supervise(|| {
        stop_when_killed(statement.cancel.clone());
        let Some(table) = table else {
            return queue::index_all(connection, facts.of_gate());
        };
        let inserted = queue::after_write(connection, table, values.changes.unsigned_abs())?;
        values.last_insert_rowid = inserted.unwrap_or(statement.values.last_insert_rowid);
        Ok(())
    })
}

/// `after` receives the session's values if the statement begins to run.
fn run_once(
    connection: &mut Connection,
    facts: &Facts,
    statement: &Statement,
    limits: RunLimits,
    after: &mut Option<SessionValues>,
) -> Result<ResultSet> {
    let mark = Mark::before(connection, statement)?;
    upserts::forget_note();
    recording::rewind();
    let run = |connection: &mut Connection, statement: &Statement, keyed: Option<&_>| {
        connection.take_counted();
        let outcome = statement::run_as(connection, statement, keyed, limits);
        let (counted, outline) = (connection.take_counted(), &statement.inspected.outline);
        let failure = outcome.as_ref().err().zip(counted);
        let clause = failure.and_then(|(error, counted)| applied_clause(outline, error, counted));
        let has_kept_rows =
            failure.is_some() && connection.has_kept_rows() || clause == Some(ResolveType::Fail);
        *after = match counted {
            Some(counted) if outcome.is_ok() || has_kept_rows => {
                Some(mark.after(connection, facts.of_gate(), statement, counted)?)
            }
            counted => counted.map(|counted| {
                // An earlier attempt has left its row id on the connection.
                let mut values = after.unwrap_or(statement.values);
                let last = mark.last_undone(connection, facts.of_gate(), statement, counted);
                values.last_insert_rowid = last.unwrap_or(values.last_insert_rowid);
                values
            }),
        };
        if clause == Some(ResolveType::Rollback) && !connection.is_autocommit() {
            connection.execute("ROLLBACK", &[])?;
        }
        connection.set_kept_rows(has_kept_rows);
        mark.with_replaced(connection, statement, outcome?)
    };
    if !is_watched(statement) {
        return key_order::run(connection, facts.of_gate(), statement, run);
    }
    // Under its own text, it may have been prepared without the triggers.
    let own = Statement {
        rewritten: Some(format!(
            "{} /*watched {}*/",
            statement.sql(),
            facts.version()
        )),
        ..statement.clone()
    };
    evictions::run(connection, &statement.inspected.outline, |c| {
        key_order::run(c, facts.of_gate(), &own, run)
    })
}

fn is_watched(statement: &Statement) -> bool {
    let watched = &statement.inspected.outline.watched;
    !watched.evicting.is_empty()
        || !watched.generated.is_empty()
        || !statement.inspected.outline.cycles.is_empty()
}

/// Schema statements have no time limit, and go on when their client leaves. Only a kill stops them.
fn change_schema(connection: &mut Connection, gate: Gate<'_>, statement: &Statement) -> Result<()> {
    stop_when_killed(statement.cancel.clone());
    let (facts, sql) = (gate.facts.of_gate(), statement.sql());
    let run = |connection: &mut Connection| run_schema_statement(connection, gate, statement);
    let run = |connection: &mut Connection| match statement.inspected.outline.is_legacy_rename {
        true => run(connection),
        false => fts::schema::around(connection, facts, gate.limits, sql, run),
    };
    let outcome = quoted_definitions::around(connection, gate.facts, statement, run);
    // Freeing a table's pages, or a sort, is one instruction of the engine. A kill during it undoes it all the same.
    match outcome {
        Ok(()) | Err(Error::Interrupted) if statement.cancel.is_killed() => {
            let (killed, no_time) = (Some(Reason::Killed), Duration::ZERO);
            Err(statement::explain(
                Error::Interrupted,
                killed,
                no_time,
                no_time,
            ))
        }
        outcome => outcome,
    }
}

fn run_schema_statement(
    connection: &mut Connection,
    gate: Gate<'_>,
    statement: &Statement,
) -> Result<()> {
    let (parsed, schema) = (ddl::parse_one(statement.sql())?, gate.facts.of_gate());
    let run_own =
        |connection: &mut Connection, sql: &str| logged::run_ddl(connection, sql).map(drop);
    copied_views::check_drop(connection, schema, &parsed)?;
    let version = connection.schema_version()?;
    crate::migrate::corrections::with_corrected_functions(connection, &parsed, |connection| {
        view_tables::around(connection, (schema, &parsed), run_own, |connection| {
            connection.supervise(Interval::Usual);
            if let Some(exact) =
                exact_indexes::if_needed(connection, ExactIndex::of_new(&parsed, schema))?
            {
                let declared = carried::declared(statement.sql());
                let respelled = Statement {
                    rewritten: Some(carried::with_declared(&exact.to_string(), &declared)),
                    ..statement.clone()
                };
                return run_parsed(connection, gate, &respelled, &exact);
            }
            let guards = schema.guards_after(&parsed);
            let key = keys::AddedKey::of(&parsed, connection);
            if guards.is_empty() && key.is_none() {
                return run_parsed(connection, gate, statement, &parsed);
            }
            keys::undone_on_error(connection, |connection| {
                run_parsed(connection, gate, statement, &parsed)?;
                if let Some(key) = key
                    && key.has_orphans(connection, schema)?
                {
                    return Err(keys::violation());
                }
                guards
                    .iter()
                    .try_for_each(|sql| connection.execute(sql, &[]).map(drop))
            })
        })
    })?;
    match connection.schema_version()? == version {
        true => Ok(()),
        false => applicable::check_definition(connection, schema, &parsed),
    }
}

fn run_parsed(
    connection: &mut Connection,
    gate: Gate<'_>,
    statement: &Statement,
    parsed: &Stmt,
) -> Result<()> {
    let sql = statement.sql();
    let run = |connection: &mut Connection, _| match generated_column(parsed) {
        Some(column) => generated::declare(connection, parsed, sql, column),
        None => run_logged(connection, statement, parsed),
    };
    connection.supervise(Interval::Usual);
    if let Stmt::DropTable { tbl_name, .. } = parsed {
        let schema = gate.facts.of_gate();
        rebuilds::check_restricted(connection, schema, tbl_name.name.as_str())?;
        connection.supervise(Interval::Large);
        return keys::run(connection, schema, statement, Duration::ZERO, run);
    }
    let run = |connection: &mut Connection| match parsed {
        Stmt::AlterTable(_) => alter(connection, gate, statement, parsed, |it| {
            run(it, Duration::ZERO)
        }),
        _ => run(connection, Duration::ZERO),
    };
    let table = match gate.facts.of_gate().new_form_after(parsed) {
        Some(_) => texts::table_of(&connection.schema_rows()?, parsed),
        None => None,
    };
    let Some(table) = table else {
        return run(connection);
    };
    let run = |connection: &mut Connection| {
        for sql in default_markers::drops(connection, parsed)? {
            logged::run_ddl(connection, &sql)?;
        }
        run(connection)?;
        for sql in key_indexes::changes(connection, &table)? {
            logged::run_ddl(connection, &sql)?;
        }
        Ok(())
    };
    match gate.is_whole {
        true => run(connection),
        false => keys::undone_on_error(connection, run),
    }
}

/// Carries out an ALTER TABLE. `run` passes it to the engine as it is.
fn alter(
    connection: &mut Connection,
    gate: Gate<'_>,
    statement: &Statement,
    parsed: &Stmt,
    run: impl FnOnce(&mut Connection) -> Result<()>,
) -> Result<()> {
    let (Gate { facts, limits, .. }, sql) = (gate, statement.sql());
    if let Some(column) = AlteredColumn::of(parsed, facts, limits)? {
        return column.run(connection, sql);
    }
    if statement.inspected.outline.is_legacy_rename {
        legacy_rename::run(connection, facts.of_gate(), parsed, sql)?;
        return qualified_indexes::follow(connection, parsed);
    }
    let run = |connection: &mut Connection| match KeyColumn::of(parsed, facts, limits) {
        Some(column) => column.drop_by(connection, sql),
        None => run(connection).and_then(|()| qualified_indexes::follow(connection, parsed)),
    };
    match Dependents::of(parsed, facts, limits) {
        Some(dependents) => dependents.around(connection, run),
        None => run(connection),
    }
}

/// Of all schema statements, only CREATE TABLE AS can have parameters.
fn run_logged(connection: &mut Connection, statement: &Statement, parsed: &Stmt) -> Result<()> {
    let run = |c: &mut Connection| logged::run_ddl(c, statement.sql()).map(drop);
    let run = |c: &mut Connection| match &statement.inspected.outline.tracing {
        Some(tracing) => {
            trace::begin(tracing, statement.values);
            c.with_tracing(statement.sql(), tracing, run)
        }
        None => run(c),
    };
    // The actions of foreign keys can update rows when a table is dropped.
    if is_watched(statement) {
        connection.clear_statements();
        return evictions::run(connection, &statement.inspected.outline, run);
    }
    let Kind::Ddl(DdlInfo::CreateTableAs { table, .. }) = &statement.inspected.kind else {
        return run(connection);
    };
    let Some(insert) = logged::create_empty(connection, statement.sql(), parsed.clone(), table)?
    else {
        return Ok(());
    };
    let bindings = Bindings {
        positional: &statement.params.positional,
        named: &statement.params.named,
    };
    let written = statement.inspected.parameters.as_ref();
    connection.supervise_parameters(&insert, bindings);
    connection.rows_scanned = 0;
    connection.run_rewritten(&insert, bindings, written, None, None, |_| Ok(()))?;
    statement.cancel.note_scanned(connection.rows_scanned);
    // The engine's count of changes includes the rows that the query has buffered.
    connection.rows_copied = connection
        .take_counted()
        .map_or(0, |it| it.logged.unsigned_abs());
    Ok(())
}

/// True for errors after which nothing must be undone by us: for a constraint the engine has
/// undone the statement, or kept the rows that OR FAIL keeps. Either is what SQLite does.
///
/// Not when the engine may have kept rows that SQLite would not: it applies the OR clause to any error, and a statement
/// with one may lack a journal.
pub(crate) fn is_settled(error: &Error, connection: &Connection, statement: &Statement) -> bool {
    let outline = &statement.inspected.outline;
    match error {
        Error::Sql { code, .. } if code.is_constraint() => match outline.resolution {
            _ if connection.has_kept_rows() => true,
            Some(ResolveType::Fail) => false,
            Some(_) => *code != ErrorCode::Constraint,
            None => true,
        },
        _ => false,
    }
}

/// A statement that fails in the manner of FAIL keeps what it did. Rows are in the log, but
/// all that it did may be to move a sequence.
pub(crate) fn may_have_kept(connection: &Connection, statement: &Statement) -> bool {
    connection.has_kept_rows() || statement.inspected.outline.resolution == Some(ResolveType::Fail)
}
