//! How tightly MySQL's operators hold together, and the forms that the parser does not know.
//!
//! The parser has one order of operators for all its dialects. By it `a = 1 || b = 2` compares `a` with
//! `(1 || b) = 2`: no error, and another answer. So its dialect is wrapped into one with MySQL's own order.

use std::any::TypeId;

use sqlparser::ast::{
    BinaryOperator, CastKind, DataType, DateTimeField, Expr, Interval, Statement, UnaryOperator,
};
use sqlparser::ast::{ColumnOption, Ident};
use sqlparser::dialect::{Dialect, MySqlDialect, Precedence};
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use tidegate_mysql_functions::errors;

use super::limits;
use super::types::MysqlError;
use crate::definition::{BINARY_ATTRIBUTE, Generated};
use crate::introducer::Introducer;
use crate::string_syntax;

/// MySQL as it is by default.
pub const GRAMMAR: &Grammar = &Grammar {
    pipes_as_concat: false,
};
/// With PIPES_AS_CONCAT in its `sql_mode`.
pub const GRAMMAR_WITH_PIPES: &Grammar = &Grammar {
    pipes_as_concat: true,
};

/// With a number, what the scanner writes before the `?` of a variable that its statement assigns.
pub const VARIABLE: &str = "_assigned_variable_";

/// What the session writes before the digits of a DECIMAL variable, which are in parentheses.
pub const DECIMAL_VARIABLE: &str = "_decimal_variable_";
/// Among the variables of a translation if the query's row goes to user variables.
pub const INTO_VARIABLES: &str = "_into_variables_";

const PARSERS_OWN: MySqlDialect = MySqlDialect {};

/// Behind what stands in front of its operand: `!`, BINARY, `||` as CONCAT.
const TIGHT: u8 = 70;
const CARET: u8 = 65;
const FACTOR: u8 = 60;
const SHIFT: u8 = 50;
const OR: u8 = 5;

/// See the module's head.
#[derive(Debug)]
pub struct Grammar {
    pipes_as_concat: bool,
}

impl Dialect for Grammar {
    fn dialect(&self) -> TypeId {
        TypeId::of::<MySqlDialect>()
    }

    fn prec_value(&self, of: Precedence) -> u8 {
        match of {
            Precedence::Period => 100,
            Precedence::DoubleColon | Precedence::AtTz | Precedence::PgOther => 90,
            Precedence::Caret => CARET,
            Precedence::MulDivModOp => FACTOR,
            Precedence::PlusMinus => 55,
            Precedence::Ampersand => 45,
            Precedence::Pipe | Precedence::Colon => 40,
            Precedence::Between | Precedence::Like => 30,
            Precedence::Eq | Precedence::Is => 20,
            Precedence::UnaryNot => 15,
            Precedence::And => 10,
            Precedence::Xor => 7,
            Precedence::Or => OR,
        }
    }

    fn get_next_precedence(&self, parser: &Parser) -> Option<Result<u8, ParserError>> {
        let own = match &parser.peek_token_ref().token {
            Token::StringConcat if self.pipes_as_concat => TIGHT,
            Token::StringConcat => OR,
            Token::ShiftLeft | Token::ShiftRight => SHIFT,
            Token::Word(word) if word.keyword == Keyword::MOD && word.quote_style.is_none() => {
                FACTOR
            }
            _ if string_syntax::is_sounds_like(parser) => self.prec_value(Precedence::Like),
            _ => return PARSERS_OWN.get_next_precedence(parser),
        };
        Some(Ok(own))
    }

