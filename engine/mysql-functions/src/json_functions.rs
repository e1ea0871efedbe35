//! `JSON_EXTRACT`, `JSON_CONTAINS`, `JSON_SET` and their like.

use super::binary::utf8;
use super::convert::{bytes, integer, print_double, text};
use super::json::lenient::{
    WILDCARD, is_foreign, is_foreign_scalar, is_no_path, or_null, unless_garbled,
    warns_of_wildcard, within,
};
use super::json::path::{self, Cell, Leg};
use super::json::search::search;
use super::json::{DEPTH_MAX, Json, quote};
use super::{Function, MANY, Outcome, TEXT_MAX, function, too_large, unless_null};
use crate::errors;
use crate::value::Value;

/// A value that is JSON already, when a call makes JSON of others: `mysql_json_array(1, '[2]', 0, 'x')`.
const IS_JSON: i64 = 1;
/// The marks of a datetime or a time, and the least of bytes, which are MySQL's numbers for their types.
const IS_TIME: i64 = 12;
const IS_BYTES: i64 = 15;
/// The marks of a BIT and a FLOAT, which are already in MySQL's form.
const IS_OPAQUE: i64 = 3;
const IS_FLOAT: i64 = 4;
/// Stops [`until_null`].
const IS_NULL: &str = "An argument is NULL";

