//! The writes that take their rows one by one although they run no stored program.

use sqlparser::ast::{Assignment, Insert, OnInsert, Statement, TableObject};
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::parsing::ignores_errors;
use tidegate_sql::names;

use super::parts::has_subquery;
use super::relations;
use crate::translate::insert::target;
use crate::translate::{Variant, Writer};

impl Writer<'_> {
    /// Returns true if IGNORE has to skip the rows that break a foreign key, if the order of the rows decides which do, or
    /// if an upsert has a subquery.
    pub(in crate::translate) fn needs_rows(&self, statement: &Statement) -> bool {
        let definitions = self.context.definitions;
        let tables = || {
            let names = relations(statement).into_iter();
            names.filter_map(|name| definitions.table(&name))
        };
        match statement {
            Statement::Update(update) if update.or.is_some() && !update.order_by.is_empty() => true,
            // The engine's upsert takes no subquery.
            Statement::Insert(Insert {
                on: Some(OnInsert::DuplicateKeyUpdate(sets)),
                ..
            }) if sets.iter().any(|set| has_subquery(&set.value)) => true,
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
            // The usual plan has stopped at a protected child, which the cascades of an earlier row may remove.
            Statement::Delete(_) if self.statement.variant != Variant::Usual => {
                tables().any(|it| self.may_free_protected(it))
            }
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
}
