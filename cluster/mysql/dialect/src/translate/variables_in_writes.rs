//! `@x := value` in an INSERT or an UPDATE (ADR 211).
//!
//! A query computes the values that use variables, and the write takes them from there. A first step runs that query for
//! the session's sake. It keeps the values of `VALUES`; any other write runs the query again.

use sqlparser::ast::{Expr, OnInsert, Update};
use tidegate_mysql_query::scope::row_id;
use tidegate_mysql_query::select::where_clause;
use tidegate_mysql_query::sets::{column_at, numbered};
use tidegate_mysql_query::sql::{Joined, Sql, Trait, compose};
use tidegate_mysql_query::typed::Typed;
use tidegate_mysql_query::variables::{check_subqueries, nulls, refusal, used_in, uses};
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::role::Role;
use tidegate_mysql_schema::types::{Answers, MysqlError, Parameter, Plan};
use tidegate_sql::names;

use super::{Scoped, Within, Writer};

/// The name of that query in an UPDATE.
const VALUES: &str = "mysql_values";
/// They are columns of one row.
const STORED_MAX: usize = 1_000;

impl Writer<'_> {
    /// A value of `VALUES` or of SET.
    pub(super) fn value_to_store(
        &mut self,
        value: &Expr,
        is_update: bool,
    ) -> Result<Typed, MysqlError> {
        if self.statement.variables.is_none() || !uses(value) {
            return self.expression(value);
        }
        check_subqueries(value)?;
        let typed = self.expression(value)?;
        // The second scope is that of the columns which a row has been given so far.
        if self.scopes.len() > 1 || typed.sql.reads_column_of(VALUES) {
            return Err(refusal("beside a column that the statement has just set"));
        }
        let all = self
            .statement
            .variables
            .as_mut()
            .filter(|all| all.stored.len() < STORED_MAX);
        let all = all.ok_or_else(|| refusal(&format!("in more than {STORED_MAX} values")))?;
        let at = all.stored.len();
        all.stored.push(
            typed
                .with_closed_scale()
                .digits()
                .unwrap_or(&typed.sql)
                .clone(),
        );
        let source = match is_update {
            true => Sql::column(VALUES, &format!("_{at}")),
            false => self.bind(Parameter::Kept(at)),
        };
        Ok(Typed::of(typed.read_from(source, true), typed.computed()))
    }

    /// Keeps the values that an upsert's only row has left in the variables which its update reads.
    pub(super) fn settle_variables(&mut self, update: &OnInsert) -> Result<(), MysqlError> {
        if self.statement.variables.is_none() {
            return Ok(());
        }
        for (number, variable) in used_in(update) {
            let last = self.value_to_store(&variable, false)?;
            self.statement.settled_variables.push((number, last));
        }
        Ok(())
    }

    /// After the last row of `VALUES`.
    pub(super) fn assign_in_values(&mut self) -> Result<(), MysqlError> {
        let Some(stored) = self
            .statement
            .variables
            .as_ref()
            .map(|all| all.stored.clone())
        else {
            return Ok(());
        };
        let (start, last) = self.end_variables(&stored.joined(", "))?;
        self.assign_first(
            &[stored, last].concat(),
            &compose(" WHERE NOT {}", &[&start]),
        );
        Ok(())
    }

    /// A query that gives the rows of a write, with what has to run before it.
    pub(super) fn assign_in_rows(&mut self, query: Sql, columns: usize) -> Result<Sql, MysqlError> {
        match &self.statement.variables {
            None => return Ok(query),
            Some(all) if all.is_random => {
                return Err(refusal("beside a random value in a write of selected rows"));
            }
            Some(_) => {}
        }
        let (start, last) = self.end_variables(&query)?;
        let rows = compose(
            "SELECT {} WHERE {} UNION ALL SELECT * FROM ({})",
            &[&nulls(columns), &start, &query],
        );
        let counts = Vec::from_iter((0..columns).map(|at| compose("count({})", &[&column_at(at)])));
        let all = compose(
            " FROM (SELECT {} FROM ({}))",
            &[&counts.joined(", "), &numbered(&rows, columns)],
        );
        self.assign_first(&last, &all);
        Ok(rows)
    }

    fn assign_first(&mut self, values: &[Sql], rest: &Sql) {
        let parameters = self.statement.parameters.clone();
        let sql = compose("SELECT {}{}", &[&values.joined(", "), rest]);
        let step = self.step(sql, Answers::Keep).with_role(Role::Assigns);
        self.assigning = Some((step, values.len()));
        self.statement.parameters = parameters;
    }

    /// An UPDATE of one table. Its rows are sorted before their values are computed.
    pub(super) fn update_with_variables(
        &mut self,
        table: &Table,
        alias: &str,
        update: &Update,
    ) -> Result<Plan, MysqlError> {
        let (id, name) = (row_id(table), names::quote(alias));
        let (sorted, sets) = self.seeing(table, alias, |this| {
            let mut conditions =
                Vec::from_iter(this.filter(Within::Where, update.selection.as_ref())?);
            let terms = this.order_of_rows(&update.order_by)?;
            let terms = this.with_ties(terms, update.selection.as_ref(), update.limit.is_some());
            let (order, expected) = this.order_clause(&terms);
            conditions.extend(expected);
            if update.limit.is_some() {
                conditions.extend(this.expectations_of_limit(&terms));
            }
            let count = update.limit.as_ref().map(|limit| this.row_count(limit));
            let sorted = compose(
                "SELECT {id} AS {id}, * FROM {}{}{} LIMIT {}",
                &[
                    &id,
                    &Sql::table(&table.name, alias),
                    &where_clause(&conditions),
                    &order,
                    &count.unwrap_or(Ok(Sql::number(i64::MAX)))?,
                ],
            );
            this.begin_variables(Vec::new())?;
            let sets = this.sets(table, alias, &update.assignments)?;
            if let Some(all) = &mut this.statement.variables {
                all.is_random |= sorted.has(Trait::Random);
            }
            Ok((sorted, sets))
        })?;
        let stored = self
            .statement
            .variables
            .iter()
            .flat_map(|all| all.stored.clone());
        let values = Vec::from_iter(stored.chain([compose("{}.{}", &[&name, &id])]));
        let query = compose(
            "SELECT {} FROM ({}) AS {}",
            &[&values.joined(", "), &sorted, &name],
        );
        let rows = numbered(&self.assign_in_rows(query, values.len())?, values.len());
        let from = compose(
            "({}) AS {values} CROSS JOIN {} ON {}.{} = {values}.{}",
            &[
                &rows,
                &VALUES,
                &Sql::table(&table.name, alias),
                &name,
                &id,
                &column_at(values.len() - 1),
            ],
        );
        self.update_from_rows(table, alias, sets, &from, None)
    }
}
