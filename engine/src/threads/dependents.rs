//! The views, triggers and CHECK constraints around an ALTER TABLE that renames or drops something.
//!
//! The engine follows a new name into them, with two gaps:
//!
//! - It takes a WITH table in any trigger for a missing table, and refuses. So an empty table of that name exists
//!   while the statement runs.
//! - In a view it leaves `t.a` alone where `t` is also read under an alias, and always `main.t.a`. Such a view is created
//!   again with the new name.
//!
//! So is a view to which the gate has given an alias that spells the old name.
//!
//! Whatever else compiled before the statement and does not afterwards fails it, as in SQLite. All steps are logged
//! statements that every released version can apply.

use std::collections::{BTreeMap, BTreeSet};

use turso_parser::ast::{AlterTable, AlterTableBody, Stmt, TriggerEvent};

use crate::adapter::Connection;
use crate::ddl::{fold, parse_one};
use crate::error::{Error, Result};
use crate::log::logged;
use crate::names;
use crate::schema::texts::{self, Object};
use crate::statement_gate::Limits;
use crate::stored_text::{self, splice};
use crate::threads::facts::Facts;

/// See the module's head.
pub(crate) struct Dependents<'a> {
    alter: &'a AlterTable,
    facts: &'a Facts,
    limits: &'a Limits,
}

/// Column names by table name.
type StandIns = BTreeMap<String, BTreeSet<String>>;

impl<'a> Dependents<'a> {
    /// `None` for other statements.
    pub(crate) fn of(statement: &'a Stmt, facts: &'a Facts, limits: &'a Limits) -> Option<Self> {
        let Stmt::AlterTable(alter) = statement else {
            return None;
        };
        let adds = matches!(alter.body, AlterTableBody::AddColumn(_));
        (!adds).then_some(Self {
            alter,
            facts,
            limits,
        })
    }

    /// Has `alter` run the statement. After an error the caller must roll back.
    pub(crate) fn around(
        &self,
        connection: &mut Connection,
        alter: impl FnOnce(&mut Connection) -> Result<()>,
    ) -> Result<()> {
        self.check_constraints(connection)?;
        let objects = texts::dependents(connection)?;
        let (mut stand_ins, rows) = (stand_ins(&objects), connection.schema_rows()?);
        stand_ins.retain(|name, _| rows.named(name).all(|row| row.kind == "trigger"));
        let mut working = Vec::new();
        for object in objects.iter().filter(|object| self.is_at_risk(object)) {
            if self.compile(connection, self.facts, object)?.is_ok() {
                working.push((&object.kind, &object.name));
            }
        }
        for (name, columns) in &stand_ins {
            let columns: Vec<String> = columns.iter().map(|name| names::quote(name)).collect();
            let (name, columns) = (names::quote(name), columns.join(", "));
            logged::run_ddl(connection, &format!("CREATE TABLE {name} ({columns})"))?;
        }
        alter(connection)?;
        for name in stand_ins.keys() {
            logged::run_ddl(connection, &format!("DROP TABLE {}", names::quote(name)))?;
        }
        if working.is_empty() {
            return Ok(());
        }
        let mut after = texts::dependents(connection)?;
        after.retain(|object| working.contains(&(&object.kind, &object.name)));
        self.check(connection, &after)
    }

    /// The engine would drop a column that the CHECK of another column reads, and the table would take no more rows.
    fn check_constraints(&self, connection: &mut Connection) -> Result<()> {
        let AlterTableBody::DropColumn(column) = &self.alter.body else {
            return Ok(());
        };
        let (table, column) = (self.alter.name.name.as_str(), column.as_str());
        match connection.schema_rows()?.object("table", table) {
            Some(row) if splice::is_read_by_other_column(row.text(), column) => {
                Err(Error::sql(format!(
                    "error in table {table} after drop column: no such column: {column}; nothing was changed. First \
                     alter or drop the column whose definition reads it"
                )))
            }
            _ => Ok(()),
        }
    }

