//! What every read, write and sync of an open database passes.
//!
//! Locks are taken in the order of the fields of [`Guard`].

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::{Mutex, MutexGuard, RwLock};
use tokio::sync::watch;

use super::findings::{self, Damage, Kind, LOG_FILE, Record};
use super::frames::Frames;
use super::header::{Header, LogMark, Seal};
use super::table::{self, NO_SUM, Table, sum_of};
use crate::disk::DATABASE_FILE;
use crate::error::Result;

/// The engine asks for its files by path, and they find their guard here.
static GUARDS: Mutex<BTreeMap<PathBuf, Weak<Guard>>> = Mutex::new(BTreeMap::new());

pub(crate) static TIMES_FOUND: AtomicU64 = AtomicU64::new(0);

pub(crate) struct Guard {
    pub(super) dir: PathBuf,
    /// Whoever changes the database file holds this, so whoever holds it sees pages and sums that belong together.
    changing: Mutex<()>,
    pub(super) table: Mutex<Table>,
    pub(super) frames: RwLock<Frames>,
    state: Mutex<State>,
    recording: Mutex<()>,
    page_bytes: AtomicU64,
    damage: watch::Sender<Option<Damage>>,
    /// The directory is not this guard's, so it records nothing there.
    is_stranger: bool,
    outdates_sums: AtomicBool,
    /// Pages were written since the database was last synced.
    pub(crate) owes_sync: AtomicBool,
    pub(crate) is_starting: AtomicBool,
    /// The engine has met something malformed in pages whose sums were right.
    pub(crate) is_suspect: AtomicBool,
    /// When a scrub last followed such a suspicion.
    pub(crate) suspected_ms: AtomicI64,
}

struct State {
    file: Option<Arc<File>>,
    header: Header,
    /// This node has changed the file since it took the seal.
    is_changed: bool,
    /// So often another program has touched the file since all sums were last verified.
    surprises: u64,
}

/// The result of comparing consecutive pages with their sums.
#[derive(Default)]
pub(crate) struct Compared {
    pub wrong: Vec<u64>,
    /// Pages without a sum, each with the one that it would get.
    pub unknown: Vec<(u64, u64)>,
}

impl Guard {
    pub(super) fn new(dir: &Path, table: Table, header: Header) -> Self {
        Self {
            dir: dir.to_owned(),
            changing: Mutex::default(),
            frames: RwLock::default(),
            state: Mutex::new(State {
                file: table.file(),
                header,
                is_changed: header.seal == Seal::default(),
                surprises: 0,
            }),
            table: Mutex::new(table),
            recording: Mutex::default(),
            page_bytes: header.page_bytes.into(),
            damage: watch::Sender::new(Record::Damaged.read(dir)),
            is_stranger: false,
            outdates_sums: false.into(),
            owes_sync: false.into(),
            is_starting: true.into(),
            is_suspect: false.into(),
            suspected_ms: 0.into(),
        }
    }

    /// Gives a guard without sums, for a file that is being prepared or that no store has opened.
    pub(crate) fn without_sums(database: &Path) -> Arc<Self> {
        let dir = database.parent().unwrap_or(database);
        let mut guard = Self::new(dir, Table::default(), Header::default());
        guard.is_stranger = true;
        guard.outdates_sums = database.ends_with(DATABASE_FILE).into();
        Arc::new(guard)
    }

    /// Before such a guard's first write, this removes the sums that a store may have left.
    pub(crate) fn disown_stored(&self) -> io::Result<()> {
        match self.outdates_sums.swap(false, Ordering::Relaxed) {
            true => table::remove(&self.dir),
            false => Ok(()),
        }
    }

    pub(super) fn register(self) -> Arc<Self> {
        let (guard, mut guards) = (Arc::new(self), GUARDS.lock());
        guards.retain(|_, other| other.strong_count() > 0);
        guards.insert(guard.dir.join(DATABASE_FILE), Arc::downgrade(&guard));
        guard
    }

    /// The guard of a database file that is open, or being opened.
    pub(crate) fn of(database: &Path) -> Option<Arc<Self>> {
        GUARDS.lock().get(database)?.upgrade()
    }

    pub(crate) fn page_bytes(&self) -> u64 {
        self.page_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn exclude_changes(&self) -> MutexGuard<'_, ()> {
        self.changing.lock()
    }

