//! A page in an order that no index gives: `ORDER BY … LIMIT n`, for which the engine sorts all rows with all their results.
//!
//! An aggregate keeps the row ids of the first rows instead, and the results are computed for the page alone:
//!
//! ```sql
//! SELECT t.* FROM (
//!     SELECT key AS "~rank", json_extract(value, '$[0]') AS "~id0"
//!     FROM json_each((SELECT best(pack('AFB', 10, t.price, t.rowid)) FROM t WHERE …)) LIMIT 10
//! ) AS "~best" CROSS JOIN t ON t.rowid = "~id0" ORDER BY "~rank"
//! ```

use turso_parser::ast::*;

use super::bounds::{Operand, Test, bit, reach_of};
use super::order::Choice;
use super::query::{Query, written_sources};
use super::spare_joins;
use super::wishes::Wish;
use crate::builtins::{BEST, PACK};
use crate::error::Result;
use crate::index_shapes::Part;
use crate::names;
use crate::walk::{self, Reach};
use crate::workarounds::forms::{alias_of, is_volatile};
use crate::workarounds::parsed::{expr_of, select_of};
use crate::workarounds::planner::terms::{
    Own, contains, descends, is_constant, is_subquery, nulls_lead, result_meant, value_at,
};
use crate::workarounds::scope::Scope;

/// The aggregate gives all its row ids as one text, so a larger LIMIT or OFFSET is left to the engine's sort.
pub(super) const ROWS_MAX: u32 = 10_000;
/// Fewer rows are sorted as fast as they are chosen and read again.
const SORTED_MIN: f64 = 200.0;
/// So are the rows of a page that has more than this share of them.
const SHARE_MAX: f64 = 1.0 / 4.0;

/// The two halves of a rewritten SELECT.
pub(super) struct Page {
    aggregate: Expr,
    results: Vec<ResultColumn>,
    /// These columns of `~best` give the row ids.
    ids: String,
    /// These joins read the tables again.
    joins: String,
    /// The aliases of the LEFT JOINs that only the results need. They run for the page alone.
    spare: Vec<String>,
}

/// Returns true if [`Page::of`] may apply, which only a sample can decide.
pub(super) fn is_possible(choice: &Choice, wish: &Wish) -> bool {
    wish.limit.is_some() && choice.sorted_rows.is_some()
}

impl Page {
    pub fn of(
        query: &Query<'_>,
        choice: &Choice,
        wish: &Wish,
        core: &OneSelect,
        order_by: &[SortedColumn],
        scope: &mut Scope<'_>,
    ) -> Option<Self> {
        let OneSelect::Select {
            columns,
            from: Some(from),
            ..
        } = core
        else {
            return None;
        };
        let (count, wanted, sorted) = (wish.limit.as_ref()?, wish.rows?, choice.sorted_rows?);
        let is_worthwhile =
            wanted <= f64::from(ROWS_MAX) && sorted >= SORTED_MIN && wanted <= sorted * SHARE_MAX;
        if !is_worthwhile || !query.may_rebuild || is_correlated(core, order_by, scope) {
            return None;
        }
        if !has_sure_row_ids(query, choice) {
            return None;
        }
        let (mut rules, mut keys) = (String::new(), Vec::new());
        for term in order_by {
            let (key, rule) = key_of(term, columns, scope)?;
            if keys.is_empty() && is_served(key, query, wish, scope) {
                return None;
            }
            rules += &rule;
            keys.push(key);
        }
        let mut packed = Vec::from_iter(keys.iter().map(ToString::to_string));
        let others = query
            .members
            .iter()
            .enumerate()
            .filter(|it| it.1.table.is_none());
        let others = others.fold(0, |all, (at, _)| all | bit(at));
        let may_go = |_: &Expr, reads| reads & others == 0;
        let spare = spare_joins::beside(keys.into_iter(), (query, choice), scope, may_go)
            .unwrap_or_default();
        let results = results_of(columns, query)?;
        let (mut ids, mut joins) = (String::new(), String::new());
        let sources = query.members.iter().zip(written_sources(from));
        let sources = sources.filter(|it| it.0.table.is_some() && !spare.contains(&it.0.alias));
        for (place, (member, source)) in sources.enumerate() {
            let (Some(table), SelectTable::Table(name, alias, _)) = (&member.table, source) else {
                return None;
            };
            let id = Part::ROW_ID.sql(table.facts, &member.alias);
            let source = SelectTable::Table(name.clone(), alias.clone(), Some(Indexed::NotIndexed));
            let join = if member.is_optional { "LEFT" } else { "CROSS" };
            ids += &format!(", json_extract(value, '$[{place}]') AS \"~id{place}\"");
            joins += &format!(" {join} JOIN {source} ON {id} = \"~best\".\"~id{place}\"");
            packed.push(id);
        }
        let aggregate = format!("{BEST}({PACK}('{rules}', {count}, {}))", packed.join(", "));
        Some(Self {
            aggregate: expr_of(&aggregate).ok()?,
            results,
            ids,
            joins,
            spare,
        })
    }

