//! An UPDATE or DELETE of several rows of a WITHOUT ROWID table.
//!
//! SQLite collects their keys, and then changes the row of each key in turn. The engine collects row ids and sorts
//! them, whatever index it has searched, so no single statement has that order. Where the order can show, a query finds
//! the keys and a second statement runs once for each.
//!
//! An UPDATE that cannot disturb its own search collects nothing in SQLite, and takes the order of the searched index.

use tidegate_sql::volatility::Volatility;
use turso_parser::ast::*;

use super::forms::{is_volatile, query_of, volatility};
use super::no_hash_join::{is_correlated, reads_outside};
use super::parsed::{clause, expr_of, select_of};
use super::planner::values;
use super::scope::Scope;
use super::{GateWorkaround, keys, row_values};
use crate::error::Result;
use crate::inspected::{Inspected, Kind};
use crate::names::quote;
use crate::parameters::Parameters;
use crate::parsing::parse;
use crate::schema_facts::{Command, Event, SchemaFacts, TableFacts, key};
use crate::steps::Step;
use crate::walk::{self, Reach};
use crate::weights::weight_of;
use crate::{rewrite, steps};

/// The two statements. Both have the parameters of the write.
#[derive(Debug, Clone)]
pub struct KeyedWrite {
    /// Gives the rows in SQLite's order: the row id, then the further parameters of `step`. A join may repeat a row.
    pub rows: String,
    /// Changes one row.
    pub step: String,
    /// How many parameters come before those from `rows`.
    pub parameters: usize,
    /// The write itself has the same effect if the row ids ascend.
    pub may_run_whole: bool,
}

impl KeyedWrite {
    /// For an inspected statement that runs as `sql`. `None` where the order makes no difference.
    pub fn of(inspected: &Inspected, sql: &str, facts: &SchemaFacts) -> Option<Self> {
        let (Kind::Write(info), true) = (&inspected.kind, facts.has_table_features) else {
            return None;
        };
        let table =
            keys::keyed_table(&info.table, facts).filter(|_| GateWorkaround::RowByRow.is_on())?;
        let mut statement = parse(sql).ok()?;
        crate::parameters::drop_names(&mut statement).ok()?;
        let command = [Command::of(&statement)?];
        let steps = steps::of(facts, &command);
        let is_stateful = |expr| volatility(expr) == Some(Volatility::Stateful);
        if walk::any(&statement, Reach::Subqueries, is_stateful) {
            return None;
        }
        let may_run_whole =
            !is_volatile(&statement) && !steps.iter().any(|step| may_move_rows(step, table, facts));
        let returned = match &statement {
            Stmt::Update(Update { returning, .. }) | Stmt::Delete { returning, .. } => {
                returning.clone()
            }
            _ => return None,
        };
        let mut parts = Parts::of(&mut statement, table, facts)?;
        let may_collide = steps.iter().any(|step| {
            step.event == Event::Update
                && step.table == key(&table.name)
                && step.changes_key(table, facts)
        });
        let fires = steps
            .iter()
            .any(|step| step.triggers(facts).next().is_some());
        let sees_changes = fires || parts.reads_own_table();
        let shows =
            may_collide || ((info.returning || sees_changes) && !parts.would_repeat(&returned));
        if !shows || keys::names_one_row(parts.filter, table, &mut parts.scope) {
            return None;
        }
        let parameters = Parameters::of(sql).count();
        let is_alone = !fires && !info.returning && steps.len() == 1 && !command[0].replaces;
        let searched = is_alone
            .then(|| parts.searched_order(&command[0].sets))
            .flatten();
        let order = searched.unwrap_or_else(|| keys::order(table, &parts.alias));
        let rows = parts.split(parameters, &order, sees_changes).ok()??;
        let step = rewrite::print(&mut Cmd::Stmt(statement)).ok()?;
        // It may be prepared beside triggers that exist only while it runs, so no client's text must equal it.
        let step = format!("{step} /*keyed {}*/", facts.version());
        Some(Self {
            rows,
            step,
            parameters,
            may_run_whole,
        })
    }
}

/// True when a key may belong to another row by the time that its turn comes.
fn may_move_rows(step: &Step<'_>, table: &TableFacts, facts: &SchemaFacts) -> bool {
    let mut fired = step.triggers(facts).flat_map(|trigger| &trigger.commands);
    step.evicts(facts) || fired.any(|command| key(&command.table) == key(&table.name))
}

/// True when SQLite computes a part of the value once: an uncorrelated subquery, or a WITH table.
fn has_early(value: &Expr, scope: &mut Scope<'_>) -> bool {
    walk::any(value, Reach::Subqueries, |part| {
        query_of(part).is_some_and(|query| {
            weight_of(query)
                .reads
                .keys()
                .any(|name| scope.is_with_table(name))
                || !reads_outside(query, scope).unwrap_or(true)
        })
    })
}

/// True when SQLite computes one part of the value once, and a subquery for each row.
fn is_mixed(value: &Expr, scope: &mut Scope<'_>) -> bool {
    is_correlated(value, scope) && has_early(value, scope)
}

/// True when a parameter can stand for each part that is computed once. It has no affinity, and is not marked as JSON.
fn is_separable(value: &Expr, scope: &mut Scope<'_>) -> bool {
    !walk::any(value, Reach::Own, |part| match part {
        Expr::Subquery(_) | Expr::Exists(_) => is_mixed(part, scope),
        Expr::Binary(_, operator, _) => operator.is_comparison() && has_early(part, scope),
        Expr::FunctionCall { name, .. } => {
            key(name.as_str()).starts_with("json") && has_early(part, scope)
        }
        Expr::InSelect { .. }
        | Expr::InList { .. }
        | Expr::Between { .. }
        | Expr::Case { base: Some(_), .. } => has_early(part, scope),
        _ => false,
    })
}

