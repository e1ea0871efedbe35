//! JSON where SQL's own types are wanted: in comparisons, as numbers, and in JSON_VALUE.

use std::collections::HashSet;

use super::Json;
use crate::convert::{integer, leading_number, number, print_double, text};
use crate::exact::{DOUBLE_DIGITS, Exact};
use crate::fit::{ColumnLimit, Fit};
use crate::json_functions::{document, flag, made, path, with_document};
use crate::value::Value;
use crate::{Function, Outcome, errors, function, unless_null, warnings};

pub(crate) const FUNCTIONS: &[Function] = &[
    // mysql_json_key(value, mark): bytes that are equal and ordered as the values are.
    function("mysql_json_key", (2, 2), |a| {
        // Another client can have stored any text.
        let read = || made(&a[0], &a[1]).or_else(|_| made(&a[0], &Value::Null));
        unless_null(a, |_| Ok(Value::Blob(read()?.key())))
    }),
    // mysql_json_number(document[, is_whole]): a number, or with `is_whole` the text of its digits.
    function("mysql_json_number", (1, 2), |a| unless_null(a, as_number)),
    function("mysql_json_container", (1, 1), |a| {
        match text(&a[0]).is_none_or(|it| it.trim_start().starts_with(['[', '{'])) {
            true => Ok(a[0].clone()),
            false => Err(errors::INVALID_TYPE_FOR_JSON
                .text("A binary string or an ENUM must hold a JSON array or object here.")),
        }
    }),
    // mysql_json_member(value, mark, array)
    function("mysql_json_member", (3, 3), |a| {
        unless_null(a, |a| {
            let (wanted, all) = (made(&a[0], &a[1])?, document(&a[2])?.into_elements());
            Ok(flag(all.iter().any(|one| one.is_same(&wanted))))
        })
    }),
    function("mysql_json_overlaps", (2, 2), |a| {
        with_document(a, |json| {
            let json = json.alone();
            let other = document(&a[1])?.beside(&json);
            Ok(flag(overlaps(json, other)))
        })
    }),
    function("mysql_json_value", (8, 8), value),
];

impl Json {
    /// A document that is only a number is read as MySQL does.
    pub(crate) fn alone(mut self) -> Self {
        if let Self::Number(_) = self {
            self.read_doubles();
        }
        self
    }

    /// A first argument that is only a number has become a double, so these numbers are read alike.
    pub(crate) fn beside(mut self, first: &Self) -> Self {
        if let Self::Number(_) = first {
            self.read_doubles();
        }
        self
    }

    /// Makes a double of each number with a fraction or an exponent, as MySQL's parser does.
    pub(crate) fn read_doubles(&mut self) {
        match self {
            Self::Number(digits) if digits.contains(['.', 'e', 'E']) => {
                if let Some(double) = digits.parse().ok().filter(|it: &f64| it.is_finite()) {
                    *self = Self::double(double);
                }
            }
            Self::Array(all) => all.iter_mut().for_each(Self::read_doubles),
            Self::Object(pairs) => pairs.iter_mut().for_each(|(_, it)| it.read_doubles()),
            _ => {}
        }
    }

    /// A whole one ends in `.0`.
    pub(crate) fn double(number: f64) -> Self {
        let digits = print_double(number);
        let end = if digits.contains(['.', 'e']) {
            ""
        } else {
            ".0"
        };
        Self::Number(digits + end)
    }

    fn key(&self) -> Vec<u8> {
        let mut key = Vec::new();
        self.write_key(&mut key);
        key
    }

    /// The rank of the type, the content, and a zero, which sorts before any further content.
    fn write_key(&self, key: &mut Vec<u8>) {
        let write_text = |text: &str, key: &mut Vec<u8>| {
            key.push(3);
            // UTF-8 has no byte 255.
            key.extend(text.bytes().map(|byte| byte + 1));
        };
        match self {
            Self::Null => key.push(1),
            Self::Number(digits) => {
                key.push(2);
                key.extend(Exact::read(digits).key());
            }
            Self::Text(text) => write_text(text, key),
            Self::Object(pairs) => {
                key.push(4);
                key.extend((pairs.len() as u64).to_be_bytes());
                for (name, value) in pairs {
                    write_text(name, key);
                    key.push(0);
                    value.write_key(key);
                }
            }
            Self::Array(all) => {
                key.push(5);
                all.iter().for_each(|one| one.write_key(key));
            }
            Self::Bool(on) => key.push(6 + u8::from(*on)),
        }
        key.push(0);
    }

    /// The digits of the number that it is, or that its string begins with, and whether nothing else was there.
    fn digits(&self, is_whole: bool) -> (String, bool) {
        match self {
            Self::Bool(on) => (u8::from(*on).to_string(), true),
            Self::Number(digits) if is_whole => (rounded(digits), true),
            Self::Number(digits) => (digits.clone(), true),
            Self::Text(text) => {
                let head = text
                    .split(|c| is_whole && matches!(c, '.' | 'e' | 'E'))
                    .next()
                    .unwrap_or_default();
                match leading_number(head) {
                    (_, true) => (head.trim().to_owned(), head.len() == text.len()),
                    (found, false) => (
                        crate::convert::text(&found)
                            .unwrap_or_default()
                            .into_owned(),
                        false,
                    ),
                }
            }
            Self::Null | Self::Array(_) | Self::Object(_) => ("0".into(), false),
        }
    }
}

