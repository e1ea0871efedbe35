//! `tidegate dev`: a primary and a replica on loopback, in one terminal.
//!
//! Both are ordinary `tidegate serve` processes, so what is tried here is what runs elsewhere:
//! kill one and look. One that dies is started again; one that cannot start is not.

use std::collections::VecDeque;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use clap::Args;
use parking_lot::Mutex;
use tidegate_engine::store::lock_dir;
use tokio::io::{AsyncBufReadExt, AsyncRead, BufReader};
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use super::address::Node as Http;
use super::{Exit, Failure};

/// Where the pair lives.
#[derive(Args)]
pub struct DevArgs {
    /// Directory for the data of both nodes; kept between runs
    #[arg(long, default_value = "./tidegate-dev")]
    dir: PathBuf,
    /// Deletes the data of an earlier run, unless that is still running
    #[arg(long)]
    fresh: bool,
    /// Shows the full logs of both nodes
    #[arg(long)]
    verbose: bool,
    /// Client port of the primary; the replica uses the next one
    #[arg(long, default_value_t = 8080)]
    client_port: u16,
    /// Peer port of the primary; the replica uses the next one
    #[arg(long, default_value_t = 9070)]
    peer_port: u16,
    /// Health port of the primary; the replica uses the next one
    #[arg(long, default_value_t = 7071)]
    health_port: u16,
    /// MySQL port of the primary, such as 3306; the replica uses the next one. Default: no MySQL listener
    #[arg(long)]
    mysql_port: Option<u16>,
    /// Whether transactions run one after another. By default Hrana's do, and MySQL's do not
    #[arg(long, value_parser = ["auto", "serial", "concurrent"])]
    transactions: Option<String>,
    /// Enables named databases, as `tidegate db enable` does
    #[arg(long)]
    databases: bool,
}

/// Lines of a log that are held back.
const HELD_LINES_MAX: usize = 40;
/// Pause before a node that died is started again.
const RESTART_PAUSE: Duration = Duration::from_secs(1);
/// Longest wait for the pair to become ready before the greeting is printed anyway.
const READY_WAIT: Duration = Duration::from_secs(20);
/// Longest wait for a node to stop before it is killed.
const STOP_WAIT: Duration = Duration::from_secs(25);

/// Runs the pair until a signal.
pub async fn run(args: DevArgs) -> Result<Exit, Failure> {
    if args.fresh {
        remove(&args.dir)?;
    }
    std::fs::create_dir_all(&args.dir)
        .map_err(|e| Failure::failed(format!("{}: {e}", args.dir.display())))?;
    check_ports(&args)?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(Failure::failed)?;
    let mut terminate = signal(SignalKind::terminate()).map_err(Failure::failed)?;
    let stop = CancellationToken::new();
    let members = [Member::new(&args, 0), Member::new(&args, 1)];
    let [first, second] = members
        .clone()
        .map(|member| tokio::spawn(member.keep_running(stop.clone())));
    let greeting = tokio::spawn(greet(members, args.databases));
    let (mut first, mut second) = (first, second);
    let failed = tokio::select! {
        _ = interrupt.recv() => Ok(()),
        _ = terminate.recv() => Ok(()),
        ended = &mut first => ended.map_err(Failure::failed).flatten(),
        ended = &mut second => ended.map_err(Failure::failed).flatten(),
    };
    greeting.abort();
    stop.cancel();
    for task in [first, second] {
        // One of them has ended already, if something failed.
        if !task.is_finished() {
            task.await.ok();
        }
    }
    failed.map(|()| Exit::Success)
}

/// Before anything starts: another program that has the ports would answer for the pair.
fn check_ports(args: &DevArgs) -> Result<(), Failure> {
    let firsts = [
        (args.client_port, "--client-port"),
        (args.peer_port, "--peer-port"),
        (args.health_port, "--health-port"),
    ];
    let mysql = args.mysql_port.map(|port| (port, "--mysql-port"));
    for (first, flag) in firsts.into_iter().chain(mysql) {
        for port in [first, first.saturating_add(1)] {
            std::net::TcpListener::bind(("127.0.0.1", port)).map_err(|error| {
                Failure::usage(format!(
                    "port {port} cannot be used ({error}). If another `tidegate dev` is running, stop it with \
                     Ctrl-C, or choose two other ports with {flag}"
                ))
            })?;
        }
    }
    Ok(())
}

