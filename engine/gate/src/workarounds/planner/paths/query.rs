//! One SELECT or write, taken apart into the sources that it reads and the terms that their rows must meet.

use std::sync::Arc;

use tidegate_sql::statement_options::Hint;
use turso_parser::ast::*;

use super::bounds::{self, Bound, Sources, bit};
use crate::index_shapes::{Index, Part, keyed_column};
use crate::names;
use crate::samples::Sample;
use crate::schema_facts::{TableFacts, key};
use crate::walk::{self, Reach, Tree};
use crate::workarounds::forms::{alias_of, is_column, pair};
use crate::workarounds::planner::terms::{conjuncts, has_type, hide, is_subquery, operands};
use crate::workarounds::scope::{Scope, Source};

/// Larger joins are left to the engine, and so are queries with more bounds.
const SOURCES_MAX: usize = 16;
const BOUNDS_MAX: usize = 128;
/// A table that has not been sampled is taken to have so many rows.
const UNSAMPLED_ROWS: f64 = 1e6;
/// These functions give their rows whatever the conditions on them are.
const PLAIN_FUNCTIONS: [&str; 3] = ["json_each", "json_tree", "generate_series"];

#[derive(Clone, Copy)]
pub(super) enum Role<'t> {
    /// It is this SELECT, with its ORDER BY.
    Read(&'t OneSelect, &'t [SortedColumn]),
    /// `may_move` says that its condition can go into a subquery.
    Write { may_move: bool },
}

pub(super) struct Query<'f> {
    pub members: Vec<Member<'f>>,
    pub terms: Vec<Term>,
    pub bounds: Vec<Bound>,
    /// Its sources can change places, and further ones can be added.
    pub may_rebuild: bool,
    pub is_write: bool,
    /// A term was split into those that the engine can search by.
    pub has_split: bool,
}

/// A source of the FROM clause.
pub(super) struct Member<'f> {
    pub alias: String,
    /// It is `None` for a subquery, a view or a function.
    pub table: Option<Table<'f>>,
    /// It is the right side of a LEFT JOIN whose rows of NULLs can reach the result.
    pub is_optional: bool,
    /// These sources must be read before it.
    pub after: Sources,
    /// It is a function of other sources, or the row of a recursion, and so gives few rows.
    pub is_small: bool,
    /// The engine may know a way to read it that is not known here.
    pub is_in_doubt: bool,
}

pub(super) struct Table<'f> {
    pub facts: &'f TableFacts,
    pub indexes: Vec<Index>,
    /// What the client wishes for each of `indexes`.
    pub uses: Vec<Use>,
    /// The statement has its own INDEXED BY or NOT INDEXED.
    pub is_named: bool,
    pub sample: Arc<Sample>,
    pub probed: Vec<Probed>,
    /// The parts that the statement reads, unless it reads all.
    pub read: Option<Vec<Part>>,
}

/// The rows that an index has for some terms, with the statement's own values.
pub(super) struct Probed {
    pub index: usize,
    pub terms: Vec<usize>,
    pub rows: f64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Use {
    Free,
    Preferred,
    Excluded,
}

/// An operand of the ANDs of WHERE or of an ON.
pub(super) struct Term {
    pub expr: Expr,
    /// The optional source in whose ON it stands.
    pub on: Option<usize>,
    /// The source in whose ON it was written.
    pub written_at: Option<usize>,
    /// It stands for a column of USING, and is written nowhere.
    pub is_implicit: bool,
}

impl<'f> Query<'f> {
    /// The sources of `from` must be the innermost of the scope.
    pub fn of(
        from: &FromClause,
        filter: &Option<Box<Expr>>,
        role: Role<'_>,
        hints: &[Hint],
        scope: &mut Scope<'f>,
    ) -> Option<Self> {
        let sources = scope.sources().to_vec();
        let written = Vec::from_iter(written_sources(from));
        let is_nested = |it: &&SelectTable| matches!(it, SelectTable::Sub(..));
        if sources.len() > SOURCES_MAX
            || written.iter().any(is_nested)
            || from.joins.iter().any(|it| has_type(it, JoinType::RIGHT))
            || sources.iter().all(|it| it.table.is_none())
            || crate::workarounds::planner::flatten::has_twins(
                sources.iter().map(|it| it.name.as_str()),
            )
        {
            return None;
        }
        let (terms, has_split) = terms_of(from, filter, &sources)?;
        let mut members = Vec::new();
        for (at, (source, written)) in sources.iter().zip(written).enumerate() {
            let mut member = Member::of(source, written, hints, scope)?;
            if let Some(join) = at.checked_sub(1).map(|at| &from.joins[at]) {
                member.is_optional = has_type(join, JoinType::LEFT);
                if has_type(join, JoinType::CROSS) {
                    member.after |= bit(at) - 1;
                }
            }
            members.push(member);
        }
        let has_merged = sources.iter().any(|it| !it.merged.is_empty())
            || from.joins.iter().any(|it| has_type(it, JoinType::NATURAL));
        let mut query = Self {
            members,
            may_rebuild: !has_merged && !names_are_open(&terms, role, &sources),
            is_write: matches!(role, Role::Write { .. }),
            bounds: Vec::new(),
            has_split,
            terms,
        };
        if let Role::Read(OneSelect::Select { columns, .. }, _) = role
            && names_alias(&query.terms, columns, scope)
        {
            return None;
        }
        query.find_bounds(scope)?;
        query.note_columns(role, scope);
        Some(query)
    }

