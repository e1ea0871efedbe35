//! Brings the SQL that different servers print into one spelling.

use tidegate_mysql_schema::quoting::unquoted;
use tidegate_mysql_wire::literals::Rules;
use tidegate_mysql_wire::tokens::{Kind, Token, Tokens};

/// Each pair is a name and the one that it means.
const SYNONYMS: [(&str, &str); 6] = [
    ("now", "current_timestamp"),
    ("curdate", "current_date"),
    ("curtime", "current_time"),
    ("lcase", "lower"),
    ("ucase", "upper"),
    ("substr", "substring"),
];

/// Returns the words of a text, without comments. Only strings keep their case and their quotes.
pub(super) fn words(text: &str, rules: Rules) -> Vec<String> {
    let tokens = Vec::from_iter(Tokens::new(text.as_bytes(), 0, rules));
    let mut all = Vec::new();
    for (at, token) in tokens.iter().enumerate() {
        let introduces = token.kind == Kind::Word
            && token.text.to_ascii_lowercase().starts_with(b"_utf8")
            && tokens.get(at + 1).is_some_and(|it| it.kind == Kind::String);
        if !introduces {
            all.push(spelled(token, rules));
        }
    }
    all
}

fn spelled(token: &Token<'_>, rules: Rules) -> String {
    if token.kind == Kind::String {
        let (content, _) = unquoted(token.text, !rules.no_escapes).unwrap_or_default();
        return format!(
            "'{}'",
            String::from_utf8_lossy(&content).replace('\'', "''")
        );
    }
    let word = collation(&token.name());
    let synonym = SYNONYMS
        .iter()
        .find(|it| token.kind == Kind::Word && it.0 == word);
    synonym.map_or(word, |it| it.1.to_owned())
}

/// Returns the present name of a collation, in lower case.
pub(super) fn collation(name: &str) -> String {
    let name = name.to_lowercase();
    match name.strip_prefix("utf8_") {
        Some(rest) => format!("utf8mb3_{rest}"),
        None => name,
    }
}

/// Returns a type without the display width that MySQL 8 no longer prints.
pub(super) fn column_type(declared: &str) -> String {
    let declared = declared.replace("geometrycollection", "geomcollection");
    match declared
        .split_once('(')
        .and_then(|(name, rest)| Some((name, rest.split_once(')')?.1)))
    {
        Some((name @ ("tinyint" | "smallint" | "mediumint" | "int" | "bigint" | "year"), rest))
            if !rest.contains("zerofill") =>
        {
            format!("{name}{rest}")
        }
        _ => declared,
    }
}

/// Returns the number of words up to the parenthesis that closes the first one. It is 0 unless the first word opens one.
pub(super) fn group_length(words: &[String]) -> usize {
    let mut depth = 0;
    let last = words.iter().position(|word| {
        depth += i32::from(word == "(") - i32::from(word == ")");
        depth <= 0
    });
    last.filter(|last| *last > 0).map_or(0, |last| last + 1)
}

/// Returns the words inside the parentheses that enclose all of them.
pub(super) fn inside(mut words: &[String]) -> &[String] {
    while !words.is_empty() && group_length(words) == words.len() {
        words = &words[1..words.len() - 1];
    }
    words
}

/// Joins words with the usual blanks. A call without arguments has no parentheses, as `CURRENT_TIMESTAMP` has none.
pub(super) fn joined(words: &[String]) -> String {
    let (mut text, mut before) = (String::new(), "(");
    for (at, word) in words.iter().enumerate() {
        let is_empty_list = (word == "(" && words.get(at + 1).is_some_and(|it| it == ")"))
            || (word == ")" && at > 0 && words[at - 1] == "(");
        if is_empty_list {
            continue;
        }
        if !matches!(before, "(" | ".") && !matches!(word.as_str(), ")" | "," | "." | ";") {
            text.push(' ');
        }
        text += word;
        before = word;
    }
    text
}
