//! An erasure orders that every copy of a database is deleted.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::error::{Result, refused};
use super::name::{Id, Name};
use super::records::{Row, State};
use super::travel::Travel;

/// The catalog has at most one erasure for each database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Erasure {
    pub id: Id,
    pub name: Name,
}

impl Erasure {
    /// Stands in for a forgotten row, so that a confirmation can be repeated.
    pub(crate) fn to_row(&self) -> Row {
        Row {
            id: self.id,
            name: self.name.clone(),
            state: State::Gone,
            size_limit: None,
            sync: None,
            created_ms: None,
            dropped_ms: None,
            travel: Travel::default(),
        }
    }
}

/// This is an operator's request. It changes nothing without `confirm`.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Request {
    /// Any id of the lineage selects it.
    pub id: Option<Id>,
    pub confirm: Option<BTreeSet<Id>>,
    /// The operator vouches that the clusters from which ids were inherited no longer run.
    pub inherited: bool,
}

/// A selection divides the ids that have had a name.
#[derive(Default)]
pub(crate) struct Selection {
    pub ids: BTreeSet<Id>,
    /// These are of the lineage, but belong to a former cluster or a removed shard.
    pub inherited: BTreeSet<Id>,
    pub spared: BTreeSet<Id>,
}

pub(crate) fn inherited_advice(ids: &BTreeSet<Id>) -> String {
    format!(
        "a former cluster or shard owns {}: if that no longer runs, list and confirm the ids with --inherited",
        joined(ids)
    )
}

fn is_in_use(row: &Row) -> bool {
    matches!(row.state, State::Creating | State::Live | State::Incoming)
}

pub(crate) fn joined(ids: &BTreeSet<Id>) -> String {
    Vec::from_iter(ids.iter().map(Id::to_string)).join(",")
}

/// Fails if a database of the lineage is in use.
pub(crate) fn check_dropped<'a>(
    mut rows: impl Iterator<Item = &'a Row>,
    lineage: Id,
) -> Result<()> {
    match rows.find(|row| row.id.shares_lineage(lineage) && is_in_use(row)) {
        Some(row) => Err(refused(format!(
            "database `{}` is in use as {}: drop it first",
            row.name, row.id
        ))),
        None => Ok(()),
    }
}

impl Request {
    /// Selects from the rows that all shards have for a name.
    pub(crate) fn select(&self, name: &Name, rows: &[Row]) -> Result<Selection> {
        let lineage = self.lineage(name, rows)?;
        check_dropped(rows.iter(), lineage)?;
        let own = rows.iter().filter(|row| !row.state.is_elsewhere());
        let own: BTreeSet<Id> = own.map(|row| row.id).collect();
        let mut found = Selection::default();
        for id in rows.iter().map(|row| row.id) {
            if !id.shares_lineage(lineage) {
                found.spared.insert(id);
            } else if self.inherited || own.contains(&id) {
                found.ids.insert(id);
            } else {
                found.inherited.insert(id);
            }
        }
        let Some(confirmed) = &self.confirm else {
            return Ok(found);
        };
        if found.ids.is_empty() || !confirmed.is_disjoint(&found.inherited) {
            let advice = inherited_advice(&found.inherited);
            return Err(refused(format!("{advice}. Nothing was changed")));
        }
        if *confirmed != found.ids {
            return Err(refused(
                "the confirmation must name exactly the listed ids: list them again. Nothing was changed",
            ));
        }
        Ok(found)
    }

    fn lineage(&self, name: &Name, rows: &[Row]) -> Result<Id> {
        let confirmed = self.confirm.as_ref().and_then(BTreeSet::first).copied();
        let dropped = rows
            .iter()
            .filter(|row| row.created_ms.is_some() && row.dropped_ms.is_some());
        let found = match self.id.or(confirmed) {
            Some(id) => rows.iter().find(|row| row.id == id),
            // An operator who forgot the drop must not be offered the previous owner's database.
            None if rows.iter().any(is_in_use) => {
                let ids: BTreeSet<Id> = dropped.map(|row| row.id).collect();
                return Err(refused(format!(
                    "database `{name}` is in use: drop it first, or select one of its dropped ids [{}] with --id",
                    joined(&ids)
                )));
            }
            None => dropped.max_by_key(|row| (row.dropped_ms, row.created_ms)),
        };
        found.map(|row| row.id).ok_or_else(|| {
            refused(format!(
                "no such database was dropped under the name `{name}`: check the name and the id"
            ))
        })
    }
}
