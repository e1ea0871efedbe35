//! The tables that hold an index: `%_data(id, block)`, `%_idx(segid, term, pgno)` and `%_docsize(id, sz)`.

use crate::error::Result;

/// Reads an index. All calls of one search or check must see the same snapshot.
pub trait Store {
    /// `SELECT block FROM %_data WHERE id = ?`
    fn block(&mut self, id: i64) -> Result<Option<Vec<u8>>>;

    /// `SELECT pgno FROM %_idx WHERE segid = ? AND term <= ? ORDER BY term DESC LIMIT 1`, with the term as a BLOB.
    fn term_page(&mut self, segment: i64, term: &[u8]) -> Result<Option<i64>>;

    /// `SELECT sz FROM %_docsize WHERE id = ?`. Not called with `columnsize=0`.
    fn docsize(&mut self, rowid: i64) -> Result<Option<Vec<u8>>>;

    /// The columns of a row as text, with NULL as empty text. Called only for what an index with `columnsize=0`,
    /// `detail=column` or `detail=none` leaves out, and never for a contentless table.
    fn document(&mut self, rowid: i64) -> Result<Option<Vec<Vec<u8>>>>;
}

/// Changes an index, within a transaction that the caller rolls back after any error.
pub trait StoreMut: Store {
    /// `REPLACE INTO %_data VALUES (?, ?)`
    fn put_block(&mut self, id: i64, block: &[u8]) -> Result<()>;

    /// `DELETE FROM %_data WHERE id BETWEEN ? AND ?`
    fn delete_blocks(&mut self, first: i64, last: i64) -> Result<()>;

    /// `INSERT INTO %_idx VALUES (?, ?, ?)`, with the term as a BLOB, which may be empty.
    fn put_term_page(&mut self, segment: i64, term: &[u8], page: i64) -> Result<()>;

    /// `DELETE FROM %_idx WHERE segid = ?`
    fn delete_term_pages(&mut self, segment: i64) -> Result<()>;

    /// `REPLACE INTO %_docsize VALUES (?, ?)`
    fn put_docsize(&mut self, rowid: i64, sizes: &[u8]) -> Result<()>;

    /// `DELETE FROM %_docsize WHERE id = ?`
    fn delete_docsize(&mut self, rowid: i64) -> Result<()>;

    /// Deletes all rows of `%_data`, `%_idx` and `%_docsize`.
    fn clear(&mut self) -> Result<()>;
}
