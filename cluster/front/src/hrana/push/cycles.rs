//! Changes that wait for each other: rows that refer to each other, and rows that exchange unique values.
//!
//! One change of a cycle is **forced**, on the condition that another then succeeds. If that one is dropped after all, the
//! push is rolled back, and begins again without forcing the first.

use std::collections::{BTreeSet, HashMap, HashSet};

use tidegate_engine::ddl::fold;
use tidegate_sql::names::quote;

use super::change::{Change, Verb, run};
use super::errors::{is_orphan, taken_key};
use super::order::Order;
use crate::error::WireError;

/// After so many attempts a push forces nothing, and the changes of its cycles are dropped with their errors.
const ATTEMPTS_MAX: usize = 4;
/// Most unique keys of which rows with children exchange values. An error names only one key at a time.
const EXCHANGES_MAX: usize = 3;
/// Numbers from here on are unlikely to be in use, and fit into 32 bits.
const SPARE_NUMBERS: usize = 2_000_000_000;

/// What the attempts of one push have forced and learned.
#[derive(Default)]
pub(super) struct Cycles {
    failed_attempts: usize,
    /// The steps that were forced in vain.
    futile: HashSet<usize>,
    /// Each forced step, with the step that has to succeed.
    conditions: Vec<(usize, usize)>,
    /// The steps of this attempt whose foreign keys are left to the COMMIT.
    deferred: Vec<usize>,
    has_forced_in_vain: bool,
}

impl Cycles {
    /// Afterwards every pending change has run or is dropped.
    pub async fn settle(&mut self, order: &mut Order<'_>) -> Result<(), WireError> {
        order.retry().await?;
        self.defer_keys(order, false).await?;
        self.spare_moving_children(order).await?;
        order.release().await?;
        for _ in 0..EXCHANGES_MAX {
            self.free_unique_values(order).await?;
        }
        self.defer_keys(order, true).await?;
        order.salvage().await?;
        order.give_up();
        let mut outcome = Ok(());
        for (forced, needed) in self.conditions.drain(..) {
            if let Some(error) = order.dropped.get(&needed) {
                self.futile.insert(forced);
                (self.has_forced_in_vain, outcome) = (true, Err(error.clone()));
            }
        }
        outcome
    }

    pub fn note_refused_commit(&mut self, error: &WireError) {
        if is_orphan(error) && !self.deferred.is_empty() {
            self.futile.extend(&self.deferred);
            self.has_forced_in_vain = true;
        }
    }

    /// True if the attempt has failed only through what it forced.
    pub fn wants_another_attempt(&mut self) -> bool {
        self.failed_attempts += 1;
        self.deferred.clear();
        std::mem::take(&mut self.has_forced_in_vain)
    }

    fn may_force(&self, order: &Order<'_>) -> bool {
        order.pending.len() > 1 && self.failed_attempts < ATTEMPTS_MAX
    }

    /// Forces the changes whose parents wait too, and if asked the DELETEs of rows that may refer to each other. The COMMIT
    /// then reads all tables with foreign keys, which is why they are not deferred from the start.
    async fn defer_keys(&mut self, order: &mut Order<'_>, deletes: bool) -> Result<(), WireError> {
        if !self.may_force(order) {
            return Ok(());
        }
        let (keys, mut forced) = (order.keys().await?, Vec::new());
        for (&at, pending) in &order.pending {
            if self.futile.contains(&at) || !pending.error.as_ref().is_some_and(is_orphan) {
                continue;
            }
            let (shape, parents) = (&pending.change.shape, keys.parents(&pending.change));
            let steps = parents
                .iter()
                .filter_map(|row| order.steps.get(row).copied());
            let awaited = Vec::from_iter(
                steps.filter(|it| order.pending[it].change.shape.verb == Verb::Insert),
            );
            if awaited.iter().any(|it| self.futile.contains(it)) {
                self.futile.insert(at);
            } else if !awaited.is_empty()
                || (deletes && shape.verb == Verb::Delete && keys.is_child(&shape.table))
            {
                self.conditions.extend(awaited.iter().map(|it| (at, *it)));
                forced.push(at);
            }
        }
        if forced.is_empty() {
            return Ok(());
        }
        self.deferred.extend(&forced);
        run(order.session, "PRAGMA defer_foreign_keys = ON", &[]).await?;
        order.attempt_steps(forced).await?;
        run(order.session, "PRAGMA defer_foreign_keys = OFF", &[]).await?;
        order.retry().await
    }

