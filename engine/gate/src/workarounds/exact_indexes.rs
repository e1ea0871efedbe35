//! Indexes whose [rare forms](super::rare_forms) are spelled without the engine's faulty operations.
//!
//! An *exact form* calls only functions that SQLite and every release have. It is slower, and their statements do not
//! find it. So an index gets it only where [guards](super::guards) will not do: its table has a rare value already, or
//! they cannot cover all rows.

use turso_parser::ast::*;

use super::arrow_operands::{IN_BRACKETS, is_arrow};
use super::forms::bare;
use super::parsed::expr_of;
use super::{bare_times, local_times, rare_values};
use crate::calls::calls;
use crate::names::quote;
use crate::object_traits::Guards;
use crate::schema_facts::{SchemaFacts, key};
use crate::walk::{self, Reach};

/// Each form repeats its operands, so nested ones would grow without bound.
const COPIED_BYTES_MAX: usize = 20_000;

/// An index with rare forms.
#[derive(Debug)]
pub struct ExactIndex {
    /// Its CREATE INDEX with exact forms.
    pub statement: Stmt,
    /// It needs them if this query gives a row.
    pub query: String,
}

impl ExactIndex {
    /// `None` for a statement that creates no such index.
    pub fn of(index: &Stmt) -> Option<Self> {
        let Stmt::CreateIndex { tbl_name, .. } = index else {
            return None;
        };
        let guards = Guards::of(index);
        if guards.conditions.is_empty() || walk::has_select(index) {
            return None;
        }
        let fails = guards.conditions.into_iter().map(|mut guard| {
            if let Expr::Case { else_expr, .. } = &mut guard {
                *else_expr = Some(Expr::Literal(Literal::Numeric("1".to_owned())).into());
            }
            guard.to_string()
        });
        let (table, fails) = (
            quote(tbl_name.as_str()),
            Vec::from_iter(fails).join(" THEN 1 WHEN "),
        );
        let query = match guards.have_gaps {
            true => "SELECT 1".to_owned(),
            false => format!(
                "SELECT 1 FROM {table} NOT INDEXED WHERE CASE WHEN {fails} THEN 1 END LIMIT 1"
            ),
        };
        let mut statement = index.clone();
        walk::each_mut(&mut statement, Reach::Own, |part| {
            if let Some(exact) = exact_form(part) {
                *part = exact;
            }
        });
        Some(Self { statement, query })
    }

    /// The same if the table exists and the index does not.
    pub fn of_new(index: &Stmt, facts: &SchemaFacts) -> Option<Self> {
        let is_new = matches!(index, Stmt::CreateIndex { idx_name, tbl_name, .. }
            if facts.table(tbl_name.as_str()).is_some() && !facts.indexes.contains_key(&key(idx_name.name.as_str())));
        is_new.then(|| Self::of(index))?
    }
}

/// That of a rare form whose parts have theirs.
pub(super) fn exact_form(expr: &Expr) -> Option<Expr> {
    let is_short = || expr.to_string().len() <= COPIED_BYTES_MAX;
    let changed = |change: fn(&mut Expr)| {
        let mut expr = expr.clone();
        change(&mut expr);
        Some(expr)
    };
    match expr {
        Expr::Binary(document, operator, operand) if is_arrow(expr) && is_short() => {
            expr_of(&arrow(document, *operator, &path(operand))).ok()
        }
        _ if rare_values::may_cast_huge(expr) && is_short() => changed(rare_values::spare_cast),
        _ if rare_values::is_time_difference(expr) => changed(rare_values::mend_time_difference),
        _ if local_times::is_suspect(expr) => changed(|it| {
            bare_times::spare(it);
            local_times::hide_modifiers(it);
        }),
        _ if bare_times::is_suspect(expr) && is_short() => changed(bare_times::spare),
        _ => None,
    }
}

/// True for the exact form of an arrow, a CAST or a date function, and for little else.
pub(super) fn may_be_exact(expr: &Expr) -> bool {
    match expr {
        Expr::Case {
            base: Some(base), ..
        } => calls(base, "typeof"),
        Expr::Cast { expr: operand, .. } => rare_values::is_spared(operand),
        _ => bare_times::is_spared(expr),
    }
}

/// With one path, `json_extract` differs from `->>` in that its text can count as JSON. With two, it prints as `->` does.
fn arrow(document: &Expr, operator: Operator, path: &str) -> String {
    if operator == Operator::ArrowRightShift {
        let value = format!("json_extract({document}, {path})");
        return format!("CASE typeof({value}) WHEN 'text' THEN {value} || '' ELSE {value} END");
    }
    let twice = format!("json_extract({document}, {path}, {path})");
    format!(
        "CASE typeof(json_type({document}, {path})) WHEN 'text' THEN json(substr({twice}, 2, (length({twice}) - 3) / 2)) END"
    )
}

/// The path that an operand stands for.
fn path(operand: &Expr) -> String {
    match bare(operand) {
        Expr::Literal(Literal::String(text)) if text.starts_with("'$") => text.clone(),
        Expr::Literal(Literal::String(text)) => format!("'$.\"{}\"'", &text[1..text.len() - 1]),
        Expr::Literal(Literal::Numeric(index)) => format!("'$[{index}]'"),
        it => format!(
            "CASE WHEN typeof({it}) = 'integer' THEN '$[' || replace({it}, '-', '#-') || ']' \
             WHEN ({it}) GLOB '$*' THEN {it} WHEN ({it}) GLOB {IN_BRACKETS} THEN '$' || ({it}) \
             ELSE '$.\"' || ({it}) || '\"' END"
        ),
    }
}
