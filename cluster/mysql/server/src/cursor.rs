//! The result of a prepared statement that its client fetches piece by piece.
//!
//! As in MySQL, all rows are computed when the statement runs. A cursor therefore holds no snapshot and no lock.

use std::collections::VecDeque;
use std::io::Read;
use std::path::PathBuf;

use tidegate_engine::{Error, Value};
use tidegate_mysql_dialect::{Column, MysqlError};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::reply::{Form, put_row};

use super::spool::{PIECE_BYTES, Spool};

/// Each row stands behind its length, which has so many bytes.
const LENGTH_BYTES: usize = size_of::<usize>();

/// The rows that have not been fetched, as the payloads of their packets.
pub(super) struct Cursor {
    dir: PathBuf,
    spool: Spool,
    /// These bytes have been taken from the spool.
    ahead: VecDeque<u8>,
    bytes: usize,
}

impl Cursor {
    /// A large result goes to a file in `dir`.
    pub(super) fn new(dir: PathBuf) -> Self {
        Self {
            dir,
            spool: Spool::default(),
            ahead: VecDeque::new(),
            bytes: 0,
        }
    }

    /// Returns the memory that it keeps between two commands.
    pub(super) fn memory(&self) -> usize {
        self.bytes.min(2 * PIECE_BYTES as usize)
    }

    pub(super) async fn push(
        &mut self,
        columns: &[Column],
        row: &[Value],
    ) -> Result<(), MysqlError> {
        let mut record = vec![0; LENGTH_BYTES];
        put_row(&mut record, columns, row, Form::Binary);
        let length = record.len() - LENGTH_BYTES;
        record[..LENGTH_BYTES].copy_from_slice(&length.to_le_bytes());
        self.bytes += record.len();
        self.spool.push(&self.dir, record).await.map_err(failure)
    }

    /// Takes the next row.
    pub(super) async fn pop(&mut self) -> Result<Option<Vec<u8>>, MysqlError> {
        let length = self.take(LENGTH_BYTES).await.map_err(failure)?;
        let Ok(length) = length.try_into().map(usize::from_le_bytes) else {
            return Ok(None);
        };
        self.take(length).await.map(Some).map_err(failure)
    }

    /// Takes so many bytes, or all that are left.
    async fn take(&mut self, bytes: usize) -> Result<Vec<u8>, Error> {
        let mut taken = Vec::with_capacity(bytes);
        loop {
            let lacking = (bytes - taken.len()) as u64;
            (&mut self.ahead).take(lacking).read_to_end(&mut taken)?;
            match taken.len() < bytes {
                true if let Some(piece) = self.spool.pop().await? => self.ahead = piece.into(),
                _ => return Ok(taken),
            }
        }
    }
}

fn failure(error: Error) -> MysqlError {
    let message = format!(
        "The rows of this cursor cannot be kept ({error}); read them without a cursor, which streams them"
    );
    MysqlError::of(errors::OUT_OF_RESOURCES, message)
}
