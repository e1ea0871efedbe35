//! An open database on a replica. Its follower has a source only while there is something to copy or to compare.

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::damage;
use tidegate_node::blocking::blocking;
use tidegate_node::following;
use tidegate_node::mounted::Unavailable;
use tidegate_node::status::replication_status::told;
use tidegate_node::tasks::Tasks;
use tidegate_replica::follower::state::{FollowerState, Phase};
use tidegate_replica::follower::{Follower, FollowerConfig, FollowerHandle};
use tidegate_replica::history::Refusal;

use super::Database;
use crate::host::files::read_mark;
use crate::local::demand::Purpose;
use crate::model::ledger::{Fault, Mark, stops};
use crate::model::name::Id;
use crate::model::term::Term;

/// The positions of a busy stream are entered no more often.
const POSITIONS_PERIOD: Duration = Duration::from_millis(20);
/// So much of a fault's text travels in the inventory.
const DETAIL_CHARS_MAX: usize = 2_000;

/// The mark of the open database.
struct Tracked {
    mark: Option<Mark>,
    /// While the follower's [`streams`] are these, only the position moves: an epoch record needs a new stream.
    steady: Option<[u64; 4]>,
}

impl Database {
    /// From opening to closing.
    pub(super) async fn follow(self: &Arc<Self>, term: &Term) -> Result<(), Unavailable> {
        let tasks = Tasks::new();
        self.fetch_new().await;
        let follower = self.in_turn(true, self.open_as_replica(&tasks)).await;
        let mut tracked = Tracked {
            mark: self.host.mark(self.id),
            steady: Some([0; 4]),
        };
        self.start_services(&tasks);
        self.frontend
            .releasing(self.keep_following(term, &follower, &mut tracked, &tasks))
            .await;

        self.demand.set_open(None, false);
        self.renew_status();
        self.source.send_replace(None);
        self.follower.send_replace(None);
        let is_awaited = self.demand.lock().has(Purpose::Client);
        let close = async {
            let head = self.frontend.engine.get().map(|engine| engine.head());
            tasks.stop();
            tasks.wait(Duration::MAX).await;
            head.map(|head| head.borrow().seq.get())
        };
        let seq = self
            .in_turn(is_awaited, self.frontend.releasing(close))
            .await;
        if let Some(forwarder) = &self.frontend.forwarder {
            forwarder.disconnect();
        }
        let last = follower.state.borrow().clone();
        let nonce = tracked.mark.map(|it| it.nonce);
        (self.host.ledger().checks).close(self.id, &last.proof, follower.basis(), nonce);
        match tracked
            .mark
            .zip(seq)
            .filter(|_| tracked.steady == Some(streams(&last)))
        {
            Some((mark, seq)) => self.note_closed(Some(Mark { seq, ..mark })).await,
            None => self.survey().await,
        }
        Ok(())
    }

    async fn open_as_replica(&self, tasks: &Tasks) -> FollowerHandle {
        self.survey().await;
        let (files, id) = (self.host.files().clone(), self.id);
        // After a failure the follower makes the files, or reports why it cannot.
        blocking(move || files.provide(id)).await.ok();
        self.aim();
        let parts = self.host.parts();
        let config = FollowerConfig {
            node: parts.node.clone(),
            boot: parts.boot,
            source: self.source.subscribe(),
            settings: parts.settings,
            member: parts.member,
            promise: parts.promise.clone(),
        };
        let (proof, basis) = {
            let checks = &self.host.ledger().checks;
            (checks.proof(self.id), checks.basis(self.id))
        };
        let (follower, handle) = Follower::new(config, self.mount.clone());
        let mut follower = follower.with_proof(proof).with_basis(basis);
        if self.id != Id::CATALOG {
            follower = follower.on_trunk(self.host.trunk().clone());
        }
        following::start(follower, tasks, tasks.stopping());
        let mut state = handle.state.clone();
        self.host.tally().note_follower(state.clone());
        self.follower.send_replace(Some(handle.clone()));
        state
            .wait_for(|state| state.phase != Phase::Starting)
            .await
            .ok();
        handle
    }

    async fn keep_following(
        &self,
        term: &Term,
        follower: &FollowerHandle,
        tracked: &mut Tracked,
        tasks: &Tasks,
    ) {
        let (mut stir, mut ended) = (
            self.host.stir().subscribe(),
            std::pin::pin!(self.host.ended(term)),
        );
        let (mut state, mut was_live, mut shown) = (follower.state.clone(), false, None);
        loop {
            let now = state.borrow_and_update().clone();
            let is_live = self.host.view().admits(self.id);
            if was_live && !is_live
                || self
                    .frontend
                    .engine
                    .get()
                    .is_some_and(|engine| self.has_failed(&engine))
            {
                return;
            }
            was_live = is_live;
            self.track(&now, tracked).await;
            let checkpoints = self.frontend.engine.get().map(|it| it.checkpoints());
            let has_data = self.enter(&now, follower.basis(), tracked);
            let is_receiving = self.is_receiving(&now);
            if !is_receiving {
                self.aim();
            }
            // A new position alone matters only to a client.
            self.outdate_status();
            let outline = Some((now.phase, now.proof.clone()));
            if shown != outline || self.demand.lock().has(Purpose::Client) {
                shown = outline;
                self.renew_status();
            }
            let is_settled = has_data && self.is_level(&now, tracked);
            self.demand.lock().settled = checkpoints.filter(|_| is_settled);
            self.demand.set_open(
                Some(term.number),
                has_data && self.frontend.engine.get().is_some(),
            );
            if !is_receiving && self.may_close() {
                return;
            }
            let moved = async {
                let is_news = |it: &FollowerState| it.phase != now.phase || it.proof != now.proof;
                state
                    .wait_for(|it| is_news(it) || it.applied != now.applied)
                    .await
                    .ok();
                tokio::time::timeout(POSITIONS_PERIOD, state.wait_for(is_news))
                    .await
                    .ok();
            };
            tokio::select! {
                () = moved => {}
                _ = stir.changed() => shown = None,
                () = self.demand.wake.notified() => {}
                _ = tasks.fault() => return,
                () = &mut ended => return,
            }
        }
    }

