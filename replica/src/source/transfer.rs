//! Sending a whole database to a node that the log cannot feed, and receiving one.
//!
//! The copy is made at disk speed into an unnamed file and meanwhile sent from there at the pace of
//! the network, so a slow receiver holds up no checkpoint. What arrives is believed only when
//! its length and its hash are right and all of its pages are sound; half a snapshot is never a
//! database.

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use prost::bytes::Bytes;
use tidegate_engine::progress::{Progress, Step};
use tidegate_engine::snapshot::{Checked, Content, Growing, Installer, Snapshot};
use tidegate_engine::{Engine, Role};
use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::snapshot_chunk::Kind;
use tidegate_proto::{PART_BYTES_MAX, PROTOCOL_VERSION};
use tokio::sync::{Semaphore, mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;
use tonic::{Code, Status, Streaming};

use crate::condition;
use crate::error::{Error, Result};
use crate::ids::NodeId;
use crate::source::followers::Followers;
use crate::source::slots;
use crate::standing;

/// How far a snapshot on its way in is.
pub use tidegate_engine::progress::Moment as TransferProgress;

/// Chunks received and not yet written. When they are full the stream is not read.
const CHUNKS_QUEUED_MAX: usize = 8;
/// Bytes read from the copy at a time: each time another thread is asked.
const READ_BYTES: u64 = 1 << 20;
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
    /// Copies and sends.
    pub async fn run(self) {
        let node = self.request.node_id.clone();
        let stop = self.stop.clone();
        let (outbound, followers) = (self.outbound.clone(), self.followers.clone());
        let sent = tokio::select! {
            () = stop.cancelled() => Err(Status::unavailable("this node is stopping")),
            sent = self.send() => sent,
        };
        match sent {
            Ok(bytes) => {
                tracing::info!(node, bytes, "a snapshot was sent");
                if let Ok(node) = NodeId::new(node) {
                    followers.sent_copy(&node, bytes);
                }
            }
            Err(status) => {
                tracing::warn!(node, %status, "a snapshot was not sent");
                outbound.try_send(Err(status)).ok();
            }
        }
    }

    async fn send(self) -> Result<u64, Status> {
        let permit = self.one_at_a_time.clone().acquire_owned().await;
        let _permit = permit.map_err(|e| Status::internal(e.to_string()))?;
        let engine = self.engine.borrow().clone();
        let engine = engine.ok_or_else(|| Status::unavailable("no database is open"))?;
        let (request, followers) = (self.request.clone(), self.followers.clone());
        let (begun, beginning) = oneshot::channel();
        let outbound = self.outbound.clone();
        let taken = tokio::task::spawn_blocking(move || {
            let is_over = || engine.role() == Role::Closed || outbound.is_closed();
            take(&engine, &followers, &request, &is_over, begun)
        });
        let sent = match beginning.await {
            Ok((growing, cluster)) => self.send_growing(growing, cluster).await,
            Err(_) => Ok(()),
        };
        let taken = taken.await.map_err(|e| Status::internal(e.to_string()))?;
        match sent {
            // Why the copy ended early says more than that it did.
            Err(status) if status.code() != Code::Aborted => return Err(status),
            _ => {}
        }
        let content = taken?;
        self.put(Kind::End(pb::SnapshotEnd {
            total_bytes: content.bytes,
            hash: content.hash.to_be_bytes().to_vec(),
        }))
        .await?;
        Ok(content.bytes)
    }

    /// Sends what is there of a copy until it is whole.
    async fn send_growing(&self, mut growing: Growing, cluster: String) -> Result<(), Status> {
        let total = growing.bytes();
        self.put(Kind::Begin(pb::SnapshotBegin {
            cluster_id: cluster,
            node_id: self.node.to_string(),
            seq: growing.position().get(),
            bytes_estimate: total,
        }))
        .await?;
        let part_bytes = self.part_bytes.clamp(1, PART_BYTES_MAX);
        let mut offset = 0;
        while offset < total {
            let bytes = (total - offset).min(READ_BYTES);
            if !growing.reaches(offset + bytes).await {
                return Err(Status::aborted("the snapshot was aborted"));
            }
            let read = tokio::task::spawn_blocking(move || read(growing, offset, bytes));
            let mut data;
            (growing, data) = read.await.map_err(|e| Status::internal(e.to_string()))??;
            while !data.is_empty() {
                let part = data.split_to(part_bytes.min(data.len()));
                let length = part.len() as u64;
                self.put(Kind::Data(pb::SnapshotData {
                    offset,
                    crc32c: crc32c::crc32c(&part),
                    data: part,
                }))
                .await?;
                offset += length;
            }
        }
        Ok(())
    }

    async fn put(&self, kind: Kind) -> Result<(), Status> {
        let chunk = pb::SnapshotChunk { kind: Some(kind) };
        let sent = tokio::time::timeout(self.send_deadline, self.outbound.send(Ok(chunk))).await;
        match sent {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) => Err(Status::cancelled("the receiver disconnected")),
            Err(_) => Err(Status::deadline_exceeded("the receiver stopped reading")),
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
    if engine.damage().is_some() || condition::withholds_rows(engine) {
        return Err(Status::failed_precondition(
            "the source's database is damaged, so it gives no snapshot; see `tidegate status` there",
        ));
    }
    let internal = |e: Error| Status::internal(e.to_string());
    let mut connection = engine.store().reader().map_err(|e| internal(e.into()))?;
    let (ours, _) = standing::read(engine, &mut connection).map_err(internal)?;
    let Some(cluster) = ours.cluster else {
        return Err(Status::unavailable("this node has no data yet"));
    };
    let cluster = cluster.to_string();
    if request.protocol_version != PROTOCOL_VERSION {
        return Err(Status::failed_precondition(format!(
            "this node uses protocol version {PROTOCOL_VERSION}"
        )));
    }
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

fn read(growing: Growing, offset: u64, bytes: u64) -> Result<(Growing, Bytes), Status> {
    let mut data = vec![0; usize::try_from(bytes).expect("bounded by the caller")];
    let read = growing.read_at(offset, &mut data);
    read.map_err(|e| Status::internal(e.to_string()))?;
    Ok((growing, data.into()))
}

/// Receives a snapshot beside the open database and checks it. Nothing is replaced yet.
/// `progress` is called now and then.
pub async fn receive(
    chunks: Streaming<pb::SnapshotChunk>,
    data_dir: PathBuf,
    silence_max: Duration,
    progress: impl Fn(TransferProgress),
) -> Result<Checked> {
    let shown = Arc::new(Progress::default());
    let mut arriving = pin!(arrive(chunks, data_dir, silence_max, shown.clone()));
    let mut ticks = tokio::time::interval(SHOWN_EVERY);
    loop {
        tokio::select! {
            arrived = &mut arriving => return arrived,
            _ = ticks.tick() => progress(shown.now()),
        }
    }
}

async fn arrive(
    mut chunks: Streaming<pb::SnapshotChunk>,
    data_dir: PathBuf,
    silence_max: Duration,
    shown: Arc<Progress>,
) -> Result<Checked> {
    // A sender of the version before copies its whole database before the first chunk.
    let first = chunks.message().await?;
    let Some(Kind::Begin(begin)) = first.and_then(|chunk| chunk.kind) else {
        return Err(Error::protocol("a snapshot does not begin with Begin"));
    };
    let expected = begin.bytes_estimate;
    shown.begin(Step::Copying, expected);
    let (sender, receiver) = mpsc::channel(CHUNKS_QUEUED_MAX);
    let writer = tokio::task::spawn_blocking(move || write(&data_dir, expected, receiver, shown));
    let mut bytes = 0;
    loop {
        let next = tokio::time::timeout(silence_max, chunks.message()).await;
        let next = next.map_err(|_| Error::network("the snapshot stopped arriving"))??;
        let Some(kind) = next.and_then(|chunk| chunk.kind) else {
            return Err(Error::network("the snapshot ended too early"));
        };
        let piece = match kind {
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
    drop(sender);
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