    fn parse_prefix(&self, parser: &mut Parser) -> Option<Result<Expr, ParserError>> {
        let is_bang = match &parser.peek_token_ref().token {
            Token::ExclamationMark => true,
            Token::Minus => return Some(signed(parser, UnaryOperator::Minus)),
            Token::Tilde => return Some(signed(parser, UnaryOperator::BitwiseNot)),
            // The parser takes `_x 'alias'` for a string with a character set, whatever `_x` is.
            Token::Word(word)
                if word.value.starts_with('_')
                    && Introducer::of(&word.value.as_bytes()[1..]).is_none()
                    && matches!(
                        parser.peek_nth_token_ref(1).token,
                        Token::SingleQuotedString(_)
                    ) =>
            {
                return Some(parser.parse_identifier().map(Expr::Identifier));
            }
            Token::Word(word) if word.quote_style.is_some() => return None,
            Token::Word(word)
                if word.value.eq_ignore_ascii_case("JSON_VALUE")
                    && parser.peek_nth_token_ref(1).token == Token::LParen =>
            {
                return Some(crate::json_value::parse(parser));
            }
            Token::Word(word) if word.keyword == Keyword::BINARY => false,
            Token::Word(word)
                if word.value == "_hex"
                    || word
                        .value
                        .strip_prefix('_')
                        .is_some_and(|name| Introducer::of(name.as_bytes()).is_some()) =>
            {
                return bytes(parser);
            }
            Token::Word(word) if word.value == DECIMAL_VARIABLE => {
                return Some(with_digits(parser));
            }
            Token::Word(word) if word.value.starts_with(VARIABLE) => {
                let variable = bytes(parser).unwrap_or_else(|| with_digits(parser));
                return Some(variable.and_then(|variable| assigned(parser, variable)));
            }
            Token::Word(word) if word.keyword == Keyword::INTERVAL => {
                parser.next_token();
                return Some(interval(parser));
            }
            _ => return None,
        };
        parser.next_token();
        Some(parser.parse_subexpr(TIGHT).map(|operand| {
            let operand = Box::new(operand);
            match is_bang {
                true => Expr::UnaryOp {
                    op: UnaryOperator::BangNot,
                    expr: operand,
                },
                false => Expr::Cast {
                    kind: CastKind::Cast,
                    expr: operand,
                    data_type: DataType::Binary(None),
                    format: None,
                },
            }
        }))
    }

    fn parse_infix(
        &self,
        parser: &mut Parser,
        left: &Expr,
        precedence: u8,
    ) -> Option<Result<Expr, ParserError>> {
        if limits::is_chain_too_long(left) {
            return Some(Err(ParserError::RecursionLimitExceeded));
        }
        if string_syntax::is_sounds_like(parser) {
            return Some(string_syntax::sounds_like(parser, left, precedence));
        }
        if !parser.parse_keyword(Keyword::MOD) {
            return PARSERS_OWN.parse_infix(parser, left, precedence);
        }
        let right = parser.parse_subexpr(precedence);
        Some(right.map(|right| Expr::BinaryOp {
            left: Box::new(left.clone()),
            op: BinaryOperator::Modulo,
            right: Box::new(right),
        }))
    }

    fn parse_column_option(
        &self,
        parser: &mut Parser,
    ) -> Result<Option<Result<Option<ColumnOption>, ParserError>>, ParserError> {
        // The parser would take these words of other dialects, and drop them.
        let foreign = [
            Keyword::AUTOINCREMENT,
            Keyword::IDENTITY,
            Keyword::ASC,
            Keyword::DESC,
        ];
        if parser.peek_one_of_keywords(&foreign).is_some() {
            return parser.expected("an option of a column", parser.peek_token());
        }
        let option = if parser.parse_keyword(Keyword::BINARY) {
            ColumnOption::Collation(vec![Ident::new(BINARY_ATTRIBUTE)].into())
        } else if parser.parse_keyword(Keyword::CHARSET) {
            ColumnOption::CharacterSet(parser.parse_object_name(false)?)
        } else if matches!(&parser.peek_token_ref().token, Token::Word(word) if word.value.eq_ignore_ascii_case("VISIBLE"))
        {
            parser.advance_token();
            ColumnOption::DialectSpecific(vec![Token::make_keyword("VISIBLE")])
        } else if parser.peek_keyword(Keyword::DEFAULT)
            && let Some(value) = crate::definition::parse_computed(parser, 1)
        {
            ColumnOption::Default(value)
        } else if let Some(option) = Generated::parse_option(parser, self.pipes_as_concat)? {
            option
        } else {
            return Ok(None);
        };
        Ok(Some(Ok(Some(option))))
    }

    /// `FROM (t x)`
    fn supports_parens_around_table_factor(&self) -> bool {
        true
    }

    /// So that EXTRACT knows units of two words.
    fn allow_extract_custom(&self) -> bool {
        true
    }

