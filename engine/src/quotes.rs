//! Whether a word in double quotes that names no column is an error, as in libSQL, or a string, as in SQLite (ADR 417).

use std::sync::atomic::{AtomicU8, AtomicU64, Ordering::Relaxed};

static STATEMENTS: AtomicU64 = AtomicU64::new(0);

/// What holds for one statement of a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rule {
    /// Such a word is an error.
    Strict,
    /// It is a string only in the definition of a table, an index, a view or a trigger, as a dump needs it.
    StrictOutsideDefinitions,
    /// It is a string.
    Lenient,
}

/// The choice of one database. By default it follows the node.
#[derive(Debug, Default)]
pub struct Strictness(AtomicU8);

impl Strictness {
    /// Takes effect at the next statement.
    pub fn set(&self, is_strict: Option<bool>) {
        self.0
            .store(is_strict.map_or(0, |it| 1 + u8::from(it)), Relaxed);
    }
}

/// Returns how many statements have run with such a string since the process started.
pub fn statements() -> u64 {
    STATEMENTS.load(Relaxed)
}

pub(crate) fn count_statement() {
    STATEMENTS.fetch_add(1, Relaxed);
}

/// Returns the rule of a database, in a transaction that may have exempted its definitions.
pub(crate) fn rule(
    own: Option<&Strictness>,
    is_node_strict: bool,
    has_strict_definitions: bool,
) -> Rule {
    let is_strict = match own.map_or(0, |it| it.0.load(Relaxed)) {
        0 => is_node_strict,
        own => own == 2,
    };
    match (is_strict, has_strict_definitions) {
        (true, true) => Rule::Strict,
        (true, false) => Rule::StrictOutsideDefinitions,
        (false, _) => Rule::Lenient,
    }
}
