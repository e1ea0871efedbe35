//! The writes that take their rows one by one although they run no stored program.

use sqlparser::ast::{
    Assignment, Delete, FromTable, Insert, OnInsert, Statement, TableFactor, TableObject,
    TableWithJoins,
};
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::parsing::ignores_errors;
use tidegate_sql::names;

use super::finding::names_one_row;
use super::relations;
use crate::translate::Writer;
use crate::translate::insert::target;

impl Writer<'_> {
    /// Returns true if IGNORE has to skip the rows that break a foreign key, or if the order of the rows decides which do.
    pub(in crate::translate) fn needs_rows(&self, statement: &Statement) -> bool {
        let definitions = self.context.definitions;
        let tables = || {
            let names = relations(statement).into_iter();
            names.filter_map(|name| definitions.table(&name))
        };
        match statement {
            Statement::Update(update) if update.or.is_some() && !update.order_by.is_empty() => true,
            _ if !self.context.foreign_key_checks => false,
            Statement::Update(update) if update.or.is_some() => {
                tables().any(|table| self.sets_linked_column(table, &update.assignments))
            }
            Statement::Insert(Insert {
                ignore: true,
                on: Some(OnInsert::DuplicateKeyUpdate(sets)),
                table: TableObject::TableName(name),
                ..
            }) => self.table(name).is_ok_and(|table| {
                !table.foreign_keys.is_empty() || self.sets_linked_column(table, sets)
            }),
            Statement::Delete(delete) if ignores_errors(delete) => {
                tables().any(|table| definitions.references_to(&table.name).next().is_some())
            }
            // The cascades of one row may remove the children that protect a later one.
            Statement::Delete(delete) => self.only_table(delete).is_some_and(|table| {
                !names_one_row(table, delete.selection.as_ref())
                    && !self
                        .restrictions((table, &table.name), None, false)
                        .is_empty()
            }),
            _ => false,
        }
    }

    /// Returns true if an assignment names a column on either side of a foreign key.
    fn sets_linked_column(&self, table: &Table, sets: &[Assignment]) -> bool {
        let own = table.foreign_keys.iter().flat_map(|key| &key.columns);
        let others = self.context.definitions.references_to(&table.name);
        let set = Vec::from_iter(sets.iter().filter_map(|it| target(it).ok()));
        own.chain(others.flat_map(|(_, key)| &key.parent_columns))
            .any(|column| set.iter().any(|it| names::same(it, column)))
    }

    fn only_table(&self, delete: &Delete) -> Option<&Table> {
        let (FromTable::WithFromKeyword(from) | FromTable::WithoutKeyword(from)) = &delete.from;
        match &from[..] {
            [
                TableWithJoins {
                    relation: TableFactor::Table { name, .. },
                    joins,
                },
            ] if joins.is_empty() && delete.using.is_none() => self.table(name).ok(),
            _ => None,
        }
    }
}
