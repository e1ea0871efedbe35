//! Cutting what the user types into statements, before any node sees it.
//!
//! A semicolon ends a statement unless it stands in quotes, in a comment or in a trigger's body.
//! The node parses what is sent; this only decides when to send, and where in a text things are.
//!
//! The engine's lexer ends at its first error, and takes a no-break space for a letter. It would fail
//! `what_is_open_waits_and_blank_text_is_no_statement` and `a_no_break_space_counts_outside_quotes`.

use std::ops::Range;

/// Words of a statement that are remembered: its first three and its newest.
const WORDS_KEPT: usize = 4;

/// A piece of SQL text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Token {
    /// `;`
    Semicolon,
    /// A keyword, a bare name or a number.
    Word,
    /// `'…'` or `x'…'`.
    Literal,
    /// A quoted name.
    Name,
    /// Any other character.
    Sign,
    /// A quote or comment that is not closed; the last token.
    Open,
}

/// A part of a script that is run as one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Item<'a> {
    /// From its first token to its semicolon, or a command that begins with a dot.
    pub text: &'a str,
    /// The line where it begins, from 1.
    pub line: usize,
}

/// The tokens of a text and where they are. Space and comments are skipped.
pub struct Tokens<'a> {
    text: &'a str,
    at: usize,
}

/// Where the next complete item is. `None` when something is missing, or nothing is left but space
/// and comments.
pub fn next_item(text: &str) -> Option<Range<usize>> {
    let (start, first) = first_token(text)?;
    if is_dot_command(text, start) {
        let end = text[start..].find('\n').map_or(text.len(), |at| start + at);
        return Some(start..end);
    }
    let mut words: Vec<&str> = Vec::new();
    let mut last = [first; 2];
    for (range, token) in (Tokens { text, at: start }) {
        match token {
            Token::Open => return None,
            Token::Semicolon if !is_trigger(&words) || closes_trigger(last, &words) => {
                return Some(start..range.end);
            }
            Token::Word if words.len() < WORDS_KEPT => words.push(&text[range]),
            // The newest one is always the last.
            Token::Word => words[WORDS_KEPT - 1] = &text[range],
            _ => {}
        }
        last = [last[1], token];
    }
    None
}

/// The items of a script. One that is not complete at the end counts too: the node tells what
/// it lacks.
pub fn items(text: &str) -> Vec<Item<'_>> {
    let mut items = Vec::new();
    let (mut at, mut line) = (0, 1);
    while let Some((skipped, _)) = first_token(&text[at..]) {
        let range = next_item(&text[at..]).unwrap_or(skipped..text.len() - at);
        line += text[at..at + range.start].matches('\n').count();
        let item = &text[at + range.start..at + range.end];
        items.push(Item {
            text: item.trim_end(),
            line,
        });
        line += item.matches('\n').count();
        at += range.end;
    }
    items
}

/// True when nothing but space, comments and semicolons is left.
pub fn is_blank(text: &str) -> bool {
    first_token(text).is_none()
}

/// True if a no-break space stands between tokens. Text copied from a web page has them, and SQL takes
/// them for letters.
pub fn has_no_break_space(text: &str) -> bool {
    let mut end = 0;
    Tokens::new(text).any(|(range, _)| {
        let between = &text[end..range.start];
        end = range.end;
        between.contains('\u{a0}')
    })
}

impl<'a> Tokens<'a> {
    /// Of a text.
    pub fn new(text: &'a str) -> Self {
        Self { text, at: 0 }
    }

    fn open(&mut self, start: usize) -> Option<(Range<usize>, Token)> {
        self.at = self.text.len();
        Some((start..self.at, Token::Open))
    }
}

impl Iterator for Tokens<'_> {
    type Item = (Range<usize>, Token);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let start = self.at;
            let rest = &self.text[start..];
            let first = rest.chars().next()?;
            let (length, token) = match first {
                c if c.is_whitespace() => (c.len_utf8(), None),
                '-' if rest.starts_with("--") => (rest.find('\n').unwrap_or(rest.len()), None),
                '/' if rest.starts_with("/*") => match rest[2..].find("*/") {
                    Some(end) => (end + 4, None),
                    None => return self.open(start),
                },
                ';' => (1, Some(Token::Semicolon)),
                '\'' | '"' | '`' | '[' => match quoted_length(rest, first) {
                    Some(length) if first == '\'' => (length, Some(Token::Literal)),
                    Some(length) => (length, Some(Token::Name)),
                    None => return self.open(start),
                },
                'x' | 'X' if rest[1..].starts_with('\'') => match quoted_length(&rest[1..], '\'') {
                    Some(length) => (1 + length, Some(Token::Literal)),
                    None => return self.open(start),
                },
                c if is_word(c) => {
                    let end = rest.find(|c| !is_word(c)).unwrap_or(rest.len());
                    (end, Some(Token::Word))
                }
                c => (c.len_utf8(), Some(Token::Sign)),
            };
            self.at = start + length;
            if let Some(token) = token {
                return Some((start..self.at, token));
            }
        }
    }
}

