//! `date('00:00+02:00', '+1 month')`: a time without a date, whose zone moves it to the day before.
//!
//! SQLite applies the zone first, and the engine the months. With the date written out they agree.

use turso_parser::ast::*;

use super::forms::{bare, place_of_time, volatility};
use super::indexed_forms::is_indexed;
use super::parsed::expr_of;
use super::scope::Scope;
use crate::builtins::DATED;
use crate::calls::calls;
use crate::calls::{call, is_among};
use crate::walk::{self, Reach};

/// What the exact form puts before such a time, and by which it is known.
const DAY: &str = "'2000-01-01 '";
/// The modifiers that leave the zone unapplied.
const IDLE: [&str; 3] = ["'auto'", "'subsec'", "'subsecond'"];

pub(super) fn is_suspect(expr: &Expr) -> bool {
    arguments(expr).is_some_and(|(time, modifiers)| {
        may_lack_date(time) && leading(modifiers).into_iter().any(may_add_months)
    })
}

/// Rewrites an expression after its parts.
pub(super) fn fix(expr: &mut Expr, scope: &Scope<'_>) -> bool {
    let is_due = is_suspect(expr) && !is_indexed(expr, scope);
    if is_due {
        mend(expr);
    }
    is_due
}

pub(super) fn mend(expr: &mut Expr) {
    replace_time(expr, |time, modifier| call(DATED, [time, modifier]));
}

/// Mends a call with what every release has.
pub(super) fn spare(expr: &mut Expr) {
    replace_time(expr, |time, modifier| {
        expr_of(&format!(
            "CASE WHEN CAST({time} AS TEXT) GLOB '??:*+*' AND lower({modifier}) GLOB '[^s]*month*' \
             THEN {DAY} || ({time}) ELSE {time} END"
        ))
        .unwrap_or(time)
    });
}

/// True for a call that [`spare`] has rewritten.
pub(super) fn is_spared(expr: &Expr) -> bool {
    arguments(expr).is_some_and(|(time, _)| adds_day(time))
}

fn adds_day(time: &Expr) -> bool {
    let is_day = |it: &Expr| matches!(it, Expr::Literal(Literal::String(text)) if text == DAY);
    matches!(time, Expr::Case { when_then_pairs, .. }
        if matches!(&when_then_pairs[..], [(_, then)]
            if matches!(&**then, Expr::Binary(day, Operator::Concat, _) if is_day(day))))
}

/// `dated` gets the time and the first modifier that is not idle.
fn replace_time(expr: &mut Expr, dated: impl Fn(Expr, Expr) -> Expr) {
    let (true, Some(at), Expr::FunctionCall { args, .. }) =
        (is_suspect(expr), place_of_time(expr), expr)
    else {
        return;
    };
    let modifier = first_active(&leading(&args[at + 1..]))
        .unwrap_or_else(|| Expr::Literal(Literal::String("'+1 month'".to_owned())));
    *args[at] = dated(std::mem::take(&mut *args[at]), modifier);
}

/// `None` if they cannot be copied. The time then gets the date that SQLite's manual gives it under any modifier.
fn first_active(modifiers: &[&Expr]) -> Option<Expr> {
    let is_costly =
        |it: &Expr| volatility(it).is_some() || walk::is_subquery(it) || calls(it, DATED);
    let (last, before) = modifiers.split_last()?;
    if modifiers
        .iter()
        .any(|it| walk::any(*it, Reach::Own, is_costly))
    {
        return None;
    }
    if before.is_empty() {
        return Some(Expr::clone(last));
    }
    let idle = IDLE.join(", ");
    let cases = before
        .iter()
        .map(|it| format!("WHEN lower({it}) NOT IN ({idle}) THEN {it} "));
    expr_of(&format!("CASE {}ELSE {last} END", String::from_iter(cases))).ok()
}

/// The time and the modifiers of a date function.
fn arguments(expr: &Expr) -> Option<(&Expr, &[Box<Expr>])> {
    let Expr::FunctionCall { args, .. } = expr else {
        return None;
    };
    let (time, modifiers) = args.get(place_of_time(expr)?..)?.split_first()?;
    Some((time, modifiers))
}

/// The modifiers of which one is the first that is not idle.
fn leading(modifiers: &[Box<Expr>]) -> Vec<&Expr> {
    let mut leading = Vec::new();
    for modifier in modifiers {
        let may_be_idle = IDLE.iter().any(|it| may_end_in(modifier, it));
        if !may_be_idle || !matches!(bare(modifier), Expr::Literal(Literal::String(_))) {
            leading.push(&**modifier);
        }
        if !may_be_idle {
            break;
        }
    }
    leading
}

fn may_lack_date(time: &Expr) -> bool {
    match bare(time) {
        Expr::Literal(Literal::String(text)) => text.get(3..4) == Some(":") && text.contains('+'),
        Expr::Literal(other) => matches!(other, Literal::Blob(_)),
        it @ Expr::FunctionCall { name, .. } => {
            !is_among("date datetime julianday time unixepoch", name.as_str()) && !calls(it, DATED)
        }
        other => !adds_day(other),
    }
}

fn may_add_months(modifier: &Expr) -> bool {
    let is_start = matches!(bare(modifier), Expr::Literal(Literal::String(text)) if text[1..].starts_with(['s', 'S']));
    !is_start && (may_end_in(modifier, "month") || may_end_in(modifier, "months"))
}

/// False for the usual `n || ' days'`.
fn may_end_in(modifier: &Expr, word: &str) -> bool {
    match bare(modifier) {
        Expr::Literal(Literal::String(text)) => {
            let (text, word) = (
                text.trim_matches('\'').to_ascii_lowercase(),
                word.trim_matches('\''),
            );
            text.ends_with(word) || word.ends_with(&text)
        }
        Expr::Literal(other) => matches!(other, Literal::Blob(_)),
        Expr::Binary(_, Operator::Concat, end) => may_end_in(end, word),
        _ => true,
    }
}
