//! Errors with the place where they are, as a compiler shows them.
//!
//! The node tells line and column of a syntax error behind its message. For an unknown name it
//! does not; if that name stands once in the statement, the place is known all the same.

use tidegate_engine::sentences::Mistake;

use super::split::{Token, Tokens, is_word};

/// Most characters of a line that are shown.
const SHOWN_MAX: usize = 76;
/// Characters that are shown before the place when the line is cut.
const SHOWN_BEFORE: usize = 40;

/// Where in a statement an error is.
#[derive(Debug, PartialEq, Eq)]
pub struct Place<'m> {
    /// The node's message without the place.
    pub message: &'m str,
    /// The line, from 1.
    pub line: usize,
    /// That line with a mark under the place.
    pub shown: String,
}

/// Finds the place that a message is about.
pub fn find<'m>(message: &'m str, sql: &str) -> Option<Place<'m>> {
    let (message, line, column) = match told(message) {
        Some(told) => told,
        None => {
            let (line, column) = found(message, sql)?;
            (message, line, column)
        }
    };
    let text = sql.lines().nth(line.checked_sub(1)?)?;
    Some(Place {
        message,
        line,
        shown: mark(text, column.checked_sub(1)?),
    })
}

/// Takes ` (line 3, column 7)` off a message's end.
fn told(message: &str) -> Option<(&str, usize, usize)> {
    let (message, place) = message.strip_suffix(')')?.rsplit_once(" (line ")?;
    let (line, column) = place.split_once(", column ")?;
    Some((message, line.parse().ok()?, column.parse().ok()?))
}

/// Line and column of the name that a message ends with.
fn found(message: &str, sql: &str) -> Option<(usize, usize)> {
    let (Mistake::NoTable(name)
    | Mistake::NoColumn(name)
    | Mistake::NoFunction(name)
    | Mistake::AmbiguousColumn(name)) = Mistake::of(message)
    else {
        return None;
    };
    // Of `schema.table.column` the last part tells most.
    let name = name.rsplit('.').next()?;
    let name: &str = name.split(|c| !is_word(c)).find(|word| !word.is_empty())?;
    let mut places = Tokens::new(sql).filter(|(range, token)| match token {
        Token::Word => sql[range.clone()].eq_ignore_ascii_case(name),
        Token::Name => sql[range.start + 1..range.end - 1].eq_ignore_ascii_case(name),
        _ => false,
    });
    let (range, _) = places.next()?;
    if places.next().is_some() {
        return None;
    }
    let before = &sql[..range.start];
    let column = before.rsplit('\n').next().unwrap_or_default();
    Some((before.matches('\n').count() + 1, column.chars().count() + 1))
}

/// The line and a caret under the character at `column`, counted from 0.
fn mark(line: &str, column: usize) -> String {
    let from = match line.chars().count() > SHOWN_MAX {
        true => column.saturating_sub(SHOWN_BEFORE),
        false => 0,
    };
    // A tab would be as wide as it likes.
    let plain = |c: char| if c.is_control() { ' ' } else { c };
    let shown: String = line.chars().skip(from).take(SHOWN_MAX).map(plain).collect();
    format!(
        "  {}\n  {:>width$}",
        shown.trim_end(),
        '^',
        width = column - from + 1
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(message: &str, sql: &str) -> String {
        find(message, sql).expect("the place is known").shown
    }

    #[test]
    fn a_caret_stands_under_the_place_that_the_node_tells() {
        let message = "near \"FRM\": syntax error (line 2, column 3)";
        let expected = Place {
            message: "near \"FRM\": syntax error",
            line: 2,
            shown: "    FRM t\n    ^".to_owned(),
        };
        assert_eq!(find(message, "SELECT *\n\t FRM t"), Some(expected));
        assert_eq!(find(message, "one line"), None);
    }

    #[test]
    fn an_unknown_name_is_found_if_it_stands_there_once() {
        let message = "no such column: nmae";
        let sql = "SELECT id,\n  \"nmae\" FROM t";
        assert_eq!(shown(message, sql), "    \"nmae\" FROM t\n    ^");
        assert_eq!(find(message, "SELECT nmae FROM t ORDER BY nmae"), None);
        let other = "UNIQUE constraint failed: t.a";
        assert_eq!(find(other, "INSERT INTO t (a) VALUES (1)"), None);
    }

    #[test]
    fn of_a_long_line_only_the_neighbourhood_is_shown() {
        let sql = format!("SELECT {}x", "1, ".repeat(1_000));
        let shown = shown("near \"x\": syntax error (line 1, column 3008)", &sql);
        let (line, caret) = shown.split_once('\n').expect("two lines");
        assert!(line.chars().count() <= SHOWN_MAX + 2);
        assert_eq!(line.chars().nth(caret.chars().count() - 1), Some('x'));
    }
}
