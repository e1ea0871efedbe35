//! `GET /v1/changes`: admits a subscriber, and looks after its stream until that ends.

use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{Extensions, HeaderMap, HeaderName, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use tidegate_front::authentication::Caller;
use tidegate_front::error::WireError;
use tidegate_front::listener::Endless;
use tidegate_front::{closed, error_reply};

use crate::counts::{COUNTS, Subscription};
use crate::cursor::Cursor;
use crate::events::{self, KEEP_ALIVE, Reset};
use crate::health;
use crate::hub::Hub;
use crate::outbox::Outbox;
use crate::parts::Parts;
use crate::position::START;
use crate::reader::Reader;
use crate::request::{Request, last_event_id};
use crate::start;
use crate::subscriber::Subscriber;

const EVENT_STREAM: &str = "text/event-stream";
/// A subscriber's token is checked this often.
const TOKEN_CHECK: Duration = Duration::from_secs(1);
/// After so many checks it gets a comment, for proxies and clients that give up on silence.
const KEEP_ALIVE_CHECKS: u32 = 5;

struct Feed {
    parts: Parts,
    /// There is one while there are subscribers.
    hub: Mutex<Weak<Hub>>,
}

/// An open stream.
struct Stream {
    hub: Arc<Hub>,
    caller: Caller,
    outbox: Arc<Outbox>,
    _subscription: Subscription,
}

/// The route, for the client listener.
pub fn router(parts: Parts) -> Router {
    let hub = Mutex::default();
    Router::new()
        .route("/v1/changes", get(changes))
        .with_state(Arc::new(Feed { parts, hub }))
}

async fn changes(
    State(feed): State<Arc<Feed>>,
    uri: Uri,
    headers: HeaderMap,
    extensions: Extensions,
) -> Response {
    let is_event_source = headers
        .get(header::ACCEPT)
        .is_some_and(|accept| accept == EVENT_STREAM);
    match feed.subscribe(&uri, &headers, &extensions).await {
        Ok(body) => event_stream(body),
        // An EventSource reconnects after the end of a stream, but never after an error status.
        Err(error) if error.retryable && is_event_source => {
            let pieces = resumed(&headers).into_iter().chain([events::end(&error)]);
            event_stream(Vec::from_iter(pieces).concat().into())
        }
        Err(error) => error_reply(&error),
    }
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
    async fn subscribe(
        &self,
        uri: &Uri,
        headers: &HeaderMap,
        extensions: &Extensions,
    ) -> Result<Body, WireError> {
        let Request { filter, since } = Request::parse(uri, headers)?;
        let caller = Caller::of(extensions, headers)?;
        let max = self.parts.subscribers_max;
        let subscription = Subscription::open(max).ok_or_else(|| {
            let message = format!(
                "this node has {max} subscribers (changes.subscribers_max); try again, or use another node"
            );
            WireError::new("TIDEGATE_OVERLOADED", message)
        })?;
        let (hub, filter) = (self.hub()?, Arc::new(filter));
        self.parts.followers.note_feed_used();
        let cursor = tokio::select! {
            cursor = start::cursor(&hub.reader, &self.parts.status, &filter, since) => cursor?,
            ending = hub.ending() => return Err(ending.error),
        };
        let outbox = Arc::new(Outbox::default());
        outbox.push(resumed(headers));
        let (body, subscriber) = (outbox.body(), Subscriber::new(filter, outbox.clone()));
        let stream = Stream {
            hub,
            caller,
            outbox,
            _subscription: subscription,
        };
        self.parts.tasks.spawn_short(stream.run(subscriber, cursor));
        Ok(body)
    }

    fn hub(&self) -> Result<Arc<Hub>, WireError> {
        health::check(&self.parts.status.borrow())?;
        let mut current = self.hub.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(hub) = current.upgrade().filter(|hub| !hub.has_ended()) {
            return Ok(hub);
        }
        let engine = self.parts.engine.get().ok_or_else(closed)?;
        let hub = Arc::new(Hub::start(self.parts.clone(), Reader::new(engine)));
        *current = Arc::downgrade(&hub);
        Ok(hub)
    }
}

impl Stream {
    /// A task of its own, so that a client that has stopped reading cannot keep the database open.
    async fn run(self, subscriber: Subscriber, cursor: Cursor) {
        let mut last = Vec::new();
        let error = tokio::select! {
            biased;
            () = self.outbox.gone.cancelled() => return,
            ending = self.hub.ending() => {
                if ending.has_diverged {
                    COUNTS.note_reset(Reset::Diverged);
                    last.extend([Reset::Diverged.event(), events::position(START)]);
                }
                ending.error
            }
            error = self.watch_token() => error,
            Err(error) = self.hub.feed(subscriber, cursor) => error,
        };
        last.push(events::end(&error));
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
