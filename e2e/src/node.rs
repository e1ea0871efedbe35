//! One daemon process under test.

use std::hash::{BuildHasher, RandomState};
use std::net::{SocketAddr, TcpListener};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};

use crate::checker::stored::DATABASE_FILE;
use crate::client::Client;
use crate::place::Place;
use crate::waiting::{DEADLINE, Wait};

/// Where daemons under test listen. Tests that run at the same time each have a part of them.
const PORTS: Range<u16> = 10_000..32_000;
/// Ports of one test.
const PORTS_EACH: u64 = 1_000;
/// A replica finds a primary that was started again within this time.
const FOUND_MAX: Duration = Duration::from_secs(10);
/// Resident pages of the release build's program file. An unoptimized one has over twice as many, which `node.memory`
/// does not count, because the kernel can drop them.
const PROGRAM_KIB: u64 = 28 << 10;

/// These variables keep a busy machine from ending statements and transactions.
const LONG_LIMITS: &str = include_str!("../harness/long-limits");
/// Released daemons would warn about these variables.
const TEST_VARIABLES: [&str; 3] = ["TIDEGATE_BIN", "TIDEGATE_SEED", "TIDEGATE_SIZE"];

/// How a node is started.
#[derive(Debug, Clone)]
pub struct NodeOptions {
    /// The node's id.
    pub id: String,
    /// Its data directory.
    pub data_dir: PathBuf,
    /// `primary` or `replica`; counts only while the directory is empty.
    pub role: String,
    /// Peer address of the primary, for a replica.
    pub primary: Option<String>,
    /// Ports of the client, peer and health listeners.
    pub ports: [u16; 3],
    /// More arguments.
    pub extra: Vec<String>,
    /// Environment of the process, beside the inherited one.
    pub env: Vec<(String, String)>,
    /// Where it runs.
    pub place: Place,
    /// Another daemon than the one built beside this test.
    pub program: Option<PathBuf>,
    /// The node keeps the shipped time limits of statements and transactions. Otherwise they are long, unless a flag sets them.
    pub has_shipped_limits: bool,
}

/// A running daemon; killed when dropped.
pub struct Node {
    options: NodeOptions,
    child: Option<Child>,
    log: PathBuf,
}

impl NodeOptions {
    /// A primary on free loopback ports.
    pub fn primary(id: &str, data_dir: &Path) -> Result<Self> {
        Ok(Self {
            id: id.to_owned(),
            data_dir: data_dir.to_owned(),
            role: "primary".to_owned(),
            primary: None,
            ports: free_ports()?,
            extra: Vec::new(),
            env: Vec::new(),
            place: Place::Loopback,
            program: None,
            has_shipped_limits: false,
        })
    }

    /// A primary on a machine of its own, with the ports that everybody uses.
    pub fn on(place: Place, data_dir: &Path) -> Self {
        Self {
            id: place.host().to_owned(),
            data_dir: data_dir.to_owned(),
            role: "primary".to_owned(),
            primary: None,
            ports: [8080, 9070, 7071],
            extra: Vec::new(),
            env: Vec::new(),
            place,
            program: None,
            has_shipped_limits: true,
        }
    }

    /// A replica of `primary` on free loopback ports.
    pub fn replica_of(primary: &NodeOptions, id: &str, data_dir: &Path) -> Result<Self> {
        let mut options = Self::primary(id, data_dir)?;
        options.role = "replica".to_owned();
        options.primary = Some(primary.peer_url());
        Ok(options)
    }

    /// Lists other nodes as its peers, beside those it has.
    pub fn know(&mut self, others: &[&NodeOptions]) {
        for other in others {
            let peer = format!("{}={}", other.id, other.peer_url());
            self.extra.extend(["--peer".to_owned(), peer]);
        }
    }

    /// Where peers dial this node.
    pub fn peer_url(&self) -> String {
        format!("http://{}:{}", self.place.host(), self.ports[1])
    }
}

impl Node {
    /// Starts the daemon and returns at once.
    pub fn start(options: NodeOptions) -> Result<Self> {
        let log = options.data_dir.with_extension("log");
        let mut node = Self {
            options,
            child: None,
            log,
        };
        node.spawn()?;
        Ok(node)
    }

