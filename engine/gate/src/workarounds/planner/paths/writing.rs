//! Expresses a choice in SQL.
//!
//! INDEXED BY names an index, NOT INDEXED the table itself, and CROSS JOIN fixes the order. Under either of the first
//! two, the engine searches neither by a list nor for the operands of an OR. For those, the other terms that it could
//! search by are put behind `IS TRUE`.

use turso_parser::ast::*;

use super::bounds::{Bound, Test};
use super::order::{Choice, Step};
use super::prefixes::Prefix;
use super::query::{Query, Table, Term, Use, written_sources};
use super::routes::{ListUse, Route};
use crate::error::Result;
use crate::index_shapes::Index;
use crate::names;
use crate::walk;
use crate::workarounds::parsed::{expr_of, select_of};
use crate::workarounds::planner::membership;
use crate::workarounds::planner::terms::{bracketed, has_type, hide};

const CROSS: JoinOperator = JoinOperator::TypedJoin(Some(JoinType::INNER.union(JoinType::CROSS)));

/// The terms and the sources of a query while they are changed.
struct Writer<'f> {
    query: Query<'f>,
    sources: Vec<SelectTable>,
    /// For each source, the list that is joined just before it.
    lists: Vec<Option<SelectTable>>,
    changed: bool,
}

/// Returns the FROM clause of a write, with its target in front.
pub(super) fn with_target(target: SelectTable, from: Option<&FromClause>) -> FromClause {
    let joins = from.into_iter().flat_map(|from| {
        let first = JoinedSelectTable {
            operator: JoinOperator::Comma,
            table: from.select.clone(),
            constraint: None,
        };
        std::iter::once(first).chain(from.joins.iter().cloned())
    });
    FromClause {
        select: Box::new(target),
        joins: joins.collect(),
    }
}

/// Undoes [`with_target`].
pub(super) fn return_names(
    mut all: FromClause,
    indexed: &mut Option<Indexed>,
    from: Option<&mut FromClause>,
) {
    if let SelectTable::Table(_, _, named) = *all.select {
        *indexed = named;
    }
    if let Some(from) = from {
        from.select = all.joins.remove(0).table;
        from.joins = all.joins;
    }
}

/// Names the indexes, and leaves the sources in their places. Returns whether anything has changed.
pub(super) fn write_names(
    query: Query<'_>,
    choice: &Choice,
    from: &mut FromClause,
    filter: &mut Option<Box<Expr>>,
) -> Result<bool> {
    let mut writer = Writer::with_steps(query, choice, from)?;
    if writer.changed {
        for (place, source) in walk::sources(from).zip(std::mem::take(&mut writer.sources)) {
            *place = source;
        }
        for (join, at) in from.joins.iter_mut().zip(1..) {
            if matches!(join.constraint, Some(JoinConstraint::On(_))) {
                join.constraint = writer
                    .condition(|it| it.written_at == Some(at))
                    .map(JoinConstraint::On);
            }
        }
        // Only an UPDATE with FROM has any, and its order is left to the engine.
        from.joins.extend(
            writer
                .lists
                .iter_mut()
                .filter_map(Option::take)
                .map(|list| JoinedSelectTable {
                    operator: JoinOperator::Comma,
                    table: Box::new(list),
                    constraint: None,
                }),
        );
        *filter = writer.condition(|it| it.written_at.is_none());
    }
    Ok(writer.changed)
}

/// Returns the term with which ORDER BY must begin, so that the engine sees the order of the first index. It has one value.
pub(super) fn leading_order(query: &Query<'_>, choice: &Choice) -> Option<SortedColumn> {
    let step = choice.steps.first().filter(|_| choice.is_fixed)?;
    let (member, route) = (&query.members[step.source], step.route.as_ref()?);
    let (table, descends) = (member.table.as_ref()?, route.leading_order?);
    let key = &table.indexes[route.index?].keys[route.equal - 1];
    Some(SortedColumn {
        expr: Box::new(expr_of(&key.part.sql(table.facts, &member.alias)).ok()?),
        order: descends.then_some(SortOrder::Desc),
        nulls: None,
    })
}