    /// Rewrites the SELECT, whose FROM and WHERE have been planned.
    pub fn apply(self, select: &mut Select) -> Result<()> {
        let Some(limit) = select.limit.take() else {
            return Ok(());
        };
        if let OneSelect::Select { columns, .. } = &mut select.body.select {
            *columns = vec![ResultColumn::Expr(Box::new(self.aggregate), None)];
        }
        let spare = spare_joins::take(&mut select.body.select, &self.spare);
        let (found, ids, joins) = (&select.body.select, self.ids, self.joins);
        let mut page = select_of(&format!(
            "SELECT 1 FROM (SELECT key AS \"~rank\"{ids} FROM json_each(({found})) {limit}) AS \"~best\"{joins} \
             ORDER BY \"~best\".\"~rank\""
        ))?;
        if let OneSelect::Select {
            columns,
            from: Some(from),
            ..
        } = &mut page.body.select
        {
            *columns = self.results;
            from.joins.extend(spare);
        }
        (select.body, select.order_by) = (page.body, page.order_by);
        Ok(())
    }
}

/// Returns true if each LEFT JOIN of a table searches one named index. If the engine chooses, as a hash join before a
/// search of several indexes, a row of NULLs can keep the row id of an earlier match. `stale_row_ids` does not cover
/// this rule: it has run before, and guards only the row ids that the client's own text reads.
fn has_sure_row_ids(query: &Query<'_>, choice: &Choice) -> bool {
    let is_named = |source: usize| {
        let step = choice.steps.iter().find(|it| it.source == source);
        let route = step.and_then(|it| it.route.as_ref());
        route.is_some_and(|it| it.index.is_some() && it.list.is_none())
    };
    let mut members = query.members.iter().enumerate();
    members.all(|(at, it)| !it.is_optional || it.table.is_none() || is_named(at))
}

/// Returns true if the SELECT may read a column of an enclosing one. It would then be set up for each outer row.
fn is_correlated(core: &OneSelect, order_by: &[SortedColumn], scope: &mut Scope<'_>) -> bool {
    let alone = || Select {
        with: None,
        body: SelectBody {
            select: core.clone(),
            compounds: Vec::new(),
        },
        order_by: order_by.to_vec(),
        limit: None,
    };
    scope.depth() > 1 && reach_of(&Expr::Exists(alone().into()), scope).is_none_or(|it| it.is_outer)
}

/// Returns the value by which a term sorts, and the letters that tell [`BEST`] how.
fn key_of<'e>(
    term: &'e SortedColumn,
    results: &'e [ResultColumn],
    scope: &mut Scope<'_>,
) -> Option<(&'e Expr, String)> {
    let is_alias = |expr: &Expr| {
        let mut aliases = results.iter().filter_map(alias_of);
        matches!(expr, Expr::Id(name) if aliases.any(|it| names::same(it.as_str(), name.as_str())))
    };
    let written = match result_meant(&term.expr, results) {
        Some(at) => value_at(results, at)?,
        None if walk::any(&*term.expr, Reach::Own, is_alias) => return None,
        None => &term.expr,
    };
    let key = match written {
        Expr::Collate(inner, _) => inner,
        other => other,
    };
    // A constant may be the position of a result.
    if is_constant(key) || contains(key, |it| is_subquery(it) || matches!(it, Expr::Collate(..))) {
        return None;
    }
    let collation = scope.kind_of(written).collation.name()?;
    let rule = [
        if descends(term) { "D" } else { "A" },
        if nulls_lead(term) { "F" } else { "L" },
        &collation[..1],
    ];
    Some((key, rule.concat()))
}

/// Returns true if an index on the first key may spare most of the sort in a way that the choice does not show.
fn is_served(key: &Expr, query: &Query<'_>, wish: &Wish, scope: &Scope<'_>) -> bool {
    let Some(operand) = Operand::of(key, scope) else {
        return false;
    };
    // The rule for pages has put such a bound there.
    let is_bounded = query.bounds.iter().any(|it| {
        matches!(it.test, Test::Above | Test::Below)
            && (it.source, &it.keys[0].part) == (operand.source, &operand.part)
            && contains(&query.terms[it.term].expr, is_subquery)
    });
    // The engine can take an order from the indexes of several tables, and ignores the terms behind a row id.
    let may_be_given =
        wish.order.is_none() && Own::of(key, scope).is_some_and(|it| it.is_indexed(scope));
    is_bounded || may_be_given
}

/// Returns the results with a table for each star, unless they may read a source that has no row ids.
fn results_of(columns: &[ResultColumn], query: &Query<'_>) -> Option<Vec<ResultColumn>> {
    let others = Vec::from_iter(query.members.iter().filter(|it| it.table.is_none()));
    let is_other = |name: &Name| {
        others
            .iter()
            .any(|it| names::same(&it.alias, name.as_str()))
    };
    let may_be_other = |expr: &Expr| match expr {
        Expr::Qualified(source, _) | Expr::DoublyQualified(_, source, _) => is_other(source),
        Expr::Id(_) => !others.is_empty(),
        _ => false,
    };
    let mut results = Vec::new();
    for column in columns {
        match column {
            // A volatile result could be a key too, and would get another value here.
            ResultColumn::Expr(value, _)
                if is_volatile(&**value) || contains(value, may_be_other) =>
            {
                return None;
            }
            ResultColumn::TableStar(name) if is_other(name) => return None,
            ResultColumn::Star if !others.is_empty() => return None,
            ResultColumn::Star => results.extend(query.stars()),
            other => results.push(other.clone()),
        }
    }
    Some(results)
}
