//! What in a connection's schema depends on corrected functions, or on the weights of collations.

use tidegate_sql::forms::KEY_FUNCTION;
use turso_core::schema::{Index, Schema};
use turso_parser::ast::Stmt;

use super::edited_schema::Edit;
use super::{Connection, held, resolution};
use crate::error::Result;
use crate::names;
use crate::statement_gate::SchemaFacts;
use crate::statement_gate::search::SearchTable;

impl Connection {
    /// The corrected functions that still give the engine's results, by the schema that this connection saw last.
    pub(crate) fn held_functions(&self) -> Vec<String> {
        let schema = self.inner.current_schema();
        let stored = held::holds(&schema).then(|| held::stored_in(&schema));
        let stored = stored.into_iter().flatten();
        stored.filter(|name| is_corrected(name)).collect()
    }

    /// The same for the newest schema, on a connection that has been idle.
    pub(crate) fn newest_held_functions(&self) -> Vec<String> {
        self.inner.maybe_update_schema();
        self.held_functions()
    }

    /// True when a corrected function would be held after this statement, and none is yet.
    pub(crate) fn begins_to_hold(&self, statement: &Stmt) -> bool {
        (held::stored_by(statement).iter()).any(|name| is_corrected(name))
            && held::holds(&self.inner.current_schema())
            && self.held_functions().is_empty()
    }

    /// The indexes whose entries may come from a corrected function: the names of the table and of the index.
    pub(crate) fn dependent_indexes(&self) -> Vec<(String, String)> {
        self.indexes_calling(is_corrected)
    }

    /// The same for the keys of MySQL's columns.
    pub(crate) fn keyed_indexes(&self) -> Vec<(String, String)> {
        self.indexes_calling(|name| name == KEY_FUNCTION)
    }

    /// Runs a statement as if an index were not unique.
    pub(crate) fn execute_without_unique(&mut self, index: &str, sql: &str) -> Result<()> {
        let edits = vec![Edit::Unique(index.to_owned(), false)];
        self.run_apart_under(edits, |connection| connection.execute(sql, &[]).map(drop))
    }

    /// Vector indexes have no entries, and are left out.
    pub(crate) fn indexes_calling(&self, is_it: fn(&str) -> bool) -> Vec<(String, String)> {
        self.indexes_where(|schema, index| {
            !(index.where_clause.as_deref()).is_some_and(SchemaFacts::is_vector_condition)
                && (held::indexed_by(schema, index).iter()).any(|name| is_it(name))
        })
    }

    /// Those of these indexes that exist.
    pub(crate) fn indexes_named(&self, wanted: &[String]) -> Vec<(String, String)> {
        self.indexes_where(|_, index| wanted.iter().any(|it| names::same(it, &index.name)))
    }

    fn indexes_where(&self, is_it: impl Fn(&Schema, &Index) -> bool) -> Vec<(String, String)> {
        let schema = self.inner.current_schema();
        let mut found: Vec<_> = (schema.all_indexes())
            .filter(|index| is_it(&schema, index))
            .map(|index| (index.table_name.clone(), index.name.clone()))
            .collect();
        found.sort();
        found
    }

    /// The FTS5 tables whose content may come from a corrected function.
    pub(crate) fn dependent_searches(&self) -> Vec<SearchTable> {
        let schema = self.inner.current_schema();
        let mut found: Vec<_> = held::searched_in(&schema)
            .filter(|(_, called)| called.iter().any(|name| is_corrected(name)))
            .map(|(table, _)| table)
            .collect();
        found.sort_by(|a, b| a.name.cmp(&b.name));
        found
    }
}

fn is_corrected(name: &str) -> bool {
    [held::MISREAD_OPERAND, held::RARE_FORM].contains(&name) || resolution::is_corrected(name)
}
