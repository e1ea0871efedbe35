//! A LEFT JOIN by a unique key neither adds nor removes rows. It is *spare* where nothing reads its columns.

use turso_parser::ast::*;

use super::bounds::{Sources, bit, reach_of};
use super::order::Choice;
use super::query::Query;
use crate::names;
use crate::workarounds::forms::is_volatile;
use crate::workarounds::planner::terms::{contains, values};
use crate::workarounds::scope::Scope;

/// Returns the aliases of the joins that neither `wanted` nor the other conditions read. `may_go` tests each term of their ONs.
pub(super) fn beside<'e>(
    wanted: impl Iterator<Item = &'e Expr>,
    (query, choice): (&Query<'_>, &Choice),
    scope: &mut Scope<'_>,
    may_go: impl Fn(&Expr, Sources) -> bool,
) -> Option<Vec<String>> {
    let mut spare = Vec::new();
    if !query.may_rebuild || !query.members.iter().any(|it| it.is_optional) {
        return Some(spare);
    }
    let mut needed = 0;
    for expr in wanted {
        needed |= reach_of(expr, scope)?.sources;
    }
    for term in query.terms.iter().filter(|it| it.on.is_none()) {
        needed |= reach_of(&term.expr, scope)?.sources;
    }
    // An ON may also name a later source, which then has to stay.
    for (at, member) in query.members.iter().enumerate() {
        needed |= member.after & !(bit(at) - 1);
    }
    for (at, member) in query.members.iter().enumerate().rev() {
        let mut terms = query.terms.iter().filter(|it| it.on == Some(at));
        let is_spare = member.is_optional
            && needed & bit(at) == 0
            && finds_one_row(query, choice, at)
            && terms.all(|it| !is_volatile(&it.expr) && may_go(&it.expr, member.after));
        match is_spare {
            true => spare.push(member.alias.clone()),
            false => needed |= member.after,
        }
    }
    Some(spare)
}

/// Returns the aliases of the joins that a SELECT does not read at all.
pub(super) fn of_select(
    (core, order_by): (&OneSelect, &[SortedColumn]),
    planned: (&Query<'_>, &Choice),
    scope: &mut Scope<'_>,
) -> Option<Vec<String>> {
    let OneSelect::Select {
        columns,
        group_by,
        window_clause,
        ..
    } = core
    else {
        return None;
    };
    if !window_clause.is_empty() || columns.contains(&ResultColumn::Star) {
        return None;
    }
    let grouping = group_by
        .iter()
        .flat_map(|it| it.exprs.iter().chain(&it.having));
    let sorting = order_by.iter().map(|it| &it.expr);
    let wanted = values(columns).chain(grouping.chain(sorting).map(|it| &**it));
    let starred = Vec::from_iter(columns.iter().filter_map(|column| match column {
        ResultColumn::TableStar(name) => Some(name.as_str()),
        _ => None,
    }));
    // A statement has to keep its parameters.
    let may_go = |term: &Expr, _| !contains(term, |it| matches!(it, Expr::Variable(_)));
    let spare = beside(wanted, planned, scope, may_go)?;
    let is_starred = |alias: &String| starred.iter().any(|it| names::same(it, alias));
    (!spare.iter().any(is_starred)).then_some(spare)
}

fn finds_one_row(query: &Query<'_>, choice: &Choice, source: usize) -> bool {
    let step = choice.steps.iter().find(|it| it.source == source);
    let route = step.and_then(|it| it.route.as_ref());
    let index = route.filter(|it| it.is_point).and_then(|it| it.index);
    let table = query.members[source].table.as_ref();
    (table.zip(index)).is_some_and(|(table, at)| table.indexes[at].is_whole)
}

/// Takes the joins with these aliases out of a SELECT, and returns them in their order.
pub(super) fn take(core: &mut OneSelect, aliases: &[String]) -> Vec<JoinedSelectTable> {
    let OneSelect::Select {
        from: Some(from), ..
    } = core
    else {
        return Vec::new();
    };
    let is_meant = |join: &mut JoinedSelectTable| match &*join.table {
        SelectTable::Table(table, alias, _) => {
            let name = alias.as_ref().map_or(&table.name, As::name);
            aliases.iter().any(|it| names::same(it, name.as_str()))
        }
        _ => false,
    };
    from.joins.extract_if(.., is_meant).collect()
}