/// Part of a bare name.
pub fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Length of a quoted text with its quotes; a doubled quote does not end it.
fn quoted_length(text: &str, quote: char) -> Option<usize> {
    if quote == '[' {
        return Some(text.find(']')? + 1);
    }
    let mut end = 1;
    loop {
        end += text[end..].find(quote)? + 1;
        if !text[end..].starts_with(quote) {
            return Some(end);
        }
        end += 1;
    }
}

/// Where the first token is that is no semicolon.
fn first_token(text: &str) -> Option<(usize, Token)> {
    let mut tokens = Tokens::new(text);
    let (range, token) = tokens.find(|(_, token)| *token != Token::Semicolon)?;
    Some((range.start, token))
}

/// A dot that is the first thing on its line.
fn is_dot_command(text: &str, at: usize) -> bool {
    let line = text[..at].rsplit('\n').next().unwrap_or_default();
    text[at..].starts_with('.') && line.trim().is_empty()
}

fn is_trigger(words: &[&str]) -> bool {
    let is = |at: usize, keyword: &str| {
        let word = words.get(at);
        word.is_some_and(|word| word.eq_ignore_ascii_case(keyword))
    };
    let temporary = is(1, "temp") || is(1, "temporary");
    is(0, "create") && (is(1, "trigger") || temporary && is(2, "trigger"))
}

/// `; END ;` closes a trigger's body.
fn closes_trigger(last: [Token; 2], words: &[&str]) -> bool {
    let end = words.last().is_some_and(|w| w.eq_ignore_ascii_case("end"));
    last == [Token::Semicolon, Token::Word] && end
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(text: &str) -> Vec<&str> {
        items(text).into_iter().map(|item| item.text).collect()
    }

    #[test]
    fn semicolons_in_quotes_and_comments_do_not_count() {
        let text = "SELECT ';', \"a;b\", `c;`, [d;] -- ;\n/* ; */; SELECT 'it''s;'; SELECT 3";
        assert_eq!(texts(text).len(), 3);
        assert_eq!(texts(text)[1..], ["SELECT 'it''s;';", "SELECT 3"]);
        assert_eq!(next_item("SELECT 3"), None);
    }

    #[test]
    fn a_trigger_ends_with_its_end() {
        let trigger = "CREATE TRIGGER t AFTER INSERT ON a BEGIN UPDATE b SET x = CASE WHEN 1 THEN 2 \
                       END; DELETE FROM c; END;";
        let text = format!("{trigger} SELECT 1;");
        assert_eq!(texts(&text), [trigger, "SELECT 1;"]);
        let open = "CREATE TRIGGER t AFTER INSERT ON a BEGIN DELETE FROM c;";
        assert_eq!(next_item(open), None);
    }

    #[test]
    fn what_is_open_waits_and_blank_text_is_no_statement() {
        assert_eq!(next_item(" SELECT 1; SELECT 2"), Some(1..10));
        assert_eq!(next_item("SELECT 'a;"), None);
        assert_eq!(next_item("/* a; "), None);
        assert!(texts(";; -- x\n;").is_empty());
        assert!(is_blank(" -- only a remark\n") && !is_blank("x"));
    }

    #[test]
    fn items_know_their_lines_and_a_dot_at_a_lines_start_is_a_command() {
        let text = "-- head\n.mode csv\nSELECT 1\n  .5;\n\n  SELECT 2; SELECT\n3;";
        let found: Vec<_> = items(text).iter().map(|i| (i.line, i.text)).collect();
        let expected = [
            (2, ".mode csv"),
            (3, "SELECT 1\n  .5;"),
            (6, "SELECT 2;"),
            (6, "SELECT\n3;"),
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn a_no_break_space_counts_outside_quotes() {
        assert!(has_no_break_space("SELECT\u{a0}1"));
        assert!(!has_no_break_space("SELECT 'a\u{a0}b', \"c\u{a0}d\""));
    }

    #[test]
    fn tokens_are_found_with_their_places() {
        let text = "a.\"b\"\"c\" = x'00' -- end";
        let found: Vec<_> = Tokens::new(text).map(|(r, t)| (&text[r], t)).collect();
        let expected = [
            ("a", Token::Word),
            (".", Token::Sign),
            ("\"b\"\"c\"", Token::Name),
            ("=", Token::Sign),
            ("x'00'", Token::Literal),
        ];
        assert_eq!(found, expected);
    }
}
