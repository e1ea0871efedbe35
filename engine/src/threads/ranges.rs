//! Range locks, which stand for the gap locks of InnoDB (ADR 477).
//!
//! A **range** is the condition by which a write or a locking read has searched one table. Another transaction that gives
//! a row values which meet it waits for the holder, whose replay would otherwise find that row and fail. The condition
//! itself is the lock, so a range is no wider than the gaps that InnoDB would lock, unless it is too costly to test.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::adapter::Connection;
use crate::change::Seq;
use crate::error::Result;
use crate::locking::manager::{Holder, LOCK_BYTES};
use crate::locking::table::{Claim, Mode, Name, Owner, Resource};
use crate::result::Params;
use crate::threads::cancel::Cancel;
use crate::threads::named::Search;
use crate::threads::statement::RunLimits;
use crate::threads::touched::Touched;
use crate::value::Value;

/// A transaction locks so many ranges. A phantom in a later one is found at its replay.
pub(crate) const RANGES_MAX: usize = 256;
/// A write runs at most so many queries against the ranges of one table. Their holders find any further phantom themselves.
const TESTS_MAX: usize = 50_000;
/// A range whose tests have visited so many rows for one write covers its whole table from then on.
const VISITED_MAX: u64 = 100_000;

/// The session that writes, with what stops and limits its queries.
pub(crate) type Asker<'a> = (Owner, &'a Arc<Cancel>, RunLimits);

/// One search of a transaction, with the values of its parameters.
pub(crate) struct Range {
    holder: Holder,
    search: Arc<Search>,
    values: Vec<Value>,
    covers_table: AtomicBool,
}

/// The ranges of all transactions, by table. Each lasts as long as the journal that holds it.
#[derive(Default)]
pub(crate) struct Ranges(Mutex<HashMap<Name, Vec<Weak<Range>>>>);

impl Range {
    pub(crate) fn new(holder: Holder, search: &Arc<Search>, params: &Params) -> Self {
        Self {
            holder,
            search: search.clone(),
            values: search.values_of(params),
            covers_table: AtomicBool::new(false),
        }
    }

    pub(crate) fn is_like(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.search, &other.search) && self.values == other.values
    }

    /// All ranges of one transaction in one table share their entry in the lock table.
    pub(crate) fn claim(&self, mode: Mode) -> Claim {
        Resource::Range(self.search.table.clone(), self.holder.id).claim(mode)
    }

    pub(crate) fn size_bytes(&self) -> usize {
        let values = self.values.iter().map(Value::size_bytes).sum::<usize>();
        LOCK_BYTES + size_of_val(self.values.as_slice()) + values
    }
}

impl Ranges {
    pub(crate) fn add(&self, range: Range) -> Arc<Range> {
        let (range, mut tables) = (Arc::new(range), self.0.lock());
        let ranges = tables.entry(range.search.table.clone()).or_default();
        // The list is cleared of ended ranges before it would grow.
        if ranges.len() == ranges.capacity() {
            ranges.retain(|it| it.strong_count() > 0);
        }
        ranges.push(Arc::downgrade(&range));
        range
    }

    /// Returns the ranges of other sessions in a table.
    pub(crate) fn of_others(&self, owner: Owner, table: &Name) -> Vec<Arc<Range>> {
        let mut tables = self.0.lock();
        let ranges = tables.get(table).into_iter().flatten();
        let mut ranges = Vec::from_iter(ranges.filter_map(Weak::upgrade));
        if ranges.is_empty() {
            tables.remove(table);
        }
        ranges.retain(|it| it.holder.owner != owner);
        ranges
    }

    /// Returns the locks of the ranges into which these rows have been written.
    pub(crate) fn entered(
        &self,
        rows: &Touched,
        connection: &mut Connection,
        (owner, cancel, limits): Asker<'_>,
    ) -> Result<Vec<Claim>> {
        let mut claims = Vec::new();
        for rows in rows.rows().chunk_by(|a, b| a.0 == b.0) {
            // One query tests each run of consecutive ids, such as those of an INSERT.
            let runs = || rows.chunk_by(|a, b| a.1.checked_add(1) == Some(b.1));
            let mut tests = 0..TESTS_MAX;
            for range in self.of_others(owner, &rows[0].0) {
                let (claim, mut visited) = (range.claim(Mode::Shared), 0);
                for (run, _) in runs().zip(&mut tests) {
                    if claims.contains(&claim) {
                        break;
                    }
                    let ids = [run[0].1, run[run.len() - 1].1];
                    if range.covers_table.load(Ordering::Relaxed)
                        || (range.search).finds(ids, &range.values, connection, cancel, limits)?
                    {
                        claims.push(claim.clone());
                    }
                    visited += connection.rows_scanned;
                    (range.covers_table).fetch_or(visited > VISITED_MAX, Ordering::Relaxed);
                }
            }
        }
        Ok(claims)
    }

    /// Does the same for all rows that were changed behind a position.
    pub(crate) fn entered_since(
        &self,
        mut mark: Seq,
        connection: &mut Connection,
        asker: Asker<'_>,
    ) -> Result<Vec<Claim>> {
        let is_of_other = |it: Arc<Range>| it.holder.owner != asker.0;
        let mut is_done = !(self.0.lock().values().flatten())
            .filter_map(Weak::upgrade)
            .any(is_of_other);
        let mut claims = Vec::new();
        while !is_done {
            let (rows, are_all) = Touched::next(connection, &mut mark)?;
            claims.extend(self.entered(&rows, connection, asker)?);
            is_done = are_all;
        }
        Ok(claims)
    }
}
