//! Tells an edit, and a copy of a running node, from damage (ADR 432). Without a sign of either, a difference is damage.

use super::{Opening, SQLITE_MEMORY_FILE, Wrong};
use crate::change::Seq;
use crate::sqlite_file::log;
use crate::store::high_water::HighWater;
use crate::sums::findings::LOG_FILE;
use crate::sums::header::{LogMark, Seal};
use crate::sums::version::Version;

/// A lost write can change the position too, so another version of the database must differ in at least so many pages.
const VERSION_PAGES_MIN: u64 = 3;

impl Opening<'_> {
    /// True if pages differ, and there is a sign that a program has written them.
    pub(super) fn shows_writer(&self, wrong: &Wrong) -> bool {
        // SQLite removes the write-ahead log when it closes a file, or else leaves its shared memory. A node does neither.
        let exists = |name: &str| self.dir.join(name).exists();
        // A reader leaves the shared memory too.
        let has_memory = exists(SQLITE_MEMORY_FILE) && !self.is_unmodified;
        wrong.count > 0
            && !self.is_sealed
            && self.guard.header().seal.bytes > 0
            && self.guard.damage().borrow().is_none()
            && (!exists(LOG_FILE) || has_memory || self.is_other_version(wrong))
    }

    fn is_other_version(&self, wrong: &Wrong) -> bool {
        if wrong.count < VERSION_PAGES_MIN || self.is_unmodified || self.lost_frames() > 0 {
            return false;
        }
        let Some(found) = Version::of(self.dir) else {
            return false;
        };
        let mark = HighWater::open(self.dir).map_or(0, |it| it.mark().get());
        let is_older = found.position < mark;
        if self.guard.frames.read().committed.frames > 0 {
            // The log has moved the database on since the header was written, and so may a torn checkpoint.
            return is_older && self.left.syncs_commits;
        }
        let is_resized = wrong.first.contains(&1)
            && self.left.seal != Seal::default()
            && found.bytes != self.left.seal.bytes
            && found.bytes == self.guard.header().seal.bytes;
        is_resized
            || self.left.version.map_or(is_older, |left| {
                found.position != left.position || ![0, left.changes].contains(&found.changes)
            })
    }

    /// True for a copy whose pages all match, and whose log is an undamaged beginning of the one that the sums know.
    pub(super) fn is_consistent_copy(&self, wrong: &Wrong) -> bool {
        let (left, log) = (&self.left, self.guard.frames.read().committed);
        ![0, self.guard.header().seal.inode].contains(&left.seal.inode)
            && wrong.count == 0
            && left.is_complete
            && (log.frames == 0 || [left.durable.salts, left.spent.salts].contains(&log.salts))
            && log::is_unbroken(&self.dir.join(LOG_FILE), log.frames).unwrap_or(false)
    }

    /// Lets such a copy count as rolled back if its other files are later than its log. After a failure it is damaged.
    pub(super) fn adopt_copy(&mut self) -> Option<()> {
        if self.lost_frames() > 0 {
            let beyond = Seq::new(Version::of(self.dir)?.position).next();
            let mut mark = HighWater::open(self.dir).ok()?;
            mark.reset(mark.mark().max(beyond)).ok()?;
            tracing::warn!(dir = %self.dir.display(), "the database was copied while its node was writing, and lacks the last commits");
            self.left.durable = LogMark::default();
        }
        let durable = self.left.durable;
        (self.guard).update(|it| (it.durable, it.syncs_commits) = (durable, false));
        Some(())
    }
}
