//! NEW in a BEFORE trigger of a STRICT table.
//!
//! SQLite converts and checks the row before such a trigger, the engine after it. So the trigger's condition checks the
//! row, and each column is converted where it is read.

use tidegate_sql::affinity::Affinity;
use turso_parser::ast::*;

use super::parsed::expr_of;
use super::trigger_rows::is_called;
use crate::builtins::FAIL;
use crate::error::Result;
use crate::names::{self, literal, quote};
use crate::schema_facts::{Event, SchemaFacts, TableFacts, TriggerFacts, key};
use crate::walk::{self, Reach, Visitor};

/// The table of a trigger that needs [`mend`].
pub(crate) fn table_of<'f>(
    trigger: &TriggerFacts,
    facts: &'f SchemaFacts,
) -> Option<&'f TableFacts> {
    let is_due = trigger.is_before && trigger.event != Event::Delete;
    facts
        .table(&trigger.table)
        .filter(|it| is_due && it.is_strict)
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
    if !checks.is_empty() {
        let own = when.as_ref().map_or("1".to_owned(), ToString::to_string);
        *when = Some(expr_of(&format!("CASE {checks}ELSE {own} END"))?);
    }
    Ok(())
}

struct Row<'t>(&'t TableFacts);

impl Row<'_> {
    /// The type to which a column converts.
    fn type_of(&self, column: &str) -> Option<String> {
        let name = self
            .0
            .declared_types
            .get(&key(column))?
            .name
            .to_ascii_uppercase();
        (name != "ANY" && !self.0.is_row_id(&key(column))).then_some(name)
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
            _ => format!("{value} <> CAST(CAST({value} AS NUMERIC) AS INTEGER)"),
        };
        let place = literal(&format!(" value in {to} column {}.{column}", self.0.name));
        Some(format!(
            "WHEN {is_wrong} THEN {FAIL}('cannot store ' || upper(typeof({value})) || {place}) "
        ))
    }

    /// `+CAST` keeps the collation, and has no affinity, like a column of NEW.
    fn converted(&self, column: &str) -> Result<Expr> {
        if let Some(value) = self.generated(column) {
            return self.computed(column, value.clone());
        }
        let value = format!("NEW.{}", quote(column));
        expr_of(&match self.type_of(column).as_deref() {
            None | Some("BLOB") => value,
            Some(to @ ("TEXT" | "REAL")) => format!("(+CAST({value} AS {to}))"),
            Some(_) => format!("(+CAST(CAST({value} AS NUMERIC) AS INTEGER))"),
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

impl Visitor for Row<'_> {
    fn leave_expr(&mut self, expr: &mut Expr) -> Result<()> {
        if let Expr::Qualified(row, column) = expr
            && names::same(row.as_str(), "new")
        {
            *expr = self.converted(column.as_str())?;
        }
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        if walk::any_node(&*select, Reach::Own, |node| is_called(node, "new")) {
            return Ok(());
        }
        walk::parts_of_select(select, self)
    }
}
