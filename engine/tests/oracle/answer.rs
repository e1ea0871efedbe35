//! Answers, and when two of them are the same.

use tidegate_engine::Value;

/// What came of a statement.
#[derive(Debug, Clone)]
pub enum Answer {
    Rows(Vec<Vec<Value>>),
    /// Refused by the statement gate, for this reason.
    Refused(&'static str),
    /// It took too long.
    Late,
    Failed(String),
}

/// An answer with the names of its columns.
pub type Named = (Answer, Vec<String>);

impl Answer {
    pub fn is_ok(&self) -> bool {
        matches!(self, Self::Rows(_))
    }

    /// One line for a report.
    pub fn told(&self) -> String {
        let text = match self {
            Self::Rows(rows) => rows
                .iter()
                .map(|row| told(row))
                .collect::<Vec<_>>()
                .join(" "),
            Self::Refused(reason) => format!("refused: {reason}"),
            Self::Late => "too late".to_owned(),
            Self::Failed(message) => format!("error: {message}"),
        };
        match text.char_indices().nth(600) {
            Some((end, _)) => format!("{}…", &text[..end]),
            None => text,
        }
    }
}

fn told(row: &[Value]) -> String {
    let values = row.iter().map(|value| match value {
        Value::Null => "NULL".to_owned(),
        Value::Integer(number) => number.to_string(),
        Value::Real(number) => format!("{number:?}"),
        Value::Text(text) => format!("'{text}'"),
        Value::Blob(bytes) => format!("x{bytes:02x?}"),
    });
    format!("({})", values.collect::<Vec<_>>().join(", "))
}

/// The same values of the same storage classes, in the same order where that counts.
pub fn is_same(ours: &[Vec<Value>], theirs: &[Vec<Value>], ordered: bool) -> bool {
    let rows = |rows: &[Vec<Value>]| {
        let mut rows: Vec<Vec<String>> = rows
            .iter()
            .map(|row| row.iter().map(key).collect())
            .collect();
        if !ordered {
            rows.sort();
        }
        rows
    };
    ours.len() == theirs.len() && rows(ours) == rows(theirs)
}

/// The same rows, in an order that differs only between equal numbers such as 1 and 1.0, which no ORDER BY tells apart.
pub fn differ_in_ties(ours: &[Vec<Value>], theirs: &[Vec<Value>]) -> bool {
    is_same(ours, theirs, false) && is_same_as(as_real, ours, theirs, true)
}

/// The same after a change to each value.
pub fn is_same_as(
    change: fn(&Value) -> Value,
    ours: &[Vec<Value>],
    theirs: &[Vec<Value>],
    ordered: bool,
) -> bool {
    let changed = |rows: &[Vec<Value>]| -> Vec<Vec<Value>> {
        let rows = rows.iter().map(|row| row.iter().map(change).collect());
        rows.collect()
    };
    is_same(&changed(ours), &changed(theirs), ordered)
}

fn as_real(value: &Value) -> Value {
    match value {
        Value::Integer(number) => Value::Real(*number as f64),
        other => other.clone(),
    }
}

/// A real for each number, also for one in a text.
pub fn as_number(value: &Value) -> Value {
    let number = value.as_text().and_then(|text| text.parse().ok());
    number.map_or_else(|| as_real(value), Value::Real)
}

pub fn in_lower_case(value: &Value) -> Value {
    let text = value.as_text().map(str::to_lowercase);
    text.map_or_else(|| value.clone(), Value::Text)
}

/// Reals to eleven digits, because the order in which they were added up is nobody's promise; the
/// sign of zero is lost in SQLite's files.
fn key(value: &Value) -> String {
    match value {
        Value::Real(number) if *number == 0.0 => "r0".to_owned(),
        Value::Real(number) => format!("r{number:.10e}"),
        Value::Text(text) => format!("t{text}"),
        other => format!("{other:?}"),
    }
}
