//! What a stream needs of its follower, and what it tells it: how far both sides are.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use tidegate_engine::adapter::Connection;
use tidegate_engine::log::meta;
use tidegate_engine::{Engine, Error as EngineError, Seq, clock};
use tokio::sync::mpsc;

use super::{Follower, Request, blocking};
use crate::error::Error;
use crate::follower::applying::Applied;
use crate::follower::sink::Ended;
use crate::follower::state::Phase;
use crate::history::Standing;
use crate::ids::{ClusterId, Epoch};
use crate::lineage;
use crate::proof::Prover;
use crate::settings::Settings;
use crate::wire::{Accepted, SourceClock};

impl Follower {
    pub(crate) fn settings(&self) -> Settings {
        self.config.settings
    }

    /// It must say nothing more to a source of an older epoch.
    pub(crate) fn promised(&self) -> Epoch {
        self.config.promise.epoch()
    }

    pub(crate) fn source_url(&self) -> &str {
        &self.url
    }

    pub(crate) fn prover(&mut self) -> &mut Prover {
        &mut self.prover
    }

    /// Returns whether a named database needs no pass for a stream from a source with this basis.
    pub(super) fn is_proven_on(&self, basis: u64) -> bool {
        self.mount.is_named()
            && basis != 0
            && self.basis.load(Ordering::Acquire) == basis
            && !self.healing.is_edited
    }

    pub(crate) fn requests(&mut self) -> &mut mpsc::Receiver<Request> {
        &mut self.requests
    }

    pub(crate) fn next_stream(&mut self) -> u64 {
        self.streams += 1;
        self.streams
    }

    /// The stream begins: takes over the cluster of a source that this node joins for the
    /// first time, and decides whether the proof survives.
    pub(crate) async fn accepted(
        &mut self,
        engine: &Arc<Engine>,
        ours: &Standing,
        accepted: &Accepted,
        asked: Instant,
    ) -> Result<(), Ended> {
        match ours.cluster {
            None => join(engine.clone(), accepted.cluster)
                .await
                .map_err(Ended::Failed)?,
            Some(cluster) if cluster == accepted.cluster => {}
            Some(_) => return Err(Ended::Lost(Error::protocol("accepted by another cluster"))),
        }
        if !self.mount.is_named() {
            let dir = engine.store().dir().to_owned();
            let (cluster, epoch) = (accepted.cluster, accepted.history.epoch());
            let noted = tokio::task::spawn_blocking(move || lineage::note(&dir, cluster, epoch));
            noted.await.ok();
        }
        self.prover
            .accepted(&ours.history, &accepted.history, accepted.source_is_proven);
        self.draft.connects += 1;
        self.draft.source = Some(accepted.node.clone());
        self.draft.epoch = accepted.history.epoch();
        engine.end_doubt();
        engine.set_epoch(self.draft.epoch.get());
        self.draft.head = accepted.head.max(self.draft.applied);
        self.level.began(accepted.head);
        self.heard(asked);
        tidegate_engine::routine!(
            source = %accepted.node, applied = %ours.seq, head = %accepted.head,
            "replication stream started"
        );
        Ok(())
    }

    /// What the source said last was true at `at` or later.
    pub(crate) fn heard(&mut self, at: Instant) {
        self.draft.heard = self.draft.heard.max(Some(at));
    }

    /// The source's word, which was true at `at` or later.
    pub(crate) fn note_clock(&mut self, clock: SourceClock, at: Instant) {
        self.heard(at);
        self.prover.doubt_source(clock.in_doubt);
        self.source_clock = Some((Instant::now(), clock.now_ms));
        self.note_head(clock.head, clock.head_committed_ms);
    }

    pub(crate) fn note_received(&mut self, to: Seq, committed_ms: u64, bytes: u64) {
        self.draft.received = to;
        self.draft.bytes_waiting += bytes;
        self.note_head(to, committed_ms);
    }

    /// Returns about when the source commits a batch that it offers now.
    pub(crate) fn time_of_offer(&self) -> u64 {
        self.source_now_ms()
            .unwrap_or_else(|| clock::unsigned(clock::now_ms()))
    }

    pub(crate) fn note_applied(&mut self, applied: Applied) {
        self.draft.applied = applied.to;
        self.draft.bytes_waiting = self.draft.bytes_waiting.saturating_sub(applied.bytes);
        let now_ms = self.source_now_ms();
        let taken = &mut self.draft.taken;
        taken.batches += 1;
        taken.rows += applied.rows;
        if let Some(now_ms) = now_ms {
            let ms = now_ms.saturating_sub(applied.committed_ms);
            taken.apply_seconds.observe(ms as f64 / 1e3);
        }
        self.trail.forget(applied.to);
    }

    pub(crate) fn publish(&mut self, phase: Phase, detail: &str) {
        self.draft.phase = match phase {
            Phase::Connecting if self.healing.is_out_of_service() => Phase::IoError,
            phase => phase,
        };
        detail.clone_into(&mut self.draft.detail);
        self.draft.behind_since = self.behind_since();
        self.draft.commits_behind = self.trail.commits_after(self.draft.applied);
        self.prover.review_trust();
        if self.draft.proof != *self.prover.proof() {
            self.draft.proof = self.prover.proof().clone();
        }
        self.state.send_replace(self.draft.clone());
    }

    fn note_head(&mut self, head: Seq, committed_ms: u64) {
        self.trail.note(head, committed_ms);
        if head > self.draft.head {
            self.draft.head = head;
            self.draft.head_committed_ms = committed_ms;
        }
    }

    /// The source's clock now, as far as known.
    fn source_now_ms(&self) -> Option<u64> {
        let (then, ms) = self.source_clock?;
        let since = u64::try_from(then.elapsed().as_millis()).unwrap_or(u64::MAX);
        Some(ms.saturating_add(since))
    }

    fn behind_since(&mut self) -> Option<Instant> {
        let (applied, head, now) = (self.draft.applied, self.draft.head, Instant::now());
        let lag_ms = self
            .source_now_ms()
            .map_or(0, |now_ms| self.trail.lag_ms(applied, now_ms));
        let heard = self.draft.heard;
        if let Some(heard) = heard
            && applied >= head
        {
            self.level.level(heard);
        }
        // A reading of the source's clock that lay on its way makes changes look young. It is dated by the heartbeat
        // that it answers, which a live stream follows with the next one long before two intervals have passed.
        let heard = heard.filter(|_| self.trunk.is_none());
        let known_until = heard.map_or(now, |at| at + self.config.settings.heartbeat_interval * 2);
        let unknown = now.saturating_duration_since(known_until);
        let lag_ms = lag_ms.max(u64::try_from(unknown.as_millis()).unwrap_or(u64::MAX));
        self.level.behind_since(applied, head, lag_ms, now)
    }
}

/// A node without data takes over the cluster of its source, before it takes any data.
async fn join(engine: Arc<Engine>, cluster: ClusterId) -> Result<(), EngineError> {
    blocking(move || {
        let mut connection: Connection = engine.store().internal()?;
        meta::set_cluster_id(&mut connection, cluster)
    })
    .await
}
