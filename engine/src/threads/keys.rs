//! Foreign keys, judged as SQLite judges them: by the rows at the end of the statement, or at COMMIT.
//!
//! The engine counts a violation when a row loses its parent, and does not take that back when the row is deleted
//! or changed later in the statement; each trigger and each action is judged by itself. So a statement that it
//! refuses may leave no orphan. Such a statement runs again with the count ignored, and [`orphans`] decides.
//! Statements that the engine accepts cost nothing more, but for FAIL, the REPLACE of a parent, actions that a trigger
//! starts under IGNORE, and the parents of children that can hold their key as text.
//!
//! Its count for deferred keys errs in both directions, so [`deferred`] checks them at COMMIT.
//! Decision 120 has the reasons.

mod added;
mod deferred;
mod orphans;

use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;
use turso_parser::ast::ResolveType;

use crate::adapter::{Connection, journal};
use crate::change::Seq;
use crate::ddl::DdlEffect;
use crate::error::{Error, Result};
use crate::log::logged;
use crate::names;
use crate::statement_gate::{
    Kind, Reference, SchemaFacts, can_reach, has_actions_under_ignore, may_fire_triggers,
    replaced_by_triggers,
};
use crate::threads::statement::Statement;
use orphans::Search;

pub(crate) use added::AddedKey;
pub(crate) use deferred::commit;

/// The savepoint around a statement that may have to be undone. Clients cannot name it.
const SAVEPOINT: &str = "\"_tidegate_keys\"";

/// What must be checked when the engine accepts a statement.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Check {
    /// Whether its count of violations can be trusted.
    Count,
    /// Also that it missed no child that holds its key as text.
    Children,
    /// Also under deferred keys, if their actions apply to such children.
    Actions,
}

/// Runs a statement that writes rows or drops a table. `attempt` runs it once within a time, and may be called
/// several times; only the last call leaves anything behind.
pub(crate) fn run<T>(
    connection: &mut Connection,
    facts: &SchemaFacts,
    statement: &Statement,
    time_max: Duration,
    mut attempt: impl FnMut(&mut Connection, Duration) -> Result<T>,
) -> Result<T> {
    if !connection.has_foreign_keys() {
        return attempt(connection, time_max);
    }
    if connection.ignores_violations() {
        return with_regular(connection, facts, |c| attempt(c, time_max));
    }
    let mut has_kept_rows = false;
    let mut attempt = |connection: &mut Connection, time_max| {
        let outcome = attempt(connection, time_max);
        has_kept_rows = connection.has_kept_rows();
        outcome
    };
    let limit = (Instant::now(), time_max);
    let outcome = with_regular(connection, facts, |connection| {
        let misses = may_miss_children(statement, facts);
        let is_write = matches!(statement.inspected.kind, Kind::Write(_));
        let check = match misses {
            true if is_write && facts.references().any(|r| r.acts_on_text()) => Check::Actions,
            true => Check::Children,
            false => Check::Count,
        };
        let mut run = |connection: &mut Connection, check| {
            run_checked(connection, facts, statement, limit, check, &mut attempt)
        };
        let outcome = run(connection, check);
        let is_violation = outcome
            .as_ref()
            .is_err_and(|e| e.code() == ErrorCode::ForeignKey);
        let stands = !connection.is_broken() && !connection.is_autocommit();
        if is_violation
            && connection.has_lacked_undo()
            && (check == Check::Actions || may_be_miscounted(statement, facts))
        {
            // Only a second run could tell whether the engine is right.
            return Err(journal::lacks_undo());
        }
        match check == Check::Actions && is_violation && stands {
            true => connection.with_actions_on_text(|connection| run(connection, Check::Children)),
            false => outcome,
        }
    });
    // The statements that checked it have overwritten this.
    connection.set_kept_rows(has_kept_rows && outcome.as_ref().is_err_and(is_constraint));
    outcome
}

