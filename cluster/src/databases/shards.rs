//! `/admin/v1/shards`, and moves between them. Any node of any shard takes these.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::routing::{get, post};
use axum::{Json, Router};
use tidegate_databases::bodies::{AddShard, DrainShard, MoveDatabase, RemoveShard, ShardList};
use tidegate_databases::shards::{RebalanceShards, Rebalancing, ShardOrder};
use tidegate_databases::{Databases, Done, Order};
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_front::routes::Mount;

use super::admin::{BODY_BYTES_MAX, check_holds_data, parse};

type Shared = State<Arc<Databases>>;
type Answer<T = Done> = Result<Json<T>, WireError>;

pub(super) fn router(databases: Arc<Databases>) -> Router {
    Router::new()
        .mount("/admin/v1/shards", get(list))
        .mount("/admin/v1/shards/add", post(add))
        .mount("/admin/v1/shards/remove", post(remove))
        .mount("/admin/v1/shards/drain", post(drain))
        .mount("/admin/v1/shards/rebalance", post(rebalance))
        .mount("/admin/v1/databases/move", post(relocate))
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .with_state(databases)
}

async fn list(State(databases): Shared) -> Answer<ShardList> {
    check_holds_data(&databases)?;
    let shards = databases.shards().await;
    Ok(Json(ShardList {
        shard: databases.shard(),
        shards,
    }))
}

async fn add(State(databases): Shared, body: Bytes) -> Answer {
    let AddShard {
        name, url, replace, ..
    } = parse(&body)?;
    let kind = if replace {
        ShardOrder::Replace
    } else {
        ShardOrder::Add
    };
    send(&databases, kind(name, url)).await
}

async fn remove(State(databases): Shared, body: Bytes) -> Answer {
    let RemoveShard {
        name, accept_loss, ..
    } = parse(&body)?;
    send(
        &databases,
        ShardOrder::Remove {
            shard: name,
            accepts_loss: accept_loss,
        },
    )
    .await
}

async fn drain(State(databases): Shared, body: Bytes) -> Answer {
    let DrainShard { name, cancel, .. } = parse(&body)?;
    let kind = if cancel {
        ShardOrder::Reopen
    } else {
        ShardOrder::Drain
    };
    send(&databases, kind(name)).await
}

async fn rebalance(State(databases): Shared, body: Bytes) -> Answer<Rebalancing> {
    let RebalanceShards { apply, .. } = parse(&body)?;
    check_holds_data(&databases)?;
    databases.rebalance(apply).await.map(Json)
}

async fn relocate(State(databases): Shared, body: Bytes) -> Answer {
    let MoveDatabase {
        name,
        to,
        cancel,
        reclaim,
        ..
    } = parse(&body)?;
    let order = match (to, cancel, reclaim) {
        (Some(to), false, false) => ShardOrder::Move(name, to),
        (None, true, false) => ShardOrder::Cancel(name),
        (None, false, true) => ShardOrder::Reclaim(name),
        _ => {
            return Err(WireError::new(
                ErrorCode::Malformed,
                "give exactly one of `to`, `cancel` and `reclaim`",
            ));
        }
    };
    send(&databases, order).await
}

async fn send(databases: &Arc<Databases>, order: ShardOrder) -> Answer {
    databases.order(Order::Shards(order)).await.map(Json)
}
