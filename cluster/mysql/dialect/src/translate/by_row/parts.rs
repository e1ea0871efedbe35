//! What the plans of all writes by row are made of.

use std::ops::ControlFlow;

use sqlparser::ast::{Expr, InTarget, visit_expressions};
use tidegate_mysql_query::scope::{id_of, row_id};
use tidegate_mysql_query::sql::{Joined, Sql, compose};
use tidegate_mysql_schema::definition::{DefaultValue, Table};
use tidegate_mysql_schema::program::{Event, Timing};
use tidegate_mysql_schema::types::{Answers, MysqlError, Parameter, Step};
use tidegate_sql::names;

use crate::row_plan::{Removing, Work};
use crate::translate::Writer;
use crate::translate::restricting::Verdict;

/// The table, the sources and the work of a plan; `None` if the statement needs no such plan.
pub(super) type Made = Result<Option<(Table, Vec<Step>, Work)>, MysqlError>;

impl Writer<'_> {
    /// Returns true if this event calls for a plan by row.
    pub(super) fn goes_by_row(&self, table: &Table, event: Event) -> bool {
        self.written.takes_rows || self.fires(table, event)
    }

    pub(super) fn fires(&self, table: &Table, event: Event) -> bool {
        let all = self.context.definitions.triggers_on(&table.name);
        all.iter()
            .filter_map(|it| it.trigger.as_ref())
            .any(|it| it.event == event)
    }

    pub(super) fn fires_before(&self, table: &Table, event: Event) -> bool {
        let definitions = self.context.definitions;
        definitions
            .fired(&table.name, Timing::Before, event)
            .next()
            .is_some()
    }

    /// The value of the column at this place in the row that a step is given.
    pub(super) fn kept_column(&mut self, at: usize) -> Sql {
        self.bind(Parameter::Kept(at + 1))
    }

    /// True for the stored row that has the id of that row.
    pub(super) fn is_kept_row(&mut self, table: &Table, alias: &str) -> Sql {
        compose(
            "{} = {}",
            &[&id_of(table, alias), &self.bind(Parameter::Kept(0))],
        )
    }

    pub(super) fn reading_step(&mut self, sql: Sql) -> Step {
        self.step(sql, Answers::Rows(Vec::new()))
    }

    pub(super) fn removing(&mut self, table: &Table) -> Removing {
        let name = names::quote(&table.name);
        let read = self.fires_before(table, Event::Delete).then(|| {
            let (row, is_it) = (
                row_in(table, &table.name),
                self.is_kept_row(table, &table.name),
            );
            self.reading_step(compose(
                "SELECT {} FROM {} WHERE {}",
                &[&row, &name, &is_it],
            ))
        });
        let is_it = self.is_kept_row(table, &table.name);
        let is_it = self
            .guard_delete((table, &table.name), Some(is_it), Verdict::Final)
            .unwrap_or_default();
        let sql = compose(
            "DELETE FROM {} WHERE {} RETURNING {}",
            &[&name, &is_it, &returned(table)],
        );
        let write = self.step(sql, Answers::Count);
        Removing {
            read,
            deciding_columns: Vec::new(),
            write,
        }
    }
}

/// A row as a select list.
pub(super) fn row_in(table: &Table, alias: &str) -> Sql {
    let mut all = vec![id_of(table, alias)];
    all.extend(table.columns.iter().map(|it| Sql::column(alias, &it.name)));
    all.joined(", ")
}

/// A row behind RETURNING.
pub(super) fn returned(table: &Table) -> String {
    let columns = Vec::from_iter(table.columns.iter().map(|it| names::quote(&it.name)));
    format!("{}, {}", row_id(table), columns.join(", "))
}

/// The table without NOT NULL, which holds only once the BEFORE triggers have run.
pub(super) fn with_nulls(table: &Table) -> Table {
    let mut table = table.clone();
    for column in table
        .columns
        .iter_mut()
        .filter(|it| !it.nullable && !it.auto_increment)
    {
        if column.default.is_none() && column.kind.word == "enum" {
            column.default = column.kind.members.first().cloned().map(DefaultValue::Text);
        }
        column.nullable = true;
    }
    table
}

pub(super) fn has_subquery(value: &Expr) -> bool {
    let found = visit_expressions(value, |part: &Expr| match part {
        Expr::Subquery(_)
        | Expr::Exists { .. }
        | Expr::In {
            target: InTarget::Subquery(_),
            ..
        } => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    });
    found.is_break()
}

pub(super) fn unsupported(what: &str) -> MysqlError {
    MysqlError::unsupported(&format!(
        "{what} in a write with triggers or stored functions"
    ))
}
