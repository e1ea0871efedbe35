//! GROUP BY, and the clauses that read its groups: the select list, HAVING and ORDER BY.
//!
//! The engine has no ROLLUP, and no aggregate of an outer query in a subquery. For those the groups become a subquery in
//! FROM, and the clauses are bound a second time: each column and aggregate that they name is selected there.

use sqlparser::ast::{
    Distinct, Expr, FunctionArgumentList, FunctionArguments, GroupByExpr, GroupByWithModifier,
    OrderBy, Select,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::parsing::DESCENDING;
use tidegate_mysql_schema::types::{MysqlError, flags};
use tidegate_sql::names;

use super::calls::arguments;
use super::order::Sorted;
use super::scope::{GroupPlan, Groups};
use super::select::where_clause;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Bond, Output, Shape, Typed};
use super::work_tables::{may_merge_rows, overflow_check};
use super::{Scoped, Translator, Within};

/// What follows from the select list, GROUP BY, HAVING and ORDER BY.
pub(super) struct Clauses {
    pub outputs: Vec<Output>,
    /// ` GROUP BY …`, or nothing.
    pub group: Sql,
    pub having: Option<Typed>,
    pub order: Vec<Sorted>,
    /// Each row that passes WHERE gives one of the result.
    pub is_row_by_row: bool,
}

