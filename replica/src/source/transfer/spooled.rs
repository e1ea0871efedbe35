//! A copy in its unnamed file, which can be sent from any offset while it is still being made.

use std::sync::Arc;
use std::time::Duration;

use prost::bytes::Bytes;
use tidegate_engine::snapshot::{Content, Growing};
use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::snapshot_chunk::Kind;
use tokio::sync::{Mutex, watch};
use tonic::Status;

use crate::source::resumption::Outbound;

/// Bytes read from the copy at a time: each time another thread is asked.
const READ_BYTES: u64 = 1 << 20;

/// The outcome of copying, once there is one.
pub(super) type Taken = watch::Receiver<Option<Result<Content, Status>>>;

pub(super) struct Spooled {
    pub growing: Arc<Mutex<Growing>>,
    pub begin: pb::SnapshotBegin,
    pub taken: Taken,
    pub part_bytes: usize,
    pub send_deadline: Duration,
}

/// Why a stream did not reach its end.
pub(super) enum Unsent {
    /// Another connection could go on.
    Link(Status),
    /// The copy is of no use.
    Copy(Status),
}

impl Spooled {
    /// Sends everything, or what follows the offset at which a transfer is `resumed`.
    pub async fn send(&self, to: &Outbound, resumed: Option<u64>) -> Result<(), Unsent> {
        if resumed.is_none() {
            self.put(to, Kind::Begin(self.begin.clone())).await?;
        }
        let (mut offset, total) = (resumed.unwrap_or(0), self.begin.bytes_estimate);
        while offset < total {
            let read = self.read(offset, (total - offset).min(READ_BYTES));
            let mut data = read.await.map_err(Unsent::Copy)?;
            while !data.is_empty() {
                let part = data.split_to(self.part_bytes.min(data.len()));
                let length = part.len() as u64;
                let part = pb::SnapshotData {
                    offset,
                    crc32c: crc32c::crc32c(&part),
                    data: part,
                };
                self.put(to, Kind::Data(part)).await?;
                offset += length;
            }
        }
        let content = outcome(self.taken.clone()).await.map_err(Unsent::Copy)?;
        let end = pb::SnapshotEnd {
            total_bytes: content.bytes,
            hash: content.hash.to_be_bytes().to_vec(),
        };
        self.put(to, Kind::End(end)).await
    }

    async fn read(&self, offset: u64, bytes: u64) -> Result<Bytes, Status> {
        let mut growing = self.growing.clone().lock_owned().await;
        if !growing.reaches(offset + bytes).await {
            return Err(failure(self.taken.clone()).await);
        }
        let read = tidegate_engine::blocking::blocking(move || {
            let mut data = vec![0; usize::try_from(bytes).expect("bounded by the caller")];
            growing
                .read_at(offset, &mut data)
                .map(|()| Bytes::from(data))
        });
        read.await.map_err(|e| Status::internal(e.to_string()))
    }

    async fn put(&self, to: &Outbound, kind: Kind) -> Result<(), Unsent> {
        let chunk = pb::SnapshotChunk { kind: Some(kind) };
        let status = match tokio::time::timeout(self.send_deadline, to.send(Ok(chunk))).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(_)) => disconnected(),
            Err(_) => Status::deadline_exceeded("the receiver stopped reading"),
        };
        Err(Unsent::Link(status))
    }
}

async fn outcome(mut taken: Taken) -> Result<Content, Status> {
    let ended = taken.wait_for(Option::is_some).await.ok();
    ended.and_then(|it| (*it).clone()).ok_or_else(aborted)?
}

/// Tells why a copy has ended early.
pub(super) async fn failure(taken: Taken) -> Status {
    outcome(taken).await.err().unwrap_or_else(aborted)
}

pub(super) fn disconnected() -> Status {
    Status::cancelled("the receiver disconnected")
}

fn aborted() -> Status {
    Status::aborted("the snapshot was aborted")
}
