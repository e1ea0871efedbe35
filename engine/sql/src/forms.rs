//! Marks of MySQL's stored forms in the engine's schema (ADR 205).
//!
//! The last word of a column's declared type names its form, as in `"varchar(20) form2_text_general"`. So the form
//! stays with the column through every change of its table, whichever client makes it.

use turso_parser::ast::ColumnDefinition;

use crate::names;

/// How a mark begins. Columns of version 1 have none.
pub const PREFIX: &str = "form2_";
/// How the mark of text with a collation begins.
pub const TEXT_PREFIX: &str = "form2_text_";
/// The mark of a DECIMAL with more than 15 digits.
pub const DECIMAL: &str = "form2_decimal";

/// What a refusal calls them while a replica may run version 0.1.0.
pub const FEATURE: &str = "MySQL's stored forms of version 2";

/// `mysql_key(value, mark)` under the name that indexes call it by. The engine admits only the names of its own
/// functions to an index. Its function of this name takes three arguments and is refused to clients.
pub const KEY_FUNCTION: &str = "numeric_encode";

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

/// A column's key, as an index has it.
pub fn key_sql(column: &str, mark: &str) -> String {
    let (column, mark) = (names::quote(column), names::literal(mark));
    format!("{KEY_FUNCTION}({column}, {mark})")
}

/// The engine's message of a violated index of keys, as that of an index of the columns: `… failed: t.a, t.b`.
pub fn violation_of_columns(message: &str) -> Option<String> {
    let call = format!("{KEY_FUNCTION} (");
    let (head, rest) = message.split_once("failed: ")?;
    let (table, list) = match rest.split_once(".(") {
        Some((table, list)) => (table, &list[..list.rfind(')')?]),
        None => rest.split_at(rest.find(&format!(".{call}"))?),
    };
    if !list.contains(&call) {
        return None;
    }
    let parts = list.trim_start_matches('.').split(", ");
    let columns = parts.filter(|part| !part.starts_with(&format!("'{PREFIX}")));
    let columns = columns.map(|part| match part.strip_prefix(&call) {
        Some(column) => format!("{table}.{}", column.trim_matches('"')),
        None => format!("{table}.{part}"),
    });
    let columns = Vec::from_iter(columns).join(", ");
    Some(format!("{head}failed: {columns}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_violation_names_the_columns_and_not_their_keys() {
        let key = "numeric_encode (\"a\", 'form2_text_general')";
        let told = |list: &str| violation_of_columns(&format!("UNIQUE constraint failed: {list}"));
        let told = |list: &str| told(list).map(|text| text[26..].to_owned());
        assert_eq!(told(&format!("t.{key}")).as_deref(), Some("t.a"));
        assert_eq!(told(&format!("t.(n, {key})")).as_deref(), Some("t.n, t.a"));
        assert_eq!(told("t.(n, a)"), None);
    }
}
