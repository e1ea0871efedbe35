//! Lanes: what can be put under the same load.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use crate::http::{Connection, Endpoint};
use crate::process::{Process, Usage, free_port, signal, tidegate};
use crate::shape;

/// How long a lane may take to be ready.
const READY_LIMIT: Duration = Duration::from_secs(60);
/// How long a replica or an archive may take to catch up.
const LEVEL_LIMIT: Duration = Duration::from_secs(300);

/// The kinds of lanes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LaneKind {
    /// A primary alone.
    Single,
    /// The same, spoken with over TLS.
    Secured,
    /// A primary with a replica attached.
    Pair,
    /// C SQLite (WAL, FULL), a connection for each client, behind the same HTTP shape.
    Sqlite,
}

/// Where processes run and where files go.
#[derive(Debug, Clone, Default)]
pub struct Placement {
    /// Core of the process that takes the load; unpinned if none.
    pub primary_core: Option<usize>,
    /// Core of the replica.
    pub replica_core: Option<usize>,
    /// Directory of the replica's files; beside the primary's if none.
    pub replica_dir: Option<PathBuf>,
    /// A data directory that the primary begins with; an empty one if none.
    pub primary_data: Option<PathBuf>,
    /// Where the nodes archive themselves.
    pub archive: Option<PathBuf>,
}

/// A running lane.
pub struct Lane {
    /// Its kind.
    pub kind: LaneKind,
    /// What takes the load.
    pub door: Endpoint,
    /// Client port of the replica.
    pub replica_port: Option<u16>,
    /// Health ports of the nodes, the primary's first.
    pub health_ports: Vec<u16>,
    /// Where the primary takes other nodes.
    peer: Option<u16>,
    processes: Vec<Process>,
    directories: Vec<tempfile::TempDir>,
}

impl LaneKind {
    /// Its name in results.
    pub fn name(self) -> &'static str {
        match self {
            Self::Single => "tidegate, one node",
            Self::Secured => "tidegate, one node, TLS",
            Self::Pair => "tidegate, primary and replica",
            Self::Sqlite => "SQLite (WAL, FULL) behind HTTP",
        }
    }
}

impl Lane {
    /// Starts a lane in a fresh directory under `base` and waits until it is ready.
    pub async fn start(kind: LaneKind, base: &Path, placement: &Placement) -> Result<Self> {
        let mut lane = Self {
            kind,
            door: 0.into(),
            replica_port: None,
            health_ports: Vec::new(),
            peer: None,
            processes: Vec::new(),
            directories: Vec::new(),
        };
        match kind {
            LaneKind::Sqlite => lane.start_sqlite(base, placement).await?,
            LaneKind::Single => {
                lane.start_node("n1", None, base, placement, &[]).await?;
            }
            LaneKind::Secured => lane.start_secured(base, placement).await?,
            LaneKind::Pair => lane.start_pair(base, placement).await?,
        }
        Ok(lane)
    }

    /// The same, with the tables that the load asks for.
    pub async fn prepared(kind: LaneKind, base: &Path, placement: &Placement) -> Result<Self> {
        let lane = Self::start(kind, base, placement).await?;
        shape::prepare(&mut Connection::open(lane.door).await?).await?;
        Ok(lane)
    }

    /// What each process has used, the loaded one first.
    pub fn usage(&self) -> Result<Vec<Usage>> {
        self.processes.iter().map(Process::usage).collect()
    }

    /// The most memory that each has had since it was last asked, in MiB.
    pub fn take_peaks(&self) -> Result<Vec<f64>> {
        self.processes.iter().map(Process::take_peak).collect()
    }

    /// Has its processes stand still, or go on.
    pub fn set_frozen(&self, is_frozen: bool) -> Result<()> {
        signal(if is_frozen { "-STOP" } else { "-CONT" }, &self.processes)
    }

    /// Waits until the archive has all that the primary has now.
    pub async fn wait_archived(&self) -> Result<()> {
        let position = Connection::open(self.door).await?.position().await?;
        let mut health = Connection::open(*self.health_ports.last().context("a node")?).await?;
        until("the archive", async || {
            let (_, status) = health.get("/status").await?;
            let status: serde_json::Value = serde_json::from_slice(&status)?;
            Ok(status["backup"]["position"].as_u64() >= Some(position))
        })
        .await
    }

    /// Waits until the replica shows all that the primary has now.
    pub async fn wait_applied(&self) -> Result<()> {
        let position = Connection::open(self.door).await?.position().await?;
        let mut replica = Connection::open(self.replica_port.context("a replica")?).await?;
        until("the replica", async || {
            Ok(replica.position().await? >= position)
        })
        .await
    }

    /// Ends its processes, the replica first.
    pub fn stop(mut self) -> Result<()> {
        for process in self.processes.iter_mut().rev() {
            process.stop()?;
        }
        Ok(())
    }