    /// Returns what a star stands for, whatever the order of the sources becomes.
    pub fn stars(&self) -> impl Iterator<Item = ResultColumn> {
        let names = self.members.iter().map(|it| Name::exact(it.alias.clone()));
        names.map(ResultColumn::TableStar)
    }

    fn find_bounds(&mut self, scope: &mut Scope<'f>) -> Option<()> {
        let mut is_correlated = false;
        for (at, term) in self.terms.iter_mut().enumerate() {
            let reach = bounds::reach_of(&term.expr, scope)?;
            is_correlated |= reach.is_outer;
            if let Some(on) = term.on {
                self.members[on].after |= reach.sources & !bit(on);
                // The engine would take it for a condition on all rows of an earlier table (see `left_joins`).
                if self.has_split && reach.sources != 0 && reach.sources & bit(on) == 0 {
                    hide(&mut term.expr);
                }
            }
            self.bounds.extend(bounds::of_term(&term.expr, at, scope));
        }
        if self.bounds.len() > BOUNDS_MAX {
            return None;
        }
        if is_correlated {
            self.bounds.iter_mut().for_each(Bound::forget_subquery);
        }
        // A term that no row of NULLs can meet makes an inner join of a LEFT JOIN, whose ON may then do the same.
        for at in (1..self.members.len()).rev().filter(|_| self.may_rebuild) {
            let rejects = |it: &Bound| {
                it.source == at && it.rejects_null() && self.terms[it.term].on.is_none()
            };
            if self.members[at].is_optional && self.bounds.iter().any(rejects) {
                let member = &mut self.members[at];
                member.is_optional = false;
                if member.table.is_some() {
                    member.after = 0;
                }
                let own = self.terms.iter_mut().filter(|it| it.on == Some(at));
                own.for_each(|term| term.on = None);
            }
        }
        let (members, terms) = (&self.members, &self.terms);
        let on_of = |source: usize| members[source].is_optional.then_some(source);
        self.bounds
            .retain(|it| terms[it.term].on == on_of(it.source));
        Some(())
    }

