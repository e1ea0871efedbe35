//! Turso's protocol: a header and then pages, each a protobuf message behind its length.
//!
//! A client remembers a **revision**, here `DATABASE:MIRROR:FRAMES:COLUMNS`.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::response::Response;
use prost::Message;
use prost::encoding::{WireType, encode_key, encode_varint, encoded_len_varint, key_len, uint32};
use tidegate_engine::ErrorCode;
use tidegate_engine::{Role, Seq};
use tidegate_front::error::WireError;
use tokio::time::{Instant, timeout_at};

use crate::download::{Download, foreign, refusal};
use crate::keeper::Keeper;
use crate::pages::{PAGE_BYTES, Page};

/// The longest wait for a change. A poll checks in between that this node still serves the database.
const POLL_MAX: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_secs(1);

const PROTOCOL_OF_PAGES: i32 = 1;

/// A wish for compression or for a logical log is left out: the answer says what it is.
#[derive(Message)]
struct Question {
    #[prost(string, tag = "2")]
    wanted_revision: String,
    #[prost(string, tag = "3")]
    revision: String,
    #[prost(uint32, tag = "4")]
    poll_ms: u32,
    #[prost(bytes, tag = "5")]
    wanted_pages: Bytes,
    #[prost(string, tag = "7")]
    wanted_query: String,
}

#[derive(Message)]
struct Header {
    #[prost(string, tag = "1")]
    revision: String,
    #[prost(uint32, tag = "2")]
    pages: u32,
    #[prost(message, optional, tag = "3")]
    uncompressed: Option<()>,
    #[prost(int32, tag = "8")]
    protocol: i32,
}

pub(crate) async fn pull(
    keeper: &Arc<Keeper>,
    body: Bytes,
    may_push: bool,
) -> Result<Response, WireError> {
    let question = Question::decode(body).map_err(|error| {
        WireError::new(
            ErrorCode::Malformed,
            format!("not a request for updates: {error}"),
        )
    })?;
    if !(question.wanted_revision.is_empty()
        && question.wanted_pages.is_empty()
        && question.wanted_query.is_empty())
    {
        let why = "Tidegate sends only whole databases: turn off the client's partial sync and its threshold for pulls";
        return Err(WireError::new(ErrorCode::Refused, why));
    }
    let frontend = &keeper.source.frontend;
    let database = format!("{}:", frontend.status.borrow().cluster_id);
    if !question.revision.is_empty() && !question.revision.starts_with(&database) {
        return Ok(foreign());
    }
    let (place, columns) = question.revision.rsplit_once(':').unwrap_or_default();
    let deadline = Instant::now() + Duration::from_millis(question.poll_ms.into()).min(POLL_MAX);
    loop {
        let open = frontend.engine.acquire().await?;
        let seen = frontend.engine.get().map(|it| it.head().borrow().seq);
        let state = keeper.current_without_searches().await?;
        drop(open);
        let mirror = format!("{database}{}:", state.files.name());
        let held = place
            .strip_prefix(&mirror)
            .and_then(|it| it.parse().ok())
            .filter(|it| state.size_after(*it).is_some());
        if held.is_none()
            && may_push
            && let Some(change) = state.files.columns.change_since(columns)
        {
            return Ok(refusal(&format!(
                "{change}, so a pull would put unsent changes into wrong columns. \
                 Push them first, and follow the error if that fails. Then delete the local file"
            )));
        }
        if held != Some(state.frames) || !has_news_before(keeper, seen, deadline).await {
            let header = Header {
                revision: format!("{mirror}{}:{}", state.frames, state.files.columns.text),
                pages: state.size_after(state.frames).unwrap_or(0),
                uncompressed: Some(()),
                protocol: PROTOCOL_OF_PAGES,
            };
            let (opening, pages) = (header.encode_length_delimited_to_vec(), state.newest(held));
            return Download {
                opening,
                pages,
                head,
                files: state.files,
                is_chunked: true,
            }
            .send(keeper)
            .await;
        }
    }
}

/// Waits until the database has left the position `seen`, or is no longer served here. The wait neither opens the database
/// nor keeps it open: whoever writes to it opens it.
async fn has_news_before(keeper: &Keeper, seen: Option<Seq>, deadline: Instant) -> bool {
    let (source, node) = (&keeper.source, &keeper.node.frontend);
    let mut slot = source.frontend.engine.clone();
    while Instant::now() < deadline {
        let written = async {
            loop {
                let mut head = slot.opened().await.head();
                let moved = async { head.wait_for(|it| Some(it.seq) != seen).await.is_ok() };
                tokio::select! {
                    biased;
                    true = moved => break,
                    () = slot.closed() => {}
                }
            }
        };
        let look = deadline.min(Instant::now() + LOOK_EVERY);
        let is_written = timeout_at(look, written).await.is_ok();
        let leads = node
            .engine
            .get()
            .is_some_and(|it| it.role() == Role::Primary);
        if is_written || !leads || node.stopping.is_cancelled() || (source.check)().is_err() {
            return true;
        }
    }
    false
}

/// A page's message up to its contents. Field 1 counts pages from zero, and field 2 holds the page.
fn head(page: Page, out: &mut Vec<u8>) {
    let (index, bytes) = (page.number - 1, PAGE_BYTES as u64);
    encode_varint(
        (uint32::encoded_len(1, &index) + key_len(2) + encoded_len_varint(bytes)) as u64 + bytes,
        out,
    );
    uint32::encode(1, &index, out);
    encode_key(2, WireType::LengthDelimited, out);
    encode_varint(bytes, out);
}
