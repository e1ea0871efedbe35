//! Functions of text that SQLite lacks, or that mean something else there.

use super::binary::{bytewise, has_blob, on_strings};
use super::convert::{bytes, from_bytes, integer, number, text};
use super::{Function, MANY, Outcome, TEXT_MAX, function, too_large, unless_null};
use super::{errors, warnings};
use crate::letter_case::{capital, lowercase, small};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    // At most so many bytes, and of a text whole characters.
    function("mysql_cut", (2, 2), |args| {
        let most = args[1]
            .as_integer()
            .and_then(|most| usize::try_from(most).ok());
        let most = most.unwrap_or(usize::MAX);
        if crate::convert::bytes(&args[0]).is_some_and(|all| all.len() > most) {
            let message = || "A row was cut by GROUP_CONCAT()".into();
            crate::warnings::warn(crate::errors::CUT_VALUE_GROUP_CONCAT, message);
        }
        Ok(match &args[0] {
            Value::Text(text) => text[..text.floor_char_boundary(most)].into(),
            Value::Blob(bytes) => Value::Blob(bytes[..most.min(bytes.len())].to_vec()),
            other => other.clone(),
        })
    }),
    function("mysql_text", (1, 1), |a| Ok(stored(&a[0]))),
    function("mysql_concat_ws", (2, MANY), |a| bytewise(a, concat_ws)),
    function("mysql_field", (2, MANY), field),
    function("mysql_elt", (2, MANY), |a| {
        let at = integer(&a[0]).and_then(|at| usize::try_from(at).ok());
        let found = at.filter(|at| *at > 0).and_then(|at| a.get(at));
        Ok(found.map_or(Value::Null, stored))
    }),
    // mysql_extreme(1 for the greatest, texts…), without case.
    function("mysql_extreme", (3, MANY), |a| {
        unless_null(a, |a| {
            let (mut all, way) = (a[1..].iter(), integer(&a[0]));
            let first = all.next().cloned().unwrap_or(Value::Null);
            Ok(all.fold(first, |best, next| {
                let order = lower(next).cmp(&lower(&best));
                let is_better = if way == Some(1) {
                    order.is_gt()
                } else {
                    order.is_lt()
                };
                if is_better { next.clone() } else { best }
            }))
        })
    }),
    // With a third argument case counts, as in the next two.
    function("mysql_find_in_set", (2, 3), |a| {
        let counts_case = a.len() == 3 || has_blob(a);
        on_strings(a, |a| {
            let (wanted, list) = (searched(&a[0], counts_case), searched(&a[1], counts_case));
            let at = list.split(',').position(|member| member == wanted);
            let at = at.filter(|_| !list.is_empty()).map_or(0, |at| at + 1);
            Ok(Value::Integer(i64::try_from(at).unwrap_or(0)))
        })
    }),
    function("mysql_substring_index", (3, 3), substring_index),
    function("mysql_locate", (2, 4), locate),
    function("mysql_substring", (2, 3), |a| {
        on_strings(a, |a| {
            let text = text(&a[0]).unwrap_or_default();
            let count = i64::try_from(text.chars().count()).unwrap_or(i64::MAX);
            let from = integer(&a[1]).unwrap_or(0);
            let from = if from < 0 {
                count.saturating_add(from)
            } else {
                from - 1
            };
            let length = a
                .get(2)
                .map_or(count, |length| integer(length).unwrap_or(0));
            let (Ok(from), Ok(length)) = (usize::try_from(from), usize::try_from(length)) else {
                return Ok(Value::from(""));
            };
            Ok(Value::Text(text.chars().skip(from).take(length).collect()))
        })
    }),
    function("mysql_right", (2, 2), |a| {
        on_strings(a, |a| {
            let text = text(&a[0]).unwrap_or_default();
            let wanted = usize::try_from(integer(&a[1]).unwrap_or(0)).unwrap_or(0);
            let skipped = text.chars().count().saturating_sub(wanted);
            Ok(Value::Text(text.chars().skip(skipped).collect()))
        })
    }),
    function("mysql_pad", (4, 4), pad),
    function("mysql_repeat", (2, 2), |a| {
        on_strings(a, |a| {
            let text = text(&a[0]).unwrap_or_default();
            let times = usize::try_from(integer(&a[1]).unwrap_or(0)).unwrap_or(0);
            match text.len().checked_mul(times) {
                Some(length) if length <= TEXT_MAX => Ok(Value::Text(text.repeat(times))),
                _ => Ok(overflowed()),
            }
        })
    }),
    function("mysql_reverse", (1, 1), |a| {
        on_strings(a, |a| {
            let text = text(&a[0]).unwrap_or_default();
            Ok(Value::Text(text.chars().rev().collect()))
        })
    }),
    function("mysql_lower", (1, 1), |a| Ok(in_case(&a[0], small))),
    function("mysql_upper", (1, 1), |a| Ok(in_case(&a[0], capital))),
    function("mysql_trim", (3, 3), trim),
    function("mysql_insert", (4, 4), insert),
    function("mysql_ascii", (1, 1), |a| {
        unless_null(a, |a| {
            let first = bytes(&a[0]).and_then(|bytes| bytes.first().copied());
            Ok(Value::Integer(i64::from(first.unwrap_or(0))))
        })
    }),
    function("mysql_ord", (1, 1), |a| {
        unless_null(a, |a| {
            let given = text(&a[0]).unwrap_or_default();
            let first = given
                .bytes()
                .take(given.chars().next().map_or(0, char::len_utf8));
            Ok(Value::Integer(
                first.fold(0, |code, byte| code << 8 | i64::from(byte)),
            ))
        })
    }),
    function("mysql_hex", (1, 1), |a| {
        unless_null(a, |a| match &a[0] {
            Value::Integer(number) => Ok(Value::Text(format!("{number:X}"))),
            Value::Real(number) => {
                let whole = number.round() as i128;
                let fits = whole > i64::MIN.into() && whole <= u64::MAX.into();
                Ok(Value::Text(format!(
                    "{:X}",
                    if fits { whole as u64 } else { u64::MAX }
                )))
            }
            other => {
                let bytes = bytes(other).unwrap_or_default();
                if bytes.len() > TEXT_MAX / 2 {
                    return Err(too_large());
                }
                Ok(Value::Text(hex::encode_upper(bytes)))
            }
        })
    }),
    function("mysql_unhex", (1, 1), |a| {
        let bytes = text(&a[0]).and_then(|digits| unhex(&digits));
        Ok(crate::warnings::or_incorrect(bytes, &a[0], "unhex"))
    }),
    function("mysql_quote", (1, 1), |a| bytewise(a, quote)),
    function("mysql_strcmp", (2, 3), |a| {
        let counts_case = a.len() == 3 || has_blob(a);
        on_strings(a, |a| {
            let [one, other] = [0, 1].map(|at| searched(&a[at], counts_case));
            Ok(Value::Integer(one.cmp(&other) as i64))
        })
    }),
];

