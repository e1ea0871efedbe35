//! A WITH table in a subquery of ON, of LIMIT, before `IN (SELECT …)`, or among the arguments of a table function.
//!
//! The engine does not find it there: "no such table". Everywhere else it does. So the subquery gets
//! the WITH clause, too. The tables get other names there: what the condition says of the table outside
//! would mean the one inside.

use turso_parser::ast::*;

use super::forms::query_of;
use super::planner::{prepend, summarizes, values};
use super::read_twice::Reader;
use super::renaming::Renaming;
use super::volatile_tables::needs_same_rows;
use crate::error::Result;
use crate::names;
use crate::refusals::EVALUATED_TWICE;
use crate::schema_facts::key;
use crate::walk::{self, Reach, Visitor};
use crate::weights::{count_copy, weight_of};

/// Rewrites the joins of a SELECT, before anything else is.
pub(super) fn fix(select: &mut Select, copied: &mut usize) -> Result<bool> {
    let Some(mut lending) = Lending::of(&mut Reader::Select(select), copied)? else {
        return Ok(false);
    };
    let mut has_moved = false;
    for core in walk::cores(&mut select.body) {
        if let OneSelect::Select {
            from: Some(from),
            where_clause,
            ..
        } = core
        {
            has_moved |= move_conditions(from, where_clause, &lending.volatile);
            walk::join_conditions(from).try_for_each(|on| walk::expr(on, &mut lending))?;
        }
    }
    Ok(has_moved || lending.copies > 0)
}

/// Moves the conditions of inner joins to WHERE if they read one of these tables, which must not be copied.
fn move_conditions(from: &mut FromClause, filter: &mut Option<Box<Expr>>, tables: &[Name]) -> bool {
    let is = |join: &JoinedSelectTable, side| matches!(join.operator, JoinOperator::TypedJoin(Some(kind)) if kind.contains(side));
    let mut has_moved = false;
    // A later RIGHT JOIN adds rows that the condition must not see.
    let joins = from
        .joins
        .iter_mut()
        .rev()
        .take_while(|it| !is(it, JoinType::RIGHT));
    for join in joins.filter(|it| !is(it, JoinType::LEFT)) {
        let moves =
            |it: &mut JoinConstraint| matches!(it, JoinConstraint::On(on) if reads_any(on, tables));
        if let Some(JoinConstraint::On(on)) = join.constraint.take_if(moves) {
            prepend(filter, *on);
            has_moved = true;
        }
    }
    has_moved
}

/// Rewrites the other places, at any depth. Inner WITH clauses have been lent, so no name there means one of theirs.
pub(super) fn fix_limits(mut reader: Reader<'_>, copied: &mut usize) -> Result<bool> {
    let Some(mut lending) = Lending::of(&mut reader, copied)? else {
        return Ok(false);
    };
    reader.clause().and_then(Option::take);
    for mut table in std::mem::take(&mut lending.with.ctes) {
        walk::select(&mut table.select, &mut Limits(&mut lending))?;
        lending.with.ctes.push(table);
    }
    match &mut reader {
        Reader::Select(select) => walk::select(select, &mut Limits(&mut lending))?,
        Reader::Change(statement) => walk::statement(statement, &mut Limits(&mut lending))?,
    }
    if let Some(clause) = reader.clause() {
        *clause = Some(lending.with);
    }
    Ok(lending.copies > 0)
}

struct Limits<'a, 'c>(&'a mut Lending<'c>);

impl Visitor for Limits<'_, '_> {
    fn leave_expr(&mut self, expr: &mut Expr) -> Result<()> {
        match expr {
            // The engine finds a table that has another reader, and a volatile one must not be copied.
            Expr::InSelect { lhs, .. } if !reads_any(lhs, &self.0.volatile) => {
                walk::expr(lhs, self.0)
            }
            _ => Ok(()),
        }
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        walk::parts_of_select(select, self)?;
        let Some(limit) = &mut select.limit else {
            return Ok(());
        };
        walk::expr(&mut limit.expr, self.0)?;
        walk::optional(&mut limit.offset, self.0)
    }

    fn leave_from(&mut self, clause: &mut FromClause) -> Result<()> {
        let mut calls = walk::sources(clause).filter(|it| matches!(it, SelectTable::TableCall(..)));
        calls.try_for_each(|call| walk::source(call, self.0))
    }
}

