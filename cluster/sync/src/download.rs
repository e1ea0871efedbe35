//! Responses with pages. Neither protocol marks their end, so HTTP must show when one is cut short.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderValue, header};
use axum::response::Response;
use futures_util::{StreamExt, stream};
use tidegate_engine::ErrorCode;
use tidegate_engine::memory::Reservation;
use tidegate_front::error::WireError;
use tidegate_front::json_reply;
use tidegate_node::blocking::blocking;
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::keeper::Keeper;
use crate::node::DOWNLOADS_MAX;
use crate::pages::{FRAME_BYTES, Files, PAGE_BYTES, Page};

/// Pages that are read at a time.
const CHUNK_PAGES: usize = 64;

/// Chunks that one response holds: one is read, one waits, and one is written.
const CHUNKS_HELD: usize = 3;

/// A response with more pages, 1 MiB, waits for a place among the downloads.
const SMALL_PAGES_MAX: usize = 256;

/// For such a place, and for a client to take a chunk.
const WAIT_MAX: Duration = Duration::from_secs(60);
const STALL_MAX: Duration = Duration::from_secs(30);

pub(crate) struct Download {
    pub files: Arc<Files>,
    pub opening: Vec<u8>,
    pub pages: Vec<Page>,
    /// Writes what stands before a page.
    pub head: fn(Page, &mut Vec<u8>),
    /// Otherwise it states its length, which `pyturso` does not check: it would keep half a database.
    pub is_chunked: bool,
}

impl Download {
    pub async fn send(self, keeper: &Arc<Keeper>) -> Result<Response, WireError> {
        let (this, mut memory) = (Arc::new(self), Reservation::default());
        let (length, count) = ((!this.is_chunked).then(|| this.length()), this.pages.len());
        let overloaded = |why: &str| {
            WireError::new(
                ErrorCode::Overloaded,
                format!("the primary {why}; sync again later"),
            )
        };
        if !memory.try_resize(
            count * size_of::<Page>() + count.min(CHUNKS_HELD * CHUNK_PAGES) * FRAME_BYTES,
        ) {
            return Err(overloaded(
                "has no memory for another download (node.memory)",
            ));
        }
        let place = keeper
            .node
            .downloads
            .clone()
            .acquire_many_owned((count > SMALL_PAGES_MAX).into());
        let place = timeout(WAIT_MAX, place)
            .await
            .map_err(|_| overloaded(&format!("is busy with {DOWNLOADS_MAX} other downloads")))?;
        let mut response = Response::new(match count {
            0 => this.opening.clone().into(),
            1..=CHUNK_PAGES if !this.is_chunked => {
                this.chunk(0, this.opening.clone(), keeper).await?.into()
            }
            _ => this.stream(keeper.clone(), (place, memory)),
        });
        if let Some(length) = length {
            response
                .headers_mut()
                .insert(header::CONTENT_LENGTH, length.into());
        }
        response.headers_mut().insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static("application/octet-stream"),
        );
        forbid_caching(&mut response);
        Ok(response)
    }

    /// A task reads ahead, so that a client which stalls loses what is `held` for it.
    fn stream(self: Arc<Self>, keeper: Arc<Keeper>, held: impl Send + 'static) -> Body {
        let ((chunks, mut queued), count) =
            (mpsc::channel(1), self.pages.len().div_ceil(CHUNK_PAGES));
        tokio::spawn(async move {
            let mut start = self.opening.clone();
            for index in 0..count {
                let Ok(mut chunk) = self.chunk(index, start, &keeper).await else {
                    break;
                };
                // A proxy may turn a cut into a clean end. Clients still notice one within a page.
                start = chunk.split_off(chunk.len() - usize::from(index + 1 < count));
                if keeper.node.frontend.stopping.is_cancelled()
                    || chunks.send_timeout(chunk, STALL_MAX).await.is_err()
                {
                    break;
                }
            }
            drop(held);
        });
        let cut = || io::Error::from(io::ErrorKind::UnexpectedEof);
        Body::from_stream(
            stream::poll_fn(move |context| {
                queued
                    .poll_recv(context)
                    .map(|chunk| Some(chunk.ok_or_else(cut)))
            })
            .take(count),
        )
    }

    /// Appends one to `out`.
    async fn chunk(
        self: &Arc<Self>,
        index: usize,
        mut out: Vec<u8>,
        keeper: &Keeper,
    ) -> tidegate_engine::Result<Vec<u8>> {
        let (this, before) = (self.clone(), out.len());
        let read = move || {
            let pages = this
                .pages
                .chunks(CHUNK_PAGES)
                .nth(index)
                .unwrap_or_default();
            out.reserve(pages.len() * FRAME_BYTES);
            this.files.read(pages, this.head, &mut out)?;
            Ok(out)
        };
        let chunk = blocking(read).await.inspect_err(
            |error| tracing::warn!(database = keeper.source.name, %error, "cannot read the mirror"),
        )?;
        for counter in [&keeper.sent_bytes, &keeper.node.sent_bytes] {
            counter.fetch_add((chunk.len() - before) as u64, Relaxed);
        }
        Ok(chunk)
    }

    fn length(&self) -> usize {
        let mut head = Vec::new();
        let each = self.pages.iter().map(|page| {
            head.clear();
            (self.head)(*page, &mut head);
            head.len() + PAGE_BYTES
        });
        self.opening.len() + each.sum::<usize>()
    }
}

/// The same URL has another answer after the next write.
pub(crate) fn forbid_caching(response: &mut Response) {
    response
        .headers_mut()
        .insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
}

/// For a client whose file no page of this database fits.
pub(crate) fn foreign() -> Response {
    refusal(
        "the local file is a copy of another database, or of this one before a restore: delete it",
    )
}

/// For a file that cannot be synced any more. `advice` ends with deleting it.
pub(crate) fn refusal(advice: &str) -> Response {
    let why =
        format!("{advice} together with the files whose names begin like its own, and sync again");
    json_reply(409, WireError::new(ErrorCode::Refused, why).body())
}
