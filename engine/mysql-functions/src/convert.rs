//! How MySQL makes one kind of value of another: by what a text begins with, and never with an error.

use std::borrow::Cow;

use super::exact::Exact;
use crate::value::Value;
use crate::{errors, warnings, wide};

/// A value as text. NULL has none; bytes that are no text are read as far as they are.
pub fn text(value: &Value) -> Option<Cow<'_, str>> {
    Some(match value {
        Value::Null => return None,
        Value::Integer(i) => Cow::Owned(i.to_string()),
        Value::Real(r) => Cow::Owned(print_double(*r)),
        Value::Text(text) => Cow::Borrowed(text.as_str()),
        Value::Blob(bytes) => String::from_utf8_lossy(bytes),
    })
}

/// The bytes of a value's text.
pub fn bytes(value: &Value) -> Option<Cow<'_, [u8]>> {
    Some(match value {
        Value::Blob(bytes) => Cow::Borrowed(bytes.as_slice()),
        Value::Text(text) => Cow::Borrowed(text.as_bytes()),
        other => Cow::Owned(text(other)?.into_owned().into_bytes()),
    })
}

/// Bytes as a value: text where they are text, so that equal bytes are always equal values.
pub fn from_bytes(bytes: Vec<u8>) -> Value {
    match String::from_utf8(bytes) {
        Ok(text) => Value::Text(text),
        Err(error) => Value::Blob(error.into_bytes()),
    }
}

/// A value as a number; NULL has none.
pub fn number(value: &Value) -> Option<f64> {
    match value {
        Value::Null => None,
        Value::Integer(i) => Some(*i as f64),
        Value::Real(r) => Some(*r),
        other => match leading_number(&text(other)?).0 {
            Value::Integer(i) => Some(i as f64),
            Value::Real(r) => Some(r),
            _ => Some(0.0),
        },
    }
}

/// [`number`] of an argument: a string that is more or less than a number warns. Whole numbers stay exact.
pub fn numeric(value: &Value) -> Value {
    let (Value::Text(_) | Value::Blob(_)) = value else {
        return value.clone();
    };
    let given = text(value).unwrap_or_default();
    match leading_number(&given) {
        (Value::Real(real), _) if real.is_infinite() => {
            warn_truncated("DOUBLE", &given);
            Value::Real(f64::MAX.copysign(real))
        }
        (number, is_whole) => {
            if !is_whole && !given.trim_ascii().is_empty() {
                warn_truncated("DOUBLE", &given);
            }
            number
        }
    }
}

/// An argument as the nearest integer. A real is rounded as a DECIMAL is. A string ends with its digits, and warns if
/// more follows.
pub fn integer(value: &Value) -> Option<i64> {
    Some(match value {
        Value::Integer(whole) => *whole,
        Value::Real(real) => round_to_integer(*real),
        Value::Null => return None,
        other => wide::whole(other).clamp(i64::MIN.into(), i64::MAX.into()) as i64,
    })
}

/// The integer that a string begins with, from -2^63 to 2^64 - 1. It warns unless that is all of the string.
pub fn leading_integer(given: &str) -> i128 {
    let trimmed = given.trim_ascii();
    let digits = trimmed.strip_prefix(['+', '-']).unwrap_or(trimmed);
    let count = digits.bytes().take_while(u8::is_ascii_digit).count();
    let size = digits[..count].bytes().fold(0_i128, |size, digit| {
        size.saturating_mul(10)
            .saturating_add((digit - b'0').into())
    });
    let number = if trimmed.starts_with('-') {
        -size
    } else {
        size
    };
    let nearest = number.clamp(i64::MIN.into(), u64::MAX.into());
    if count == 0 || count < digits.len() || nearest != number {
        warn_truncated("INTEGER", given);
    }
    nearest
}

/// Warning 1292, for a value that is not all of this kind.
pub fn warn_truncated(kind: &str, given: &str) {
    warnings::warn(errors::TRUNCATED_WRONG_VALUE, || {
        format!("Truncated incorrect {kind} value: '{given:.128}'")
    });
}

/// Halves go away from zero; what is too large becomes the largest.
pub fn round_to_integer(number: f64) -> i64 {
    number.round() as i64
}

