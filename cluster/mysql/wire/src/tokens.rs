//! The tokens of a client's text, of a stored program's body or of a shape. [`super::words`] joins those of a name.

use tidegate_mysql_schema::quoting::{is_blank, is_word, quoted_length, unquoted};

use super::literals::Rules;
use super::scanner::VERSION;

/// The kind of a token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A keyword, a name without quotes, or digits.
    Word,
    /// A name in quotes or after a dot, which is never a keyword.
    Name,
    /// A string in quotes.
    String,
    /// `@x` or `@@scope.x`, whose name may stand in quotes.
    Variable,
    /// Any other character, or `:=`.
    Mark,
    /// The rest of a text in which a quote or a comment is not closed.
    Unfinished,
}

/// One token, as it is written.
#[derive(Debug, Clone, Copy)]
pub struct Token<'a> {
    /// Its kind.
    pub kind: Kind,
    /// Its text, with any quotes.
    pub text: &'a [u8],
    /// The place at which it begins.
    pub at: usize,
}

impl Token<'_> {
    /// Returns true for any of these keywords and marks, which blanks separate.
    pub fn is(&self, any: &str) -> bool {
        matches!(self.kind, Kind::Word | Kind::Mark)
            && any
                .split(' ')
                .any(|it| self.text.eq_ignore_ascii_case(it.as_bytes()))
    }

    /// Returns the place after it.
    pub fn end(&self) -> usize {
        self.at + self.text.len()
    }

    /// Returns true if it can be a name.
    pub fn is_name(&self) -> bool {
        matches!(self.kind, Kind::Word | Kind::Name)
    }

    /// Returns its text without quotes. Backslashes are kept.
    pub fn name(&self) -> String {
        match self.text {
            [b'`' | b'"' | b'\'', ..] if let Some((inner, _)) = unquoted(self.text, false) => {
                String::from_utf8_lossy(&inner).into_owned()
            }
            text => String::from_utf8_lossy(text).into_owned(),
        }
    }
}

/// Reads tokens. It passes over comments, except for what a version comment holds for this server.
#[derive(Debug, Clone)]
pub struct Tokens<'a> {
    text: &'a [u8],
    at: usize,
    rules: Rules,
}

impl<'a> Tokens<'a> {
    /// Begins at this place.
    pub fn new(text: &'a [u8], at: usize, rules: Rules) -> Self {
        Self { text, at, rules }
    }

    /// Returns the kind and the length of the token with which `rest` begins.
    fn measure(&self, rest: &[u8]) -> Option<(Kind, usize)> {
        let is_name = |quote: u8| quote == b'`' || (quote == b'"' && self.rules.ansi_quotes);
        let quoted = |text: &[u8]| quoted_length(text, !is_name(text[0]) && !self.rules.no_escapes);
        Some(match rest {
            [quote, ..] if is_name(*quote) => (Kind::Name, quoted(rest)?),
            [b'\'' | b'"', ..] => (Kind::String, quoted(rest)?),
            [b'@', ..] => {
                let plain = run(rest, |it| is_word(it) || matches!(it, b'@' | b'.'));
                let name = match rest[plain - 1..] {
                    [b'@' | b'.', b'\'' | b'"' | b'`', ..] => quoted(&rest[plain..])?,
                    _ => 0,
                };
                (Kind::Variable, plain + name)
            }
            [b':', b'=', ..] => (Kind::Mark, 2),
            [b'/', b'*', ..] => return None,
            [first, ..] if !is_word(*first) => (Kind::Mark, 1),
            _ if self.text[..self.at].ends_with(b".") => (Kind::Name, run(rest, is_word)),
            _ => (Kind::Word, run(rest, is_word)),
        })
    }
}

impl<'a> Iterator for Tokens<'a> {
    type Item = Token<'a>;

    fn next(&mut self) -> Option<Token<'a>> {
        while let Some(length) = gap(&self.text[self.at..]) {
            self.at += length;
        }
        let (rest, at) = (&self.text[self.at..], self.at);
        rest.first()?;
        let (kind, length) = self.measure(rest).unwrap_or((Kind::Unfinished, rest.len()));
        self.at += length;
        Some(Token {
            kind,
            text: &rest[..length],
            at,
        })
    }
}

fn run(text: &[u8], belongs: impl Fn(u8) -> bool) -> usize {
    text.iter().take_while(|it| belongs(**it)).count()
}

/// Returns the length of the blank, the comment or the bracket of a version comment with which a text begins.
fn gap(rest: &[u8]) -> Option<usize> {
    match rest {
        [first, ..] if is_blank(*first) => Some(1),
        [b'#', ..] | [b'-', b'-'] | [b'-', b'-', 0..=b' ' | 0x7f, ..] => {
            Some(run(rest, |it| it != b'\n'))
        }
        [b'*', b'/', more @ ..] if !more.starts_with(b"*") => Some(2),
        [b'/', b'*', inner @ ..] => comment(inner).map(|length| length + 2),
        _ => None,
    }
}

fn comment(inner: &[u8]) -> Option<usize> {
    if let Some(code) = inner.strip_prefix(b"!") {
        let digits = run(code, |it| it.is_ascii_digit()).min(6);
        let digits = if digits < 5 { 0 } else { digits };
        if String::from_utf8_lossy(&code[..digits])
            .parse::<u32>()
            .unwrap_or(0)
            <= VERSION
        {
            return Some(1 + digits);
        }
    }
    inner.windows(2).position(|it| it == b"*/").map(|at| at + 2)
}
