//! Which value is there already, and for which key.
//!
//! The engine names the columns of a key that would have a value twice; MySQL's clients look for the value
//! and the key's name. Both are found again in the statement and the table's definition.

use tidegate_mysql_dialect::Definitions;
use tidegate_mysql_schema::Write;
use tidegate_mysql_schema::mark::called;
use tidegate_mysql_wire::variables::text_of;

/// So much of a value is told.
const VALUE_CHARS_MAX: usize = 64;

/// MySQL's sentence for the engine's, which ends with columns: `failed: t.a, t.b`.
pub fn told(engine: &str, write: &Write, tables: &Definitions) -> Option<String> {
    let (_, columns) = engine.rsplit_once("failed: ")?;
    let columns: Vec<&str> = columns.trim_end_matches(')').split(", ").collect();
    let (table, _) = columns.first()?.split_once('.')?;
    let columns: Vec<&str> = columns
        .iter()
        .filter_map(|c| Some(c.split_once('.')?.1))
        .collect();
    let is_same = |parts: &[(String, Option<u64>)]| {
        let both = parts.iter().zip(&columns);
        parts.len() == columns.len()
            && both
                .into_iter()
                .all(|((a, _), b)| a.eq_ignore_ascii_case(b))
    };
    let known = tables.stored(table);
    let key = known.and_then(|table| table.keys.iter().find(|key| is_same(&key.parts)));
    let key = key.map_or_else(|| columns.join("_"), |key| key.name.clone());
    let found = columns.iter().map(|column| {
        let (_, value) = write
            .values
            .iter()
            .find(|(name, _)| name.eq_ignore_ascii_case(column))?;
        Some(text_of(value))
    });
    let found: Option<Vec<String>> = found.collect();
    let entry = found.map_or_else(|| "?".to_owned(), |found| found.join("-"));
    let entry: String = entry.chars().take(VALUE_CHARS_MAX).collect();
    let table = called(table);
    Some(format!("Duplicate entry '{entry}' for key '{table}.{key}'"))
}

#[cfg(test)]
mod tests {
    use tidegate_engine::Value;

    use super::*;

    #[test]
    fn the_value_and_its_key_are_named_where_the_statement_tells_them() {
        let values = [Value::from("a@x.y"), Value::Integer(7)];
        for (sql, failed, words) in [
            (
                "INSERT INTO \"u\" (\"name\", \"mail\") VALUES ('x', ?1)",
                "u.mail",
                "Duplicate entry 'a@x.y' for key 'u.mail'",
            ),
            (
                "INSERT INTO \"u\" (\"a\", \"b\") VALUES (?2, ?1) ON CONFLICT DO NOTHING",
                "u.a, u.b",
                "Duplicate entry '7-a@x.y' for key 'u.a_b'",
            ),
            (
                "INSERT INTO \"u\" (\"a\") VALUES (1), (2)",
                "u.a",
                "Duplicate entry '?' for key 'u.a'",
            ),
            (
                "UPDATE \"u\" SET \"b\" = 1, \"a\" = ?2 WHERE \"a\" = 3",
                "u.a",
                "Duplicate entry '7' for key 'u.a'",
            ),
        ] {
            let engine = format!("(UNIQUE constraint failed: {failed})");
            let told = told(
                &engine,
                &Write::of(sql, &values).unwrap(),
                &Definitions::default(),
            );
            assert_eq!(told.as_deref(), Some(words));
        }
        assert_eq!(
            told("something else", &Write::default(), &Definitions::default()),
            None
        );
    }
}
