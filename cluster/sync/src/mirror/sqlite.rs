//! SQLite's connection to a mirror, and the limits under which it writes.

use std::path::Path;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, OpenFlags};
use tidegate_engine::memory::Reservation;
use tidegate_engine::{Error, Result};

use crate::node::Settings;
use crate::twins::{BASE_FILES, PAGE_BYTES};

/// All connections together may take this part of the node's memory.
const MEMORY_DIVISOR: u64 = 4;

pub(super) struct Sqlite {
    pub connection: Connection,
    _memory: Reservation,
}

impl Sqlite {
    /// Opens the mirror in this directory, and its twin.
    pub fn open_both(dir: &Path, settings: &Settings, cache_bytes: usize) -> Result<[Self; 2]> {
        let [own, twin] = BASE_FILES.map(|name| Self::open(&dir.join(name), settings, cache_bytes));
        Ok([own?, twin?])
    }

    /// Nothing is synced, because a start discards all mirrors. Nothing is checkpointed, because clients read the base.
    fn open(path: &Path, settings: &Settings, cache_bytes: usize) -> Result<Self> {
        let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
        let connection = Connection::open_with_flags(path, flags).map_err(failed)?;
        connection
            .set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)
            .map_err(failed)?;
        connection.set_prepared_statement_cache_capacity(128);
        let pragmas = format!(
            "PRAGMA hard_heap_limit = {}; PRAGMA locking_mode = EXCLUSIVE; PRAGMA page_size = {PAGE_BYTES}; \
             PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 0; PRAGMA secure_delete = ON; \
             PRAGMA foreign_keys = OFF; PRAGMA ignore_check_constraints = ON; PRAGMA trusted_schema = OFF; \
             PRAGMA cache_size = {}; PRAGMA max_page_count = {}",
            settings.memory / MEMORY_DIVISOR,
            cache_bytes / PAGE_BYTES,
            settings.bytes_max / PAGE_BYTES as u64,
        );
        connection.execute_batch(&pragmas).map_err(failed)?;
        let mut memory = Reservation::default();
        // The sorter may take as much as the cache.
        memory.resize(2 * cache_bytes);
        Ok(Self {
            connection,
            _memory: memory,
        })
    }
}

/// [`Error::Diverging`] says that SQLite does not take a definition, or a row under it.
pub(super) fn failed(error: rusqlite::Error) -> Error {
    match error.sqlite_error_code() {
        Some(ErrorCode::DiskFull) => Error::TooLarge(
            "the database is too large for embedded replicas: its mirror exceeds sync.max_size, or the primary's free disk space".to_owned(),
        ),
        Some(ErrorCode::OutOfMemory) => Error::Overloaded("the primary lacks memory for the mirror (node.memory)".to_owned()),
        None | Some(ErrorCode::Unknown | ErrorCode::ConstraintViolation | ErrorCode::TypeMismatch | ErrorCode::TooBig) => Error::Diverging(error.to_string()),
        Some(_) => Error::Io(format!("the mirror: {error}")),
    }
}
