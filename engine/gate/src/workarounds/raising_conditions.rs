//! RAISE in the WHEN clause of a trigger, which the engine compiles outside the trigger.
//!
//! The clause becomes true where it would raise, and the first statement of the trigger computes it again. That is
//! possible only if the RAISE would be the value of the whole clause.

use turso_parser::ast::*;

use super::forms::is_volatile;
use super::parsed::{command_of, expr_of};
use crate::calls::is_among;
use crate::error::Result;
use crate::refusals::RAISE_IN_WHEN;
use crate::walk::{self, Reach, Tree};

/// Rewrites a trigger.
pub(super) fn fix(when: &mut Option<Box<Expr>>, commands: &mut Vec<TriggerCmd>) -> Result<bool> {
    let Some(when) = when.as_deref_mut().filter(|it| raises(&**it)) else {
        return Ok(false);
    };
    let first = command_of(&format!("SELECT {when}"))?;
    let is_repeatable = !is_volatile(&*when);
    replace_results(when, &expr_of("1")?);
    if raises(&*when) || !is_repeatable {
        return Err(RAISE_IN_WHEN.refuse(""));
    }
    commands.insert(0, first);
    Ok(true)
}

fn raises(tree: &impl Tree) -> bool {
    walk::any(tree, Reach::Subqueries, |it| matches!(it, Expr::Raise(..)))
}

/// Replaces each RAISE that would be the value of the condition. Behind AND, it is reached if the left side is true.
fn replace_results(condition: &mut Expr, by: &Expr) {
    let results: Vec<&mut Box<Expr>> = match condition {
        Expr::Raise(..) => return condition.clone_from(by),
        Expr::Parenthesized(parts) if parts.len() == 1 => parts.iter_mut().collect(),
        Expr::Binary(_, Operator::And, right) => vec![right],
        Expr::Case {
            when_then_pairs,
            else_expr,
            ..
        } => {
            let results = when_then_pairs.iter_mut().map(|(_, then)| then);
            results.chain(else_expr).collect()
        }
        Expr::FunctionCall { name, args, .. }
            if is_among("if iif", name.as_str()) && args.len() <= 3 =>
        {
            args.iter_mut().skip(1).collect()
        }
        _ => Vec::new(),
    };
    results.into_iter().for_each(|it| replace_results(it, by));
}
