//! Follows the nesting of parentheses among tokens.

use sqlparser::parser::Parser;
use sqlparser::tokenizer::{Token, TokenWithSpan};

/// Counts open parentheses along the tokens of a statement.
#[derive(Default)]
pub(crate) struct Depth(usize);

impl Depth {
    /// Passes a token, and gives how many were open before it.
    pub fn before(&mut self, token: &Token) -> usize {
        let before = self.0;
        self.0 = match token {
            Token::LParen => before + 1,
            Token::RParen => before.saturating_sub(1),
            _ => before,
        };
        before
    }
}

/// Cuts out what stands before the next comma or closing parenthesis of this level.
pub(crate) fn item(parser: &mut Parser<'_>) -> Vec<TokenWithSpan> {
    let (mut tokens, mut depth) = (Vec::new(), Depth::default());
    loop {
        let next = &parser.peek_token_ref().token;
        if *next == Token::EOF
            || depth.before(next) == 0 && matches!(next, Token::Comma | Token::RParen)
        {
            return tokens;
        }
        tokens.push(parser.next_token());
    }
}
