//! `datetime(x, 'utc')` in the hours around a change of the time zone's offset.
//!
//! The engine subtracts the offset that holds when UTC shows the given time. So its result is converted back, and a
//! further modifier makes up for the difference. In a zone with a fixed offset nothing is rewritten.

use std::ops::Range;
use std::sync::LazyLock;

use chrono::{DateTime, Local};
use turso_parser::ast::*;

use super::forms::{bare, is_volatile, place_of_time};
use super::indexed_forms::is_indexed;
use super::parsed::expr_of;
use super::scope::Scope;
use crate::builtins::IN_ZONE;
use crate::error::Result;
use crate::names;
use crate::walk::{self, Reach};

/// The modifier as the rewrite spells it, so that a stored trigger is not rewritten again.
const SETTLED: &str = "'uTc'";
/// Longer arguments are not copied: nested calls would grow without bound.
const COPIED_BYTES_MAX: usize = 4_000;

static OFFSET_CHANGES: LazyLock<bool> = LazyLock::new(|| {
    const MONTH_SECONDS: i64 = 30 * 24 * 3600;
    let offset = |month| {
        DateTime::from_timestamp(month * MONTH_SECONDS, 0)
            .map(|it| *it.with_timezone(&Local).offset())
    };
    (1..70 * 12).any(|month| offset(month) != offset(0))
});

pub(super) fn is_suspect(expr: &Expr) -> bool {
    !modifiers(expr, |it| is_utc(it) || may_be_utc(it)).is_empty()
}

/// True when the arguments cannot be copied, or the modifier may apply twice, with `'localtime'` in between.
fn is_hard(expr: &Expr) -> bool {
    let places = modifiers(expr, |it| is_utc(it) || may_be_utc(it));
    let (Some(first), Some(last)) = (places.first(), places.last()) else {
        return false;
    };
    last.end - first.end > 1
        || is_volatile(expr)
        || places.len() * expr.to_string().len() > COPIED_BYTES_MAX
}

/// Rewrites such an expression in a statement.
pub(super) fn fix_hard(expr: &mut Expr, scope: &Scope<'_>) -> bool {
    let is_due = is_hard(expr) && !is_indexed(expr, scope);
    if is_due {
        call_ours(expr);
    }
    is_due
}

/// Our function runs a query for each call, so it is the last resort.
pub(super) fn call_ours(expr: &mut Expr) {
    if let Expr::FunctionCall { name, args, .. } = expr {
        let function = Literal::String(names::literal(name.as_str()));
        args.insert(0, Expr::Literal(function).into());
        *name = Name::exact(IN_ZONE.to_owned());
    }
}

/// Spells the call in an index as no statement does, so that none reads its entries. No index may have the right form.
pub(super) fn hide_modifiers(expr: &mut Expr) {
    let places = modifiers(expr, may_be_utc);
    if let Expr::FunctionCall { args, .. } = expr {
        for before in places {
            let modifier = Expr::Parenthesized(vec![std::mem::take(&mut args[before.end])]);
            let signed = |it: Expr| Expr::unary(UnaryOperator::Positive, it);
            *args[before.end] = signed(signed(modifier));
        }
    }
}

/// The query for one call of a date function. The arguments that are not `'utc'` are its parameters. `None` if too many are.
pub fn query_in_zone(function: &str, are_utc: &[bool]) -> Option<String> {
    let mut count = 0;
    let args = Vec::from_iter(are_utc.iter().map(|is_utc| {
        count += usize::from(!is_utc);
        if *is_utc {
            "'utc'".to_owned()
        } else {
            format!("?{count}")
        }
    }));
    let mut call = expr_of(&format!("{function}({})", args.join(", "))).ok()?;
    fix_literals(&mut call).ok()?;
    modifiers(&call, is_utc)
        .is_empty()
        .then(|| format!("SELECT {call}"))
}

/// Rewrites an expression in which the modifier is a literal.
pub(super) fn fix(expr: &mut Expr) -> Result<bool> {
    Ok(!is_hard(expr) && fix_literals(expr)?)
}

fn fix_literals(expr: &mut Expr) -> Result<bool> {
    let mut has_changed = false;
    while let Some(before) = modifiers(expr, is_utc).into_iter().next()
        && let Some(fixed) = shifted(expr, before)?
    {
        (*expr, has_changed) = (fixed, true);
    }
    Ok(has_changed)
}

