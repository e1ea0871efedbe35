//! Chooses the index of each table and the order of each join, and writes the choice into the statement (ADR 453).
//!
//! The engine's planner takes each column of a primary key for unique, cannot tell a flag from a selective column, and
//! searches by a list only in the first column of an index. So the choice is made here, just before a statement runs.
//!
//! | module | job |
//! |---|---|
//! | [`query`] | takes one SELECT or write apart into its sources and terms |
//! | [`bounds`], [`lists`], [`prefixes`] | find what each term lets an index search |
//! | [`wishes`] | finds the order and the number of the rows that are wanted |
//! | [`routes`] | gives the ways to read one table, with their costs |
//! | [`probes`] | count what rival searches find for the statement's own values |
//! | [`order`] | puts the tables of a join in order |
//! | [`writing`] | expresses the choice by INDEXED BY, CROSS JOIN and implied terms |
//! | [`spare_joins`] | finds the LEFT JOINs that change no result |
//! | [`pages`], [`best_rows`], [`computed_keys`] | restructure three kinds of SELECT for which no name of an index is enough |
//!
//! Each step gives up where it is not certain, and the engine then plans that SELECT alone.

mod best_rows;
mod bounds;
mod computed_keys;
mod lists;
mod order;
mod pages;
mod prefixes;
mod probes;
mod query;
mod routes;
mod spare_joins;
mod wishes;
mod writing;

use std::sync::Arc;

use tidegate_sql::statement_options::Hint;
use tidegate_sql::value::Value;
use turso_parser::ast::*;

use super::{checked_text, parameters_of};
use crate::error::{Error, Result};
use crate::index_shapes::Part;
use crate::parsing::parse_command;
use crate::samples::{ReadRows, Sample, Samples};
use crate::schema_facts::SchemaFacts;
use crate::walk::{self, Node, Reach, Visitor};
use crate::workarounds::forms::is_volatile;
use crate::workarounds::parsed::{clause, expr_of, select_of};
use crate::workarounds::scope::{self, InScope, Scope};
use crate::{Parameters, parameters, rewrite};
use best_rows::Page;
use order::Choice;
use query::{Query, Role};
use wishes::Wish;

/// A statement may scan so many rows without bringing the next sample nearer.
const FREE_ROWS: u64 = 16;
/// Planning a statement, and compiling a probe, each cost as much as scanning so many rows.
const PLANNING_ROWS: u64 = 1_000;
const PROBE_ROWS: u64 = 500;
/// Deeper SELECTs are not split into several searches, each of which could be split again.
const PAGE_DEPTH_MAX: usize = 5;

/// How a statement runs while its tables stay as they were sampled.
#[derive(Debug, Default)]
pub struct Plan {
    /// The text to run, unless it is that of the statement.
    pub sql: Option<Arc<str>>,
    basis: Vec<Arc<Sample>>,
    /// The parameters of LIMIT and OFFSET on which it depends, each with whether it was small.
    counts: Vec<(usize, bool)>,
    /// Its probes have cost as much as scanning so many rows.
    probed_rows: u64,
}

/// Returns the value of a parameter by its number.
pub type ValueOf<'a> = dyn Fn(usize) -> Option<&'a Value> + 'a;

fn is_small(count: Option<&Value>) -> bool {
    let max = best_rows::ROWS_MAX;
    match count {
        Some(Value::Integer(count)) => (0..=i64::from(max)).contains(count),
        // JavaScript's clients send each number as a double.
        Some(Value::Real(count)) => (0.0..=f64::from(max)).contains(count),
        _ => false,
    }
}

impl Plan {
    /// Plans the text of an inspected statement. It fails only if `read` does.
    pub fn of(
        sql: &str,
        hints: &[Hint],
        facts: &SchemaFacts,
        values: &ValueOf<'_>,
        read: &mut ReadRows<'_>,
    ) -> Result<Self> {
        Self::made(sql, hints, facts, Some(values), read)
    }