/// A value as a string, in the form that it is stored in.
fn stored(value: &Value) -> Value {
    match value {
        Value::Blob(bytes) => from_bytes(bytes.clone()),
        other => text(other).map_or(Value::Null, |text| Value::Text(text.into_owned())),
    }
}

/// Bytes have no case.
fn in_case(value: &Value, change: impl Fn(char) -> char) -> Value {
    match value {
        Value::Text(text) => Value::Text(text.chars().map(change).collect()),
        other => stored(other),
    }
}

/// NULL, for a string that is too long to be made.
fn overflowed() -> Value {
    warnings::warn(errors::WARN_ALLOWED_PACKET_OVERFLOWED, || {
        "The result of a function is too large".into()
    });
    Value::Null
}

fn quote(args: &[Value]) -> Outcome {
    let Some(text) = text(&args[0]) else {
        return Ok(Value::from("NULL"));
    };
    let text = text
        .replace('\\', "\\\\")
        .replace('\'', "\\'")
        .replace('\0', "\\0");
    Ok(Value::Text(format!("'{}'", text.replace('\x1a', "\\Z"))))
}

fn lower(value: &Value) -> String {
    lowercase(&text(value).unwrap_or_default())
}

/// As a search sees it.
fn searched(value: &Value, counts_case: bool) -> String {
    match counts_case {
        true => text(value).unwrap_or_default().into_owned(),
        false => lower(value),
    }
}

