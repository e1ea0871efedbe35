//! WebSocket: `hrana1`, `hrana2` and `hrana3` in JSON.
//!
//! One connection carries many streams. Each stream is a task with a queue, so its requests
//! run in order while streams run beside each other; stored SQL belongs to the connection
//! and is put in before a request is queued. At most [`OUTSTANDING_MAX`] requests are under
//! way; beyond that the connection is not read, and TCP holds the client back. Their bytes count
//! in the budget of request bodies until they are answered.

mod intake;
mod lone_begins;
mod relay;
mod socket;
mod task;

use std::collections::HashMap;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::{Request as HttpRequest, State};
use axum::http::{Response, header};
use axum::response::IntoResponse;
use futures_util::future::{BoxFuture, poll_immediate};
use futures_util::{SinkExt, StreamExt};
use serde::Deserialize;
use std::borrow::Cow;
use tidegate_access::auth::{Principal, Who};
use tidegate_engine::ErrorCode;
use tidegate_engine::memory::claims::kept::Total;
use tidegate_engine::parsing::aside;
use tidegate_engine::request_cost::SCAN_SPEEDUP;
use tidegate_engine::{Freshness, Rights};
use tidegate_replica::link::Link;
use tokio::sync::mpsc;
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::{Error, Message};

use super::request::{self, Malformed, Request, Sql, WireRequest};
use super::stream::StoredSql;
use super::value::write_integer;
use crate::authentication::Caller;
use crate::body::{Held, UNCLAIMED_JSON_BYTES, claim_to_decode};
use crate::error::WireError;
use crate::listener::Place;
use crate::{Frontend, error_reply};
use lone_begins::LoneBegins;
pub use relay::{Whereabouts, serve_relayed};
use socket::{WebSocket, send};
use task::StreamTask;

/// Requests of one connection that are queued or run.
const OUTSTANDING_MAX: usize = 256;
/// An open stream takes about this much, with its task and its queue.
const STREAM_BYTES: usize = 16 << 10;
/// Answers that wait for a slow client; behind them its streams wait.
const REPLIES_MAX: usize = 4;
/// Entries of one fetch, whatever the client asks for.
const FETCH_ENTRIES_MAX: u32 = 10_000;
/// A client that must say who it is does so within this time.
const HELLO_MAX: Duration = Duration::from_secs(5);
/// A client that has said goodbye closes its side within this time.
const GOODBYE_MAX: Duration = Duration::from_secs(2);
/// Close code of a protocol error.
const PROTOCOL_ERROR: u16 = 1002;
/// Close code for a client that fails authentication.
const NOT_LET_IN: u16 = 1008;
/// Close code of a server that goes away.
const GOING_AWAY: u16 = 1001;

