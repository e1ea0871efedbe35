//! This route erases a dropped database.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::Extensions;
use axum::routing::post;
use axum::{Json, Router};
use tidegate_access::auth::Role;
use tidegate_databases::Databases;
use tidegate_databases::bodies::{EraseDatabase, Erased};
use tidegate_front::authentication::authorize_in;
use tidegate_front::error::WireError;
use tidegate_front::routes::Mount;

use super::admin::parse;

/// A body of this size holds more than 1,000 ids.
const BODY_BYTES_MAX: usize = 48 << 10;

pub(super) fn router(databases: Arc<Databases>) -> Router {
    Router::new()
        .mount("/admin/v1/databases/erase", post(erase))
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .with_state(databases)
}

async fn erase(
    State(databases): State<Arc<Databases>>,
    extensions: Extensions,
    body: Bytes,
) -> Result<Json<Erased>, WireError> {
    let asked: EraseDatabase = parse(&body)?;
    authorize_in(&extensions, asked.name.as_str(), Role::Admin)?;
    databases.erase(asked).await.map(Json)
}
