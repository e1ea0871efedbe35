//! A backup that an operator asks a node for: the whole database as it is now, with digests of its rows.
//!
//! `GET /admin/v1/copy` hands it over: a line of JSON says what it is and holds, and its pages follow. `POST
//! /admin/v1/backup` has the node put it where it archives itself: the client that asks needs no way to that place, and
//! no keys. It goes on when nobody waits for the answer any more.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::{HeaderValue, Response, header};
use serde::Serialize;
use tidegate_engine::checks::fingerprint::Fingerprint;
use tidegate_engine::exits::{Condition, Purpose, Ruling};
use tidegate_engine::snapshot::{CHUNK_BYTES, Snapshot};
use tidegate_engine::{Engine, ReadView};
use tidegate_node::bodies::admin::BaseBackup;
use tidegate_node::exits;
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::NodeStatus;
use tidegate_replica::archive::reading::Reading;
use tokio::sync::{Semaphore, SemaphorePermit, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use xxhash_rust::xxh3::Xxh3;

use super::base::{Base, Maker};
use super::destination::{self, Access};
use super::folder::{COPIES, Folder, SPOOL_CHANGED};
use super::found::Found;
use crate::{Error, soundness};

/// Chunks that wait for a slow reader.
const CHUNKS_MAX: usize = 4;
/// A copy takes as much space as the database while it is read.
static ONE_AT_A_TIME: Semaphore = Semaphore::const_new(1);
/// A client's next request can arrive before the node has noticed the end of its last download.
const TURN_WAIT_MAX: Duration = Duration::from_secs(5);

/// Why there is none: a sentence for people.
#[derive(Debug)]
pub enum Refused {
    /// This node cannot make one at the moment.
    Now(String),
    /// This node's copy is damaged.
    Damaged(String),
    /// The place does not take it.
    ByPlace(String),
}

impl Refused {
    fn of(cause: &tidegate_engine::Error, why: String) -> Self {
        match soundness::is_refusal(cause) {
            true => Self::Damaged(why),
            false => Self::Now(why),
        }
    }
}

/// Takes a backup, and streams it as the response.
pub async fn stream(slot: &EngineSlot, status: NodeStatus) -> Result<Response<Body>, Error> {
    stream_for(Purpose::Download, slot, &status).await
}

/// Streams a backup also from a node that is not ready, which may have the only copy, or rows that no client is shown.
/// The first line then has a `warning`.
pub async fn stream_unready(
    slot: &EngineSlot,
    status: NodeStatus,
) -> Result<Response<Body>, Error> {
    stream_for(Purpose::Export, slot, &status).await
}

fn warning(purpose: Purpose, slot: &EngineSlot, status: &NodeStatus) -> Option<String> {
    let of_copy = slot
        .get()
        .and_then(|it| it.store().condition(purpose, Ruling::Warn));
    let of_node = exits::condition(status, purpose, Ruling::Warn);
    let unready = of_node.map(|_| format!("is not ready ({})", status.state.as_str()));
    let reasons = Vec::from_iter(
        unready
            .as_deref()
            .into_iter()
            .chain(of_copy.map(|it| it.words())),
    );
    (!reasons.is_empty()).then(|| {
        format!(
            "{} {}: the file has this node's rows, which may differ from the cluster's latest state",
            status.node,
            reasons.join(", ")
        )
    })
}

async fn stream_for(
    purpose: Purpose,
    slot: &EngineSlot,
    status: &NodeStatus,
) -> Result<Response<Body>, Error> {
    #[derive(Serialize)]
    struct Head {
        #[serde(flatten)]
        base: Base,
        #[serde(skip_serializing_if = "Option::is_none")]
        warning: Option<String>,
    }
    require_fit(status, purpose)?;
    // A condition may begin or end while the pages are read.
    let before = warning(purpose, slot, status);
    let (permit, reading) = take(slot, purpose).await?.map_err(|it| unread(&it))?;
    let warning = before.or_else(|| warning(purpose, slot, status));
    let base = Base::new(&Maker::of(status), &reading, "").map_err(Error::Failed)?;
    let snapshot = reading
        .copy
        .ok_or_else(|| Error::failed("no pages were read"))?;
    let content = snapshot.content();
    let mut first = serde_json::to_vec(&Head { base, warning }).map_err(Error::failed)?;
    first.push(b'\n');
    let length = first.len() as u64 + content.bytes;
    let (chunks, body) = mpsc::channel::<std::io::Result<Bytes>>(CHUNKS_MAX);
    chunks.try_send(Ok(first.into())).ok();
    let snapshot = Arc::new(snapshot);
    tokio::spawn(async move {
        let _permit = permit;
        let (mut offset, mut hash) = (0, Xxh3::new());
        while offset < content.bytes {
            let source = snapshot.clone();
            let reading = move || {
                let mut chunk = vec![0; CHUNK_BYTES];
                let length = source.read_at(offset, &mut chunk)?;
                chunk.truncate(length);
                Ok::<_, tidegate_engine::Error>(chunk)
            };
            let read = tokio::task::spawn_blocking(reading).await;
            let read = read.map_err(std::io::Error::other);
            let chunk = read.and_then(|chunk| chunk.map_err(std::io::Error::other));
            let length = chunk.as_ref().map_or(0, Vec::len) as u64;
            hash.update(chunk.as_deref().unwrap_or_default());
            // Without its last chunk, no client takes it for a backup.
            if offset + length == content.bytes && hash.digest128() != content.hash {
                return tracing::error!("{SPOOL_CHANGED}");
            }
            if chunks.send(chunk.map(Bytes::from)).await.is_err() || length == 0 {
                return;
            }
            offset += length;
        }
    });
    let mut response = Response::new(Body::from_stream(ReceiverStream::new(body)));
    let headers = response.headers_mut();
    let kind = HeaderValue::from_static("application/octet-stream");
    headers.insert(header::CONTENT_TYPE, kind);
    headers.insert(header::CONTENT_LENGTH, HeaderValue::from(length));
    Ok(response)
}

/// Copies, and puts it into this place.
pub async fn put(
    slot: EngineSlot,
    status: NodeStatus,
    to: String,
    access: Access,
) -> Result<Found, Refused> {
    let work = async move {
        let maker = Maker::of(&status);
        let cluster = maker.cluster.clone();
        // The whole database is read for it: not in vain, if that can be known.
        let opening = off_thread(move || {
            let folder = Folder::new(&destination::connect(&to, &access)?, &cluster);
            folder.prepare(true)?;
            Ok(folder)
        });
        let folder = opening
            .await
            .map_err(|error| Refused::ByPlace(error.into()))?;
        require_fit(&status, Purpose::Download).map_err(|error| Refused::Now(error.into()))?;
        let sound = slot
            .get()
            .map_or(Ok(()), |it| soundness::permit(it.store(), Purpose::Backup));
        sound.map_err(|error| Refused::of(&error, error.to_string()))?;
        let (permit, reading) = take(&slot, Purpose::Backup)
            .await
            .map_err(|error| Refused::Now(error.into()))?
            .map_err(|error| Refused::of(&error, unread(&error).into()))?;
        let writing = off_thread(move || {
            let _permit = permit;
            folder.write_base(COPIES, &maker, &reading, "")
        });
        let found = writing
            .await
            .map_err(|error| Refused::ByPlace(error.into()))?;
        tracing::info!(
            position = found.base.position,
            "an on-demand backup was taken"
        );
        Ok(found)
    };
    let done = tokio::spawn(work).await;
    done.unwrap_or_else(|error| Err(Refused::Now(error.to_string())))
}

/// Waits for what takes long and holds no database.
pub async fn off_thread<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let done = tokio::task::spawn_blocking(work).await;
    done.unwrap_or_else(|error| Err(Error::failed(error)))
}

