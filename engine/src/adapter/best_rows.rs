//! The aggregate [`BEST`], which keeps the first rows of an order and forgets the others.

use std::cmp::Ordering;

use tc::Value;
use tc::native_ext::{Aggregate, AggregateFunction};
use tc::types::IOResultOr;
use tidegate_sql::builtins::BEST;
use turso_core as tc;

use super::packed::{Part, Parts};
use crate::collation::Collation;

pub(super) fn function() -> tc::Result<tc::ExternalFunc> {
    tc::ExternalFunc::new_native_aggregate(BEST.into(), 1, Best::default())
}

#[derive(Debug, Clone, Default)]
struct Best {
    rules: Vec<Rule>,
    count: usize,
    /// The length of the rules and the count, with which each packed row begins.
    head: usize,
    /// The keys and row ids of the candidates. Of two equal ones, the earlier comes first.
    rows: Vec<Vec<u8>>,
    /// The first `count` candidates are sorted, so a row that does not precede the last of them is none.
    is_full: bool,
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
        Ok(Self::default())
    }
}

impl Aggregate for Best {
    fn step(&mut self, args: &[Value]) -> IOResultOr<()> {
        if let [Value::Blob(packed)] = args {
            self.add(packed);
        }
        Ok(tc::IOResult::Done(()))
    }

    fn finalize(&mut self) -> IOResultOr<Value> {
        self.prune();
        let ids_of = |row: &Vec<u8>| {
            let ids = Parts(row).skip(self.rules.len()).map(|id| match id {
                Part::Number(id) => id.to_string(),
                _ => "null".to_owned(),
            });
            format!("[{}]", Vec::from_iter(ids).join(","))
        };
        let rows = Vec::from_iter(self.rows.iter().map(ids_of)).join(",");
        Ok(tc::IOResult::Done(Value::from_text(format!("[{rows}]"))))
    }
}

impl Best {
    fn add(&mut self, packed: &[u8]) {
        if self.head == 0 {
            self.begin(packed);
        }
        let row = packed.get(self.head..).unwrap_or_default();
        let is_late = || compare(&self.rules, row, &self.rows[self.count - 1]).is_ge();
        if self.count == 0 || self.is_full && is_late() {
            return;
        }
        self.rows.push(row.to_vec());
        if self.rows.len() / 2 >= self.count {
            self.prune();
            self.is_full = true;
        }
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
