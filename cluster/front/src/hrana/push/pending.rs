//! A change that is held or waits, and what the rest of its push says about holding a DELETE.

use std::collections::HashMap;

use super::change::{Change, Verb};
use crate::error::WireError;

pub(super) struct Pending {
    pub change: Change,
    /// `None` until the change has been tried.
    pub error: Option<WireError>,
    /// Other changes may remove the cause of that error.
    pub may_pass: bool,
    /// The client has deleted the row and inserted it again.
    pub is_replacement: bool,
    /// The changes that were merged into it, each with whether it has succeeded by itself.
    pub parts: Vec<(Change, bool)>,
}

/// What follows a DELETE in its push.
#[derive(Default, Clone, Copy)]
pub(super) struct Sequel {
    /// Some row is inserted or updated.
    pub has_writes: bool,
    /// An INSERT has its key, under some collation.
    pub returns: bool,
    /// Another row of its table is written before that.
    pub is_overtaken: bool,
}

impl Pending {
    pub fn new(change: Change, is_replacement: bool) -> Self {
        Self {
            change,
            error: None,
            may_pass: true,
            is_replacement,
            parts: Vec::new(),
        }
    }

    /// Takes up a later INSERT or UPDATE of its row.
    pub fn followed_by(mut self, later: &Change) -> Self {
        if self.change.shape.verb != Verb::Delete {
            if self.parts.is_empty() {
                self.parts.push((self.change.clone(), false));
            }
            self.parts.push((later.clone(), false));
        }
        let change = match later.shape.verb {
            Verb::Update => self.change.followed_by(later),
            _ => later.clone(),
        };
        Self {
            parts: self.parts,
            ..Self::new(change, self.is_replacement)
        }
    }
}

/// The sequel of each change. Only those of DELETEs say anything.
pub(super) fn look_ahead(changes: &[Change]) -> Vec<Sequel> {
    let mut sequels = vec![Sequel::default(); changes.len()];
    let first = changes.iter().position(|it| it.shape.verb == Verb::Delete);
    let (mut next_inserts, mut next_writes) = (HashMap::new(), HashMap::new());
    for index in (first.unwrap_or(changes.len())..changes.len()).rev() {
        let (change, table) = (&changes[index], &changes[index].shape.table);
        match change.shape.verb {
            Verb::Delete => {
                let insert = change.similar_rows().and_then(|it| next_inserts.get(&it));
                sequels[index] = Sequel {
                    has_writes: !next_writes.is_empty(),
                    returns: insert.is_some(),
                    is_overtaken: next_writes.get(table) != insert,
                };
                continue;
            }
            Verb::Insert => next_inserts.extend(change.similar_rows().map(|it| (it, index))),
            Verb::Update => {}
            _ => continue,
        }
        next_writes.insert(table, index);
    }
    sequels
}