    /// Verifies a read of the database that wanted so many bytes. The error says what is wrong.
    pub(crate) fn verify_page(&self, at: u64, wanted: usize, read: &[u8]) -> Result<(), String> {
        // The engine reads less only for the file's header, which the opening has verified.
        if wanted as u64 != self.page_bytes() {
            return Ok(());
        }
        let page = at / wanted as u64 + 1;
        let sum = self.table.lock().get(page);
        match sum == NO_SUM || sum == sum_of(page, read) {
            true => Ok(()),
            false => Err(self.describe(page, 1)),
        }
    }

    /// Does the same for the write-ahead log.
    pub(crate) fn verify_frames(&self, at: u64, wanted: usize, read: &[u8]) -> Result<(), String> {
        let mut from = 0;
        while from < wanted {
            let Some(next) = self.frames.read().next_within(at, wanted, from) else {
                break;
            };
            from = next.bytes.end;
            let found = read.get(next.bytes).map(|it| sum_of(next.page.into(), it));
            if next.sum != NO_SUM && found != Some(next.sum) {
                let page = next.page;
                return Err(format!("page {page} in {LOG_FILE} fails its checksum"));
            }
        }
        Ok(())
    }

    /// Compares these pages with the bytes that the file has from the first of them on.
    pub(crate) fn compare(&self, pages: Range<u64>, read: &[u8]) -> Compared {
        let mut compared = Compared::default();
        let mut found = read.chunks_exact(self.page_bytes() as usize);
        for page in pages {
            let (bytes, sum) = (
                found.next().unwrap_or_default(),
                self.table.lock().get(page),
            );
            if sum != NO_SUM && sum != sum_of(page, bytes) {
                compared.wrong.push(page);
            } else if sum == NO_SUM && bytes.iter().any(|byte| *byte != 0) {
                // A hole gets no sum, because a power cut can bring its former bytes back.
                compared.unknown.push((page, sum_of(page, bytes)));
            }
        }
        compared
    }

    /// Says that so many pages fail, and which is the first.
    pub(crate) fn describe(&self, first: u64, count: u64) -> String {
        let is_cut = Seal::of(&self.dir).is_some_and(|it| it.bytes < first * self.page_bytes());
        match count {
            _ if is_cut => format!("{DATABASE_FILE} is cut short before the end of page {first}"),
            1 => format!("page {first} of {DATABASE_FILE} fails its checksum"),
            _ => format!(
                "{count} pages of {DATABASE_FILE} fail their checksums, the first being page {first}"
            ),
        }
    }

    /// No page beyond this number exists or has a sum.
    pub(crate) fn reach(&self) -> u64 {
        let bytes = Seal::of(&self.dir).map_or(0, |file| file.bytes);
        let pages = bytes.checked_div(self.page_bytes());
        pages.map_or(0, |pages| pages.max(self.table.lock().reach()))
    }

    /// A page without a sum may be the one that is known to be damaged, and a new sum would vouch for it.
    pub(crate) fn may_learn(&self) -> bool {
        (self.damage.borrow().as_ref()).is_none_or(|known| known.kind != Kind::Page)
    }

    /// Gives pages the sums of what they hold now.
    pub(crate) fn learn(&self, sums: &[(u64, u64)]) {
        if self.may_learn() {
            self.set_sums(sums.iter().copied());
        }
    }

    pub(super) fn set_sums(&self, sums: impl IntoIterator<Item = (u64, u64)>) {
        for (page, sum) in sums {
            self.table.lock().set(page, sum);
        }
    }

