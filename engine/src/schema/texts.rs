//! Texts as they were declared.
//!
//! The engine stores its own print of a schema statement, and prints a table anew at each ALTER. SQLite keeps
//! what was written, and migration tools compare that with what they would write: where it differs they rebuild
//! the table. So each copy keeps the declared text of each object in `_tidegate_meta`, written in the
//! transaction of the schema statement by whichever node runs it (decision 130).
//!
//! The stored text stays the engine's, because nodes compare it, and an older version keeps no other. Such a
//! version may also have changed the object since. So a declared text counts only beside the very stored text
//! that it was recorded with; without one, clients get the engine's print, tidied.

use std::borrow::Cow;
use std::collections::BTreeSet;

use tidegate_sql::schema_rows::{SchemaRow, SchemaRows};
use turso_parser::ast::{AlterTable, AlterTableBody, Stmt};

use super::declared;
use super::rows;
use super::shown::{key, mark};
use crate::adapter::{Connection, Reads};
use crate::ddl::{fold, parse_one};
use crate::error::Result;
use crate::names::{self, META_TABLE};
use crate::stored_text::splice::Alteration;
use crate::stored_text::{carried, print};

pub(crate) use super::shown::{Texts, WrittenTypes, shown, stored};

/// A schema statement that is about to run, and what has to be known of the schema before it.
pub(crate) struct Change<'s> {
    statement: &'s Stmt,
    /// In the client's words.
    sql: Cow<'s, str>,
    before: SchemaRows,
    /// The ids of the rows that it can change or delete.
    reached: BTreeSet<i64>,
}

impl<'s> Change<'s> {
    /// `statement` is the parsed `sql`.
    pub(crate) fn before(
        connection: &mut Connection,
        sql: &'s str,
        statement: &'s Stmt,
    ) -> Result<Self> {
        let before = connection.schema_rows()?;
        Ok(Self {
            statement,
            sql: carried::declared(sql),
            reached: rows::reached(&before, statement),
            before,
        })
    }

    /// Records the texts and names that the statement declared, once it has changed the schema. Runs in its
    /// transaction.
    pub(crate) fn note(self, connection: &mut Connection) -> Result<()> {
        let after = rows::follow(connection, &self.before, &self.reached)?;
        let mut made = |kind: &str, name: &str| match after.object(kind, name) {
            Some(row) => declare(connection, kind, name, row.text(), &self.sql),
            None => Ok(()),
        };
        match self.statement {
            Stmt::CreateTable { tbl_name, .. } => made("table", tbl_name.name.as_str()),
            Stmt::CreateIndex { idx_name, .. } => made("index", idx_name.name.as_str()),
            Stmt::CreateView { view_name, .. } => made("view", view_name.name.as_str()),
            Stmt::CreateTrigger { trigger_name, .. } => made("trigger", trigger_name.name.as_str()),
            Stmt::DropIndex { idx_name, .. } => forget(connection, "index", idx_name.name.as_str()),
            Stmt::DropView { view_name, .. } => forget(connection, "view", view_name.name.as_str()),
            Stmt::DropTrigger { trigger_name, .. } => {
                forget(connection, "trigger", trigger_name.name.as_str())
            }
            Stmt::DropTable { tbl_name, .. }
                if names::same(tbl_name.name.as_str(), names::STATISTICS_TABLE) =>
            {
                connection.forget_statistics()
            }
            Stmt::DropTable { tbl_name, .. } => {
                (objects_in(self.before.of_table(tbl_name.name.as_str())).iter())
                    .try_for_each(|object| forget(connection, &object.kind, &object.name))
            }
            Stmt::AlterTable(alter) => self.note_altered(connection, alter, &after),
            _ => Ok(()),
        }?;
        declared::note(connection, self.statement)
    }

    fn note_altered(
        &self,
        connection: &mut Connection,
        statement: &AlterTable,
        after: &SchemaRows,
    ) -> Result<()> {
        let table = fold(statement.name.name.as_str());
        let new_table = match &statement.body {
            AlterTableBody::RenameTo(new) => fold(new.as_str()),
            _ => table.clone(),
        };
        let sql = &self.sql;
        let alteration = Alteration { statement, sql };
        for old in &objects_in(self.reached.iter().filter_map(|id| self.before.get(*id))) {
            let (kind, is_table) = (&old.kind, old.kind == "table");
            let name = match is_table && old.name == table {
                true => &new_table,
                false => &old.name,
            };
            let stored = after.object(kind, name).map(SchemaRow::text);
            let has_strings = kind == "index" && old.table == table && old.sql.contains('\'');
            let Some(stored) = stored.filter(|sql| *sql != old.sql || has_strings) else {
                continue;
            };
            let declared = shown(connection, kind, &old.name, &old.sql)?;
            let text = match kind.as_str() {
                "table" => alteration.table(&declared, stored),
                "index" if alteration.hides_string(&declared, stored) => None,
                _ => alteration.other(&declared, &old.sql, stored),
            };
            if text.is_none() || *name != old.name {
                forget(connection, kind, &old.name)?;
            }
            if let Some(text) = text {
                remember(connection, kind, name, stored, &text)?;
            }
        }
        Ok(())
    }
}

