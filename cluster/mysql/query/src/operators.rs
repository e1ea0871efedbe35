//! Operators. Some of SQLite's look the same and mean something else: `||`, `/`, `<>` on texts.

use sqlparser::ast::{BinaryOperator as Op, Expr, UnaryOperator};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::{MysqlError, flags};

use super::sql::{Joined, Sql, Trait, compose};
use super::stored_calls::in_turn;
use super::strings::concatenated;
use super::typed::{Bond, Shape, Typed};
use super::value_type::Collation;
use super::{Translator, Within, wide};

impl Translator<'_> {
    pub(super) fn binary(
        &mut self,
        left: &Expr,
        op: &Op,
        right: &Expr,
    ) -> Result<Typed, MysqlError> {
        match op {
            Op::And | Op::PGOverlap => return self.chain(left, right, Bond::And),
            Op::Or => return self.chain(left, right, Bond::Or),
            Op::StringConcat if !self.context.modes.pipes_as_concat => {
                return self.chain(left, right, Bond::Or);
            }
            Op::Plus | Op::Minus => {
                if let Some(moved) = self.moved(left, op, right)? {
                    return Ok(moved);
                }
            }
            Op::BitwiseAnd if self.site.is_in_schema => {
                // Only here is a complement small enough for a signed number.
                if let Expr::UnaryOp {
                    op: UnaryOperator::BitwiseNot,
                    expr,
                } = right
                {
                    let (a, b) = (self.expression(left)?, self.expression(expr)?);
                    let sql = compose("{} & ~{}", &[&a.number(), &b.number()]);
                    return Ok(Typed::new(sql, Class::Integer)
                        .bound(Bond::Operator)
                        .over([&a, &b]));
                }
            }
            _ => {}
        }
        let compared = match op {
            Op::Eq => Some("="),
            Op::NotEq => Some("<>"),
            Op::Lt => Some("<"),
            Op::LtEq => Some("<="),
            Op::Gt => Some(">"),
            Op::GtEq => Some(">="),
            Op::Spaceship => Some("IS"),
            _ => None,
        };
        if let Some(operator) = compared {
            let (a, b) = (self.row_of(left)?, self.row_of(right)?);
            return self.compare_rows(&a, operator, &b);
        }
        let (a, b) = (self.expression(left)?, self.expression(right)?);
        self.computed(&a, op, &b)
    }

    /// Any operator of two values but a comparison.
    pub fn computed(&self, a: &Typed, op: &Op, b: &Typed) -> Result<Typed, MysqlError> {
        if let Some(made) = self.beside_any_number(a, op, b) {
            return Ok(made);
        }
        let made = match op {
            Op::Plus | Op::Minus | Op::Multiply | Op::Divide | Op::MyIntegerDivide | Op::Modulo => {
                self.arithmetic(a, op, b)
            }
            _ if let Some(bytes) = self.byte_operation(a, op, b) => bytes,
            _ if let Some(bits) = self.bit_operation(a, op, b) => bits,
            _ => other_operator(a, op, b)?,
        };
        Ok(made.over([a, b]))
    }

    /// AND and OR keep no brackets around their own kind on the left.
    fn chain(&mut self, left: &Expr, right: &Expr, bond: Bond) -> Result<Typed, MysqlError> {
        // The tree leans to the left, and may do so a thousand times.
        let mut terms = vec![right];
        let mut rest = left;
        while let Expr::BinaryOp { left, op, right } = rest {
            let same = match bond {
                Bond::And => matches!(op, Op::And | Op::PGOverlap),
                _ => {
                    matches!(op, Op::Or)
                        || (matches!(op, Op::StringConcat) && !self.context.modes.pipes_as_concat)
                }
            };
            if !same {
                break;
            }
            terms.push(right);
            rest = left;
        }
        terms.push(rest);
        let outer = self.site.is_behind_or;
        let terms: Result<Vec<Typed>, MysqlError> = (terms.into_iter().rev().enumerate())
            .map(|(at, term)| {
                self.site.is_behind_or = outer || (bond == Bond::Or && at > 0);
                self.condition(term)
            })
            .collect();
        self.site.is_behind_or = outer;
        let terms = terms?;
        // A condition of tables keeps its terms for their indexes, and the engine stops at the one that decides.
        if (self.statement.has_single_calls
            || !matches!(self.site.clause, Within::Where | Within::On))
            && terms[1..]
                .iter()
                .any(|term| term.sql.has(Trait::StoredCall))
        {
            let sql = in_turn(&terms, u8::from(bond == Bond::Or));
            return Ok(Typed::new(sql, Class::Integer).over(&terms));
        }
        let next = if bond == Bond::And {
            Bond::Operator
        } else {
            Bond::And
        };
        let mut texts: Vec<Sql> = terms.iter().map(|term| term.within(next)).collect();
        let word = if bond == Bond::And { " AND " } else { " OR " };
        if self.site.clause == Within::FieldList {
            skip_when_decided(&mut texts, word, u8::from(bond == Bond::Or), self.defers());
        }
        Ok(Typed::new(texts.joined(word), Class::Integer)
            .bound(bond)
            .over(&terms))
    }

    /// `day + INTERVAL 1 MONTH`
    fn moved(&mut self, left: &Expr, op: &Op, right: &Expr) -> Result<Option<Typed>, MysqlError> {
        let (day, interval) = match (left, right) {
            (day, Expr::Interval(interval)) => (day, interval),
            (Expr::Interval(interval), day) if matches!(op, Op::Plus) => (day, interval),
            _ => return Ok(None),
        };
        let day = self.expression(day)?;
        self.add_interval(&day, interval, matches!(op, Op::Minus))
            .map(Some)
    }

    pub(super) fn unary(&mut self, op: UnaryOperator, inner: &Expr) -> Result<Typed, MysqlError> {
        match op {
            UnaryOperator::Not | UnaryOperator::BangNot => {
                let inner = self.condition(inner)?;
                let sql = compose("NOT {}", &[&inner.operand()]);
                Ok(Typed::new(sql, Class::Integer)
                    .bound(Bond::Operator)
                    .over([&inner]))
            }
            UnaryOperator::Minus if is_least(inner) => Ok(Typed::new(
                "(-9223372036854775807 - 1)",
                Class::Integer,
            )
            .shaped(Shape::Constant)),
            UnaryOperator::Minus => {
                let inner = self.expression(inner)?;
                let mut made = self.negated(&inner).over([&inner]);
                made.numeric_string = inner.deciding_string();
                Ok(made)
            }
            UnaryOperator::BitwiseNot if !self.site.is_in_schema => {
                let inner = self.expression(inner)?;
                Ok(match self.has_byte_bits(&inner) {
                    true => super::byte_bits::of_bytes(&inner, "~", &Sql::number(0)),
                    false => wide::complement(&inner),
                })
            }
            UnaryOperator::Plus => self.expression(inner),
            _ => Err(MysqlError::unsupported("this operator")),
        }
    }
}

