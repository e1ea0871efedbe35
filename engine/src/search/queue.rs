//! The changes that wait for the index of an FTS5 table.
//!
//! Statements and triggers only add rows to a queue, which is an ordinary table: savepoints, failed statements and the
//! replay of a suspended transaction need nothing of their own. Before each COMMIT the queue is indexed and emptied, so
//! all statements of a group share one segment. Until then a search applies it in memory.

use std::collections::HashSet;

use tidegate_fts::{Settings, Store, Writer};
use tidegate_sql::ErrorCode;

use super::checks;
use super::room::Room;
use super::shadows::{Index, Shadows, setting, text_of, value};
use crate::adapter::{Connection, Reads, recording};
use crate::error::{Error, Result};
use crate::names;
use crate::statement_gate::SchemaFacts;
use crate::statement_gate::search::{Entry, SearchTable, Shadow, from_library};
use crate::value::Value;

/// A longer queue is indexed before a search, so that a transaction that alternates writes and searches does not
/// apply it again and again.
const SEARCHED_ROWS_MAX: u64 = 32;
/// Rows of a queue that are read at a time.
const PART_ROWS: usize = 128;

/// A row of a queue.
struct Queued<'r> {
    kind: i64,
    command: &'r Value,
    argument: &'r Value,
    old_id: Option<i64>,
    new_id: Option<i64>,
    old: &'r [Value],
    new: &'r [Value],
}

/// One pass over a queue.
struct Pass<'s, 'a, R> {
    shadows: &'s mut Shadows<'a, R>,
    writer: Writer<'a>,
    settings: Settings,
    /// The rows of the content table that are done.
    seen: HashSet<i64>,
    /// Commands that read the content table. It has its final state, so they run last, and a rebuild includes the
    /// changes that follow it in the queue.
    rebuilds: bool,
    checks: Option<bool>,
    last_id: Option<i64>,
}

/// Indexes all queues. Call it before COMMIT; after an error, roll back.
pub(crate) fn index_all(connection: &mut Connection, facts: &SchemaFacts) -> Result<()> {
    index_longer(connection, facts, 0)
}

/// Indexes the long ones, before a search in a transaction that writes.
pub(crate) fn shorten(connection: &mut Connection, facts: &SchemaFacts) -> Result<()> {
    index_longer(connection, facts, SEARCHED_ROWS_MAX)
}

/// Follows a client's statement that has added so many rows to a queue itself. Commands run at once, and rows get their
/// ids. Gives the id of the last inserted row, which is 0 for a command, as in SQLite.
pub(crate) fn after_write(
    connection: &mut Connection,
    table: &SearchTable,
    rows: u64,
) -> Result<Option<i64>> {
    let sql = format!(
        "SELECT kind, command, new_id FROM {} ORDER BY n DESC LIMIT ?",
        names::quote(&table.queue())
    );
    let (mut last_id, mut is_due, mut chooses_ids) = (None, table.has_content(), false);
    let rows = i64::try_from(rows).unwrap_or(i64::MAX);
    connection.query(&sql, &[rows.into()], |row| {
        let (command, id) = (row.get(1), row.get(2).as_integer());
        if !command.is_null() {
            is_due |= command.as_text() != Some("delete");
            last_id = last_id.or(Some(0));
        } else if row.integer(0)? == Entry::Insert as i64 {
            chooses_ids |= id.is_none();
            last_id = last_id.or(id);
        }
        Ok(())
    })?;
    if chooses_ids {
        // A replay could choose other ids than the client was told.
        recording::note_unrecorded();
        return index(connection, table);
    }
    if is_due {
        index(connection, table)?;
    }
    Ok(last_id)
}

/// An error if the settings of a table, or the version of its format, are not supported.
pub(crate) fn check_settings(connection: &mut Connection, table: &SearchTable) -> Result<()> {
    let mut shadows = Shadows {
        index: &Index::new(table.clone()),
        source: connection,
        overlay: None,
    };
    shadows.settings().map(drop)
}