pub(super) const FUNCTIONS: &[Function] = &[
    // A second argument asks for MySQL's doubles.
    function("mysql_json", (1, 2), |a| {
        unless_null(a, |a| {
            let mut json = document(&a[0])?;
            if a.len() == 2 {
                json.read_doubles();
            }
            Ok(Value::Text(json.to_string()))
        })
    }),
    function("mysql_json_valid", (1, 1), |a| {
        unless_null(a, |a| Ok(flag(document(&a[0]).is_ok())))
    }),
    function("mysql_json_extract", (2, MANY), |a| {
        or_null(a, extract(a), |before| {
            before.iter().skip(1).any(is_no_path)
        })
    }),
    function("mysql_json_unquote", (1, 1), |a| {
        unless_null(a, |a| {
            let text = utf8(&a[0])?;
            Ok(Value::Text(
                match text.starts_with('"').then(|| Json::parse(&text)) {
                    Some(Some(Json::Text(inner))) => inner,
                    Some(None) if text.len() > 1 && text.ends_with('"') => {
                        return Err(invalid_text());
                    }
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
        or_null(a, contains(a), |_| false)
    }),
    function("mysql_json_contains_path", (3, MANY), |a| {
        or_null(a, contains_path(a), |before| {
            before.get(1).is_some_and(|it| wants_all(it).is_err())
                || before.iter().skip(2).any(is_no_path)
        })
    }),
    function("mysql_json_length", (1, 2), |a| {
        or_null(a, length(a), |_| false)
    }),
    function("mysql_json_depth", (1, 1), |a| {
        with_document(a, |json| Ok(Value::Integer(json.depth() as i64)))
    }),
    function("mysql_json_pretty", (1, 1), |a| {
        with_document(a, |json| {
            let mut text = String::new();
            json.print_indented(0, &mut text).ok_or_else(too_large)?;
            Ok(Value::Text(text))
        })
    }),
    function("mysql_json_search", (4, MANY), search),
    function("mysql_json_keys", (1, 2), |a| {
        or_null(a, keys(a), |_| false)
    }),
    function("mysql_json_type", (1, 1), |a| {
        with_document(a, |json| match json {
            Json::Number(digits) if is_foreign(&a[0]) && !digits.contains('.') => {
                Ok("INTEGER".into())
            }
            other => Ok(other.kind().into()),
        })
    }),
    // mysql_json_set(document, how, path, value, is_json, …): 1 inserts, 2 replaces, 3 does both.
    function("mysql_json_set", (5, MANY), set),
    function("mysql_json_remove", (2, MANY), |a| {
        or_null(a, remove(a), |before| before.len() > 1)
    }),
    // These two take (document, path, value, is_json, …).
    function("mysql_json_append", (4, MANY), append),
    function("mysql_json_array_insert", (4, MANY), array_insert),
    function("mysql_json_array", (0, MANY), |a| {
        let as_mysql = needs_mysql_form(a.as_chunks().0);
        let all = a.as_chunks::<2>().0.iter().map(|pair| match as_mysql {
            true => placed(&pair[0], &pair[1], true),
            false => made(&pair[0], &pair[1]),
        });
        printed(&Json::Array(all.collect::<Result<_, _>>()?))
    }),
    function("mysql_json_object", (0, MANY), |a| {
        let pairs = a.as_chunks::<3>().0.iter().map(|pair| {
            string(&pair[0])?;
            let key = text(&pair[0]).ok_or_else(|| {
                errors::JSON_DOCUMENT_NULL_KEY
                    .text("JSON documents may not contain NULL member names.")
            })?;
            // Beside bytes, MariaDB garbles such a key.
            let value = match !key.is_ascii() && integer(&pair[2]) >= Some(IS_BYTES) {
                true => placed(&pair[1], &pair[2], true)?,
                false => made(&pair[1], &pair[2])?,
            };
            Ok((key.into_owned(), value))
        });
        printed(&Json::object(pairs.collect::<Result<_, String>>()?))
    }),
    // mysql_joined(rows, separator, directions, offset, count): GROUP_CONCAT with ORDER BY, DISTINCT or LIMIT.
    function("mysql_joined", (3, 5), joined),
    function("mysql_json_merge_patch", (2, MANY), |a| match a.len() {
        2 => or_null(a, merge_patch(a), <[_]>::is_empty),
        _ => merge_patch(a),
    }),
    function("mysql_json_merge", (2, MANY), |a| {
        until_null(|| {
            let mut json = document(&a[0])?;
            for next in &a[1..] {
                json = json.merged(document(next)?);
            }
            printed(&json)
        })
    }),
];

pub(crate) fn flag(on: bool) -> Value {
    Value::Integer(i64::from(on))
}

fn invalid_text() -> String {
    errors::INVALID_JSON_TEXT_IN_PARAM.text("Invalid JSON text in an argument of a function.")
}

pub(crate) fn document(value: &Value) -> Result<Json, String> {
    Json::parse(&given(value)?).ok_or_else(invalid_text)
}

/// Runs on the first argument.
pub(crate) fn with_document(args: &[Value], run: impl FnOnce(Json) -> Outcome) -> Outcome {
    until_null(|| match document(&args[0])? {
        json if is_foreign(&args[0]) => run(json),
        json => run(json.alone()),
    })
}

/// As in MySQL, a NULL ends a call only once the arguments before it have proved valid.
fn until_null(run: impl FnOnce() -> Outcome) -> Outcome {
    match run() {
        Err(error) if error == IS_NULL => Ok(Value::Null),
        other => other,
    }
}

/// The text of an argument, or [`IS_NULL`].
fn given(value: &Value) -> Result<std::borrow::Cow<'_, str>, String> {
    match value {
        Value::Null => Err(IS_NULL.into()),
        _ => utf8(value),
    }
}

/// A result, unless it could not be read again.
pub(crate) fn printed(json: &Json) -> Outcome {
    if json.depth() > DEPTH_MAX + 1 {
        return Err(
            errors::JSON_DOCUMENT_TOO_DEEP.text("The JSON document exceeds the maximum depth.")
        );
    }
    Ok(Value::Text(json.to_string()))
}

pub(crate) fn path(value: &Value) -> Result<Vec<Leg>, String> {
    path::read(&given(value)?)
        .ok_or_else(|| errors::INVALID_JSON_PATH.text("Invalid JSON path expression."))
}

fn single_path(value: &Value) -> Result<Vec<Leg>, String> {
    let legs = path(value)?;
    if legs.iter().any(Leg::is_wildcard) {
        return Err(errors::INVALID_JSON_PATH_WILDCARD.text(WILDCARD));
    }
    Ok(legs)
}

pub(crate) fn wants_all(value: &Value) -> Result<bool, String> {
    match given(value)?.to_ascii_lowercase().as_str() {
        word @ ("one" | "all") => Ok(word == "all"),
        _ => {
            Err(errors::JSON_BAD_ONE_OR_ALL_ARG
                .text("The oneOrAll argument must be 'one' or 'all'."))
        }
    }
}

fn contains(args: &[Value]) -> Outcome {
    with_document(args, |whole| {
        let whole = whole.alone();
        let wanted = document(&args[1])?.beside(&whole);
        let legs = within(&args[0], args.get(2).map_or(Ok(Vec::new()), path)?);
        if warns_of_wildcard(&legs) {
            return Ok(Value::Null);
        }
        Ok(match whole.along(&legs, true).pop() {
            None if !is_foreign(&args[0]) => Value::Null,
            found => flag(found.is_some_and(|json| json.contains(&wanted))),
        })
    })
}

fn contains_path(args: &[Value]) -> Outcome {
    with_document(args, |json| {
        let wants_all = wants_all(&args[1])?;
        if is_foreign(&args[0]) {
            args[2..].iter().try_for_each(|legs| path(legs).map(drop))?;
        }
        for legs in &args[2..] {
            if json.along(&within(&args[0], path(legs)?), true).is_empty() == wants_all {
                return Ok(flag(!wants_all));
            }
        }
        Ok(flag(wants_all))
    })
}

fn length(args: &[Value]) -> Outcome {
    with_document(args, |json| {
        let legs = within(&args[0], args.get(1).map_or(Ok(Vec::new()), path)?);
        let length = match &json.along(&legs, true)[..] {
            _ if is_foreign(&args[0]) && warns_of_wildcard(&legs) => return Ok(Value::Null),
            [] => return Ok(Value::Null),
            all if legs.iter().any(Leg::is_wildcard) => all.len(),
            [Json::Array(all)] => all.len(),
            [Json::Object(pairs)] => pairs.len(),
            _ => 1,
        };
        Ok(Value::Integer(length as i64))
    })
}

fn keys(args: &[Value]) -> Outcome {
    with_document(args, |json| {
        let legs = args.get(1).map_or(Ok(Vec::new()), path)?;
        Ok(match json.along(&legs, false).pop() {
            _ if warns_of_wildcard(&legs) => Value::Null,
            Some(Json::Object(pairs)) => {
                let keys = pairs.iter().map(|(key, _)| Json::Text(key.clone()));
                Value::Text(Json::Array(keys.collect()).to_string())
            }
            _ => Value::Null,
        })
    })
}

/// Several paths, or one that may lead to several places, give an array.
fn extract(args: &[Value]) -> Outcome {
    with_document(args, |json| {
        let (mut text, mut is_array) = (String::new(), args.len() > 2);
        for legs in &args[1..] {
            let legs = within(&args[0], path(legs)?);
            is_array |= legs.iter().any(Leg::is_wildcard);
            for found in json.along(&legs, true) {
                if text.len() > TEXT_MAX {
                    return Err(too_large());
                }
                text.push_str(if text.is_empty() { "" } else { ", " });
                found.print(&mut text);
            }
        }
        Ok(match is_array {
            _ if text.is_empty() => Value::Null,
            true => Value::Text(format!("[{text}]")),
            false => Value::Text(text),
        })
    })
}

fn string(value: &Value) -> Result<Json, String> {
    let refusal = |_| {
        errors::NOT_SUPPORTED_YET
            .text("A JSON string cannot hold bytes that are not UTF-8; use HEX() or TO_BASE64()")
    };
    Ok(Json::Text(utf8(value).map_err(refusal)?.into_owned()))
}

/// A value as JSON: a text is a string, unless it is marked as JSON.
pub(crate) fn made(value: &Value, is_json: &Value) -> Result<Json, String> {
    Ok(match value {
        Value::Null => Json::Null,
        other if matches!(integer(is_json), Some(IS_JSON | IS_FLOAT)) => document(other)?,
        // A truth value, which SQLite has none of.
        Value::Integer(i) if integer(is_json) == Some(2) => Json::Bool(*i != 0),
        Value::Integer(i) => Json::Number(i.to_string()),
        Value::Real(r) => Json::Number(print_double(*r)),
        other => string(other)?,
    })
}

/// A value as MariaDB puts it into a document. It reads `last` differently and garbles bytes beyond ASCII, so these
/// get MySQL's form.
fn placed(value: &Value, mark: &Value, as_mysql: bool) -> Result<Json, String> {
    Ok(match (value, mark.as_integer()) {
        (Value::Real(real), Some(0)) if as_mysql => Json::double(*real),
        (Value::Text(time), Some(IS_TIME)) if as_mysql => {
            let (whole, fraction) = time.split_once('.').unwrap_or((time, ""));
            Json::Text(format!("{whole}.{fraction:0<6}"))
        }
        (_, Some(kind @ IS_BYTES..))
            if bytes(value).is_some_and(|all| as_mysql || !all.is_ascii()) =>
        {
            let encoded = crate::named("mysql_to_base64")?.call(std::slice::from_ref(value))?;
            Json::Text(format!("base64:type{kind}:{}", utf8(&encoded)?))
        }
        _ => made(value, mark)?,
    })
}

/// True for values with their marks that all get MySQL's form: one has it, or MariaDB would garble a text beside bytes.
fn needs_mysql_form(all: &[[Value; 2]]) -> bool {
    let is_bytes = |[_, mark]: &[Value; 2]| mark.as_integer() >= Some(IS_BYTES);
    let is_wide =
        |it: &[Value; 2]| !is_bytes(it) && it[0].as_text().is_some_and(|text| !text.is_ascii());
    all.iter()
        .any(|[_, mark]| matches!(mark, Value::Integer(IS_OPAQUE | IS_FLOAT)))
        || (all.iter().any(is_bytes) && all.iter().any(is_wide))
}

/// `changes` are a path, a value and its mark, any number of times.
fn changed(
    original: &Value,
    changes: &[Value],
    apply: impl Fn(&mut Json, &[Leg], Json) -> Result<(), String>,
) -> Outcome {
    with_document(std::slice::from_ref(original), |mut json| {
        for [legs, value, mark] in changes.as_chunks().0 {
            let legs = single_path(legs)?;
            let from_end = legs
                .iter()
                .any(|leg| matches!(leg, Leg::Cell(Cell::FromEnd(_))));
            let new = match is_foreign(original) {
                true => made(value, mark)?,
                false => placed(value, mark, from_end || legs.is_empty())?,
            };
            apply(&mut json, &legs, new)?;
        }
        unless_garbled(original, printed(&json)?)
    })
}

fn set(args: &[Value]) -> Outcome {
    let how = integer(&args[1]).unwrap_or(3);
    changed(&args[0], &args[2..], |json, legs, new| {
        let legs = &match legs {
            _ if matches!(json, Json::Array(_)) => legs.to_vec(),
            // MariaDB's JSON_SET alone replaces a scalar there.
            [parent @ .., Leg::Cell(Cell::FromEnd(_))]
                if how == 3 && is_foreign_scalar(&args[0]) =>
            {
                within(&args[0], parent.to_vec())
            }
            _ => within(&args[0], legs.to_vec()),
        };
        match json.at(legs) {
            Some(old) if how & 2 != 0 => *old = new,
            None if how & 1 != 0 => json.add(legs, new),
            _ => {}
        }
        Ok(())
    })
}

fn append(args: &[Value]) -> Outcome {
    changed(&args[0], &args[1..], |json, legs, new| {
        match json.at(&within(&args[0], legs.to_vec())) {
            Some(array) => array.insert(Cell::FromStart(usize::MAX), new),
            None if is_foreign_scalar(&args[0]) => return Err(IS_NULL.into()),
            None => {}
        }
        Ok(())
    })
}

fn remove(args: &[Value]) -> Outcome {
    with_document(args, |mut json| {
        for legs in &args[1..] {
            match &single_path(legs)?[..] {
                [] => {
                    return Err(errors::JSON_VACUOUS_PATH
                        .text("The path expression '$' is not allowed in this context."));
                }
                legs => json.remove(legs),
            }
        }
        printed(&json)
    })
}

fn array_insert(args: &[Value]) -> Outcome {
    changed(&args[0], &args[1..], |json, legs, new| {
        let [parent @ .., Leg::Cell(cell)] = legs else {
            return Err(errors::INVALID_JSON_PATH_ARRAY_CELL
                .text("This JSON path must end in a cell of an array."));
        };
        if let Some(array @ Json::Array(_)) = json.at(parent) {
            array.insert(*cell, new);
        }
        Ok(())
    })
}

/// A patch that is no object replaces all that came before it, even NULL.
fn merge_patch(args: &[Value]) -> Outcome {
    let read = |arg: &Value| (*arg != Value::Null).then(|| document(arg)).transpose();
    let mut merged = read(&args[0])?;
    for next in &args[1..] {
        merged = match read(next)? {
            Some(patch @ Json::Object(_)) => merged.map(|merged| merged.patched(patch)),
            other => other,
        };
    }
    merged.as_ref().map_or(Ok(Value::Null), printed)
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
        if let Some(Json::Array(mut parts)) = row
            && !parts.is_empty()
            && let Json::Text(text) = parts.remove(0)
        {
            kept.push((text, parts));
        }
    }
    if directions.starts_with('d') {
        let mut seen = std::collections::HashSet::new();
        kept.retain(|(text, _)| seen.insert(text.to_lowercase()));
    } else if directions.starts_with('k') {
        let mut seen = std::collections::HashSet::new();
        kept.retain(|(_, keys)| seen.insert(keys.last().map(Json::to_string)));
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
    if kept.is_empty() {
        return Ok(Value::Null);
    }
    let limit = |at| usize::try_from(args.get(at).and_then(integer)?).ok();
    let texts: Vec<String> = kept
        .into_iter()
        .skip(limit(3).unwrap_or(0))
        .take(limit(4).unwrap_or(usize::MAX))
        .map(|(text, _)| text)
        .collect();
    let separator = text(&args[1]).unwrap_or_default();
    if separator.len().saturating_mul(texts.len()) > TEXT_MAX {
        return Err(too_large());
    }
    Ok(Value::Text(texts.join(&separator)))
}

#[cfg(test)]
#[path = "json_functions_tests.rs"]
mod tests;
