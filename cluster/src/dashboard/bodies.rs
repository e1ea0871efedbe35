//! The answers that tell the page where it is, and who uses it.

use schemars::JsonSchema;
use serde::Serialize;
use tidegate_node::status::Role;

use super::relay::Peer;

#[derive(Serialize, JsonSchema)]
pub(crate) struct Identity {
    pub cluster_id: String,
    pub role: Role,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct DashboardSession {
    pub node: String,
    pub cluster_id: String,
    pub user: DashboardUser,
    pub(super) peers: Vec<Peer>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct DashboardUser {
    pub name: Option<String>,
    #[schemars(extend("enum" = ["read", "write", "schema", "admin"]))]
    pub role: &'static str,
}
