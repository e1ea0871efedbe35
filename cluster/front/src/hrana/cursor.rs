//! Cursors: a batch whose results are given entry by entry, over HTTP (`POST /v3/cursor`) as
//! lines of JSON, over WebSocket in portions that the client fetches.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderValue, Response, header};
use tidegate_engine::ErrorCode;
use tidegate_engine::Seq;
use tidegate_engine::memory::Reservation;
use tidegate_engine::result::ResultSet;
use tidegate_node::mounted::InUse;
use tokio::sync::{mpsc, watch};
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;

use super::baton::{Holds, Ticket};
use super::pipeline::write_stream_fields;
use super::request::{Batch, CursorRequest, Step};
use super::response::{write_columns, write_row};
use super::stream::{Reply, Stream};
use super::streams::Reserved;
use super::value::write_integer;
use super::{Dialect, lost, relay};
use crate::authentication::{address_of, sender};
use crate::body::{Held, decode};
use crate::error::WireError;
use crate::position::Position;
use crate::results::counted;
use crate::{Frontend, POSITION_HEADER, error_reply, key_of};

/// A piece of the body is sent when it has grown to this size; a smaller body leaves in one.
const PIECE_BYTES: usize = 64 << 10;
/// Pieces waiting for a slow client.
const PIECES_MAX: usize = 4;

/// A batch on its way, one entry at a time.
pub struct CursorRun {
    steps: std::vec::IntoIter<Step>,
    succeeded: Vec<bool>,
    /// See [`Stream::forbidden`].
    forbidden: Option<usize>,
    current: Option<Current>,
}

/// The step whose rows are being given.
struct Current {
    result: ResultSet,
    rows: std::vec::IntoIter<Vec<tidegate_engine::Value>>,
    memory: Reservation,
    /// These rows are a piece of a streamed result.
    has_more: bool,
}

impl Current {
    fn new(mut result: ResultSet, memory: Reservation, has_more: bool) -> Self {
        Self {
            rows: std::mem::take(&mut result.rows).into_iter(),
            result,
            memory,
            has_more,
        }
    }
}

impl CursorRun {
    /// At the batch's start.
    pub fn new(batch: Batch) -> Self {
        Self {
            succeeded: Vec::with_capacity(batch.steps.len()),
            steps: batch.steps.into_iter(),
            forbidden: None,
            current: None,
        }
    }

    /// True while it has rows that count against the memory for results.
    pub(super) fn holds_memory(&self) -> bool {
        let current = self.current.as_ref();
        current.is_some_and(|current| current.memory.bytes() > 0)
    }

    /// Appends the next entry; false at the end. Runs the next step when one is due.
    pub async fn write_next(&mut self, stream: &mut Stream, reply: &mut Reply) -> bool {
        if (self.current.as_ref()).is_some_and(|it| it.has_more && it.rows.as_slice().is_empty())
            && !Box::pin(self.take_piece(stream, reply)).await
        {
            return true;
        }
        if let Some(current) = &mut self.current {
            match current.rows.next() {
                Some(row) => write_row_entry(&mut reply.out, &row, reply.dialect),
                None => {
                    write_step_end(&mut reply.out, &current.result, reply.dialect);
                    super::response::add_scanned(&mut reply.out, stream.rows_scanned());
                    self.current = None;
                }
            }
            return true;
        }
        if self.succeeded.is_empty() {
            let steps = self.steps.as_mut_slice();
            stream.spare_conflicts(steps.iter_mut().map(|step| &mut step.statement));
            self.forbidden = stream.forbidden(steps);
        }
        while let Some(step) = self.steps.next() {
            let number = self.succeeded.len();
            let autocommit = stream.is_autocommit();
            let runs = self.forbidden.is_none_or(|only| only == number)
                && step
                    .condition
                    .is_none_or(|c| c.holds(&self.succeeded, autocommit));
            if !runs {
                self.succeeded.push(false);
                continue;
            }
            // The bound on a whole reply is not meant for streamed ones.
            let full = std::mem::take(&mut reply.out);
            let outcome = stream.execute_for_cursor(step.statement, reply).await;
            reply.out = full;
            let memory = reply.take_memory();
            self.succeeded.push(outcome.is_ok());
            match outcome {
                Ok((result, has_more)) => {
                    write_step_begin(&mut reply.out, number, &result);
                    self.current = Some(Current::new(result, memory, has_more));
                }
                Err(error) => write_step_error(&mut reply.out, number, &error),
            }
            return true;
        }
        false
    }