/// Also puts the sources into their order, if that is fixed.
pub(super) fn write_select(
    query: Query<'_>,
    choice: &Choice,
    core: &mut OneSelect,
) -> Result<bool> {
    let OneSelect::Select {
        columns,
        from: Some(from),
        where_clause,
        ..
    } = core
    else {
        return Ok(false);
    };
    let has_order = choice.is_fixed && (!from.joins.is_empty() || choice.joins_list());
    if !has_order || !query.may_rebuild {
        let changed = write_names(query, choice, from, where_clause)?;
        let is_inner =
            |it: &&mut JoinedSelectTable| !has_type(it, JoinType::LEFT | JoinType::NATURAL);
        let joins = from.joins.iter_mut().filter(|_| has_order);
        joins
            .filter(is_inner)
            .for_each(|join| join.operator = CROSS);
        return Ok(changed || has_order);
    }
    let mut writer = Writer::with_steps(query, choice, from)?;
    // A star lists the sources in their order.
    let stars = Vec::from_iter(writer.query.stars());
    let named = std::mem::take(columns)
        .into_iter()
        .flat_map(|column| match column {
            ResultColumn::Star => stars.clone(),
            other => vec![other],
        });
    *columns = named.collect();
    let mut joins = Vec::new();
    for &Step { source, .. } in &choice.steps {
        for table in writer.lists[source]
            .take()
            .into_iter()
            .chain([writer.sources[source].clone()])
        {
            let is_optional = writer.query.members[source].is_optional;
            joins.push(JoinedSelectTable {
                operator: if is_optional {
                    from.joins[source - 1].operator
                } else {
                    CROSS
                },
                table: Box::new(table),
                constraint: writer
                    .condition(|it| it.on == Some(source))
                    .map(JoinConstraint::On),
            });
        }
    }
    from.select = joins.remove(0).table;
    from.joins = joins;
    *where_clause = writer.condition(|it| it.on.is_none());
    Ok(true)
}

impl<'f> Writer<'f> {
    fn with_steps(query: Query<'f>, choice: &Choice, from: &FromClause) -> Result<Self> {
        let mut writer = Self {
            sources: written_sources(from).cloned().collect(),
            lists: vec![None; query.members.len()],
            changed: query.has_split,
            query,
        };
        if let ([step], false) = (&choice.steps[..], writer.query.is_write) {
            writer.look_up_lists(step);
        }
        // In a join, the engine could also prefer a hash table or an index of its own.
        let is_join = writer.sources.len() > 1;
        for step in choice.steps.iter().filter(|it| it.needs_help || is_join) {
            if let Some(route) = &step.route {
                writer.step(step, route)?;
            }
        }
        Ok(writer)
    }

    /// The engine would compare each row that the route finds with each value of the other lists.
    fn look_up_lists(&mut self, step: &Step) {
        let Some(route) = step
            .route
            .as_ref()
            .filter(|it| it.is_seek() && !it.is_point)
        else {
            return;
        };
        let Query { terms, bounds, .. } = &mut self.query;
        for (at, term) in terms.iter_mut().enumerate() {
            if route.bounds.iter().all(|it| bounds[*it].term != at) {
                self.changed |= membership::as_unsearched(&mut term.expr);
            }
        }
    }

    fn step(&mut self, step: &Step, route: &Route) -> Result<()> {
        let Query {
            members,
            terms,
            bounds,
            is_write,
            ..
        } = &mut self.query;
        let (alias, Some(table)) = (&members[step.source].alias, &members[step.source].table)
        else {
            return Ok(());
        };
        let named = match (route.index, route.list) {
            (None, _) if !route.is_seek() && table.uses.contains(&Use::Excluded) => {
                Indexed::NotIndexed
            }
            (None, _) if !route.is_seek() => return Ok(()),
            (None, _) | (_, Some(ListUse::Native(_))) => {
                let own = bounds[route.bounds[0]].term;
                let is_rival = |it: &&Bound| {
                    it.source == step.source && it.needs & !step.read == 0 && it.term != own
                };
                let mut rivals = Vec::from_iter(bounds.iter().filter(is_rival).map(|it| it.term));
                rivals.dedup();
                for at in rivals {
                    hide(&mut terms[at].expr);
                    self.changed = true;
                }
                return Ok(());
            }
            (Some(at), _) => {
                let search = Search {
                    table,
                    index: &table.indexes[at],
                    alias,
                    route,
                    bounds,
                };
                if *is_write {
                    search.untype_values(terms);
                }
                self.lists[step.source] = search.add_terms(step.source, terms)?;
                let name = table.indexes[at].name.clone();
                name.map_or(Indexed::NotIndexed, |it| {
                    Indexed::IndexedBy(Name::exact(it))
                })
            }
        };
        if let SelectTable::Table(_, _, indexed) = &mut self.sources[step.source] {
            indexed.get_or_insert(named);
        }
        self.changed = true;
        Ok(())
    }

