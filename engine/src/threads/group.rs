//! Group commit: many clients' statements, one COMMIT, one fsync.
//!
//! A group runs in one transaction. Each client must see exactly what a transaction of its
//! own would have shown: its error is its alone, and its success is durable. How that is kept:
//!
//! - A constraint error, and what fails while it is prepared, leave no trace of the
//!   statement (or, with OR FAIL, the rows that SQLite keeps): the group goes on.
//! - After any other error the engine's own undo is not relied upon. The transaction is
//!   rolled back and the group is run again **carefully**, with a savepoint around each
//!   statement; nobody was answered yet, so nobody sees it. Savepoints cost 15–20 %, which
//!   is why they are not used until something fails.
//! - Some errors end the transaction at once (a bad JSON text is enough). That client gets
//!   its error, the others are run again; after a second such death each runs alone.
//! - A COMMIT that was refused (by a deferred foreign key, for lack of disk space or replicas) does not
//!   say whose fault it was: each runs alone. One that failed is indeterminate for all, and never
//!   run again.
//! - A statement that meets a lock leaves no trace (see `passing`): the group goes on.
//! - A `whole` transaction that fails without a savepoint is such a death, and makes the group careful.
//! - A panic retires the connection; its client gets the error, the others are run again.

use std::sync::Arc;
use std::time::Instant;

use tidegate_sql::ErrorCode;

use crate::activity::Phase;
use crate::adapter::{Connection, cache_loan};
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::log::logged::Ledger;
use crate::memory;
use crate::statement_gate::Kind;
use crate::stats::Family;
use crate::threads::cancel::Cancel;
use crate::threads::commit::CommitFailure;
use crate::threads::handing::hand_out;
use crate::threads::jobs::{Whole, WriteJob};
use crate::threads::keys;
use crate::threads::passing;
use crate::threads::shared::Shared;
use crate::threads::statement::{Reply, RunLimits};
use crate::threads::whole::{self, DECLINED};
use crate::threads::write;

/// The savepoint around a statement of a careful group. Clients cannot name it.
const SAVEPOINT: &str = "SAVEPOINT \"_tidegate_statement\"";
const ROLLBACK_TO: &str = "ROLLBACK TO \"_tidegate_statement\"";
const RELEASE: &str = "RELEASE \"_tidegate_statement\"";

/// Groups that stay careful after one that had to be run again.
const CAREFUL_GROUPS: u32 = 32;
/// A group that lost its transaction this often runs its statements one by one.
const DEATHS_MAX: u32 = 2;

/// Runs groups, on a connection for each setting of foreign keys.
pub(crate) struct Groups {
    shared: Arc<Shared>,
    connections: [Option<Connection>; 2],
    careful_left: u32,
}

/// How one try at a group ended.
enum Ended {
    /// Committed at this position.
    Committed(Seq),
    /// Rolled back; run it again with savepoints.
    Unclear,
    /// Rolled back by the statement with this index, which is answered with the error.
    Killed(usize, Error),
    /// Rolled back; whose fault it was is not known.
    Refused(CommitFailure),
    /// Whether it took effect is not known, or it cannot even begin.
    Failed(Error),
}

/// Asked when all statements of a group have run: gives those that have come meanwhile.
pub(crate) type Late<'a> = &'a mut dyn FnMut() -> Vec<WriteJob>;

type Outcome = Result<Reply>;

impl Groups {
    /// Opens the connection of the usual kind, or takes an `unused` capturing one. The other kind follows on demand.
    pub(crate) fn open(shared: &Arc<Shared>, unused: Option<Connection>) -> Result<Self> {
        let usual = shared.options.foreign_keys;
        let mut groups = Self {
            shared: shared.clone(),
            connections: [None, None],
            careful_left: 0,
        };
        let connection = unused.map_or_else(|| shared.store.capturing(usual), Ok)?;
        groups.connections[usize::from(usual)] = Some(connection.for_session(usual));
        Ok(groups)
    }

    /// Closes the connections.
    pub(crate) fn close(&mut self) {
        for connection in self.connections.iter_mut().filter_map(Option::take) {
            self.shared.retire(connection);
        }
    }

    /// Runs jobs of one kind of foreign keys and answers each of them.
    pub(crate) fn run(&mut self, jobs: Vec<WriteJob>) {
        self.run_open(jobs, None);
    }

