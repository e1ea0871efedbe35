//! `key_len` and `rows` of EXPLAIN. The engine reports neither, so they come from the definitions and from samples.

use sqlparser::dialect::SQLiteDialect;
use sqlparser::tokenizer::{Token, Tokenizer};
use tidegate_sql::names;

use crate::column_type::{Class, ColumnType};
use crate::definition::Table;
use crate::keys::{Key, KeyKind};
use crate::types::Definitions;

const SAMPLED_ROWS: usize = 2_000;
/// A range is taken to hold one row in so many.
const RANGE_SHARE: usize = 3;

/// The tables that a translated statement may read, each with the name that its plan has for it.
pub(super) fn named_tables<'d>(
    sql: &str,
    definitions: &'d Definitions,
) -> Vec<(String, &'d Table)> {
    let mut tokens = Tokenizer::new(&SQLiteDialect {}, sql)
        .tokenize()
        .unwrap_or_default();
    tokens.retain(|token| !matches!(token, Token::Whitespace(_)));
    let named = tokens.windows(3).filter_map(|three| match three {
        [Token::Word(table), Token::Word(word), Token::Word(alias)] if word.value == "AS" => {
            Some((alias.value.clone(), definitions.table(&table.value)?))
        }
        _ => None,
    });
    named.collect()
}

/// How a table is read.
pub(super) struct Reading<'d> {
    pub table: &'d Table,
    pub key: Option<&'d Key>,
    /// So many of the key's columns have one value.
    pub equal: usize,
    /// The next one has bounds.
    pub is_range: bool,
}

impl Reading<'_> {
    /// The bytes that MySQL has for the part of the key that is used.
    pub fn key_length(&self) -> Option<u64> {
        let used = match self.equal + usize::from(self.is_range) {
            0 => usize::MAX,
            used => used,
        };
        let lengths = self.key?.parts.iter().take(used).map(|(name, prefix)| {
            let column = self.table.find(name)?;
            let bytes = value_bytes(&column.kind, *prefix, self.table.collation_of(column))?;
            Some(bytes.saturating_add(column.nullable.into()))
        });
        lengths.reduce(|a, b| a?.checked_add(b?))?
    }

    /// A query for the number of rows. `all` is one for those of the table.
    pub fn rows(&self, all: &str) -> String {
        let share = if self.is_range { RANGE_SHARE } else { 1 };
        let rows = match self.key {
            _ if self.equal == 0 => all.to_owned(),
            Some(key) if key.kind == KeyKind::Plain || self.equal < key.parts.len() => {
                let columns = key
                    .parts
                    .iter()
                    .take(self.equal)
                    .map(|(name, _)| names::quote(name));
                let (columns, table) = (
                    Vec::from_iter(columns).join(", "),
                    names::quote(&self.table.name),
                );
                // Where values repeat this often, the sample probably has them all.
                format!(
                    "SELECT iif(count(*) * 10 < sum(mysql_n), ({all}), sum(mysql_n)) / count(*) \
                     FROM (SELECT count(*) AS mysql_n \
                     FROM (SELECT {columns} FROM {table} NOT INDEXED LIMIT {SAMPLED_ROWS}) GROUP BY {columns})"
                )
            }
            _ => "1".to_owned(),
        };
        format!("SELECT max(1, coalesce(({rows}), 0) / {share})")
    }
}

fn value_bytes(kind: &ColumnType, prefix: Option<u64>, collation: &str) -> Option<u64> {
    let (size, scale) = (kind.size.unwrap_or(0), kind.scale.unwrap_or(0));
    let packed = |digits: u64| digits / 9 * 4 + (digits % 9).div_ceil(2);
    let width = match collation.split('_').next() {
        Some(charset) if kind.class() != Class::Bytes => {
            crate::spelling::character_bytes_max(charset)
        }
        _ => 1,
    };
    let string = prefix
        .or(kind.length_max())
        .and_then(|length| length.checked_mul(width));
    Some(match kind.word {
        "tinyint" | "year" => 1,
        "smallint" => 2,
        "mediumint" | "date" => 3,
        "int" | "float" => 4,
        "bigint" | "double" => 8,
        "decimal" => packed(size.saturating_sub(scale)) + packed(scale),
        "bit" => size.div_ceil(8),
        "time" => 3 + size.div_ceil(2),
        "timestamp" => 4 + size.div_ceil(2),
        "datetime" => 5 + size.div_ceil(2),
        "enum" => 1 + u64::from(kind.members.len() > 255),
        "set" if kind.members.len() > 32 => 8,
        "set" => kind.members.len().div_ceil(8) as u64,
        "char" | "binary" => string?,
        _ => string?.checked_add(2)?,
    })
}
