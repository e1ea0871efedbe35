//! Changes that wait in memory to become a segment.

use std::collections::HashMap;

use super::builder::Builder;
use super::cursor::Entry;
use super::positions::{self, Position};
use super::varint;
use crate::error::Result;
use crate::store::StoreMut;

/// What a key costs besides its bytes and its log.
const KEY_OVERHEAD_BYTES: usize = 128;

/// The entries of each key, in the order of the changes. Rowids may come in any order and may repeat.
#[derive(Default)]
pub(crate) struct Pending {
    logs: HashMap<Box<[u8]>, Log>,
    bytes: usize,
    /// The current change: its number from 1, its row, and whether it deletes.
    change: (u64, i64, bool),
}

/// For each change: the difference of the rowid, a `u32` that is 0 for a deletion and else the length of the
/// positions, and the positions.
#[derive(Default)]
struct Log {
    bytes: Vec<u8>,
    /// Of the last change: its number, its row, where its positions start, and the last of them.
    change: u64,
    rowid: i64,
    start: usize,
    position: Position,
}

impl Pending {
    /// Roughly how much memory is in use.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Begins the insertion or deletion of a row.
    pub(crate) fn begin(&mut self, rowid: i64, deletes: bool) {
        self.change = (self.change.0 + 1, rowid, deletes);
    }

    /// Adds an occurrence to the current change. Positions must not descend.
    pub(crate) fn add(&mut self, key: &[u8], position: Position) {
        if let Some(log) = self.logs.get_mut(key) {
            self.bytes += log.add(self.change, position);
        } else {
            let mut log = Log::default();
            self.bytes += KEY_OVERHEAD_BYTES + key.len() + log.add(self.change, position);
            self.logs.insert(key.into(), log);
        }
    }

    /// Writes the last change of each key and row.
    pub(crate) fn write(self, store: &mut dyn StoreMut, builder: &mut Builder) -> Result<()> {
        let mut logs: Vec<_> = self.logs.iter().collect();
        logs.sort_unstable_by_key(|(key, _)| *key);
        let mut changes = Vec::new();
        for (key, log) in logs {
            log.read(&mut changes)?;
            changes.sort_by_key(|(rowid, _)| *rowid);
            builder.add_key(store, key)?;
            for of_row in changes.chunk_by(|a, b| a.0 == b.0) {
                let (rowid, positions) = of_row[of_row.len() - 1];
                let replaces = of_row.iter().any(|(_, positions)| positions.is_empty());
                builder.add_entry(
                    store,
                    Entry {
                        rowid,
                        replaces,
                        live: !positions.is_empty(),
                    },
                    positions,
                )?;
            }
        }
        Ok(())
    }
}

impl Log {
    /// Returns the number of bytes added.
    fn add(&mut self, (change, rowid, deletes): (u64, i64, bool), position: Position) -> usize {
        let before = self.bytes.len();
        if self.change != change {
            varint::write(&mut self.bytes, rowid.wrapping_sub(self.rowid) as u64);
            self.bytes.extend_from_slice(&[0; 4]);
            (self.change, self.rowid, self.start, self.position) =
                (change, rowid, self.bytes.len(), 0);
        } else if self.position == position {
            return 0;
        }
        if !deletes {
            positions::write(&mut self.bytes, self.position, position);
            self.position = position;
            let length = (self.bytes.len() - self.start) as u32;
            self.bytes[self.start - 4..self.start].copy_from_slice(&length.to_le_bytes());
        }
        self.bytes.len() - before
    }

    fn read<'a>(&'a self, changes: &mut Vec<(i64, &'a [u8])>) -> Result<()> {
        changes.clear();
        let (mut at, mut rowid) = (0, 0i64);
        while at < self.bytes.len() {
            rowid = rowid.wrapping_add(varint::read(&self.bytes, &mut at)? as i64);
            let length =
                u32::from_le_bytes(std::array::from_fn(|byte| self.bytes[at + byte])) as usize;
            at += 4 + length;
            changes.push((rowid, &self.bytes[at - length..at]));
        }
        Ok(())
    }
}
