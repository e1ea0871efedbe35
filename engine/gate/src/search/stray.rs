//! MATCH and the auxiliary functions in a statement that names no FTS5 table.

use turso_parser::ast::*;

use crate::error::{Error, Result};
use crate::functions::is_table_function_allowed;
use crate::names;
use crate::schema_facts::SchemaFacts;
use crate::walk::{self, Node, Reach};

/// The auxiliary functions of FTS5, which exist only beside a MATCH.
pub(crate) fn is_auxiliary_function(name: &str) -> bool {
    let known = ["bm25", "highlight", "snippet"];
    known.iter().any(|known| names::same(known, name))
}

/// The name of the function, if an expression needs an FTS5 table.
pub(crate) fn function_of(expr: &Expr) -> Option<&str> {
    match expr {
        Expr::Like {
            op: LikeOperator::Match,
            ..
        } => Some("MATCH"),
        Expr::FunctionCall { name, .. } => {
            Some(name.as_str()).filter(|it| is_auxiliary_function(it))
        }
        _ => None,
    }
}

/// A table that does not exist passes: a view or a trigger may be created before its FTS5 table.
pub(crate) fn check(statement: &Stmt, facts: &SchemaFacts) -> Result<()> {
    let (mut function, mut tables, mut own) = (None, targets(statement), Vec::new());
    walk::each_node(statement, Reach::Subqueries, |node| match node {
        Node::Expr(expr) => function = function.or(function_of(expr)),
        Node::Source(SelectTable::Table(name, ..) | SelectTable::TableCall(name, ..)) => {
            tables.push(name.name.as_str())
        }
        Node::WithTable(table) => own.push(table.tbl_name.as_str()),
        _ => {}
    });
    let is_table = |name: &str| facts.table(name).is_some() || is_table_function_allowed(name);
    let is_ordinary = |name: &str| {
        let is_view = facts.is_view(name) && facts.read_by_view(name).all(is_table);
        !facts.is_searched(name)
            && (is_table(name) || is_view || own.iter().any(|it| names::same(it, name)))
    };
    match function {
        Some(function) if tables.into_iter().all(is_ordinary) => Err(Error::sql(format!(
            "unable to use function {function} in the requested context: it needs an FTS5 table, and the statement reads none"
        ))),
        _ => Ok(()),
    }
}

fn targets(statement: &Stmt) -> Vec<&str> {
    let commands = match statement {
        Stmt::CreateTrigger { commands, .. } => commands,
        Stmt::Update(update) => return vec![update.tbl_name.name.as_str()],
        Stmt::Delete { tbl_name, .. } => return vec![tbl_name.name.as_str()],
        _ => return Vec::new(),
    };
    let targets = commands.iter().filter_map(|command| match command {
        TriggerCmd::Update { tbl_name, .. } | TriggerCmd::Delete { tbl_name, .. } => {
            Some(tbl_name.as_str())
        }
        _ => None,
    });
    targets.collect()
}
