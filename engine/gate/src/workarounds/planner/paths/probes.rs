//! Counts the rows that a search by constants would find, up to a bound.
//!
//! A sample knows a usual value. But most comments have the parent 0 and few posts are drafts, so the value that is
//! sought decides which index is the better one.

use turso_parser::ast::*;

use super::bounds::{Test, bit, reach_of};
use super::query::{Probed, Query};
use super::routes::{Place, Route};
use crate::error::Result;
use crate::names;
use crate::workarounds::planner::terms::{calls_volatile, contains, is_subquery};
use crate::workarounds::scope::Scope;

/// Each search is counted up to the first bound. If all reach it, they are counted up to the second.
const BOUNDS: [u32; 2] = [256, 4_096];
/// A search that reaches its bound is taken to find so many times as much.
const BEYOND: f64 = 4.0;
/// A search that finds no more rows is good enough. No count makes one look better than this, since the plan may be
/// used for other values too.
const FEW_ROWS: f64 = 64.0;
/// A smaller table is read whole about as fast as it is probed.
const TABLE_ROWS_MIN: f64 = 500.0;
const SEARCHES_MAX: usize = 6;

struct Search {
    source: usize,
    /// It has the sample's estimate.
    guess: Probed,
    /// It is the query for its rows.
    sql: String,
    counted: Option<f64>,
}

/// Notes the counts in the query's tables. `count` runs a query for one number.
pub(super) fn probe(
    query: &mut Query<'_>,
    scope: &mut Scope<'_>,
    count: &mut dyn FnMut(&str) -> Result<f64>,
) -> Result<()> {
    let mut searches = Vec::new();
    for source in 0..query.members.len() {
        let routes = Place::of(query, source, 0).map_or(Vec::new(), |it| it.routes(None));
        searches.extend(
            routes
                .iter()
                .filter_map(|it| Search::of(query, source, it, scope)),
        );
    }
    searches.sort_by(|a, b| a.guess.rows.total_cmp(&b.guess.rows));
    searches.truncate(SEARCHES_MAX);
    for bound in BOUNDS {
        let mut is_decided = false;
        for search in &mut searches {
            let sql = format!("SELECT count(*) FROM ({} LIMIT {bound})", search.sql);
            let found = count(&sql)?;
            let is_whole = found < f64::from(bound);
            search.counted = Some(match is_whole {
                true => found.max(search.guess.rows.min(FEW_ROWS)),
                false => search.guess.rows.max(found * BEYOND),
            });
            is_decided |= is_whole;
            if found <= FEW_ROWS {
                break;
            }
        }
        if is_decided {
            break;
        }
    }
    for search in searches {
        if let (Some(rows), Some(table)) = (search.counted, &mut query.members[search.source].table)
        {
            table.probed.push(Probed {
                rows: rows.min(table.sample.rows),
                ..search.guess
            });
        }
    }
    Ok(())
}

impl Search {
    /// Returns `None` unless each entry that the search passes is a match, so that the bound limits its work.
    fn of(query: &Query<'_>, source: usize, route: &Route, scope: &mut Scope<'_>) -> Option<Self> {
        let member = &query.members[source];
        let (table, index) = (member.table.as_ref()?, route.index?);
        let name = table.indexes[index].name.as_ref()?;
        if member.is_optional || route.is_point || table.sample.rows < TABLE_ROWS_MIN {
            return None;
        }
        let mut conditions = Vec::new();
        for bound in route.bounds.iter().map(|at| &query.bounds[*at]) {
            let term = &query.terms[bound.term].expr;
            let is_exact = match &bound.test {
                Test::List(list) => list.query.is_some() && list.values <= FEW_ROWS,
                Test::Prefix(_) | Test::Alternatives(_) => false,
                _ => true,
            };
            let reach = reach_of(term, scope)?;
            let varies = |it: &Expr| is_subquery(it) || calls_volatile(it);
            if !is_exact || reach.is_outer || reach.sources != bit(source) || contains(term, varies)
            {
                return None;
            }
            conditions.push(format!("({term})"));
        }
        Some(Self {
            source,
            guess: Probed {
                index,
                terms: route
                    .bounds
                    .iter()
                    .map(|at| query.bounds[*at].term)
                    .collect(),
                rows: route.rows,
            },
            sql: format!(
                "SELECT 1 FROM main.{} AS {} INDEXED BY {} WHERE {}",
                names::quote(&table.facts.name),
                names::quote(&member.alias),
                names::quote(name),
                conditions.join(" AND ")
            ),
            counted: None,
        })
    }
}
