//! How much of a statement is copied while it is planned.
//!
//! The engine writes `x BETWEEN a AND b` out with `x` twice, and puts a result column's expression wherever its alias or
//! its number stands; `workarounds::pairs` repeats the members of a row value. One inside the other, each doubles the
//! statement, so that a few hundred bytes would take all memory before anything can be interrupted. The copies are
//! counted here without making them. Those inside a view or a WITH table are made again wherever it is read.

use std::collections::{HashMap, HashSet};

use turso_parser::ast::*;

use super::refusals;
use super::schema_facts::{SchemaFacts, key};
use super::view_facts::ViewSize;
use super::walk::{self, Visitor};
use super::workarounds::forms::position;
use crate::error::Result;

/// Expressions that copies may add to any statement.
const COPIED_MAX: u64 = 20_000;
/// And for each expression that the statement has itself.
const COPIED_EACH_MAX: u64 = 4;
/// So many bytes of a literal count as one more expression.
const LITERAL_BYTES: usize = 256;

impl ViewSize {
    /// `facts` has the sizes of the views that the SELECT reads.
    pub(super) fn of(select: &Select, facts: Option<&SchemaFacts>) -> Self {
        let mut counter = Counter {
            facts,
            ..Counter::default()
        };
        walk::select(&mut select.clone(), &mut counter).expect("counting refuses nothing");
        Self {
            // Sums over views of views must not overflow.
            written: counter.written.min(u32::MAX.into()),
            copied: counter.copied,
        }
    }
}

/// Refuses a statement that would grow too much.
pub(super) fn check(statement: &mut Stmt, facts: &SchemaFacts) -> Result<()> {
    let mut counter = Counter {
        facts: Some(facts),
        ..Counter::default()
    };
    walk::statement(statement, &mut counter)?;
    let allowed = COPIED_MAX + COPIED_EACH_MAX * counter.written;
    match counter.copied > allowed {
        true => Err(refusals::COPIES.refuse(&format!("more than {allowed} expressions"))),
        false => Ok(()),
    }
}

/// Sizes by lower-case name.
type Sizes = HashMap<String, u64>;

/// Sizes of result columns by their position, which is not known behind a `*`.
#[derive(Default)]
struct Positions {
    known: Vec<u64>,
    largest_behind_star: u64,
}

#[derive(Default)]
struct Counter<'f> {
    facts: Option<&'f SchemaFacts>,
    /// The views whose own expressions are counted as written.
    views: HashSet<String>,
    written: u64,
    copied: u64,
    /// The result columns that can be named here, of each enclosing SELECT.
    aliases: Vec<Sizes>,
    windows: Sizes,
    /// What is copied inside each WITH table, which is planned wherever it is read.
    with_tables: Sizes,
    /// `copied` at the beginning of each WITH table that is being walked.
    entered: Vec<u64>,
}

impl Counter<'_> {
    /// A table, a view or a WITH table is read here.
    fn read(&mut self, name: &Name) {
        let name = key(name.as_str());
        if let Some(inside) = self.with_tables.get(&name) {
            self.copy(*inside);
        }
        // A WITH table of the same name may be out of scope.
        if let Some(view) = self.facts.and_then(|facts| facts.size_of_view(&name)) {
            self.copy(view.copied);
            if self.views.insert(name) {
                self.written += view.written;
            }
        }
    }

    fn copy(&mut self, size: u64) {
        // Far above any limit, and far from an overflow in a sum.
        self.copied = self.copied.saturating_add(size).min(u64::MAX >> 2);
    }

    /// The size, with its copies, of what `walk` passes.
    fn size_of(&mut self, walk: impl FnOnce(&mut Self) -> Result<()>) -> Result<u64> {
        let before = self.written + self.copied;
        walk(self)?;
        Ok(self.written + self.copied - before)
    }

    /// Walks an operand that is written out `more` times beside the first.
    fn repeated(&mut self, operand: &mut Expr, more: usize) -> Result<()> {
        let size = self.size_of(|this| walk::expr(operand, this))?;
        self.copy(size.saturating_mul(more as u64));
        Ok(())
    }

    /// Walks one SELECT of a compound, with the ORDER BY that may name its columns.
    fn core(&mut self, core: &mut OneSelect, order_by: &mut [SortedColumn]) -> Result<()> {
        let OneSelect::Select {
            columns,
            from,
            where_clause,
            group_by,
            window_clause,
            ..
        } = core
        else {
            walk::core(core, self)?;
            return walk::sorted(order_by, self);
        };
        for definition in window_clause {
            let size = self.size_of(|this| walk::window(&mut definition.window, this))?;
            self.windows.insert(key(definition.name.as_str()), size);
        }
        if let Some(from) = from {
            self.from(from, None)?;
            walk::sources(from).try_for_each(|source| walk::source(source, self))?;
        }
        let (sizes, aliases) = self.result_columns(columns)?;
        self.aliases.push(aliases);
        for condition in from.iter_mut().flat_map(walk::join_conditions) {
            walk::expr(condition, self)?;
        }
        walk::optional(where_clause, self)?;
        if let Some(group_by) = group_by {
            walk::optional(&mut group_by.having, self)?;
        }
        let groups = group_by.iter_mut().flat_map(|group| &mut group.exprs);
        for term in groups.chain(order_by.iter_mut().map(|term| &mut term.expr)) {
            walk::expr(term, self)?;
            let index = position(term).and_then(|it| usize::try_from(it - 1).ok());
            self.copy(index.map_or(0, |index| sizes.at(index)));
        }
        self.aliases.pop();
        Ok(())
    }

    /// Their sizes by position and by alias.
    fn result_columns(&mut self, columns: &mut [ResultColumn]) -> Result<(Positions, Sizes)> {
        let (mut positions, mut aliases) = (Positions::default(), Sizes::new());
        let mut is_behind_star = false;
        for column in columns {
            let ResultColumn::Expr(value, alias) = column else {
                is_behind_star = true;
                continue;
            };
            let size = self.size_of(|this| walk::expr(value, this))?;
            match is_behind_star {
                true => positions.largest_behind_star = size.max(positions.largest_behind_star),
                false => positions.known.push(size),
            }
            if let Some(alias) = alias.as_ref().filter(|_| size > 1) {
                let known = aliases.entry(key(alias.name().as_str())).or_default();
                *known = size.max(*known);
            }
        }
        Ok((positions, aliases))
    }
}

