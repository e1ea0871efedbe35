//! HTTP responses with a JSON body.

use axum::body::{Body, Bytes};
use axum::http::{HeaderValue, Response, StatusCode, header};
use axum::response::IntoResponse;

use crate::error::WireError;

/// A JSON reply that leaves in one write.
pub fn json_reply(status: u16, body: Vec<u8>) -> Response<Body> {
    json_bytes_reply(status, body.into())
}

/// The same of bytes that may carry a reservation.
pub(crate) fn json_bytes_reply(status: u16, body: Bytes) -> Response<Body> {
    let mut response = Response::new(Body::from(body));
    *response.status_mut() =
        StatusCode::from_u16(status).expect("statuses come from the table of codes");
    response.headers_mut().insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("application/json"),
    );
    response
}

impl IntoResponse for WireError {
    fn into_response(self) -> Response<Body> {
        error_reply(&self)
    }
}

/// A failed request.
pub fn error_reply(error: &WireError) -> Response<Body> {
    let mut response = json_reply(error.status(), error.body());
    if error.retryable && error.status() == 503 {
        let soon = HeaderValue::from_static("1");
        response.headers_mut().insert(header::RETRY_AFTER, soon);
    }
    response
}

/// Marks a response whose client must come back to this node, so that a drain leaves its connection open.
#[derive(Clone, Copy)]
pub(crate) struct Continued;
