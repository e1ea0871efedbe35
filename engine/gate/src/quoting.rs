//! What the tree of a statement tells about its words in double quotes, without asking the engine.

use turso_parser::ast::*;

use super::schema_facts::{SchemaFacts, TableFacts};
use super::walk::{self, Node, Reach, Tree};
use crate::names;

/// What the tree of a query or a write tells about such words.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Quoting {
    /// It has none.
    #[default]
    None,
    /// Each is a column in the schema under which the statement was inspected.
    Columns,
    /// The engine must be asked.
    Doubtful,
}

impl Quoting {
    /// Judges a statement that may have been rewritten.
    pub(super) fn of(statement: &Stmt, facts: &SchemaFacts) -> Self {
        let tables = match statement {
            // The subqueries of an upsert may have become strings.
            Stmt::Insert {
                body: InsertBody::Select(_, Some(_)),
                ..
            } if walk::any(statement, Reach::Subqueries, is_inner_query) => return Self::Doubtful,
            Stmt::Select(_)
            | Stmt::Insert { .. }
            | Stmt::Update(_)
            | Stmt::Delete { .. }
            | Stmt::CreateTable {
                body: CreateTableBody::AsSelect(_),
                ..
            } if has_word(statement) => tables_in_scope(statement, facts),
            _ => return Self::None,
        };
        let is_unknown = |expr: &Expr| {
            word(expr).is_some_and(|name| !tables.iter().any(|it| has_column(it, name)))
        };
        match walk::any(statement, Reach::Subqueries, is_unknown) {
            true => Self::Doubtful,
            false => Self::Columns,
        }
    }
}

pub(super) fn has_column(table: &TableFacts, name: &str) -> bool {
    table.columns.iter().any(|it| names::same(it, name))
}

pub(super) fn word(expr: &Expr) -> Option<&str> {
    match expr {
        Expr::Id(name) if name.quoted_with('"') => Some(name.as_str()),
        _ => None,
    }
}

pub(super) fn has_word(tree: &impl Tree) -> bool {
    walk::any(tree, Reach::Subqueries, |expr| word(expr).is_some())
}

fn is_inner_query(expr: &Expr) -> bool {
    use crate::builtins::{QUERY, QUERY_ONCE};
    [QUERY, QUERY_ONCE]
        .iter()
        .any(|function| super::calls::calls(expr, function))
}

/// Returns the tables whose columns every word of a statement can name. Only a statement with one scope has any.
fn tables_in_scope<'f>(statement: &Stmt, facts: &'f SchemaFacts) -> Vec<&'f TableFacts> {
    let (target, selects_max) = match statement {
        Stmt::Select(select) if select.body.compounds.is_empty() && !has_word(&select.limit) => {
            (None, 1)
        }
        Stmt::Update(update) if update.from.is_none() => (Some(&update.tbl_name), 0),
        Stmt::Delete { tbl_name, .. } => (Some(tbl_name), 0),
        Stmt::Insert {
            tbl_name,
            body: InsertBody::Select(rows, _),
            ..
        } if !has_word(rows) => (Some(tbl_name), 1),
        _ => return Vec::new(),
    };
    let (mut sources, mut selects, mut is_nested) = (Vec::new(), 0, false);
    walk::each_node(statement, Reach::Subqueries, |node| match node {
        Node::Select(_) => selects += 1,
        Node::Source(SelectTable::Table(name, ..)) => sources.push(name),
        Node::Source(_) => is_nested = true,
        _ => {}
    });
    if is_nested || selects > selects_max {
        return Vec::new();
    }
    let names = target.map_or(sources, |it| vec![it]);
    let tables = names.iter().filter_map(|it| facts.table(it.name.as_str()));
    tables.collect()
}
