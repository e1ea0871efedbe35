//! Bounded samples of indexes, which tell a flag from a selective column (ADR 453).
//!
//! A table is sampled when a plan first depends on it, and again once the statements that rest on its sample have
//! scanned enough rows to pay for a new one. A plan that has become bad therefore corrects itself, and no write is
//! counted. Samples live in memory only.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use parking_lot::{Mutex, MutexGuard};
use tidegate_sql::value::Value;

use crate::error::Result;
use crate::index_shapes::{Index, Key, Part};
use crate::names;
use crate::schema_facts::{SchemaFacts, TableFacts, key};
use crate::types::Collation;

/// Rows are counted up to this number. Beyond it, the span of their ids is taken.
const COUNTED_MAX: usize = 256;
/// A larger span is taken for sparse ids.
const ROWS_MAX: f64 = 1e7;
/// The indexes of a smaller table say nothing about its future.
const ROWS_MIN: f64 = 32.0;
/// So many entries are read in a row, or as many as fit into the bytes.
const WINDOW: usize = 96;
const WINDOW_BYTES: usize = 64 << 10;
/// Each further window begins behind the last value of the first column, until enough values have been seen.
const WINDOWS_MAX: usize = 6;
const VALUES_WANTED: usize = 16;
/// Groups of this size may reach far beyond a window.
const WIDE_ROWS: f64 = 16.0;
/// Compiling a query costs as much as scanning so many rows.
const QUERY_ROWS: i64 = 200;
/// A sample that is confirmed lasts twice as long, up to so many times its cost.
const CREDIT_FACTOR_MAX: i64 = 64;

/// Runs a query, and passes on its rows until the callback returns false.
pub type ReadRows<'r> =
    dyn FnMut(&str, &[Value], &mut dyn FnMut(Vec<Value>) -> bool) -> Result<()> + 'r;

/// The samples of one database, which all versions of its schema share.
#[derive(Clone, Default)]
pub(crate) struct Samples(Arc<Mutex<HashMap<String, Arc<Sample>>>>);

/// What is known of the rows of a table.
#[derive(Debug)]
pub(crate) struct Sample {
    pub rows: f64,
    /// For each index, its keys, and the rows that share the values of the first one, the first two, and so on.
    indexes: Vec<(Vec<Key>, Vec<f64>)>,
    /// The rows that may still be scanned before it is taken again, and how many that were at first.
    credit: AtomicI64,
    granted: i64,
}

/// The entries of an index that were read, counted for each number of leading keys.
struct Counts {
    entries: Vec<usize>,
    groups: Vec<usize>,
    /// The size of the last group, and the sum of the squares of all sizes.
    sizes: Vec<(usize, usize)>,
}

struct Sampler<'a, 'r> {
    table: &'a TableFacts,
    read: &'a mut ReadRows<'r>,
    cost: i64,
}

impl std::fmt::Debug for Samples {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("Samples")
    }
}

impl Samples {
    /// Returns the table's sample, which is taken first if it is missing or due.
    pub fn of(
        facts: &SchemaFacts,
        table: &TableFacts,
        indexes: &[Index],
        read: &mut ReadRows<'_>,
    ) -> Result<Arc<Sample>> {
        let name = key(&table.name);
        let keys = || indexes.iter().map(|it| &it.keys);
        let last = facts.samples.lock().get(&name).cloned();
        let last = last.filter(|it| it.indexes.iter().map(|it| &it.0).eq(keys()));
        if let Some(last) = last.as_ref().filter(|it| !it.is_due()) {
            return Ok(last.clone());
        }
        let mut sampler = Sampler {
            table,
            read,
            cost: 0,
        };
        let mut sample = sampler.sample(indexes)?;
        if let Some(last) = last.filter(|it| it.resembles(&sample)) {
            // Its old figures are kept, so that no plan flaps between two that cost about the same.
            sample.granted = (2 * last.granted).min(sampler.cost * CREDIT_FACTOR_MAX);
            (sample.rows, sample.indexes) = (last.rows, last.indexes.clone());
        }
        sample.credit = AtomicI64::new(sample.granted);
        let (sample, mut all) = (Arc::new(sample), facts.samples.lock());
        if all.len().is_power_of_two() {
            all.retain(|name, _| facts.table(name).is_some());
        }
        if let Some(replaced) = all.insert(name, sample.clone()) {
            replaced.credit.store(0, Relaxed);
        }
        Ok(sample)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, Arc<Sample>>> {
        self.0.lock()
    }
}

impl Sample {
    /// Returns the guesses for a table of so many rows: each further key of an index makes it a little more selective.
    pub fn guessed(rows: f64, indexes: &[Index]) -> Self {
        let guesses = |index: &Index| {
            let mut shared = Vec::from_iter((0..index.keys.len()).map(guess));
            if let (Some(last), true) = (shared.last_mut(), index.is_unique) {
                *last = 1.0;
            }
            (index.keys.clone(), shared)
        };
        Self {
            rows: rows.max(ROWS_MIN),
            indexes: indexes.iter().map(guesses).collect(),
            credit: AtomicI64::new(0),
            granted: 0,
        }
    }

    /// Returns the rows that share their values in the parts for which `is_bound` holds.
    pub fn rows_sharing(&self, is_bound: impl Fn(&Part) -> bool) -> f64 {
        let of_index = |(keys, shared): &(Vec<Key>, Vec<f64>)| {
            let bound = keys.iter().take_while(|it| is_bound(&it.part)).count();
            Some(shared[bound.checked_sub(1)?])
        };
        (self.indexes.iter().filter_map(of_index)).fold(self.rows, f64::min)
    }

    pub fn is_due(&self) -> bool {
        self.credit.load(Relaxed) <= 0
    }