fn concat_ws(args: &[Value]) -> Outcome {
    let Some(separator) = text(&args[0]) else {
        return Ok(Value::Null);
    };
    let texts: Vec<_> = args[1..].iter().filter_map(text).collect();
    if separator
        .len()
        .saturating_mul(texts.len().saturating_sub(1))
        > TEXT_MAX
    {
        return Err(too_large());
    }
    Ok(Value::Text(texts.join(separator.as_ref())))
}

/// Numbers compare as numbers when all are ones, else as text.
fn field(args: &[Value]) -> Outcome {
    if matches!(args[0], Value::Null) {
        return Ok(Value::Integer(0));
    }
    let is_number =
        |value: &Value| matches!(value, Value::Integer(_) | Value::Real(_) | Value::Null);
    let same: Box<dyn Fn(&Value) -> bool> = if args.iter().all(is_number) {
        let wanted = number(&args[0]);
        let are_whole = !args.iter().any(|arg| matches!(arg, Value::Real(_)));
        Box::new(move |value| {
            if are_whole {
                *value == args[0]
            } else {
                number(value) == wanted
            }
        })
    } else {
        let wanted = lower(&args[0]);
        Box::new(move |value| !matches!(value, Value::Null) && lower(value) == wanted)
    };
    let at = args[1..].iter().position(same).map_or(0, |at| at + 1);
    Ok(Value::Integer(i64::try_from(at).unwrap_or(0)))
}

fn substring_index(args: &[Value]) -> Outcome {
    on_strings(args, |args| {
        let (text, separator) = (text(&args[0]), text(&args[1]));
        let (text, separator) = (text.unwrap_or_default(), separator.unwrap_or_default());
        let count = integer(&args[2]).unwrap_or(0);
        if separator.is_empty() || count == 0 {
            return Ok(Value::from(""));
        }
        let wanted = usize::try_from(count.unsigned_abs()).unwrap_or(usize::MAX);
        let part = if count > 0 {
            let end = text.match_indices(separator.as_ref()).nth(wanted - 1);
            end.map_or(text.as_ref(), |(end, _)| &text[..end])
        } else {
            // Separators that overlap are counted from the left, too.
            let all = text.matches(separator.as_ref()).count();
            let start = all
                .checked_sub(wanted)
                .and_then(|at| text.match_indices(separator.as_ref()).nth(at));
            start.map_or(text.as_ref(), |(start, found)| &text[start + found.len()..])
        };
        Ok(Value::from(part))
    })
}

/// `mysql_locate(wanted, text, from, counts_case)`, in characters.
fn locate(args: &[Value]) -> Outcome {
    let counts_case = args.len() == 4 || has_blob(args);
    on_strings(args, |args| {
        let from = args.get(2).map_or(1, |from| integer(from).unwrap_or(0));
        let Ok(skipped) = usize::try_from(from.saturating_sub(1)) else {
            return Ok(Value::Integer(0));
        };
        let [wanted, text] = [0, 1].map(|at| searched(&args[at], counts_case));
        let Some((start, _)) = text
            .char_indices()
            .map(|(at, _)| (at, ()))
            .chain([(text.len(), ())])
            .nth(skipped)
        else {
            return Ok(Value::Integer(0));
        };
        let at = text[start..].find(&wanted);
        let at = at.map_or(0, |at| {
            skipped + text[start..start + at].chars().count() + 1
        });
        Ok(Value::Integer(i64::try_from(at).unwrap_or(0)))
    })
}

/// `mysql_pad(text, length, with, is_left)`
fn pad(args: &[Value]) -> Outcome {
    on_strings(args, |args| {
        let (given, with) = (
            text(&args[0]).unwrap_or_default(),
            text(&args[2]).unwrap_or_default(),
        );
        let length = integer(&args[1]).unwrap_or(-1);
        let Some(length) = usize::try_from(length)
            .ok()
            .filter(|length| *length <= TEXT_MAX / 4)
        else {
            return Ok(if length < 0 {
                Value::Null
            } else {
                overflowed()
            });
        };
        let has = given.chars().count();
        if has >= length {
            return Ok(Value::Text(given.chars().take(length).collect()));
        }
        if with.is_empty() {
            return Ok(Value::Null);
        }
        let filling: String = with.chars().cycle().take(length - has).collect();
        Ok(Value::Text(match integer(&args[3]) {
            Some(1) => filling + &given,
            _ => given.into_owned() + &filling,
        }))
    })
}