    /// The engine checks views and most triggers itself when it drops a column. What reads an FTS5 table cannot be
    /// compiled until its parts are renamed too.
    fn is_at_risk(&self, object: &Object) -> bool {
        let has_with = || !stored_text::with_tables(&object.sql).is_empty();
        let table = &self.alter.name.name;
        let is_ordinary = self.facts.of_gate().search_table(table.as_str()).is_none();
        let (old, is_checked) = match (&self.alter.body, object.kind.as_str()) {
            (AlterTableBody::RenameColumn { old, .. }, "view" | "trigger") => (old, true),
            (AlterTableBody::DropColumn(old), "trigger") => (old, has_with()),
            (AlterTableBody::RenameTo(_), "view" | "trigger") => (table, is_ordinary),
            _ => return false,
        };
        is_checked && splice::has_name(&object.sql, old)
    }

    /// Fails unless these objects compile, after the views among them were corrected where that is possible.
    fn check(&self, connection: &mut Connection, objects: &[Object]) -> Result<()> {
        let mut facts = self.facts.read_again(connection)?;
        for view in objects.iter().filter(|object| object.kind == "view") {
            let declared = texts::shown(connection, &view.kind, &view.name, &view.sql)?;
            let text = match self.compile(connection, &facts, view)? {
                Ok(()) if matches!(self.alter.body, AlterTableBody::RenameTo(_)) => None,
                Ok(()) => self
                    .has_stale_alias(&facts, view, &declared)
                    .then_some(declared),
                Err(_) => splice::with_qualified_renamed(&declared, self.alter),
            };
            if let Some(text) = text {
                let create = facts.inspect(&text, self.limits)?;
                let drop = format!("DROP VIEW {}", names::quote(&view.name));
                logged::run_ddl(connection, &drop)?;
                logged::run_ddl(connection, &create.sql)?;
                facts = facts.read_again(connection)?;
            }
        }
        for object in objects {
            let Object { kind, name, .. } = object;
            self.compile(connection, &facts, object)?
                .map_err(|why| Error::sql(format!(
                        "error in {kind} {name} after ALTER TABLE: {why}; nothing was changed. Drop the {kind}, \
                         alter the table, and create the {kind} again"
                    )))?;
        }
        Ok(())
    }

    /// True for a view that is stored with an alias which its declared text would no longer get.
    fn has_stale_alias(&self, facts: &Facts, view: &Object, declared: &str) -> bool {
        let aliases =
            |sql: &str| BTreeSet::from_iter(splice::aliases(sql).iter().map(|it| fold(&it.1)));
        let create = facts.inspect(declared, self.limits);
        create.is_ok_and(|create| !aliases(&view.sql).is_subset(&aliases(&create.sql)))
    }

    /// Prepares a statement that reads the view or fires the trigger. The inner error says why that fails.
    fn compile(
        &self,
        connection: &mut Connection,
        facts: &Facts,
        object: &Object,
    ) -> Result<Result<(), String>> {
        let table = names::quote(&object.table);
        let sql = match parse_one(&object.sql) {
            Ok(Stmt::CreateTrigger { event, .. }) => match event {
                TriggerEvent::Insert => format!("INSERT INTO {table} DEFAULT VALUES"),
                TriggerEvent::Delete => format!("DELETE FROM {table}"),
                TriggerEvent::Update | TriggerEvent::UpdateOf(_) => {
                    let known = facts.of_gate().table(&object.table);
                    let columns = known.into_iter().flat_map(|table| &table.columns);
                    let sets = columns.map(|column| format!("{0} = {0}", names::quote(column)));
                    format!("UPDATE {table} SET {}", sets.collect::<Vec<_>>().join(", "))
                }
            },
            _ => format!("SELECT * FROM {}", names::quote(&object.name)),
        };
        let compiled = facts
            .inspect(&sql, self.limits)
            .and_then(|known| connection.without_foreign_keys(|c| c.describe(&known.sql)));
        match compiled {
            Ok(_) => Ok(Ok(())),
            Err(error @ (Error::Sql { .. } | Error::Refused { .. })) => Ok(Err(error.to_string())),
            Err(error) => Err(error),
        }
    }
}

/// The WITH tables of the triggers.
fn stand_ins(objects: &[Object]) -> StandIns {
    let mut found = StandIns::new();
    for trigger in objects.iter().filter(|object| object.kind == "trigger") {
        for (name, columns) in stored_text::with_tables(&trigger.sql) {
            // A table needs a column.
            let columns = columns
                .iter()
                .map(|name| fold(name))
                .chain(["~".to_owned()]);
            found.entry(fold(&name)).or_default().extend(columns);
        }
    }
    found
}
