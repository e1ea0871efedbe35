//! The resolved configuration: parsed, and checked as a whole.

mod check;
mod databases;
mod reader;
mod sql;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use tidegate_access::auth::Sources;
use tidegate_access::enforcement::Enforcement;
use tidegate_access::tls::ClientTlsFiles;
use tidegate_access::tls::material::Files;

pub use databases::{
    ChangesConfig, CompactionConfig, DatabasesConfig, SCRUB_RATE_MIN, ScrubConfig, SyncConfig,
};
pub use sql::{SqlConfig, Transactions};
pub use tidegate_engine::store::Synchronous;

use super::Problems;
use super::low::Low;
use crate::config::backup::{self, Access, Pace};
use reader::{Reader, host_name, is_http_url, valid_id};

const PRIORITY_MAX: u16 = 1000;
/// Keys of the files for TLS between nodes.
const PEER_FILES: [&str; 3] = ["tls.peer_cert", "tls.peer_key", "tls.peer_ca"];

/// Everything the daemon is told. `None` where a value is derived from the machine.
#[derive(Debug, Clone, PartialEq)]
pub struct Config {
    /// `[node]`
    pub node: NodeConfig,
    /// `[cluster]`
    pub cluster: ClusterConfig,
    /// `[listen]`
    pub listen: ListenConfig,
    /// `[sql]`
    pub sql: SqlConfig,
    /// `[http]`
    pub http: HttpConfig,
    /// `[mysql]`
    pub mysql: MysqlConfig,
    /// `[log]`
    pub log: LogConfig,
    /// `[tls]`
    pub tls: TlsConfig,
    /// `[auth]`
    pub auth: AuthConfig,
    /// `[backup]`, if the cluster archives itself.
    pub backup: Option<BackupConfig>,
    /// An empty data directory is restored from the archive at startup.
    pub restore_if_empty: bool,
    /// An empty node founds a cluster whatever shows an earlier one.
    pub new_cluster: bool,
    /// `[databases]`
    pub databases: DatabasesConfig,
    /// `[changes]`
    pub changes: ChangesConfig,
    /// `[sync]`
    pub sync: SyncConfig,
    /// `[compaction]`, if it is automatic.
    pub compaction: Option<CompactionConfig>,
    /// `[scrub]`
    pub scrub: ScrubConfig,
}

/// The archive.
#[derive(Debug, Clone, PartialEq)]
pub struct BackupConfig {
    /// Where it lies: a folder, or `s3://bucket/prefix`.
    pub to: String,
    /// How a store is reached.
    pub access: Access,
    /// The one node that may write, if that was said.
    pub uploader: Option<String>,
    /// When what is written.
    pub pace: Pace,
}

/// This node.
#[derive(Debug, Clone, PartialEq)]
pub struct NodeConfig {
    /// Its name; the host name when none was given.
    pub id: String,
    /// Directory of the database.
    pub data_dir: PathBuf,
    /// Memory to size for.
    pub memory: Option<u64>,
    /// CPUs to size for.
    pub cpus: Option<u64>,
    /// Time for an ordered shutdown.
    pub shutdown_budget: Duration,
}

/// How roles are decided.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// By the operator and the history.
    Static,
    /// By a quorum.
    Managed,
}

/// What a node with an empty data directory becomes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RoleSetting {
    /// Takes writes.
    Primary,
    /// Follows.
    Replica,
}

