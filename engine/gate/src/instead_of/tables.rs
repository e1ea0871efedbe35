//! The auxiliary tables that the views and triggers of a schema need.

use turso_parser::ast::Stmt;

use super::{SET, View, column_for, rows_of, served, view_of_table};
use crate::error::{Error, Result};
use crate::names;
use crate::schema_facts::{Event, SchemaFacts, Trait, key};
use crate::types::Affinity;

impl SchemaFacts {
    /// True when a view has triggers.
    pub fn has_view_triggers(&self) -> bool {
        self.has_table_features
            && self
                .auxiliary_tables()
                .any(|table| served(&table).is_some())
    }

    fn auxiliary_tables(&self) -> impl Iterator<Item = String> {
        self.tables_with(Trait::Auxiliary)
            .map(|table| key(&table.name))
    }

    /// The statements that make the auxiliary tables fit the views and their triggers. `coming` is a trigger that is
    /// about to be created. `is_real` tells whether a view's column, given by its index, has REAL affinity.
    pub fn view_table_changes(
        &self,
        coming: Option<&Stmt>,
        is_real: &mut dyn FnMut(&str, usize) -> Result<bool>,
    ) -> Result<Vec<String>> {
        if let Some(coming) = coming {
            let Stmt::CreateTrigger { tbl_name, .. } = coming else {
                return Ok(Vec::new());
            };
            return self.changes_of(tbl_name.name.as_str(), is_real);
        }
        let mut changes = Vec::new();
        for table in &Vec::from_iter(self.auxiliary_tables()) {
            match view_of_table(table) {
                Some(view)
                    if !self.is_view(view) || self.declared_triggers_of(table).next().is_none() =>
                {
                    changes.push(format!("DROP TABLE {}", names::quote(table)));
                }
                _ => changes.extend(self.changes_of(table, is_real)?),
            }
        }
        Ok(changes)
    }

    fn changes_of(
        &self,
        table: &str,
        is_real: &mut dyn FnMut(&str, usize) -> Result<bool>,
    ) -> Result<Vec<String>> {
        // While a migration has dropped a view's table, its columns are not known.
        let Some((event, Ok(view))) =
            served(table).map(|(event, view)| (event, View::named(view, self)))
        else {
            return Ok(Vec::new());
        };
        let mut wanted = vec![(SET.to_owned(), String::new())];
        for row in rows_of(event) {
            for (at, (column, kind)) in view.columns.iter().enumerate() {
                // SQLite converts the new values of an UPDATE, and no others.
                let declared = match kind.affinity {
                    _ if (event, *row) != (Event::Update, "new") => "",
                    Affinity::Number if is_real(view.name, at)? => "REAL",
                    Affinity::Number => "NUMERIC",
                    Affinity::Text => "TEXT",
                    Affinity::Blob | Affinity::None => "",
                };
                let collation = kind.collation.name().unwrap_or("BINARY");
                wanted.push((
                    column_for(row, column),
                    format!("{declared} COLLATE {collation}"),
                ));
            }
        }
        let define = |(column, rest): &(String, String)| format!("{} {rest}", names::quote(column));
        let quoted = names::quote(table);
        let Some(present) = self.table(table).map(|table| &table.columns) else {
            let columns = wanted.iter().map(define).collect::<Vec<_>>().join(", ");
            return Ok(vec![
                format!("CREATE TABLE {quoted} ({columns})"),
                format!(
                    "CREATE TRIGGER {quoted} BEFORE INSERT ON {quoted} BEGIN SELECT RAISE(IGNORE); END"
                ),
            ]);
        };
        if present
            .iter()
            .any(|column| wanted.iter().all(|(name, _)| name != column))
        {
            return Err(Error::sql(format!(
                "view {} would lose a column and has INSTEAD OF triggers; nothing was changed. Drop the triggers, \
                 change the table, and create them again",
                view.name
            )));
        }
        let missing = wanted
            .iter()
            .filter(|(column, _)| !present.contains(column));
        Ok(missing
            .map(|column| format!("ALTER TABLE {quoted} ADD COLUMN {}", define(column)))
            .collect())
    }

    /// The columns behind UPDATE OF of each trigger that a client has put on an auxiliary table.
    pub(super) fn declared_triggers_of(&self, table: &str) -> impl Iterator<Item = &[String]> {
        let declared = self
            .triggers_of(table, Event::Insert)
            .filter(|t| !names::is_auxiliary(&t.name));
        declared.map(|trigger| trigger.update_of.as_slice())
    }
}
