//! Numbers that neither a 64-bit integer nor a double holds (ADR 205).
//!
//! Such a number is a blob of its digits, which no affinity converts. Every number has one stored value, so equal
//! numbers are equal values. A positive whole one has at least 20 digits: blobs sort after all numbers, and so an
//! unsigned column is in order as it is. For that, 10^19 is a blob too, although a double holds it.

use super::convert::{leading_integer, text, warn_truncated};
use super::exact::{DOUBLE_DIGITS, Exact};
use super::fixed::Fixed;
use super::{Function, Outcome, decimals, function, unless_null};
use crate::value::Value;
use crate::{errors, warnings};

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_wide(digits, scale): the stored value of a DECIMAL, rounded if a scale is given.
    function("mysql_wide", (1, 2), |a| Ok(rounded(&a[0], scale(a)))),
    // mysql_wide_text(number, scale): a blob of digits as the text that it prints as, and any other number as it is.
    function("mysql_wide_text", (2, 2), |a| {
        let printed = of_blob(&a[0]).map(|number| number.rounded(scale(a)).print(scale(a)));
        Ok(printed.map_or_else(|| a[0].clone(), Value::Text))
    }),
    // mysql_wide_bound(number): a value that compares with those of an unsigned column as the number does.
    function("mysql_wide_bound", (1, 1), |a| unless_null(a, bound)),
    // mysql_wide_cast(number, is_unsigned): CAST to a 64-bit integer.
    function("mysql_wide_cast", (2, 2), |a| unless_null(a, cast)),
    // mysql_wide_integer(a, operator, b): arithmetic and bit operations with an unsigned result. With a fourth
    // argument it has to be a signed one.
    function("mysql_wide_integer", (3, 4), compute),
];

const UNSIGNED_MAX: i128 = u64::MAX as i128;
const UNSIGNED_DIGITS: usize = 20;

/// The number that a value is or begins with. `None` for NULL.
pub fn exact(value: &Value) -> Option<Exact> {
    Some(match value {
        Value::Real(number) => Exact::of_double(*number),
        other => Exact::read(&text(other)?),
    })
}

/// The value of a column for a number.
pub fn stored(number: &Exact) -> Value {
    let is_unsigned = |whole: i128| (i128::from(i64::MAX) + 1..=UNSIGNED_MAX).contains(&whole);
    let native = number
        .stored()
        .filter(|_| !number.whole().is_some_and(is_unsigned));
    native.unwrap_or_else(|| {
        let digits = number.print(number.scale());
        let is_padded = number.scale() == 0 && !number.is_negative();
        let width = if is_padded { UNSIGNED_DIGITS } else { 0 };
        Value::Blob(format!("{digits:0>width$}").into_bytes())
    })
}

/// The same for a value, with at most so many digits behind the point.
pub(super) fn rounded(value: &Value, scale: u32) -> Value {
    let small = Fixed::of(value, 0).and_then(|number| number.rounded(scale)?.stored());
    small
        .or_else(|| Some(stored(&exact(value)?.rounded(scale))))
        .unwrap_or(Value::Null)
}

/// The same for a whole number.
pub fn stored_whole(number: i128) -> Value {
    match i64::try_from(number) {
        Ok(small) => Value::Integer(small),
        Err(_) => stored(&Exact::read(&number.to_string())),
    }
}

/// The number of a blob, if that is the stored value of one.
pub fn of_blob(value: &Value) -> Option<Exact> {
    const BYTES_MAX: usize = 200;
    let Value::Blob(bytes) = value else {
        return None;
    };
    let is_plain = bytes.iter().all(|b| matches!(b, b'0'..=b'9' | b'.' | b'-'));
    let is_possible = is_plain && (DOUBLE_DIGITS..BYTES_MAX).contains(&bytes.len());
    exact(value).filter(|number| is_possible && stored(number) == *value)
}

/// The same for a number that only an unsigned integer holds.
pub fn unsigned_of_blob(value: &Value) -> Option<u64> {
    u64::try_from(of_blob(value)?.whole()?).ok()
}

/// The second argument. Without one, as many digits as a computed value has.
fn scale(args: &[Value]) -> u32 {
    let given = args.get(1).and_then(Value::as_integer);
    given.map_or(decimals::DIGITS_MAX, |scale| scale.clamp(0, 30) as u32)
}

