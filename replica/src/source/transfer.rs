//! Sending a whole database to a node that the log cannot feed, and receiving one.
//!
//! The copy is made at disk speed into an unnamed file and meanwhile sent from there at the pace of
//! the network, so a slow receiver holds up no checkpoint. What arrives is believed only when
//! its length and its hash are right and all of its pages are sound; half a snapshot is never a
//! database. A transfer outlasts its connection: see `resumption`.

mod download;
mod spooled;

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use prost::bytes::Bytes;
use tidegate_engine::exits::{Condition, Purpose, Ruling};
use tidegate_engine::progress::{Progress, Step};
use tidegate_engine::snapshot::{Checked, Content, Growing, Installer, Snapshot};
use tidegate_engine::{Engine, Role};
use tidegate_proto::PART_BYTES_MAX;
use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::snapshot_chunk::Kind;
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore, mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;
use tonic::Status;

use crate::error::{Error, Result};
use crate::ids::NodeId;
use crate::source::followers::Followers;
use crate::source::resumption::{Listed, Ticket, Wish};
use crate::source::slots;
use crate::standing;
pub(crate) use download::Download;
use spooled::{Spooled, Unsent, disconnected};

/// How far a snapshot on its way in is.
pub use tidegate_engine::progress::Moment as TransferProgress;

/// Chunks received and not yet written. When they are full the stream is not read.
const CHUNKS_QUEUED_MAX: usize = 8;
/// How often a caller hears how far a snapshot is.
const SHOWN_EVERY: Duration = Duration::from_millis(250);

/// A snapshot that a peer asked for.
pub struct Outgoing {
    /// The open database. Not held while the copy is sent: closing it waits for its holders, and
    /// a slow receiver must not keep this node from changing its role.
    pub engine: watch::Receiver<Option<Arc<Engine>>>,
    /// This node.
    pub node: NodeId,
    /// Who follows: the log is held for a node that receives a copy.
    pub followers: Arc<Followers>,
    /// What was asked.
    pub request: pb::SnapshotRequest,
    /// Where chunks go.
    pub outbound: mpsc::Sender<Result<pb::SnapshotChunk, Status>>,
    /// One snapshot is copied at a time.
    pub one_at_a_time: Arc<Semaphore>,
    /// Bytes in one piece.
    pub part_bytes: usize,
    /// A receiver that takes nothing for this long is cut off.
    pub send_deadline: Duration,
    /// Ends it.
    pub stop: CancellationToken,
}

impl Outgoing {
    /// Begins a transfer, or passes this call to the one that its ticket names.
    pub(super) fn start(self, ticket: Option<Ticket>) -> Result<(), Status> {
        if let Some(ticket) = ticket.filter(|it| it.wish != Wish::Begin) {
            let transfers = &self.followers.transfers;
            return transfers.pass(&self.request.node_id, ticket, self.outbound);
        }
        tokio::spawn(self.run_as(ticket.map(|it| it.copy)));
        Ok(())
    }

    /// A receiver that has given the `copy` a number may resume it.
    async fn run_as(mut self, copy: Option<u64>) {
        let (node, stop) = (self.request.node_id.clone(), self.stop.clone());
        let followers = self.followers.clone();
        let listed = followers.transfers.enter(&node, copy);
        let sent = tokio::select! {
            () = stop.cancelled() => Err(Status::unavailable("this node is stopping")),
            sent = self.send(listed, copy.is_some()) => sent,
        };
        if let Err(status) = sent {
            tracing::warn!(node, %status, "a snapshot was not sent");
            self.outbound.try_send(Err(status)).ok();
        }
    }

