//! Columns beside `max()` or `min()`.
//!
//! `SELECT person, max(at), room FROM visit GROUP BY person` gives the room of each person's last
//! visit: SQLite promises the columns of the row that has the maximum. The engine gives those of
//! the first row of the group. It has to be told which row is meant, and that takes an aggregate of
//! ours, which keeps the row id beside the largest key. So the statement runs as two:
//!
//! ```sql
//! SELECT person, "~"."~0" AS "max(at)", room
//! FROM (SELECT max(at) AS "~0", of_max(pair(at, rowid)) AS "~r0" FROM visit GROUP BY person) AS "~"
//! LEFT JOIN visit ON visit.rowid = "~"."~r0"
//! ```
//!
//! Every name outside the aggregates means what it meant, so types, collations, subqueries and `*`
//! need no care. It takes a row id, which views, subqueries and WITH tables do not have. There each
//! expression goes through the aggregate by itself: `of_max(pair(at, room))`.
//!
//! With HAVING and no GROUP BY, the engine has no columns at all beside any aggregate: `SELECT name,
//! count(*) FROM t HAVING count(*) > 1`. There the first row is picked, as SQLite does.
//!
//! When the group has the key of a table in it, as in a report that joins customers and orders by
//! the customer's id, all its rows have the same columns of that table, and nothing is done.

use turso_parser::ast::*;

use super::aggregates::{Aggregates, Beside, calls_aggregate, needs_row, outside_from};
use super::forms::{alias_of, bare, is_constant, position};
use super::right_joins::write_out_stars;
use super::scope::{Scope, Source, has_row_id};
use super::{expr_of, select_of};
use crate::builtins::{OF_MAX, OF_MIN, PACK};
use crate::error::Result;
use crate::names;
use crate::place::Place;
use crate::refusals;
use crate::types::{Affinity, Collation};
use crate::walk::{self, Visitor};

/// Rewrites a SELECT whose parts are rewritten.
pub(super) fn fix(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    scope: &mut Scope<'_>,
    place: Place,
) -> Result<bool> {
    let mut aggregates = Aggregates::default();
    outside_from(core, order_by, &mut aggregates)?;
    if !needs_row(&aggregates, core) {
        return Ok(false);
    }
    let group = group_of(core, scope)?;
    // What is stored cannot be rewritten like this, and one of equal values will do there.
    let exact: Vec<Expr> = group
        .iter()
        .filter(|term| place != Place::Statement || is_exact(term, scope))
        .cloned()
        .collect();
    if !has_columns_beside(core, order_by, &exact, scope)? {
        return Ok(false);
    }
    if place != Place::Statement {
        return Err(refusals::COLUMN_BESIDE_MAX.refuse(""));
    }
    let pick = match aggregates.extreme() {
        Some(extreme) => Pick::new(extreme, scope)?,
        None => Pick::first(),
    };
    let OneSelect::Select { columns, .. } = core else {
        return Ok(false);
    };
    columns.iter_mut().for_each(keep_name);
    if scope.sources().iter().all(has_row_id) {
        find_row(core, order_by, &aggregates.found, &group, &pick, scope)?;
    } else {
        if let OneSelect::Select {
            group_by: Some(by), ..
        } = core
        {
            by.exprs = group.into_iter().map(Box::new).collect();
        }
        pick_each(core, order_by, exact, &pick, scope)?;
        // The alias of a picked column now hides that column.
        super::aliases::fix(core, order_by, scope)?;
    }
    Ok(true)
}

/// The call that picks a value of the row that has the maximum.
struct Pick {
    function: &'static str,
    key: String,
    /// With FILTER, the condition. Where no row meets it, SQLite takes the first one.
    filter: Option<String>,
}

impl Pick {
    fn new(extreme: &Expr, scope: &mut Scope<'_>) -> Result<Self> {
        let Expr::FunctionCall {
            name,
            args,
            filter_over,
            ..
        } = extreme
        else {
            unreachable!("max and min are called with an argument");
        };
        let functions = if names::same(name.as_str(), "max") {
            OF_MAX
        } else {
            OF_MIN
        };
        let function = match scope.kind_of(&args[0]).collation {
            Collation::Binary => functions[0],
            Collation::Nocase => functions[1],
            Collation::Rtrim => functions[2],
            Collation::Other => return Err(refusals::COLUMN_BESIDE_MAX.refuse("")),
        };
        Ok(Self {
            function,
            key: args[0].to_string(),
            filter: filter_over.filter_clause.as_ref().map(ToString::to_string),
        })
    }

    /// Any row will do, and SQLite takes the first.
    fn first() -> Self {
        Self {
            function: OF_MIN[0],
            key: "1".into(),
            filter: None,
        }
    }

    fn of(&self, value: &str) -> String {
        let picked = format!("{}({PACK}({}, {value}))", self.function, self.key);
        match &self.filter {
            Some(condition) => format!(
                "CASE WHEN count(*) FILTER (WHERE {condition}) THEN {picked} FILTER (WHERE {condition}) ELSE {} END",
                Self::first().of(value)
            ),
            None => picked,
        }
    }
}

