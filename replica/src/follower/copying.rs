//! A follower that the log cannot feed takes a copy of the whole database.

use std::time::Instant;

use tidegate_engine::{Error as EngineError, Seq, snapshot};
use tidegate_proto::peer::v1 as pb;
use tokio_util::sync::CancellationToken;

use super::{Follower, NO_SOURCE, Open, blocking, moved, overwritten};
use crate::error::{Error, Result};
use crate::follower::state::Phase;
use crate::history::Standing;
use crate::ids::ClusterId;
use crate::lag::HeadTrail;
use crate::source::transfer;

impl Follower {
    /// Receives a snapshot beside the open database, then exchanges the two.
    pub(super) async fn take_snapshot(
        &mut self,
        open: &mut Option<Open>,
        stop: &CancellationToken,
    ) -> Result<()> {
        self.take_snapshot_of(open, None, stop).await
    }

    /// The same from a source that was `examined` before. The snapshot must be of its cluster, and no older.
    pub(super) async fn take_snapshot_of(
        &mut self,
        open: &mut Option<Open>,
        examined: Option<&Standing>,
        stop: &CancellationToken,
    ) -> Result<()> {
        self.publish(Phase::Snapshotting, "");
        let begun = Instant::now();
        let checked = tokio::select! {
            () = stop.cancelled() => return Ok(()),
            received = self.receive_snapshot(examined) => received?,
        };
        self.check_files(open).await?;
        let position = checked.position();
        if examined.is_some_and(|it| position < it.seq) {
            return Err(Error::network("the source has lost changes"));
        }
        let bytes = checked.bytes();
        self.close(open).await;
        let is_diverged = self.prover.proof().diverged.is_some();
        if self.repair.is_some() || is_diverged {
            let dir = self.mount.options().data_dir.clone();
            blocking(move || overwritten::keep_files(&dir, is_diverged)).await?;
        }
        // Also if it fails: the next start may complete it.
        self.prover.void("a snapshot was installed");
        let mount = self.mount.clone();
        blocking(move || mount.install(checked)).await?;
        self.healing.note_replaced();
        match self.repair.take() {
            Some(why) => {
                self.draft.repairs += 1;
                self.prover.forget(&format!("the repair ({why})"));
            }
            None => self.prover.forget("a snapshot was installed"),
        }
        let taken = &mut self.draft.taken;
        taken.snapshot_bytes += bytes;
        let seconds = begun.elapsed().as_secs_f64();
        taken.snapshot_seconds.observe(seconds);
        self.draft.transfer = None;
        self.draft.snapshots += 1;
        self.stands_at(position);
        tracing::info!(%position, "a snapshot was installed");
        Ok(())
    }

    /// The closed database was changed from outside the stream.
    pub(super) fn stands_at(&mut self, position: Seq) {
        self.draft.applied = position;
        self.draft.received = position;
        self.trail = HeadTrail::default();
        self.broken_fetches = 0;
        self.backoff.reset();
    }

    async fn receive_snapshot(&mut self, examined: Option<&Standing>) -> Result<snapshot::Checked> {
        let source = self.find_source()?;
        if examined.is_some() && source != self.url {
            return Err(Error::network("the replication source changed"));
        }
        let cluster = examined.and_then(|it| it.cluster);
        let mut present = self.config.source.clone();
        let received = tokio::select! {
            received = self.receive_from(&source, cluster) => received,
            // It may be frozen, and say nothing for long.
            () = moved(&mut present) => Err(Error::network("the replication source changed")),
        };
        if let Err(Error::Engine(EngineError::Corrupt(_))) = &received {
            self.note_rejected(&source).await;
        }
        received
    }

    async fn receive_from(
        &self,
        source: &str,
        cluster: Option<ClusterId>,
    ) -> Result<snapshot::Checked> {
        let request = pb::SnapshotRequest {
            protocol_version: crate::previous_release::PROTOCOL_VERSION,
            cluster_id: cluster.map_or_else(String::new, |id| id.to_string()),
            node_id: self.config.node.to_string(),
        };
        let download = transfer::Download::begin(source, request, self.config.settings).await?;
        let data_dir = self.mount.options().data_dir.clone();
        let state = &self.state;
        transfer::receive_all(download, data_dir, |progress| {
            state.send_modify(|state| state.note_transfer(progress));
        })
        .await
    }

    /// Whom to ask at this moment.
    pub(super) fn find_source(&mut self) -> Result<String> {
        let source = self.config.source.borrow_and_update().clone();
        source.ok_or_else(|| Error::network(NO_SOURCE))
    }

    pub(super) fn snapshot_failed(&mut self, error: &Error) {
        tracing::warn!(%error, "no snapshot");
        self.draft.failures += 1;
        self.draft.transfer = None;
        let phase = match error {
            Error::Engine(EngineError::NoSpace(_)) => Phase::NoSpace,
            _ => Phase::Connecting,
        };
        self.publish(phase, &error.to_string());
    }
}
