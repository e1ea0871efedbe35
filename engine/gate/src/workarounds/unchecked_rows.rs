//! NEW in a BEFORE trigger: the row id that an INSERT gives, and the columns of a STRICT table.
//!
//! SQLite converts and checks them before the trigger, the engine after it. So the trigger's condition checks them, and
//! each is converted where it is read.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_sql::affinity::Affinity;
use turso_parser::ast::*;

use super::parsed::expr_of;
use super::trigger_rows::is_called;
use crate::builtins::FAIL;
use crate::error::Result;
use crate::names::{self, literal, quote};
use crate::schema_facts::{Event, SchemaFacts, TableFacts, key};
use crate::steps::Step;
use crate::walk::{self, Reach, Visitor};

/// The triggers that need [`mend`], by their folded names, with their tables.
pub(crate) fn triggers(
    steps: &BTreeSet<Step<'_>>,
    facts: &SchemaFacts,
) -> BTreeMap<String, TableFacts> {
    let mut found = BTreeMap::new();
    for step in steps.iter().filter(|it| it.event != Event::Delete) {
        let gives_id = |table: &TableFacts| match step.inserts {
            [] => table.row_id.is_some(),
            named => named.iter().any(|it| table.is_row_id(it)),
        };
        let is_due = |it: &&TableFacts| it.is_strict || step.event == Event::Insert && gives_id(it);
        let before = step
            .triggers(facts)
            .filter(|it| it.is_before && !names::is_auxiliary(&it.name));
        for trigger in before {
            let table = facts.table(&step.table).filter(is_due);
            found.extend(table.map(|it| (key(&trigger.name), it.clone())));
        }
    }
    found
}

pub(crate) fn mend(
    table: &TableFacts,
    when: &mut Option<Expr>,
    commands: &mut [TriggerCmd],
) -> Result<()> {
    let mut row = Row(table);
    if let Some(when) = when {
        walk::expr(when, &mut row)?;
    }
    commands
        .iter_mut()
        .try_for_each(|it| walk::command(it, &mut row))?;
    let checks = String::from_iter(table.columns.iter().filter_map(|it| row.check(it)));
    let is_no_id = is_no_integer(&format!("NEW.{}", quote(table.rowid_name())));
    let own = when.as_ref().map_or("1".to_owned(), ToString::to_string);
    *when = Some(expr_of(&format!(
        "CASE WHEN {is_no_id} THEN {FAIL}('datatype mismatch') {checks}ELSE {own} END"
    ))?);
    Ok(())
}

fn is_no_integer(value: &str) -> String {
    format!("{value} <> {}", as_integer(value))
}

fn as_integer(value: &str) -> String {
    format!("CAST(CAST({value} AS NUMERIC) AS INTEGER)")
}

struct Row<'t>(&'t TableFacts);

impl Row<'_> {
    /// The type to which a column of a STRICT table converts.
    fn type_of(&self, column: &str) -> Option<String> {
        let name = self
            .0
            .declared_types
            .get(&key(column))?
            .name
            .to_ascii_uppercase();
        (self.0.is_strict && name != "ANY" && !self.0.is_row_id(&key(column))).then_some(name)
    }

    fn generated(&self, column: &str) -> Option<&Expr> {
        let found = self.0.generated.iter().find(|it| it.name == key(column));
        found?.value.as_deref()
    }

    /// The arm of a CASE that fails for a value of the wrong type.
    fn check(&self, column: &str) -> Option<String> {
        let to = self
            .type_of(column)
            .filter(|_| self.generated(column).is_none())?;
        let value = format!("NEW.{}", quote(column));
        let is_wrong = match Affinity::of(&to) {
            Affinity::Text => format!("typeof({value}) = 'blob'"),
            Affinity::Blob => format!("typeof({value}) NOT IN ('blob', 'null')"),
            Affinity::Real => format!("{value} <> CAST({value} AS NUMERIC)"),
            _ => is_no_integer(&value),
        };
        let place = literal(&format!(" value in {to} column {}.{column}", self.0.name));
        Some(format!(
            "WHEN {is_wrong} THEN {FAIL}('cannot store ' || upper(typeof({value})) || {place}) "
        ))
    }

    /// `+CAST` keeps the collation, and has no affinity, like a column of NEW.
    fn converted(&self, column: &str) -> Result<Expr> {
        if let Some(value) = self.generated(column).filter(|_| self.0.is_strict) {
            return self.computed(column, value.clone());
        }
        let value = format!("NEW.{}", quote(column));
        expr_of(&match self.type_of(column).as_deref() {
            None if self.0.is_row_id(&key(column)) => as_integer(&value),
            None | Some("BLOB") => value,
            Some(to @ ("TEXT" | "REAL")) => format!("(+CAST({value} AS {to}))"),
            Some(_) => format!("(+{})", as_integer(&value)),
        })
    }

    /// A generated column, from the converted values. In its expression they have their affinity.
    fn computed(&self, column: &str, mut value: Expr) -> Result<Expr> {
        walk::try_each_mut(&mut value, Reach::Own, |part| {
            if let Expr::Id(name) | Expr::Name(name) | Expr::Qualified(_, name) = part
                && let Some(input) = self
                    .0
                    .columns
                    .iter()
                    .find(|it| names::same(it, name.as_str()))
            {
                *part = self.converted(input)?;
                if let Some(to) = self.type_of(input) {
                    *part = expr_of(&format!("CAST({part} AS {to})"))?;
                }
            }
            Ok(())
        })?;
        let mut types = self.0.columns.iter().zip(&self.0.types);
        let own = types.find(|(name, _)| names::same(name, column));
        expr_of(&match own
            .and_then(|(_, it)| it.collation.name())
            .filter(|it| *it != "BINARY")
        {
            Some(collation) => format!("(({value}) COLLATE {collation})"),
            None => format!("({value})"),
        })
    }
}

/// CAST makes a string of JSON. So where no collation is needed, a text is passed on as it is.
fn keep_json(converted: &mut Expr) -> Result<()> {
    if let Expr::Parenthesized(parts) = converted
        && let [only] = &parts[..]
        && let Expr::Unary(UnaryOperator::Positive, cast) = &**only
        && let Expr::Cast {
            expr,
            type_name: Some(to),
        } = &**cast
        && matches!(**expr, Expr::Qualified(..))
        && to.name == "TEXT"
    {
        *converted = expr_of(&format!(
            "CASE typeof({expr}) WHEN 'text' THEN {expr} ELSE {cast} END"
        ))?;
    }
    Ok(())
}

impl Visitor for Row<'_> {
    fn leave_expr(&mut self, expr: &mut Expr) -> Result<()> {
        let compares = |name: &Name| {
            ["min", "max", "nullif"]
                .iter()
                .any(|it| names::same(it, name.as_str()))
        };
        match expr {
            Expr::Qualified(row, column) if names::same(row.as_str(), "new") => {
                *expr = self.converted(column.as_str())?;
                Ok(())
            }
            Expr::FunctionCall { name, args, .. } if !compares(name) => {
                args.iter_mut().try_for_each(|it| keep_json(it))
            }
            Expr::Case {
                when_then_pairs,
                else_expr,
                ..
            } => {
                let results = when_then_pairs.iter_mut().map(|(_, then)| then);
                results.chain(else_expr).try_for_each(|it| keep_json(it))
            }
            _ => Ok(()),
        }
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        if walk::any_node(&*select, Reach::Own, |node| is_called(node, "new")) {
            return Ok(());
        }
        walk::parts_of_select(select, self)
    }
}
