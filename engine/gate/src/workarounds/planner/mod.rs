//! Rewrites for statements that the engine answers correctly, but much more slowly than SQLite.
//!
//! Each rule replaces a part of the tree by an equivalent one, and does nothing unless all its conditions are certain.
//!
//! | rule | the engine | what runs instead |
//! |---|---|---|
//! | [`membership`] | reads a whole list for each value that is not IN it | a list that begins with NULL |
//! | [`flatten`] | reads a view or subquery whole | its tables in the place of its name |
//! | [`pushdown`] | the same, with groups, windows, DISTINCT or UNION ALL | the conditions inside it too |
//! | [`unions`] | sorts all rows of a UNION ALL for one page | ORDER BY and LIMIT in each arm too |
//! | [`extremes`] | scans for `max(id) + 1` | a subquery for each `max` and `min` |
//! | [`brackets`] | scans for `(a) = ?` | `a = ?` |
//! | [`partial_indexes`] | does not infer `a IS NOT NULL` from `a = ?` | that condition too |
//! | [`known_members`] | reads a whole subquery to test one value | the subquery for that value |
//! | [`keyset`] | scans for `(a, b) < (?, ?)` | a bound on `a` too |
//! | [`pages`] | sorts all rows unless an index gives the whole order | a bound on the first term |
//! | [`correlated`] | groups a whole table for a subquery | `+` before the outer column |
//!
//! [`before`] gives statements that mean the same in SQLite, and the workarounds for wrong results run on them. [`after`]
//! depends on the engine, and runs last. Only a SELECT is restructured: a subquery of a write may be there to read the
//! rows before they change. Indexes and the order of joins are chosen later, by [`paths`], when the statement is about to run.
//! The setting `sql.query_rewrites` turns all of this off.
//!
//! A rule can go when its test in `engine/tests/facts/planner.rs` fails.

mod brackets;
mod correlated;
mod extremes;
mod flatten;
mod keyset;
mod known_members;
mod membership;
mod names_used;
mod pages;
mod partial_indexes;
mod paths;
mod pushdown;
mod signs;
mod terms;
mod unions;

use std::collections::BTreeSet;

use turso_parser::ast::*;

use super::scope::{self, InScope, Scope};
use crate::error::Result;
use crate::limits::Limits;
use crate::parsing::parse_command;
use crate::schema_facts::SchemaFacts;
use crate::walk::{self, Reach, Visitor};
use crate::{copies, rewrite, scan};

pub(crate) use flatten::merge_one;
pub(crate) use paths::has_choices;
pub use paths::{Plan, ValueOf};
pub(crate) use signs::Signs;
pub(crate) use terms::{conjuncts, prepend, result_meant, summarizes, values};

/// Views and subqueries that one statement may have restructured. Each costs a copy of its SELECT.
const RESTRUCTURED_MAX: usize = 64;
/// Longer texts keep their structure.
const RESTRUCTURED_BYTES_MAX: usize = 64 << 10;

/// Applies the rules and the workarounds. Gives the text to run, or `None` if no rule applies or the result is beyond
/// a limit; the command is then to be discarded.
pub(crate) fn rewritten(
    command: &mut Cmd,
    bytes: usize,
    facts: &SchemaFacts,
    is_suspect: bool,
) -> Option<String> {
    let statement = rewrite::statement_of(command);
    let parameters = parameters_of(statement);
    let changed = before(statement, bytes, facts).ok()?;
    // A rule may have given a write its first subquery.
    if changed && walk::any(&*statement, Reach::Subqueries, walk::is_subquery) {
        rewrite::fold_target(statement);
    }
    if changed || is_suspect {
        super::fix(statement, facts, crate::place::Place::Statement).ok()?;
    }
    if !(after(statement, facts).ok()? | changed) {
        return None;
    }
    checked_text(command, &parameters, facts)
}

/// Returns the text of a rewritten command, unless it is beyond a limit or has other parameters than before.
fn checked_text(command: &mut Cmd, parameters: &Numbered, facts: &SchemaFacts) -> Option<String> {
    let sql = rewrite::print(command).ok()?;
    // The engine bears only what the gate would take from a client. A name is numbered where it first appears.
    let limits = Limits::default();
    scan::pieces(&sql, &limits)
        .ok()?
        .first()?
        .check(&limits)
        .ok()?;
    let mut printed = parse_command(&sql).ok()?;
    let printed = rewrite::statement_of(&mut printed);
    copies::check(printed, facts).ok()?;
    (parameters_of(printed) == *parameters).then_some(sql)
}

fn before(statement: &mut Stmt, bytes: usize, facts: &SchemaFacts) -> Result<bool> {
    let mut pass = Pass::new(facts, Phase::Before);
    if let (Stmt::Select(select), true) = (&mut *statement, bytes <= RESTRUCTURED_BYTES_MAX) {
        pass.budget = RESTRUCTURED_MAX;
        pass.changed = flatten::inline_with_tables(select)?;
    }
    pass.statement(statement)
}

fn after(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    Pass::new(facts, Phase::After).statement(statement)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Before,
    After,
}

struct Pass<'f> {
    scope: Scope<'f>,
    phase: Phase,
    changed: bool,
    /// How many more SELECTs may be restructured.
    budget: usize,
    /// The LIMIT of each enclosing SELECT, unless that is a compound.
    limits: Vec<Option<Limit>>,
}

impl<'f> Pass<'f> {
    fn new(facts: &'f SchemaFacts, phase: Phase) -> Self {
        Self {
            scope: Scope::new(facts),
            phase,
            changed: false,
            budget: 0,
            limits: Vec::new(),
        }
    }

