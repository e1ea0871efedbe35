//! EXPLAIN FORMAT=JSON: the rows of the usual format, nested as MySQL nests them.

use tidegate_mysql_functions::json::Json;
use tidegate_sql::value::Value;

/// The members of a table, each with its place in a row.
const MEMBERS: [(&str, usize); 6] = [
    ("table_name", 2),
    ("access_type", 4),
    ("key", 6),
    ("key_length", 7),
    ("rows_examined_per_scan", 9),
    ("message", 11),
];

pub(super) fn document(rows: &[Vec<Value>]) -> String {
    let mut selects = rows.chunk_by(|a, b| a[0] == b[0]).map(members);
    let mut first = selects.next().unwrap_or_default();
    let others = Vec::from_iter(selects.map(|select| named("query_block", select)));
    if !others.is_empty() {
        first.push(("subqueries".into(), Json::Array(others)));
    }
    let mut text = String::new();
    named("query_block", first).print_indented(0, &mut text);
    text
}

fn members(select: &[Vec<Value>]) -> Vec<(String, Json)> {
    let table = |row: &Vec<Value>| {
        Vec::from_iter(
            MEMBERS
                .iter()
                .filter_map(|(name, at)| member(name, &row[*at])),
        )
    };
    let mut all = Vec::from_iter(member("select_id", &select[0][0]));
    all.push(match select {
        [only] => ("table".into(), Json::Object(table(only))),
        _ => {
            let tables = select.iter().map(|row| named("table", table(row)));
            ("nested_loop".into(), Json::Array(tables.collect()))
        }
    });
    all
}

fn member(name: &str, value: &Value) -> Option<(String, Json)> {
    let value = match value {
        Value::Integer(number) => Json::Number(number.to_string()),
        other => Json::Text(other.as_text()?.to_owned()),
    };
    Some((name.to_owned(), value))
}

fn named(name: &str, members: Vec<(String, Json)>) -> Json {
    Json::Object(vec![(name.to_owned(), Json::Object(members))])
}