    /// Does the same for a node that founds its cluster before its peers run. Its later starts have no such permission.
    pub fn found(mut options: NodeOptions) -> Result<Self> {
        // A released daemon would refuse the flag, but only warns about the variable.
        let permission = ("TIDEGATE_NEW_CLUSTER".to_owned(), "true".to_owned());
        options.env.push(permission);
        let mut node = Self::start(options)?;
        node.options.env.pop();
        Ok(node)
    }

    /// Waits until the process ends by itself, and returns its exit code.
    pub async fn wait_exit(&mut self) -> Result<Option<i32>> {
        let wait = Wait::new(format!("{} to exit", self.options.id));
        while self.is_running() {
            wait.pause().await.with_context(|| self.log_tail())?;
        }
        Ok(self.child.take().context("it ran")?.wait()?.code())
    }

    /// Starts the process again after [`Self::stop`] or [`Self::kill`].
    pub fn spawn(&mut self) -> Result<()> {
        let options = &self.options;
        let log = std::fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(&self.log)
            .with_context(|| format!("opening {}", self.log.display()))?;
        let program = options.program.clone().map_or_else(binary, Ok)?;
        let mut command = options.place.command(&program);
        command.arg("serve");
        // Elsewhere the host name is the node's.
        match options.place {
            Place::Loopback => command.args(["--node-id", &options.id]),
            Place::Machine { .. } => command.arg("--insecure-listen"),
        };
        command.arg("--data-dir").arg(&options.data_dir);
        command.args(["--role", &options.role]);
        for (flag, port) in ["--client-addr", "--peer-addr", "--health-addr"]
            .iter()
            .zip(options.ports)
        {
            let address = SocketAddr::new(options.place.listen(), port);
            command.args([*flag, &address.to_string()]);
        }
        if let Some(primary) = &options.primary {
            command.args(["--primary", primary]);
        }
        for name in TEST_VARIABLES {
            command.env_remove(name);
        }
        if !options.has_shipped_limits {
            command.envs(LONG_LIMITS.lines().filter_map(|line| line.split_once('=')));
        }
        command
            .args(&options.extra)
            .envs(options.env.iter().cloned());
        command
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log);
        self.child = Some(command.spawn().context("starting tidegate")?);
        Ok(())
    }

    /// How it was started.
    pub fn options(&self) -> &NodeOptions {
        &self.options
    }

    /// Changes how it is started the next time.
    pub fn options_mut(&mut self) -> &mut NodeOptions {
        &mut self.options
    }

    /// Its database file.
    pub fn database(&self) -> PathBuf {
        self.options.data_dir.join(DATABASE_FILE)
    }

    /// A client of this node.
    pub fn client(&self) -> Client {
        Client::new(self.options.place.host(), self.options.ports)
    }

    /// Process id, while it runs.
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// True while the process runs.
    pub fn is_running(&mut self) -> bool {
        match &mut self.child {
            Some(child) => matches!(child.try_wait(), Ok(None)),
            None => false,
        }
    }

    /// Kills the process as a power cut would (SIGKILL).
    pub fn kill(&mut self) -> Result<()> {
        if let Some(mut child) = self.child.take() {
            child.kill()?;
            child.wait()?;
        }
        Ok(())
    }

    /// Asks the process to stop (SIGTERM) and waits. Returns its exit code.
    pub fn stop(&mut self) -> Result<Option<i32>> {
        let Some(mut child) = self.child.take() else {
            return Ok(None);
        };
        signal(child.id(), "TERM")?;
        let wait = Wait::new(format!("{} to stop", self.options.id));
        loop {
            if let Some(status) = child.try_wait()? {
                return Ok(status.code());
            }
            if let Err(expired) = wait.pause_thread() {
                child.kill()?;
                child.wait()?;
                bail!("{expired}\n{}", self.log_tail());
            }
        }
    }

    /// The same, and fails unless it ended as it should.
    pub fn stop_in_order(&mut self) -> Result<()> {
        let code = self.stop()?;
        ensure!(code == Some(0), "ended with {code:?}\n{}", self.log_tail());
        Ok(())
    }

    /// Waits until the node is ready.
    pub async fn wait_ready(&mut self, limit: Duration) -> Result<()> {
        let client = self.client();
        self.wait_for("to be ready", limit, || client.is_ready())
            .await
    }

    /// Waits until the node is ready and, if it follows, attached: for a while it is ready without.
    pub async fn wait_well(&mut self, limit: Duration) -> Result<()> {
        let client = self.client();
        self.wait_for("to be ready and attached", limit, async || {
            let status = client.health_json("/status").await.unwrap_or_default();
            status["ready"] == true && status["link"]["attached"] != false
        })
        .await
    }

    /// Waits until the node says that it is not ready.
    pub async fn wait_unready(&mut self, limit: Duration) -> Result<()> {
        let client = self.client();
        self.wait_for("to be unready", limit, async || !client.is_ready().await)
            .await
    }

    /// Waits until `condition` holds; on a time-out the error holds the node's own account.
    pub async fn wait_for<F: Future<Output = bool>>(
        &mut self,
        what: &str,
        limit: Duration,
        condition: impl FnMut() -> F,
    ) -> Result<()> {
        let wait = Wait::new(format!("{} {what}", self.options.id));
        self.watch(wait.within(limit), what, condition).await
    }

    /// Does the same for rows that must arrive. Their absence is never put down to a busy machine.
    pub async fn wait_for_rows<F: Future<Output = bool>>(
        &mut self,
        what: &str,
        limit: Duration,
        condition: impl FnMut() -> F,
    ) -> Result<()> {
        let wait = Wait::for_rows(format!("{} {what}", self.options.id));
        self.watch(wait.within(limit), what, condition).await
    }

    async fn watch<F: Future<Output = bool>>(
        &mut self,
        wait: Wait,
        what: &str,
        mut condition: impl FnMut() -> F,
    ) -> Result<()> {
        while !condition().await {
            ensure!(
                self.is_running(),
                "waited for {} {what}, but it has ended\n{}",
                self.options.id,
                self.log_tail()
            );
            if let Err(expired) = wait.pause().await {
                let account = self.client().readyz_verbose().await;
                bail!("{expired}\n{account}\n{}", self.log_tail());
            }
        }
        Ok(())
    }

    /// The last lines the process wrote.
    pub fn log_tail(&self) -> String {
        let text = std::fs::read_to_string(&self.log).unwrap_or_default();
        let lines: Vec<_> = text.lines().collect();
        lines[lines.len().saturating_sub(40)..].join("\n")
    }

    /// Everything the process wrote.
    pub fn log(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// Processor time used so far, in seconds.
    pub fn cpu_seconds(&self) -> Option<f64> {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.pid()?)).ok()?;
        // The name in parentheses may hold anything; fields are counted from behind it.
        let mut fields = stat.rsplit_once(')')?.1.split_whitespace().skip(11);
        let user: f64 = fields.next()?.parse().ok()?;
        let system: f64 = fields.next()?.parse().ok()?;
        Some((user + system) / 100.0)
    }

    /// Resident memory in KiB, as if the program had the size of the shipped one.
    pub fn memory_kib(&self) -> Option<u64> {
        self.memory_as_shipped("VmRSS:")
    }

    /// Its highest value since the start, or since [`Self::forget_peak`].
    pub fn memory_peak_kib(&self) -> Option<u64> {
        self.memory_as_shipped("VmHWM:")
    }

    /// Lets the peak of memory begin again at what is resident now.
    pub fn forget_peak(&self) -> Result<()> {
        let pid = self.pid().context("it runs")?;
        // 5 is the kernel's word for "reset the high-water mark" (proc(5), clear_refs).
        Ok(std::fs::write(format!("/proc/{pid}/clear_refs"), "5")?)
    }

    fn memory_as_shipped(&self, name: &str) -> Option<u64> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.pid()?)).ok()?;
        let field = |name: &str| -> Option<u64> {
            let line = status.lines().find(|l| l.starts_with(name))?;
            line.split_whitespace().nth(1)?.parse().ok()
        };
        let excess = field("RssFile:")?.saturating_sub(PROGRAM_KIB);
        Some(field(name)?.saturating_sub(excess))
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.kill().ok();
        // The directory may be kept, and the reserve of 32 MiB is no evidence. In a lab it belongs to the state of a disk.
        if self.options.place == Place::Loopback {
            std::fs::remove_file(self.database().with_extension("db.reserve")).ok();
        }
    }
}

