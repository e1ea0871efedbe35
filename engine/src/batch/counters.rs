//! The AUTOINCREMENT counters as a batch carries them, at a cost that hardly depends on their number.
//!
//! A batch has all counters whenever one has moved, and a query takes thousands of instructions for each. So a
//! connection keeps the list with the pages of `sqlite_sequence` from which it was made. Each use compares those with
//! the present pages, and decodes only the ones that differ. Nobody has to tell it of a write, a rollback or a restore.

use crate::adapter::Connection;
use crate::batch::finals;
use crate::batch::put_sequences;
use crate::codec;
use crate::error::Result;
use crate::names;
use crate::sqlite_file::record::{decode, varint};
use crate::sqlite_file::tree::Page;
use crate::value::ValueRef;

const TABLE: &str = "sqlite_sequence";
/// A row of more bytes may go on in another page, with the smallest pages that a file can have.
const ROW_BYTES_MAX: u64 = 400;
/// A tree with more pages is damaged, or better read by a query.
const PAGES_MAX: usize = 4_096;
/// The engine finds a counter by reading those before it. So many cost little.
const PLACE_MAX: usize = 16;
/// A counter is moved to the front when the searches for it have read so many rows, which costs as much as the move.
const SEARCHED_MAX: usize = 1_000;

/// See the module's head.
#[derive(Default)]
pub(crate) struct Counters {
    leaves: Vec<Page>,
    /// They are in the order of the table.
    rows: Vec<Row>,
    /// The body of a batch's record.
    list: Vec<u8>,
}

struct Row {
    id: i64,
    name: String,
    value: i64,
    /// The place of its value in the list, which lacks the counters of Tidegate's own tables.
    listed_at: Option<usize>,
    /// The rows that the engine has read on its way to this one.
    searched: usize,
}

/// Gives `look` the user's counters, encoded as in a batch. A transaction must be open.
pub(crate) fn with_list<T>(
    connection: &mut Connection,
    look: impl FnOnce(&[u8]) -> T,
) -> Result<T> {
    if refresh(connection)? {
        return Ok(look(&connection.counters.list));
    }
    let mut list = Vec::new();
    put_sequences(&mut list, &finals::read_sequences(connection)?);
    Ok(look(&list))
}

/// Moves the counter of a table that often gets rows to the front, behind that of the log. Call it after [`with_list`],
/// before a row is put.
pub(crate) fn bring_near(connection: &mut Connection, table: &str) -> Result<()> {
    let rows = &mut connection.counters.rows;
    let place_of =
        |rows: &[Row], name: &str| rows.iter().position(|it| names::same(&it.name, name));
    let Some(place) = place_of(rows, table).filter(|place| *place > PLACE_MAX) else {
        return Ok(());
    };
    rows[place].searched += place;
    if rows[place].searched < SEARCHED_MAX || rows[0].id < i64::MIN / 2 {
        return Ok(());
    }
    let (first, log) = (rows[0].id, place_of(rows, names::CAPTURE_TABLE));
    let rows = std::mem::take(&mut *connection.counters).rows;
    for (place, id) in [Some(place), log]
        .into_iter()
        .flatten()
        .zip([first - 1, first - 2])
    {
        let row = &rows[place];
        connection.execute(
            "DELETE FROM sqlite_sequence WHERE rowid = ?",
            &[row.id.into()],
        )?;
        connection.execute(
            "INSERT INTO sqlite_sequence(rowid, name, seq) VALUES (?, ?, ?)",
            &[id.into(), row.name.as_str().into(), row.value.into()],
        )?;
    }
    Ok(())
}

/// Makes the connection's list current. Returns false if the table holds what only a query reads, such as a text.
fn refresh(connection: &mut Connection) -> Result<bool> {
    let mut counters = std::mem::take(&mut *connection.counters);
    let Some(leaves) = leaves(connection)? else {
        return Ok(false);
    };
    if counters.update(&leaves).is_none() {
        let Some(new) = Counters::of(&leaves) else {
            return Ok(false);
        };
        counters = new;
    }
    *connection.counters = Counters { leaves, ..counters };
    Ok(true)
}

/// Returns the pages that hold the table's rows, in their order.
fn leaves(connection: &mut Connection) -> Result<Option<Vec<Page>>> {
    let Some(root) = connection.root_page(TABLE) else {
        return Ok(None);
    };
    let (mut open, mut leaves) = (vec![root], Vec::new());
    for _ in 0..PAGES_MAX {
        let Some(number) = open.pop() else {
            return Ok(Some(leaves));
        };
        let Some(bytes) = connection.page_in_transaction(number)? else {
            break;
        };
        let page = Page::of(bytes, number)?;
        match page.is_leaf() {
            true => leaves.push(page),
            false => open.extend(page.children()?.into_iter().rev()),
        }
    }
    Ok(None)
}

impl Counters {
    fn of(leaves: &[Page]) -> Option<Self> {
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
    fn update(&mut self, leaves: &[Page]) -> Option<()> {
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
