//! The locking reads of a concurrent transaction: of rows where the query can tell their ids, and else of tables.

use std::sync::Arc;
use std::time::Duration;

use super::{Stop, Suspendable};
use crate::adapter::recording::Recording;
use crate::error::{Error, Result};
use crate::locking::rewrite::SimpleSelect;
use crate::locking::table::{Claim, Mode, Name, Resource};
use crate::locking::{Extent, Isolation, LockMode, OnLocked, ReadLocks};
use crate::names;
use crate::statement_gate::Kind;
use crate::statement_options::PlanOptions;
use crate::threads::access::{Access, Pin, Table};
use crate::threads::ids;
use crate::threads::journal::{Entry, LockedRows, is_repeatable};
use crate::threads::known::Known;
use crate::threads::statement::Reply;
use crate::threads::step::Request;
use crate::threads::touched::{ROWS_MAX, Touched};

/// A locking read that tells the id of each of its sources in its last columns.
pub(super) struct RowRead {
    sql: String,
    tables: Vec<Name>,
    access: Arc<Access>,
    /// It skips locked rows, so another run could choose others without anything having changed in these.
    may_choose: bool,
    /// Its whole table is locked, so it skips all rows.
    is_shut_out: bool,
}

impl Suspendable<'_> {
    /// The form of a locking read that locks rows, if it has one.
    pub(super) fn row_read(
        &mut self,
        request: &Request,
        ReadLocks {
            extent,
            mode,
            on_locked,
        }: ReadLocks,
    ) -> Result<Option<RowRead>> {
        let (options, skips) = (&request.options.plan, on_locked == OnLocked::Skip);
        let select =
            SimpleSelect::of(&request.sql).filter(|select| !skips || select.sources.len() == 1);
        let (Some(select), Extent::Everything | Extent::OuterQuery) = (select, extent) else {
            return Ok(None);
        };
        // Its last statement may have changed the schema.
        self.transaction.facts()?;
        let (connection, facts) = self.transaction.parts();
        let named = |(name, _): &(String, String)| Table::named(connection, facts, name);
        let tables: Option<Vec<_>> = select.sources.iter().map(named).collect::<Result<_>>()?;
        let Some(tables) = tables else {
            return Ok(None);
        };
        let shapes = Vec::from_iter(tables.iter().map(|table| &table.shape));
        let sql = select.with_row_ids(&shapes, |_| None);
        let Some(access) = self.access_of_own(&sql, options)? else {
            return Ok(None);
        };
        // An aggregate in its condition is a subquery's.
        let aggregates = access.aggregates && {
            let bare = select.with_row_ids(&shapes, |_| Some("1".into()));
            (self.access_of_own(&bare, options)?).is_none_or(|bare| bare.aggregates)
        };
        // The rows that a subquery reads of another table have no locks of their own.
        let is_other = |name: &Name| tables.iter().all(|table| table.name != *name);
        let locks_others =
            extent == Extent::Everything && !skips && access.read.iter().any(is_other);
        if aggregates || locks_others {
            return Ok(None);
        }
        let (locks, owner, table) = (&self.shared.locks, self.holder.owner, &tables[0]);
        let is_shut_out = skips && locks.is_held_concurrently(owner, &intent(&table.name, mode));
        let skipped = match skips {
            true => locks.with_table(|t| t.locked_rows(owner, &table.name, mode.into())),
            false => Vec::new(),
        };
        let sql = match (is_shut_out, skipped.is_empty()) {
            (true, _) => select.with_row_ids(&shapes, |own| Some(format!("({own}) AND 0"))),
            (false, true) => sql,
            (false, false) => {
                let ids = Vec::from_iter(skipped.iter().map(i64::to_string)).join(", ");
                let id = names::quote(&table.shape.rowid_alias);
                select.with_row_ids(&shapes, |own| {
                    Some(format!("({own}) AND {id} NOT IN ({ids})"))
                })
            }
        };
        Ok(Some(RowRead {
            sql,
            tables: tables.iter().map(|table| table.name.clone()).collect(),
            access,
            may_choose: skips,
            is_shut_out,
        }))
    }

    /// `None` where the rows have no id that can be named. An error of the client's own text is reported for that text.
    fn access_of_own(&mut self, sql: &str, options: &PlanOptions) -> Result<Option<Arc<Access>>> {
        let known = self.transaction.inspect_text(sql, options);
        match known.and_then(|known| self.access(&known, &known.sql)) {
            Err(error) if is_repeatable(&error) => Ok(None),
            access => access.map(Some),
        }
    }

    pub(super) fn read_rows(
        &mut self,
        request: &mut Request,
        read: RowRead,
        mode: LockMode,
        time_left: Duration,
    ) -> Result<Reply, Stop> {
        if !read.is_shut_out {
            let mut claims = read.access.claims(Mode::IntentShared, Mode::IntentShared);
            for table in &read.tables {
                claims.push(intent(table, mode));
                if mode == LockMode::Shared {
                    claims.push(Resource::SharedRows(table.clone()).claim(Mode::Shared));
                }
            }
            self.lock_and_pin(claims, read.access.pin)?;
        }
        let known = (!read.may_choose).then(|| self.transaction.known(request));
        let known = known.transpose()?;
        if let Some(known) = &known {
            self.lock_named(request, known, time_left, |asking, naming| {
                asking.before(naming, mode.into())
            })?;
        }
        let wants_rows = std::mem::replace(&mut request.want_rows, true);
        request.sql = read.sql;
        let ran = self.execute(request, Recording::default(), time_left);
        let found = ran.outcome.as_ref().map_err(Error::clone)?;
        let rows = Touched::of_result(&read.tables, &found.result.rows);
        if let Some(known) = known.as_ref().filter(|_| rows.is_empty()) {
            self.lock_named(request, known, time_left, |asking, naming| {
                asking.after_nothing(naming, mode.into())
            })?;
        }
        let are_few = rows.rows().len() <= ROWS_MAX;
        let whole = |table: &Name| Resource::Table(table.clone()).claim(mode.into());
        let mut claims = match are_few {
            true => rows.row_claims(mode.into()),
            false => read.tables.iter().map(whole).collect(),
        };
        let too_many = (read.may_choose && !are_few).then_some(Pin::Size);
        let watches = self.journal.isolation == Isolation::RowsOnly && are_few && !read.may_choose;
        let is_admitted = self.admit(request, &ran, &mut claims, too_many)?;
        if let Some(known) = &known {
            self.lock_ranges(request, known, rows.rows().len() as u64)?;
        }
        let mut reply = if !is_admitted {
            ran.outcome?
        } else if read.may_choose || watches {
            let (connection, facts) = self.transaction.parts();
            self.journal.entries.push(Entry::Rows(Box::new(LockedRows {
                digest: rows.digest(connection, facts)?,
                rows,
                query: watches.then(|| (request.take(), ran.recording, read.tables.clone())),
            })));
            ran.outcome?
        } else {
            self.record(request, &Kind::Read, ran, None)?
        };
        let owner = self.holder.owner;
        self.shared.locks.with_phantoms(|phantoms| {
            phantoms.note_read(owner);
            let watched = read.tables.iter().filter(|_| watches);
            watched.for_each(|table| phantoms.watch(owner, table));
        });
        let result = &mut reply.result;
        let own = result.columns.len() - read.tables.len();
        result.columns.truncate(own);
        result.rows.retain(|_| wants_rows);
        result.rows.iter_mut().for_each(|row| row.truncate(own));
        Ok(reply)
    }

    pub(super) fn lock_tables_of_read(
        &mut self,
        known: &Known,
        ReadLocks {
            extent,
            mode,
            on_locked,
        }: ReadLocks,
    ) -> Result<(), Stop> {
        let access = self.access(known, &known.sql)?;
        if on_locked == OnLocked::Skip && !access.read.is_empty() {
            return Err(Stop::Failed(Error::refused(
                "skip_locked",
                "SKIP LOCKED needs a SELECT from one table, without a join, an aggregate, DISTINCT or GROUP BY: \
                 lock the rows with such a SELECT first",
            )));
        }
        if extent == Extent::NextIds {
            let mut claims = access.claims(Mode::IntentShared, Mode::IntentShared);
            self.wait_to_choose_ids(&access.read)?;
            claims.extend(access.read.iter().map(ids::to_choose));
            return self.lock_and_pin(claims, access.pin);
        }
        let owner = self.holder.owner;
        (self.shared.locks).with_phantoms(|phantoms| phantoms.note_read(owner));
        self.lock_and_pin(access.claims(mode.into(), mode.into()), access.pin)
    }
}

/// The lock of a table in which rows are locked in this mode.
fn intent(table: &Name, mode: LockMode) -> Claim {
    Resource::Table(table.clone()).claim(match mode {
        LockMode::Shared => Mode::IntentShared,
        LockMode::Exclusive => Mode::IntentExclusive,
    })
}
