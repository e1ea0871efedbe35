//! What a CREATE TABLE or CREATE INDEX adds to [`SchemaFacts`].
//!
//! That depends on its text alone. So when the schema is read again after a change, the definitions of the last
//! reading stand in for all texts that are the same, and only the changed objects are parsed.

use std::sync::Arc;

use turso_parser::ast::*;

use super::facts_of::{key_terms, table_facts};
use super::index_facts::{Indexed, leading, without_nulls};
use super::index_shapes::Shape;
use super::object_traits::{Guards, IndexedTerm};
use super::schema_facts::{
    Definition, Form, IndexFacts, Object, SchemaFacts, TableFacts, Trait, inputs, key,
};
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
                let expressions = columns.iter().filter(|it| !is_column(it));
                let expressions = expressions.map(|it| &it.expr);
                let computed = expressions.clone().chain(where_clause);
                let terms = Vec::from_iter(expressions.clone().map(|it| &**it));
                let facts = Arc::new(IndexFacts {
                    has_nested_terms: super::workarounds::nested_terms::are_nested(
                        &terms,
                        where_clause.as_deref(),
                    ),
                    guards: Guards::of(statement),
                    computed_from: computed.flat_map(|expr| inputs(expr)).collect(),
                    table: tbl_name.as_str().to_owned(),
                    expressions: expressions.map(|it| IndexedTerm::of(it)).collect(),
                    unique_inputs: read.flat_map(|expr| inputs(expr)).collect(),
                    unique_terms: unique.then(|| (key_terms(columns), where_clause.clone())),
                    vector: where_clause.as_deref().and_then(vectors::stored),
                    default: tidegate_sql::markers::default(statement),
                    duty: tidegate_sql::duties::Marker::of(statement),
                    without_nulls: without_nulls(columns, where_clause),
                    shape: Shape::of_index(columns, where_clause.as_deref(), *unique),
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

    /// Which of [`SchemaFacts::flags`] it sets.
    pub(super) fn flags(&self) -> [bool; 5] {
        let of_tables = self.form.is_of_tables;
        match &self.object {
            Object::Table { facts, .. } => [
                of_tables,
                facts.guards.are_needed || !facts.guards.unsteady.is_empty(),
                facts.has_irregular_key(),
                false,
                false,
            ],
            Object::Index { facts, .. } => [
                of_tables,
                !facts.guards.shapes.is_empty() || !facts.guards.unsteady.is_empty(),
                false,
                facts.guards.may_be_exact,
                facts.vector.is_some(),
            ],
        }
    }
}

impl TableFacts {
    /// Its entries in [`SchemaFacts::traits`].
    pub(super) fn traits(&self) -> impl Iterator<Item = (Trait, String)> {
        let own = [
            (
                Trait::DeferredKey,
                self.foreign_keys.iter().any(|it| it.deferred),
            ),
            (Trait::GeneratedColumn, !self.generated.is_empty()),
            (Trait::Autoincrement, self.autoincrement),
            (Trait::WithoutRowid, self.is_without_rowid),
            (Trait::Auxiliary, crate::names::is_auxiliary(&self.name)),
        ];
        let own = own.into_iter().filter_map(|(it, has)| has.then_some(it));
        let parents = self
            .foreign_keys
            .iter()
            .map(|it| Trait::ChildOf(key(&it.parent)));
        own.chain(parents).map(|it| (it, key(&self.name)))
    }
}

impl SchemaFacts {
    /// What holds for the schema if it holds for one of its objects.
    pub(super) fn flags(&mut self) -> [&mut bool; 5] {
        [
            &mut self.has_table_features,
            &mut self.has_guards,
            &mut self.has_irregular_keys,
            &mut self.has_exact_forms,
            &mut self.has_vector_indexes,
        ]
    }

    /// Adds a table, or replaces the one of its name.
    pub(super) fn put_table(&mut self, table: Arc<TableFacts>) {
        self.traits.extend(table.traits().map(|it| (it, ())));
        self.tables.insert(key(&table.name), table);
    }

    /// Adds the object, unless one has its name.
    pub(super) fn define(&mut self, definition: &Definition) {
        let Definition { name, form, object } = definition;
        for (flag, is_set) in self.flags().into_iter().zip(definition.flags()) {
            *flag |= is_set;
        }
        self.note_form(*form);
        match object {
            Object::Table { .. } if self.tables.contains_key(name) => {}
            Object::Index { .. } if self.indexes.contains_key(name) => {}
            Object::Table {
                facts,
                indexed,
                search,
            } => {
                self.put_table(facts.clone());
                self.indexed.insert(name.clone(), indexed.clone());
                if let Some(search) = search.as_deref() {
                    self.searches.insert(search.name.clone(), search.clone());
                }
            }
            Object::Index { facts, order } => {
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
