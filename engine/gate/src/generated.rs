//! Generated columns (ADR 227).
//!
//! The engine has only VIRTUAL ones. A STORED column gives the same values, so it runs as a VIRTUAL one, and the
//! catalog shows the declared text. Where the engine handles them differently from SQLite, the stored expression is
//! changed or the combination is refused.

use std::collections::HashMap;

use tidegate_sql::affinity::Affinity;
use turso_parser::ast::*;

use super::calls::is_among;
use super::refusals;
use super::schema_facts::{Event, SchemaFacts, TableFacts, inputs, key};
use super::steps::{Cause, Step};
use super::walk::{self, Reach};
use super::workarounds::parsed::expr_of;
use crate::error::{Error, Result};
use crate::names;
use crate::shape::is_generated;

/// Tokens of a generated column's expression, with the generated columns that it reads written out.
const TOKENS_MAX: usize = 50_000;
/// The name of the constraint that keeps those arguments out, which clients see when it fails.
pub(super) const NO_CLOCK: &str = "non-deterministic use of a date function in a generated column";

/// Says whether a function reads the clock or the time zone for some arguments.
pub(super) fn is_date_function(name: &Name) -> bool {
    is_among(
        "date datetime julianday strftime time timediff unixepoch",
        name.as_str(),
    )
}

/// The first generated column that a statement declares.
pub fn generated_column(statement: &Stmt) -> Option<&str> {
    let columns = match statement {
        Stmt::CreateTable {
            body: CreateTableBody::ColumnsAndConstraints { columns, .. },
            ..
        } => columns.as_slice(),
        Stmt::AlterTable(AlterTable {
            body: AlterTableBody::AddColumn(column),
            ..
        }) => std::slice::from_ref(column),
        _ => &[],
    };
    let found = columns.iter().find(|c| is_generated(c));
    found.map(|column| column.col_name.as_str())
}

/// Gives generated columns the form in which they are stored. Says whether there were any.
pub(super) fn lower(statement: &mut Stmt) -> Result<bool> {
    let columns = match statement {
        Stmt::CreateTable {
            body: CreateTableBody::ColumnsAndConstraints { columns, .. },
            ..
        } => columns.as_mut_slice(),
        Stmt::AlterTable(AlterTable {
            body: AlterTableBody::AddColumn(column),
            ..
        }) => std::slice::from_mut(column),
        _ => return Ok(false),
    };
    let mut changed = false;
    for column in columns {
        let mut clock = ClockArguments::default();
        for named in &mut column.constraints {
            if let ColumnConstraint::Generated { typ, expr, .. } = &mut named.constraint {
                walk::each(expr, Reach::Subqueries, |part| clock.note(part));
                *typ = Some(GeneratedColumnType::Virtual);
                if let Some(converted) = with_affinity(expr, column.col_type.as_ref()) {
                    **expr = expr_of(&converted)?;
                }
                changed = true;
            }
        }
        column.constraints.extend(clock.constraint()?);
        let not_null = not_null_check(column)?;
        column.constraints.extend(not_null);
    }
    Ok(changed)
}

/// Beside a BEFORE UPDATE trigger the engine skips NOT NULL on a generated column, but not a CHECK.
fn not_null_check(column: &ColumnDefinition) -> Result<Option<NamedColumnConstraint>> {
    let is_not_null = |named: &NamedColumnConstraint| {
        matches!(
            named.constraint,
            ColumnConstraint::NotNull {
                nullable: false,
                ..
            }
        )
    };
    if !is_generated(column) || !column.constraints.iter().any(is_not_null) {
        return Ok(None);
    }
    let name = names::quote(column.col_name.as_str());
    let expr = Box::new(expr_of(&format!("typeof({name}) <> 'null'"))?);
    Ok(Some(NamedColumnConstraint {
        name: Some(Name::exact("NOT NULL of a generated column".to_owned())),
        constraint: ColumnConstraint::Check { expr, source: None },
    }))
}

/// The expression with the conversion that the column's type makes. An upsert omits that for the entries of indexes.
pub(super) fn with_affinity(expr: &Expr, declared: Option<&Type>) -> Option<String> {
    converted(expr, &declared?.name)
}

