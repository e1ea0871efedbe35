//! The primary calls its replicas, and waits for their copies, through these methods.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;

use super::Replication;
use crate::model::error::{Result, not_ready};
use crate::model::ledger::Ledger;
use crate::model::name::Id;
use crate::model::term::Term;
use crate::peers::messages::Question;
use crate::peers::retry::WAIT_MAX;
use crate::peers::shard_messages::Call;

impl Replication {
    /// Waits until every replica that writes wait for has reported a whole copy, for as long as those are getting one.
    pub(crate) async fn wait_for_copies(&self, term: &Term, id: Id) -> Result<()> {
        let lacking = |ledger: &Ledger| {
            let head = ledger.own.get(id).sound_mark().unwrap_or_default();
            let mut awaited = ledger
                .replicas
                .awaited
                .all()
                .filter_map(|member| ledger.replicas.all.get(&member));
            let found = awaited.find(|it| {
                !it.mirror
                    .get(id)
                    .sound_mark()
                    .is_some_and(|at| at.has_reached(head, head))
            })?;
            Some((
                found.node.clone(),
                found.is_linked(Instant::now()) && !found.wrong.contains(&id),
            ))
        };
        // A minute, and the time of a copy at 1 MB/s.
        let deadline =
            Instant::now() + Duration::from_secs(60 + (self.host.files().bytes(id) >> 20));
        let mut was_stuck = false;
        loop {
            tokio::select! {
                () = self.host.until(|ledger| lacking(ledger).is_none().then_some(())) => return Ok(()),
                () = self.host.ended(term) => return Err(not_ready("this node is no longer the primary").into()),
                () = tokio::time::sleep(WAIT_MAX) => {}
            }
            let Some((node, is_copying)) = lacking(&self.host.ledger()) else {
                continue;
            };
            if std::mem::replace(&mut was_stuck, !is_copying) && !is_copying
                || Instant::now() > deadline
            {
                return Err(WireError::new(
                    ErrorCode::NotEnoughReplicas,
                    format!(
                        "the replica {node} did not copy the database, so nothing was changed: see its log, and try again"
                    ),
                ));
            }
        }
    }

    /// The names and peer addresses of the replicas that report to this primary, and whether writes wait for each.
    pub(crate) fn replica_addresses(&self) -> Vec<(String, String, bool)> {
        let (peers, now) = (self.host.other_nodes(), std::time::Instant::now());
        let replicas = &self.host.ledger().replicas;
        let address = |(node, url): (String, String)| {
            let (member, it) = replicas.all.iter().rfind(|(_, it)| it.node == node)?;
            let is_awaited = replicas.awaited.all().any(|it| it == *member);
            (is_awaited || it.is_linked(now)).then_some((node, url, is_awaited))
        };
        peers.into_iter().filter_map(address).collect()
    }

    /// Tells those replicas, and waits for them at most so long.
    pub(crate) async fn tell_replicas(&self, call: Call, deadline: Duration) {
        let all = self.replica_addresses();
        join_all(all.iter().map(|(_, url, _)| {
            self.host
                .peers()
                .ask::<()>(url, Question::Shards(call.clone()), deadline)
        }))
        .await;
    }

    /// Waits a while until each replica that follows `default` reports its named databases ready.
    pub(crate) async fn await_ready_replicas(&self) {
        let followers = self.host.parts().followers.status().borrow().clone();
        let has_arrived = |ledger: &Ledger| {
            let mut attached = followers
                .iter()
                .filter(|(_, it)| it.heard.elapsed() < WAIT_MAX);
            attached
                .all(|(node, _)| {
                    ledger
                        .replicas
                        .all
                        .values()
                        .any(|it| it.node == node.as_str() && it.verification.is_ready)
                })
                .then_some(())
        };
        tokio::time::timeout(2 * WAIT_MAX, self.host.until(has_arrived))
            .await
            .ok();
    }

    /// Returns whether a replica has sent its inventory in this epoch.
    pub(crate) fn has_reported(&self, node: &str) -> bool {
        let replicas = &self.host.ledger().replicas;
        replicas.all.values().any(|it| it.node == node)
    }

    /// Returns the number of replicas that writes wait for.
    pub(crate) fn awaited_replicas(&self) -> usize {
        self.host.ledger().replicas.awaited.all().count()
    }
}