impl Translator<'_> {
    /// May replace `from`, and add to or replace `conditions`.
    pub(super) fn clauses(
        &mut self,
        select: &Select,
        (order_by, may_sort): (Option<&OrderBy>, bool),
        from: &mut Sql,
        conditions: &mut Vec<Typed>,
    ) -> Result<Clauses, MysqlError> {
        let (terms, is_rollup) = group_terms(&select.group_by)?;
        self.scope().takes_aggregates = true;
        self.scope().needs_groups = is_rollup;
        let mut outputs = self.projection(select)?;
        let reads = self.reads_of_groups();
        if terms.is_empty()
            && order_by.is_none()
            && let Some(row) = self.row_of_extreme(select, from, conditions)
        {
            *conditions = vec![row];
        }
        self.note_reads_within(reads, None);
        self.see_aliases(&outputs);
        let mut terms = self.group_by(terms, &outputs)?;
        if !self.scope().needs_groups && (select.having.is_none() || !terms.is_empty()) {
            conditions.extend(self.pushed_conditions(&outputs, &terms));
        }
        let keys = terms
            .iter()
            .map(|(typed, _)| self.group_key(typed, conditions));
        let mut keys = Vec::from_iter(keys);
        let (mut having, mut order) = self.having_and_order(select, order_by, &terms, &outputs)?;
        self.check_grouping(&terms, !terms.is_empty(), "HAVING or ORDER BY")?;
        let merges_rows = may_merge_rows(select, &terms, &outputs);
        if !is_rollup && self.follows_plan(select, &outputs, having.as_ref(), [&terms, &order]) {
            self.see_aliases(&[]);
            outputs = self.projection(select)?;
            self.see_aliases(&outputs);
            (having, order) = self.having_and_order(select, order_by, &terms, &outputs)?;
        }
        let needs_groups = self.scope().needs_groups;
        if needs_groups {
            outputs =
                self.outputs_of_groups(select, &outputs, if is_rollup { &terms } else { &[] })?;
            (having, order) = self.having_and_order(select, order_by, &terms, &outputs)?;
            for (typed, _) in &mut terms {
                *typed = self.read_in(self.scopes.len() - 1, typed.clone())?;
            }
            *from = self.groups_query(
                from,
                &std::mem::take(conditions),
                &std::mem::take(&mut keys),
            )?;
        }
        if may_sort && order_by.is_none() && (is_rollup || terms.iter().any(|(_, down)| *down)) {
            // A subtotal follows the groups that it sums up.
            let rollup = self.scope().groups.as_ref().filter(|_| is_rollup);
            for (at, term) in terms.into_iter().enumerate() {
                order.extend(rollup.map(|groups| (is_rolled_up(groups, at), false)));
                order.push(term);
            }
        }
        let is_grouped = !keys.is_empty() || outputs.iter().any(|(_, typed)| typed.aggregate);
        conditions.extend(having.take_if(|having| !is_grouped && !having.aggregate));
        self.table_outputs(select, &mut outputs, merges_rows);
        if self.site.is_write && !order.is_empty() {
            order.extend(outputs.iter().filter_map(|(_, it)| overflow_check(it)));
        }
        Ok(Clauses {
            is_row_by_row: !is_grouped
                && !needs_groups
                && select.having.is_none()
                && select.distinct != Some(Distinct::Distinct)
                && !outputs
                    .iter()
                    .any(|(_, typed)| typed.sql.has(Trait::Window)),
            group: group_clause(&keys),
            outputs,
            having,
            order,
        })
    }

    /// Notes MySQL's plan where it can show in a value. True if the clauses have to be bound again for it.
    fn follows_plan(
        &mut self,
        select: &Select,
        outputs: &[Output],
        having: Option<&Typed>,
        [terms, order]: [&[Sorted]; 2],
    ) -> bool {
        let values = outputs.iter().map(|(_, it)| it).chain(having);
        let shows = |it: &Typed| {
            it.sql.has(Trait::Quotient) || (self.site.is_write && it.digits().is_some())
        };
        if !terms.is_empty() && values.chain(order.iter().map(|(it, _)| it)).any(shows) {
            self.scope().group_plan = self.plan_groups(select, outputs, [terms, order]);
        }
        self.group_plan() != GroupPlan::InOrder
    }

    fn see_aliases(&mut self, outputs: &[Output]) {
        let scope = self.scope();
        (scope.aliases, scope.uses_aliases) = (outputs.to_vec(), !outputs.is_empty());
        scope.aliases_first = false;
    }

    fn group_by(&mut self, terms: &[Expr], outputs: &[Output]) -> Result<Vec<Sorted>, MysqlError> {
        let (mut parts, mut directions) = (Vec::new(), Vec::new());
        for term in terms {
            let descending = descending(term);
            let term = descending.unwrap_or(term);
            let typed = match self.output_named_by(term, outputs, Within::GroupBy)? {
                Some(typed) => typed,
                None => self.in_clause(Within::GroupBy, |this| this.expression(term))?,
            };
            if typed.aggregate {
                return Err(MysqlError::of(
                    errors::WRONG_GROUP_FIELD,
                    format!("Can't group on '{term}'"),
                ));
            }
            self.spend(typed.size())?;
            parts.push(typed);
            directions.push(descending.is_some());
        }
        let terms = Vec::from_iter(parts.into_iter().zip(directions));
        let is_grouped = !terms.is_empty() || outputs.iter().any(|(_, typed)| typed.aggregate);
        self.check_grouping(&terms, is_grouped, "SELECT list")?;
        Ok(terms)
    }

    fn having_and_order(
        &mut self,
        select: &Select,
        order: Option<&OrderBy>,
        terms: &[Sorted],
        outputs: &[Output],
    ) -> Result<(Option<Typed>, Vec<Sorted>), MysqlError> {
        let columns = terms.iter().filter_map(|(typed, _)| typed.sql.as_column());
        self.scope().grouped = columns.map(|id| id.name.clone()).collect();
        self.scope().aliases_first = true;
        let having = self.filter(Within::Having, select.having.as_ref())?;
        self.scope().grouped.clear();
        let order = order.map(|order| self.order_by(order, outputs));
        Ok((having, order.transpose()?.unwrap_or_default()))
    }

    /// Binds the select list again, over the groups. `rollup` has the terms of a ROLLUP.
    fn outputs_of_groups(
        &mut self,
        select: &Select,
        before: &[Output],
        rollup: &[Sorted],
    ) -> Result<Vec<Output>, MysqlError> {
        let mut groups = Groups {
            alias: format!("mysql_groups_{}", self.scopes.len()),
            ..Groups::default()
        };
        for (at, (key, _)) in rollup.iter().enumerate() {
            let mut key = key.clone();
            key.kind.flags &= !(flags::NOT_NULL | flags::PRIMARY_KEY);
            groups.values.push(key);
            groups.keys.push(value_at(&groups, at));
        }
        self.see_aliases(&[]);
        self.scope().groups = Some(groups);
        let mut outputs = self.projection(select)?;
        let groups = self.scope().groups.get_or_insert_default();
        for (at, (key, _)) in rollup.iter().enumerate() {
            if key.origin.is_some() {
                continue;
            }
            let Some(place) = before.iter().position(|(_, typed)| typed.sql == key.sql) else {
                return Err(MysqlError::unsupported(
                    "WITH ROLLUP of this expression (select it, and group by its alias)",
                ));
            };
            let computed = std::mem::replace(&mut outputs[place].1, groups.keys[at].clone());
            groups.computed_keys.push((computed.sql, at));
        }
        self.see_aliases(&outputs);
        Ok(outputs)
    }

    /// The subquery that selects what was read of the groups. A ROLLUP has one part for each number of keys.
    fn groups_query(
        &mut self,
        from: &Sql,
        conditions: &[Typed],
        keys: &[Sql],
    ) -> Result<Sql, MysqlError> {
        let groups = self.scope().groups.clone().unwrap_or_default();
        let rolled = groups.keys.len();
        let rows = match from.is_empty() {
            true => where_clause(conditions),
            false => compose(" FROM {}", &[from]) + where_clause(conditions),
        };
        if rolled > 0 && keys.iter().chain([&rows]).any(|sql| sql.has(Trait::Random)) {
            return Err(MysqlError::unsupported(
                "WITH ROLLUP of random rows or groups",
            ));
        }
        let mut parts = Vec::new();
        for dropped in 0..=rolled {
            let kept = keys.len() - dropped;
            let values = groups.values.iter().enumerate().map(|(at, typed)| {
                let value = match (kept..rolled).contains(&at) {
                    true => Sql::null(),
                    false => digits_of(typed).map_or_else(|| typed.collated(), Sql::clone),
                };
                compose(", {} AS \"_{}\"", &[&value, &at])
            });
            let mut part = compose(
                "SELECT count(*) AS \"_rows\", {} AS \"_keys\"{}{}{}",
                &[
                    &kept,
                    &Sql::from_iter(values),
                    &rows,
                    &group_clause(&keys[..kept]),
                ],
            );
            if dropped > 0 && kept == 0 {
                // No rows have no total.
                part += " HAVING count(*) > 0";
            }
            self.spend(part.len())?;
            parts.push(part);
        }
        let alias = names::quote(&groups.alias);
        Ok(compose("({}) AS {}", &[&parts.joined(" UNION ALL "), &alias]).marked(Trait::Query))
    }

    /// A column, an alias or an aggregate of the SELECT at this level, as it can be read from here.
    pub(super) fn read_in(&mut self, level: usize, typed: Typed) -> Result<Typed, MysqlError> {
        self.note_read_of_groups(level, &typed);
        let is_outer = level + 1 < self.scopes.len();
        let selected = self.scopes[level].groups.as_ref();
        self.spend(selected.map_or(0, |groups| groups.values.len() + typed.size()))?;
        let scope = &mut self.scopes[level];
        if typed.aggregate && scope.is_in_aggregate {
            return Err(misplaced());
        }
        scope.reads += 1;
        scope.needs_groups |= is_outer && typed.aggregate;
        let Some(groups) = scope.groups.as_mut().filter(|_| !scope.is_in_aggregate) else {
            let aggregate = typed.aggregate && !is_outer;
            return Ok(Typed { aggregate, ..typed });
        };
        let is_selected = typed.sql.reads_column_of(&groups.alias);
        if is_selected && typed.aggregate {
            return Err(MysqlError::unsupported(
                "an alias in an aggregate, WITH ROLLUP or beside an aggregate in a subquery",
            ));
        }
        let known = groups
            .values
            .iter()
            .position(|value| value.sql == typed.sql);
        if known.is_none() && (is_selected || !(typed.aggregate || typed.sql.has(Trait::Column))) {
            return Ok(typed);
        }
        let at = known.unwrap_or(groups.values.len());
        groups.values.extend(known.is_none().then_some(typed));
        Ok(value_at(groups, at))
    }

    /// The key of a ROLLUP that this value computes again.
    pub(super) fn key_of_rollup(&self, typed: &Typed) -> Option<Typed> {
        let groups = self.scopes.last()?.groups.as_ref()?;
        let (_, at) = groups
            .computed_keys
            .iter()
            .find(|(sql, _)| *sql == typed.sql)?;
        groups.keys.get(*at).cloned()
    }

    /// An aggregate belongs to the innermost query whose columns it reads, if it can stand there.
    pub(super) fn aggregate_of_its_query(
        &mut self,
        name: &str,
        list: &FunctionArgumentList,
    ) -> Result<Typed, MysqlError> {
        let own = self.scopes.len().checked_sub(1).ok_or_else(misplaced)?;
        let before = Vec::from_iter(self.scopes.iter().map(|scope| scope.reads));
        let of = |this: &mut Self| this.aggregate(name, list, None);
        let mut typed = self.in_aggregate(own, of)?;
        let takes_it =
            |at: &usize| self.scopes[*at].takes_aggregates && !self.scopes[*at].is_in_aggregate;
        let read = (0..=own).rfind(|at| self.scopes[*at].reads != before[*at]);
        let level = read.filter(takes_it).or(Some(own).filter(takes_it));
        let level = level.ok_or_else(misplaced)?;
        if read.is_some_and(|read| read != level) {
            return Err(MysqlError::unsupported(
                "in WHERE, a subquery's aggregate of outer columns only",
            ));
        }
        if level != own && self.scopes[level].groups.is_some() {
            typed = self.in_aggregate(level, of)?;
        }
        self.read_in(level, typed)
    }

    fn in_aggregate<T>(&mut self, level: usize, bind: impl FnOnce(&mut Self) -> T) -> T {
        let before = std::mem::replace(&mut self.scopes[level].is_in_aggregate, true);
        let bound = bind(self);
        self.scopes[level].is_in_aggregate = before;
        bound
    }

    /// `GROUPING(a, b)`: a bit for each key that the row sums over.
    pub(super) fn grouping_call(&mut self, args: &[&Expr]) -> Result<Typed, MysqlError> {
        let args = self.expressions(args.iter().copied())?;
        let scope = self
            .scopes
            .last()
            .filter(|scope| scope.needs_groups && !scope.is_in_aggregate);
        let mut bits = Sql::number(0);
        if let Some(groups) = &scope.ok_or_else(misplaced)?.groups {
            for arg in args {
                let at = groups.keys.iter().position(|key| key.sql == arg.sql);
                let at =
                    at.ok_or_else(|| MysqlError::unsupported("GROUPING() of this expression"))?;
                bits = compose("(2 * {} + {})", &[&bits, &is_rolled_up(groups, at).sql]);
            }
        }
        Ok(Typed::new(bits, Class::Integer))
    }
}

