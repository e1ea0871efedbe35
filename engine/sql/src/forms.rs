//! Marks of MySQL's stored forms in the engine's schema (ADR 205).
//!
//! The last word of a column's declared type names its form, as in `"varchar(20) form2_text_general"`. So the form
//! stays with the column through every change of its table, whichever client makes it.

use turso_parser::ast::{ColumnDefinition, Expr};

use crate::columns::{column_name, constant};
use crate::names;

/// How a mark begins. Columns of version 1 have none.
pub const PREFIX: &str = "form2_";
/// How the mark of text with a collation begins.
pub const TEXT_PREFIX: &str = "form2_text_";
/// The mark of a DECIMAL with more than 15 digits.
pub const DECIMAL: &str = "form2_decimal";

/// What [`part_sql`] takes as the mark of a column with `COLLATE RTRIM`.
pub const TRIMMED: &str = "rtrim";

/// The gate gives the forms this name among the features of a schema.
pub const FEATURE: &str = "MySQL's stored forms of version 2";

/// `mysql_key(value, mark)` under the name that indexes call it by. The engine admits only the names of its own
/// functions to an index. Its function of this name takes three arguments and is refused to clients.
pub const KEY_FUNCTION: &str = "numeric_encode";

/// A digest of the weights of all collations. A test computes it, which takes too long for the start of a node.
pub const WEIGHTS: &str = "669e0936";
/// That of release 0.2.0, which stored none.
pub const FIRST_WEIGHTS: &str = "669e0936";
/// Raise it with each change in how a FULLTEXT key splits, omits or folds words.
const WORD_RULES: u8 = 2;

/// What this build computes stored keys with: [`WEIGHTS`], the rules for words, and the version of Unicode by which
/// the compiler tells letters (ADR 312). It has only digits and small letters.
pub fn fingerprint() -> String {
    let (major, minor, _) = char::UNICODE_VERSION;
    format!("{WEIGHTS}w{WORD_RULES}u{major}{minor}")
}

/// The mark in a declared type.
pub fn mark(declared: &str) -> Option<&str> {
    let (_, last) = declared.trim_end_matches('"').rsplit_once(' ')?;
    let is_word = last.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
    (is_word && last.starts_with(PREFIX)).then_some(last)
}

/// The mark of a column.
pub fn mark_of(column: &ColumnDefinition) -> Option<&str> {
    mark(&column.col_type.as_ref()?.name)
}

/// True for a form whose values are compared by their keys.
pub fn has_key(mark: &str) -> bool {
    mark.starts_with(TEXT_PREFIX) || mark == DECIMAL
}

/// A part of a hidden index: a column or its first `length` characters, and then the key of that. `substr` ends at a
/// NUL, so a text with one in its prefix is taken whole.
pub fn part_sql(column: &str, length: u64, mark: Option<&str>) -> String {
    let mut sql = names::quote(column);
    if length > 0 {
        sql = format!("iif(length({sql}) < {length}, {sql}, substr({sql}, 1, {length}))");
    }
    match mark.filter(|mark| has_key(mark)) {
        Some(mark) => format!("{KEY_FUNCTION}({sql}, {})", names::literal(mark)),
        // An expression does not have the collation of its column.
        None if length > 0 && mark == Some(TRIMMED) => format!("rtrim({sql})"),
        None => sql,
    }
}

/// The column and the length that [`part_sql`] was given.
pub fn part_of(expr: &Expr) -> Option<(String, u64)> {
    let Expr::FunctionCall { name, args, .. } = expr else {
        return Some((column_name(expr)?, 0));
    };
    match (name.as_str(), args.as_slice()) {
        (KEY_FUNCTION, [inner, _]) | ("iif", [_, _, inner]) | ("rtrim", [inner]) => part_of(inner),
        ("substr", [column, _, length]) => {
            Some((column_name(column)?, constant(length)?.parse().ok()?))
        }
        _ => None,
    }
}