    /// Goes on with the next piece of the step. False when its error was appended instead.
    async fn take_piece(&mut self, stream: &mut Stream, reply: &mut Reply) -> bool {
        self.current = None;
        match stream.next_rows(reply).await {
            Ok(piece) => {
                let has_more = !piece.rows.is_empty();
                self.current = Some(Current::new(piece, reply.take_memory(), has_more));
            }
            Err(error) => {
                self.succeeded.pop();
                write_step_error(&mut reply.out, self.succeeded.len(), &error);
                self.succeeded.push(false);
            }
        }
        self.current.is_some()
    }
}

/// `/v3/cursor`
pub async fn v3(State(frontend): State<Arc<Frontend>>, request: Request) -> Response<Body> {
    match start(&frontend, request).await {
        Ok(response) => response,
        Err(error) => error_reply(&error),
    }
}

async fn start(frontend: &Arc<Frontend>, request: Request) -> Result<Response<Body>, WireError> {
    let (parts, body) = request.into_parts();
    let who = sender(&parts.extensions)?;
    let body = frontend.bodies.read(&parts.headers, body).await?;
    let CursorRequest { baton, batch } = decode(&body, || CursorRequest::parse(&body)).await??;
    let address = address_of(&parts.extensions);
    if let Some((way, holder)) = frontend.streams.elsewhere(baton.as_deref()) {
        drop(batch);
        return relay::send(&*way, holder, (&who, address), (parts, body)).await;
    }
    let held = body.decoded();
    key_of(&parts.headers, false)?;
    let in_use = frontend.engine.acquire().await?;
    let stream = frontend
        .stream_for(&parts.headers, baton.as_deref(), &who, address)
        .await
        .map_err(|error| lost::for_cursor(error, baton.as_deref(), &batch))?;
    let mut reserved = frontend.streams.reserve(frontend.epoch())?;
    reserved.settings = stream.own_settings();
    let reading = Reading {
        frontend: frontend.clone(),
        ticket: reserved.ticket(),
    };
    let (pieces, mut body) = mpsc::channel::<Bytes>(PIECES_MAX);
    let (made_at, reached) = watch::channel(None);
    let producer = Producer {
        base_url: crate::freshness::base_url(frontend.config.base_url.as_deref(), &parts.headers),
        made_at,
        frontend: frontend.clone(),
        leaves: Some(batch.leaves(stream.holds())),
        reserved: Some(reserved),
        reply: Reply::new(Dialect::Turso, frontend.reply_bytes_max),
        pieces,
        _held: held,
        _in_use: in_use,
    };
    tokio::spawn(producer.run(stream, CursorRun::new(batch)));
    let first = body.recv().await.unwrap_or_default();
    // Nearly all bodies are one piece: known length, one write.
    let body = match body.recv().await {
        None => Body::from(first),
        Some(second) => {
            let head = tokio_stream::iter([first, second]);
            let pieces = head.chain(ReceiverStream::new(body));
            Body::from_stream(pieces.map(move |piece| {
                let _until_the_last = &reading;
                Ok::<_, std::convert::Infallible>(piece)
            }))
        }
    };
    let mut response = Response::new(body);
    // Its batch may yet begin a transaction.
    response.extensions_mut().insert(crate::reply::Continued);
    let headers = response.headers_mut();
    headers.insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("application/json"),
    );
    let head = frontend.head();
    let position = reached.borrow().map_or(head, |at| head.max(at));
    headers.insert(POSITION_HEADER, frontend.header_of(position));
    Ok(response)
}

/// Lives as long as the client reads the reply.
struct Reading {
    frontend: Arc<Frontend>,
    ticket: Ticket,
}

impl Drop for Reading {
    fn drop(&mut self) {
        self.frontend.streams.answer_was_read(self.ticket);
    }
}

/// Runs a cursor's batch beside the reply. If the client goes away the batch stops, the
/// stream is dropped and an open transaction rolled back.
struct Producer {
    base_url: Option<String>,
    frontend: Arc<Frontend>,
    /// What the stream will hold at most, until the client has its baton.
    leaves: Option<Holds>,
    reserved: Option<Reserved>,
    reply: Reply,
    pieces: mpsc::Sender<Bytes>,
    /// Of the pieces so far.
    made_at: watch::Sender<Option<Position>>,
    /// Memory of its batch.
    _held: Option<Held>,
    _in_use: Option<InUse>,
}

