//! The options of a statement, which travel beside its text.
//!
//! The text belongs to the client and may contain any comment, so no option is ever read from it. The options go with
//! the statement to the primary, and into the journal of its transaction.

use std::sync::Arc;

use crate::value::Value;

/// A statement has at most so many index hints. Later ones are ignored.
pub const HINTS_MAX: usize = 256;

/// How the engine runs one statement.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StatementOptions {
    /// The options under which the text is inspected and planned.
    pub plan: PlanOptions,
    /// If this is set, the result carries MySQL's warnings and counts.
    pub report: Option<OnWarning>,
    /// The statement locks what it reads until its transaction ends. A write locks all its tables.
    pub locks: Option<ReadLocks>,
    /// The statement asks for a piece of a streamed result.
    pub piece: Option<Piece>,
    /// As the first read of a transaction, the statement takes a snapshot that checkpoints wait for.
    pub is_lasting: bool,
    /// The statement frees its transaction from the node's time limits, because that stands for one schema statement.
    pub is_untimed: bool,
    /// The read must agree with the other reads of its transaction that have this option.
    pub repeatable: Option<Repeatable>,
}

/// A plain read of a concurrent MySQL transaction at REPEATABLE READ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Repeatable {
    /// It runs now.
    Now,
    /// It has run before the transaction's first write, on the client's node, and is only noted. On a BEGIN, it names the
    /// snapshot from which the transaction goes on.
    Earlier {
        /// The position of that snapshot, or zero if it is unknown.
        position: u64,
        /// The digest of its rows. Without one, the statement stands for reads of any table that cannot be repeated.
        digest: Option<u64>,
    },
}

/// The options that change what a text is compiled to. Together with the text, they are the key of its cached plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct PlanOptions {
    /// The PRAGMAs that the client has switched on.
    pub switches: Switches,
    /// Whether this write enforces foreign keys, whatever its transaction began with. `PRAGMA foreign_keys` has no
    /// effect inside a transaction, but MySQL's `foreign_key_checks` has. Outside a transaction this must be `None`.
    pub foreign_keys: Option<bool>,
    /// MySQL's USE, FORCE and IGNORE INDEX. The list is never empty.
    pub index_hints: Option<Arc<[Hint]>>,
}

/// The PRAGMAs that the engine lacks. The gate rewrites or refuses a statement whose result they would change.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Switches {
    /// `PRAGMA legacy_alter_table` is on.
    pub legacy_alter_table: bool,
    /// `PRAGMA recursive_triggers` is on.
    pub recursive_triggers: bool,
    /// `PRAGMA case_sensitive_like` is on.
    pub case_sensitive_like: bool,
}

/// A client's wish for the indexes of one table of a statement.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Hint {
    /// The name of the table in the statement.
    pub alias: String,
    /// If true, the keys must not be used. Otherwise no others should be.
    pub excludes: bool,
    /// The columns of each key.
    pub keys: Vec<Vec<String>>,
}

/// What a warning does to its statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnWarning {
    /// The statement goes on, and its report lists the warning.
    Continue,
    /// The warning is the statement's error, as in MySQL's strict mode.
    Fail,
}

/// The locks of a locking read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadLocks {
    /// What the read locks.
    pub extent: Extent,
    /// Whether others may hold the same locks.
    pub mode: LockMode,
    /// What the read does if others hold them.
    pub on_locked: OnLocked,
}

/// What a locking read locks of that which it reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// All of it.
    Everything,
    /// Its tables, as a schema statement would.
    WholeTables,
    /// Nothing of its subqueries.
    OuterQuery,
    /// No rows, but the next row ids of its tables: nobody else inserts there.
    NextIds,
}

/// Whether others may hold the same lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockMode {
    /// Other readers may.
    Shared,
    /// Nobody may.
    Exclusive,
}

/// What a locking read does about a row that another transaction has locked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnLocked {
    /// It waits.
    Wait,
    /// `NOWAIT`
    Fail,
    /// `SKIP LOCKED`
    Skip,
}

/// A piece of a streamed result. Only a transaction that has not written can stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Piece {
    /// The statement is a read, and is answered with its columns and its first rows.
    First,
    /// The statement has no text, and is answered with the next rows of that read.
    Next,
}

impl StatementOptions {
    /// The options of an ordinary statement.
    pub const NONE: &Self = &Self {
        plan: PlanOptions::PLAIN,
        report: None,
        locks: None,
        piece: None,
        is_lasting: false,
        is_untimed: false,
        repeatable: None,
    };

    /// Returns the options of a locking read.
    pub fn locking(extent: Extent, mode: LockMode, on_locked: OnLocked) -> Self {
        Self {
            locks: Some(ReadLocks {
                extent,
                mode,
                on_locked,
            }),
            ..Self::default()
        }
    }

    /// Returns the options of a write that has its own setting for foreign keys, unless that is `None`.
    pub fn with_foreign_keys(mut self, foreign_keys: Option<bool>) -> Self {
        self.plan.foreign_keys = foreign_keys;
        self
    }

    /// Returns what the statement does about locked rows.
    pub fn on_locked(&self) -> OnLocked {
        self.locks.map_or(OnLocked::Wait, |locks| locks.on_locked)
    }
}

impl PlanOptions {
    /// The options of a text that means what it says.
    pub const PLAIN: Self = Self {
        switches: Switches::OFF,
        foreign_keys: None,
        index_hints: None,
    };

    /// Returns true if no option is set.
    #[inline]
    pub fn is_plain(&self) -> bool {
        self.switches == Switches::OFF && self.foreign_keys.is_none() && self.index_hints.is_none()
    }

    /// Returns the index hints.
    pub fn hints(&self) -> &[Hint] {
        self.index_hints.as_deref().unwrap_or_default()
    }

    /// Replaces the index hints with the first [`HINTS_MAX`] of these.
    pub fn set_hints(&mut self, hints: impl IntoIterator<Item = Hint>) {
        let hints = Vec::from_iter(hints.into_iter().take(HINTS_MAX));
        self.index_hints = (!hints.is_empty()).then(|| hints.into());
    }

    /// Returns the memory that the hints take.
    pub fn size_bytes(&self) -> usize {
        let of_hint = |hint: &Hint| {
            let names = hint.keys.iter().flatten().chain([&hint.alias]);
            names
                .map(|it| size_of::<String>() + it.len())
                .sum::<usize>()
        };
        self.hints().iter().map(of_hint).sum()
    }
}

impl Switches {
    /// No PRAGMA is on.
    pub const OFF: Self = Self {
        legacy_alter_table: false,
        recursive_triggers: false,
        case_sensitive_like: false,
    };
}

impl OnLocked {
    /// Returns the values for a BEGIN that takes the turn on behalf of such a read.
    pub fn begin_values(self) -> Vec<Value> {
        match self {
            Self::Wait => Vec::new(),
            Self::Fail => vec!["nowait".into()],
            Self::Skip => vec!["skip".into()],
        }
    }

    /// Reads what [`Self::begin_values`] has returned.
    pub fn of_begin(values: &[Value]) -> Self {
        match values.first().and_then(Value::as_text) {
            Some("nowait") => Self::Fail,
            Some("skip") => Self::Skip,
            _ => Self::Wait,
        }
    }
}