    async fn send(&mut self, mut listed: Listed<'_>, may_resume: bool) -> Result<(), Status> {
        let turn = tokio::select! {
            turn = self.one_at_a_time.clone().acquire_owned() => turn,
            () = self.outbound.closed() => return Err(disconnected()),
        };
        let turn = Arc::new(turn.map_err(|e| Status::internal(e.to_string()))?);
        let spooled = self.spool(turn.clone()).await?;
        let (mut resumed, mut outcome) = (None, Err(disconnected()));
        loop {
            // The receiver may notice a broken connection before this side does.
            let ended = tokio::select! {
                sent = spooled.send(&self.outbound, resumed) => Ok(sent),
                call = listed.next_call() => Err(call),
            };
            let call = match ended {
                Err(call) => call,
                Ok(sent) => {
                    match sent {
                        Err(Unsent::Copy(status)) => return Err(status),
                        _ if outcome.is_ok() => {}
                        Err(Unsent::Link(status)) => outcome = Err(status),
                        Ok(()) => {
                            self.note_sent(spooled.begin.bytes_estimate);
                            outcome = Ok(());
                        }
                    }
                    if !may_resume {
                        return outcome;
                    }
                    // The stream ends here, but its last megabytes can still be lost on their way.
                    self.outbound = mpsc::channel(1).0;
                    listed.await_return().await
                }
            };
            let Some((offset, outbound)) = call else {
                return outcome;
            };
            (resumed, self.outbound) = (Some(offset), outbound);
        }
    }

    /// Begins to copy the database. The copying ends when the result is dropped, and keeps the turn until then.
    async fn spool(&self, turn: Arc<OwnedSemaphorePermit>) -> Result<Spooled, Status> {
        let engine = self.engine.borrow().clone();
        let engine = engine.ok_or_else(|| Status::unavailable("no database is open"))?;
        let (request, followers) = (self.request.clone(), self.followers.clone());
        let (begun, beginning) = oneshot::channel();
        let (outcome, taken) = watch::channel(None);
        tokio::task::spawn_blocking(move || {
            let is_over = || engine.role() == Role::Closed || outcome.is_closed();
            outcome.send_replace(Some(take(&engine, &followers, &request, &is_over, begun)));
            drop(turn);
        });
        let Ok((growing, cluster_id)) = beginning.await else {
            return Err(spooled::failure(taken).await);
        };
        Ok(Spooled {
            begin: pb::SnapshotBegin {
                cluster_id,
                node_id: self.node.to_string(),
                seq: growing.position().get(),
                bytes_estimate: growing.bytes(),
            },
            growing: Arc::new(Mutex::new(growing)),
            taken,
            part_bytes: self.part_bytes.clamp(1, PART_BYTES_MAX),
            send_deadline: self.send_deadline,
        })
    }

    fn note_sent(&self, bytes: u64) {
        let node = self.request.node_id.as_str();
        tracing::info!(node, bytes, "a snapshot was sent");
        if let Ok(node) = NodeId::new(node) {
            self.followers.sent_copy(&node, bytes);
        }
    }
}

/// Checks who asks, and copies the database. The log is held from before the copy on, so that
/// the node that receives it can be fed from its position when it comes back.
fn take(
    engine: &Engine,
    followers: &Arc<Followers>,
    request: &pb::SnapshotRequest,
    is_over: &dyn Fn() -> bool,
    begun: oneshot::Sender<(Growing, String)>,
) -> Result<Content, Status> {
    if let Some(condition) = engine.store().condition(Purpose::Snapshot, Ruling::No) {
        let why = format!(
            "the source {}, so it gives no snapshot; see `tidegate status` there",
            condition.words()
        );
        return Err(match condition {
            Condition::InDoubt => Status::unavailable(why),
            _ => Status::failed_precondition(why),
        });
    }
    let internal = |e: Error| Status::internal(e.to_string());
    let mut connection = engine
        .store()
        .reader_for(Purpose::Snapshot)
        .map_err(|e| internal(e.into()))?;
    let (ours, _) = standing::read(engine, &mut connection).map_err(internal)?;
    let Some(cluster) = ours.cluster else {
        return Err(Status::unavailable("this node has no data yet"));
    };
    let cluster = cluster.to_string();
    if !request.cluster_id.is_empty() && request.cluster_id != cluster {
        return Err(Status::permission_denied(
            "this node belongs to another cluster",
        ));
    }
    if let Ok(node) = NodeId::new(request.node_id.as_str()) {
        slots::hold_for_copy(engine, followers, &node).map_err(internal)?;
    }
    let snapshot = Snapshot::take_beside(engine.store(), is_over, |growing| {
        begun.send((growing, cluster)).ok();
    });
    Ok(snapshot.map_err(|e| internal(e.into()))?.content())
}