/// MySQL reads a fraction as a double, whose halves go to the even neighbour.
fn rounded(digits: &str) -> String {
    let exact = Exact::read(digits);
    let whole = match digits.parse::<f64>() {
        Ok(number) if exact.significant() <= DOUBLE_DIGITS => {
            Exact::of_double(number.round_ties_even())
        }
        _ => exact.rounded(0),
    };
    whole
        .whole()
        .map_or_else(|| digits.to_owned(), |whole| whole.to_string())
}

fn overlaps(a: Json, b: Json) -> bool {
    if let (Json::Object(pairs), Json::Object(_)) = (&a, &b) {
        return pairs
            .iter()
            .any(|(key, own)| b.member(key).is_some_and(|other| own.is_same(other)));
    }
    let keys: HashSet<_> = a.into_elements().iter().map(Json::key).collect();
    b.into_elements()
        .iter()
        .any(|one| keys.contains(&one.key()))
}

fn as_number(args: &[Value]) -> Outcome {
    let json = document(&args[0]).unwrap_or(Json::Null);
    let (digits, is_valid) = json.digits(args.get(1) == Some(&Value::Integer(1)));
    // A comparison passes 2, and a test for equality 3. Expressions that 0.4.0 has stored pass 4 for a constant.
    // MariaDB's answers come with its warning.
    let how = args.get(1).and_then(Value::as_integer);
    let is_zero = number(&digits.as_str().into()) == Some(0.0);
    let is_unequal = match (how, &json) {
        (_, Json::Number(_)) => false,
        (Some(3), _) => true,
        _ => how >= Some(3) && !is_zero,
    };
    if is_unequal {
        // `"1"` and `true` equal no number, as in MySQL. This one is beyond every type.
        return Ok("1e999".into());
    }
    let warns = how < Some(2) || matches!(json, Json::Text(_));
    if !is_valid && warns {
        warnings::warn(errors::INVALID_JSON_VALUE_FOR_CAST, || {
            "Invalid JSON value for CAST to a number".into()
        });
    }
    let digits = Value::Text(digits);

    Ok(match args.len() {
        1 => Value::Real(
            number(&digits)
                .unwrap_or_default()
                .clamp(f64::MIN, f64::MAX),
        ),
        _ => digits,
    })
}

/// `mysql_json_value(document, path, kind, rule, fails_on_empty, default, fails_on_error, default)`: a text that a
/// CAST then converts. The rule is that of a column of the returned type, or NULL.
fn value(args: &[Value]) -> Outcome {
    let fails = |at: usize| integer(&args[at]) == Some(1);
    let instead = |at: usize, error: String| match fails(at) {
        true => Err(error),
        false => Ok(args[at + 1].clone()),
    };
    if args[0] == Value::Null && args[1] != Value::Null {
        path(&args[1])?;
    }
    unless_null(&args[..2], |_| {
        let legs = path(&args[1])?;
        let json = match document(&args[0]) {
            Ok(json) => json,
            Err(error) => {
                warnings::warn_only(errors::INVALID_JSON_TEXT_IN_PARAM, || {
                    "Invalid JSON text in argument 1 to function json_value".into()
                });
                return instead(6, error);
            }
        };
        match json.along(&legs, true)[..] {
            [] => instead(
                4,
                errors::MISSING_JSON_VALUE.text("JSON_VALUE found no value at this path"),
            ),
            [only] => returned(only, &text(&args[2]).unwrap_or_default(), &args[3])
                .or_else(|error| instead(6, error)),
            _ => instead(
                6,
                errors::MULTIPLE_JSON_VALUES.text("JSON_VALUE found several values at this path"),
            ),
        }
    })
}

fn returned(found: &Json, kind: &str, rule: &Value) -> Outcome {
    let wants_clock = || {
        rule.as_text()
            .and_then(Fit::parse)
            .is_some_and(|fit| matches!(fit.room, ColumnLimit::Time(_)))
    };
    let (text, is_valid) = match (kind, found) {
        (_, Json::Null) => return Ok(Value::Null),
        ("integer" | "number", _) => found.digits(kind == "integer"),
        ("time", Json::Text(text)) if wants_clock() => (text.clone(), text.contains(':')),
        ("text" | "scalar" | "time", Json::Text(text)) => (text.clone(), true),
        ("scalar", Json::Array(_) | Json::Object(_)) => (String::new(), false),
        _ => (found.to_string(), kind != "time"),
    };
    if !is_valid {
        return Err(errors::INVALID_JSON_VALUE_FOR_CAST
            .text("Invalid JSON value for the type that JSON_VALUE returns"));
    }
    let text = Value::Text(text);
    if *rule != Value::Null {
        let fit = crate::named("mysql_fit")?;
        let fitted = warnings::quietly(|| fit.call(&[text.clone(), rule.clone()]))?;
        // Rounded here, so that the CAST raises no note.
        if kind == "number" && !matches!(fitted, Value::Blob(_)) {
            return Ok(fitted);
        }
    }
    Ok(text)
}