/// A stored generated value without the conversion to its column's type.
pub(super) fn unconverted<'e>(stored: &'e Expr, type_name: &str) -> &'e Expr {
    match stored {
        Expr::Parenthesized(parts) if parts.len() == 1 => unconverted(&parts[0], type_name),
        Expr::Case {
            else_expr: Some(last),
            ..
        } => {
            if let Expr::Parenthesized(parts) = &**last
                && let [value] = &parts[..]
                && let Some(converted) = converted(value, type_name)
                && expr_of(&converted).is_ok_and(|it| it == *stored)
            {
                return value;
            }
            stored
        }
        _ => stored,
    }
}

/// Returns the SQL that converts a value as a column of this type does, unless such a column converts nothing.
pub(super) fn converted(expr: &Expr, type_name: &str) -> Option<String> {
    let name = type_name.to_ascii_uppercase();
    let e = format!("({expr})");
    let exactly = |to: &str| format!("WHEN {e} = CAST({e} AS {to}) THEN CAST({e} AS {to})");
    let cases = match Affinity::of(&name) {
        Affinity::Text => format!("WHEN typeof({e}) <> 'blob' THEN CAST({e} AS TEXT)"),
        Affinity::Real => {
            format!("WHEN {e} = CAST({e} AS NUMERIC) THEN CAST({e} AS REAL)")
        }
        // In a STRICT table it converts nothing.
        Affinity::Numeric if name == "ANY" => return None,
        Affinity::Integer | Affinity::Numeric => {
            format!("{} {}", exactly("INTEGER"), exactly("NUMERIC"))
        }
        Affinity::Blob => return None,
    };
    Some(format!("CASE {cases} ELSE {e} END"))
}

/// The computed arguments of date functions. SQLite fails where one is 'now'; the engine would read the clock.
#[derive(Default)]
struct ClockArguments(Vec<String>);

impl ClockArguments {
    fn constraint(self) -> Result<Option<NamedColumnConstraint>> {
        if self.0.is_empty() {
            return Ok(None);
        }
        let words = "'now', 'localtime', 'utc'";
        let tests = self
            .0
            .iter()
            .map(|value| format!("lower({value}) NOT IN ({words})"));
        let expr = Box::new(expr_of(&tests.collect::<Vec<_>>().join(" AND "))?);
        Ok(Some(NamedColumnConstraint {
            name: Some(Name::exact(NO_CLOCK.to_owned())),
            constraint: ColumnConstraint::Check { expr, source: None },
        }))
    }

    fn note(&mut self, expr: &Expr) {
        if let Expr::FunctionCall { name, args, .. } = expr
            && is_date_function(name)
        {
            let computed = args
                .iter()
                .filter(|arg| !matches!(***arg, Expr::Literal(_)));
            self.0.extend(computed.map(ToString::to_string));
        }
    }
}

/// Refuses generated columns that multiply each other. `after` has the statement applied.
pub(super) fn check_size(statement: &Stmt, after: &SchemaFacts) -> Result<()> {
    let (Stmt::CreateTable { tbl_name: name, .. } | Stmt::AlterTable(AlterTable { name, .. })) =
        statement
    else {
        return Ok(());
    };
    let generated = after
        .table(name.name.as_str())
        .map_or(&[][..], |table| &table.generated);
    let mut sizes: HashMap<&str, usize> = HashMap::new();
    // Each round follows the references one level further. The engine refuses cycles itself.
    for _ in 0..generated.len() {
        let mut has_grown = false;
        for column in generated {
            let parts = column.inputs.iter().filter(|word| **word != column.name);
            let size = parts
                .map(|word| sizes.get(word.as_str()).map_or(1, |size| *size))
                .sum();
            if size > TOKENS_MAX {
                return Err(refusals::COPIES.refuse(&format!("generated column {}", column.name)));
            }
            has_grown |= sizes.insert(&column.name, size) != Some(size);
        }
        if !has_grown {
            break;
        }
    }
    Ok(())
}

