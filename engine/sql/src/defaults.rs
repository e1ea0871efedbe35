//! Defaults of added columns, written as the column stores them.
//!
//! ADD COLUMN writes no row, and the engine reads a missing value exactly as its default is written: 0.0 for
//! `DECIMAL DEFAULT 0.0`, where a stored row holds the integer 0. Two copies would then differ.

use turso_parser::ast::{ColumnConstraint, ColumnDefinition, Expr, Literal, UnaryOperator};

use crate::affinity::Affinity;

/// Beyond it not every whole number is a double.
const WHOLE_MAX: f64 = 9_007_199_254_740_992.0;

/// Writes the default of a new column as the column stores it. Says whether that changed anything.
pub fn settle(column: &mut ColumnDefinition) -> bool {
    let signed = default_of(column)
        .and_then(|written| negated(written, !matches!(affinity(column), Affinity::Blob)));
    let has_changed = set_default(column, signed);
    let whole = whole_default(column)
        .map(|number| with_sign(number < 0, number.unsigned_abs().to_string()));
    set_default(column, whole) || has_changed
}

fn default_of(column: &ColumnDefinition) -> Option<&Expr> {
    column.constraints.iter().find_map(|c| match &c.constraint {
        ColumnConstraint::Default(written) => Some(&**written),
        _ => None,
    })
}

fn set_default(column: &mut ColumnDefinition, stored: Option<Expr>) -> bool {
    for constraint in &mut column.constraints {
        if let (ColumnConstraint::Default(written), Some(stored)) =
            (&mut constraint.constraint, &stored)
        {
            **written = stored.clone();
        }
    }
    stored.is_some()
}

fn with_sign(is_negative: bool, digits: String) -> Expr {
    let digits = Expr::Literal(Literal::Numeric(digits));
    match is_negative {
        true => Expr::unary(UnaryOperator::Negative, digits),
        false => digits,
    }
}

/// Another spelling of a literal behind a minus sign. The engine ignores that before a string, and reads the digits of the
/// least integer as a real.
fn negated(mut written: &Expr, column_converts: bool) -> Option<Expr> {
    let mut signs = 0;
    let literal = loop {
        written = match written {
            Expr::Literal(literal) if signs > 0 => break literal,
            Expr::Unary(sign @ (UnaryOperator::Negative | UnaryOperator::Positive), inner) => {
                signs += usize::from(*sign == UnaryOperator::Negative);
                inner
            }
            Expr::Parenthesized(inner) if inner.len() == 1 => &inner[0],
            _ => return None,
        };
    };
    match literal {
        Literal::Numeric(digits) if signs == 1 && digits.parse() == Ok(i64::MIN.unsigned_abs()) => {
            Some(Expr::Literal(match column_converts {
                true => Literal::String(format!("'{}'", i64::MIN)),
                false => Literal::Numeric(format!("{:#x}", i64::MIN)),
            }))
        }
        Literal::String(text) => {
            let text = text[1..].trim_ascii_start();
            let digits = leading_number(text.strip_prefix(['+', '-']).unwrap_or(text));
            Some(with_sign(
                (signs % 2 == 1) != text.starts_with('-'),
                digits.to_owned(),
            ))
        }
        _ => None,
    }
}

/// The number without a sign that a text begins with, or 0.
fn leading_number(text: &str) -> &str {
    fn behind_digits(text: &str) -> &str {
        text.trim_start_matches(|c: char| c.is_ascii_digit())
    }
    let whole = behind_digits(text);
    let fraction = whole.strip_prefix('.').map_or(whole, behind_digits);
    let exponent = fraction
        .strip_prefix(['e', 'E'])
        .map(|it| it.strip_prefix(['+', '-']).unwrap_or(it));
    let numbers = [exponent.map_or(fraction, behind_digits), fraction]
        .map(|rest| &text[..text.len() - rest.len()]);
    numbers
        .into_iter()
        .find(|it| it.parse::<f64>().is_ok())
        .unwrap_or("0")
}

/// The whole number that a column stores for its default, where that is written as a fraction or a
/// text.
pub fn whole_default(column: &ColumnDefinition) -> Option<i64> {
    let written = default_of(column)?;
    let number = number_of(written)
        .filter(|_| matches!(affinity(column), Affinity::Integer | Affinity::Numeric))?;
    let is_whole = number.fract() == 0.0 && number.abs() < WHOLE_MAX;
    is_whole.then_some(number as i64)
}

/// In a STRICT table, ANY converts nothing.
fn affinity(column: &ColumnDefinition) -> Affinity {
    let declared = column.col_type.as_ref().map(|kind| &*kind.name);
    Affinity::of(
        declared
            .filter(|it| !it.eq_ignore_ascii_case("ANY"))
            .unwrap_or(""),
    )
}

/// A number with a point or an exponent, also one in quotes.
fn number_of(written: &Expr) -> Option<f64> {
    match written {
        Expr::Literal(Literal::Numeric(text)) => fraction(text),
        Expr::Literal(Literal::String(text)) => fraction(text.trim_matches('\'').trim()),
        Expr::Unary(UnaryOperator::Negative, inner) => number_of(inner).map(|number| -number),
        Expr::Unary(UnaryOperator::Positive, inner) => number_of(inner),
        Expr::Parenthesized(inner) if inner.len() == 1 => number_of(&inner[0]),
        _ => None,
    }
}

fn fraction(text: &str) -> Option<f64> {
    let is_fraction = text.contains(['.', 'e', 'E']);
    text.parse().ok().filter(|_| is_fraction)
}