/// What is grouped by, with numbers and aliases written out.
pub(super) fn group_of(core: &OneSelect, scope: &Scope<'_>) -> Result<Vec<Expr>> {
    let OneSelect::Select {
        columns,
        group_by: Some(group),
        ..
    } = core
    else {
        return Ok(Vec::new());
    };
    let mut columns = columns.clone();
    if group.exprs.iter().any(|term| position(term).is_some()) {
        name_stars(&mut columns, scope.sources())?;
    }
    let (columns, mut terms) = (&columns, Vec::new());
    for term in &group.exprs {
        let mut term = (**term).clone();
        let place = position(&term).and_then(|it| columns.get(usize::try_from(it - 1).ok()?));
        let meant = match (place, bare(&term)) {
            (Some(ResultColumn::Expr(result, _)), _) => Some(&**result),
            (_, name @ Expr::Id(alias)) if !scope.is_column_here(name) => {
                result_called(columns, alias)
            }
            _ => None,
        };
        match meant {
            // As a number it would mean a place among the results.
            Some(result) if is_constant(result) => term = Expr::Literal(Literal::Null),
            Some(result) => match &mut term {
                Expr::Collate(inner, _) => {
                    **inner = Expr::Parenthesized(vec![result.clone().into()])
                }
                _ => term = result.clone(),
            },
            None => walk::expr(&mut term, &mut WritingOut { columns, scope })?,
        }
        terms.push(term);
    }
    Ok(terms)
}

/// True when equal values of a term are the same value. `Bob` and `bob` are not, where the case does not
/// count, and neither are 1 and 1.0 in a column without a type.
fn is_exact(term: &Expr, scope: &mut Scope<'_>) -> bool {
    let kind = scope.kind_of(term);
    kind.collation == Collation::Binary && kind.affinity != Affinity::Blob
}

/// What an alias stands for.
fn result_called<'c>(columns: &'c [ResultColumn], name: &Name) -> Option<&'c Expr> {
    columns.iter().find_map(|column| match column {
        ResultColumn::Expr(result, _) => {
            let alias = alias_of(column)?;
            names::same(alias.as_str(), name.as_str()).then_some(result.as_ref())
        }
        _ => None,
    })
}

fn has_columns_beside(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    group: &[Expr],
    scope: &mut Scope<'_>,
) -> Result<bool> {
    let OneSelect::Select { columns, .. } = &*core else {
        return Ok(false);
    };
    let aliases = columns.iter().filter_map(alias_of).cloned().collect();
    let mut beside = Beside::new(scope, group, aliases);
    columns.iter().for_each(|column| beside.star(column));
    outside_from(core, order_by, &mut beside)?;
    Ok(beside.found)
}

/// The text of an expression is the name of its column, and will be another one.
pub(crate) fn keep_name(column: &mut ResultColumn) {
    let ResultColumn::Expr(expr, alias) = column else {
        return;
    };
    let name = match (&*alias, expr.as_ref()) {
        (Some(As::As(_) | As::Elided(_)), _) => return,
        (_, Expr::Id(name) | Expr::Qualified(_, name) | Expr::DoublyQualified(_, _, name)) => name,
        (Some(As::ImplicitColumnName(name)), _) => name,
        (None, _) => return,
    };
    *alias = Some(As::As(Name::exact(name.as_str().to_owned())));
}

/// Finds the rows first, and reads them then.
fn find_row(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    aggregates: &[Expr],
    group: &[Expr],
    pick: &Pick,
    scope: &Scope<'_>,
) -> Result<()> {
    let mut reading = Reading { aggregates };
    outside_from(core, order_by, &mut reading)?;
    let OneSelect::Select {
        columns,
        from: from @ Some(_),
        where_clause,
        group_by,
        ..
    } = core
    else {
        return Ok(());
    };
    let mut found: Vec<String> = aggregates
        .iter()
        .enumerate()
        .map(|(i, aggregate)| format!("{aggregate} AS \"~{i}\""))
        .collect();
    let mut joins = String::new();
    for (i, source) in scope.sources().iter().enumerate() {
        let Some(table) = scope
            .facts
            .table(source.table.as_deref().unwrap_or_default())
        else {
            return Ok(());
        };
        let name = names::quote(&source.name);
        let row_id = format!("{name}.{}", names::quote(table.rowid_name()));
        found.push(format!("{} AS \"~r{i}\"", pick.of(&row_id)));
        let table = names::quote(&table.name);
        joins.push_str(&format!(
            " LEFT JOIN {table} AS {name} ON {row_id} = \"~\".\"~r{i}\""
        ));
    }
    let inner = from.as_ref().map(ToString::to_string).unwrap_or_default();
    let mut text = format!("SELECT 1 FROM (SELECT {} FROM {inner}", found.join(", "));
    if let Some(mut condition) = where_clause.take() {
        walk::expr(&mut condition, &mut WritingOut { columns, scope })?;
        text.push_str(&format!(" WHERE {condition}"));
    }
    if !group.is_empty() {
        let terms: Vec<String> = group.iter().map(ToString::to_string).collect();
        text.push_str(&format!(" GROUP BY {}", terms.join(", ")));
    }
    text.push_str(&format!(") AS \"~\"{joins}"));
    if let OneSelect::Select { from: rows, .. } = select_of(&text)?.body.select {
        *from = rows;
    }
    *where_clause = group_by.take().and_then(|group| group.having);
    write_out_stars(columns, scope.sources());
    Ok(())
}