/// Sends a signal to a process that a test started.
pub fn signal(pid: u32, name: &str) -> Result<()> {
    let status = Command::new("kill")
        .args([format!("-{name}"), pid.to_string()])
        .status()?;
    if !status.success() {
        bail!("kill -{name} {pid} failed");
    }
    Ok(())
}

/// Runs `tidegate converge` against a node: exit code and what it said. A primary that was started
/// again is ready before its replicas have found it, so they get some time.
pub async fn converge(node: &Node, more: &[&str]) -> Result<(i32, String)> {
    let (client, wait) = (node.client(), Wait::new("the replicas").within(FOUND_MAX));
    while !has_all_replicas(&client).await && wait.pause().await.is_ok() {}
    let url = node.client().url();
    let mut arguments = vec!["converge", "--url", &url];
    arguments.extend(more);
    tidegate(&arguments, DEADLINE).await
}

async fn has_all_replicas(client: &Client) -> bool {
    let lag = client.health_json("/lag").await.unwrap_or_default();
    let replicas = lag["replicas"].as_array().cloned().unwrap_or_default();
    !replicas.is_empty() && replicas.iter().all(|r| r["state"] != "disconnected")
}

/// Runs a command of the daemon's binary: exit code and output.
pub async fn tidegate(arguments: &[&str], limit: Duration) -> Result<(i32, String)> {
    let mut command = tokio::process::Command::new(binary()?);
    command.args(arguments).kill_on_drop(true);
    command.stdin(Stdio::null()).stdout(Stdio::piped());
    let child = command.stderr(Stdio::piped()).spawn()?;
    let Ok(output) = tokio::time::timeout(limit, child.wait_with_output()).await else {
        bail!(
            "missed deadline: `tidegate {}` took over {limit:?}",
            arguments.join(" ")
        );
    };
    let output = output?;
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&text).into_owned();
    Ok((output.status.code().unwrap_or(-1), text))
}

