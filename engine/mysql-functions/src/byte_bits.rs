//! Bit operations on binary strings, whose first byte is the highest.

use num_bigint::BigUint;

use super::convert::{bytes, from_bytes, integer};
use super::{Function, Outcome, function, unless_null};
use crate::errors;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_byte_bits(bytes, operator, operand). The operators `~` and `count` ignore their operand.
    function("mysql_byte_bits", (3, 3), |a| unless_null(a, compute)),
];

fn compute(args: &[Value]) -> Outcome {
    let left = bytes(&args[0]).unwrap_or_default();
    let pairwise = |of: fn(u8, u8) -> u8| match bytes(&args[2]).unwrap_or_default() {
        right if right.len() == left.len() => Ok(Vec::from_iter(
            left.iter().zip(&*right).map(|(a, b)| of(*a, *b)),
        )),
        _ => Err(errors::INVALID_BITWISE_OPERANDS_SIZE
            .text("Binary operands of bitwise operators must be of equal length")),
    };
    let shifted = |of: fn(BigUint, usize) -> BigUint| {
        let places = integer(&args[2]).and_then(|it| usize::try_from(it).ok());
        let places = places.unwrap_or(usize::MAX).min(8 * left.len());
        let mut result = of(BigUint::from_bytes_be(&left), places).to_bytes_le();
        result.resize(left.len(), 0);
        result.reverse();
        result
    };
    Ok(from_bytes(match args[1].as_text().unwrap_or_default() {
        "&" => pairwise(|a, b| a & b)?,
        "|" => pairwise(|a, b| a | b)?,
        "^" => pairwise(|a, b| a ^ b)?,
        "<<" => shifted(|number, places| number << places),
        ">>" => shifted(|number, places| number >> places),
        "~" => left.iter().map(|byte| !byte).collect(),
        _ => {
            let ones = left.iter().map(|byte| i64::from(byte.count_ones()));
            return Ok(Value::Integer(ones.sum()));
        }
    }))
}
