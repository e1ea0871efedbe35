//! Which value is there already, and for which key; and which key a row has no parent for.
//!
//! The engine names the columns of a key that would have a value twice; MySQL's clients look for the value
//! and the key's name. Both are found again in the statement and the table's definition.

use tidegate_engine::Value;
use tidegate_mysql_dialect::Definitions;
use tidegate_mysql_wire::variables::text_of;
use tidegate_mysql_wire::words::{Word, words};

/// Most words of a statement that are looked at.
const WORDS_MAX: usize = 2_000;
/// So much of a value is told.
const VALUE_CHARS_MAX: usize = 64;

/// MariaDB's sentence for the engine's, which ends with columns: `failed: t.a, t.b`.
pub fn told(engine: &str, sql: &str, values: &[Value], tables: &Definitions) -> Option<String> {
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
    let all = words(sql, WORDS_MAX);
    let found = columns.iter().map(|column| value_of(&all, column, values));
    let found: Option<Vec<String>> = found.collect();
    let entry = found.map_or_else(|| "?".to_owned(), |found| found.join("-"));
    let entry: String = entry.chars().take(VALUE_CHARS_MAX).collect();
    Some(format!("Duplicate entry '{entry}' for key '{key}'"))
}

/// MySQL's sentence for a row without its parent, where the table refers to one other only.
pub fn child(sql: &str, tables: &Definitions, database: &str) -> Option<String> {
    let words = words(sql, 6);
    let place = words
        .iter()
        .position(|word| word.is("INTO") || word.is("UPDATE"))?;
    let table = tables.table(words.get(place + 1)?.name().trim_matches('"'))?;
    let [key] = &table.foreign_keys[..] else {
        return None;
    };
    Some(format!(
        "Cannot add or update a child row: a foreign key constraint fails (`{database}`.`{}`, {})",
        table.name,
        key.show()
    ))
}

/// What the statement gives this column, where it names one value.
fn value_of(all: &[Word<'_>], column: &str, values: &[Value]) -> Option<String> {
    let is_column = |word: &Word<'_>| word.name().trim_matches('`').eq_ignore_ascii_case(column);
    if all.first()?.is("UPDATE") {
        let set = all
            .windows(2)
            .position(|pair| is_column(&pair[0]) && pair[1].is("="))?;
        let end = all[set..]
            .iter()
            .position(|word| word.is(",") || word.is("WHERE"));
        return shown(
            &all[set + 2..end.map_or(all.len(), |end| set + end)],
            values,
        );
    }
    let names = all.iter().position(|word| word.is("("))?;
    let list = all.iter().position(|word| word.is("VALUES"))?;
    let place = all[names + 1..list]
        .iter()
        .filter(|word| !word.is(","))
        .position(is_column)?;
    let (items, rest) = items(&all[list + 1..])?;
    let is_last = rest.first().is_none_or(|word| !word.is(","));
    shown(items.get(place).filter(|_| is_last)?, values)
}

/// The parts of a list in parentheses, and what stands behind it.
fn items<'a, 'b>(all: &'b [Word<'a>]) -> Option<(Vec<&'b [Word<'a>]>, &'b [Word<'a>])> {
    let (mut items, mut start, mut depth) = (Vec::new(), 1, 0_usize);
    for (at, word) in all.iter().enumerate() {
        if word.is("(") {
            depth += 1;
        } else if word.is(")") {
            depth = depth.checked_sub(1)?;
            if depth == 0 {
                items.push(&all[start..at]);
                return Some((items, &all[at + 1..]));
            }
        } else if word.is(",") && depth == 1 {
            items.push(&all[start..at]);
            start = at + 1;
        }
    }
    None
}

/// A parameter or a constant, as text.
fn shown(item: &[Word<'_>], values: &[Value]) -> Option<String> {
    match item {
        [mark, number] if mark.is("?") => {
            let number: usize = number.text.parse().ok()?;
            values.get(number.checked_sub(1)?).map(text_of)
        }
        [cast, _, mark, number, _, _, _] if cast.is("CAST") => shown(&[*mark, *number], values),
        [constant] => Some(constant.name()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_value_and_its_key_are_named_where_the_statement_tells_them() {
        let values = [Value::from("a@x.y"), Value::Integer(7)];
        for (sql, failed, words) in [
            (
                "INSERT INTO \"u\" (\"name\", \"mail\") VALUES ('x', ?1)",
                "u.mail",
                "Duplicate entry 'a@x.y' for key 'mail'",
            ),
            (
                "INSERT INTO \"u\" (\"a\", \"b\") VALUES (?2, ?1) ON CONFLICT DO NOTHING",
                "u.a, u.b",
                "Duplicate entry '7-a@x.y' for key 'a_b'",
            ),
            (
                "INSERT INTO \"u\" (\"a\") VALUES (1), (2)",
                "u.a",
                "Duplicate entry '?' for key 'a'",
            ),
            (
                "UPDATE \"u\" SET \"b\" = 1, \"a\" = ?2 WHERE \"a\" = 3",
                "u.a",
                "Duplicate entry '7' for key 'a'",
            ),
        ] {
            let engine = format!("(UNIQUE constraint failed: {failed})");
            let told = told(&engine, sql, &values, &Definitions::default());
            assert_eq!(told.as_deref(), Some(words));
        }
        assert_eq!(
            told("something else", "", &[], &Definitions::default()),
            None
        );
    }
}
