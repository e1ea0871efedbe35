//! Functions of doubles that warn or fail where the engine's give NULL or infinity.

use super::convert::{integer, number, print_double};
use super::{Function, Outcome, function, unless_null};
use crate::value::Value;
use crate::{errors, warnings};

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_finite", (1, 1), |a| {
        unless_null(a, |a| finite(real(&a[0])))
    }),
    function("mysql_pow", (2, 2), |a| {
        unless_null(a, |a| finite(real(&a[0]).powf(real(&a[1]))))
    }),
    function("mysql_cot", (1, 1), |a| {
        unless_null(a, |a| finite(1.0 / real(&a[0]).tan()))
    }),
    // The text of a double, with an exponent where MySQL 8 has no room for its zeros.
    function("mysql_short_double", (1, 1), |a| {
        unless_null(a, |a| {
            let whole = print_double(real(&a[0]));
            Ok(Value::Text(match whole.len() > TEXT_BYTES_MAX {
                true => with_exponent(real(&a[0])),
                false => whole,
            }))
        })
    }),
    // mysql_log([base,] number)
    function("mysql_log", (1, 2), |a| logarithm(a, f64::ln)),
    function("mysql_log2", (1, 1), |a| logarithm(a, f64::log2)),
    function("mysql_log10", (1, 1), |a| logarithm(a, f64::log10)),
];

const TEXT_BYTES_MAX: usize = 22;

/// With as many digits as fit.
fn with_exponent(double: f64) -> String {
    let shorter = (0..16).rev().map(|places| format!("{double:.places$e}"));
    let mut all = std::iter::once(format!("{double:e}")).chain(shorter);
    all.find(|it| it.len() <= TEXT_BYTES_MAX && !it.contains("0e"))
        .unwrap_or_default()
}

fn real(value: &Value) -> f64 {
    number(value).unwrap_or_default()
}

fn finite(result: f64) -> Outcome {
    match result.is_finite() {
        true => Ok(Value::Real(result)),
        false => Err(errors::DATA_OUT_OF_RANGE.text("DOUBLE value is out of range")),
    }
}

fn logarithm(args: &[Value], of: fn(f64) -> f64) -> Outcome {
    let last = args.get(1).map(number);
    Ok(match (number(&args[0]), last) {
        (Some(x), None) if x > 0.0 => Value::Real(of(x)),
        (Some(base), Some(Some(x))) if x > 0.0 && base > 0.0 && base != 1.0 => {
            Value::Real(of(x) / of(base))
        }
        (Some(base), Some(None)) if base > 0.0 => Value::Null,
        (None, _) => Value::Null,
        _ => {
            warnings::warn(errors::INVALID_ARGUMENT_FOR_LOGARITHM, || {
                "Invalid argument for logarithm".into()
            });
            Value::Null
        }
    })
}

/// ROUND or TRUNCATE of a number to some places. MySQL shifts it in floating point, and so does this.
pub(super) fn shortened(args: &[Value], to_whole: fn(f64) -> f64) -> Outcome {
    let (given, places) = (real(&args[0]), integer(&args[1]).unwrap_or(0));
    let unit = power_of_ten(places.unsigned_abs());
    finite(match places {
        ..0 if unit.is_infinite() => 0.0,
        ..0 => to_whole(given / unit) * unit,
        _ if !(given * unit).is_finite() => given,
        // Without the sign of a zero, as in MariaDB.
        _ => to_whole(given * unit) / unit + 0.0,
    })
}

/// The nearest double, which repeated multiplication misses beyond 10^22.
pub(super) fn power_of_ten(digits: u64) -> f64 {
    match digits {
        ..=22 => 10_f64.powi(digits as i32),
        _ => format!("1e{digits}").parse().unwrap_or(f64::INFINITY),
    }
}
