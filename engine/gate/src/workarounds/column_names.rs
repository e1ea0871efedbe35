//! The names of the columns of results, views, subqueries and WITH tables that have no alias.
//!
//! In SQLite a column keeps its name in parentheses and before COLLATE; the engine names it by the whole text. Any other
//! expression is named as it was written; the engine stores its own print of a view, where `count(*)` is `count (*)`.

use std::collections::BTreeSet;

use turso_parser::ast::*;

use super::forms::{bare, is_column};
use super::read_twice::Reader;
use crate::error::Result;
use crate::names;
use crate::rewrite;
use crate::schema_facts::key;
use crate::walk::{self, Node, Reach, Visitor};

/// Rewrites all subqueries in FROM and all WITH tables. It comes first: other rewrites keep the names that they find.
pub(super) fn fix_all(mut reader: Reader<'_>) -> Result<bool> {
    let mut naming = Naming(reader.clause().is_some_and(fix_with));
    reader.walk(&mut naming)?;
    Ok(naming.0)
}

/// Rewrites the columns that a client gets. There COLLATE is part of the name, and a column is spelled as declared.
pub(super) fn fix_result(statement: &mut Stmt) -> bool {
    let columns = match statement {
        Stmt::Select(select) => match &mut select.body.select {
            OneSelect::Select { columns, .. } => columns,
            OneSelect::Values(_) => return false,
        },
        Stmt::Insert { returning, .. } | Stmt::Delete { returning, .. } => returning,
        Stmt::Update(update) => &mut update.returning,
        _ => return false,
    };
    let mut changed = false;
    for column in columns {
        let ResultColumn::Expr(value, None | Some(As::ImplicitColumnName(_))) = column else {
            continue;
        };
        if let Some(inner) = column_in_parentheses(value) {
            **value = inner.clone();
            changed = true;
        }
        // A subquery that the engine turns into a join takes the name of its own column. The print gives it an alias.
        changed |= matches!(bare(value), Expr::Subquery(_));
    }
    changed
}

fn column_in_parentheses(value: &Expr) -> Option<&Expr> {
    let Expr::Parenthesized(values) = value else {
        return None;
    };
    match values.as_slice() {
        [inner] if is_column(inner) => Some(inner),
        [inner] => column_in_parentheses(inner),
        _ => None,
    }
}

struct Naming(bool);

impl Visitor for Naming {
    fn from(&mut self, clause: &mut FromClause, _: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        self.0 |= fix_sources(clause);
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        self.0 |= fix_with(&mut select.with);
        walk::parts_of_select(select, self)
    }
}

fn fix_sources(clause: &mut FromClause) -> bool {
    let mut changed = false;
    for source in walk::sources(clause) {
        if let SelectTable::Select { select, .. } = source {
            changed |= fix(select);
        }
    }
    changed
}

fn fix_with(with: &mut Option<With>) -> bool {
    let tables = with.iter_mut().flat_map(|with| &mut with.ctes);
    tables.fold(false, |changed, table| fix(&mut table.select) | changed)
}

/// Rewrites a SELECT that is read as a table.
pub(super) fn fix(select: &mut Select) -> bool {
    let OneSelect::Select { columns, .. } = &mut select.body.select else {
        return false;
    };
    let mut changed = false;
    for column in columns {
        let (Some(name), ResultColumn::Expr(value, alias)) = (hidden_name(column), column) else {
            continue;
        };
        // ORDER BY would take the name for the alias, and sort by its collation.
        let is_collated = select.body.compounds.is_empty()
            && walk::any(value, Reach::Own, |it| matches!(it, Expr::Collate(..)));
        for term in select.order_by.iter_mut().filter(|_| is_collated) {
            if matches!(&*term.expr, Expr::Id(it) if names::same(it.as_str(), name.as_str())) {
                *term.expr = Expr::unary(UnaryOperator::Positive, *std::mem::take(&mut term.expr));
            }
        }
        *alias = Some(As::As(name));
        changed = true;
    }
    changed
}

/// True for a view that must be stored with aliases, which the gate's print of it has.
pub(super) fn are_respelled(view: &Select) -> bool {
    let is_respelled = |column: &ResultColumn| {
        matches!(column, ResultColumn::Expr(value, Some(As::ImplicitColumnName(text)))
            if !is_column(bare(value)) && text.as_str() != value.to_string())
    };
    let has_one = |select: &Select| results(select).iter().any(is_respelled);
    has_one(view)
        || walk::any_node(view, Reach::Subqueries, |node| match node {
            Node::Source(SelectTable::Select { select, .. }) => has_one(select),
            Node::WithTable(table) => table.columns.is_empty() && has_one(&table.select),
            _ => false,
        })
}

/// Gives aliases to the columns of a statement that names one by its text, such as `"count(*)"`. That text changes when a
/// rewrite prints the subquery, or when the engine stores a trigger.
pub(super) fn fix_named_by_text(statement: &mut Stmt) -> Result<bool> {
    let mut texts = BTreeSet::new();
    walk::each_node(statement, Reach::Subqueries, |node| {
        if let Node::Select(select) = node {
            texts.extend(results(select).iter().filter_map(text_name).map(key));
        }
    });
    let is_text = |expr: &Expr| matches!(expr, Expr::Id(name) | Expr::Qualified(_, name) if texts.contains(&key(name.as_str())));
    let is_named = !texts.is_empty() && walk::any(statement, Reach::Subqueries, is_text);
    if is_named {
        rewrite::name_columns_in(statement)?;
    }
    Ok(is_named)
}

fn text_name(column: &ResultColumn) -> Option<&str> {
    let ResultColumn::Expr(value, Some(As::ImplicitColumnName(text))) = column else {
        return None;
    };
    (!is_column(bare(value))).then(|| text.as_str())
}

fn results(select: &Select) -> &[ResultColumn] {
    match &select.body.select {
        OneSelect::Select { columns, .. } => columns,
        OneSelect::Values(_) => &[],
    }
}

fn hidden_name(column: &ResultColumn) -> Option<Name> {
    let ResultColumn::Expr(value, None | Some(As::ImplicitColumnName(_))) = column else {
        return None;
    };
    match bare(value) {
        Expr::Id(name) | Expr::Qualified(_, name) | Expr::DoublyQualified(_, _, name)
            if !is_column(value) =>
        {
            Some(name.clone())
        }
        // In a trigger the engine has a parameter there.
        Expr::Qualified(row, name)
            if ["new", "old"]
                .iter()
                .any(|it| names::same(it, row.as_str())) =>
        {
            Some(name.clone())
        }
        _ => None,
    }
}
