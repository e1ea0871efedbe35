//! Calls that can never run. The engine would store one in the schema, and fail each statement that reaches it.

use turso_parser::ast::*;

use super::functions::is_aggregate;
use super::refusals;
use super::walk::{self, Reach};
use crate::error::{Error, Result};
use crate::names;

const MANY: usize = usize::MAX;

/// The least and the greatest number of arguments of SQLite's functions. Those that take any number are left out.
#[rustfmt::skip]
const ARGUMENTS: [(usize, usize, &str); 10] = [
    (0, 0, "changes cume_dist dense_rank last_insert_rowid percent_rank pi random rank row_number sqlite_source_id \
        sqlite_version total_changes"),
    (0, 1, "count"),
    (1, 1, "abs acos acosh asin asinh atan atanh avg ceil ceiling cos cosh degrees exp first_value floor hex json \
        json_error_position json_group_array json_quote jsonb jsonb_group_array last_value length likely ln log10 log2 lower \
        median ntile octet_length quote radians randomblob sign sin sinh soundex sqrt subtype sum tan tanh total trunc \
        typeof unicode unistr unistr_quote unlikely upper zeroblob"),
    (1, 2, "group_concat json_array_length json_pretty json_type json_valid log ltrim round rtrim trim unhex"),
    (1, 3, "lag lead"),
    (1, MANY, "concat max min"),
    (2, 2, "atan2 glob ifnull instr json_group_object json_patch jsonb_group_object jsonb_patch likelihood mod nth_value \
        nullif percentile percentile_cont percentile_disc pow power string_agg timediff"),
    (2, 3, "like substr substring"),
    (2, MANY, "coalesce concat_ws if iif"),
    (3, 3, "replace"),
];

/// Checks the calls of a new table, column, index, view or trigger.
pub(super) fn check_stored(statement: &Stmt) -> Result<()> {
    let has_queries = matches!(
        statement,
        Stmt::CreateView { .. } | Stmt::CreateTrigger { .. }
    );
    let mut outcome = Ok(());
    walk::any(statement, Reach::Subqueries, |expr| {
        outcome = check_arguments(expr);
        if outcome.is_ok() && !has_queries {
            outcome = check_in_table(expr);
        }
        outcome.is_err()
    });
    outcome
}

/// Refuses OVER for the aggregates and the arguments that the engine cannot run so.
pub(super) fn check_window(expr: &Expr) -> Result<()> {
    let Expr::FunctionCall {
        name,
        args,
        filter_over,
        ..
    } = expr
    else {
        return Ok(());
    };
    let name = name.as_str();
    match filter_over.over_clause {
        Some(_) if is_percentile(name) || is_among("median stddev", name) => {
            Err(refusals::AGGREGATE_WINDOW.refuse(name))
        }
        Some(_) if args.iter().any(|arg| shows_subquery(arg)) => {
            Err(refusals::WINDOW_SUBQUERY.refuse(name))
        }
        _ => Ok(()),
    }
}

/// The engine overlooks a subquery in a row value or in the FILTER of an inner aggregate, and then runs it.
fn shows_subquery(argument: &Expr) -> bool {
    let is_query = |it: &Expr| {
        matches!(
            it,
            Expr::Subquery(_) | Expr::InSelect { .. } | Expr::InTable { .. }
        )
    };
    let mut covers: Vec<&Expr> = Vec::new();
    walk::each(argument, Reach::Own, |part| match part {
        Expr::Parenthesized(values) if values.len() > 1 => covers.push(part),
        Expr::FunctionCall { filter_over, .. } | Expr::FunctionCallStar { filter_over, .. } => {
            covers.extend(filter_over.filter_clause.as_deref())
        }
        _ => {}
    });
    let mut covered = std::collections::HashSet::new();
    for cover in covers {
        walk::each(cover, Reach::Own, |part| {
            covered.extend([std::ptr::from_ref(part)])
        });
    }
    walk::any(argument, Reach::Own, |part| {
        is_query(part) && !covered.contains(&std::ptr::from_ref(part))
    })
}

pub(super) fn is_percentile(name: &str) -> bool {
    is_among("percentile percentile_cont percentile_disc", name)
}

/// True for a string such as `'[1]'`.
pub(super) fn is_in_brackets(operand: &Expr) -> bool {
    match operand {
        Expr::Parenthesized(inner) => matches!(&inner[..], [only] if is_in_brackets(only)),
        Expr::Literal(Literal::String(text)) => {
            matches!(text.as_bytes(), [_, b'[', _, .., b']', _])
        }
        _ => false,
    }
}

/// A plain call of a function.
pub(super) fn call(name: &str, args: impl IntoIterator<Item = Expr>) -> Expr {
    Expr::FunctionCall {
        name: Name::exact(name.to_owned()),
        distinctness: None,
        args: args.into_iter().map(Box::new).collect(),
        order_by: Vec::new(),
        within_group: Vec::new(),
        filter_over: FunctionTail {
            filter_clause: None,
            over_clause: None,
        },
    }
}

pub(super) fn check_arguments(expr: &Expr) -> Result<()> {
    let Expr::FunctionCall {
        name,
        args,
        within_group,
        ..
    } = expr
    else {
        return Ok(());
    };
    let (name, count) = (name.as_str(), args.len() + within_group.len());
    match ARGUMENTS.iter().find(|(_, _, names)| is_among(names, name)) {
        Some((least, most, _)) if !(*least..=*most).contains(&count) => Err(Error::sql(format!(
            "wrong number of arguments to function {name}()"
        ))),
        _ => Ok(()),
    }
}

/// An expression of a table or an index, which no workaround rewrites.
fn check_in_table(expr: &Expr) -> Result<()> {
    match expr {
        Expr::FunctionCall { name, .. } if is_aggregate(name.as_str()) => Err(Error::sql(format!(
            "misuse of aggregate function {}()",
            name.as_str()
        ))),
        _ => Ok(()),
    }
}

/// True when a list of names, with spaces between them, has this one.
pub(super) fn is_among(list: &str, name: &str) -> bool {
    list.split(' ').any(|known| names::same(known, name))
}

/// True for a call of this function.
pub(super) fn calls(expr: &Expr, function: &str) -> bool {
    matches!(expr, Expr::FunctionCall { name, .. } | Expr::FunctionCallStar { name, .. }
        if names::same(name.as_str(), function))
}
