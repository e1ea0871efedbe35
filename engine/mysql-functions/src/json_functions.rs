//! `JSON_EXTRACT`, `JSON_CONTAINS`, `JSON_SET` and their like.

use super::binary::utf8;
use super::convert::{integer, print_double, text};
use super::json::{Json, Step, parse_path, quote};
use super::{Function, MANY, Outcome, TEXT_MAX, function, too_large, unless_null};
use crate::errors;
use crate::value::Value;

/// A value that is JSON already, when a call makes JSON of others: `mysql_json_array(1, '[2]', 0, 'x')`.
const IS_JSON: i64 = 1;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_json", (1, 1), |a| {
        unless_null(a, |a| Ok(Value::Text(document(&a[0])?.to_string())))
    }),
    function("mysql_json_valid", (1, 1), |a| {
        unless_null(a, |a| Ok(flag(document(&a[0]).is_ok())))
    }),
    function("mysql_json_extract", (2, MANY), extract),
    function("mysql_json_unquote", (1, 1), |a| {
        unless_null(a, |a| {
            let text = utf8(&a[0])?;
            Ok(Value::Text(
                match text.starts_with('"').then(|| Json::parse(&text)) {
                    Some(Some(Json::Text(inner))) => inner,
                    _ => text.into_owned(),
                },
            ))
        })
    }),
    function("mysql_json_quote", (1, 1), |a| {
        unless_null(a, |a| {
            let mut quoted = String::new();
            quote(&utf8(&a[0])?, &mut quoted);
            Ok(Value::Text(quoted))
        })
    }),
    function("mysql_json_contains", (2, 3), |a| {
        unless_null(a, |a| {
            let (whole, wanted) = (document(&a[0])?, document(&a[1])?);
            let steps = a.get(2).map_or(Ok(Vec::new()), path)?;
            let found = whole.find(&steps);
            Ok(found
                .first()
                .map_or(Value::Null, |json| flag(json.contains(&wanted))))
        })
    }),
    function("mysql_json_contains_path", (3, MANY), |a| {
        unless_null(a, |a| {
            let json = document(&a[0])?;
            let wants_all = text(&a[1]).unwrap_or_default().eq_ignore_ascii_case("all");
            let paths = a[2..].iter().map(path).collect::<Result<Vec<_>, _>>()?;
            let mut found = paths.iter().map(|path| !json.find(path).is_empty());
            Ok(flag(if wants_all {
                found.all(|is| is)
            } else {
                found.any(|is| is)
            }))
        })
    }),
    function("mysql_json_length", (1, 2), |a| {
        one(a, |json| {
            let length = match json {
                Json::Array(all) => all.len(),
                Json::Object(pairs) => pairs.len(),
                _ => 1,
            };
            Value::Integer(i64::try_from(length).unwrap_or(i64::MAX))
        })
    }),
    function("mysql_json_keys", (1, 2), |a| {
        one(a, |json| match json {
            Json::Object(pairs) => {
                let keys = pairs.iter().map(|(key, _)| Json::Text(key.clone()));
                Value::Text(Json::Array(keys.collect()).to_string())
            }
            _ => Value::Null,
        })
    }),
    function("mysql_json_type", (1, 1), |a| {
        one(a, |json| Value::from(json.kind()))
    }),
    // mysql_json_set(document, how, path, value, is_json, …): 1 inserts, 2 replaces, 3 does both.
    function("mysql_json_set", (5, MANY), set),
    function("mysql_json_remove", (2, MANY), |a| {
        unless_null(a, |a| {
            let mut json = document(&a[0])?;
            for steps in &a[1..] {
                json.change(&path(steps)?, &mut |_| None);
            }
            Ok(Value::Text(json.to_string()))
        })
    }),
    function("mysql_json_append", (4, MANY), append),
    function("mysql_json_array", (0, MANY), |a| {
        let all = a.chunks_exact(2).map(|pair| made(&pair[0], &pair[1]));
        Ok(Value::Text(
            Json::Array(all.collect::<Result<_, _>>()?).to_string(),
        ))
    }),
    function("mysql_json_object", (0, MANY), |a| {
        let pairs = a.chunks_exact(3).map(|pair| {
            utf8(&pair[0])?;
            let key = text(&pair[0]).ok_or_else(|| {
                errors::JSON_DOCUMENT_NULL_KEY
                    .text("JSON documents may not contain NULL member names.")
            })?;
            Ok((key.into_owned(), made(&pair[1], &pair[2])?))
        });
        Ok(Value::Text(
            Json::object(pairs.collect::<Result<_, String>>()?).to_string(),
        ))
    }),
    // mysql_joined(rows, separator, directions): GROUP_CONCAT with ORDER BY or DISTINCT.
    function("mysql_joined", (3, 3), joined),
    function("mysql_json_merge_patch", (2, MANY), |a| {
        unless_null(a, |a| {
            let mut all = a.iter().map(document);
            let first = all.next().unwrap_or(Ok(Json::Null))?;
            let merged = all.try_fold(first, |merged, next| {
                Ok::<_, String>(patched(merged, next?))
            })?;
            Ok(Value::Text(merged.to_string()))
        })
    }),
];

