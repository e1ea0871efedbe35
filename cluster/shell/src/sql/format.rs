//! Rows as people and programs read them.

use comfy_table::presets::{ASCII_MARKDOWN, UTF8_FULL_CONDENSED};
use comfy_table::{CellAlignment, ContentArrangement, Table};
use tidegate_engine::Value;
use tidegate_engine::names::quote;

use super::client::Answer;
use super::values::{hex, literals, plain};
use super::{csv, spreadsheet};
use crate::terminal;

/// Bytes of a blob that a table shows.
const BLOB_SHOWN_MAX: usize = 32;
/// Characters that a column of a table on a terminal needs; with less, rows are shown as lines.
const COLUMN_CHARS_MIN: usize = 8;

/// How rows are shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Mode {
    /// Table; rows too wide for the terminal are shown as in `line`
    Table,
    /// One JSON array of objects per statement
    Json,
    /// Comma-separated values, with a header
    Csv,
    /// Tab-separated values, with a header
    Tabs,
    /// One column per line
    Line,
    /// Values separated by `|`, without a header
    List,
    /// INSERT statements
    Insert,
    /// Markdown table
    Markdown,
    /// CSV in which no text can start a formula; an apostrophe is put before such text.
    Spreadsheet,
}

/// Shows an answer's rows, with a line's end. Nothing for statements without columns. `table` is
/// what INSERT statements name.
pub fn rows(answer: &Answer, mode: Mode, table: &str) -> String {
    if answer.columns.is_empty() {
        return String::new();
    }
    match mode {
        Mode::Table => grid(answer),
        Mode::Json => json(answer),
        Mode::Csv => separated(answer, true, "\r\n", |values| csv::line(values, ',')),
        Mode::Spreadsheet => separated(answer, true, "\r\n", spreadsheet::line),
        Mode::Tabs => separated(answer, true, "\n", |values| csv::line(values, '\t')),
        Mode::List => separated(answer, false, "\n", |values| joined(values, "|")),
        Mode::Line => lines(answer),
        Mode::Insert => insert(answer, table),
        Mode::Markdown => markdown(answer),
    }
}

