//! Names in the schema table, spelled as the engine looks them up.
//!
//! The engine stores the names of objects folded to lower case and finds them so. A file that SQLite
//! made has them as they were declared, and there DROP, RENAME and triggers miss what they mean. So
//! [`open`] folds the columns `name` and `tbl_name` before anything else happens to a database; the
//! statement in `sql` stays as it was written, and says how an object was declared.
//!
//! Databases that version 0.1.0 imported were used as they were, and some statements have damaged
//! them: [`plan`] tells what is left of a dropped object from one that lives. All changes are one
//! transaction in the write-ahead log, so a crash leaves the schema as it was or repaired, and repairing
//! a repaired one changes nothing. The same repair renames [`automatic_indexes`] after their tables, and
//! corrects [`trigger_names`].
//!
//! Nodes of that version still have the old spelling, and the names are a part of what two nodes
//! compare. So the spelling of each repaired object is **kept** in `_tidegate_meta`, and the comparison
//! goes on to speak of it.

use std::collections::BTreeMap;
use std::path::Path;

use tidegate_sql::schema_rows::SchemaRows;

use super::declared::KEPT;
use super::{automatic_indexes, trigger_names};
use crate::adapter::{Connection, Database, Reads, table_exists};
use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::names;
use crate::sqlite_file::{Pages, Record, SCHEMA_ROOT, rewrite, schema_row, tree};
use crate::sums::guard::Guard;
use plan::Stored;

mod plan;

pub use super::declared::{Kept, kept};

/// Opens a database, after its names were folded. Nobody else may have it open. The connection is a bare one.
pub(crate) fn open(path: &Path) -> Result<(Database, Connection)> {
    let is_usable = match look(path) {
        Ok(Some(opened)) => return Ok(opened),
        Ok(None) => true,
        // What an earlier version damaged, the engine cannot make sense of.
        Err(Error::Corrupt(_) | Error::Sql { .. } | Error::Panicked(_)) if needs_repair(path) => {
            false
        }
        Err(error) => return Err(error),
    };
    let database = match repair(path) {
        Ok(()) => Database::open(path).map_err(|error| beyond_repair(path, &error)),
        // A node on a full disk goes on reading after a restart; a later one repairs.
        Err(Error::NoSpace(_)) if is_usable => Database::open(path),
        Err(error) => Err(error),
    }?;
    let connection = database.connect()?;
    Ok((database, connection))
}

/// Opens the database as it is, and lets it go again if names are to be changed.
fn look(path: &Path) -> Result<Option<(Database, Connection)>> {
    let database = Database::open(path)?;
    let mut connection = database.connect()?;
    // The engine fails to seek in a new database, which has no page yet.
    if path.metadata().is_ok_and(|file| file.len() == 0) {
        return Ok(Some((database, connection)));
    }
    // The rest of the opening finds these rows in memory.
    let rows = connection.schema_rows()?;
    let old = spelled(&rows);
    let has_misnamed = rows
        .backwards()
        .any(|row| row.sql.is_none() && automatic_indexes::is_misnamed(&row.name, &row.table));
    if old.is_empty()
        && !has_misnamed
        && (rows.triggers().next().is_none() || !trigger_names::need_repair(&mut connection)?)
    {
        return Ok(Some((database, connection)));
    }
    match keep(&mut connection, &old) {
        Err(Error::NoSpace(_)) => Ok(Some((database, connection))),
        kept => kept.map(|()| None),
    }
}

/// A table's name as two nodes compare its rows under it.
pub(crate) fn of_table(source: &mut impl Reads, name: &str) -> Result<String> {
    let sql = format!("SELECT value FROM {} WHERE key = ?", names::META_TABLE);
    let key = format!("{KEPT}table:{}", fold(name));
    let mut spelling = name.to_owned();
    source.read(&sql, &[key.into()], |row| {
        row.text(0)?.clone_into(&mut spelling);
        Ok(())
    })?;
    Ok(spelling)
}

