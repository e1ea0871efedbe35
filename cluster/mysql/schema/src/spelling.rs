//! Names and constants out of the parser's tree.

use sqlparser::ast::{Expr, Ident, ObjectName, UnaryOperator, Value as Literal};
use tidegate_sql::names;

use super::types::MysqlError;

/// A name or a constant as text: `utf8mb4`, `5`.
pub fn word_of(expr: &Expr) -> Option<String> {
    match expr {
        Expr::Identifier(name) => Some(name.value.clone()),
        other => constant_of(other),
    }
}

/// A constant as text: `'x'`, `5`, `-1`. A name is none, even if it has only digits.
pub fn constant_of(expr: &Expr) -> Option<String> {
    match expr {
        Expr::Value(literal) => match &literal.value {
            Literal::Number(text, _) => Some(text.clone()),
            Literal::SingleQuotedString(text) | Literal::DoubleQuotedString(text) => {
                Some(text.clone())
            }
            Literal::Boolean(on) => Some(u8::from(*on).to_string()),
            Literal::SingleQuotedByteStringLiteral(bits) => i64::from_str_radix(bits, 2)
                .ok()
                .map(|bits| bits.to_string()),
            _ => None,
        },
        Expr::UnaryOp {
            op: UnaryOperator::Minus,
            expr,
        } => constant_of(expr).map(|text| format!("-{text}")),
        _ => None,
    }
}

/// Their texts.
pub fn names(idents: &[Ident]) -> Vec<String> {
    idents.iter().map(|ident| ident.value.clone()).collect()
}

/// The last part of a name, without quotes.
pub fn bare(name: &ObjectName) -> String {
    let last = name.0.last().and_then(|part| part.as_ident());
    last.map(|ident| ident.value.clone()).unwrap_or_default()
}

/// Returns the name of a table of `information_schema`, and nothing for another table.
pub fn listed_name(name: &ObjectName) -> Option<String> {
    let [database, _] = name.0.as_slice() else {
        return None;
    };
    names::same(&database.as_ident()?.value, "information_schema").then(|| bare(name))
}

/// Returns the last part of a name, which must have one.
pub fn last_name(name: &ObjectName) -> Result<String, MysqlError> {
    let last = bare(name);
    if last.is_empty() {
        return Err(MysqlError::unsupported("this name"));
    }
    Ok(last)
}

/// Returns the bytes of the longest character of a character set.
pub(crate) fn character_bytes_max(charset: &str) -> u64 {
    match charset.to_ascii_lowercase().as_str() {
        "big5" | "cp932" | "euckr" | "gb2312" | "gbk" | "sjis" | "ucs2" => 2,
        "eucjpms" | "ujis" | "utf8" | "utf8mb3" => 3,
        "gb18030" | "uca1400" | "utf16" | "utf16le" | "utf32" | "utf8mb4" => 4,
        _ => 1,
    }
}

/// The collation that a character set stands for.
pub fn default_collation(charset: &str) -> &'static str {
    match charset {
        "utf8" | "utf8mb3" => "utf8mb3_general_ci",
        "latin1" => "latin1_swedish_ci",
        "ascii" => "ascii_general_ci",
        "binary" => "binary",
        _ => "utf8mb4_0900_ai_ci",
    }
}
