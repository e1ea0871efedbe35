//! Which tables subscribers want, and in which form.

use std::collections::BTreeSet;

use tidegate_engine::names;
use tidegate_mysql_schema::mark::Mark;
use tidegate_sql::builtins::OWN_TABLES;

/// What one subscriber wants, or several together.
#[derive(Debug, Clone, Default)]
pub(crate) struct Filter {
    /// Tables whose events carry the rowid only.
    pub(crate) rowids: Tables,
    /// Tables whose events carry the row as well.
    pub(crate) rows: Tables,
}

/// A set of tables, by their folded names.
#[derive(Debug, Clone, Default)]
pub(crate) struct Tables {
    pub(crate) all: bool,
    pub(crate) named: BTreeSet<String>,
}

impl Filter {
    pub(crate) fn has(&self, table: &str) -> bool {
        is_public(table) && (self.rowids.has(table) || self.rows.has(table))
    }

    pub(crate) fn has_all(&self) -> bool {
        self.rowids.all || self.rows.all
    }

    pub(crate) fn named(&self) -> impl Iterator<Item = &String> {
        self.rowids.named.union(&self.rows.named)
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.rowids.add(&other.rowids);
        self.rows.add(&other.rows);
    }
}

impl Tables {
    pub(crate) fn has(&self, table: &str) -> bool {
        self.all || self.named.contains(table)
    }

    fn add(&mut self, other: &Self) {
        self.all |= other.all;
        self.named.extend(other.named.iter().cloned());
    }
}

/// False for the tables of Tidegate and of the engine, and for temporary tables of MySQL clients.
pub(crate) fn is_public(table: &str) -> bool {
    names::is_user(table)
        && !names::is_auxiliary(table)
        && !OWN_TABLES.contains(&table)
        && !names::is_temporary(table)
        && Mark::read(table).is_none()
}
