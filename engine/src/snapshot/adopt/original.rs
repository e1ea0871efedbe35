//! The file as it came: what lies beside it, and a copy that may be worked on.

use std::collections::BTreeSet;
use std::fs::{File, OpenOptions};
use std::io::Read;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use turso_parser::token::TokenType;

use super::vectors::VectorIndexes;
use super::{Objection, TableCount};
use crate::disk::EarlySync;
use crate::error::{Error, Result};
use crate::names;
use crate::progress::Progress;
use crate::sqlite_file::{
    self, Header, Pages, Record, SCHEMA_ROOT, SchemaRow, facts, rewrite, tree,
};
use crate::statement_gate::SchemaFacts;
use crate::stored_text::{unquoted, words};

/// First bytes of a rollback journal that was not finished.
const JOURNAL_MAGIC: [u8; 8] = [0xd9, 0xd5, 0x05, 0xf9, 0x20, 0xa1, 0x63, 0xd7];
const WAL_MODE: u8 = 2;
const WAL_HEADER_BYTES: u64 = 32;
/// Reserved at the end of each page by SQLite's checksum extension, and by it only. Any other number
/// is unused space: the SQLite of macOS leaves 12 bytes.
const CHECKSUM_BYTES: u8 = 8;
/// Of the shadow tables of FTS3 to FTS5, and of R-Tree.
const SHADOW_SUFFIXES: [&str; 11] = [
    "config", "content", "data", "docsize", "idx", "node", "parent", "rowid", "segdir", "segments",
    "stat",
];
/// Bytes copied at a time.
const COPY_BYTES: u64 = 32 << 20;

/// The file, held against writers while it is copied.
pub(super) struct Original {
    path: PathBuf,
    _held: File,
    header: Option<Header>,
    stamps: [Option<Stamp>; 2],
}

/// The copy, complete without a log, and what it says before the engine sees it.
pub(super) struct Copied {
    pub path: PathBuf,
    pub bytes: u64,
    pub log_bytes: u64,
    pub header: Option<Header>,
    pub vector_indexes: VectorIndexes,
}

/// A file that was written to meanwhile shows it here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Stamp {
    bytes: u64,
    modified: SystemTime,
}

impl Original {
    /// Looks at the file and at what lies beside it. Fails when it is no database, when
    /// another program has it open, or when its last transaction was never finished.
    pub fn open(path: &Path) -> Result<Self> {
        let held = hold(path)?;
        let header = Header::read(&held).map_err(|error| not_a_database(path, &error))?;
        refuse_hot_journal(path)?;
        let stamps = stamps(path)?;
        Ok(Self {
            path: path.to_owned(),
            _held: held,
            header,
            stamps,
        })
    }

    /// Size of the file and of its log.
    pub fn bytes(&self) -> u64 {
        self.stamps.iter().flatten().map(|s| s.bytes).sum()
    }

    /// Copies the file, and into the copy what a log that belongs to it has committed. What is stale
    /// in the header is found again.
    pub fn copy_to(&self, copy: &Path, progress: &Progress) -> Result<Copied> {
        copy_file(&self.path, copy, progress)?;
        let log_bytes = match self.stamps[1] {
            Some(log) if self.uses_log() && log.bytes > WAL_HEADER_BYTES => {
                copy_file(&beside(&self.path, "-wal"), &beside(copy, "-wal"), progress)?;
                Pages::open(copy)?.settle()?;
                log.bytes
            }
            _ => 0,
        };
        if stamps(&self.path)? != self.stamps {
            return Err(Error::refused(
                "file_in_use",
                format!(
                    "{} changed while it was copied; stop the program that writes to it",
                    self.path.display()
                ),
            ));
        }
        let file = OpenOptions::new().read(true).write(true).open(copy)?;
        facts::settle(&file)?;
        let mut vector_indexes = VectorIndexes::default();
        if Header::read(&file)?.is_some_and(|header| header_objections(&header).is_empty()) {
            end_auto_vacuum(copy)?;
            drop_sequence_tables(copy)?;
            super::search::put_stand_ins(copy)?;
            vector_indexes = VectorIndexes::convert(copy)?;
        }
        Ok(Copied {
            path: copy.to_owned(),
            bytes: self.bytes(),
            log_bytes,
            header: Header::read(&file)?,
            vector_indexes,
        })
    }

