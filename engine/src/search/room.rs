//! Refuses a document whose terms do not fit into memory. The index buffers a whole document before it can write any.

use std::collections::HashSet;

use tidegate_fts::Declaration;
use xxhash_rust::xxh3::xxh3_64;

use crate::error::Result;
use crate::memory;
use crate::supervision::{end_turn, may_take, out_of_memory};

/// The terms of a document of at most this size are not counted.
const UNCOUNTED_BYTES: usize = 256 << 10;
/// A buffered key takes so much while the table of keys doubles.
const KEY_BYTES: usize = 300;

/// Keeps the memory of the largest document from other work until it is dropped.
pub(super) struct Room;

impl Drop for Room {
    fn drop(&mut self) {
        end_turn();
    }
}

impl Room {
    /// Fails unless the process has room to index or to remove this document.
    pub(super) fn require(
        &self,
        declaration: &Declaration,
        texts: &[impl AsRef<[u8]>],
    ) -> Result<()> {
        let bytes: usize = texts.iter().map(|text| text.as_ref().len()).sum();
        let Some(limit) = memory::limit().filter(|_| bytes > UNCOUNTED_BYTES) else {
            return Ok(());
        };
        let term_bytes = KEY_BYTES * (1 + declaration.prefixes.len());
        let terms_max = limit / term_bytes;
        let mut terms = HashSet::new();
        for (column, text) in declaration.columns.iter().zip(texts) {
            if column.indexed {
                let mut count = |term: &[u8], _| {
                    if terms.len() <= terms_max {
                        terms.insert(xxh3_64(term));
                    }
                };
                declaration.tokenizer.tokenize(text.as_ref(), &mut count);
            }
        }
        let needed = terms.len() * term_bytes;
        drop(terms);
        match may_take(needed) {
            true => Ok(()),
            false => Err(out_of_memory()),
        }
    }
}
