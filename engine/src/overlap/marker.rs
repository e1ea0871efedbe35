//! The file that tells after a crash whether a replica's last commit was confirmed (ADR 435).
//!
//! The file exists durably before the first offer. It names a confirmed position, which no commit waits to sync. A copy
//! is in doubt if it opens at any other position, so contents that are stale, torn or missing only make it careful.

use std::fs::File;
use std::io::{ErrorKind, Write};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use crate::change::Seq;
use crate::disk;
use crate::error::Result;
use crate::store::Store;

const FILE: &str = "unconfirmed";

pub(crate) struct Marker {
    dir: PathBuf,
    /// The store shares this.
    is_in_doubt: Arc<AtomicBool>,
    state: Mutex<State>,
}

struct State {
    /// The copy's position, which is confirmed unless the copy is in doubt.
    position: Seq,
    takes_offers: bool,
    needs_sync: bool,
}

impl Marker {
    /// Judges a copy that has opened at this position.
    pub(super) fn open(store: &Store, position: Seq) -> Self {
        let is_in_doubt = match std::fs::read(store.dir().join(FILE)) {
            Ok(found) => found != line(position).as_bytes(),
            Err(error) => error.kind() != ErrorKind::NotFound,
        };
        store.is_in_doubt.store(is_in_doubt, Ordering::Release);
        Self {
            dir: store.dir().to_owned(),
            is_in_doubt: store.is_in_doubt.clone(),
            state: Mutex::new(State {
                position,
                takes_offers: false,
                needs_sync: false,
            }),
        }
    }

    pub(super) fn is_in_doubt(&self) -> bool {
        self.is_in_doubt.load(Ordering::Acquire)
    }

    pub(crate) fn begin_doubt(&self) {
        self.is_in_doubt.store(true, Ordering::Release);
    }

    pub(super) fn end_doubt(&self) {
        let mut state = self.state.lock();
        self.is_in_doubt.store(false, Ordering::Release);
        match state.takes_offers {
            true => self.record(&mut state),
            false => self.remove(),
        }
    }

    /// The copy has become the primary, whose commits need nobody's confirmation.
    pub(crate) fn lead(&self) {
        self.state.lock().takes_offers = false;
        self.end_doubt();
    }

    pub(super) fn expect_offers(&self) -> Result<()> {
        let mut state = self.state.lock();
        if state.takes_offers {
            return Ok(());
        }
        // A copy in doubt may have gone back since the file was written, and may get an offer of that very position.
        let is_stale = self.is_in_doubt();
        let mut options = File::options();
        options.write(true).create(true).truncate(is_stale);
        let file = options.open(self.dir.join(FILE))?;
        if is_stale {
            file.sync_all()?;
        }
        self.record(&mut state);
        disk::sync_dir(&self.dir)?;
        state.takes_offers = true;
        Ok(())
    }

    /// The replica has applied confirmed commits up to this position, and has not acknowledged them yet.
    pub(crate) fn confirm(&self, position: Seq) {
        let mut state = self.state.lock();
        state.position = position;
        if state.takes_offers {
            self.record(&mut state);
        }
    }

    /// Lets the position of an idle replica outlast a power cut.
    pub(crate) fn sync(&self) {
        let needs_sync = std::mem::take(&mut self.state.lock().needs_sync);
        if needs_sync && let Ok(file) = File::open(self.dir.join(FILE)) {
            file.sync_data().ok();
        }
    }

    /// The file is not kept open, because a node can have thousands of databases.
    fn record(&self, state: &mut State) {
        if !self.is_in_doubt()
            && let Ok(mut file) = File::options().write(true).open(self.dir.join(FILE))
        {
            state.needs_sync = file.write_all(line(state.position).as_bytes()).is_ok();
        }
    }

    /// A file that a crash brings back only makes the next start careful.
    fn remove(&self) {
        std::fs::remove_file(self.dir.join(FILE)).ok();
    }
}

impl Drop for Marker {
    fn drop(&mut self) {
        if !self.is_in_doubt() {
            self.remove();
        }
    }
}

/// All lines have the same length, so each replaces the last in place.
fn line(position: Seq) -> String {
    format!("{:020}\n", position.get())
}
