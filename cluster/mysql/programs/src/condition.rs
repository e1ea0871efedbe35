//! Errors and warnings as handlers see them.

use std::collections::BTreeSet;

use parking_lot::Mutex;
use tidegate_mysql_functions::errors::{self, Code};
use tidegate_mysql_functions::warnings::Level;
use tidegate_mysql_schema::types::MysqlError;

/// The server acts on these numbers: it retries, rolls back or disconnects. SIGNAL cannot raise them.
pub(crate) const RESERVED: [Code; 4] = [
    errors::LOCK_DEADLOCK,
    errors::TABLE_DEF_CHANGED,
    errors::SERVER_SHUTDOWN,
    errors::CON_COUNT,
];
/// No handler catches these either. An indeterminate commit is an unknown error.
const FATAL: [Code; 5] = [
    errors::QUERY_INTERRUPTED,
    errors::QUERY_TIMEOUT,
    errors::NOT_SUPPORTED_YET,
    errors::UNKNOWN_ERROR,
    errors::OUT_OF_RESOURCES,
];

/// An error, a warning or a note.
#[derive(Debug, Clone)]
pub struct Condition {
    /// Its number, SQLSTATE and text.
    pub error: MysqlError,
    /// An error has no level.
    pub level: Option<Level>,
}

impl Condition {
    pub(crate) fn is_fatal(&self) -> bool {
        self.level.is_none() && RESERVED.iter().chain(&FATAL).any(|it| self.error.is(*it))
    }
}

/// What a handler is declared for. The more specific patterns come first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Pattern {
    Number(u16),
    State(String),
    NotFound,
    Exception,
    Warning,
}

impl Pattern {
    pub fn matches(&self, Condition { error, level }: &Condition) -> bool {
        let is_of = |class: &str| error.state.starts_with(class);
        match self {
            Self::Number(number) => error.number == *number,
            Self::State(state) => error.state == state.as_str(),
            Self::NotFound => is_of("02"),
            Self::Exception => level.is_none() && !is_of("01") && !is_of("02"),
            Self::Warning => is_of("01") || *level == Some(Level::Warning),
        }
    }
}

/// Returns a SQLSTATE that lasts as long as the process, as an error needs it. Past the limit only its class is kept.
pub(crate) fn lasting(state: &str) -> &'static str {
    const STATES_MAX: usize = 100_000;
    static STATES: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut all = STATES.lock();
    let state = match all.len() < STATES_MAX || all.contains(state) {
        true => state.to_owned(),
        false => format!("{state:.2}000"),
    };
    let known = all.get(state.as_str()).copied();
    let state: &'static str = known.unwrap_or_else(|| &*state.leak());
    all.insert(state);
    state
}
