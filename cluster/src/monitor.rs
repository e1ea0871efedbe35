//! The monitor: tests the node once a second and writes what it finds into the status.
//!
//! A self-test that does not come back leaves its earlier result to age, and age is what
//! fails its check: a disk that hangs makes a node unready, and a busy one does not.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_access::auth::Authenticator;
use tidegate_access::tls::{ClientTls, PeerTls};
use tidegate_engine::snapshot::quarantine;
use tidegate_engine::{Engine, Error, Params, disk, watchdog};
use tidegate_node::status::{Disk, Probe, Quarantine, Role, StatusSender};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::health::Health;

const PERIOD: Duration = Duration::from_secs(1);

/// Runs until the node has stopped.
pub async fn run(
    health: Arc<Health>,
    status: StatusSender,
    data_dir: PathBuf,
    stopping: CancellationToken,
) -> Result<(), std::convert::Infallible> {
    let mut read = Ongoing::default();
    let mut write = Ongoing::default();
    let mut tick = tokio::time::interval(PERIOD);
    let mut ready: Option<bool> = None;
    let mut warned = Vec::new();
    let (mut present, mut role) = (status.subscribe(), Role::Unknown);
    let (mut slot, mut is_open) = (health.engine.clone(), false);
    loop {
        tokio::select! {
            _ = slot.opened(), if !is_open => {}
            _ = tick.tick() => {}
            // What was tested before says nothing of a new role.
            _ = present.wait_for(|status| status.role != role) => {}
            () = health.test_now.notified() => {}
            () = stopping.cancelled() => return Ok(()),
        }
        role = status.borrow().role;
        let engine = slot.get();
        is_open = engine.is_some();
        if let Some(engine) = engine {
            let (reader, writer) = (engine.clone(), engine.clone());
            read.start(|| tokio::spawn(test_read(reader)));
            if role == Role::Primary {
                write.start(|| tokio::task::spawn_blocking(move || test_write(&writer)));
            }
            // The first round is waited for, so that a node need not wait a second to be ready.
            tokio::time::timeout(PERIOD / 2, read.settle()).await.ok();
            tokio::time::timeout(PERIOD / 2, write.settle()).await.ok();
            if is_storing(&engine) {
                read.excuse();
                write.excuse();
            }
        }
        note(&health, &status, &data_dir, (read.take(), write.take()));
        tell_change(&health, &mut ready);
        crate::health::past::observe_damage();
        warn_of_expiry(&health, &mut warned);
    }
}

/// True during a long COMMIT or checkpoint whose calls return. The tests wait behind it.
fn is_storing(engine: &Engine) -> bool {
    watchdog::advances() && engine.committing_for() > Some(PERIOD)
}

/// Writes what was found into the status. A test that has not come back leaves its earlier result.
fn note(
    health: &Health,
    status: &StatusSender,
    data_dir: &Path,
    (read, write): (Option<Probe>, Option<Probe>),
) {
    let space = disk::room(data_dir).ok();
    let set_aside = quarantine::list(data_dir).unwrap_or_default();
    status.send_modify(|status| {
        if let Some(probe) = read {
            status.probes.engine_read = probe;
        }
        if let Some(probe) = write {
            status.probes.engine_write = probe;
        }
        if let Some(engine) = health.engine.get() {
            status.probes.capture = test_capture(&engine, status.role);
        }
        status.tls = health.guards.peers.map(PeerTls::status);
        status.client_tls = health.guards.door.map(ClientTls::status);
        status.auth = health.guards.desk.map(Authenticator::status);
        status.quarantine = Quarantine {
            files: set_aside.len() as u64,
            transactions: set_aside.iter().map(|file| file.counts.transactions).sum(),
        };
        if let Some(space) = space {
            status.disk = Disk {
                free_bytes: space.free_bytes,
                total_bytes: space.total_bytes,
            };
        }
    });
}

/// Logs when the node becomes ready or unready, once, with the reason.
fn tell_change(health: &Health, ready: &mut Option<bool>) {
    let checks = health.checks(&health.default_status());
    health.metrics.observe(&checks);
    let failing: Vec<String> = checks
        .iter()
        .filter(|check| !check.passes())
        .filter_map(|check| Some(format!("{}: {}", check.name, check.outcome.as_ref().err()?)))
        .collect();
    let now = failing.is_empty();
    if *ready == Some(now) {
        return;
    }
    *ready = Some(now);
    match now {
        true => tracing::info!("ready"),
        false => tracing::info!(failing = failing.join("; "), "not ready"),
    }
}

/// Logs each warning once.
fn warn_of_expiry(health: &Health, warned: &mut Vec<(&'static str, String)>) {
    let warnings = health.guards.expiry_warnings();
    for (check, warning) in warnings.iter().filter(|one| !warned.contains(one)) {
        tracing::warn!(check, "{warning}");
    }
    *warned = warnings;
}

/// A test that runs beside the monitor; a new one starts only when the last has ended.
#[derive(Default)]
struct Ongoing {
    running: Option<JoinHandle<Probe>>,
    done: Option<Probe>,
}

impl Ongoing {
    fn start(&mut self, spawn: impl FnOnce() -> JoinHandle<Probe>) {
        if self.running.is_none() {
            self.running = Some(spawn());
        }
    }

    async fn settle(&mut self) {
        if let Some(running) = &mut self.running {
            let probe = running.await;
            self.running = None;
            self.done = Some(probe.unwrap_or_else(|e| Probe::now(Err(e.to_string()))));
        }
    }

    fn excuse(&mut self) {
        if self.running.is_some() {
            self.done = Some(Probe::now(Ok(
                "busy: a COMMIT or a checkpoint advances".to_owned()
            )));
        }
    }

    fn take(&mut self) -> Option<Probe> {
        self.done.take()
    }
}

async fn test_read(engine: Arc<Engine>) -> Probe {
    let started = Instant::now();
    let mut session = engine.internal_session();
    let answer = session.execute("SELECT 1", Params::default(), true).await;
    let probe = Probe::now(outcome(answer.map(drop), started));
    // For the status and the `disk` check. After a failure they have the earlier figures.
    tokio::task::spawn_blocking(move || engine.usage())
        .await
        .ok();
    probe
}

fn test_write(engine: &Engine) -> Probe {
    let started = Instant::now();
    Probe::now(outcome(engine.probe_writer(), started))
}

/// A full queue is no fault of the storage.
fn outcome(answer: Result<(), Error>, started: Instant) -> Result<String, String> {
    let ms = started.elapsed().as_secs_f64() * 1e3;
    match answer {
        Ok(()) => Ok(format!("answered in {ms:.1} ms")),
        Err(Error::Overloaded(why)) => Ok(format!("busy: {why}")),
        Err(error) => Err(error.to_string()),
    }
}

fn test_capture(engine: &Engine, role: Role) -> Probe {
    Probe::now(match (role, engine.stats().uncaptured_writes) {
        (Role::Primary, 0) => Ok("every write was captured".to_owned()),
        (Role::Primary, n) => Err(format!("{n} writes were not captured in the change log")),
        _ => Err("not a primary".to_owned()),
    })
}
