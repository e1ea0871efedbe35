//! Tests of the JSON functions.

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
    let has = |value: Value, part: &str| value.as_text().is_some_and(|text| text.contains(part));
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
    assert_eq!(join("d+"), Value::from("b-a"));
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
