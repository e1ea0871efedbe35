//! The aggregate [`BEST`], which keeps the first rows of an order and forgets the others.

use std::cmp::Ordering;

use tc::Value;
use tc::native_ext::{Aggregate, AggregateFunction};
use tc::types::IOResultOr;
use tidegate_sql::builtins::BEST;
use turso_core as tc;

use super::packed::{Part, Parts};
use super::runs::Runs;
use crate::collation::Collation;
use crate::memory;

/// The candidates may take this part of the memory limit, and at most so many bytes. More go to a temporary file.
const MEMORY_DIVISOR: usize = 32;
const BYTES_MAX: usize = 64 << 20;
/// A run has at least so many rows, because the merge holds one of each run.
const RUN_ROWS_MIN: usize = 4;

pub(super) fn function() -> tc::Result<tc::ExternalFunc> {
    tc::ExternalFunc::new_native_aggregate(BEST.into(), 1, Best::default())
}

#[derive(Debug, Default)]
struct Best {
    rules: Vec<Rule>,
    count: usize,
    /// The length of the rules and the count, with which each packed row begins.
    head: usize,
    /// The keys and row ids of the candidates. Of two equal ones, the earlier comes first.
    rows: Vec<Vec<u8>>,
    /// The first `count` candidates are sorted, so a row that does not precede the last of them is none.
    is_full: bool,
    /// This is the size of `rows`, and the most that they may have.
    bytes: usize,
    bytes_max: usize,
    /// These candidates came before those of `rows`.
    runs: Option<Runs>,
}

/// How one key sorts.
#[derive(Debug, Clone, Copy)]
struct Rule {
    descends: bool,
    nulls_lead: bool,
    text: Collation,
}

impl AggregateFunction for Best {
    type Accumulator = Self;

    fn create_accumulator(&self) -> tc::Result<Self> {
        let bytes_max = memory::limit().map_or(BYTES_MAX, |it| BYTES_MAX.min(it / MEMORY_DIVISOR));
        Ok(Self {
            bytes_max,
            ..Self::default()
        })
    }
}

impl Aggregate for Best {
    fn step(&mut self, args: &[Value]) -> IOResultOr<()> {
        if let [Value::Blob(packed)] = args {
            self.add(packed)?;
        }
        Ok(tc::IOResult::Done(()))
    }

    fn finalize(&mut self) -> IOResultOr<Value> {
        self.prune();
        let (rules, mut rows) = (&self.rules, Vec::new());
        let mut add = |row: &[u8]| {
            let ids = Parts(row).skip(rules.len()).map(|id| match id {
                Part::Number(id) => id.to_string(),
                _ => "null".to_owned(),
            });
            rows.push(format!("[{}]", Vec::from_iter(ids).join(",")));
        };
        match self.runs.take() {
            Some(mut runs) => {
                runs.add(&std::mem::take(&mut self.rows))?;
                runs.merge(self.count, |a, b| compare(rules, a, b), add)?;
            }
            None => self.rows.iter().for_each(|row| add(row)),
        }
        let rows = rows.join(",");
        Ok(tc::IOResult::Done(Value::from_text(format!("[{rows}]"))))
    }
}

impl Best {
    fn add(&mut self, packed: &[u8]) -> tc::Result<()> {
        if self.head == 0 {
            self.begin(packed);
        }
        let row = packed.get(self.head..).unwrap_or_default();
        let is_late = || compare(&self.rules, row, &self.rows[self.count - 1]).is_ge();
        if self.count == 0 || self.is_full && is_late() {
            return Ok(());
        }
        self.rows.push(row.to_vec());
        self.bytes += row.len();
        if self.rows.len() / 2 >= self.count {
            self.prune();
            self.is_full = true;
        }
        match self.bytes > self.bytes_max && self.rows.len() >= RUN_ROWS_MIN {
            true => self.spill(),
            false => Ok(()),
        }
    }

    fn spill(&mut self) -> tc::Result<()> {
        self.prune();
        let runs = match &mut self.runs {
            Some(runs) => runs,
            none => none.insert(Runs::new()?),
        };
        (self.bytes, self.is_full) = (0, false);
        runs.add(&std::mem::take(&mut self.rows))
    }

    fn begin(&mut self, packed: &[u8]) {
        let mut parts = Parts(packed);
        if let Some(Part::Text(letters)) = parts.next() {
            self.rules = letters.as_chunks().0.iter().map(Rule::of).collect();
        }
        self.count = match parts.next() {
            Some(Part::Number(Value::Numeric(count))) if count.to_f64() >= 0.0 => {
                count.to_f64() as usize
            }
            _ => usize::MAX,
        };
        self.head = packed.len() - parts.0.len();
    }

    fn prune(&mut self) {
        self.rows.sort_by(|a, b| compare(&self.rules, a, b));
        self.rows.truncate(self.count);
        self.bytes = self.rows.iter().map(Vec::len).sum();
    }
}

impl Rule {
    fn of(letters: &[u8; 3]) -> Self {
        Self {
            descends: letters[0] == b'D',
            nulls_lead: letters[1] == b'F',
            text: match letters[2] {
                b'N' => Collation::NoCase,
                b'R' => Collation::RTrim,
                _ => Collation::Binary,
            },
        }
    }
}

fn compare(rules: &[Rule], a: &[u8], b: &[u8]) -> Ordering {
    let keys = rules.iter().zip(Parts(a).zip(Parts(b)));
    let mut orders = keys.map(|(rule, (a, b))| {
        let is_reversed = match (&a, &b) {
            (Part::Null, _) | (_, Part::Null) => !rule.nulls_lead,
            _ => rule.descends,
        };
        let order = a.compare(&b, rule.text);
        if is_reversed { order.reverse() } else { order }
    });
    orders.find(|it| it.is_ne()).unwrap_or(Ordering::Equal)
}

#[cfg(test)]
mod tests {
    use super::super::packed::pack;
    use super::*;

    #[test]
    fn spilled_candidates_give_the_page_of_a_stable_sort() {
        let key = |id: i64| id * 7_919 % 97;
        let mut sorted = Vec::from_iter(0..1_000);
        sorted.sort_by_key(|id| std::cmp::Reverse(key(*id)));
        for (count, bytes_max) in [
            (1, 0),
            (3, 0),
            (10, 400),
            (300, 0),
            (300, 3_000),
            (2_000, 999),
        ] {
            let mut best = Best {
                bytes_max,
                ..Best::default()
            };
            for id in 0..1_000 {
                let numbers = [count, key(id), id].map(Value::from_i64);
                let rules = [Value::from_text("DLB".to_owned())];
                drop(best.step(&[pack(rules.iter().chain(&numbers), 0)]).unwrap());
            }
            assert_eq!(best.runs.is_some(), count > 1);
            let page = sorted
                .iter()
                .take(count as usize)
                .map(|id| format!("[{id}]"));
            let expected = format!("[{}]", Vec::from_iter(page).join(","));
            assert!(
                matches!(best.finalize(), Ok(tc::IOResult::Done(it)) if it.to_string() == expected)
            );
        }
    }
}
