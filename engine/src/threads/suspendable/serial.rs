//! Serial transactions: one at a time, and never in conflict.
//!
//! One holds the turn, and locks every table that it reads or writes, so nothing that passes while it is suspended can
//! change its replay. While nobody else has a lock, it only fills its journal: tables, rows and reasons to pin it are
//! looked for when it is to be suspended.

use std::time::Duration;

use super::{Stop, Suspendable, is_write};
use crate::adapter::recording::Recording;
use crate::error::{Error, Result};
use crate::locking::table::{Claim, Mode, Resource, TURN, YieldsTo};
use crate::locking::{Extent, LockMode, ReadLocks};
use crate::statement_gate::{BeginKind, Kind};
use crate::threads::access::{Access, Pin};
use crate::threads::journal::{Entry, digest_of, is_repeatable};
use crate::threads::statement::Reply;
use crate::threads::step::Request;

impl Suspendable<'_> {
    pub(super) fn run_serial(
        &mut self,
        request: &mut Request,
        time_left: Duration,
    ) -> Result<Reply, Stop> {
        if self.transaction.is_read_only() {
            return Ok(self.transaction.run(request, time_left)?);
        }
        self.journal.may_yield |= self.transaction.is_open();
        let takes_turn = !self.is_writing() && self.take_turn(request)?;
        let outcome = self.run_in_turn(request, takes_turn, time_left);
        // Its snapshot was stale, or it did not get the write lock.
        if takes_turn && !self.is_writing() && !self.journal.is_suspended {
            self.shared.locks.release(self.holder);
            self.journal.locked = 0;
        }
        outcome
    }

    /// Makes the journal ready for a suspension, or pins the transaction.
    pub(super) fn seal(&mut self) -> Result<()> {
        // Without these locks the replay may differ, which it would notice.
        self.lock_earlier_tables()?.ok();
        if !matches!(self.journal.entries.last(), Some(Entry::Statement(last)) if last.rows.is_none())
        {
            return Ok(());
        }
        let Some(rows) = self.journal.touched(&mut self.transaction)? else {
            self.pin(Pin::Size);
            return Ok(());
        };
        let (connection, facts) = self.transaction.parts();
        if let Some(Entry::Statement(last)) = self.journal.entries.last_mut() {
            last.rows = Some(rows.digest(connection, facts)?);
        }
        Ok(())
    }

    /// True when the statement needs the turn, and the transaction has it now.
    fn take_turn(&mut self, request: &Request) -> Result<bool, Stop> {
        let known = self.transaction.known(request)?;
        let begins = known.kind == Kind::Begin(BeginKind::Immediate) && !self.transaction.is_open();
        if !begins && !is_write(&known.kind) {
            return Ok(false);
        }
        let taken = self
            .shared
            .locks
            .acquire(self.holder, &[TURN], YieldsTo::All);
        taken.map(|()| true).map_err(Stop::Blocked)
    }

    fn run_in_turn(
        &mut self,
        request: &mut Request,
        takes_turn: bool,
        time_left: Duration,
    ) -> Result<Reply, Stop> {
        let is_first = !self.transaction.is_open();
        if takes_turn && !is_first {
            let journal = &mut *self.journal;
            self.transaction
                .start_writing(request, |transaction, newest| {
                    journal.has_same_answers(transaction, newest, &request.cancel, time_left)
                })?;
        }
        if self.is_writing() && self.is_contended() {
            self.lock_tables(request)?;
        }
        let mark = self.mark_if_pinned()?;
        let ran = self.execute(request, Recording::default(), time_left);
        let Some(known) = self.transaction.take_last_known() else {
            // The gate has refused it, or it says how keys are checked.
            if !self.transaction.is_replayable() {
                self.pin(Pin::Schema);
            }
            return Ok(ran.outcome?);
        };
        if let (Some(mark), Kind::Write(_)) = (mark, &known.kind) {
            self.end_holders_since(mark)?;
        }
        self.journal.has_written |= self.journal.pin.is_some() && is_write(&known.kind);
        let is_begin = is_first && matches!(known.kind, Kind::Begin(_));
        if is_begin || self.journal.pin.is_some() || !self.transaction.is_open() {
            return Ok(ran.outcome?);
        }
        match &ran.outcome {
            Err(Error::StaleSnapshot) => {}
            Err(error) if !is_repeatable(error) && is_write(&known.kind) => self.pin(Pin::Error),
            Err(error) if !is_repeatable(error) => {}
            _ => match self.charge(request, &ran, 0) {
                Ok(_) => return Ok(self.record(request, &known.kind, ran, None)?),
                Err(reason) => self.pin(reason),
            },
        }
        Ok(ran.outcome?)
    }

    /// Locks the tables of a statement before it runs. When it has to wait, the transaction is suspended.
    fn lock_tables(&mut self, request: &Request) -> Result<(), Stop> {
        let known = self.transaction.known(request)?;
        let (mut earlier, mut claims) = (Ok(()), Vec::new());
        if known.kind == Kind::Read || is_write(&known.kind) {
            earlier = self.lock_earlier_tables()?.map_err(Stop::Blocked);
            let (connection, facts) = self.transaction.parts();
            let access = Access::of(connection, facts, &known, &known.sql)?;
            claims = table_claims(&access, request.options.locks);
        }
        // Once it is pinned, it ends only the holders of the rows that it changes.
        let is_of_rows =
            matches!(known.kind, Kind::Read | Kind::Write(_)) && request.options.locks.is_none();
        let lock = |this: &mut Self| {
            this.pass_read_lock(&known.kind)?;
            match this.journal.pin.is_some() && is_of_rows {
                true => this.pass(&claims),
                false => this.acquire(&claims),
            }
        };
        match earlier.and_then(|()| lock(self)) {
            Err(Stop::Blocked(_)) if !self.suspend() => match self.transaction.is_open() {
                true => lock(self),
                false => Err(Error::TransactionTimeout("it could not be suspended".into()).into()),
            },
            locked => locked,
        }
    }

    /// Locks the tables of the statements that have run, or pins the transaction for one of them.
    fn lock_earlier_tables(&mut self) -> Result<Result<(), Claim>> {
        let (mut claims, mut pin) = (Vec::new(), None);
        for entry in &self.journal.entries[self.journal.locked..] {
            let Entry::Statement(recorded) = entry else {
                continue;
            };
            let known = self.transaction.known(&recorded.request)?;
            let (connection, facts) = self.transaction.parts();
            match Access::of(connection, facts, &known, &known.sql) {
                Ok(access) => {
                    claims.extend(table_claims(&access, recorded.request.options.locks));
                    pin = pin.or(access.pin);
                }
                // It failed in the same way when it was prepared to run, and has reached nothing.
                Err(error) if digest_of(&Err(error.clone())) == recorded.answer => {}
                Err(error) if self.transaction.is_open() && is_repeatable(&error) => {
                    pin = Some(Pin::Error);
                }
                Err(error) => return Err(error),
            }
        }
        if let Some(reason) = pin {
            self.pin(reason);
            return Ok(Ok(()));
        }
        let locked = self
            .shared
            .locks
            .acquire(self.holder, &claims, YieldsTo::Holders);
        Ok(locked.map(|()| self.journal.locked = self.journal.entries.len()))
    }
}

/// Returns the locks of a statement, which may be a locking read.
fn table_claims(access: &Access, locks: Option<ReadLocks>) -> Vec<Claim> {
    let mut claims = access.table_claims();
    if let Some(locks) = locks.filter(|it| it.mode == LockMode::Exclusive) {
        let resource = match locks.extent {
            Extent::WholeTables => Resource::Table,
            _ => Resource::SharedRows,
        };
        let read = access.read.iter().cloned();
        claims.extend(read.map(|table| resource(table).claim(Mode::Exclusive)));
    }
    claims
}
