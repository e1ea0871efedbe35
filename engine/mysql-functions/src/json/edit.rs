//! Changes of a document. Their paths have no wildcards.

use std::mem::{replace, take};

use super::path::{Cell, Leg};
use super::{Json, place_of};

impl Json {
    /// Adds a value where there is none, if its parent exists.
    pub(crate) fn add(&mut self, path: &[Leg], new: Self) {
        let Some((last, parent)) = path.split_last() else {
            return;
        };
        match (self.at(parent), last) {
            (Some(Self::Object(pairs)), Leg::Key(key)) => {
                let (Ok(at) | Err(at)) = place_of(pairs, key);
                pairs.insert(at, (key.clone(), new));
            }
            (Some(parent), Leg::Cell(cell)) => parent.insert(*cell, new),
            _ => {}
        }
    }

    /// Inserts before a cell. A value that is no array becomes one first.
    pub(crate) fn insert(&mut self, cell: Cell, new: Self) {
        let mut all = replace(self, Self::Null).into_elements();
        all.insert(cell.within(all.len()).start, new);
        *self = Self::Array(all);
    }

    pub(crate) fn remove(&mut self, path: &[Leg]) {
        let Some((last, parent)) = path.split_last() else {
            return;
        };
        match (self.at(parent), last) {
            (Some(Self::Object(pairs)), Leg::Key(key)) => pairs.retain(|(known, _)| known != key),
            (Some(Self::Array(all)), Leg::Cell(cell)) => drop(all.drain(cell.within(all.len()))),
            _ => {}
        }
    }

    /// By RFC 7396: null takes a key away.
    pub(crate) fn patched(mut self, patch: Self) -> Self {
        let Self::Object(patch) = patch else {
            return patch;
        };
        let mut pairs = match &mut self {
            Self::Object(pairs) => take(pairs),
            _ => Vec::new(),
        };
        let (removed, patch): (Vec<_>, _) =
            patch.into_iter().partition(|(_, new)| *new == Self::Null);
        pairs.retain(|(key, _)| place_of(&removed, key).is_err());
        united(pairs, patch, |old, new| {
            old.unwrap_or(Self::Null).patched(new)
        })
    }

    /// JSON_MERGE_PRESERVE: no value is lost.
    pub(crate) fn merged(self, other: Self) -> Self {
        match (self, other) {
            (Self::Object(a), Self::Object(b)) => united(a, b, |old, new| match old {
                Some(old) => old.merged(new),
                None => new,
            }),
            (a, b) => Self::Array([a, b].into_iter().flat_map(Self::into_elements).collect()),
        }
    }

    /// Those of an array, or else itself.
    pub(crate) fn into_elements(self) -> Vec<Self> {
        match self {
            Self::Array(all) => all,
            single => vec![single],
        }
    }
}

fn united(
    mut pairs: Vec<(String, Json)>,
    further: Vec<(String, Json)>,
    unite: fn(Option<Json>, Json) -> Json,
) -> Json {
    let sorted = pairs.len();
    for (key, new) in further {
        let at = place_of(&pairs[..sorted], &key).ok();
        let old = at.map(|at| replace(&mut pairs[at].1, Json::Null));
        pairs.push((key, unite(old, new)));
    }
    Json::object(pairs)
}
