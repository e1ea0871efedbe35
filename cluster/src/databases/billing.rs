//! These routes report usage and suspend databases, also in the form of libSQL's `/config`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::{Extensions, Uri};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::{Map, Value, json};
use tidegate_access::auth::Role;
use tidegate_databases::bodies::DatabaseList;
use tidegate_databases::{Databases, Name, Order};
use tidegate_front::authentication::{authorize_in, scope};
use tidegate_front::error::WireError;
use tidegate_front::routes::Mount;

use super::admin::{BODY_BYTES_MAX, check_holds_data, parse};
use super::namespaces::{malformed, permitted, size_limit_of};

type Shared = State<Arc<Databases>>;
type Answer = Result<Json<Value>, WireError>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SetAccess {
    name: Name,
    access: String,
}

#[derive(Deserialize)]
struct Config {
    block_reads: bool,
    block_writes: bool,
    #[serde(flatten)]
    others: Map<String, Value>,
}

pub(super) fn router(databases: Arc<Databases>) -> Router {
    Router::new()
        .mount("/admin/v1/databases/usage", get(usage))
        .mount("/admin/v1/databases/access", post(set_access))
        .mount("/v1/namespaces/{name}/config", get(config).post(set_config))
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .with_state(databases)
}

/// Adds `access` to each database whose shard tells it.
pub(super) async fn with_access(
    databases: &Databases,
    list: DatabaseList,
    is_local: bool,
) -> Value {
    let asked: Vec<Option<Name>> = list
        .databases
        .iter()
        .map(|it| it.shard.clone().filter(|_| !is_local))
        .collect();
    let shards: BTreeSet<Option<Name>> = asked.iter().cloned().collect();
    let mut known = BTreeMap::new();
    for shard in shards {
        let suspended = databases.suspensions(shard.as_ref()).await;
        known.insert(shard, suspended);
    }
    let mut answer = json!(list);
    for (at, (listed, shard)) in list.databases.iter().zip(&asked).enumerate() {
        if let Some(Ok(suspended)) = known.get(shard) {
            let access = suspended.get(&listed.row.name).cloned();
            answer["databases"][at]["access"] = access.unwrap_or_else(|| json!("full"));
        }
    }
    answer
}

async fn usage(State(databases): Shared, extensions: Extensions, uri: Uri) -> Answer {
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
    let all: Vec<Value> = all.into_values().collect();
    Ok(Json(json!({"complete": is_complete, "databases": all})))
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
) -> Answer {
    let name = permitted(&databases, &extensions, &name, Role::Read)?;
    check_holds_data(&databases)?;
    let (mut all, _) = databases.usage(Some(name.clone())).await?;
    let line = all.remove(&name).unwrap_or_default();
    Ok(Json(json!({
        "block_reads": line["access"] == "none",
        "block_writes": line["access"] != "full",
        "block_reason": null,
        "max_db_size": line["size_limit"].as_u64().map(|bytes| bytes.to_string()),
    })))
}

async fn set_config(
    State(databases): Shared,
    Path(name): Path<String>,
    extensions: Extensions,
    body: Bytes,
) -> Answer {
    let name = permitted(&databases, &extensions, &name, Role::Admin)?;
    let config: Config = parse(&body)?;
    // In libSQL, too, blocking reads blocks writes.
    let access = match (config.block_reads, config.block_writes) {
        (true, _) => "none",
        (false, true) => "read_only",
        (false, false) => "full",
    };
    if let Some(bytes) = size_limit_of(config.others)? {
        databases
            .order(Order::Limit(name.clone(), Some(bytes)))
            .await?;
    }
    databases.set_access(name, access).await.map(Json)
}
