//! libSQL's protocol. A client remembers a generation and a frame, and walks through the generations one by one.
//!
//! A mirror has two. The first holds its base as one transaction, which replaces whatever the client had, and the second
//! its write-ahead log. Those of earlier mirrors appear to have ended.
//!
//! A new file begins with the newest pages, and the frames that precede it carry only those. So a new client gets no row that was deleted.

use std::sync::Arc;

use axum::body::Bytes;
use axum::response::Response;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::json;
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_front::json_reply;
use tidegate_node::blocking::blocking;

use crate::download::{Download, foreign};
use crate::keeper::Keeper;
use crate::pages::{FRAME_BYTES, FRAME_HEADER_BYTES, Page, State};

/// What a client reads of a frame's header. It computes the salts and checksums itself.
const FIELDS_BYTES: usize = 8;

#[derive(Serialize, JsonSchema)]
pub struct Generation {
    current_generation: u32,
}

/// The generation has no further frame.
#[derive(Serialize, JsonSchema)]
pub struct EndOfFrames {
    generation: u32,
}

#[derive(Serialize, JsonSchema)]
pub struct FramesConfirmed {
    status: &'static str,
    generation: u32,
    max_frame_no: u32,
}

pub(crate) async fn info(keeper: &Arc<Keeper>) -> Result<Response, WireError> {
    let current_generation = keeper.current().await?.files.generations.current;
    Ok(reply(200, &Generation { current_generation }))
}

pub(crate) async fn export(keeper: &Arc<Keeper>, generation: u32) -> Result<Response, WireError> {
    let Some(state) = keeper
        .last()
        .filter(|it| it.files.generations.current == generation)
    else {
        return Err(WireError::new(
            ErrorCode::Stale,
            "this mirror has been replaced: sync again",
        ));
    };
    Download {
        opening: Vec::new(),
        pages: state.export(),
        head: |_, _| {},
        files: state.files,
        is_chunked: false,
    }
    .send(keeper)
    .await
}

/// For a client that has so many frames of this generation.
pub(crate) async fn pull(
    keeper: &Arc<Keeper>,
    generation: u32,
    held: u32,
) -> Result<Response, WireError> {
    let ended = |current: u32| {
        if current == generation {
            keeper.rounds.close((generation, held));
        }
        Ok(reply(
            400,
            &EndOfFrames {
                generation: current,
            },
        ))
    };
    if keeper.rounds.may_end((generation, held)).await {
        return ended(generation);
    }
    let is_on_its_way = |it: &State| {
        (it.files.generations.first..it.files.generations.current - 1).contains(&generation)
    };
    let state = match keeper.last().filter(is_on_its_way) {
        Some(state) => state,
        None => keeper.current().await?,
    };
    let current = state.files.generations.current;
    let pages = match current.checked_sub(generation) {
        Some(0) if state.size_after(held).is_some() => state.log(held),
        Some(1) if held == 0 => state.base().collect(),
        Some(1) if held == state.files.base_pages => Vec::new(),
        _ if is_on_its_way(&state) => Vec::new(),
        _ => return Ok(foreign()),
    };
    match pages.last().map(|last| last.frame) {
        None => return ended(current),
        Some(0) => keeper.rounds.close((current, 0)),
        Some(last) => keeper.rounds.join((current, last)),
    }
    Download {
        opening: Vec::new(),
        pages,
        head,
        files: state.files,
        is_chunked: false,
    }
    .send(keeper)
    .await
}

/// Changes nothing. An `offline` client that was killed before it could note what it had pulled takes those frames for its
/// own, and syncs no more until they are confirmed.
pub(crate) async fn push(
    keeper: &Arc<Keeper>,
    generation: u32,
    held: u32,
    body: Bytes,
) -> Result<Response, WireError> {
    let (state, count) = (keeper.current().await?, body.len() / FRAME_BYTES);
    let compare = move || {
        let (frames, rest) = body.as_chunks::<FRAME_BYTES>();
        let pages = frames.iter().map(|it| {
            (
                u32::from_be_bytes([it[0], it[1], it[2], it[3]]),
                &it[FRAME_HEADER_BYTES..],
            )
        });
        let is_own = match state.files.generations.current.checked_sub(generation) {
            Some(0) => state.has_given(held, pages),
            Some(1) => state.has_in_base(held, pages),
            _ => false,
        };
        Ok(is_own && rest.is_empty())
    };
    if count > 0 && blocking(compare).await? {
        let last = held + u32::try_from(count).unwrap_or(0);
        keeper.rounds.close((generation, last));
        return Ok(reply(
            200,
            &FramesConfirmed {
                status: "ok",
                generation,
                max_frame_no: last,
            },
        ));
    }
    let why = "Tidegate accepts no pushed pages: open the client without `offline`, so that it sends its writes as SQL. \
               To sync this file again, delete it together with its -wal, -shm and -info files";
    Err(WireError::new(ErrorCode::Forbidden, why))
}

fn head(page: Page, out: &mut Vec<u8>) {
    out.extend(
        [page.number, page.commit]
            .map(u32::to_be_bytes)
            .as_flattened(),
    );
    out.extend([0; FRAME_HEADER_BYTES - FIELDS_BYTES]);
}

fn reply(status: u16, body: &impl Serialize) -> Response {
    let mut response = json_reply(status, json!(body).to_string().into_bytes());
    crate::download::forbid_caching(&mut response);
    response
}
