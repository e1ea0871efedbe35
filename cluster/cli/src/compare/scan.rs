//! Reads every row of a table, in ranges of its key.

use std::cell::Cell;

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
    /// The rows that both servers have sent.
    read: &'a Cell<u64>,
}

impl<'a> Scan<'a> {
    pub fn new(
        layout: &'a Layout,
        columns: &[String],
        round_floats: bool,
        read: &'a Cell<u64>,
    ) -> Self {
        let mut items = Vec::from_iter(columns.iter().map(|name| match layout.kind_of(name) {
            // A server prints only six digits of a FLOAT, but all of a DOUBLE.
            "float" if !round_floats => format!("CAST({} AS DOUBLE)", quoted(name)),
            _ => quoted(name),
        }));
        if items.is_empty() {
            items.push("1".to_owned());
        }
        let is_real = |at: &usize| matches!(layout.kind_of(&columns[*at]), "float" | "double");
        Self {
            layout,
            select: format!("SELECT {} FROM {}", items.join(", "), layout.table),
            reals: (0..columns.len()).filter(is_real).collect(),
            read,
        }
    }

    /// Returns the number of rows. It must equal the table's count, so that no row can hide between two ranges.
    /// A table without a count is therefore read as one streamed result.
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
                    self.respell_reals(row);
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

    fn respell_reals(&self, row: &mut Fields) {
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
