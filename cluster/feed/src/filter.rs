//! Which tables subscribers want, and in which form.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_engine::names;
use tidegate_sql::builtins::OWN_TABLES;

/// What one subscriber wants, or several together.
#[derive(Debug, Clone, Default)]
pub(crate) struct Filter(BTreeMap<Form, Tables>);

/// What events carry beside the rowid: the parameters of the same names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Form {
    pub(crate) rows: bool,
    pub(crate) keys: bool,
    pub(crate) generated: bool,
    pub(crate) decimals: bool,
}

/// A set of tables, by their folded names.
#[derive(Debug, Clone, Default)]
pub(crate) struct Tables {
    pub(crate) all: bool,
    pub(crate) named: BTreeSet<String>,
}

impl Filter {
    pub(crate) fn new(form: Form, tables: Tables) -> Self {
        Self([(form, tables)].into())
    }

    /// The forms in which a table is wanted.
    pub(crate) fn forms(&self, table: &str) -> impl Iterator<Item = Form> {
        let wanted = self.0.iter().filter(move |(_, tables)| tables.has(table));
        wanted.map(|(form, _)| *form)
    }

    pub(crate) fn has(&self, table: &str) -> bool {
        is_public(table) && self.forms(table).next().is_some()
    }

    pub(crate) fn has_all(&self) -> bool {
        self.0.values().any(|tables| tables.all)
    }

    pub(crate) fn wants_keys(&self) -> bool {
        self.0.keys().any(|form| form.keys)
    }

    /// A name can come more than once.
    pub(crate) fn named(&self) -> impl Iterator<Item = &String> {
        self.0.values().flat_map(|tables| &tables.named)
    }

    pub(crate) fn add(&mut self, other: &Self) {
        for (form, tables) in &other.0 {
            self.0.entry(*form).or_default().add(tables);
        }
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

/// False for the tables of Tidegate and of the engine, and for temporary tables.
pub(crate) fn is_public(table: &str) -> bool {
    names::is_user(table)
        && !names::is_auxiliary(table)
        && !OWN_TABLES.contains(&table)
        && !names::is_temporary(table)
}
