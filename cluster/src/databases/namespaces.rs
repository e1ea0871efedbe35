//! `/v1/namespaces/…`: the admin routes of libSQL's server, for programs written against it.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, Request, State};
use axum::http::Extensions;
use axum::response::{IntoResponse, Response};
use axum::routing::{delete, get, post};
use axum::{Extension, Json, Router};
use serde_json::{Map, Value};
use tidegate_access::auth::Role;
use tidegate_databases::{DEFAULT, Databases, Done, Name, Order};
use tidegate_engine::ErrorCode;
use tidegate_front::authentication::authorize_in;
use tidegate_front::authentication::sender;
use tidegate_front::closed;
use tidegate_front::error::WireError;
use tidegate_front::routes::Mount;
use tidegate_node::blocking::blocking;
use tidegate_node::config::units;
use tidegate_tunnel::{Dispatched, Gateway};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::admin::{BODY_BYTES_MAX, parse};
use super::libsql::{CreateNamespace, DeleteNamespace, ForkNamespace, NamespaceStats};

type Shared = State<Arc<Databases>>;
type Answer = Result<Json<Done>, WireError>;

pub(super) fn router(databases: Arc<Databases>) -> Router {
    Router::new()
        .mount("/v1/namespaces/{name}", delete(remove))
        .mount("/v1/namespaces/{name}/create", post(create))
        .mount("/v1/namespaces/{name}/fork/{to}", post(fork))
        .mount("/v1/namespaces/{name}/stats", get(stats))
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .with_state(databases)
}

async fn create(
    State(databases): Shared,
    Path(name): Path<String>,
    extensions: Extensions,
    body: Bytes,
) -> Answer {
    let name = permitted(&databases, &extensions, &name, Role::Schema)?;
    databases.check_jwt(&sender(&extensions)?)?;
    let asked: CreateNamespace = parse(&body)?;
    let size_limit = size_limit_of(asked.max_db_size, asked.others)?;
    databases
        .order(Order::Create(name, size_limit))
        .await
        .map(Json)
}

/// Reads `max_db_size`, and refuses any other setting that is in use.
pub(super) fn size_limit_of(
    max_db_size: Value,
    mut settings: Map<String, Value>,
) -> Result<Option<u64>, WireError> {
    let size_limit = match max_db_size {
        Value::Null => None,
        Value::String(size) => Some(size),
        other => Some(other.to_string()),
    };
    let size_limit = size_limit
        .as_deref()
        .map(units::bytes)
        .transpose()
        .map_err(malformed)?;
    // Generated clients send every setting, with these values for those that are not used.
    settings.retain(|_, value| !matches!(value, Value::Null | Value::Bool(false)));
    if let Some(key) = settings.keys().next() {
        return Err(malformed(format!("`{key}` is not supported: leave it out")));
    }
    Ok(size_limit)
}

async fn fork(
    State(databases): Shared,
    Path((from, to)): Path<(String, String)>,
    extensions: Extensions,
    body: Bytes,
) -> Answer {
    let from = permitted(&databases, &extensions, &from, Role::Schema)?;
    let ForkNamespace { timestamp } = parse(&body)?;
    let (name, at) = (
        permitted(&databases, &extensions, &to, Role::Schema)?,
        timestamp.map(|time| format!("{}Z", time.trim_end_matches('Z'))),
    );
    if at
        .as_ref()
        .is_some_and(|at| OffsetDateTime::parse(at, &Rfc3339).is_err())
    {
        return Err(malformed(
            "`timestamp` must be a time in UTC, such as 2027-03-19T12:00:00",
        ));
    }
    super::copies::fork_for(&databases, &extensions, from, name, at, None).await
}

async fn remove(
    State(databases): Shared,
    Path(name): Path<String>,
    extensions: Extensions,
    body: Bytes,
) -> Answer {
    let name = permitted(&databases, &extensions, &name, Role::Schema)?;
    databases.check_jwt(&sender(&extensions)?)?;
    if parse::<DeleteNamespace>(&body)?.keep_backup == Some(false) {
        return Err(malformed(
            "the backups of a dropped database are kept until they expire: omit `keep_backup`",
        ));
    }
    databases.order(Order::Drop(name)).await.map(Json)
}

async fn stats(
    State(databases): Shared,
    Path(name): Path<String>,
    Extension(gateway): Extension<Arc<Gateway>>,
    mut request: Request,
) -> Result<Response, WireError> {
    let name = permitted(&databases, request.extensions(), &name, Role::Read)?;
    let named = Some(&name).filter(|it| it.as_str() != DEFAULT);
    let _pass = match gateway.dispatch(named, &mut request).await? {
        Dispatched::Here(pass) => pass,
        Dispatched::Answered(response) => return Ok(response),
    };
    let frontend = match name.as_str() {
        DEFAULT => databases.parts().frontend.clone(),
        _ => databases.find(&name).await?.frontend.clone(),
    };
    let _in_use = frontend.engine.acquire().await?;
    let engine = frontend.engine.get().ok_or_else(closed)?;
    let position = engine.head().borrow().seq.get();
    let usage = blocking(move || engine.usage()).await?;
    let id = frontend.status.borrow().cluster_id.clone();
    let totals = match named {
        Some(name) => databases.usage_here(name).await,
        None => None,
    };
    let stats = NamespaceStats {
        id,
        storage_bytes_used: usage.bytes,
        replication_index: position,
        rows_read_count: totals.as_ref().map(|it| it.rows_scanned),
        rows_written_count: totals.as_ref().map(|it| it.rows_written),
        query_count: totals.map(|it| it.requests),
    };
    Ok(Json(stats).into_response())
}

/// The name, with `default` for its alias, if the sender has this role there.
pub(super) fn permitted(
    databases: &Databases,
    extensions: &Extensions,
    name: &str,
    role: Role,
) -> Result<Name, WireError> {
    let name = Name::parse(if databases.is_default(name) {
        DEFAULT
    } else {
        name
    })?;
    authorize_in(extensions, name.as_str(), role)?;
    Ok(name)
}

pub(super) fn malformed(why: impl Into<String>) -> WireError {
    WireError::new(ErrorCode::Malformed, why)
}
