//! These routes report usage and suspend databases, also in the form of libSQL's `/config`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::{Extensions, Uri};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde_json::{Map, Value};
use tidegate_access::auth::Role;
use tidegate_databases::bodies::{Access, SetAccess, UsageList};
use tidegate_databases::report::Listed;
use tidegate_databases::{Databases, Done, Name, Order};
use tidegate_front::authentication::{authorize_in, scope};
use tidegate_front::error::WireError;
use tidegate_front::routes::Mount;

use super::admin::{BODY_BYTES_MAX, check_holds_data, parse};
use super::libsql::NamespaceConfig;
use super::namespaces::{malformed, permitted, size_limit_of};

type Shared = State<Arc<Databases>>;
type Answer<T = Done> = Result<Json<T>, WireError>;

pub(super) fn router(databases: Arc<Databases>) -> Router {
    Router::new()
        .mount("/admin/v1/databases/usage", get(usage))
        .mount("/admin/v1/databases/access", post(set_access))
        .mount("/v1/namespaces/{name}/config", get(config).post(set_config))
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .with_state(databases)
}

/// Adds `access` to each database whose shard tells it.
pub(super) async fn add_access(databases: &Databases, all: &mut [Listed], is_local: bool) {
    let shard_of = |it: &Listed| it.shard.clone().filter(|_| !is_local);
    let shards: BTreeSet<Option<Name>> = all.iter().map(shard_of).collect();
    let mut known = BTreeMap::new();
    for shard in shards {
        let suspended = databases.suspensions(shard.as_ref()).await;
        known.insert(shard, suspended);
    }
    for listed in all {
        if let Some(Ok(suspended)) = known.get(&shard_of(listed)) {
            listed.access = Some(suspended.get(&listed.row.name).copied().unwrap_or_default());
        }
    }
}

async fn usage(State(databases): Shared, extensions: Extensions, uri: Uri) -> Answer<UsageList> {
    check_holds_data(&databases)?;
    let only = match uri.query().unwrap_or_default() {
        "" => None,
        query => {
            let name = query.strip_prefix("name=");
            let name = name.ok_or_else(|| malformed("this route takes `name=NAME`"))?;
            Some(permitted(&databases, &extensions, name, Role::Read)?)
        }
    };
    let (mut all, is_complete) = databases.usage(only).await?;
    let scope = scope(&extensions);
    all.retain(|name, _| scope.allows(name.as_str()));
    Ok(Json(UsageList {
        complete: is_complete,
        databases: all.into_values().collect(),
    }))
}

async fn set_access(State(databases): Shared, extensions: Extensions, body: Bytes) -> Answer {
    let SetAccess { name, access } = parse(&body)?;
    authorize_in(&extensions, name.as_str(), Role::Admin)?;
    databases.set_access(name, &access).await.map(Json)
}

async fn config(
    State(databases): Shared,
    Path(name): Path<String>,
    extensions: Extensions,
) -> Answer<NamespaceConfig> {
    let name = permitted(&databases, &extensions, &name, Role::Read)?;
    check_holds_data(&databases)?;
    let (mut all, _) = databases.usage(Some(name.clone())).await?;
    let line = all.remove(&name);
    let (access, limit) = (
        line.as_ref().map(|it| it.access),
        line.and_then(|it| it.size_limit),
    );
    Ok(Json(NamespaceConfig {
        block_reads: access == Some(Access::None),
        block_writes: access != Some(Access::Full),
        block_reason: Value::Null,
        max_db_size: limit.map(|bytes| bytes.to_string()).into(),
        others: Map::new(),
    }))
}

async fn set_config(
    State(databases): Shared,
    Path(name): Path<String>,
    extensions: Extensions,
    body: Bytes,
) -> Answer {
    let name = permitted(&databases, &extensions, &name, Role::Admin)?;
    let mut config: NamespaceConfig = parse(&body)?;
    config
        .others
        .insert("block_reason".to_owned(), config.block_reason);
    // In libSQL, too, blocking reads blocks writes.
    let access = match (config.block_reads, config.block_writes) {
        (true, _) => "none",
        (false, true) => "read_only",
        (false, false) => "full",
    };
    if let Some(bytes) = size_limit_of(config.max_db_size, config.others)? {
        databases
            .order(Order::Limit(name.clone(), Some(bytes)))
            .await?;
    }
    databases.set_access(name, access).await.map(Json)
}
