//! A data directory: the lock, the database file, the internal tables, and the one factory
//! of connections.
//!
//! ```text
//! data_dir/
//!   LOCK              held by flock while a process uses the directory; holds its pid
//!   tidegate.db       the database
//!   tidegate.db-wal   its write-ahead log
//!   tidegate.db.reserve  disk space for when the volume is full, see `reserve`
//!   high-water        highest durable position, see `high_water`
//!   unconfirmed       the last commit may be one that the primary lacks, see `overlap`
//!   incoming-sums/    page checksums, see `sums`
//!   tidegate.db-damaged, tidegate.db-edited, tidegate.db-unarchivable, damaged/  what was found wrong, and the files that are kept
//!   control/          in a managed cluster, what this member has promised; the crate `cluster` keeps it
//!   quarantine/       what only this copy held, see `quarantine`
//!   unfinished        while a restore or an import fills it; the crate `cluster` keeps it
//!   incoming-*        a database being prepared; removed at start, see `staging`
//!   installing        a prepared database on its way in; completed at start
//! ```
//!
//! Every connection is made here and nowhere else, because a connection that forgets the
//! capture setting writes rows that no replica ever sees. There are five kinds:
//!
//! | kind | writes | capture | foreign keys | used by |
//! |---|---|---|---|---|
//! | [`Store::reader`] | refused by the engine | off | – | readers, tail, digest, snapshot |
//! | [`Store::capturing`] | user data | `id`, read back | as asked | the writer, transactions |
//! | [`Store::internal`] | node-local tables only | off | off | trim, floor, slots |
//! | [`Store::applying`] | batches | off | off, checks off | the applier |
//! | `Store::private_copy` | never committed | as its use needs | as asked | concurrent transactions |

use std::fs::File;
use std::ops::DerefMut;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;

use crate::adapter::copy::Pages;
use crate::adapter::{CaptureSetting, Connection, Database, Unpooled};
use crate::budget::{Account, CACHES, CacheShare, PlanShare};
use crate::checks::live_check;
use crate::disk::{create_dir, node_of, sync_dir};
use crate::error::{Error, Result};
use crate::gate::ReadGate;
use crate::log::view::read_head;
use crate::migrate::corrections;
use crate::migrate::corrections::recheck::{Recheck, last_opening};
use crate::migrate::opening::at_opening;
use crate::opaque::Opaque;
use crate::progress::Progress;
use crate::schema::{spelling, texts};
use crate::store::summary::{COMPARES, Step, Summary};
use crate::sums::findings::{self, Kind};
use crate::sums::guard::Guard;
use crate::sums::opening::{self, Opened};
use crate::{memory, names};

pub use crate::adapter::table_exists;
pub use crate::disk::{DATABASE_FILE, lock_dir};

pub mod high_water;
mod kept_reader;
pub(crate) mod lost_files;
pub(crate) mod staging;
pub(crate) mod summary;

/// Version of the internal tables. A directory of another version is not opened.
pub const FORMAT_VERSION: i64 = 1;

/// Page cache of a connection, in KiB, set explicitly: the engine's own default is 7.6 MB
/// and is never given back.
pub(crate) const CACHE_KIB_DEFAULT: u32 = 2_000;
/// The page caches of all named databases share this part of the memory.
const CACHES_DIVISOR: usize = 10;
/// Caches have a least size, and so can outgrow that part, up to this one.
const CACHES_FULL_DIVISOR: usize = 4;
/// Checkpoints and the node's own writes are over within this time.
const BUSY_WAIT_MAX: Duration = Duration::from_secs(5);

/// How durable a commit is when it is answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Synchronous {
    /// One fsync for each commit.
    #[default]
    Full,
    /// fsync at checkpoints only. For tests and for nodes that replicate with `ack >= 1`.
    Normal,
}

/// Returns true if a data directory has a database, or one that its next opening installs.
pub fn has_database(dir: &Path) -> bool {
    let is_absent = match dir.join(DATABASE_FILE).metadata() {
        Ok(file) => file.len() == 0,
        Err(error) => error.kind() == std::io::ErrorKind::NotFound,
    };
    !is_absent || dir.join(staging::INSTALLING_DIR).exists()
}