    /// SQLite ignores a log beside a file that is not in WAL mode, and so do we.
    fn uses_log(&self) -> bool {
        self.header
            .as_ref()
            .is_some_and(|h| h.write_version == WAL_MODE)
    }
}

impl Copied {
    /// What speaks against the file before it is opened: the header, then each object of the
    /// schema.
    pub fn objections(&self) -> Vec<Objection> {
        let Some(header) = &self.header else {
            return Vec::new();
        };
        let mut objections = header_objections(header);
        let rows = File::open(&self.path)
            .map_err(Error::from)
            .and_then(|file| sqlite_file::schema_rows(&file, header));
        match rows {
            Ok(rows) => objections.extend(schema_objections(&rows)),
            Err(error) => objections.push(super::contents::unreadable("the schema", &error)),
        }
        objections
    }

    /// The tables, with their rows as they lie in the file.
    pub fn tables(&self) -> Result<Vec<TableCount>> {
        let Some(header) = &self.header else {
            return Ok(Vec::new());
        };
        let pages = Pages::of_file(File::open(&self.path)?, header)?;
        let mut tables = Vec::new();
        for (_, record) in tree::rows(&pages, SCHEMA_ROOT)? {
            let row = sqlite_file::schema_row(&record)?;
            if row.kind == "table" && names::is_user(&row.name) {
                let root = Record::parse(&record)?.integer(3).unwrap_or(0);
                let rows = tree::count(&pages, u32::try_from(root).unwrap_or(0))?;
                let name = row.name;
                tables.push(TableCount { name, rows });
            }
        }
        Ok(tables)
    }
}

/// The engine only reads a file in auto_vacuum mode. Without the mode, its pointer maps are free pages.
fn end_auto_vacuum(copy: &Path) -> Result<()> {
    /// Where the header has the largest root page, and whether the mode is incremental.
    const MODE_FIELDS: [usize; 2] = [52, 64];
    const ENTRY_BYTES: usize = 5;
    let mut pages = Pages::open(copy)?;
    let mut first = pages.read(1)?;
    if !Header::parse(&first)?.auto_vacuum {
        return Ok(());
    }
    MODE_FIELDS
        .into_iter()
        .for_each(|at| first[at..at + 4].fill(0));
    pages.write(1, first);
    for place in (2..=pages.page_count()).step_by(pages.usable_bytes() / ENTRY_BYTES + 1) {
        let map = place + u32::from(place == pages.lock_page());
        if map <= pages.page_count() {
            pages.free(map)?;
        }
    }
    pages.commit()?;
    Pages::open(copy)?.settle()
}

/// Files that `restore --file` of earlier releases wrote have them, as do those of Turso.
fn drop_sequence_tables(copy: &Path) -> Result<()> {
    let dropped = Pages::open(copy)
        .and_then(|mut pages| Ok(rewrite::drop_sequence_tables(&mut pages)?.then_some(pages)));
    // A schema that cannot be read becomes an objection later.
    let Ok(Some(pages)) = dropped else {
        return Ok(());
    };
    pages.commit()?;
    Pages::open(copy)?.settle()
}