/// Folds the names of AUTOINCREMENT counters, and makes one of two that mean the same table: the
/// higher one, so that no id is given twice. Returns whether anything changed.
pub fn fold_sequences(connection: &mut Connection) -> Result<bool> {
    if !table_exists(connection, "sqlite_sequence")? {
        return Ok(false);
    }
    let rows = connection.query_all("SELECT rowid, name, seq FROM sqlite_sequence", &[])?;
    let mut highest = BTreeMap::new();
    let mut is_folded = true;
    for row in &rows {
        let [_, name, value] = row.as_slice() else {
            continue;
        };
        let name = name.as_text().unwrap_or_default();
        let folded = fold(name);
        is_folded &= folded == name && !highest.contains_key(&folded);
        let known = highest.entry(folded).or_insert_with(|| value.clone());
        if value.as_integer() > known.as_integer() {
            known.clone_from(value);
        }
    }
    if is_folded {
        return Ok(false);
    }
    connection.execute("DELETE FROM sqlite_sequence", &[])?;
    for (name, value) in highest {
        let row = [name.into(), value];
        connection.execute("INSERT INTO sqlite_sequence(name, seq) VALUES (?, ?)", &row)?;
    }
    Ok(true)
}

/// Objects whose name is not folded: kind and name.
fn spelled(rows: &SchemaRows) -> Vec<(String, String)> {
    let found = rows
        .backwards()
        .filter(|row| plan::is_spelled(&row.name) || plan::is_spelled(&row.table));
    let mut spelled = Vec::from_iter(found.map(|row| (row.kind.clone(), row.name.clone())));
    spelled.reverse();
    spelled
}

/// Only for databases that have compared themselves with others. Triggers and counters travel by
/// name, and so are equal on both sides already.
fn keep(connection: &mut Connection, spelled: &[(String, String)]) -> Result<()> {
    if !table_exists(connection, names::META_TABLE)? {
        return Ok(());
    }
    let sql = format!(
        "INSERT OR REPLACE INTO {}(key, value) VALUES (?, ?)",
        names::META_TABLE
    );
    connection.in_transaction(|connection| {
        for (kind, name) in spelled {
            if plan::is_spelled(name) && kind != "trigger" && names::is_user(name) {
                let key = format!("{KEPT}{kind}:{}", fold(name));
                connection.execute(&sql, &[key.into(), name.as_str().into()])?;
            }
        }
        Ok(())
    })
}

fn needs_repair(path: &Path) -> bool {
    let rows = Pages::open(path).and_then(|pages| tree::rows(&pages, SCHEMA_ROOT));
    let stored = rows.and_then(|rows| stored(&rows));
    stored.is_ok_and(|stored| stored.iter().any(Stored::needs_repair))
}

fn stored(rows: &[tree::Row]) -> Result<Vec<Stored>> {
    let read = |(_, record): &tree::Row| {
        let root = Record::parse(record)?.integer(3).unwrap_or(0);
        let root = u32::try_from(root).unwrap_or(0);
        Ok(Stored::new(schema_row(record)?, root))
    };
    rows.iter().map(read).collect()
}

/// Writes the schema table as [`plan`] wants it.
fn repair(path: &Path) -> Result<()> {
    // Both files are read and written without the engine, and so without their sums.
    if let Some(guard) = Guard::of(path) {
        if let Some(damage) = &*guard.damage().borrow() {
            return Err(Error::Corrupt(damage.to_string()));
        }
        guard.abandon().and_then(|()| guard.restart_log())?;
    }
    let mut pages = Pages::open(path)?;
    let rows = tree::rows(&pages, SCHEMA_ROOT)?;
    let stored = stored(&rows)?;
    let used = plan::pages_in_use(&pages, &stored)?;
    let wanted = plan::plan(&stored, &used).map_err(|error| beyond_repair(path, &error))?;
    let mut repaired = Vec::with_capacity(rows.len());
    for ((rowid, record), wanted) in rows.iter().zip(&wanted) {
        if let Some(wanted) = wanted {
            let texts = [(1, wanted.name.as_str()), (2, wanted.table.as_str())];
            repaired.push((*rowid, Record::parse(record)?.with_texts(&texts)));
        }
    }
    let gone = rows.len() - repaired.len();
    if gone > 0 {
        tracing::warn!(
            objects = gone,
            "removed leftovers of dropped objects from the schema"
        );
    }
    rewrite::replace(&mut pages, SCHEMA_ROOT, &repaired)?;
    pages.commit()
}

fn beyond_repair(path: &Path, error: &Error) -> Error {
    Error::Corrupt(format!(
        "statements of an earlier version have damaged the schema of {}, and it cannot be repaired safely: \
         {error}. Take the database from a healthy node or a backup: empty this data directory and start the node \
         as a replica, or restore the backup",
        path.display()
    ))
}
