//! The table of routes. Tests compare it with `docs/openapi.json`, `docs/security.md` and running nodes.

use super::operation::Content::{self, Bytes, Json, Lines, Text};
use super::operation::{Operation, get, post};
use super::row::Listener::{Both, Health, Relay};
use super::row::Part::{Checks, Engine, Sessions, Status};
use super::row::Reach::{
    Call, Catalog, Database, Feed, LocalCopy, Node, Page, Primary, Shard, Socket, Sql,
};
use super::row::{Hrana, Need, Route, row};
use crate::auth::Role;

pub(super) const CHANGES: &str = "/v1/changes";

const OPEN: Need = Need::Nothing;
const READ: Need = Need::Role(Role::Read);
const SCHEMA: Need = Need::Role(Role::Schema);
const ADMIN: Need = Need::Role(Role::Admin);

const PLAIN: Content = Text("text/plain");

const FRESH: &[&str] = &["position", "freshness"];
const KEYED: &[&str] = &["position", "freshness", "idempotency_key"];
const READY: &[&str] = &["verbose", "maxlag", "role", "exclude", "service"];
const IN_ROLE: &[&str] = &["verbose", "maxlag", "role", "exclude", "service", "lag"];

/// Every path of the client listener and the health listener.
#[rustfmt::skip]
pub static ROUTES: &[Route] = &[
    // Hrana. A lookup reads from the top, so the busiest routes come first.
    row("/v3/pipeline", READ, Sql(Hrana::PipelineV3), &[
        post("pipeline_v3", "Runs requests on a stream")
            .with(KEYED).takes(Json("Pipeline")).gives(Json("PipelineResults")),
    ]),
    row("/v2/pipeline", READ, Sql(Hrana::PipelineV2), &[
        post("pipeline_v2", "Runs requests on a stream, in Hrana 2")
            .with(KEYED).takes(Json("Pipeline")).gives(Json("PipelineResults")).called("read"),
    ]),
    row("/v1/execute", READ, Sql(Hrana::Execute), &[
        post("execute", "Runs one statement").with(KEYED).takes(Json("Execution")).gives(Json("Executed")),
    ]),
    row("/v3/cursor", READ, Sql(Hrana::Cursor), &[
        post("cursor", "Runs a batch on a stream, and streams its rows")
            .with(FRESH).takes(Json("Cursor")).gives(Lines("CursorLine")),
    ]),
    row("/v1/batch", READ, Sql(Hrana::Batch), &[
        post("batch", "Runs statements under conditions")
            .with(FRESH).takes(Json("BatchExecution")).gives(Json("BatchExecuted")),
    ]),
    row("/", Need::Hello, Socket, &[
        get("greet", "Greets, or upgrades to Hrana over a WebSocket").gives(PLAIN),
    ]).rechecking(),
    row("/v1", OPEN, Node, &[
        get("probe_v1", "Confirms that Hrana 1 is served").gives(PLAIN),
    ]),
    row("/v2", OPEN, Node, &[
        get("probe_v2", "Confirms that Hrana 2 is served").gives(PLAIN),
    ]),
    row("/v3", OPEN, Node, &[
        get("probe_v3", "Confirms that Hrana 3 is served").gives(PLAIN),
    ]),
    row("/v3-protobuf", OPEN, Node, &[]),

    // The change feed, and embedded replicas.
    row(CHANGES, READ, Feed, &[
        get("follow_changes", "Streams changes as server-sent events")
            .with(&["tables", "rows", "since", "seen", "keys", "generated", "decimals", "last-event-id"])
            .gives(Text("text/event-stream")),
    ]).rechecking(),
    row("/info", READ, Primary, &[
        get("get_generation", "Names the current generation of the mirror").gives(Json("Generation")),
    ]),
    row("/export/{generation}", READ, Primary, &[
        get("export_generation", "Sends the SQLite file on which a generation builds").gives(Bytes),
    ]),
    row("/sync/{generation}/{from}/{to}", READ, Primary, &[
        get("pull_frames", "Sends WAL frames up to a commit").gives(Bytes).or(400, Json("EndOfFrames")),
        post("push_frames", "Confirms frames that the client has pulled, and refuses others")
            .takes(Bytes).gives(Json("FramesConfirmed")),
    ]),
    row("/sync/{*frames}", READ, Primary, &[]),
    row("/pull-updates", READ, Primary, &[
        post("pull_updates", "Sends the pages that have changed since a revision").takes(Bytes).gives(Bytes),
    ]).rechecking(),
    row("/wal_log.ReplicationLog/{call}", OPEN, Node, &[
        post("decline_grpc_log", "Tells a client that replication over gRPC is not served"),
    ]),
    row("/proxy.Proxy/{call}", OPEN, Node, &[
        post("decline_grpc_proxy", "Tells a client that writes over gRPC are not served"),
    ]),

    // Health, status and metrics.
    row("/version", OPEN, Node, &[
        get("get_version", "Names the release").gives(PLAIN),
    ]),
    row("/openapi.json", OPEN, Node, &[
        get("get_openapi", "Sends this document").gives(Json("Object")),
    ]),
    row("/health", OPEN, Node, &[
        get("probe_listener", "Confirms that the client listener answers").gives(PLAIN),
    ]),
    row("/readyz", OPEN, Node, &[
        get("probe_ready", "Tells whether every readiness check passes")
            .with(READY).gives(PLAIN).under(&[200, 503]),
    ]).on(Both),
    row("/readyz/{check}", READ, Node, &[
        get("probe_check", "Tells whether one check passes").with(READY).gives(PLAIN).under(&[200, 503]),
    ]).on(Health),
    row("/livez", READ, Node, &[
        get("probe_live", "Tells whether the storage engine responds")
            .with(&["verbose"]).gives(PLAIN).under(&[200, 503]),
    ]).on(Health),
    row("/startupz", READ, Node, &[
        get("probe_started", "Tells whether the node has started")
            .with(&["verbose"]).gives(PLAIN).under(&[200, 503]),
    ]).on(Health),
    row("/primary", READ, Node, &[
        get("probe_primary", "Tells whether the node is a ready primary")
            .with(IN_ROLE).gives(PLAIN).under(&[200, 503]),
    ]).on(Health),
    row("/replica", READ, Node, &[
        get("probe_replica", "Tells whether the node is a ready replica")
            .with(IN_ROLE).gives(PLAIN).under(&[200, 503]),
    ]).on(Health),
    row("/lag", READ, Database(Status), &[
        get("get_lag", "Reports how far each replica is behind")
            .with(&["node", "max"]).gives(Json("Lags")).under(&[200, 503]),
    ]).on(Both),
    row("/convergence", READ, Database(Status), &[
        get("get_convergence", "Reports the last consistency check of each replica")
            .gives(Json("Convergence")).under(&[200, 202, 409, 424]),
    ]).on(Both),
    row("/status", READ, Database(Status), &[
        get("get_status", "Reports the state of the node and its cluster")
            .with(&["shards", "setup"]).gives(Json("Status")),
    ]).on(Both),
    row("/metrics", READ, Database(Status), &[
        get("get_metrics", "Reports the metrics")
            .with(&["database"]).gives(Text("application/openmetrics-text")).named_only(),
    ]).on(Both),

    // Commands for one database. A token sees and kills its own sessions.
    row("/admin/v1/activity", READ, Database(Sessions), &[
        get("list_sessions", "Lists sessions and their running statements")
            .gives(Json("Activity")).called("activity"),
    ]),
    row("/admin/v1/kill", READ, Database(Sessions), &[
        post("kill", "Stops a statement, or ends a session")
            .takes(Json("Kill")).gives(Json("Killed")).under(&[200, 202]).called("kill"),
    ]),
    row("/admin/v1/statements", ADMIN, Database(Sessions), &[
        get("list_statements", "Reports the statement statistics")
            .with(&["sort", "limit"]).gives(Json("Statistics")).called("statements"),
    ]).polled(),
    row("/admin/v1/statements/reset", ADMIN, Database(Sessions), &[
        post("reset_statements", "Resets the statement statistics")
            .gives(Json("Message")).called("reset-statements"),
    ]),
    row("/admin/v1/converge", ADMIN, Database(Checks), &[
        post("converge", "Starts a consistency check")
            .gives(Json("CheckStarted")).under(&[202, 409]).called("converge"),
        get("get_check", "Reports what a check or a repair has found")
            .with(&["check_id"]).gives(Json("Findings")),
    ]).polled(),
    row("/admin/v1/repair", ADMIN, Database(Checks), &[
        post("repair", "Repairs the replicas that differ from the primary")
            .gives(Json("CheckStarted")).under(&[202, 409]).called("repair"),
    ]),
    row("/admin/v1/agreement", ADMIN, Database(Checks), &[
        post("find_agreement", "Finds out which nodes hold the same rows, where a check has found a difference")
            .takes(Json("Comparison")).gives(Json("Agreements")),
    ]),
    row("/admin/v1/repair-from", ADMIN, Database(Checks), &[
        post("repair_from", "Repairs every node that differs from the one that is named")
            .takes(Json("RepairFrom")).gives(Json("Repaired")),
    ]),
    row("/admin/v1/history", ADMIN, Database(Engine), &[
        get("get_history", "Lists the epochs and the quarantined changes").gives(Json("History")),
    ]),
    row("/admin/v1/copy", ADMIN, Database(Engine), &[
        get("copy", "Sends a line of JSON, and then the pages of the database")
            .with(&["unready"]).gives(Bytes),
    ]),
    row("/admin/v1/compact", ADMIN, Database(Engine), &[
        post("compact", "Starts a compaction")
            .takes(Json("CompactionLimits")).gives(Json("Compaction")).under(&[202]),
        get("get_compaction", "Reports the running or last compaction").gives(Json("Compaction")),
    ]).polled(),

    // Commands for the node and its cluster.
    row("/admin/v1/forget", ADMIN, Node, &[
        post("forget", "Stops retaining the change log for a node, and removes it as a member")
            .takes(Json("Forget")).gives(Json("Message")),
    ]),
    row("/admin/v1/members", ADMIN, Node, &[
        post("change_members", "Changes the membership of a managed cluster")
            .takes(Json("MemberChange")).gives(Json("Message")),
    ]),
    row("/admin/v1/promote", ADMIN, Node, &[
        post("promote", "Makes this replica the primary")
            .takes(Json("Promotion")).gives(Json("RoleChange")).under(&[200, 409]),
    ]),
    row("/admin/v1/demote", ADMIN, Node, &[
        post("demote", "Makes this primary a replica").gives(Json("RoleChange")),
    ]),
    row("/admin/v1/switchover", ADMIN, Node, &[
        post("switch_over", "Makes another node the primary, without loss")
            .takes(Json("Switchover")).gives(Json("RoleChange")).called("switchover"),
    ]),
    row("/admin/v1/recover", ADMIN, Node, &[
        post("recover", "Recovers a managed cluster from a lost quorum")
            .takes(Json("Recovery")).gives(Json("RecoveryPlan")).under(&[200, 409, 503]),
    ]),
    row("/admin/v1/drain", ADMIN, Node, &[
        post("drain", "Makes this node unready while it goes on serving")
            .takes(Json("Drain")).gives(Json("Message")).called("drain"),
    ]),
    row("/admin/v1/scrub", ADMIN, Node, &[
        post("scrub", "Starts to verify this node's copies")
            .takes(Json("ScrubOrder")).gives(Json("Scrub")).under(&[202]),
        get("get_scrub", "Reports the running or last requested scrub").gives(Json("Scrub")),
    ]).polled(),
    row("/admin/v1/backup", ADMIN, Node, &[
        post("back_up", "Takes an on-demand backup").gives(Json("Backup")),
    ]),
    row("/admin/v1/base-backup", ADMIN, Node, &[
        post("renew_base_backup", "Continues the archive from a new base backup")
            .with(&["database", "all", "while_advancing"]).gives(Json("Backup")).under(&[200, 202]),
    ]),
    row("/admin/v1/take-back-archive", ADMIN, Node, &[
        post("take_back_archive", "Takes the archive back from another history").gives(Json("TakenBack")),
    ]),
    row("/admin/v1/progress", ADMIN, Node, &[
        get("get_progress", "Reports how far a new database is, or without a name a backup")
            .with(&["only_name"]).gives(Json("CopyProgress")),
    ]).polled(),

    // Named databases.
    row("/admin/v1/databases", READ, Catalog, &[
        get("list_databases", "Lists the named databases that the token may use")
            .with(&["only_name", "local"]).gives(Json("DatabaseList")),
    ]),
    row("/admin/v1/databases/enable", ADMIN, Catalog, &[
        post("enable_databases", "Lets the cluster have named databases").gives(Json("Done")),
    ]),
    row("/admin/v1/databases/create", SCHEMA, Catalog, &[
        post("create_database", "Creates an empty database")
            .takes(Json("CreateDatabase")).gives(Json("Done")),
    ]),
    row("/admin/v1/databases/drop", SCHEMA, Catalog, &[
        post("drop_database", "Drops a database, and ends its sessions")
            .takes(Json("DropDatabase")).gives(Json("Done")),
    ]),
    row("/admin/v1/databases/fork", SCHEMA, Catalog, &[
        post("fork_database", "Creates a database as a copy of another")
            .takes(Json("ForkDatabase")).gives(Json("Done")),
    ]),
    row("/admin/v1/databases/migrate", SCHEMA, Catalog, &[
        post("migrate_database", "Applies the SQL files that a database lacks")
            .takes(Json("MigrateDatabase")).gives(Json("Migrated")),
    ]),
    row("/admin/v1/databases/migrations", READ, Catalog, &[
        get("list_migrations", "Lists the files that the database with this name has recorded")
            .with(&["only_name"]).gives(Json("Migrations")),
    ]),
    row("/admin/v1/databases/set", ADMIN, Catalog, &[
        post("set_database", "Changes one setting of a database")
            .takes(Json("SetDatabase")).gives(Json("Done")),
    ]),
    row("/admin/v1/databases/erase", ADMIN, Catalog, &[
        post("erase_database", "Lists the ids of a dropped database, or erases them")
            .takes(Json("EraseDatabase")).gives(Json("Erasure")),
    ]),
    row("/admin/v1/databases/signup", ADMIN, Catalog, &[
        post("sign_up", "Creates a database with its first token")
            .takes(Json("Signup")).gives(Json("IssuedToken")),
    ]),
    row("/admin/v1/databases/tokens", ADMIN, Catalog, &[
        get("list_tokens", "Lists the tokens of a database")
            .with(&["only_name"]).gives(Json("TokenList")),
    ]),
    row("/admin/v1/databases/tokens/create", ADMIN, Catalog, &[
        post("create_token", "Creates a token for a database")
            .takes(Json("CreateToken")).gives(Json("IssuedToken")),
    ]),
    row("/admin/v1/databases/tokens/revoke", ADMIN, Catalog, &[
        post("revoke_tokens", "Revokes tokens or JWTs of a database")
            .takes(Json("RevokeTokens")).gives(Json("TokenList")),
    ]),
    row("/admin/v1/databases/tokens/confirm", ADMIN, Catalog, &[
        post("confirm_tokens", "Enables the tokens that a restore or a loss has disabled")
            .takes(Json("ConfirmTokens")).gives(Json("TokenList")),
    ]),
    row("/admin/v1/databases/access", ADMIN, Catalog, &[
        post("set_database_access", "Suspends or resumes a database")
            .takes(Json("SetAccess")).gives(Json("Done")),
    ]),
    row("/admin/v1/databases/usage", READ, Catalog, &[
        get("get_usage", "Reports the usage of the databases that the token may use")
            .with(&["only_name"]).gives(Json("UsageList")),
    ]),
    row("/admin/v1/databases/restore", ADMIN, Catalog, &[
        post("restore_database", "Brings back a dropped database, or an earlier state")
            .takes(Json("RestoreDatabase")).gives(Json("Done")),
    ]),
    row("/admin/v1/databases/import", ADMIN, Catalog, &[
        post("import_database", "Creates a database from an SQLite file")
            .with(&["new_name"]).takes(Bytes).gives(Json("Done")),
    ]),
    row("/admin/v1/databases/copy", ADMIN, Catalog, &[
        get("copy_database", "Sends a line of JSON, and then the pages of the database with an id")
            .with(&["database_id"]).gives(Bytes),
    ]),
    row("/admin/v1/databases/move", ADMIN, Catalog, &[
        post("move_database", "Begins, cancels or takes back a move to another shard")
            .takes(Json("MoveDatabase")).gives(Json("Done")),
    ]),
    row("/admin/v1/databases/converge", ADMIN, Catalog, &[
        post("converge_databases", "Starts a consistency check of all named databases")
            .gives(Json("CheckStarted")).under(&[202]),
        get("get_databases_check", "Reports what a check or a repair of them has found")
            .with(&["check_id"]).gives(Json("Findings")),
    ]).polled(),
    row("/admin/v1/databases/repair", ADMIN, Catalog, &[
        post("repair_databases", "Repairs the copies of named databases that differ")
            .gives(Json("CheckStarted")).under(&[202]),
    ]),

    // The admin routes of libSQL's server.
    row("/v1/namespaces/{name}", READ, Catalog, &[
        Operation::new("DELETE", "delete_namespace", "Drops a database")
            .takes(Json("DeleteNamespace")).gives(Json("Done")).requiring(Role::Schema),
    ]),
    row("/v1/namespaces/{name}/create", READ, Catalog, &[
        post("create_namespace", "Creates an empty database")
            .takes(Json("CreateNamespace")).gives(Json("Done")).requiring(Role::Schema),
    ]),
    row("/v1/namespaces/{name}/fork/{to}", READ, Catalog, &[
        post("fork_namespace", "Creates a database as a copy of another")
            .takes(Json("ForkNamespace")).gives(Json("Done")).requiring(Role::Schema),
    ]),
    row("/v1/namespaces/{name}/config", READ, Catalog, &[
        get("get_namespace_config", "Reports the suspension and the size limit of a database")
            .gives(Json("NamespaceConfig")),
        post("set_namespace_config", "Sets the suspension and the size limit of a database")
            .takes(Json("NamespaceConfig")).gives(Json("Done")).requiring(Role::Admin),
    ]),
    row("/v1/namespaces/{name}/stats", READ, Catalog, &[
        get("get_namespace_stats", "Reports the size and the position of a database")
            .gives(Json("NamespaceStats")),
    ]),

    // Shards.
    row("/admin/v1/shards", ADMIN, Node, &[
        get("list_shards", "Lists the shards with their state, size and load").gives(Json("ShardList")),
    ]),
    row("/admin/v1/shards/add", ADMIN, Node, &[
        post("add_shard", "Makes a cluster a shard").takes(Json("AddShard")).gives(Json("Done")),
    ]),
    row("/admin/v1/shards/remove", ADMIN, Node, &[
        post("remove_shard", "Removes an empty shard").takes(Json("RemoveShard")).gives(Json("Done")),
    ]),
    row("/admin/v1/shards/drain", ADMIN, Node, &[
        post("drain_shard", "Begins or cancels moving all databases off a shard")
            .takes(Json("DrainShard")).gives(Json("Done")),
    ]),
    row("/admin/v1/shards/rebalance", ADMIN, Node, &[
        post("rebalance_shards", "Plans or begins moves that even out the shards")
            .takes(Json("RebalanceShards")).gives(Json("Rebalancing")),
    ]),
    row("/shard/{shard}/{*route}", ADMIN, Shard, &[]),

    // The dashboard. Its page asks for the token itself.
    row("/ui", OPEN, Page, &[
        get("find_dashboard", "Redirects to the dashboard").under(&[307]),
    ]),
    row("/ui/", OPEN, Page, &[
        get("get_dashboard", "Sends the dashboard's page").gives(Text("text/html")),
    ]),
    row("/ui/{*file}", OPEN, Page, &[
        get("get_dashboard_file", "Sends a script, a style sheet or an SVG image").gives(Text("text/*")),
    ]),
    row("/ui/identity", OPEN, Page, &[
        get("get_identity", "Names the cluster of the node").gives(Json("Identity")),
    ]),
    row("/ui/api/session", READ, Call, &[
        post("get_dashboard_session", "Names the user, and the nodes that the page may call")
            .gives(Json("DashboardSession")),
    ]),
    row("/ui/api/nodes/{node}/{call}", READ, Call, &[
        post("call_node", "Relays a call of the dashboard to a node")
            .takes(Json("Object")).gives(Json("Object")).under(&[200, 202, 409]),
    ]),
    row("/report", READ, LocalCopy, &[
        get("get_report", "Reports the status and the engine's counters").called("report"),
    ]).on(Relay),
    row("/check", READ, Node, &[
        get("get_check_details", "Reports the last consistency check by table").called("check"),
    ]).on(Relay),

    // Paths that no handler has.
    row("/admin/v1/databases{*unknown}", ADMIN, Catalog, &[]),
    row("/admin/{*unknown}", ADMIN, Node, &[]),
    row("/ui/api/{*unknown}", READ, Call, &[]),
    row("/ui{*unknown}", READ, Page, &[]),
    row("{*unknown}", READ, Node, &[]),
];