/// An open data directory.
pub struct Store {
    dir: PathBuf,
    /// Dropped before the database.
    pub(crate) kept: kept_reader::KeptReader,
    /// An engine runs this copy as the primary.
    pub(crate) leads: AtomicBool,
    /// An engine has found that the last commit may be unconfirmed.
    pub(crate) is_in_doubt: Arc<AtomicBool>,
    /// Damage has kept the archiver from reading this copy's latest changes.
    pub(crate) stalls_archive: AtomicBool,
    database: Database,
    /// None in a [scratch copy](Self::into_scratch).
    synchronous: Option<Synchronous>,
    cache_kib: u32,
    /// Of a named database.
    caches: Option<Arc<Account>>,
    /// A named database leaves the engine's arenas unused.
    unpooled: Opaque<Option<Unpooled>>,
    /// This counts its prepared statements.
    plans: PlanShare,
    gate: Arc<ReadGate>,
    turn: Arc<Mutex<()>>,
    capture: OnceLock<CaptureSetting>,
    /// Dropped after the database, whose files it seals.
    sums: Opaque<Opened>,
    /// Dropped after those, and so with the file's last seal.
    pub(crate) summary: Summary,
    /// Dropped last: the lock outlives the database.
    _lock: File,
}

impl Store {
    /// Opens, or creates, a data directory with default settings.
    pub fn open(dir: &Path) -> Result<Self> {
        Self::open_with(dir, Synchronous::Full, CACHE_KIB_DEFAULT)
    }

    /// Opens, or creates, a data directory. Fails when another process holds it (the message
    /// names its pid), when the file is not in WAL mode, or when its format is unknown.
    pub fn open_with(dir: &Path, synchronous: Synchronous, cache_kib: u32) -> Result<Self> {
        Self::open_as(dir, synchronous, cache_kib, None)
    }

    /// Opens it likewise. With a value, `checksums` turns its page checksums on or off.
    pub(crate) fn open_as(
        dir: &Path,
        synchronous: Synchronous,
        cache_kib: u32,
        checksums: Option<bool>,
    ) -> Result<Self> {
        create_dir(dir)?;
        let is_new = !dir.join(DATABASE_FILE).exists();
        let previous = last_opening(dir);
        let (store, connection) = Self::open_file(dir, synchronous, cache_kib, checksums)?;
        store.prepare(connection, synchronous, is_new, &previous)
    }

    /// Readies a file that was just opened. `previous` describes the opening before.
    fn prepare(
        self,
        connection: Connection,
        synchronous: Synchronous,
        is_new: bool,
        previous: &str,
    ) -> Result<Self> {
        let mut connection = self.configured(connection)?.for_session(false);
        if synchronous == Synchronous::Full {
            self.settle_log()?;
        }
        if self.guard().damage_kind().is_some() {
            self.summary.forget();
        }
        let mut store = if !is_new && self.is_repaired(&mut connection, previous)? {
            self.kept.adopt(connection);
            self
        } else {
            let is_complete = at_opening(&mut connection)?;
            if is_new {
                self.sync_names()?;
            }
            self.with_right_indexes(connection, previous, is_complete)?
        };
        if store.caches.is_some() {
            let unpooled = store.kept_reader()?.unpool();
            *store.unpooled = Some(unpooled);
        }
        store.guard().is_starting.store(false, Ordering::Relaxed);
        Ok(store)
    }

    /// Returns whether the summary spares this opening its repairs.
    fn is_repaired(&self, connection: &mut Connection, previous: &str) -> Result<bool> {
        let is_repaired = self
            .summary
            .has(Step::Repairs, connection.schema_version()?);
        if is_repaired && COMPARES {
            at_opening(connection)?;
            let finds_nothing = Recheck::of(connection, previous)?.is_none();
            assert!(
                finds_nothing && connection.total_changes() == 0,
                "a stale summary"
            );
        }
        Ok(is_repaired)
    }

    /// Syncs the names of new files, and that of the directory, before anything in them is answered for.
    fn sync_names(&self) -> Result<()> {
        sync_dir(&self.dir)?;
        let absolute = self.dir.canonicalize().ok();
        (absolute.as_deref().and_then(Path::parent)).map_or(Ok(()), sync_dir)
    }

    /// Opens a database that was closed in order, to check it. Internal tables that it lacks are not made.
    pub(crate) fn open_as_it_is(dir: &Path) -> Result<Self> {
        Self::open_file(dir, Synchronous::Full, CACHE_KIB_DEFAULT, None).map(|(store, _)| store)
    }

