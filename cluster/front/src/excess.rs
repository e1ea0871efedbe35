//! The answer to a connection that exceeds a limit.

use axum::Router;
use axum::http::{HeaderValue, header};
use tidegate_engine::ErrorCode;
use tidegate_node::capacity::exhausted;

use crate::error::WireError;
use crate::reply::error_reply;

/// The limit that a connection exceeds.
#[derive(Clone, Copy)]
pub(crate) enum Excess {
    Address,
    Descriptors,
}

impl Excess {
    pub fn for_log(self) -> &'static str {
        match self {
            Self::Address => "exceeded the connection limit for its address",
            Self::Descriptors => {
                "exceeded what memory and the limit of open files leave for clients"
            }
        }
    }

    /// Refuses any request, and closes the connection.
    pub fn router(self) -> Router {
        let limit = match self {
            Self::Address => "from this address (http.connections_per_address_max)".to_owned(),
            Self::Descriptors => format!("({})", exhausted()),
        };
        let message =
            format!("too many connections {limit}: reuse them, or close some. Nothing was run");
        Router::new().fallback(move || {
            let mut reply = error_reply(&WireError::new(ErrorCode::Overloaded, message.clone()));
            let close = HeaderValue::from_static("close");
            reply.headers_mut().insert(header::CONNECTION, close);
            std::future::ready(reply)
        })
    }
}
