//! A value as text: as a literal for SQL, or for reading.

use tidegate_engine::Value;
use tidegate_engine::reals::exact_sql;

/// A value as SQL that reads back as the same bytes.
pub fn literal(value: &Value) -> String {
    match value {
        Value::Null => "NULL".to_owned(),
        Value::Integer(i) => i.to_string(),
        Value::Real(r) => exact_sql(*r),
        Value::Text(t) => text_literal(t),
        Value::Blob(b) => hex(b),
    }
}

/// Values as literals with commas between them.
pub fn literals(values: &[Value]) -> String {
    let values: Vec<String> = values.iter().map(literal).collect();
    values.join(",")
}

/// A value for reading; NULL is nothing.
pub fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Text(t) => t.clone(),
        // The shortest text that a correct parser reads back; it keeps the point.
        Value::Real(r) if r.is_finite() => format!("{r:?}"),
        other => literal(other),
    }
}

/// SQLite ends a statement at NUL, and its shell drops CR before LF, so neither stands in a literal.
fn text_literal(text: &str) -> String {
    const CR: &str = r"\r";
    let has_cr = text.contains('\r');
    if text.contains('\0') || has_cr && text.contains(CR) {
        return format!("CAST({} AS TEXT)", hex(text.as_bytes()));
    }
    let quoted = format!("'{}'", text.replace('\'', "''"));
    match has_cr {
        true => format!("replace({},'{CR}',char(13))", quoted.replace('\r', CR)),
        false => quoted,
    }
}

/// Bytes as a literal.
pub fn hex(bytes: &[u8]) -> String {
    format!("x'{}'", hex::encode(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn literals_read_back_as_the_same_bytes() {
        let cases: [(Value, &str); 9] = [
            (Value::Real(1e23), "9.999999999999999161e22"),
            (Value::Real(2f64.powi(186)), "2.1267647932558654e37*(1<<62)"),
            (Value::Real(1.0), "1.0"),
            (Value::Real(-0.0), "-0.0"),
            (Value::Real(f64::NEG_INFINITY), "-9e999"),
            (Value::from("it's"), "'it''s'"),
            (Value::from("a\0"), "CAST(x'6100' AS TEXT)"),
            (Value::Blob(vec![0, 255]), "x'00ff'"),
            (Value::Null, "NULL"),
        ];
        for (value, text) in cases {
            assert_eq!(literal(&value), text);
        }
    }
}
