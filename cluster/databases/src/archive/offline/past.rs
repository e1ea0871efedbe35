//! The catalog of an earlier time or epoch, whose last changes a failover may have abandoned.
//!
//! A change reaches the catalog's archive a little late, possibly in the next epoch. So the catalog is read at the end of
//! its epoch and completed from later ones, and the times in its rows decide what was live.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use tidegate_backup::at::At;
use tidegate_backup::folder::{BASES, Folder};
use tidegate_backup::plan::{Plan, Point, Target};
use tidegate_backup::scratch::Scratch;
use tidegate_backup::{Error, catch_up, restore};
use tidegate_engine::exits::Purpose;

use super::Archived;
use crate::catalog;
use crate::model::account::Account;
use crate::model::map::Map;
use crate::model::name::Name;
use crate::model::records::{Row, State};
use crate::model::view::View;

impl Archived {
    /// Returns the latest archived accounts.
    pub(crate) fn accounts(&self) -> Result<BTreeMap<Name, Account>, Error> {
        Ok(view(&self.catalog, u64::MAX)?.accounts)
    }

    /// Turns the latest catalog into the one for a restore with this `--at` and `--epoch`.
    pub fn rewind(mut self, at: Option<&At>, epoch: Option<u64>) -> Result<Self, Error> {
        let time = at
            .map(|at| at.target)
            .filter(|it| matches!(it, Target::Second(_)));
        let limit = epoch.unwrap_or(u64::MAX);
        let (mut epochs, since_ms) = match time {
            Some(time) => epochs_at(&self.catalog, time, limit)?,
            None => (BTreeSet::new(), i64::MAX),
        };
        epochs.insert(limit);
        let latest = catch_up::latest_epoch(&self.catalog)?;
        let has_begun = has_base(&self.catalog, limit)?;
        if epochs.first() >= Some(&latest) || !has_begun && !self.catalog.kept()?.is_empty() {
            return Ok(self);
        }
        let mut all = Vec::new();
        for epoch in epochs.range(..latest).filter(|_| has_begun) {
            all.extend(rows(&self.catalog, *epoch)?.0);
        }
        let within = all.len();
        all.append(&mut self.rows);
        let mut known: HashMap<_, Row> = HashMap::new();
        for (index, mut row) in all.into_iter().enumerate() {
            let is_beyond = index >= within && limit < latest;
            if let Some(first) = known.get_mut(&row.id) {
                let late = row.dropped_ms.filter(|ms| *ms >= since_ms && !is_beyond);
                first.dropped_ms = first.dropped_ms.or(late);
                // It has come back, so no other shard restores it.
                if first.state.is_elsewhere() && !row.state.is_elsewhere() {
                    (first.state, first.travel.left_ms) = (row.state, None);
                }
            } else if !is_beyond || has_base(&self.folder(&row), row.travel.epoch(limit))? {
                if is_beyond {
                    (row.state, row.dropped_ms) = (State::Live, None);
                }
                known.insert(row.id, row);
            }
        }
        self.rows = known.into_values().collect();
        self.rows.sort_by_key(|row| row.created_ms);
        Ok(self)
    }
}

/// The epochs of the catalog's states just before and after a time, and from when on the former may lack changes.
fn epochs_at(catalog: &Folder, time: Target, limit: u64) -> Result<(BTreeSet<u64>, i64), Error> {
    match Plan::within(catalog, time, limit) {
        Ok(plan) => {
            let epochs = plan
                .next_epoch()
                .into_iter()
                .chain([plan.end().epoch.get()]);
            Ok((epochs.collect(), plan.reached().committed_ms - 1000))
        }
        // The archive begins, or begins anew, after that time.
        Err(Error::NotRecoverable(_)) => {
            let (mut before, mut after) = (None, limit);
            for mark in catalog.list_bases(BASES)? {
                let epoch = mark.epoch.get().min(limit);
                match catalog.base_backup(BASES, mark) {
                    Ok(base) if time.admits(Point::of(&base)) => before = before.max(Some(epoch)),
                    Ok(_) => after = after.min(epoch),
                    Err(error) if error.is_unreadable() => {}
                    Err(error) => return Err(error),
                }
            }
            Ok((before.into_iter().chain([after]).collect(), 0))
        }
        Err(error) => Err(error),
    }
}

fn has_base(folder: &Folder, epoch: u64) -> Result<bool, Error> {
    Ok(folder
        .list_bases(BASES)?
        .iter()
        .any(|it| it.epoch.get() <= epoch))
}

/// Reads the catalog as it was at the end of this epoch.
pub(super) fn view(catalog: &Folder, epoch: u64) -> Result<View, Error> {
    let scratch = Scratch::temporary()?;
    let staged = Plan::within(catalog, Target::End, epoch)
        .and_then(|plan| restore::in_node(catalog, &plan, scratch.dir(), Ok));
    let copy = staged.map_err(|error| error.within("the catalog of named databases"))?;
    let rows = copy
        .store()
        .reader_for(Purpose::Local)
        .and_then(|mut it| catalog::table::read_entries(&mut it, 0))
        .map_err(Error::failed)?;
    let mut view = View::default();
    for (revision, entry) in rows {
        view.enter(revision, entry);
    }
    Ok(view)
}

/// Every database that had been live by the end of this epoch, the oldest first.
/// With the shards and the homes of names.
pub(super) fn rows(catalog: &Folder, epoch: u64) -> Result<(Vec<Row>, Map), Error> {
    let view = view(catalog, epoch)?;
    let mut rows: Vec<Row> = view
        .rows
        .into_values()
        .filter(|row| row.created_ms.is_some())
        .collect();
    rows.sort_by_key(|row| row.created_ms);
    Ok((rows, view.map))
}
