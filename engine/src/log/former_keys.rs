//! Former keys: the primary keys that rows have lost, for the change feed (ADR 354).
//!
//! They are recorded while [`FORMER_KEYS_TABLE`] exists. Before a COMMIT, each touched row is compared with the
//! committed one of its rowid, so it does not matter which statement, trigger or action has changed it. The id of a
//! record is its own position. Records are ordinary replicated rows, and complete after the oldest of them.
//!
//! An earlier release keeps the table and adds nothing. Its epoch records give it away: they lack [`NONCE_END`].

use std::collections::HashMap;
use std::ops::ControlFlow;

use xxhash_rust::xxh3::xxh3_128;

use crate::adapter::{Connection, Row};
use crate::change::Seq;
use crate::codec::{self, Reader};
use crate::error::{Error, Result};
use crate::log::logged::{self, Sealed};
use crate::log::view::{ReadView, begin_snapshot};
use crate::log::{meta, pages, row_seq};
use crate::names::{self, FORMER_KEYS_TABLE, HISTORY_TABLE};
use crate::schema::objects::Objects;
use crate::schema::row_statements::highest_key_query;
use crate::schema::{TableShape, table_shape};
use crate::store::Store;
use crate::value::ValueRef;

/// How the nonce of an epoch record ends if its primary records former keys.
const NONCE_END: &[u8] = b"TGkey1";
/// The first byte of a record.
const VERSION: u8 = 1;
/// A record ends with the first key past this size.
const RECORD_BYTES: usize = 16 << 10;
/// A commit deletes at most so many expired records more than it adds.
const EXPIRED_MAX: usize = 64;
/// Rowids at most so far apart are read by one query, and at most so many.
const GAP_MAX: u64 = 8;
const RUN_MAX: usize = 4_096;

/// Whether the former keys after a position are known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Coverage {
    /// All of them.
    Complete,
    /// Only those after a later position.
    Partial,
    /// They are not recorded.
    Off,
    /// They should be, but the primary runs a release that cannot.
    OlderPrimary,
}

/// Keys that one transaction has taken from one table. Other rows may have them now.
pub struct Record {
    /// The folded name that the table had then.
    pub table: String,
    /// Its position.
    pub seq: Seq,
    keys: Vec<u8>,
}

