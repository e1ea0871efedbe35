//! Comparisons whose types the engine forgets.
//!
//! SQLite converts the sides of a comparison as the columns in it were declared: a text that
//! looks like a number becomes one beside a number's column. The engine does so too, with a few
//! exceptions.
//!
//! - Inside a recursive table, the columns of that table have no type. `n.parent = w.id` finds
//!   nothing where `parent` is text and `id` a number. Neither has a column that a subquery makes:
//!   `SELECT * FROM (SELECT (SELECT id …) AS last …) WHERE last = '7'`. So the sides are converted by
//!   functions of ours, which do to a value what SQLite does before it compares.
//! - A text column with an index is sought by the number that a subquery gives, as it is, and
//!   `'2'` is not found by 2. The same happens with a number's column where the engine combines two
//!   indexes. With a `+` before it the column is converted, and no index is asked: SQLite cannot
//!   use one here either.
//! - What a subquery makes is sought by what another one gives, without being converted, wherever the
//!   two stand. The column of a table function becomes a text there, and should not.
//! - `CASE text WHEN number THEN … WHEN '7' THEN …` converts the text for one comparison and uses what it has
//!   become for the others. So each becomes a comparison of its own.
//! - The index that the engine makes for a subquery stores `CAST(1.0 AS NUMERIC)` as 1, and the query then returns
//!   that. Inside one of those functions, the column is not indexed.

use turso_parser::ast::*;

use super::columns::Column;
use super::forms::{bare, converts_base};
use super::scope::{Scope, Source};
use crate::builtins::{AS_NUMBER, AS_TEXT};
use crate::error::Result;
use crate::names;
use crate::place::Place;
use crate::refusals;
use crate::types::{Affinity, Collation};

/// Rewrites an expression whose parts are rewritten.
pub(super) fn fix(expr: &mut Expr, scope: &mut Scope<'_>, place: Place) -> Result<bool> {
    match expr {
        // Asks for the truth of the left side, and compares nothing.
        Expr::Binary(_, Operator::Is | Operator::IsNot, right)
            if matches!(**right, Expr::Literal(Literal::True | Literal::False)) =>
        {
            Ok(false)
        }
        Expr::Binary(left, operator, right) if operator.is_comparison() => {
            if let (Expr::Parenthesized(left), Expr::Parenthesized(right)) =
                (left.as_mut(), right.as_mut())
                && left.len() > 1
            {
                let members = left.iter_mut().zip(right);
                return members
                    .map(|(left, right)| members_of_pair(left, right, scope, place))
                    .try_fold(false, |changed, member| Ok(changed | member?));
            }
            Ok(say_collation(left, right, scope) | sides(left, right, scope, place)?)
        }
        Expr::Between {
            lhs, start, end, ..
        } => {
            let said = say_collation(lhs, start, scope) | say_collation(lhs, end, scope);
            Ok(between(expr, |left, right| sides(left, right, scope, place))? | said)
        }
        Expr::InList { lhs, rhs, .. } if is_forgotten(lhs, scope) => {
            let mut changed = false;
            for value in rhs {
                if scope.column(bare(value)).is_some() {
                    // Only the type of the left side counts here.
                    untype(value);
                }
                changed |= sides(lhs, value, scope, place)?;
            }
            Ok(changed)
        }
        Expr::Case {
            base: Some(base),
            when_then_pairs,
            ..
        } => {
            let whens = when_then_pairs.iter_mut().map(|(when, _)| when);
            let said = whens.fold(false, |said, when| say_collation(base, when, scope) | said);
            let is_split = is_forgotten(base, scope) || converts_base(when_then_pairs);
            Ok((is_split && case(expr, |left, right| sides(left, right, scope, place))?) | said)
        }
        _ => Ok(false),
    }
}

/// Each end may need the value converted in another way, so they become two comparisons.
pub(super) fn between(
    expr: &mut Expr,
    mut sides: impl FnMut(&mut Expr, &mut Expr) -> Result<bool>,
) -> Result<bool> {
    let Expr::Between {
        lhs,
        not,
        start,
        end,
    } = &*expr
    else {
        return Ok(false);
    };
    let (mut low, mut high) = (lhs.clone(), lhs.clone());
    let (mut start, mut end) = (start.clone(), end.clone());
    let changed = sides(&mut low, &mut start)? | sides(&mut high, &mut end)?;
    if changed {
        let low = Expr::binary(*low, Operator::GreaterEquals, *start);
        let high = Expr::binary(*high, Operator::LessEquals, *end);
        let both = Expr::binary(low, Operator::And, high);
        let both = Expr::Parenthesized(vec![Box::new(both)]);
        *expr = if *not {
            Expr::unary(UnaryOperator::Not, both)
        } else {
            both
        };
    }
    Ok(changed)
}

