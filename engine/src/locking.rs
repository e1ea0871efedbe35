//! Concurrent transactions and locks, as the crates above ask for them.
//!
//! The locks of a read are [options](crate::statement_options) of its statement. Each other request is a statement of its
//! own, with parameters, so it reaches the primary as any statement does.
//!
//! Locks turn conflicts into waits, and a lock that was granted excludes others until its holder has ended. Apart from
//! that a suspended transaction goes on only if its replay gives the same rows. Decision 160 has the reasons.

pub(crate) mod manager;
pub(crate) mod phantoms;
pub(crate) mod rewrite;
pub(crate) mod table;
pub(crate) mod terms;

use std::collections::BTreeMap;
use std::time::Duration;

use tidegate_sql::ErrorCode;
use turso_parser::token::TokenType;

use crate::error::{Error, Result};
use crate::result::Params;
pub use crate::statement_options::{Extent, LockMode, OnLocked, ReadLocks};
use crate::stored_text::words;
use crate::value::Value;

/// Begins a transaction that cannot commit once a schema statement has failed. So those need no savepoint, for which the
/// engine would copy its schema.
pub const BEGIN_WHOLE: &str = "BEGIN IMMEDIATE TRANSACTION tidegate_whole";

/// This ends the errors of those who wait for the turn, and of those who lose it.
pub(crate) const TURN_ADVICE: &str = "; serial transactions take turns, but concurrent ones wait only for the rows \
                                      that they share";

const COMMAND_PREFIX: &str = "PRAGMA tidegate_lock_";
const GET: &str = "PRAGMA tidegate_lock_get";
const RELEASE: &str = "PRAGMA tidegate_lock_release";
const RELEASE_ALL: &str = "PRAGMA tidegate_lock_release_all";
const HOLDER: &str = "PRAGMA tidegate_lock_holder";
const LOCK_TABLES: &str = "PRAGMA tidegate_lock_tables";
const LOCK_WRITES: &str = "PRAGMA tidegate_lock_writes";
const UNLOCK_TABLES: &str = "PRAGMA tidegate_lock_release_tables";

/// How a transaction that may write relates to others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Isolation {
    /// One after another, without conflicts.
    Serial,
    /// Concurrent. It is rolled back if anything that it has read or written has changed.
    Serializable,
    /// The same, and it locks the rows that its statements name, as the next ones do.
    SerializableLocking,
    /// Concurrent, for MySQL's REPEATABLE READ. Plain reads protect nothing. They see the newest commit, unless they are
    /// [`Repeatable`](crate::statement_options::Repeatable).
    ReadCommitted,
    /// Concurrent, for MySQL's READ COMMITTED. Its writes and locking reads stand for the rows that they found, whatever
    /// they would find now.
    RowsOnly,
}

/// A request about locks that belong to the session and outlast its transactions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LockCommand {
    /// Takes a named lock, or takes it once more. Answers 1, or 0 at the timeout.
    Get {
        /// The lock.
        name: String,
        /// How long to wait for it.
        timeout: Duration,
    },
    /// Releases a named lock once. Answers 1, 0 if another session holds it, NULL if none does.
    Release {
        /// The lock.
        name: String,
    },
    /// Releases all named locks. Answers how often they had been taken.
    ReleaseAll,
    /// Answers the session id of the holder of a named lock, or NULL. For a session without an activity it is its
    /// [owner number](crate::Session::lock_owner).
    Holder {
        /// The lock.
        name: String,
    },
    /// Locks tables, in the place of those that the session had locked.
    LockTables {
        /// Their names in the engine.
        tables: Vec<(String, LockMode)>,
        /// Serial transactions of other sessions wait too.
        serial: bool,
    },
    /// Keeps all other sessions from writing and committing, in the place of the tables that the session had locked.
    /// Its result has the position at which the database stands still.
    LockWrites,
    /// Releases the tables, or the writes.
    UnlockTables,
}

/// A session that waits for a lock.
#[derive(Debug, Clone)]
pub struct LockWait {
    /// Its [owner number](crate::Session::lock_owner).
    pub waiter: u64,
    /// The sessions that it waits for.
    pub holders: Vec<u64>,
    /// What it waits for, in words.
    pub resource: String,
    /// For how long.
    pub waited: Duration,
}

/// Numbers about suspended transactions and locks.
#[derive(Debug, Clone, Default)]
pub struct TransactionStats {
    /// Transactions that are suspended now.
    pub suspended: u64,
    /// Sessions that wait for a lock now.
    pub waiting: u64,
    /// Locks that are held now.
    pub locks: u64,
    /// Bytes that journals and locks take now.
    pub memory_bytes: u64,
    /// Counts of `suspend`, `resume`, `group_commit`, `conflict`, `deadlock`, `lock_wait`, `lock_timeout`,
    /// `table_lock_expired`, `whole`, `overlap`, `statement_on_copy`, `copy_opened` and `read_of_first_snapshot`.
    pub events: BTreeMap<&'static str, u64>,
    /// Transactions that had to keep the write lock, by reason.
    pub pinned: BTreeMap<&'static str, u64>,
}