/// One of the two.
#[derive(Clone)]
struct Member {
    id: &'static str,
    data_dir: PathBuf,
    pid: Arc<AtomicU32>,
    ports: [u16; 3],
    mysql: Option<u16>,
    transactions: Option<String>,
    other: (&'static str, u16),
    is_primary: bool,
    log: Arc<Log>,
}

/// What a node logs. Until the pair runs, it is only worth reading if it does not come to run.
struct Log {
    is_verbose: bool,
    /// `None` once the pair runs.
    held: Mutex<Option<VecDeque<String>>>,
}

impl Log {
    fn new(is_verbose: bool) -> Self {
        Self {
            is_verbose,
            held: Mutex::new((!is_verbose).then(VecDeque::new)),
        }
    }

    fn line(&self, line: String) {
        match &mut *self.held.lock() {
            Some(held) => {
                if held.len() == HELD_LINES_MAX {
                    held.pop_front();
                }
                held.push_back(line);
            }
            None => eprintln!("{line}"),
        }
    }

    /// From now on each line is shown.
    fn begin(&self) {
        self.held.lock().take();
    }

    /// The node has ended: what was held says why.
    fn show_held(&self) {
        for line in self.held.lock().take().into_iter().flatten() {
            eprintln!("{line}");
        }
    }
}

impl Member {
    fn new(args: &DevArgs, index: u16) -> Self {
        let (id, other) = match index {
            0 => ("n1", "n2"),
            _ => ("n2", "n1"),
        };
        Self {
            id,
            data_dir: args.dir.join(id),
            pid: Arc::default(),
            ports: [args.client_port, args.peer_port, args.health_port].map(|p| p + index),
            mysql: args.mysql_port.map(|port| port + index),
            transactions: args.transactions.clone(),
            other: (other, args.peer_port + 1 - index),
            is_primary: index == 0,
            log: Arc::new(Log::new(args.verbose)),
        }
    }

    /// Starts the process again whenever it dies. An error when it cannot start at all.
    async fn keep_running(self, stop: CancellationToken) -> Result<(), Failure> {
        loop {
            let started = Instant::now();
            let failed = |error| Failure::failed(format!("{}: {error}", self.id));
            let mut child = self.spawn().map_err(failed)?;
            let pid = child.id().unwrap_or_default();
            // Kept aside: waiting for a child would close it, and with it stop the node.
            let stdin = child.stdin.take();
            self.pid.store(pid, Ordering::Relaxed);
            if self.log.is_verbose {
                eprintln!("{} runs as process {pid}", self.id);
            }
            let status = tokio::select! {
                status = child.wait() => status.map_err(failed)?,
                () = stop.cancelled() => {
                    drop(stdin);
                    return stop_child(child).await.map_err(failed);
                }
            };
            self.log.show_held();
            if could_not_start(status, started.elapsed()) {
                return Err(Failure {
                    exit: Exit::Usage,
                    message: format!("{} could not start ({status}); see above", self.id),
                });
            }
            eprintln!("{} exited ({status}); restarting it", self.id);
            tokio::select! {
                () = tokio::time::sleep(RESTART_PAUSE) => {}
                () = stop.cancelled() => return Ok(()),
            }
        }
    }

    fn spawn(&self) -> std::io::Result<Child> {
        let [client, peer, health] = self.ports.map(|port| format!("127.0.0.1:{port}"));
        let (other, port) = self.other;
        let other_url = format!("http://127.0.0.1:{port}");
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["serve", "--until-stdin-closes", "--node-id", self.id]);
        command.args(["--log-format", "text"]);
        for name in crate::TOKEN_VARIABLES {
            command.env_remove(name);
        }
        if !self.log.is_verbose {
            command.args(["--log-level", "warn"]);
        }
        // Whole, so that the nodes of two pairs can be told apart by their command lines.
        command
            .arg("--data-dir")
            .arg(std::path::absolute(&self.data_dir)?);
        command.args(["--client-addr", &client, "--peer-addr", &peer]);
        command.args(["--health-addr", &health]);
        if let Some(mode) = &self.transactions {
            command.args(["--transactions", mode]);
        }
        if let Some(port) = self.mysql {
            command.args(["--mysql-addr", &format!("127.0.0.1:{port}")]);
        }
        command.args(["--peer", &format!("{other}={other_url}")]);
        match self.is_primary {
            true => command.args(["--role", "primary"]),
            false => command.args(["--role", "replica", "--primary", &other_url]),
        };
        // A group of its own: Ctrl-C reaches this process only, which stops both in order.
        command
            .process_group(0)
            .stdin(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn()?;
        if let Some(log) = child.stderr.take() {
            tokio::spawn(copy_lines(self.id, log, self.log.clone()));
        }
        Ok(child)
    }

