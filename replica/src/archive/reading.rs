//! The next state of a node, for an archive: read as a source reads for a follower, in one view.
//!
//! Batch, digests and pages that are read together are of one position. So a base and the link that ends there
//! say the same in two ways, and each can be held against the other.

use std::fs::File;
use std::io::ErrorKind;
use std::path::Path;

use tidegate_engine::batch::finals::FinalsKnown;
use tidegate_engine::checks::fingerprint::Fingerprint;
use tidegate_engine::disk::DATABASE_FILE;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::{meta, openings};
use tidegate_engine::snapshot::Snapshot;
use tidegate_engine::{BatchLimits, Error, ReadView, Result, Seq, Spool, Store};

use crate::history::{History, Standing};
use crate::ids::Nonce;
use crate::standing;

use super::line::{Mark, Place};

/// What is read beside the batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Also {
    /// Nothing: some milliseconds.
    Nothing,
    /// What the state holds: every row is read.
    Digests,
    /// The same, and all pages.
    Copy,
}

/// Reads state after state of one node.
pub struct Reader {
    /// The state before, and the opening under which it was written.
    last: (Mark, Nonce),
    known: FinalsKnown,
}

/// A committed state.
pub struct Reading {
    /// Its position and epoch.
    pub mark: Mark,
    /// The opening under which it was written.
    pub opening: Nonce,
    /// When it was committed; see [`ReadView::committed_ms`].
    pub committed_ms: i64,
    /// The way to it from the state before; `None` if it is the same.
    pub batch: Option<Spool>,
    /// What it holds, if that was asked.
    pub holds: Option<Fingerprint>,
    /// Its pages, if they were asked for.
    pub copy: Option<Snapshot>,
}

impl Reader {
    /// The first batch will lead on from this state.
    pub fn after(mark: Mark, opening: Nonce) -> Self {
        Self {
            last: (mark, opening),
            known: FinalsKnown::default(),
        }
    }

    /// The position that was read last.
    pub fn at(&self) -> Seq {
        self.last.0.at
    }

    /// Pages and digests of what is committed now, for an archive that begins with it.
    pub fn first(store: &Store, stop: &dyn Fn() -> bool) -> Result<Reading> {
        let mut connection = store.reader_for(Purpose::Archive)?;
        let mut view = ReadView::begin_long(&mut connection, store.gate())?;
        Reading::of(&mut view, None, (store, Also::Copy), stop)
    }

    /// Reads what is committed now. Long readings are given up when `stop` says so. An error leaves the reader as it
    /// was: [`Error::SnapshotRequired`] means that the log does not reach back so far, and
    /// [`Error::Diverging`] that this node has given up the state before.
    pub fn read(&mut self, store: &Store, also: Also, stop: &dyn Fn() -> bool) -> Result<Reading> {
        let mut connection = store.reader_for(Purpose::Archive)?;
        let mut view = match also {
            Also::Nothing => ReadView::begin(&mut connection, store.gate())?,
            Also::Digests | Also::Copy => ReadView::begin_long(&mut connection, store.gate())?,
        };
        self.read_in(&mut view, store, also, stop)
    }

    /// Another reader that goes on from the same state.
    #[must_use]
    pub fn again(&self) -> Self {
        Self::after(self.last.0, self.last.1)
    }

    /// The same as [`Self::read`], in a view that the caller goes on using.
    pub fn read_in(
        &mut self,
        view: &mut ReadView<'_>,
        store: &Store,
        also: Also,
        stop: &dyn Fn() -> bool,
    ) -> Result<Reading> {
        let (own, _) = stand(view)?;
        let (mark, opening) = self.last;
        if mark.place(opening, &own) != Place::Here {
            return Err(Error::Diverging(format!(
                "the state {mark} is not on the history of this node any more"
            )));
        }
        let limits = BatchLimits {
            committed_ms: view.committed_ms()?,
            ..BatchLimits::default()
        };
        // The archive lacks the final values of a batch that is dropped, so they count only after the last error.
        let mut known = self.known.clone();
        let batch = view.read_batch(mark.at, &mut known, store.dir(), &limits)?;
        let batch = batch.map(|batch| batch.spool);
        let reading = Reading::of(view, batch, (store, also), stop)?;
        (self.last, self.known) = ((reading.mark, reading.opening), known);
        Ok(reading)
    }
}

impl Reading {
    /// Only the name and the time of the state that a view shows.
    pub fn of_view(view: &mut ReadView<'_>, store: &Store) -> Result<Self> {
        Self::of(view, None, (store, Also::Nothing), &|| false)
    }

    fn of(
        view: &mut ReadView<'_>,
        batch: Option<Spool>,
        (store, also): (&Store, Also),
        stop: &dyn Fn() -> bool,
    ) -> Result<Self> {
        let openings = openings::openings(view)?;
        let Some(opening) = openings.last() else {
            let why = "this database belongs to no cluster yet";
            return Err(Error::refused("no_cluster", why));
        };
        let copy = match also {
            Also::Copy => Some(Snapshot::take_in(view, store, stop)?),
            Also::Digests | Also::Nothing => None,
        };
        let holds = match also {
            Also::Nothing => None,
            Also::Digests | Also::Copy => Some(Fingerprint::read(view, stop)?),
        };
        Ok(Self {
            mark: Mark::new(view.head().get(), opening.epoch),
            opening: Nonce::new(opening.nonce),
            committed_ms: view.committed_ms()?,
            batch,
            holds,
            copy,
        })
    }
}

/// Reads the changes after a position, or all that the log has, only to learn whether that works. Returns the head.
pub fn try_changes(store: &Store, after: Seq) -> Result<Seq> {
    let mut connection = store.reader_for(Purpose::Local)?;
    let mut view = ReadView::begin(&mut connection, store.gate())?;
    let from = after.max(meta::floor(&mut view)?);
    let (mut known, limits) = (FinalsKnown::default(), BatchLimits::default());
    view.read_batch(from, &mut known, store.dir(), &limits)?;
    Ok(view.head())
}

/// Makes durable what was read: with `synchronous = "normal"` the newest commits are in the kernel's memory only.
/// The database in that data directory may be closed by now.
pub fn sync(dir: &Path) -> Result<()> {
    let mut log = dir.join(DATABASE_FILE).into_os_string();
    log.push("-wal");
    match File::open(log) {
        Ok(log) => Ok(log.sync_all()?),
        // It was moved into the database, which was synced then.
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// Where a node stands, with the position from which its log is complete.
pub fn standing(store: &Store) -> Result<(Standing, Seq)> {
    let mut connection = store.reader_for(Purpose::Local)?;
    stand(&mut ReadView::begin(&mut connection, store.gate())?)
}

fn stand(view: &mut ReadView<'_>) -> Result<(Standing, Seq)> {
    let openings = openings::openings(view)?.into_iter();
    let history = History::new(openings.map(standing::opening).collect());
    let standing = Standing {
        cluster: meta::cluster_id(view)?,
        history: history.map_err(|error| Error::Corrupt(error.to_string()))?,
        seq: view.head(),
    };
    Ok((standing, meta::floor(view)?))
}
