//! Foreign keys as queries.
//!
//! Migration tools switch foreign keys off, rebuild tables and then ask for orphans with `PRAGMA
//! foreign_key_check`, which the engine does not know. Its silence would tell them that there are none. So the
//! gate asks each foreign key of the schema itself. The same queries decide where the engine miscounts
//! violations (`threads/keys.rs`).

use std::collections::BTreeSet;

use turso_parser::ast::RefAct;

use super::schema_facts::{ForeignKey, SchemaFacts, TableFacts};
use super::types::Affinity;
use crate::error::{Error, Result};
use crate::names;

const NOTHING: &str =
    "SELECT NULL AS \"table\", NULL AS rowid, NULL AS parent, NULL AS fkid WHERE 0";

/// A foreign key with its tables. In its queries the child is `c` and the parent `p`.
#[derive(Clone, Copy)]
pub struct Reference<'f> {
    /// The table that has the key.
    pub child: &'f TableFacts,
    /// The key.
    pub key: &'f ForeignKey,
    facts: &'f SchemaFacts,
    is_parent_dropped: bool,
}

impl SchemaFacts {
    /// Every foreign key.
    pub fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        self.tables().flat_map(|child| self.references_of(child))
    }

    /// The query of `PRAGMA foreign_key_check`, in which a key that does not fit its parent has only orphans.
    pub fn orphans_query(&self) -> String {
        orphans_of(self, self.tables().collect())
    }

    /// The tables that a [mixed](Reference::is_mixed) key refers to.
    pub fn parents_of_mixed_keys(&self) -> &[String] {
        self.parents_of_mixed_keys
            .get_or_init(|| parents_of(self.references().filter(Reference::is_mixed)))
    }

    /// Takes those over from facts that differ only in the tables of these folded names, if they are known there.
    pub(super) fn follow_mixed_keys(&mut self, earlier: &Self, tables: &BTreeSet<String>) {
        let Some(known) = earlier.parents_of_mixed_keys.get() else {
            return;
        };
        let changed = tables.iter().filter_map(|name| self.table(name));
        let parents = tables
            .iter()
            .cloned()
            .chain(known.iter().map(|it| it.to_ascii_lowercase()));
        let parents = BTreeSet::from_iter(parents);
        let children = parents
            .iter()
            .flat_map(|it| self.children_of(it))
            .chain(changed);
        let mixed = children
            .flat_map(|it| self.references_of(it))
            .filter(Reference::is_mixed);
        self.parents_of_mixed_keys = parents_of(mixed).into();
    }

    /// Released versions could drop a column and leave its key behind. Such a key means nothing.
    fn references_of<'f>(
        &'f self,
        child: &'f TableFacts,
    ) -> impl DoubleEndedIterator<Item = Reference<'f>> {
        let keys = child.foreign_keys.iter();
        keys.filter(|key| child.has_columns(&key.columns))
            .map(move |key| Reference {
                child,
                key,
                facts: self,
                is_parent_dropped: false,
            })
    }
}

fn parents_of<'f>(keys: impl Iterator<Item = Reference<'f>>) -> Vec<String> {
    Vec::from_iter(BTreeSet::from_iter(keys.map(|it| it.key.parent.clone())))
}

impl TableFacts {
    fn has_columns(&self, names: &[String]) -> bool {
        let is_known = |name: &String| self.columns.iter().any(|known| names::same(known, name));
        names.iter().all(is_known)
    }

    fn is_numeric(&self, column: &str) -> bool {
        let mut columns = self.columns.iter().zip(&self.types);
        let found = columns.find(|(name, _)| names::same(name, column));
        // Any other name is the row id.
        found.is_none_or(|(_, declared)| declared.affinity == Affinity::Number)
    }

    /// True when a key names several columns of its parent, whose order may matter to the engine.
    pub(super) fn has_irregular_key(&self) -> bool {
        let mut keys = self.foreign_keys.iter();
        keys.any(|key| key.parent_columns.len() > 1)
    }
}

