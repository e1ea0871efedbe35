//! Keys: blobs that are equal and ordered as MySQL takes the values to be. Indexes store them, so they never change.

use tidegate_sql::forms::DECIMAL;

use super::collation::Collation;
use super::convert::text;
use super::{Function, Outcome, function, unless_null, wide};
use crate::errors;
use crate::value::{Value, ValueRef};

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_key(value, mark)
    function("mysql_key", (2, 2), |a| {
        Ok(key_of(a)?.map_or(Value::Null, Value::Blob))
    }),
    // mysql_key_nullif(value, mark, key): the value, unless it has that key.
    function("mysql_key_nullif", (3, 3), |a| {
        let is_equal = key_of(a)?.is_some_and(|key| Value::Blob(key) == a[2]);
        Ok(if is_equal { Value::Null } else { a[0].clone() })
    }),
    // mysql_keyed(value, mark): the key and then the value, for MIN and MAX.
    function("mysql_keyed", (2, 2), keyed),
    // mysql_packed(value): the hexadecimal digits of a blob from which `mysql_unkeyed` takes the value with its type.
    function("mysql_packed", (1, 1), |a| {
        Ok(hex::encode(with_value(Vec::new(), &a[0])).into())
    }),
    // mysql_unkeyed(blob): the value again.
    function("mysql_unkeyed", (1, 1), |a| unless_null(a, unkeyed)),
];

/// No key of a text begins so.
const NOT_TEXT: [u8; 2] = [0xFF, 0xFF];

/// The key of a value in the form with this mark. `None` for NULL, and for an unknown mark.
pub fn key(value: ValueRef<'_>, mark: &str) -> Option<Vec<u8>> {
    if mark == DECIMAL {
        return Some(wide::exact(&value.to_value()?)?.key());
    }
    let collation = Collation::of_mark(mark)?;
    Some(match value {
        ValueRef::Text(bytes) | ValueRef::Blob(bytes) => match std::str::from_utf8(bytes) {
            Ok(text) => collation.key(text),
            Err(_) => [&NOT_TEXT, bytes].concat(),
        },
        other => collation.key(&text(&other.to_value()?)?),
    })
}

fn key_of(args: &[Value]) -> Result<Option<Vec<u8>>, String> {
    let key = key(args[0].as_ref(), args[1].as_text().unwrap_or_default());
    match key.is_none() && args[0] != Value::Null {
        true => Err(errors::UNKNOWN_ERROR.text("unknown stored form")),
        false => Ok(key),
    }
}

fn keyed(args: &[Value]) -> Outcome {
    Ok(key_of(args)?.map_or(Value::Null, |key| packed(key, &args[0])))
}

/// A zero of the key is followed by a one, so that two zeros end it and sort before every longer key.
pub(super) fn packed(key: Vec<u8>, value: &Value) -> Value {
    let mut packed = Vec::with_capacity(2 * key.len());
    for byte in key {
        packed.push(byte);
        packed.extend((byte == 0).then_some(1));
    }
    Value::Blob(with_value(packed, value))
}

fn with_value(mut packed: Vec<u8>, value: &Value) -> Vec<u8> {
    let (tag, bytes): (u8, &[u8]) = match value {
        Value::Integer(number) => (b'i', &number.to_le_bytes()),
        Value::Real(number) => (b'r', &number.to_le_bytes()),
        Value::Text(text) => (b't', text.as_bytes()),
        Value::Blob(bytes) => (b'b', bytes),
        Value::Null => (b'n', &[]),
    };
    packed.extend([0, 0, tag]);
    packed.extend(bytes);
    packed
}

fn unkeyed(args: &[Value]) -> Outcome {
    let Value::Blob(packed) = &args[0] else {
        return Ok(Value::Null);
    };
    let end = packed.windows(2).position(|pair| pair == [0, 0]);
    let Some((tag, bytes)) = end.and_then(|end| packed[end + 2..].split_first()) else {
        return Ok(Value::Null);
    };
    Ok(match (tag, <[u8; 8]>::try_from(bytes)) {
        (b'i', Ok(bytes)) => Value::Integer(i64::from_le_bytes(bytes)),
        (b'r', Ok(bytes)) => Value::Real(f64::from_le_bytes(bytes)),
        (b'n', _) => Value::Null,
        (b't', _) => Value::Text(String::from_utf8_lossy(bytes).into_owned()),
        _ => Value::Blob(bytes.to_vec()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_keys_of_numbers_ascend_and_are_those_that_indexes_have_stored() {
        let wide = |digits: &str| Value::Blob(digits.into());
        let ascending = [
            wide("-100000000000000000000.5"),
            Value::Integer(-10),
            Value::Real(-1.25),
            Value::Real(-1.2),
            Value::Real(-0.001),
            Value::Integer(0),
            Value::Real(0.1),
            wide("0.100000000000000000001"),
            Value::Integer(i64::MAX),
            wide("09223372036854775808"),
        ];
        let keys = ascending.map(|value| key(value.as_ref(), DECIMAL).expect("a key"));
        assert!(keys.is_sorted_by(|a, b| a < b), "{keys:?}");
        let pinned = [2, 5, 6].map(|at| hex::encode(&keys[at]));
        assert_eq!(pinned, ["017ffececdcaff", "02", "03800031"]);
    }
}
