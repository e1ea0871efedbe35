//! The AUTOINCREMENT counters as a batch carries them, at a cost that hardly depends on their number.
//!
//! A batch has all counters whenever one has moved, and a query takes thousands of instructions for each. So a
//! connection keeps the list with the pages of `sqlite_sequence` from which it was made. Each use compares those with
//! the present pages, and decodes only the ones that differ. Nobody has to tell it of a write, a rollback or a restore.

use crate::adapter::Connection;
use crate::batch::finals;
use crate::batch::put_sequences;
use crate::counter_list::{Counters, Row};
use crate::error::Result;
use crate::names;
use crate::sqlite_file::tree::Page;

const TABLE: &str = "sqlite_sequence";
/// A tree with more pages is damaged, or better read by a query.
const PAGES_MAX: usize = 4_096;
/// The engine finds a counter by reading those before it. So many cost little.
const PLACE_MAX: usize = 16;
/// A counter is moved to the front when the searches for it have read so many rows, which costs as much as the move.
const SEARCHED_MAX: usize = 1_000;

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
