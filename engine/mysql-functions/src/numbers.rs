//! Functions of numbers.

use super::convert::{
    integer, leading_number, number, numeric, print_fixed, print_scaled, text, warn_truncated,
};
use super::exact::Exact;
use super::{Function, Outcome, doubles, function, unless_null, warnings, wide};
use crate::errors;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    // With a second argument a string only warns, and keeps its digits. With 2 it warns if it is blank.
    function("mysql_number", (1, 2), |a| {
        if let [Value::Text(given), Value::Integer(2)] = a {
            if given.trim_ascii().is_empty() {
                warn_truncated("DECIMAL", given);
            }
            return Ok(a[0].clone());
        }
        let number = numeric(&a[0]);
        Ok(if a.len() == 1 { number } else { a[0].clone() })
    }),
    // With a second argument a number beyond 64 bits warns.
    function("mysql_signed", (1, 2), |a| {
        if a.len() == 2 && a[0] != Value::Null && i64::try_from(wide::whole(&a[0])).is_err() {
            warn_truncated("INTEGER", &text(&a[0]).unwrap_or_default());
        }
        unless_null(
            a,
            |a| Ok(integer(&a[0]).map_or(Value::Null, Value::Integer)),
        )
    }),
    function("mysql_unsigned", (1, 1), |a| {
        unless_null(a, |a| match integer(&a[0]) {
            Some(negative) if negative < 0 => {
                Err(errors::DATA_OUT_OF_RANGE.text("BIGINT UNSIGNED value is out of range"))
            }
            found => Ok(found.map_or(Value::Null, Value::Integer)),
        })
    }),
    // mysql_round(number, digits, is_double): halves of doubles go to the even neighbour.
    function("mysql_round", (2, 3), |a| {
        unless_null(a, |a| match &a[0] {
            // Earlier replicas pass an integer parameter as a double.
            Value::Integer(whole) if a.len() == 2 || digits(&a[1]) >= 0 => {
                Ok(to_tens(*whole, digits(&a[1]), 5))
            }
            _ if a.len() == 3 => doubles::shortened(a, f64::round_ties_even),
            other => Ok(shortened(other, digits(&a[1]), true)),
        })
    }),
    // mysql_exact(number, digits): the decimal that a double next to it stands for.
    function("mysql_exact", (2, 2), |a| {
        let Value::Real(real) = a[0] else {
            return Ok(a[0].clone());
        };
        let unit = 10_f64.powi(digits(&a[1]));
        let whole = (real * unit).round();
        Ok(match whole.abs() < 9e15 {
            true => whole_if_it_is(whole / unit),
            false => Value::Real(real),
        })
    }),
    // The engine has no operator for it, and its others would need each operand twice.
    function("mysql_xor", (2, 2), |a| {
        let both = integer(&a[0]).zip(integer(&a[1]));
        Ok(both.map_or(Value::Null, |(x, y)| Value::Integer(x ^ y)))
    }),
    function("mysql_bit_count", (1, 1), |a| {
        unless_null(a, |a| {
            Ok(Value::Integer(
                wide::bits(&a[0], wide::whole(&a[0])).count_ones().into(),
            ))
        })
    }),
    // mysql_divisor(number[, dividend, fails]): the same, unless it is zero or the dividend is NULL.
    function("mysql_divisor", (1, 3), |a| {
        unless_null(a, |a| match (number(&a[0]), a.get(2)) {
            (Some(0.0), Some(Value::Integer(0))) => {
                warnings::warn(errors::DIVISION_BY_ZERO, || "Division by 0".into());
                Ok(Value::Null)
            }
            (Some(0.0), _) => Err(errors::DIVISION_BY_ZERO.text("Division by 0")),
            _ => Ok(a[0].clone()),
        })
    }),
    // mysql_decimal_cast(value, size, scale)
    function("mysql_decimal_cast", (3, 3), |a| {
        unless_null(a, cast_to_decimal)
    }),
    // mysql_fixed(number, digits): as DECIMAL prints. If `digits` is a real, as a double does.
    function("mysql_fixed", (2, 2), |a| {
        unless_null(a, |a| {
            let digits = usize::try_from(digits(&a[1])).unwrap_or(0);
            Ok(Value::Text(match &a[0] {
                Value::Integer(whole) if digits == 0 => whole.to_string(),
                Value::Integer(whole) => format!("{whole}.{:0digits$}", 0),
                Value::Real(real) if matches!(a[1], Value::Real(_)) => {
                    print_scaled(*real, digits as u8)
                }
                other => match wide::of_blob(other) {
                    Some(wide) => wide.rounded(digits as u32).print(digits as u32),
                    None => print_fixed(number(other).unwrap_or(0.0), digits),
                },
            }))
        })
    }),
    // mysql_truncate(number, digits, is_double)
    function("mysql_truncate", (2, 3), |a| {
        unless_null(a, |a| match &a[0] {
            _ if a.len() == 3 => doubles::shortened(a, f64::trunc),
            Value::Integer(whole) => Ok(to_tens(*whole, digits(&a[1]), 0)),
            other => Ok(shortened(other, digits(&a[1]), false)),
        })
    }),
    function("mysql_conv", (3, 3), conv),
];

fn digits(value: &Value) -> i32 {
    let digits = integer(value).unwrap_or(0).clamp(-30, 30);
    i32::try_from(digits).unwrap_or(0)
}

/// ROUND or TRUNCATE of a DECIMAL that a double holds.
fn shortened(value: &Value, places: i32, rounds: bool) -> Value {
    let result = wide::exact(value)
        .unwrap_or_default()
        .shortened(places, rounds);
    result
        .stored()
        .unwrap_or_else(|| leading_number(&result.print(result.scale())).0)
}