    fn statement(mut self, statement: &mut Stmt) -> Result<bool> {
        let (with, target, from, filter, is_free) = match statement {
            Stmt::Select(select) => return walk::select(select, &mut self).map(|()| self.changed),
            Stmt::Insert {
                with,
                body: InsertBody::Select(select, _),
                ..
            } => {
                walk::with(with, &mut self)?;
                return walk::select(select, &mut self).map(|()| self.changed);
            }
            Stmt::Update(Update {
                with,
                tbl_name,
                from,
                where_clause,
                indexed,
                ..
            }) => (
                with,
                tbl_name,
                from.as_ref(),
                where_clause,
                indexed.is_none(),
            ),
            Stmt::Delete {
                with,
                tbl_name,
                where_clause,
                indexed,
                ..
            } => (with, tbl_name, None, where_clause, indexed.is_none()),
            _ => return Ok(false),
        };
        walk::with(with, &mut self)?;
        let mut sources = vec![self.scope.target(&target.name, target.alias.as_ref())];
        sources.extend(
            from.map(|from| self.scope.sources_of(from))
                .unwrap_or_default(),
        );
        self.scope.push(sources);
        walk::optional(filter, &mut self)?;
        if self.phase == Phase::Before && is_free && from.is_none() {
            self.search(filter)?;
        }
        self.filter(filter.as_deref_mut())?;
        Ok(self.changed)
    }

    /// Lets indexes serve a WHERE clause.
    fn search(&mut self, filter: &mut Option<Box<Expr>>) -> Result<()> {
        let scope = &mut self.scope;
        self.changed |= partial_indexes::apply(filter, scope)?;
        self.changed |= known_members::apply(filter, scope)?;
        self.changed |= keyset::apply(filter, scope)?;
        Ok(())
    }

    /// A condition whose subqueries are rewritten.
    fn filter(&mut self, condition: Option<&mut Expr>) -> Result<()> {
        if let Some(condition) = condition {
            self.changed |= match self.phase {
                Phase::Before => {
                    brackets::apply(condition, &self.scope)
                        | membership::as_conditions(condition, true, &mut self.scope)?
                }
                Phase::After => membership::add_null(condition, true, &mut self.scope)?,
            };
        }
        Ok(())
    }

    fn restructure(&mut self, core: &mut OneSelect, order_by: &mut [SortedColumn]) -> Result<()> {
        while self.budget > 0 && flatten::merge_one(core, order_by, self.budget, &mut self.scope)? {
            self.budget -= 1;
            self.changed = true;
        }
        if self.budget > 0
            && (pushdown::apply(core, &mut self.scope)?
                || extremes::apply(core, order_by, &mut self.scope)?)
        {
            self.budget -= 1;
            self.changed = true;
        }
        Ok(())
    }
}

impl Visitor for Pass<'_> {
    fn select(&mut self, select: &mut Select) -> Result<()> {
        if self.budget > 0 && unions::limit_arms(select, &mut self.scope)? {
            self.budget -= 1;
            self.changed = true;
        }
        let is_single = select.body.compounds.is_empty();
        self.limits.push(select.limit.clone().filter(|_| is_single));
        let spared = match flatten::may_change_collation(select, &mut self.scope) {
            true => std::mem::take(&mut self.budget),
            false => 0,
        };
        scope::select(select, self)?;
        self.budget += spared;
        self.limits.pop();
        Ok(())
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(&mut self.scope)
    }
}

impl<'f> InScope<'f> for Pass<'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        &mut self.scope
    }

    fn begin(&mut self, core: &mut OneSelect, order_by: &mut [SortedColumn]) -> Result<()> {
        self.restructure(core, order_by)
    }

    fn finish(&mut self, core: &mut OneSelect, order_by: &mut [SortedColumn]) -> Result<()> {
        if self.budget > 0 {
            if let OneSelect::Select {
                from: Some(_),
                where_clause,
                ..
            } = core
            {
                self.search(where_clause)?;
            }
            let (scope, limit) = (&mut self.scope, self.limits.last().and_then(Option::as_ref));
            self.changed |= pages::apply(core, order_by, limit, scope)?;
            self.changed |= extremes::skip_nulls(core, scope)?;
            self.changed |= correlated::apply(core, scope);
        }
        let OneSelect::Select {
            columns,
            from,
            where_clause,
            group_by,
            ..
        } = core
        else {
            return Ok(());
        };
        for on in from.iter_mut().flat_map(walk::join_conditions) {
            self.filter(Some(on))?;
        }
        self.filter(where_clause.as_deref_mut())?;
        // The results of groups may have to be written exactly as in GROUP BY.
        for column in columns.iter_mut().filter(|_| group_by.is_none()) {
            if let ResultColumn::Expr(value, _) = column {
                self.changed |= match self.phase {
                    Phase::Before => membership::as_conditions(value, false, &mut self.scope)?,
                    Phase::After => membership::add_null(value, false, &mut self.scope)?,
                };
            }
        }
        Ok(())
    }
}

/// The number and the name of each parameter.
type Numbered = BTreeSet<(u32, Option<Box<str>>)>;

fn parameters_of(statement: &Stmt) -> Numbered {
    let mut found = BTreeSet::new();
    walk::each(statement, Reach::Subqueries, |expr| {
        if let Expr::Variable(parameter) = expr {
            found.insert((parameter.index.get(), parameter.name.clone()));
        }
    });
    found
}
