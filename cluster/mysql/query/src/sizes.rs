//! Row counts, sizes and the next id in SHOW TABLE STATUS and `information_schema.TABLES`.
//!
//! As in MySQL, they are estimates that cost little however large a table is. A small table is counted. A larger one is
//! taken to fill its range of row ids as densely as its first rows do.

use tidegate_mysql_schema::catalogue::Listing;
use tidegate_mysql_schema::definition::Table;
use tidegate_sql::names;

use super::Translator;
use super::scope::row_id;

const COUNTED_ROWS_MAX: usize = 2_000;
/// Rows whose lengths are averaged.
const SAMPLED_ROWS: usize = 10;
/// Further tables report 0. Each takes three of the 1,000 table reads that the statement gate allows.
const TABLES_MAX: usize = 300;
/// Further columns do not count.
const COLUMNS_MAX: usize = 40;
/// InnoDB's page, of which an empty table has one.
const PAGE_BYTES: usize = 16_384;

/// False for a query that certainly reads none of these columns. Most ask only for names.
pub(super) fn may_ask_for_sizes(shape: &str) -> bool {
    let shape = shape.to_ascii_lowercase().replace("(*)", "");
    [
        "*",
        "table_rows",
        "data_length",
        "avg_row_length",
        "auto_increment",
    ]
    .iter()
    .any(|word| shape.contains(word))
}

impl Translator<'_> {
    /// The SELECT of such a listing, with the numbers in the place of its zeros.
    pub(super) fn with_sizes(&self, listing: &Listing, sql: &str) -> String {
        let is_name = |(name, _): &(String, _)| matches!(name.as_str(), "Name" | "TABLE_NAME");
        let at = listing.columns.iter().position(is_name).unwrap_or_default();
        let name = format!("\"_\".{}", names::quote(&listing.columns[at].0));
        let tables = listing
            .rows
            .iter()
            .filter_map(|row| self.context.definitions.lasting(row[at].as_text()?));
        let tables = Vec::from_iter(tables.take(TABLES_MAX));
        if tables.is_empty() {
            return sql.to_owned();
        }
        let of_each = |measure: fn(&Table) -> String| {
            let cases = tables.iter().map(|table| {
                format!(
                    " WHEN {} THEN ({})",
                    names::literal(&table.name),
                    measure(table)
                )
            });
            format!("CASE {name}{} END", String::from_iter(cases))
        };
        let has_sequences = tables.iter().any(|table| table.auto_increment().is_some());
        let items = listing.columns.iter().map(|(column, _)| {
            let measured = match column.to_ascii_uppercase().as_str() {
                "ROWS" | "TABLE_ROWS" => "mysql_rows".to_owned(),
                "AVG_ROW_LENGTH" => "mysql_length".to_owned(),
                "DATA_LENGTH" => {
                    format!("(mysql_rows * mysql_length / {PAGE_BYTES} + 1) * {PAGE_BYTES}")
                }
                "AUTO_INCREMENT" if has_sequences => {
                    format!("(SELECT s.seq + 1 FROM sqlite_sequence AS s WHERE s.name = {name})")
                }
                _ => return names::quote(column),
            };
            format!("coalesce({measured}, {0}) AS {0}", names::quote(column))
        });
        format!(
            "SELECT {} FROM (SELECT *, {} AS mysql_rows, {} AS mysql_length FROM ({sql}) AS \"_\") AS \"_\"",
            Vec::from_iter(items).join(", "),
            of_each(rows_of),
            of_each(row_length_of)
        )
    }
}

/// A query for the number of its rows.
pub fn rows_of(table: &Table) -> String {
    let (name, id) = (names::quote(&table.name), row_id(table));
    format!(
        "SELECT CASE WHEN count(*) < {COUNTED_ROWS_MAX} THEN count(*) ELSE CAST(min(1e12, count(*) * \
         (max(last) * 1.0 - min(id) + 1) / (max(id) * 1.0 - min(id) + 1)) AS INTEGER) END \
         FROM (SELECT {id} AS id FROM {name} ORDER BY 1 LIMIT {COUNTED_ROWS_MAX}), \
         (SELECT {id} AS last FROM {name} ORDER BY 1 DESC LIMIT 1)"
    )
}

fn row_length_of(table: &Table) -> String {
    let columns = table.columns.iter().take(COLUMNS_MAX);
    let lengths =
        columns.map(|column| format!("coalesce(octet_length({}), 0)", names::quote(&column.name)));
    format!(
        "SELECT CAST(coalesce(avg(n), 0) AS INTEGER) FROM (SELECT {} AS n FROM {} LIMIT {SAMPLED_ROWS})",
        Vec::from_iter(lengths).join(" + "),
        names::quote(&table.name)
    )
}
