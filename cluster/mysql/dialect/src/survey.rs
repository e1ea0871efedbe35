//! Recognizes a query of `information_schema` that selects or groups by the schema, and so asks about every database
//! that its conditions admit.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use sqlparser::ast::{
    BinaryOperator, Expr, JoinConstraint, JoinOperator, Select, SelectItem, TableFactor,
    TableWithJoins, Visit, Visitor,
};
use tidegate_mysql_query::conjuncts;
use tidegate_mysql_schema::catalogue::schema::is_by_table;
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::spelling::listed_name;
use tidegate_mysql_schema::types::Modes;
use tidegate_mysql_schema::{limits, parsing};
use tidegate_sql::Value;

use crate::schema_filter::{COLUMNS, Conditions, Filter, is_among, table_of_schema};

/// Each table of one FROM whose schema is shown takes a pass over the conditions. With more, all schemas are read.
const SOURCES_MAX: usize = 16;

/// What such a query needs of other databases.
#[derive(Debug)]
pub struct Survey {
    /// The tables of `information_schema` that it reads and whose rows depend on the database, in upper case.
    pub tables: BTreeSet<String>,
    schemas: Filter,
}

impl Survey {
    /// Returns `None` for any other statement. `selected` is the value of `DATABASE()`.
    pub fn of(shape: &str, modes: Modes, given: &[Value], selected: Option<&str>) -> Option<Self> {
        let tokens = parsing::tokens(shape).ok()?;
        let mut walk = Walk {
            given,
            selected,
            ..Walk::default()
        };
        let depth = limits::depth(&tokens).ok()?;
        limits::with_stack(depth, || {
            Ok(parsing::parse(tokens, modes)?
                .visit(&mut walk)
                .is_continue())
        })
        .ok()?;
        if walk.tables.is_empty() || walk.shown.is_empty() && walk.shown_of_subqueries.is_empty() {
            return None;
        }
        let passed_on = [walk.shown_of_subqueries, walk.starred].map(Filter::Either);
        walk.shown.push(Filter::Each(passed_on.into()));
        Some(Self {
            tables: walk.tables,
            schemas: Filter::Either(walk.shown),
        })
    }

    /// Returns the only databases that it can be about, if it names them.
    pub fn names(&self) -> Option<Vec<&str>> {
        self.schemas.names()
    }

    /// Returns false for a database that its conditions exclude.
    pub fn admits(&self, name: &str) -> bool {
        self.schemas.admits(name)
    }
}

#[derive(Default)]
struct Walk<'a> {
    given: &'a [Value],
    selected: Option<&'a str>,
    tables: BTreeSet<String>,
    /// The schemas that each SELECT shows of a table of the catalogue.
    shown: Vec<Filter>,
    /// The schemas that each SELECT shows of a subquery, and those that a `*` passes on.
    shown_of_subqueries: Vec<Filter>,
    starred: Vec<Filter>,
    /// While a select list is searched, this has the qualifiers of its schema columns.
    qualifiers: Option<BTreeSet<String>>,
    depth: usize,
}

/// The FROM and WHERE of one SELECT.
#[derive(Default)]
struct Sources<'s> {
    /// The aliases of the catalogue's tables.
    listed: Vec<String>,
    /// Each term of a condition, with the alias of the only table whose rows it can remove, if it is an outer join's.
    terms: Vec<(&'s Expr, String)>,
    /// USING or NATURAL joins its tables by their schemas.
    is_merged: bool,
}

impl Visitor for Walk<'_> {
    type Break = ();

    fn pre_visit_select(&mut self, select: &Select) -> ControlFlow<()> {
        self.depth += 1;
        if self.qualifiers.is_none() {
            let mut list = Walk {
                qualifiers: Some(BTreeSet::new()),
                ..Walk::default()
            };
            select.projection.visit(&mut list)?;
            select.group_by.visit(&mut list)?;
            self.read(select, &list.qualifiers.unwrap_or_default());
        }
        ControlFlow::Continue(())
    }

    fn post_visit_select(&mut self, _: &Select) -> ControlFlow<()> {
        self.depth -= 1;
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
        if let TableFactor::Table { name, .. } = factor {
            let table = listed_name(name).map(|it| it.to_ascii_uppercase());
            self.tables
                .extend(table.filter(|it| is_by_table(it) || it == "CHECK_CONSTRAINTS"));
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
        if let (Some(qualifiers), 0) = (&mut self.qualifiers, self.depth) {
            qualifiers.extend(table_of_schema(expr).map(str::to_owned));
        }
        ControlFlow::Continue(())
    }
}

