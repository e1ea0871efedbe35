//! Words of the few statements that are read by hand.
//!
//! SET, USE, the statements about transactions and questions for variables never reach the parser: it
//! loses parts of them (`SET SESSION TRANSACTION` without SESSION), and they are answered many times for
//! each page.
//!
//! A word is a [token](super::tokens), or several that form a number or a name with dots.

use tidegate_mysql_schema::quoting::{is_word, unquoted};

use super::literals::Rules;
use super::tokens::{self, Token, Tokens};

/// What a word is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A word, a number or a variable. `a.b` and `@@session.x` are one each.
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

/// Returns the first word of a statement, or the UPDATE or DELETE that follows its WITH clause.
pub fn verb_of(sql: &str) -> Option<Word<'_>> {
    let mut all = each_word(sql);
    let first = all.next()?;
    if !first.is("WITH") {
        return Some(first);
    }
    let mut depth = 0;
    let main = all.find(|word| {
        depth += i32::from(word.is("(")) - i32::from(word.is(")"));
        depth == 0 && ["SELECT", "UPDATE", "DELETE"].iter().any(|it| word.is(it))
    });
    main.filter(|word| !word.is("SELECT")).or(Some(first))
}

/// All of them, one after the other.
pub fn each_word(sql: &str) -> impl Iterator<Item = Word<'_>> {
    let mut tokens = Tokens::new(sql.as_bytes(), 0, Rules::default());
    std::iter::from_fn(move || {
        let first = tokens.next()?;
        let (kind, mut end) = (kind_of(&first), first.end());
        while kind == Kind::Plain && sql.as_bytes().get(end).copied().is_some_and(is_plain) {
            end = tokens.next()?.end();
        }
        Some(Word {
            kind,
            text: &sql[first.at..end],
            at: first.at,
        })
    })
}

fn kind_of(token: &Token<'_>) -> Kind {
    match (token.kind, token.text[0]) {
        (_, b'`') => Kind::Name,
        (tokens::Kind::String | tokens::Kind::Unfinished, _) => Kind::String,
        (_, first) if is_plain(first) => Kind::Plain,
        _ => Kind::Mark,
    }
}

/// Returns true for the first byte of a token that joins a plain one before it.
fn is_plain(first: u8) -> bool {
    is_word(first) || matches!(first, b'@' | b'.')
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

    #[test]
    fn a_variable_in_quotes_is_one_word() {
        let found = words("@`a b`=@'c,d',@@session.`e` t.`f`.g", 20);
        let texts = Vec::from_iter(found.iter().map(|word| word.text));
        let expected = [
            "@`a b`",
            "=",
            "@'c,d'",
            ",",
            "@@session.`e`",
            "t.",
            "`f`",
            ".g",
        ];
        assert_eq!(texts, expected);
    }
}
