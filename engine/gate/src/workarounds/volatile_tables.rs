//! A WITH table that calls `random()`, whose readers must all see the same rows.
//!
//! The engine computes a table with a correlated subquery anew for each reader, even a MATERIALIZED one. So it is split.
//! One table chooses the rows and calls the functions, and is computed once. The other adds the subqueries.

use turso_parser::ast::*;

use super::forms::{bare, is_volatile};
use super::latest::{WritingOut, keep_name, name_stars};
use super::no_hash_join::is_correlated;
use super::parsed::{clause, expr_of, select_of};
use super::planner::{conjuncts, prepend, result_meant, summarizes, values};
use super::read_twice::Reader;
use super::scope::{self, InScope, Scope, Source};
use crate::error::Result;
use crate::names::{self, quote};
use crate::refusals::EVALUATED_TWICE;
use crate::schema_facts::key;
use crate::walk::{self, Visitor};
use crate::weights::weight_of;

/// True for a table of which no copy may be made.
pub(super) fn is_computed_once(table: &CommonTableExpr) -> bool {
    table.materialized == Materialized::Yes && is_volatile(table)
}

/// True for a volatile table that SQLite computes once. It merges others into each reader, which then has its own values.
pub(super) fn needs_same_rows(table: &CommonTableExpr) -> bool {
    let select = &table.select;
    let is_whole = || {
        let is_merged = matches!(&select.body.select, OneSelect::Select { distinctness: None, columns, from: Some(_), group_by: None, .. }
            if select.limit.is_none() && !values(columns).any(summarizes));
        !is_merged
            && !weight_of(select)
                .reads
                .contains_key(&key(table.tbl_name.as_str()))
    };
    is_volatile(table)
        && match table.materialized {
            Materialized::Any => is_whole(),
            Materialized::Yes => true,
            Materialized::No => false,
        }
}

/// Rewrites a WITH clause, before its parts.
pub(super) fn fix(mut reader: Reader<'_>, scope: &mut Scope<'_>) -> Result<bool> {
    let with = reader.clause().filter(|with| is_volatile(&**with));
    let Some(with) = with.and_then(|with| with.clone()) else {
        return Ok(false);
    };
    let shared = shared_tables(&with, &mut reader)?;
    let (mark, mut tables) = (scope.with_tables(), Vec::new());
    let mut correlated = Vec::new();
    for mut table in with.ctes.iter().cloned() {
        let name = key(table.tbl_name.as_str());
        scope.enter_with_table(&table);
        let is_repeated = is_repeated(&table.select, &correlated, scope)?;
        let is_shared = shared.contains(&name);
        let is_hinted = table.materialized == Materialized::Yes;
        match (
            (is_hinted || is_shared) && needs_same_rows(&table),
            is_repeated,
        ) {
            (false, _) => {}
            (true, false) => table.materialized = Materialized::Yes,
            (true, true) => match split(&table, scope)? {
                Some([rows, rest]) if !self::is_repeated(&rows.select, &correlated, scope)? => {
                    tables.push(rows);
                    table = rest;
                }
                _ if is_shared => return Err(EVALUATED_TWICE.refuse(&name)),
                _ => {}
            },
        }
        scope.leave_with_table();
        correlated.extend(is_repeated.then_some(name));
        tables.push(table);
    }
    scope.forget(mark);
    let changed = tables != with.ctes;
    if let Some(Some(with)) = reader.clause() {
        with.ctes = tables;
    }
    Ok(changed)
}

/// The folded names of the tables that have several readers, also through another table.
fn shared_tables(with: &With, reader: &mut Reader<'_>) -> Result<Vec<String>> {
    let mut shared = Vec::new();
    for table in with.ctes.iter().rev() {
        let (name, reads) = (key(table.tbl_name.as_str()), weight_of(&table.select).reads);
        let own = reads.get(&name).map_or(0, |read| read.count);
        if shared.contains(&name) || reader.reads_of(&table.tbl_name)? > own + 1 {
            shared.extend(reads.into_keys().chain([name]));
        }
    }
    Ok(shared)
}