/// The number that a text begins with, and whether all of the text belongs to it. A text without one is 0.
pub fn leading_number(text: &str) -> (Value, bool) {
    let trimmed = text.trim_matches(|c: char| c.is_ascii_whitespace());
    let bytes = trimmed.as_bytes();
    let digits = |from: usize| {
        bytes[from..]
            .iter()
            .take_while(|b| b.is_ascii_digit())
            .count()
    };
    let sign = usize::from(matches!(bytes.first(), Some(b'+' | b'-')));
    let whole = digits(sign);
    let mut end = sign + whole;
    let mut fraction = 0;
    if bytes.get(end) == Some(&b'.') {
        fraction = digits(end + 1);
        if whole + fraction > 0 {
            end += 1 + fraction;
        }
    }
    if whole + fraction == 0 {
        return (Value::Integer(0), false);
    }
    let is_whole = end == sign + whole;
    let mut exponent = false;
    if matches!(bytes.get(end), Some(b'e' | b'E')) {
        let sign = usize::from(matches!(bytes.get(end + 1), Some(b'+' | b'-')));
        let count = digits((end + 1 + sign).min(bytes.len()));
        if count > 0 {
            end += 1 + sign + count;
            exponent = true;
        }
    }
    let found = &trimmed[..end];
    let integer = found.strip_prefix('+').unwrap_or(found).parse::<i64>();
    let value = match integer {
        Ok(integer) if is_whole && !exponent => Value::Integer(integer),
        _ => Value::Real(found.parse().unwrap_or(0.0)),
    };
    (value, end == trimmed.len())
}

/// A double as MySQL prints it: the shortest digits that give it back, an exponent for whole ones from 1e15 on.
pub fn print_double(number: f64) -> String {
    if number == 0.0 {
        return if number.is_sign_negative() {
            "-0".into()
        } else {
            "0".into()
        };
    }
    let magnitude = number.abs();
    if magnitude < 1e-15 || (magnitude >= 1e15 && number.fract() == 0.0) {
        return format!("{number:e}");
    }
    let shortest = format!("{number}");
    // Between two last digits that are equally near, Rust takes the greater and MySQL the even one. Only a number with
    // few binary places lies exactly between them.
    if shortest.len() > 16
        && (number * 2f64.powi(24)).fract() == 0.0
        && let Some((_, fraction)) = shortest.split_once('.')
    {
        let even = format!("{number:.0$}", fraction.len());
        if even.parse() == Ok(number) {
            return even;
        }
    }
    shortest
}

/// A double that declares its digits behind the point. Zeros follow the shortest digits that give it back.
pub fn print_scaled(number: f64, scale: u8) -> String {
    let shortest = Exact::of_double(number);
    match shortest.scale() <= scale.into() {
        true => shortest.print(scale.into()),
        false => format!("{number:.0$}", scale.into()),
    }
}

/// A number with a fixed count of digits behind the point, halves away from zero.
pub fn print_fixed(number: f64, digits: usize) -> String {
    let scale = u32::try_from(digits).unwrap_or(30);
    Exact::of_computed(number, scale).print(scale)
}

/// Rounds by what the number prints as: 1.005 is meant as it is written, though no double is.
pub fn round_to(number: f64, digits: i32) -> f64 {
    if !number.is_finite() || digits > 15 {
        return number;
    }
    let shifted: f64 = format!("{number:e}")
        .split_once('e')
        .and_then(|(digits_of, exponent)| {
            let exponent: i32 = exponent.parse().ok()?;
            format!("{digits_of}e{}", exponent + digits).parse().ok()
        })
        .unwrap_or(number);
    let rounded = shifted.round();
    format!("{rounded:e}")
        .split_once('e')
        .and_then(|(digits_of, exponent)| {
            let exponent: i32 = exponent.parse().ok()?;
            format!("{digits_of}e{}", exponent - digits).parse().ok()
        })
        .unwrap_or(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_counts_as_the_number_it_begins_with() {
        let read = |text: &str| leading_number(text);
        assert_eq!(read(" 12 "), (Value::Integer(12), true));
        assert_eq!(read("12abc"), (Value::Integer(12), false));
        assert_eq!(read("-1.5e2x"), (Value::Real(-150.0), false));
        assert_eq!(read(".5"), (Value::Real(0.5), true));
        assert_eq!(read("1e"), (Value::Integer(1), false));
        assert_eq!(read("abc"), (Value::Integer(0), false));
        assert_eq!(read(""), (Value::Integer(0), false));
    }

    #[test]
    fn of_two_nearest_last_digits_the_even_one_is_printed() {
        assert_eq!(print_double(7e14 - 0.75), "699999999999999.2");
        assert_eq!(print_double(0.25 - 7e14), "-699999999999999.8");
    }

    #[test]
    fn halves_go_away_from_zero_as_they_are_written() {
        assert_eq!(print_fixed(1.005, 2), "1.01");
        assert_eq!(print_fixed(-2.5, 0), "-3");
        assert_eq!(print_fixed(-0.001, 2), "0.00");
        assert_eq!(print_fixed(12.5, 2), "12.50");
        assert_eq!(round_to(1250.0, -2), 1300.0);
    }
}
