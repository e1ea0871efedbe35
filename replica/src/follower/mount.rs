//! The database of a node that can be exchanged while the process runs.
//!
//! A snapshot replaces the file, so the engine has to be closed, the file put in place, and
//! the engine opened again. Everybody else sees the open engine through a `watch`: clients
//! of this node, the streams it serves. Each of them must let go of it when the value
//! changes; closing waits for that, because the directory's lock goes with the last holder.

use std::fs::File;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::batch::rejoin;
use tidegate_engine::snapshot::Checked;
use tidegate_engine::tenant::Tenant;
use tidegate_engine::{Applied, Applier, Engine, Error, Options, Result, Seq, Spool};
use tokio::sync::watch;

/// How long closing waits for those who still hold the engine.
const CLOSE_DEADLINE: Duration = Duration::from_secs(30);
/// Closing then waits at most so long for the directory's lock.
const RELEASE_MAX: Duration = Duration::from_secs(2);

type Observer = Box<dyn Fn(&Arc<Engine>, bool) + Send + Sync>;

/// Opens and closes the engine of a replica.
pub struct Mount {
    options: Options,
    tenant: Option<Arc<Tenant>>,
    observer: Observer,
    current: watch::Sender<Option<Arc<Engine>>>,
}

impl Mount {
    /// Nothing is open yet.
    pub fn new(options: Options) -> Self {
        Self {
            options,
            tenant: None,
            observer: Box::new(|_, _| ()),
            current: watch::Sender::new(None),
        }
    }

    /// The same for a named database.
    pub fn for_tenant(options: Options, tenant: Arc<Tenant>) -> Self {
        Self {
            tenant: Some(tenant),
            ..Self::new(options)
        }
    }

    /// Calls `observer` with `true` when an engine is shown, and with `false` when it has stopped.
    #[must_use]
    pub fn observed(self, observer: impl Fn(&Arc<Engine>, bool) + Send + Sync + 'static) -> Self {
        let observer = Box::new(observer);
        Self { observer, ..self }
    }

    /// The open engine, for everybody else.
    pub fn current(&self) -> watch::Receiver<Option<Arc<Engine>>> {
        self.current.subscribe()
    }

    pub(super) fn is_named(&self) -> bool {
        self.tenant.is_some()
    }

    /// Settings of the engine.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// Opens the engine as a replica's and shows it to everybody. Blocks.
    pub fn open(&self) -> Result<(Arc<Engine>, Applier)> {
        let engine = Engine::open_for(self.options.clone(), self.tenant.clone())?;
        let applier = engine.start_replica()?;
        self.show(engine.clone());
        Ok((engine, applier))
    }

    /// Publishes an engine that was opened elsewhere: a primary's.
    pub fn show(&self, engine: Arc<Engine>) {
        (self.observer)(&engine, true);
        self.current.send_replace(Some(engine));
    }

    /// Takes the engine from everybody and closes it. Blocks until the last holder is gone.
    pub fn close(&self, engine: Arc<Engine>) -> Result<()> {
        self.current.send_replace(None);
        engine.shutdown();
        (self.observer)(&engine, false);
        let deadline = Instant::now() + CLOSE_DEADLINE;
        let mut engine = engine;
        loop {
            match Arc::try_unwrap(engine) {
                Ok(last) => {
                    drop(last);
                    await_release(&self.options.data_dir);
                    return Ok(());
                }
                Err(held) if Instant::now() < deadline => {
                    engine = held;
                    std::thread::sleep(Duration::from_millis(5));
                }
                Err(held) => {
                    return Err(Error::Io(format!(
                        "the database is still in use by {} others",
                        Arc::strong_count(&held) - 1
                    )));
                }
            }
        }
    }

    /// Puts a snapshot in the place of the closed database. Blocks.
    pub fn install(&self, snapshot: Checked) -> Result<()> {
        snapshot.install()
    }

    /// Exchanges what the closed database has changed after `fork` for what its source has.
    /// Blocks.
    pub fn rejoin(&self, batch: &Spool, fork: Seq) -> Result<Applied> {
        rejoin::install(&self.options, batch, fork)
    }
}

/// Waits until a closed engine has released its directory. A thread that is ending may hold the store a moment longer
/// than the engine, and the next opening would then fail.
pub fn await_release(dir: &Path) {
    let (path, began) = (dir.join("LOCK"), Instant::now());
    let is_held = || File::open(&path).is_ok_and(|it| it.try_lock_shared().is_err());
    while is_held() && began.elapsed() < RELEASE_MAX {
        std::thread::sleep(RELEASE_MAX / 200);
    }
}

#[cfg(test)]
mod tests {
    use tidegate_engine::disk::lock_dir;

    use super::*;

    #[test]
    fn a_directory_can_be_opened_once_its_late_holder_has_let_go() {
        let dir = tempfile::tempdir().expect("a directory");
        let lock = lock_dir(dir.path()).expect("the lock");
        std::thread::spawn(move || {
            std::thread::sleep(Duration::from_millis(50));
            drop(lock);
        });
        await_release(dir.path());
        lock_dir(dir.path()).expect("the lock is free");
    }
}
