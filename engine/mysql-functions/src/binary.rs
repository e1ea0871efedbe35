//! Functions on binary strings.
//!
//! A binary string is stored as text if it is UTF-8 and as a blob if it is not, so that equal bytes are equal
//! values. A function counts in bytes when an argument is a blob; the translator casts binary arguments to
//! blobs, so that those which are UTF-8 count in bytes too. Results have the stored form again.

use super::convert::{bytes, from_bytes, integer, text};
use super::{Function, MANY, Outcome, TEXT_MAX, function, too_large, unless_null};
use crate::errors;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    // The engine's own reads blobs as UTF-8, and ignores a search string that begins with NUL.
    function("mysql_replace", (3, 3), |a| match a {
        // MySQL refuses such bytes beside a text. MariaDB reads the replacement only once it has found them.
        [Value::Text(given), Value::Blob(old), Value::Null]
            if utf8(&a[1]).is_err() && old.iter().any(|byte| !given.as_bytes().contains(byte)) =>
        {
            Ok(a[0].clone())
        }
        _ => on_strings(a, replace),
    }),
    // CHAR(): each number gives its bytes without leading zeros.
    function("mysql_char", (1, MANY), |a| {
        let codes = a.iter().filter_map(integer);
        Ok(from_bytes(codes.flat_map(char_bytes).collect()))
    }),
];

/// True when a call counts in bytes, and so distinguishes case.
pub(super) fn has_blob(args: &[Value]) -> bool {
    args.iter().any(|arg| matches!(arg, Value::Blob(_)))
}

/// Runs a function of text. If an argument is a blob, each byte of each string is given to it as one character.
pub(super) fn bytewise(args: &[Value], run: impl FnOnce(&[Value]) -> Outcome) -> Outcome {
    if !has_blob(args) {
        return run(args);
    }
    let widened = args.iter().map(|arg| match arg {
        Value::Text(_) | Value::Blob(_) => {
            let bytes = bytes(arg).unwrap_or_default();
            Value::Text(bytes.iter().copied().map(char::from).collect())
        }
        other => other.clone(),
    });
    Ok(match run(&widened.collect::<Vec<_>>())? {
        Value::Text(wide) => from_bytes(wide.chars().map(|byte| byte as u8).collect()),
        other => other,
    })
}

/// The same for a function whose result is NULL if an argument is.
pub(super) fn on_strings(args: &[Value], run: impl FnOnce(&[Value]) -> Outcome) -> Outcome {
    unless_null(args, |args| bytewise(args, run))
}

/// A value as text, for results that cannot hold other bytes.
pub(super) fn utf8(value: &Value) -> Result<std::borrow::Cow<'_, str>, String> {
    match value {
        Value::Blob(bytes) if std::str::from_utf8(bytes).is_err() => Err(errors::INVALID_JSON_CHARSET.text("Cannot create a JSON value from bytes that are not UTF-8; use HEX() or TO_BASE64()",
        )),
        other => Ok(text(other).unwrap_or_default()),
    }
}

fn char_bytes(code: i64) -> Vec<u8> {
    let all = (code as u32).to_be_bytes();
    let zeros = all[..3].iter().take_while(|byte| **byte == 0).count();
    all[zeros..].to_vec()
}

fn replace(args: &[Value]) -> Outcome {
    let [given, old, new] = [0, 1, 2].map(|at| text(&args[at]).unwrap_or_default());
    if old.is_empty() {
        return Ok(Value::Text(given.into_owned()));
    }
    let growth = new.len().saturating_sub(old.len());
    if growth.saturating_mul(given.matches(old.as_ref()).count()) > TEXT_MAX {
        return Err(too_large());
    }
    Ok(Value::Text(given.replace(old.as_ref(), &new)))
}

#[cfg(test)]
mod tests {
    use crate::call;
    use crate::value::Value;

    #[test]
    fn a_blob_is_counted_in_bytes_and_comes_back_in_its_stored_form() {
        let blob = |bytes: &[u8]| Value::Blob(bytes.to_vec());
        let left = |bytes: &[u8]| call("mysql_substring", &[blob(bytes), 1.into(), 1.into()]);
        assert_eq!(left("é".as_bytes()), blob(b"\xC3"));
        assert_eq!(left(b"a\xFF"), Value::from("a"));
        assert_eq!(call("mysql_reverse", &[blob(b"\xA9\xC3")]), "é".into());
        assert_eq!(call("mysql_upper", &[blob(b"a\xFF")]), blob(b"a\xFF"));
        let replaced = call("mysql_replace", &[blob(b"\xFF\0"), "\0".into(), "é".into()]);
        assert_eq!(replaced, blob(b"\xFF\xC3\xA9"));
    }
}
