//! A WITH table that is read more than once.
//!
//! The engine makes its rows where they are read, and two readers can get into each other's way:
//!
//! - `WITH s AS (…), ranked AS (SELECT (SELECT count(*) FROM s WHERE total > x.total) FROM (SELECT * FROM s) x)
//!   SELECT * FROM ranked` ends after the first row, because the inner reader takes the rows of the outer one;
//! - `…, share AS (SELECT s.id, x.total FROM s JOIN (SELECT count(*) AS total FROM s) x) SELECT * FROM share`, where
//!   `s` joins tables, also through a view or another WITH table: one reader fills the hash table of the join for all, and
//!   may run last, or never.
//!
//! A table that is MATERIALIZED is made once for all, which ends both. But the engine ignores that for a table with a
//! correlated subquery, so there each reader gets a table of its own with the same SELECT.

use std::collections::BTreeSet;

use turso_parser::ast::*;

use super::renaming::Renaming;
use super::scope::{self, InScope, Scope};
use super::volatile_tables::is_computed_once;
use crate::error::Result;
use crate::names;
use crate::schema_facts::key;
use crate::walk::{self, Node, Reach, Visitor};
use crate::weights::{count_copy, weight_of};

/// What a WITH clause stands before.
pub(super) enum Reader<'a> {
    Select(&'a mut Select),
    /// INSERT, UPDATE or DELETE.
    Change(&'a mut Stmt),
}

impl Reader<'_> {
    pub fn clause(&mut self) -> Option<&mut Option<With>> {
        match self {
            Self::Select(select) => Some(&mut select.with),
            Self::Change(Stmt::Insert { with, .. } | Stmt::Delete { with, .. }) => Some(with),
            Self::Change(Stmt::Update(update)) => Some(&mut update.with),
            Self::Change(_) => None,
        }
    }

    /// How often a table of this name is read.
    pub fn reads_of(&mut self, table: &Name) -> Result<u64> {
        let mut reads = 0;
        self.walk(&mut Renaming(|name: &Name| {
            reads += u64::from(names::same(name.as_str(), table.as_str()));
            None
        }))?;
        Ok(reads)
    }

    pub fn walk(&mut self, v: &mut impl Visitor) -> Result<()> {
        match self {
            Self::Select(select) => walk::parts_of_select(select, v),
            Self::Change(statement) => walk::statement(statement, v),
        }
    }
}

/// Rewrites a WITH clause before its parts: materializes the tables that another of them reads twice.
pub(super) fn materialize(mut reader: Reader<'_>) -> bool {
    let Some(mut with) = reader.clause().and_then(Option::take) else {
        return false;
    };
    // The WITH tables of the subqueries behind the clause count too.
    let mut read_twice = BTreeSet::new();
    let note = |node: Node<'_>| {
        if let Node::WithTable(table) = node {
            read_twice.extend(read_twice_by(table));
        }
    };
    match &reader {
        Reader::Select(select) => walk::each_node(&**select, Reach::Subqueries, note),
        Reader::Change(statement) => walk::each_node(&**statement, Reach::Subqueries, note),
    }
    let mut changed = false;
    // From the last: a table's readers come after it.
    for table in with.ctes.iter_mut().rev() {
        let name = key(table.tbl_name.as_str());
        if table.materialized != Materialized::Yes && read_twice.contains(&name) {
            table.materialized = Materialized::Yes;
            changed = true;
        }
        read_twice.extend(read_twice_by(table));
    }
    if let Some(clause) = reader.clause() {
        *clause = Some(with);
    }
    changed
}

fn read_twice_by(table: &CommonTableExpr) -> impl Iterator<Item = String> + use<> {
    let reads = weight_of(&table.select).reads.into_iter();
    reads.filter_map(|(name, reads)| (reads.count > 1).then_some(name))
}

/// Rewrites a WITH clause whose parts are rewritten: no two readers may share a join that is run for each. `copied` counts
/// bytes for the whole statement.
pub(super) fn separate_joins(
    mut reader: Reader<'_>,
    scope: &mut Scope<'_>,
    copied: &mut usize,
) -> Result<bool> {
    let Some(mut with) = reader.clause().and_then(Option::take) else {
        return Ok(false);
    };
    let traits = traits_of(&mut with, scope)?;
    let mut uses = Uses::default();
    reader.walk(&mut uses)?;
    let mut changed = false;
    for (at, traits) in traits.into_iter().enumerate().rev() {
        let name = key(with.ctes[at].tbl_name.as_str());
        let reads = uses.reads.iter().filter(|read| **read == name).count();
        let mut tables = 1;
        let is_recursive = || weight_of(&with.ctes[at].select).reads.contains_key(&name);
        if reads > 1 && traits.joins && !uses.declared.contains(&name) && !is_recursive() {
            if traits.is_repeated {
                tables += copy(&mut with, at, &mut reader, copied)?;
            } else {
                changed |= with.ctes[at].materialized != Materialized::Yes;
                with.ctes[at].materialized = Materialized::Yes;
            }
        }
        changed |= tables > 1;
        // A table that nothing reads is not planned, and must not multiply those before it.
        for table in with.ctes[at..at + tables].iter_mut().filter(|_| reads > 0) {
            walk::select(&mut table.select, &mut uses)?;
        }
    }
    if let Some(clause) = reader.clause() {
        *clause = Some(with);
    }
    Ok(changed)
}

