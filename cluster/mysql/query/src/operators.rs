//! Operators. Some of SQLite's look the same and mean something else: `||`, `/`, `<>` on texts.

use sqlparser::ast::{BinaryOperator as Op, Expr, UnaryOperator};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::Form;
use tidegate_mysql_schema::types::{MysqlError, flags};
use tidegate_sql::value::Value;

use super::sql::{Joined, Sql, compose};
use super::strings::concatenated;
use super::typed::{Bond, Shape, Typed};
use super::value_type::{Collation, Family};
use super::{Translator, wide};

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
            Op::BitwiseAnd if !self.has_all_functions() => {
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

    /// Arithmetic, with the digits that MySQL gives the result.
    pub fn computed(&self, a: &Typed, op: &Op, b: &Typed) -> Result<Typed, MysqlError> {
        let class = class_of(a, b);
        if let Some(wide) = self.wide_integer(a, op, b) {
            return Ok(self.with_sign(wide, a, op, b));
        }
        if let Some(exact) = self.exactly(a, op, b, class) {
            return Ok(exact);
        }
        let x = self.checked_number(a);
        let divides = matches!(op, Op::Divide | Op::MyIntegerDivide | Op::Modulo);
        let is_safe = b
            .constant()
            .is_some_and(|number| number != Value::Integer(0) && number != Value::Real(0.0));
        let y = match divides && self.site.refuses_zero && !is_safe {
            // In a strict write it is an error, not NULL.
            true => compose("mysql_divisor({})", &[&self.checked_number(b)]),
            false => self.checked_number(b),
        };
        let most = scale(a).max(scale(b)).min(31);
        let (sql, class, decimals) = match op {
            Op::Plus => (compose("{x} + {y}", &[&x, &y]), class, most),
            Op::Minus => (compose("{x} - {y}", &[&x, &y]), class, most),
            Op::Multiply if class == Class::Decimal => {
                let digits = scale(a).saturating_add(scale(b)).min(30);
                (compose("{x} * {y}", &[&x, &y]), class, digits)
            }
            Op::Multiply => (compose("{x} * {y}", &[&x, &y]), class, most),
            Op::Divide if class == Class::Double => (
                compose("{x} * 1.0 / {y}", &[&x, &y]),
                class,
                (most + 4).min(31),
            ),
            Op::Divide => {
                let digits = scale(a).saturating_add(4).min(30);
                let quotient = Typed::new(compose("{x} * 1.0 / {y}", &[&x, &y]), Class::Decimal);
                let quotient = quotient.bound(Bond::Operator).over([a, b]);
                return Ok(quotient.with_decimals(digits));
            }
            Op::MyIntegerDivide if class == Class::Integer => {
                (compose("{x} / {y}", &[&x, &y]), class, 0)
            }
            Op::MyIntegerDivide => {
                let sql = compose("CAST({x} * 1.0 / {y} AS INTEGER)", &[&x, &y]);
                (sql, Class::Integer, 0)
            }
            Op::Modulo if class == Class::Integer => (compose("{x} % {y}", &[&x, &y]), class, 0),
            Op::Modulo => (compose("mod({x}, {y})", &[&x, &y]), class, most),
            _ => return Ok(other_operator(a, op, b)?.over([a, b])),
        };
        let made = Typed::new(sql, class).bound(Bond::Operator).over([a, b]);
        Ok(match class {
            Class::Decimal => made.with_decimals(decimals).exact(),
            Class::Double => self.beside_parameter(a, op, b, made.with_decimals(decimals)),
            _ => self.with_sign(made, a, op, b),
        })
    }

    /// Arithmetic on whole numbers is unsigned if an operand is, and then a negative result is an error.
    fn with_sign(&self, mut made: Typed, a: &Typed, op: &Op, b: &Typed) -> Typed {
        let is_unsigned = |side: &Typed| {
            side.is_hex
                || side.family() == Family::Bit
                || (side.class == Class::Integer && side.is_unsigned())
        };
        let is_positive = |side: &Typed| {
            is_unsigned(side) || matches!(side.constant(), Some(Value::Integer(0..)))
        };
        let modes = self.variable("sql_mode").unwrap_or_default();
        let is_safe = match op {
            _ if made.class != Class::Integer || !self.has_all_functions() => return made,
            _ if !is_unsigned(a) && !is_unsigned(b) => return made,
            Op::Minus if modes.contains("NO_UNSIGNED_SUBTRACTION") => return made,
            Op::Minus => false,
            Op::Plus | Op::Multiply | Op::MyIntegerDivide => is_positive(a) && is_positive(b),
            Op::Modulo if is_unsigned(a) => true,
            _ => return made,
        };
        if !is_safe {
            made.sql = compose("mysql_expect_unsigned({})", &[&made.sql]);
            made.bond = Bond::Whole;
        }
        made.kind.flags |= flags::UNSIGNED;
        made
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
        let terms: Result<Vec<Typed>, MysqlError> = terms
            .into_iter()
            .rev()
            .map(|term| self.condition(term))
            .collect();
        let terms = terms?;
        let next = if bond == Bond::And {
            Bond::Operator
        } else {
            Bond::And
        };
        let texts: Vec<Sql> = terms.iter().map(|term| term.within(next)).collect();
        let word = if bond == Bond::And { " AND " } else { " OR " };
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
            UnaryOperator::Minus if is_least(inner) => {
                Ok(Typed::new("(-9223372036854775807 - 1)", Class::Integer))
            }
            UnaryOperator::Minus => {
                let inner = self.expression(inner)?;
                if inner.form == Form::Unsigned {
                    return Ok(wide::negated(&inner));
                }
                if let Some(exact) = Self::signed_exactly("negate", &inner) {
                    return Ok(exact);
                }
                let class = if inner.class.is_number() || inner.is_hex {
                    inner.class_as_number()
                } else {
                    Class::Double
                };
                let constant = inner.shape == Shape::Constant && inner.class.is_number();
                let negated = match inner
                    .sql
                    .as_number()
                    .filter(|digits| !digits.starts_with('-'))
                {
                    Some(digits) => Sql::number(format!("-{digits}")),
                    None => compose("-{}", &[&inner.number()]),
                };
                let made = Typed::new(negated, class)
                    .bound(Bond::Operator)
                    .over([&inner]);
                let made = made.with_decimals(scale(&inner));
                Ok(if constant {
                    made.shaped(Shape::Constant)
                } else {
                    made
                })
            }
            UnaryOperator::BitwiseNot if self.has_all_functions() => {
                Ok(wide::complement(&self.expression(inner)?))
            }
            UnaryOperator::Plus => self.expression(inner),
            _ => Err(MysqlError::unsupported("this operator")),
        }
    }
}

/// The one number that is too large without its sign.
fn is_least(expr: &Expr) -> bool {
    tidegate_mysql_schema::definition::constant_of(expr)
        .is_some_and(|text| text == "9223372036854775808")
}

/// Digits behind the point of a sum: 31 where a double may have any.
fn scale(typed: &Typed) -> u8 {
    match typed.class_as_number() {
        Class::Integer => 0,
        Class::Decimal | Class::Double => typed.kind.decimals,
        _ => 31,
    }
}

/// What two numbers make.
fn class_of(a: &Typed, b: &Typed) -> Class {
    match (a.class_as_number(), b.class_as_number()) {
        (Class::Null, _) | (_, Class::Null) => Class::Null,
        (Class::Integer, Class::Integer) => Class::Integer,
        (Class::Integer | Class::Decimal, Class::Integer | Class::Decimal) => Class::Decimal,
        (a, b) if a.is_time() && b == Class::Integer => Class::Integer,
        _ => Class::Double,
    }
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