/// Runs a schema statement of the node's own, which is not logged, and records what it declares.
pub(crate) fn run(connection: &mut Connection, sql: &str) -> Result<()> {
    let statement = parse_one(sql)?;
    let change = Change::before(connection, sql, &statement)?;
    connection.execute(sql, &[])?;
    change.note(connection)
}

/// Takes the texts of a file that SQLite made for declared ones. Runs in the caller's transaction.
pub(crate) fn adopt(connection: &mut Connection) -> Result<()> {
    (objects(connection, None)?.iter())
        .try_for_each(|o| declare(connection, &o.kind, &o.name, &o.sql, &o.sql))
}

/// Records that the statement `sql` made the object which is stored as `stored`.
pub(crate) fn declare(
    connection: &mut Connection,
    kind: &str,
    name: &str,
    stored: &str,
    sql: &str,
) -> Result<()> {
    remember(connection, kind, name, stored, &print::as_kept(sql))
}

/// A row of the schema table, with folded names.
pub(crate) struct Object {
    pub(crate) kind: String,
    pub(crate) name: String,
    pub(crate) table: String,
    pub(crate) sql: String,
}

/// The clients' objects that have a text: all, or a table with its indexes and triggers.
pub(crate) fn objects(source: &mut impl Reads, table: Option<&str>) -> Result<Vec<Object>> {
    if let Some(table) = table
        && let Some(rows) = source.known_schema()?
    {
        return Ok(objects_in(rows.of_table(table)));
    }
    let mut objects = Vec::new();
    let sql = "SELECT type, name, tbl_name, sql FROM sqlite_schema";
    source.read(sql, &[], |row| {
        let of = row.text(2)?;
        let is_wanted = names::is_user(of) && table.is_none_or(|table| names::same(table, of));
        if let Some(sql) = row.get(3).as_text().filter(|_| is_wanted) {
            objects.push(Object {
                kind: row.text(0)?.to_owned(),
                name: fold(row.text(1)?),
                table: fold(of),
                sql: sql.to_owned(),
            });
        }
        Ok(())
    })?;
    Ok(objects)
}

/// Their views and triggers.
pub(crate) fn dependents(connection: &mut Connection) -> Result<Vec<Object>> {
    Ok(objects_in(connection.schema_rows()?.dependents()))
}

fn objects_in<'r>(rows: impl Iterator<Item = &'r SchemaRow>) -> Vec<Object> {
    let object = |row: &SchemaRow| {
        Some(Object {
            kind: row.kind.clone(),
            name: fold(&row.name),
            table: fold(&row.table),
            sql: row.sql.clone()?,
        })
    };
    rows.filter(|row| names::is_user(&row.table))
        .filter_map(object)
        .collect()
}

/// The table whose text or indexes a statement changes. Ask before it runs.
pub(crate) fn table_of(rows: &SchemaRows, statement: &Stmt) -> Option<String> {
    let name = match statement {
        Stmt::CreateTable { tbl_name, .. } | Stmt::DropTable { tbl_name, .. } => &tbl_name.name,
        Stmt::CreateIndex { tbl_name, .. } => tbl_name,
        Stmt::AlterTable(alter) => &alter.name.name,
        Stmt::DropIndex { idx_name, .. } => {
            return Some(rows.object("index", idx_name.name.as_str())?.table.clone());
        }
        _ => return None,
    };
    Some(name.as_str().to_owned())
}

fn remember(
    connection: &mut Connection,
    kind: &str,
    name: &str,
    stored: &str,
    declared: &str,
) -> Result<()> {
    let sql = format!("INSERT OR REPLACE INTO {META_TABLE} (key, value) VALUES (?, ?)");
    let row = [key(kind, name).into(), (mark(stored) + declared).into()];
    connection.execute(&sql, &row).map(drop)
}

fn forget(connection: &mut Connection, kind: &str, name: &str) -> Result<()> {
    let sql = format!("DELETE FROM {META_TABLE} WHERE key = ?");
    connection
        .execute(&sql, &[key(kind, name).into()])
        .map(drop)
}
