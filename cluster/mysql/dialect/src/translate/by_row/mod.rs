//! Makes the [`RowPlan`] of a write.

mod adding;
mod changing;
mod finding;
mod needs;
mod parts;

use std::collections::HashSet;
use std::ops::ControlFlow;

use sqlparser::ast::{ObjectName, Query, Statement, visit_relations};
use tidegate_mysql_query::variables::{refusal, uses};
use tidegate_mysql_schema::declared::RESULTS;
use tidegate_mysql_schema::definition::{ColumnDefinition, Table, bare};
use tidegate_mysql_schema::parsing::{parse, tokens};
use tidegate_mysql_schema::types::{MysqlError, Parameter, Plan, Step};

use super::Writer;
use crate::row_plan::{RowPlan, Work};
pub(super) use finding::names_one_row;

impl Writer<'_> {
    /// Returns `None` for a statement that fires no trigger, unless it `calls` stored functions or needs its rows.
    pub(super) fn plan_by_row(
        &mut self,
        statement: &Statement,
        calls: bool,
    ) -> Result<Option<RowPlan>, MysqlError> {
        let made = match statement {
            Statement::Insert(insert) => self.insert_by_row(insert, calls),
            Statement::Update(update) => self.update_by_row(update, calls),
            Statement::Delete(delete) => self.delete_by_row(delete, calls),
            _ => Ok(None),
        };
        made?.map(|it| self.row_plan(statement, it)).transpose()
    }

    /// Returns the plan that adds the rows of a query to a table which the same statement creates.
    pub(super) fn fill_by_row(
        &mut self,
        table: &Table,
        columns: &[ColumnDefinition],
        query: &Query,
    ) -> Result<RowPlan, MysqlError> {
        let (source, adding) = self.adding_selected(table, columns, query)?;
        let parts = (table.clone(), vec![source], Work::Insert(Box::new(adding)));
        Ok(RowPlan {
            // A table of the same name may be about to be replaced.
            triggers: Vec::new(),
            ..self.row_plan(&Statement::Query(Box::new(query.clone())), parts)?
        })
    }

    fn row_plan(
        &mut self,
        statement: &Statement,
        (table, sources, work): (Table, Vec<Step>, Work),
    ) -> Result<RowPlan, MysqlError> {
        if uses(statement) {
            return Err(refusal("in a write with triggers or stored functions"));
        }
        let mut parameters = sources.iter().flat_map(|step| &step.parameters);
        if parameters.any(|it| matches!(it, Parameter::Kept(_)) && *it != RESULTS) {
            return Err(parts::unsupported("the size of a table"));
        }
        let definitions = self.context.definitions;
        let mut used = self.tables_named_by(statement)?;
        used.push(table.name.clone());
        let checks = match self.with_key_checks(Plan::Run(Vec::new())) {
            Plan::Run(steps) => steps,
            _ => Vec::new(),
        };
        let triggers = definitions.triggers_on(&table.name).to_vec();
        Ok(RowPlan {
            table,
            triggers,
            used,
            sources,
            is_limited_delete: matches!(statement, Statement::Delete(it) if it.limit.is_some()),
            work,
            checks,
        })
    }

    /// The tables that a statement names, also through views.
    fn tables_named_by(&self, statement: &Statement) -> Result<Vec<String>, MysqlError> {
        let definitions = self.context.definitions;
        let (mut open, mut seen, mut tables) = (relations(statement), HashSet::new(), Vec::new());
        while let Some(name) = open.pop() {
            if let Some(table) = definitions.table(&name) {
                tables.push(table.name.clone());
            } else if let Some(view) = definitions.view(&name)
                && seen.insert(name)
            {
                open.extend(relations(&parse(tokens(&view.query)?, self.context.modes)?));
            }
        }
        Ok(tables)
    }
}

fn relations(statement: &Statement) -> Vec<String> {
    let mut names = Vec::new();
    let _: ControlFlow<()> = visit_relations(statement, |name: &ObjectName| {
        names.push(bare(name));
        ControlFlow::Continue(())
    });
    names
}