/// Rewrites one in which it may be the value of a parameter, a column or the like. SQLite allows no such value in an index.
pub(super) fn fix_computed(expr: &mut Expr, scope: &Scope<'_>) -> Result<bool> {
    let places = modifiers(expr, may_be_utc);
    if places.is_empty() || is_hard(expr) || is_indexed(expr, scope) {
        return Ok(false);
    }
    let (mut plain, mut tests) = (expr.clone(), Vec::new());
    if let Expr::FunctionCall { args, .. } = &mut plain {
        for before in &places {
            // The sign keeps a stored trigger from being rewritten again.
            *args[before.end] = expr_of(&format!("+({})", args[before.end]))?;
            tests.push(format!("lower({}) = 'utc'", args[before.end]));
        }
    }
    let mut cases = String::new();
    for (before, test) in places.into_iter().zip(tests) {
        if let Some(mut fixed) = shifted(&plain, before)? {
            fix_literals(&mut fixed)?;
            cases += &format!("WHEN {test} THEN {fixed} ");
        }
    }
    if !cases.is_empty() {
        fix_literals(&mut plain)?;
        *expr = expr_of(&format!("CASE {cases}ELSE {plain} END"))?;
    }
    Ok(!cases.is_empty())
}

/// Rewrites the defaults of new columns. SQLite allows the modifier in no other part of a table.
pub(crate) fn fix_defaults(statement: &mut Stmt) -> Result<bool> {
    let mut has_changed = false;
    for named in walk::declared_columns(statement)
        .iter_mut()
        .flat_map(|it| &mut it.constraints)
    {
        if let ColumnConstraint::Default(value) = &mut named.constraint {
            walk::try_each_mut(value, Reach::Own, |expr| {
                fix(expr).map(|it| has_changed |= it)
            })?;
        }
    }
    Ok(has_changed)
}

/// The call with a corrected `'utc'` behind these arguments, if they can be copied.
fn shifted(call: &Expr, before: Range<usize>) -> Result<Option<Expr>> {
    let mut fixed = call.clone();
    let Expr::FunctionCall { args, .. } = &mut fixed else {
        return Ok(None);
    };
    let (at, copied) = (before.end, &args[before]);
    let time = Vec::from_iter(copied.iter().map(ToString::to_string)).join(", ");
    if time.len() > COPIED_BYTES_MAX || is_volatile(copied) {
        return Ok(None);
    }
    *args[at] = expr_of(SETTLED)?;
    args.insert(at + 1, expr_of(&shift(&time))?.into());
    Ok(Some(fixed))
}

/// For each modifier that passes the test: the places of the time value and the modifiers before it.
fn modifiers(expr: &Expr, test: fn(&Expr) -> bool) -> Vec<Range<usize>> {
    let (true, Expr::FunctionCall { args, .. }) = (*OFFSET_CHANGES, expr) else {
        return Vec::new();
    };
    let Some(start) = place_of_time(expr) else {
        return Vec::new();
    };
    let is_utc_already = args.get(start).is_some_and(|it| is_string(it, "'now'"));
    let places = start + 1 + usize::from(is_utc_already)..args.len();
    places
        .filter(|at| test(bare(&args[*at])))
        .map(|at| start..at)
        .collect()
}

fn is_utc(modifier: &Expr) -> bool {
    is_string(modifier, "'utc'") && modifier.to_string() != SETTLED
}

fn may_be_utc(modifier: &Expr) -> bool {
    !matches!(modifier, Expr::Literal(_) | Expr::Unary(..)) && may_be_within_utc(modifier)
}

/// False for the usual `n || ' days'`.
fn may_be_within_utc(part: &Expr) -> bool {
    match bare(part) {
        Expr::Literal(Literal::String(text)) => {
            "utc".contains(&text.trim_matches('\'').to_ascii_lowercase())
        }
        Expr::Binary(left, Operator::Concat, right) => {
            may_be_within_utc(right) && may_be_within_utc(left)
        }
        _ => true,
    }
}

fn is_string(expr: &Expr, wanted: &str) -> bool {
    matches!(expr, Expr::Literal(Literal::String(text)) if names::same(text, wanted))
}

/// A time that names its zone is not converted. For one that the clocks skip, the engine's result is SQLite's.
fn shift(time: &str) -> String {
    let local = |seconds: &str| format!("unixepoch({seconds}, 'unixepoch', 'localtime')");
    let given = format!("floor(unixepoch({time}))");
    let guess = format!("floor(unixepoch({time}, {SETTLED}))");
    let back = local(&guess);
    let again = local(&format!("{guess} + {given} - {back}"));
    format!(
        "CASE {given} WHEN {back} THEN 0 WHEN {guess} THEN 0 WHEN {again} THEN {given} - {back} ELSE 0 END || ' seconds'"
    )
}