/// The cluster this node belongs to.
#[derive(Debug, Clone, PartialEq)]
pub struct ClusterConfig {
    /// Name for people.
    pub name: String,
    /// How roles are decided.
    pub mode: Mode,
    /// Role of an empty node, in static mode.
    pub role: RoleSetting,
    /// In managed mode: it votes and holds no rows.
    pub is_witness: bool,
    /// In managed mode: how long a primary may speak after it last asked the majority.
    pub lease: Duration,
    /// Whom a static replica follows at first.
    pub primary: Option<String>,
    /// Name and address of each other node.
    pub peers: Vec<(String, String)>,
    /// So many replicas must hold a commit before it is answered. `None` leaves it to the cluster's shape.
    pub ack: Option<u64>,
    /// With fewer replicas, the writes of a managed cluster wait for those. `None` leaves it to the cluster's shape.
    pub goes_on: Option<bool>,
    /// Longest wait for them.
    pub ack_timeout: Duration,
    /// Age at which a proof is renewed.
    pub proof_renewal: Duration,
    /// Changes kept for a replica that lacks them.
    pub log_keep_rows: u64,
    /// Time they are kept for a replica that is not heard.
    pub log_keep_age: Duration,
    /// The role comes from the host name.
    pub is_ordinal: bool,
    /// Members have these priorities, by name.
    pub priorities: BTreeMap<String, u16>,
    /// A primary gives way to a member of a higher priority that has been in sync for so long.
    pub switch_back_after: Option<Duration>,
    /// Replicas sync a commit while the primary does.
    pub overlap_syncs: bool,
}

impl ClusterConfig {
    /// Returns the number of replicas that a write needs at least. The members of a managed cluster may agree on more.
    pub fn ack_least(&self) -> u64 {
        self.ack.unwrap_or((self.mode == Mode::Managed).into())
    }

    /// Returns whether the writes of a static cluster wait for the replicas that are attached, and for no others.
    pub fn awaits_attached(&self) -> bool {
        self.mode == Mode::Static && self.ack.is_none()
    }
}

/// Where to listen.
#[derive(Debug, Clone, PartialEq)]
pub struct ListenConfig {
    /// Clients.
    pub client: SocketAddr,
    /// Other nodes.
    pub peer: SocketAddr,
    /// Health, status, metrics.
    pub health: SocketAddr,
    /// Outside loopback without TLS and tokens.
    pub insecure: bool,
}

/// Limits of the client listener.
#[derive(Debug, Clone, PartialEq)]
pub struct HttpConfig {
    /// Open connections.
    pub connections_max: usize,
    /// Those from one address, if they have a limit of their own.
    pub connections_per_address_max: Option<usize>,
    /// Largest body.
    pub request_bytes_max: u64,
    /// Bodies held at once.
    pub request_memory: Option<u64>,
    /// Time from one request to the head of the next.
    pub keep_alive: Duration,
    /// Time for a request's body.
    pub body_timeout: Duration,
    /// Streams between requests.
    pub streams_max: usize,
    /// Idle limit of a stream.
    pub stream_idle: Duration,
    /// Streams of one WebSocket.
    pub websocket_streams_max: usize,
    /// Sent with batons.
    pub base_url: Option<String>,
    /// Longest wait for an asked-for position.
    pub wait_position: Duration,
    /// Pages that browsers may use this node for.
    pub origins: Vec<String>,
    /// The dashboard is served.
    pub dashboard: bool,
}

/// The listener for clients of MySQL.
#[derive(Debug, Clone, PartialEq)]
pub struct MysqlConfig {
    /// Where they connect, if they may.
    pub address: Option<SocketAddr>,
    /// The same for those on this machine.
    pub socket: Option<PathBuf>,
    /// The name of the database.
    pub database: String,
    /// Open connections.
    pub connections_max: usize,
    /// Largest packet.
    pub packet_max: usize,
    /// The socket has these permissions, instead of those that the umask leaves.
    pub socket_mode: Option<u32>,
    /// Sessions begin in this time zone. The MySQL server checks it.
    pub time_zone: String,
    /// Sessions begin with this mode. The MySQL server checks it.
    pub sql_mode: String,
    /// A client may take no rows for so long, which is `sql.streaming_idle`.
    pub streaming_idle: Duration,
}

/// How log lines look.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogFormat {
    /// Text on a terminal, JSON otherwise.
    Auto,
    /// Text.
    Text,
    /// JSON.
    Json,
}

/// Logging.
#[derive(Debug, Clone, PartialEq)]
pub struct LogConfig {
    /// A level or a filter.
    pub level: String,
    /// The form.
    pub format: LogFormat,
    /// Statements that take so long are logged.
    pub slow_statement: Duration,
}