impl Positions {
    fn at(&self, position: usize) -> u64 {
        let known = self.known.get(position).copied();
        known.unwrap_or(self.largest_behind_star)
    }
}

impl Visitor for Counter<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.written += 1;
        if let Expr::InTable { rhs, .. } = expr {
            self.read(&rhs.name);
        }
        let named = match expr {
            Expr::Literal(Literal::String(text) | Literal::Blob(text)) => {
                self.written += (text.len() / LITERAL_BYTES) as u64;
                None
            }
            Expr::Id(name) if self.aliases.iter().any(|sizes| !sizes.is_empty()) => {
                let name = key(name.as_str());
                self.aliases.iter().rev().find_map(|sizes| sizes.get(&name))
            }
            Expr::FunctionCall { filter_over, .. } | Expr::FunctionCallStar { filter_over, .. } => {
                let name = match filter_over.over_clause.as_deref() {
                    Some(Over::Name(name)) => Some(name),
                    Some(Over::Window(window)) => window.base.as_ref(),
                    None => None,
                };
                name.and_then(|name| self.windows.get(&key(name.as_str())))
            }
            _ => None,
        };
        self.copy(named.copied().unwrap_or_default());
        Ok(())
    }

    fn parts(&mut self, expr: &mut Expr) -> Result<()> {
        match expr {
            Expr::Between {
                lhs, start, end, ..
            } => {
                self.repeated(lhs, 1)?;
                walk::expr(start, self)?;
                walk::expr(end, self)
            }
            Expr::InSelect { lhs, rhs, .. } if members(lhs) > 1 => {
                let more = if members(lhs) == 2 { 1 } else { 5 };
                self.repeated(lhs, more)?;
                walk::select(rhs, self)
            }
            Expr::InList { lhs, rhs, .. } if members(lhs) > 1 => {
                self.repeated(lhs, rhs.len().saturating_sub(1))?;
                rhs.iter_mut().try_for_each(|row| walk::expr(row, self))
            }
            _ => walk::parts(expr, self),
        }
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        walk::with(&mut select.with, self)?;
        self.core(&mut select.body.select, &mut select.order_by)?;
        for compound in &mut select.body.compounds {
            self.core(&mut compound.select, &mut [])?;
        }
        if let Some(limit) = &mut select.limit {
            walk::expr(&mut limit.expr, self)?;
            walk::optional(&mut limit.offset, self)?;
        }
        Ok(())
    }

    fn from(&mut self, clause: &mut FromClause, _: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        for source in walk::sources(clause) {
            if let SelectTable::Table(table, ..) = source {
                self.read(&table.name);
            }
        }
        Ok(())
    }

    fn enter_with_table(&mut self, _: &CommonTableExpr) -> Result<()> {
        self.entered.push(self.copied);
        Ok(())
    }

    /// Its copies count where it is read, and once here for the gate's own rewriting.
    fn leave_with_table(&mut self, table: &CommonTableExpr) -> Result<()> {
        let before = self.entered.pop().expect("entered before it is left");
        let name = key(table.tbl_name.as_str());
        let known = self.with_tables.entry(name).or_default();
        *known = (self.copied - before).max(*known);
        Ok(())
    }
}

/// Of a row value; 1 for any other expression.
fn members(expr: &Expr) -> usize {
    match expr {
        Expr::Parenthesized(values) if values.len() == 1 => members(&values[0]),
        Expr::Parenthesized(values) => values.len(),
        _ => 1,
    }
}