/// Of the write, while it becomes the step.
struct Parts<'s, 'f> {
    table: &'f TableFacts,
    scope: Scope<'f>,
    with: String,
    alias: String,
    /// The FROM clause of the query.
    sources: String,
    joins: bool,
    sets: Option<&'s mut Vec<Set>>,
    filter: &'s mut Option<Box<Expr>>,
}

impl<'s, 'f> Parts<'s, 'f> {
    fn of(statement: &'s mut Stmt, table: &'f TableFacts, facts: &'f SchemaFacts) -> Option<Self> {
        let (with, target, indexed, filter, sets, from) = match statement {
            Stmt::Update(it) => (
                &it.with,
                &it.tbl_name,
                it.indexed.take(),
                &mut it.where_clause,
                Some(&mut it.sets),
                it.from.take(),
            ),
            Stmt::Delete {
                with,
                tbl_name,
                indexed,
                where_clause,
                ..
            } => (&*with, &*tbl_name, indexed.take(), where_clause, None, None),
            _ => return None,
        };
        let mut scope = Scope::new(facts);
        let mut sources = vec![scope.target(&target.name, target.alias.as_ref())];
        let alias = sources[0].name.clone();
        scope.add_with_tables(with.as_ref());
        sources.extend(from.iter().flat_map(|from| scope.sources_of(from)));
        scope.push(sources);
        let others = from
            .as_ref()
            .map_or_else(String::new, |from| format!("{from}, "));
        let (name, indexed) = (quote(&table.name), clause("", indexed.as_ref()));
        Some(Self {
            sources: format!("{others}main.{name} AS {} {indexed}", quote(&alias)),
            with: clause("", with.as_ref()),
            joins: from.is_some(),
            table,
            scope,
            alias,
            sets,
            filter,
        })
    }

    /// True when a new value may depend on the rows that were changed before.
    fn reads_own_table(&self) -> bool {
        let may_be_own = |name: &String| {
            *name == key(&self.table.name)
                || self.scope.facts.is_view(name)
                || self.scope.is_with_table(name)
        };
        let reads = |expr| {
            query_of(expr).is_some_and(|query| weight_of(query).reads.keys().any(may_be_own))
        };
        !self.joins
            && self
                .sets
                .as_deref()
                .is_some_and(|sets| walk::any(sets, Reach::Own, reads))
    }

    /// True when each step would compute again what the write computes once, and the query cannot do it for them.
    fn would_repeat(&mut self, returned: &[ResultColumn]) -> bool {
        let scope = &mut self.scope;
        let mut sets = self.sets.iter().flat_map(|sets| sets.iter());
        let repeats = |set: &Set| is_mixed(&set.expr, scope) && !is_separable(&set.expr, scope);
        (!self.joins && sets.any(repeats)) || values(returned).any(|it| has_early(it, scope))
    }

    /// The order of the index along which SQLite updates these columns, if it does.
    fn searched_order(&self, set: &[String]) -> Option<String> {
        let references = self.table.foreign_keys.iter().flat_map(|it| &it.columns);
        let mut keyed = self.table.primary_key.iter().chain(references);
        let collects = self.sets.is_none()
            || self.joins
            || walk::has_select(&*self.filter)
            || keyed.any(|column| set.contains(&key(column)));
        (!collects).then(|| {
            keys::searched_order(self.filter, (self.table, &self.alias), set, &self.scope)
        })?
    }

    /// Leaves the step, and gives the query. `None` if a subquery that `sees_changes` would have to run before them.
    fn split(
        mut self,
        parameters: usize,
        order: &str,
        sees_changes: bool,
    ) -> Result<Option<String>> {
        let mut results = vec![format!(
            "{}.{}",
            quote(&self.alias),
            quote(self.table.rowid_name())
        )];
        let mut pass = |value: String| {
            results.push(value);
            format!("?{}", parameters + results.len() - 1)
        };
        let key = keys::primary(self.table, &self.alias).into_iter();
        let key = key
            .map(|(column, order)| format!("{column}{} = {}", order.collate, pass(column.clone())));
        let filter = self
            .filter
            .replace(expr_of(&Vec::from_iter(key).join(" AND "))?.into());
        if let Some(sets) = self.sets {
            *sets = row_values::single_sets(sets)?;
            for set in sets {
                let scope = &mut self.scope;
                if !self.joins && sees_changes && is_mixed(&set.expr, scope) {
                    if !is_separable(&set.expr, scope) {
                        return Ok(None);
                    }
                    walk::try_each_mut(&mut *set.expr, Reach::Own, |part| {
                        if query_of(part).is_some() && !is_correlated(&*part, scope) {
                            *part = expr_of(&pass(part.to_string()))?;
                        }
                        Ok(())
                    })?;
                } else if self.joins || has_early(&set.expr, scope) {
                    *set.expr = expr_of(&pass(set.expr.to_string()))?;
                }
            }
        }
        let mut rows = select_of(&format!(
            "{} SELECT {} FROM {} {} ORDER BY {order}",
            self.with,
            results.join(", "),
            self.sources,
            clause("WHERE", filter.as_ref()),
        ))?;
        super::fix_select(&mut rows, self.scope.facts)?;
        rewrite::print(&mut Cmd::Stmt(Stmt::Select(rows))).map(Some)
    }
}