    /// A statement that rests on it has scanned so many rows.
    pub fn charge(&self, rows: u64) {
        (self.credit).fetch_sub(i64::try_from(rows).unwrap_or(0), Relaxed);
    }

    fn resembles(&self, other: &Self) -> bool {
        let is_near = |(a, b): (&f64, &f64)| a.max(*b) < 2.0 * a.min(*b);
        let [own, others] = [self, other].map(|it| it.indexes.iter().flat_map(|it| &it.1));
        is_near((&self.rows, &other.rows)) && own.zip(others).all(is_near)
    }
}

fn guess(earlier_keys: usize) -> f64 {
    2.0 + 8.0 / (1 + earlier_keys) as f64
}

impl Sampler<'_, '_> {
    fn sample(&mut self, indexes: &[Index]) -> Result<Sample> {
        let rows = self.rows()?;
        let mut sample = Sample::guessed(rows, indexes);
        for (index, (_, shared)) in indexes.iter().zip(&mut sample.indexes) {
            let is_known = index.is_unique && index.keys.len() == 1;
            if let Some(name) = index
                .name
                .as_ref()
                .filter(|_| rows >= ROWS_MIN && !is_known)
            {
                let (counts, has_ended) = self.count(index, name)?;
                counts.estimate(rows, has_ended, shared);
            }
        }
        sample.granted = self.cost;
        Ok(sample)
    }

    fn rows(&mut self) -> Result<f64> {
        let table = format!("main.{} AS t", names::quote(&self.table.name));
        let id = Part::ROW_ID.sql(self.table, "t");
        let sql = format!(
            "SELECT count(*), (SELECT max({id}) FROM {table}) + 1.0 - (SELECT min({id}) FROM {table}) \
             FROM (SELECT 1 FROM {table} LIMIT {COUNTED_MAX})"
        );
        let mut rows = 0.0;
        (self.read)(&sql, &[], &mut |row| {
            rows = match row.as_slice() {
                [Value::Integer(count), _] if *count < COUNTED_MAX as i64 => *count as f64,
                [_, Value::Real(span)] => span.clamp(COUNTED_MAX as f64, ROWS_MAX),
                _ => ROWS_MAX,
            };
            true
        })?;
        self.cost += QUERY_ROWS + COUNTED_MAX.min(rows as usize) as i64;
        Ok(rows)
    }

    /// Reads the first entries of some values of the first key. Also returns whether the index has no further ones.
    fn count(&mut self, index: &Index, name: &str) -> Result<(Counts, bool)> {
        let keys = Vec::from_iter(index.keys.iter().map(|it| it.part.sql(self.table, "t")));
        let (beyond, mut last) = match index.descends[0] {
            true => ("<", Value::Blob(vec![u8::MAX; 64])),
            false => (">", Value::Real(f64::NEG_INFINITY)),
        };
        let sql = format!(
            "SELECT {} FROM main.{} AS t INDEXED BY {} WHERE {} {beyond} ?1 COLLATE {} LIMIT {WINDOW}",
            keys.join(", "),
            names::quote(&self.table.name),
            names::quote(name),
            keys[0],
            index.keys[0].collation.name().unwrap_or("BINARY"),
        );
        let mut counts = Counts {
            entries: vec![0; keys.len()],
            groups: vec![0; keys.len()],
            sizes: vec![(0, 0); keys.len()],
        };
        for _ in 0..WINDOWS_MAX {
            let (mut previous, mut entries, mut bytes) = (Vec::new(), 0, 0);
            (self.read)(&sql, std::slice::from_ref(&last), &mut |entry| {
                counts.add(&entry, &previous, &index.keys);
                entries += 1;
                bytes += entry.iter().map(Value::size_bytes).sum::<usize>();
                previous = entry;
                bytes < WINDOW_BYTES
            })?;
            self.cost += QUERY_ROWS + entries as i64;
            if entries < WINDOW && bytes < WINDOW_BYTES {
                return Ok((counts, true));
            }
            if counts.groups[0] >= VALUES_WANTED {
                break;
            }
            last = previous.swap_remove(0);
        }
        Ok((counts, false))
    }
}

impl Counts {
    /// No equality finds a NULL, so an entry does not count from its first one on.
    fn add(&mut self, entry: &[Value], previous: &[Value], keys: &[Key]) {
        let mut is_new = false;
        for (at, value) in entry
            .iter()
            .take_while(|it| **it != Value::Null)
            .enumerate()
        {
            is_new |= match (value, previous.get(at), keys[at].collation) {
                (Value::Text(a), Some(Value::Text(b)), Collation::Nocase) => {
                    !a.eq_ignore_ascii_case(b)
                }
                (value, previous, _) => Some(value) != previous,
            };
            self.entries[at] += 1;
            self.groups[at] += usize::from(is_new);
            let (size, squares) = &mut self.sizes[at];
            *size = if is_new { 1 } else { *size + 1 };
            *squares += 2 * *size - 1;
        }
    }

    fn estimate(&self, rows: f64, has_ended: bool, shared: &mut [f64]) {
        let mut before = rows;
        for (at, shared) in shared.iter_mut().enumerate() {
            let groups = self.groups[at] as f64;
            // Only the start of each value of the first key was seen, so the later keys are judged by their common values.
            let seen = match at {
                0 => self.entries[at] as f64 / groups,
                _ => self.sizes[at].1 as f64 / self.entries[at] as f64,
            };
            let estimate = match at {
                _ if groups == 0.0 => *shared,
                _ if seen < WIDE_ROWS => seen,
                0 if has_ended => rows / groups,
                // It lies between what was seen, and what it would be without further values.
                0 => (seen * rows / groups).sqrt(),
                _ => seen.max(before / 3.0),
            };
            before = estimate.min(before);
            *shared = before;
        }
    }
}
