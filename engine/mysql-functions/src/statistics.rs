//! Aggregates that the engine lacks, computed from `group_concat` of their numbers, and RAND with a seed.

use super::convert::{integer, round_to_integer, text};
use super::{Function, function, unless_null, wide};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    // The numbers, and 1 for a sample or 0 for the whole population.
    function("mysql_variance", (2, 2), |a| {
        unless_null(a, |a| {
            let list = text(&a[0]).unwrap_or_default();
            let (mut count, mut mean, mut squares) = (0.0, 0.0, 0.0);
            for number in list.split(',').filter_map(|one| one.parse::<f64>().ok()) {
                let distance = number - mean;
                count += 1.0;
                mean += distance / count;
                squares += distance * (number - mean);
            }
            let freedom = count - f64::from(a[1] == Value::Integer(1));
            Ok(match freedom > 0.0 {
                true => Value::Real(squares / freedom),
                false => Value::Null,
            })
        })
    }),
    // The numbers, and the name of the aggregate.
    function("mysql_bits", (2, 2), |a| {
        let list = text(&a[0]).unwrap_or_default();
        let numbers = list.split(',').filter_map(|one| match one.parse::<i128>() {
            Ok(whole) => Some(whole as i64),
            Err(_) => one.parse().ok().map(round_to_integer),
        });
        let bits = match text(&a[1]).as_deref() {
            Some("bit_and") => numbers.fold(-1, |all, one| all & one),
            Some("bit_or") => numbers.fold(0, |all, one| all | one),
            _ => numbers.fold(0, |all, one| all ^ one),
        };
        Ok(wide::stored_whole((bits as u64).into()))
    }),
    // The seed, and which value of its sequence, counted from one.
    function("mysql_rand", (2, 2), |a| {
        let [seed, place] = [&a[0], &a[1]].map(|one| integer(one).unwrap_or(0));
        Ok(Value::Real(seeded(seed as u32, place.unsigned_abs())))
    }),
];

/// SUM or AVG of doubles, rounded after each term.
#[derive(Debug, Default, Clone, Copy)]
pub struct DoubleSum {
    sum: f64,
    count: u64,
}

impl DoubleSum {
    /// The aggregates for SUM and AVG.
    pub const NAMES: [&str; 2] = ["mysql_double_sum", "mysql_double_avg"];

    /// Adds a term.
    pub fn add(&mut self, term: f64) {
        self.sum += term;
        self.count += 1;
    }

    /// NULL without a term.
    pub fn result(self, is_mean: bool) -> Value {
        match self.count {
            0 => Value::Null,
            count if is_mean => Value::Real(self.sum / count as f64),
            _ => Value::Real(self.sum),
        }
    }
}

const MODULUS: u64 = (1 << 30) - 1;

/// MySQL's generator has two numbers, and each step is linear in them. So squaring the step skips ahead.
fn seeded(seed: u32, mut steps: u64) -> f64 {
    let apply = |step: &[[u64; 3]; 3], state: [u64; 3]| {
        step.map(|row| (row[0] * state[0] + row[1] * state[1] + row[2] * state[2]) % MODULUS)
    };
    let first = seed.wrapping_mul(0x1_0001).wrapping_add(55_555_555);
    let second = seed.wrapping_mul(0x1000_0001);
    let mut state = [first, second, 1].map(|one| u64::from(one) % MODULUS);
    let mut step = [[3, 1, 0], [3, 2, 33], [0, 0, 1]];
    while steps > 0 {
        if steps & 1 == 1 {
            state = apply(&step, state);
        }
        let columns = [0, 1, 2].map(|at| step.map(|row| row[at]));
        step = step.map(|row| apply(&columns, row));
        steps >>= 1;
    }
    state[0] as f64 / MODULUS as f64
}