    /// A probe is planned without values, and so without further probes.
    fn made(
        sql: &str,
        hints: &[Hint],
        facts: &SchemaFacts,
        values: Option<&ValueOf<'_>>,
        read: &mut ReadRows<'_>,
    ) -> Result<Self> {
        let Ok(mut command) = parse_command(sql) else {
            return Ok(Self::default());
        };
        let statement = rewrite::statement_of(&mut command);
        parameters::drop_names(statement)?;
        let parameters = parameters_of(statement);
        let mut pass = Pass {
            scope: Scope::new(facts),
            hints,
            values,
            read,
            is_read: matches!(statement, Stmt::Select(_)),
            plan: Self::default(),
            limits: Vec::new(),
            leading_order: None,
            page: None,
            changed: false,
            failure: None,
        };
        let is_planned = pass.statement(statement).is_ok() && pass.changed;
        if let Some(error) = pass.failure {
            return Err(error);
        }
        let sql = is_planned.then(|| checked_text(&mut command, &parameters, facts));
        Ok(Self {
            sql: sql.flatten().map(Arc::from),
            ..pass.plan
        })
    }

    /// If other values could get a better plan, this returns what planning again costs, in scanned rows.
    pub fn cost(&self) -> Option<u64> {
        (self.probed_rows > 0).then_some(PLANNING_ROWS + self.probed_rows)
    }

    /// Returns false once the statement should be planned again.
    pub fn is_current(&self) -> bool {
        !self.basis.iter().any(|it| it.is_due())
    }

    /// Returns false if these values need another plan.
    pub fn suits(&self, values: &ValueOf<'_>) -> bool {
        let mut counts = self.counts.iter();
        counts.all(|(number, was_small)| is_small(values(*number)) == *was_small)
    }

    /// A run of the statement has scanned so many rows.
    pub fn note_scanned(&self, rows: u64) {
        for sample in self.basis.iter().filter(|_| rows > FREE_ROWS) {
            sample.charge(rows - FREE_ROWS);
        }
    }
}

/// Returns false for a statement that reads no table, and so needs no [`Plan`].
pub(crate) fn has_choices(statement: &Stmt) -> bool {
    matches!(statement, Stmt::Update(_) | Stmt::Delete { .. })
        || matches!(statement, Stmt::Select(_) | Stmt::Insert { .. })
            && walk::any_node(statement, Reach::Subqueries, |it| {
                matches!(it, Node::From(_))
            })
}

struct Pass<'a, 'f, 'r, 'v> {
    scope: Scope<'f>,
    hints: &'a [Hint],
    values: Option<&'a ValueOf<'v>>,
    read: &'a mut ReadRows<'r>,
    /// The statement is a SELECT. A subquery of a write keeps its structure, which may make it read before the write.
    is_read: bool,
    plan: Plan,
    /// The LIMIT of each enclosing SELECT, unless that is a compound.
    limits: Vec<Option<Limit>>,
    /// The term with which the ORDER BY of the SELECT that was planned last must begin.
    leading_order: Option<SortedColumn>,
    /// What is to become of that SELECT, if it keeps only its best rows.
    page: Option<Page>,
    changed: bool,
    /// Why a sample could not be read.
    failure: Option<Error>,
}

