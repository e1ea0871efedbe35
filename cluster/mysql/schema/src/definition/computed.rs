//! Defaults that are expressions. The write that needs one computes it (ADR 391).

use sqlparser::ast::{Expr, Value as Literal};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::errors;

use super::{ColumnDefinition, DefaultValue, Generated, Table, default_value, same};
use crate::column_type::Class;
use crate::types::MysqlError;

/// MariaDB calls these functions without any parentheses.
const BARE_CALLS: &str = "CURRENT_DATE CURRENT_TIME CURRENT_USER UTC_DATE UTC_TIME UTC_TIMESTAMP";

/// Takes `skipped` tokens and the default behind them, if that is computed. The parser cannot print every expression,
/// so the result holds the text, as a kind of literal that MySQL lacks.
pub(crate) fn parse_computed(parser: &mut Parser, skipped: usize) -> Option<Expr> {
    let mut tokens = Vec::new();
    // The way back stops at no blank, so it must not end at one.
    parser.advance_token();
    parser.prev_token();
    let start = parser.index();
    (0..skipped).for_each(|_| parser.advance_token());
    let is_operand = take_operand(parser, &mut tokens);
    let computed = is_operand.then(|| Generated::of_tokens(tokens));
    let is_constant = |it: &Generated| {
        it.parsed()
            .is_ok_and(|value| default_value(&Expr::Nested(Box::new(value))).is_ok())
    };
    if let Some(computed) = computed.filter(|it| !is_constant(it)) {
        return Some(Expr::value(Literal::TripleSingleQuotedRawStringLiteral(
            computed.expression,
        )));
    }
    while parser.index() > start {
        parser.prev_token();
    }
    None
}

/// Takes a call, a quoted name or the contents of parentheses. Returns false for anything else.
fn take_operand(parser: &mut Parser, tokens: &mut Vec<TokenWithSpan>) -> bool {
    if parser.consume_token(&Token::LParen) {
        *tokens = crate::parentheses::item(parser);
        return parser.consume_token(&Token::RParen);
    }
    let Token::Word(word) = parser.peek_token().token else {
        return false;
    };
    tokens.push(parser.next_token());
    if parser.peek_token_ref().token != Token::LParen {
        return word.quote_style == Some('`')
            || BARE_CALLS.split(' ').any(|name| same(name, &word.value));
    }
    while matches!(parser.peek_token_ref().token, Token::LParen | Token::Comma) {
        tokens.push(parser.next_token());
        tokens.extend(crate::parentheses::item(parser));
    }
    tokens.push(parser.peek_token());
    parser.consume_token(&Token::RParen)
}

/// Returns the default that [`parse_computed`] has read.
pub(super) fn computed_of(value: &Expr) -> Option<DefaultValue> {
    let Expr::Value(literal) = value else {
        return None;
    };
    let Literal::TripleSingleQuotedRawStringLiteral(text) = &literal.value else {
        return None;
    };
    Some(DefaultValue::Computed(Generated {
        expression: text.clone(),
        is_stored: true,
    }))
}

impl ColumnDefinition {
    /// Returns `(NOW())` as an expression, unless the column is a DATETIME or a TIMESTAMP whose digits it fills.
    /// Stored definitions that say `CURRENT_TIMESTAMP` keep their meaning.
    pub(super) fn converted_now(&self, value: &Expr) -> Option<DefaultValue> {
        let class = self.kind.class();
        if default_value(value) != Ok(Some(DefaultValue::Now)) {
            return None;
        }
        // As on MariaDB, a call that asks for no digits has those of the column.
        let asked = value
            .to_string()
            .chars()
            .rev()
            .find_map(|it| it.to_digit(10));
        let is_short = asked.is_some_and(|it| (1..u32::from(self.kind.decimals())).contains(&it));
        if class == Class::Moment && !is_short {
            return None;
        }
        let expression = match value {
            Expr::Nested(inner) => inner.to_string(),
            // MariaDB prints the call without parentheses around it.
            _ if class == Class::Moment => value.to_string(),
            _ if class.is_number() && value.to_string().ends_with("()") => value.to_string(),
            _ => return None,
        };
        Some(DefaultValue::Computed(Generated {
            expression,
            is_stored: true,
        }))
    }

    /// Returns the default if it is an expression.
    pub fn computed_default(&self) -> Option<&Generated> {
        match &self.default {
            Some(DefaultValue::Computed(computed)) => Some(computed),
            _ => None,
        }
    }
}

impl Table {
    /// Returns the columns whose defaults are expressions. Each comes after those of them that it reads.
    pub fn computed_defaults(&self) -> impl Iterator<Item = (&ColumnDefinition, &Generated)> {
        (self.columns.iter()).filter_map(|column| Some((column, column.computed_default()?)))
    }

    /// Checks what the defaults read. `old` is the table before an ALTER TABLE.
    pub fn check_computed_defaults(&self, old: Option<&Table>) -> Result<(), MysqlError> {
        for (at, (column, computed)) in self.computed_defaults().enumerate() {
            if column.auto_increment || computed.reads_outside_row() {
                return Err(column
                    .invalid_default("it cannot have a variable, a subquery or AUTO_INCREMENT"));
            }
            for input in computed.inputs() {
                let Some(read) = self.find(&input) else {
                    return Err(missing_input(&input, old));
                };
                let mut later = self.computed_defaults().skip(at);
                if read.auto_increment
                    || read.generated.is_some()
                    || later.any(|(it, _)| it.name == read.name)
                {
                    return Err(MysqlError::unsupported(
                        "a DEFAULT that reads an AUTO_INCREMENT column, a generated column or a later computed default",
                    ));
                }
            }
        }
        Ok(())
    }
}

fn missing_input(name: &str, old: Option<&Table>) -> MysqlError {
    match old.and_then(|old| old.find(name)) {
        Some(_) => MysqlError::of(
            errors::DEPENDENT_BY_DEFAULT,
            format!(
                "Column '{name}' has a default value expression dependency and cannot be dropped."
            ),
        ),
        None => MysqlError::of(
            errors::BAD_FIELD,
            format!("Unknown column '{name}' in 'default value expression'"),
        ),
    }
}