    /// Begins a change of the database file by this node. [`Self::reseal`] follows the last one.
    pub(crate) fn begin_change(&self) -> MutexGuard<'_, ()> {
        let (changing, mut state) = (self.changing.lock(), self.state.lock());
        state.look(&self.dir);
        (state.is_changed, state.header.version) = (true, None);
        changing
    }

    pub(crate) fn reseal(&self) {
        self.state.lock().reseal(&self.dir);
    }

    /// Runs a change of the file that writes no page.
    pub(crate) fn touch<T>(&self, change: impl FnOnce() -> T) -> T {
        let _changing = self.begin_change();
        let done = change();
        self.reseal();
        done
    }

    /// Notes a write of the database. After one that failed the page holds anything, and is still in the log.
    pub(crate) fn note_page(&self, at: u64, bytes: &[u8], is_written: bool) {
        let length = bytes.len() as u64;
        if self.page_bytes() == 0 {
            self.page_bytes.store(length, Ordering::Relaxed);
            self.state.lock().header.page_bytes = length;
        }
        assert_eq!(length, self.page_bytes(), "a write is a whole page");
        self.owes_sync.store(!self.is_stranger, Ordering::Release);
        let page = at / length + 1;
        let sum = is_written.then(|| sum_of(page, bytes));
        self.set_sums([(page, sum.unwrap_or(NO_SUM))]);
    }

    /// Forgets the sums of these bytes of the file. They must be synced before the bytes are cut off or punched out.
    pub(crate) fn forget(&self, bytes: Range<u64>) {
        let size = self.page_bytes().max(1);
        let pages = bytes.start / size + 1..=(bytes.end / size).min(self.reach());
        self.set_sums(pages.map(|page| (page, NO_SUM)));
    }

    /// Writes the sums and the header, and syncs them. The write-ahead log may restart afterwards.
    pub(crate) fn save(&self) -> io::Result<()> {
        self.table.lock().flush()?;
        self.frames.write().is_pending = false;
        let mut state = self.state.lock();
        state.header.durable = LogMark::default();
        state.write()?;
        let file = state.file.clone();
        drop(state);
        file.map_or(Ok(()), |file| file.sync_data())
    }

    /// Gives up all sums, so that no stale one stays. The next scrub computes them again.
    pub(crate) fn abandon(&self) -> io::Result<()> {
        let (mut table, mut state) = (self.table.lock(), self.state.lock());
        state.header.is_complete = false;
        // A scrub that is under way has passed some of the pages already.
        state.surprises += 1;
        state.header.durable = LogMark::default();
        table.clear().or_else(|_| {
            (*table, state.file) = (Table::default(), None);
            table::remove(&self.dir)
        })
    }

    /// Takes the sums of a file that has replaced the database. The caller has begun a change.
    pub(crate) fn adopt(&self, next: Table) {
        let (mut table, mut state) = (self.table.lock(), self.state.lock());
        (state.file, state.surprises) = (next.file(), 0);
        state.header.is_complete = state.file.is_some();
        *table = next;
        state.reseal(&self.dir);
        state.write().ok();
    }

    /// Creates the file of sums, if the disk was too full for it when the database was opened.
    pub(crate) fn provide_file(&self) -> io::Result<()> {
        let (_changing, mut table) = (self.changing.lock(), self.table.lock());
        if table.file().is_none() {
            *table = Table::open(&self.dir)?;
            self.state.lock().file = table.file();
        }
        Ok(())
    }

    pub(crate) fn note_frame(&self, at: u64, frame: &[u8]) {
        self.frames.write().note(at, frame);
    }

    pub(crate) fn withdraw_commit(&self) {
        self.frames.write().withdraw();
    }

    /// Syncs the write-ahead log, and notes how far it is durable. A log that ends earlier is damaged, not torn.
    pub(crate) fn sync_log(&self, sync: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        let committed = self.frames.read().committed;
        sync()?;
        let frames = self.frames.read();
        if frames.is_pending && frames.committed == committed {
            let mut state = self.state.lock();
            drop(frames);
            state.header.durable = committed;
            state.write().ok();
        }
        Ok(())
    }

    /// The write-ahead log is about to begin again. All of it is in the database.
    pub(crate) fn restart_log(&self) -> io::Result<()> {
        if self.state.lock().header.durable.frames > 0 {
            self.save().or_else(|_| self.abandon())?;
        }
        let spent = std::mem::take(&mut *self.frames.write()).committed;
        if spent.frames > 0 {
            self.update(|header| header.spent = spent);
        }
        Ok(())
    }

    pub(crate) fn logged_pages(&self) -> BTreeSet<u32> {
        self.frames.read().pages().collect()
    }

    pub(crate) fn is_log_damaged(&self) -> bool {
        self.frames.read().is_damaged
    }

    pub(crate) fn header(&self) -> Header {
        let has_lost = self.table.lock().has_lost;
        let mut header = self.state.lock().header;
        header.is_complete &= !has_lost;
        header
    }

    pub(super) fn set_complete(&self, is_complete: bool) {
        let mut state = self.state.lock();
        state.header.is_complete = is_complete && state.file.is_some();
    }

    pub(crate) fn update(&self, change: impl FnOnce(&mut Header)) {
        let mut state = self.state.lock();
        change(&mut state.header);
        state.write().ok();
    }

    /// How often another program has touched the file since all sums were verified.
    pub(crate) fn surprises(&self) -> u64 {
        let mut state = self.state.lock();
        state.look(&self.dir);
        state.surprises
    }

    /// All pages were compared with their sums, or got them, after so many [`Self::surprises`].
    pub(crate) fn note_verified(&self, surprises: u64) -> io::Result<()> {
        let mut table = self.table.lock();
        table.flush()?;
        table.has_lost = false;
        let file = table.file();
        drop(table);
        file.map_or(Ok(()), |file| file.sync_data())?;
        let mut state = self.state.lock();
        state.surprises = state.surprises.saturating_sub(surprises);
        state.header.is_complete = state.file.is_some();
        state.write()
    }

    /// Seals the files of a database that is being closed.
    pub(crate) fn close(&self) {
        let _changing = self.changing.lock();
        let is_complete = self.header().is_complete;
        let is_flushed = self.table.lock().flush().is_ok();
        let mut state = self.state.lock();
        state.header.is_complete = is_complete && is_flushed;
        state.reseal(&self.dir);
        if let Some(file) = &state.file {
            state.stored().write_last(file).ok();
        }
    }

    pub(crate) fn damage(&self) -> watch::Receiver<Option<Damage>> {
        self.damage.subscribe()
    }

    pub(crate) fn damage_kind(&self) -> Option<Kind> {
        self.damage.borrow().as_ref().map(|it| it.kind)
    }

    /// Records damage, unless as much is known already.
    pub(crate) fn report(&self, kind: Kind, detail: String) {
        if kind == Kind::Frame {
            self.frames.write().is_damaged = true;
        }
        let _recording = self.recording.lock();
        let known = self.damage.borrow().clone();
        if self.is_stranger || known.as_ref().is_some_and(|known| known.kind >= kind) {
            return;
        }
        let at_startup = self.is_starting.load(Ordering::Relaxed)
            || kind == Kind::Edited
            || known.is_some_and(|known| known.at_startup);
        let damage = Damage::new(kind, detail, at_startup);
        tracing::error!(dir = %self.dir.display(), "the database is damaged: {damage}");
        if let Err(error) = Record::Damaged.write(&self.dir, &damage) {
            tracing::warn!(%error, "the damage cannot be recorded on this disk");
        }
        TIMES_FOUND.fetch_add(1, Ordering::Relaxed);
        self.damage.send_replace(Some(damage));
    }

    /// Records that the write-ahead log ends too early, and keeps a copy of it. After an error the log must stay as it is.
    pub(crate) fn report_lost_commits(&self, mut detail: String) -> Result<()> {
        let mut kept = Ok(());
        if std::fs::metadata(self.dir.join(LOG_FILE)).is_ok_and(|log| log.len() > 0) {
            kept = findings::keep_log(&self.dir)
                .map(|copy| detail += &format!("; the log is kept as {}", copy.display()));
        }
        self.report(Kind::LostCommits, detail);
        kept
    }

    /// Removes the record, unless another has taken its place.
    pub(crate) fn clear(&self, damage: &Damage) -> Result<()> {
        let _recording = self.recording.lock();
        if self.damage.borrow().as_ref() == Some(damage) {
            Record::Damaged.remove(&self.dir)?;
            self.damage.send_replace(None);
        }
        Ok(())
    }
}

impl State {
    /// Counts a change of the file that this node has not made.
    fn look(&mut self, dir: &Path) {
        if !self.is_changed
            && let Some(found) = Seal::of(dir).filter(|found| *found != self.header.seal)
        {
            self.surprises += 1;
            self.header.seal = found;
        }
    }

    fn reseal(&mut self, dir: &Path) {
        if std::mem::take(&mut self.is_changed) {
            self.header.seal = Seal::of(dir).unwrap_or_default();
        }
    }

    /// A file that another program has touched gets no seal until its sums are verified.
    fn stored(&self) -> Header {
        let mut header = self.header;
        if self.surprises > 0 {
            header.seal = Seal::default();
        }
        header
    }

    fn write(&self) -> io::Result<()> {
        (self.file.as_ref()).map_or(Ok(()), |file| self.stored().write(file))
    }
}