    /// One more replica, ready when this returns.
    pub async fn add_replica(&mut self, base: &Path, placement: &Placement) -> Result<()> {
        let primary = self.peer.context("a primary to follow")?;
        let id = format!("n{}", self.processes.len() + 1);
        let directory = placement.replica_dir.as_deref().unwrap_or(base);
        self.start_node(&id, Some(primary), directory, placement, &[])
            .await
    }

    async fn start_pair(&mut self, base: &Path, placement: &Placement) -> Result<()> {
        self.start_node("n1", None, base, placement, &[]).await?;
        self.add_replica(base, placement).await
    }

    /// Starts a node, a primary unless it has one to follow.
    async fn start_node(
        &mut self,
        id: &str,
        primary: Option<u16>,
        base: &Path,
        placement: &Placement,
        more: &[String],
    ) -> Result<()> {
        let directory = tempfile::tempdir_in(base)?;
        let [client, peer, health] = [free_port()?, free_port()?, free_port()?];
        let (core, data) = match primary {
            Some(_) => (placement.replica_core, None),
            None => (placement.primary_core, placement.primary_data.clone()),
        };
        let data = data.unwrap_or_else(|| directory.path().join(id));
        let mut arguments = arguments(id, &data, [client, peer, health], primary);
        arguments.extend_from_slice(more);
        if let Some(to) = &placement.archive {
            arguments.push(format!("--backup-to={}", to.display()));
            arguments.push("--backup-every=3s".to_owned());
        }
        let log = directory.path().join("log");
        self.processes
            .push(Process::start("tidegate", &arguments, core, &log)?);
        self.directories.push(directory);
        self.health_ports.push(health);
        if primary.is_some() {
            self.replica_port = Some(client);
        } else {
            (self.door, self.peer) = (client.into(), Some(peer));
        }
        self.wait_for(health, "/readyz").await
    }

    async fn start_secured(&mut self, base: &Path, placement: &Placement) -> Result<()> {
        let directory = tempfile::tempdir_in(base)?;
        let certificates = directory.path().display().to_string();
        let host = "--client-host=127.0.0.1";
        tidegate(
            &["certs", "init", &certificates, "--cluster=bench", host],
            &[0],
        )
        .await?;
        let certificate = [
            format!("--tls-client-cert={certificates}/client/tls.crt"),
            format!("--tls-client-key={certificates}/client/tls.key"),
        ];
        self.start_node("n1", None, base, placement, &certificate)
            .await?;
        self.door = Endpoint::secured(self.door.port, &directory.path().join("ca.crt"))?;
        self.directories.push(directory);
        Ok(())
    }

    async fn start_sqlite(&mut self, base: &Path, placement: &Placement) -> Result<()> {
        let directory = tempfile::tempdir_in(base)?;
        let port = free_port()?;
        self.door = port.into();
        let file = directory.path().join("sqlite.db").display().to_string();
        let arguments = [format!("127.0.0.1:{port}"), file];
        let log = directory.path().join("log");
        let process = Process::start("sqlite_lane", &arguments, placement.primary_core, &log)?;
        self.processes.push(process);
        self.directories.push(directory);
        self.wait_for(port, "/v3").await
    }

    async fn wait_for(&mut self, port: u16, path: &str) -> Result<()> {
        let deadline = Instant::now() + READY_LIMIT;
        loop {
            let answer = async { Connection::open(port).await?.get(path).await }.await;
            if matches!(answer, Ok((200, _))) {
                return Ok(());
            }
            let checked = self.processes.iter_mut().try_for_each(Process::check);
            if Instant::now() > deadline || checked.is_err() {
                let log = self.directories.last().map(|d| d.path().join("log"));
                let log = log.and_then(|log| std::fs::read_to_string(log).ok());
                checked.context(log.clone().unwrap_or_default())?;
                bail!(
                    "{path} was never 200: {answer:?}\n{}",
                    log.unwrap_or_default()
                );
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
}

async fn until(who: &str, mut is_level: impl AsyncFnMut() -> Result<bool>) -> Result<()> {
    let deadline = Instant::now() + LEVEL_LIMIT;
    while !is_level().await? {
        if Instant::now() > deadline {
            bail!("{who} did not catch up within {LEVEL_LIMIT:?}");
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(())
}

/// How a node is started on these ports, for clients, peers and probes.
fn arguments(id: &str, data: &Path, ports: [u16; 3], primary: Option<u16>) -> Vec<String> {
    let address = |port| format!("127.0.0.1:{port}");
    let role = match primary {
        Some(_) => "replica",
        None => "primary",
    };
    let data = data.display().to_string();
    let mut arguments = [
        "serve",
        "--node-id",
        id,
        "--data-dir",
        &data,
        "--role",
        role,
        // One statement loads a million rows, also on a slow machine.
        "--write-timeout=100s",
    ]
    .map(str::to_owned)
    .to_vec();
    let flags = ["--client-addr", "--peer-addr", "--health-addr"];
    for (flag, port) in flags.into_iter().zip(ports) {
        arguments.extend([flag.to_owned(), address(port)]);
    }
    if let Some(primary) = primary {
        let url = format!("http://{}", address(primary));
        arguments.extend(["--primary".to_owned(), url]);
    }
    arguments
}
