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
//! A table that is MATERIALIZED is made once for all. That is what SQLite does anyway with one that is read twice. But the
//! engine ignores it for a table with a correlated subquery, and one reader then fills the hash table of a join for all.
//! So such a table is [not joined by hash](super::no_hash_join).

use turso_parser::ast::*;

use super::no_hash_join;
use super::renaming::Renaming;
use super::right_joins::has_subquery;
use super::scope::{self, InScope, Scope};
use crate::error::Result;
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

/// Materializes the tables of a WITH clause. Gives the folded names of those that are read more than once, also through
/// another of them, and whether it changed anything.
pub(super) fn materialize(reader: &mut Reader<'_>) -> Result<(Vec<String>, bool)> {
    if reader.clause().is_none_or(|with| with.is_none()) {
        return Ok((Vec::new(), false));
    }
    let mut signs = Signs::default();
    reader.walk(&mut signs)?;
    let mut with = reader.clause().and_then(Option::take);
    let (mut reads, mut read_by_shared) = (Vec::new(), Vec::new());
    reader.walk(&mut noting(&mut reads))?;
    let (mut shared, mut changed) = (Vec::new(), false);
    // From the last: a table's readers come after it.
    for table in with.iter_mut().flat_map(|with| &mut with.ctes).rev() {
        let name = key(table.tbl_name.as_str());
        let is_read_twice = reads.iter().filter(|read| **read == name).count() > 1;
        // A recursive one may have no end.
        let stays = table.materialized == Materialized::Yes
            || table.materialized == Materialized::No && reads_itself(table);
        if !stays && (signs.has_constant || is_read_twice) {
            table.materialized = Materialized::Yes;
            changed = true;
        }
        walk::select(&mut table.select, &mut noting(&mut reads))?;
        if is_read_twice || read_by_shared.contains(&name) {
            walk::select(&mut table.select, &mut noting(&mut read_by_shared))?;
            shared.push(name);
        }
    }
    if let Some(clause) = reader.clause() {
        *clause = with;
    }
    Ok((shared, changed))
}

fn reads_itself(table: &CommonTableExpr) -> bool {
    let reads = weight_of(&table.select).reads;
    reads.contains_key(&key(table.tbl_name.as_str()))
}

/// Rewrites the shared tables of a WITH clause whose parts are rewritten, and whose views are written out. It takes all
/// or none, because a table that reads a rewritten one has a correlated subquery.
pub(super) fn prevent_hash_joins(
    reader: &mut Reader<'_>,
    shared: &[String],
    scope: &mut Scope<'_>,
) -> Result<bool> {
    let Some(Some(with)) = reader.clause().filter(|_| !shared.is_empty()) else {
        return Ok(false);
    };
    let mut tables = SharedTables {
        scope,
        is_repeated: false,
        guards: false,
        changed: false,
    };
    tables.walk(with, shared)?;
    if tables.is_repeated {
        tables.guards = true;
        tables.walk(with, shared)?;
    }
    Ok(tables.changed)
}

struct SharedTables<'a, 'f> {
    scope: &'a mut Scope<'f>,
    /// The engine makes one of them again for each reader.
    is_repeated: bool,
    /// This is the second walk.
    guards: bool,
    changed: bool,
}

impl SharedTables<'_, '_> {
    fn walk(&mut self, with: &mut With, shared: &[String]) -> Result<()> {
        let mark = self.scope.with_tables();
        for table in &mut with.ctes {
            self.scope.enter_with_table(table);
            if shared.contains(&key(table.tbl_name.as_str())) {
                self.is_repeated |= table.materialized == Materialized::No;
                walk::select(&mut table.select, self)?;
            }
            self.scope.leave_with_table();
        }
        self.scope.forget(mark);
        Ok(())
    }
}

impl Visitor for SharedTables<'_, '_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.is_repeated |= self.scope.column(expr).is_some() && !self.scope.is_column_here(expr);
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        scope::select(select, self)
    }

    fn enter_with_table(&mut self, table: &CommonTableExpr) -> Result<()> {
        self.scope.enter_with_table(table);
        Ok(())
    }

    fn leave_with_table(&mut self, _: &CommonTableExpr) -> Result<()> {
        self.scope.leave_with_table();
        Ok(())
    }
}

impl<'f> InScope<'f> for SharedTables<'_, 'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        self.scope
    }

    fn finish(&mut self, core: &mut OneSelect, _: &mut [SortedColumn]) -> Result<()> {
        if let (true, OneSelect::Select { where_clause, .. }) = (self.guards, core) {
            // The engine turns some subqueries into joins.
            let asks = where_clause.as_deref_mut().is_some_and(has_subquery);
            let joins = asks || self.scope.sources().len() > 1;
            if let (true, Some(guard)) = (joins, no_hash_join::guard_of(self.scope, |_| true)) {
                self.changed |= no_hash_join::add(where_clause, &guard)?;
            }
        }
        Ok(())
    }
}

fn noting(reads: &mut Vec<String>) -> impl Visitor {
    Renaming(|name: &Name| {
        reads.push(key(name.as_str()));
        None
    })
}

/// What is seen of a statement on the way.
#[derive(Default)]
struct Signs {
    /// A condition reads nothing.
    has_constant: bool,
}

impl Visitor for Signs {
    fn from(&mut self, _: &mut FromClause, filter: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        self.has_constant |=
            filter.is_some_and(|filter| filter.as_deref().is_some_and(is_constant));
        Ok(())
    }
}
