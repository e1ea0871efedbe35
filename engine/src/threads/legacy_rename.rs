//! RENAME TO under `PRAGMA legacy_alter_table`, of a table that other objects name.
//!
//! SQLite then leaves the old name in views and in the bodies of triggers, so these are dropped before the engine
//! renames, and created again. While foreign keys are off it also leaves it in REFERENCES clauses, which only a copy of
//! the table achieves. All steps are logged statements that every released version can apply.

use turso_parser::ast::{AlterTable, AlterTableBody, Stmt};
use turso_parser::token::TokenType;

use crate::adapter::Connection;
use crate::batch::finals;
use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::log::logged;
use crate::names::{self, quote};
use crate::schema::texts::{self, Object};
use crate::statement_gate::{SchemaFacts, TableFacts};
use crate::stored_text::{carried, own_name_place, splice, words};

/// Runs `sql`, which is `statement`. After an error the caller must roll back.
pub(super) fn run(
    connection: &mut Connection,
    facts: &SchemaFacts,
    statement: &Stmt,
    sql: &str,
) -> Result<()> {
    let Stmt::AlterTable(AlterTable {
        name,
        body: AlterTableBody::RenameTo(new),
    }) = statement
    else {
        return logged::run_ddl(connection, sql).map(drop);
    };
    let (old, new) = (name.name.as_str(), new.as_str());
    let mut creates = Vec::new();
    for object in texts::objects(connection, None)? {
        // All triggers, because they fire in the order of their creation.
        if object.kind == "trigger"
            || object.kind == "view" && splice::has_name(&object.sql, &name.name)
        {
            creates.push(create_of(connection, &object, old, new)?);
            let drop = format!("DROP {} {}", object.kind, quote(&object.name));
            logged::run_ddl(connection, &drop)?;
        }
    }
    let mut keys = facts.tables().flat_map(|table| &table.foreign_keys);
    let keeps_keys = !connection.has_foreign_keys() && keys.any(|k| names::same(&k.parent, old));
    match facts.table(old).filter(|_| keeps_keys) {
        Some(table) => copy(connection, table, new)?,
        None => logged::run_ddl(connection, sql).map(drop)?,
    }
    (creates.iter()).try_for_each(|sql| logged::run_ddl(connection, sql).map(drop))
}

/// Moves the rows, row ids, indexes and sequence of a table to a new one.
fn copy(connection: &mut Connection, table: &TableFacts, new: &str) -> Result<()> {
    let mut indexes = Vec::new();
    for object in texts::objects(connection, Some(&table.name))? {
        let create = create_of(connection, &object, &table.name, new)?;
        if object.kind != "table" {
            indexes.push(create);
        } else if !logged::run_ddl(connection, &create)? {
            return Err(Error::sql(format!(
                "there is already another table or index with this name: {new}"
            )));
        }
    }
    let mut sequences = finals::read_sequences(connection)?;
    for sequence in &mut sequences {
        if names::same(&sequence.name, &table.name) {
            sequence.name = fold(new);
        }
    }
    sequences.sort_by(|a, b| a.name.cmp(&b.name));
    let columns: Vec<String> = table.columns_with_row_id().into_iter().map(quote).collect();
    let (columns, old, new) = (columns.join(", "), quote(&table.name), quote(new));
    let fill = format!("INSERT OR ABORT INTO {new} ({columns}) SELECT {columns} FROM {old}");
    connection.execute(&fill, &[])?;
    logged::run_ddl(connection, &format!("DROP TABLE {old}"))?;
    for sql in indexes {
        logged::run_ddl(connection, &sql)?;
    }
    finals::write_sequences(connection, &sequences)
}

/// The statement that creates an object again. One that belongs to the table has the new name in its head.
fn create_of(connection: &mut Connection, object: &Object, old: &str, new: &str) -> Result<String> {
    let declared = texts::shown(connection, &object.kind, &object.name, &object.sql)?;
    let [stored, declared] = [object.sql.clone(), declared].map(|mut text| {
        let place = match object.kind.as_str() {
            _ if !names::same(&object.table, old) => None,
            "table" => own_name_place(&text),
            _ => {
                let head = words(&text).skip_while(|(kind, _)| *kind != TokenType::TK_ON);
                match &head.take(4).collect::<Vec<_>>()[..] {
                    [_, _, (TokenType::TK_DOT, _), name] | [_, name, ..] => Some(name.1.clone()),
                    _ => None,
                }
            }
        };
        if let Some(place) = place {
            text.replace_range(place, &quote(new));
        }
        text
    });
    Ok(carried::to_make_again(&stored, &declared))
}
