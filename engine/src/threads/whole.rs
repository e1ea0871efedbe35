//! A transaction that has arrived whole, as one job of a group commit.
//!
//! Only success is decided here. After any failure the job leaves nothing behind and is **declined**: its session then runs
//! the statements one by one, so that errors and waits are those of an ordinary serial transaction.

use std::time::{Duration, Instant};

use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::locking::table::{Claim, TURN, WRITING, YieldsTo};
use crate::log::logged::Ledger;
use crate::memory::Reservation;
use crate::result::{Params, ResultSet};
use crate::statement_gate::{self, Kind, SessionValues, Settings};
use crate::threads::access::Access;
use crate::threads::jobs::{Whole, WriteJob};
use crate::threads::shared::Shared;
use crate::threads::statement::{self, Reply, RunLimits, Statement};
use crate::threads::{ids, write};
use crate::value::Value;

/// A transaction that takes longer gains nothing from sharing a sync, and is declined.
const TIME_MAX: Duration = Duration::from_secs(1);
/// So is one whose results are larger.
const RESULT_BYTES_MAX: usize = 1 << 20;

/// The answer of a declined job. If its `Cancel` names a lock, it may be sent again with that.
pub(crate) const DECLINED: Error = Error::Busy;

/// One run of such a transaction.
pub(super) struct Run<'a> {
    pub(super) shared: &'a Shared,
    pub(super) connection: &'a mut Connection,
    pub(super) job: &'a WriteJob,
}

impl Run<'_> {
    /// False if a serial transaction would have to wait for a lock. Nothing has been changed then.
    pub(super) fn may_begin(&mut self, whole: &Whole) -> bool {
        let (locks, job) = (&self.shared.locks, self.job);
        if locks.is_turn_under_way(job.owner) {
            job.statement.cancel.note_blocked(TURN, Params::default());
            return false;
        }
        let are_free = |claims: &[Claim]| {
            locks.with_table(|table| table.check(job.owner, claims, YieldsTo::All).is_ok())
        };
        let is_free = |statement: &Statement| {
            let known = &statement.inspected;
            let access = Access::of(self.connection, &job.facts, known, &known.sql);
            access.is_ok_and(|access| access.pin.is_none() && are_free(&access.table_claims()))
        };
        !locks.with_table(|table| table.is_contended(job.owner))
            || (are_free(&[WRITING]) && whole.statements.iter().all(is_free))
    }

    /// Returns the reply to the COMMIT. After an error the caller must undo what has run.
    pub(super) fn all(&mut self, whole: &Whole, ledger: &mut Ledger) -> Result<Reply> {
        let options = &self.shared.options;
        let end = Instant::now() + TIME_MAX.min(options.transaction_time_max);
        let mut bytes_left = RESULT_BYTES_MAX.min(options.result_bytes_max);
        let (mut results, mut memory) = (Vec::new(), Reservation::default());
        let (mut counted, mut values) = (ledger.clone(), self.job.statement.values);
        let mut scanned = 0;
        for statement in &whole.statements {
            let began = Instant::now();
            let limits = RunLimits {
                time_max: self
                    .shared
                    .statement_time(end.checked_duration_since(began).ok_or(DECLINED)?),
                result_bytes_max: bytes_left,
            };
            statement.cancel.note_scanned(0);
            let mut reply = self.one(statement, values, &mut counted, limits)?;
            scanned += statement.cancel.rows_scanned();
            statement.cancel.note_scanned(scanned);
            let bytes = reply.result.rows.iter().flatten().map(Value::size_bytes);
            bytes_left = bytes_left.checked_sub(bytes.sum()).ok_or(DECLINED)?;
            memory.merge(statement.cancel.take_memory());
            (values, reply.result.elapsed) = (reply.values, began.elapsed());
            results.push(reply.result);
        }
        (*ledger, *whole.results.lock()) = (counted, (results, memory));
        let result = ResultSet::default();
        Ok(Reply { result, values })
    }

    fn one(
        &mut self,
        statement: &Statement,
        values: SessionValues,
        ledger: &mut Ledger,
        limits: RunLimits,
    ) -> Result<Reply> {
        if self.connection.is_autocommit() {
            return Err(DECLINED);
        }
        let (shared, known) = (self.shared, &statement.inspected);
        let settings = || Settings {
            foreign_keys: self.job.foreign_keys,
            defer_foreign_keys: false,
            data_version: ledger.before().to_sql(),
        };
        let bound = (known.uses_session_values)
            .then(|| statement_gate::bind_session(&known.sql, &values, &settings()));
        let statement = Statement {
            rewritten: bound.transpose()?,
            values,
            ..statement.clone()
        };
        if known.kind == Kind::Read {
            return statement::run(self.connection, &statement, limits)
                .map(|result| Reply { result, values });
        }
        ids::forget_if_reset(&shared.locks, known);
        let gate = write::Gate {
            facts: &self.job.facts,
            limits: &shared.options.limits,
            is_whole: false,
        };
        write::run(self.connection, ledger, gate, &statement, limits)
    }
}