    /// The same for a group that others may join during its first try.
    pub(crate) fn run_open(&mut self, jobs: Vec<WriteJob>, mut late: Option<Late<'_>>) {
        let mut jobs = admit(&self.shared, jobs);
        let mut careful = self.careful_left > 0;
        self.careful_left = self.careful_left.saturating_sub(1);
        let mut deaths = 0;
        while !jobs.is_empty() {
            let (ended, tried, outcomes) = self.attempt(&mut jobs, careful, late.take());
            match ended {
                Ended::Committed(position) => {
                    let rest = jobs.split_off(tried);
                    self.answer(jobs, outcomes, position);
                    jobs = rest;
                }
                // With savepoints nothing should be unclear: no third way is tried.
                Ended::Unclear if careful => return self.run_singly(jobs),
                Ended::Unclear => {
                    careful = true;
                    self.careful_left = CAREFUL_GROUPS;
                    self.shared.counters.count(Family::GroupRerun, "error");
                }
                Ended::Killed(index, error) => {
                    if jobs[index].whole.is_some() && jobs.len() > 1 {
                        (careful, self.careful_left) = (true, CAREFUL_GROUPS);
                    }
                    jobs.remove(index).respond.send(Err(error)).ok();
                    deaths += 1;
                    if !jobs.is_empty() {
                        self.shared.counters.count(Family::GroupRerun, "killed");
                    }
                    if deaths >= DEATHS_MAX {
                        return self.run_singly(jobs);
                    }
                }
                Ended::Refused(failure) if jobs.len() == 1 => {
                    return answer_all(jobs, &failure.into_error());
                }
                Ended::Refused(_) => {
                    self.shared.counters.count(Family::GroupRerun, "refused");
                    return self.run_singly(jobs);
                }
                Ended::Failed(error) => return answer_all(jobs, &error),
            }
        }
    }

    fn run_singly(&mut self, jobs: Vec<WriteJob>) {
        for job in jobs {
            self.run(vec![job]);
        }
    }

    /// One try. Gives back how it ended, how many jobs (from the front) it covers, and what
    /// each of those came to.
    fn attempt(
        &mut self,
        jobs: &mut Vec<WriteJob>,
        careful: bool,
        late: Option<Late<'_>>,
    ) -> (Ended, usize, Vec<Outcome>) {
        let foreign_keys = jobs[0].foreign_keys;
        let mut connection = match self.take_connection(foreign_keys) {
            Ok(connection) => connection,
            Err(error) => return (Ended::Failed(error), 0, Vec::new()),
        };
        // A schema statement writes most pages once, and gains nothing from a larger cache.
        let loan_max = match is_ddl(&jobs[0]) {
            true => 0,
            false => memory::held_pages_max(self.shared.options.transaction_bytes_max) / 2,
        };
        let (ended, outcomes) = connection.with_cache_loan(loan_max, |connection| {
            let mut attempt = Attempt {
                shared: &self.shared,
                connection,
                careful,
                outcomes: Vec::with_capacity(jobs.len()),
            };
            (attempt.run(jobs, late), attempt.outcomes)
        });
        if matches!(ended, Ended::Committed(_)) && is_ddl(&jobs[0]) {
            self.shared.refresh_facts(&mut connection);
        }
        self.put_back(foreign_keys, connection);
        (ended, outcomes.len(), outcomes)
    }

    /// The writer's connection for this setting of foreign keys.
    pub(crate) fn take_connection(&mut self, foreign_keys: bool) -> Result<Connection> {
        let kept = self.connections[usize::from(foreign_keys)].take();
        match kept {
            Some(connection) => Ok(connection.for_session(foreign_keys)),
            None => self.shared.store.capturing(foreign_keys),
        }
    }

    /// Keeps it for the next job, if it is fit for one.
    pub(crate) fn put_back(&mut self, foreign_keys: bool, connection: Connection) {
        if connection.is_broken() || connection.is_spoiled() || !connection.is_autocommit() {
            self.shared.retire(connection);
        } else {
            self.connections[usize::from(foreign_keys)] = Some(connection);
        }
    }

    fn answer(&self, jobs: Vec<WriteJob>, mut outcomes: Vec<Outcome>, position: Seq) {
        let size = &self.shared.counters.group_size;
        size.observe(outcomes.len() as f64);
        for reply in outcomes.iter_mut().flatten() {
            reply.result.position.get_or_insert(position);
        }
        hand_out(jobs.into_iter().zip(outcomes).collect());
    }
}

/// One try at a group.
struct Attempt<'a> {
    shared: &'a Shared,
    connection: &'a mut Connection,
    careful: bool,
    outcomes: Vec<Outcome>,
}

/// What becomes of the group after one statement.
enum Next {
    GoOn,
    Unclear,
    Killed(Error),
}

