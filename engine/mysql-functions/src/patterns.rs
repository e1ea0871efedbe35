//! `LIKE` and `REGEXP`. The engine's own LIKE never counts case, and stops at the first NUL.
//!
//! A pattern is compiled once for as long as a thread meets the same one, which is once a statement.

use std::cell::RefCell;

use regex::{Captures, Regex, RegexBuilder};

use super::binary::on_strings;
use super::collation::{Collation, Matcher};
use super::convert::{integer, text};
use super::{Function, Outcome, TEXT_MAX, function, too_large};
use crate::errors;
use crate::value::Value;

/// Memory that a pattern may take when it is compiled.
const PATTERN_BYTES_MAX: usize = 1 << 20;
/// Of a LIKE pattern, each of which takes memory. The engine's own LIKE takes as many bytes.
const WILDCARDS_MAX: usize = 50_000;
/// So much of a LIKE pattern bounds a search in an index.
const PREFIX_BYTES_MAX: usize = 1_024;

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_regexp(text, pattern, counts_case)
    function("mysql_regexp", (3, 3), |a| {
        on_strings(a, |a| {
            let text = text(&a[0]).unwrap_or_default();
            with_pattern(a, |regex| Value::Integer(i64::from(regex.is_match(&text))))
        })
    }),
    // mysql_regexp_like(text, pattern, counts_case, flags)
    function("mysql_regexp_like", (4, 4), |a| {
        on_strings(a, |a| {
            let (mut counts_case, mut modes) = (a[2].clone(), String::new());
            for flag in text(&a[3]).unwrap_or_default().chars() {
                match flag {
                    'c' | 'i' => counts_case = Value::Integer(i64::from(flag == 'c')),
                    'm' if !modes.contains('m') => modes.push_str("(?m)"),
                    'n' if !modes.contains('s') => modes.push_str("(?s)"),
                    // Only a line feed ends a line anyway.
                    'm' | 'n' | 'u' => {}
                    _ => {
                        let message = "Incorrect arguments to regexp_like";
                        return Err(errors::WRONG_ARGUMENTS.text(message));
                    }
                }
            }
            let pattern = Value::Text(modes + &text(&a[1]).unwrap_or_default());
            let given = text(&a[0]).unwrap_or_default();
            with_pattern(&[Value::Null, pattern, counts_case], |regex| {
                Value::Integer(i64::from(regex.is_match(&given)))
            })
        })
    }),
    // mysql_regexp_replace(text, pattern, counts_case, with)
    function("mysql_regexp_replace", (4, 4), |a| {
        on_strings(a, |a| {
            let (given, with) = (
                text(&a[0]).unwrap_or_default(),
                text(&a[3]).unwrap_or_default(),
            );
            let (with, mut room) = (replacement(&with), Some(TEXT_MAX));
            let groups = with.matches("${").count();
            let replaced = with_pattern(a, |regex| {
                let each = |found: &Captures<'_>| {
                    let most = groups.saturating_mul(found[0].len()) + with.len();
                    room = room.and_then(|room| room.checked_sub(most));
                    let mut new = String::new();
                    if room.is_some() {
                        found.expand(&with, &mut new);
                    }
                    new
                };
                Value::Text(regex.replace_all(&given, each).into_owned())
            });
            room.map_or_else(|| Err(too_large()), |_| replaced)
        })
    }),
    function("mysql_regexp_substr", (3, 3), |a| {
        on_strings(a, |a| {
            let given = text(&a[0]).unwrap_or_default();
            with_pattern(a, |regex| {
                regex
                    .find(&given)
                    .map_or(Value::Null, |found| Value::from(found.as_str()))
            })
        })
    }),
    function("mysql_regexp_instr", (3, 3), |a| {
        on_strings(a, |a| {
            let given = text(&a[0]).unwrap_or_default();
            with_pattern(a, |regex| {
                let at = regex
                    .find(&given)
                    .map(|found| given[..found.start()].chars().count() + 1);
                Value::Integer(i64::try_from(at.unwrap_or(0)).unwrap_or(0))
            })
        })
    }),
    // mysql_like(text, pattern, escape): case counts, unless there is a fourth argument: the mark of a collation, or
    // anything else for the case of ASCII letters.
    function("mysql_like", (3, 4), |a| {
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

thread_local! {
    static LAST: RefCell<Option<(String, bool, Regex)>> = const { RefCell::new(None) };
}

fn with_pattern(args: &[Value], run: impl FnOnce(&Regex) -> Value) -> Outcome {
    let pattern = text(&args[1]).unwrap_or_default();
    let counts_case = integer(&args[2]) == Some(1);
    LAST.with_borrow_mut(|last| {
        let is_same =
            matches!(last, Some((known, case, _)) if *known == *pattern && *case == counts_case);
        if !is_same {
            let built = RegexBuilder::new(&for_rust(&pattern))
                .case_insensitive(!counts_case)
                .size_limit(PATTERN_BYTES_MAX)
                .build()
                .map_err(|_| {
                    errors::REGEXP_ILLEGAL_ARGUMENT
                        .text("Illegal argument to a regular expression.")
                })?;
            *last = Some((pattern.into_owned(), counts_case, built));
        }
        Ok(last
            .as_ref()
            .map_or(Value::Null, |(_, _, regex)| run(regex)))
    })
}

/// `$1` is a group and `\$` a dollar; the library would read `$1b` as a group of that name.
fn replacement(with: &str) -> String {
    let mut text = String::new();
    let mut letters = with.chars().peekable();
    while let Some(letter) = letters.next() {
        match letter {
            '$' if letters.peek().is_some_and(char::is_ascii_digit) => {
                text.push_str("${");
                while let Some(digit) = letters.next_if(char::is_ascii_digit) {
                    text.push(digit);
                }
                text.push('}');
            }
            '$' => text.push_str("$$"),
            '\\' => match letters.next() {
                Some('$') => text.push_str("$$"),
                other => text.extend(other),
            },
            other => text.push(other),
        }
    }
    text
}

/// The old names of word boundaries.
fn for_rust(pattern: &str) -> String {
    pattern.replace("[[:<:]]", r"\b").replace("[[:>:]]", r"\b")
}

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
    fn a_regular_expression_ignores_case_unless_told() {
        let is = |text: &str, pattern: &str, case: i64| {
            call("mysql_regexp", &[text.into(), pattern.into(), case.into()])
        };
        assert_eq!(is("Hello", "^h.*O$", 0), Value::Integer(1));
        assert_eq!(is("Hello", "^h", 1), Value::Integer(0));
        let replaced = call(
            "mysql_regexp_replace",
            &["ab".into(), "(a)".into(), 0.into(), r"$1c\$1".into()],
        );
        assert_eq!(replaced, Value::from("ac$1b"));
        assert_eq!(is("a word b", "[[:<:]]word[[:>:]]", 0), Value::Integer(1));
    }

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
