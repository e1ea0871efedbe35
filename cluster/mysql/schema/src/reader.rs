//! Takes the tokens of a statement one by one, where the parser does not know the statement or would lose parts of it.

use sqlparser::ast::{Ident, ObjectName};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::{Token, TokenWithSpan};

use crate::parentheses::item;
use crate::parsing;
use crate::types::{Modes, MysqlError};

pub(crate) type Read<T> = Result<T, MysqlError>;

/// A position in a statement, or in a part of one.
pub struct Reader {
    pub(crate) parser: Parser<'static>,
    pub(crate) modes: Modes,
}

impl Reader {
    /// A reader of a copy, if the statement begins with one of these words.
    pub fn beginning(tokens: &[TokenWithSpan], verbs: &[&str], modes: Modes) -> Option<Self> {
        let is_one = verbs.iter().any(|verb| parsing::is(tokens, 0, verb));
        is_one.then(|| Self::new(tokens.to_vec(), modes))
    }

    pub(crate) fn new(mut tokens: Vec<TokenWithSpan>, modes: Modes) -> Self {
        tokens.pop_if(|last| last.token == Token::SemiColon);
        Self {
            parser: parsing::parser(tokens, modes),
            modes,
        }
    }

    /// Reads a part that was cut out, to its end.
    pub fn whole<T>(
        &self,
        tokens: Vec<TokenWithSpan>,
        read: impl FnOnce(&mut Self) -> Read<T>,
    ) -> Read<T> {
        let mut part = Self::new(tokens, self.modes);
        let value = read(&mut part)?;
        part.end().map(|()| value)
    }

    /// Cuts out what stands before the next comma or closing parenthesis of this level.
    pub fn item(&mut self) -> Vec<TokenWithSpan> {
        item(&mut self.parser)
    }

    /// How many tokens it has taken.
    pub fn place(&self) -> usize {
        self.parser.index()
    }

    /// Takes any token.
    pub fn skip(&mut self) {
        self.parser.advance_token();
    }

    /// The next word in capitals. Empty for any other token.
    pub fn peek(&self) -> String {
        match &self.parser.peek_token_ref().token {
            Token::Word(word) if word.quote_style.is_none() => word.value.to_ascii_uppercase(),
            _ => String::new(),
        }
    }

    /// Takes a name or a string.
    pub fn text(&mut self) -> Option<String> {
        let text = match &self.parser.peek_token_ref().token {
            Token::Word(word) => word.value.clone(),
            Token::SingleQuotedString(text) | Token::DoubleQuotedString(text) => text.clone(),
            _ => return None,
        };
        self.skip();
        Some(text)
    }

    /// Takes `name` or `database.name`.
    pub fn qualified(&mut self) -> Read<(Option<String>, String)> {
        let mut name = self.text();
        let database = name.take_if(|_| self.take("."));
        match name.or_else(|| self.text()) {
            Some(name) => Ok((database, name)),
            None => self.expected("a name"),
        }
    }

    /// Items with commas between them.
    pub(crate) fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Read<T>) -> Read<Vec<T>> {
        let mut items = vec![item(self)?];
        while self.parser.consume_token(&Token::Comma) {
            items.push(item(self)?);
        }
        Ok(items)
    }

    /// Cuts out all that is left.
    pub fn rest(&mut self) -> Vec<TokenWithSpan> {
        let next = || (!self.is_at_end()).then(|| self.parser.next_token());
        std::iter::from_fn(next).collect()
    }

    /// The value of an option, with or without `=`.
    pub fn value(&mut self) -> Read<String> {
        self.take("=");
        let text = match &self.parser.peek_token_ref().token {
            Token::Word(word) => word.value.clone(),
            Token::Number(text, _)
            | Token::SingleQuotedString(text)
            | Token::DoubleQuotedString(text) => text.clone(),
            _ => return self.expected("a value"),
        };
        self.parser.advance_token();
        Ok(text)
    }

    /// A value that a definition holds without quotes.
    pub fn plain_value(&mut self) -> Read<String> {
        let value = self.value()?;
        if value.starts_with(|c: char| c.is_ascii_alphabetic())
            && value.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        {
            return Ok(value);
        }
        self.parser.prev_token();
        self.expected("a name")
    }

    pub(crate) fn name(&mut self) -> Read<Ident> {
        Ok(self.parser.parse_identifier()?)
    }

    pub(crate) fn table_name(&mut self) -> Read<ObjectName> {
        Ok(self.parser.parse_object_name(false)?)
    }

    /// Takes all of these words or none. Blanks separate them.
    pub fn take(&mut self, words: &str) -> bool {
        let is_next = self.is_at(words);
        if is_next {
            words.split(' ').for_each(|_| self.parser.advance_token());
        }
        is_next
    }

    /// Takes the first of these that comes next.
    pub fn take_one(&mut self, choices: &[&str]) -> bool {
        choices.iter().any(|words| self.take(words))
    }

    pub(crate) fn expect(&mut self, words: &str) -> Read<()> {
        match self.take(words) {
            true => Ok(()),
            false => self.expected(words),
        }
    }

    /// Error 1235 if one of these clauses comes next.
    pub fn refuse(&self, clauses: &[&str]) -> Read<()> {
        match clauses.iter().find(|words| self.is_at(words)) {
            Some(words) => Err(MysqlError::unsupported(words)),
            None => Ok(()),
        }
    }

    /// True if [`Self::take`] would take these words.
    pub fn is_at(&self, words: &str) -> bool {
        words.split(' ').enumerate().all(|(ahead, wanted)| {
            match &self.parser.peek_nth_token_ref(ahead).token {
                Token::Word(word) => {
                    word.quote_style.is_none() && word.value.eq_ignore_ascii_case(wanted)
                }
                Token::LParen => wanted == "(",
                Token::RParen => wanted == ")",
                Token::Comma => wanted == ",",
                Token::Period => wanted == ".",
                Token::Eq => wanted == "=",
                _ => false,
            }
        })
    }

    pub(crate) fn is_at_end(&self) -> bool {
        self.parser.peek_token_ref().token == Token::EOF
    }

    pub(crate) fn end(&self) -> Read<()> {
        match self.is_at_end() {
            true => Ok(()),
            false => self.expected("end of statement"),
        }
    }

    /// Error 1064.
    pub fn expected<T>(&self, what: &str) -> Read<T> {
        Ok(self.parser.expected(what, self.parser.peek_token())?)
    }
}
