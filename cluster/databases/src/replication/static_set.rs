//! The primary of a static cluster keeps its in-sync set itself, because it has no control plane.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_control::control::full_set::FullSet;
use tidegate_control::control::state::State as Agreed;
use tidegate_control::named::NamedDatabases;

use super::Replication;
use crate::model::term::Leading;

const STATIC_PERIOD: Duration = Duration::from_millis(250);

impl Replication {
    /// Runs until the databases stop.
    pub(crate) async fn keep_static_set(self: Arc<Self>) {
        loop {
            let term = self.host.term();
            let keep = async {
                match &term.leading {
                    Some(leading) => self.keep_set_of(leading).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                () = keep => {}
                () = self.host.ended(&term) => tokio::task::yield_now().await,
            }
        }
    }

    /// The rules are those of a managed cluster, and the primary commits each change by itself. So at any time `ack`
    /// replicas hold every acknowledged write to every named database.
    async fn keep_set_of(&self, leading: &Leading) {
        let mut state = Agreed {
            primary: Some(0),
            in_sync: [0].into(),
            ack: leading.ack as u64,
            ..Agreed::default()
        };
        let mut full = FullSet::new(self.host.parts().config.cluster.lease);
        loop {
            let linked = self
                .host
                .ledger()
                .replicas
                .all
                .iter()
                .filter(|(_, it)| it.is_linked(Instant::now()))
                .map(|(member, _)| *member)
                .collect();
            self.wait_for(
                leading.epoch,
                full.review(&state, &linked, &self.replicas()),
            );
            let seen = self.replicas();
            let away = state
                .in_sync
                .iter()
                .copied()
                .find(|member| *member != 0 && !linked.contains(member));
            if let Some(member) = linked
                .iter()
                .find(|member| full.may_join(&state, **member, &seen))
            {
                state.in_sync.insert(*member);
            } else if let Some(member) = away
                .or(full.worst(&state, &seen))
                .filter(|it| state.check_leave(*it).is_ok())
            {
                state.in_sync.remove(&member);
            } else {
                tokio::time::timeout(STATIC_PERIOD, self.reported.notified())
                    .await
                    .ok();
            }
        }
    }
}