/// Indexes one queue and empties it. Gives the id of the last row that an INSERT had added to it.
pub(super) fn index(connection: &mut Connection, table: &SearchTable) -> Result<Option<i64>> {
    let last_id = apply(&mut Shadows {
        index: &Index::new(table.clone()),
        source: connection,
        overlay: None,
    })?;
    connection.execute(
        &format!("DELETE FROM {}", names::quote(&table.queue())),
        &[],
    )?;
    Ok(last_id)
}

/// How many rows a queue has. They are numbered from 1; a trigger's `rebuild` can leave gaps, which count.
pub(super) fn length(source: &mut impl Reads, table: &SearchTable) -> Result<u64> {
    let sql = format!("SELECT max(n) FROM {}", names::quote(&table.queue()));
    let last = value(source, &sql, &[])?.and_then(|last| last.as_integer());
    Ok(last.map_or(0, i64::unsigned_abs))
}

/// Writes what a queue says to the index, or to an overlay of it.
pub(super) fn apply<R: Reads>(shadows: &mut Shadows<'_, R>) -> Result<Option<i64>> {
    let table = &shadows.index.table;
    let settings = shadows.settings()?;
    let mut pass = Pass {
        writer: Writer::open(&table.declaration, &settings).within(Room),
        shadows,
        settings,
        seen: HashSet::new(),
        rebuilds: false,
        checks: None,
        last_id: None,
    };
    let sql = format!(
        "SELECT * FROM {} WHERE n > ? ORDER BY n LIMIT {PART_ROWS}",
        names::quote(&table.queue())
    );
    let mut after = Value::Integer(0);
    loop {
        let mut part = Vec::new();
        pass.shadows.source.read(&sql, &[after], |row| {
            part.push(row.to_values()?);
            Ok(())
        })?;
        part.iter().try_for_each(|row| pass.row(&Queued::of(row)))?;
        match part.get(PART_ROWS - 1) {
            Some(last) => after = last[0].clone(),
            None => return pass.finish(),
        }
    }
}

fn index_longer(connection: &mut Connection, facts: &SchemaFacts, rows: u64) -> Result<()> {
    for table in facts.search_tables() {
        // A schema statement outside a transaction brings the facts from before it.
        if connection.has_column(&table.queue(), "n") && length(connection, table)? > rows {
            index(connection, table)?;
        }
    }
    Ok(())
}

impl<'r> Queued<'r> {
    fn of(row: &'r [Value]) -> Self {
        let (head, values) = row.split_at(6);
        let (old, new) = values.split_at(values.len() / 2);
        Self {
            kind: head[1].as_integer().unwrap_or(0),
            command: &head[2],
            argument: &head[3],
            old_id: head[4].as_integer(),
            new_id: head[5].as_integer(),
            old,
            new,
        }
    }
}

impl<R: Reads> Pass<'_, '_, R> {
    fn row(&mut self, row: &Queued<'_>) -> Result<()> {
        let table = &self.shadows.index.table;
        match (row.old_id, row.command) {
            (Some(id), _) if row.kind == Entry::Change as i64 => {
                self.delete(id, row.old)?;
                row.new_id.map_or(Ok(()), |id| self.insert(id, row.new))
            }
            (Some(id), _) => self.touched(id, (row.kind == Entry::Had as i64).then_some(row.old)),
            (None, Value::Null) if table.has_content() => Err(failed(format!(
                "an INSERT that names the column {} or rank must give a command",
                table.name
            ))),
            (None, Value::Null) => {
                let id = row.new_id.map_or_else(|| self.shadows.next_id(), Ok)?;
                self.last_id = Some(id);
                self.insert(id, row.new)
            }
            (None, command) => {
                let command = String::from_utf8_lossy(&text_of(command)).to_ascii_lowercase();
                self.command(&command, row)
            }
        }
    }

