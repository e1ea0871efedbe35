//! The changes that have failed to give a child another parent. The DELETE of its former parent must not take it along.

use std::collections::HashMap;

use super::change::{Change, Row, Target, Verb};
use super::keys::Keys;
use crate::error::WireError;
use crate::session::Session;

/// The failed writes of a push. Their rows are read only when a DELETE follows.
#[derive(Default)]
pub(super) struct Moves {
    /// Each write with the present key of its row. The other fields hold indexes into this list.
    all: Vec<(Change, Target)>,
    by_row: HashMap<Row, Vec<usize>>,
    unread: Vec<usize>,
    /// The writes that were read, by each row whose deletion would cascade to theirs.
    by_ancestor: HashMap<Row, Vec<usize>>,
    /// The waiting changes before this step have been noted.
    pub noted_until: usize,
}

impl Moves {
    pub fn note(&mut self, change: &Change, target: Option<Target>) {
        if let Some(target) = target
            && matches!(change.shape.verb, Verb::Insert | Verb::Update)
            && let Some(row) = row_at(change, &target)
        {
            self.by_row.entry(row).or_default().push(self.all.len());
            self.unread.push(self.all.len());
            self.all.push((change.clone(), target));
        }
    }

    /// Follows a write that has succeeded. It may have given an ancestor another parent, or a child another key.
    pub fn follow(&mut self, write: &Change) {
        if self.is_empty() || write.shape.verb == Verb::Delete {
            return;
        }
        let Some((row, mut target)) = write
            .target()
            .and_then(|it| Some((row_at(write, &it)?, it)))
        else {
            return;
        };
        self.unread
            .extend(self.by_ancestor.remove(&row).unwrap_or_default());
        for (name, value) in target.0.iter().zip(&mut target.1) {
            *value = write.value(name).unwrap_or(value).clone();
        }
        if let Some(new) = row_at(write, &target).filter(|new| *new != row)
            && let Some(moves) = self.by_row.remove(&row)
        {
            for &at in &moves {
                self.all[at].1 = target.clone();
            }
            self.by_row.entry(new).or_default().extend(moves);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.unread.is_empty() && self.by_ancestor.is_empty()
    }

    /// Returns the error of a move whose child this DELETE would reach. `error_of` gives that of a step which still has one.
    pub async fn obstacle(
        &mut self,
        session: &mut Session,
        keys: &Keys,
        delete: &Change,
        error_of: impl Fn(usize) -> Option<WireError>,
    ) -> Result<Option<WireError>, WireError> {
        self.unread.sort_unstable();
        self.unread.dedup();
        for at in std::mem::take(&mut self.unread) {
            let (change, target) = &self.all[at];
            for row in keys.left_by(session, change, Some(target.clone())).await? {
                self.by_ancestor.entry(row).or_default().push(at);
            }
        }
        let row = delete.target().and_then(|it| row_at(delete, &it));
        let Some((moves, row)) = row.and_then(|it| Some((self.by_ancestor.get_mut(&it)?, it)))
        else {
            return Ok(None);
        };
        while let Some(&at) = moves.last() {
            let (change, target) = &self.all[at];
            // A later change may have moved or deleted the child.
            if let Some(error) = error_of(change.at)
                && keys
                    .left_by(session, change, Some(target.clone()))
                    .await?
                    .contains(&row)
            {
                return Ok(Some(error));
            }
            moves.pop();
        }
        Ok(None)
    }
}

fn row_at(change: &Change, (names, values): &Target) -> Option<Row> {
    Row::new(&change.shape.table, names.iter().zip(values))
}