/// The terms, and whether WITH ROLLUP follows them.
fn group_terms(group: &GroupByExpr) -> Result<(&[Expr], bool), MysqlError> {
    match group {
        GroupByExpr::Expressions(terms, modifiers) => match modifiers[..] {
            [] => Ok((terms, false)),
            [GroupByWithModifier::Rollup] => Ok((terms, true)),
            _ => Err(MysqlError::unsupported("this GROUP BY")),
        },
        GroupByExpr::All(_) => Err(MysqlError::unsupported("GROUP BY ALL")),
    }
}

/// What stands before DESC.
fn descending(term: &Expr) -> Option<&Expr> {
    match term {
        Expr::Function(call) if bare(&call.name) == DESCENDING => match &call.args {
            FunctionArguments::List(list) => arguments(list).ok()?.pop(),
            _ => None,
        },
        _ => None,
    }
}

fn group_clause(keys: &[Sql]) -> Sql {
    match keys {
        [] => Sql::EMPTY,
        _ => compose(" GROUP BY {}", &[&keys.joined(", ")]),
    }
}

/// What the subquery of the groups selects for an aggregate that has more places than its type.
fn digits_of(value: &Typed) -> Option<&Sql> {
    value.quotient_digits().filter(|_| value.aggregate)
}

fn value_at(groups: &Groups, at: usize) -> Typed {
    let column = Sql::column(&groups.alias, &format!("_{at}"));
    Typed {
        sql: match digits_of(&groups.values[at]) {
            Some(_) => Sql::of_quotient(column),
            None => column,
        },
        shape: Shape::Made,
        bond: Bond::Whole,
        aggregate: false,
        ..groups.values[at].clone()
    }
}

/// The number of rows in the current group.
pub(super) fn rows_in(groups: &Groups) -> Sql {
    Sql::column(&groups.alias, "_rows")
}

/// True in the rows that sum over the key at this place.
fn is_rolled_up(groups: &Groups, at: usize) -> Typed {
    let keys = Sql::column(&groups.alias, "_keys");
    Typed::new(compose("({} <= {})", &[&keys, &at]), Class::Integer)
}

fn misplaced() -> MysqlError {
    MysqlError::of(
        errors::INVALID_GROUP_FUNC_USE,
        "Invalid use of group function",
    )
}
