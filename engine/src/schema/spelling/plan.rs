//! What the schema table should say. Pure, but for finding out which pages are in use.
//!
//! Version 0.1.0 let the engine use imported names as they were. Statements then did their work on
//! pages and in memory, and left the row of the schema table behind:
//!
//! | statement | what is left |
//! |---|---|
//! | `DROP TABLE`, `DROP INDEX` | a row whose root page is free, or belongs to another object now |
//! | the same, and a new object of that name | two rows of one name: the folded one lives |
//! | `ALTER TABLE … RENAME TO` | the old name, beside a statement that has the new one |

use std::collections::{BTreeMap, BTreeSet};

use crate::ddl::{DdlEffect, fold};
use crate::error::{Error, Result};
use crate::names;
use crate::schema::{automatic_indexes, trigger_names};
use crate::sqlite_file::{Pages, SchemaRow, tree};

/// A row of the schema table.
pub(super) struct Stored {
    row: SchemaRow,
    /// First page of a table or index; 0 for views and triggers.
    root: u32,
    /// The name by which statements knew it last.
    known_as: String,
}

/// Names that a row should have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Wanted {
    pub name: String,
    pub table: String,
}

/// True when a name is not as the engine looks it up.
pub(super) fn is_spelled(name: &str) -> bool {
    name.bytes().any(|byte| byte.is_ascii_uppercase())
}

impl Stored {
    pub fn new(row: SchemaRow, root: u32) -> Self {
        let declared = match (row.kind.as_str(), &row.sql) {
            ("table", Some(sql)) => match DdlEffect::of(sql) {
                Ok(DdlEffect::CreateTable(name)) => Some(name),
                _ => None,
            },
            ("trigger", Some(sql)) => Some(trigger_names::real_name(&row.name, sql)),
            _ => None,
        };
        let known_as = declared.unwrap_or_else(|| fold(&row.name));
        Self {
            row,
            root,
            known_as,
        }
    }

    /// True for a row as only a foreign file has it.
    pub fn is_spelled(&self) -> bool {
        is_spelled(&self.row.name) || is_spelled(&self.row.table)
    }

    /// True for a row that [`plan`] changes.
    pub fn needs_repair(&self) -> bool {
        self.is_spelled()
            || self.row.kind == "trigger" && self.known_as != self.row.name
            || self.row.sql.is_none()
                && automatic_indexes::is_misnamed(&self.row.name, &self.row.table)
    }

    /// Triggers have names of their own; tables, indexes and views share theirs.
    fn place(&self) -> (bool, &str) {
        (self.row.kind == "trigger", &self.known_as)
    }
}

/// Pages that cannot be the first one of a living object: free ones, and the inner ones of every
/// tree. The trees of dropped objects are left out, whose pages are others' now.
pub(super) fn pages_in_use(pages: &Pages, stored: &[Stored]) -> Result<BTreeSet<u32>> {
    let mut used: BTreeSet<u32> = pages.free_pages()?.into_iter().collect();
    let roots: Vec<u32> = stored.iter().map(|s| s.root).filter(|r| *r > 0).collect();
    for root in roots {
        if !used.contains(&root) {
            // What is no tree any more has no children.
            used.extend(tree::children(pages, root).unwrap_or_default());
        }
    }
    Ok(used)
}

/// The names each row should have, or `None` for a row that should not be there. An error where that
/// cannot be told.
pub(super) fn plan(stored: &[Stored], used: &BTreeSet<u32>) -> Result<Vec<Option<Wanted>>> {
    let living = stored.iter().filter(|s| !s.is_spelled());
    let living_roots: BTreeSet<u32> = living.clone().map(|s| s.root).filter(|r| *r > 0).collect();
    let living_names: BTreeSet<(bool, &str)> = living.map(Stored::place).collect();
    let is_left_over = |s: &Stored| {
        let no_page = used.contains(&s.root) || living_roots.contains(&s.root);
        s.is_spelled() && (no_page || living_names.contains(&s.place()))
    };
    let tables = || stored.iter().filter(|s| s.row.kind == "table");
    let dropped: BTreeSet<&str> = tables()
        .filter(|s| is_left_over(s))
        .map(|s| s.row.name.as_str())
        .collect();
    let renamed: BTreeMap<&str, &str> = tables()
        .filter(|s| s.is_spelled() && !is_left_over(s))
        .map(|s| (s.row.name.as_str(), s.known_as.as_str()))
        .collect();
    let triggers = (0..)
        .zip(stored)
        .filter(|(_, s)| s.row.kind == "trigger" && !is_left_over(s));
    let triggers = trigger_names::living(triggers.map(|(at, s)| (s.known_as.clone(), at)));
    let wanted = |(at, s): (usize, &Stored)| {
        let is_replaced = s.row.kind == "trigger" && !triggers.contains(&at);
        if is_replaced || is_left_over(s) || dropped.contains(s.row.table.as_str()) {
            return None;
        }
        let table = renamed.get(s.row.table.as_str());
        let table = table.map_or_else(|| fold(&s.row.table), |name| (*name).to_owned());
        let name = match (s.row.kind.as_str(), &s.row.sql) {
            ("table" | "trigger", _) => s.known_as.clone(),
            ("index", None) => automatic_indexes::name_in(&table, &s.row.name),
            _ => fold(&s.row.name),
        };
        Some(Wanted { name, table })
    };
    let wanted: Vec<Option<Wanted>> = stored.iter().enumerate().map(wanted).collect();
    check(stored, &wanted)?;
    Ok(wanted)
}

/// Every object has a name of its own, and every index and trigger a table.
fn check(stored: &[Stored], wanted: &[Option<Wanted>]) -> Result<()> {
    let mut seen = BTreeSet::new();
    let mut tables = BTreeSet::new();
    let both = || {
        stored
            .iter()
            .zip(wanted)
            .filter_map(|(s, w)| Some((s, w.as_ref()?)))
    };
    for (s, wanted) in both() {
        if !seen.insert((s.row.kind == "trigger", &wanted.name)) {
            return Err(Error::Corrupt(format!("there are two {}", wanted.name)));
        }
        if s.row.kind == "table" || s.row.kind == "view" {
            tables.insert(&wanted.name);
        }
    }
    let of_nothing =
        both().find(|(_, w)| !tables.contains(&w.table) && !names::is_reserved(&w.table));
    match of_nothing {
        Some((s, wanted)) => Err(Error::Corrupt(format!(
            "{} {} belongs to {}, which is not there",
            s.row.kind, wanted.name, wanted.table
        ))),
        None => Ok(()),
    }
}
