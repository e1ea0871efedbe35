//! What the tables of nodes, shards and databases share.

use comfy_table::presets::NOTHING;
use comfy_table::{Cell, CellAlignment, Table};
use serde_json::Value;

use super::compact::size;

/// No line is longer.
pub(super) const WIDTH: u16 = 80;

/// A sentence below the table, broken between words; what does not fit on the first line is set in.
pub(super) fn note(sentence: &str) -> String {
    let mut text = String::new();
    for line in sentence.lines() {
        text.push('\n');
        let mut width = 0;
        for word in line.split(' ') {
            let letters = word.chars().count() + 1;
            if width > 0 && width + letters > usize::from(WIDTH) {
                text += "\n ";
                width = 1;
            }
            if width > 0 {
                text.push(' ');
            }
            text += word;
            width += letters;
        }
    }
    text
}

/// A table without lines between its rows. The columns from `numbers` on are aligned to the right.
pub(super) fn table(heads: &[&str], numbers: usize) -> Table {
    let mut table = Table::new();
    table.load_style(NOTHING).set_header(heads);
    table.style_mut().header_separator.fill = Some('─');
    for column in table.column_iter_mut().skip(numbers) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}

pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn word(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(number) => number.to_string(),
        _ => "–".to_owned(),
    }
}

/// Writes a count with the singular or the plural of its noun.
pub(super) fn quantity(count: impl std::fmt::Display, one: &str, several: &str) -> String {
    let count = count.to_string();
    format!("{count} {}", if count == "1" { one } else { several })
}

pub(super) fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "–".to_owned(), |it| it.to_string())
}

pub(super) fn bytes(value: Option<u64>) -> Cell {
    Cell::new(or_dash(value.map(size)))
}

pub(super) fn rate(value: Option<f64>) -> Cell {
    Cell::new(match value {
        None => "–".to_owned(),
        Some(rate @ 0.05..9.95) => format!("{rate:.1}"),
        Some(rate) => format!("{rate:.0}"),
    })
}
