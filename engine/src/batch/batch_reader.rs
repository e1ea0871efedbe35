//! Reading a batch: a stretch of the log, and the rows it names as they are now.
//!
//! A batch leads a copy from its position to the head of one read view. Head, keys and rows are
//! all read in that view, so they belong together. There are no smaller steps: the states between
//! the two positions cannot be read any more, because the log holds keys and not rows. What can be
//! bounded is the cost, and a batch that would cost more than a snapshot is not read to its end.
//!
//! Rows are fetched by their keys. Keys that lie close together are read as one range (bulk
//! loads are nothing else), the others are joined as a JSON list, which measured 4 times
//! faster than a statement for each key and 20 times faster than `IN` with 64 parameters.
//! Either way a row that is gone is simply not among the answers, so no column has to stand
//! for "absent".

use std::path::Path;

use crate::adapter::Connection;
use crate::batch::finals::FinalsKnown;
use crate::batch::plan;
use crate::batch::rows::{Density, Stretch, json_list, stretches};
use crate::batch::spool::{SPOOL_MEMORY_DEFAULT, Spool};
use crate::batch::{Batch, BatchWriter, Header};
use crate::change::{LogItem, Seq, Touched};
use crate::error::{Error, Result};
use crate::log;
use crate::log::logged::Sealed;
use crate::log::meta;
use crate::log::tail;
use crate::log::view::ReadView;
use crate::memory;
use crate::schema::objects::Objects;
use crate::value::Value;

/// Keys of one list.
const LIST_KEYS: usize = 1024;
/// Keys at most so far apart are read as one range, with what lies between them.
const READ_RANGE: Density = Density {
    gap_max: 8,
    keys_min: 16,
};

/// What a batch may cost before a snapshot is the better way.
#[derive(Debug, Clone, Copy)]
pub struct BatchLimits {
    /// Touched keys at most.
    pub keys_max: u64,
    /// Encoded bytes at most.
    pub bytes_max: u64,
    /// Bytes of the spool that stay in memory.
    pub memory_max: usize,
    /// When the view's head was committed, in milliseconds since 1970 by the source's clock,
    /// if known; it is passed on in the batch's header.
    pub committed_ms: i64,
}

impl Default for BatchLimits {
    fn default() -> Self {
        Self {
            // Both ends hold each key three times. This is twice the rows that one transaction may change.
            keys_max: memory::limit()
                .map_or(u64::MAX, |bytes| bytes as u64 / 128)
                .clamp(2 << 20, 8_000_000),
            bytes_max: 16 << 30,
            memory_max: SPOOL_MEMORY_DEFAULT,
            committed_ms: 0,
        }
    }
}

impl ReadView<'_> {
    /// Reads the batch from `from` to this view's head. `None` when there is nothing new.
    ///
    /// [`Error::SnapshotRequired`] when `from` lies below the floor or beyond the head, or
    /// when the batch passes a limit. `known` remembers which final values the receiver has;
    /// throw it away with the stream.
    pub fn read_batch(
        &mut self,
        from: Seq,
        known: &mut FinalsKnown,
        spool_dir: &Path,
        limits: &BatchLimits,
    ) -> Result<Option<Batch>> {
        if from == self.head() {
            return Ok(None);
        }
        self.read_batch_with(from, &Touched::new(), known, spool_dir, limits)
            .map(Some)
    }

    /// The same with the rows of `more`, under the names valid at `from`, beside those that the
    /// log names: for a copy that has changed them by itself, see [`rejoin`](super::rejoin).
    pub fn read_batch_with(
        &mut self,
        from: Seq,
        more: &Touched,
        known: &mut FinalsKnown,
        spool_dir: &Path,
        limits: &BatchLimits,
    ) -> Result<Batch> {
        let to = self.head();
        let (batch, next) = self.with(|connection| {
            let mut changes = Changes::read(connection, (from, to), known)?;
            tail::add_keys(&mut changes.items, (from, to), more)?;
            changes.encode(connection, to, known, spool_dir, limits)
        })?;
        *known = next;
        Ok(batch)
    }
}

/// Reads the batch of the open transaction as it will be after its COMMIT, with the final values that a receiver has then.
/// Returns `None` if it holds a schema statement.
pub(crate) fn read_uncommitted(
    connection: &mut Connection,
    sealed: Sealed,
    known: &FinalsKnown,
    spool_dir: &Path,
    limits: &BatchLimits,
) -> Result<Option<(Batch, FinalsKnown)>> {
    let mut changes = Changes::read(connection, (sealed.before, sealed.head), known)?;
    // COMMIT adds one record of the engine's own.
    let to = sealed.head.next();
    match &mut changes.items[..] {
        [] => {}
        [LogItem::Interval(interval)] => interval.to = to,
        _ => return Ok(None),
    }
    changes
        .encode(connection, to, known, spool_dir, limits)
        .map(Some)
}

/// A stretch of the log.
struct Changes {
    from: Seq,
    items: Vec<LogItem>,
    schema: i64,
    /// See [`log::read_on`].
    is_plain: bool,
}

