//! `document ->> '[1]'`: right operands that the engine misreads.
//!
//! It takes an index in brackets for a label, `1.0` for the label `1`, and an index of more than 31 bits for a negative
//! one. Its operators cannot be replaced as functions can, and must stay where they are right, because indexes have them.
//! So a statement calls our function for any operand that is not known to be harmless. The schema may only use what every
//! release has, and gets an expression that respells the operand.
//!
//! The operators also misread parts of documents: an unpaired surrogate ends a string, `\v` is a tab, and a hexadecimal
//! number of 64 bits is negative. So a statement keeps them only where an index has them.

use tidegate_sql::builtins::{ARROW, LONG_ARROW};
use turso_parser::ast::*;

use super::forms::{bare, query_of, volatility};
use super::indexed_forms::is_indexed;
use super::parsed::expr_of;
use super::scope::Scope;
use crate::arrow_paths::add_root;
use crate::calls::calls;
use crate::calls::{call, is_in_brackets};
use crate::error::Result;
use crate::place::Place;
use crate::walk::{self, Reach};

/// An index with fewer digits fits 31 bits.
const LONG_INDEX_DIGITS: usize = 10;

/// The pattern by which a respelling finds an index in brackets, and by which it is known.
pub(super) const IN_BRACKETS: &str = "'[[]?*]'";

pub(crate) fn is_suspect(expr: &Expr) -> bool {
    matches!(expr, Expr::Binary(_, Operator::ArrowRight | Operator::ArrowRightShift, operand) if !is_harmless(operand))
}

/// Rewrites an expression.
pub(crate) fn fix(expr: &mut Expr, place: Place) -> Result<bool> {
    // As an index has it.
    if add_root(expr) {
        return fix(expr, place).map(|_| true);
    }
    let (true, Expr::Binary(document, _, operand)) = (is_suspect(expr), &mut *expr) else {
        return Ok(false);
    };
    if place != Place::Statement {
        return complete(document, operand);
    }
    call_ours(expr);
    Ok(true)
}

/// Spells an expression of a conflict target as its index has it. The engine only compares the two.
pub(super) fn fix_target(expr: &mut Expr, scope: &Scope<'_>) -> Result<bool> {
    if is_suspect(expr) && is_indexed(expr, scope) {
        return Ok(false);
    }
    fix(expr, Place::Schema)
}

/// True for a stored arrow that [`fix`] would respell.
pub(crate) fn is_outdated(expr: &Expr) -> bool {
    is_suspect(expr) && matches!(expr, Expr::Binary(_, _, operand) if can_be_copied(operand))
}

/// True for a stored arrow that has not got the whole respelling.
pub(crate) fn is_raw(expr: &Expr) -> bool {
    let is_complete = |operand: &Expr| {
        matches!(operand, Expr::Case { when_then_pairs, .. }
            if matches!(&when_then_pairs[..], [(_, index), _] if calls(index, "max")))
            && walk::any(operand, Reach::Own, tests_for_brackets)
    };
    is_suspect(expr) && matches!(expr, Expr::Binary(_, _, operand) if !is_complete(operand))
}

pub(super) fn is_arrow(expr: &Expr) -> bool {
    matches!(
        expr,
        Expr::Binary(_, Operator::ArrowRight | Operator::ArrowRightShift, _)
    )
}

/// Rewrites an arrow with a harmless operand.
pub(super) fn fix_document(expr: &mut Expr, scope: &Scope<'_>) -> bool {
    let is_free = is_arrow(expr) && !is_indexed(expr, scope);
    if is_free {
        call_ours(expr);
    }
    is_free
}

pub(super) fn call_ours(arrow: &mut Expr) {
    let Expr::Binary(document, operator, operand) = arrow else {
        return;
    };
    let (document, operand) = (
        std::mem::take(&mut **document),
        std::mem::take(&mut **operand),
    );
    *arrow = match operator {
        // Across GROUP BY, the engine keeps a value JSON only if it sees one of its own JSON functions in the expression.
        Operator::ArrowRight => {
            let sign = call("json", [Expr::Literal(Literal::Null)]);
            call(ARROW, [document, call("coalesce", [operand, sign])])
        }
        _ => call(LONG_ARROW, [document, operand]),
    };
}

fn is_harmless(operand: &Expr) -> bool {
    let digits = |text: &str| text.bytes().take_while(u8::is_ascii_digit).count();
    match bare(operand) {
        Expr::Unary(UnaryOperator::Negative, number) => {
            matches!(**number, Expr::Literal(Literal::Numeric(_))) && is_harmless(number)
        }
        Expr::Literal(Literal::Numeric(number)) => {
            digits(number) == number.len() && number.len() < LONG_INDEX_DIGITS
        }
        Expr::Literal(Literal::String(text)) => {
            let mut indexes = text
                .split('[')
                .skip(1)
                .map(|rest| rest.trim_start_matches(['#', '-']));
            !is_in_brackets(operand)
                && (text.starts_with("'$") || !text.contains("\".\""))
                && indexes.all(|index| digits(index) < LONG_INDEX_DIGITS)
        }
        _ => false,
    }
}

/// Respells an operand as the engine reads it correctly.
fn complete(document: &Expr, operand: &mut Expr) -> Result<bool> {
    if !can_be_copied(operand) {
        return Ok(false);
    }
    let has_query = |it: &Expr| walk::any(it, Reach::Own, |part| query_of(part).is_some());
    // Each copy of a subquery would run.
    if has_query(operand) {
        let it = format!("({operand})");
        *operand = expr_of(&format!(
            "CASE WHEN {it} GLOB {IN_BRACKETS} THEN '$' || {it} ELSE {it} END"
        ))?;
        return Ok(true);
    }
    let text = format!("CAST({operand} AS TEXT)");
    let (most, long) = (i32::MAX, "[0-9]".repeat(LONG_INDEX_DIGITS));
    let path = format!(
        "CASE WHEN {text} GLOB '$*' THEN {text} WHEN {text} GLOB {IN_BRACKETS} THEN '$' || {text} \
         WHEN {text} GLOB '*\".\"*' THEN '$.\"' || {text} || '\"' ELSE {text} END"
    );
    // Our `json_type` knows whether the digits are an index, which no array reaches.
    let beyond = match can_be_copied(document) && !has_query(document) {
        true => format!(
            "WHEN {text} GLOB '$*{long}*' OR {text} GLOB '[[]*{long}*]' \
             THEN CASE WHEN json_type({document}, {path}) IS NOT NULL THEN {path} END"
        ),
        false => String::new(),
    };
    *operand = expr_of(&format!(
        "CASE WHEN typeof({operand}) = 'integer' THEN max(-{most}, min({operand}, {most})) {beyond} ELSE {path} END"
    ))?;
    Ok(true)
}

/// Copies of a respelling would multiply with each level. Statements mend such an arrow, and indexes guard it.
fn can_be_copied(expr: &Expr) -> bool {
    !walk::any(expr, Reach::Subqueries, |part| {
        volatility(part).is_some() || tests_for_brackets(part)
    })
}

fn tests_for_brackets(expr: &Expr) -> bool {
    matches!(expr, Expr::Like { op: LikeOperator::Glob, rhs, .. }
        if matches!(&**rhs, Expr::Literal(Literal::String(pattern)) if pattern == IN_BRACKETS))
}