/// Receives a snapshot beside the open database, over any number of connections, and checks it. Nothing is replaced yet.
/// `progress` is called now and then.
pub(crate) async fn receive_all(
    download: Download,
    data_dir: PathBuf,
    progress: impl Fn(TransferProgress),
) -> Result<Checked> {
    let shown = Arc::new(Progress::default());
    let mut arriving = pin!(arrive(download, data_dir, shown.clone()));
    let mut ticks = tokio::time::interval(SHOWN_EVERY);
    loop {
        tokio::select! {
            arrived = &mut arriving => return arrived,
            _ = ticks.tick() => progress(shown.now()),
        }
    }
}

async fn arrive(
    mut download: Download,
    data_dir: PathBuf,
    shown: Arc<Progress>,
) -> Result<Checked> {
    let Some(Kind::Begin(begin)) = download.first().await? else {
        return Err(Error::protocol("a snapshot does not begin with Begin"));
    };
    let expected = begin.bytes_estimate;
    shown.begin(Step::Copying, expected);
    let (sender, receiver) = mpsc::channel(CHUNKS_QUEUED_MAX);
    let writer = tokio::task::spawn_blocking(move || write(&data_dir, expected, receiver, shown));
    let mut bytes = 0;
    loop {
        let piece = match download.next(bytes).await? {
            Kind::Data(data) => {
                bytes = check_data(&data, bytes)?;
                Piece::Data(data.data)
            }
            Kind::End(end) => Piece::End(content(&end)?),
            Kind::Begin(_) => return Err(Error::protocol("a second Begin")),
        };
        let is_end = matches!(piece, Piece::End(_));
        // A writer that ended early says why below.
        if sender.send(piece).await.is_err() || is_end {
            break;
        }
    }
    drop((sender, download));
    writer.await.map_err(Error::network)?
}

enum Piece {
    Data(Bytes),
    End(Content),
}

fn write(
    data_dir: &Path,
    expected: u64,
    mut pieces: mpsc::Receiver<Piece>,
    shown: Arc<Progress>,
) -> Result<Checked> {
    let mut installer = Installer::begin(data_dir, expected)?.shown_by(shown);
    while let Some(piece) = pieces.blocking_recv() {
        match piece {
            Piece::Data(data) => installer.write(&data)?,
            Piece::End(content) => return Ok(installer.finish(content)?),
        }
    }
    Err(Error::network("the snapshot ended too early"))
}

/// The next piece must begin where the last one ended, and be whole.
fn check_data(data: &pb::SnapshotData, received: u64) -> Result<u64> {
    if data.offset != received {
        return Err(Error::protocol(format!(
            "a piece of the snapshot at {} arrived where {received} was due",
            data.offset
        )));
    }
    if data.data.is_empty() || data.data.len() > PART_BYTES_MAX {
        return Err(Error::invalid("snapshot_data.data", "has a wrong size"));
    }
    if crc32c::crc32c(&data.data) != data.crc32c {
        return Err(Error::protocol("a piece of the snapshot arrived damaged"));
    }
    Ok(received + data.data.len() as u64)
}

fn content(end: &pb::SnapshotEnd) -> Result<Content> {
    let hash: [u8; 16] = end
        .hash
        .as_slice()
        .try_into()
        .map_err(|_| Error::invalid("snapshot_end.hash", "is not 16 bytes long"))?;
    Ok(Content {
        bytes: end.total_bytes,
        hash: u128::from_be_bytes(hash),
    })
}