/// The daemon built beside this test.
pub fn binary() -> Result<PathBuf> {
    if let Some(path) = std::env::var_os("TIDEGATE_BIN") {
        return Ok(path.into());
    }
    let test = std::env::current_exe()?;
    let candidates = test.ancestors().skip(1).take(2).map(|d| d.join("tidegate"));
    for candidate in candidates {
        if candidate.is_file() {
            return Ok(candidate);
        }
    }
    bail!(
        "no tidegate binary beside {}; build the workspace first",
        test.display()
    )
}

/// Three free ports, below those that the kernel gives to outgoing connections: a node that was
/// stopped finds them free again.
fn free_ports() -> Result<[u16; 3]> {
    let mut ports = [0; 3];
    for port in &mut ports {
        *port = free_port()?;
    }
    Ok(ports)
}

/// Each process begins somewhere else and takes no port twice.
pub fn free_port() -> Result<u16> {
    static NEXT: LazyLock<AtomicU64> = LazyLock::new(|| {
        let random = RandomState::new().hash_one(std::process::id());
        let slot = std::env::var("NEXTEST_TEST_GLOBAL_SLOT").ok();
        let slot = slot.and_then(|slot| slot.parse::<u64>().ok());
        AtomicU64::new(slot.map_or(random, |slot| slot * PORTS_EACH + random % (PORTS_EACH / 2)))
    });
    let span = u64::from(PORTS.end - PORTS.start);
    for _ in PORTS {
        let offset = NEXT.fetch_add(1, Ordering::Relaxed) % span;
        let port = PORTS.start + u16::try_from(offset).expect("less than the span");
        if TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return Ok(port);
        }
    }
    bail!("no port of {PORTS:?} is free")
}
