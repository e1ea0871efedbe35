//! Conditions that fail for a row of which an index would compute a wrong value.
//!
//! Every release must compute the same entries of an index, so its [rare forms](super::rare_forms) cannot be mended. A
//! guard computes both forms, and is NULL when they agree.

use turso_parser::ast::*;

use super::arrow_operands::{is_arrow, is_outdated, is_raw, is_suspect};
use super::exact_indexes::may_be_exact;
use super::forms::{bare, is_column, is_volatile};
use super::indexed_json::is_json;
use super::parsed::expr_of;
use super::rare_forms::{has_rare_form, is_rare_form, mend};
use super::rare_values::{is_time_difference, may_cast_huge};
use crate::builtins::{FAIL, MAY_BE_MISREAD};
use crate::calls::is_among;
use crate::generated::{NO_CLOCK, unconverted};
use crate::names::{literal, quote};
use crate::object_traits::{Guards, Shape};
use crate::schema_facts::SchemaFacts;
use crate::syntax::shorten;
use crate::walk::{self, Reach};

/// An expression with more gets one guard for all: those of nested forms repeat each other.
const SEPARATE_FORMS_MAX: usize = 8;

impl Guards {
    pub(crate) fn of(statement: &Stmt) -> Self {
        let mut guards = Self::default();
        if let Stmt::CreateIndex {
            columns,
            where_clause,
            ..
        } = statement
        {
            if let Some(rows) = where_clause {
                guards.add(rows, None);
            }
            for column in columns {
                guards.add(&column.expr, where_clause.as_deref());
            }
            guards.note_index(columns, where_clause.as_deref());
        }
        for column in columns_of(statement) {
            guards.note_column(column);
        }
        let mut constraints = columns_of(statement).iter().flat_map(|it| &it.constraints);
        guards.are_needed |= constraints.any(|it| matches!(&it.constraint, ColumnConstraint::Default(value) if has_rare_form(&**value)));
        guards
    }

    /// Statements leave each form alone in any row. So each gets its own guard for all rows, if that adds no failure.
    fn add(&mut self, value: &Expr, rows: Option<&Expr>) {
        let forms = forms_in(value);
        self.shapes.extend(forms.iter().map(|it| Shape::of(it)));
        self.are_needed |= !forms.is_empty();
        walk::each(value, Reach::Own, |part| {
            if may_be_exact(part) || is_json(part) {
                self.shapes.push(Shape::of(part));
                self.may_be_exact |= may_be_exact(part);
            }
        });
        let is_conditional = rows.is_some() || walk::any(value, Reach::Own, may_skip_operands);
        if forms.len() > SEPARATE_FORMS_MAX || is_conditional && forms.iter().any(|it| may_fail(it))
        {
            // No statement keeps an arrow with a computed operand.
            self.have_gaps |= !forms.iter().all(|it| is_suspect(it));
            let skipped = rows.map(|rows| format!("CASE WHEN {rows} THEN 0 ELSE 1 END"));
            return self
                .conditions
                .extend(guard(value, Vec::from_iter(skipped)));
        }
        for form in forms {
            let documents = forms_in(form).into_iter().rev().filter_map(document);
            let malformed =
                documents.map(|it| format!("json_error_position({}) IS NOT 0", unindexed(it)));
            self.conditions.extend(guard(form, malformed.collect()));
        }
    }
}

impl SchemaFacts {
    /// Those of a table and of its indexes.
    pub(crate) fn guards_of<'a>(&'a self, table: &'a str) -> impl Iterator<Item = &'a Guards> {
        let table = self.has_guards.then_some(table);
        let own = table.and_then(|it| self.table(it)).map(|it| &it.guards);
        let indexes = table.into_iter().flat_map(|it| self.indexes_of(it));
        own.into_iter().chain(indexes.map(|it| &it.guards))
    }

    /// The queries that must succeed after an ADD COLUMN. The engine has tested its CHECKs as they are stored.
    pub fn guards_after(&self, statement: &Stmt) -> Vec<String> {
        let (Stmt::AlterTable(alter), [column]) = (statement, columns_of(statement)) else {
            return Vec::new();
        };
        // The CHECK against the clock reads only the arguments of the value.
        let is_checked = column.constraints.iter().any(|it| {
            matches!(it.constraint, ColumnConstraint::Check { .. })
                && it
                    .name
                    .as_ref()
                    .is_none_or(|name| name.as_str() != NO_CLOCK)
        });
        let guards = column
            .constraints
            .iter()
            .filter_map(|it| match &it.constraint {
                ColumnConstraint::Check { expr, .. } => guard(expr, Vec::new()),
                ColumnConstraint::Generated { expr, .. } if is_checked => {
                    let type_name = column.col_type.as_ref().map_or("", |it| &it.name);
                    guard(unconverted(expr, type_name), Vec::new())
                }
                _ => None,
            });
        let table = quote(alter.name.name.as_str());
        guards
            .map(|it| format!("SELECT count({it}) FROM {table} NOT INDEXED"))
            .collect()
    }
}