/// Certificates.
#[derive(Debug, Clone, PartialEq)]
pub struct TlsConfig {
    /// Between nodes, if they speak TLS.
    pub peers: Option<PeerTlsConfig>,
    /// With clients, if they are offered it.
    pub clients: Option<ClientTlsConfig>,
}

/// TLS with clients.
#[derive(Debug, Clone, PartialEq)]
pub struct ClientTlsConfig {
    /// Whether those without it are served.
    pub mode: Enforcement,
    /// Where certificate and key lie.
    pub files: ClientTlsFiles,
}

/// Tokens.
#[derive(Debug, Clone, PartialEq)]
pub struct AuthConfig {
    /// Whether clients without one are served.
    pub mode: Enforcement,
    /// Where it is written who is known, if anybody is asked.
    pub sources: Option<Sources>,
}

/// TLS between nodes.
#[derive(Debug, Clone, PartialEq)]
pub struct PeerTlsConfig {
    /// Whether nodes without it are spoken to.
    pub mode: Enforcement,
    /// Where certificate, key and authorities lie.
    pub files: Files,
}

impl Config {
    /// Parses and checks what was typed. Reports every problem at once.
    pub fn resolve(low: &Low) -> Result<Self, Problems> {
        let mut read = Reader {
            low,
            problems: Vec::new(),
        };
        let (node, sql) = (node(&mut read), sql::sql(&mut read));
        let config = Self {
            cluster: cluster(&mut read, &node.id),
            node,
            listen: listen(&mut read),
            http: http(&mut read),
            mysql: mysql(&mut read, &sql),
            sql,
            log: LogConfig {
                level: read.text("log.level"),
                slow_statement: read.duration("log.slow_statement"),
                format: match read.text("log.format").as_str() {
                    "text" => LogFormat::Text,
                    "json" => LogFormat::Json,
                    _ => LogFormat::Auto,
                },
            },
            tls: tls(&mut read),
            auth: auth(&mut read),
            backup: backup(&mut read),
            restore_if_empty: read.flag("backup.restore_if_empty"),
            new_cluster: read.flag("cluster.new_cluster"),
            databases: databases::databases(&mut read),
            changes: databases::changes(&mut read),
            sync: databases::sync(&mut read),
            compaction: databases::compaction(&mut read),
            scrub: databases::scrub(&mut read),
        };
        config.check(&mut read);
        if read.problems.is_empty() {
            Ok(config)
        } else {
            Err(Problems(read.problems))
        }
    }

    /// True when clients, or nodes, on other machines get in without TLS and without a word of who they are.
    pub fn is_open_to_others(&self) -> bool {
        let is_outside = |address: &SocketAddr| !address.ip().is_loopback();
        let mut clients = [Some(self.listen.client), self.mysql.address]
            .into_iter()
            .flatten();
        clients.any(|address| is_outside(&address)) && !self.is_client_listener_secured()
            || is_outside(&self.listen.peer) && !self.is_peer_listener_secured()
    }

    fn is_client_listener_secured(&self) -> bool {
        let clients = self.tls.clients.as_ref();
        clients.is_some_and(|tls| tls.mode == Enforcement::Require)
            && self.auth.sources.is_some()
            && self.auth.mode == Enforcement::Require
    }

    fn is_peer_listener_secured(&self) -> bool {
        let peers = self.tls.peers.as_ref();
        peers.is_some_and(|tls| tls.mode == Enforcement::Require)
    }
}

fn node(read: &mut Reader<'_>) -> NodeConfig {
    let id = read.text("node.id");
    NodeConfig {
        id: if id.is_empty() { host_name() } else { id },
        data_dir: read.text("node.data_dir").into(),
        memory: read.auto("node.memory"),
        cpus: read.auto("node.cpus"),
        shutdown_budget: read.duration("node.shutdown_budget"),
    }
}

