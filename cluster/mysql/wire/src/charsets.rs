//! Character sets of clients. Text is UTF-8 in both directions, unless a session sets latin1 or binary.

use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::expect::FOREIGN_BYTES;
use tidegate_mysql_functions::latin1;
use tidegate_mysql_schema::introducer::Introducer;
use tidegate_mysql_schema::types::{Column, MysqlError, wire};
use tidegate_sql::Value;

use super::value::BYTES;

/// What `SET NAMES` and the `character_set_…` variables take.
const KNOWN: [&str; 8] = [
    "latin1", "utf8mb4", "utf8", "utf8mb3", "binary", "ascii", "null", "",
];

/// Refuses a character set that a session cannot change to.
pub fn check_name(name: &str) -> Result<(), MysqlError> {
    if KNOWN.contains(&name.to_ascii_lowercase().as_str()) {
        return Ok(());
    }
    let message = format!("Unknown character set: '{name:.64}' (this server uses utf8mb4)");
    Err(MysqlError::of(errors::UNKNOWN_CHARACTER_SET, message))
}

/// A string of a client in latin1, as a parameter: bytes, unless it is ASCII.
pub fn sent_in_latin1(value: Value) -> Value {
    match value {
        Value::Text(text) if !text.is_ascii() => Value::Blob(text.into_bytes()),
        other => other,
    }
}

/// Converts the text of a row to latin1.
pub fn to_latin1(row: &mut [Value], columns: &[Column]) {
    for (value, column) in row.iter_mut().zip(columns) {
        if let Value::Text(text) = value
            && !text.is_ascii()
            && (column.kind.charset != BYTES || column.kind.wire == wire::JSON)
        {
            *value = Value::Blob(latin1::encode(text));
        }
    }
}

/// Converts the text of a row to the character sets of its columns, as `character_set_results = binary` asks.
pub fn to_own_charsets(row: &mut [Value], columns: &[Column]) -> Result<(), MysqlError> {
    for (value, column) in row.iter_mut().zip(columns) {
        let Value::Text(text) = value else { continue };
        let encoded = match Introducer::numbered(column.kind.charset) {
            Introducer::Utf8 | Introducer::Binary => continue,
            Introducer::Latin1 | Introducer::Ascii if text.is_ascii() => continue,
            Introducer::Latin1 => latin1::encode_all(text),
            Introducer::Ascii | Introducer::Foreign => None,
        };
        *value = Value::Blob(
            encoded.ok_or_else(|| MysqlError::of(errors::NOT_SUPPORTED_YET, FOREIGN_BYTES))?,
        );
    }
    Ok(())
}

/// Character sets in which the last byte of a character can be a backslash or a backtick, by the numbers of their
/// collations. A client leaves that byte unescaped, so a value could end its string and run as SQL.
const UNSAFE: [(&str, &[u16]); 5] = [
    ("big5", &[1, 84]),
    ("sjis", &[13, 88]),
    ("gbk", &[28, 87]),
    ("cp932", &[95, 96]),
    ("gb18030", &[248, 249, 250]),
];

/// Refuses a login with the collation of this number. With any other, UTF-8 passes as it is, which is what the stock
/// client sends when it names latin1 for want of a locale; other bytes are refused where text is stored.
pub fn check_login(collation: u16) -> Result<(), MysqlError> {
    // MariaDB's NO PAD collations have the number of their sibling plus 1024.
    let base = match collation {
        1_024..2_048 => collation - 1_024,
        other => other,
    };
    let Some((name, _)) = UNSAFE.iter().find(|(_, numbers)| numbers.contains(&base)) else {
        return Ok(());
    };
    let message =
        format!("Unknown character set: '{name}' (this server uses utf8mb4: connect with that)");
    Err(MysqlError::of(errors::UNKNOWN_CHARACTER_SET, message))
}
