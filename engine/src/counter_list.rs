//! The rows of `sqlite_sequence` and their encoded list, made from the table's pages. It does no I/O.

use crate::codec;
use crate::names;
use crate::sqlite_file::record::{decode, varint};
use crate::sqlite_file::tree::Page;
use crate::value::ValueRef;

/// A row of more bytes may go on in another page, with the smallest pages that a file can have.
const ROW_BYTES_MAX: u64 = 400;

/// See the module's head.
#[derive(Default)]
pub(crate) struct Counters {
    pub(crate) leaves: Vec<Page>,
    /// They are in the order of the table.
    pub(crate) rows: Vec<Row>,
    /// The body of a batch's record.
    pub(crate) list: Vec<u8>,
}

/// One counter.
pub(crate) struct Row {
    pub(crate) id: i64,
    pub(crate) name: String,
    pub(crate) value: i64,
    /// The place of its value in the list, which lacks the counters of Tidegate's own tables.
    listed_at: Option<usize>,
    /// The rows that the engine has read on its way to this one.
    pub(crate) searched: usize,
}

impl Counters {
    /// Returns `None` if a row is no short text with an integer.
    pub(crate) fn of(leaves: &[Page]) -> Option<Self> {
        let mut counters = Self::default();
        for leaf in leaves {
            for at in 0..leaf.cells {
                let (id, name, value) = row_of(cell_of(leaf, at)?)?;
                counters.rows.push(Row {
                    id,
                    name: str::from_utf8(name).ok()?.to_owned(),
                    value,
                    listed_at: None,
                    searched: 0,
                });
            }
        }
        counters.encode();
        Some(counters)
    }

    /// Takes new values from these pages. Returns `None` if more than values has changed.
    pub(crate) fn update(&mut self, leaves: &[Page]) -> Option<()> {
        if leaves.len() != self.leaves.len() {
            return None;
        }
        let (mut rows, mut fits) = (&mut self.rows[..], true);
        for (new, old) in leaves.iter().zip(&self.leaves) {
            let own = rows
                .split_off_mut(..old.cells)
                .filter(|_| new.cells == old.cells)?;
            if new.bytes == old.bytes {
                continue;
            }
            for (at, row) in own.iter_mut().enumerate() {
                let (id, name, value) = row_of(cell_of(new, at)?)?;
                if id != row.id || name != row.name.as_bytes() {
                    return None;
                }
                let before = std::mem::replace(&mut row.value, value);
                if let Some(place) = row.listed_at.filter(|_| before != value) {
                    let [old, new] = [before, value].map(encoded);
                    fits &= old.len() == new.len();
                    if fits {
                        self.list[place..place + new.len()].copy_from_slice(&new);
                    }
                }
            }
        }
        if !fits {
            self.encode();
        }
        Some(())
    }

    fn encode(&mut self) {
        let mut listed = Vec::from_iter(self.rows.iter_mut().filter(|it| names::is_user(&it.name)));
        listed.sort_by(|a, b| a.name.cmp(&b.name));
        self.list.clear();
        codec::put_varint(&mut self.list, listed.len() as u64);
        for row in listed {
            codec::put_bytes(&mut self.list, row.name.as_bytes());
            row.listed_at = Some(self.list.len());
            codec::put_value(&mut self.list, ValueRef::Integer(row.value));
        }
    }
}

fn encoded(value: i64) -> Vec<u8> {
    let mut bytes = Vec::new();
    codec::put_value(&mut bytes, ValueRef::Integer(value));
    bytes
}

#[inline]
fn cell_of(leaf: &Page, at: usize) -> Option<&[u8]> {
    let place = leaf.start + 8 + 2 * at;
    let start = leaf.bytes.get(place..place + 2)?;
    leaf.bytes
        .get(usize::from(u16::from_be_bytes([start[0], start[1]]))..)
}

/// Decodes a short row of a text and an integer, with its id.
#[inline]
fn row_of(cell: &[u8]) -> Option<(i64, &[u8], i64)> {
    let (bytes, at) = varint(cell, 0).ok()?;
    let (id, at) = varint(cell, at).ok()?;
    let record = cell.get(at..)?.get(..bytes.min(ROW_BYTES_MAX) as usize)?;
    let (name_type, at) = varint(record, 1).ok()?;
    let [value_type @ (1..=6 | 8 | 9), values @ ..] = record.get(at..)? else {
        return None;
    };
    let (name, value) =
        values.split_at_checked(usize::try_from(name_type.checked_sub(13)? / 2).ok()?)?;
    let is_plain = bytes <= ROW_BYTES_MAX && usize::from(record[0]) == at + 1 && name_type % 2 == 1;
    let value = decode(u64::from(*value_type), value).as_integer();
    Some((id.cast_signed(), name, value.filter(|_| is_plain)?))
}