    /// A held DELETE must not take a child with it that the client has given another parent. While that change waits, the
    /// DELETE is forced on the condition that the change then succeeds.
    async fn spare_moving_children(&mut self, order: &mut Order<'_>) -> Result<(), WireError> {
        if order.held.is_empty() {
            return Ok(());
        }
        let keys = order.keys().await?;
        let waiting = order
            .pending
            .values()
            .filter(|it| it.change.row().is_some());
        let waiting =
            Vec::from_iter(waiting.filter_map(|it| Some((it.change.clone(), it.error.clone()?))));
        for (change, error) in waiting {
            for row in keys
                .left_by(order.session, &change, change.target())
                .await?
            {
                let Some(&at) = order.steps.get(&row).filter(|at| order.held.contains(at)) else {
                    continue;
                };
                if self.may_force(order) && !self.futile.contains(&at) {
                    self.conditions.push((at, change.at));
                } else {
                    order.remove(at);
                    order.dropped.insert(at, error.clone());
                }
            }
        }
        Ok(())
    }

    /// The client freed the unique values of a row when it deleted it, but here the row has stayed for its INSERT.
    async fn free_unique_values(&mut self, order: &mut Order<'_>) -> Result<(), WireError> {
        if !self.may_force(order) {
            return Ok(());
        }
        let (mut taken, mut rows) = (HashMap::<_, BTreeSet<_>>::new(), Vec::new());
        for (at, pending) in &order.pending {
            if let Some(key) = pending.error.as_ref().and_then(taken_key) {
                taken
                    .entry(pending.change.shape.table.clone())
                    .or_default()
                    .insert(fold(key));
                if pending.is_replacement && !self.futile.contains(at) {
                    rows.push(pending.change.clone());
                }
            }
        }
        if rows.is_empty() {
            return Ok(());
        }
        for insert in &rows {
            self.conditions.push((insert.at, insert.at));
            set_aside(order, insert, &taken[&insert.shape.table]).await?;
        }
        order.retry().await
    }
}

/// Deletes the row that an INSERT is to replace. A row with children gets a spare value in each of these keys instead.
async fn set_aside(
    order: &mut Order<'_>,
    insert: &Change,
    keys: &BTreeSet<String>,
) -> Result<(), WireError> {
    let (shape, at, values) = (&insert.shape, insert.at, insert.key());
    let (table, condition) = (quote(&shape.table), shape.condition(""));
    let childless = order.keys().await?.and_is_childless(&shape.table);
    let delete = format!("DELETE FROM {table} WHERE {condition}{childless}");
    if order.execute(insert, &delete, &values).await? == Ok(1) {
        return Ok(());
    }
    for key in keys {
        for column in shape.columns.iter().rev() {
            let name = format!("{}.{column}", shape.table);
            if shape.key.contains(column) || !key.split(", ").any(|it| it == name) {
                continue;
            }
            let (column, number) = (quote(column), SPARE_NUMBERS + at);
            let update = format!(
                "UPDATE {table} SET {column} = CASE typeof({column}) WHEN 'text' THEN '{at}~' || {column} \
                 WHEN 'blob' THEN randomblob(16) ELSE {number} END WHERE {condition}"
            );
            if order.execute(insert, &update, &values).await?.is_ok() {
                break;
            }
        }
    }
    Ok(())
}
