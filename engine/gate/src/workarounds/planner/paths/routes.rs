//! The ways to read one table, with their costs. The unit of cost is the step to the next entry of an index.

use super::bounds::{Bound, Sources, Test};
use super::query::{Query, Table, Use};
use super::wishes::Order;
use crate::index_shapes::{Index, Key, Part};

/// A descent from the root of a tree costs so much.
pub(super) const SEEK: f64 = 4.0;
/// So does a row that is read through an index which lacks one of its columns.
const FETCHED_ROW: f64 = 3.0;
const TABLE_ROW: f64 = 1.5;
/// A list that is joined must be sorted first.
const JOINED_LIST: f64 = 40.0;
/// A bound on one side keeps this share of the rows, and bounds on both sides keep the next.
const OPEN_RANGE: f64 = 1.0 / 4.0;
const CLOSED_RANGE: f64 = 1.0 / 64.0;
/// A pattern that may have no prefix keeps this share.
const OPEN_PATTERN: f64 = 1.0 / 2.0;
/// A term that no index searches keeps at least so many, and all such terms together keep the next.
const FILTER_MIN: f64 = 1.0 / 64.0;
const FILTERS_MIN: f64 = 1.0 / 256.0;
/// Up to so many rows for each outer one are compared faster than a hash table is built.
const LINKED_ROWS_MAX: f64 = 100.0;

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Route {
    /// The number of the index, of which the first is the table itself. It is `None` if the engine searches for each
    /// operand of an OR, or scans as it likes.
    pub index: Option<usize>,
    /// The numbers of the bounds by which it searches, in the order of the index.
    pub bounds: Vec<usize>,
    /// So many keys have one value for each seek.
    pub equal: usize,
    pub list: Option<ListUse>,
    /// The last of those is the second of two expressions, for which the engine seeks a range but no equality.
    pub ends_in_range: bool,
    pub rows: f64,
    pub cost: f64,
    /// It finds at most one row.
    pub is_point: bool,
    pub is_ordered: bool,
    /// The engine sees that order only if ORDER BY begins with the key of that range. This is true if it must descend.
    pub leading_order: Option<bool>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum ListUse {
    /// The engine searches by the list of this bound, unless another term attracts it.
    Native(usize),
    Joined(usize),
}

/// One table at one place of a join.
pub(super) struct Place<'q> {
    table: &'q Table<'q>,
    /// The bounds whose values are known there, with their numbers.
    bounds: Vec<(usize, &'q Bound)>,
    may_join: bool,
    /// No source is read before it. The engine runs a joined subquery again for each row of such a source.
    is_first: bool,
}

impl Route {
    pub fn is_seek(&self) -> bool {
        !self.bounds.is_empty()
    }

    fn scan(rows: f64) -> Self {
        Self {
            index: None,
            bounds: Vec::new(),
            equal: 0,
            list: None,
            ends_in_range: false,
            rows,
            cost: rows * TABLE_ROW,
            is_point: false,
            is_ordered: false,
            leading_order: None,
        }
    }
}

impl<'q> Place<'q> {
    /// Returns `None` for a source that is no table.
    pub fn of(query: &'q Query<'q>, source: usize, read: Sources) -> Option<Self> {
        let member = &query.members[source];
        let is_known = |it: &(usize, &Bound)| it.1.source == source && it.1.needs & !read == 0;
        Some(Self {
            table: member.table.as_ref()?,
            bounds: query.bounds.iter().enumerate().filter(is_known).collect(),
            may_join: query.may_rebuild && !member.is_optional,
            is_first: read == 0,
        })
    }

    pub fn scan(&self) -> Route {
        Route::scan(self.table.sample.rows)
    }

    /// Returns each search, and each scan that gives the order. The client's preferred indexes displace the others.
    pub fn routes(&self, order: Option<&Order>) -> Vec<Route> {
        let mut routes = Vec::new();
        let lists = self
            .bounds
            .iter()
            .filter(|it| matches!(it.1.test, Test::List(_)));
        for at in (0..self.table.indexes.len()).filter(|at| self.table.uses[*at] != Use::Excluded) {
            let ways = [None].into_iter().chain(lists.clone().map(Some));
            routes.extend(ways.filter_map(|list| self.by_index(at, list, order)));
        }
        let is_preferred = |route: &Route| {
            route
                .index
                .is_some_and(|at| self.table.uses[at] == Use::Preferred)
        };
        if routes.iter().any(is_preferred) {
            routes.retain(is_preferred);
        } else if !self.table.is_named && !self.table.uses.contains(&Use::Excluded) {
            routes.extend(
                self.bounds
                    .iter()
                    .filter_map(|it| self.by_alternatives(*it)),
            );
        }
        routes
    }

    /// Returns the rows that meet all bounds, for one row of the sources before it.
    pub fn kept(&self, routes: &[Route]) -> f64 {
        let best = routes.iter().min_by(|a, b| a.rows.total_cmp(&b.rows));
        let sample = &self.table.sample;
        let is_used =
            |key: &Key| best.is_some_and(|it| self.parts_of(it).any(|part| *part == key.part));
        let share = |bound: &Bound| {
            let shared = sample.rows_sharing(|part| bound.keys.iter().any(|it| it.part == *part));
            match &bound.test {
                Test::Equal(_) if shared < sample.rows => (shared / sample.rows).max(FILTER_MIN),
                Test::Equal(_) | Test::Prefix(_) => OPEN_RANGE,
                _ => OPEN_PATTERN,
            }
        };
        let filters = self
            .bounds
            .iter()
            .filter(|it| !it.1.keys.iter().all(is_used));
        let share: f64 = filters.map(|it| share(it.1)).product();
        best.map_or(sample.rows, |it| it.rows) * share.max(FILTERS_MIN)
    }

    /// Returns true if a route finds many rows for each outer one, and only then compares them with it. The engine can
    /// join those by hash, or by an index of its own.
    pub fn misses_link(&self, route: &Route) -> bool {
        let is_missed = |bound: &Bound| {
            bound.is_link && !self.parts_of(route).any(|it| *it == bound.keys[0].part)
        };
        route.rows > LINKED_ROWS_MAX && self.bounds.iter().any(|it| is_missed(it.1))
    }

    /// Returns the parts by which a route searches.
    pub fn parts_of(&self, route: &Route) -> impl Iterator<Item = &Part> {
        let used = self.bounds.iter().filter(|it| route.bounds.contains(&it.0));
        used.flat_map(|it| &it.1.keys).map(|it| &it.part)
    }

    fn find(&self, key: &Key, is_it: impl Fn(&Test) -> bool) -> Option<(usize, &'q Bound)> {
        let mut own = self.bounds.iter().copied();
        own.find(|it| it.1.keys.as_slice() == std::slice::from_ref(key) && is_it(&it.1.test))
    }

    fn by_index(
        &self,
        at: usize,
        list: Option<&(usize, &'q Bound)>,
        order: Option<&Order>,
    ) -> Option<Route> {
        let index = &self.table.indexes[at];
        let mut route = Route {
            index: Some(at),
            ..Route::scan(0.0)
        };
        let (mut nulls, mut is_strict) = (Vec::new(), true);
        for (place, key) in index.keys.iter().enumerate() {
            let equal = self.find(key, |it| matches!(it, Test::Equal(_)));
            let equal = equal.or_else(|| list.copied().filter(|it| it.1.keys.contains(key)));
            let Some((number, bound)) =
                equal.or_else(|| self.find(key, |it| matches!(it, Test::Is(_))))
            else {
                break;
            };
            route.ends_in_range = place > 0
                && [place - 1, place]
                    .iter()
                    .all(|it| index.keys[*it].part.mark.is_some());
            if route.ends_in_range && !matches!(bound.test, Test::Equal(Some(_)) | Test::List(_)) {
                route.ends_in_range = false;
                break;
            }
            is_strict &= !matches!(bound.test, Test::Is(_));
            nulls.extend(matches!(bound.test, Test::Is(true)).then_some(&key.part));
            route.bounds.push(number);
            route.equal += 1;
            if route.ends_in_range {
                break;
            }
        }
        let equal = &index.keys[..route.equal];
        // NULL is often the most common value.
        let valued = &equal[..equal
            .iter()
            .take_while(|it| !nulls.contains(&&it.part))
            .count()];
        let sample = &self.table.sample;
        let rows_of =
            |keys: &[Key]| sample.rows_sharing(|part| keys.iter().any(|it| it.part == *part));
        route.rows = match valued.len() + nulls.len() < equal.len() {
            true => rows_of(equal),
            false => rows_of(valued) * OPEN_PATTERN.powi(nulls.len() as i32),
        };
        route.is_point = index.is_unique && is_strict && route.equal == index.keys.len();
        if let Some(key) = index.keys.get(route.equal).filter(|_| !route.ends_in_range) {
            // A range holds at least one value.
            let least = rows_of(&index.keys[..=route.equal]).min(route.rows);
            route.rows = (route.rows * self.add_range(key, &mut route)).max(least);
        }
        let mut seeks = 1.0;
        if let Some((number, bound)) = list {
            let Test::List(list) = &bound.test else {
                return None;
            };
            route.list = Some(match route.bounds.as_slice() {
                bounds if !bounds.contains(number) => return None,
                [_] if list.is_native && !self.table.is_named => ListUse::Native(*number),
                _ if list.query.is_some()
                    && self.may_join
                    && (self.is_first || !list.is_subquery) =>
                {
                    ListUse::Joined(*number)
                }
                [first, ..] if first == number && list.is_native && !self.table.is_named => {
                    (route.bounds, route.equal, route.ends_in_range) = (vec![*number], 1, false);
                    route.rows = rows_of(&equal[..1]);
                    ListUse::Native(*number)
                }
                _ => return None,
            });
            (seeks, route.is_point) = (list.values, false);
            route.rows = (route.rows * seeks).min(sample.rows);
        }
        route.rows = self.probed_rows(&route).unwrap_or(route.rows);
        let is_reversed = order.and_then(|it| self.direction(index, &route, it));
        route.is_ordered = is_reversed.is_some() || order.is_some() && route.is_point;
        route.leading_order = is_reversed
            .filter(|_| route.ends_in_range)
            .map(|it| it != index.descends[route.equal - 1]);
        // Of two routes that find as many rows, the one with more bounds stays better when the table grows.
        let tie = 1.0 - 0.02 * route.bounds.len().min(10) as f64;
        let joined = matches!(route.list, Some(ListUse::Joined(_)));
        route.cost = seeks * SEEK
            + route.rows * self.row_cost(index) * tie
            + f64::from(joined) * JOINED_LIST;
        (route.is_seek() || route.is_ordered).then_some(route)
    }

    fn probed_rows(&self, route: &Route) -> Option<f64> {
        let term_of = |at: &usize| self.bounds.iter().find(|it| it.0 == *at);
        let terms = || route.bounds.iter().filter_map(term_of).map(|it| &it.1.term);
        let mut probed = self.table.probed.iter();
        let found = probed.find(|it| Some(it.index) == route.index && terms().eq(&it.terms));
        found.map(|it| it.rows)
    }

    /// Adds the bounds of the key behind the equalities. Returns the share of the rows that they keep.
    fn add_range(&self, key: &Key, route: &mut Route) -> f64 {
        let ends = [
            self.find(key, |it| matches!(it, Test::Above)),
            self.find(key, |it| matches!(it, Test::Below)),
        ];
        route.bounds.extend(ends.iter().flatten().map(|it| it.0));
        match ends {
            [Some(_), Some(_)] => return CLOSED_RANGE,
            [None, None] => {}
            _ => return OPEN_RANGE,
        }
        // The range's end is found by a subquery, which repeats the equalities.
        let is_repeatable = |it: &(usize, &Bound)| {
            !route.bounds.contains(&it.0) || matches!(it.1.test, Test::Equal(Some(_)))
        };
        match self.find(key, |it| matches!(it, Test::Prefix(_))) {
            Some((
                number,
                Bound {
                    test: Test::Prefix(prefix),
                    ..
                },
            )) if self.bounds.iter().all(is_repeatable) => {
                route.bounds.push(number);
                if prefix.is_certain {
                    CLOSED_RANGE
                } else {
                    OPEN_PATTERN
                }
            }
            _ => 1.0,
        }
    }

    fn row_cost(&self, index: &Index) -> f64 {
        let has =
            |part: &Part| *part == Part::ROW_ID || index.keys.iter().any(|it| it.part == *part);
        match &self.table.read {
            _ if index.name.is_none() => TABLE_ROW,
            Some(read) if read.iter().all(has) => 1.0,
            _ => FETCHED_ROW,
        }
    }

    /// Returns whether the index must be read backwards, if it gives the order.
    fn direction(&self, index: &Index, route: &Route, order: &Order) -> Option<bool> {
        let fixed = &index.keys[..route.equal];
        // Only an ORDER BY can get a further term.
        let is_extensible =
            |(key, descends): &(Key, Option<bool>)| descends.is_some() && Some(key) != fixed.last();
        if route.list.is_some() || route.ends_in_range && !order.keys.iter().all(is_extensible) {
            return None;
        }
        let row_id = self.table.indexes[0].keys.iter().filter(|_| index.is_whole);
        let stored = index.keys.iter().zip(index.descends.iter().copied());
        let mut given = stored.skip(route.equal).chain(row_id.zip([false]));
        let mut is_reversed = None;
        for (key, descends) in order.keys.iter().filter(|it| !fixed.contains(&it.0)) {
            let (_, stored) = given.next().filter(|it| it.0 == key)?;
            if descends.is_some_and(|it| *is_reversed.get_or_insert(it != stored) != (it != stored))
            {
                return None;
            }
            if key.part == Part::ROW_ID {
                break;
            }
        }
        Some(is_reversed.unwrap_or(false))
    }

    /// The engine searches for each operand of an OR, but may take a worse index for one. So this costs double.
    fn by_alternatives(&self, (number, bound): (usize, &'q Bound)) -> Option<Route> {
        let Test::Alternatives(alternatives) = &bound.test else {
            return None;
        };
        let mut route = Route::scan(0.0);
        route.bounds.push(number);
        for bounds in alternatives {
            let place = Place {
                table: self.table,
                bounds: bounds.iter().enumerate().collect(),
                may_join: false,
                is_first: false,
            };
            let best = place
                .routes(None)
                .into_iter()
                .min_by(|a, b| a.rows.total_cmp(&b.rows))?;
            route.rows += best.rows;
            route.cost += 2.0 * (SEEK + best.rows * FETCHED_ROW);
        }
        Some(route)
    }
}