impl Record {
    /// Passes each rowid with the values of the key that it had.
    pub fn for_each(&self, mut each: impl FnMut(i64, &[ValueRef<'_>])) -> Result<()> {
        let mut reader = Reader::new(&self.keys);
        if reader.byte()? != VERSION {
            return Err(Error::Format("former keys of an unknown version".into()));
        }
        while reader.remaining() > 0 {
            let (rowid, count) = (reader.signed()?, reader.count()?);
            let key: Result<Vec<_>> = (0..count).map(|_| reader.value()).collect();
            each(rowid, &key?);
        }
        Ok(())
    }
}

/// False for a table whose rows need no record, because their rowid is their key or stands for it.
pub fn is_recorded(shape: &TableShape) -> bool {
    shape.integer_primary_key.is_none() && !shape.primary_key.is_empty()
}

/// What this view knows of the former keys after `from`.
pub fn coverage(view: &mut ReadView<'_>, from: Seq) -> Result<Coverage> {
    let oldest = view.with(|it| match Objects::of(it)?.has_table(FORMER_KEYS_TABLE) {
        true => oldest(it),
        false => Ok(None),
    })?;
    let Some(oldest) = oldest else {
        return Ok(Coverage::Off);
    };
    let mut found = match from < oldest {
        true => Coverage::Partial,
        false => Coverage::Complete,
    };
    let mut unless_marked = Coverage::OlderPrimary;
    let sql = format!("SELECT first_seq, nonce FROM {HISTORY_TABLE} ORDER BY id DESC");
    view.query_until(&sql, &[], |row| {
        let first = row_seq(row, 0)?;
        let is_marked = matches!(row.get(1), ValueRef::Blob(nonce) if nonce.ends_with(NONCE_END));
        // The primary that wrote the oldest record needs no mark.
        if first > oldest && !is_marked {
            found = unless_marked;
        } else if first > oldest.max(from) {
            unless_marked = Coverage::Partial;
            return Ok(ControlFlow::Continue(()));
        }
        Ok(ControlFlow::Break(()))
    })?;
    Ok(found)
}

/// The next records after `from`, up to the first past `bytes_max`, and true if no more follow.
pub fn read(view: &mut ReadView<'_>, from: Seq, bytes_max: usize) -> Result<(Vec<Record>, bool)> {
    let sql = format!("SELECT id, name, keys FROM {FORMER_KEYS_TABLE} WHERE id > ? ORDER BY id");
    let (mut records, mut bytes, mut are_all) = (Vec::new(), 0, true);
    view.query_until(&sql, &[from.to_sql().into()], |row| {
        if bytes > bytes_max {
            are_all = false;
            return Ok(ControlFlow::Break(()));
        }
        let (seq, table) = (row_seq(row, 0)?, row.text(1)?.to_owned());
        let ValueRef::Blob(keys) = row.get(2) else {
            return Err(Error::Corrupt(format!("no former keys at {seq}")));
        };
        bytes += table.len() + keys.len();
        let keys = keys.to_vec();
        records.push(Record { table, seq, keys });
        Ok(ControlFlow::Continue(()))
    })?;
    Ok((records, are_all))
}

/// Has the nonce of a new epoch record say that its primary records former keys, if it does.
pub(super) fn mark(connection: &Connection, nonce: &mut [u8; 16]) {
    if is_on(connection) {
        nonce[16 - NONCE_END.len()..].copy_from_slice(NONCE_END);
    }
}

/// Asks only the schema in memory.
pub(crate) fn is_on(connection: &Connection) -> bool {
    connection.has_column(FORMER_KEYS_TABLE, "keys")
}

/// Adds the records of the open transaction, and deletes expired ones. After a refused COMMIT it may run again.
pub(crate) fn record(connection: &mut Connection, sealed: Sealed, store: &Store) -> Result<()> {
    if oldest(connection)?.is_none() {
        return insert(connection, "", &[]);
    }
    let mut tables = Vec::new();
    for (name, rowids) in pages::touched(connection, sealed.before, sealed.head)? {
        if !names::is_auxiliary(&name)
            && !names::is_temporary(&name)
            && let Some(table) = table_shape(connection, &name)?
            && is_recorded(&table)
        {
            tables.push((name, table, rowids));
        }
    }
    let mut added = 0;
    if !tables.is_empty() {
        // Consumers discard these tables.
        let redefined = pages::redefined(connection, sealed.before)?;
        tables.retain(|(name, ..)| !redefined.contains(name));
        with_committed(store, sealed.before, |committed| {
            for (name, table, rowids) in &tables {
                added += record_table(connection, committed, name, table, rowids)?;
            }
            Ok(())
        })?;
    }
    expire(connection, added + EXPIRED_MAX)
}

/// The caller has the write lock, so no checkpoint runs, and this read need not pass the gate.
fn with_committed(
    store: &Store,
    head: Seq,
    work: impl FnOnce(&mut Connection) -> Result<()>,
) -> Result<()> {
    let mut reader = store.kept_reader()?;
    let outcome = begin_snapshot(&mut reader).and_then(|found| match found == head {
        true => work(&mut reader),
        false => Err(Error::Corrupt(format!(
            "the committed log ends at {found} instead of {head}"
        ))),
    });
    if !reader.is_autocommit() {
        reader.execute("COMMIT", &[])?;
    }
    outcome
}

/// Gives the number of records.
fn record_table(
    connection: &mut Connection,
    committed: &mut Connection,
    name: &str,
    shape: &TableShape,
    rowids: &[i64],
) -> Result<usize> {
    let highest = committed.query_integer(&highest_key_query(shape), &[])?;
    let rowids = &rowids[..rowids.partition_point(|rowid| Some(*rowid) <= highest)];
    let rowid = names::quote(&shape.rowid_alias);
    let sql = format!(
        "SELECT {rowid}, {} FROM {} NOT INDEXED WHERE {rowid} BETWEEN ? AND ?",
        Vec::from_iter(shape.primary_key.iter().map(|it| names::quote(it))).join(", "),
        shape.quoted_name()
    );
    let (mut keys, mut records) = (Vec::new(), 0);
    let runs = rowids.chunk_by(|a, b| a.abs_diff(*b) <= GAP_MAX);
    for run in runs.flat_map(|run| run.chunks(RUN_MAX)) {
        let ends = [run[0].into(), run[run.len() - 1].into()];
        let mut present = HashMap::new();
        connection.query(&sql, &ends, |row| {
            present.insert(row.integer(0)?, xxh3_128(&encode(row, shape)?));
            Ok(())
        })?;
        committed.query(&sql, &ends, |row| {
            let key = encode(row, shape)?;
            if present.get(&row.integer(0)?) != Some(&xxh3_128(&key)) {
                keys.extend(key);
            }
            if keys.len() >= RECORD_BYTES {
                insert(connection, name, &std::mem::take(&mut keys))?;
                records += 1;
            }
            Ok(())
        })?;
    }
    if !keys.is_empty() {
        insert(connection, name, &keys)?;
        records += 1;
    }
    Ok(records)
}

/// Of a rowid and the values of its key.
fn encode(row: &Row<'_>, shape: &TableShape) -> Result<Vec<u8>> {
    let mut out = Vec::new();
    codec::put_signed(&mut out, row.integer(0)?);
    codec::put_varint(&mut out, shape.primary_key.len() as u64);
    for value in row.values().skip(1) {
        codec::put_value(&mut out, value);
    }
    Ok(out)
}

fn insert(connection: &mut Connection, table: &str, keys: &[u8]) -> Result<()> {
    let at = logged::head(connection)?.next().to_sql();
    let sql = format!("INSERT INTO {FORMER_KEYS_TABLE} (id, name, keys) VALUES (?, ?, ?)");
    let keys = [&[VERSION][..], keys].concat();
    connection.execute(&sql, &[at.into(), table.into(), keys.into()])?;
    Ok(())
}

fn oldest(connection: &mut Connection) -> Result<Option<Seq>> {
    let sql = format!("SELECT min(id) FROM {FORMER_KEYS_TABLE}");
    Ok(connection.query_integer(&sql, &[])?.and_then(Seq::from_sql))
}

/// The newest record up to the floor stays, because the others are complete only after the oldest.
fn expire(connection: &mut Connection, records_max: usize) -> Result<()> {
    let sql = format!("SELECT id FROM {FORMER_KEYS_TABLE} WHERE id <= ? ORDER BY id LIMIT ?");
    let limit = i64::try_from(records_max + 1).unwrap_or(i64::MAX);
    let bounds = [meta::floor(connection)?.to_sql().into(), limit.into()];
    if let [_, .., newest] = connection.query_all(&sql, &bounds)?.as_slice() {
        let sql = format!("DELETE FROM {FORMER_KEYS_TABLE} WHERE id < ?");
        connection.execute(&sql, newest)?;
    }
    Ok(())
}