/// `mysql_trim(text, what, sides)`: 1 for the beginning, 2 for the end, 3 for both.
fn trim(args: &[Value]) -> Outcome {
    on_strings(args, |args| {
        let (given, what) = (
            text(&args[0]).unwrap_or_default(),
            text(&args[1]).unwrap_or_default(),
        );
        let sides = integer(&args[2]).unwrap_or(3);
        let mut rest = given.as_ref();
        if !what.is_empty() {
            while sides & 1 != 0 && rest.starts_with(what.as_ref()) {
                rest = &rest[what.len()..];
            }
            while sides & 2 != 0 && rest.ends_with(what.as_ref()) {
                rest = &rest[..rest.len() - what.len()];
            }
        }
        Ok(Value::from(rest))
    })
}

/// `INSERT(text, from, length, new)`
fn insert(args: &[Value]) -> Outcome {
    on_strings(args, |args| {
        let (given, new) = (
            text(&args[0]).unwrap_or_default(),
            text(&args[3]).unwrap_or_default(),
        );
        let from = integer(&args[1]).and_then(|from| usize::try_from(from.saturating_sub(1)).ok());
        let count = given.chars().count();
        let Some(from) = from.filter(|from| *from < count) else {
            return Ok(Value::Text(given.into_owned()));
        };
        let length = usize::try_from(integer(&args[2]).unwrap_or(0))
            .unwrap_or(count)
            .min(count);
        let head: String = given.chars().take(from).collect();
        let tail: String = given.chars().skip(from + length).collect();
        Ok(Value::Text(head + &new + &tail))
    })
}

fn unhex(text: &str) -> Option<Value> {
    let text = if text.len() % 2 == 1 {
        format!("0{text}")
    } else {
        text.to_owned()
    };
    hex::decode(text).ok().map(from_bytes)
}

#[cfg(test)]
mod tests {
    use crate::call;
    use crate::value::Value;

    #[test]
    fn lists_in_texts_are_searched_without_case() {
        assert_eq!(
            call("mysql_find_in_set", &["b".into(), "a,B,c".into()]),
            Value::Integer(2)
        );
        assert_eq!(
            call("mysql_field", &["b".into(), "a".into(), "B".into()]),
            Value::Integer(2)
        );
        assert_eq!(
            call("mysql_field", &[2.into(), 1.into(), 2.into()]),
            Value::Integer(2)
        );
        assert_eq!(
            call("mysql_field", &[Value::Null, 1.into()]),
            Value::Integer(0)
        );
    }

    #[test]
    fn a_member_is_a_number_too() {
        let index = |value: &str, is_set: i64| {
            let members = ["a", "B", "c"].map(Value::from);
            call(
                "mysql_index",
                &[&[value.into(), is_set.into()], &members[..]].concat(),
            )
        };
        assert_eq!([index("b", 0), index("", 0)], [2, 0].map(Value::Integer));
        assert_eq!([index("a,c", 1), index("", 1)], [5, 0].map(Value::Integer));
        let greatest = call("mysql_extreme", &[1.into(), "a".into(), "B".into()]);
        assert_eq!(greatest, Value::from("B"));
    }

    #[test]
    fn parts_of_a_text_are_counted_in_characters() {
        let part = |n: i64| {
            call(
                "mysql_substring_index",
                &["www.mysql.com".into(), ".".into(), n.into()],
            )
        };
        assert_eq!(part(2), Value::from("www.mysql"));
        assert_eq!(part(-2), Value::from("mysql.com"));
        assert_eq!(part(9), Value::from("www.mysql.com"));
        let locate = |from: i64| call("mysql_locate", &["É".into(), "aéé".into(), from.into()]);
        assert_eq!(
            (locate(1), locate(3), locate(0)),
            (Value::Integer(2), Value::Integer(3), Value::Integer(0))
        );
        assert_eq!(
            call("mysql_right", &["aéb".into(), 2.into()]),
            Value::from("éb")
        );
    }

    #[test]
    fn numbers_are_written_in_groups() {
        let write =
            |number: f64, digits: i64| call("mysql_format", &[number.into(), digits.into()]);
        assert_eq!(write(12_332.123_456, 4), Value::from("12,332.1235"));
        assert_eq!(write(-1_234_567.0, 0), Value::from("-1,234,567"));
        assert_eq!(write(12.0, 1), Value::from("12.0"));
    }
}
