//! Concurrent transactions: each waits only for the holders of its rows.
//!
//! A statement announces itself on its tables before it runs, and for a MySQL client locks the rows that it names.
//! Which others it needs is known only afterwards; if one of them is locked, the statement is undone.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;

use super::{Ran, Stop, Suspendable, is_write};
use crate::adapter::recording::Recording;
use crate::error::Result;
use crate::locking::table::{Claim, Mode, TURN};
use crate::locking::{Isolation, ReadLocks};
use crate::statement_gate::Kind;
use crate::threads::access::{Access, Pin, ReservingInsert, Table};
use crate::threads::ids;
use crate::threads::images::Images;
use crate::threads::journal::{Entry, Written, is_repeatable};
use crate::threads::known::Known;
use crate::threads::rebuilds::Wish;
use crate::threads::statement::Reply;
use crate::threads::step::Request;

impl Suspendable<'_> {
    pub(super) fn run_concurrent(
        &mut self,
        request: &mut Request,
        time_left: Duration,
    ) -> Result<Reply, Stop> {
        let outcome = self.lock_and_run(request, time_left);
        // Its client has learned that a table or a column does not exist, which must still be so when it commits.
        let has_not_compiled = matches!(&outcome, Err(Stop::Failed(error)) if error.code() == ErrorCode::Error)
            && !request.sql.is_empty()
            && self.is_writing()
            && self.journal.pin.is_none()
            && !self.journal.isolation.reads_committed();
        if has_not_compiled
            && self.transaction.describe(&request.sql).is_err()
            && self
                .journal
                .charge
                .grow(size_of::<Entry>() + request.sql.len())
        {
            self.journal
                .entries
                .push(Entry::Refused(request.take().sql));
        }
        outcome
    }

    fn lock_and_run(&mut self, request: &mut Request, time_left: Duration) -> Result<Reply, Stop> {
        let locking = request.options.locks;
        let is_checked = locking.is_some() || !self.journal.isolation.reads_committed();
        let is_repeatable = request.options.repeatable.is_some();
        if self.base.is_some() && (is_checked || !is_repeatable) {
            let known = self.transaction.known(request)?;
            if known.kind == Kind::Read {
                let access = self.access(&known, &known.sql)?;
                self.require_newest(request, &known, &access, time_left)?;
            }
        }
        if is_repeatable && is_checked {
            self.hold_moment(request, time_left)?;
        }
        if let Some(locking) = locking
            && let Some(read) = self.row_read(request, locking)?
        {
            return self.read_rows(request, read, locking.mode, time_left);
        }
        let known = self.transaction.known(request)?;
        self.pass_read_lock(&known.kind)?;
        if Wish::of(&request.sql, &self.shared.options.limits).is_some() {
            self.lock_and_pin(Vec::new(), Some(Pin::Schema))?;
        }
        match (&known.kind, locking) {
            (kind, _) if is_write(kind) => return self.write(request, &known, time_left),
            (Kind::Read, Some(locking)) => {
                self.lock_tables_of_read(&known, locking)?;
            }
            (Kind::Read, None) if self.journal.isolation.reads_committed() => {
                return match request.options.repeatable {
                    Some(_) => self.read_repeatably(request, &known, time_left),
                    None => Ok(self.transaction.run(request, time_left)?),
                };
            }
            (Kind::RollbackTo(_), _) => self.journal.reads.note_undo(),
            (Kind::Commit, _) if self.journal.has_written => {
                self.pass_ranges(request, time_left)?
            }
            (Kind::Read, None) => {
                let pin = self.access(&known, &known.sql)?.pin;
                self.lock_and_pin(Vec::new(), pin)?;
            }
            _ => {}
        }
        let ran = self.execute(request, Recording::default(), time_left);
        if !self.is_to_be_kept(&ran) || !self.admit(request, &ran, &mut Vec::new(), None)? {
            return Ok(ran.outcome?);
        }
        Ok(self.record(request, &known.kind, ran, None)?)
    }

    fn write(
        &mut self,
        request: &mut Request,
        known: &Known,
        time_left: Duration,
    ) -> Result<Reply, Stop> {
        self.shared.schema_changed.check(request.schema_read_at)?;
        let (access, insert) = self.write_access(known)?;
        self.journal.reads.note_write(&access);
        request.reserves_ids = insert.is_some();
        let lacks_commits = self.require_newest(request, known, &access, time_left)?;
        let (table, chosen) = (
            insert.map(|insert| insert.table),
            access.chosen_ids(request.reserves_ids),
        );
        self.pass(&Vec::from_iter(
            table.iter().map(|table| ids::to_reserve(&table.name)),
        ))?;
        let mut claims = access.intent_claims();
        // The rows that a locking clause within it reads have no locks of their own.
        if let Some(ReadLocks { mode, .. }) = request.options.locks {
            claims.extend(access.claims(mode.into(), mode.into()));
        }
        self.lock_and_pin(claims, access.pin)?;
        self.lock_named(request, known, time_left, |asking, naming| {
            asking.before(naming, Mode::Exclusive)
        })?;
        if !chosen.is_empty() {
            self.wait_to_choose_ids(&chosen)?;
            self.acquire(&Vec::from_iter(chosen.iter().map(ids::to_choose)))?;
        }
        let first_id = match &table {
            Some(table) => ids::first(&self.shared.locks, self.transaction.parts().0, table)?
                .map(|first| self.above_newer_rows(&table.name, first))
                .transpose()?,
            None => None,
        };
        let mark = self.mark_if_pinned()?;
        let mut ran = self.execute(request, Recording::with_ids_from(first_id), time_left);
        // A write may have failed or been ignored for a row that is gone.
        let has_done_nothing = match &ran.outcome {
            Ok(reply) => reply.result.changes == 0 && request.reserves_ids,
            Err(error) => is_repeatable(error),
        };
        if lacks_commits && has_done_nothing {
            return Err(Stop::Behind);
        }
        if let (Some(mark), Kind::Write(_)) = (mark, &known.kind) {
            self.end_holders_since(mark)?;
        }
        if self.journal.pin.is_some() || !self.transaction.is_open() {
            return Ok(ran.outcome?);
        }
        let kept = match &ran.outcome {
            Err(error) if !is_repeatable(error) => Err(Stop::Failed(error.clone())),
            Err(error) => self.lock_named(request, known, time_left, |asking, naming| {
                asking.after_error(naming, error)
            }),
            Ok(reply) if reply.result.changes == 0 => {
                self.lock_named(request, known, time_left, |asking, naming| {
                    asking.after_nothing(naming, Mode::Exclusive)
                })
            }
            Ok(_) => Ok(()),
        };
        let found = ran.outcome.as_ref().ok().map(|reply| reply.result.changes);
        let locked = kept.and_then(|()| {
            let written = self.lock_written(
                (request, known, time_left),
                &mut ran,
                access,
                table.as_deref(),
            )?;
            if let Some(found) = found {
                self.lock_ranges(request, known, found)?;
            }
            Ok(written)
        });
        match locked {
            Ok(Some(written)) => Ok(self.record(request, &known.kind, ran, Some(written))?),
            Ok(None) => Ok(ran.outcome?),
            // What it has done is in no journal, and must not stay.
            Err(stop) if self.transaction.is_open() => {
                self.set_aside();
                Err(stop)
            }
            Err(stop) => Err(stop),
        }
    }

    fn write_access(&mut self, known: &Known) -> Result<(Arc<Access>, Option<ReservingInsert>)> {
        let (connection, facts) = self.transaction.parts();
        let insert = Table::of_insert(connection, facts, known, &known.sql)?;
        let sql = insert
            .as_ref()
            .map_or(known.sql.as_str(), |insert| &insert.sql);
        let access = self.access(known, sql)?;
        let insert = insert.filter(|_| access.may_reserve_ids());
        Ok((access, insert))
    }

    /// Locks what a write has changed. Gives that and its digest, if it belongs in the journal. `reserved` is the table
    /// for which it has reserved ids.
    fn lock_written(
        &mut self,
        (request, known, time_left): (&Request, &Known, Duration),
        ran: &mut Ran,
        access: Arc<Access>,
        reserved: Option<&Table>,
    ) -> Result<Option<(Written, u128)>, Stop> {
        let mark = self.journal.mark;
        let Some(rows) = self.journal.touched(&mut self.transaction)? else {
            self.journal.mark = mark;
            return self.lock_large_write(request, ran, access, reserved);
        };
        let isolation = self.journal.isolation;
        let stands_for_rows = isolation == Isolation::RowsOnly
            && !access.has_hidden_effects
            && known.naming.get().is_some_and(|naming| !naming.may_join);
        let is_over = stands_for_rows || (isolation.reads_committed() && ran.outcome.is_err());
        if is_over && rows.is_empty() {
            return Ok(None);
        }
        let is_used = |id| reserved.is_some_and(|table| rows.contains(&(table.name.clone(), id)));
        let highest_id = ran.recording.settle_ids(is_used);
        let asker = (
            self.holder.owner,
            &request.cancel,
            self.transaction.limits(time_left),
        );
        let entered = (self.shared.ranges).entered(&rows, self.transaction.parts().0, asker)?;
        self.pass(&entered)?;
        let (connection, facts) = self.transaction.parts();
        let mut claims = rows.write_claims(connection, facts)?;
        let digest = rows.digest(connection, facts)?;
        let images = match stands_for_rows {
            true => Images::of(&rows, connection, facts)?,
            false => None,
        };
        let is_admitted = self.admit(request, ran, &mut claims, None)?;
        if let (Some(table), Some(id)) = (reserved, highest_id)
            && table.autoincrement
            && isolation.locks_named_rows()
        {
            self.shared.locks.spend_id(&table.name, id);
        }
        if !is_admitted {
            return Ok(None);
        }
        self.note_given_keys(&rows, known)?;
        let locks = claims.into_iter().map(|claim| claim.resource);
        let written = Written {
            access,
            images: images.filter(|images| self.journal.charge.grow(images.size_bytes())),
            uses_images: false,
            new_locks: locks.filter(|lock| rows.ends_with_undo(lock)).collect(),
        };
        Ok(Some((written, digest)))
    }

    /// Does the same for a write of too many rows, with locks of whole tables. In a MySQL transaction those of its sources
    /// keep its replay the same. Rather than wait for them, it pins the transaction.
    fn lock_large_write(
        &mut self,
        request: &Request,
        ran: &mut Ran,
        access: Arc<Access>,
        reserved: Option<&Table>,
    ) -> Result<Option<(Written, u128)>, Stop> {
        if self.base.is_some() {
            self.journal.has_outgrown_copy = true;
            return Err(Stop::Unfit);
        }
        let mut claims = access.claims(Mode::IntentShared, Mode::Exclusive);
        self.acquire(&claims)?;
        let may_yield = self.journal.isolation.locks_named_rows()
            && access.is_complete()
            && self.acquire(&access.table_claims()).is_ok();
        if !may_yield {
            self.lock_and_pin(claims, Some(Pin::Size))?;
            return Ok(None);
        }
        if let (Some(table), Some(id)) = (reserved, ran.recording.settle_ids(|_| true))
            && table.autoincrement
        {
            self.shared.locks.spend_id(&table.name, id);
        }
        let started = Instant::now();
        let digest = self.journal.digest_of_touched(&mut self.transaction)?;
        ran.took += started.elapsed();
        let written = Written {
            access,
            images: None,
            uses_images: false,
            new_locks: Vec::new(),
        };
        let is_admitted = self.admit(request, ran, &mut claims, None)?;
        Ok(is_admitted.then_some((written, digest)))
    }

    pub(super) fn access(&mut self, known: &Known, sql: &str) -> Result<Arc<Access>> {
        let (connection, facts) = self.transaction.parts();
        Access::of(connection, facts, known, sql)
    }

    /// Takes locks. To be pinned it needs the turn as well: no serial transaction may be suspended behind it.
    pub(super) fn lock_and_pin(
        &mut self,
        mut claims: Vec<Claim>,
        pin: Option<Pin>,
    ) -> Result<(), Stop> {
        if pin.is_some() && self.base.is_some() {
            return Err(Stop::Unfit);
        }
        if pin.is_some() {
            claims.insert(0, TURN);
        }
        if !claims.is_empty() {
            self.acquire(&claims)?;
        }
        if let Some(reason) = pin {
            self.pin(reason);
        }
        Ok(())
    }

    /// Takes the locks of a statement that has run, and leaves those that are new. False when the transaction is pinned.
    pub(super) fn admit(
        &mut self,
        request: &Request,
        ran: &Ran,
        claims: &mut Vec<Claim>,
        pin: Option<Pin>,
    ) -> Result<bool, Stop> {
        if self.journal.pin.is_some() {
            return self.acquire(claims).map(|()| false);
        }
        let owner = self.holder.owner;
        (self.shared.locks).with_table(|table| table.retain_new(owner, claims));
        let charged = self.charge(request, ran, claims.len());
        let locked = self.lock_and_pin(claims.clone(), pin.or(charged.err()));
        if locked.is_err() {
            self.journal.charge.shrink(charged.unwrap_or(0));
        }
        locked.map(|()| self.journal.pin.is_none())
    }

    fn is_to_be_kept(&self, ran: &Ran) -> bool {
        self.journal.pin.is_none()
            && self.transaction.is_open()
            && ran.outcome.as_ref().err().is_none_or(is_repeatable)
    }
}
