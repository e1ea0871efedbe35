//! Takes the tokens of a statement one by one.

use sqlparser::ast::{Ident, ObjectName};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::{Token, TokenWithSpan};

use crate::parsing;
use crate::types::{Modes, MysqlError};

pub(super) type Read<T> = Result<T, MysqlError>;

/// A position in a statement, or in a part of one.
pub(super) struct Reader {
    pub parser: Parser<'static>,
    pub modes: Modes,
}

impl Reader {
    pub fn new(mut tokens: Vec<TokenWithSpan>, modes: Modes) -> Self {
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
        let (mut tokens, mut depth) = (Vec::new(), 0_usize);
        loop {
            match self.parser.peek_token_ref().token {
                Token::EOF => return tokens,
                Token::Comma | Token::RParen if depth == 0 => return tokens,
                Token::LParen => depth += 1,
                Token::RParen => depth -= 1,
                _ => {}
            }
            tokens.push(self.parser.next_token());
        }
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

    pub fn name(&mut self) -> Read<Ident> {
        Ok(self.parser.parse_identifier()?)
    }

    pub fn table_name(&mut self) -> Read<ObjectName> {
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

    pub fn take_one(&mut self, choices: &[&str]) -> bool {
        choices.iter().any(|words| self.take(words))
    }

    pub fn expect(&mut self, words: &str) -> Read<()> {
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

    pub fn is_at(&self, words: &str) -> bool {
        words.split(' ').enumerate().all(|(ahead, wanted)| {
            match &self.parser.peek_nth_token_ref(ahead).token {
                Token::Word(word) => {
                    word.quote_style.is_none() && word.value.eq_ignore_ascii_case(wanted)
                }
                Token::LParen => wanted == "(",
                Token::RParen => wanted == ")",
                Token::Comma => wanted == ",",
                Token::Eq => wanted == "=",
                _ => false,
            }
        })
    }

    pub fn is_at_end(&self) -> bool {
        self.parser.peek_token_ref().token == Token::EOF
    }

    pub fn end(&self) -> Read<()> {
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