impl Isolation {
    /// The statement that begins such a transaction, with [`Self::begin_params`].
    pub fn begin_sql(self) -> &'static str {
        match self {
            Self::Serial => "BEGIN IMMEDIATE TRANSACTION tidegate_serial",
            Self::Serializable | Self::SerializableLocking => {
                "BEGIN IMMEDIATE TRANSACTION tidegate_serializable"
            }
            Self::ReadCommitted | Self::RowsOnly => {
                "BEGIN IMMEDIATE TRANSACTION tidegate_read_committed"
            }
        }
    }

    /// A value tells the kinds apart that share their statement. A primary that knows only the first ignores it.
    pub fn begin_params(self) -> Params {
        match self {
            Self::SerializableLocking | Self::RowsOnly => Params::positional([Value::Integer(1)]),
            _ => Params::default(),
        }
    }

    /// True where locks alone protect what a transaction has read, as in InnoDB.
    pub(crate) fn reads_committed(self) -> bool {
        matches!(self, Self::ReadCommitted | Self::RowsOnly)
    }

    /// True where it locks rows and gives ids as InnoDB does.
    pub(crate) fn locks_named_rows(self) -> bool {
        self.reads_committed() || self == Self::SerializableLocking
    }

    /// True where InnoDB locks gaps.
    pub(crate) fn locks_ranges(self) -> bool {
        self.locks_named_rows() && self != Self::RowsOnly
    }

    /// The isolation that a BEGIN names.
    pub(crate) fn named_by(sql: &str, params: &Params) -> Option<Self> {
        let all = [Self::Serial, Self::Serializable, Self::ReadCommitted];
        let named = all.into_iter().find(|kind| kind.begin_sql() == sql)?;
        Some(match (named, params.positional.is_empty()) {
            (Self::Serializable, false) => Self::SerializableLocking,
            (Self::ReadCommitted, false) => Self::RowsOnly,
            _ => named,
        })
    }
}

impl LockCommand {
    /// The statement that carries it.
    pub fn to_statement(&self) -> (&'static str, Params) {
        let (sql, values) = match self {
            Self::Get { name, timeout } => {
                let ms = i64::try_from(timeout.as_millis()).unwrap_or(i64::MAX);
                (GET, vec![name.as_str().into(), ms.into()])
            }
            Self::Release { name } => (RELEASE, vec![name.as_str().into()]),
            Self::ReleaseAll => (RELEASE_ALL, Vec::new()),
            Self::Holder { name } => (HOLDER, vec![name.as_str().into()]),
            Self::LockTables { tables, serial } => {
                let mut values = vec![Value::Integer(i64::from(*serial))];
                for (name, mode) in tables {
                    let writes = i64::from(*mode == LockMode::Exclusive);
                    values.extend([name.as_str().into(), Value::Integer(writes)]);
                }
                (LOCK_TABLES, values)
            }
            Self::LockWrites => (LOCK_WRITES, Vec::new()),
            Self::UnlockTables => (UNLOCK_TABLES, Vec::new()),
        };
        (sql, Params::positional(values))
    }

    /// The reverse of [`Self::to_statement`].
    pub(crate) fn parse(sql: &str, params: &Params) -> Result<Self> {
        use Value::{Integer, Text};
        let table = |pair: &[Value]| match pair {
            [Text(name), Integer(0)] => Some((name.clone(), LockMode::Shared)),
            [Text(name), Integer(1)] => Some((name.clone(), LockMode::Exclusive)),
            _ => None,
        };
        let command = match (sql, params.positional.as_slice()) {
            (GET, [Text(name), Integer(ms)]) => u64::try_from(*ms).ok().map(|ms| Self::Get {
                name: name.clone(),
                timeout: Duration::from_millis(ms),
            }),
            (RELEASE, [Text(name)]) => Some(Self::Release { name: name.clone() }),
            (RELEASE_ALL, []) => Some(Self::ReleaseAll),
            (HOLDER, [Text(name)]) => Some(Self::Holder { name: name.clone() }),
            (LOCK_TABLES, [Integer(serial), pairs @ ..]) => {
                let tables: Option<Vec<_>> = pairs.chunks(2).map(table).collect();
                let serial = *serial != 0;
                tables.map(|tables| Self::LockTables { tables, serial })
            }
            (LOCK_WRITES, []) => Some(Self::LockWrites),
            (UNLOCK_TABLES, []) => Some(Self::UnlockTables),
            _ => None,
        };
        command.ok_or_else(|| Error::Sql {
            code: ErrorCode::Misuse,
            message: "this lock command is unknown, or its parameters do not fit it".into(),
        })
    }
}

impl From<LockMode> for table::Mode {
    fn from(mode: LockMode) -> Self {
        match mode {
            LockMode::Shared => Self::Shared,
            LockMode::Exclusive => Self::Exclusive,
        }
    }
}

/// True for the text of a [`LockCommand`].
pub fn is_lock_command(sql: &str) -> bool {
    sql.starts_with(COMMAND_PREFIX)
}

/// For a BEGIN that takes the write lock: false if it is EXCLUSIVE, or names its [`Isolation`] already.
pub fn may_be_concurrent(sql: &str) -> bool {
    Isolation::named_by(sql, &Params::default()).is_none()
        && !words(sql).any(|(kind, _)| kind == TokenType::TK_EXCLUSIVE)
}
