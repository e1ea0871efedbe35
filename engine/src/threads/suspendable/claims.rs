//! How a transaction gets its locks.
//!
//! One that can be suspended waits for them. A pinned one has the write lock, which the holder needs in order to
//! commit, so one of the two has to end: the holder, whose work is small enough to be replayed. The pinned one is
//! refused only what a session has locked, and what it has asked for with NOWAIT or SKIP LOCKED.

use std::time::Duration;

use tidegate_sql::ErrorCode;

use super::{Stop, Suspendable, is_write};
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::locking::Isolation;
use crate::locking::manager::LOCK_BYTES;
use crate::locking::table::{Claim, Mode, Name, Resource, WRITING, YieldsTo};
use crate::log::logged;
use crate::statement_gate::Kind;
use crate::threads::ids;
use crate::threads::known::Known;
use crate::threads::named::{Asking, Naming, Needs};
use crate::threads::ranges::{RANGES_MAX, Range};
use crate::threads::step::Request;
use crate::threads::touched::Touched;

impl Suspendable<'_> {
    /// Takes locks. A pinned transaction keeps none, as nobody can come to take them.
    pub(super) fn acquire(&mut self, claims: &[Claim]) -> Result<(), Stop> {
        let (locks, owner) = (&self.shared.locks, self.holder.owner);
        if self.journal.pin.is_none() {
            self.require_unchanged_claims(claims)?;
            return (locks.acquire(self.holder, claims, YieldsTo::All)).map_err(Stop::Blocked);
        }
        if self.is_impatient {
            self.refuse_at(claims, YieldsTo::Holders, ErrorCode::LockNowait)?;
        }
        self.pass(claims)?;
        // Those who only expect to get certain ids find out at their replay.
        let excludes = |claim: &&Claim| {
            !matches!(claim.resource, Resource::Ids(_)) && claim.mode != Mode::IntentShared
        };
        locks.end_holders(
            owner,
            &Vec::from_iter(claims.iter().filter(excludes).cloned()),
        );
        Ok(())
    }

    /// Waits for the holders of these locks, and does not take them.
    pub(super) fn pass(&mut self, claims: &[Claim]) -> Result<(), Stop> {
        if self.journal.pin.is_some() {
            return self.refuse_at(claims, YieldsTo::Sessions, ErrorCode::LockTimeout);
        }
        let (locks, owner) = (&self.shared.locks, self.holder.owner);
        (locks.with_table(|table| table.check(owner, claims, YieldsTo::All))).map_err(Stop::Blocked)
    }

    /// Waits while a session keeps all others from writing, if a statement of this kind writes or commits.
    pub(super) fn pass_read_lock(&mut self, kind: &Kind) -> Result<(), Stop> {
        let commits = match kind {
            Kind::Release(_) => self.transaction.is_opened_by_savepoint(),
            kind => *kind == Kind::Commit,
        };
        match is_write(kind) || (commits && self.journal.has_written) {
            true => self.pass(&[WRITING]),
            false => Ok(()),
        }
    }

    /// See [`ids::blocker`].
    pub(super) fn wait_to_choose_ids(&mut self, tables: &[Name]) -> Result<(), Stop> {
        if self.journal.pin.is_some() {
            return Ok(());
        }
        let (connection, facts) = self.transaction.parts();
        let asker = (&self.shared.locks, self.holder.owner);
        ids::blocker(asker, connection, facts, tables)?
            .map_or(Ok(()), |claim| Err(Stop::Blocked(claim)))
    }

    /// Takes the locks that `find` finds for the rows that a statement names.
    pub(super) fn lock_named(
        &mut self,
        request: &Request,
        known: &Known,
        time_left: Duration,
        find: impl FnOnce(&mut Asking<'_>, &Naming) -> Result<Needs>,
    ) -> Result<(), Stop> {
        let (locks, owner) = (&self.shared.locks, self.holder.owner);
        let (is_pinned, limits) = (
            self.journal.pin.is_some(),
            self.transaction.limits(time_left),
        );
        if !self.journal.isolation.locks_named_rows() || (is_pinned && !self.is_contended()) {
            return Ok(());
        }
        let (connection, facts) = self.transaction.parts();
        let naming = Naming::of(connection, facts, known)?;
        let mut asking = Asking {
            checks_foreign_keys: known
                .options
                .foreign_keys
                .unwrap_or(connection.has_foreign_keys()),
            connection,
            locks,
            owner,
            params: &request.params,
            cancel: &request.cancel,
            limits,
            keeps: !is_pinned,
            locks_sources: self.journal.isolation != Isolation::RowsOnly,
        };
        let Needs { mut kept, awaited } = find(&mut asking, naming)?;
        if is_pinned {
            kept.retain(|claim| claim.mode == Mode::Exclusive);
            return self.acquire(&kept);
        }
        if kept.is_empty() && awaited.is_empty() {
            return Ok(());
        }
        locks.with_table(|table| table.retain_new(owner, &mut kept));
        self.pass(&[&kept[..], &awaited].concat())?;
        // Without memory for them, the next entry of the journal pins the transaction.
        match self.journal.charge.grow(kept.len() * LOCK_BYTES) {
            true => self.acquire(&kept),
            false => Ok(()),
        }
    }

    /// Locks the ranges that a statement has searched, in which it has changed or returned so many rows.
    pub(super) fn lock_ranges(
        &mut self,
        request: &Request,
        known: &Known,
        found: u64,
    ) -> Result<(), Stop> {
        if !self.journal.isolation.locks_ranges() || self.journal.pin.is_some() {
            return Ok(());
        }
        let (connection, facts) = self.transaction.parts();
        let searches = &Naming::of(connection, facts, known)?.searches;
        for search in searches
            .iter()
            .filter(|it| it.is_open(found, &request.params))
        {
            let range = Range::new(self.holder, search, &request.params);
            let journal = &mut *self.journal;
            if journal.ranges.len() < RANGES_MAX
                && !journal.ranges.iter().any(|it| it.is_like(&range))
                && journal.charge.grow(range.size_bytes())
            {
                self.acquire(&[range.claim(Mode::Exclusive)])?;
                self.journal.ranges.push(self.shared.ranges.add(range));
            }
        }
        Ok(())
    }

    /// Before a COMMIT: waits for those who have locked a range in which this transaction had already written.
    pub(super) fn pass_ranges(
        &mut self,
        request: &Request,
        time_left: Duration,
    ) -> Result<(), Stop> {
        let since = self.transaction.head_before();
        let Some(since) = since.filter(|_| self.journal.pin.is_none()) else {
            return Ok(());
        };
        let asker = (
            self.holder.owner,
            &request.cancel,
            self.transaction.limits(time_left),
        );
        let entered =
            (self.shared.ranges).entered_since(since, self.transaction.parts().0, asker)?;
        self.pass(&entered)
    }

    /// Before a statement of a pinned transaction: where its changes will begin, if they can meet a lock.
    pub(super) fn mark_if_pinned(&mut self) -> Result<Option<Seq>> {
        match self.journal.pin.is_some() && self.is_writing() && self.is_contended() {
            true => logged::head(self.transaction.parts().0).map(Some),
            false => Ok(None),
        }
    }

    /// Ends the holders of the rows that it has changed behind this mark.
    pub(super) fn end_holders_since(&mut self, mut mark: Seq) -> Result<()> {
        let (locks, owner) = (&self.shared.locks, self.holder.owner);
        let mut is_done = !self.transaction.is_open();
        while !is_done {
            let (connection, facts) = self.transaction.parts();
            let claims = Touched::next(connection, &mut mark).and_then(|(rows, are_all)| {
                is_done = are_all;
                rows.write_claims(connection, facts)
            });
            locks.end_holders(owner, &claims.inspect_err(|_| self.end())?);
        }
        Ok(())
    }

    /// True while another session has a lock on some table.
    pub(super) fn is_contended(&self) -> bool {
        (self.shared.locks).with_table(|table| table.is_contended(self.holder.owner))
    }

    fn refuse_at(&self, claims: &[Claim], yields: YieldsTo, code: ErrorCode) -> Result<(), Stop> {
        let (locks, owner) = (&self.shared.locks, self.holder.owner);
        let checked = locks.with_table(|table| table.check(owner, claims, yields));
        checked.map_err(|claim| {
            let lock = locks.describe(owner, &claim);
            let message = format!(
                "this transaction holds the write lock and cannot wait for {lock}; the statement was not executed"
            );
            Stop::Failed(Error::Sql { code, message })
        })
    }
}
