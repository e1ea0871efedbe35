//! Which database a request names: by its path, its `x-namespace` header or its host.

use axum::extract::Request;
use axum::http::{HeaderName, Uri, header};
use tidegate_databases::{DEFAULT, Databases, Name};
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;

/// libSQL's header. Its `x-namespace-bin` is ignored: clients fill that with the first label of any host.
const NAMESPACE: &str = "x-namespace";
static HEADER: HeaderName = HeaderName::from_static(NAMESPACE);

/// What follows `/db/` when a client has replaced the last segment of its URL.
const ROUTES: [&str; 4] = ["v1", "v2", "v3", "v3-protobuf"];

/// The named database of a request, or `None` for `default`. Removes `/db/NAME` from the path.
pub(super) fn select(
    request: &mut Request,
    databases: &Databases,
) -> Result<Option<Name>, WireError> {
    let in_path = split(request.uri().path())?;
    let headers = request.headers().get_all(&HEADER).into_iter();
    let headers = headers.map(|value| (NAMESPACE, value.to_str().unwrap_or("?")));
    let host = in_host(request, &databases.parts().config.databases.host_suffix);
    let others = headers.chain(host.map(|name| ("the host", name)));
    let mut chosen: Option<(&str, Option<Name>)> = None;
    for (source, text) in in_path
        .map(|(name, _)| ("the path", name))
        .into_iter()
        .chain(others)
    {
        let name = (!databases.is_default(text))
            .then(|| Name::parse(text))
            .transpose()?;
        if let Some((first, other)) = chosen.as_ref().filter(|(_, other)| *other != name) {
            let [other, name] = [other, &name].map(|it| it.as_ref().map_or(DEFAULT, Name::as_str));
            return Err(malformed(format!(
                "{first} names the database `{other}`, but {source} names `{name}`: select only one. Nothing was run"
            )));
        }
        chosen = Some((source, name));
    }
    if let Some((_, rest)) = in_path {
        let uri = match request.uri().query() {
            Some(query) => ["/", rest, "?", query].concat(),
            None => ["/", rest].concat(),
        };
        *request.uri_mut() = Uri::try_from(uri).map_err(|error| malformed(error.to_string()))?;
    }
    Ok(chosen.and_then(|(_, name)| name))
}

/// True if `databases.require_name` is set, and the request names no database. Ask before [`select`] changes the path.
pub(super) fn lacks_required_name(request: &Request, databases: &Databases) -> bool {
    let config = &databases.parts().config.databases;
    config.require_name
        && matches!(split(request.uri().path()), Ok(None))
        && !request.headers().contains_key(&HEADER)
        && in_host(request, &config.host_suffix).is_none()
}

/// Refuses a request that has an encryption key. Its client would otherwise believe that the key protects its rows.
pub(super) fn refuse_encryption_key(request: &Request) -> Result<(), WireError> {
    let mut names = request.headers().keys();
    match names.find(|it| it.as_str().starts_with("x-turso-encryption-")) {
        Some(name) => Err(WireError::new(
            ErrorCode::Refused,
            format!(
                "the request has the header {name}, but Tidegate does not encrypt a database with a client's key: \
                 remove the client's remote encryption key. Nothing was run"
            ),
        )),
        None => Ok(()),
    }
}

/// The name after `/db/`, and the route without its leading slashes.
fn split(path: &str) -> Result<Option<(&str, &str)>, WireError> {
    let Some(rest) = path.trim_start_matches('/').strip_prefix("db/") else {
        return Ok(None);
    };
    let rest = rest.trim_start_matches('/');
    let (name, rest) = rest.split_once('/').unwrap_or((rest, ""));
    if name.is_empty() || ROUTES.contains(&name) {
        return Err(malformed(
            "the path names no database: add a slash to the end of the client's URL, as in /db/NAME/".to_owned(),
        ));
    }
    Ok(Some((name, rest.trim_start_matches('/'))))
}

/// What stands before `.SUFFIX` in the request's host.
fn in_host<'a>(request: &'a Request, suffix: &str) -> Option<&'a str> {
    let suffix = Some(suffix.trim_matches('.')).filter(|it| !it.is_empty())?;
    let host = request
        .uri()
        .host()
        .or_else(|| request.headers().get(header::HOST)?.to_str().ok())?;
    let host = host.split(':').next()?.trim_end_matches('.');
    let (name, rest) = host.split_at_checked(host.len().checked_sub(suffix.len())?)?;
    name.strip_suffix('.')
        .filter(|_| rest.eq_ignore_ascii_case(suffix))
}

fn malformed(why: String) -> WireError {
    WireError::new(ErrorCode::Malformed, why)
}
