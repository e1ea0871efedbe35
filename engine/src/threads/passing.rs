//! A write outside a transaction, while suspended transactions or sessions hold locks.
//!
//! It commits before any of them goes on, so it only looks at the locks and takes none. Where one stands in its way it
//! leaves nothing behind and is answered with [`Error::Busy`]; its session waits for that lock and sends it again.

use crate::adapter::Connection;
use crate::adapter::recording::Recording;
use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::locking::table::{Claim, Mode, Name, Resource, TURN, WRITING, YieldsTo};
use crate::log::logged::{self, Ledger};
use crate::statement_gate::Kind;
use crate::threads::access::{Access, Pin, Table};
use crate::threads::jobs::WriteJob;
use crate::threads::named::{Asking, Naming, Needs};
use crate::threads::rebuilds::lone_drops;
use crate::threads::shared::Shared;
use crate::threads::statement::{Reply, RunLimits, Statement};
use crate::threads::touched::Touched;
use crate::threads::{clearing, ids, keys, write};

/// Runs the statement of a job as [`write::run`] does, unless a lock stands in its way.
pub(crate) fn run(
    shared: &Shared,
    connection: &mut Connection,
    ledger: &mut Ledger,
    job: &WriteJob,
    limits: RunLimits,
) -> Result<Reply> {
    let (facts, known) = (&*job.facts, &*job.statement.inspected);
    let gate = write::Gate {
        facts,
        limits: &shared.options.limits,
        is_whole: false,
    };
    let rows_min = shared.options.cleared_rows_min;
    if matches!(&known.kind, Kind::Write(info) if !shared.locks.may_concern(job.owner, &info.table))
    {
        return clearing::run(connection, ledger, gate, &job.statement, limits, rows_min);
    }
    let blocked = |claim: Claim| {
        (job.statement.cancel).note_blocked(claim, job.statement.params.clone());
        Error::Busy
    };
    let check = |claims: &[Claim]| {
        let checked =
            (shared.locks).with_table(|table| table.check(job.owner, claims, YieldsTo::All));
        checked.map_err(blocked)
    };
    let check_named = |needs: Needs| check(&needs.kept).and_then(|()| check(&needs.awaited));
    check(&[WRITING])?;
    let reserving = above_locked_rows(shared, connection, job)?;
    let planned = reserving.as_ref().map_or(&job.statement, |found| &found.0);
    let access = Access::of(connection, facts, known, planned.sql())?;
    let reserving = reserving.filter(|_| access.may_reserve_ids());
    let (statement, first_id) = match &reserving {
        Some((statement, first_id)) => (statement, *first_id),
        None => (&job.statement, None),
    };
    if matches!(access.pin, Some(Pin::Schema | Pin::Catalog)) {
        check(&[TURN])?;
    }
    check(&access.intent_claims())?;
    let inserted = access.chosen_ids(false);
    check(&Vec::from_iter(inserted.iter().map(ids::to_reserve)))?;
    let chosen = access.chosen_ids(reserving.is_some());
    if let Some(claim) = ids::blocker((&shared.locks, job.owner), connection, facts, &chosen)? {
        return Err(blocked(claim));
    }
    ids::forget_if_reset(&shared.locks, known);
    let has_locked_rows =
        |table: &Name| shared.locks.with_table(|t| t.highest_row(table).is_some());
    let is_of_rows = access.pin != Some(Pin::Schema);
    // A serial transaction locks no rows, but its FOR UPDATE keeps new children out.
    let has_serial_lock = |table: &Name| {
        let rows = [Resource::SharedRows(table.clone()).claim(Mode::Shared)];
        (shared.locks).with_table(|t| t.check(job.owner, &rows, YieldsTo::All).is_err())
    };
    if is_of_rows && (access.tables()).any(|it| has_locked_rows(it) || has_serial_lock(it)) {
        let naming = Naming::of(connection, facts, known)?;
        check_named(asking(shared, connection, job, limits).before(naming, Mode::Exclusive)?)?;
    }
    let has_locks = |table: &Name| {
        has_locked_rows(table) || !shared.ranges.of_others(job.owner, table).is_empty()
    };
    if !is_of_rows || !access.written.iter().any(has_locks) {
        let run = |c: &mut Connection| clearing::run(c, ledger, gate, statement, limits, rows_min);
        let run = || lone_drops::run(connection, facts.of_gate(), statement, run);
        return Recording::with_ids_from(first_id).play(run);
    }
    let (mut mark, before) = (logged::head(connection)?, ledger.clone());
    let mut has_kept_rows = false;
    let checked = keys::undone_on_error(connection, |connection| {
        let run = || write::run(connection, ledger, gate, statement, limits);
        let outcome = match Recording::with_ids_from(first_id).play(run) {
            // Only OR FAIL keeps rows, and not under an idempotency key.
            Err(error)
                if job.once.is_some() || !write::is_settled(&error, connection, statement) =>
            {
                return Err(error);
            }
            Err(error) if connection.is_autocommit() => return Err(error),
            outcome => outcome,
        };
        has_kept_rows = connection.has_kept_rows();
        if let Err(error) = &outcome {
            let naming = Naming::of(connection, facts, known)?;
            check_named(asking(shared, connection, job, limits).after_error(naming, error)?)?;
        }
        check(&match Touched::since(connection, &mut mark)? {
            Some(rows) => {
                let asker = (job.owner, &job.statement.cancel, limits);
                let entered = shared.ranges.entered(&rows, connection, asker)?;
                [rows.write_claims(connection, facts)?, entered].concat()
            }
            None => access.claims(Mode::IntentShared, Mode::Exclusive),
        })?;
        Ok(outcome)
    });
    connection.set_kept_rows(has_kept_rows && checked.is_ok());
    checked.inspect_err(|_| *ledger = before)?
}

fn asking<'a>(
    shared: &'a Shared,
    connection: &'a mut Connection,
    job: &'a WriteJob,
    limits: RunLimits,
) -> Asking<'a> {
    let own = job.statement.inspected.options.foreign_keys;
    Asking {
        checks_foreign_keys: own.unwrap_or(job.foreign_keys),
        connection,
        locks: &shared.locks,
        owner: job.owner,
        params: &job.statement.params,
        cancel: &job.statement.cancel,
        limits,
        keeps: false,
        locks_sources: false,
    }
}

/// An INSERT into a table with locked rows, in the form that skips their ids, and its first id.
fn above_locked_rows(
    shared: &Shared,
    connection: &mut Connection,
    job: &WriteJob,
) -> Result<Option<(Statement, Option<i64>)>> {
    let statement = &job.statement;
    let Kind::Write(info) = &statement.inspected.kind else {
        return Ok(None);
    };
    let name = fold(&info.table).into();
    if shared.locks.highest_id(&name).is_none() {
        return Ok(None);
    }
    let insert = Table::of_insert(
        connection,
        &job.facts,
        &statement.inspected,
        statement.sql(),
    )?;
    let Some(insert) = insert else {
        return Ok(None);
    };
    let statement = Statement {
        rewritten: Some(insert.sql.to_string()),
        ..statement.clone()
    };
    ids::forget_if_passed(&shared.locks, connection, &insert.table)?;
    let first_id = ids::first(&shared.locks, connection, &insert.table)?;
    Ok(Some((statement, first_id)))
}
