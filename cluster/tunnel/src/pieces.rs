//! A long response at the entry node. It is passed on as the client reads it, and waits in the owner's memory.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::response::Response;
use futures_util::stream::try_unfold;
use tidegate_engine::ErrorCode;
use tidegate_front::authentication::Caller;
use tidegate_front::error::WireError;
use tidegate_front::listener::Endless;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::pool::{Pool, Way};
use crate::stream::Tunnel;

/// A subscriber's token is checked this often.
const TOKEN_CHECK: Duration = Duration::from_secs(1);

pub(crate) struct Pieces {
    tunnel: Tunnel,
    /// Of the current piece.
    left: usize,
}

impl Pieces {
    pub(crate) fn new(tunnel: Tunnel) -> Self {
        Self { tunnel, left: 0 }
    }

    /// The tunnel returns to the pool after the last piece.
    pub(crate) fn response(self, pool: Arc<Pool>, way: Way) -> Response {
        let pieces = try_unfold((self, pool, way), |(mut this, pool, way)| async move {
            let Some(bytes) = this.next().await? else {
                pool.put(way, this.tunnel);
                return io::Result::Ok(None);
            };
            Ok(Some((bytes, (this, pool, way))))
        });
        Response::new(Body::from_stream(pieces))
    }

    /// A change feed, which also ends with its token and with this node.
    pub(crate) fn events(self, subscriber: Caller, stopping: CancellationToken) -> Response {
        let not_ready = |why| WireError::new(ErrorCode::NotReady, why);
        let ending = Box::pin(async move {
            while stopping
                .run_until_cancelled(sleep(TOKEN_CHECK))
                .await
                .is_some()
            {
                if let Err(error) = subscriber.identify() {
                    return error;
                }
            }
            not_ready("this node is shutting down")
        });
        let events = try_unfold(Some((self, ending)), move |state| async move {
            let Some((mut this, mut ending)) = state else {
                return Ok(None);
            };
            let is_between_events = this.left == 0;
            let next = tokio::select! {
                biased;
                error = &mut ending => Err(error),
                next = this.next() => next.map_err(|_| not_ready("the connection to the feed's node was lost")),
            };
            match next {
                Ok(bytes) => Ok(bytes.map(|bytes| (bytes, Some((this, ending))))),
                Err(error) if is_between_events => {
                    Ok(Some((tidegate_feed::end_event(&error), None)))
                }
                Err(error) => Err(io::Error::other(error.message)),
            }
        });
        let mut response = Response::new(Body::from_stream(events));
        response.extensions_mut().insert(Endless);
        response
    }

    async fn next(&mut self) -> io::Result<Option<Bytes>> {
        if self.left == 0 {
            self.left = self.tunnel.length().await?;
        }
        if self.left == 0 {
            return Ok(None);
        }
        let bytes = self.tunnel.up_to(self.left).await?;
        self.left -= bytes.len();
        Ok(Some(bytes))
    }
}