fn cluster(read: &mut Reader<'_>, node: &str) -> ClusterConfig {
    let mode = match read.text("cluster.mode").as_str() {
        "managed" => Mode::Managed,
        _ => Mode::Static,
    };
    let typed_role = read.text("cluster.role");
    let mut peers = read.peers();
    if typed_role == "ordinal" || mode == Mode::Managed {
        // One file for all nodes: the list names this one too.
        peers.retain(|(id, _)| id != node);
    }
    let role = match typed_role.as_str() {
        "replica" => RoleSetting::Replica,
        "ordinal" if !host_name().ends_with("-0") => RoleSetting::Replica,
        _ => RoleSetting::Primary,
    };
    ClusterConfig {
        name: read.text("cluster.name"),
        mode,
        role,
        is_witness: typed_role == "witness",
        lease: read.duration("cluster.lease"),
        primary: read.primary(),
        peers,
        ack: read.count_or_auto("cluster.ack"),
        goes_on: match read.text("cluster.ack_when_alone").as_str() {
            "auto" => None,
            word => Some(word == "go_on"),
        },
        ack_timeout: read.duration("cluster.ack_timeout"),
        proof_renewal: read.duration("cluster.proof_renewal"),
        log_keep_rows: read.size("cluster.log_keep_rows") as u64,
        log_keep_age: read.duration("cluster.log_keep_age"),
        is_ordinal: typed_role == "ordinal",
        priorities: priorities(read),
        switch_back_after: Some(read.duration("cluster.switch_back_after"))
            .filter(|it| !it.is_zero()),
        overlap_syncs: read.flag("cluster.overlap_syncs"),
    }
}

fn priorities(read: &mut Reader<'_>) -> BTreeMap<String, u16> {
    let (path, mut all) = ("cluster.priorities", BTreeMap::new());
    for text in read.typed(path).texts {
        match text
            .split_once('=')
            .map(|(id, number)| (id, number.parse::<u16>()))
        {
            Some((id, Ok(priority))) if valid_id(id) && priority <= PRIORITY_MAX => {
                if all.insert(id.to_owned(), priority).is_some() {
                    read.problem(path, format!("`{id}` is listed twice"));
                }
            }
            _ => read.problem(
                path,
                format!("`{text}` does not have the form `n1=10`, with 0 to {PRIORITY_MAX}"),
            ),
        }
    }
    all
}

fn demand(read: &mut Reader<'_>, path: &'static str) -> Enforcement {
    match read.text(path).as_str() {
        "prefer" => Enforcement::Prefer,
        _ => Enforcement::Require,
    }
}

fn path(read: &mut Reader<'_>, path: &'static str) -> Option<PathBuf> {
    let text = read.text(path);
    (!text.is_empty()).then(|| text.into())
}

fn auth(read: &mut Reader<'_>) -> AuthConfig {
    let sources = Sources {
        tokens: path(read, "auth.tokens_file"),
        keys: path(read, "auth.jwt_key_file"),
        audience: Some(read.text("auth.jwt_audience")).filter(|text| !text.is_empty()),
    };
    let has_files = sources.tokens.is_some() || sources.keys.is_some();
    if sources.audience.is_some() && sources.keys.is_none() {
        read.problem("auth.jwt_audience", "needs auth.jwt_key_file");
    }
    AuthConfig {
        mode: demand(read, "auth.mode"),
        sources: has_files.then_some(sources),
    }
}

