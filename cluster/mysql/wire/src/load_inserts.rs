//! Writes the rows of a LOAD DATA as INSERT statements, in the dialect of shapes.

use tidegate_mysql_functions::{errors, latin1};
use tidegate_mysql_schema::quoting::{put_name, put_string};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::Value;
use tidegate_sql::names::same;

use super::delimited::Row;
use super::load_data::{Load, Part, Target};
use super::words::each_word;

/// A statement is full with this many values, or this many bytes.
const VALUES_MAX: usize = 2_000;
const BYTES_MAX: usize = 128 << 10;
/// A line of the file, or a row with its SET, that is longer fails the load.
pub const ROW_BYTES_MAX: usize = 16 << 20;

/// The statement under construction.
pub struct Inserts<'a> {
    load: &'a Load,
    is_latin1: bool,
    width: usize,
    columns: Vec<Filled>,
    head: Vec<u8>,
    text: Vec<u8>,
    rows: usize,
}

/// A column that takes a field.
struct Filled {
    field: usize,
    is_binary: bool,
    /// The column's value in a line that is too short.
    missing: &'static str,
}

impl<'a> Inserts<'a> {
    /// `described` holds the rows of SHOW COLUMNS, and `charset` is that of the file.
    pub fn new(
        load: &'a Load,
        described: &[Vec<Value>],
        charset: &str,
    ) -> Result<Self, MysqlError> {
        super::charsets::check_name(charset)?;
        let mut targets = load.targets.clone();
        if targets.is_empty() {
            let listed = described
                .iter()
                .filter(|it| !cell(it, 5).contains("INVISIBLE"));
            targets.extend(listed.map(|it| Target::Column(cell(it, 0).to_owned())));
        }
        let (mut columns, mut names) = (Vec::new(), Vec::new());
        for (field, target) in targets.iter().enumerate() {
            let Target::Column(name) = target else {
                continue;
            };
            let Some(column) = described.iter().find(|it| same(cell(it, 0), name)) else {
                return Err(MysqlError::of(
                    errors::BAD_FIELD,
                    format!("Unknown column '{name}' in 'field list'"),
                ));
            };
            if !is_overwritten(load, name)? && !cell(column, 5).contains(" GENERATED") {
                columns.push(Filled::new(field, column));
                names.push(name);
            }
        }
        let verb = if load.replaces {
            "REPLACE"
        } else {
            "INSERT IGNORE"
        };
        let mut head = format!("{verb} INTO {} (", load.table).into_bytes();
        for name in names.into_iter().chain(load.sets.iter().map(|set| &set.0)) {
            put_name(&mut head, name.as_bytes());
            head.push(b',');
        }
        close(&mut head);
        head.extend_from_slice(b" VALUES ");
        Ok(Self {
            load,
            is_latin1: same(charset, "latin1"),
            width: targets.len(),
            columns,
            head,
            text: Vec::new(),
            rows: 0,
        })
    }

    /// Returns the number of fields that a line should have.
    pub fn width(&self) -> usize {
        self.width
    }

    /// Adds a row, and tells whether the statement is full.
    pub fn add(&mut self, row: &Row) -> Result<bool, MysqlError> {
        let out = &mut self.text;
        let start = out.len();
        out.extend_from_slice(if self.rows == 0 {
            self.head.as_slice()
        } else {
            b",".as_slice()
        });
        out.push(b'(');
        for column in &self.columns {
            match column.field < row.fields.len() {
                true => put_field(out, row, column.field, self.is_latin1 && !column.is_binary),
                false => out.extend_from_slice(column.missing.as_bytes()),
            }
            out.push(b',');
        }
        for (_, parts) in &self.load.sets {
            for part in parts {
                match part {
                    Part::Text(text) => out.extend_from_slice(text.as_bytes()),
                    Part::Field(at) => {
                        out.push(b'(');
                        put_field(out, row, *at, self.is_latin1);
                        out.push(b')');
                    }
                }
                check_length(out.len() - start)?;
            }
            out.push(b',');
        }
        close(out);
        self.rows += 1;
        // An expression becomes several times as much SQL as a value.
        let values = self.width + 8 * self.load.sets.iter().map(|set| set.1.len()).sum::<usize>();
        Ok(self.rows * values >= VALUES_MAX || self.text.len() >= BYTES_MAX)
    }

    /// Takes the statement, which is empty without rows.
    pub fn take(&mut self) -> Vec<u8> {
        self.rows = 0;
        std::mem::take(&mut self.text)
    }
}

/// Refuses a row of more than [`ROW_BYTES_MAX`].
pub fn check_length(bytes: usize) -> Result<(), MysqlError> {
    if bytes <= ROW_BYTES_MAX {
        return Ok(());
    }
    let message = "A row of LOAD DATA may have 16 MiB: check LINES TERMINATED BY and ENCLOSED BY";
    Err(MysqlError::of(errors::CAPACITY_EXCEEDED, message))
}

impl Filled {
    fn new(field: usize, column: &[Value]) -> Self {
        let kind = cell(column, 1).split(['(', ' ']).next().unwrap_or_default();
        let is = |endings: &[&str]| endings.iter().any(|it| kind.ends_with(*it));
        let (is_binary, is_nullable) = (is(&["binary", "blob", "bit"]), cell(column, 2) == "YES");
        let missing = match kind {
            _ if is_nullable && column.get(4) == Some(&Value::Null) => "NULL",
            "timestamp" if !is_nullable => "NOW()",
            "json" => "'null'",
            _ if is_binary || is(&["char", "text", "enum", "set"]) => "''",
            _ => "0",
        };
        Self {
            field,
            is_binary,
            missing,
        }
    }
}

/// Tells whether SET replaces the field of this column. No expression may then read the column.
fn is_overwritten(load: &Load, column: &str) -> Result<bool, MysqlError> {
    let is_set = load.sets.iter().any(|set| same(&set.0, column));
    let reads = |part: &Part| match part {
        Part::Text(text) => {
            each_word(text).any(|word| word.name().split('.').any(|it| same(it, column)))
        }
        Part::Field(_) => false,
    };
    if is_set && load.sets.iter().flat_map(|set| &set.1).any(reads) {
        return Err(MysqlError::unsupported(&format!(
            "LOAD DATA whose SET reads and replaces `{column}` (read the field into a @variable)"
        )));
    }
    Ok(is_set)
}

fn cell(row: &[Value], at: usize) -> &str {
    row.get(at).and_then(Value::as_text).unwrap_or_default()
}

fn put_field(out: &mut Vec<u8>, row: &Row, at: usize, is_latin1: bool) {
    match row.fields.get(at) {
        Some(Some(bytes)) if is_latin1 => put_string(out, latin1::decode(bytes).as_bytes()),
        Some(Some(bytes)) => put_string(out, bytes),
        _ => out.extend_from_slice(b"NULL"),
    }
}

/// Ends a list in which a comma follows each item.
fn close(out: &mut Vec<u8>) {
    out.pop_if(|last| *last == b',');
    out.push(b')');
}
