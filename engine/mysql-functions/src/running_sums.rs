//! SUM and AVG of doubles over a window, rounded after each term.
//!
//! The engine's sum compensates for rounding, and it runs no aggregate of ours over a window. But it computes the argument
//! of a JSON aggregate when a row enters the frame, even if a FILTER rejects the row. There `mysql_window_term` lists
//! the terms in the window's order. A frame is then found in that list by the hashes of its rows.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use crate::convert::{bytes, number};
use crate::statistics::DoubleSum;
use crate::value::Value;
use crate::warnings::with_current;
use crate::{Function, MANY, errors, function};

/// A frame adds up this part of each hash, which cannot overflow.
pub const HASH_MASK: i64 = (1 << 31) - 1;

pub(super) const FUNCTIONS: &[Function] = &[
    // (term, keys of the partition…)
    function("mysql_window_hash", (1, MANY), |a| Ok(hash(a).into())),
    // (list, term, keys of the partition…)
    function("mysql_window_term", (2, MANY), |a| {
        let (term, hash) = (number(&a[1]), hash(&a[1..]));
        with_list(&a[0], |list| list.push(term, hash));
        Ok(Value::Null)
    }),
    // (1 for AVG, terms with commas between them), or
    // (1 for AVG, list, first hash, sum of hashes, rows, the aggregate that fills the list)
    function("mysql_window_sum", (2, 6), |a| {
        let mut sum = DoubleSum::default();
        match &a[1..] {
            [Value::Text(terms)] => (terms.split(','))
                .filter_map(|term| term.parse().ok())
                .for_each(|term| sum.add(term)),
            [
                list,
                Value::Integer(first),
                Value::Integer(hashes),
                Value::Integer(rows),
                _,
            ] => {
                let found = with_list(list, |list| list.sum(*first, *hashes, *rows as usize));
                sum = found.flatten().ok_or_else(|| {
                    errors::NOT_SUPPORTED_YET.text(
                        "This version of MySQL doesn't yet support 'this sum of doubles over a window in a write': \
                         CAST its argument to DECIMAL",
                    )
                })?;
            }
            _ => {}
        }
        Ok(sum.result(a[0] == Value::Integer(1)))
    }),
];

fn hash(row: &[Value]) -> i64 {
    let mut hasher = DefaultHasher::new();
    for value in row {
        match value {
            Value::Real(real) if real.fract() != 0.0 || real.abs() >= i64::MAX as f64 => {
                ('r', real.to_bits()).hash(&mut hasher)
            }
            Value::Real(whole) => ('i', *whole as i64).hash(&mut hasher),
            Value::Integer(whole) => ('i', whole).hash(&mut hasher),
            other => ('b', bytes(other)).hash(&mut hasher),
        }
    }
    hasher.finish() as i64
}

fn with_list<T>(name: &Value, run: impl FnOnce(&mut List) -> T) -> Option<T> {
    let name = name.as_integer()?;
    with_current(|current| run(current.window_terms.entry(name).or_default()))
}

/// The rows that have entered the frames of one call.
#[derive(Default)]
pub(crate) struct List {
    rows: Vec<Row>,
    /// Further rows, which repeat these from the first on. So a query that runs again takes no more memory.
    repeated: usize,
    /// By the hash of a partition's first row: where its last frame began, or else the first such row.
    starts: HashMap<i64, usize>,
    /// By start: the sum after each row.
    sums: HashMap<usize, Vec<DoubleSum>>,
}

struct Row {
    term: Option<f64>,
    hash: i64,
    hashes_before: i64,
}

impl Row {
    fn hashes(&self) -> i64 {
        self.hashes_before + (self.hash & HASH_MASK)
    }
}

impl List {
    fn push(&mut self, term: Option<f64>, hash: i64) {
        let next = self.repeated.checked_rem(self.rows.len());
        if next.is_some_and(|next| self.rows[next].hash == hash) {
            self.repeated += 1;
        } else {
            self.unfold();
            self.append(term, hash);
        }
    }

    fn unfold(&mut self) {
        for at in 0..std::mem::take(&mut self.repeated) {
            self.append(self.rows[at].term, self.rows[at].hash);
        }
    }

    fn append(&mut self, term: Option<f64>, hash: i64) {
        let hashes_before = self.rows.last().map_or(0, Row::hashes);
        self.starts.entry(hash).or_insert(self.rows.len());
        self.rows.push(Row {
            term,
            hash,
            hashes_before,
        });
    }

    fn sum(&mut self, first: i64, hashes: i64, count: usize) -> Option<DoubleSum> {
        self.find(first, hashes, count).or_else(|| {
            self.unfold();
            self.find(first, hashes, count)
        })
    }

    fn find(&mut self, first: i64, hashes: i64, count: usize) -> Option<DoubleSum> {
        let (rows, known) = (&self.rows, self.starts.get_mut(&first)?);
        let last = count.checked_sub(1)?;
        // The start moves only if the query runs again.
        let start = (*known..rows.len().checked_sub(last)?).find(|&start| {
            rows[start].hash == first
                && rows[start + last].hashes() - rows[start].hashes_before == hashes
        })?;
        *known = start;
        let sums = self.sums.entry(start).or_default();
        while sums.len() < count {
            let mut sum = sums.last().copied().unwrap_or_default();
            if let Some(term) = rows[start + sums.len()].term {
                sum.add(term);
            }
            sums.push(sum);
        }
        Some(sums[last])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn null_is_another_term_than_zero() {
        assert_ne!(hash(&[Value::Null]), hash(&[Value::Real(0.0)]));
    }

    #[test]
    fn repeated_rows_are_kept_only_once_a_frame_has_them() {
        let mut list = List::default();
        for hash in [1, 2, 3].repeat(4) {
            list.push(Some(hash as f64 / 10.0), hash);
        }
        assert_eq!(
            list.sum(1, 6, 3).unwrap().result(false),
            Value::Real(0.1 + 0.2 + 0.3)
        );
        assert_eq!(list.rows.len(), 3);
        assert!(list.sum(1, 24, 12).is_some());
        assert!(list.sum(1, 25, 12).is_none());
    }
}
