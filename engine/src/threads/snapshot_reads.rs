//! Keeps the plain reads of a transaction at one moment after it has begun to write (ADR 477).
//!
//! Such a read runs on a later commit, with the transaction's own writes. Its answer is that of the transaction's
//! **moment** if nobody else has changed its tables since. Otherwise it runs on the kept pages of the moment. Without those
//! the moment must move to the later commit, which it may do only if every earlier read would have given the same rows there.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::adapter::recording::Recording;
use crate::change::Seq;
use crate::ddl::fold;
use crate::error::Result;
use crate::locking::manager::Charge;
use crate::locking::table::Name;
use crate::names;
use crate::threads::access::Access;
use crate::threads::private::moments::Moment;
use crate::threads::private::own_rows::GivenKeys;
use crate::threads::step::Request;
use crate::value::Value;

/// This query lists the table of each record in a stretch of the change log.
pub(crate) const CHANGED_SQL: &str =
    "SELECT table_name FROM turso_cdc WHERE change_id > ? AND change_id <= ?";
/// A longer stretch is not read, and counts as a change of every table.
pub(crate) const STRETCH_MAX: u64 = 10_000;
/// Reads beyond so many bytes are not kept, so the moment cannot move past a change of their tables.
const BYTES_MAX: usize = 1 << 20;
/// All writers wait while reads are repeated. After this time the remaining ones count as different.
const CHECKING_MAX: Duration = Duration::from_secs(1);

/// See the module's head.
#[derive(Default)]
pub(crate) struct SnapshotReads {
    /// All reads so far were true at this position. The first one sets it.
    moment: Option<Seq>,
    /// This keeps the pages of the moment, or of the position that the session expects to become it.
    pages: Option<Arc<Moment>>,
    /// They are noted while there are pages.
    pub(crate) given_keys: GivenKeys,
    /// The pages of the moment have been asked for.
    has_asked_for_pages: bool,
    /// The copy of the first snapshot has the rows of so many entries of the journal, which end at this position of the
    /// transaction's change log. An undo makes them useless.
    pub(crate) shown: Option<(usize, Seq)>,
    /// Others have changed these tables between the moment and `scanned`.
    changed: Tables,
    scanned: Seq,
    /// They are in the order of their places.
    reads: Vec<Read>,
    bytes: usize,
    /// The present move of the moment has repeated reads for this time.
    checking: Duration,
    /// A read that cannot be repeated has used these tables.
    unrepeatable: Tables,
    /// This counts the transaction's writes.
    writes: u64,
    /// Each table has the number of its last write.
    written: HashMap<Name, u64>,
}

/// A read that may have to be repeated.
pub(crate) struct Read {
    pub(crate) request: Request,
    pub(crate) recording: Recording,
    pub(crate) access: Arc<Access>,
    pub(crate) digest: u64,
    /// It has seen so many entries of the journal.
    pub(crate) place: usize,
    /// It has seen so many writes.
    pub(crate) writes: u64,
}

#[derive(Default)]
struct Tables {
    names: HashSet<Name>,
    is_all: bool,
}

impl Tables {
    fn add(&mut self, access: &Access) {
        self.is_all |= !access.is_complete();
        self.names.extend(access.tables().cloned());
    }

    fn is_empty(&self) -> bool {
        self.names.is_empty() && !self.is_all
    }

    fn concern(&self, access: &Access) -> bool {
        match self.is_all || !access.is_complete() {
            true => !self.is_empty(),
            false => access.tables().any(|table| self.names.contains(table)),
        }
    }

    fn overlap(&self, other: &Self) -> bool {
        match self.is_all || other.is_all {
            true => !self.is_empty() && !other.is_empty(),
            false => !self.names.is_disjoint(&other.names),
        }
    }
}

impl SnapshotReads {
    /// Returns the moment, unless the change log cannot tell which rows have changed since.
    pub(crate) fn traceable_moment(&self) -> Option<Seq> {
        let is_near = |moment: &Seq| self.scanned.get() - moment.get() <= STRETCH_MAX;
        self.moment.filter(|it| !self.changed.is_all && is_near(it))
    }

    pub(crate) fn writes(&self) -> u64 {
        self.writes
    }

    pub(crate) fn has_moment(&self) -> bool {
        self.moment.is_some()
    }

    /// Returns whether the moment lies behind this position, or is still to come.
    pub(crate) fn is_after(&self, position: Seq) -> bool {
        self.moment.is_none_or(|moment| moment > position)
    }

    /// Keeps the pages of the snapshot that the session has read before its first write.
    pub(crate) fn expect(&mut self, pages: Option<Arc<Moment>>) {
        self.pages = pages;
    }

    /// Keeps the pages of the moment from now on, if no checkpoint has overwritten them yet.
    pub(crate) fn keep_pages(&mut self, keep: impl FnOnce(Seq) -> Option<Arc<Moment>>) {
        if let Some(moment) = self.moment
            && !std::mem::replace(&mut self.has_asked_for_pages, true)
        {
            let kept = self.pages.take().filter(|it| it.position == moment);
            self.pages = kept.or_else(|| keep(moment));
        }
    }

    pub(crate) fn pages(&self) -> Option<Arc<Moment>> {
        (self.pages.clone()).filter(|it| Some(it.position) == self.moment && !it.is_lost())
    }

    pub(crate) fn keeps_pages(&self) -> bool {
        self.pages.is_some()
    }

    pub(crate) fn forget_pages(&mut self) {
        self.pages = None;
    }

    pub(crate) fn has_written_any(&self, access: &Access) -> bool {
        access.tables().any(|it| self.written.contains_key(it))
    }