/// The code and reason of a close that follows the answers to all requests that have run.
type Ending = (u16, &'static str);

const DEPARTED: Ending = (
    GOING_AWAY,
    "the database is on another shard now: connect again",
);
const STOPPING: Ending = (GOING_AWAY, "the node is shutting down");
const REMOVED: Ending = (GOING_AWAY, "the node is not a member of the cluster");
const NO_ROOM: Ending = (
    1013,
    "TIDEGATE_OVERLOADED: no memory for this message (node.memory); it was not run. Send less, or try again",
);
const NEVER_FITS: Ending = (
    1009,
    "TIDEGATE_TOO_LARGE: this message exceeds 3/8 of node.memory; it was not run. Send less at once",
);

/// The streams of all connections.
static STREAMS: Total = Total::new();

/// In a request's extensions: finds the connection's named database, once its client has authenticated.
#[derive(Clone)]
pub struct Lookup(Arc<dyn Fn() -> BoxFuture<'static, Found> + Send + Sync>);

type Found = Result<Arc<Frontend>, WireError>;

/// The code and reason of a Close frame.
type Close = (u16, String);

/// How a connection finds its database.
#[derive(Default)]
struct Outset {
    whereabouts: Option<Arc<dyn Whereabouts>>,
    lookup: Option<Lookup>,
}

impl Lookup {
    /// With this function.
    pub fn new<F: Future<Output = Found> + Send + 'static>(
        find: impl Fn() -> F + Send + Sync + 'static,
    ) -> Self {
        Self(Arc::new(move || Box::pin(find())))
    }
}

/// `GET /`: a WebSocket if the client asks for one, a word of greeting otherwise.
pub async fn or_greeting(
    State(frontend): State<Arc<Frontend>>,
    request: HttpRequest,
) -> Response<Body> {
    if !request.headers().contains_key(header::UPGRADE) {
        let text = "This port serves Hrana: POST /v3/pipeline, /v2/pipeline, /v3/cursor, or a WebSocket.\n";
        return text.into_response();
    }
    let (mut parts, _) = request.into_parts();
    let caller = match Caller::of(&parts.extensions, &parts.headers) {
        Ok(caller) => caller,
        Err(error) => return error_reply(&error),
    };
    let (response, opening) = match socket::accept(&mut parts, (&frontend.config).into()).await {
        Ok(accepted) => accepted,
        Err(rejection) => return rejection.into_response(),
    };
    let place = parts.extensions.remove::<Place>().map(Place::upgrade);
    let outset = Outset {
        whereabouts: parts.extensions.remove(),
        lookup: parts.extensions.remove(),
    };
    tokio::spawn(async move {
        let _place = place;
        if let Some(socket) = opening.open().await {
            Connection::new(frontend, caller)
                .run(socket, outset, Box::pin(std::future::pending()))
                .await;
        }
    });
    response
}

/// Returns how the connection ends, if a read has failed because the node had no memory for the message.
fn refusal_in(error: &Error) -> Option<Ending> {
    match error {
        Error::Io(error) if error.kind() == ErrorKind::OutOfMemory => Some(NO_ROOM),
        Error::Io(error) if error.kind() == ErrorKind::FileTooLarge => Some(NEVER_FITS),
        _ => None,
    }
}

#[derive(Deserialize)]
struct WireMessage<'a> {
    #[serde(borrow)]
    r#type: Cow<'a, str>,
    request_id: Option<i32>,
    #[serde(borrow)]
    request: Option<WireRequest<'a>>,
    /// Of `hello`: the client's token.
    jwt: Option<String>,
}

/// The part of a message that is decoded in order to refuse it.
#[derive(Deserialize)]
struct WireId {
    request_id: Option<i32>,
    request: Option<WireStreamId>,
}

#[derive(Deserialize)]
struct WireStreamId {
    stream_id: Option<i32>,
}

struct Connection {
    frontend: Arc<Frontend>,
    stored: StoredSql,
    streams: HashMap<i32, mpsc::Sender<Work>>,
    /// Stream of each open cursor; one for each stream, which can do nothing else meanwhile.
    cursors: HashMap<i32, i32>,
    lone_begins: LoneBegins,
    replies: mpsc::Sender<Bytes>,
    greeted: bool,
    caller: Caller,
}

/// A request for a stream's task.
struct Work {
    request_id: i32,
    kind: Kind,
    rights: Rights,
    freshness: Freshness,
    /// Memory of the message that asked for it.
    held: Held,
}

/// Who answers a request: the stream behind this queue, or nobody because it is done.
type Dispatched = Option<(mpsc::Sender<Work>, Kind)>;

enum Kind {
    Request(Request),
    OpenCursor(i32, request::Batch),
    FetchCursor(i32, u32),
    CloseCursor,
    Close,
}

impl Connection {
    fn new(frontend: Arc<Frontend>, caller: Caller) -> Self {
        Self {
            frontend,
            stored: StoredSql::default(),
            streams: HashMap::new(),
            cursors: HashMap::new(),
            lone_begins: LoneBegins::default(),
            // Replaced by `run`, which owns the other end.
            replies: mpsc::channel(1).0,
            greeted: false,
            caller,
        }
    }

