//! Named databases on the client listener: selecting one, its routes, and the routes that manage them.

mod admin;
mod billing;
mod copies;
mod erasure;
pub(crate) mod libsql;
pub(crate) mod migrations;
mod namespaces;
mod resolver;
mod routing;
mod selection;
mod shards;
mod tokens;

use std::sync::Arc;

use axum::Router;
use tidegate_databases::Databases;

pub(crate) use resolver::Resolver;
pub(crate) use routing::Shared;

/// The routes that manage databases.
pub(crate) fn router(databases: &Arc<Databases>) -> Router {
    admin::router(databases.clone())
        .merge(billing::router(databases.clone()))
        .merge(erasure::router(databases.clone()))
        .merge(copies::router(databases.clone()))
        .merge(shards::router(databases.clone()))
        .merge(tokens::router(databases.clone()))
        .merge(namespaces::router(databases.clone()))
}
