//! What a node knows of the archives of its named databases.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use tidegate_backup::archive::Archive;
use tidegate_engine::Seq;
use tidegate_node::archive_end::ArchiveEnd;
use tokio::sync::{Notify, oneshot, watch};

use crate::model::name::Id;

/// So many archives are remembered between jobs. Finding the end of another reads the heads of its log segments.
const PARKED_MAX: usize = 1024;
/// The alarm lasts so long after a finding, so that monitoring sees it.
const FINDING_SHOWN: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(crate) struct ArchiveProgress {
    book: Mutex<Book>,
    pub(super) alarm: watch::Sender<Option<String>>,
    /// One has become urgent. Clients wait for that at the end of a move.
    pub(super) hurry: Notify,
}

/// Takes the outcome of a base backup to the operator who waits for it.
pub(crate) type Request = oneshot::Sender<Result<(), String>>;

/// Of one term. Its lock is taken last.
#[derive(Default)]
pub(crate) struct Book {
    /// This node writes or watches the archives.
    pub is_kept: bool,
    /// Of the inventory, as far as it was entered.
    pub version: u64,
    /// The archived epoch and position of each.
    pub reach: HashMap<Id, (u64, u64)>,
    /// How each archive advances, which decides how much of the change log is retained for it.
    pub ends: HashMap<Id, ArchiveEnd>,
    /// When the archive of each live database last passed restore verification, in milliseconds since 1970.
    pub proven_ms: HashMap<Id, i64>,
    /// The requests for base backups that no job has taken yet.
    pub requests: HashMap<Id, Vec<Request>>,
    /// Those whose archives may be behind; true while one has a job.
    pub behind: HashMap<Id, bool>,
    /// Those of them that have none.
    pub queue: VecDeque<Id>,
    /// Somebody waits for these.
    pub urgent: HashSet<Id>,
    /// These need a new base backup.
    pub damaged: HashSet<Id>,
    /// The diverged copies that the ledger showed last, with their nodes.
    pub diverged: HashSet<(Id, String)>,
    /// The damaged copies of this node that it showed last.
    pub damaged_copies: HashSet<Id>,
    /// A job must review these archives even if they are level, and distrust what these nodes have uploaded.
    pub distrusted: HashMap<Id, HashSet<String>>,
    pub problems: BTreeMap<Id, String>,
    /// The last failure of a check or of a base backup.
    pub finding: Option<(Id, String, Instant)>,
    pub parked: VecDeque<(Id, Box<Archive>)>,
}

impl ArchiveProgress {
    pub(super) fn book(&self) -> MutexGuard<'_, Book> {
        self.book.lock()
    }

    pub fn reach(&self, id: Id) -> Option<(u64, u64)> {
        self.book().reach.get(&id).copied()
    }

    /// Returns the position after which the change log of a database is retained for its archive.
    pub fn retains_after(&self, id: Id, keep_age: Duration) -> Seq {
        let end = self.book().ends.get(&id).copied().unwrap_or_default();
        end.retains_after(keep_age, Instant::now())
    }
}

impl Book {
    /// One that `has_changed` goes before those that were not looked at in this term, which are mostly level.
    pub fn enter(&mut self, id: Id, has_changed: bool) {
        if self.behind.contains_key(&id) {
            return;
        }
        self.behind.insert(id, false);
        self.note_end(id, None, false);
        let is_checking = self
            .queue
            .back()
            .is_some_and(|last| !self.reach.contains_key(last));
        if has_changed && is_checking {
            self.queue.push_front(id)
        } else {
            self.queue.push_back(id)
        }
    }

    /// Records where an archive ends, if that was found, and whether it has every commit.
    pub fn note_end(&mut self, id: Id, position: Option<u64>, is_level: bool) {
        let end = self.ends.entry(id).or_default();
        *end = end.after(position, is_level, Instant::now());
    }

    /// True if it was waiting for a job.
    pub fn take(&mut self, id: Id) -> bool {
        let waits = self
            .behind
            .get_mut(&id)
            .is_some_and(|has_job| !std::mem::replace(has_job, true));
        if waits {
            self.queue.retain(|other| *other != id);
        }
        waits
    }

    pub fn take_next(&mut self) -> Option<Id> {
        let urgent = self
            .urgent
            .iter()
            .find(|id| self.behind.get(id) == Some(&false));
        let id = *urgent.or(self.queue.front())?;
        self.take(id).then_some(id)
    }

    pub fn park(&mut self, id: Id, archive: Box<Archive>) {
        self.parked.truncate(PARKED_MAX - 1);
        self.parked.push_front((id, archive));
    }

    pub fn unpark(&mut self, id: Id) -> Option<Box<Archive>> {
        let index = self.parked.iter().position(|(other, _)| *other == id)?;
        Some(self.parked.remove(index)?.1)
    }

    pub fn problem(&self) -> Option<(Id, String)> {
        let found = self
            .finding
            .as_ref()
            .filter(|(.., at)| at.elapsed() < FINDING_SHOWN);
        let (id, why) = self
            .problems
            .first_key_value()
            .or(found.map(|(id, why, _)| (id, why)))?;
        Some((*id, why.clone()))
    }
}
