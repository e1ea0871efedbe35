//! The order of a join. Each source is tried as the first, and is followed by the search that finds the fewest rows.

use super::bounds::{Sources, bit};
use super::query::{Query, Use};
use super::routes::{ListUse, Place, Route, SEEK};
use super::wishes::Wish;

/// A subquery or a function is taken to give so many rows; one that depends on another source gives the next.
const OTHER_ROWS: f64 = 100.0;
const SMALL_ROWS: f64 = 10.0;
/// Sorting a row costs so much.
const SORTED_ROW: f64 = 3.0;
/// A scan in the wanted order may meet its matches late, so it counts so many times.
const LATE_MATCHES: f64 = 2.0;
/// The engine joins a larger table that has no index better by hash, which a fixed order would prevent.
const UNINDEXED_ROWS_MAX: f64 = 1_000.0;

pub(super) struct Choice {
    pub steps: Vec<Step>,
    /// The engine must keep this order. Otherwise the steps are those that suit any order.
    pub is_fixed: bool,
    /// No sample could change it.
    pub is_certain: bool,
    /// So many rows must be sorted. It is `None` if an index gives their order, or may do so.
    pub sorted_rows: Option<f64>,
}

#[derive(Clone)]
pub(super) struct Step {
    pub source: usize,
    /// The sources that are read before it.
    pub read: Sources,
    /// It is `None` for a source that is no table.
    pub route: Option<Route>,
    /// The engine has another route to choose, or needs help to find this one.
    pub needs_help: bool,
    /// No other route could be better, whatever the table holds.
    is_certain: bool,
    /// The engine may have a better way, which a named index would rule out.
    is_in_doubt: bool,
    cost: f64,
    /// The rows that it gives for each row before it.
    kept: f64,
}

struct Candidate {
    steps: Vec<Step>,
    cost: f64,
    rows: f64,
}

impl Choice {
    pub fn begins_at_one_row(&self) -> bool {
        self.is_fixed && self.steps[0].is_point()
    }

    pub fn joins_list(&self) -> bool {
        let mut routes = self.steps.iter().filter_map(|it| it.route.as_ref());
        routes.any(|it| matches!(it.list, Some(ListUse::Joined(_))))
    }
}

impl Step {
    fn is_seek(&self) -> bool {
        self.route.as_ref().is_some_and(Route::is_seek)
    }

    fn is_point(&self) -> bool {
        self.route.as_ref().is_some_and(|it| it.is_point)
    }

    fn is_ordered(&self) -> bool {
        self.route.as_ref().is_some_and(|it| it.is_ordered)
    }
}

pub(super) fn choose(query: &Query<'_>, wish: &Wish) -> Option<Choice> {
    let may_begin = |at: &usize| query.members[*at].after == 0 && !query.members[*at].is_optional;
    let firsts = (0..query.members.len())
        .filter(may_begin)
        .flat_map(|at| steps_of(query, at, 0, wish));
    let candidates = Vec::from_iter(firsts.filter_map(|first| complete(query, first)));
    // The result has one size, which the most selective start knows best.
    let rows = candidates
        .iter()
        .map(|it| it.rows)
        .fold(f64::INFINITY, f64::min);
    let cost_of = |it: &Candidate| {
        let share = wish
            .rows
            .map_or(1.0, |wanted| (LATE_MATCHES * wanted / rows).min(1.0));
        match it.steps[0].is_ordered() {
            true => SEEK + it.cost * share,
            false => SEEK + it.cost + f64::from(wish.sorts) * rows * SORTED_ROW,
        }
    };
    let best = candidates
        .iter()
        .min_by(|a, b| cost_of(a).total_cmp(&cost_of(b)))?;
    let mut steps = best.steps.clone();
    let is_certain = match steps.as_slice() {
        [only] => only.is_certain,
        all => all.iter().all(Step::is_point),
    };
    let is_sorted = wish.sorts
        && !steps[0].is_ordered()
        && !steps.iter().all(Step::is_point)
        && !query.members.iter().any(|it| it.is_in_doubt);
    let is_fixed = may_fix(query, &steps);
    if !is_fixed {
        steps = steps_for_any_order(query);
    }
    Some(Choice {
        steps,
        is_fixed,
        is_certain,
        sorted_rows: is_sorted.then_some(rows),
    })
}

/// Returns true if the order is known to be good, and the statement can express it.
fn may_fix(query: &Query<'_>, steps: &[Step]) -> bool {
    let is_reached = |step: &Step| {
        let member = &query.members[step.source];
        let is_small = (member.table.as_ref())
            .map_or(member.is_small, |it| it.sample.rows <= UNINDEXED_ROWS_MAX);
        step.is_seek() || member.is_optional || is_small
    };
    let is_as_written = steps.iter().enumerate().all(|(at, step)| step.source == at);
    let first = &steps[0];
    let has_start = first.is_seek() || first.is_ordered() || first.route.is_none();
    !steps.iter().any(|it| it.is_in_doubt)
        && steps[1..].iter().all(is_reached)
        && (has_start || steps.iter().any(|it| it.needs_help))
        && (query.may_rebuild || query.is_write || is_as_written)
}