/// A number is rounded, and a string ends with its digits.
pub(super) fn whole(value: &Value) -> i128 {
    let number = match value {
        Value::Integer(number) => return i128::from(*number),
        Value::Real(number) => return number.round_ties_even() as i128,
        other if let Some(number) = of_blob(other) => number.rounded(0),
        other => return leading_integer(&text(other).unwrap_or_default()),
    };
    let beyond = match number.is_negative() {
        true => i128::MIN,
        false => i128::MAX,
    };
    number.whole().unwrap_or(beyond)
}

fn bound(args: &[Value]) -> Outcome {
    if let Value::Integer(_) = args[0] {
        return Ok(args[0].clone());
    }
    let number = exact(&args[0]).unwrap_or_default();
    if number.is_wider_than(UNSIGNED_DIGITS as u32) {
        return Ok(match number.is_negative() {
            true => Value::Real(f64::MIN),
            false => Value::Blob(vec![b'9'; UNSIGNED_DIGITS + 1]),
        });
    }
    let number = number.rounded(30);
    let digits = number.print(number.scale());
    let (whole, fraction) = digits.split_at(digits.find('.').unwrap_or(digits.len()));
    match whole.parse::<i64>() {
        Err(_) if !number.is_negative() => {
            let padded = format!("{whole:0>UNSIGNED_DIGITS$}{fraction}");
            Ok(Value::Blob(padded.into_bytes()))
        }
        _ => decimals::number(&digits),
    }
}

/// An integer or a text keeps its 64 bits, and any other number becomes the nearest that fits.
fn cast(args: &[Value]) -> Outcome {
    // 1 asks for an unsigned number, and 2 says that the value is a DECIMAL, which is clamped.
    let how = args[1].as_integer().unwrap_or(0);
    let is_unsigned = how & 1 == 1;
    let (number, keeps_bits) = (
        whole(&args[0]),
        how & 2 == 0 && !matches!(args[0], Value::Real(_)),
    );
    let result = match (is_unsigned, keeps_bits) {
        (true, true) => i128::from(bits(&args[0], number)),
        (true, false) => number.clamp(0, UNSIGNED_MAX),
        (false, true) => i128::from(bits(&args[0], number).cast_signed()),
        (false, false) => number.clamp(i64::MIN.into(), i64::MAX.into()),
    };
    match &args[0] {
        _ if result == number => {}
        value if how & 2 != 0 => warn_truncated("DECIMAL", &text(value).unwrap_or_default()),
        Value::Text(_) | Value::Real(_) => warnings::note(errors::UNKNOWN_ERROR, || {
            format!("Cast to an integer converted an out-of-range value to {result}")
        }),
        _ => {}
    }
    Ok(stored_whole(result))
}

/// The 64 bits of a value whose [`whole`] is `number`. Beyond them it warns.
pub(super) fn bits(value: &Value, number: i128) -> u64 {
    let nearest = number.clamp(i128::from(i64::MIN), UNSIGNED_MAX);
    if nearest != number {
        warn_truncated("DECIMAL", &text(value).unwrap_or_default());
    }
    nearest as u64
}

fn compute(args: &[Value]) -> Outcome {
    // The left one warns also beside NULL.
    let read = |value: &Value| (*value != Value::Null).then(|| whole(value));
    let left = read(&args[0]).map(|a| (a, bits(&args[0], a)));
    let Some(((a, x), b)) = left.and_then(|left| Some((left, read(&args[2])?))) else {
        return Ok(Value::Null);
    };
    let y = || bits(&args[2], b);
    let places = || match args[2] {
        Value::Real(_) => u32::try_from(b).unwrap_or(u32::MAX),
        _ => u32::try_from(y()).unwrap_or(u32::MAX),
    };
    let result = match args[1].as_text().unwrap_or_default() {
        "+" => a.checked_add(b),
        "-" => a.checked_sub(b),
        "*" => a.checked_mul(b),
        "/" | "%" if b == 0 => return Ok(Value::Null),
        "/" => a.checked_div(b),
        "%" => a.checked_rem(b),
        "&" => Some((x & y()).into()),
        "|" => Some((x | y()).into()),
        "^" => Some((x ^ y()).into()),
        "~" => Some((!x).into()),
        "<<" => Some(x.checked_shl(places()).unwrap_or(0).into()),
        ">>" => Some(x.checked_shr(places()).unwrap_or(0).into()),
        _ => None,
    };
    let (most, message) = match args.len() {
        3 => (UNSIGNED_MAX, "BIGINT UNSIGNED value is out of range"),
        _ => (i64::MAX.into(), "BIGINT value is out of range"),
    };
    let result = result.filter(|number| (i128::from(i64::MIN)..=most).contains(number));
    result
        .map(stored_whole)
        .ok_or_else(|| errors::DATA_OUT_OF_RANGE.text(message))
}