    /// `INSERT … SELECT 1 ON DUPLICATE KEY …` has no column called ON, nor `SELECT 1 FOR UPDATE` one called FOR.
    fn is_column_alias(&self, kw: &Keyword, parser: &mut Parser) -> bool {
        !matches!(kw, Keyword::ON | Keyword::FOR) && PARSERS_OWN.is_column_alias(kw, parser)
    }

    // Everything below is what the parser's own dialect says.

    fn is_identifier_start(&self, ch: char) -> bool {
        PARSERS_OWN.is_identifier_start(ch)
    }

    fn is_identifier_part(&self, ch: char) -> bool {
        PARSERS_OWN.is_identifier_part(ch)
    }

    fn is_delimited_identifier_start(&self, ch: char) -> bool {
        PARSERS_OWN.is_delimited_identifier_start(ch)
    }

    fn parse_statement(&self, parser: &mut Parser) -> Option<Result<Statement, ParserError>> {
        PARSERS_OWN.parse_statement(parser)
    }

    fn is_table_factor_alias(&self, explicit: bool, kw: &Keyword, parser: &mut Parser) -> bool {
        PARSERS_OWN.is_table_factor_alias(explicit, kw, parser)
    }

    fn supports_string_literal_table_alias(&self, explicit: bool) -> bool {
        PARSERS_OWN.supports_string_literal_table_alias(explicit)
    }

    fn supports_left_associative_joins_without_parens(&self) -> bool {
        PARSERS_OWN.supports_left_associative_joins_without_parens()
    }

    fn supports_string_literal_backslash_escape(&self) -> bool {
        true
    }

    fn supports_string_literal_concatenation(&self) -> bool {
        true
    }

    fn ignores_wildcard_escapes(&self) -> bool {
        true
    }

    fn supports_numeric_prefix(&self) -> bool {
        true
    }

    fn supports_literal_prefix_in_qualified_name(&self) -> bool {
        true
    }

    fn supports_bitwise_shift_operators(&self) -> bool {
        true
    }

    fn supports_singular_value_keyword(&self) -> bool {
        true
    }

    fn supports_multiline_comment_hints(&self) -> bool {
        true
    }

    fn require_interval_qualifier(&self) -> bool {
        true
    }

    fn supports_limit_comma(&self) -> bool {
        true
    }

    fn supports_create_table_select(&self) -> bool {
        true
    }

    fn supports_insert_set(&self) -> bool {
        true
    }

    fn supports_user_host_grantee(&self) -> bool {
        true
    }

    fn supports_table_hints(&self) -> bool {
        true
    }

    fn requires_single_line_comment_whitespace(&self) -> bool {
        true
    }

    fn supports_hash_comment(&self) -> bool {
        true
    }

    fn supports_match_against(&self) -> bool {
        true
    }

    fn supports_select_modifiers(&self) -> bool {
        true
    }

    fn supports_set_names(&self) -> bool {
        true
    }

    fn supports_comma_separated_set_assignments(&self) -> bool {
        true
    }

    fn supports_alter_column_position(&self) -> bool {
        true
    }

    fn supports_update_order_by(&self) -> bool {
        true
    }

    fn supports_data_type_signed_suffix(&self) -> bool {
        true
    }

    fn supports_data_type_zerofill_suffix(&self) -> bool {
        true
    }

    fn supports_cross_join_constraint(&self) -> bool {
        true
    }

    fn supports_double_ampersand_operator(&self) -> bool {
        true
    }

    fn supports_binary_kw_as_cast(&self) -> bool {
        true
    }

    fn supports_table_partitions(&self) -> bool {
        true
    }

    fn supports_comment_optimizer_hint(&self) -> bool {
        true
    }

    fn supports_constraint_keyword_without_name(&self) -> bool {
        true
    }

    fn supports_key_column_option(&self) -> bool {
        true
    }

    fn supports_group_by_with_modifier(&self) -> bool {
        true
    }
}

/// `_latin1 ?`, `_binary ?` and `_hex ?`, as the scanner writes such constants.
fn bytes(parser: &mut Parser) -> Option<Result<Expr, ParserError>> {
    if !matches!(parser.peek_nth_token_ref(1).token, Token::Placeholder(_)) {
        return None;
    }
    Some(parser.parse_identifier().and_then(|prefix| {
        let value = Box::new(Expr::Value(parser.parse_value()?));
        Ok(Expr::Prefixed { prefix, value })
    }))
}