fn lent(name: &Name) -> Name {
    Name::exact(format!("~{}", name.as_str()))
}

struct Lending<'c> {
    with: With,
    /// The tables whose copies would have other rows than their other readers see.
    volatile: Vec<Name>,
    copies: usize,
    copied: &'c mut usize,
}

impl<'c> Lending<'c> {
    fn of(reader: &mut Reader<'_>, copied: &'c mut usize) -> Result<Option<Self>> {
        let Some(with) = reader.clause().and_then(|with| with.clone()) else {
            return Ok(None);
        };
        let mut volatile: Vec<Name> = Vec::new();
        for table in &with.ctes {
            let is_shared = needs_same_rows(table)
                && reader.reads_of(&table.tbl_name)? > 1 + reads(&table.select, &table.tbl_name);
            if is_shared || volatile.iter().any(|name| reads(&table.select, name) > 0) {
                volatile.push(table.tbl_name.clone());
            }
        }
        Ok(Some(Self {
            with,
            volatile,
            copies: 0,
            copied,
        }))
    }

    /// True when SQLite merges a table into this query in spite of its LIMIT, and so computes it again too.
    fn is_merged(&self, name: &Name, query: &Select) -> bool {
        let is_plain = |select: &Select| {
            select.body.compounds.is_empty()
                && matches!(&select.body.select, OneSelect::Select { distinctness: None, columns, from: Some(_), group_by: None, .. }
                if !values(columns).any(summarizes))
        };
        let takes_all = matches!(&query.body.select, OneSelect::Select { from: Some(from), where_clause: None, .. } if from.joins.is_empty());
        let table = self.with.ctes.iter().find(|it| it.tbl_name == *name);
        takes_all
            && is_plain(query)
            && query.limit.is_none()
            && query.order_by.is_empty()
            && table.is_some_and(|it| {
                it.materialized == Materialized::Any
                    && is_plain(&it.select)
                    && self
                        .volatile
                        .iter()
                        .all(|other| reads(&it.select, other) == 0)
            })
    }
}

fn reads(query: &Select, table: &Name) -> u64 {
    let all = weight_of(query).reads;
    all.get(&key(table.as_str())).map_or(0, |read| read.count)
}

/// Returns true if a subquery of the expression reads one of these tables.
fn reads_any(expr: &Expr, tables: &[Name]) -> bool {
    walk::any(expr, Reach::Own, |part| {
        query_of(part).is_some_and(|query| tables.iter().any(|name| reads(query, name) > 0))
    })
}

impl Visitor for Lending<'_> {
    fn select(&mut self, query: &mut Select) -> Result<()> {
        let needs_same = |name: &&Name| reads(query, name) > 0 && !self.is_merged(name, query);
        if let Some(name) = self.volatile.iter().find(needs_same) {
            return Err(EVALUATED_TWICE.refuse(name.as_str()));
        }
        let read = weight_of(query).reads;
        let reads = |table: &CommonTableExpr| {
            read.keys()
                .any(|name| names::same(name, table.tbl_name.as_str()))
        };
        let own = query.with.as_ref().map_or(&[][..], |own| &own.ctes);
        // A table of the same name would change what the tables of the clause read.
        let is_taken = |table: &CommonTableExpr| {
            let mut tables = own.iter();
            tables.any(|t| names::same(t.tbl_name.as_str(), table.tbl_name.as_str()))
        };
        let tables = &self.with.ctes;
        if !tables.iter().any(reads) || tables.iter().any(is_taken) {
            return Ok(());
        }
        self.copies += 1;
        count_copy(self.copied, self.with.to_string().len())?;
        let mut with = self.with.clone();
        let is_lent = |name: &Name| {
            let mut tables = tables.iter();
            tables.any(|table| names::same(table.tbl_name.as_str(), name.as_str()))
        };
        let mut naming = Renaming(|name: &Name| is_lent(name).then(|| lent(name)));
        walk::select(query, &mut naming)?;
        for table in &mut with.ctes {
            walk::select(&mut table.select, &mut naming)?;
            table.tbl_name = lent(&table.tbl_name);
        }
        if let Some(own) = query.with.take() {
            with.recursive |= own.recursive;
            with.ctes.extend(own.ctes);
        }
        query.with = Some(with);
        Ok(())
    }
}
