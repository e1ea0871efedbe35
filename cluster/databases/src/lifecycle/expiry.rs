//! Abandoned, dropped and moved databases expire, after which their files may be deleted.

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::clock;

use super::Lifecycle;
use crate::model::name::Id;
use crate::model::records::{ROWS_MAX, Row, State};
use crate::model::view::View;

const PERIOD: Duration = Duration::from_secs(1);

impl Lifecycle {
    pub(crate) async fn keep_expiring(self: Arc<Self>) {
        loop {
            tokio::time::sleep(PERIOD).await;
            let term = self.host.term();
            self.images
                .retain(|id| term.leading.is_some() && self.host.view().admits(id));
            let open: Vec<Id> = self
                .local
                .resident()
                .iter()
                .filter(|it| it.is_running())
                .map(|it| it.id)
                .collect();
            if term.leading.is_some() && !self.expired(&self.host.view(), &open).is_empty() {
                let this = self.clone();
                self.catalog
                    .change(&term, move |view| Ok(this.expired(view, &open)))
                    .await
                    .ok();
            }
            self.local.clear_suspected_leftovers(&term).await;
            if let Err(error) = self.host.delete_erased_strays().await {
                tracing::warn!(%error, "cannot delete a copy of an erased database");
            }
        }
    }

    /// The new rows of databases that nobody is creating any more, or that were dropped long enough ago and are archived.
    /// Also of those that another shard has had for as long.
    fn expired(&self, view: &View, open: &[Id]) -> Vec<Row> {
        if view.check_trusted().is_err() {
            return Vec::new();
        }
        let keep_ms = i64::try_from(self.host.parts().config.databases.keep_dropped.as_millis())
            .unwrap_or(i64::MAX);
        let (building, now_ms) = (self.local.building(), clock::now_ms());
        let abandoned = view.creating.iter().filter(|id| !building.contains(id));
        let old = view
            .dropped
            .iter()
            .take_while(|(at, _)| *at < Some(now_ms.saturating_sub(keep_ms)))
            .map(|(_, id)| id)
            .filter(|id| !self.archives.awaits_archive(**id));
        let gone = |row: &Row| Row {
            state: State::Gone,
            dropped_ms: row.dropped_ms.or(Some(now_ms)),
            ..row.clone()
        };
        let moved = view
            .moved
            .iter()
            .take_while(|(at, _)| *at < Some(now_ms.saturating_sub(keep_ms)))
            .map(|(_, id)| &view.rows[id]);
        let left = moved
            // One that is open is being copied by a shard that had lost it.
            .filter(|row| !view.map.pending.contains(&row.name) && !open.contains(&row.id))
            .map(|row| Row {
                state: State::Left,
                ..row.clone()
            });
        abandoned
            .chain(old)
            .map(|id| gone(&view.rows[id]))
            .chain(left)
            .take(ROWS_MAX)
            .collect()
    }
}