    async fn is_ready(&self) -> bool {
        let Ok(http) = Http::new(&format!("http://127.0.0.1:{}", self.ports[2])) else {
            return false;
        };
        matches!(http.get("/readyz").await, Ok((200, _)))
    }
}

/// Wrong usage, or an end of its own before it could have served anything. A signal is none.
fn could_not_start(status: ExitStatus, after: Duration) -> bool {
    status.code() == Some(Exit::Usage as i32) || status.code().is_some() && after < RESTART_PAUSE
}

/// The process stops when its standard input closes; one that does not is killed.
async fn stop_child(mut child: Child) -> std::io::Result<()> {
    match tokio::time::timeout(STOP_WAIT, child.wait()).await {
        Ok(status) => status.map(drop),
        Err(_) => child.kill().await,
    }
}

async fn greet([primary, replica]: [Member; 2], has_databases: bool) {
    let deadline = Instant::now() + READY_WAIT;
    loop {
        let ready = primary.is_ready().await && replica.is_ready().await;
        if ready || Instant::now() > deadline {
            break;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let databases = match has_databases {
        true => enable_databases(primary.ports[0]).await,
        false => String::new(),
    };
    let pid = |member: &Member| member.pid.load(Ordering::Relaxed);
    for member in [&primary, &replica] {
        member.log.begin();
    }
    let [p, r] = [&primary.ports, &replica.ports];
    // What has its usual port needs no address.
    let at = |port: u16, usual: u16| match port == usual {
        true => String::new(),
        false => format!(" 127.0.0.1:{port}"),
    };
    eprintln!(
        "
A primary (n1, port {}) and a replica (n2, port {}) run in {}.
Dashboard: http://127.0.0.1:{}/ui/
In another terminal:
  tidegate sql{}
  tidegate status --watch{}
  kill -9 {}    # the replica: it comes back, and catches up
Ctrl-C stops both; the data stays (--fresh removes it). --verbose shows their logs.{}{databases}
",
        p[0],
        r[0],
        parent(&primary.data_dir),
        p[0],
        at(p[0], 8080),
        at(p[2], 7071),
        pid(&replica),
        mysql_greeting([&primary, &replica]),
    );
}

/// Returns a line of the greeting.
async fn enable_databases(port: u16) -> String {
    let url = format!("http://127.0.0.1:{port}");
    let enabling =
        async { super::db::order(&Http::new(&url)?, "enable", &serde_json::json!({})).await };
    match enabling.await {
        Ok(_) => {
            format!("\n`tidegate db create NAME --url {url}` creates a database at {url}/db/NAME/")
        }
        Err(failure) => format!("\nNamed databases were not enabled: {}", failure.message),
    }
}

fn mysql_greeting(members: [&Member; 2]) -> String {
    let [Some(first), Some(second)] = members.map(|member| member.mysql) else {
        return String::new();
    };
    format!(
        "\nMySQL clients connect to 127.0.0.1, ports {first} and {second}: database `tidegate`, any user and \
         password."
    )
}

fn parent(path: &Path) -> String {
    path.parent().unwrap_or(path).display().to_string()
}

fn in_use(error: &tidegate_engine::Error) -> Failure {
    Failure::failed(format!(
        "nothing was removed: {error} with --dir. To stop a running `tidegate dev`, press Ctrl-C in its terminal"
    ))
}

async fn copy_lines(id: &'static str, from: impl AsyncRead + Unpin, log: Arc<Log>) {
    let mut lines = BufReader::new(from).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        log.line(format!("{id} | {line}"));
    }
}

/// Removes what an earlier pair has left, unless one of its nodes runs.
fn remove(dir: &Path) -> Result<(), Failure> {
    // Only what a pair leaves behind: the directory may have been named by mistake.
    let data = ["n1", "n2"].map(|name| dir.join(name));
    // Both are held until both are gone.
    let hold = |data: &PathBuf| lock_dir(data).map_err(|error| in_use(&error));
    let present = data.iter().filter(|data| data.is_dir());
    let _held: Vec<File> = present.map(hold).collect::<Result<_, _>>()?;
    for data in data {
        match std::fs::remove_dir_all(&data) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                return Err(Failure::failed(format!("{}: {error}", data.display())));
            }
            _ => {}
        }
    }
    Ok(())
}