    fn open_file(
        dir: &Path,
        synchronous: Synchronous,
        cache_kib: u32,
        checksums: Option<bool>,
    ) -> Result<(Self, Connection)> {
        let lock = lock_dir(dir)?;
        staging::complete(dir)?;
        staging::remove_incoming(dir)?;
        let (path, summary) = (dir.join(DATABASE_FILE), Summary::take(dir));
        // A copy that is being prepared is also written without the engine. It gets its sums when it is installed.
        let sums = match staging::is_staging(dir) {
            true => Opened(Guard::without_sums(&path)),
            false => opening::open(dir, checksums, || is_well_formed(&path))?,
        };
        let (database, connection) = spelling::open(&path)?;
        // The engine has the lock, so no SQLite uses this. It must not excuse later damage as an edit.
        std::fs::remove_file(dir.join(opening::SQLITE_MEMORY_FILE)).ok();
        let store = Self {
            sums: Opaque::new(sums),
            dir: dir.to_owned(),
            kept: kept_reader::KeptReader::default(),
            leads: false.into(),
            is_in_doubt: Arc::default(),
            stalls_archive: false.into(),
            database,
            synchronous: Some(synchronous),
            cache_kib,
            caches: node_of(dir).map(|_| Arc::new(CACHES.account(true))),
            plans: node_of(dir).map_or_else(PlanShare::of_default, |_| PlanShare::named()),
            unpooled: Opaque::new(None),
            gate: Arc::new(ReadGate::new()),
            turn: Arc::default(),
            capture: OnceLock::new(),
            summary,
            _lock: lock,
        };
        store.recall_archive_stall();
        Ok((store, connection))
    }

    /// The data directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Path of the database file.
    pub fn database_path(&self) -> PathBuf {
        self.dir.join(DATABASE_FILE)
    }

    /// The engine's handle of that file.
    pub(crate) fn database(&self) -> &Database {
        &self.database
    }

    /// What verifies the reads of that file.
    pub(crate) fn guard(&self) -> &Guard {
        &self.sums.0
    }

    /// Bytes in the write-ahead log.
    pub fn log_bytes(&self) -> u64 {
        self.database.log_bytes()
    }

    /// A checkpoint of a node that goes on writing. False when a reader prevented it.
    pub fn checkpoint(&self, connection: &mut Connection) -> Result<bool> {
        self.database.checkpoint(connection)
    }

    /// The gate that every read transaction passes, so that a checkpoint can drain them.
    pub fn gate(&self) -> &Arc<ReadGate> {
        &self.gate
    }

    /// The thread that writes on a node without a writer thread holds this: the applier for a batch,
    /// the node's own work between two of them. So neither meets the other in the engine's lock.
    pub(crate) fn turn(&self) -> &Arc<Mutex<()>> {
        &self.turn
    }

    /// Opens a directory that holds a database of ours and nothing else yet, so that a file
    /// without internal tables is an error and not a new database.
    pub(crate) fn open_received(dir: &Path) -> Result<Self> {
        let previous = last_opening(dir);
        let (store, mut connection) =
            Self::open_file(dir, Synchronous::Full, CACHE_KIB_DEFAULT, None)?;
        if !table_exists(&mut connection, names::META_TABLE)? {
            drop(connection);
            return Err(Error::Format("the file is not a Tidegate database".into()));
        }
        store.prepare(connection, Synchronous::Full, false, &previous)
    }

    /// For a copy that a crash makes garbage anyway: neither commits nor checkpoints wait for its pages to reach the disk.
    /// A caller that keeps the file syncs it.
    pub(crate) fn into_scratch(mut self) -> Self {
        self.synchronous = None;
        self
    }

    /// Moves the write-ahead log into the database and closes it, so that the file alone is
    /// the database. Nobody may still hold a connection.
    pub fn close(self) -> Result<()> {
        self.kept.close();
        let mut connection = self.internal()?;
        let is_empty = connection.checkpoint_truncate()?;
        connection.close()?;
        if is_empty && self.database.is_unshared() {
            Ok(())
        } else {
            Err(Error::Busy)
        }
    }

    /// A connection that can only read, whatever the condition of this copy.
    pub fn reader(&self) -> Result<Connection> {
        let mut connection = self.bare()?;
        connection.forbid_writes();
        Ok(connection)
    }

