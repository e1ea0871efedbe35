//! `/admin/v1/databases`: enabling, listing, creating and dropping. Any node takes these.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::{Extensions, Uri};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::de::DeserializeOwned;
use tidegate_access::auth::Role;
use tidegate_databases::bodies::{
    CreateDatabase, DatabaseList, DropDatabase, EnableDatabases, SetDatabase,
};
use tidegate_databases::shards::ShardOrder;
use tidegate_databases::{Databases, Done, Name, Order};
use tidegate_engine::ErrorCode;
use tidegate_front::authentication::sender;
use tidegate_front::authentication::{authorize_in, scope};
use tidegate_front::error::WireError;
use tidegate_front::routes::Mount;

pub(super) const BODY_BYTES_MAX: usize = 4 << 10;
const REFRESH_MAX: Duration = Duration::from_secs(2);

type Shared = State<Arc<Databases>>;
type Answer<T = Done> = Result<Json<T>, WireError>;

pub(super) fn router(databases: Arc<Databases>) -> Router {
    Router::new()
        .mount("/admin/v1/databases", get(list))
        .mount("/admin/v1/databases/enable", post(enable))
        .mount("/admin/v1/databases/create", post(create))
        .mount("/admin/v1/databases/drop", post(drop))
        .mount("/admin/v1/databases/set", post(set))
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .with_state(databases)
}

/// An empty body is an empty object.
pub(super) fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, WireError> {
    let body = if body.trim_ascii().is_empty() {
        b"{}"
    } else {
        body
    };
    serde_json::from_slice(body).map_err(|error| {
        WireError::new(
            ErrorCode::Malformed,
            format!("invalid request body: {error}"),
        )
    })
}

pub(super) fn check_holds_data(databases: &Databases) -> Result<(), WireError> {
    if databases.parts().config.cluster.is_witness {
        return Err(WireError::new(
            ErrorCode::Refused,
            "a witness holds no databases: ask another node",
        ));
    }
    Ok(())
}

/// With shards: as their primaries have them, unless `?local` asks for this node's copies. `?name=` selects one name.
async fn list(State(databases): Shared, extensions: Extensions, uri: Uri) -> Answer<DatabaseList> {
    check_holds_data(&databases)?;
    let (mut is_local, mut only) = (false, None);
    for part in uri.query().unwrap_or_default().split_terminator('&') {
        match part.strip_prefix("name=") {
            Some(name) => only = Some(Name::parse(name)?),
            None if matches!(part, "local" | "local=true") => is_local = true,
            None if part == "local=false" => is_local = false,
            None => {
                return Err(WireError::new(
                    ErrorCode::Malformed,
                    "this route takes `name=NAME` and `local`",
                ));
            }
        }
    }
    let is_enabled = databases.is_enabled();
    // Without a primary, what this node knows is still of use.
    let refreshed = async { tokio::time::timeout(REFRESH_MAX, databases.refresh()).await };
    let is_current = !is_enabled || matches!(refreshed.await, Ok(Ok(())));
    let (mut all, silent) = match databases.shard().filter(|_| !is_local) {
        Some(_) => databases.list_everywhere(only.as_ref()).await,
        None => (databases.list(), Vec::new()),
    };
    let scope = scope(&extensions);
    all.retain(|it| {
        scope.allows(it.row.name.as_str())
            && it.row.state.has_files()
            && only.as_ref().is_none_or(|only| *only == it.row.name)
    });
    super::billing::add_access(&databases, &mut all, is_local).await;
    Ok(Json(DatabaseList {
        enabled: is_enabled,
        current: is_current && silent.is_empty(),
        databases: all,
        silent_shards: databases.shard().map(|_| silent),
    }))
}

async fn enable(State(databases): Shared, body: Bytes) -> Answer {
    let EnableDatabases { .. } = parse(&body)?;
    databases.order(Order::Enable).await.map(Json)
}

async fn create(State(databases): Shared, extensions: Extensions, body: Bytes) -> Answer {
    let CreateDatabase {
        name,
        size_limit,
        shard,
        ..
    } = parse(&body)?;
    let role = if shard.is_some() {
        Role::Admin
    } else {
        Role::Schema
    };
    authorize_in(&extensions, name.as_str(), role)?;
    databases.check_jwt(&sender(&extensions)?)?;
    let order = match shard {
        Some(shard) => Order::Shards(ShardOrder::Create {
            name,
            size_limit,
            shard,
        }),
        None => Order::Create(name, size_limit),
    };
    databases.order(order).await.map(Json)
}

async fn drop(State(databases): Shared, extensions: Extensions, body: Bytes) -> Answer {
    let DropDatabase { name, .. } = parse(&body)?;
    authorize_in(&extensions, name.as_str(), Role::Schema)?;
    databases.check_jwt(&sender(&extensions)?)?;
    databases.order(Order::Drop(name)).await.map(Json)
}

async fn set(State(databases): Shared, body: Bytes) -> Answer {
    let SetDatabase {
        name,
        size_limit,
        sync,
        strict_quotes,
        ..
    } = parse(&body)?;
    let order = match (size_limit, sync, strict_quotes) {
        (Some(limit), None, None) => Order::Limit(name, limit),
        (None, Some(sync), None) => Order::Sync(name, sync),
        (None, None, Some(on)) => return databases.set_strict_quotes(name, on).await.map(Json),
        _ => {
            return Err(WireError::new(
                ErrorCode::Malformed,
                "invalid request body: give one of `size_limit`, `sync` and `strict_quotes`",
            ));
        }
    };
    databases.order(order).await.map(Json)
}
