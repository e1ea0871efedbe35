//! Concurrent transactions: each waits only for the holders of its rows.
//!
//! A statement announces itself on its tables before it runs. Which rows it needs is known only afterwards; if one of
//! them is locked, the statement is undone.

use std::sync::Arc;
use std::time::Duration;

use super::{Ran, Stop, Suspendable, is_write};
use crate::adapter::recording::Recording;
use crate::error::{Error, Result};
use crate::locking::rewrite::SimpleSelect;
use crate::locking::table::{Claim, Mode, Resource, TURN};
use crate::locking::{Isolation, LockMode, OnLocked, locks_of_read};
use crate::statement_gate::Kind;
use crate::threads::access::{Access, Pin, ReservingInsert, Table};
use crate::threads::journal::{Entry, is_repeatable};
use crate::threads::known::Known;
use crate::threads::rebuilds::Wish;
use crate::threads::statement::Reply;
use crate::threads::step::Request;
use crate::threads::touched::{ROWS_MAX, Touched};

/// A locking read that tells the id of each row in its last column.
struct RowRead {
    sql: String,
    table: Arc<Table>,
    access: Arc<Access>,
    /// It skips locked rows, so another run could choose others without anything having changed in these.
    may_choose: bool,
}

impl Suspendable<'_> {
    /// The part of the journal that is enough for this statement. `None` for all of it, which is also replayed where
    /// the transaction is alone and may keep the write lock afterwards.
    pub(super) fn entries_for(&mut self, request: &Request) -> Option<Vec<bool>> {
        let (journal, owner) = (&self.journal, self.holder.owner);
        let is_contended = || self.shared.locks.with_table(|t| t.is_contended(owner));
        if !journal.is_suspended
            || journal.isolation != Isolation::ReadCommitted
            || journal.entries.is_empty()
            || !(self.shared.writes.len() > 0 || is_contended())
        {
            return None;
        }
        // Its errors are for the run to report.
        let facts = self.transaction.facts().ok()?;
        let known = facts
            .inspect(&request.sql, &self.shared.options.limits)
            .ok()?;
        let access = match &known.kind {
            Kind::Write(_) => self.write_access(&known).ok()?.0,
            Kind::Read => self.access(&known, &known.sql).ok()?,
            Kind::Savepoint(_) | Kind::Release(_) | Kind::RollbackTo(_) => Arc::default(),
            _ => return None,
        };
        self.journal.entries_for(&access)
    }

    pub(super) fn run_concurrent(
        &mut self,
        request: &mut Request,
        time_left: Duration,
    ) -> Result<Reply, Stop> {
        let locking = locks_of_read(&request.sql);
        if let Some((mode, on_locked)) = locking
            && let Some(read) = self.row_read(&request.sql, mode, on_locked)?
        {
            return self.read_rows(request, read, mode, time_left);
        }
        let known = self.transaction.known(&request.sql)?;
        if Wish::of(&request.sql, &self.shared.options.limits).is_some() {
            self.lock_and_pin(Vec::new(), Some(Pin::Schema))?;
        }
        match (&known.kind, locking) {
            (kind, _) if is_write(kind) => return self.write(request, &known, time_left),
            (Kind::Read, Some(locking)) => self.lock_tables_of_read(&known, locking)?,
            (Kind::Read, None) if self.journal.isolation == Isolation::ReadCommitted => {
                return Ok(self.transaction.run(request, time_left)?);
            }
            (Kind::Read, None) => {
                let pin = self.access(&known, &known.sql)?.pin;
                self.lock_and_pin(Vec::new(), pin)?;
            }
            _ => {}
        }
        let ran = self.execute(request, Recording::default(), time_left);
        if !self.is_to_be_kept(&ran) || !self.admit(request, &ran, Vec::new(), None)? {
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
        request.reserves_ids = insert.is_some();
        self.lock_and_pin(access.intent_claims(request.reserves_ids), access.pin)?;
        let mut first_id = None;
        if let Some(ReservingInsert { table, .. }) = &insert {
            let locked = self
                .shared
                .locks
                .with_table(|locks| locks.highest_row(&table.name));
            first_id = table.next_id(self.transaction.parts().0, locked)?;
        }
        let ran = self.execute(request, Recording::with_ids_from(first_id), time_left);
        if self.journal.pin.is_some() || !self.transaction.is_open() {
            return Ok(ran.outcome?);
        }
        let kept = match self.is_to_be_kept(&ran) {
            true => self.lock_written(request, &ran, &access),
            false => Err(Stop::Failed(
                ran.outcome.clone().err().unwrap_or(Error::Closed),
            )),
        };
        match kept {
            Ok(Some(rows)) => Ok(self.record(request, &known.kind, ran, Some((access, rows)))?),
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

    /// Locks what a write has changed. Gives the digest of those rows if it belongs in the journal.
    fn lock_written(
        &mut self,
        request: &Request,
        ran: &Ran,
        access: &Access,
    ) -> Result<Option<u128>, Stop> {
        let Some(rows) = self.journal.touched(&mut self.transaction)? else {
            let tables = access.claims(Mode::IntentShared, Mode::Exclusive);
            self.lock_and_pin(tables, Some(Pin::Size))?;
            return Ok(None);
        };
        let left_nothing = ran.outcome.is_err() && rows.is_empty();
        if left_nothing && self.journal.isolation == Isolation::ReadCommitted {
            return Ok(None);
        }
        let (connection, facts) = self.transaction.parts();
        let claims = rows.write_claims(connection, facts)?;
        let digest = rows.digest(connection, facts)?;
        Ok(self.admit(request, ran, claims, None)?.then_some(digest))
    }

    /// The form of a locking read that locks rows, if it has one.
    fn row_read(
        &mut self,
        sql: &str,
        mode: LockMode,
        on_locked: OnLocked,
    ) -> Result<Option<RowRead>> {
        let Some(select) = SimpleSelect::of(sql) else {
            return Ok(None);
        };
        // Its last statement may have changed the schema.
        self.transaction.facts()?;
        let (connection, facts) = self.transaction.parts();
        let Some(table) = Table::named(connection, facts, &select.table)? else {
            return Ok(None);
        };
        let (owner, skips) = (self.holder.owner, on_locked == OnLocked::Skip);
        let skipped = match skips {
            true => {
                (self.shared.locks).with_table(|t| t.locked_rows(owner, &table.name, mode.into()))
            }
            false => Vec::new(),
        };
        let sql = select.with_row_ids(&table.shape, &skipped);
        let known = self.transaction.known(&sql);
        let access = match known.and_then(|known| self.access(&known, &known.sql)) {
            // Its rows have no id that can be named. An error of the client's own text is reported for that text.
            Err(error) if is_repeatable(&error) => return Ok(None),
            access => access?,
        };
        // The rows that a subquery reads of another table have no locks of their own.
        let locks_tables = access.aggregates || (access.read.len() > 1 && !skips);
        Ok((!locks_tables).then_some(RowRead {
            sql,
            table,
            access,
            may_choose: skips,
        }))
    }

    fn read_rows(
        &mut self,
        request: &mut Request,
        read: RowRead,
        mode: LockMode,
        time_left: Duration,
    ) -> Result<Reply, Stop> {
        let whole = Resource::Table(read.table.name.clone());
        let mut claims = read.access.claims(Mode::IntentShared, Mode::IntentShared);
        if mode == LockMode::Exclusive {
            claims.push(whole.clone().claim(Mode::IntentExclusive));
        }
        self.lock_and_pin(claims, read.access.pin)?;
        let wants_rows = std::mem::replace(&mut request.want_rows, true);
        request.sql = read.sql;
        let ran = self.execute(request, Recording::default(), time_left);
        let found = ran
            .outcome
            .as_ref()
            .map_err(Error::clone)?
            .result
            .rows
            .iter();
        let ids: Vec<i64> = found.filter_map(|row| row.last()?.as_integer()).collect();
        let rows = Touched::of(&read.table.name, &ids);
        let claims = match ids.len() <= ROWS_MAX {
            true => rows.row_claims(mode.into()),
            false => vec![whole.claim(mode.into())],
        };
        let too_many = (read.may_choose && ids.len() > ROWS_MAX).then_some(Pin::Size);
        let mut reply =
            if self.journal.pin.is_some() || !self.admit(request, &ran, claims, too_many)? {
                ran.outcome?
            } else if read.may_choose {
                let (connection, facts) = self.transaction.parts();
                let digest = rows.digest(connection, facts)?;
                self.journal.entries.push(Entry::Rows(rows, digest));
                ran.outcome?
            } else {
                self.record(request, &Kind::Read, ran, None)?
            };
        let result = &mut reply.result;
        result.columns.pop();
        result.rows.truncate(if wants_rows { ids.len() } else { 0 });
        result.rows.iter_mut().for_each(|row| drop(row.pop()));
        Ok(reply)
    }

    fn lock_tables_of_read(
        &mut self,
        known: &Known,
        (mode, on_locked): (LockMode, OnLocked),
    ) -> Result<(), Stop> {
        let access = self.access(known, &known.sql)?;
        if on_locked == OnLocked::Skip && !access.read.is_empty() {
            return Err(Stop::Failed(Error::refused(
                "skip_locked",
                "SKIP LOCKED needs a SELECT from one table, without a join, an aggregate, DISTINCT or GROUP BY: \
                 lock the rows with such a SELECT first",
            )));
        }
        self.lock_and_pin(access.claims(mode.into(), mode.into()), access.pin)
    }

    fn access(&mut self, known: &Known, sql: &str) -> Result<Arc<Access>> {
        let (connection, facts) = self.transaction.parts();
        Access::of(connection, facts, known, sql)
    }

    /// Takes locks. To be pinned it needs the turn as well: no serial transaction may be suspended behind it.
    fn lock_and_pin(&mut self, mut claims: Vec<Claim>, pin: Option<Pin>) -> Result<(), Stop> {
        if pin.is_some() && self.is_partial {
            return Err(Stop::NeedsAll);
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

    /// Takes the locks of a statement that has run. False when that has pinned the transaction.
    fn admit(
        &mut self,
        request: &Request,
        ran: &Ran,
        claims: Vec<Claim>,
        pin: Option<Pin>,
    ) -> Result<bool, Stop> {
        let charged = self.charge(request, ran, claims.len());
        let locked = self.lock_and_pin(claims, pin.or(charged.err()));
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
