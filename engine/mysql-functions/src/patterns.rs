//! `LIKE`. The engine's own never counts case, and stops at the first NUL.

use super::binary::on_strings;
use super::collation::{Collation, Matcher};
use super::convert::text;
use super::{Function, function};
use crate::errors;
use crate::value::Value;

/// Of a LIKE pattern, each of which takes memory. The engine's own LIKE takes as many bytes.
const WILDCARDS_MAX: usize = 50_000;
/// So much of a LIKE pattern bounds a search in an index.
const PREFIX_BYTES_MAX: usize = 1_024;

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_like(text, pattern, escape): case counts, unless there is a fourth argument: the mark of a collation, or
    // anything else for the case of ASCII letters.
    function("mysql_like", (3, 4), |a| {
        if a[2]
            .as_text()
            .is_some_and(|escape| escape.chars().count() > 1)
        {
            return Err(errors::WRONG_ARGUMENTS.text("Incorrect arguments to ESCAPE"));
        }
        on_strings(a, |a| {
            let [mut given, pattern, escape] =
                [&a[0], &a[1], &a[2]].map(|v| text(v).unwrap_or_default());
            if pattern.matches(['%', '_']).nth(WILDCARDS_MAX).is_some() {
                return Err(errors::CAPACITY_EXCEEDED.text(&format!(
                    "A LIKE pattern may have {WILDCARDS_MAX} wildcards"
                )));
            }
            let mut pattern = compile(&pattern, escape.chars().next());
            let mark = a.get(3).and_then(Value::as_text);
            if let Some(collation) = mark.and_then(Collation::of_mark) {
                let pieces = pattern.iter_mut().filter_map(|piece| match piece {
                    Piece::Exactly(text) => Some(text),
                    _ => None,
                });
                given = Matcher::align(collation, &mut Vec::from_iter(pieces), &given).into();
            } else if a.len() == 4 {
                given.to_mut().make_ascii_lowercase();
                for piece in &mut pattern {
                    if let Piece::Exactly(text) = piece {
                        text.make_ascii_lowercase();
                    }
                }
            }
            Ok(Value::Integer(i64::from(is_like(&given, &pattern))))
        })
    }),
];

/// True for a text like the pattern, without case, with `\\` as escape.
pub fn matches_like(text: &str, pattern: &str) -> bool {
    let pattern = compile(&pattern.to_lowercase(), Some('\\'));
    is_like(&text.to_lowercase(), &pattern)
}

/// A piece of a LIKE pattern.
#[derive(PartialEq, Eq)]
enum Piece {
    Any,
    One,
    Exactly(String),
}

/// What a LIKE pattern, or the beginning of one, has before its first wildcard.
pub(crate) fn prefix(pattern: &str, escape: Option<char>) -> String {
    let first = compile(
        &pattern[..pattern.floor_char_boundary(PREFIX_BYTES_MAX)],
        escape,
    );
    let is_open =
        pattern.len() > PREFIX_BYTES_MAX || escape.is_some_and(|it| pattern.ends_with(it));
    match first.into_iter().next() {
        // An escape may be parted from its character.
        Some(Piece::Exactly(mut text)) if is_open => {
            text.pop();
            text
        }
        Some(Piece::Exactly(text)) => text,
        _ => String::new(),
    }
}

fn compile(pattern: &str, escape: Option<char>) -> Vec<Piece> {
    let mut pieces = Vec::new();
    let mut letters = pattern.chars();
    while let Some(letter) = letters.next() {
        let exactly = match letter {
            c if Some(c) == escape => letters.next().unwrap_or(c),
            '%' | '_' => {
                pieces.push(if letter == '%' {
                    Piece::Any
                } else {
                    Piece::One
                });
                continue;
            }
            c => c,
        };
        match pieces.last_mut() {
            Some(Piece::Exactly(text)) => text.push(exactly),
            _ => pieces.push(Piece::Exactly(exactly.into())),
        }
    }
    pieces
}

/// The parts between the first and the last `%` match as early as they can, so nothing is tried twice.
fn is_like(text: &str, pattern: &[Piece]) -> bool {
    let mut parts = pattern.split(|piece| *piece == Piece::Any);
    let Some(rest) = after(text, parts.next().unwrap_or_default()) else {
        return false;
    };
    match parts.next_back() {
        None => rest.is_empty(),
        Some(last) => before(rest, last)
            .and_then(|middle| parts.try_fold(middle, after_first))
            .is_some(),
    }
}

/// The rest of a text that begins with these pieces.
fn after<'t>(text: &'t str, pieces: &[Piece]) -> Option<&'t str> {
    pieces.iter().try_fold(text, |rest, piece| match piece {
        Piece::Exactly(wanted) => rest.strip_prefix(wanted.as_str()),
        _ => rest.strip_prefix(|_: char| true),
    })
}

/// The rest of a text that ends with them.
fn before<'t>(text: &'t str, pieces: &[Piece]) -> Option<&'t str> {
    pieces.iter().try_rfold(text, |rest, piece| match piece {
        Piece::Exactly(wanted) => rest.strip_suffix(wanted.as_str()),
        _ => rest.strip_suffix(|_: char| true),
    })
}

/// What follows their first match.
fn after_first<'t>(mut text: &'t str, pieces: &[Piece]) -> Option<&'t str> {
    loop {
        if let Some(Piece::Exactly(wanted)) = pieces.first() {
            text = &text[text.find(wanted.as_str())?..];
        }
        if let Some(rest) = after(text, pieces) {
            return Some(rest);
        }
        text = text.strip_prefix(|_: char| true)?;
    }
}

#[cfg(test)]
mod tests {
    use crate::call;
    use crate::value::Value;

    #[test]
    fn like_by_bytes_counts_case_and_knows_its_escape() {
        let is = |text: &str, pattern: &str| {
            call("mysql_like", &[text.into(), pattern.into(), "\\".into()])
        };
        assert_eq!(is("David!", "D%v%_"), Value::Integer(1));
        assert_eq!(is("David!", "d%"), Value::Integer(0));
        assert_eq!(is("50%", r"50\%"), Value::Integer(1));
        assert_eq!(is("500", r"50\%"), Value::Integer(0));
        assert_eq!(is("", "%"), Value::Integer(1));
        assert_eq!(is("aab\0éc", "%a_\0%_c"), Value::Integer(1));
        let refused = is("", &"_".repeat(50_001));
        assert!(matches!(refused, Value::Text(error) if error.starts_with("MySQL 3170")));
        assert_eq!(is("aba", "ab%ba"), Value::Integer(0));
    }
}