    /// The same for a short read of the node's own tables. It is used again, so change none of its settings.
    pub fn kept_reader(&self) -> Result<impl DerefMut<Target = Connection>> {
        self.kept.lend(|| self.reader())
    }

    /// A connection whose writes are captured. The setting is read back.
    pub fn capturing(&self, foreign_keys: bool) -> Result<Connection> {
        let mut connection = self.bare()?.for_session(foreign_keys);
        match self.capture.get() {
            Some(setting) => connection.set_capture_setting(setting),
            None => self.first_capture(&mut connection)?,
        }
        check_capture(&mut connection, "id")?;
        Ok(connection)
    }

    /// A connection for node-local tables: nothing it writes is captured.
    pub fn internal(&self) -> Result<Connection> {
        Ok(self.bare()?.for_session(false))
    }

    /// A connection for applying batches: no capture, no foreign keys, no checks.
    pub fn applying(&self) -> Result<Connection> {
        let mut connection = self.internal()?;
        connection.ignore_check_constraints();
        ensure_log_table(&mut connection)?;
        Ok(connection)
    }

    /// Opens a private copy on pages of this size. With a setting for foreign keys it runs statements as a capturing
    /// connection does. Without one it takes rows as they are.
    pub(crate) fn private_copy(
        &self,
        pages: (Arc<dyn Pages>, usize),
        foreign_keys: Option<bool>,
        cache_bytes: usize,
    ) -> Result<Connection> {
        let connection = self.configured(self.database.copy(pages)?.connect()?)?;
        let mut connection = connection.for_session(foreign_keys == Some(true));
        connection.size_new_cache(cache_bytes >> 10)?;
        // The pool of copies counts this cache.
        connection.cache_share = None;
        match foreign_keys {
            Some(_) => connection.set_capture_setting(&CaptureSetting::of_keys()),
            None => connection.ignore_check_constraints(),
        }
        Ok(connection)
    }

    /// Returns the usual size of a connection's page cache.
    pub(crate) fn cache_bytes(&self) -> usize {
        (self.cache_kib as usize) << 10
    }

    /// True when a named database should open no connection that it can do without.
    pub(crate) fn are_caches_full(&self) -> bool {
        let counted = self.caches.as_ref().zip(memory::limit());
        counted.is_some_and(|(caches, limit)| {
            caches.bytes() >= caches.allowance(limit / CACHES_FULL_DIVISOR)
        })
    }

    fn bare(&self) -> Result<Connection> {
        self.configured(self.database.connect()?)
    }

    fn configured(&self, mut connection: Connection) -> Result<Connection> {
        connection.set_busy_timeout(BUSY_WAIT_MAX);
        if !connection.is_in_wal_mode()? {
            let mode = connection.query_value("PRAGMA journal_mode", &[])?;
            return Err(Error::Fatal(format!(
                "the database is in journal mode {mode:?}; Tidegate replicates in WAL mode only"
            )));
        }
        *connection.plan_share() = self.plans.sibling();
        // Also on readers: clients read this setting.
        connection.set_syncs(self.synchronous.map(|it| it == Synchronous::Full));
        let mut kib = self.cache_kib as usize;
        if let Some((caches, limit)) = self.caches.as_ref().zip(memory::limit()) {
            let share = CacheShare::take(caches, kib << 10, limit / CACHES_DIVISOR);
            kib = connection.cache_share.insert(share).bytes() >> 10;
        }
        connection.size_new_cache(kib)?;
        Ok(connection)
    }

    /// The PRAGMA takes the engine's write lock and compiles five statements, even when the table is there. So it runs
    /// only to make the log. Later connections are given the setting of the first.
    fn first_capture(&self, connection: &mut Connection) -> Result<()> {
        if table_exists(connection, names::CAPTURE_TABLE)?
            && crate::log::check_version(connection).is_ok()
        {
            connection.set_capture_setting(&CaptureSetting::of_keys());
        } else {
            set_capture(connection, "id")?;
        }
        if let Some(setting) = connection.capture_setting() {
            self.capture.set(setting).ok();
        }
        Ok(())
    }

