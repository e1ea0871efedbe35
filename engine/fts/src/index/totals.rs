//! The sizes that ranking needs: the "averages" record of the table, and a row's record in `%_docsize`.

use super::varint;
use crate::error::{Result, corrupt};
use crate::store::Store;

pub(crate) const TOTALS_ID: i64 = 1;

/// The number of rows, and of tokens in each column over all rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Totals {
    pub(crate) rows: u64,
    pub(crate) tokens: Vec<u64>,
}

impl Totals {
    pub(crate) fn empty(columns: usize) -> Self {
        Self {
            rows: 0,
            tokens: vec![0; columns],
        }
    }

    /// Numbers that the record lacks are 0. A new table's record is empty.
    pub(crate) fn load(store: &mut dyn Store, columns: usize) -> Result<Self> {
        let block = store.block(TOTALS_ID)?.unwrap_or_default();
        let mut totals = Self::empty(columns);
        let mut at = 0;
        for number in std::iter::once(&mut totals.rows).chain(&mut totals.tokens) {
            if at < block.len() {
                *number = varint::read(&block, &mut at)?;
            }
        }
        Ok(totals)
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        encode_sizes(&[&[self.rows], &self.tokens[..]].concat())
    }

    pub(crate) fn add(&mut self, sizes: &[u64]) {
        self.rows = self.rows.saturating_add(1);
        for (total, size) in self.tokens.iter_mut().zip(sizes) {
            *total = total.saturating_add(*size);
        }
    }

    pub(crate) fn subtract(&mut self, sizes: &[u64]) -> Result<()> {
        let absent = || corrupt("a deleted row was not indexed with these values");
        self.rows = self.rows.checked_sub(1).ok_or_else(absent)?;
        for (total, size) in self.tokens.iter_mut().zip(sizes) {
            *total = total.checked_sub(*size).ok_or_else(absent)?;
        }
        Ok(())
    }
}

/// A record of `%_docsize`: the number of tokens in each column.
pub(crate) fn encode_sizes(sizes: &[u64]) -> Vec<u8> {
    let mut record = Vec::new();
    sizes
        .iter()
        .for_each(|size| varint::write(&mut record, *size));
    record
}

/// The number of tokens in a row, by `%_docsize`.
pub(crate) fn row_tokens(store: &mut dyn Store, rowid: i64, columns: usize) -> Result<i64> {
    let record = store
        .docsize(rowid)?
        .ok_or_else(|| corrupt("an indexed row has no size"))?;
    let (mut at, mut tokens) = (0, 0);
    for _ in 0..columns {
        tokens += varint::read_size(&record, &mut at)? as i64;
    }
    if at != record.len() {
        return Err(corrupt("the size of a row has too many columns"));
    }
    Ok(tokens)
}