/// What in a schema would not replicate.
fn schema_objections(rows: &[SchemaRow]) -> Vec<Objection> {
    let mut objections = Vec::new();
    if rows.iter().any(|r| names::same(&r.name, names::META_TABLE)) {
        objections.push(object(
            names::META_TABLE,
            "tidegate_file",
            "this is already a Tidegate database: use its directory as the data directory",
        ));
        return objections;
    }
    for row in rows
        .iter()
        .filter(|r| names::is_internal(&r.name) || names::temporary_prefix(&r.name).is_some())
    {
        let message =
            "the name has a prefix that is reserved for Tidegate and the engine; rename or drop it";
        objections.push(object(&row.name, "internal_table", message));
    }
    let user = rows
        .iter()
        .filter(|r| names::is_user(&r.name) && names::is_user(&r.table));
    let texts = user.filter_map(|r| Some((r.name.clone(), r.sql.clone()?)));
    let texts: Vec<(String, String)> = texts.collect();
    for (name, sql) in &texts {
        if crate::schema::has_quoted_integer_key(sql) {
            let message = "INTEGER in quotes as primary key is the row id for SQLite, which made the file, but not for \
                           the engine; load a dump of the file instead";
            objections.push(object(name, "quoted_integer_key", message));
        }
        if crate::schema::has_sized_integer_key(sql) {
            let message = "INTEGER with a size as primary key is the row id for the engine but \
                           not for SQLite, which made the file; declare it INTEGER PRIMARY KEY \
                           in a new table and copy the rows";
            objections.push(object(name, "sized_integer_key", message));
        }
    }
    let stored = rows
        .iter()
        .filter(|r| r.kind == "table" || r.kind == "index");
    for row in stored {
        for collation in own_collations(row.sql.as_deref().unwrap_or_default()) {
            let message = format!(
                "collation {collation} is defined by the application, and a node has only BINARY, NOCASE and \
                 RTRIM; create it again with one of those"
            );
            objections.push(object(&row.name, "collation", &message));
        }
    }
    objections.extend(super::search::objections(&texts));
    objections.extend(without_shadows(SchemaFacts::from_texts(texts).objections()));
    objections
}

/// The collations in a statement that are neither SQLite's nor a language tag, which the engine knows too.
fn own_collations(sql: &str) -> BTreeSet<String> {
    let is_known = |name: &str| {
        let language = name.split('-').next().unwrap_or_default();
        let mut built_in = ["binary", "nocase", "rtrim"].into_iter();
        built_in.any(|known| names::same(known, name)) || (2..=3).contains(&language.len())
    };
    let named = words(sql).zip(words(sql).skip(1));
    let named = named.filter(|((kind, _), _)| *kind == TokenType::TK_COLLATE);
    let named = named.map(|(_, (_, place))| unquoted(&sql[place]));
    named.filter(|name| !is_known(name)).collect()
}

/// A virtual table keeps its contents in shadow tables, `name_data` and so on, which are dropped with it.
fn without_shadows(all: &[Objection]) -> impl Iterator<Item = Objection> {
    let is_shadow = |o: &Objection| {
        let mut of_virtual = all.iter().filter(|v| v.reason == "virtual_table");
        of_virtual.any(|v| {
            let suffix = o.object.strip_prefix(&format!("{}_", v.object));
            suffix.is_some_and(|suffix| SHADOW_SUFFIXES.contains(&suffix))
        })
    };
    all.iter().filter(move |o| !is_shadow(o)).cloned()
}

fn header_objections(header: &Header) -> Vec<Objection> {
    let mut objections = Vec::new();
    let mut say = |is_so: bool, reason, message: &str| {
        if is_so {
            objections.push(object("the file", reason, message));
        }
    };
    say(
        header.encoding > 1,
        "encoding",
        "its text is UTF-16 and the engine reads UTF-8 only; dump it into a new file with \
         `sqlite3 OLD .dump | sqlite3 NEW`",
    );
    say(
        !matches!(header.schema_format, 0 | 4),
        "schema_format",
        "it has a schema format from before SQLite 3.3, in which descending indexes mean \
         something else; run `VACUUM` with a current sqlite3 first",
    );
    say(
        header.reserved_bytes == CHECKSUM_BYTES,
        "reserved_bytes",
        "its pages end in checksums of an extension, which would not be maintained; write it into a new file with \
         `sqlite3 OLD .dump | sqlite3 NEW`",
    );
    let versions = [header.read_version, header.write_version];
    say(
        !matches!(versions, [1, 1] | [2, 2]),
        "file_version",
        "its header requires an unknown version of the file format",
    );
    objections
}

