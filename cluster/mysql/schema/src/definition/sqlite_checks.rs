//! The CHECK constraints of other clients, in MySQL's SQL. Only what means the same there is said, so that a dump loads.

use sqlparser::ast::{
    BinaryOperator as Op, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, InTarget,
    UnaryOperator, Value,
};
use sqlparser::dialect::SQLiteDialect;
use sqlparser::parser::Parser;
use sqlparser::tokenizer::{Token, Tokenizer};

use super::{Table, bare};
use crate::column_type::{Class, quote_name};
use crate::keys::Check;

/// With blanks. The condition is parsed on the stack of any thread.
const TOKENS_MAX: usize = 400;

/// An expression, and whether it is an integer, another number, a text or anything else.
type Said = (String, Class);

impl Table {
    /// The same with those constraints among its own.
    pub fn with_sqlite_checks(&self) -> Self {
        let mut table = self.clone();
        for column in &mut table.columns {
            for (name, condition) in column.sqlite_checks.drain(..) {
                let check = |condition| Check {
                    name,
                    condition,
                    is_loose: false,
                };
                column.checks.extend(self.condition(&condition).map(check));
            }
        }
        table
            .settle_checks()
            .map_or_else(|_| self.clone(), |()| table)
    }

    fn condition(&self, text: &str) -> Option<String> {
        let tokens = Tokenizer::new(&SQLiteDialect {}, text).tokenize().ok();
        let tokens = tokens.filter(|tokens| tokens.len() <= TOKENS_MAX)?;
        let mut parser = Parser::new(&SQLiteDialect {}).with_tokens(tokens);
        let (said, class) = self.said(&parser.parse_expr().ok()?)?;
        (parser.peek_token() == Token::EOF && class == Class::Integer).then_some(said)
    }

    fn said(&self, expr: &Expr) -> Option<Said> {
        let not = |negated: &bool| if *negated { " NOT" } else { "" };
        let text = match expr {
            Expr::Nested(inner) => {
                return self
                    .said(inner)
                    .map(|(text, class)| (format!("({text})"), class));
            }
            Expr::IsNull(inner) => format!("{} IS NULL", self.said(inner)?.0),
            Expr::IsNotNull(inner) => format!("{} IS NOT NULL", self.said(inner)?.0),
            Expr::UnaryOp {
                op: UnaryOperator::Not,
                expr,
            } => format!("NOT ({})", self.said_as(expr, Class::Integer)?),
            Expr::BinaryOp { left, op, right } => match op {
                Op::And | Op::Or | Op::Plus | Op::Minus | Op::Multiply => {
                    let [left, right] = [left, right].map(|it| self.said_as(it, Class::Integer));
                    format!("{} {op} {}", left?, right?)
                }
                Op::Eq | Op::NotEq | Op::Lt | Op::LtEq | Op::Gt | Op::GtEq => {
                    self.compared([&**left, right])?.join(&format!(" {op} "))
                }
                _ => return None,
            },
            Expr::In {
                expr,
                target: InTarget::List(list),
                negated,
                ..
            } if !list.is_empty() => {
                let all = self.compared([&**expr].into_iter().chain(list))?;
                format!("{}{} IN ({})", all[0], not(negated), all[1..].join(", "))
            }
            Expr::Between {
                expr,
                negated,
                low,
                high,
            } => {
                let all = self.compared([&**expr, low, high])?;
                format!(
                    "{}{} BETWEEN {} AND {}",
                    all[0],
                    not(negated),
                    all[1],
                    all[2]
                )
            }
            other => return self.operand(other),
        };
        Some((text, Class::Integer))
    }

    fn operand(&self, expr: &Expr) -> Option<Said> {
        match expr {
            Expr::Identifier(name) => {
                let column = self.find(&name.value).filter(|it| !it.auto_increment)?;
                // NOCASE is no collation of MySQL.
                let class = if self.is_binary(column) {
                    column.kind.class()
                } else {
                    Class::Null
                };
                Some((quote_name(&column.name), class))
            }
            Expr::Value(literal) => match &literal.value {
                Value::Number(digits, _) if digits.parse::<i64>().is_ok() => {
                    Some((digits.clone(), Class::Integer))
                }
                Value::Number(digits, _) => Some((digits.clone(), Class::Double)),
                Value::SingleQuotedString(text) if !text.contains(['\\', '\'']) => {
                    Some((format!("'{text}'"), Class::Text))
                }
                _ => None,
            },
            Expr::UnaryOp {
                op: UnaryOperator::Minus,
                expr,
            } if matches!(**expr, Expr::Value(_)) => {
                let (text, class) = self.operand(expr).filter(|it| it.1.is_number())?;
                Some((format!("-{text}"), class))
            }
            Expr::Function(call) if bare(&call.name).eq_ignore_ascii_case("length") => {
                let FunctionArguments::List(list) = &call.args else {
                    return None;
                };
                let [FunctionArg::Unnamed(FunctionArgExpr::Expr(text))] = &list.args[..] else {
                    return None;
                };
                Some((
                    format!("char_length({})", self.said_as(text, Class::Text)?),
                    Class::Integer,
                ))
            }
            _ => None,
        }
    }

    fn said_as(&self, expr: &Expr, class: Class) -> Option<String> {
        self.said(expr)
            .filter(|said| said.1 == class)
            .map(|said| said.0)
    }

    /// Values that need no conversion to be compared.
    fn compared<'e>(&self, all: impl IntoIterator<Item = &'e Expr>) -> Option<Vec<String>> {
        let (texts, classes): (Vec<_>, Vec<_>) = all
            .into_iter()
            .map(|it| self.said(it))
            .collect::<Option<_>>()?;
        let are_alike =
            classes.iter().all(|it| it.is_number()) || classes.iter().all(|it| *it == Class::Text);
        are_alike.then_some(texts)
    }
}