fn run_checked<T>(
    connection: &mut Connection,
    facts: &SchemaFacts,
    statement: &Statement,
    (started, time_max): (Instant, Duration),
    check: Check,
    mut attempt: impl FnMut(&mut Connection, Duration) -> Result<T>,
) -> Result<T> {
    let search = |connection: &mut Connection| {
        let search = search_for(statement, facts, check, logged::head(connection)?);
        search.map(|search| search.limited(started, time_max))
    };
    // FAIL keeps the rows before its error, and the engine then forgets their violations.
    let keeps_rows = statement.inspected.outline.may_keep_rows;
    let cancels = may_accept_orphans(statement, facts);
    let outcome = if cancels || check != Check::Count {
        let search = match cancels {
            true => search(connection)?,
            false => search(connection)?.for_missed_children(),
        };
        let run = |c: &mut Connection| in_time_left(&search, |left| attempt(c, left));
        undone_on_error(connection, |connection| judge(connection, &search, run))
    } else if keeps_rows {
        undone_on_error(connection, |connection| attempt(connection, time_max))
    } else {
        attempt(connection, time_max)
    };
    let is_in_doubt = outcome.as_ref().is_err_and(|error| match error.code() {
        ErrorCode::ForeignKey => may_be_miscounted(statement, facts),
        _ => keeps_rows && is_constraint(error),
    });
    if !is_in_doubt || connection.is_broken() || connection.is_autocommit() {
        return outcome;
    }
    let search = search(connection)?;
    let mut has_halted = false;
    let outcome = judge_uncounted(connection, &search, keeps_rows, |connection, left| {
        let outcome = attempt(connection, left);
        has_halted = outcome
            .as_ref()
            .is_err_and(|e| e.code() == ErrorCode::ForeignKey);
        outcome
    });
    // The engine does not count the violation of a single-row INSERT but stops there, although a trigger may yet
    // resolve it. Under a deferred key it goes on. RESTRICT stops it all the same.
    let stands = !connection.is_broken() && !connection.is_autocommit();
    if !has_halted || !stands || !fires_triggers(statement, facts) {
        return outcome?;
    }
    judge_uncounted(connection, &search, keeps_rows, |connection, left| {
        connection.with_deferred_keys(|connection| attempt(connection, left))
    })?
}

/// Runs the statement with the engine's count ignored. The inner error is that of a statement which keeps rows.
fn judge_uncounted<T>(
    connection: &mut Connection,
    search: &Search<'_>,
    keeps_rows: bool,
    mut attempt: impl FnMut(&mut Connection, Duration) -> Result<T>,
) -> Result<Result<T>> {
    let run = |connection: &mut Connection| {
        let uncounted = |left| connection.ignoring_counted_violations(|c| attempt(c, left));
        match in_time_left(search, uncounted) {
            Err(error) if !keeps_rows || !is_constraint(&error) => Err(error),
            kept => Ok(kept),
        }
    };
    undone_on_error(connection, |connection| judge(connection, search, run))
}

fn in_time_left<T>(search: &Search<'_>, run: impl FnOnce(Duration) -> Result<T>) -> Result<T> {
    match run(search.time_left()?) {
        // The client is told the whole limit, not what was left of it.
        Err(error) if error.code() == ErrorCode::Interrupt => search.time_left().and(Err(error)),
        outcome => outcome,
    }
}

/// Runs something that compiles a write, with keys in a form that the engine can enforce.
pub(crate) fn with_regular<T>(
    connection: &mut Connection,
    facts: &SchemaFacts,
    run: impl FnOnce(&mut Connection) -> Result<T>,
) -> Result<T> {
    match facts.has_irregular_keys() && connection.has_foreign_keys() {
        true => connection.with_regular_keys(run),
        false => run(connection),
    }
}

/// Runs something in a savepoint, which is rolled back if it fails.
pub(crate) fn undone_on_error<T>(
    connection: &mut Connection,
    run: impl FnOnce(&mut Connection) -> Result<T>,
) -> Result<T> {
    connection.execute(&format!("SAVEPOINT {SAVEPOINT}"), &[])?;
    let outcome = run(connection);
    if !connection.is_broken() && !connection.is_autocommit() {
        if outcome.is_err() {
            undo(connection)?;
        }
        connection.execute(&format!("RELEASE {SAVEPOINT}"), &[])?;
    }
    outcome
}

/// Goes back to the savepoint. Where that fails, the transaction must not go on with a half-checked statement.
fn undo(connection: &mut Connection) -> Result<()> {
    let undone = connection.execute(&format!("ROLLBACK TO {SAVEPOINT}"), &[]);
    if undone.is_err() && !connection.is_broken() && !connection.is_autocommit() {
        connection.execute("ROLLBACK", &[])?;
    }
    undone.map(drop)
}

/// Runs the statement and fails if it makes an orphan. Most need two runs: the first shows which rows to read
/// before the second.
fn judge<T>(
    connection: &mut Connection,
    search: &Search<'_>,
    mut run: impl FnMut(&mut Connection) -> Result<T>,
) -> Result<T> {
    let trial = run(connection)?;
    let effects = search.effects(connection)?;
    if search.is_surely_clean(connection, &effects)? {
        return Ok(trial);
    }
    drop(trial);
    undo(connection)?;
    let earlier = effects.into_iter().map(|e| search.earlier(connection, e));
    let earlier = earlier.collect::<Result<Vec<_>>>()?;
    let done = run(connection)?;
    for effect in search.effects(connection)? {
        if search.has_new_orphan(connection, &effect, &earlier)? {
            return Err(violation());
        }
    }
    Ok(done)
}

