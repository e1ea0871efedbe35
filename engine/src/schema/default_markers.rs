//! The index that marks a default which a MySQL client has changed (ADR 260) goes with its column, or with its definition.

use tidegate_sql::markers;
use turso_parser::ast::{AlterTableBody, Stmt};

use super::{parse_one, texts};
use crate::adapter::Connection;
use crate::error::Result;
use crate::names;

/// The statements that must run before this one: the engine drops no column that an index has.
pub(crate) fn drops(connection: &mut Connection, statement: &Stmt) -> Result<Vec<String>> {
    let mut drops = Vec::new();
    if let Stmt::AlterTable(alter) = statement
        && let AlterTableBody::DropColumn(dropped)
        | AlterTableBody::AlterColumn { old: dropped, .. } = &alter.body
    {
        for object in texts::objects(connection, Some(alter.name.name.as_str()))? {
            if object.kind == "index"
                && let Some((column, _)) = markers::default(&parse_one(&object.sql)?)
                && names::same(&column, dropped.as_str())
            {
                drops.push(format!("DROP INDEX {}", names::quote(&object.name)));
            }
        }
    }
    Ok(drops)
}
