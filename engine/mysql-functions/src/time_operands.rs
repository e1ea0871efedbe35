//! Functions that prepare a value for one that wants a date or a time.

use super::convert::text;
use super::dates::is_in_time_range;
use super::json::Json;
use super::time_arguments::{interval_seconds, or_null, print_seconds};
use super::{Function, Outcome, errors, function, read_date, unless_null, warnings};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_expect_time(value, is_day): the value, or an error if a comparison would warn of it.
    function("mysql_expect_time", (2, 2), |a| unless_null(a, expect)),
    // mysql_json_time(document, is_day): the string in it, if that is such a value. With 1 and not 2, a day
    // can also be a number, or have zeros.
    function("mysql_json_time", (2, 2), |a| unless_null(a, of_document)),
    // mysql_time_digits(string): its digits behind the second.
    function("mysql_time_digits", (1, 1), |a| {
        Ok(Value::Integer(
            read_date::fraction_digits(&text(&a[0]).unwrap_or_default()).into(),
        ))
    }),
    // mysql_seconds(string, factor): with no digits behind the point, or six.
    function("mysql_seconds", (2, 2), |a| {
        or_null(|| {
            Some(print_seconds(
                interval_seconds(&a[0])?
                    .saturating_mul(a[1].as_integer()?)
                    .max(-i64::MAX),
            ))
        })
    }),
];

fn is_time(value: &Value) -> bool {
    read_date::span_and_end(value)
        .is_some_and(|(span, is_whole)| is_whole && is_in_time_range(span))
}

fn expect(args: &[Value]) -> Outcome {
    let value = &args[0];
    let (kind, is_read) = match args[1] {
        Value::Integer(0) => ("time", is_time(value)),
        _ => (
            "datetime",
            read_date::as_compared(value).is_some_and(|read| read.is_whole),
        ),
    };
    is_read.then(|| value.clone()).ok_or_else(|| {
        let given = text(value).unwrap_or_default();
        errors::TRUNCATED_WRONG_VALUE.text(&format!("Incorrect {kind} value: '{given:.128}'"))
    })
}

fn of_document(args: &[Value]) -> Outcome {
    let is_day = args[1] != Value::Integer(0);
    let found = match Json::parse(&text(&args[0]).unwrap_or_default()) {
        Some(Json::Text(text)) if is_day || text.contains(':') => Value::Text(text),
        // As in MariaDB.
        Some(Json::Number(digits)) if args[1] == Value::Integer(1) => Value::Text(digits),
        _ => Value::Null,
    };
    let is_read = match is_day {
        true => read_date::moment(&found).is_some_and(|read| {
            read.is_whole
                && (args[1] == Value::Integer(1)
                    || (read.moment.month > 0 && read.moment.day > 0)
                    || read.moment.is_zero_date())
        }),
        false => is_time(&found),
    };
    if is_read {
        return Ok(found);
    }
    warnings::warn(errors::INVALID_JSON_VALUE_FOR_CAST, || {
        "Invalid JSON value for CAST to a date or a time".into()
    });
    Ok(Value::Null)
}
