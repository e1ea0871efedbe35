//! Whether a word in double quotes that names no column is a string, as in SQLite, or an error, as in libSQL (ADR 417).

use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering::Relaxed};

static IS_STRICT: AtomicBool = AtomicBool::new(false);
static STATEMENTS: AtomicU64 = AtomicU64::new(0);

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

/// Sets the node's choice.
pub fn set_strict(on: bool) {
    IS_STRICT.store(on, Relaxed);
}

/// Returns how many statements have run with such a string since the process started.
pub fn statements() -> u64 {
    STATEMENTS.load(Relaxed)
}

pub(crate) fn count_statement() {
    STATEMENTS.fetch_add(1, Relaxed);
}

pub(crate) fn is_strict(own: Option<&Strictness>) -> bool {
    match own.map_or(0, |it| it.0.load(Relaxed)) {
        0 => IS_STRICT.load(Relaxed),
        own => own == 2,
    }
}
