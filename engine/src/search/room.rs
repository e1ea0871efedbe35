//! Refuses a document whose terms do not fit into memory.
//!
//! The terms are counted in a pass of their own, so that a document waits for all its memory before it takes any.
//! Documents that asked as their buffers grew would each hold a part of the memory while they waited for the rest.

use std::collections::HashSet;

use tidegate_fts::{self as fts, Declaration};
use xxhash_rust::xxh3::xxh3_64;

use super::shadows::to_library;
use crate::memory;
use crate::supervision::{end_turn, may_take, out_of_memory};

/// A buffered key takes so much while the table of keys doubles.
const KEY_BYTES: usize = 300;

/// Keeps the memory of the largest document from other work until it is dropped.
pub(super) struct Room;

impl Drop for Room {
    fn drop(&mut self) {
        end_turn();
    }
}

impl fts::Room for Room {
    fn require(&self, declaration: &Declaration, texts: &[&[u8]]) -> fts::Result<()> {
        let Some(limit) = memory::limit() else {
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
                declaration.tokenizer.tokenize(text, &mut count);
            }
        }
        let needed = terms.len() * term_bytes;
        drop(terms);
        match may_take(needed) {
            true => Ok(()),
            false => Err(to_library(out_of_memory())),
        }
    }
}