fn backup(read: &mut Reader<'_>) -> Option<BackupConfig> {
    let pace = Pace {
        every: read.duration("backup.every"),
        base_every: read.duration("backup.base_every"),
        keep: read.duration("backup.keep"),
        exam_every: read.duration("backup.exam_every"),
    };
    if pace.every < Duration::from_secs(1) {
        read.problem("backup.every", "must be 1s or more");
    }
    let optional = |text: String| Some(text).filter(|text| !text.is_empty());
    let access = Access {
        endpoint: optional(read.text("backup.endpoint")),
        region: optional(read.text("backup.region")),
        path_style: read.flag("backup.path_style"),
        checksum: read.text("backup.checksum") == "sha256",
        credentials: path(read, "backup.credentials_file"),
        ca: path(read, "backup.ca"),
        keys: path(read, "backup.key_file"),
    };
    let uploader = optional(read.text("backup.uploader"));
    if uploader.as_ref().is_some_and(|node| !valid_id(node)) {
        read.problem("backup.uploader", "must be the name of a node");
    }
    let to = optional(read.text("backup.to"))?;
    if let Some(why) = backup::check(&to, &access)
        .err()
        .or_else(|| backup::doubt(&to, &access))
    {
        read.problem("backup.to", why);
    }
    Some(BackupConfig {
        to,
        access,
        uploader,
        pace,
    })
}

fn client_tls(read: &mut Reader<'_>) -> Option<ClientTlsConfig> {
    let mode = demand(read, "tls.client_mode");
    let [cert, key, ca] =
        ["tls.client_cert", "tls.client_key", "tls.client_ca"].map(|file| path(read, file));
    match (cert, key) {
        (Some(cert), Some(key)) => Some(ClientTlsConfig {
            mode,
            files: ClientTlsFiles { cert, key, ca },
        }),
        (None, None) if ca.is_none() => None,
        _ => {
            let needed = "needs both tls.client_cert and tls.client_key";
            read.problem("tls.client_cert", needed);
            None
        }
    }
}

fn tls(read: &mut Reader<'_>) -> TlsConfig {
    let mode = demand(read, "tls.peer_mode");
    let [cert, key, ca] = PEER_FILES.map(|path| read.text(path));
    let missing = PEER_FILES
        .iter()
        .zip([&cert, &key, &ca])
        .filter(|(_, file)| file.is_empty());
    let missing: Vec<_> = missing.map(|(path, _)| *path).collect();
    if (1..PEER_FILES.len()).contains(&missing.len()) {
        read.problem(
            PEER_FILES[0],
            format!(
                "{} is missing: nodes need all three files",
                missing.join(" and ")
            ),
        );
    }
    let files = Files {
        cert: cert.into(),
        key: key.into(),
        ca: ca.into(),
    };
    TlsConfig {
        peers: missing.is_empty().then_some(PeerTlsConfig { mode, files }),
        clients: client_tls(read),
    }
}

fn listen(read: &mut Reader<'_>) -> ListenConfig {
    ListenConfig {
        client: read.address("listen.client"),
        peer: read.address("listen.peer"),
        health: read.address("listen.health"),
        insecure: read.flag("listen.insecure"),
    }
}

fn file_mode(read: &mut Reader<'_>, path: &'static str) -> Option<u32> {
    let text = read.text(path);
    let mode = u32::from_str_radix(&text, 8)
        .ok()
        .filter(|mode| *mode <= 0o777);
    if mode.is_none() && !text.is_empty() {
        read.problem(path, format!("`{text}` is not an octal mode such as 0660"));
    }
    mode
}

fn mysql(read: &mut Reader<'_>, sql: &SqlConfig) -> MysqlConfig {
    let database = read.text("mysql.database");
    let is_name = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    if database.is_empty() || database.len() > 64 || !database.chars().all(is_name) {
        read.problem(
            "mysql.database",
            "must be 1 to 64 letters, digits, `_` or `-`",
        );
    }
    MysqlConfig {
        address: match read.text("listen.mysql").is_empty() {
            true => None,
            false => Some(read.address("listen.mysql")),
        },
        socket: path(read, "listen.mysql_socket"),
        database,
        connections_max: read.size("mysql.connections_max"),
        packet_max: read.size("mysql.packet_max").max(1_024),
        socket_mode: file_mode(read, "listen.mysql_socket_mode"),
        time_zone: read.text("mysql.time_zone"),
        sql_mode: read.text("mysql.sql_mode"),
        streaming_idle: sql.streaming.idle_max,
    }
}