impl Attempt<'_> {
    fn run(&mut self, jobs: &mut Vec<WriteJob>, mut late: Option<Late<'_>>) -> Ended {
        let mut ledger = match self.begin() {
            Ok(ledger) => ledger,
            Err(error) => return Ended::Failed(not_busy(self.abandon(error), self.shared)),
        };
        let started = Instant::now();
        while let Some(job) = jobs.get(self.outcomes.len()) {
            match self.run_one(&mut ledger, job, jobs.len() == 1) {
                Next::GoOn => {}
                Next::Unclear => {
                    self.roll_back();
                    return Ended::Unclear;
                }
                Next::Killed(error) => {
                    self.roll_back();
                    return Ended::Killed(self.outcomes.len(), error);
                }
            }
            if started.elapsed() > self.shared.options.group_time_max || cache_loan::is_taken() {
                break;
            }
            if let Some(late) = late.as_mut().filter(|_| self.outcomes.len() == jobs.len()) {
                jobs.extend(admit(self.shared, late()));
            }
        }
        match keys::commit(
            self.connection,
            ledger,
            jobs[0].facts.of_gate(),
            self.shared,
            self.shared.options.write_time_max,
        ) {
            Ok(position) => Ended::Committed(position),
            Err(CommitFailure::Unknown(error)) => Ended::Failed(self.abandon(error)),
            Err(failure) => {
                self.roll_back();
                Ended::Refused(failure)
            }
        }
    }

    fn begin(&mut self) -> Result<Ledger> {
        self.connection.execute("BEGIN IMMEDIATE", &[])?;
        Ledger::begin_limited(
            self.connection,
            self.shared.options.transaction_bytes_max,
            self.shared.size_limit(),
            &[],
        )
    }

    fn run_one(&mut self, ledger: &mut Ledger, job: &WriteJob, alone: bool) -> Next {
        let cancel = &job.statement.cancel;
        if !cancel.claim() {
            self.outcomes.push(Err(Error::Interrupted));
            return Next::GoOn;
        }
        let _hold = cancel.hold_write_lock();
        if let Some(whole) = &job.whole {
            return self.run_whole(ledger, job, whole, alone);
        }
        let limits = RunLimits {
            time_max: self.shared.options.write_time_max,
            result_bytes_max: self.shared.options.result_bytes_max,
        };
        if let Some(once) = &job.once {
            match once.find(self.connection, job.statement.values) {
                Ok(None) => {}
                Ok(Some(outcome)) => {
                    self.outcomes.push(outcome);
                    return Next::GoOn;
                }
                Err(error) => return Next::Killed(error),
            }
        }
        if self.careful && !alone && self.connection.execute(SAVEPOINT, &[]).is_err() {
            return Next::Unclear;
        }
        let outcome = passing::run(self.shared, self.connection, ledger, job, limits)
            .map_err(|error| with_advice(error, cancel));
        cancel.note(Phase::Committing);
        if self.connection.is_broken() || self.connection.is_autocommit() {
            let error = outcome.err().unwrap_or_else(|| Error::TransactionGone {
                code: ErrorCode::Error,
                message: "the statement ended the transaction it ran in".into(),
            });
            return Next::Killed(error);
        }
        if let Err(error) = self.record(job, &outcome) {
            return Next::Killed(error);
        }
        let settled = |error: &Error| {
            matches!(error, Error::Busy)
                || write::is_settled(error, self.connection, &job.statement)
        };
        let kept = outcome.as_ref().err().is_none_or(settled);
        match outcome {
            Err(error) if alone && !kept => return Next::Killed(error),
            _ => {}
        }
        if self.careful && !alone {
            if !self.end_savepoint(kept) {
                return Next::Killed(Error::Io("a savepoint could not be ended".into()));
            }
        } else if !kept && !self.failed_while_preparing(job) {
            return Next::Unclear;
        }
        self.outcomes.push(outcome);
        Next::GoOn
    }

    fn run_whole(
        &mut self,
        ledger: &mut Ledger,
        job: &WriteJob,
        whole: &Whole,
        alone: bool,
    ) -> Next {
        let mut run = whole::Run {
            shared: self.shared,
            connection: self.connection,
            job,
        };
        let may_begin = run.may_begin(whole);
        let has_savepoint = may_begin && self.careful && !alone;
        if has_savepoint && run.connection.execute(SAVEPOINT, &[]).is_err() {
            return Next::Unclear;
        }
        let outcome = if may_begin {
            run.all(whole, ledger)
        } else {
            Err(DECLINED)
        };
        job.statement.cancel.note(Phase::Committing);
        // Neither a kill nor a panic may be followed by a second run.
        let is_final = self.connection.is_broken() || job.statement.cancel.is_cancelled();
        let outcome = outcome.map_err(|error| if is_final { error } else { DECLINED });
        let goes_on = match has_savepoint {
            _ if self.connection.is_broken() || self.connection.is_autocommit() => false,
            true => self.end_savepoint(outcome.is_ok()),
            false => outcome.is_ok() || !may_begin,
        };
        if !goes_on {
            return Next::Killed(outcome.err().unwrap_or(DECLINED));
        }
        self.outcomes.push(outcome);
        Next::GoOn
    }

    /// Returns false if that has failed.
    fn end_savepoint(&mut self, keeps: bool) -> bool {
        (keeps || self.connection.execute(ROLLBACK_TO, &[]).is_ok())
            && self.connection.execute(RELEASE, &[]).is_ok()
    }

    /// A write with a key leaves all of itself and its record, or nothing.
    fn record(&mut self, job: &WriteJob, outcome: &Outcome) -> Result<()> {
        match (&job.once, outcome) {
            (_, Err(Error::Busy)) => Ok(()),
            (Some(once), Ok(reply)) => once.record(self.connection, reply),
            (Some(_), Err(error)) if write::may_have_kept(self.connection, &job.statement) => {
                Err(error.clone())
            }
            _ => Ok(()),
        }
    }

    /// Preparing has no effects. A text that does not prepare now did not run a moment ago.
    fn failed_while_preparing(&mut self, job: &WriteJob) -> bool {
        let prepare = |connection: &mut Connection| connection.prepare(job.statement.sql());
        !is_ddl(job)
            && keys::with_regular(self.connection, job.facts.of_gate(), prepare).is_err()
            && !self.connection.is_broken()
    }

    /// Leaves the transaction, if it is still open, and passes the error on.
    fn abandon(&mut self, error: Error) -> Error {
        self.roll_back();
        error
    }

    fn roll_back(&mut self) {
        if self.connection.is_broken() || self.connection.is_autocommit() {
            return;
        }
        if let Err(error) = self.connection.execute("ROLLBACK", &[]) {
            self.shared.fail(format!("ROLLBACK failed: {error}"));
        }
    }
}

