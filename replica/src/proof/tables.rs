//! How far a consistency check has come in each table, for people who watch it. No verdict depends on it.

use std::collections::BTreeMap;

/// One table in the check that runs, or in the last one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TableProgress {
    /// Rows of this node that were compared.
    pub rows: u64,
    /// Every rowid was compared.
    pub is_complete: bool,
    /// A range was unequal.
    pub differs: bool,
}

/// The tables that the check has reached, by their names in lower case.
pub type Tables = BTreeMap<String, TableProgress>;
