//! Reads every row of a table, in ranges of its key.

use std::cell::Cell;

use super::json;
use super::layout::{Layout, quoted};
use super::server::{Fields, Server};
use crate::Failure;

/// A range holds so many rows, and those that share the first key column with its last row.
const RANGE_ROWS: usize = 10_000;

pub(super) struct Scan<'a> {
    layout: &'a Layout,
    select: String,
    /// The places of floating-point columns, whose exponents each server spells in its own way.
    reals: Vec<usize>,
    /// The places of the columns that are JSON on both servers.
    documents: Vec<usize>,
    /// The rows that both servers have sent.
    read: &'a Cell<u64>,
}

impl<'a> Scan<'a> {
    pub fn new(
        layout: &'a Layout,
        other: &Layout,
        columns: &[String],
        round_floats: bool,
        read: &'a Cell<u64>,
    ) -> Self {
        let mut items = Vec::from_iter(columns.iter().map(|name| match layout.kind_of(name) {
            // A server prints only six digits of a FLOAT, but all of a DOUBLE. MySQL 5.7 has no CAST to that.
            "float" if !round_floats => format!("{} + 0e0", quoted(name)),
            _ => quoted(name),
        }));
        if items.is_empty() {
            items.push("1".to_owned());
        }
        let is_real = |at: &usize| matches!(layout.kind_of(&columns[*at]), "float" | "double");
        let is_json = |at: &usize| {
            [layout, other]
                .iter()
                .all(|it| it.kind_of(&columns[*at]) == "json")
        };
        Self {
            layout,
            select: format!("SELECT {} FROM {}", items.join(", "), layout.table),
            reals: (0..columns.len()).filter(is_real).collect(),
            documents: (0..columns.len()).filter(is_json).collect(),
            read,
        }
    }

    /// Returns the number of rows. It must equal the table's count, if that is known.
    pub async fn run(
        &self,
        server: &mut Server,
        mut take: impl FnMut(&Fields),
    ) -> Result<u64, Failure> {
        let (mut after, mut rows) = ("TRUE".to_owned(), 0);
        loop {
            let end = self.end_of_range(server, &after).await?;
            let mut sql = format!("{} WHERE {after}", self.select);
            sql.extend(
                end.iter()
                    .map(|(column, value)| format!(" AND {column} <= {value}")),
            );
            let before = rows;
            server
                .each_row(&sql, &mut |row| {
                    self.respell_numbers(row);
                    take(row);
                    rows += 1;
                    self.read.set(self.read.get() + 1);
                })
                .await?;
            let Some((column, value)) = end else {
                break;
            };
            if rows - before < RANGE_ROWS as u64 {
                let table = &self.layout.table;
                return Err(server.failure(format!(
                    "a range of {table} has lost rows; stop its writers, and compare again"
                )));
            }
            after = format!("{column} > {value}");
        }
        if let Some(counted) = self.layout.rows.filter(|counted| *counted != rows) {
            let table = &self.layout.table;
            return Err(server.failure(format!("{table} gave {rows} rows after a count of {counted}; stop its writers, and compare again")));
        }
        Ok(rows)
    }

    /// Returns the key's first column and its last value in the next range, or `None` if that range takes all the rest.
    async fn end_of_range(
        &self,
        server: &mut Server,
        after: &str,
    ) -> Result<Option<(String, String)>, Failure> {
        let Layout {
            table,
            key,
            is_ordered,
            rows,
            ..
        } = self.layout;
        let Some(name) = key
            .first()
            .filter(|_| *is_ordered && rows.is_none_or(|rows| rows > RANGE_ROWS as u64))
        else {
            return Ok(None);
        };
        let (column, mut end) = (quoted(name), None);
        let sql = format!(
            "SELECT {column} FROM {table} WHERE {after} ORDER BY {column} LIMIT 1 OFFSET {}",
            RANGE_ROWS - 1
        );
        server
            .each_row(&sql, &mut |row| end = row[0].take())
            .await?;
        let end = end.and_then(|value| literal(self.layout.kind_of(name), &value));
        Ok(end.map(|value| (column, value)))
    }

    fn respell_numbers(&self, row: &mut Fields) {
        for at in &self.documents {
            row[*at] = row[*at].as_deref().map(json::respelled);
        }
        for at in &self.reals {
            let text = row[*at]
                .as_deref()
                .and_then(|bytes| str::from_utf8(bytes).ok());
            if let Some(real) = text.and_then(|text| text.parse::<f64>().ok()) {
                // The addition makes the two zeros one.
                row[*at] = Some(format!("{:?}", real + 0.0).into_bytes());
            }
        }
    }
}

/// Returns `None` for a type that does not compare with its printed values in the order of its index, such as ENUM.
fn literal(kind: &str, value: &[u8]) -> Option<String> {
    match kind {
        "tinyint" | "smallint" | "mediumint" | "int" | "bigint" | "decimal" => {
            let is_number = value.iter().all(|byte| b"-.0123456789".contains(byte));
            is_number.then(|| String::from_utf8_lossy(value).into_owned())
        }
        "char" | "varchar" | "date" | "datetime" | "timestamp" => {
            let text = str::from_utf8(value).ok()?;
            Some(format!(
                "'{}'",
                text.replace('\\', "\\\\").replace('\'', "''")
            ))
        }
        "binary" | "varbinary" => Some(format!("X'{}'", hex::encode(value))),
        _ => None,
    }
}
