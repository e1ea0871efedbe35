//! How an HTTP request asks for a [`Freshness`].
//!
//! Its path and its token each add a value to its header, which travels with it to another shard. The strictest applies.

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Uri};
use tidegate_engine::ErrorCode;
use tidegate_engine::Freshness;

use crate::error::WireError;

static HEADER: HeaderName = HeaderName::from_static("tidegate-freshness");
/// A request with this header reads the node's own copy of `default`, even if that may be wrong.
pub static INSPECT: HeaderName = HeaderName::from_static("tidegate-inspect");
/// The level in the path, which `base_url` must keep.
static IN_PATH: HeaderName = HeaderName::from_static("tidegate-freshness-in-path");

/// Moves a leading `/fresh/LEVEL` from the path to the header.
pub fn take_from_path(request: &mut Request) -> Result<(), WireError> {
    let Some(rest) = request
        .uri()
        .path()
        .trim_start_matches('/')
        .strip_prefix("fresh/")
    else {
        return Ok(());
    };
    let (level, route) = rest.split_once('/').unwrap_or((rest, ""));
    let form =
        "A client's URL ends with /fresh/LEVEL/ or /db/NAME/fresh/LEVEL/, including the last slash";
    let level = level
        .parse()
        .map_err(|why| malformed(format!("{why}. {form}")))?;
    let route = route.trim_start_matches('/');
    if route.starts_with("db/") {
        return Err(malformed(format!("the database must come first. {form}")));
    }
    // Each hop removes one prefix, so another shard would serve a route that this node has not authorised.
    if route.starts_with("fresh/") {
        return Err(malformed(format!("a path has only one level. {form}")));
    }
    let uri = match request.uri().query() {
        Some(query) => ["/", route, "?", query].concat(),
        None => ["/", route].concat(),
    };
    *request.uri_mut() = Uri::try_from(uri).map_err(|error| malformed(error.to_string()))?;
    request.headers_mut().insert(&IN_PATH, value_of(level));
    require(request.headers_mut(), level);
    Ok(())
}

/// Has a request ask for this level too.
pub(crate) fn require(headers: &mut HeaderMap, level: Freshness) {
    if !level.is_auto() {
        headers.append(&HEADER, value_of(level));
    }
}

/// The level of a request. A proxy may have joined several values with commas.
pub fn asked_by(headers: &HeaderMap) -> Result<Freshness, WireError> {
    let values = headers.get_all(&HEADER).into_iter();
    let mut levels = values.flat_map(|value| value.to_str().unwrap_or("?").split(','));
    levels.try_fold(Freshness::Auto, |strictest, text| {
        Ok(strictest.min(text.parse().map_err(malformed)?))
    })
}

/// `http.base_url` for the next request of a stream.
pub(crate) fn base_url(configured: Option<&str>, headers: &HeaderMap) -> Option<String> {
    let url = configured?;
    let level = headers
        .get(&IN_PATH)
        .and_then(|value| value.to_str().ok()?.parse::<Freshness>().ok());
    Some(level.map_or_else(
        || url.to_owned(),
        |level| format!("{}/fresh/{level}/", url.trim_end_matches('/')),
    ))
}

fn value_of(level: Freshness) -> HeaderValue {
    HeaderValue::try_from(level.to_string()).expect("letters and digits are visible ASCII")
}

fn malformed(why: String) -> WireError {
    WireError::new(ErrorCode::Malformed, why)
}