    /// Sets the moment, unless an earlier read has done so.
    pub(crate) fn begin_at(&mut self, position: Seq) {
        if self.moment.is_none() {
            self.move_to(position);
        }
    }

    /// Returns the parameters of [`CHANGED_SQL`] if a read at this position needs its rows.
    pub(crate) fn stretch_to(&mut self, position: Seq) -> Option<[Value; 2]> {
        self.begin_at(position);
        // A private copy may see less than a read outside it has seen.
        let length = position.get().saturating_sub(self.scanned.get());
        self.changed.is_all |= self.is_after(position) || length > STRETCH_MAX;
        let bounds = [self.scanned, position].map(|it| it.to_sql().into());
        (!self.changed.is_all && length > 0).then_some(bounds)
    }

    /// Takes the rows of that query.
    pub(crate) fn note_stretch(&mut self, position: Seq, records: &[Vec<Value>]) {
        // The log has gaps where it was trimmed, and where this node has applied another's changes.
        self.changed.is_all |= records.len() as u64 != position.get() - self.scanned.get();
        self.scanned = position;
        for same in records.chunk_by(|a, b| a == b) {
            match same[0].first().and_then(Value::as_text) {
                Some(names::DDL_TABLE) => self.changed.is_all = true,
                Some(table) if names::is_user(table) => {
                    self.changed.names.insert(fold(table).into());
                }
                _ => {}
            }
        }
    }

    /// Returns whether others may have changed what a read with this reach sees.
    pub(crate) fn is_outdated_for(&self, access: &Access) -> bool {
        self.changed.concern(access)
    }

    /// Returns false if a change concerns a read that cannot be repeated.
    pub(crate) fn begin_move(&mut self) -> bool {
        self.checking = Duration::ZERO;
        !self.changed.overlap(&self.unrepeatable)
    }

    /// Returns whether a read must be repeated before the moment moves.
    pub(crate) fn needs_check(&self) -> bool {
        (self.reads.iter()).any(|read| self.changed.concern(&read.access))
    }

    pub(crate) fn move_to(&mut self, position: Seq) {
        (self.moment, self.scanned) = (Some(position), position);
        (self.changed, self.has_asked_for_pages) = (Tables::default(), false);
        self.shown = None;
    }

    /// Keeps a read, as far as memory allows.
    pub(crate) fn remember(&mut self, read: Read, charge: &mut Charge) {
        let Read { request, .. } = &read;
        let bytes = 2 * size_of::<Read>() + request.size_bytes() + read.recording.size_bytes();
        if read.recording.is_incomplete() || self.bytes + bytes > BYTES_MAX || !charge.grow(bytes) {
            return self.unrepeatable.add(&read.access);
        }
        self.bytes += bytes;
        let at = self.reads.partition_point(|it| it.place <= read.place);
        self.reads.insert(at, read);
    }

    /// Notes that nothing is known of some reads.
    pub(crate) fn note_unknown_reads(&mut self) {
        self.unrepeatable.is_all = true;
    }

    pub(crate) fn note_write(&mut self, access: &Access) {
        self.writes += 1;
        (self.written).extend(access.written.iter().map(|it| (it.clone(), self.writes)));
    }

    /// A ROLLBACK TO counts as a write of every table that was written.
    pub(crate) fn note_undo(&mut self) {
        self.shown = None;
        self.writes += 1;
        self.written.values_mut().for_each(|it| *it = self.writes);
    }

    /// The journal has forgotten these writes behind a place, so the reads that may have seen them cannot be repeated.
    pub(crate) fn forget_behind<'a>(
        &mut self,
        place: usize,
        undone: impl Iterator<Item = &'a Access>,
    ) {
        let mut tables = Tables::default();
        tables
            .names
            .extend(undone.flat_map(|it| it.written.iter().cloned()));
        self.reads.retain_mut(|read| {
            let has_seen = read.place > place && tables.concern(&read.access);
            if has_seen {
                self.unrepeatable.add(&read.access);
            }
            read.place = read.place.min(place);
            !has_seen
        });
    }

    /// Repeats the reads of one place in a replay, by a function that gives their digests. Returns false if one differs.
    pub(crate) fn check_at(
        &mut self,
        place: usize,
        mut repeat: impl FnMut(&mut Read) -> Result<u64>,
    ) -> Result<bool> {
        let first = self.reads.partition_point(|it| it.place < place);
        for read in (self.reads[first..].iter_mut()).take_while(|it| it.place == place) {
            if self.changed.concern(&read.access)
                && !read.is_true(&mut repeat, &mut self.checking)?
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Repeats all reads in a transaction that cannot be replayed. A read whose tables it has written since counts as
    /// different, because that write could hide the change of another.
    pub(crate) fn check_in_place(
        &mut self,
        mut repeat: impl FnMut(&mut Read) -> Result<u64>,
    ) -> Result<bool> {
        for read in (self.reads.iter_mut()).filter(|it| self.changed.concern(&it.access)) {
            let is_overtaken = match read.access.is_complete() {
                true => (read.access.tables()).any(|it| self.written.get(it) > Some(&read.writes)),
                false => self.writes > read.writes,
            };
            if is_overtaken || !read.is_true(&mut repeat, &mut self.checking)? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

impl Read {
    fn is_true(
        &mut self,
        repeat: impl FnOnce(&mut Self) -> Result<u64>,
        spent: &mut Duration,
    ) -> Result<bool> {
        if *spent > CHECKING_MAX {
            return Ok(false);
        }
        let started = Instant::now();
        let digest = repeat(self)?;
        *spent += started.elapsed();
        Ok(digest == self.digest)
    }
}