/// A user who only looks at the file, or imports a small one, is done within this time.
const LOCK_WAIT_MAX: Duration = Duration::from_secs(2);
const LOCK_POLL: Duration = Duration::from_millis(20);

/// Asks for the lock that every program that uses the file holds in some form. An idle
/// program in rollback mode holds none; changes are noticed by [`Stamp`] too.
fn hold(path: &Path) -> Result<File> {
    use rustix::fs::{FlockOperation, fcntl_lock};
    let unreadable = |e: std::io::Error| Error::Io(format!("cannot read {}: {e}", path.display()));
    let (file, lock) = match OpenOptions::new().read(true).write(true).open(path) {
        Ok(file) => (file, FlockOperation::NonBlockingLockExclusive),
        Err(_) => {
            let file = File::open(path).map_err(unreadable)?;
            (file, FlockOperation::NonBlockingLockShared)
        }
    };
    if !file.metadata().map_err(unreadable)?.is_file() {
        return Err(Error::Io(format!("{} is not a file", path.display())));
    }
    let asked = Instant::now();
    while fcntl_lock(&file, lock).is_err() {
        if asked.elapsed() > LOCK_WAIT_MAX {
            return Err(Error::refused(
                "file_in_use",
                format!(
                    "{} is open in another program; close it there first",
                    path.display()
                ),
            ));
        }
        std::thread::sleep(LOCK_POLL);
    }
    Ok(file)
}

fn refuse_hot_journal(path: &Path) -> Result<()> {
    let journal = beside(path, "-journal");
    let Ok(bytes) = read_start(&journal) else {
        return Ok(());
    };
    if bytes != JOURNAL_MAGIC {
        // Emptied or overwritten with zeros: how a finished journal may be left.
        return Ok(());
    }
    Err(Error::refused(
        "hot_journal",
        format!(
            "{} belongs to a transaction that was never finished, and only SQLite can undo it: \
             open the file once with `sqlite3 {} .tables` and import it then",
            journal.display(),
            path.display()
        ),
    ))
}

fn read_start(path: &Path) -> Result<[u8; 8]> {
    use std::os::unix::fs::FileExt;
    let mut start = [0; 8];
    File::open(path)?.read_exact_at(&mut start, 0)?;
    Ok(start)
}

fn not_a_database(path: &Path, error: &Error) -> Error {
    Error::refused(
        "not_a_database",
        format!(
            "{} is not a SQLite database, or is encrypted: {error}",
            path.display()
        ),
    )
}

fn stamps(path: &Path) -> Result<[Option<Stamp>; 2]> {
    let main = stamp(path)?;
    Ok([Some(main), stamp(&beside(path, "-wal")).ok()])
}

fn stamp(path: &Path) -> Result<Stamp> {
    let found = std::fs::metadata(path)?;
    Ok(Stamp {
        bytes: found.len(),
        modified: found.modified()?,
    })
}

/// The copy belongs to us, whatever the original's permissions.
fn copy_file(from: &Path, to: &Path, progress: &Progress) -> Result<()> {
    let mut from = File::open(from)?;
    let mut to = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(to)?;
    // In pieces, so that it shows how far it is; each is still copied by the kernel.
    let synced = EarlySync::begin(&to)?;
    loop {
        let copied = std::io::copy(&mut (&mut from).take(COPY_BYTES), &mut to)?;
        if copied == 0 {
            return synced.finish();
        }
        synced.note();
        progress.add(copied);
    }
}

fn beside(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

fn object(object: &str, reason: &'static str, message: &str) -> Objection {
    Objection {
        object: object.to_owned(),
        reason,
        message: message.to_owned(),
    }
}