impl<'f> Pass<'_, 'f, '_, '_> {
    fn statement(&mut self, statement: &mut Stmt) -> Result<()> {
        let (with, name, indexed, sets, mut from, filter) = match statement {
            Stmt::Select(select) => return walk::select(select, self),
            Stmt::Insert {
                with,
                body: InsertBody::Select(select, _),
                ..
            } => return walk::with(with, self).and_then(|()| walk::select(select, self)),
            Stmt::Update(it) => (
                &mut it.with,
                &it.tbl_name,
                &mut it.indexed,
                it.sets.as_mut_slice(),
                it.from.as_mut(),
                &mut it.where_clause,
            ),
            Stmt::Delete {
                with,
                tbl_name,
                indexed,
                where_clause,
                ..
            } => (with, &*tbl_name, indexed, &mut [][..], None, where_clause),
            _ => return Ok(()),
        };
        walk::with(with, self)?;
        if self.scope.is_with_table(name.name.as_str()) {
            return Ok(());
        }
        let (table, alias) = (QualifiedName::single(name.name.clone()), name.alias.clone());
        let target = SelectTable::Table(table, alias.map(As::As), indexed.take());
        let sources = self
            .scope
            .sources_of(&writing::with_target(target.clone(), from.as_deref()));
        self.scope.push(sources);
        walk::sets(sets, self)?;
        walk::optional(filter, self)?;
        if let Some(from) = from.as_deref_mut() {
            walk::from(from, None, self)?;
        }
        let mut all = writing::with_target(target, from.as_deref());
        let is_moved = self.write(&mut all, filter)?;
        writing::return_names(all, indexed, from);
        if is_moved {
            rewrite::fold_target(statement);
        }
        Ok(())
    }

    /// Plans an UPDATE or DELETE, whose target is the first of `all`. Returns true if its condition has moved into a
    /// subquery: only a SELECT can be joined with a list.
    fn write(&mut self, all: &mut FromClause, filter: &mut Option<Box<Expr>>) -> Result<bool> {
        let may_move = !is_volatile(&*filter);
        let Some((query, choice)) =
            self.choose(all, filter, Role::Write { may_move }, &Wish::default())?
        else {
            return Ok(false);
        };
        let target = &query.members[0];
        let Some(table) = target
            .table
            .as_ref()
            .filter(|_| choice.joins_list() && all.joins.is_empty())
        else {
            self.changed |= writing::write_names(query, &choice, all, filter)?;
            return Ok(false);
        };
        let id = Part::ROW_ID.sql(table.facts, &target.alias);
        let found = format!(
            "SELECT {id} FROM {all} {}",
            clause("WHERE", filter.as_ref())
        );
        let mut found = select_of(&found)?;
        writing::write_select(query, &choice, &mut found.body.select)?;
        *filter = Some(Box::new(Expr::in_select(expr_of(&id)?, false, found)));
        if let SelectTable::Table(_, _, indexed) = &mut *all.select {
            *indexed = None;
        }
        self.changed = true;
        Ok(true)
    }

    /// Takes a query apart and chooses its plan. The tables are sampled only if the guesses leave a doubt.
    fn choose(
        &mut self,
        from: &FromClause,
        filter: &Option<Box<Expr>>,
        role: Role<'_>,
        wish: &Wish,
    ) -> Result<Option<(Query<'f>, Choice)>> {
        let Some(mut query) = Query::of(from, filter, role, self.hints, &mut self.scope) else {
            return Ok(None);
        };
        let mut choice = order::choose(&query, wish);
        if let Some(guess) = choice.as_ref().filter(|it| {
            !it.is_certain || pages::is_possible(&query, wish) || best_rows::is_possible(it, wish)
        }) {
            let has_rivals = !guess.is_certain && !guess.begins_at_one_row();
            let measured = self.measure(&mut query, has_rivals);
            measured.inspect_err(|error| self.failure = Some(error.clone()))?;
            choice = order::choose(&query, wish);
        }
        Ok(choice.map(|choice| (query, choice)))
    }

    /// Replaces the guesses by samples, and by probes if several searches compete.
    fn measure(&mut self, query: &mut Query<'f>, has_rivals: bool) -> Result<()> {
        let (facts, basis) = (self.scope.facts, &mut self.plan.basis);
        for table in query.members.iter_mut().filter_map(|it| it.table.as_mut()) {
            table.sample = Samples::of(facts, table.facts, &table.indexes, self.read)?;
            if !basis.iter().any(|it| Arc::ptr_eq(it, &table.sample)) {
                basis.push(table.sample.clone());
            }
        }
        let Some(values) = self.values.filter(|_| has_rivals) else {
            return Ok(());
        };
        probes::probe(query, &mut self.scope, &mut |sql| {
            let planned = Plan::made(sql, &[], facts, None, self.read)?.sql;
            let parameters = Parameters::of(sql);
            let named = parameters.names().into_iter().zip(1..);
            let bound = named.map(|(name, number)| name.and_then(|_| values(number)).cloned());
            let bound = Vec::from_iter(bound.map(|it| it.unwrap_or(Value::Null)));
            let mut found = 0;
            (self.read)(planned.as_deref().unwrap_or(sql), &bound, &mut |row| {
                if let [Value::Integer(count)] = row[..] {
                    found = count.unsigned_abs();
                }
                true
            })?;
            self.plan.probed_rows += PROBE_ROWS + found;
            Ok(found as f64)
        })
    }

    /// Returns true if the parameters of the innermost LIMIT are small, and makes the plan depend on that.
    fn has_small_counts(&mut self) -> bool {
        let (Some(Some(limit)), Some(values)) = (self.limits.last(), self.values) else {
            return false;
        };
        let mut counts = Vec::new();
        for count in [Some(&limit.expr), limit.offset.as_ref()]
            .into_iter()
            .flatten()
        {
            walk::each(&**count, Reach::Own, |expr| {
                if let Expr::Variable(parameter) = expr {
                    let number = parameter.index.get() as usize;
                    counts.push((number, is_small(values(number))));
                }
            });
        }
        self.plan.counts.extend(&counts);
        counts.iter().all(|it| it.1)
    }
}

