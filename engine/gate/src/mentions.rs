//! The tables that a statement reads, and the names in it that the engine would take as strings.

use std::collections::BTreeSet;

use turso_parser::ast::{Expr, Name, SelectTable, Stmt};

use super::quoting::{Quoting, has_column};
use super::schema_facts::{SchemaFacts, TriggerFacts, key};
use super::upsert_names;
use super::walk::{self, Node, Reach};
use crate::builtins::DEFINITIONS_TABLE;
use crate::names;

/// What a statement names, also through views and triggers.
#[derive(Debug, Clone, Default)]
pub struct Named {
    /// The folded names of the tables in its FROM clauses.
    pub sources: Vec<String>,
    /// One of its views or triggers reads the definitions of MySQL tables.
    pub has_indirect_definitions: bool,
    /// Whether its own words in double quotes are columns.
    pub quoting: Quoting,
    /// The first string in double quotes in the table, column or index that it defines.
    pub defined_string: Option<String>,
    /// The first name in a DO UPDATE that is neither a column nor in double quotes.
    pub unknown_column: Option<String>,
}

impl Named {
    pub(super) fn by(statement: &Stmt, fired: &[&TriggerFacts], facts: &SchemaFacts) -> Self {
        let own = fired.iter().filter(|it| !names::is_auxiliary(&it.name));
        let read = names_read(statement);
        let of_views = read.iter().flat_map(|it| facts.read_by_view(it).map(key));
        let of_triggers = own.flat_map(|it| it.body.names_read.iter().cloned());
        let mut sources = through_views(of_views.chain(of_triggers).collect(), facts);
        let has_indirect_definitions = sources.contains(DEFINITIONS_TABLE);
        sources.extend(read);
        let upserted = upsert_names::of(statement);
        let unknown_column = (upserted.iter())
            .filter(|_| matches!(statement, Stmt::Insert { .. }))
            .chain(fired.iter().flat_map(|it| &it.body.upsert_names))
            .find(|(table, name)| !name.quoted_with('"') && lacks(table, name, facts));
        Self {
            sources: Vec::from_iter(sources.into_iter().filter(|it| facts.table(it).is_some())),
            has_indirect_definitions,
            quoting: Quoting::of(statement, facts),
            defined_string: None,
            unknown_column: unknown_column.map(|(_, name)| name.as_str().to_owned()),
        }
    }
}

/// Adds to folded names those of all that the views among them read.
pub(super) fn through_views(mut waiting: Vec<String>, facts: &SchemaFacts) -> BTreeSet<String> {
    let mut read = BTreeSet::new();
    while let Some(name) = waiting.pop() {
        if read.insert(name.clone()) {
            waiting.extend(facts.read_by_view(&name).map(key));
        }
    }
    read
}

/// True if the stored form of a trigger has the SELECT of a view in the place where its declared form names the view.
pub fn has_copy_of_view(stored: &Stmt, declared: &Stmt, view: &str, facts: &SchemaFacts) -> bool {
    let reads = |trigger| through_views(names_read(trigger), facts).contains(&key(view));
    reads(declared) && !reads(stored)
}

/// Gives the folded names of the tables, views and table functions that a statement reads. Those of its WITH tables count too.
pub fn names_read(statement: &Stmt) -> Vec<String> {
    let mut read = Vec::new();
    walk::each_node(statement, Reach::Subqueries, |node| match node {
        Node::Source(SelectTable::Table(name, ..)) => read.push(key(name.name.as_str())),
        Node::Source(SelectTable::TableCall(call, ..)) => read.push(key(call.name.as_str())),
        Node::Expr(Expr::InTable { rhs, .. }) => read.push(key(rhs.name.as_str())),
        _ => {}
    });
    read
}

/// True if a statement or one of its subqueries has a call with OVER.
pub fn calls_window_function(statement: &Stmt) -> bool {
    walk::any(statement, Reach::Subqueries, |expr| match expr {
        Expr::FunctionCall { filter_over, .. } | Expr::FunctionCallStar { filter_over, .. } => {
            filter_over.over_clause.is_some()
        }
        _ => false,
    })
}

fn lacks(table: &Name, column: &Name, facts: &SchemaFacts) -> bool {
    let (table, column) = (facts.table(table.as_str()), column.as_str());
    !names::is_rowid_alias(column) && table.is_some_and(|it| !has_column(it, column))
}