impl<'f> Reference<'f> {
    /// The key after DROP TABLE of its parent.
    pub fn without_parent(self) -> Self {
        Self {
            is_parent_dropped: true,
            ..self
        }
    }

    /// True when the key refers to the row id, which no UPDATE changes without deleting the row.
    pub fn is_to_row_id(&self) -> bool {
        matches!(self.parent(), Some((parent, [column])) if parent.is_row_id(column))
    }

    /// True when a child column can keep as text what its parent holds as a number, so that `'1'` and `'01'` refer
    /// to 1. The engine can miss such children.
    pub fn is_mixed(&self) -> bool {
        self.mixed_columns().next().is_some()
    }

    /// True when SQLite applies an action of this key to children that the engine misses. It does so only for row
    /// ids, and otherwise reports a violation.
    pub fn acts_on_text(&self) -> bool {
        let acts = |action| !matches!(action, RefAct::NoAction | RefAct::Restrict);
        let has_action = acts(self.key.on_delete) || acts(self.key.on_update);
        has_action && self.is_to_row_id() && self.is_mixed()
    }

    /// For each mixed column, a query that has a row if the column holds text. An index answers it at once.
    pub fn text_probes(&self) -> impl Iterator<Item = String> {
        let child = names::quote(&self.child.name);
        self.mixed_columns().map(move |column| {
            let column = names::quote(column);
            format!("SELECT 1 FROM {child} WHERE {column} >= '' AND {column} < x'' LIMIT 1")
        })
    }

    fn mixed_columns(&self) -> impl Iterator<Item = &'f String> {
        let (child, key) = (self.child, self.key);
        self.parent()
            .into_iter()
            .flat_map(move |(parent, columns)| {
                let pairs = columns.iter().zip(&key.columns);
                pairs.filter_map(move |(p, c)| {
                    (parent.is_numeric(p) && !child.is_numeric(c)).then_some(c)
                })
            })
    }

    /// The row id and the key of each orphan.
    pub fn orphans(&self) -> String {
        let values = columns_of("c", &self.key.columns);
        format!("SELECT {}, {values} {}", self.row_id(), self.orphan_rows())
    }

    /// The same for the child row `?1`.
    pub fn orphan(&self) -> String {
        format!("{} AND {} = ?1", self.orphans(), self.row_id())
    }

    /// The key of the parent row `?1`.
    pub fn parent_key(&self) -> Option<String> {
        let (parent, columns) = self.parent()?;
        Some(format!(
            "SELECT {} FROM {} AS p WHERE p.{} = ?1",
            columns_of("p", columns),
            names::quote(&parent.name),
            names::quote(parent.rowid_name()),
        ))
    }

    /// The row ids of the children of the parent row `?1`.
    pub fn children(&self) -> Option<String> {
        let (parent, columns) = self.parent()?;
        Some(format!(
            "SELECT {} FROM {} AS p CROSS JOIN {} AS c WHERE p.{} = ?1 AND {}",
            self.row_id(),
            names::quote(&parent.name),
            names::quote(&self.child.name),
            names::quote(parent.rowid_name()),
            self.equal(columns, "c"),
        ))
    }

    /// A query with a row for each child whose parent exists.
    pub fn rows_with_parent(&self) -> Option<String> {
        let (parent, columns) = self.parent()?;
        Some(format!(
            "SELECT 1 FROM {} AS c WHERE (SELECT 1 FROM {} AS p WHERE {}) IS NOT NULL",
            names::quote(&self.child.name),
            names::quote(&parent.name),
            self.equal(columns, "+c"),
        ))
    }

    /// The row id of every child, and that of its parent or NULL.
    pub fn children_with_parents(&self) -> Option<String> {
        let (parent, columns) = self.parent()?;
        Some(format!(
            "SELECT {}, (SELECT p.{} FROM {} AS p WHERE {}) FROM {} AS c",
            self.row_id(),
            names::quote(parent.rowid_name()),
            names::quote(&parent.name),
            self.equal(columns, "+c"),
            names::quote(&self.child.name),
        ))
    }

    fn row_id(&self) -> String {
        format!("c.{}", names::quote(self.child.rowid_name()))
    }

    /// FROM and WHERE. As in SQLite, a child's value is converted to the type of the parent's column; `+` takes
    /// its own type away.
    fn orphan_rows(&self) -> String {
        let is_set = |column: &String| format!("c.{} IS NOT NULL", names::quote(column));
        let mut conditions: Vec<String> = self.key.columns.iter().map(is_set).collect();
        conditions.extend(self.parent().map(|(parent, columns)| {
            let (parent, equal) = (names::quote(&parent.name), self.equal(columns, "+c"));
            format!("(SELECT 1 FROM {parent} AS p WHERE {equal}) IS NULL")
        }));
        let child = names::quote(&self.child.name);
        format!("FROM {child} AS c WHERE {}", conditions.join(" AND "))
    }

    fn equal(&self, parent_columns: &[String], child: &str) -> String {
        let pairs = parent_columns.iter().zip(&self.key.columns);
        let equal: Vec<String> = pairs
            .map(|(p, c)| format!("p.{} = {child}.{}", names::quote(p), names::quote(c)))
            .collect();
        equal.join(" AND ")
    }

    /// The table and the columns referred to. `None` when the parent does not exist or does not fit: then
    /// every row that refers to it is an orphan.
    fn parent(&self) -> Option<(&'f TableFacts, &'f [String])> {
        let parent = self.facts.table(&self.key.parent)?;
        let columns = match self.key.parent_columns.as_slice() {
            [] => parent.primary_key.as_slice(),
            named => named,
        };
        let exist =
            parent.has_columns(columns) || matches!(columns, [one] if parent.is_row_id(one));
        let fits = exist && columns.len() == self.key.columns.len();
        (fits && !self.is_parent_dropped).then_some((parent, columns))
    }
}

