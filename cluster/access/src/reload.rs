//! Reloads the files that may change while a node runs: certificates and tokens.
//!
//! It polls and compares contents instead of watching for events or modification times, because Kubernetes replaces a
//! symbolic link while other tools write in place. New contents are loaded completely or not at all.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, RwLock};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use crate::text;

/// Renewed files are in use after this time at the latest.
const PERIOD: Duration = Duration::from_secs(10);
/// A larger file is refused. The limit holds 100,000 tokens with every field, and the longest names of token and database.
pub(crate) const FILE_BYTES_MAX: u64 = 32 << 20;

/// Something made of files, and what they held.
pub struct Reloadable<C, T> {
    current: RwLock<(C, Arc<T>)>,
    /// Why newer files are not in use.
    problem: Mutex<Option<String>>,
    taken: AtomicU64,
    refused: AtomicU64,
}

/// Looks whether its files are new.
pub trait Renew: Send + Sync {
    /// Takes them if they are, and are whole.
    fn renew(&self);
}

impl<C: PartialEq, T> Reloadable<C, T> {
    /// Of what the files hold at the start.
    pub fn new(contents: C, made: T) -> Self {
        Self {
            current: RwLock::new((contents, Arc::new(made))),
            problem: Mutex::default(),
            taken: AtomicU64::default(),
            refused: AtomicU64::default(),
        }
    }

    /// What is in use.
    pub fn get(&self) -> Arc<T> {
        let current = self.current.read();
        current.1.clone()
    }

    /// Why newer files are not in use, if so.
    pub fn problem(&self) -> Option<String> {
        let problem = self.problem.lock();
        problem.clone()
    }

    /// What came of new files, by word.
    pub fn counts(&self) -> [(&'static str, u64); 2] {
        let count = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        [
            ("taken", count(&self.taken)),
            ("refused", count(&self.refused)),
        ]
    }

    /// Reads the files, and makes a new one if they have changed. `what` it is, for the log.
    pub fn renew(
        &self,
        what: &str,
        read: impl FnOnce() -> Result<C, String>,
        make: impl FnOnce(&C) -> Result<T, String>,
    ) {
        let found = read().and_then(|contents| {
            let present = self.current.read();
            let is_new = present.0 != contents;
            drop(present);
            let made = is_new.then(|| make(&contents)).transpose()?;
            Ok(made.map(|made| (contents, Arc::new(made))))
        });
        let mut problem = self.problem.lock();
        match found {
            Ok(None) => *problem = None,
            Ok(Some(new)) => {
                tracing::info!("{what}: reloaded");
                self.taken.fetch_add(1, Ordering::Relaxed);
                *self.current.write() = new;
                *problem = None;
            }
            Err(why) => {
                if problem.as_ref() != Some(&why) {
                    tracing::error!(%why, "{what}: reload failed, the previous files stay in use");
                    self.refused.fetch_add(1, Ordering::Relaxed);
                }
                *problem = Some(why);
            }
        }
    }
}

/// Reads such a file of PEM blocks.
pub fn read(path: &Path) -> Result<Vec<u8>, String> {
    read_bytes(path).map(|bytes| text::pem(&bytes))
}

/// Reads such a file of text.
pub fn read_text(path: &Path) -> Result<String, String> {
    text::read(read_bytes(path)?.as_slice()).map_err(|error| format!("{}: {error}", path.display()))
}

fn read_bytes(path: &Path) -> Result<Vec<u8>, String> {
    let failed = |error: std::io::Error| format!("{} cannot be read: {error}", path.display());
    let size = fs::metadata(path).map_err(failed)?.len();
    if size > FILE_BYTES_MAX {
        return Err(format!(
            "{} has {size} bytes; the limit is {FILE_BYTES_MAX}",
            path.display()
        ));
    }
    fs::read(path).map_err(failed)
}

/// Looks for new files until `stop`: from time to time, and at once when SIGHUP asks for it.
pub async fn watch(all: Vec<&'static dyn Renew>, stop: CancellationToken) -> std::io::Result<()> {
    let mut asked = signal(SignalKind::hangup())?;
    loop {
        tokio::select! {
            () = stop.cancelled() => return Ok(()),
            () = tokio::time::sleep(PERIOD) => {}
            _ = asked.recv() => tracing::info!("reloading certificates and tokens on request"),
        }
        let all = all.clone();
        let renewing = move || all.iter().for_each(|one| one.renew());
        tokio::task::spawn_blocking(renewing).await.ok();
    }
}
