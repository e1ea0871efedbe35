//! What a CREATE TABLE or CREATE INDEX adds to [`SchemaFacts`].
//!
//! That depends on its text alone. So when the schema is read again after a change, the definitions of the last
//! reading stand in for all texts that are the same, and only the changed objects are parsed.

use std::sync::Arc;

use turso_parser::ast::*;

use super::facts_of::{inputs, key_terms, table_facts};
use super::index_facts::{Indexed, key_parts, leading};
use super::object_traits::Guards;
use super::schema_facts::{Definition, Form, IndexFacts, Object, SchemaFacts, TableFacts, key};
use super::search::SearchTable;
use super::vectors;
use super::workarounds::exact_like::depends_on_case;

impl Definition {
    /// `None` for any other statement.
    pub(super) fn of(statement: &Stmt) -> Option<Self> {
        let (name, object) = match statement {
            Stmt::CreateTable { tbl_name, body, .. } => {
                let search = SearchTable::of_stand_in(statement).and_then(Result::ok);
                let table = Object::Table {
                    facts: Arc::new(TableFacts {
                        guards: Guards::of(statement),
                        depends_on_case: depends_on_case(statement),
                        ..table_facts(tbl_name.name.as_str(), body)
                    }),
                    indexed: Arc::new(Indexed::of(body)),
                    search: search.map(Box::new),
                };
                (tbl_name, table)
            }
            Stmt::CreateIndex {
                idx_name,
                tbl_name,
                columns,
                unique,
                where_clause,
                ..
            } => {
                let read = columns.iter().map(|c| &c.expr).chain(where_clause);
                let read = read.filter(|_| *unique);
                let is_column =
                    |column: &SortedColumn| matches!(*column.expr, Expr::Id(_) | Expr::Name(_));
                let computed = columns
                    .iter()
                    .filter(|it| !is_column(it))
                    .map(|it| &it.expr)
                    .chain(where_clause);
                let facts = Arc::new(IndexFacts {
                    guards: Guards::of(statement),
                    computed_from: computed.flat_map(|expr| inputs(expr)).collect(),
                    table: tbl_name.as_str().to_owned(),
                    has_expression: !columns.iter().all(is_column),
                    unique_inputs: read.flat_map(|expr| inputs(expr)).collect(),
                    unique_terms: unique.then(|| (key_terms(columns), where_clause.clone())),
                    vector: where_clause.as_deref().and_then(vectors::stored),
                    default: tidegate_sql::markers::default(statement),
                    key_parts: key_parts(idx_name.name.as_str(), columns)
                        .filter(|_| where_clause.is_none()),
                });
                let order = where_clause.is_none().then(|| leading(columns));
                (idx_name, Object::Index { facts, order })
            }
            _ => return None,
        };
        Some(Self {
            name: key(name.name.as_str()),
            form: Form::of(statement),
            object,
        })
    }
}

impl SchemaFacts {
    /// Adds the object, unless one has its name.
    pub(super) fn define(&mut self, Definition { name, form, object }: &Definition) {
        self.note_form(*form);
        match object {
            Object::Table { .. } if self.tables.contains_key(name) => {}
            Object::Index { .. } if self.indexes.contains_key(name) => {}
            Object::Table {
                facts,
                indexed,
                search,
            } => {
                self.has_guards |= facts.guards.are_needed;
                self.has_irregular_keys |= facts.has_irregular_key();
                self.may_have.add(facts);
                self.tables.insert(name.clone(), facts.clone());
                self.indexed.insert(name.clone(), indexed.clone());
                if let Some(search) = search.as_deref() {
                    self.searches.insert(search.name.clone(), search.clone());
                }
            }
            Object::Index { facts, order } => {
                self.has_guards |= !facts.guards.shapes.is_empty();
                self.has_exact_forms |= facts.guards.may_be_exact;
                self.has_vector_indexes |= facts.vector.is_some();
                self.add_index(name.clone(), facts.clone());
                if let Some(order) = order {
                    self.indexed.change(key(&facts.table), |table| {
                        Arc::make_mut(table).add_index(order.clone())
                    });
                }
            }
        }
    }
}