    async fn run(
        mut self,
        mut socket: WebSocket,
        mut outset: Outset,
        mut departure: BoxFuture<'static, ()>,
    ) {
        let (replies, mut answered) = mpsc::channel(REPLIES_MAX);
        self.replies = replies;
        let stopping = self.frontend.stopping.clone();
        let removal = self.frontend.removal();
        let (mut outstanding, mut ending) = (0, None::<Ending>);
        let mut too_late = std::pin::pin!(tokio::time::sleep(HELLO_MAX));
        let close = loop {
            if let Some((code, why)) = ending.filter(|_| outstanding == 0) {
                break (code, why.into());
            }
            let is_stopping = ending.is_some();
            tokio::select! {
                message = socket.next(), if outstanding < OUTSTANDING_MAX && !is_stopping => {
                    let message = match message {
                        Some(Ok(message)) => message,
                        Some(Err(error)) if let Some(refusal) = refusal_in(&error) => {
                            ending = Some(refusal);
                            continue;
                        }
                        _ => return,
                    };
                    if poll_immediate(&mut departure).await.is_some() {
                        ending = Some(DEPARTED);
                        continue;
                    }
                    tidegate_replica::rounds::enter(message.len()).await;
                    let handled = match &message {
                        Message::Text(text) => self.take(text.as_bytes()).await,
                        Message::Binary(caller) if self.caller.is_relayed() => {
                            let Ok(caller) = request::parse(caller) else { return };
                            self.caller = Caller::relayed(&caller);
                            continue;
                        }
                        Message::Binary(_) => Err(Malformed("binary messages are not supported".into())),
                        Message::Close(_) => return say_goodbye(socket).await,
                        Message::Ping(_) | Message::Pong(_) | Message::Frame(_) => continue,
                    };
                    drop(message);
                    if self.greeted {
                        match self.settle(&mut outset, &mut departure).await {
                            Ok(None) => {}
                            Ok(Some((link, told))) => return Box::pin(relay::run(self, socket, link, told)).await,
                            Err(error) => {
                                send(&mut socket, greeting(Some(error)).into()).await.ok();
                                break (NOT_LET_IN, "the database is not available".into());
                            }
                        }
                    }
                    match handled {
                        Ok(Some(now)) => {
                            if send(&mut socket, now.into()).await.is_err() { return }
                            if !self.greeted { break (NOT_LET_IN, "authentication failed".into()) }
                        }
                        Ok(None) => outstanding += 1,
                        Err(malformed) => break (PROTOCOL_ERROR, malformed.to_string()),
                    }
                }
                Some(reply) = answered.recv() => {
                    outstanding -= 1;
                    if send(&mut socket, reply).await.is_err() { return }
                }
                () = &mut too_late, if !self.greeted && self.caller.is_asked() => {
                    break (NOT_LET_IN, "authentication failed".into());
                }
                // What is under way is answered still.
                () = stopping.cancelled(), if !is_stopping => ending = Some(STOPPING),
                () = removal.cancelled(), if !is_stopping => ending = Some(REMOVED),
                () = &mut departure, if !is_stopping => ending = Some(DEPARTED),
            }
        };
        let code = close.0;
        send_close(&mut socket, close).await;
        // Clients send requests right behind `hello`. Closing with those unread resets the connection, and loses the error.
        if code == NOT_LET_IN || ending == Some(DEPARTED) {
            drop((self, answered));
            say_goodbye(socket).await;
        }
    }

    /// Finds the database after the first `hello`. If it is on another shard: the link there, and the caller that it is for.
    async fn settle(
        &mut self,
        outset: &mut Outset,
        departure: &mut BoxFuture<'static, ()>,
    ) -> Result<Option<(Link, Principal)>, WireError> {
        if let Some(whereabouts) = outset.whereabouts.take() {
            if whereabouts.may_be_elsewhere() {
                let caller = self.caller.principal()?;
                if let Some(link) = whereabouts.reach(caller.clone()).await? {
                    return Ok(Some((link, caller)));
                }
            }
            *departure = whereabouts.departure();
        }
        if let Some(Lookup(find)) = outset.lookup.take() {
            self.frontend = find().await?;
        }
        Ok(None)
    }

