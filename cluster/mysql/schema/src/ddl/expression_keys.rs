//! A key on an expression is read as a key on a hidden generated column.

use std::hash::{DefaultHasher, Hash, Hasher};

use sqlparser::ast::ColumnDef;
use sqlparser::tokenizer::{Token, TokenWithSpan};

use crate::definition::HIDDEN;
use crate::parentheses::Depth;
use crate::parsing::is;
use crate::reader::{Read, Reader};

impl Reader {
    /// Puts a column in the place of each expression of a key, and gives those columns. Their types are found later.
    pub(super) fn take_expressions(&self, item: &mut Vec<TokenWithSpan>) -> Read<Vec<ColumnDef>> {
        let open = item
            .iter()
            .position(|it| it.token == Token::LParen)
            .unwrap_or(0);
        let has = |words: &[&str]| (0..open).any(|at| words.iter().any(|word| is(item, at, word)));
        let first = usize::from(is(item, 0, "ADD"));
        let is_key = ["CONSTRAINT", "UNIQUE", "KEY", "INDEX"]
            .iter()
            .any(|word| is(item, first, word));
        if !is_key || has(&["PRIMARY", "FOREIGN", "CHECK"]) {
            return Ok(Vec::new());
        }
        let mut hasher = DefaultHasher::new();
        item[first..]
            .iter()
            .for_each(|it| it.token.hash(&mut hasher));
        let (mut columns, mut at) = (Vec::new(), open + 1);
        while at < item.len() {
            if item[at].token == Token::LParen
                && matches!(item[at - 1].token, Token::LParen | Token::Comma)
            {
                let mut depth = Depth::default();
                let is_end =
                    |it: &TokenWithSpan| depth.before(&it.token) == 1 && it.token == Token::RParen;
                let Some(length) = item[at..].iter().position(is_end) else {
                    break;
                };
                let name = format!("{HIDDEN}{:016x}!{}", hasher.finish(), columns.len());
                let head = [
                    Token::make_word(&name, Some('`')),
                    Token::make_keyword("LONGTEXT"),
                    Token::make_keyword("AS"),
                ];
                let mut column = Vec::from(head.map(TokenWithSpan::wrap));
                let part = column[0].clone();
                column.extend(item.splice(at..=at + length, [part]));
                columns.push(self.whole(column, |it| Ok(it.parser.parse_column_def()?))?);
            }
            at += 1;
        }
        Ok(columns)
    }
}