/// Refuses the jobs that were cancelled, and inspects those again that were inspected
/// under an older schema.
fn admit(shared: &Shared, jobs: Vec<WriteJob>) -> Vec<WriteJob> {
    let facts = shared.facts.get();
    let mut admitted = Vec::with_capacity(jobs.len());
    for mut job in jobs {
        if job.statement.cancel.is_cancelled() {
            job.respond.send(Err(Error::Interrupted)).ok();
            continue;
        }
        let waited = &shared.counters.permit_wait_seconds;
        waited.observe_time(job.queued.elapsed());
        if let Err(error) = shared.schema_changed.check(job.schema_read_at) {
            job.respond.send(Err(error)).ok();
            continue;
        }
        if !Arc::ptr_eq(&job.facts, &facts) {
            let inspected = match job.whole {
                Some(_) => Err(DECLINED),
                None => {
                    let options = &job.statement.inspected.options;
                    facts.inspect_with(&job.original_sql, options, &shared.options.limits)
                }
            };
            match inspected {
                Ok(inspected) => job.statement.inspected = inspected,
                Err(error) => {
                    job.respond.send(Err(error)).ok();
                    continue;
                }
            }
            job.facts = facts.clone();
        }
        admitted.push(job);
    }
    admitted
}

/// Nobody but us writes to the file, so the engine's lock is free when we have the write lock.
/// Should it not be, another process has the file open; a client only hears that it may retry.
pub(crate) fn not_busy(error: Error, shared: &Shared) -> Error {
    match error {
        Error::Busy => {
            tracing::error!(
                "the engine's write lock is held by a connection that bypassed the write queue"
            );
            shared.overloaded(
                "engine_lock",
                "the database is locked; try again in a moment",
            )
        }
        other => other,
    }
}

/// Tells a client whose write has run out of time how to get more.
fn with_advice(mut error: Error, cancel: &Cancel) -> Error {
    if let Error::Sql {
        code: ErrorCode::Interrupt,
        message,
    } = &mut error
        && !cancel.is_killed()
    {
        message.push_str(
            "; raise sql.write_timeout, or run it in key ranges with `tidegate backfill`",
        );
    }
    error
}

fn is_ddl(job: &WriteJob) -> bool {
    matches!(job.statement.inspected.kind, Kind::Ddl(_))
}

fn answer_all(jobs: Vec<WriteJob>, error: &Error) {
    for job in jobs {
        job.respond.send(Err(error.clone())).ok();
    }
}

#[cfg(test)]
#[path = "group_tests.rs"]
mod tests;
