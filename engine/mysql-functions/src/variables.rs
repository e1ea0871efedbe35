//! User variables while the query runs that assigns them with `:=` (ADR 211).
//!
//! A query begins with `mysql_variables`, so a second run of it starts afresh. It stays on its thread, where others may
//! overtake it, so each call names its run. The second argument of each is `random()`: a constant call is made only
//! once.

use std::cell::RefCell;
use std::collections::VecDeque;

use super::{Function, MANY, Outcome, function};
use crate::convert::{bytes, from_bytes};
use crate::deferred::SEAL;
use crate::value::Value;
use crate::{decimals, errors, wide};

/// Of one thread. A query that fails leaves its variables behind, until later ones push them out.
const RUNS_MAX: usize = 4;
/// Of all variables of one query.
const BYTES_MAX: usize = 1 << 20;

pub(super) const FUNCTIONS: &[Function] = &[
    // The run, and the value of each variable. False, so that its SELECT gives no row.
    function("mysql_variables", (2, MANY), |args| {
        check_size(args.iter())?;
        RUNS.with_borrow_mut(|runs| {
            runs.retain(|(run, _)| *run != args[0]);
            runs.truncate(RUNS_MAX - 1);
            runs.push_front((args[0].clone(), args[2..].to_vec()));
        });
        Ok(Value::Integer(0))
    }),
    // The digits of a DECIMAL, marked so that they are not taken for a string.
    function("mysql_variable_digits", (1, 1), |args| {
        Ok(bytes(&args[0]).map_or(Value::Null, |digits| {
            Value::Blob([SEAL.as_flattened(), &digits].concat())
        }))
    }),
    // A fourth argument asks for the digits of a DECIMAL instead of its number.
    function("mysql_variable", (3, 4), |args| {
        with_variable(args, |values, at| {
            Ok(match digits(&values[at]) {
                Some(digits) if args.len() == 3 => wide::rounded(&digits, decimals::DIGITS_MAX),
                digits => digits.unwrap_or_else(|| values[at].clone()),
            })
        })
    }),
    function("mysql_assign", (4, 4), |args| {
        with_variable(args, |values, at| {
            values[at] = Value::Null;
            check_size(values.iter().chain(&args[3..]))?;
            values[at] = args[3].clone();
            Ok(digits(&args[3]).unwrap_or_else(|| args[3].clone()))
        })
    }),
];

thread_local! {
    static RUNS: RefCell<VecDeque<(Value, Vec<Value>)>> = const { RefCell::new(VecDeque::new()) };
}

fn digits(held: &Value) -> Option<Value> {
    let Value::Blob(held) = held else { return None };
    Some(from_bytes(held.strip_prefix(SEAL.as_flattened())?.to_vec()))
}

fn check_size<'v>(values: impl Iterator<Item = &'v Value>) -> Outcome {
    if values.map(Value::size_bytes).sum::<usize>() > BYTES_MAX {
        let message = format!("the variables that a query assigns may hold {BYTES_MAX} bytes");
        return Err(errors::WRONG_VALUE_FOR_VAR.text(&message));
    }
    Ok(Value::Null)
}

fn with_variable(args: &[Value], call: impl FnOnce(&mut [Value], usize) -> Outcome) -> Outcome {
    let at = args[2].as_integer().and_then(|at| usize::try_from(at).ok());
    RUNS.with_borrow_mut(
        |runs| match (runs.iter_mut().find(|(run, _)| *run == args[0]), at) {
            (Some((_, values)), Some(at)) if at < values.len() => call(values, at),
            _ => {
                Err(errors::UNKNOWN_ERROR
                    .text("the variables of this query were lost: run it again"))
            }
        },
    )
}
