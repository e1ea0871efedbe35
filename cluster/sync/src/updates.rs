//! Turso's protocol: a header and then pages, each a protobuf message behind its length.
//!
//! A client remembers a **revision**, here `DATABASE:MIRROR:FRAMES:COLUMNS`.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::response::Response;
use prost::Message;
use prost::encoding::{WireType, encode_key, encode_varint, encoded_len_varint, key_len, uint32};
use tidegate_front::error::WireError;
use tokio::time::{Instant, timeout_at};

use crate::download::{Download, foreign, refusal};
use crate::keeper::Keeper;
use crate::pages::{PAGE_BYTES, Page};

/// The longest wait for a change. The database is looked at in between, because it may have been closed or moved.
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
            "TIDEGATE_MALFORMED",
            format!("not a request for updates: {error}"),
        )
    })?;
    if !(question.wanted_revision.is_empty()
        && question.wanted_pages.is_empty()
        && question.wanted_query.is_empty())
    {
        let why = "Tidegate sends only whole databases: turn off the client's partial sync and its threshold for pulls";
        return Err(WireError::new("TIDEGATE_REFUSED", why));
    }
    let frontend = &keeper.source.frontend;
    let database = format!("{}:", frontend.status.borrow().cluster_id);
    if !question.revision.is_empty() && !question.revision.starts_with(&database) {
        return Ok(foreign());
    }
    let (place, columns) = question.revision.rsplit_once(':').unwrap_or_default();
    let deadline = Instant::now() + Duration::from_millis(question.poll_ms.into()).min(POLL_MAX);
    loop {
        let changes = frontend.engine.get().map(|engine| engine.head());
        let state = keeper.current_without_searches().await?;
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
        if held != Some(state.frames) || Instant::now() >= deadline {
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
        if let Some(mut changes) = changes {
            timeout_at(deadline.min(Instant::now() + LOOK_EVERY), changes.changed())
                .await
                .ok();
        }
    }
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