impl Visitor for Pass<'_, '_, '_, '_> {
    fn select(&mut self, select: &mut Select) -> Result<()> {
        let is_single = select.body.compounds.is_empty();
        self.limits.push(select.limit.clone().filter(|_| is_single));
        let outer = self.leading_order.take();
        scope::select(select, self)?;
        let leading = std::mem::replace(&mut self.leading_order, outer);
        select.order_by.splice(..0, leading);
        self.limits.pop();
        self.page.take().map_or(Ok(()), |page| page.apply(select))
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(&mut self.scope)
    }
}

impl<'f> InScope<'f> for Pass<'_, 'f, '_, '_> {
    fn scope(&mut self) -> &mut Scope<'f> {
        &mut self.scope
    }

    fn finish(&mut self, core: &mut OneSelect, order_by: &mut [SortedColumn]) -> Result<()> {
        let limit = self.limits.last().and_then(Option::as_ref);
        let wish = Wish::of(core, order_by, limit, &self.scope);
        let OneSelect::Select {
            from: Some(from),
            where_clause,
            ..
        } = &*core
        else {
            return Ok(());
        };
        if let Some((query, choice)) =
            self.choose(from, where_clause, Role::Read(core, order_by), &wish)?
        {
            if self.limits.len() <= PAGE_DEPTH_MAX
                && let Some(page) = pages::condition(&query, &choice, &wish, from, &mut self.scope)
            {
                let mut page = expr_of(&page)?;
                walk::expr(&mut page, self)?;
                if let OneSelect::Select { where_clause, .. } = core {
                    (*where_clause, self.changed) = (Some(Box::new(page)), true);
                }
                return self.finish(core, order_by);
            }
            let mut spare = Vec::new();
            if self.is_read {
                let page = Page::of(&query, &choice, &wish, core, order_by, &mut self.scope);
                self.page = page.filter(|_| self.has_small_counts());
                if self.page.is_none() {
                    let (select, planned) = ((&*core, &*order_by), (&query, &choice));
                    spare = spare_joins::of_select(select, planned, &mut self.scope)
                        .unwrap_or_default();
                }
                self.changed |= self.page.is_some() || !spare.is_empty();
            }
            self.leading_order = writing::leading_order(&query, &choice);
            self.changed |= writing::write_select(query, &choice, core)?;
            spare_joins::take(core, &spare);
        }
        self.changed |= computed_keys::apply(core)?;
        Ok(())
    }
}