/// The tables that have a foreign key on a generated column, each with its refusal.
pub(super) fn unsupported_keys(facts: &SchemaFacts) -> Vec<(String, Error)> {
    let tables = facts.tables_with(super::schema_facts::Trait::GeneratedColumn);
    let mut tables = Vec::from_iter(tables.flat_map(|it| facts.children_of(&it.name).chain([it])));
    tables.sort_by_cached_key(|it| key(&it.name));
    tables.dedup_by(|one, other| one.name == other.name);
    let generated = |table: &TableFacts, columns: &[String]| {
        let found = columns.iter().find(|column| table.is_generated(column))?;
        Some(refusals::GENERATED_COLUMN.refuse(&format!("{}.{found}", table.name)))
    };
    let refused = tables.into_iter().filter_map(|child| {
        let error = child.foreign_keys.iter().find_map(|key| {
            generated(child, &key.columns)
                .or_else(|| generated(facts.table(&key.parent)?, &key.parent_columns))
        })?;
        Some((child.name.clone(), error))
    });
    refused.collect()
}

/// Refuses a DELETE that returns a column which the engine would look for in another place.
pub(super) fn check_returning(statement: &Stmt, facts: &SchemaFacts) -> Result<()> {
    let Stmt::Delete {
        tbl_name,
        returning,
        ..
    } = statement
    else {
        return Ok(());
    };
    let Some(table) = facts.table(tbl_name.name.as_str()) else {
        return Ok(());
    };
    let is_returned = |name: &&str| {
        returning.iter().any(|column| match column {
            ResultColumn::Expr(expr, _) => inputs(expr).contains(&key(name)),
            ResultColumn::Star | ResultColumn::TableStar(_) => true,
        })
    };
    match table.displaced_columns().find(is_returned) {
        Some(column) => Err(refusals::GENERATED_ORDER.refuse(&format!("{}.{column}", table.name))),
        None => Ok(()),
    }
}

/// Refuses an upsert whose ON UPDATE action would look for the children of such a column.
pub(super) fn check_upsert(step: &Step<'_>, facts: &SchemaFacts) -> Result<()> {
    let Some(table) = facts
        .table(&step.table)
        .filter(|_| step.cause == Cause::Upsert)
    else {
        return Ok(());
    };
    let keys = facts
        .children_of(&step.table)
        .flat_map(|child| &child.foreign_keys);
    let acting = keys.filter(|key| {
        names::same(&key.parent, &step.table)
            && !matches!(key.on_update, RefAct::NoAction | RefAct::Restrict)
    });
    for key in acting {
        let columns = match key.parent_columns.is_empty() {
            true => &table.primary_key,
            false => &key.parent_columns,
        };
        let is_in_key = |name: &&str| columns.iter().any(|column| names::same(column, name));
        if let Some(column) = table.displaced_columns().find(is_in_key)
            && step.changes(table, columns)
        {
            return Err(refusals::GENERATED_ORDER.refuse(&format!("{}.{column}", table.name)));
        }
    }
    Ok(())
}

/// Refuses an update of the row id that fires a trigger, if a column is generated from the row id.
pub(super) fn check_row_id(step: &Step<'_>, facts: &SchemaFacts) -> Result<()> {
    let Some(table) = facts
        .table(&step.table)
        .filter(|_| step.event == Event::Update)
    else {
        return Ok(());
    };
    let alias = table.row_id.as_deref().map(key).unwrap_or_default();
    let is_read = table
        .generated
        .iter()
        .any(|column| column.inputs.contains(&alias));
    match step.triggers(facts).next() {
        Some(trigger) if is_read && step.sets.iter().any(|column| table.is_row_id(column)) => {
            Err(refusals::GENERATED_FROM_KEY.refuse(&trigger.name))
        }
        _ => Ok(()),
    }
}

impl TableFacts {
    fn is_generated(&self, column: &str) -> bool {
        self.generated
            .iter()
            .any(|known| names::same(&known.name, column))
    }

    /// The columns whose place changes when the generated ones are moved to the end, as the engine does in its
    /// registers. The row id has a register of its own.
    fn displaced_columns(&self) -> impl Iterator<Item = &str> {
        let mut moved: Vec<&String> = self.columns.iter().collect();
        moved.sort_by_key(|column| self.is_generated(column));
        let pairs = self.columns.iter().zip(moved);
        let displaced = pairs.filter(|(column, moved)| column != moved && !self.is_row_id(column));
        displaced.map(|(column, _)| column.as_str())
    }
}