/// The nearest number of the type, with a warning if that is its limit, or if a string is no number.
fn cast_to_decimal(args: &[Value]) -> Outcome {
    let size = args[1].as_integer().unwrap_or(0).clamp(1, 65) as u32;
    let scale = digits(&args[2]).unsigned_abs().min(size);
    if let Value::Text(_) | Value::Blob(_) = args[0] {
        let given = text(&args[0]).unwrap_or_default();
        if !leading_number(&given).1 {
            warn_truncated("DECIMAL", &given);
        }
    }
    let mut result = wide::exact(&args[0]).unwrap_or_default().rounded(scale);
    if result.is_wider_than(size - scale) {
        warnings::warn(errors::WARN_DATA_OUT_OF_RANGE, || {
            format!("Out of range value for DECIMAL({size},{scale})")
        });
        result = Exact::limit(size, scale, result.is_negative());
    }
    Ok(wide::stored(&result))
}

/// An integer without its last `-places` digits. `tenths` of the last one that stays are added first.
fn to_tens(number: i64, places: i32, tenths: i128) -> Value {
    let (number, unit) = (
        i128::from(number),
        10_i128.pow(places.min(0).unsigned_abs()),
    );
    let cut = (number + number.signum() * unit * tenths / 10) / unit * unit;
    i64::try_from(cut).map_or(Value::Real(cut as f64), Value::Integer)
}

/// Whole numbers stay ones where they fit.
fn whole_if_it_is(number: f64) -> Value {
    if number.fract() == 0.0 && number.abs() < 9e15 {
        return Value::Integer(number as i64);
    }
    Value::Real(number)
}

/// `CONV('ff', 16, 10)`
fn conv(args: &[Value]) -> Outcome {
    unless_null(args, |args| {
        let base = |value: &Value| {
            let base = u32::try_from(integer(value)?.unsigned_abs()).ok()?;
            (2..=36).contains(&base).then_some(base)
        };
        let Some((from, to)) = base(&args[1]).zip(base(&args[2])) else {
            return Ok(Value::Null);
        };
        // A negative base asks for a signed number.
        let is_signed = integer(&args[2]).is_some_and(|base| base < 0);
        let given = text(&args[0]).unwrap_or_default();
        let (is_negative, digits) = match given.trim().strip_prefix('-') {
            Some(rest) => (true, rest),
            None => (
                false,
                given.trim().strip_prefix('+').unwrap_or(given.trim()),
            ),
        };
        let digits = digits.chars().map_while(|c| c.to_digit(from));
        let size = digits.fold(0_i128, |size, digit| {
            (size * i128::from(from) + i128::from(digit)).min(1 << 64)
        });
        let number = if is_negative { -size } else { size };
        let bits = match integer(&args[1]) < Some(0) {
            true => number.clamp(i64::MIN.into(), i64::MAX.into()) as u64,
            false if size > u64::MAX.into() => u64::MAX,
            false => number as u64,
        };
        Ok(Value::Text(match is_signed && bits.cast_signed() < 0 {
            true => format!("-{}", in_base(bits.wrapping_neg(), to.into())),
            false => in_base(bits, to.into()),
        }))
    })
}

fn in_base(mut number: u64, base: u64) -> String {
    let mut digits = Vec::new();
    loop {
        let digit = u32::try_from(number % base).unwrap_or(0);
        digits.push(
            char::from_digit(digit, 36)
                .unwrap_or('0')
                .to_ascii_uppercase(),
        );
        number /= base;
        if number == 0 {
            break;
        }
    }
    digits.into_iter().rev().collect()
}

#[cfg(test)]
mod tests {
    use crate::call;
    use crate::value::Value;

    #[test]
    fn numbers_are_rounded_and_cut_as_they_are_written() {
        let cut =
            |number: f64, digits: i64| call("mysql_truncate", &[number.into(), digits.into()]);
        assert_eq!(cut(1.999, 1), Value::Real(1.9));
        assert_eq!(cut(-1.999, 1), Value::Real(-1.9));
        assert_eq!(cut(122.0, -2), Value::Integer(100));
        let round = |number: f64, digits: i64| call("mysql_round", &[number.into(), digits.into()]);
        assert_eq!(round(-1.58, 0), Value::Integer(-2));
        assert_eq!(round(1.298, 1), Value::Real(1.3));
    }

    #[test]
    fn a_double_beside_a_decimal_becomes_it() {
        let exact = |number: f64, digits: i64| call("mysql_exact", &[number.into(), digits.into()]);
        assert_eq!(exact(0.1 + 0.2, 1), Value::Real(0.3));
        assert_eq!(exact(19.99 * 100.0, 2), Value::Integer(1999));
        let half = |number: f64| call("mysql_round", &[number.into(), 0.into(), 1.into()]);
        assert_eq!([half(2.5), half(3.5)], [Value::Real(2.0), Value::Real(4.0)]);
        let zero = call("mysql_divisor", &[0.into()]);
        assert!(matches!(zero, Value::Text(error) if error.starts_with("MySQL 1365")));
    }

    #[test]
    fn addresses_and_bases_convert_forth_and_back() {
        let address = call("mysql_inet_aton", &["10.0.5.9".into()]);
        assert_eq!(address, Value::Integer(167_773_449));
        assert_eq!(call("mysql_inet_ntoa", &[address]), Value::from("10.0.5.9"));
        assert_eq!(
            call("mysql_conv", &["6E".into(), 18.into(), 8.into()]),
            Value::from("172")
        );
    }
}
