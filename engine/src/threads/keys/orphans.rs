//! The search for orphans that a statement or a transaction has made.
//!
//! A new orphan is a child row that was written, or one whose parent was deleted or given another key. The log
//! tells which rows were touched, but not what they held; so the state before is read as well, for the children
//! of such parents and for rows that were orphans already. The work grows with the change, not with the tables,
//! but for one scan of a child table that has no index for its key.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;

use crate::adapter::{Connection, Row};
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::log::{COMMIT_RECORD, INSERT_RECORD};
use crate::names;
use crate::statement_gate::{Reference, SchemaFacts, always_assigns};
use crate::supervision::{stop_when_killed, supervise};
use crate::threads::cancel::Cancel;
use crate::value::{Value, ValueRef};

/// `change_type` of a delete.
const DELETE_RECORD: i64 = -1;

/// The children of so many parents are looked up one parent at a time, with or without an index.
const FEW_PARENTS: usize = 4;

/// Keys by row id.
type Keys = BTreeMap<i64, Vec<Value>>;

/// A search within one time limit.
pub(super) struct Search<'f> {
    /// The keys to look at.
    references: Vec<Reference<'f>>,
    /// The table that the change drops.
    dropped: Option<String>,
    /// The head of the log before the change.
    from: Seq,
    started: Instant,
    /// Zero means none.
    time_max: Duration,
    /// Of the write that it checks. A COMMIT cannot be killed.
    kill: Option<Arc<Cancel>>,
    /// The engine's count of violations is right, but for children that hold a number as text.
    trusts_count: bool,
    /// The text of the change, if it is one statement.
    statement: Option<(&'f str, &'f SchemaFacts)>,
    excuse: Excuse,
}

/// When a written child without a parent counts as an orphan from before the change.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Excuse {
    Never,
    /// Its row was an orphan with this key, and has not been replaced.
    SameRow,
    /// It takes the place of an orphan with this key. The log shows a new row id as a delete and an insert.
    SameKey,
}

/// What the change did to the tables of one key.
#[derive(Clone)]
pub(super) struct Effect {
    /// The key's place in the search.
    at: usize,
    /// Child rows that were inserted or updated.
    children: BTreeSet<i64>,
    deleted_children: BTreeSet<i64>,
    /// Parent rows that were deleted or may have another key, with the key that they have now, if any. `None`
    /// where the table was dropped.
    parents: Option<Keys>,
}

/// What was true of the rows of an effect before the change.
pub(super) struct Earlier {
    effect: Effect,
    /// The children of the parents that lose their key.
    bereft: BTreeSet<i64>,
    orphans: Keys,
}

/// The row ids that the log names for a table.
#[derive(Default)]
struct Touched {
    inserted: BTreeSet<i64>,
    updated: BTreeSet<i64>,
    deleted: BTreeSet<i64>,
}

/// How many old orphans have each key.
#[derive(Default)]
pub(super) struct Places(HashMap<String, u64>);

impl Places {
    pub(super) fn add(&mut self, key: &[Value]) {
        *self.0.entry(format!("{key:?}")).or_default() += 1;
    }

    /// False when none is left.
    pub(super) fn take(&mut self, key: &[Value]) -> bool {
        let left = self.0.get_mut(&format!("{key:?}"));
        left.filter(|left| **left > 0)
            .map(|left| *left -= 1)
            .is_some()
    }
}

impl Effect {
    /// True when a parent row may have lost its key.
    pub(super) fn has_parents(&self) -> bool {
        self.parents.as_ref().is_none_or(|rows| !rows.is_empty())
    }
}

impl<'f> Search<'f> {
    pub(super) fn new(references: Vec<Reference<'f>>, dropped: Option<String>, from: Seq) -> Self {
        Self {
            references,
            dropped,
            from,
            started: Instant::now(),
            time_max: Duration::ZERO,
            kill: None,
            trusts_count: false,
            statement: None,
            excuse: Excuse::SameRow,
        }
    }

    /// The change is this statement.
    pub(super) fn of_statement(self, sql: &'f str, facts: &'f SchemaFacts) -> Self {
        let statement = Some((sql, facts));
        Self { statement, ..self }
    }

    pub(super) fn excusing(self, excuse: Excuse) -> Self {
        Self { excuse, ..self }
    }

    /// Ends the search when this statement is killed. It must not be supervised already.
    pub(super) fn killed_by(self, kill: Option<Arc<Cancel>>) -> Self {
        Self { kill, ..self }
    }

