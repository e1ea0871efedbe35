//! A WebSocket whose database is on another shard.
//!
//! The entry node answers `hello` and checks the token for each request. Requests and responses travel as WebSocket
//! messages; a binary one tells the owner that the caller has changed.

use std::collections::VecDeque;
use std::sync::Arc;

use axum::body::Bytes;
use futures_util::SinkExt;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::{SplitSink, SplitStream};
use parking_lot::Mutex;
use serde::Deserialize;
use tidegate_access::auth::Principal;
use tidegate_engine::ErrorCode;
use tidegate_engine::memory::Reservation;
use tidegate_replica::link::Link;
use tokio::sync::mpsc;
use tokio_tungstenite::tungstenite::Message;

use super::socket::{self, WebSocket, send};
use super::{
    Close, Connection, Ending, GOING_AWAY, NO_ROOM, NOT_LET_IN, PROTOCOL_ERROR, STOPPING, failed,
    greeting, refusal_in, say_goodbye, send_close,
};
use crate::Frontend;
use crate::authentication::Caller;
use crate::error::WireError;
use crate::hrana::request;
use crate::results::{Watched, counted};

/// In a request's extensions, as `Arc<dyn Whereabouts>`: the shard of a connection's database.
pub trait Whereabouts: Send + Sync {
    /// False in a cluster without shards.
    fn may_be_elsewhere(&self) -> bool;
    /// A link to [`serve_relayed`] on that shard; `None` if it is this one.
    fn reach(&self, caller: Principal) -> BoxFuture<'_, Result<Option<Link>, WireError>>;
    /// Ends when the database is not on this shard.
    fn departure(self: Arc<Self>) -> BoxFuture<'static, ()>;
}

/// Serves a connection whose `hello` another node has accepted.
pub async fn serve_relayed(
    link: Link,
    frontend: Arc<Frontend>,
    caller: &Principal,
    departure: BoxFuture<'static, ()>,
) {
    let socket = socket::as_server(
        Box::new(Watched::new(link, None)),
        (&frontend.config).into(),
    )
    .await;
    let connection = Connection {
        greeted: true,
        ..Connection::new(frontend, Caller::relayed(caller))
    };
    connection
        .run(socket, super::Outset::default(), departure)
        .await;
}

/// What the entry node reads of a message.
#[derive(Deserialize)]
struct Envelope {
    r#type: String,
    request_id: Option<i32>,
    jwt: Option<String>,
}

/// What the entry node itself has for the client.
enum Own {
    Reply(Vec<u8>),
    Close(Close),
    /// A close, once all is answered.
    Stop(Ending),
}

struct Relay {
    frontend: Arc<Frontend>,
    /// The ids of the requests at the owner. The link's window limits them.
    unanswered: Mutex<VecDeque<i32>>,
}

/// Answers the `hello` of a caller whom the owner knows as `told`, and relays until either side ends.
pub(super) async fn run(
    connection: Connection,
    mut client: WebSocket,
    link: Link,
    told: Principal,
) {
    if send(&mut client, greeting(None).into()).await.is_err() {
        return;
    }
    let relay = Relay {
        frontend: connection.frontend,
        unanswered: Mutex::default(),
    };
    let (to_owner, from_owner) = socket::as_client(link).await.split();
    let (mut to_client, mut from_client) = client.split();
    let (own, owed) = mpsc::channel(1);
    let close = tokio::select! {
        _ = relay.requests(&mut from_client, to_owner, connection.caller, told, own) => None,
        close = relay.responses(from_owner, &mut to_client, owed) => close,
    };
    let mut client = from_client
        .reunite(to_client)
        .expect("halves of one socket");
    if let Some(close) = close {
        send_close(&mut client, close).await;
    }
    say_goodbye(client).await;
}