/// What is told of one, for programs.
pub fn told(base: &Base, place: Option<String>) -> BaseBackup {
    BaseBackup {
        cluster: base.cluster.clone(),
        position: base.position,
        epoch: base.epoch,
        committed_ms: base.committed_ms,
        bytes: base.bytes,
        rows: base.holds.rows(),
        place,
    }
}

fn require_fit(status: &NodeStatus, purpose: Purpose) -> Result<(), Error> {
    let why = match exits::condition(status, purpose, Ruling::No) {
        None => return Ok(()),
        Some(Condition::Empty) => "empty",
        Some(_) => status.state.as_str(),
    };
    Err(Error::Unavailable(format!(
        "{} is {why}: take the backup of a node that is ready",
        status.node
    )))
}

fn read_checked(
    engine: &Engine,
    slot: &EngineSlot,
    purpose: Purpose,
) -> tidegate_engine::Result<Reading> {
    // A caller that wants to close the database waits for its holders.
    let (store, is_closing) = (engine.store(), || slot.get().is_none());
    let mut connection = store.reader_for(purpose)?;
    let mut view = ReadView::begin_long(&mut connection, store.gate())?;
    let mut reading = Reading::of_view(&mut view, store)?;
    reading.copy = Some(Snapshot::take_in(&mut view, store, &is_closing)?);
    soundness::check(&mut view, engine, slot)?;
    reading.holds = Some(Fingerprint::read(&mut view, &is_closing)?);
    Ok(reading)
}

/// Reads pages and rows of what is committed now. The outer error tells why the reading could not begin.
async fn take(
    slot: &EngineSlot,
    purpose: Purpose,
) -> Result<tidegate_engine::Result<(SemaphorePermit<'static>, Reading)>, Error> {
    let unavailable = |why: &str| Error::Unavailable(why.to_owned());
    let Ok(Ok(permit)) = tokio::time::timeout(TURN_WAIT_MAX, ONE_AT_A_TIME.acquire()).await else {
        return Err(unavailable(
            "another backup is in progress; try again when it is done",
        ));
    };
    let engine = slot
        .get()
        .ok_or_else(|| unavailable("this node has no database open at the moment"))?;
    let open = slot.clone();
    // It goes on if the client leaves, so it holds the permit.
    let taking = move || read_checked(&engine, &open, purpose).map(|reading| (permit, reading));
    let taken = tokio::task::spawn_blocking(taking).await;
    taken.map_err(Error::failed)
}

fn unread(error: &tidegate_engine::Error) -> Error {
    Error::failed(error).within("the backup failed")
}