    /// Handles a message: an immediate reply, or `None` when a stream will answer.
    async fn take(&mut self, text: &[u8]) -> Result<Option<Vec<u8>>, Malformed> {
        let held = self.frontend.bodies.hold(text.len());
        let claimed = match &held {
            // Only a message that the budget counts may wait.
            Err(error) if text.len() > UNCLAIMED_JSON_BYTES => Err(error.clone()),
            _ => claim_to_decode(text).await,
        };
        let effort = text.len() / SCAN_SPEEDUP;
        let claim = match claimed {
            Ok(claim) => claim,
            Err(error) => return aside(effort, || self.refuse(text, error)).map(Some),
        };
        let message: WireMessage<'_> = aside(effort, || request::parse(text))?;
        match (message.r#type.as_ref(), message.request_id, message.request) {
            ("hello", _, _) => {
                self.caller.says(message.jwt);
                self.caller.prepare().await;
                let known = self.caller.identify();
                self.greeted = known.is_ok();
                Ok(Some(greeting(known.err())))
            }
            ("request", Some(id), Some(request)) if self.greeted => {
                self.caller.prepare().await;
                let kind = request.r#type.clone().into_owned();
                if held.is_err() {
                    self.end_streams(request.stream_id);
                }
                let queued = held.map_err(Failure::from).and_then(|held| {
                    // A client whose token is no longer valid loses its open streams.
                    let (who, freshness) = self
                        .caller
                        .identify_with_level()
                        .inspect_err(|_| self.greeted = false)?;
                    let rights = who.role.rights();
                    let dispatched = aside(effort, || self.dispatch(&kind, request, &who))?;
                    // The stream may need the same turn to overtake.
                    drop(claim);
                    let queued = dispatched.map(|(stream, kind)| {
                        let work = Work {
                            request_id: id,
                            kind,
                            rights,
                            freshness,
                            held,
                        };
                        // The queue has capacity for every outstanding request, so it is never full.
                        stream.try_send(work).map_err(|_| lost())
                    });
                    Ok(queued.transpose()?)
                });
                match queued {
                    Ok(Some(())) => Ok(None),
                    Ok(None) => Ok(Some(ok(id, &kind, |_| ()))),
                    Err(Failure::Answer(error)) => Ok(Some(failed(id, &error))),
                    Err(Failure::Protocol(malformed)) => Err(malformed),
                }
            }
            ("request", ..) if !self.greeted => Err(Malformed("`hello` must come first".into())),
            (other, ..) => Err(Malformed(format!("`{other}` is not a complete message"))),
        }
    }

    /// Answers a message that the node has no memory to decode.
    fn refuse(&mut self, text: &[u8], error: WireError) -> Result<Vec<u8>, Malformed> {
        let message = request::parse::<WireId>(text)?;
        if let Some(id) = message.request_id {
            self.end_streams(message.request.and_then(|it| it.stream_id));
            return Ok(failed(id, &error));
        }
        self.greeted = false;
        Ok(greeting(Some(error)))
    }

    /// Ends the stream of a refused request, or all if it names none, because later requests may rely on it.
    /// Those that are queued already still run.
    fn end_streams(&mut self, named: Option<i32>) {
        for (id, queue) in &mut self.streams {
            if named.is_none_or(|named| named == *id) {
                *queue = mpsc::channel(1).0;
            }
        }
    }

