//! The table of all keys: flags, variables, `tidegate config default` and `docs/configuration.md`
//! are made from it.

use super::{Key, Kind, cluster, node};

/// Every key, in the order of the file.
pub const KEYS: &[Key] = &[
    node(
        "node.id",
        "node-id",
        Kind::Text,
        "\"\"",
        "Name of this node, unique in the cluster: up to 63 lower-case letters, digits, `-`, `_` and `.`. \
         Empty: the host name.",
    ),
    node(
        "node.data_dir",
        "data-dir",
        Kind::Path,
        "\"./tidegate-data\"",
        "Data directory. Created with mode 0700, and locked while the node runs.",
    ),
    node(
        "node.memory",
        "memory",
        Kind::AutoBytes,
        "\"auto\"",
        "Memory budget from which caches and limits are derived; results and running statements are kept within \
         it. Auto: the smaller of the cgroup's limit and the machine's memory, also after that limit has changed.",
    ),
    node(
        "node.cpus",
        "cpus",
        Kind::AutoCount,
        "\"auto\"",
        "Number of CPUs from which thread counts are derived. Auto: the smaller of the cgroup's quota and the CPUs \
         this process may use.",
    ),
    node(
        "node.shutdown_budget",
        "shutdown-budget",
        Kind::Duration,
        "\"20s\"",
        "Time allowed for a graceful shutdown; work that remains after it is aborted. A second signal exits at \
         once.",
    ),
    cluster(
        "cluster.name",
        "cluster-name",
        Kind::Text,
        "\"tidegate\"",
        "Display name of the cluster. The cluster's identity is a random id generated at bootstrap.",
    ),
    cluster(
        "cluster.mode",
        "mode",
        Kind::Choice(&["static", "managed"]),
        "\"static\"",
        "How the primary is chosen. `static`: by the operator, with manual failover. `managed`: three or more \
         members elect it by majority, with automatic failover.",
    ),
    node(
        "cluster.role",
        "role",
        Kind::Choice(&["primary", "replica", "ordinal", "data", "witness"]),
        "\"primary\"",
        "Initial role of a node whose data directory is empty; afterwards the epoch history decides. `ordinal`: a \
         host name ending in -0 is the primary and any other a replica, and `cluster.peers` may list all nodes, so \
         that they can share one file. In managed mode: `data`, the default there, or `witness`, a member that \
         votes and holds no rows.",
    ),
    node(
        "cluster.new_cluster",
        "new-cluster",
        Kind::Flag,
        "false",
        "Lets an empty node found a new cluster although its data directory or `backup.to` shows an earlier one, or \
         a peer or the backup destination does not answer. Set it for that one start only: while it is set, a lost \
         database is replaced by an empty one.",
    ),
    node(
        "cluster.primary",
        "primary",
        Kind::Text,
        "\"\"",
        "Peer URL (`http://host:9070`) of the node that a replica first replicates from, in static mode.",
    ),
    node(
        "cluster.peers",
        "peer",
        Kind::List,
        "[]",
        "The other nodes, as `id=http://host:9070`. Every node, the primary included, connects to all of them, to \
         find the primary and to detect a split brain. In managed mode and with the role `ordinal` all nodes can \
         use the same list: each ignores its own entry.",
    ),
    cluster(
        "cluster.ack",
        "ack",
        Kind::AutoCount,
        "\"auto\"",
        "Number of replicas that must hold a commit before it is acknowledged, as durably as their own \
         `sql.synchronous` makes it. With fewer attached, a write is refused before it runs \
         (`TIDEGATE_NOT_ENOUGH_REPLICAS`). Auto: a majority of three or more data members holds each write; in any \
         other cluster a write waits for the replicas that are attached. The primary's setting applies.",
    ),
    cluster(
        "cluster.ack_when_alone",
        "ack-when-alone",
        Kind::Choice(&["auto", "go_on", "wait"]),
        "\"auto\"",
        "What a managed cluster does when fewer replicas are available than `ack` requires. `wait`: refuse writes \
         until a replica is back. `go_on`: after about a second remove the missing replica from the in-sync set and \
         wait only for the others; writes acknowledged meanwhile may be on one disk only. Auto: `go_on` if `ack` is \
         `auto` and fewer than three members hold data, and otherwise `wait`.",
    ),
    cluster(
        "cluster.lease",
        "lease",
        Kind::Duration,
        "\"1500ms\"",
        "Duration of the primary's lease in managed mode: how long it may serve after its last contact with the \
         majority. Failover takes about one and a half times this. At least 500ms; raise it if machines or \
         networks often stall for longer.",
    ),
    cluster(
        "cluster.priorities",
        "priority",
        Kind::List,
        "[]",
        "In managed mode, the priorities of members as `NAME=N`, from 0 to 1000; a member that is not listed has 0. \
         Among the members that can become the primary without a loss, the highest is chosen.",
    ),
    cluster(
        "cluster.switch_back_after",
        "switch-back-after",
        Kind::Duration,
        "\"0s\"",
        "The primary switches over to a member of a higher priority that has been ready and in sync for this time, at \
         least 1s. 0s: never.",
    ),
    node(
        "cluster.overlap_syncs",
        "overlap-syncs",
        Kind::Flag,
        "true",
        "Replicas sync a small commit while the primary does, which saves each write the time of one sync. It takes effect \
         between nodes that both have it, in managed mode, unless `ack` is 0 or `sql.synchronous` is not `full`.",
    ),
    node(
        "cluster.ack_timeout",
        "ack-timeout",
        Kind::Duration,
        "\"5s\"",
        "Maximum wait for the replicas that `ack` requires, after the local commit; then the result is \
         `TIDEGATE_INDETERMINATE`. A replica that stops responding without closing its stream is considered lost \
         after 5 s.",
    ),
    node(
        "cluster.proof_renewal",
        "proof-renewal",
        Kind::Duration,
        "\"60m\"",
        "Interval at which a replica repeats its full consistency check, in the background and at a low rate. A \
         change made to its files outside Tidegate is detected within this time plus the duration of one check.",
    ),
    node(
        "cluster.log_keep_rows",
        "log-keep-rows",
        Kind::Count,
        "10000000",
        "Maximum number of changes that the change log retains for a lagging replica. A replica that is further \
         behind is marked `needs_snapshot` and loses its replication slot. At least 1.",
    ),
    node(
        "cluster.log_keep_age",
        "log-keep-age",
        Kind::Duration,
        "\"168h\"",
        "Maximum time for which the change log is retained for a disconnected replica that is behind; then it is \
         marked `needs_snapshot`. Counted from this node's start at the earliest.",
    ),
    node(
        "listen.client",
        "client-addr",
        Kind::Address,
        "\"127.0.0.1:8080\"",
        "Listen address for libSQL clients: Hrana over HTTP and WebSocket.",
    ),
    node(
        "listen.peer",
        "peer-addr",
        Kind::Address,
        "\"127.0.0.1:9070\"",
        "Listen address for other nodes: gRPC.",
    ),
    node(
        "listen.health",
        "health-addr",
        Kind::Address,
        "\"127.0.0.1:7071\"",
        "Listen address for health checks, status and metrics: HTTP, GET only, without authentication.",
    ),
    node(
        "listen.mysql",
        "mysql-addr",
        Kind::Address,
        "\"\"",
        "Listen address for MySQL clients, such as `127.0.0.1:3306`; see docs/mysql.md. Empty: disabled.",
    ),
    node(
        "listen.mysql_socket",
        "mysql-socket",
        Kind::Path,
        "\"\"",
        "Unix socket for local MySQL clients, which they use when the host is `localhost`. Empty: disabled.",
    ),
    node(
        "listen.mysql_socket_mode",
        "mysql-socket-mode",
        Kind::Text,
        "\"\"",
        "Permissions of that socket, in octal: `0660` admits the node's group, `0666` every local user. Empty: \
         set by the umask.",
    ),
    node(
        "listen.insecure",
        "insecure-listen",
        Kind::Flag,
        "false",
        "Allows listening outside loopback without TLS and tokens. Reported by the metric \
         `tidegate_insecure_listen`.",
    ),
    cluster(
        "sql.foreign_keys",
        "foreign-keys",
        Kind::Flag,
        "true",
        "Enforces foreign keys in new sessions, as libSQL does. A session changes its own setting with \
         `PRAGMA foreign_keys`.",
    ),
    cluster(
        "sql.synchronous",
        "synchronous",
        Kind::Choice(&["full", "normal"]),
        "\"full\"",
        "Durability of commits. `full`: a commit is acknowledged after its fsync. `normal`: fsync at checkpoints \
         only; a machine crash may lose acknowledged commits, so use it only with replicas that writes wait for.",
    ),
    cluster(
        "sql.sql_bytes_max",
        "sql-bytes-max",
        Kind::Bytes,
        "\"1MiB\"",
        "Maximum length of one statement; a longer one is refused before parsing.",
    ),
    cluster(
        "sql.nesting_max",
        "nesting-max",
        Kind::Count,
        "100",
        "Maximum nesting depth of parentheses in a statement; a deeper one is refused before parsing.",
    ),
    cluster(
        "sql.params_max",
        "params-max",
        Kind::Count,
        "32766",
        "Maximum number of parameters in one statement.",
    ),
    cluster(
        "sql.compound_terms_max",
        "compound-terms-max",
        Kind::Count,
        "500",
        "Maximum number of UNIONs, INTERSECTs and EXCEPTs in one statement.",
    ),
    cluster(
        "sql.selects_max",
        "selects-max",
        Kind::Count,
        "1000",
        "Maximum number of SELECTs in one statement.",
    ),
    cluster(
        "sql.with_tables_max",
        "with-tables-max",
        Kind::Count,
        "100",
        "Maximum number of tables in the WITH clauses of one statement.",
    ),
    cluster(
        "sql.upsert_clauses_max",
        "upsert-clauses-max",
        Kind::Count,
        "32",
        "Maximum number of ON CONFLICT clauses in one statement.",
    ),
    cluster(
        "sql.script_bytes_max",
        "script-bytes-max",
        Kind::Bytes,
        "\"16MiB\"",
        "Maximum length of a script (a Hrana `sequence`).",
    ),
    cluster(
        "sql.script_statements_max",
        "script-statements-max",
        Kind::Count,
        "10000",
        "Maximum number of statements in a script (a Hrana `sequence`).",
    ),
    node(
        "sql.result_bytes_max",
        "result-bytes-max",
        Kind::AutoBytes,
        "\"auto\"",
        "Maximum size of a result that is held whole; a larger one is streamed, or fails with `TIDEGATE_TOO_LARGE`. \
         Auto: an eighth of the memory, between 16 MiB and 256 MiB.",
    ),
    node(
        "sql.streaming_bytes_max",
        "streaming-bytes-max",
        Kind::AutoBytes,
        "\"auto\"",
        "Maximum size of a streamed result. Auto: `sql.result_bytes_max` if that is set, and otherwise no limit.",
    ),
    node(
        "sql.streaming_timeout",
        "streaming-timeout",
        Kind::Duration,
        "\"6h\"",
        "Maximum time for sending a streamed result. If only `sql.statement_timeout` is set, that applies.",
    ),
    node(
        "sql.streaming_idle",
        "streaming-idle",
        Kind::Duration,
        "\"10m\"",
        "Maximum time for which the client of a streamed result takes no rows.",
    ),
    node(
        "sql.streaming_wal_max",
        "streaming-wal-max",
        Kind::AutoBytes,
        "\"auto\"",
        "Size of the write-ahead log at which streamed results and dumps are ended. Auto: `sql.wal_bytes_max` if \
         that is set, and otherwise 16 times the memory.",
    ),
    node(
        "sql.dump_timeout",
        "dump-timeout",
        Kind::Duration,
        "\"6h\"",
        "Time for which the snapshot of a MySQL dump outlasts writers and may be idle. If only \
         `sql.transaction_idle` is set, that limits its idle time.",
    ),
    node(
        "sql.statement_timeout",
        "statement-timeout",
        Kind::Duration,
        "\"30s\"",
        "Maximum run time of one statement; then it is interrupted (`SQLITE_INTERRUPT`).",
    ),
    node(
        "sql.write_timeout",
        "write-timeout",
        Kind::Duration,
        "\"10s\"",
        "Maximum run time of a write outside a transaction, which blocks all other writes while it runs.",
    ),
    node(
        "sql.permit_wait",
        "permit-wait",
        Kind::Duration,
        "\"30s\"",
        "Maximum time that a write waits for the write lock; then it fails with `TIDEGATE_OVERLOADED` and is not \
         executed.",
    ),
    node(
        "sql.query_rewrites",
        "query-rewrites",
        Kind::Flag,
        "true",
        "Rewrites queries that the engine plans badly into faster equivalents. Turn it off to find out whether a \
         rewrite causes a slow plan. See docs/performance.md.",
    ),
    node(
        "sql.strict_quotes",
        "strict-quotes",
        Kind::Flag,
        "true",
        "A word in double quotes that names no column is an error, as in libSQL. If this is off, it is a string, as in SQLite. \
         `tidegate db set` overrides it for one database. Give all nodes the same value. See docs/clients.md.",
    ),
    node(
        "sql.transactions",
        "transactions",
        Kind::Choice(&["auto", "serial", "concurrent"]),
        "\"auto\"",
        "`serial`: transactions that may write run one after another, and never conflict. `concurrent`: each waits \
         only for the rows it needs, and may have to be retried. `auto`: MySQL sessions are concurrent once no \
         member runs release 0.5.0, and Hrana's are serial. See docs/transactions.md.",
    ),
    node(
        "sql.transaction_idle",
        "transaction-idle",
        Kind::Duration,
        "\"30s\"",
        "Maximum idle time of a transaction that holds a snapshot, and of a concurrent one that others wait for; then \
         it is rolled back (`TIDEGATE_TXN_TIMEOUT`). The row and table locks of a concurrent MySQL session have this limit \
         only if it is set.",
    ),
    node(
        "sql.transaction_permit_idle",
        "transaction-permit-idle",
        Kind::Duration,
        "\"5s\"",
        "Maximum idle time of a transaction that keeps the write lock, and of a serial one that others wait for; then \
         it is rolled back. Also limits a serial session's `LOCK TABLES`.",
    ),
    node(
        "sql.transaction_total",
        "transaction-total",
        Kind::Duration,
        "\"60s\"",
        "Maximum duration of an interactive transaction while other clients wait for it; then it is rolled back. The \
         row locks of a concurrent MySQL transaction have this limit only if it is set.",
    ),
    node(
        "sql.transactions_max",
        "transactions-max",
        Kind::AutoCount,
        "\"auto\"",
        "Maximum number of open interactive transactions, each with its own thread and connection; another fails \
         with `TIDEGATE_OVERLOADED`. Concurrent ones do not count. Auto: 16 per CPU, between 16 and 256, and at most \
         one per 8 MiB of memory.",
    ),
    node(
        "sql.readers",
        "readers",
        Kind::AutoCount,
        "\"auto\"",
        "Maximum number of long reads that run at once outside transactions; about as many threads again are \
         reserved for shorter reads. Auto: one per CPU, at least 2, at most 32.",
    ),
    node(
        "sql.cache",
        "cache",
        Kind::AutoBytes,
        "\"auto\"",
        "Page cache size of one connection. Auto: a tenth of the memory divided among all connections, between 1 \
         MiB and 8 MiB.",
    ),
    node(
        "sql.write_queue_max",
        "write-queue-max",
        Kind::Count,
        "4096",
        "Maximum number of queued writes; another fails with `TIDEGATE_OVERLOADED`.",
    ),
    node(
        "sql.read_queue_max",
        "read-queue-max",
        Kind::Count,
        "4096",
        "Maximum number of queued reads in each class (short, medium, long); another fails with \
         `TIDEGATE_OVERLOADED`.",
    ),
    node(
        "sql.group_max",
        "group-max",
        Kind::Count,
        "512",
        "Maximum number of writes in one group commit. A write is never delayed to fill a group.",
    ),
    node(
        "sql.checkpoint_bytes",
        "checkpoint-bytes",
        Kind::Bytes,
        "\"4MiB\"",
        "Size of the write-ahead log at which it is checkpointed into the database file.",
    ),
    node(
        "sql.wal_bytes_max",
        "wal-bytes-max",
        Kind::Bytes,
        "\"64MiB\"",
        "Size of the write-ahead log at which reads that block a checkpoint are interrupted.",
    ),
    node(
        "http.connections_max",
        "connections-max",
        Kind::Count,
        "4096",
        "Maximum number of open client connections; more wait in the kernel's accept queue.",
    ),
    node(
        "http.connections_per_address_max",
        "connections-per-address-max",
        Kind::Count,
        "0",
        "Maximum number of client connections from one IP address, or one IPv6 /64 network; another fails with \
         `TIDEGATE_OVERLOADED`. 0: no limit. Set it only if clients connect directly: behind a proxy or NAT they \
         share one address.",
    ),
    node(
        "http.request_bytes_max",
        "request-bytes-max",
        Kind::Bytes,
        "\"96MiB\"",
        "Maximum size of a request body; a larger one gets status 413. The default fits a value of 64 MiB in \
         base64.",
    ),
    node(
        "http.request_memory",
        "request-memory",
        Kind::AutoBytes,
        "\"auto\"",
        "Memory for request bodies across all connections; beyond it requests fail with `TIDEGATE_OVERLOADED`. \
         Prepared statements and variables of MySQL connections may use three quarters of it. Auto: an eighth of \
         the memory, but at least the smaller of `request_bytes_max` and 7/16 of the memory.",
    ),
    node(
        "http.keep_alive",
        "keep-alive",
        Kind::Duration,
        "\"75s\"",
        "Time after which a connection is closed if the headers of its next request have not arrived completely.",
    ),
    node(
        "http.body_timeout",
        "body-timeout",
        Kind::Duration,
        "\"60s\"",
        "Maximum time for the body of a request to arrive.",
    ),
    node(
        "http.streams_max",
        "streams-max",
        Kind::Count,
        "10000",
        "Maximum number of Hrana streams kept between requests. At the limit, the longest idle stream without a \
         transaction is evicted; if all have one, a further transaction ends with `STREAM_EXPIRED`.",
    ),
    node(
        "http.stream_idle",
        "stream-idle",
        Kind::Duration,
        "\"30s\"",
        "Maximum idle time of a Hrana stream; then it is closed and its transaction is rolled back.",
    ),
    node(
        "http.websocket_streams_max",
        "websocket-streams-max",
        Kind::Count,
        "128",
        "Maximum number of streams on one WebSocket connection.",
    ),
    node(
        "http.base_url",
        "base-url",
        Kind::Text,
        "\"\"",
        "URL sent as `base_url` with every baton, so that clients behind a load balancer stay on this node for the \
         rest of a stream. Empty: not sent.",
    ),
    node(
        "http.wait_position",
        "wait-position",
        Kind::Duration,
        "\"5s\"",
        "Maximum wait for this node to reach the position in a `tidegate-position` header; then the request fails \
         with `TIDEGATE_STALE`.",
    ),
    node(
        "http.origins",
        "origin",
        Kind::List,
        "[\"loopback\"]",
        "Origins that may use this node from a browser (CORS), such as `https://app.example`; `loopback` allows \
         pages served from this machine, `*` all. Other clients are not affected.",
    ),
    node(
        "http.dashboard",
        "dashboard",
        Kind::Flag,
        "true",
        "Serves the dashboard at `/ui/` of the client listener, and answers the dashboards of other nodes.",
    ),
    node(
        "changes.retention",
        "changes-retention",
        Kind::Duration,
        "\"10m\"",
        "Time for which the change log is retained while the change feed is in use, within `cluster.log_keep_rows`. \
         A consumer that is away for longer gets `reset`.",
    ),
    node(
        "changes.subscribers_max",
        "changes-subscribers-max",
        Kind::Count,
        "2000",
        "Maximum number of open streams of the change feed; another fails with `TIDEGATE_OVERLOADED`. Keep it below \
         `http.connections_max`.",
    ),
    node(
        "sync.enabled",
        "sync-enabled",
        Kind::Flag,
        "false",
        "Serves embedded replicas of `default`, and of each named database for which `tidegate db set` has not decided. \
         The primary's value counts.",
    ),
    node(
        "sync.max_size",
        "sync-max-size",
        Kind::Bytes,
        "\"1GiB\"",
        "Largest database that is served to embedded replicas, from 1MiB to 4GiB. A libSQL client holds a whole download \
         in memory.",
    ),
    node(
        "compaction.free_percent",
        "compaction-free-percent",
        Kind::Count,
        "0",
        "A database is compacted automatically, on one node at a time, when this percentage of its file is free pages. \
         At most 99. 0: never.",
    ),
    node(
        "compaction.free_min",
        "compaction-free-min",
        Kind::Bytes,
        "\"64MiB\"",
        "A database with less than this in free pages is not compacted automatically.",
    ),
    node(
        "scrub.checksums",
        "scrub-checksums",
        Kind::Flag,
        "true",
        "Keeps a checksum of each page, and verifies every read. Without checksums, a damaged value is served and replicated.",
    ),
    node(
        "scrub.every",
        "scrub-every",
        Kind::Duration,
        "\"24h\"",
        "Interval at which every page of each database is read from the disk and verified. 0s: not on a schedule.",
    ),
    node(
        "scrub.indexes_every",
        "scrub-indexes-every",
        Kind::Duration,
        "\"168h\"",
        "Interval at which the indexes of each database are compared with their tables. 0s: not on a schedule.",
    ),
    node(
        "scrub.rate",
        "scrub-rate",
        Kind::Bytes,
        "\"16MiB\"",
        "Bytes that a scheduled scrub reads each second, at least 1MiB.",
    ),
    node(
        "databases.open_max",
        "databases-open-max",
        Kind::AutoCount,
        "\"auto\"",
        "Maximum number of named databases that are open for clients. The least recently used one is closed for another. \
         Auto: 128, and up to 1280 on a primary with memory, open files and threads to spare.",
    ),
    node(
        "databases.idle",
        "databases-idle",
        Kind::Duration,
        "\"60s\"",
        "A named database that is unused for this long is closed.",
    ),
    cluster(
        "databases.max",
        "databases-max",
        Kind::Count,
        "10000",
        "Maximum number of named databases.",
    ),
    cluster(
        "databases.keep_dropped",
        "databases-keep-dropped",
        Kind::Duration,
        "\"24h\"",
        "How long the files of a dropped database are kept.",
    ),
    cluster(
        "databases.protect_migrations",
        "databases-protect-migrations",
        Kind::Flag,
        "true",
        "A write to `tidegate_migrations` needs the role `schema`, so that a customer's `write` token cannot make a \
         migration run again.",
    ),
    cluster(
        "databases.require_name",
        "databases-require-name",
        Kind::Flag,
        "false",
        "Refuses Hrana, change feed and embedded replica requests that name no database, after `tidegate db enable`.",
    ),
    cluster(
        "databases.restrict_jwts",
        "databases-restrict-jwts",
        Kind::Flag,
        "true",
        "Forbids JWTs to create, fork and drop databases.",
    ),
    cluster(
        "databases.host_suffix",
        "databases-host-suffix",
        Kind::Text,
        "\"\"",
        "With `db.example.com`, a request for the host `shop.db.example.com` selects the database `shop`.",
    ),
    cluster(
        "mysql.database",
        "mysql-database",
        Kind::Text,
        "\"tidegate\"",
        "Name under which MySQL clients see the database.",
    ),
    cluster(
        "mysql.time_zone",
        "mysql-time-zone",
        Kind::Text,
        "\"SYSTEM\"",
        "Default `time_zone` of MySQL sessions in a database that has none of its own: a name such as `Europe/Berlin`, \
         or an offset such as `+02:00`. `SYSTEM` is UTC.",
    ),
    cluster(
        "mysql.sql_mode",
        "mysql-sql-mode",
        Kind::Text,
        "\"DEFAULT\"",
        "Default `sql_mode` of MySQL sessions in a database that has none of its own: modes with commas between them, \
         or nothing. `DEFAULT` is the default of MySQL 8.",
    ),
    node(
        "mysql.connections_max",
        "mysql-connections-max",
        Kind::Count,
        "1000",
        "Maximum number of open MySQL connections; another gets error 1040. Each PHP worker holds one.",
    ),
    node(
        "mysql.packet_max",
        "mysql-packet-max",
        Kind::Bytes,
        "\"64MiB\"",
        "Maximum packet size for MySQL clients, reported as `max_allowed_packet`; a larger packet gets error 1153 \
         and closes the connection.",
    ),
    node(
        "log.level",
        "log-level",
        Kind::Text,
        "\"info\"",
        "Log level: `error`, `warn`, `info`, `debug`, `trace`, or a filter such as `info,tidegate=debug`.",
    ),
    node(
        "log.format",
        "log-format",
        Kind::Choice(&["auto", "text", "json"]),
        "\"auto\"",
        "Log format. `auto`: text on a terminal, JSON otherwise.",
    ),
    node(
        "log.slow_statement",
        "log-slow-statement",
        Kind::Duration,
        "\"1s\"",
        "Statements that take this long, and transactions that hold the write lock this long, are \
         logged without their values.",
    ),
    node(
        "tls.client_cert",
        "tls-client-cert",
        Kind::Path,
        "\"\"",
        "Certificate chain presented to clients, in PEM format; `tidegate certs init --client-host` creates one. \
         Changed files are reloaded within 10 s. Empty: no TLS for clients.",
    ),
    node(
        "tls.client_key",
        "tls-client-key",
        Kind::Path,
        "\"\"",
        "Private key of `tls.client_cert`, in PEM format.",
    ),
    node(
        "tls.client_ca",
        "tls-client-ca",
        Kind::Path,
        "\"\"",
        "CA certificates for verifying clients (mutual TLS). If set, every client must present a certificate; the \
         certificate does not grant a role.",
    ),
    node(
        "tls.client_mode",
        "tls-client-mode",
        Kind::Choice(&["prefer", "require"]),
        "\"require\"",
        "Whether clients must use TLS, once `tls.client_cert` is set. `require`: connections without TLS are \
         refused. `prefer`: both kinds are accepted on the same port, for migrating clients to TLS.",
    ),
    node(
        "tls.peer_mode",
        "tls-peer-mode",
        Kind::Choice(&["prefer", "require"]),
        "\"require\"",
        "Whether nodes must use TLS with each other, once `tls.peer_cert` is set. `require`: TLS only. `prefer`: \
         nodes without TLS are accepted too, for turning TLS on or off in a running cluster.",
    ),
    node(
        "tls.peer_cert",
        "tls-peer-cert",
        Kind::Path,
        "\"\"",
        "Certificate chain of this node for mutual TLS between nodes, in PEM format. It must name \
         `CLUSTER.tidegate.internal` and `NODE.CLUSTER.tidegate.internal`; `tidegate certs` creates such \
         certificates. Changed files are reloaded within 10 s. Empty: no TLS between nodes.",
    ),
    node(
        "tls.peer_key",
        "tls-peer-key",
        Kind::Path,
        "\"\"",
        "Private key of `tls.peer_cert`, in PEM format.",
    ),
    node(
        "tls.peer_ca",
        "tls-peer-ca",
        Kind::Path,
        "\"\"",
        "CA certificates for verifying other nodes; no other CA is trusted. May contain several, for rotating the \
         CA.",
    ),
    node(
        "auth.tokens_file",
        "tokens-file",
        Kind::Path,
        "\"\"",
        "File of token hashes with their names and roles; `tidegate token create` creates it. Changes are reloaded \
         within 10 s. Without it and `jwt_key_file`, authentication is off.",
    ),
    node(
        "auth.jwt_key_file",
        "jwt-key-file",
        Kind::Path,
        "\"\"",
        "File of Ed25519 public keys for JWT authentication, in PEM format or URL-safe base64, as for libSQL's \
         server.",
    ),
    node(
        "auth.jwt_audience",
        "jwt-audience",
        Kind::Text,
        "\"\"",
        "Audience (`aud`) that a JWT must have. Empty: the audience is not checked.",
    ),
    node(
        "auth.mode",
        "auth-mode",
        Kind::Choice(&["prefer", "require"]),
        "\"require\"",
        "Whether clients must authenticate, once `auth.tokens_file` or `auth.jwt_key_file` is set. `require`: \
         requests without a token are refused. `prefer`: they get full access and are counted, for migrating \
         clients to tokens. An invalid token is always refused.",
    ),
    cluster(
        "backup.to",
        "backup-to",
        Kind::Text,
        "\"\"",
        "Backup destination for continuous archiving, the same on all nodes: a directory, or `s3://bucket/prefix` \
         in an S3-compatible store. `tidegate restore` does point-in-time recovery from it. Empty: no archiving.",
    ),
    cluster(
        "backup.every",
        "backup-every",
        Kind::Duration,
        "\"10s\"",
        "Interval at which new changes are written to the archive as a log segment. At least 1s.",
    ),
    cluster(
        "backup.base_every",
        "backup-base-every",
        Kind::Duration,
        "\"24h\"",
        "Interval between base backups, if there were changes; one is taken earlier when the log segments since \
         the last one outgrow it. A restore starts from a base backup.",
    ),
    cluster(
        "backup.keep",
        "backup-keep",
        Kind::Duration,
        "\"720h\"",
        "Retention period for point-in-time recovery. Older backups are removed, but never the last two base \
         backups. `0s`: nothing is removed, and no delete permission is needed.",
    ),
    cluster(
        "backup.exam_every",
        "backup-exam-every",
        Kind::Duration,
        "\"168h\"",
        "Interval between restore verifications, in which the archiving node restores the archive beside its \
         database and compares the result. Needs free disk space of the database's size. `0s`: never.",
    ),
    cluster(
        "backup.uploader",
        "backup-uploader",
        Kind::Text,
        "\"\"",
        "Name of the only node that may write the archive, for stores without conditional writes. Empty: any node \
         may take over archiving.",
    ),
    node(
        "backup.restore_if_empty",
        "backup-restore-if-empty",
        Kind::Flag,
        "false",
        "Restores the latest state from `backup.to` at startup if the data directory has no database. The node \
         does not start if the archive cannot be read. Only for a primary without peers.",
    ),
    node(
        "backup.endpoint",
        "backup-endpoint",
        Kind::Text,
        "\"\"",
        "Endpoint URL of an S3-compatible store other than AWS, such as `https://host:9000`.",
    ),
    node(
        "backup.region",
        "backup-region",
        Kind::Text,
        "\"\"",
        "S3 region. Empty: the variable `AWS_REGION`, or `us-east-1`.",
    ),
    node(
        "backup.path_style",
        "backup-path-style",
        Kind::Flag,
        "true",
        "Uses path-style S3 URLs (`host/bucket`); `false`: virtual-hosted style (`bucket.host`).",
    ),
    node(
        "backup.checksum",
        "backup-checksum",
        Kind::Choice(&["none", "sha256"]),
        "\"none\"",
        "Checksum sent with each uploaded object. Some stores require `sha256` and some refuse it; the archive has \
         its own hashes either way.",
    ),
    node(
        "backup.credentials_file",
        "backup-credentials-file",
        Kind::Path,
        "\"\"",
        "AWS credentials file, read again for each request. `instance`: the IAM role of this machine. Empty: the \
         standard AWS variables, such as `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`.",
    ),
    node(
        "backup.ca",
        "backup-ca",
        Kind::Path,
        "\"\"",
        "CA certificates for verifying the S3 endpoint, in PEM format. Empty: the system's trusted CAs.",
    ),
    node(
        "backup.key_file",
        "backup-key-file",
        Kind::Path,
        "\"\"",
        "File of keys that encrypt backups before they leave the node: 64 hexadecimal digits per line. The first \
         key encrypts, and all of them decrypt. Keep a copy elsewhere: without it no backup can be restored.",
    ),
];
