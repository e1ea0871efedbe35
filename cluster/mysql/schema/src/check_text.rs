//! Turns a parsed CHECK constraint into the text that a definition stores.

use sqlparser::ast::{CheckConstraint, Expr};
use sqlparser::dialect::MySqlDialect;
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

use crate::keys::Check;
use crate::parsing;
use crate::types::{Modes, MysqlError};

/// Stored definitions are parsed on the stack of any thread.
const CHECK_TOKENS_MAX: usize = 1_000;

impl Check {
    /// Refuses a condition that cannot be stored as text.
    pub fn read(check: &CheckConstraint) -> Result<Self, MysqlError> {
        if check.enforced == Some(false) || check.no_inherit {
            return Err(MysqlError::unsupported("CHECK … NOT ENFORCED"));
        }
        let mut bare = &*check.expr;
        while let Expr::Nested(inner) = bare {
            bare = inner;
        }
        let read = Self {
            name: check
                .name
                .as_ref()
                .map(|name| name.value.clone())
                .unwrap_or_default(),
            condition: bare.to_string().replace('\\', "\\\\"),
            is_loose: false,
        };
        // The parser's printer loses some escapes, and the meaning of `||` depends on the session.
        let tokens = read.tokens();
        let is_plain = tokens.len() <= CHECK_TOKENS_MAX && !tokens.contains(&Token::StringConcat);
        let again = is_plain.then(|| {
            Parser::new(&MySqlDialect {})
                .with_tokens(tokens)
                .parse_expr()
        });
        // The parser's own dialect makes another tree of an interval.
        let is_interval = || {
            is_plain
                && read.condition.contains("INTERVAL ")
                && parsing::expression(read.tokens(), Modes::DEFAULT)
                    .is_ok_and(|again| again == *bare)
        };
        let is_kept =
            again.is_some_and(|again| again.is_ok_and(|again| again == *bare)) || is_interval();
        match is_kept {
            true => Ok(read),
            false => Err(MysqlError::unsupported(&format!(
                "a CHECK with ||, a backslash before a quote, or more than {CHECK_TOKENS_MAX} tokens"
            ))),
        }
    }
}
