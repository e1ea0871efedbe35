//! Reads the schema table: all of it, or the rows that one statement can have changed (ADR 333).

use std::collections::{BTreeMap, BTreeSet};

use tidegate_sql::schema_rows::{SchemaRow, SchemaRows};
use turso_parser::ast::{AlterTableBody, Stmt};

use super::{automatic_indexes, trigger_names};
use crate::adapter::{Connection, Reads};
use crate::ddl::parse_one;
use crate::error::Result;

/// With the name of a table that has AUTOINCREMENT: a table that the engine renames and drops along with it.
const COUNTER: &str = "__turso_internal_seq___turso_internal_autoincrement_";

impl Connection {
    /// The schema table as this connection sees it.
    pub(crate) fn schema_rows(&mut self) -> Result<SchemaRows> {
        if let Some(rows) = self.known_schema()? {
            return Ok(rows);
        }
        let rows = scan(self)?;
        // Outside a transaction, a commit can come between the version and the rows.
        if rows.version == self.schema_version()? {
            self.keep_schema(rows.clone());
        }
        Ok(rows)
    }
}

/// From the file alone.
pub(crate) fn scan(connection: &mut Connection) -> Result<SchemaRows> {
    read_again(connection, &SchemaRows::default(), &BTreeSet::new())
}

/// The ids of the rows that the engine may change or delete for a statement.
pub(super) fn reached(rows: &SchemaRows, statement: &Stmt) -> BTreeSet<i64> {
    let own = |name: &str| {
        let counter = rows.of_table(&format!("{COUNTER}{name}"));
        Vec::from_iter(rows.named(name).chain(rows.of_table(name)).chain(counter))
    };
    let found = match statement {
        Stmt::CreateTable { .. }
        | Stmt::CreateIndex { .. }
        | Stmt::CreateView { .. }
        | Stmt::CreateTrigger { .. } => Vec::new(),
        Stmt::DropTable { tbl_name: name, .. }
        | Stmt::DropIndex { idx_name: name, .. }
        | Stmt::DropView {
            view_name: name, ..
        }
        | Stmt::DropTrigger {
            trigger_name: name, ..
        } => own(name.name.as_str()),
        Stmt::AlterTable(alter) => {
            let name = alter.name.name.as_str();
            let mut found = own(name);
            // A new name goes wherever the old one stands.
            if !matches!(
                alter.body,
                AlterTableBody::AddColumn(_) | AlterTableBody::DropColumn(_)
            ) {
                found.extend(rows.children(name).chain(rows.dependents()));
                found.extend(rows.named_from(&format!("{}{name}_", automatic_indexes::PREFIX)));
            }
            found
        }
        _ => rows.backwards().collect(),
    };
    found.iter().map(|row| row.id).collect()
}

/// The rows after a statement that has just run, from those `before` it and what it has [`reached`].
pub(super) fn follow(
    connection: &mut Connection,
    before: &SchemaRows,
    reached: &BTreeSet<i64>,
) -> Result<SchemaRows> {
    let mut rows = read_again(connection, before, reached)?;
    let left = || reached.iter().filter_map(|id| rows.get(*id));
    let has_corrected = automatic_indexes::correct(connection, left())?;
    if trigger_names::correct(connection, before, left())? || has_corrected {
        rows = read_again(connection, before, reached)?;
    }
    // Otherwise another connection's statement can have come between.
    if !connection.is_autocommit() {
        connection.keep_schema(rows.clone());
    }
    Ok(rows)
}

/// Runs a schema statement that declares no text or name.
pub(super) fn run(connection: &mut Connection, sql: &str) -> Result<()> {
    let before = connection.schema_rows()?;
    let reached = reached(&before, &parse_one(sql)?);
    connection.execute(sql, &[])?;
    follow(connection, &before, &reached).map(drop)
}

fn read_again(
    connection: &mut Connection,
    before: &SchemaRows,
    reached: &BTreeSet<i64>,
) -> Result<SchemaRows> {
    let mut rows = before.clone();
    rows.version = connection.schema_version()?;
    // A new row gets a higher id than all that are left.
    let last = before.backwards().find(|row| !reached.contains(&row.id));
    let tail = last.map_or(i64::MIN, |row| row.id.saturating_add(1));
    let ranges = reached
        .range(..tail)
        .map(|id| [*id; 2])
        .chain([[tail, i64::MAX]]);
    let mut found = BTreeMap::from_iter(reached.iter().map(|id| (*id, None)));
    let sql = "SELECT rowid, type, name, tbl_name, rootpage, sql FROM sqlite_schema WHERE rowid >= ? AND rowid <= ?";
    for range in ranges {
        connection.query(sql, &range.map(Into::into), |row| {
            let (id, texts) = (row.integer(0)?, [row.text(1)?, row.text(2)?, row.text(3)?]);
            let (root, sql) = (row.get(4).as_integer().unwrap_or(0), row.value(5)?);
            found.insert(id, Some(SchemaRow::new(id, texts, root, sql.as_text())));
            Ok(())
        })?;
    }
    for (id, row) in found {
        rows.set(id, row);
    }
    Ok(rows)
}