    /// Finds the columns that are read, and the tables whose partial indexes or expressions may serve.
    fn note_columns(&mut self, role: Role<'_>, scope: &Scope<'_>) {
        let (mut tested, mut read) = (Vec::new(), Vec::new());
        self.terms
            .iter()
            .for_each(|it| note_names(&it.expr, Reach::Own, &mut tested));
        let mut stars = Vec::new();
        if let Role::Read(
            core @ OneSelect::Select {
                columns, group_by, ..
            },
            order_by,
        ) = role
        {
            note_names(order_by, Reach::Own, &mut tested);
            note_names(group_by, Reach::Own, &mut tested);
            note_names(core, Reach::Subqueries, &mut read);
            note_names(order_by, Reach::Subqueries, &mut read);
            stars.extend(columns.iter().filter_map(|column| match column {
                ResultColumn::Star => Some(None),
                ResultColumn::TableStar(name) => Some(Some(name.as_str())),
                ResultColumn::Expr(..) => None,
            }));
        }
        for member in &mut self.members {
            let Some(table) = &mut member.table else {
                continue;
            };
            let is_own = |of: &Option<&str>| of.is_none_or(|it| names::same(it, &member.alias));
            let own = |all: &[(Option<&str>, &str)]| {
                Vec::from_iter(all.iter().filter(|it| is_own(&it.0)).map(|it| key(it.1)))
            };
            let (tested, read) = (own(&tested), own(&read));
            let others = scope
                .facts
                .indexes_to_choose(table.facts)
                .map(|it| it.others);
            let may_serve = |columns: &Vec<String>| columns.iter().all(|it| tested.contains(it));
            member.is_in_doubt |= others.iter().flatten().any(may_serve);
            if !self.is_write && !stars.iter().any(is_own) {
                let is_column =
                    |name: &&String| table.facts.columns.iter().any(|it| names::same(it, name));
                let columns = read.iter().filter(is_column);
                table.read = Some(columns.map(|it| Part::new(table.facts, it, None)).collect());
            }
        }
    }
}

impl<'f> Member<'f> {
    fn of(
        source: &Source,
        written: &SelectTable,
        hints: &[Hint],
        scope: &mut Scope<'f>,
    ) -> Option<Self> {
        let mut member = Self {
            alias: source.name.clone(),
            table: None,
            is_optional: false,
            after: 0,
            is_small: source.is_recursive,
            is_in_doubt: source.is_function,
        };
        match (written, &source.table) {
            (SelectTable::Table(_, _, indexed), Some(table)) => {
                let table = Table::of(
                    scope.facts.table(table)?,
                    indexed.as_ref(),
                    &source.name,
                    hints,
                    scope,
                )?;
                member.is_in_doubt = table.is_named && !table.uses.contains(&Use::Preferred);
                member.table = Some(table);
            }
            (SelectTable::TableCall(name, arguments, _), _) => {
                for argument in arguments {
                    member.after |= bounds::reach_of(argument, scope)?.sources;
                }
                member.is_small = member.after != 0;
                member.is_in_doubt = !PLAIN_FUNCTIONS
                    .iter()
                    .any(|it| names::same(it, name.name.as_str()));
            }
            (SelectTable::Select { lateral: true, .. }, _) => return None,
            _ => {}
        }
        Some(member)
    }
}

impl<'f> Table<'f> {
    fn of(
        facts: &'f TableFacts,
        indexed: Option<&Indexed>,
        alias: &str,
        hints: &[Hint],
        scope: &Scope<'f>,
    ) -> Option<Self> {
        let indexes = scope.facts.indexes_to_choose(facts)?.known;
        let hints = Vec::from_iter(hints.iter().filter(|it| names::same(&it.alias, alias)));
        let use_of = |index: &Index| {
            let is_it = |columns: &Vec<String>| {
                let columns = columns.iter().map(|it| Part::new(facts, it, None).column);
                columns.eq(index.keys.iter().map(|it| it.part.column.clone()))
            };
            let is_listed = |excludes| {
                hints
                    .iter()
                    .any(|it| it.excludes == excludes && it.keys.iter().any(is_it))
            };
            match (indexed, &index.name) {
                (Some(Indexed::IndexedBy(wanted)), Some(name))
                    if names::same(wanted.as_str(), name) =>
                {
                    Use::Preferred
                }
                (Some(Indexed::NotIndexed), None) => Use::Preferred,
                (Some(_), _) => Use::Excluded,
                _ if is_listed(true) => Use::Excluded,
                _ if is_listed(false) => Use::Preferred,
                _ => Use::Free,
            }
        };
        Some(Self {
            facts,
            uses: indexes.iter().map(use_of).collect(),
            is_named: indexed.is_some(),
            sample: Arc::new(Sample::guessed(UNSAMPLED_ROWS, &indexes)),
            indexes,
            probed: Vec::new(),
            read: None,
        })
    }
}

pub(super) fn written_sources(from: &FromClause) -> impl Iterator<Item = &SelectTable> {
    std::iter::once(&*from.select).chain(from.joins.iter().map(|it| &*it.table))
}

fn terms_of(
    from: &FromClause,
    filter: &Option<Box<Expr>>,
    sources: &[Source],
) -> Option<(Vec<Term>, bool)> {
    let (mut terms, mut has_split) = (Vec::new(), false);
    let mut add = |expr: &Expr, written_at: Option<usize>, is_implicit| {
        let on = written_at.filter(|at| has_type(&from.joins[at - 1], JoinType::LEFT));
        let parts = simple_terms(expr, written_at.is_some());
        has_split |= parts.len() > 1;
        terms.extend(parts.into_iter().map(|expr| Term {
            expr,
            on,
            written_at,
            is_implicit,
        }));
    };
    for (join, at) in from.joins.iter().zip(1..) {
        if let Some(JoinConstraint::On(on)) = &join.constraint {
            operands(on, Operator::And)
                .into_iter()
                .for_each(|it| add(it, Some(at), false));
        }
        for name in &sources[at].merged {
            let has_it = |it: &&Source| {
                it.columns
                    .iter()
                    .flat_map(|it| it.iter())
                    .any(|it| names::same(&it.name, name))
            };
            let [left, right] = [sources.iter().find(has_it)?, &sources[at]]
                .map(|it| Expr::Qualified(Name::exact(it.name.clone()), Name::exact(name.clone())));
            add(&Expr::binary(left, Operator::Equals, right), Some(at), true);
        }
    }
    conjuncts(filter)
        .into_iter()
        .for_each(|it| add(it, None, false));
    Some((terms, has_split))
}

/// Returns the comparisons that an equality of row values stands for, or a BETWEEN in an ON, or else the term itself.
fn simple_terms(term: &Expr, is_of_join: bool) -> Vec<Expr> {
    let operand = |member: &Expr| match member {
        Expr::Id(_)
        | Expr::Qualified(..)
        | Expr::DoublyQualified(..)
        | Expr::FunctionCall { .. } => member.clone(),
        _ => Expr::Parenthesized(vec![Box::new(member.clone())]),
    };
    if let Expr::Between {
        lhs,
        not: false,
        start,
        end,
    } = term
        && is_of_join
        && is_column(keyed_column(lhs).map_or(lhs, |it| it.0))
    {
        let ends = [
            (Operator::GreaterEquals, start),
            (Operator::LessEquals, end),
        ];
        return ends
            .map(|(sign, end)| Expr::binary(operand(lhs), sign, operand(end)))
            .into();
    }
    if let Expr::Binary(left, Operator::Equals, right) = term
        && let (Some(left), Some(right)) = (pair(left), pair(right))
        && left.len() == right.len()
        && !walk::any(term, Reach::Own, is_subquery)
        && left.iter().chain(right).all(|it| pair(it).is_none())
    {
        let equality =
            |(a, b): (&Expr, &Expr)| Expr::binary(operand(a), Operator::Equals, operand(b));
        return left
            .iter()
            .zip(right)
            .map(|(a, b)| equality((a, b)))
            .collect();
    }
    vec![term.clone()]
}

/// Adds each name of a column with its qualifier.
fn note_names<'t>(
    tree: &'t (impl Tree + ?Sized),
    reach: Reach,
    found: &mut Vec<(Option<&'t str>, &'t str)>,
) {
    walk::each(tree, reach, |expr| match expr {
        Expr::Id(name) => found.push((None, name.as_str())),
        Expr::Qualified(table, name) | Expr::DoublyQualified(_, table, name) => {
            found.push((Some(table.as_str()), name.as_str()));
        }
        _ => {}
    });
}

