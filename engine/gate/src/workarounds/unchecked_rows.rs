//! NEW in a BEFORE trigger: the row id that an INSERT gives, and the columns of a STRICT table.
//!
//! SQLite converts and checks them before the trigger, the engine after it. So the trigger's condition checks them, and
//! the row id is converted where it is read. The columns of other tables are converted in time: the statement is compiled
//! as if the table had [CHECKs](type_checks) in place of STRICT.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_sql::stored_text::unquoted;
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
    let mut ids = RowIds(table);
    if let Some(when) = when {
        walk::expr(when, &mut ids)?;
    }
    commands
        .iter_mut()
        .try_for_each(|it| walk::command(it, &mut ids))?;
    let is_given =
        |name: &&String| table.is_strict && table.generated.iter().all(|it| it.name != key(name));
    let given = table.columns.iter().filter(is_given);
    let checks = String::from_iter(given.filter_map(|it| wrong_type(table, "NEW.", it)));
    let id = format!("NEW.{}", quote(table.rowid_name()));
    let own = when.as_ref().map_or("1".to_owned(), ToString::to_string);
    *when = Some(expr_of(&format!(
        "CASE WHEN {id} <> {} THEN {FAIL}('datatype mismatch') {checks}ELSE {own} END",
        as_integer(&id)
    ))?);
    Ok(())
}

/// Conditions that fail for a converted row as STRICT does.
pub(crate) fn type_checks(table: &TableFacts) -> Result<Vec<Expr>> {
    let arms = table
        .columns
        .iter()
        .filter_map(|it| wrong_type(table, "", it));
    arms.map(|arm| expr_of(&format!("CASE {arm}ELSE 1 END")))
        .collect()
}

/// The arm of a CASE that fails for a value of the wrong type.
pub(crate) fn wrong_type(table: &TableFacts, row: &str, column: &str) -> Option<String> {
    let to = unquoted(&table.declared_types.get(&key(column))?.name).to_ascii_uppercase();
    let allowed = match to.as_str() {
        "INT" | "INTEGER" if !table.is_row_id(column) => "'integer'",
        "REAL" => "'real', 'integer'",
        "TEXT" => "'text'",
        "BLOB" => "'blob'",
        _ => return None,
    };
    let given = format!("typeof({row}{})", quote(column));
    let place = literal(&format!(" value in {to} column {}.{column}", table.name));
    Some(format!(
        "WHEN {given} NOT IN ({allowed}, 'null') THEN {FAIL}('cannot store ' || upper({given}) || {place}) "
    ))
}

fn as_integer(value: &str) -> String {
    format!("CAST(CAST({value} AS NUMERIC) AS INTEGER)")
}

struct RowIds<'t>(&'t TableFacts);

impl Visitor for RowIds<'_> {
    fn leave_expr(&mut self, expr: &mut Expr) -> Result<()> {
        if let Expr::Qualified(row, column) = expr
            && names::same(row.as_str(), "new")
            && self.0.is_row_id(column.as_str())
        {
            *expr = expr_of(&as_integer(&expr.to_string()))?;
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