/// Deferred keys wait for COMMIT, but not for a parent that is dropped: the engine's count knows nothing of that.
fn search_for<'f>(
    statement: &'f Statement,
    facts: &'f SchemaFacts,
    check: Check,
    from: Seq,
) -> Result<Search<'f>> {
    let dropped = match statement.inspected.kind {
        Kind::Ddl(_) => match DdlEffect::of(statement.sql())? {
            DdlEffect::DropTable(table) => Some(table),
            _ => None,
        },
        _ => None,
    };
    let is_due = |reference: &Reference<'_>| {
        let is_its_parent = |table: &str| names::same(table, &reference.key.parent);
        !reference.key.deferred
            || dropped.as_deref().is_some_and(is_its_parent)
            || check == Check::Actions && reference.acts_on_text()
    };
    let references = facts.references().filter(is_due).collect();
    // A schema statement is supervised as a whole.
    let is_write = !matches!(statement.inspected.kind, Kind::Ddl(_));
    let kill = is_write.then(|| statement.cancel.clone());
    let search = Search::new(references, dropped, from).of_statement(statement.sql(), facts);
    Ok(search.killed_by(kill))
}

/// The engine is right about a statement that sets nothing off, takes no key away from a parent, and writes no row twice.
fn may_be_miscounted(statement: &Statement, facts: &SchemaFacts) -> bool {
    let Kind::Write(info) = &statement.inspected.kind else {
        return true;
    };
    let only_adds_rows = statement.inspected.outline.only_adds_rows()
        && statement.inspected.outline.watched.replacing.is_empty();
    let outline = &statement.inspected.outline;
    let may_overwrite = outline.inserts() || !outline.watched.evicting.is_empty();
    info.sets_off_more || !only_adds_rows && (may_overwrite || is_parent(&info.table, facts))
}

fn may_accept_orphans(statement: &Statement, facts: &SchemaFacts) -> bool {
    statement.inspected.outline.may_miss_orphans
        || may_cancel_violations(statement, facts)
        || may_skip_actions(statement, facts)
}

/// REPLACE counts one violation for a parent that it deletes, and takes one back for each child when it inserts
/// the parent again. That cancels other violations: of the rows that it writes, and of other keys that it deletes.
fn may_cancel_violations(statement: &Statement, facts: &SchemaFacts) -> bool {
    let Kind::Write(info) = &statement.inspected.kind else {
        return false;
    };
    let replaces = statement.inspected.outline.resolution == Some(ResolveType::Replace);
    replaces && is_parent(&info.table, facts)
        || (statement.inspected.outline.watched.replacing.iter())
            .any(|table| is_parent(table, facts))
        || info.sets_off_more
            && (replaced_by_triggers(facts, &info.table, replaces).iter())
                .any(|table| is_parent(table, facts))
}

/// Under OR IGNORE the engine drops the error of an action that a trigger starts, and counts no violation for its child.
fn may_skip_actions(statement: &Statement, facts: &SchemaFacts) -> bool {
    let ignores = statement.inspected.outline.resolution == Some(ResolveType::Ignore);
    matches!(&statement.inspected.kind, Kind::Write(info)
        if info.sets_off_more && has_actions_under_ignore(facts, &info.table, ignores))
}

/// The engine looks for the children of a parent by the type of the child's column, where SQLite compares numbers.
fn may_miss_children(statement: &Statement, facts: &SchemaFacts) -> bool {
    let mut parents = facts.parents_of_mixed_keys().iter();
    let Kind::Write(info) = &statement.inspected.kind else {
        return parents.next().is_some();
    };
    parents.any(|parent| {
        names::same(parent, &info.table) && !statement.inspected.outline.only_adds_rows()
            || info.sets_off_more && can_reach(facts, &info.table, parent)
    })
}

fn fires_triggers(statement: &Statement, facts: &SchemaFacts) -> bool {
    matches!(&statement.inspected.kind, Kind::Write(info) if may_fire_triggers(facts, &info.table))
}

fn is_parent(table: &str, facts: &SchemaFacts) -> bool {
    facts.children_of(table).next().is_some()
}

/// True for the violation of another constraint than a foreign key.
fn is_constraint(error: &Error) -> bool {
    error.code().is_constraint() && error.code() != ErrorCode::ForeignKey
}

/// The error of a statement or COMMIT that would leave an orphan.
pub(crate) fn violation() -> Error {
    Error::Sql {
        code: ErrorCode::ForeignKey,
        message: "FOREIGN KEY constraint failed".into(),
    }
}
