//! The chunks of one snapshot, over as many connections as it takes.

use std::error::Error as _;
use std::time::{Duration, Instant};

use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::replication_client::ReplicationClient;
use tidegate_proto::peer::v1::snapshot_chunk::Kind;
use tokio::runtime::Handle;
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Request, Streaming};

use crate::backoff::Backoff;
use crate::dial;
use crate::error::{Error, Result};
use crate::settings::Settings;
use crate::source::resumption::{KEPT_MAX, Ticket, Wish};

type Chunks = Streaming<pb::SnapshotChunk>;

pub(crate) struct Download {
    chunks: Chunks,
    silence_max: Duration,
    /// This is `None` if the source cannot resume.
    kept: Option<Kept>,
}

/// The source keeps its copy until this is dropped.
struct Kept {
    url: String,
    settings: Settings,
    client: ReplicationClient<Channel>,
    request: pb::SnapshotRequest,
    copy: u64,
}

impl Download {
    /// Asks a source for a new snapshot.
    pub async fn begin(
        url: &str,
        request: pb::SnapshotRequest,
        settings: Settings,
    ) -> Result<Self> {
        let copy = getrandom::u64().map_err(Error::network)?;
        let mut client = dial::dial(url, &settings).await?;
        let response = client.snapshot(call(&request, copy, Wish::Begin)).await?;
        let kept = Ticket::of(response.metadata()).map(|_| Kept {
            url: url.to_owned(),
            settings,
            client,
            request,
            copy,
        });
        Ok(Self {
            kept,
            ..Self::of_stream(response.into_inner(), settings.send_deadline)
        })
    }

    /// Reads a single stream, which is not resumed.
    pub fn of_stream(chunks: Chunks, silence_max: Duration) -> Self {
        Self {
            chunks,
            silence_max,
            kept: None,
        }
    }

    /// Waits without a deadline, because the source may first send a snapshot to another node.
    pub async fn first(&mut self) -> Result<Option<Kind>> {
        Ok(self.chunks.message().await?.and_then(|chunk| chunk.kind))
    }

    /// Returns the chunk that follows the bytes which were `received`.
    pub async fn next(&mut self, received: u64) -> Result<Kind> {
        let error = match read(&mut self.chunks, self.silence_max).await {
            Ok(kind) => return Ok(kind),
            Err(error) => error,
        };
        let Some(kept) = &mut self.kept else {
            return Err(error);
        };
        tracing::warn!(%error, received, "a snapshot was interrupted; asking for the rest");
        let (broken, mut backoff) = (Instant::now(), Backoff::new(kept.settings.backoff));
        while broken.elapsed() < KEPT_MAX {
            tokio::time::sleep(backoff.after(Duration::ZERO, kept.copy)).await;
            match timeout(self.silence_max, kept.resume(received)).await {
                Ok(Ok(Some(chunks))) => self.chunks = chunks,
                Ok(Ok(None)) => break,
                Ok(Err(_)) | Err(_) => continue,
            }
            if let Ok(kind) = read(&mut self.chunks, self.silence_max).await {
                return Ok(kind);
            }
        }
        Err(error)
    }
}

impl Kept {
    /// Returns `None` if the source answers that it cannot go on, and an error if it does not answer.
    async fn resume(&mut self, offset: u64) -> Result<Option<Chunks>> {
        self.client = dial::dial(&self.url, &self.settings).await?;
        let call = call(&self.request, self.copy, Wish::From(offset));
        match self.client.snapshot(call).await {
            Ok(response) => Ok(Ticket::of(response.metadata()).map(|_| response.into_inner())),
            // Only a status that came about on this side has a cause.
            Err(status) if status.source().is_some() => Err(status.into()),
            Err(_) => Ok(None),
        }
    }
}

impl Drop for Kept {
    fn drop(&mut self) {
        let (mut client, deadline) = (self.client.clone(), self.settings.dial_deadline);
        let call = call(&self.request, self.copy, Wish::Release);
        if let Ok(runtime) = Handle::try_current() {
            runtime.spawn(async move { drop(timeout(deadline, client.snapshot(call)).await) });
        }
    }
}

fn call(request: &pb::SnapshotRequest, copy: u64, wish: Wish) -> Request<pb::SnapshotRequest> {
    let mut call = dial::request(request.clone());
    Ticket { copy, wish }.put(call.metadata_mut());
    call
}

async fn read(chunks: &mut Chunks, silence_max: Duration) -> Result<Kind> {
    let next = timeout(silence_max, chunks.message()).await;
    let next = next.map_err(|_| Error::network("the snapshot stopped arriving"))??;
    next.and_then(|chunk| chunk.kind)
        .ok_or_else(|| Error::network("the snapshot ended too early"))
}
