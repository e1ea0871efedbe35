//! A WITH table that is read more than once.
//!
//! The engine makes its rows where they are read, and two readers can get into each other's way:
//!
//! - `WITH s AS (…), ranked AS (SELECT (SELECT count(*) FROM s WHERE total > x.total) FROM (SELECT * FROM s) x)
//!   SELECT * FROM ranked` ends after the first row, because the inner reader takes the rows of the outer one;
//! - `… SELECT c FROM s WHERE 1 = 0 UNION ALL SELECT c FROM s`, as object mappers write an empty set: what `s` joins
//!   is prepared for the first SELECT, which never runs, and the second finds nothing;
//! - `…, share AS (SELECT s.id, x.total FROM s JOIN (SELECT count(*) AS total FROM s) x) SELECT * FROM share`, where
//!   `s` joins tables: what it joins is prepared by the reader that runs last.
//!
//! A table that is MATERIALIZED is made once for all, which ends the first two. That is what SQLite does anyway with
//! one that is read twice. Against the last, each reader gets a table of its own with the same SELECT.

use std::collections::BTreeSet;

use turso_parser::ast::*;

use super::renaming::Renaming;
use super::right_joins::joins;
use crate::error::Result;
use crate::names;
use crate::schema_facts::key;
use crate::walk::{self, Visitor};
use crate::weights::weight_of;

/// True for a condition that reads nothing: it holds always, or never.
pub(super) fn is_constant(condition: &Expr) -> bool {
    match condition {
        Expr::Literal(_) => true,
        Expr::Binary(left, _, right) => is_constant(left) && is_constant(right),
        Expr::Unary(_, inner) => is_constant(inner),
        Expr::Parenthesized(values) => values.iter().all(|value| is_constant(value)),
        _ => false,
    }
}

/// What a WITH clause stands before.
pub(super) enum Reader<'a> {
    Select(&'a mut Select),
    /// INSERT, UPDATE or DELETE.
    Change(&'a mut Stmt),
}

impl Reader<'_> {
    fn clause(&mut self) -> Option<&mut Option<With>> {
        match self {
            Self::Select(select) => Some(&mut select.with),
            Self::Change(Stmt::Insert { with, .. } | Stmt::Delete { with, .. }) => Some(with),
            Self::Change(Stmt::Update(update)) => Some(&mut update.with),
            Self::Change(_) => None,
        }
    }

    fn walk(&mut self, v: &mut impl Visitor) -> Result<()> {
        match self {
            Self::Select(select) => walk::parts_of_select(select, v),
            Self::Change(statement) => walk::statement(statement, v),
        }
    }
}

/// Rewrites a WITH clause.
pub(super) fn fix(mut reader: Reader<'_>) -> Result<bool> {
    if reader.clause().is_none_or(|with| with.is_none()) {
        return Ok(false);
    }
    let mut signs = Signs::default();
    reader.walk(&mut signs)?;
    let Some(mut with) = reader.clause().and_then(Option::take) else {
        return Ok(false);
    };
    let changed =
        materialize(&mut with, signs.has_constant) | part(&mut with, &mut reader, &signs.tables)?;
    if let Some(clause) = reader.clause() {
        *clause = Some(with);
    }
    Ok(changed)
}

fn materialize(with: &mut With, has_constant: bool) -> bool {
    let mut changed = false;
    // From the last: a table's readers come after it.
    let mut read_twice = BTreeSet::new();
    for table in with.ctes.iter_mut().rev() {
        let name = key(table.tbl_name.as_str());
        if table.materialized != Materialized::Yes && (has_constant || read_twice.contains(&name)) {
            table.materialized = Materialized::Yes;
            changed = true;
        }
        let reads = weight_of(&table.select).reads.into_iter();
        read_twice.extend(reads.filter_map(|(name, reads)| (reads.count > 1).then_some(name)));
    }
    changed
}

/// Gives each reader but the first a table of its own, where the engine would prepare it for one alone.
fn part(with: &mut With, reader: &mut Reader<'_>, tables: &[String]) -> Result<bool> {
    let mut changed = false;
    let mut at = 0;
    while let Some(table) = with.ctes.get_mut(at) {
        let name = table.tbl_name.clone();
        at += 1;
        let is_name = |table: &&String| names::same(table, name.as_str());
        let is_hidden = tables.iter().filter(is_name).count() > 1;
        if is_hidden || !joins(&mut table.select)? || reads(&table.select, &name) {
            continue;
        }
        let (mut is_first, mut copies) = (true, Vec::new());
        let mut naming = Renaming(|read: &Name| {
            if !names::same(read.as_str(), name.as_str()) || std::mem::take(&mut is_first) {
                return None;
            }
            // Its place makes it a name that nothing else has.
            let copy = format!("~{}~{at}.{}", name.as_str(), copies.len());
            copies.push(Name::exact(copy));
            copies.last().cloned()
        });
        for later in &mut with.ctes[at..] {
            walk::select(&mut later.select, &mut naming)?;
        }
        reader.walk(&mut naming)?;
        let table = with.ctes[at - 1].clone();
        let copies = copies.into_iter().map(|tbl_name| CommonTableExpr {
            tbl_name,
            ..table.clone()
        });
        let before = with.ctes.len();
        with.ctes.splice(at..at, copies);
        let added = with.ctes.len() - before;
        at += added;
        changed |= added > 0;
    }
    Ok(changed)
}

fn reads(select: &Select, name: &Name) -> bool {
    weight_of(select).reads.contains_key(&key(name.as_str()))
}

/// What is seen of a statement on the way.
#[derive(Default)]
struct Signs {
    /// A condition reads nothing.
    has_constant: bool,
    /// The names of all WITH tables.
    tables: Vec<String>,
}

impl Visitor for Signs {
    fn from(&mut self, _: &mut FromClause, filter: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        self.has_constant |=
            filter.is_some_and(|filter| filter.as_deref().is_some_and(is_constant));
        Ok(())
    }

    fn enter_with_table(&mut self, table: &CommonTableExpr) -> Result<()> {
        self.tables.push(table.tbl_name.as_str().to_owned());
        Ok(())
    }
}
