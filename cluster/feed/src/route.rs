//! `GET /v1/changes`: admits a subscriber, and looks after its stream until that ends.

use std::convert::Infallible;
use std::sync::{Arc, Weak};
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{Extensions, HeaderMap, HeaderName, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use parking_lot::Mutex;
use tidegate_front::authentication::Caller;
use tidegate_front::error::WireError;
use tidegate_front::listener::Endless;
use tidegate_front::routes::Mount;
use tidegate_front::{closed, error_reply};
use tidegate_node::mounted::InUse;
use tokio::sync::Semaphore;

use crate::counts::{COUNTS, Subscription};
use crate::cursor::Cursor;
use crate::events::{self, KEEP_ALIVE, Reset};
use crate::filter::Filter;
use crate::health::{self, Ending};
use crate::hub::{Hub, Left};
use crate::named::Named;
use crate::outbox::Outbox;
use crate::parts::Parts;
use crate::position::START;
use crate::reader::Reader;
use crate::request::{Request, Since, last_event_id};
use crate::start;
use crate::subscriber::Subscriber;

const EVENT_STREAM: &str = "text/event-stream";
/// A subscriber's token is checked this often.
const TOKEN_CHECK: Duration = Duration::from_secs(1);
/// After so many checks it gets a comment, for proxies and clients that give up on silence.
const KEEP_ALIVE_CHECKS: u32 = 5;

/// The feed of one database.
pub struct Feed {
    parts: Parts,
    named: Option<Arc<dyn Named>>,
    /// For the subscribers of a named database.
    places: Option<Arc<Semaphore>>,
    /// There is one while there are subscribers.
    hub: Mutex<Weak<Hub>>,
}

/// Keeps the database open for a subscriber.
struct Reading {
    hub: Arc<Hub>,
    _hold: Option<InUse>,
}

/// An open stream.
struct Stream {
    feed: Arc<Feed>,
    caller: Caller,
    outbox: Arc<Outbox>,
    _subscription: Subscription,
}

/// The route, for the client listener.
pub fn router(parts: Parts) -> Router {
    let hub = Mutex::default();
    Router::new()
        .mount("/v1/changes", get(changes))
        .with_state(Arc::new(Feed {
            parts,
            named: None,
            places: None,
            hub,
        }))
}

async fn changes(
    State(feed): State<Arc<Feed>>,
    uri: Uri,
    headers: HeaderMap,
    extensions: Extensions,
) -> Response {
    match feed.subscribe(&uri, &headers, &extensions).await {
        Ok(body) => event_stream(body),
        Err(error) => refusal(&headers, &error),
    }
}

/// The response to a subscriber that gets no stream.
pub fn refusal(headers: &HeaderMap, error: &WireError) -> Response {
    let is_event_source = headers
        .get(header::ACCEPT)
        .is_some_and(|accept| accept == EVENT_STREAM);
    if !error.retryable || !is_event_source {
        return error_reply(error);
    }
    // An EventSource reconnects after the end of a stream, but never after an error status.
    let pieces = resumed(headers).into_iter().chain([events::end(error)]);
    event_stream(Vec::from_iter(pieces).concat().into())
}

fn resumed(headers: &HeaderMap) -> Option<Bytes> {
    last_event_id(headers).map(|id| events::resumed(id.as_bytes()))
}

fn event_stream(body: Body) -> Response {
    let headers = [
        (header::CONTENT_TYPE, EVENT_STREAM),
        (header::CACHE_CONTROL, "no-store, no-transform"),
        // nginx would hold events back until its buffer is full.
        (HeaderName::from_static("x-accel-buffering"), "no"),
    ];
    (headers, Extension(Endless), body).into_response()
}

impl Feed {
    /// Of a named database, which may have half of the node's subscribers. Each of them keeps a reference to this.
    pub fn of_named(parts: Parts, named: Arc<dyn Named>) -> Arc<Self> {
        let places = parts
            .subscribers_max
            .div_ceil(2)
            .min(Semaphore::MAX_PERMITS);
        Arc::new(Self {
            parts,
            named: Some(named),
            places: Some(Arc::new(Semaphore::new(places))),
            hub: Mutex::default(),
        })
    }

    /// Answers `GET /v1/changes`.
    pub async fn answer(self: Arc<Self>, request: axum::http::request::Parts) -> Response {
        changes(
            State(self),
            request.uri,
            request.headers,
            request.extensions,
        )
        .await
    }

    async fn subscribe(
        self: &Arc<Self>,
        uri: &Uri,
        headers: &HeaderMap,
        extensions: &Extensions,
    ) -> Result<Body, WireError> {
        let Request { filter, since } = Request::parse(uri, headers)?;
        let caller = Caller::of(extensions, headers)?;
        let subscription = Subscription::open(self.parts.subscribers_max, self.places.clone())?;
        let filter = Arc::new(filter);
        let (reading, cursor) = self.begin(self.acquire().await?, &filter, since).await?;
        let outbox = Arc::new(Outbox::default());
        outbox.push(resumed(headers));
        let (body, subscriber) = (outbox.body(), Subscriber::new(filter, outbox.clone()));
        let stream = Stream {
            feed: self.clone(),
            caller,
            outbox,
            _subscription: subscription,
        };
        self.parts
            .tasks
            .spawn_short(stream.run(reading, subscriber, cursor));
        Ok(body)
    }

    async fn acquire(&self) -> Result<Option<InUse>, WireError> {
        match &self.named {
            Some(named) => named.acquire().await.map(Some),
            None => Ok(None),
        }
    }

    async fn begin(
        &self,
        hold: Option<InUse>,
        filter: &Arc<Filter>,
        since: Since,
    ) -> Result<(Reading, Cursor), WireError> {
        if self.named.is_some() {
            health::settled(&self.parts).await;
        }
        let hub = self.hub()?;
        self.parts.followers.note_feed_used();
        let cursor = tokio::select! {
            cursor = start::cursor(&hub.reader, &self.parts.status, filter, since) => cursor?,
            ending = hub.ending() => return Err(ending.error),
        };
        Ok((Reading { hub, _hold: hold }, cursor))
    }

    /// Feeds a subscriber until its stream must end.
    async fn serve(
        &self,
        mut reading: Reading,
        mut subscriber: Subscriber,
        mut cursor: Cursor,
    ) -> Result<Infallible, Ending> {
        let ending = |error| Ending {
            error,
            has_diverged: self.named.is_some() && health::has_diverged(&self.parts.status.borrow()),
        };
        loop {
            let left = tokio::select! {
                biased;
                ending = reading.hub.ending() => return Err(ending),
                left = reading.hub.feed(subscriber, cursor) => left.map_err(ending)?,
            };
            drop(reading);
            (reading, cursor) = self.rest(&left).await.map_err(ending)?;
            subscriber = left.subscriber;
        }
    }

    /// Keeps nothing open until there is more to send. The history may have changed by then.
    async fn rest(&self, left: &Left) -> Result<(Reading, Cursor), WireError> {
        let seen = left.subscriber.seen.ok_or_else(closed)?;
        left.subscriber.outbox.emptied().await;
        let hold = match &self.named {
            Some(named) if left.is_idle => Some(named.open_when_moved(seen.epoch, seen.seq).await?),
            _ => self.acquire().await?,
        };
        let since = Since::Position { at: seen, seen };
        let (reading, found) = self.begin(hold, &left.subscriber.filter, since).await?;
        Ok((
            reading,
            if found.is_reset() {
                found
            } else {
                left.cursor.clone()
            },
        ))
    }

    async fn named_ending(&self) -> WireError {
        match &self.named {
            Some(named) => health::named_ending(&self.parts, &**named).await,
            None => std::future::pending().await,
        }
    }

    fn hub(&self) -> Result<Arc<Hub>, WireError> {
        health::check(&self.parts.status.borrow())?;
        let mut current = self.hub.lock();
        if let Some(hub) = current.upgrade().filter(|hub| !hub.has_ended()) {
            return Ok(hub);
        }
        let engine = self.parts.engine.get().ok_or_else(closed)?;
        let hub = Arc::new(Hub::start(
            self.parts.clone(),
            self.named.clone(),
            Reader::new(engine),
        ));
        *current = Arc::downgrade(&hub);
        Ok(hub)
    }
}

impl Stream {
    /// A task of its own, so that a client that has stopped reading cannot keep the database open.
    async fn run(self, reading: Reading, subscriber: Subscriber, cursor: Cursor) {
        let mut last = Vec::new();
        let error = tokio::select! {
            biased;
            () = self.outbox.gone.cancelled() => return,
            error = self.watch_token() => error,
            Err(ending) = self.feed.serve(reading, subscriber, cursor) => {
                if ending.has_diverged {
                    COUNTS.note_reset(Reset::Diverged);
                    last.extend([Reset::Diverged.event(), events::position(START)]);
                }
                ending.error
            }
            error = self.feed.named_ending() => error,
        };
        let gone = self
            .feed
            .named
            .as_ref()
            .and_then(|named| named.check().err());
        last.push(events::end(&gone.unwrap_or(error)));
        self.outbox.close(last);
    }

    /// Returns when the token is no longer valid. Keeps the connection alive until then.
    async fn watch_token(&self) -> WireError {
        loop {
            for _ in 0..KEEP_ALIVE_CHECKS {
                tokio::time::sleep(TOKEN_CHECK).await;
                if let Err(error) = self.caller.identify() {
                    return error;
                }
            }
            if self.outbox.is_empty() {
                self.outbox.push([Bytes::from(KEEP_ALIVE)]);
            }
        }
    }
}
