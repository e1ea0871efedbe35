//! What MySQL tells of itself: SHOW, DESCRIBE, `information_schema`.
//!
//! All of it is made of the definitions, as small tables of values. SHOW gives one to the client; with a WHERE,
//! or in a query on `information_schema`, it becomes a subquery over JSON, so that any condition, join and
//! sum works on it.

mod columns;
pub mod description;
mod estimates;
mod json_plan;
mod keys;
mod lists;
mod log_tables;
pub mod processes;
mod programs;
pub mod query_plan;
pub mod schema;
pub mod show;
pub mod tables;

use tidegate_mysql_functions::json::quote;
use tidegate_sql::names;
use tidegate_sql::value::Value;

use super::column_type::{Class, kind_of};
use super::types::Column;

/// A table of values.
#[derive(Debug, Clone, Default)]
pub struct Listing {
    /// Names, and what the values are.
    pub columns: Vec<(String, Class)>,
    /// One value a column.
    pub rows: Vec<Vec<Value>>,
}

impl Listing {
    /// Without rows. A name that begins with `#` is a number's.
    pub fn new(names: &str) -> Self {
        let columns = names
            .split_ascii_whitespace()
            .map(|name| match name.strip_prefix('#') {
                Some(name) => (name.to_owned(), Class::Integer),
                None => (name.to_owned(), Class::Text),
            });
        Self {
            columns: columns.collect(),
            rows: Vec::new(),
        }
    }

    /// With this row, too.
    pub fn push(&mut self, row: Vec<Value>) {
        debug_assert_eq!(row.len(), self.columns.len());
        self.rows.push(row);
    }

    /// True for a list of tables with their sizes, which only the engine knows.
    pub fn has_sizes(&self) -> bool {
        self.columns
            .iter()
            .any(|(name, _)| names::same(name, "AUTO_INCREMENT"))
    }

    /// The columns as the client sees them.
    pub fn wire_columns(&self) -> Vec<Column> {
        let column = |(name, class): &(String, Class)| Column {
            name: name.clone(),
            kind: kind_of(*class),
            table: String::new(),
            original_table: String::new(),
            original_name: String::new(),
        };
        self.columns.iter().map(column).collect()
    }

    /// All rows as one JSON array of arrays.
    pub fn json(&self) -> String {
        let mut json = String::from("[");
        for (at, row) in self.rows.iter().enumerate() {
            json.push_str(if at > 0 { ",[" } else { "[" });
            for (at, value) in row.iter().enumerate() {
                json.push_str(if at > 0 { "," } else { "" });
                match value {
                    Value::Integer(number) => json.push_str(&number.to_string()),
                    Value::Text(text) => quote(text, &mut json),
                    _ => json.push_str("null"),
                }
            }
            json.push(']');
        }
        json + "]"
    }

    /// The SELECT that gives these rows, when `bound` is their JSON.
    pub fn select(&self, bound: &str) -> String {
        let column = |(at, (name, _)): (usize, &(String, Class))| {
            format!("json_extract(value, '$[{at}]') AS {}", names::quote(name))
        };
        let columns: Vec<String> = self.columns.iter().enumerate().map(column).collect();
        format!("SELECT {} FROM json_each({bound})", columns.join(", "))
    }
}

/// Text, or NULL for nothing.
fn some(text: Option<&str>) -> Value {
    text.map_or(Value::Null, Value::from)
}

fn number(number: usize) -> Value {
    Value::Integer(i64::try_from(number).unwrap_or(i64::MAX))
}