/// Returns the searches of LEFT JOINs, whose place is fixed anyway, and the lookups of one row by constants.
fn steps_for_any_order(query: &Query<'_>) -> Vec<Step> {
    let step = |(at, member): (usize, &super::query::Member<'_>)| {
        let read = if member.is_optional { bit(at) - 1 } else { 0 };
        let step = steps_of(query, at, read, &Wish::default()).pop()?;
        (step.is_point() || step.is_seek() && member.is_optional && !step.is_in_doubt)
            .then_some(step)
    };
    query.members.iter().enumerate().filter_map(step).collect()
}

fn complete(query: &Query<'_>, first: Step) -> Option<Candidate> {
    let mut read = bit(first.source);
    let mut candidate = Candidate {
        cost: first.cost,
        rows: first.kept,
        steps: vec![first],
    };
    while candidate.steps.len() < query.members.len() {
        let is_open = |at: &usize| read & bit(*at) == 0 && query.members[*at].after & !read == 0;
        let open = (0..query.members.len()).filter(is_open);
        // A LEFT JOIN drops no row, so it comes as late as it can.
        let rank = |step: &Step| {
            let member = &query.members[step.source];
            match (member.is_optional, step.is_seek() || member.is_small) {
                (false, true) => (0, step.kept),
                (false, false) => (1, step.kept),
                (true, _) => (2, 0.0),
            }
        };
        let steps = open.filter_map(|at| steps_of(query, at, read, &Wish::default()).pop());
        let next = steps.min_by(|a, b| {
            rank(a)
                .partial_cmp(&rank(b))
                .unwrap_or(std::cmp::Ordering::Equal)
        })?;
        candidate.cost += candidate.rows.max(1.0) * next.cost;
        candidate.rows *= match query.members[next.source].is_optional {
            true => next.kept.clamp(1.0, SMALL_ROWS),
            false => next.kept,
        };
        read |= bit(next.source);
        candidate.steps.push(next);
    }
    Some(candidate)
}

/// Returns the cheapest way to read a source in the wanted order, if there is one, and then the cheapest of all.
fn steps_of(query: &Query<'_>, source: usize, read: Sources, wish: &Wish) -> Vec<Step> {
    let Some(place) = Place::of(query, source, read) else {
        let rows = if query.members[source].is_small {
            SMALL_ROWS
        } else {
            OTHER_ROWS
        };
        return vec![Step {
            source,
            read,
            route: None,
            needs_help: false,
            is_certain: true,
            is_in_doubt: query.members[source].is_in_doubt,
            cost: rows,
            kept: rows,
        }];
    };
    let routes = place.routes(wish.order.as_ref().filter(|it| it.source == source));
    let kept = place.kept(&routes);
    let cheapest = |is_it: &dyn Fn(&Route) -> bool| {
        let own = routes.iter().filter(|it| is_it(it));
        own.min_by(|a, b| {
            (!a.is_point, a.cost)
                .partial_cmp(&(!b.is_point, b.cost))
                .unwrap_or(std::cmp::Ordering::Equal)
        })
        .cloned()
    };
    let sought = cheapest(&Route::is_seek);
    // A value may be rare, so only a LIMIT can make a scan better than a search.
    let may_scan = sought.is_none() || wish.rows.is_some();
    let ordered = cheapest(&|it| it.is_ordered && (it.is_seek() || may_scan));
    let table = query.members[source].table.as_ref();
    let is_hinted =
        table.is_some_and(|it| !it.is_named && it.uses.iter().any(|it| *it != Use::Free));
    let step = |route: Route| {
        let outdoes = |other: &Route| {
            *other == route
                || other.is_seek()
                    && other.list.is_none()
                    && route.list.is_none()
                    && (route.is_ordered || !other.is_ordered)
                    && other.equal <= route.equal
                    && other.bounds.iter().all(|it| route.bounds.contains(it))
        };
        let keys = route
            .index
            .zip(table)
            .map(|(at, table)| &table.indexes[at].keys);
        let is_unusual =
            |at: &usize| matches!(query.bounds[*at].test, super::bounds::Test::Prefix(_));
        Step {
            source,
            read,
            needs_help: routes.len() > 1
                || is_hinted
                || keys.is_some_and(|it| it.iter().any(|it| it.part.mark.is_some()))
                || route.bounds.iter().any(is_unusual)
                || matches!(route.list, Some(ListUse::Joined(_))),
            is_in_doubt: !route.is_point && query.members[source].is_in_doubt
                || route.is_seek() && place.misses_link(&route),
            is_certain: route.is_point || routes.iter().all(outdoes),
            cost: route.cost,
            kept,
            route: Some(route),
        }
    };
    let sought =
        sought.or_else(|| (ordered.is_none() || query.members.len() > 1).then(|| place.scan()));
    ordered.into_iter().chain(sought).map(step).collect()
}
