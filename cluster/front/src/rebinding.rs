//! Refuses the GET requests of a page whose own name was pointed at this node (DNS rebinding).
//!
//! A browser sends `Origin` with every request but a GET or HEAD to the page's own origin, so only those pass the
//! check of origins. They have the page's name in `Host`, but so do other clients with any name that resolves to the
//! node. A request is therefore refused only if it needs a role, has no token, names a host that is not known to be
//! this node's, and has the headers of a browser.

use std::net::IpAddr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, Response, StatusCode, Uri, header};
use axum::middleware::Next;
use tidegate_access::auth::{Need, need};
use tidegate_engine::ErrorCode;

use crate::authentication::sender;
use crate::error::WireError;
use crate::reply::error_reply;

/// The middleware. It runs after authentication. `known` has the configured origins and URLs.
pub(crate) async fn refuse(
    State(known): State<Arc<[String]>>,
    request: Request,
    next: Next,
) -> Response<Body> {
    let headers = request.headers();
    let is_suspect = [Method::GET, Method::HEAD].contains(request.method())
        && !headers.contains_key(header::ORIGIN)
        && is_from_browser(headers)
        && matches!(need(request.uri().path()), Need::Role(_))
        && sender(request.extensions()).is_ok_and(|who| who.name.is_none());
    if !is_suspect {
        return next.run(request).await;
    }
    let host = headers
        .get(header::HOST)
        .and_then(|host| host.to_str().ok());
    let host = host.or(request.uri().host()).unwrap_or_default();
    if is_known(host, &known) {
        return next.run(request).await;
    }
    let message = format!(
        "a browser without a token may not use this node under the name {host:?}; use its IP address, or list the \
         origin in http.origins (--origin)"
    );
    let mut response = error_reply(&WireError::new(ErrorCode::Refused, message));
    *response.status_mut() = StatusCode::FORBIDDEN;
    response
}

/// Browsers send `Sec-Fetch-*` only over TLS and to loopback. Elsewhere a page may replace `User-Agent` and
/// `Accept-Language`, but the Fetch standard forbids it to set `Accept-Encoding` or `Sec-Fetch-Mode`.
fn is_from_browser(headers: &HeaderMap) -> bool {
    let value = |name| headers.get(name).map_or(&[][..], |value| value.as_bytes());
    // `identity` is for a request with `Range`. Node.js's `fetch` has the same list, and `Sec-Fetch-Mode`.
    let has_its_encodings = matches!(
        value(header::ACCEPT_ENCODING),
        b"gzip, deflate" | b"identity"
    ) && !headers.contains_key("sec-fetch-mode");
    let has_its_name = value(header::USER_AGENT).starts_with(b"Mozilla/");
    headers.contains_key("sec-fetch-site")
        || (headers.contains_key(header::ACCEPT_LANGUAGE) && (has_its_name || has_its_encodings))
}

/// True for a host that no other site can own: an address, `localhost`, or that of a configured URL.
fn is_known(host: &str, urls: &[String]) -> bool {
    let name = name_of(host).unwrap_or_default();
    let is_named = |url: &str| url.contains("://") && name_of(url).as_ref() == Some(&name);
    name == "localhost"
        || name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
        || urls.iter().any(|url| url == "*" || is_named(url))
}

fn name_of(url: &str) -> Option<String> {
    Some(url.parse::<Uri>().ok()?.host()?.to_ascii_lowercase())
}