    fn dispatch(
        &mut self,
        kind: &str,
        wire: WireRequest<'_>,
        who: &Who,
    ) -> Result<Dispatched, Failure> {
        let stream = wire.stream_id;
        match kind {
            "open_stream" => {
                self.open_stream(needed(stream, "stream_id")?, who)?;
                Ok(None)
            }
            "close_stream" => {
                let stream = needed(stream, "stream_id")?;
                self.cursors.retain(|_, of| *of != stream);
                self.lone_begins.close(stream);
                let queue = self.streams.remove(&stream);
                let queue = queue.filter(|queue| !queue.is_closed());
                Ok(queue.map(|queue| (queue, Kind::Close)))
            }
            "open_cursor" => self.open_cursor(wire),
            "fetch_cursor" => {
                let cursor = needed(wire.cursor_id, "cursor_id")?;
                let count = wire.max_count.unwrap_or(FETCH_ENTRIES_MAX);
                let stream = *self.cursors.get(&cursor).ok_or_else(|| no_cursor(cursor))?;
                self.stream(stream, Kind::FetchCursor(cursor, count))
            }
            "close_cursor" => {
                let cursor = needed(wire.cursor_id, "cursor_id")?;
                match self.cursors.remove(&cursor) {
                    Some(stream) => self.stream(stream, Kind::CloseCursor),
                    None => Ok(None),
                }
            }
            _ => self.dispatch_request(wire.decode()?, stream),
        }
    }

    fn open_cursor(&mut self, wire: WireRequest<'_>) -> Result<Dispatched, Failure> {
        let stream = needed(wire.stream_id, "stream_id")?;
        let cursor = needed(wire.cursor_id, "cursor_id")?;
        if self.cursors.contains_key(&cursor) || self.cursors.values().any(|of| *of == stream) {
            let message =
                format!("cursor {cursor}, or another of stream {stream}, is open: close it first");
            return Err(WireError::new(ErrorCode::Malformed, message).into());
        }
        let mut batch = wire.into_batch()?;
        for step in &mut batch.steps {
            self.resolve(&mut step.statement.sql)?;
        }
        let queued = self.stream(stream, Kind::OpenCursor(cursor, batch))?;
        self.cursors.insert(cursor, stream);
        Ok(queued)
    }

    fn dispatch_request(
        &mut self,
        mut request: Request,
        stream: Option<i32>,
    ) -> Result<Dispatched, Failure> {
        match &mut request {
            Request::StoreSql(sql_id, sql) => {
                let stored = self.stored.store(*sql_id, std::mem::take(sql));
                if stored.as_ref().is_err_and(|error| error.status() == 503) {
                    self.end_streams(None);
                }
                stored?;
                return Ok(None);
            }
            Request::CloseSql(sql_id) => {
                self.stored.close(*sql_id);
                return Ok(None);
            }
            Request::Execute(statement) => self.resolve(&mut statement.sql)?,
            Request::Batch(batch) => {
                for step in &mut batch.steps {
                    self.resolve(&mut step.statement.sql)?;
                }
            }
            Request::Sequence(sql) | Request::Describe(sql) => self.resolve(sql)?,
            Request::GetAutocommit => {}
            Request::Close => {
                return Err(Malformed("`close` is not a WebSocket request".into()).into());
            }
        }
        self.stream(needed(stream, "stream_id")?, Kind::Request(request))
    }

    fn open_stream(&mut self, stream: i32, who: &Who) -> Result<(), Failure> {
        if self.streams.contains_key(&stream) {
            return Err(Malformed(format!("stream {stream} is open already")).into());
        }
        let max = self.frontend.config.websocket_streams_max;
        if self.streams.len() >= max {
            let message = format!("a connection has at most {max} streams");
            return Err(WireError::new(ErrorCode::Overloaded, message).into());
        }
        let memory = (STREAMS.try_keep(STREAM_BYTES)).ok_or_else(no_room_for_stream)?;
        let (queue, work) = mpsc::channel(OUTSTANDING_MAX);
        let mut opened = self.frontend.stream_now(who)?;
        opened.list(who, self.caller.address(), self.frontend.slow_statement);
        let task = StreamTask::new(
            opened,
            self.frontend.engine.clone(),
            self.replies.clone(),
            self.frontend.reply_bytes_max,
            memory,
        );
        tokio::spawn(task.run(work));
        self.streams.insert(stream, queue);
        self.lone_begins.open(stream);
        Ok(())
    }