    /// Takes some terms, and joins them by AND.
    fn condition(&mut self, is_it: impl Fn(&Term) -> bool) -> Option<Box<Expr>> {
        let taken = self.query.terms.extract_if(.., |it| is_it(it));
        let operands = taken.filter(|it| !it.is_implicit).map(|it| match it.expr {
            or @ Expr::Binary(_, Operator::Or, _) => bracketed(or),
            other => other,
        });
        operands
            .reduce(|all, next| Expr::binary(all, Operator::And, next))
            .map(Box::new)
    }
}

/// The search of one index.
struct Search<'a> {
    table: &'a Table<'a>,
    index: &'a Index,
    alias: &'a str,
    route: &'a Route,
    bounds: &'a [Bound],
}

impl Search<'_> {
    /// No CROSS JOIN can put a source before the target of an UPDATE. Behind a plus sign, a column of that source no
    /// longer serves to search the source itself, so the engine reads it first.
    fn untype_values(&self, terms: &mut [Term]) {
        for bound in self.route.bounds.iter().map(|at| &self.bounds[*at]) {
            if let (Some(is_right), Expr::Binary(left, _, right)) =
                (bound.plain_value, &mut terms[bound.term].expr)
            {
                let value = if is_right { right } else { left };
                **value = Expr::unary(UnaryOperator::Positive, std::mem::take(value));
            }
        }
    }

    /// Adds the terms that the engine can search by, where the written ones only imply them. Returns the source of a
    /// joined list.
    fn add_terms(&self, source: usize, terms: &mut Vec<Term>) -> Result<Option<SelectTable>> {
        let (mut added, mut joined) = (Vec::new(), None);
        let list_name = format!("~list{source}");
        let listed = |at: usize| format!("+{}.\"~c{at}\"", names::quote(&list_name));
        if let Some(ListUse::Joined(at)) = self.route.list
            && let Bound {
                test: Test::List(list),
                keys,
                term,
                ..
            } = &self.bounds[at]
        {
            for (place, key) in keys.iter().enumerate() {
                added.push((
                    *term,
                    format!(
                        "{} = {}",
                        key.part.sql(self.table.facts, self.alias),
                        listed(place)
                    ),
                ));
            }
            terms[*term].is_implicit = true;
            joined = Some(SelectTable::Select {
                select: select_of(list.query.as_deref().unwrap_or_default())?,
                alias: Some(As::As(Name::exact(list_name.clone()))),
                lateral: false,
            });
        }
        if let Some(last) = self.route.bounds.last().map(|at| &self.bounds[*at]) {
            let key = &self.index.keys[self.route.bounds.len().min(self.index.keys.len()) - 1];
            let column = key.part.sql(self.table.facts, self.alias);
            let value = match &last.test {
                Test::Equal(value) => value.as_ref().map(|it| format!("({it})")),
                _ => last.keys.iter().position(|it| it == key).map(listed),
            };
            let ends = match (&last.test, value) {
                (Test::Prefix(prefix), _) => Some(self.ends_of(prefix)),
                (_, Some(value)) if self.route.ends_in_range => Some([value.clone(), value]),
                _ => None,
            };
            for (sign, end) in [">=", "<="].iter().zip(ends.into_iter().flatten()) {
                added.push((last.term, format!("{column} {sign} {end}")));
            }
        }
        for (beside, text) in added {
            let is_written = !terms[beside].is_implicit || joined.is_some();
            terms.extend(is_written.then_some(Term {
                expr: expr_of(&text)?,
                is_implicit: false,
                written_at: terms[beside].written_at.filter(|_| joined.is_none()),
                ..terms[beside]
            }));
        }
        Ok(joined)
    }

    /// A blob can match a pattern too, and blobs sort behind all texts. So the range ends at the last blob, if there is one.
    fn ends_of(&self, prefix: &Prefix) -> [String; 2] {
        let column = |at: usize| {
            let key = &self.index.keys[at];
            (
                key.part.sql(self.table.facts, "~blobs"),
                key.collation.name().unwrap_or("BINARY"),
            )
        };
        let mut equalities = String::new();
        for (at, bound) in self.route.bounds.iter().enumerate() {
            if let Test::Equal(Some(value)) = &self.bounds[*bound].test {
                let (name, collation) = column(at);
                equalities += &format!("{name} = ({value}) COLLATE {collation} AND ");
            }
        }
        let (name, collation) = column(self.route.equal);
        let blob = format!(
            "SELECT max({name}) FROM main.{} AS \"~blobs\" INDEXED BY {} \
             WHERE {equalities}{name} >= x'' COLLATE {collation}",
            names::quote(&self.table.facts.name),
            names::quote(self.index.name.as_deref().unwrap_or_default()),
        );
        [
            &prefix.start,
            &format!("coalesce(({blob}), {})", prefix.end),
        ]
        .map(|it| format!("{it} COLLATE {collation}"))
    }
}