impl Changes {
    fn read(
        connection: &mut Connection,
        (from, to): (Seq, Seq),
        known: &FinalsKnown,
    ) -> Result<Self> {
        let schema = connection.schema_version()?;
        let has_same_schema = known.read_at == Some((from, schema));
        let (items, is_plain) = log::read_on(connection, (from, to), has_same_schema, |it| {
            check_from(it, from, to)
        })?;
        Ok(Self {
            from,
            items,
            schema,
            is_plain,
        })
    }

    fn encode(
        &self,
        connection: &mut Connection,
        to: Seq,
        known: &FinalsKnown,
        spool_dir: &Path,
        limits: &BatchLimits,
    ) -> Result<(Batch, FinalsKnown)> {
        check_keys(&self.items, limits)?;
        let header = Header {
            from: self.from,
            to,
            committed_ms: limits.committed_ms,
        };
        let spool = Spool::new(spool_dir, limits.memory_max);
        let mut writer = BatchWriter::begin(spool, header)?;
        write_changes(connection, &mut writer, &self.items, limits)?;
        let mut next = known.write_changed(connection, &mut writer, self.is_plain)?;
        next.read_at = Some((to, self.schema));
        let batch = writer.finish()?;
        // Not rows alone make it long, and the receiver counts all.
        check_bytes(batch.spool.len(), limits)?;
        Ok((batch, next))
    }
}

fn check_from(connection: &mut Connection, from: Seq, to: Seq) -> Result<()> {
    if from > to {
        return Err(Error::SnapshotRequired(format!(
            "position {from} lies beyond this log, which ends at {to}"
        )));
    }
    let floor = meta::floor(connection)?;
    if from < floor {
        return Err(Error::SnapshotRequired(format!(
            "the log begins after {floor}, so position {from} cannot be replicated from it"
        )));
    }
    Ok(())
}

fn check_keys(items: &[LogItem], limits: &BatchLimits) -> Result<()> {
    let keys: u64 = items
        .iter()
        .map(|item| match item {
            LogItem::Interval(interval) => interval.keys(),
            LogItem::Ddl(_) => 0,
        })
        .sum();
    if keys > limits.keys_max {
        return Err(too_large(keys, "keys", limits.keys_max));
    }
    Ok(())
}

fn write_changes(
    connection: &mut Connection,
    writer: &mut BatchWriter,
    items: &[LogItem],
    limits: &BatchLimits,
) -> Result<()> {
    for item in items {
        writer.item(item)?;
    }
    for (table, keys) in plan::plan(items)?.puts {
        write_rows(connection, writer, &table, &keys, limits)?;
    }
    Ok(())
}

fn write_rows(
    connection: &mut Connection,
    writer: &mut BatchWriter,
    table: &str,
    keys: &[i64],
    limits: &BatchLimits,
) -> Result<()> {
    let table = Objects::of(connection)?.statements(table)?.ok_or_else(|| {
        Error::Corrupt(format!("the log names table {table}, which does not exist"))
    })?;
    writer.table(&table.shape.name, &table.shape.columns)?;
    let mut rows = RowWriter {
        connection,
        writer,
        limits,
    };
    let density = Density {
        keys_min: READ_RANGE.keys_min.min(keys.len()),
        ..READ_RANGE
    };
    for stretch in stretches(keys, density) {
        match stretch {
            Stretch::Range(keys) => {
                let ends = [keys[0].into(), keys[keys.len() - 1].into()];
                rows.write(&table.by_range, &ends, keys)?;
            }
            Stretch::Scattered(keys) => {
                for keys in keys.chunks(LIST_KEYS) {
                    rows.write(&table.by_list, &[json_list(keys).into()], keys)?;
                }
            }
        }
    }
    Ok(())
}

struct RowWriter<'a> {
    connection: &'a mut Connection,
    writer: &'a mut BatchWriter,
    limits: &'a BatchLimits,
}

impl RowWriter<'_> {
    /// Writes those of the rows found that are among the keys.
    fn write(&mut self, sql: &str, params: &[Value], keys: &[i64]) -> Result<()> {
        let mut wanted = keys.iter().copied().peekable();
        let mut last = None;
        let (writer, limits) = (&mut *self.writer, self.limits);
        self.connection.query(sql, params, |row| {
            let rowid = row.integer(0)?;
            if last.replace(rowid).is_some_and(|last| last >= rowid) {
                return Err(Error::Corrupt(format!(
                    "the engine gave row {rowid} out of order: {sql}"
                )));
            }
            while wanted.next_if(|key| *key < rowid).is_some() {}
            if wanted.next_if_eq(&rowid).is_some() {
                writer.row(rowid, row.values().skip(1))?;
                check_bytes(writer.len(), limits)?;
            }
            Ok(())
        })?;
        Ok(())
    }
}

fn check_bytes(length: u64, limits: &BatchLimits) -> Result<()> {
    if length > limits.bytes_max {
        return Err(too_large(length, "bytes", limits.bytes_max));
    }
    Ok(())
}

fn too_large(size: u64, unit: &str, limit: u64) -> Error {
    Error::SnapshotRequired(format!(
        "the backlog holds at least {size} {unit}; beyond {limit} a snapshot is cheaper"
    ))
}