    /// A process that was killed between writing a commit and its fsync leaves it in the kernel's
    /// memory only, where the next start reads it like any other. After an fsync that failed, not
    /// even another one brings it to the disk: the kernel takes it for written. So it is written
    /// again, into the database, before anybody can be told that this node holds it.
    fn settle_log(&self) -> Result<()> {
        let log = self.dir.join(format!("{DATABASE_FILE}-wal"));
        if std::fs::metadata(&log).map_or(0, |found| found.len()) == 0 {
            return Ok(());
        }
        let mut connection = self.internal()?;
        self.check_log_end(&mut connection)?;
        let settled = connection.checkpoint_truncate();
        connection.close()?;
        match settled {
            Ok(true) => Ok(()),
            // The next best, for as long as the best does not fit.
            Ok(false) | Err(Error::NoSpace(_)) => Ok(File::open(&log)?.sync_all()?),
            Err(error) => Err(error),
        }
    }

    /// Keeps a log that ends below the high-water mark. That is damage if each commit is known to have been synced;
    /// otherwise a power cut explains it, and the database only counts as rolled back.
    fn check_log_end(&self, connection: &mut Connection) -> Result<()> {
        let known = self.guard().damage().borrow().as_ref().map(|it| it.kind);
        let mark = high_water::HighWater::open(&self.dir).map(|it| it.mark());
        let (Ok(mark), Ok(head)) = (mark, read_head(connection)) else {
            return Ok(());
        };
        if head >= mark || known == Some(Kind::LostCommits) {
            return Ok(());
        }
        let detail = format!("the write-ahead log ends at position {head}, but had reached {mark}");
        if self.guard().header().syncs_commits {
            return self.guard().report_lost_commits(detail);
        }
        let kept = findings::keep_log(&self.dir).ok();
        tracing::warn!(?kept, "{detail}");
        Ok(())
    }

    /// Rebuilds what an earlier release or another machine has written into indexes.
    fn with_right_indexes(
        mut self,
        mut connection: Connection,
        previous: &str,
        is_complete: bool,
    ) -> Result<Self> {
        let recheck = Recheck::of(&mut connection, previous);
        if self.caches.is_some() && matches!(recheck, Ok(None)) {
            if is_complete {
                self.summary
                    .note(Step::Repairs, connection.schema_version()?);
            }
            // The opening of a named database goes on with short reads.
            self.kept.adopt(connection);
            return Ok(self);
        }
        drop(connection);
        let finished = match recheck {
            Ok(Some(mut recheck)) => {
                if !recheck.is_empty() {
                    let path = self.database_path();
                    drop(self.database);
                    recheck.compare(&path)?;
                    self.database = Database::open(&path)?;
                    recheck.rebuild(|| self.internal())?;
                }
                recheck.note(&mut self.internal()?, &self.dir)
            }
            other => other.map(drop),
        };
        match finished {
            Err(error @ Error::Io(_)) => return Err(error),
            Err(error) => {
                tracing::warn!(%error, "indexes on expressions could not be checked; if an earlier release or another machine has written this database, drop them and create them again")
            }
            Ok(()) => {}
        }
        Ok(self)
    }

    /// Creates the internal tables of a new file, or checks the version of an old one.
    pub(crate) fn prepare_internal_tables(connection: &mut Connection) -> Result<()> {
        if table_exists(connection, names::META_TABLE)? {
            check_format(connection)?;
            // The first directories were made without it.
            if !table_exists(connection, names::ANSWERS_TABLE)? {
                connection.execute(&answers_table(), &[])?;
            }
            return Ok(());
        }
        connection.in_transaction(|connection| {
            for statement in internal_tables() {
                connection.execute(&statement, &[])?;
            }
            texts::adopt(connection)?;
            // An imported file may have early tables, and a new one has none.
            if !table_exists(connection, crate::builtins::DEFINITIONS_TABLE)? {
                crate::log::meta::note_mysql_tables_tried(connection)?;
            }
            for object in texts::objects(connection, None)? {
                crate::log::meta::note_marker(connection, &object.sql)?;
            }
            corrections::adopt(connection)
        })
    }
}

/// Checks a closed file whose sums do not match. A schema that the engine refuses is no damage, and has its own error.
fn is_well_formed(path: &Path) -> bool {
    let check = |database: Database| {
        live_check::check(database.connect()?, &Progress::default(), |_| Ok(()))
    };
    let checked = Database::open(path).and_then(check);
    matches!(checked, Ok(None) | Err(Error::Sql { .. } | Error::Fatal(_)))
}