/// Puts the result that an alias means in its place: where the rows are found there is no alias.
pub(super) struct WritingOut<'a, 'f> {
    pub columns: &'a [ResultColumn],
    pub scope: &'a Scope<'f>,
}

impl Visitor for WritingOut<'_, '_> {
    fn leave_expr(&mut self, expr: &mut Expr) -> Result<()> {
        let Expr::Id(name) = &*expr else {
            return Ok(());
        };
        if self.scope.is_column_here(expr) {
            return Ok(());
        }
        if let Some(result) = result_called(self.columns, name) {
            *expr = Expr::Parenthesized(vec![Box::new(result.clone())]);
        }
        Ok(())
    }

    fn select(&mut self, _: &mut Select) -> Result<()> {
        Ok(())
    }
}

/// Puts what was found in the place of the aggregates.
struct Reading<'a> {
    aggregates: &'a [Expr],
}

impl Visitor for Reading<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        if let Some(i) = self.aggregates.iter().position(|known| known == expr) {
            let name = |text: String| Name::exact(text);
            *expr = Expr::Qualified(name("~".into()), name(format!("~{i}")));
        }
        Ok(())
    }

    fn select(&mut self, _: &mut Select) -> Result<()> {
        Ok(())
    }
}

/// Sends each expression beside the aggregates through the picking one.
fn pick_each(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    group: Vec<Expr>,
    pick: &Pick,
    scope: &mut Scope<'_>,
) -> Result<()> {
    let OneSelect::Select { columns, .. } = core else {
        return Ok(());
    };
    name_stars(columns, scope.sources())?;
    let aliases = columns.iter().filter_map(alias_of).cloned().collect();
    let mut picking = Picking {
        scope,
        group,
        aliases,
        pick,
    };
    outside_from(core, order_by, &mut picking)
}

/// Writes `*` out as the columns that it stands for.
pub(crate) fn name_stars(columns: &mut Vec<ResultColumn>, sources: &[Source]) -> Result<()> {
    let mut named = Vec::new();
    for column in std::mem::take(columns) {
        let of = match &column {
            ResultColumn::Star => Scope::star(sources),
            ResultColumn::TableStar(table) => {
                let source = sources
                    .iter()
                    .find(|s| names::same(&s.name, table.as_str()));
                source.and_then(|source| Scope::star(std::slice::from_ref(source)))
            }
            ResultColumn::Expr(..) => {
                named.push(column);
                continue;
            }
        };
        let Some(of) = of else {
            return Err(refusals::COLUMN_BESIDE_MAX.refuse("*"));
        };
        named.extend(of.into_iter().map(|(table, column)| {
            let name = |text: &str| Name::exact(text.to_owned());
            let expr = Expr::Qualified(name(table), name(&column.name));
            ResultColumn::Expr(Box::new(expr), Some(As::As(name(&column.name))))
        }));
    }
    *columns = named;
    Ok(())
}

struct Picking<'a, 'f> {
    scope: &'a mut Scope<'f>,
    group: Vec<Expr>,
    aliases: Vec<Name>,
    pick: &'a Pick,
}

impl Picking<'_, '_> {
    fn is_beside(&mut self, expr: &mut Expr) -> Result<bool> {
        let mut beside = Beside::new(self.scope, &self.group, self.aliases.clone());
        walk::expr(expr, &mut beside)?;
        Ok(beside.found)
    }
}

impl Visitor for Picking<'_, '_> {
    fn parts(&mut self, expr: &mut Expr) -> Result<()> {
        if self.group.contains(expr) || calls_aggregate(expr) {
            return Ok(());
        }
        let is_alias = matches!(expr, Expr::Id(name) if self.aliases.contains(name))
            && !self.scope.is_column_here(expr);
        if is_alias || !self.is_beside(expr)? {
            return Ok(());
        }
        let mut inner = Aggregates::default();
        walk::expr(expr, &mut inner)?;
        if !inner.found.is_empty() || walk::any(&*expr, walk::Reach::Own, is_window) {
            return walk::parts(expr, self);
        }
        let collation = match self.scope.kind_of(expr).collation {
            Collation::Nocase => " COLLATE NOCASE",
            Collation::Rtrim => " COLLATE RTRIM",
            Collation::Binary | Collation::Other => "",
        };
        let text = self.pick.of(&expr.to_string());
        *expr = expr_of(&format!("({text}{collation})"))?;
        Ok(())
    }
}

pub(crate) fn is_window(expr: &Expr) -> bool {
    match expr {
        Expr::FunctionCall { filter_over, .. } | Expr::FunctionCallStar { filter_over, .. } => {
            filter_over.over_clause.is_some()
        }
        _ => false,
    }
}