/// Outside a condition the engine computes all terms, so `n = 0 OR 1 / n > 2` would divide by zero.
fn skip_when_decided(terms: &mut [Sql], word: &'static str, decided: u8, skips_any: bool) {
    const TERMS_MAX: usize = 16;
    for at in 1..terms.len().min(TERMS_MAX) {
        let before = Typed::new(terms[..at].joined(word), Class::Integer);
        let is_worth_it = terms[at].has(Trait::Warns) && !before.sql.has(Trait::Query);
        if (skips_any || is_worth_it) && before.is_repeatable() {
            terms[at] = compose(
                "CASE WHEN (NOT ({})) <> {decided} THEN {decided} ELSE {} END",
                &[&before.sql, &decided, &terms[at]],
            );
        }
    }
}

/// The one number that is too large without its sign.
fn is_least(expr: &Expr) -> bool {
    tidegate_mysql_schema::definition::constant_of(expr)
        .is_some_and(|text| text == "9223372036854775808")
}

/// Operators that are none of arithmetic.
fn other_operator(a: &Typed, op: &Op, b: &Typed) -> Result<Typed, MysqlError> {
    let (x, y) = (a.number(), b.number());
    let sql = match op {
        Op::BitwiseAnd => compose("{x} & {y}", &[&x, &y]),
        Op::BitwiseOr => compose("{x} | {y}", &[&x, &y]),
        // Earlier versions lack the function.
        Op::BitwiseXor if a.is_repeatable() && b.is_repeatable() => {
            compose("({x} | {y}) - ({x} & {y})", &[&x, &y])
        }
        Op::BitwiseXor => compose("mysql_xor({x}, {y})", &[&x, &y]),
        Op::PGBitwiseShiftLeft => compose("{x} << {y}", &[&x, &y]),
        Op::PGBitwiseShiftRight => compose("{x} >> {y}", &[&x, &y]),
        Op::Xor => compose("(NOT {x}) <> (NOT {y})", &[&x, &y]),
        Op::StringConcat => {
            return Ok(concatenated(
                &[a, b].map(|part| part.clone().with_bits_as_bytes()),
            ));
        }
        Op::Arrow => {
            let found = compose("mysql_json_extract({}, {})", &[&a.sql, &b.sql]);
            return Ok(Typed::new(found, Class::Json));
        }
        Op::LongArrow => {
            let found = compose("mysql_json_extract({}, {})", &[&a.sql, &b.sql]);
            let text = compose("mysql_json_unquote({found})", &[&found]);
            return Ok(Typed::new(text, Class::Text).with_collation(Collation::Binary));
        }
        _ => return Err(MysqlError::unsupported("this operator")),
    };
    let mut made = Typed::new(sql, Class::Integer).bound(Bond::Operator);
    if *op != Op::Xor {
        made.kind.flags |= flags::UNSIGNED;
    }
    Ok(made)
}