fn http(read: &mut Reader<'_>) -> HttpConfig {
    const PER_ADDRESS: &str = "http.connections_per_address_max";
    let base_url = read.text("http.base_url");
    if !base_url.is_empty() && !is_http_url(&base_url) {
        read.problem("http.base_url", "must be a URL such as http://host:8080");
    }
    HttpConfig {
        connections_max: read.size("http.connections_max"),
        connections_per_address_max: usize::try_from(read.count(PER_ADDRESS))
            .ok()
            .filter(|max| *max > 0),
        request_bytes_max: read.count("http.request_bytes_max"),
        request_memory: read.auto("http.request_memory"),
        keep_alive: read.duration("http.keep_alive"),
        body_timeout: read.duration("http.body_timeout"),
        streams_max: read.size("http.streams_max"),
        stream_idle: read.duration("http.stream_idle"),
        websocket_streams_max: read.size("http.websocket_streams_max"),
        base_url: Some(base_url).filter(|url| !url.is_empty()),
        wait_position: read.duration("http.wait_position"),
        origins: read.typed("http.origins").texts,
        dashboard: read.flag("http.dashboard"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    fn resolve(text: &str) -> Result<Config, Problems> {
        Config::resolve(&Low::from_toml(Path::new("t.toml"), text)?)
    }

    #[test]
    fn an_ack_without_time_to_wait_for_it_is_refused() {
        let config = resolve("[cluster]\nack = 1").expect("taken");
        assert_eq!(config.cluster.ack, Some(1));
        let problems = resolve("[cluster]\nack = 1\nack_timeout = \"0s\"").expect_err("no time");
        assert!(
            problems.to_string().contains("cluster.ack_timeout"),
            "{problems}"
        );
    }

    #[test]
    fn nothing_typed_is_one_primary_on_loopback() {
        let config = resolve("").expect("defaults work");
        assert_eq!(config.cluster.role, RoleSetting::Primary);
        assert_eq!(config.listen.client.to_string(), "127.0.0.1:8080");
        assert!(!config.is_open_to_others());
        assert_eq!(config.sql.readers, None);
    }

    #[test]
    fn listening_outside_loopback_needs_a_word_that_says_so() {
        let problems = resolve("[listen]\nclient = \"0.0.0.0:8080\"").expect_err("refused");
        assert!(problems.to_string().contains("--insecure-listen"));
        let allowed = resolve("[listen]\nclient = \"0.0.0.0:8080\"\ninsecure = true");
        assert!(allowed.expect("allowed").is_open_to_others());
    }

    #[test]
    fn all_problems_are_reported_at_once_with_their_place() {
        let problems = resolve(
            "[cluster]\nrole = \"boss\"\npeers = [\"n2\"]\n[sql]\nreaders = 0\n\
             transaction_idle = \"5 bananas\"",
        )
        .expect_err("four problems");
        assert_eq!(problems.0.len(), 4, "{problems}");
        assert!(problems.to_string().contains("cluster.role (t.toml)"));
    }

    #[test]
    fn a_list_of_peers_names_each_other_node_once() {
        let with = |peers: &str| {
            resolve(&format!(
                "[node]\nid = \"n1\"\n[cluster]\npeers = [{peers}]"
            ))
        };
        with("\"n2=http://b:9070\", \"n3=http://c:9070\"").expect("fine");
        for (peers, word) in [
            ("\"n1=http://a:9070\"", "names this node (n1)"),
            (
                "\"n2=http://b:9070\", \"n2=http://c:9070\"",
                "names n2 twice",
            ),
            (
                "\"n2=http://b:9070\", \"n3=http://b:9070\"",
                "http://b:9070 twice",
            ),
        ] {
            let problems = with(peers).expect_err("refused").to_string();
            assert!(problems.contains(word), "{problems}");
        }
    }

    #[test]
    fn nodes_with_ordinals_share_one_list_of_peers() {
        let text = |role| {
            format!(
                "[node]\nid = \"t-1\"\n[cluster]\nrole = \"{role}\"\n\
                 peers = [\"t-0=http://a:9070\", \"t-1=http://b:9070\"]"
            )
        };
        let config = resolve(&text("ordinal")).expect("fine");
        let others = [("t-0".to_owned(), "http://a:9070".to_owned())];
        assert_eq!(config.cluster.peers, others);
        let problems = resolve(&text("replica")).expect_err("names itself");
        assert!(problems.to_string().contains("names this node (t-1)"));
    }

    #[test]
    fn a_managed_node_lists_two_others_and_has_a_role_of_that_mode() {
        let with = |more: &str| {
            resolve(&format!(
                "[node]\nid = \"n1\"\n[cluster]\nmode = \"managed\"\n{more}"
            ))
        };
        let peers = "peers = [\"n2=http://b:9070\", \"n3=http://c:9070\"]\n";
        assert!(!with(peers).expect("data is the default").cluster.is_witness);
        let all = with(&peers.replace('[', "[\"n1=http://a:9070\", ")).expect("one file for all");
        assert_eq!(all.cluster.peers.len(), 2);
        let witness = with(&format!("{peers}role = \"witness\"")).expect("a role");
        assert!(witness.cluster.is_witness);
        for (more, words) in [
            ("", "at least two"),
            ("role = \"replica\"", "`data` or `witness`"),
            ("lease = \"100ms\"", "500ms or more"),
        ] {
            let problems = with(more).expect_err("refused").to_string();
            assert!(problems.contains(words), "{problems}");
        }
        for key in ["role = \"witness\"", "ack_when_alone = \"go_on\""] {
            let problems = resolve(&format!("[cluster]\n{key}")).expect_err("static");
            assert!(problems.to_string().contains("managed"), "{problems}");
        }
    }

    #[test]
    fn an_address_that_asks_for_tls_is_refused_on_a_node_without_it() {
        for key in [
            "primary = \"https://b:9070\"",
            "peers = [\"n2=HTTPS://b:9070\"]",
        ] {
            let problems = resolve(&format!("[cluster]\n{key}")).expect_err("in clear text");
            assert!(problems.to_string().contains("tls.peer_cert"), "{problems}");
        }
        resolve("[http]\nbase_url = \"https://db.example\"").expect("a proxy has TLS");
        let files = "[tls]\npeer_cert = \"a\"\npeer_key = \"b\"\npeer_ca = \"c\"\n";
        let config = resolve(&format!(
            "[node]\nid = \"n1\"\n[cluster]\npeers = [\"n2=https://b:9070\"]\n{files}"
        ));
        assert!(config.expect("with TLS").tls.peers.is_some());
    }

    #[test]
    fn tls_between_nodes_wants_three_files_and_names_that_certificates_can_have() {
        let files = "peer_cert = \"a\"\npeer_key = \"b\"\npeer_ca = \"c\"\n";
        for (text, words) in [
            (
                "[tls]\npeer_cert = \"a\"".to_owned(),
                "tls.peer_key and tls.peer_ca is missing",
            ),
            (format!("[node]\nid = \"n1.a\"\n[tls]\n{files}"), "`n1.a`"),
            (
                format!("[node]\nid = \"n1\"\n[cluster]\nname = \"My shop\"\n[tls]\n{files}"),
                "`My shop`",
            ),
        ] {
            let problems = resolve(&text).expect_err("refused").to_string();
            assert!(problems.contains(words), "{problems}");
        }
        let open =
            format!("[node]\nid = \"n1\"\n[listen]\npeer = \"0.0.0.0:9070\"\n[tls]\n{files}");
        resolve(&open).expect("open to nodes with a certificate");
        let problems = resolve(&format!("{open}peer_mode = \"prefer\"")).expect_err("open to all");
        assert!(problems.to_string().contains("listen.peer"), "{problems}");
    }

    #[test]
    fn peers_have_a_name_and_an_address() {
        let config = resolve("[cluster]\npeers = [\"n2=http://b:9070\"]").expect("fine");
        assert_eq!(config.cluster.peers[0].1, "http://b:9070");
    }
}
