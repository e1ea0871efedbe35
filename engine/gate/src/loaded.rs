//! The form that CHECKs and generated columns take when the engine loads a table's text. Nothing of it is stored.
//!
//! Their rare forms are mended (ADR 320), and the MySQL listener's conditions call its functions (ADR 310). ALTER TABLE
//! writes a table's text from memory, so each form can be [taken back](stored).

use tidegate_sql::constraints::QUESTIONS;
use turso_parser::ast::*;

use super::builtins::{ALWAYS, IS_CORRECTED, RULE};
use super::calls::call;
use super::calls::calls;
use super::generated::unconverted;
use super::walk::{self, Reach};
use super::workarounds::arrow_operands::is_outdated;
use super::workarounds::parsed::expr_of;
use super::workarounds::rare_forms;

/// The form of a CHECK's condition, if it takes another.
pub fn check(stored: &Expr) -> Option<Expr> {
    if !walk::any(stored, Reach::Own, is_of_listener) {
        return mended(stored, ALWAYS);
    }
    let mut condition = stored.clone();
    walk::each_mut(&mut condition, Reach::Own, |part| {
        if carried_name(part).is_some() {
            rename(part, RULE);
        }
    });
    mended(&condition, ALWAYS).or(Some(condition))
}

/// The same for the value of a generated column of this type.
pub fn generated(stored: &str, type_name: &str) -> Option<Expr> {
    let value = expr_of(stored).ok()?;
    has_rare_form(unconverted(&value, type_name)).then(|| mended(&value, IS_CORRECTED))?
}

/// What such a form was made of. `None` for any other expression.
pub fn stored(loaded: &Expr) -> Option<Expr> {
    let is_mark = |it: &Expr| calls(it, ALWAYS) || calls(it, IS_CORRECTED);
    let mut stored = match loaded {
        Expr::Case {
            when_then_pairs,
            else_expr: Some(stored),
            ..
        } if when_then_pairs.iter().any(|(when, _)| is_mark(when)) => Expr::clone(stored),
        _ if walk::any(loaded, Reach::Own, |it| calls(it, RULE)) => loaded.clone(),
        _ => return None,
    };
    walk::each_mut(&mut stored, Reach::Own, |part| {
        if calls(part, RULE) {
            rename(part, "printf");
        }
    });
    Some(stored)
}

/// True when the engine gets a part of this expression wrong for rare values.
pub fn has_rare_form(expr: &Expr) -> bool {
    rare_forms::has_rare_form(expr)
}

/// An outdated arrow is wrong for every row, which may break constraints. The upgrade that respells it tests them.
fn mended(stored: &Expr, mark: &str) -> Option<Expr> {
    if !has_rare_form(stored) || walk::any(stored, Reach::Own, is_outdated) {
        return None;
    }
    let mut right = stored.clone();
    walk::each_mut(&mut right, Reach::Own, rare_forms::mend);
    Some(Expr::Case {
        base: None,
        when_then_pairs: vec![(call(mark, []).into(), right.into())],
        else_expr: Some(stored.clone().into()),
    })
}

fn is_of_listener(expr: &Expr) -> bool {
    matches!(expr, Expr::Case { base: None, when_then_pairs, .. }
        if matches!(&when_then_pairs[..], [(when, _)] if carried_name(when).is_some_and(|it| QUESTIONS.contains(&it))))
}

/// The literal in `printf(NULL, 'name', …)`.
fn carried_name(expr: &Expr) -> Option<&str> {
    let (true, Expr::FunctionCall { args, .. }) = (calls(expr, "printf"), expr) else {
        return None;
    };
    match (&**args.first()?, &**args.get(1)?) {
        (Expr::Literal(Literal::Null), Expr::Literal(Literal::String(name))) => Some(name),
        _ => None,
    }
}

fn rename(call: &mut Expr, function: &str) {
    if let Expr::FunctionCall { name, .. } = call {
        *name = Name::exact(function.to_owned());
    }
}