/// Each WHEN may need the value converted in another way, so they become comparisons.
pub(super) fn case(
    expr: &mut Expr,
    mut sides: impl FnMut(&mut Expr, &mut Expr) -> Result<bool>,
) -> Result<bool> {
    let Expr::Case {
        base,
        when_then_pairs,
        ..
    } = expr
    else {
        return Ok(false);
    };
    let Some(value) = base.as_deref().cloned() else {
        return Ok(false);
    };
    let mut changed = converts_base(when_then_pairs);
    let mut conditions = Vec::with_capacity(when_then_pairs.len());
    for (when, _) in when_then_pairs.iter() {
        let mut left = value.clone();
        let mut right = Expr::Parenthesized(vec![when.clone()]);
        changed |= sides(&mut left, &mut right)?;
        conditions.push(Expr::binary(left, Operator::Equals, right));
    }
    if changed {
        *base = None;
        for ((when, _), condition) in when_then_pairs.iter_mut().zip(conditions) {
            **when = condition;
        }
    }
    Ok(changed)
}

fn sides(left: &mut Expr, right: &mut Expr, scope: &mut Scope<'_>, place: Place) -> Result<bool> {
    if is_mistaken([left, right], scope, place) {
        return typed(left, right, scope, place);
    }
    if unconverted(left, right, scope) || unconverted(right, left, scope) {
        return Ok(true);
    }
    let made = made(left, right, scope) | made(right, left, scope);
    Ok(made | unsought(left, right, scope) | unsought(right, left, scope))
}

/// The same for two members of row values.
fn members_of_pair(
    left: &mut Expr,
    right: &mut Expr,
    scope: &mut Scope<'_>,
    place: Place,
) -> Result<bool> {
    Ok(is_mistaken([left, right], scope, place) && typed(left, right, scope, place)?)
}

/// True when the engine would forget the type of a side, or change its value.
fn is_mistaken(sides: [&Expr; 2], scope: &Scope<'_>, place: Place) -> bool {
    let mut sides = sides.into_iter();
    sides.any(|side| is_forgotten(side, scope) || is_cast(side, scope, place))
}

/// True for a column that a CAST to NUMERIC makes. A trigger cannot call our functions, and keeps its text.
fn is_cast(side: &Expr, scope: &Scope<'_>, place: Place) -> bool {
    let column = scope.column(bare(side)).map(|found| found.column);
    place == Place::Statement
        && column.is_some_and(|c| c.is_numeric_cast && c.kind.affinity == Affinity::Number)
}

/// Says how the right side compares where the engine may forget it: with a subquery on the left.
fn say_collation(left: &Expr, right: &mut Expr, scope: &mut Scope<'_>) -> bool {
    let collation = scope.kind_of(right).collation;
    let Some(name) = collation.name().filter(|_| collation != Collation::Binary) else {
        return false;
    };
    let is_said = matches!(right, Expr::Collate(..));
    let is_forgotten = matches!(bare(left), Expr::Subquery(_)) && !is_said;
    if is_forgotten {
        *right = Expr::collate(std::mem::take(right), Name::exact(name.to_owned()));
    }
    is_forgotten
}

/// Keeps the engine from seeking what a subquery makes by the value of another one, as it is.
fn made(side: &mut Expr, other: &Expr, scope: &mut Scope<'_>) -> bool {
    let are_subqueries = [&*side, other]
        .iter()
        .all(|side| matches!(bare(side), Expr::Subquery(_)));
    let is_made = are_subqueries
        && scope.kind_of(side).affinity == Affinity::None
        && scope.kind_of(other).affinity != Affinity::None;
    if is_made {
        untype(side);
    }
    is_made
}

/// Keeps the engine from making a text of a table function's column, when a subquery gives one.
fn unconverted(column: &Expr, other: &mut Expr, scope: &mut Scope<'_>) -> bool {
    let found = scope.column(bare(column));
    let source = found.as_ref().and_then(|found| scope.source_of(found));
    let is_converted = source.is_some_and(|source| source.is_function)
        && matches!(bare(other), Expr::Subquery(_))
        && scope.kind_of(other).affinity == Affinity::Text;
    if is_converted {
        untype(other);
    }
    is_converted
}

/// Keeps the engine from seeking a column by a number, when it would have to convert the column.
fn unsought(column: &mut Expr, other: &Expr, scope: &mut Scope<'_>) -> bool {
    let is_column = scope.column(bare(column)).is_some();
    let sought = is_column
        && match (
            scope.kind_of(column).affinity,
            scope.kind_of(other).affinity,
        ) {
            (Affinity::Text | Affinity::Blob, Affinity::Number) => true,
            (Affinity::None, Affinity::Text | Affinity::Number) => {
                matches!(bare(other), Expr::Subquery(_))
            }
            _ => false,
        };
    if sought {
        untype(column);
    }
    sought
}

/// What the engine takes the type of a column for.
fn known(column: &Column, is_recursive: bool, affinity: Affinity) -> Affinity {
    match affinity {
        _ if is_recursive => Affinity::Blob,
        // One without a type is none to the engine that it would leave alone.
        Affinity::Blob if column.is_forgotten => Affinity::None,
        _ if column.is_forgotten => Affinity::Blob,
        _ => affinity,
    }
}

