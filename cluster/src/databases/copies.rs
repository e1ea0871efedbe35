//! `/admin/v1/databases`: importing, forking and restoring, and the progress of copies. Any node takes these.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{DefaultBodyLimit, State};
use axum::http::{Extensions, Uri};
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Json, Router};
use tidegate_access::auth::Role;
use tidegate_databases::bodies::{ForkDatabase, RestoreDatabase};
use tidegate_databases::{DEFAULT, Databases, Done, Id, Name, Order};
use tidegate_engine::ErrorCode;
use tidegate_front::authentication::authorize_in;
use tidegate_front::authentication::sender;
use tidegate_front::error::WireError;
use tidegate_front::routes::Mount;
use tidegate_node::bodies::admin::CopyProgress;

use super::admin::{BODY_BYTES_MAX, check_holds_data, parse};

type Shared = State<Arc<Databases>>;
type Answer = Result<Json<Done>, WireError>;

pub(super) fn router(databases: Arc<Databases>) -> Router {
    Router::new()
        .mount("/admin/v1/databases/fork", post(fork))
        .mount("/admin/v1/databases/restore", post(restore))
        .mount("/admin/v1/databases/import", post(import))
        .mount("/admin/v1/databases/copy", get(copy))
        .mount("/admin/v1/progress", get(progress))
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .with_state(databases)
}

async fn fork(State(databases): Shared, extensions: Extensions, body: Bytes) -> Answer {
    let ForkDatabase {
        name,
        from,
        at,
        shard,
        ..
    } = parse(&body)?;
    fork_for(&databases, &extensions, from, name, at, shard).await
}

/// Checks the caller's rights, and forks.
pub(super) async fn fork_for(
    databases: &Arc<Databases>,
    extensions: &Extensions,
    from: Name,
    name: Name,
    at: Option<String>,
    shard: Option<Name>,
) -> Answer {
    let from = if databases.is_default(from.as_str()) {
        Name::parse(DEFAULT)?
    } else {
        from
    };
    // A copy of the pages shows more than a query can: deleted rows, and internal tables.
    // An earlier database of that name may have been another tenant's.
    let role = if at.is_some() || shard.is_some() {
        Role::Admin
    } else {
        Role::Schema
    };
    databases.check_jwt(&sender(extensions)?)?;
    for name in [&from, &name] {
        authorize_in(extensions, name.as_str(), role)?;
    }
    if let Some(shard) = shard {
        check_holds_data(databases)?;
        return databases.fork_on(shard, from, name, at).await.map(Json);
    }
    databases
        .order(Order::Fork { from, name, at })
        .await
        .map(Json)
}

async fn restore(State(databases): Shared, extensions: Extensions, body: Bytes) -> Answer {
    let RestoreDatabase { name, at, .. } = parse(&body)?;
    authorize_in(&extensions, name.as_str(), Role::Admin)?;
    let order = match at {
        Some(at) => Order::Restore(name, at),
        None => Order::Undrop(name),
    };
    databases.order(order).await.map(Json)
}

async fn import(State(databases): Shared, extensions: Extensions, uri: Uri, body: Body) -> Answer {
    let name = Name::parse(parameter(&uri, "name=")?)?;
    authorize_in(&extensions, name.as_str(), Role::Admin)?;
    databases.import(name, body).await.map(Json)
}

/// As `/admin/v1/copy`, by id: the catalog has no name.
async fn copy(State(databases): Shared, uri: Uri) -> Result<Response, WireError> {
    let id = Id::try_from(parameter(&uri, "id=")?.to_owned());
    databases
        .stream_backup(id.map_err(|why| WireError::new(ErrorCode::Malformed, why))?)
        .await
}

async fn progress(
    State(databases): Shared,
    extensions: Extensions,
    uri: Uri,
) -> Result<Json<CopyProgress>, WireError> {
    let name = match uri.query() {
        None | Some("") => None,
        Some(_) => Some(Name::parse(parameter(&uri, "name=")?)?),
    };
    if let Some(name) = &name {
        authorize_in(&extensions, name.as_str(), Role::Admin)?;
    }
    let progress = databases.progress(name).await;
    Ok(Json(CopyProgress { progress }))
}

fn parameter<'a>(uri: &'a Uri, key: &str) -> Result<&'a str, WireError> {
    let value = uri
        .query()
        .and_then(|query| query.strip_prefix(key))
        .filter(|value| !value.contains('&'));
    value.ok_or_else(|| {
        WireError::new(
            ErrorCode::Malformed,
            format!("this route takes exactly one parameter: ?{key}"),
        )
    })
}