impl Producer {
    /// Takes what is written. The first line has the baton, for a stream that holds this; where the client has it
    /// already, there is none.
    fn take_piece(&mut self, holds: Option<Holds>) -> Bytes {
        self.made_at.send_replace(self.reply.made_at);
        let written = std::mem::take(&mut self.reply.out);
        let (Some(holds), Some(reserved)) = (holds, &mut self.reserved) else {
            return counted(written, Reservation::default());
        };
        // Its statements may have waited for the next epoch.
        reserved.epoch = self.frontend.epoch();
        let baton = self.frontend.streams.baton(reserved, holds);
        let mut piece = Vec::with_capacity(written.len() + 256);
        write_stream_fields(
            &mut piece,
            &self.frontend,
            Some(&baton),
            self.base_url.as_deref(),
        );
        // It has no comma before its first field.
        piece[0] = b'{';
        piece.extend_from_slice(b"}\n");
        piece.extend_from_slice(&written);
        counted(piece, Reservation::default())
    }

    async fn run(mut self, mut stream: Stream, mut cursor: CursorRun) {
        let mut engine = self.frontend.engine.clone();
        let pieces = self.pieces.clone();
        loop {
            let more = tokio::select! {
                more = cursor.write_next(&mut stream, &mut self.reply) => more,
                () = pieces.closed() => return,
            };
            if !more {
                break;
            }
            self.reply.out.push(b'\n');
            if self.reply.out.len() >= PIECE_BYTES {
                let leaves = self.leaves.take();
                let piece = self.take_piece(leaves);
                let permit = tokio::select! {
                    permit = pieces.reserve() => permit,
                    () = engine.closed() => {
                        drop(stream);
                        return self.break_off(piece).await;
                    }
                };
                match permit {
                    Ok(permit) => permit.send(piece),
                    Err(_) => return,
                }
            }
        }
        write_terminator(&mut self.reply.out, self.reply.position);
        let holds = self.leaves.is_some().then(|| stream.holds());
        if let Some(reserved) = &mut self.reserved {
            reserved.is_in_transaction = !stream.is_autocommit();
            reserved.settings = stream.own_settings();
        }
        let last = self.take_piece(holds);
        // Before the end is sent: the client may use its baton as soon as it sees that.
        if let Some(reserved) = self.reserved.take() {
            let ticket = reserved.ticket();
            self.frontend.streams.fill(reserved, stream);
            // A client that left before this has read all that it ever will.
            if pieces.is_closed() {
                self.frontend.streams.answer_was_read(ticket);
            }
        }
        self.pieces.send(last).await.ok();
    }

    /// A client that reads slowly must not keep a database from being closed. It gets what there is,
    /// and hears that this is not all.
    async fn break_off(self, piece: Bytes) {
        let mut last = Vec::from(piece);
        let error = WireError::new(
            ErrorCode::Indeterminate,
            "this node closed its database before everything was read. Statements whose end was not reported may \
             or may not have taken effect",
        );
        last.extend_from_slice(br#"{"type":"error","error":"#);
        error.write(&mut last);
        last.extend_from_slice(b"}\n");
        self.pieces.send(last.into()).await.ok();
    }
}

impl Drop for Producer {
    fn drop(&mut self) {
        if let Some(reserved) = self.reserved.take() {
            self.frontend.streams.abandon(reserved);
        }
    }
}

fn write_step_begin(out: &mut Vec<u8>, step: usize, result: &ResultSet) {
    write_integer(
        out,
        format_args!(r#"{{"type":"step_begin","step":{step},"cols":"#),
    );
    write_columns(out, &result.columns);
    out.push(b'}');
}

fn write_row_entry(out: &mut Vec<u8>, row: &[tidegate_engine::Value], dialect: Dialect) {
    out.extend_from_slice(br#"{"type":"row","row":"#);
    write_row(out, row, dialect);
    out.push(b'}');
}

/// The row id is a number for Turso's clients and a string for libSQL's.
fn write_step_end(out: &mut Vec<u8>, result: &ResultSet, dialect: Dialect) {
    let changes = result.changes;
    write_integer(
        out,
        format_args!(r#"{{"type":"step_end","affected_row_count":{changes},"last_insert_rowid":"#),
    );
    match (result.last_insert_rowid, dialect) {
        (Some(id), Dialect::Turso) => write_integer(out, id),
        (id, _) => super::response::write_quoted(out, id),
    }
    out.push(b'}');
}

fn write_step_error(out: &mut Vec<u8>, step: usize, error: &WireError) {
    write_integer(
        out,
        format_args!(r#"{{"type":"step_error","step":{step},"error":"#),
    );
    error.write(out);
    out.push(b'}');
}

fn write_terminator(out: &mut Vec<u8>, position: Option<Seq>) {
    out.extend_from_slice(br#"{"type":"replication_index","replication_index":"#);
    match position {
        Some(position) => write_integer(out, position),
        None => out.extend_from_slice(b"null"),
    }
    out.extend_from_slice(b"}\n");
}