/// Refuses a join with USING or NATURAL that compares columns whose types the engine forgets: there is no side that
/// could be converted.
pub(super) fn check_merged(scope: &Scope<'_>) -> Result<()> {
    let sources = scope.sources();
    for (i, right) in sources.iter().enumerate() {
        for name in &right.merged {
            let column = |source: &Source| {
                let mut columns = source.columns.as_deref()?.iter();
                let column = columns.find(|column| names::same(&column.name, name))?;
                let affinity = column.kind.affinity;
                Some((affinity, known(column, source.is_recursive, affinity)))
            };
            let left = sources[..i].iter().find_map(column);
            if let (Some(left), Some(right)) = (left, column(right))
                && conversion(left.0, right.0) != conversion(left.1, right.1)
            {
                return Err(refusals::USING_TYPE.refuse(name));
            }
        }
    }
    Ok(())
}

/// Converts the sides where the engine would not.
fn typed(left: &mut Expr, right: &mut Expr, scope: &mut Scope<'_>, place: Place) -> Result<bool> {
    let (l, r) = (scope.kind_of(left).affinity, scope.kind_of(right).affinity);
    let known = |side: &Expr, affinity, scope: &Scope<'_>| match scope.column(bare(side)) {
        Some(found) => known(&found.column, found.is_recursive, affinity),
        None => affinity,
    };
    let converted = conversion(l, r);
    let by_engine = conversion(known(left, l, scope), known(right, r, scope));
    let casts = [&*left, right].map(|side| is_cast(side, scope, place));
    if converted == by_engine && casts == [false; 2] {
        return Ok(false);
    }
    let function = match converted {
        Affinity::Number => AS_NUMBER,
        Affinity::Text => AS_TEXT,
        Affinity::None | Affinity::Blob => {
            let text = if l == Affinity::Text { left } else { right };
            untype(text);
            return Ok(true);
        }
    };
    let collation = collation_of(left, right, scope);
    let mut changed = false;
    for (side, affinity, is_cast) in [(&mut *left, l, casts[0]), (right, r, casts[1])] {
        if (affinity != converted || is_cast) && class_of(bare(side)) != Some(converted) {
            if place != Place::Statement {
                return Err(refusals::RECURSIVE_TYPE.refuse(""));
            }
            call(function, side, Collation::Binary);
            changed = true;
        }
    }
    if let (true, Some(name)) = (changed, collation) {
        *left = Expr::collate(std::mem::take(left), Name::exact(name.to_owned()));
    }
    Ok(changed)
}

/// How two sides compare as texts, where a call in the place of a column would change that: by what is said
/// with COLLATE, else by the first column.
fn collation_of(left: &Expr, right: &Expr, scope: &mut Scope<'_>) -> Option<&'static str> {
    let kinds = [left, right].map(|side| scope.kind_of(side).collation);
    if kinds == [Collation::Binary; 2] {
        return None;
    }
    let is_said = |side: &Expr| matches!(side, Expr::Collate(..));
    let is_column = |side: &Expr| scope.column(bare(side)).is_some();
    let is_right = !is_said(left) && (is_said(right) || !is_column(left));
    kinds[usize::from(is_right)].name()
}

/// What a value is whatever the columns in it: there is nothing to convert.
pub(super) fn class_of(expr: &Expr) -> Option<Affinity> {
    match expr {
        Expr::Literal(Literal::String(_)) | Expr::Binary(_, Operator::Concat, _) => {
            Some(Affinity::Text)
        }
        Expr::Literal(Literal::Numeric(_))
        | Expr::Unary(UnaryOperator::Negative, _)
        | Expr::Binary(
            _,
            Operator::Add
            | Operator::Subtract
            | Operator::Multiply
            | Operator::Divide
            | Operator::Modulus,
            _,
        ) => Some(Affinity::Number),
        _ => None,
    }
}

/// What becomes of the values before they are compared.
pub(super) fn conversion(left: Affinity, right: Affinity) -> Affinity {
    match (left, right) {
        (Affinity::Number, _) | (_, Affinity::Number) => Affinity::Number,
        (Affinity::Text, Affinity::None) | (Affinity::None, Affinity::Text) => Affinity::Text,
        _ => Affinity::Blob,
    }
}

/// Puts a `+` before a side. It is none of a column's type then, and no index is asked for it.
pub(super) fn untype(side: &mut Expr) {
    *side = Expr::unary(UnaryOperator::Positive, std::mem::take(side));
}

/// A call compares as BINARY: the column's collation has to be said.
pub(super) fn call(function: &str, side: &mut Expr, collation: Collation) {
    let argument = Box::new(std::mem::take(side));
    let call = Expr::FunctionCall {
        name: Name::exact(function.to_owned()),
        distinctness: None,
        args: vec![argument],
        order_by: Vec::new(),
        within_group: Vec::new(),
        filter_over: FunctionTail {
            filter_clause: None,
            over_clause: None,
        },
    };
    *side = match collation.name() {
        Some(name) if collation != Collation::Binary => {
            Expr::collate(call, Name::exact(name.to_owned()))
        }
        _ => call,
    };
}

fn is_forgotten(expr: &Expr, scope: &Scope<'_>) -> bool {
    scope
        .column(bare(expr))
        .is_some_and(|found| found.is_recursive || found.column.is_forgotten)
}