/// Gives each reader but the first a copy of the table at this place. Says how many it added behind it.
fn copy(with: &mut With, at: usize, reader: &mut Reader<'_>, copied: &mut usize) -> Result<usize> {
    let table = with.ctes[at].clone();
    let name = table.tbl_name.as_str();
    let (mut is_first, mut names) = (true, Vec::new());
    let mut naming = Renaming(|read: &Name| {
        if !names::same(read.as_str(), name) || std::mem::take(&mut is_first) {
            return None;
        }
        // Its place makes it a name that nothing else has.
        names.push(Name::exact(format!("~{name}~{at}.{}", names.len())));
        names.last().cloned()
    });
    for later in &mut with.ctes[at + 1..] {
        walk::select(&mut later.select, &mut naming)?;
    }
    reader.walk(&mut naming)?;
    count_copy(copied, names.len() * table.select.to_string().len())?;
    let copy = |tbl_name| CommonTableExpr {
        tbl_name,
        ..table.clone()
    };
    let copies: Vec<_> = names.into_iter().map(copy).collect();
    let added = copies.len();
    with.ctes.splice(at + 1..at + 1, copies);
    Ok(added)
}

/// What a WITH table does, with the views and WITH tables that it reads.
#[derive(Debug, Clone, Copy, Default)]
struct Traits {
    /// It joins tables, or has a correlated subquery, which the engine may turn into a join.
    joins: bool,
    /// It cannot be made once for all: it has a correlated subquery, may have no end, or is NOT MATERIALIZED.
    is_repeated: bool,
}

fn traits_of(with: &mut With, scope: &mut Scope<'_>) -> Result<Vec<Traits>> {
    let mark = scope.with_tables();
    let mut search = Search {
        scope,
        earlier: Vec::new(),
        found: Traits::default(),
    };
    for table in &mut with.ctes {
        search.scope.enter_with_table(table);
        search.found.is_repeated = table.materialized == Materialized::No;
        walk::select(&mut table.select, &mut search)?;
        search.scope.leave_with_table();
        let mut found = std::mem::take(&mut search.found);
        found.is_repeated &= !is_computed_once(table);
        search.earlier.push((key(table.tbl_name.as_str()), found));
    }
    search.scope.forget(mark);
    Ok(search.earlier.into_iter().map(|(_, found)| found).collect())
}

struct Search<'a, 'f> {
    scope: &'a mut Scope<'f>,
    earlier: Vec<(String, Traits)>,
    found: Traits,
}

impl Search<'_, '_> {
    fn read(&mut self, name: &str) {
        let earlier = self
            .earlier
            .iter()
            .find(|(known, _)| names::same(known, name));
        let view = self.scope.facts.signs_of_view(name);
        let read = match earlier {
            Some((_, traits)) => *traits,
            // Itself, or one of another clause.
            None if self.scope.is_with_table(name) => Traits {
                joins: true,
                is_repeated: true,
            },
            None => view.map_or_else(Traits::default, |view| Traits {
                joins: view.joins || view.has_subquery,
                is_repeated: view.has_subquery,
            }),
        };
        self.found.joins |= read.joins;
        self.found.is_repeated |= read.is_repeated;
    }
}

impl Visitor for Search<'_, '_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        if self.scope.column(expr).is_some() && !self.scope.is_column_here(expr) {
            self.found.joins = true;
            self.found.is_repeated = true;
        }
        Ok(())
    }

    fn from(&mut self, clause: &mut FromClause, _: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        self.found.joins |= !clause.joins.is_empty();
        for source in walk::sources(clause) {
            if let SelectTable::Table(name, ..) = source {
                self.read(name.name.as_str());
            }
        }
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        scope::select(select, self)
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(self.scope)
    }
}

impl<'f> InScope<'f> for Search<'_, 'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        self.scope
    }
}

/// Tables by their folded names.
#[derive(Default)]
struct Uses {
    reads: Vec<String>,
    /// By inner WITH clauses. A read of such a name may mean that table.
    declared: Vec<String>,
}

impl Visitor for Uses {
    fn from(&mut self, clause: &mut FromClause, _: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        for source in walk::sources(clause) {
            if let SelectTable::Table(name, ..) = source
                && name.namespace.is_none()
            {
                self.reads.push(key(name.name.as_str()));
            }
        }
        Ok(())
    }

    fn enter_with_table(&mut self, table: &CommonTableExpr) -> Result<()> {
        self.declared.push(key(table.tbl_name.as_str()));
        Ok(())
    }
}