impl Relay {
    /// Returns only when the client has gone.
    async fn requests(
        &self,
        client: &mut SplitStream<WebSocket>,
        mut owner: SplitSink<WebSocket, Message>,
        mut caller: Caller,
        mut told: Principal,
        own: mpsc::Sender<Own>,
    ) -> Option<()> {
        let (stopping, removal) = (
            self.frontend.stopping.child_token(),
            self.frontend.removal(),
        );
        let malformed = |why: &str| Own::Close((PROTOCOL_ERROR, why.to_owned()));
        let last = loop {
            let message = tokio::select! {
                message = client.next() => match message? {
                    Err(error) if let Some(refusal) = refusal_in(&error) => break Own::Stop(refusal),
                    message => message.ok()?,
                },
                () = stopping.cancelled() => break Own::Stop(STOPPING),
                () = removal.cancelled() => break Own::Stop(STOPPING),
            };
            let text = match message {
                Message::Text(text) => Bytes::from(text),
                Message::Binary(_) => break malformed("binary messages are not supported"),
                Message::Close(_) => return None,
                Message::Ping(_) | Message::Pong(_) | Message::Frame(_) => continue,
            };
            let id = match request::parse::<Envelope>(&text) {
                Ok(it) if it.r#type == "hello" => {
                    caller.says(it.jwt);
                    None
                }
                Ok(it) if it.r#type == "request" && it.request_id.is_some() => it.request_id,
                Ok(_) => break malformed("a message must be `hello`, or a request with its id"),
                Err(why) => break malformed(&why.to_string()),
            };
            caller.prepare().await;
            let now = match caller.principal() {
                Ok(now) => now,
                Err(error) => {
                    let reply =
                        id.map_or_else(|| greeting(Some(error.clone())), |id| failed(id, &error));
                    own.send(Own::Reply(reply)).await.ok()?;
                    break Own::Close((NOT_LET_IN, "authentication failed".into()));
                }
            };
            // A link that fails also ends the responses.
            if now != told {
                owner
                    .send(Message::binary(serde_json::to_vec(&now).ok()?))
                    .await
                    .ok();
                told = now;
            }
            match (id, self.frontend.bodies.hold(text.len())) {
                (None, _) => own.send(Own::Reply(greeting(None))).await.ok()?,
                (Some(id), Err(error)) => {
                    // The requests behind a refused one must not run without it.
                    own.send(Own::Reply(failed(id, &error))).await.ok()?;
                    break Own::Stop(NO_ROOM);
                }
                (Some(id), Ok(_held)) => {
                    self.unanswered.lock().push_back(id);
                    if send(&mut owner, text).await.is_err() {
                        break Own::Stop(STOPPING);
                    }
                }
            }
        };
        own.send(last).await.ok()?;
        std::future::pending().await
    }

    /// Gives the reason for the end; `None` when the client has gone.
    async fn responses(
        &self,
        mut owner: SplitStream<WebSocket>,
        client: &mut SplitSink<WebSocket, Message>,
        mut own: mpsc::Receiver<Own>,
    ) -> Option<Close> {
        let mut ending = None::<Ending>;
        let closed = loop {
            if let Some((code, why)) = ending.filter(|_| self.unanswered.lock().is_empty()) {
                return Some((code, why.into()));
            }
            tokio::select! {
                message = owner.next() => match message {
                    Some(Ok(Message::Text(text))) => {
                        self.note_answer(&text);
                        send(client, counted(Bytes::from(text).into(), Reservation::default())).await.ok()?;
                    }
                    Some(Ok(Message::Close(Some(frame)))) => break Some((frame.code.into(), frame.reason.to_string())),
                    _ => break None,
                },
                own = own.recv() => match own? {
                    Own::Reply(reply) => send(client, reply.into()).await.ok()?,
                    Own::Close(close) => return Some(close),
                    Own::Stop(why) => ending = Some(why),
                },
            }
        };
        let lost = "the connection to the database's shard was lost";
        let error = match &closed {
            // The owner has answered all that it ran.
            Some((GOING_AWAY, why)) => {
                WireError::new(ErrorCode::NotReady, format!("{why}. Nothing was run"))
            }
            Some(_) => return closed,
            None => WireError::new(
                ErrorCode::Indeterminate,
                format!("{lost}. The request may have run: check before you send it again"),
            ),
        };
        let unanswered = std::mem::take(&mut *self.unanswered.lock());
        for id in unanswered {
            send(client, failed(id, &error).into()).await.ok()?;
        }
        closed.or(Some((GOING_AWAY, lost.into())))
    }

    /// The id stands before all that a client can choose.
    fn note_answer(&self, response: &str) {
        let id = response
            .split_once(r#""request_id":"#)
            .and_then(|(_, rest)| rest.split_once(',')?.0.parse().ok());
        let mut unanswered = self.unanswered.lock();
        if let Some(at) = unanswered.iter().position(|it| Some(*it) == id) {
            unanswered.remove(at);
        }
    }
}
