//! Decides whether a statement may run on a private copy that lacks the newest commits.
//!
//! It may if none of its tables has changed. It also may if it reaches the changed ones only by keys, finds a row for
//! each key, and meets no row or unique value that has changed. Otherwise the copy is **behind**, and must be rebased.

use std::time::Duration;

use parking_lot::MutexGuard;

use super::{Stop, Suspendable};
use crate::error::Result;
use crate::locking::table::{Claim, Name, Resource};
use crate::threads::access::Access;
use crate::threads::known::Known;
use crate::threads::named::Naming;
use crate::threads::private::changes::{self, Base};
use crate::threads::statement::Reply;
use crate::threads::step::Request;

/// What has become of a statement on a copy.
pub(crate) enum OnCopy {
    Answered(Result<Reply>),
    /// It has left nothing behind, and may run after a rebase.
    Behind(Request),
    /// It has left nothing behind, and must run on the real database.
    Unfit(Request),
}

impl<'a> Suspendable<'a> {
    /// Runs a statement on a copy, after a replay unless that has the transaction's writes. A transaction that is still
    /// open afterwards counts as suspended.
    pub(crate) fn run_on_copy(
        &mut self,
        base: Base,
        mut request: Request,
        time_left: Duration,
    ) -> OnCopy {
        self.base = Some(base);
        if self.is_writing() {
            // The schema may have changed.
            if self
                .changes()
                .is_some_and(|(_, changes)| !changes.knows(base))
            {
                self.set_aside();
                return OnCopy::Behind(request);
            }
            self.journal.is_suspended = false;
            if let Err(why) = self.shared.locks.resume(self.holder) {
                self.end();
                return OnCopy::Answered(Err(why));
            }
        }
        // A locking read changes these.
        let asked = (request.options.locks).map(|_| (request.sql.clone(), request.want_rows));
        let outcome = match self.attempt(&mut request, time_left) {
            Err(Stop::Failed(_)) if self.has_copy_failed() && !request.sql.is_empty() => {
                Err(Stop::Unfit)
            }
            outcome => outcome,
        };
        let again = match outcome {
            Err(Stop::Behind) => OnCopy::Behind,
            Err(Stop::Unfit) => OnCopy::Unfit,
            outcome => {
                let outcome = self.conclude(outcome, request);
                if self.is_open() {
                    self.stay_suspended();
                }
                return OnCopy::Answered(outcome);
            }
        };
        self.end();
        self.stay_suspended();
        request.cancel.take_values();
        if let Some(asked) = asked {
            (request.sql, request.want_rows) = asked;
        }
        again(request)
    }

    /// Before a statement that must see the newest commit. Returns whether one of its tables has changed.
    pub(super) fn require_newest(
        &mut self,
        request: &Request,
        known: &Known,
        access: &Access,
        time_left: Duration,
    ) -> Result<bool, Stop> {
        let changed = match self.changes() {
            Some((base, changes)) if changes.has_any(base) => {
                if !changes.knows(base) || !access.is_complete() {
                    return Err(Stop::Behind);
                }
                let has_changed = |it: &&Name| changes.of_table(base, it).is_some();
                Vec::from_iter(access.tables().filter(has_changed))
            }
            _ => Vec::new(),
        };
        if changed.is_empty() {
            return Ok(false);
        }
        let limits = self.transaction.limits(time_left);
        let locks_parents = self.journal.isolation.locks_named_rows();
        let (connection, facts) = self.transaction.parts();
        let naming = Naming::of(connection, facts, known)?;
        let has_triggers = access.has_hidden_effects && !access.written.is_empty();
        let chosen = access.chosen_ids(request.reserves_ids);
        let is_by_keys =
            |it: &&Name| naming.reaches_by_keys(it, locks_parents) && !chosen.contains(it);
        if has_triggers || !changed.iter().all(is_by_keys) {
            return Err(Stop::Behind);
        }
        if naming.seeks_rows() {
            let found = naming.all_rows(connection, &request.params, &request.cancel, limits)?;
            let (table, ids) = found.ok_or(Stop::Behind)?;
            let rows = Vec::from_iter(ids.iter().map(|id| Resource::Row(table.clone(), *id)));
            self.require_unchanged(rows.iter())?;
        }
        Ok(true)
    }

    /// Fails if a commit that the copy lacks has changed one of these rows or values.
    pub(super) fn require_unchanged_claims(&self, claims: &[Claim]) -> Result<(), Stop> {
        self.require_unchanged(claims.iter().map(|it| &it.resource))
    }

    /// Returns the first id for new rows, above those of the commits that the copy lacks.
    pub(super) fn above_newer_rows(&self, table: &Name, first: i64) -> Result<i64, Stop> {
        let highest = (self.changes()).and_then(|(base, changes)| changes.of_table(base, table));
        match highest {
            Some(highest) => Ok(first.max(highest.checked_add(1).ok_or(Stop::Behind)?)),
            None => Ok(first),
        }
    }

    /// On a copy, returns its base and what has been committed.
    pub(super) fn changes(&self) -> Option<(Base, MutexGuard<'a, changes::State>)> {
        let base = self.base?;
        let head = self.shared.head.borrow().seq;
        Some((base, self.shared.changes.at(head)))
    }

    fn require_unchanged<'r>(
        &self,
        mut resources: impl Iterator<Item = &'r Resource>,
    ) -> Result<(), Stop> {
        match self.changes() {
            Some((base, changes)) if resources.any(|it| changes.has(base, it)) => Err(Stop::Behind),
            _ => Ok(()),
        }
    }

    pub(super) fn has_copy_failed(&mut self) -> bool {
        self.transaction.parts().0.copy_failure().is_some()
    }
}
