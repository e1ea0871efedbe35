//! The body of a request that is answered before it was read, as one without a token is.
//!
//! hyper closes such a connection unless the rest has arrived already, and its reply does not say so: the client's next
//! request fails. So a short rest is read and thrown away, and the reply to any other says `Connection: close`. That one
//! is read behind the reply: many clients look for an answer only when they have sent all, and a reset would take it away.
//!
//! A connection keeps the buffer into which it has read a long body. While memory is short, it is closed behind the reply.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::{HeaderValue, header};
use axum::response::Response;
use http_body_util::BodyExt;
use hyper::body::{Body as HttpBody, Frame, Incoming, SizeHint};
use tidegate_node::capacity;
use tokio::sync::oneshot;
use tokio::time::timeout;

/// Longest rest that is waited for, and for how long.
const BYTES_MAX: u64 = 64 << 10;
const WAIT_MAX: Duration = Duration::from_millis(250);
/// Behind the reply: the longest silence, and the time for all of it.
const SILENCE_MAX: Duration = Duration::from_secs(1);
const LINGER_MAX: Duration = Duration::from_secs(5);

/// What a handler leaves of a body.
pub struct Unread {
    rest: oneshot::Receiver<Incoming>,
    /// The client sends nothing before it is asked to, and reading would ask it.
    is_held_back: bool,
    grows_buffer: bool,
}

/// A body that goes back when it is dropped before its end.
struct Lent(Option<(Incoming, oneshot::Sender<Incoming>)>);

impl Unread {
    /// The request for its handler.
    pub fn lend(request: Request<Incoming>) -> (Request, Self) {
        let (back, rest) = oneshot::channel();
        let is_held_back = request.headers().contains_key(header::EXPECT);
        let length = request.body().size_hint().exact();
        let unread = Self {
            rest,
            is_held_back,
            grows_buffer: length.is_none_or(|bytes| bytes > capacity::BUFFERED_BYTES as u64),
        };
        let request = request.map(|body| Body::new(Lent(Some((body, back)))));
        (request, unread)
    }

    /// The handler's reply, once it is known whether the connection goes on.
    pub async fn settle(mut self, reply: Response) -> Response {
        let Ok(mut rest) = self.rest.try_recv() else {
            return match self.grows_buffer && !capacity::connections_may_grow() {
                true => as_last(reply),
                false => reply,
            };
        };
        if !self.is_held_back {
            let is_short = rest
                .size_hint()
                .exact()
                .is_some_and(|bytes| bytes <= BYTES_MAX);
            if is_short && Box::pin(timeout(WAIT_MAX, skip(&mut rest))).await == Ok(true) {
                return reply;
            }
            tokio::spawn(async move { timeout(LINGER_MAX, skip(&mut rest)).await });
        }
        as_last(reply)
    }
}

/// Has the connection close behind this reply.
fn as_last(mut reply: Response) -> Response {
    let said = reply.headers_mut().entry(header::CONNECTION);
    said.or_insert(HeaderValue::from_static("close"));
    reply
}

/// True when it was read to its end.
async fn skip(rest: &mut Incoming) -> bool {
    loop {
        match timeout(SILENCE_MAX, rest.frame()).await {
            Ok(Some(Ok(_))) => {}
            ended => return matches!(ended, Ok(None)),
        }
    }
}

impl HttpBody for Lent {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<hyper::Result<Frame<Bytes>>>> {
        let Some((body, _)) = &mut self.0 else {
            return Poll::Ready(None);
        };
        let frame = ready!(Pin::new(body).poll_frame(context));
        if frame.is_none() {
            self.0 = None;
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.0.as_ref().is_none_or(|(body, _)| body.is_end_stream())
    }

    fn size_hint(&self) -> SizeHint {
        let body = self.0.as_ref();
        body.map_or(SizeHint::with_exact(0), |(body, _)| body.size_hint())
    }
}

impl Drop for Lent {
    fn drop(&mut self) {
        if let Some((body, back)) = self.0.take().filter(|(body, _)| !body.is_end_stream()) {
            back.send(body).ok();
        }
    }
}