    /// The index has `old` for this id, and must get what the content table has now.
    fn touched(&mut self, id: i64, old: Option<&[Value]>) -> Result<()> {
        if !self.seen.insert(id) {
            return Ok(());
        }
        let new = self.shadows.row(id)?;
        // On a client's table, another trigger may have changed a new row before its own entry was made.
        let is_words = self.shadows.index.table.is_words();
        let is_new = is_words && self.shadows.docsize(id).map_err(from_library)?.is_none();
        let old = old.filter(|_| !is_new);
        if is_words || new.as_deref() != old {
            old.map_or(Ok(()), |old| self.delete(id, old))?;
            new.map_or(Ok(()), |new| self.insert(id, &new))?;
        }
        Ok(())
    }

    fn command(&mut self, command: &str, row: &Queued<'_>) -> Result<()> {
        let table = &self.shadows.index.table;
        let number = row.argument.as_integer().unwrap_or(0);
        let done = match command {
            "delete" | "delete-all" if table.has_content() => {
                return Err(failed(format!(
                    "'{command}' may only be used with a contentless or external content fts5 table"
                )));
            }
            "rebuild" if table.is_contentless() => {
                let message = "'rebuild' may not be used with a contentless fts5 table";
                return Err(failed(message.into()));
            }
            "delete" => return row.new_id.map_or(Ok(()), |id| self.delete(id, row.new)),
            "delete-all" => {
                self.rebuilds = false;
                self.writer.delete_all(self.shadows)
            }
            "rebuild" => {
                self.rebuilds = true;
                Ok(())
            }
            // The others change no result.
            _ if self.shadows.overlay.is_some() => Ok(()),
            "flush" => Ok(()),
            "optimize" => self.writer.optimize(self.shadows),
            "merge" => self.writer.merge(self.shadows, number),
            "integrity-check" => {
                self.checks = Some(table.has_content() || (number != 0 && !table.is_contentless()));
                Ok(())
            }
            key => return self.set(key, row.argument),
        };
        done.map_err(from_library)
    }

    fn set(&mut self, key: &str, value: &Value) -> Result<()> {
        if key == "version" {
            return Err(failed("the version of an fts5 table cannot be set".into()));
        }
        (self.settings.set(key, setting(value))).map_err(from_library)?;
        let portable = self.settings.rank.for_sqlite().filter(|_| key == "rank");
        let value = portable.map_or_else(|| value.clone(), Value::Text);
        let config = self.shadows.index.name(Shadow::Config);
        let sql = format!("REPLACE INTO {config} VALUES (?, ?)");
        (self.shadows.source).read(&sql, &[key.into(), value], |_| Ok(()))
    }

    fn insert(&mut self, id: i64, values: &[Value]) -> Result<()> {
        if self.rebuilds {
            return Ok(());
        }
        let texts = self.shadows.index.texts(values);
        (self.writer.insert(self.shadows, id, &texts)).map_err(from_library)
    }

    fn delete(&mut self, id: i64, values: &[Value]) -> Result<()> {
        if self.rebuilds {
            return Ok(());
        }
        let texts = self.shadows.index.texts(values);
        // After a rollback, release 0.2.0 has indexed rows without their folded words.
        let deleted = match self.shadows.index.table.words_stamp() {
            Some(_) => self.writer.delete_unranked(self.shadows, id, &texts),
            None => self.writer.delete(self.shadows, id, &texts),
        };
        deleted.map_err(from_library)
    }

    fn finish(self) -> Result<Option<i64>> {
        let (shadows, mut writer) = (self.shadows, self.writer);
        if self.rebuilds {
            checks::rebuild(shadows, &mut writer)?;
        }
        writer.finish(shadows).map_err(from_library)?;
        if let Some(against_content) = self.checks {
            checks::check(shadows, against_content)?;
        }
        Ok(self.last_id)
    }
}

pub(super) fn failed(message: String) -> Error {
    Error::Sql {
        code: ErrorCode::Error,
        message,
    }
}
