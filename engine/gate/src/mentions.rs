//! The tables that a statement reads, and the words in double quotes that it may be using as strings.

use turso_parser::ast::{Expr, Name, SelectTable, Stmt};

use super::object_traits::Mentions;
use super::schema_facts::{SchemaFacts, TableFacts, TriggerFacts, key};
use super::upsert_names;
use super::walk::{self, Node, Reach, Tree};
use crate::names;

/// What a statement names, also through views and triggers.
#[doc(hidden)]
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Named {
    /// The folded names of the tables in its FROM clauses.
    pub sources: Vec<String>,
    /// A word in double quotes is not plainly a column. Only the engine can tell.
    pub may_quote_string: bool,
    /// A view or a trigger within its reach has words in double quotes.
    pub reaches_quotes: bool,
    /// The first string in double quotes in the table or index that it defines, or in a DO UPDATE.
    pub known_string: Option<String>,
    /// The first name in a DO UPDATE that is neither a column nor in double quotes.
    pub unknown_column: Option<String>,
}

impl Mentions {
    pub(super) fn of(tree: &impl Tree) -> Self {
        let mut found = Self::default();
        walk::each_node(tree, Reach::Subqueries, |node| match node {
            Node::Expr(Expr::Id(name)) if name.quoted_with('"') => {
                found.quoted.insert(key(name.as_str()));
            }
            Node::Source(SelectTable::Table(name, ..)) => {
                found.sources.insert(key(name.name.as_str()));
            }
            Node::Source(_) => found.has_other_source = true,
            _ => {}
        });
        found
    }

    /// Adds another text, and the views that it reads.
    fn reach(&mut self, other: &Self, facts: &SchemaFacts) {
        self.quoted.extend(other.quoted.iter().cloned());
        self.reach_sources(other, facts);
    }

    fn reach_sources(&mut self, other: &Self, facts: &SchemaFacts) {
        let mut waiting = Vec::from_iter(other.sources.iter().cloned());
        while let Some(name) = waiting.pop() {
            let view = facts.views.get(&name);
            if let (true, Some(view)) = (self.sources.insert(name), view) {
                let inner = Self::of(&view.definition.select);
                self.quoted.extend(inner.quoted);
                waiting.extend(inner.sources);
            }
        }
    }

    /// True if each quoted word is a column of every source, so that its place in the text does not matter.
    fn quotes_only_columns(&self, target: Option<&str>, facts: &SchemaFacts) -> bool {
        let sources = self.sources.iter().map(String::as_str).chain(target);
        let mut tables = sources.map(|name| facts.table(name)).peekable();
        let has_all = |table: &TableFacts| self.quoted.iter().all(|it| has_column(table, it));
        self.quoted.is_empty()
            || !self.has_other_source
                && tables.peek().is_some()
                && tables.all(|it| it.is_some_and(has_all))
    }
}

impl Named {
    pub(super) fn by(statement: &Stmt, fired: &[&TriggerFacts], facts: &SchemaFacts) -> Self {
        let (own, mut stored) = (Mentions::of(statement), Mentions::default());
        stored.reach_sources(&own, facts);
        for trigger in fired.iter().filter(|it| !names::is_auxiliary(&it.name)) {
            stored.reach(&trigger.body.mentions, facts);
        }
        let target = match statement {
            Stmt::Update(update) => Some(update.tbl_name.name.as_str()),
            Stmt::Delete { tbl_name, .. } => Some(tbl_name.name.as_str()),
            _ => None,
        };
        let is_unknown = |word: &String| !facts.tables().any(|it| has_column(it, word));
        let upserted = upsert_names::of(statement);
        let first_unbound = |is_quoted: bool| {
            let direct = upserted
                .iter()
                .filter(|_| matches!(statement, Stmt::Insert { .. }));
            direct
                .chain(fired.iter().flat_map(|it| &it.body.upsert_names))
                .find(|(table, name)| {
                    name.quoted_with('"') == is_quoted && lacks(table, name, facts)
                })
                .map(|(_, name)| name.as_str().to_owned())
        };
        let tables = (stored.sources.iter()).filter(|it| facts.table(it).is_some());
        Self {
            sources: Vec::from_iter(tables.cloned()),
            may_quote_string: !own.quotes_only_columns(target, facts)
                || stored.quoted.iter().any(is_unknown),
            reaches_quotes: !stored.quoted.is_empty(),
            known_string: first_unbound(true),
            unknown_column: first_unbound(false),
        }
    }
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

fn has_column(table: &TableFacts, name: &str) -> bool {
    table.columns.iter().any(|it| names::same(it, name))
}
