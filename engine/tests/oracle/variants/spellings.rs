//! Other spellings of a statement.
//!
//! A spelling proposes edits of words without knowing the grammar. An edit is kept if SQLite gives the same answer
//! with it.

use crate::generator::Rng;
use crate::words::{QUOTES, join, words};

/// The most edits that one spelling tries in a statement.
const EDITS_MAX: usize = 6;

/// The number of words to remove, and the text that takes their place.
type Edit = Option<(usize, String)>;

/// Proposes an edit at the start of some words, given the word before them.
pub type Spelling = fn(&str, &[String], &mut Rng) -> Edit;

/// The spellings that look for keywords come before those that disguise them.
pub const SPELLINGS: [Spelling; 6] = [aliases, qualification, parentheses, quoting, case, comments];

/// Applies the spellings in turn, and keeps each edit whose result `fits`.
pub fn respell(
    sql: &str,
    spellings: &[Spelling],
    rng: &mut Rng,
    fits: &dyn Fn(&str) -> bool,
) -> String {
    let mut sql = sql.to_owned();
    for spelling in spellings {
        for _ in 0..=rng.below(EDITS_MAX) {
            let mut all = words(&sql);
            let mut places = Vec::from_iter(1..all.len());
            rng.shuffle(&mut places);
            let propose = |at: usize| Some((at, spelling(&all[at - 1], &all[at..], rng)?));
            let Some((at, (len, text))) = places.into_iter().find_map(propose) else {
                break;
            };
            all.splice(at..at + len, words(&text));
            let edited = join(&all);
            if fits(&edited) {
                sql = edited;
            }
        }
    }
    sql
}

/// Drops an alias or its AS, or gives a column its own name as an alias.
fn aliases(before: &str, rest: &[String], rng: &mut Rng) -> Edit {
    match rest {
        [word, name, ..] if word == "AS" && is_name(name) => {
            Some((rng.pick(&[1, 2, 2]), String::new()))
        }
        [name, next, ..] if before == "." && is_name(name) && (next == "," || next == "FROM") => {
            Some((1, format!("{name} AS {name}")))
        }
        _ => None,
    }
}

/// Drops the table before a column, or names the schema.
fn qualification(before: &str, rest: &[String], rng: &mut Rng) -> Edit {
    match rest {
        [name, ..] if !is_name(name) || before == "." => None,
        [_, dot, ..] if dot == "." && rng.chance(75) => Some((2, String::new())),
        [_, dot, ..] if dot == "." => Some((0, "main.".into())),
        _ => matches!(before, "FROM" | "JOIN" | "INTO" | "UPDATE").then(|| (0, "main.".into())),
    }
}

/// Encloses a column, a literal, a call, a condition, or what is already in parentheses.
fn parentheses(before: &str, rest: &[String], rng: &mut Rng) -> Edit {
    let len = match rest {
        // `IN ((SELECT …))` is a list of one value in some versions of SQLite.
        _ if before == "." || before == "IN" || is_name(before) && rest[0] != "(" => return None,
        _ if matches!(before, "WHERE" | "ON" | "HAVING") && rng.chance(50) => {
            len_before(rest, &CLAUSES)
        }
        // This may be a row of VALUES, whose width SQLite does not check in a WITH table that nothing reads.
        [open, ..] if open == "(" && matches!(before, "VALUES" | ",") => return None,
        [_, dot, _, ..] if dot == "." => 3,
        [open, inner @ ..] if open == "(" => len_before(inner, &[]) + 2,
        [name, open, inner @ ..] if is_name(name) && open == "(" => len_before(inner, &[]) + 3,
        [word, ..]
            if is_name(word) || word.starts_with(|c: char| c == '\'' || c.is_ascii_digit()) =>
        {
            1
        }
        _ => return None,
    };
    Some((len, format!("({})", join(rest.get(..len)?))))
}

/// The words that end a condition.
const CLAUSES: [&str; 10] = [
    "WHERE",
    "GROUP",
    "ORDER",
    "LIMIT",
    "UNION",
    "EXCEPT",
    "INTERSECT",
    "LEFT",
    "JOIN",
    "RETURNING",
];

/// Counts the words up to one of `ends`, or up to the end of the enclosing parentheses.
fn len_before(rest: &[String], ends: &[&str]) -> usize {
    let mut depth = 0;
    let is_end = |word: &String| {
        depth += i32::from(word == "(") - i32::from(word == ")");
        depth < 0 || depth == 0 && ends.contains(&word.as_str())
    };
    rest.iter().position(is_end).unwrap_or(rest.len())
}

fn quoting(before: &str, rest: &[String], rng: &mut Rng) -> Edit {
    let name = rest[0].trim_matches(QUOTES);
    let (open, close) = rng.pick(&[("\"", "\""), ("`", "`"), ("[", "]"), ("", "")]);
    // The engine's parser rejects square brackets around the name of a function, and around an alias without AS.
    let takes_brackets = matches!(
        before,
        "." | "," | "(" | "AS" | "SELECT" | "FROM" | "JOIN" | "BY"
    ) && rest.get(1).is_none_or(|next| next != "(");
    (is_name(&rest[0]) && (takes_brackets || open != "["))
        .then(|| (1, format!("{open}{name}{close}")))
}

fn case(_: &str, rest: &[String], _: &mut Rng) -> Edit {
    let word = &rest[0];
    let other = match word.contains(char::is_uppercase) {
        true => word.to_ascii_lowercase(),
        false => word.to_ascii_uppercase(),
    };
    (other != *word && !word.ends_with('\'')).then_some((1, other))
}

fn comments(_: &str, _: &[String], rng: &mut Rng) -> Edit {
    let comment = rng.pick(&["/**/", "/* it's ?; */", "-- a \"note\n"]);
    Some((0, comment.into()))
}

/// The generator writes keywords, and no names, in capitals.
fn is_name(word: &str) -> bool {
    word.starts_with(|c: char| c.is_alphabetic() || "\"`[_".contains(c))
        && word.contains(char::is_lowercase)
        && !word.ends_with('\'')
}