impl Walk<'_> {
    fn read(&mut self, select: &Select, qualifiers: &BTreeSet<String>) {
        if qualifiers.len() > SOURCES_MAX {
            return self.shown.push(Filter::ALL);
        }
        let mut sources = Sources::default();
        select.from.iter().for_each(|tables| sources.add(tables));
        let terms = select
            .selection
            .iter()
            .chain(&select.having)
            .flat_map(conjuncts);
        sources
            .terms
            .extend(terms.map(|term| (term, String::new())));
        for table in qualifiers {
            let filter = self.filter(&sources, table);
            match sources.listed.iter().any(|it| is_among(table, &[it])) {
                true => self.shown.push(filter),
                false => self.shown_of_subqueries.push(filter),
            }
        }
        let is_star = |item: &SelectItem| {
            matches!(
                item,
                SelectItem::Wildcard(_) | SelectItem::QualifiedWildcard(..)
            )
        };
        if !sources.listed.is_empty() && select.projection.iter().any(is_star) {
            self.starred.push(self.filter(&sources, ""));
        }
    }

    /// Returns the schemas that a table's rows can have. A condition on an equal column counts too.
    fn filter(&self, sources: &Sources<'_>, table: &str) -> Filter {
        let mut aliases = vec![if sources.is_merged { "" } else { table }];
        let applies = |only: &str, aliases: &[&str]| {
            only.is_empty() || aliases.iter().any(|it| it.eq_ignore_ascii_case(only))
        };
        while aliases.len() < SOURCES_MAX {
            let terms = sources
                .terms
                .iter()
                .filter(|(_, only)| applies(only, &aliases));
            let mut pairs = terms
                .filter_map(|(term, _)| equated(term))
                .flat_map(|(a, b)| [(a, b), (b, a)]);
            let Some((_, next)) =
                pairs.find(|(a, b)| is_among(a, &aliases) && !is_among(b, &aliases))
            else {
                break;
            };
            aliases.push(next);
        }
        let conditions = Conditions {
            given: self.given,
            selected: self.selected,
            aliases: &aliases,
        };
        let terms = sources
            .terms
            .iter()
            .filter(|(_, only)| applies(only, &aliases));
        Filter::Each(
            terms
                .map(|(term, _)| conditions.filter(term, true))
                .collect(),
        )
    }
}

impl<'s> Sources<'s> {
    fn add(&mut self, tables: &'s TableWithJoins) {
        use JoinOperator as J;
        self.add_table(&tables.relation);
        for join in &tables.joins {
            let (constraint, only) = match (&join.join_operator, self.add_table(&join.relation)) {
                (J::Join(it) | J::Inner(it) | J::CrossJoin(it) | J::StraightJoin(it), _) => {
                    (it, String::new())
                }
                (J::Left(it) | J::LeftOuter(it), Some(alias)) => (it, alias),
                _ => continue,
            };
            match constraint {
                JoinConstraint::On(on) => self
                    .terms
                    .extend(conjuncts(on).into_iter().map(|term| (term, only.clone()))),
                JoinConstraint::Using(columns) => {
                    self.is_merged |= columns.iter().any(|it| is_among(&bare(it), &COLUMNS))
                }
                JoinConstraint::Natural => self.is_merged = true,
                _ => {}
            }
        }
    }

    /// Returns the alias of a table of the catalogue.
    fn add_table(&mut self, factor: &'s TableFactor) -> Option<String> {
        if let TableFactor::NestedJoin {
            table_with_joins, ..
        } = factor
        {
            self.add(table_with_joins);
        }
        let TableFactor::Table { name, alias, .. } = factor else {
            return None;
        };
        let alias = alias
            .as_ref()
            .map_or(listed_name(name)?, |it| it.name.value.clone());
        self.listed.push(alias.clone());
        Some(alias)
    }
}

/// Returns the qualifiers of two schema columns that a term says are equal.
fn equated(term: &Expr) -> Option<(&str, &str)> {
    match term {
        Expr::BinaryOp {
            left,
            op: BinaryOperator::Eq,
            right,
        } => table_of_schema(left).zip(table_of_schema(right)),
        _ => None,
    }
}