/// Returns true if a name or a star could mean something else after the sources have changed places or number.
fn names_are_open(terms: &[Term], role: Role<'_>, sources: &[Source]) -> bool {
    let (mut moved, mut all) = (Vec::new(), Vec::new());
    for term in terms {
        note_names(
            &term.expr,
            Reach::Subqueries,
            if term.written_at.is_some() {
                &mut moved
            } else {
                &mut all
            },
        );
    }
    let is_closed = match role {
        Role::Read(core @ OneSelect::Select { columns, .. }, order_by) => {
            note_names(core, Reach::Subqueries, &mut all);
            note_names(order_by, Reach::Subqueries, &mut all);
            !columns.contains(&ResultColumn::Star) || sources.iter().all(|it| !it.name.is_empty())
        }
        Role::Read(..) => false,
        Role::Write { may_move } => may_move,
    };
    let owners = |name: &str| {
        let may_have = |it: &&Source| {
            it.columns
                .as_ref()
                .is_none_or(|all| all.iter().any(|it| names::same(&it.name, name)))
        };
        sources.iter().filter(may_have).count()
    };
    let is_row_id = |(table, name): &(Option<&str>, &str)| {
        table.is_none() && names::is_rowid_alias(name) && owners(name) == 0
    };
    !is_closed
        || moved
            .iter()
            .any(|(table, name)| table.is_none() && owners(name) > 1)
        || moved.iter().chain(&all).any(is_row_id)
}

/// Returns true if a term may name a result, whose columns it would then read unseen.
fn names_alias(terms: &[Term], columns: &[ResultColumn], scope: &Scope<'_>) -> bool {
    let is_alias = |expr: &Expr| {
        matches!(expr, Expr::Id(name) if !scope.is_column_here(expr)
            && columns.iter().filter_map(alias_of).any(|it| names::same(it.as_str(), name.as_str())))
    };
    terms
        .iter()
        .any(|it| walk::any(&it.expr, Reach::Subqueries, is_alias))
}