    /// Looks only for children that the engine misses because they hold a number as text.
    pub(super) fn for_missed_children(mut self) -> Self {
        self.references.retain(Reference::is_mixed);
        self.trusts_count = true;
        self
    }

    /// Ends the search so long after a moment.
    pub(super) fn limited(self, started: Instant, time_max: Duration) -> Self {
        Self {
            started,
            time_max,
            ..self
        }
    }

    /// The limit for the next statement.
    pub(super) fn time_left(&self) -> Result<Duration> {
        if self.time_max.is_zero() {
            return Ok(Duration::ZERO);
        }
        let left = self.time_max.checked_sub(self.started.elapsed());
        // The engine counts whole milliseconds, and takes zero for no limit.
        left.map(|left| left + Duration::from_millis(1))
            .ok_or_else(|| Error::Sql {
                code: ErrorCode::Interrupt,
                message: format!(
                    "the statement was stopped at its time limit of {:?}",
                    self.time_max
                ),
            })
    }

    /// Reads the effects of the change, after it.
    pub(super) fn effects(&self, connection: &mut Connection) -> Result<Vec<Effect>> {
        let touched = self.touched(connection)?;
        let of = |table: &str| {
            let found = touched.iter().find(|(name, _)| names::same(name, table));
            found.map(|(_, rows)| rows)
        };
        let mut effects = Vec::new();
        for (at, reference) in self.references.iter().enumerate() {
            let child = of(&reference.child.name);
            let children = child.map(|rows| &rows.inserted | &rows.updated);
            let parents = match of(&reference.key.parent) {
                _ if self.is_dropped(&reference.key.parent) => None,
                None => Some(Keys::new()),
                Some(rows) => {
                    // A row that moves is logged as a delete and an insert, and may evict the row that had its new id.
                    let moved = rows.inserted.iter().filter(|_| !rows.deleted.is_empty());
                    let written =
                        (!reference.is_to_row_id()).then_some(rows.updated.iter().chain(moved));
                    let rows = rows.deleted.iter().chain(written.into_iter().flatten());
                    Some(self.parent_keys(connection, reference, rows)?)
                }
            };
            let effect = Effect {
                at,
                children: children.unwrap_or_default(),
                deleted_children: child.map(|rows| rows.deleted.clone()).unwrap_or_default(),
                parents,
            };
            let is_affected = effect.has_parents() || !effect.children.is_empty();
            if is_affected && !self.is_dropped(&reference.child.name) {
                effects.push(effect);
            }
        }
        Ok(effects)
    }