/// `-x` and `~x` bind more tightly than any operator between two operands.
fn signed(parser: &mut Parser, op: UnaryOperator) -> Result<Expr, ParserError> {
    parser.next_token();
    let expr = Box::new(parser.parse_subexpr(TIGHT)?);
    Ok(Expr::UnaryOp { op, expr })
}

/// A variable whose value is a DECIMAL, which stands behind it in parentheses.
fn with_digits(parser: &mut Parser) -> Result<Expr, ParserError> {
    let prefix = parser.parse_identifier()?;
    parser.expect_token(&Token::LParen)?;
    let value = Box::new(parser.parse_expr()?);
    parser.expect_token(&Token::RParen)?;
    Ok(Expr::Prefixed { prefix, value })
}

/// `:=` takes all that follows it, wherever its variable stands.
fn assigned(parser: &mut Parser, variable: Expr) -> Result<Expr, ParserError> {
    if !parser.consume_token(&Token::Assignment) {
        return Ok(variable);
    }
    Ok(Expr::Nested(Box::new(Expr::BinaryOp {
        left: Box::new(variable),
        op: BinaryOperator::Assignment,
        right: Box::new(parser.parse_expr()?),
    })))
}

/// `INTERVAL 1 DAY`, `INTERVAL '1:30' MINUTE_SECOND`
fn interval(parser: &mut Parser) -> Result<Expr, ParserError> {
    let value = match parser.parse_expr()? {
        Expr::Tuple(all) => return Ok(string_syntax::call("INTERVAL", all)),
        amount => Box::new(amount),
    };
    let unit = parser.parse_identifier()?;
    Ok(Expr::Interval(Interval {
        value,
        leading_field: Some(DateTimeField::Custom(unit)),
        leading_precision: None,
        last_field: None,
        fractional_seconds_precision: None,
    }))
}

impl From<ParserError> for MysqlError {
    fn from(error: ParserError) -> Self {
        syntax(&error)
    }
}

/// 1064
pub fn syntax(error: &ParserError) -> MysqlError {
    let why = match error {
        ParserError::TokenizerError(why) | ParserError::ParserError(why) => why.as_str(),
        ParserError::RecursionLimitExceeded => return limits::too_deep(),
    };
    let message = format!(
        "You have an error in your SQL syntax; check the manual that corresponds to your MySQL server version for the right syntax to use ({why})"
    );
    MysqlError::of(errors::PARSE_ERROR, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expression with a bracket around each operation.
    fn bracketed(sql: &str) -> String {
        fn show(expr: &Expr) -> String {
            match expr {
                Expr::BinaryOp { left, op, right } => {
                    format!("({} {op} {})", show(left), show(right))
                }
                Expr::UnaryOp { op, expr } => format!("({op} {})", show(expr)),
                Expr::IsNull(expr) => format!("({} IS NULL)", show(expr)),
                Expr::Cast { expr, .. } => format!("(BINARY {})", show(expr)),
                Expr::Like { expr, pattern, .. } => {
                    format!("({} LIKE {})", show(expr), show(pattern))
                }
                other => other.to_string(),
            }
        }
        let mut parser = Parser::new(GRAMMAR).try_with_sql(sql).expect("words");
        show(&parser.parse_expr().expect(sql))
    }

    #[test]
    fn operators_hold_together_as_in_mysql() {
        for (sql, wanted) in [
            ("a = 1 || b = 2 && c", "((a = 1) || ((b = 2) AND c))"),
            ("a XOR b = 2 AND c OR d", "((a XOR ((b = 2) AND c)) OR d)"),
            ("2 * 3 ^ 1 + 4 << 1 & 3", "((((2 * (3 ^ 1)) + 4) << 1) & 3)"),
            ("BINARY a LIKE b", "((BINARY a) LIKE b)"),
            ("a = b LIKE c", "(a = (b LIKE c))"),
            ("a = b IS NULL", "((a = b) IS NULL)"),
            ("!a + 1", "((! a) + 1)"),
            ("NOT a = 5 MOD 3", "(NOT (a = (5 % 3)))"),
            ("a -> 'x' + 1", "((a -> 'x') + 1)"),
        ] {
            assert_eq!(bracketed(sql), wanted, "{sql}");
        }
    }
}
