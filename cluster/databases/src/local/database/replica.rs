//! An open database on a replica. Its follower has a source only while there is something to copy or to compare.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::damage;
use tidegate_node::blocking::blocking;
use tidegate_node::following;
use tidegate_node::mounted::Unavailable;
use tidegate_node::status::State;
use tidegate_node::status::replication_status::{LagBounds, of_follower, told};
use tidegate_node::tasks::Tasks;
use tidegate_replica::follower::state::{FollowerState, Phase};
use tidegate_replica::follower::{FollowerConfig, FollowerHandle};
use tidegate_replica::history::Refusal;
use tokio::sync::watch;

use super::Database;
use crate::host::files::read_mark;
use crate::local::demand::Purpose;
use crate::local::pace::Pace;
use crate::model::ledger::{Fault, Mark, stops};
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
        let (source, tasks) = (watch::Sender::new(None), Tasks::new());
        let mut state = self
            .in_turn(true, self.open_as_replica(&source, &tasks))
            .await;
        let mut tracked = Tracked {
            mark: self.host.mark(self.id),
            steady: Some([0; 4]),
        };
        self.start_services(&tasks);
        self.frontend
            .releasing(self.keep_following(term, &source, &mut state, &mut tracked, &tasks))
            .await;

        self.demand.set_open(None, false);
        source.send_replace(None);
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
        let last = state.borrow().clone();
        self.host.ledger().checks.keep(self.id, &last.proof);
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

    async fn open_as_replica(
        &self,
        source: &watch::Sender<Option<String>>,
        tasks: &Tasks,
    ) -> watch::Receiver<FollowerState> {
        self.survey().await;
        let (files, id) = (self.host.files().clone(), self.id);
        // After a failure the follower makes the files, or reports why it cannot.
        blocking(move || files.provide(id)).await.ok();
        self.aim(source);
        let parts = self.host.parts();
        let config = FollowerConfig {
            node: parts.node.clone(),
            boot: parts.boot,
            source: source.subscribe(),
            settings: self.pace.settings(parts.settings),
            member: parts.member,
            promise: parts.promise.clone(),
        };
        let proof = Some(self.host.ledger().checks.proof(self.id));
        let (handle, _) =
            following::start(config, self.mount.clone(), proof, tasks, tasks.stopping());
        let mut state = handle.state.clone();
        self.host.tally().note_follower(state.clone());
        self.follower.send_replace(Some(handle));
        state
            .wait_for(|state| state.phase != Phase::Starting)
            .await
            .ok();
        state
    }

    async fn keep_following(
        &self,
        term: &Term,
        source: &watch::Sender<Option<String>>,
        state: &mut watch::Receiver<FollowerState>,
        tracked: &mut Tracked,
        tasks: &Tasks,
    ) {
        let (mut stir, mut ended) = (
            self.host.stir().subscribe(),
            std::pin::pin!(self.host.ended(term)),
        );
        let mut was_live = false;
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
            let has_data = self.enter(&now, tracked);
            let is_receiving = self.is_receiving(&now, source);
            if !is_receiving {
                self.aim(source);
            }
            self.show_following(&now, source.borrow().as_deref());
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
                _ = stir.changed() => {}
                () = self.demand.wake.notified() => {}
                () = tokio::time::sleep(self.choose_tick()) => {}
                _ = tasks.fault() => return,
                () = &mut ended => return,
            }
        }
    }

    /// A snapshot or a broken batch from the present primary goes on, although a broken link has also ended the inventory.
    fn is_receiving(&self, state: &FollowerState, source: &watch::Sender<Option<String>>) -> bool {
        let is_resuming =
            (self.follower.borrow().as_ref()).is_some_and(FollowerHandle::is_resuming);
        (state.transfer.is_some() || is_resuming) && {
            let primary = self.host.parts().primary.borrow().clone();
            primary.is_some_and(|url| *source.borrow() == Some(self.address_at(&url)))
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
    fn enter(&self, state: &FollowerState, tracked: &Tracked) -> bool {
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
        self.host.ledger().checks.keep(self.id, &state.proof);
        self.host.progress().raise();
        has_data
    }

    /// Tells the follower and the forwarder where the primary is.
    fn aim(&self, source: &watch::Sender<Option<String>>) {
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
        for (address, url) in [(source, url), (&self.primary, primary)] {
            let url = url.map(|url| self.address_at(&url));
            address.send_if_modified(|present| std::mem::replace(present, url.clone()) != url);
        }
    }

    /// Without a stream it is as current as the inventory is, and so as the node. The same holds between slow
    /// heartbeats, up to the time at which the inventory showed a commit that it lacks.
    fn show_following(&self, state: &FollowerState, source: Option<&str>) {
        let (bounds, now) = (LagBounds::default(), Instant::now());
        let (behind, listed) = {
            let upstream = &self.host.ledger().upstream;
            (
                upstream.behind.since(self.id),
                upstream.heard.filter(|_| upstream.feeds(self.id)),
            )
        };
        let is_near = behind.is_none_or(|since| now - since <= bounds.leave);
        self.show(|status| {
            let node = (status.state, status.link.clone(), status.lag);
            let mut state = Cow::Borrowed(state);
            if self.pace == Pace::Slow
                && let Some(listed) = listed
                && state.is_attached()
                && let Some(link) = &status.link
            {
                let heard = state
                    .heard
                    .max(Some(link.heartbeat.min(behind.unwrap_or(listed))));
                state.to_mut().heard = heard;
            }
            of_follower(
                status,
                &state,
                source.unwrap_or_default(),
                is_near,
                &bounds,
                now,
            );
            if !state.is_attached() && status.state == State::Ready {
                (status.state, status.link, status.lag) = node;
                status.detail.clear();
            }
        });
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