    /// True when the state after the change is enough to tell that it made no orphan. A child table is read whole
    /// where it has no more rows than the change took parents away.
    pub(super) fn is_surely_clean(
        &self,
        connection: &mut Connection,
        effects: &[Effect],
    ) -> Result<bool> {
        for effect in effects {
            if self.trusts_count && !(effect.has_parents() && self.has_text(connection, effect)?) {
                continue;
            }
            // A row id that exists again, as after REPLACE, is the same key.
            let is_to_row_id = self.references[effect.at].is_to_row_id();
            let is_back = |key: &Vec<Value>| is_to_row_id && !key.is_empty();
            let rows = match &effect.parents {
                Some(parents) if parents.values().all(is_back) => Some(&effect.children),
                Some(parents) if self.has_more_rows(connection, effect, parents.len())? => {
                    return Ok(false);
                }
                _ => None,
            };
            if self.has_orphan(connection, effect, rows, &Keys::new())? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The tables in which the change has updated or deleted rows, by their names at that time.
    pub(super) fn changed_tables(&self, connection: &mut Connection) -> Result<Vec<String>> {
        let mut tables = self.touched(connection)?;
        tables.retain(|(_, rows)| !rows.updated.is_empty() || !rows.deleted.is_empty());
        Ok(tables.into_iter().map(|(name, _)| name).collect())
    }

    /// Reads each child table whole, and gives the key of each orphan. True when `each` broke off.
    pub(super) fn all_orphans(
        &self,
        connection: &mut Connection,
        mut each: impl FnMut(&[Value]) -> ControlFlow<()>,
    ) -> Result<bool> {
        for reference in &self.references {
            if self.each_orphan(connection, *reference, None, |_, key| each(&key))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reads the state before the change.
    pub(super) fn earlier(&self, before: &mut Connection, effect: Effect) -> Result<Earlier> {
        let reference = &self.references[effect.at];
        let mut bereft = BTreeSet::new();
        if let Some(parents) = &effect.parents {
            let old = self.parent_keys(before, reference, parents.keys())?;
            let changed = old
                .iter()
                .filter(|(row, key)| !key.is_empty() && parents.get(row) != Some(key));
            let changed = changed.map(|(row, _)| *row).collect();
            bereft = self.children_of(before, reference, &changed)?;
        }
        let mut orphans = Keys::new();
        let written = match self.excuse {
            Excuse::Never => BTreeSet::new(),
            Excuse::SameRow => &effect.children - &effect.deleted_children,
            Excuse::SameKey => &effect.children | &effect.deleted_children,
        };
        let rows = effect.parents.as_ref().map(|_| &written);
        self.each_orphan(before, *reference, rows, |row, key| {
            orphans.insert(row, key);
            ControlFlow::Continue(())
        })?;
        // SQLite checks a key that is assigned, also if it gets the value that it had.
        let assigns = |(sql, facts)| {
            always_assigns(facts, sql, &reference.child.name, &reference.key.columns)
        };
        if !orphans.is_empty() && self.statement.is_some_and(assigns) {
            orphans.retain(|row, _| !effect.children.contains(row));
        }
        Ok(Earlier {
            effect,
            bereft,
            orphans,
        })
    }

    /// True when the change, whose state the connection is in, has made an orphan. Where `earlier` was read for
    /// other parents than those of `now`, as it happens with `random()`, the whole child table is read.
    pub(super) fn has_new_orphan(
        &self,
        connection: &mut Connection,
        now: &Effect,
        earlier: &[Earlier],
    ) -> Result<bool> {
        let earlier = earlier.iter().find(|found| found.effect.at == now.at);
        let rows = match earlier {
            _ if now.parents.is_none() => None,
            Some(earlier) if earlier.effect.parents == now.parents => {
                Some(&now.children | &earlier.bereft)
            }
            _ => (!now.has_parents()).then(|| now.children.clone()),
        };
        let none = Keys::new();
        let old = earlier.map_or(&none, |earlier| &earlier.orphans);
        self.has_orphan(connection, now, rows.as_ref(), old)
    }

    fn is_dropped(&self, table: &str) -> bool {
        let dropped = self.dropped.as_deref();
        dropped.is_some_and(|dropped| names::same(dropped, table))
    }

    fn touched(&self, connection: &mut Connection) -> Result<Vec<(String, Touched)>> {
        let mut tables: Vec<(String, Touched)> = Vec::new();
        let sql = "SELECT change_type, table_name, id FROM turso_cdc WHERE change_id > ?1";
        self.read(connection, sql, Some(self.from.to_sql()), |record| {
            let kind = record.integer(0)?;
            if kind != COMMIT_RECORD && names::is_user(record.text(1)?) {
                let name = record.text(1)?;
                let at = tables
                    .iter()
                    .position(|(known, _)| names::same(known, name));
                let at = at.unwrap_or_else(|| {
                    tables.push((name.to_owned(), Touched::default()));
                    tables.len() - 1
                });
                let rows = match kind {
                    INSERT_RECORD => &mut tables[at].1.inserted,
                    DELETE_RECORD => &mut tables[at].1.deleted,
                    _ => &mut tables[at].1.updated,
                };
                rows.insert(record.integer(2)?);
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(tables)
    }

    /// A row that does not exist has an empty key.
    fn parent_keys<'r>(
        &self,
        connection: &mut Connection,
        reference: &Reference<'_>,
        rows: impl Iterator<Item = &'r i64>,
    ) -> Result<Keys> {
        let mut keys: Keys = rows.map(|row| (*row, Vec::new())).collect();
        let sql = (!keys.is_empty()).then(|| reference.parent_key());
        let Some(sql) = sql.flatten() else {
            return Ok(keys);
        };
        for (row, key) in &mut keys {
            self.read(connection, &sql, Some(*row), |found| {
                *key = found.to_values()?;
                Ok(ControlFlow::Continue(()))
            })?;
        }
        Ok(keys)
    }

    /// The row ids of the children of these parent rows.
    fn children_of(
        &self,
        connection: &mut Connection,
        reference: &Reference<'_>,
        parents: &BTreeSet<i64>,
    ) -> Result<BTreeSet<i64>> {
        let mut children = BTreeSet::new();
        let Some((of_one, all)) = reference.children().zip(reference.children_with_parents())
        else {
            return Ok(children);
        };
        if parents.len() <= FEW_PARENTS || self.uses_index(connection, reference, &of_one)? {
            for parent in parents {
                self.read(connection, &of_one, Some(*parent), |child| {
                    children.insert(child.integer(0)?);
                    Ok(ControlFlow::Continue(()))
                })?;
            }
        } else {
            self.read(connection, &all, None, |child| {
                if matches!(child.get(1), ValueRef::Integer(parent) if parents.contains(&parent)) {
                    children.insert(child.integer(0)?);
                }
                Ok(ControlFlow::Continue(()))
            })?;
        }
        Ok(children)
    }

    /// True when a query finds children by all columns of their key. That takes an index with the parent's
    /// affinity and collation, so the planner is asked.
    fn uses_index(
        &self,
        connection: &mut Connection,
        reference: &Reference<'_>,
        sql: &str,
    ) -> Result<bool> {
        let mut found = false;
        self.read(
            connection,
            &format!("EXPLAIN QUERY PLAN {sql}"),
            None,
            |step| {
                let detail = step.text(3)?;
                found |= detail.starts_with("SEARCH c ")
                    && !detail.contains("INDEX ephemeral_")
                    && detail.matches("=?").count() >= reference.key.columns.len();
                Ok(ControlFlow::Continue(()))
            },
        )?;
        Ok(found)
    }

    fn has_text(&self, connection: &mut Connection, effect: &Effect) -> Result<bool> {
        for probe in self.references[effect.at].text_probes() {
            if self.read(connection, &probe, None, |_| Ok(ControlFlow::Break(())))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn has_more_rows(
        &self,
        connection: &mut Connection,
        effect: &Effect,
        than: usize,
    ) -> Result<bool> {
        let child = names::quote(&self.references[effect.at].child.name);
        let sql = format!("SELECT 1 FROM {child} LIMIT 1 OFFSET ?1");
        let offset = i64::try_from(than).unwrap_or(i64::MAX);
        self.read(connection, &sql, Some(offset), |_| {
            Ok(ControlFlow::Break(()))
        })
    }

    /// Looks at these child rows, or at all, after the change.
    fn has_orphan(
        &self,
        connection: &mut Connection,
        effect: &Effect,
        rows: Option<&BTreeSet<i64>>,
        old: &Keys,
    ) -> Result<bool> {
        let reference = match effect.parents {
            Some(_) => self.references[effect.at],
            None => self.references[effect.at].without_parent(),
        };
        let mut places = Places::default();
        if self.excuse == Excuse::SameKey {
            old.values().for_each(|key| places.add(key));
        }
        self.each_orphan(connection, reference, rows, |row, key| {
            let is_old = match self.excuse {
                Excuse::SameKey => places.take(&key),
                Excuse::Never | Excuse::SameRow => old.get(&row) == Some(&key),
            };
            match is_old {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            }
        })
    }

    /// True when `each` broke off.
    fn each_orphan(
        &self,
        connection: &mut Connection,
        reference: Reference<'_>,
        rows: Option<&BTreeSet<i64>>,
        mut each: impl FnMut(i64, Vec<Value>) -> ControlFlow<()>,
    ) -> Result<bool> {
        let mut each = |row: &Row<'_>| Ok(each(row.integer(0)?, row.to_values()?.split_off(1)));
        let Some(rows) = rows else {
            return self.read(connection, &reference.orphans(), None, each);
        };
        let sql = reference.orphan();
        for row in rows {
            if self.read(connection, &sql, Some(*row), &mut each)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Runs a query in the time that is left. True when `each` broke off.
    fn read(
        &self,
        connection: &mut Connection,
        sql: &str,
        parameter: Option<i64>,
        mut each: impl FnMut(&Row<'_>) -> Result<ControlFlow<()>>,
    ) -> Result<bool> {
        let mut broke_off = false;
        connection.set_query_timeout(self.time_left()?);
        let parameters = parameter.map(ValueRef::Integer).into_iter();
        let run = || {
            connection.run_until(sql, parameters, |row| {
                each(row).inspect(|next| broke_off = next.is_break())
            })
        };
        let ran = match &self.kill {
            None => run(),
            Some(cancel) if cancel.is_killed() => Err(Error::Interrupted),
            Some(cancel) => supervise(|| {
                stop_when_killed(cancel.clone());
                run()
            }),
        };
        connection.set_query_timeout(Duration::ZERO);
        if matches!(ran, Err(Error::Interrupted)) {
            self.time_left()?;
        }
        ran.map(|_| broke_off)
    }
}
