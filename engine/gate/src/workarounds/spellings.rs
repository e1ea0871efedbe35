//! Rare spellings, which the engine or the other rewrites would not recognize, become the usual ones.
//!
//! `FROM (t)` becomes `FROM t`, `main.t.a` becomes `t.a`, `((a, b))` becomes `(a, b)`, and `(a) MATCH` becomes `a MATCH`.
//! `SELECT a, b AS a … ORDER BY a` gets `ORDER BY 2`, because a rewrite may give the first column its name as an alias.

use std::collections::BTreeSet;

use turso_parser::ast::*;

use super::forms::{alias_of, bare, pair};
use super::window_names::is_enclosed_column;
use crate::error::Result;
use crate::names;
use crate::schema_facts::key;
use crate::walk::{self, Node, Reach, Visitor};

/// Rewrites a statement before any other rule sees it.
pub(super) fn fix(statement: &mut Stmt) -> Result<bool> {
    if !walk::any_node(statement, Reach::Subqueries, is_suspect) {
        return Ok(false);
    }
    let mut usual = Usual::default();
    walk::each_node(statement, Reach::Subqueries, |node| {
        let name = match node {
            Node::WithTable(table) => &table.tbl_name,
            Node::Source(SelectTable::Select {
                alias: Some(alias), ..
            }) => alias.name(),
            _ => return,
        };
        usual.local.insert(key(name.as_str()));
    });
    walk::statement(statement, &mut usual)?;
    Ok(usual.changed)
}

/// True for a row value in further parentheses.
fn is_enclosed_row(expr: &Expr) -> bool {
    matches!(expr, Expr::Parenthesized(values) if values.len() == 1 && (pair(&values[0]).is_some() || is_enclosed_row(&values[0])))
}

/// Removes those parentheses.
pub(super) fn fix_row(expr: &mut Expr) -> bool {
    let changed = is_enclosed_row(expr);
    while let (true, Expr::Parenthesized(values)) = (is_enclosed_row(expr), &mut *expr) {
        *expr = *values.remove(0);
    }
    changed
}

fn is_suspect(node: Node<'_>) -> bool {
    match node {
        Node::Expr(Expr::Like {
            lhs,
            op: LikeOperator::Match,
            ..
        }) => is_enclosed_column(lhs),
        Node::Expr(expr) => matches!(expr, Expr::DoublyQualified(..)) || is_enclosed_row(expr),
        Node::Source(source) => matches!(source, SelectTable::Sub(..)),
        Node::Select(select) => (select.order_by.iter())
            .any(|term| later_alias(&select.body.select, &term.expr).is_some()),
        _ => false,
    }
}

/// Returns the number of the result whose alias a term of ORDER BY names, if an earlier column has that name too.
fn later_alias(core: &OneSelect, term: &Expr) -> Option<usize> {
    let (OneSelect::Select { columns, .. }, Expr::Id(name)) = (core, bare(term)) else {
        return None;
    };
    let is_it = |other: &Name| names::same(other.as_str(), name.as_str());
    let at = columns
        .iter()
        .position(|it| alias_of(it).is_some_and(is_it))?;
    let mut is_shared = false;
    for column in &columns[..at] {
        let ResultColumn::Expr(value, _) = column else {
            return None;
        };
        is_shared |= alias_of(column).is_none()
            && matches!(bare(value), Expr::Id(it) | Expr::Qualified(_, it) | Expr::DoublyQualified(_, _, it) if is_it(it));
    }
    is_shared.then_some(at + 1)
}

#[derive(Default)]
struct Usual {
    /// The folded names of subqueries and WITH tables, from which `main.` can distinguish a table.
    local: BTreeSet<String>,
    changed: bool,
}

impl Visitor for Usual {
    fn select(&mut self, select: &mut Select) -> Result<()> {
        for term in &mut select.order_by {
            if let Some(number) = later_alias(&select.body.select, &term.expr) {
                walk::each_mut(&mut term.expr, Reach::Own, |part: &mut Expr| {
                    if matches!(part, Expr::Id(_)) {
                        *part = Expr::Literal(Literal::Numeric(number.to_string()));
                    }
                });
                self.changed = true;
            }
        }
        walk::parts_of_select(select, self)
    }

    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.changed |= fix_row(expr);
        if let Expr::Like {
            lhs,
            op: LikeOperator::Match,
            ..
        } = expr
            && is_enclosed_column(lhs)
        {
            **lhs = bare(lhs).clone();
            self.changed = true;
        }
        if let Expr::DoublyQualified(schema, table, column) = expr
            && names::same(schema.as_str(), "main")
            && !self.local.contains(&key(table.as_str()))
            && !["new", "old", "excluded"].contains(&&*key(table.as_str()))
        {
            *expr = Expr::Qualified(table.clone(), column.clone());
            self.changed = true;
        }
        Ok(())
    }

    fn leave_from(&mut self, clause: &mut FromClause) -> Result<()> {
        for source in walk::sources(clause) {
            if let SelectTable::Sub(inner, outer_alias) = source
                && inner.joins.is_empty()
            {
                let mut only = (*inner.select).clone();
                let (SelectTable::Table(_, alias, _)
                | SelectTable::TableCall(_, _, alias)
                | SelectTable::Select { alias, .. }
                | SelectTable::Sub(_, alias)) = &mut only;
                *alias = outer_alias.take().or(alias.take());
                *source = only;
                self.changed = true;
            }
        }
        Ok(())
    }
}
