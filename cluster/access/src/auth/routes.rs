//! What each path of the client listener asks for. `docs/security.md` has the same as a table, and a test compares
//! them.

use super::Role;

/// What a route requires of its caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// Nothing: clients send no credential there, or there is nothing to see.
    Nothing,
    /// Nothing yet: a WebSocket says who it is in its first message.
    Hello,
    /// At least this role. Statements ask for more by themselves.
    Role(Role),
}

/// These routes name their databases themselves, and check the token's scope against those names.
pub fn manages_databases(path: &str) -> bool {
    path.starts_with("/admin/v1/databases") || path.starts_with("/v1/namespaces/")
}

/// A path that nobody thought of is not open.
pub fn need(path: &str) -> Need {
    match path {
        "/" => Need::Hello,
        "/version" | "/health" | "/readyz" | "/v1" | "/v2" | "/v3" | "/v3-protobuf" => {
            Need::Nothing
        }
        path if path.starts_with("/wal_log.ReplicationLog/")
            || path.starts_with("/proxy.Proxy/") =>
        {
            Need::Nothing
        }
        path if path.starts_with("/ui/api/") => Need::Role(Role::Read),
        // The dashboard's files: it asks for the token itself.
        path if path == "/ui" || path.starts_with("/ui/") => Need::Nothing,
        // A token sees and kills its own sessions.
        "/admin/v1/activity" | "/admin/v1/kill" => Need::Role(Role::Read),
        "/admin/v1/databases/fork" => Need::Role(Role::Schema),
        "/admin/v1/databases" => Need::Role(Role::Read),
        "/admin/v1/databases/create" | "/admin/v1/databases/drop" => Need::Role(Role::Schema),
        path if path.starts_with("/admin/") || path.starts_with("/shard/") => {
            Need::Role(Role::Admin)
        }
        _ => Need::Role(Role::Read),
    }
}