    /// Returns whether it is sound, verified and level, and either follows or has nobody to follow.
    fn is_level(&self, state: &FollowerState, tracked: &Tracked) -> bool {
        let is_steady = match self.source.borrow().is_some() {
            true => state.phase == Phase::Following,
            false => state.phase == Phase::Connecting && state.is_at_rest,
        };
        let is_certain = !self.frontend.engine.is_behind();
        let ledger = self.host.ledger();
        is_steady
            && is_certain
            && tracked.steady == Some(streams(state))
            && ledger.upstream.offers(self.id)
            && ledger.upstream.behind.since(self.id).is_none()
    }

    /// A snapshot or a broken batch from the present primary goes on, although a broken link has also ended the inventory.
    fn is_receiving(&self, state: &FollowerState) -> bool {
        let is_resuming =
            (self.follower.borrow().as_ref()).is_some_and(FollowerHandle::is_resuming);
        (state.transfer.is_some() || is_resuming) && {
            let primary = self.host.parts().primary.borrow().clone();
            primary.is_some_and(|url| *self.source.borrow() == Some(self.address_at(&url)))
        }
    }

    async fn track(&self, state: &FollowerState, tracked: &mut Tracked) {
        if tracked.steady == Some(streams(state)) {
            tracked.mark = tracked.mark.map(|mark| Mark {
                seq: state.applied.get().max(mark.seq),
                ..mark
            });
        } else if let Some(engine) = self.frontend.engine.get()
            && let Ok(mark) = blocking(move || read_mark(engine.store())).await
        {
            let is_steady = state.phase == Phase::Following || state.is_at_rest;
            *tracked = Tracked {
                mark,
                steady: is_steady.then(|| streams(state)),
            };
        }
    }

    /// Enters what the follower has found into the ledger. True if the copy has data to answer from.
    fn enter(&self, state: &FollowerState, basis: u64, tracked: &Tracked) -> bool {
        let short = |text: &str| text.chars().take(DETAIL_CHARS_MAX).collect();
        let damage = match self.frontend.engine.get() {
            Some(engine) => engine.damage(),
            None => damage::recorded(&self.host.files().dir(self.id)),
        };
        let found = match state.phase {
            _ if damage.is_some() => None,
            Phase::Stalled
            | Phase::IoError
            | Phase::Forked
            | Phase::Refused(Refusal::Ahead | Refusal::ConfigConflict | Refusal::WrongCluster) => {
                Some(Fault::Stalled(short(&state.detail)))
            }
            _ => state
                .proof
                .diverged
                .as_ref()
                .map(|report| Fault::Diverged(short(&told(report).detail))),
        };
        let is_known = self.host.ledger().faults.contains_key(&self.id);
        if let Some(fault) = found.as_ref().filter(|_| !is_known) {
            tracing::error!(database = self.label(), "a named database is {fault}");
        }
        let (mut has_data, bytes) = (false, self.host.files().bytes(self.id));
        self.host.update(self.id, |entry| {
            (entry.mark, entry.bytes) = (tracked.mark, bytes);
            if damage.is_some() {
                entry.set_damage(damage.as_ref());
            } else if found.is_some() || state.phase == Phase::Following && tracked.mark.is_some() {
                entry.fault = found;
            } else if state.is_misled() {
                entry.fault.take_if(|it| stops(it));
            }
            has_data = entry.mark.is_some() && !matches!(entry.fault, Some(Fault::Missing(_)));
        });
        self.host.ledger().checks.keep(self.id, &state.proof, basis);
        self.host.progress().raise();
        has_data
    }

    /// Tells the follower and the forwarder where the primary is.
    fn aim(&self) {
        // Only a handshake ends a doubt.
        let is_in_doubt = self
            .frontend
            .engine
            .get()
            .is_some_and(|it| it.is_in_doubt());
        let is_asked = is_in_doubt || self.demand.lock().streams();
        let url = {
            let ledger = self.host.ledger();
            let is_unverified = ledger.checks.verified(self.id).is_none()
                && !matches!(ledger.faults.get(&self.id), Some(Fault::Diverged(_)));
            let is_fed = is_asked || ledger.upstream.behind.since(self.id).is_some();
            let is_damaged = ledger.faults.get(&self.id).is_some_and(Fault::is_damage);
            let is_needed = is_fed && ledger.upstream.feeds(self.id)
                || (is_unverified || is_damaged) && ledger.upstream.offers(self.id);
            ledger.upstream.url.clone().filter(|_| is_needed)
        };
        let primary = self.host.parts().primary.borrow().clone();
        for (address, url) in [(&self.source, url), (&self.primary, primary)] {
            let url = url.map(|url| self.address_at(&url));
            address.send_if_modified(|present| std::mem::replace(present, url.clone()) != url);
        }
    }
}

/// Changes whenever the history may have.
fn streams(state: &FollowerState) -> [u64; 4] {
    [
        state.connects,
        state.snapshots,
        state.rejoins,
        state.repairs,
    ]
}
