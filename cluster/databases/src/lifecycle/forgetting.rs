//! The catalog forgets a row that no archive, no member and no later database of its name needs (ADR 387).

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::clock;
use tokio::time::sleep;

use super::Lifecycle;
use crate::model::entry::Entry;
use crate::model::name::Id;
use crate::model::records::{Row, State};
use crate::model::term::Term;
use crate::model::view::View;

/// Rounds are `databases.keep_dropped` apart, within these bounds.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(3600);
/// A round rests this long after each row.
const REST: Duration = Duration::from_millis(20);

impl Lifecycle {
    pub(crate) async fn keep_forgetting(self: Arc<Self>) {
        loop {
            let keep = self.host.parts().extra.databases.keep_dropped;
            sleep(keep.clamp(PAUSE_MIN, PAUSE_MAX)).await;
            let term = self.host.term();
            // An operator's first account or erasure ends the way back to release 0.3.0. A chore must not.
            if term.leading.is_none() || !self.host.view().has_new_entries() {
                continue;
            }
            for id in self.long_gone(keep) {
                self.forget_if_unneeded(&term, id).await;
                sleep(REST).await;
            }
        }
    }

    /// Returns the oldest first. The name in `mysql.database` keeps its rows, lest its clients get `default`.
    fn long_gone(&self, keep: Duration) -> Vec<Id> {
        let keep_ms = i64::try_from(keep.as_millis()).unwrap_or(i64::MAX);
        let before = clock::now_ms().saturating_sub(keep_ms);
        let alias = &self.host.parts().config.mysql.database;
        let view = self.host.view();
        let mut rows: Vec<&Row> = view
            .rows
            .values()
            .filter(|row| !row.state.has_files() && row.dropped_ms < Some(before))
            .filter(|row| !row.name.as_str().eq_ignore_ascii_case(alias))
            .collect();
        rows.sort_by_key(|row| row.dropped_ms);
        rows.iter().map(|row| row.id).collect()
    }

    /// Any failure leaves the row to the next round.
    async fn forget_if_unneeded(&self, term: &Term, id: Id) {
        if !is_spare(&self.host.view(), id) {
            return;
        }
        if let Some(config) = &self.host.parts().config.backup
            && !self
                .archives
                .holds_nothing(config, id)
                .await
                .unwrap_or(false)
        {
            return;
        }
        if self.nodes_with_remains(&[id]).await.is_empty() {
            self.catalog
                .enter(term, move |view| {
                    Ok(Vec::from_iter(
                        is_spare(view, id).then_some(Entry::Forgotten(id)),
                    ))
                })
                .await
                .ok();
        }
    }
}

/// Returns whether the catalog's own rules can do without a row.
fn is_spare(view: &View, id: Id) -> bool {
    let Some(row) = view.rows.get(&id) else {
        return false;
    };
    let is_erased = view.is_erased(id);
    // Other shards may have a copy of the row, and only an erasure reaches those.
    let has_ended = is_erased || row.state == State::Gone && view.map.own.is_none();
    if !has_ended
        || view.check_trusted().is_err()
        || view.map.pending.contains(&row.name)
        || view.map.home(&row.name).id == Some(id)
    {
        return false;
    }
    if row.created_ms.is_none() {
        return true;
    }
    let end = |it: &Row| it.dropped_ms.unwrap_or(i64::MAX);
    let served = || {
        view.rows_named(&row.name)
            .filter(|it| it.created_ms.is_some())
    };
    // Only the oldest goes, so that an earlier owner never becomes the last one. The last one passes on its settings.
    served().all(|it| end(it) >= end(row)) && (is_erased || served().any(|it| end(it) > end(row)))
}
