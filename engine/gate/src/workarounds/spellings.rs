//! Rare spellings, which the engine or the other rewrites would not recognize, become the usual ones.
//!
//! `FROM (t)` becomes `FROM t`, `main.t.a` becomes `t.a`, `((a, b))` becomes `(a, b)`, and `(a) MATCH` becomes `a MATCH`.

use std::collections::BTreeSet;

use turso_parser::ast::*;

use super::forms::{bare, pair};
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
        _ => false,
    }
}

#[derive(Default)]
struct Usual {
    /// The folded names of subqueries and WITH tables, from which `main.` can distinguish a table.
    local: BTreeSet<String>,
    changed: bool,
}

impl Visitor for Usual {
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
