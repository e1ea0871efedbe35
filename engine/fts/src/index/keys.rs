//! The keys under which a document is indexed.

use super::positions::{Position, position};
use crate::declaration::{Declaration, Detail};
use crate::error::{Result, invalid};

/// The first byte of the keys of whole terms. Prefix indexes use the following values.
pub(crate) const MAIN: u8 = b'0';

/// Calls `each` with every key of a document and the position to store for it, and returns the number of tokens in
/// each column. Positions ascend; they repeat unless the detail is full.
pub(crate) fn of_document(
    declaration: &Declaration,
    values: &[impl AsRef<[u8]>],
    mut each: impl FnMut(&[u8], Position),
) -> Result<Vec<u64>> {
    if values.len() != declaration.columns.len() {
        let (columns, values) = (declaration.columns.len(), values.len());
        return Err(invalid(format!(
            "fts5: {values} values for {columns} columns"
        )));
    }
    let mut sizes = Vec::with_capacity(values.len());
    let mut key = Vec::new();
    for (number, (column, value)) in declaration.columns.iter().zip(values).enumerate() {
        let mut offset = 0;
        if column.indexed {
            declaration
                .tokenizer
                .tokenize(value.as_ref(), &mut |token, _| {
                    let stored = match declaration.detail {
                        Detail::Full => position(number, offset),
                        Detail::Column => position(0, number as u32),
                        Detail::None => 0,
                    };
                    offset += 1;
                    key.clear();
                    key.push(MAIN);
                    key.extend_from_slice(token);
                    each(&key, stored);
                    for (index, prefix) in prefixes(declaration, token) {
                        key[0] = index;
                        each(&key[..=prefix.len()], stored);
                    }
                });
        }
        sizes.push(offset.into());
    }
    Ok(sizes)
}

/// The prefixes of a term that are indexed, each with the first byte of its key.
pub(crate) fn prefixes<'a>(
    declaration: &Declaration,
    term: &'a [u8],
) -> impl Iterator<Item = (u8, &'a [u8])> {
    (declaration.prefixes.iter().zip(MAIN + 1..))
        .filter_map(|(&characters, index)| Some((index, first_characters(term, characters)?)))
}

fn first_characters(term: &[u8], characters: usize) -> Option<&[u8]> {
    let mut end = 0;
    for _ in 0..characters {
        let lead = *term.get(end)?;
        end += 1;
        if lead >= 0xc0 {
            // A leading byte at the very end is no character.
            term.get(end)?;
            end += term[end..]
                .iter()
                .take_while(|byte| *byte & 0xc0 == 0x80)
                .count();
        }
    }
    Some(&term[..end])
}