/// The two tables for a SELECT of single rows from one source.
fn split(table: &CommonTableExpr, scope: &mut Scope<'_>) -> Result<Option<[CommonTableExpr; 2]>> {
    let mut rows = table.select.clone();
    let is_single = rows.body.compounds.is_empty() && rows.with.is_none();
    let OneSelect::Select {
        distinctness: None,
        columns,
        from: Some(from),
        where_clause,
        group_by: None,
        ..
    } = &mut rows.body.select
    else {
        return Ok(None);
    };
    let sources = scope.sources_of(from);
    let [
        source @ Source {
            columns: Some(_),
            is_recursive: false,
            ..
        },
    ] = sources.as_slice()
    else {
        return Ok(None);
    };
    if !is_single || source.name.is_empty() || values(columns).any(summarizes) {
        return Ok(None);
    }
    scope.push(sources.clone());
    name_stars(columns, &sources)?;
    walk::optional(where_clause, &mut WritingOut { columns, scope })?;
    hide_conditions(where_clause, from, source, scope)?;
    let results = take_results(columns, &mut rows.order_by, source, scope);
    scope.pop();
    let Some(results) = results else {
        return Ok(None);
    };
    let name = format!("~{}~rows", table.tbl_name.as_str());
    let rest = format!(
        "SELECT {results} FROM {} AS {}",
        quote(&name),
        quote(&source.name)
    );
    let rest = CommonTableExpr {
        select: select_of(&rest)?,
        ..table.clone()
    };
    let rows = CommonTableExpr {
        tbl_name: Name::exact(name),
        columns: Vec::new(),
        materialized: Materialized::Yes,
        select: rows,
    };
    Ok((!is_volatile(&rest)).then_some([rows, rest]))
}

/// Gives the results of the second table, and leaves those of the first: those without a correlated subquery in their places, then the
/// columns of the source. `None` if the rows are sorted by a result that the first cannot compute.
fn take_results(
    columns: &mut Vec<ResultColumn>,
    order_by: &mut [SortedColumn],
    source: &Source,
    scope: &mut Scope<'_>,
) -> Option<String> {
    for term in order_by.iter_mut() {
        if let Some(at) = result_meant(&term.expr, columns) {
            *term.expr = Expr::Literal(Literal::Numeric((at + 1).to_string()));
        }
    }
    let mut results = Vec::new();
    for (at, column) in columns.iter_mut().enumerate() {
        keep_name(column);
        let ResultColumn::Expr(value, alias) = column else {
            return None;
        };
        let inner = Name::exact(format!("~{at}"));
        let alias = clause("", alias.replace(As::As(inner)).as_ref());
        if !is_correlated(value, scope) {
            results.push(format!("\"~{at}\" {alias}"));
            continue;
        }
        if order_by
            .iter()
            .any(|term| result_meant(bare(&term.expr), &[]) == Some(at))
        {
            return None;
        }
        results.push(format!("{value} {alias}"));
        **value = Expr::Literal(Literal::Null);
    }
    columns.push(ResultColumn::Star);
    let table = source.table.as_ref().and_then(|it| scope.facts.table(it));
    let row_ids = names::ROWID_ALIASES
        .into_iter()
        .filter(|it| table.is_some_and(|table| table.is_row_id(it)));
    columns.extend(row_ids.map(|name| {
        let name = Name::exact(name.to_owned());
        ResultColumn::Expr(Expr::Id(name.clone()).into(), Some(As::As(name)))
    }));
    Some(results.join(", "))
}

/// Moves each condition with a correlated subquery behind `rowid IN`, where the engine does not look for one.
fn hide_conditions(
    filter: &mut Option<Box<Expr>>,
    from: &FromClause,
    source: &Source,
    scope: &mut Scope<'_>,
) -> Result<()> {
    let Some(table) = source.table.as_ref().and_then(|it| scope.facts.table(it)) else {
        return Ok(());
    };
    let id = format!("{}.{}", quote(&source.name), quote(table.rowid_name()));
    for term in conjuncts(&filter.take()).into_iter().rev() {
        let term = match is_correlated(term, scope) {
            true => expr_of(&format!("{id} IN (SELECT {id} FROM {from} WHERE {term})"))?,
            false => term.clone(),
        };
        prepend(filter, term);
    }
    Ok(())
}

/// True when a SELECT, or one that it reads in FROM, has a correlated subquery. The WITH tables `known` have one.
fn is_repeated(select: &Select, known: &[String], scope: &mut Scope<'_>) -> Result<bool> {
    let mut search = Search {
        scope,
        known,
        found: false,
    };
    walk::select(&mut select.clone(), &mut search)?;
    Ok(search.found)
}

struct Search<'a, 'f> {
    scope: &'a mut Scope<'f>,
    known: &'a [String],
    found: bool,
}

impl Visitor for Search<'_, '_> {
    fn parts(&mut self, expr: &mut Expr) -> Result<()> {
        self.found = self.found || is_correlated(expr, self.scope);
        Ok(())
    }

    fn leave_from(&mut self, from: &mut FromClause) -> Result<()> {
        let facts = self.scope.facts;
        for source in walk::sources(from) {
            let SelectTable::Table(name, ..) = source else {
                continue;
            };
            let name = key(name.name.as_str());
            self.found |= match facts
                .view(&name)
                .filter(|_| !self.scope.is_with_table(&name))
            {
                Some((view, _)) => is_repeated(view, &[], &mut Scope::new(facts))?,
                None => self.known.contains(&name),
            };
        }
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        scope::select(select, self)
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(self.scope)
    }
}

impl<'f> InScope<'f> for Search<'_, 'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        self.scope
    }
}