/// The guard of an expression, for the rows that meet none of the conditions `skipped`.
fn guard(value: &Expr, mut skipped: Vec<String>) -> Option<Expr> {
    let forms = forms_in(value);
    // An outdated arrow is wrong for every row, until the upgrade respells it.
    if forms.is_empty() || is_volatile(value) || forms.iter().any(|it| is_outdated(it)) {
        return None;
    }
    if let Some(columns) = forms.iter().map(|it| root(it)).collect::<Option<Vec<_>>>() {
        let mut tests = Vec::from_iter(columns.iter().map(|it| format!("{MAY_BE_MISREAD}({it})")));
        tests.dedup();
        skipped.insert(0, format!("NOT ({})", tests.join(" OR ")));
    }
    let mut right = value.clone();
    walk::each_mut(&mut right, Reach::Own, mend);
    skipped.push(format!(
        "+({}) COLLATE BINARY IS +({right})",
        unindexed(value)
    ));
    let mut ways = Vec::from_iter(forms.into_iter().map(way_around));
    ways.dedup();
    let message = format!(
        "the schema cannot compute {} correctly for this row: {}",
        shorten(&value.to_string()),
        ways.join("; ")
    );
    let skipped = skipped.join(" THEN NULL WHEN ");
    expr_of(&format!(
        "CASE WHEN {skipped} THEN NULL ELSE {FAIL}({}) END",
        literal(&message)
    ))
    .ok()
}

fn way_around(form: &Expr) -> &'static str {
    match form {
        _ if is_arrow(form) => "use json_extract() in place of the arrow",
        _ if may_cast_huge(form) => "cast to REAL",
        _ if is_time_difference(form) => "pass a time of 24:00 to julianday()",
        _ => "convert the time to UTC before it is stored",
    }
}

/// The same value, which the engine cannot take from the index entry of the old row.
fn unindexed(value: &Expr) -> Expr {
    let mut value = value.clone();
    walk::each_mut(&mut value, Reach::Own, |part| {
        let operand = match (is_rare_form(part), part) {
            (true, Expr::Binary(operand, ..) | Expr::Cast { expr: operand, .. }) => Some(operand),
            (true, Expr::FunctionCall { args, .. }) => args.last_mut(),
            _ => None,
        };
        if let Some(operand) = operand {
            let inner = Expr::Parenthesized(vec![std::mem::take(operand)]);
            **operand = Expr::unary(UnaryOperator::Positive, inner);
        }
    });
    value
}

/// Each before its parts.
fn forms_in(value: &Expr) -> Vec<&Expr> {
    let mut forms = Vec::new();
    walk::each(value, Reach::Own, |it| {
        forms.extend(is_rare_form(it).then_some(it))
    });
    forms
}

fn may_skip_operands(expr: &Expr) -> bool {
    match expr {
        Expr::FunctionCall { name, .. } => is_among("coalesce if ifnull iif", name.as_str()),
        Expr::Binary(_, operator, _) => matches!(operator, Operator::And | Operator::Or),
        _ => matches!(
            expr,
            Expr::Case { .. } | Expr::InList { .. } | Expr::Between { .. }
        ),
    }
}

/// For another reason than a malformed document.
fn may_fail(form: &Expr) -> bool {
    walk::any(form, Reach::Own, |part| match part {
        Expr::Binary(_, _, path) if is_arrow(part) => walk::any(&**path, Reach::Own, is_column),
        Expr::FunctionCall { .. } | Expr::Like { .. } | Expr::Case { .. } => !is_rare_form(part),
        _ => false,
    })
}

fn document(arrow: &Expr) -> Option<&Expr> {
    match arrow {
        Expr::Binary(document, ..) if is_arrow(arrow) => Some(bare(document)),
        _ => None,
    }
}

/// The column at the start of a chain of arrows that can misread nothing but their document.
fn root(arrow: &Expr) -> Option<&Expr> {
    document(arrow)
        .filter(|_| !is_raw(arrow))
        .and_then(|it| if is_column(it) { Some(it) } else { root(it) })
}

fn columns_of(statement: &Stmt) -> &[ColumnDefinition] {
    match statement {
        Stmt::CreateTable {
            body: CreateTableBody::ColumnsAndConstraints { columns, .. },
            ..
        } => &columns[..],
        Stmt::AlterTable(AlterTable {
            body: AlterTableBody::AddColumn(column),
            ..
        }) => std::slice::from_ref(column),
        _ => &[],
    }
}