fn flag(on: bool) -> Value {
    Value::Integer(i64::from(on))
}

fn document(value: &Value) -> Result<Json, String> {
    let text = utf8(value)?;
    Json::parse(&text).ok_or_else(|| {
        errors::INVALID_JSON_TEXT_IN_PARAM.text(
            "Invalid JSON text in argument 1 to function json: \"Invalid value.\" at position 0.",
        )
    })
}

fn path(value: &Value) -> Result<Vec<Step>, String> {
    parse_path(&utf8(value)?)
        .ok_or_else(|| errors::INVALID_JSON_PATH.text("Invalid JSON path expression."))
}

fn one(args: &[Value], of: impl FnOnce(&Json) -> Value) -> Outcome {
    unless_null(args, |args| {
        let json = document(&args[0])?;
        let steps = args.get(1).map_or(Ok(Vec::new()), path)?;
        Ok(json
            .find(&steps)
            .first()
            .map_or(Value::Null, |json| of(json)))
    })
}

/// Several paths, or one that may lead to several places, give an array.
fn extract(args: &[Value]) -> Outcome {
    unless_null(args, |args| {
        let json = document(&args[0])?;
        let paths = args[1..].iter().map(path).collect::<Result<Vec<_>, _>>()?;
        let found: Vec<&Json> = paths.iter().flat_map(|path| json.find(path)).collect();
        let may_be_several = paths.len() > 1
            || paths
                .iter()
                .flatten()
                .any(|step| matches!(step, Step::AnyKey | Step::AnyIndex));
        Ok(match found.as_slice() {
            [] => Value::Null,
            [only] if !may_be_several => Value::Text(only.to_string()),
            all => Value::Text(Json::Array(all.iter().copied().cloned().collect()).to_string()),
        })
    })
}

/// A value as JSON: a text is a string, unless it is marked as JSON.
fn made(value: &Value, is_json: &Value) -> Result<Json, String> {
    Ok(match value {
        Value::Null => Json::Null,
        other if integer(is_json) == Some(IS_JSON) => document(other)?,
        // A truth value, which SQLite has none of.
        Value::Integer(i) if integer(is_json) == Some(2) => Json::Bool(*i != 0),
        Value::Integer(i) => Json::Number(i.to_string()),
        Value::Real(r) => Json::Number(print_double(*r)),
        other => Json::Text(utf8(other)?.into_owned()),
    })
}

fn set(args: &[Value]) -> Outcome {
    if matches!(args[0], Value::Null) {
        return Ok(Value::Null);
    }
    let how = integer(&args[1]).unwrap_or(3);
    let mut json = document(&args[0])?;
    for change in args[2..].chunks_exact(3) {
        let new = made(&change[1], &change[2])?;
        json.change(&path(&change[0])?, &mut |old| match old {
            Some(_) if how & 2 != 0 => Some(new.clone()),
            None if how & 1 != 0 => Some(new.clone()),
            old => old.cloned(),
        });
    }
    Ok(Value::Text(json.to_string()))
}

/// `mysql_json_append(document, path, value, is_json, …)`
fn append(args: &[Value]) -> Outcome {
    if matches!(args[0], Value::Null) {
        return Ok(Value::Null);
    }
    let mut json = document(&args[0])?;
    for change in args[1..].chunks_exact(3) {
        let new = made(&change[1], &change[2])?;
        json.change(&path(&change[0])?, &mut |old| match old? {
            Json::Array(all) => {
                let mut all = all.clone();
                all.push(new.clone());
                Some(Json::Array(all))
            }
            single => Some(Json::Array(vec![single.clone(), new.clone()])),
        });
    }
    Ok(Value::Text(json.to_string()))
}

