//! Words of the few statements that are read by hand.
//!
//! SET, USE, the statements about transactions and questions for variables never reach the parser: it
//! loses parts of them (`SET SESSION TRANSACTION` without SESSION), and they are answered many times for
//! each page.

use tidegate_mysql_schema::quoting::unquoted;

/// What a word is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A word or a number; `@@session.x` is one.
    Plain,
    /// A name in backticks.
    Name,
    /// A string in quotes.
    String,
    /// A single other character, or `:=`.
    Mark,
}

/// One word, as it is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Word<'a> {
    /// What it is.
    pub kind: Kind,
    /// With its quotes.
    pub text: &'a str,
    /// Where it begins in the statement.
    pub at: usize,
}

impl Word<'_> {
    /// True for this word or mark, in letters of either size.
    pub fn is(&self, word: &str) -> bool {
        matches!(self.kind, Kind::Plain | Kind::Mark) && self.text.eq_ignore_ascii_case(word)
    }

    /// Where it ends in the statement.
    pub fn end(&self) -> usize {
        self.at + self.text.len()
    }

    /// Without the quotes and escapes of a name or a string.
    pub fn name(&self) -> String {
        let inner = match self.kind {
            Kind::Name | Kind::String => unquoted(self.text.as_bytes(), self.kind == Kind::String),
            Kind::Plain | Kind::Mark => None,
        };
        inner.map_or_else(
            || self.text.to_owned(),
            |(inner, _)| String::from_utf8_lossy(&inner).into_owned(),
        )
    }
}

/// The first words of a statement, so many at most.
pub fn words(sql: &str, max: usize) -> Vec<Word<'_>> {
    each_word(sql).take(max).collect()
}

/// All of them, one after the other.
pub fn each_word(sql: &str) -> impl Iterator<Item = Word<'_>> {
    let mut at = 0;
    std::iter::from_fn(move || {
        at += sql[at..].len() - sql[at..].trim_start().len();
        let first = sql[at..].chars().next()?;
        let rest = &sql[at..];
        let (kind, length) = match first {
            '`' => (Kind::Name, quoted(rest, '`')),
            '\'' | '"' => (Kind::String, quoted(rest, first)),
            ':' if rest.starts_with(":=") => (Kind::Mark, 2),
            _ if is_plain(first) => (
                Kind::Plain,
                rest.find(|c| !is_plain(c)).unwrap_or(rest.len()),
            ),
            _ => (Kind::Mark, first.len_utf8()),
        };
        let word = Word {
            kind,
            text: &rest[..length],
            at,
        };
        at += length;
        Some(word)
    })
}

fn is_plain(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '$' | '@' | '.')
}

/// Length up to the closing quote, which the scanner of literals has seen.
fn quoted(text: &str, quote: char) -> usize {
    let mut chars = text.char_indices().skip(1).peekable();
    while let Some((at, c)) = chars.next() {
        if c == '\\' && quote != '`' {
            chars.next();
        } else if c == quote && chars.next_if(|(_, next)| *next == quote).is_none() {
            return at + 1;
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_keep_their_quotes_and_places() {
        let sql = "SET @@session.sql_mode='a\\'b''c', `x``y` := 1.5;é";
        let found = words(sql, 20);
        let texts: Vec<&str> = found.iter().map(|word| word.text).collect();
        let expected = [
            "SET",
            "@@session.sql_mode",
            "=",
            "'a\\'b''c'",
            ",",
            "`x``y`",
            ":=",
            "1.5",
            ";",
            "é",
        ];
        assert_eq!(texts, expected);
        assert_eq!(found[5].name(), "x`y");
        assert!(
            found
                .iter()
                .all(|word| &sql[word.at..word.end()] == word.text)
        );
        assert_eq!(words(sql, 2).len(), 2);
    }
}