fn grid(answer: &Answer) -> String {
    let mut table = Table::new();
    table.load_style(UTF8_FULL_CONDENSED);
    table.set_content_arrangement(ContentArrangement::Dynamic);
    // Known on a terminal only.
    let width = table.width().map_or(usize::MAX, usize::from);
    if answer.columns.len().saturating_mul(COLUMN_CHARS_MIN) > width {
        return lines(answer);
    }
    table.set_header(answer.columns.iter().map(|name| visible(name)));
    for row in &answer.rows {
        table.add_row(row.iter().map(cell));
    }
    for (index, column) in table.column_iter_mut().enumerate() {
        let number = |row: &Vec<Value>| {
            matches!(row[index], Value::Integer(_) | Value::Real(_) | Value::Null)
        };
        if answer.rows.iter().all(number) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    format!("{table}\n")
}

fn cell(value: &Value) -> String {
    match value {
        Value::Null => "NULL".to_owned(),
        Value::Text(text) => visible(text),
        Value::Blob(bytes) if bytes.len() > BLOB_SHOWN_MAX => {
            let start = hex(&bytes[..BLOB_SHOWN_MAX]);
            format!("{}…' {} bytes", start.trim_end_matches('\''), bytes.len())
        }
        value => plain(value),
    }
}

/// Text for a cell, whose width must be known.
fn visible(text: &str) -> String {
    let picture = |c: char| match c {
        '\n' => c,
        '\t' => ' ',
        c => terminal::picture(c),
    };
    text.chars().map(picture).collect()
}

/// Integers beyond 2^53 and infinities have no exact JSON number: they become strings. Columns
/// keep their order.
fn json(answer: &Answer) -> String {
    const EXACT: i64 = 1 << 53;
    let value = |value: &Value| match value {
        Value::Null => serde_json::Value::Null,
        Value::Integer(i) if (-EXACT..=EXACT).contains(i) => (*i).into(),
        Value::Real(r) if r.is_finite() => (*r).into(),
        other => plain(other).into(),
    };
    let row = |row: &Vec<Value>| {
        let pairs = answer.columns.iter().zip(row).map(|(column, cell)| {
            let column = serde_json::Value::from(column.as_str());
            format!("{column}:{}", value(cell))
        });
        format!("{{{}}}", pairs.collect::<Vec<_>>().join(","))
    };
    let rows: Vec<String> = answer.rows.iter().map(row).collect();
    format!("[{}]\n", rows.join(",\n"))
}

fn separated(
    answer: &Answer,
    with_head: bool,
    end: &str,
    line: impl Fn(&[Value]) -> String,
) -> String {
    let head: Vec<Value> = answer.columns.iter().map(|c| c.as_str().into()).collect();
    let head = with_head.then_some(&head);
    let rows = head.into_iter().chain(&answer.rows);
    rows.map(|row| line(row) + end).collect()
}

fn joined(values: &[Value], between: &str) -> String {
    let values: Vec<String> = values.iter().map(plain).collect();
    values.join(between)
}

fn lines(answer: &Answer) -> String {
    let width = answer.columns.iter().map(|c| c.chars().count()).max();
    let width = width.unwrap_or_default();
    let mut text = String::new();
    for row in &answer.rows {
        for (column, value) in answer.columns.iter().zip(row) {
            text += &format!("{column:>width$} = {}\n", plain(value));
        }
        text.push('\n');
    }
    text
}

fn insert(answer: &Answer, table: &str) -> String {
    let table = quote(table);
    let rows = answer.rows.iter();
    rows.map(|row| format!("INSERT INTO {table} VALUES({});\n", literals(row)))
        .collect()
}

fn markdown(answer: &Answer) -> String {
    let safe = |text: String| text.replace('|', "\\|").replace('\n', "<br>");
    let mut table = Table::new();
    table.load_style(ASCII_MARKDOWN);
    table.set_header(answer.columns.iter().map(|name| safe(visible(name))));
    for row in &answer.rows {
        table.add_row(row.iter().map(|value| safe(cell(value))));
    }
    format!("{table}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer() -> Answer {
        Answer {
            columns: vec!["id".into(), "an, other".into()],
            rows: vec![
                vec![Value::Integer(1), Value::from("a,\"b\"")],
                vec![Value::Integer(i64::MAX), Value::Null],
            ],
            changes: 0,
        }
    }

    #[test]
    fn json_keeps_large_integers_exact_and_columns_in_order() {
        assert_eq!(
            rows(&answer(), Mode::Json, ""),
            "[{\"id\":1,\"an, other\":\"a,\\\"b\\\"\"},\n\
             {\"id\":\"9223372036854775807\",\"an, other\":null}]\n"
        );
    }

    #[test]
    fn what_is_separated_quotes_what_needs_it() {
        let csv = "id,\"an, other\"\r\n1,\"a,\"\"b\"\"\"\r\n9223372036854775807,\r\n";
        assert_eq!(rows(&answer(), Mode::Csv, ""), csv);
        let tabs = "id\tan, other\n1\t\"a,\"\"b\"\"\"\n9223372036854775807\t\n";
        assert_eq!(rows(&answer(), Mode::Tabs, ""), tabs);
        let list = "1|a,\"b\"\n9223372036854775807|\n";
        assert_eq!(rows(&answer(), Mode::List, ""), list);
    }

    #[test]
    fn insert_statements_name_the_table() {
        let text = rows(&answer(), Mode::Insert, "a\"b");
        assert!(text.starts_with("INSERT INTO \"a\"\"b\" VALUES(1,'a,\"b\"');\n"));
    }

    #[test]
    fn a_table_gives_a_terminal_no_orders_and_no_endless_blobs() {
        assert_eq!(cell(&Value::from("\u{1b}[2J\u{9b}\t.")), "␛[2J␡ .");
        let long = cell(&Value::Blob(vec![0; 5_000]));
        assert!(
            long.ends_with("00…' 5000 bytes") && long.len() < 100,
            "{long}"
        );
        assert_eq!(cell(&Value::Blob(vec![1])), "x'01'");
    }
}