/// Makes the capture table through the engine's own setting (a table made by hand counts as
/// an old version of it) and leaves capture off.
fn ensure_log_table(connection: &mut Connection) -> Result<()> {
    if !table_exists(connection, names::CAPTURE_TABLE)? {
        set_capture(connection, "id")?;
        set_capture(connection, "off")?;
    }
    Ok(())
}

fn set_capture(connection: &mut Connection, mode: &str) -> Result<()> {
    let sql = format!("PRAGMA capture_data_changes_conn('{mode}')");
    connection.execute(&sql, &[])?;
    check_capture(connection, mode)
}

/// Reads the capture setting back.
fn check_capture(connection: &mut Connection, mode: &str) -> Result<()> {
    let mut read_back = None;
    connection.query("PRAGMA capture_data_changes_conn", &[], |row| {
        read_back = row.get(0).as_text().map(str::to_owned);
        Ok(())
    })?;
    if read_back.as_deref() == Some(mode) {
        Ok(())
    } else {
        Err(Error::Fatal(format!(
            "capture was set to {mode} but reads back as {read_back:?}"
        )))
    }
}

/// Switches the engine's checks, and reads that back.
pub(crate) fn set_foreign_keys(connection: &mut Connection, on: bool) -> Result<()> {
    let value = i64::from(on);
    connection.execute(&format!("PRAGMA foreign_keys = {value}"), &[])?;
    let read_back = connection.query_integer("PRAGMA foreign_keys", &[])?;
    if read_back == Some(value) {
        Ok(())
    } else {
        Err(Error::Fatal(format!(
            "foreign_keys was set to {value} but reads back as {read_back:?}"
        )))
    }
}

fn answers_table() -> String {
    format!(
        "CREATE TABLE {} (id INTEGER PRIMARY KEY, key TEXT NOT NULL UNIQUE, request BLOB NOT NULL, \
         seq INTEGER NOT NULL, committed_ms INTEGER NOT NULL, answer BLOB NOT NULL)",
        names::ANSWERS_TABLE
    )
}

fn internal_tables() -> Vec<String> {
    let table = |name: &str, body: &str| format!("CREATE TABLE {name} ({body})");
    vec![
        table(names::META_TABLE, "key TEXT PRIMARY KEY, value NOT NULL"),
        table(
            names::DDL_TABLE,
            "id INTEGER PRIMARY KEY, sql TEXT NOT NULL",
        ),
        table(
            names::HISTORY_TABLE,
            "id INTEGER PRIMARY KEY, epoch INTEGER NOT NULL, nonce BLOB NOT NULL, \
             first_seq INTEGER NOT NULL, node TEXT NOT NULL, opened_ms INTEGER NOT NULL, \
             why TEXT NOT NULL",
        ),
        table(
            names::KEYS_TABLE,
            "to_seq INTEGER PRIMARY KEY, from_seq INTEGER NOT NULL, keys BLOB NOT NULL",
        ),
        table(
            names::DORMANT_TABLE,
            "ordinal INTEGER PRIMARY KEY, name TEXT NOT NULL, sql TEXT NOT NULL",
        ),
        table(
            names::TICK_TABLE,
            "id INTEGER PRIMARY KEY, n INTEGER NOT NULL",
        ),
        table(
            names::SLOTS_TABLE,
            "node TEXT PRIMARY KEY, applied_seq INTEGER NOT NULL, seen_ms INTEGER NOT NULL, \
             state TEXT NOT NULL",
        ),
        answers_table(),
        format!("INSERT INTO {} (id, n) VALUES (1, 0)", names::TICK_TABLE),
        format!(
            "INSERT INTO {} (key, value) VALUES ('format', {FORMAT_VERSION})",
            names::META_TABLE
        ),
    ]
}

fn check_format(connection: &mut Connection) -> Result<()> {
    let sql = format!("SELECT value FROM {} WHERE key = ?", names::META_TABLE);
    match connection.query_integer(&sql, &["format".into()])? {
        Some(number) if crate::log::meta::Format::parse(number).is_some() => Ok(()),
        other => Err(Error::Format(format!(
            "the internal tables have format {other:?}, which this version of Tidegate does not know. Use the \
             version that wrote them, or a snapshot"
        ))),
    }
}
