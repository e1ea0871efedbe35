//! The columns of a table as events show them: their types, and the values of exact numbers.

use tidegate_engine::functions::exact::Exact;
use tidegate_engine::functions::wide;
use tidegate_engine::schema::TableShape;
use tidegate_engine::{ReadView, Result, Value, ValueRef, names};
use tidegate_mysql_schema::definitions::{Definitions, TABLE};
use tidegate_sql::columns::declared_columns;
use tidegate_sql::forms;

/// A DECIMAL is padded to at most so many digits behind its point.
const SCALE_MAX: u32 = 30;

/// A column that is read.
pub(crate) struct Column {
    pub(crate) name: String,
    /// Its type in the table's text. Empty if it has none, or that was not read.
    pub(crate) declared: String,
    pub(crate) is_generated: bool,
}

/// How the numbers of a column are sent.
#[derive(Clone, Copy)]
pub(crate) enum Numbers {
    Stored,
    /// As strings, with at least so many digits behind the point.
    Decimal(u32),
    /// As integers, also those that are stored as blobs.
    Unsigned,
}

impl Column {
    /// How `decimals=true` sends it.
    pub(crate) fn numbers(&self) -> Numbers {
        let declared = self.declared.to_ascii_lowercase();
        let decimals = ["decimal", "numeric(", "numeric decimal"];
        if decimals.iter().any(|start| declared.starts_with(start)) {
            let scale = declared.split_once(',');
            let scale = scale.and_then(|(_, rest)| rest.split_once(')')?.0.parse::<u32>().ok());
            return Numbers::Decimal(scale.unwrap_or(0).min(SCALE_MAX));
        }
        match forms::mark(&declared) {
            Some("form2_unsigned") => Numbers::Unsigned,
            _ => Numbers::Stored,
        }
    }
}

impl Numbers {
    /// The JSON of a value, unless it is sent as it is stored. Nothing is rounded, so different keys stay different.
    pub(crate) fn json(self, value: ValueRef<'_>) -> Option<String> {
        match (self, value) {
            (Self::Decimal(scale), _) => {
                let number = match value {
                    ValueRef::Integer(number) => Exact::read(&number.to_string()),
                    ValueRef::Real(number) if number.is_finite() => Exact::of_double(number),
                    ValueRef::Blob(_) => wide::of_blob(&value.to_value()?)?,
                    _ => return None,
                };
                Some(format!("\"{}\"", number.print(scale.max(number.scale()))))
            }
            (Self::Unsigned, ValueRef::Blob(_)) => {
                let number = wide::unsigned_of_blob(&value.to_value()?)?;
                Some(format!("{{\"integer\":\"{number}\"}}"))
            }
            _ => None,
        }
    }
}

/// The stored columns, without their types. It needs no parser.
pub(crate) fn stored(shape: &TableShape) -> Vec<Column> {
    let column = |name: &String| Column {
        name: name.clone(),
        declared: String::new(),
        is_generated: false,
    };
    shape.columns.iter().map(column).collect()
}

/// All columns, in the table's order.
pub(crate) fn declared(
    view: &mut ReadView<'_>,
    table: &str,
    shape: &TableShape,
) -> Result<Vec<Column>> {
    let found = match declared_columns(&view.declared_text(table)?.unwrap_or_default()) {
        Ok(Some(found)) => Some(found),
        // The engine's parser does not read everything that clients may declare.
        _ => {
            let rows = schema_rows(view, table)?;
            let text = rows.first().and_then(|row| row[3].as_text());
            declared_columns(text.unwrap_or_default())?
        }
    };
    let columns = found.into_iter().flat_map(|(_, columns)| columns);
    let columns = columns.map(|column| {
        let stored = (shape.columns.iter()).find(|name| names::same(name, &column.name));
        Column {
            name: stored.cloned().unwrap_or(column.name),
            declared: column.declared,
            is_generated: stored.is_none(),
        }
    });
    Ok(columns.collect())
}

/// The same with MySQL's types, if a MySQL client has defined the table.
pub(crate) fn typed(
    view: &mut ReadView<'_>,
    table: &str,
    shape: &TableShape,
) -> Result<Vec<Column>> {
    let mut columns = declared(view, table, shape)?;
    // Any client can create a table of that name.
    let is_usable = |it: TableShape| {
        it.columns
            .starts_with(&["name", "definition"].map(String::from))
    };
    if !view.declared_shape(TABLE)?.is_some_and(is_usable) {
        return Ok(columns);
    }
    let sql = format!("SELECT name, definition FROM {TABLE} WHERE name = ? COLLATE NOCASE");
    let definition = view.query_all(&sql, &[table.into()])?;
    if !definition.is_empty() {
        let definitions = Definitions::read([&schema_rows(view, table)?, &definition]);
        for column in &mut columns {
            if let Some(known) = definitions
                .stored(table)
                .and_then(|it| it.find(&column.name))
            {
                column.declared = known.kind.text();
            }
        }
    }
    Ok(columns)
}

fn schema_rows(view: &mut ReadView<'_>, table: &str) -> Result<Vec<Vec<Value>>> {
    let sql = "SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE";
    view.query_all(sql, &[table.into()])
}
