//! The facts about a table's columns, keys and constraints.

use tidegate_mysql_schema::column_type::quote_text;
use tidegate_mysql_wire::literals::Rules;

use super::facts::Facts;
use super::layout::quoted;
use super::server::Server;
use super::wording::{collation, column_type, group_length, inside, joined, words};
use crate::Failure;

pub(super) async fn read(server: &mut Server, name: &str) -> Result<Facts, Failure> {
    let table = quoted(name);
    let columns: Vec<[String; 4]> = server
        .texts(&format!("SHOW FULL COLUMNS FROM {table}"))
        .await?;
    let created: Vec<[String; 2]> = server.texts(&format!("SHOW CREATE TABLE {table}")).await?;
    let all = words(
        created.first().map_or("", |[_, text]| text),
        Rules::default(),
    );
    let start = all.iter().position(|it| it == "(").unwrap_or_default();
    let list = &all[start..start + group_length(&all[start..])];
    let parts = parts_of(inside(list));
    let (of_columns, constraints) = parts.split_at(columns.len().min(parts.len()));

    let mut facts = Facts::default();
    let order = Vec::from_iter(columns.iter().map(|[name, ..]| name.to_lowercase()));
    facts.set(format!("order of the columns of {name}"), order.join(", "));
    let sql = format!(
        "SELECT TABLE_COLLATION FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = {}",
        quote_text(name)
    );
    let [own] = server.texts(&sql).await?.pop().unwrap_or_default();
    facts.set(format!("default collation of {name}"), collation(&own));
    for ([column, kind, collated, nullable], part) in columns.iter().zip(of_columns) {
        let mut said = vec![column_type(kind)];
        said.extend((!collated.is_empty()).then(|| format!("collate {}", collation(collated))));
        said.extend((nullable == "NO").then(|| "not null".to_owned()));
        said.extend(attributes(&part[1..]));
        facts.set(
            format!("column {name}.{}", column.to_lowercase()),
            said.join(" "),
        );
    }
    for part in &parts {
        if let Some(rest) = behind(&part[1..], &["check"]).filter(|it| group_length(it) > 0) {
            facts.add(format!("check ({}) of {name}", value(rest)));
        }
    }
    for part in constraints {
        if let Some(rest) = behind(part, &["foreign", "key"]) {
            facts.add(format!("foreign key {} of {name}", reference(rest)));
        } else if let Some(key) = key(part) {
            facts.add(format!("{key} of {name}"));
        }
    }
    Ok(facts)
}

/// Splits a list at its commas.
fn parts_of(list: &[String]) -> Vec<&[String]> {
    let mut depth = 0;
    let parts = list.split(|word| {
        depth += i32::from(word == "(") - i32::from(word == ")");
        depth == 0 && word == ","
    });
    parts.filter(|part| !part.is_empty()).collect()
}

/// Returns what follows these keywords outside parentheses.
fn behind<'w>(mut words: &'w [String], wanted: &[&str]) -> Option<&'w [String]> {
    while words.get(..wanted.len())? != wanted {
        words = &words[group_length(words).max(1)..];
    }
    Some(&words[wanted.len()..])
}

/// Returns the attributes of a column that SHOW COLUMNS does not print alike on all servers.
fn attributes(part: &[String]) -> Vec<String> {
    let mut said = Vec::new();
    for keywords in [&["default"][..], &["on", "update"], &["as"]] {
        let found = behind(part, keywords).map(value).filter(|it| it != "null");
        said.extend(found.map(|it| format!("{} {it}", keywords.join(" "))));
    }
    for flag in ["auto_increment", "stored", "invisible"] {
        said.extend(behind(part, &[flag]).map(|_| flag.to_owned()));
    }
    said
}

/// Returns the literal, the call or the expression in parentheses with which some words begin.
fn value(words: &[String]) -> String {
    let is = |at: usize, wanted: &str| words.get(at).is_some_and(|it| it == wanted);
    let mut end = group_length(words);
    if end == 0 {
        end = 1 + usize::from(is(0, "-"));
        end += 2 * usize::from(is(end, "."));
        // These are the sign of an exponent, and the digits of `b'1'`.
        end += 2 * usize::from(is(end, "-"));
        end += usize::from(words.get(end).is_some_and(|it| it.starts_with('\'')));
        end += group_length(words.get(end..).unwrap_or_default());
    }
    let text = joined(inside(&words[..end.min(words.len())]));
    // MySQL puts a number in quotes, and MariaDB does not.
    let bare = text
        .trim_matches('\'')
        .replace("- ", "-")
        .replace("e -", "e-");
    match bare.parse::<f64>() {
        Ok(_) => bare,
        Err(_) => text,
    }
}

/// RESTRICT and NO ACTION are what a foreign key does anyway.
fn reference(words: &[String]) -> String {
    let end = words
        .iter()
        .rposition(|it| it == ")")
        .map_or(0, |at| at + 1);
    let mut text = joined(&words[..end]);
    for event in ["delete", "update"] {
        match behind(&words[end..], &["on", event]) {
            Some([set, what, ..]) if set == "set" => text.extend([" on ", event, " set ", what]),
            Some([action, ..]) if action == "cascade" => text.extend([" on ", event, " cascade"]),
            _ => {}
        }
    }
    text
}

/// A key is known by its kind and its parts, because each server makes up its own names.
fn key(part: &[String]) -> Option<String> {
    let kind = match part.first()?.as_str() {
        "key" => "index".to_owned(),
        kind @ ("primary" | "unique" | "fulltext" | "spatial") => format!("{kind} index"),
        _ => return None,
    };
    let list = &part[part.iter().position(|it| it == "(")?..];
    // MySQL prints a prefix for a spatial key that has none.
    let is_whole = kind == "spatial index";
    let list = if is_whole {
        list.get(1..2)?
    } else {
        inside(&list[..group_length(list)])
    };
    Some(format!("{kind} ({})", joined(list)))
}
