//! The changes that have failed to give a child another parent. The DELETE of its former parent must not take it along.

use std::collections::HashMap;
use std::sync::Arc;

use super::change::{Change, Row, Verb};
use super::keys::Keys;
use crate::error::WireError;
use crate::session::Session;

/// The failed writes of a push. Their rows are read only when a DELETE follows.
#[derive(Default)]
pub(super) struct Moves {
    unread: Vec<Arc<Change>>,
    /// The others, by each row whose deletion would cascade to theirs.
    by_ancestor: HashMap<Row, Vec<Arc<Change>>>,
    /// The waiting changes before this step have been noted.
    pub noted_until: usize,
}

impl Moves {
    pub fn note(&mut self, change: &Change) {
        if matches!(change.shape.verb, Verb::Insert | Verb::Update) && change.target().is_some() {
            self.unread.push(Arc::new(change.clone()));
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
        for change in std::mem::take(&mut self.unread) {
            for row in keys.left_by(session, &change).await? {
                self.by_ancestor
                    .entry(row)
                    .or_default()
                    .push(change.clone());
            }
        }
        let row = delete
            .target()
            .and_then(|(names, values)| Row::new(&delete.shape.table, names.iter().zip(&values)));
        let Some((moves, row)) = row.and_then(|it| Some((self.by_ancestor.get_mut(&it)?, it)))
        else {
            return Ok(None);
        };
        while let Some(change) = moves.last() {
            // A later change may have moved or deleted the child.
            if let Some(error) = error_of(change.at)
                && keys.left_by(session, change).await?.contains(&row)
            {
                return Ok(Some(error));
            }
            moves.pop();
        }
        Ok(None)
    }
}
