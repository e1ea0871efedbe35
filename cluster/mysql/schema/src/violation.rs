//! Which side of a foreign key a write has violated. The engine has one error for both.

use sqlparser::dialect::SQLiteDialect;
use sqlparser::tokenizer::{Token, Tokenizer};
use tidegate_sql::names;

use crate::definitions::Definitions;

/// Returns true if a translated INSERT or UPDATE of this table can violate a foreign key only as its parent.
pub fn is_of_parent(sql: &str, adds_rows: bool, table: &str, definitions: &Definitions) -> bool {
    let Some(table) = definitions.stored(table) else {
        return false;
    };
    if definitions.references_to(&table.name).next().is_none() {
        return false;
    }
    if adds_rows {
        return table.foreign_keys.is_empty();
    }
    let assigned = assigned_columns(sql);
    let mut own = table.foreign_keys.iter().flat_map(|key| &key.columns);
    !assigned.is_empty() && !own.any(|column| assigned.iter().any(|it| names::same(it, column)))
}

/// Returns the columns behind SET. The translation qualifies every column that it compares.
fn assigned_columns(sql: &str) -> Vec<String> {
    let mut tokens = Tokenizer::new(&SQLiteDialect {}, sql)
        .tokenize()
        .unwrap_or_default();
    tokens.retain(|token| !matches!(token, Token::Whitespace(_)));
    let assigned = tokens.windows(3).filter_map(|three| match three {
        [before, Token::Word(column), Token::Eq]
            if matches!(before.to_string().as_str(), "SET" | ",") =>
        {
            Some(column.value.clone())
        }
        _ => None,
    });
    assigned.collect()
}