/// Each row is a text and what it is sorted by. The directions begin with `d` for distinct texts, and have a
/// `+` or a `-` for each key.
fn joined(args: &[Value]) -> Outcome {
    let Json::Array(rows) = document(&args[0])? else {
        return Ok(Value::Null);
    };
    let directions = text(&args[2]).unwrap_or_default();
    let mut kept: Vec<(String, Vec<Json>)> = Vec::with_capacity(rows.len());
    for row in rows {
        let row = match row {
            Json::Text(inner) => Json::parse(&inner),
            other => Some(other),
        };
        if let Some(Json::Array(parts)) = row
            && let Some((Json::Text(text), keys)) = parts.split_first()
        {
            kept.push((text.clone(), keys.to_vec()));
        }
    }
    let ways: Vec<bool> = directions.bytes().skip(1).map(|way| way == b'-').collect();
    kept.sort_by(|(_, a), (_, b)| {
        let compared = a.iter().zip(b).zip(&ways).map(|((a, b), down)| {
            let order = a.sorted_against(b);
            if *down { order.reverse() } else { order }
        });
        compared
            .into_iter()
            .find(|order| order.is_ne())
            .unwrap_or(std::cmp::Ordering::Equal)
    });
    if directions.starts_with('d') {
        let mut seen = std::collections::HashSet::new();
        kept.retain(|(text, _)| seen.insert(text.to_lowercase()));
    } else if directions.starts_with('k') {
        let mut seen = std::collections::HashSet::new();
        kept.retain(|(_, keys)| seen.insert(keys.last().map(Json::to_string)));
    }
    if kept.is_empty() {
        return Ok(Value::Null);
    }
    let texts: Vec<String> = kept.into_iter().map(|(text, _)| text).collect();
    let separator = text(&args[1]).unwrap_or_default();
    if separator.len().saturating_mul(texts.len()) > TEXT_MAX {
        return Err(too_large());
    }
    Ok(Value::Text(texts.join(&separator)))
}

/// By RFC 7396: null takes a key away.
fn patched(to: Json, patch: Json) -> Json {
    let Json::Object(patch) = patch else {
        return patch;
    };
    let mut pairs = match to {
        Json::Object(pairs) => pairs,
        _ => Vec::new(),
    };
    for (key, new) in patch {
        let at = pairs.iter().position(|(known, _)| *known == key);
        let old = at.map_or(Json::Null, |at| pairs.remove(at).1);
        if new != Json::Null {
            pairs.push((key, patched(old, new)));
        }
    }
    Json::object(pairs)
}

#[cfg(test)]
mod tests {
    use crate::call;
    use crate::value::Value;

    const DOCUMENT: &str = r#"{"a": 1, "b": ["x", {"c": null}], "d": {"e": true}}"#;

    #[test]
    fn values_are_taken_out_with_and_without_quotes() {
        let get = |path: &str| call("mysql_json_extract", &[DOCUMENT.into(), path.into()]);
        assert_eq!(get("$.b[0]"), Value::from("\"x\""));
        assert_eq!(
            call("mysql_json_unquote", &[get("$.b[0]")]),
            Value::from("x")
        );
        assert_eq!(get("$.d.e"), Value::from("true"));
        assert_eq!(get("$.b[1].c"), Value::from("null"));
        assert_eq!(get("$.z"), Value::Null);
        assert_eq!(
            get("$.*"),
            Value::from(r#"[1, ["x", {"c": null}], {"e": true}]"#)
        );
    }

    #[test]
    fn a_document_is_changed_where_the_path_leads() {
        let set = |how: i64, path: &str| {
            call(
                "mysql_json_set",
                &[DOCUMENT.into(), how.into(), path.into(), 9.into(), 0.into()],
            )
        };
        let has =
            |value: Value, part: &str| value.as_text().is_some_and(|text| text.contains(part));
        assert!(has(set(3, "$.a"), r#""a": 9"#) && has(set(3, "$.f"), r#""f": 9"#));
        assert!(has(set(1, "$.a"), r#""a": 1"#) && !has(set(2, "$.f"), r#""f""#));
        let patched = call(
            "mysql_json_merge_patch",
            &[DOCUMENT.into(), r#"{"b": null, "d": {"e": 2}}"#.into()],
        );
        assert_eq!(patched, Value::from(r#"{"a": 1, "d": {"e": 2}}"#));
    }

    #[test]
    fn a_group_is_joined_in_its_order() {
        let rows = r#"[["b", 2], ["a", 10], ["B", 1], [null, 3]]"#;
        let join = |how: &str| call("mysql_joined", &[rows.into(), "-".into(), how.into()]);
        assert_eq!(join("a+"), Value::from("B-b-a"));
        assert_eq!(join("a-"), Value::from("a-b-B"));
        assert_eq!(join("d+"), Value::from("B-a"));
        assert_eq!(
            call("mysql_joined", &["[]".into(), ",".into(), "a".into()]),
            Value::Null
        );
    }

    #[test]
    fn containing_means_every_part() {
        let contains = |what: &str| call("mysql_json_contains", &[DOCUMENT.into(), what.into()]);
        assert_eq!(contains(r#"{"b": ["x"]}"#), Value::Integer(1));
        assert_eq!(contains(r#"{"b": "y"}"#), Value::Integer(0));
        assert!(matches!(contains("nope"), Value::Text(error) if error.starts_with("MySQL 3141")));
    }
}