fn columns_of(table: &str, columns: &[String]) -> String {
    let named = |column: &String| format!("{table}.{}", names::quote(column));
    columns.iter().map(named).collect::<Vec<_>>().join(", ")
}

/// `PRAGMA foreign_key_check` for one table, or for all.
pub(super) fn check_query(facts: &SchemaFacts, table: Option<&str>) -> Result<String> {
    let tables: Vec<&TableFacts> = match table {
        None => facts.tables().collect(),
        Some(name) => match facts.table(name) {
            Some(table) => vec![table],
            None => return Err(Error::sql(format!("no such table: {name}"))),
        },
    };
    let mut references = tables.iter().flat_map(|child| facts.references_of(child));
    match references.find(|it| it.parent().is_none() && facts.table(&it.key.parent).is_some()) {
        Some(Reference { child, key, .. }) => Err(Error::sql(format!(
            "foreign key mismatch - {} referencing {}",
            names::quote(&child.name),
            names::quote(&key.parent)
        ))),
        None => Ok(orphans_of(facts, tables)),
    }
}

fn orphans_of(facts: &SchemaFacts, tables: Vec<&TableFacts>) -> String {
    let mut orphans = Vec::new();
    for child in tables {
        // SQLite numbers the keys of a table from the last one declared.
        for (number, reference) in facts.references_of(child).rev().enumerate() {
            orphans.push(format!(
                "SELECT {} AS \"table\", {} AS rowid, {} AS parent, {number} AS fkid {}",
                names::literal(&child.name),
                reference.row_id(),
                names::literal(&reference.key.parent),
                reference.orphan_rows(),
            ));
        }
    }
    if orphans.is_empty() {
        return NOTHING.to_owned();
    }
    orphans.join(" UNION ALL ")
}
