//! Names as they were declared.
//!
//! The engine folds the names of tables, views and indexes to lower case before it stores them, and
//! an ALTER TABLE folds them in the stored text as well. SQLite keeps them as they were written, and
//! programs ask for them like that: `WHERE name = 'MigrationHistory'`. So each copy keeps the spelling
//! beside: one row of `_tidegate_names` for each name with a capital, written in the transaction of the
//! schema statement that declares it, by the node that runs that statement. What clients see of the schema is made
//! with it (`listings`).
//!
//! What is stored stays folded, because two nodes compare it, and one of them may be of an older version.
//! Such a version leaves the spelling in the texts, from where the next start takes it. A trigger's name
//! is always in its text.

use std::collections::{BTreeMap, HashMap};

use turso_parser::ast::{AlterTableBody, Stmt};

use super::shown::{Kind, unless_absent};
use crate::adapter::{Connection, Reads, table_exists};
use crate::ddl::fold;
use crate::error::Result;
use crate::names::{self, NAMES_TABLE};
use crate::stored_text::{own_name, table_places};
use crate::value::Value;

pub use crate::known_names::Names;

/// Keys of `_tidegate_meta` that keep a spelling: this, the kind, a colon, the folded name.
pub(super) const KEPT: &str = "spelling:";

/// How tables, indexes and views were spelled, by kind and folded name, where the schema table does
/// not say it any more.
pub type Kept = BTreeMap<(String, String), String>;

/// The spellings that were kept.
pub fn kept(source: &mut impl Reads) -> Result<Kept> {
    let sql = format!(
        "SELECT key, value FROM {} WHERE key >= '{KEPT}' AND key < 'spelling;'",
        names::META_TABLE
    );
    let mut kept = Kept::new();
    source.read(&sql, &[], |row| {
        let object = row.text(0)?[KEPT.len()..].split_once(':');
        if let Some((kind, name)) = object {
            let spelling = row.text(1)?.to_owned();
            kept.insert((kind.to_owned(), name.to_owned()), spelling);
        }
        Ok(())
    })?;
    Ok(kept)
}

/// Notes what a schema statement that has just run declares. Runs in its transaction.
pub(crate) fn note(connection: &mut Connection, statement: &Stmt) -> Result<()> {
    use Kind::{Index, Table};
    match statement {
        Stmt::CreateTable { tbl_name: name, .. }
        | Stmt::CreateView {
            view_name: name, ..
        } => remember(connection, Table, name.name.as_str()),
        Stmt::CreateIndex { idx_name, .. } => remember(connection, Index, idx_name.name.as_str()),
        Stmt::DropTable { tbl_name: name, .. }
        | Stmt::DropView {
            view_name: name, ..
        } => forget(connection, Table, name.name.as_str()),
        Stmt::DropIndex { idx_name, .. } => forget(connection, Index, idx_name.name.as_str()),
        Stmt::AlterTable(alter) => match &alter.body {
            AlterTableBody::RenameTo(name) => {
                forget(connection, Table, alter.name.name.as_str())?;
                remember(connection, Table, name.as_str())
            }
            _ => Ok(()),
        },
        _ => Ok(()),
    }
}

/// Makes the table of names if it is not there yet, and takes over what only the texts know: after an
/// import, and when an older version has run schema statements. For node-local connections.
pub(crate) fn complete(connection: &mut Connection) -> Result<()> {
    let exists = table_exists(connection, NAMES_TABLE)?;
    let known = match exists {
        true => Names::read(connection)?,
        false => Names::default(),
    };
    let new = names_in_texts(connection, &known, !exists)?;
    if exists && new.is_empty() {
        return Ok(());
    }
    connection.in_transaction(|connection| {
        if !exists {
            connection.execute(&names_table(), &[])?;
        }
        new.iter()
            .try_for_each(|(kind, name)| remember(connection, *kind, name))
    })
}

fn names_table() -> String {
    format!(
        "CREATE TABLE {NAMES_TABLE} (kind TEXT NOT NULL, name TEXT NOT NULL, \
         declared TEXT NOT NULL, PRIMARY KEY (kind, name))"
    )
}

fn remember(connection: &mut Connection, kind: Kind, name: &str) -> Result<()> {
    forget(connection, kind, name)?;
    let folded = fold(name);
    if folded == name {
        return Ok(());
    }
    let row: [Value; 3] = [kind.as_str().into(), folded.as_str().into(), name.into()];
    let insert = format!("INSERT INTO {NAMES_TABLE} (kind, name, declared) VALUES (?, ?, ?)");
    unless_absent(connection.execute(&insert, &row).map(drop))
}

fn forget(connection: &mut Connection, kind: Kind, name: &str) -> Result<()> {
    let key = [kind.as_str().into(), fold(name).as_str().into()];
    let delete = format!("DELETE FROM {NAMES_TABLE} WHERE kind = ? AND name = ?");
    unless_absent(connection.execute(&delete, &key).map(drop))
}

/// Names with capitals that the stored texts have and `known` has not. `also_elsewhere`: where the text of a
/// table has lost its name, a kept spelling is believed, and others that speak of the table in quotes.
fn names_in_texts(
    connection: &mut Connection,
    known: &Names,
    also_elsewhere: bool,
) -> Result<Vec<(Kind, String)>> {
    let (mut new, mut lost, mut elsewhere) = (Vec::new(), Vec::new(), HashMap::new());
    let rows = connection.schema_rows()?;
    let with_text = Vec::from_iter(rows.backwards().filter(|row| row.sql.is_some()));
    for row in with_text.into_iter().rev() {
        let (stored, text) = (row.name.as_str(), row.text());
        let kind = match row.kind.as_str() {
            "index" => Kind::Index,
            _ => Kind::Table,
        };
        let is_trigger = row.kind == "trigger";
        let written = own_name(text).filter(|name| fold(name) == stored && names::is_user(name));
        match written.filter(|_| !is_trigger) {
            Some(name) if name == stored => lost.push((kind, name)),
            Some(name) => new.push((kind, name)),
            None => {}
        }
        if also_elsewhere {
            let quoted = table_places(text).into_iter().filter(|(place, name)| {
                text[place.clone()].starts_with(['"', '`', '[']) && fold(name) != *name
            });
            elsewhere.extend(quoted.map(|(_, name)| (fold(&name), name)));
        }
    }
    if also_elsewhere {
        let kept = kept(connection)?.into_iter();
        elsewhere.extend(
            kept.filter_map(|((kind, name), spelled)| (kind != "index").then_some((name, spelled))),
        );
    }
    let lost = lost.into_iter().filter(|(kind, _)| *kind == Kind::Table);
    new.extend(lost.filter_map(|(kind, name)| Some((kind, elsewhere.remove(&name)?))));
    new.retain(|(kind, name)| {
        let names = match kind {
            Kind::Table => &known.tables,
            Kind::Index => &known.indexes,
        };
        names.get(&fold(name)) != Some(name)
    });
    Ok(new)
}