    fn stream(&mut self, stream: i32, kind: Kind) -> Result<Dispatched, Failure> {
        let request = match &kind {
            Kind::Request(request) => Some(request),
            _ => None,
        };
        let admitted = self.lone_begins.admit(stream, request);
        admitted.inspect_err(|_| self.end_streams(Some(stream)))?;
        match self.streams.get(&stream) {
            Some(queue) => Ok(Some((queue.clone(), kind))),
            None => {
                let message = format!("stream {stream} is not open on this connection");
                Err(WireError::new(ErrorCode::StreamNotFound, message).into())
            }
        }
    }

    fn resolve(&self, sql: &mut Sql) -> Result<(), Failure> {
        let text = self.stored.resolve(sql)?.clone();
        *sql = Sql::Text(text);
        Ok(())
    }
}

/// Why a request was not queued.
enum Failure {
    /// The client is told.
    Answer(WireError),
    /// The connection ends.
    Protocol(Malformed),
}

impl From<WireError> for Failure {
    fn from(error: WireError) -> Self {
        Self::Answer(error)
    }
}

impl From<Malformed> for Failure {
    fn from(malformed: Malformed) -> Self {
        Self::Protocol(malformed)
    }
}

async fn send_close(socket: &mut WebSocket, (code, reason): Close) {
    let frame = CloseFrame {
        code: code.into(),
        reason: reason.into(),
    };
    // A client that reads nothing must not keep its connection slot.
    let closing = socket.send(Message::Close(Some(frame)));
    tokio::time::timeout(GOODBYE_MAX, closing).await.ok();
}

/// The answer to a client's Close frame leaves while the socket is read on, to its end.
async fn say_goodbye(mut socket: WebSocket) {
    let read_on = async { while let Some(Ok(_)) = socket.next().await {} };
    tokio::time::timeout(GOODBYE_MAX, read_on).await.ok();
}

fn lost() -> WireError {
    WireError::new(
        ErrorCode::StreamLost,
        "the stream has ended because this node closed its database, to change its role or to install a snapshot, \
         or had no memory for an earlier request; an open transaction was rolled back. Open a new stream and run it again",
    )
}

fn no_room_for_stream() -> WireError {
    WireError::new(
        ErrorCode::Overloaded,
        "this node has no memory for this stream, and nothing was run: close streams and cursors that are no longer \
         needed and open a new one, or raise the node's memory (node.memory)",
    )
}

fn needed(id: Option<i32>, name: &str) -> Result<i32, Malformed> {
    id.ok_or_else(|| Malformed(format!("a request lacks `{name}`")))
}

fn no_cursor(cursor: i32) -> WireError {
    WireError::new(
        ErrorCode::StreamNotFound,
        format!("cursor {cursor} is not open"),
    )
}

/// The answer to `hello`.
fn greeting(refused: Option<WireError>) -> Vec<u8> {
    let Some(error) = refused else {
        return br#"{"type":"hello_ok"}"#.to_vec();
    };
    let mut out = br#"{"type":"hello_error","error":"#.to_vec();
    error.write(&mut out);
    out.push(b'}');
    out
}

fn ok(id: i32, kind: &str, rest: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut out = Vec::with_capacity(128);
    begin_ok(&mut out, id, kind);
    rest(&mut out);
    out.extend_from_slice(END_OK);
    out
}

/// What stands before the fields of a response,
fn begin_ok(out: &mut Vec<u8>, id: i32, kind: &str) {
    write_integer(
        out,
        format_args!(r#"{{"type":"response_ok","request_id":{id},"response":{{"type":"{kind}""#),
    );
}

/// and behind them.
const END_OK: &[u8] = b"}}";

fn failed(id: i32, error: &WireError) -> Vec<u8> {
    let mut out = Vec::with_capacity(128);
    write_integer(
        &mut out,
        format_args!(r#"{{"type":"response_error","request_id":{id},"error":"#),
    );
    error.write(&mut out);
    out.push(b'}');
    out
}
