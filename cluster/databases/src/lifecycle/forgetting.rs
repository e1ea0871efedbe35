//! The catalog forgets a row that no archive, no member and no later database of its name needs (ADR 387).

use std::time::Duration;

use tidegate_engine::clock;

use super::Lifecycle;
use crate::model::entry::Entry;
use crate::model::error::Result;
use crate::model::name::Id;
use crate::model::records::{Row, State};
use crate::model::term::Term;
use crate::model::view::View;

impl Lifecycle {
    /// Returns the oldest first. The name in `mysql.database` keeps its rows, lest its clients get `default`.
    pub(crate) fn long_gone(&self, keep: Duration) -> Vec<Id> {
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

    /// Returns a row if this shard can do without it.
    pub(crate) async fn unneeded_row(&self, term: &Term, id: Id) -> Option<Row> {
        let spare = |view: &View| view.rows.get(&id).filter(|_| is_spare(view, id)).cloned();
        let row = self.catalog.read_settled(term, spare).ok()??;
        self.has_no_copy(id).await.then_some(row)
    }

    /// Returns whether another shard may forget its row. A shard that the database has left records the time of the
    /// drop first, because it would otherwise take that database for the last of its name.
    pub(crate) async fn release_row(&self, term: &Term, theirs: Row) -> Result<bool> {
        let id = theirs.id;
        let own = self
            .catalog
            .read_settled(term, |view| view.rows.get(&id).cloned())?;
        let Some(own) = own else {
            return Ok(true);
        };
        if own.state.has_files() || !self.has_no_copy(id).await {
            return Ok(false);
        }
        if own.dropped_ms.is_none() && theirs.state == State::Gone {
            let dated = Row {
                dropped_ms: theirs.dropped_ms,
                ..own.clone()
            };
            self.catalog
                .change(term, move |view| {
                    view.check_trusted()?;
                    Ok(Vec::from_iter(
                        (view.rows.get(&id) == Some(&own)).then_some(dated),
                    ))
                })
                .await?;
        }
        Ok(true)
    }

    /// Forgets a row that all other shards have released, unless it has changed since.
    pub(crate) async fn forget_row(&self, term: &Term, row: Row) -> Result<()> {
        self.catalog
            .enter(term, move |view| {
                let goes = view.rows.get(&row.id) == Some(&row) && is_spare(view, row.id);
                Ok(Vec::from_iter(goes.then_some(Entry::Forgotten(row.id))))
            })
            .await?;
        Ok(())
    }

    /// An archive or a node that does not answer counts as having a copy.
    async fn has_no_copy(&self, id: Id) -> bool {
        if let Some(config) = &self.host.parts().config.backup
            && !self
                .archives
                .holds_nothing(config, id)
                .await
                .unwrap_or(false)
        {
            return false;
        }
        self.nodes_with_remains(&[id]).await.is_empty()
    }
}

/// Returns whether the catalog's own rules can do without a row.
fn is_spare(view: &View, id: Id) -> bool {
    let Some(row) = view.rows.get(&id) else {
        return false;
    };
    let is_erased = view.is_erased(id);
    // Without shards, such a row stands for the archive of a former cluster.
    let ended_elsewhere =
        row.state == State::Left && row.dropped_ms.is_some() && view.map.own.is_some();
    let has_ended = is_erased || row.state == State::Gone || ended_elsewhere;
    if !has_ended || view.check_trusted().is_err() || view.map.pending.contains(&row.name) {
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
