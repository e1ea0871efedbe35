//! The form that triggers take while one statement is compiled. Nothing of it is stored.
//!
//! - Under OR IGNORE, a trigger drops the errors of those that it fires. So each reports its beginning and its end to
//!   the function [`Tracing::FUNCTION`], which fails when an end is missing. It is asked right behind each trigger and
//!   action, because a later FAIL would keep the rows, and a ROLLBACK end the transaction.
//! - Where the engine's counts or its last row id are wrong, further triggers report each changed row, and that
//!   function answers in place of `changes()`, `total_changes()` and `last_insert_rowid()`.
//! - The engine applies OR FAIL and OR ROLLBACK also to the errors of DO UPDATE, actions and nested triggers. The reports
//!   tell where a statement was when it failed.
//! - The triggers of a foreign key's action run [with OR ABORT](ActionTriggers).
//! - A trigger that an action [can fire again](reentered_triggers) is skipped while it runs.
//! - Beside FAIL, the triggers of a FULLTEXT index fire first, so that each row which stays is in the index.
//! - An UPDATE of a WITHOUT ROWID table becomes [an upsert](Ordered), which takes the rows in key order.
//! - Expressions that are wrong for rare values are [mended or guarded](Mending).
//! - A BEFORE trigger [checks and converts](unchecked_rows) its row.

use std::collections::{BTreeMap, BTreeSet};

use turso_parser::ast::*;

use super::action_triggers::ActionTriggers;
use super::calls::calls;
use super::mending::Mending;
use super::schema_facts::{Action, Command, Event, SchemaFacts, TableFacts, TriggerFacts, key};
use super::steps::{self, Cause, Step};
use super::walk::{self, Reach};
use super::workarounds::parsed::{expr_of, select_of};
use super::workarounds::trigger_key_order::Ordered;
use super::workarounds::unchecked_rows;
use super::{joined_upserts, reentered_triggers, search};
use crate::error::Result;
use crate::names::{self, literal, quote};

/// See the module's head.
#[derive(Debug, Clone, Default)]
pub struct Tracing {
    /// The folded names of the triggers that report their beginning and end.
    reporting: BTreeSet<String>,
    /// Of those that fire before the others of their table.
    first: BTreeSet<String>,
    /// Of those with [upserts to join](joined_upserts).
    joining: BTreeSet<String>,
    /// Of those that must not fire while they run.
    reentered: BTreeSet<String>,
    /// Of those that see an unchecked row, with their tables.
    unchecked: BTreeMap<String, TableFacts>,
    /// It also concerns tables and views.
    pub mending: Mending,
    of_actions: ActionTriggers,
    ordered: Option<Ordered>,
    /// The CREATE TRIGGER of each that reports rows. They must fire before the others.
    pub tallies: Vec<String>,
    /// Of each that notices the dropped error of an action's trigger. They fire next.
    pub sentries: Vec<String>,
    may_drop_errors: bool,
    /// What the rows of the statement itself are reported as.
    pub target: String,
}

impl Tracing {
    /// Its first argument says what happened, or what is asked: `enter` and `leave` with a trigger's name, `begin` with
    /// the target of a statement and `end`, `row` with a target and a new row's id, `next` with a target and the parents of a row before it,
    /// `call` and `return` with a trigger's name from its caller, `outside` with a trigger that cannot be running,
    /// `open` and `close` with a target and a row's old id around the actions of that row,
    /// `update` before DO UPDATE, `is_idle` with a trigger, `is_target` with a target, `keep` with a name and a value and
    /// `kept` with that name, or the name of a session function.
    pub const FUNCTION: &str = "_tidegate_trace";

    /// `None` if the statement needs none.
    pub(super) fn of(
        write: &Command,
        steps: &BTreeSet<Step<'_>>,
        tallies: bool,
        may_keep_rows: bool,
        facts: &SchemaFacts,
    ) -> Option<Self> {
        let fired = || steps.iter().flat_map(|step| step.triggers(facts));
        let fires_more = |trigger: &TriggerFacts| {
            let nested = steps::of(facts, &trigger.commands);
            let mut nested = nested.iter().flat_map(|step| step.triggers(facts));
            nested.any(|other| !names::is_auxiliary(&other.name) && other.name != trigger.name)
        };
        let ignores = write.ignores || fired().flat_map(|t| &t.commands).any(|c| c.ignores);
        let of_actions = ActionTriggers::of(steps, facts);
        let tallies = tallies || !of_actions.twinned.is_empty();
        let joining = joined_upserts::triggers(steps, facts);
        let may_drop_errors = ignores && fired().any(fires_more);
        let reentered = reentered_triggers::among(steps, facts);
        let reports = tallies || !joining.is_empty() || may_drop_errors || !reentered.is_empty();
        let first = fired().filter(|t| may_keep_rows && t.feeds_words());
        let first = BTreeSet::from_iter(first.map(|t| key(&t.name)));
        let ordered = Ordered::of(steps, ignores, facts);
        let mending = Mending::of(steps, facts);
        let unchecked = unchecked_rows::triggers(steps, facts);
        let are_plain = of_actions.aborting.is_empty()
            && unchecked.is_empty()
            && first.is_empty()
            && mending.is_empty();
        (reports || ordered.is_some() || !are_plain).then(|| Self {
            reporting: fired().filter(|_| reports).map(|t| key(&t.name)).collect(),
            first,
            joining,
            reentered,
            unchecked,
            mending,
            of_actions,
            ordered,
            tallies: match tallies {
                true => [brackets_of(steps, facts), tallies_of(steps, facts)].concat(),
                false => Vec::new(),
            },
            sentries: match may_drop_errors {
                true => sentries_of(steps, facts),
                false => Vec::new(),
            },
            may_drop_errors,
            target: target(&write.table, write.action == Action::Delete),
        })
    }

    /// The STRICT tables that are compiled as ordinary ones, by their folded names, with the CHECKs that make up for it.
    pub fn type_checks(&self) -> Result<BTreeMap<String, Vec<Expr>>> {
        let tables = self.unchecked.values().filter(|it| it.is_strict);
        tables
            .map(|it| Ok((key(&it.name), unchecked_rows::type_checks(it)?)))
            .collect()
    }

    /// True when this trigger takes another form.
    pub fn concerns(&self, trigger: &str) -> bool {
        let name = key(trigger);
        self.ordered
            .as_ref()
            .is_some_and(|it| it.triggers.contains_key(&name))
            || self.unchecked.contains_key(&name)
            || [
                &self.reporting,
                &self.first,
                &self.mending.triggers,
                &self.of_actions.aborting,
            ]
            .iter()
            .any(|it| it.contains(&name))
    }

    /// True for a trigger that must fire before the others of its table.
    pub fn fires_first(&self, trigger: &str) -> bool {
        self.first.contains(&key(trigger))
    }

    /// True for a trigger that needs a second form beside it, for the actions of foreign keys.
    pub fn has_twin(&self, trigger: &str) -> bool {
        self.of_actions.twinned.contains_key(&key(trigger))
    }

    /// The conditions of two empty triggers that fire before and after this one, if its error can be dropped.
    pub fn escorts(&self, trigger: &str) -> Result<[Option<Expr>; 2]> {
        let is_due = self.may_drop_errors && self.reporting.contains(&key(trigger));
        let never = |what| is_due.then(|| expr_of(&format!("NOT {}", call(what, trigger))));
        Ok([never("call").transpose()?, never("return").transpose()?])
    }

    /// Gives a trigger its form, or that of its twin.
    pub fn apply(
        &self,
        trigger: &str,
        is_twin: bool,
        when: &mut Option<Expr>,
        commands: &mut Vec<TriggerCmd>,
    ) -> Result<()> {
        if self.mending.triggers.contains(&key(trigger)) {
            self.mending.mend_trigger(when, commands)?;
        }
        if self.joining.contains(&key(trigger)) {
            joined_upserts::apply(commands, Self::FUNCTION)?;
        }
        if let Some(table) = self.unchecked.get(&key(trigger)) {
            unchecked_rows::mend(table, when, commands)?;
        }
        if let Some(ordered) = &self.ordered {
            ordered.apply(trigger, commands)?;
        }
        let twinned = self.of_actions.twinned.get(&key(trigger));
        if twinned.is_some() || self.reentered.contains(&key(trigger)) {
            let mut is_due = call("is_idle", trigger);
            if let Some((table, follows_parent)) = twinned {
                let is_target = call("is_target", &target(table, false));
                let not = if is_twin { "" } else { "NOT" };
                is_due += &format!(" AND {not} (NOT {is_target} OR {follows_parent})");
            }
            let own = when.as_ref().map_or("1".to_owned(), ToString::to_string);
            *when = Some(expr_of(&format!("CASE WHEN {is_due} THEN {own} END"))?);
        }
        if is_twin || self.of_actions.aborting.contains(&key(trigger)) {
            for command in commands.iter_mut() {
                if let TriggerCmd::Insert { or_conflict, .. }
                | TriggerCmd::Update { or_conflict, .. } = command
                {
                    *or_conflict = Some(ResolveType::Abort);
                }
            }
        }
        if !self.reporting.contains(&key(trigger)) {
            return Ok(());
        }
        if let Some(when) = when {
            walk::try_each_mut(when, Reach::Subqueries, |expr| self.answer(expr))?;
        }
        self.add_reports(trigger, commands)
    }

    fn add_reports(&self, trigger: &str, commands: &mut Vec<TriggerCmd>) -> Result<()> {
        for mut command in std::mem::replace(commands, vec![report("enter", trigger)?]) {
            walk::try_each_mut(&mut command, Reach::Subqueries, |expr| {
                if let Expr::Raise(ResolveType::Ignore, _) = expr {
                    let leave = call("leave", trigger);
                    *expr = expr_of(&format!("CASE WHEN {leave} THEN RAISE(IGNORE) END"))?;
                }
                self.answer(expr)
            })?;
            if let TriggerCmd::Insert {
                upsert: Some(first),
                ..
            } = &mut command
            {
                report_updates(first)?;
            }
            match target_of(&command).filter(|_| !self.tallies.is_empty()) {
                Some(at) => commands.extend([report("begin", &at)?, command, report("end", "")?]),
                None => commands.push(command),
            }
        }
        commands.push(report("leave", trigger)?);
        Ok(())
    }

    fn answer(&self, expr: &mut Expr) -> Result<()> {
        let mut functions = ["changes", "total_changes", "last_insert_rowid"].into_iter();
        if let Some(asked) = functions.find(|f| !self.tallies.is_empty() && calls(expr, f)) {
            *expr = expr_of(&call(asked, ""))?;
        }
        Ok(())
    }
}

/// In the RETURNING of an INSERT, `last_insert_rowid()` changes from row to row. Says whether it is there.
pub(super) fn lower_returning(statement: &mut Stmt) -> Result<bool> {
    const ASKED: &str = "last_insert_rowid";
    let mut found = false;
    if let Stmt::Insert { returning, .. } = statement {
        walk::try_each_mut(returning.as_mut_slice(), Reach::Own, |expr| {
            if calls(expr, ASKED) {
                (*expr, found) = (expr_of(&call(ASKED, ""))?, true);
            }
            Ok(())
        })?;
    }
    Ok(found)
}

/// Has an upsert report each DO UPDATE, to which its OR clause does not apply. Says whether it has such a clause.
pub(super) fn lower_upsert(statement: &mut Stmt) -> Result<bool> {
    match statement {
        Stmt::Insert {
            or_conflict: Some(ResolveType::Fail | ResolveType::Replace | ResolveType::Rollback),
            body: InsertBody::Select(_, Some(first)),
            ..
        } => report_updates(first).map(|()| true),
        _ => Ok(false),
    }
}

fn report_updates(first: &mut Upsert) -> Result<()> {
    let mut next = Some(first);
    while let Some(clause) = next {
        if let UpsertDo::Set { where_clause, .. } = &mut clause.do_clause {
            let report = Box::new(expr_of(&call("update", ""))?);
            *where_clause = Some(match where_clause.take() {
                Some(condition) => Box::new(Expr::Case {
                    base: None,
                    when_then_pairs: vec![(condition, report)],
                    else_expr: None,
                }),
                None => report,
            });
        }
        next = clause.next.as_deref_mut();
    }
    Ok(())
}

/// True for a statement that [`lower_returning`] has changed.
pub(super) fn is_asked_by(statement: &Stmt) -> bool {
    matches!(statement, Stmt::Insert { returning, .. }
        if walk::any(returning, Reach::Own, |expr| calls(expr, Tracing::FUNCTION)))
}

impl TriggerFacts {
    /// The folded names of those that it writes to, and of their descendants by foreign keys.
    fn tables_in_reach(&self, facts: &SchemaFacts) -> BTreeSet<String> {
        let mut open = Vec::from_iter(self.commands.iter().map(|it| key(&it.table)));
        let mut tables = BTreeSet::new();
        while let Some(table) = open.pop() {
            if tables.insert(table.clone()) {
                open.extend(facts.children_of(&table).map(|it| key(&it.name)));
            }
        }
        tables
    }

    /// True for a trigger of a FULLTEXT index.
    pub(super) fn feeds_words(&self) -> bool {
        let mut queues = self
            .commands
            .iter()
            .filter_map(|it| it.table.strip_prefix(search::QUEUE_PREFIX));
        queues.any(|table| table.starts_with(search::WORDS_PREFIX))
    }
}

/// The rows of an action on its own table have the target of the row that starts it. They are told by coming between
/// these two triggers.
fn brackets_of(steps: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> Vec<String> {
    let mut fired = steps.iter().flat_map(|step| step.triggers(facts));
    let is_asked = fired.any(|it| it.uses_session_values);
    let actions = steps
        .iter()
        .filter(|it| is_asked && it.cause == Cause::ForeignKey);
    let mut brackets = Vec::new();
    for (name, event) in BTreeSet::from_iter(actions.map(|it| (&it.table, it.event))) {
        let Some(table) = facts.table(name).filter(|it| it.refers_to(name)) else {
            continue;
        };
        for (time, what) in [("BEFORE", "open"), ("AFTER", "close")] {
            brackets.push(format!(
                "CREATE TRIGGER _tidegate_tally_{what}_{} {time} {event:?} ON {} BEGIN SELECT {}('{what}', {}, OLD.{}); END",
                brackets.len(),
                quote(name),
                Tracing::FUNCTION,
                literal(&target(name, event == Event::Delete)),
                quote(table.rowid_name())
            ));
        }
    }
    brackets
}

/// An error in the trigger of an action also skips that trigger's escort. It shows behind the parent's row, where the
/// trigger still seems to be running.
fn sentries_of(steps: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> Vec<String> {
    let fired = |step: &Step<'_>| Vec::from_iter(step.triggers(facts));
    if !steps
        .iter()
        .any(|it| it.cause == Cause::ForeignKey && !fired(it).is_empty())
    {
        return Vec::new();
    }
    let triggers = steps.iter().flat_map(fired);
    let written = BTreeMap::from_iter(triggers.map(|it| (&it.name, it.tables_in_reach(facts))));
    let parents = steps
        .iter()
        .filter(|it| it.cause != Cause::Eviction && facts.children_of(&it.table).next().is_some());
    let mut sentries = Vec::new();
    for (table, event) in BTreeSet::from_iter(parents.map(|it| (&it.table, it.event))) {
        let others = written.iter().filter(|(_, it)| !it.contains(table));
        let checks = String::from_iter(others.map(|(it, _)| format!(", {}", call("outside", it))));
        sentries.push(format!(
            "CREATE TRIGGER _tidegate_sentry_{} AFTER {event:?} ON {} BEGIN SELECT 1{checks}; END",
            sentries.len(),
            quote(table)
        ));
    }
    sentries
}

fn tallies_of(steps: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> Vec<String> {
    let counted = steps.iter().filter(|step| step.cause != Cause::Eviction);
    let events: BTreeSet<(&String, Event)> = counted.map(|s| (&s.table, s.event)).collect();
    let trigger = |(at, (name, event)): (usize, (&String, Event))| {
        let id = match facts.table(name) {
            Some(table) if event == Event::Insert && !table.is_without_rowid => {
                format!("NEW.{}", quote(table.rowid_name()))
            }
            _ => "NULL".to_owned(),
        };
        let target = literal(&target(name, event == Event::Delete));
        format!(
            "CREATE TRIGGER _tidegate_tally_{at} AFTER {event:?} ON {} BEGIN SELECT {}('row', {target}, {id}); END",
            quote(name),
            Tracing::FUNCTION
        )
    };
    let mut tallies = Vec::from_iter(events.iter().copied().enumerate().map(trigger));
    // The rows of an action count when it ends, which shows only at the next row of another table or parent.
    let mut fired = steps.iter().flat_map(|step| step.triggers(facts));
    if steps.iter().any(|it| it.cause == Cause::ForeignKey) && fired.any(|it| it.body.asks_total) {
        for (name, event) in events.into_iter().filter(|it| it.1 != Event::Insert) {
            let (at, next) = (
                tallies.len(),
                format!(
                    "{}('next', {}, {})",
                    Tracing::FUNCTION,
                    literal(&target(name, event == Event::Delete)),
                    parents_of_row(name, steps, facts)
                ),
            );
            tallies.push(format!("CREATE TRIGGER _tidegate_tally_{at} BEFORE {event:?} ON {} BEGIN SELECT {next}; END", quote(name)));
        }
    }
    tallies
}

/// A text with a word for each foreign key of OLD that can act. Children of one parent have the same word, under any
/// affinity and collation. NULL for a table whose actions nest.
fn parents_of_row(table: &str, steps: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> String {
    let part = |column: &String| {
        let old = format!("OLD.{}", quote(column));
        format!("hex(iif({old} = CAST({old} AS NUMERIC), {old} + 0.0, lower(rtrim({old})))) || '.'")
    };
    let child = facts.table(table).filter(|it| !it.refers_to(table));
    let keys = child.iter().flat_map(|it| &it.foreign_keys);
    let acting = keys.filter(|it| {
        steps
            .iter()
            .any(|step| step.event != Event::Insert && step.table == key(&it.parent))
    });
    let words = acting.map(|it| Vec::from_iter(it.columns.iter().map(part)).join(" || "));
    words
        .reduce(|all, word| format!("{all} || ' ' || {word}"))
        .unwrap_or_else(|| "NULL".to_owned())
}

/// Tells the rows of a statement from those of the actions that it starts.
fn target(table: &str, deletes: bool) -> String {
    format!("{}{}", if deletes { '-' } else { '+' }, key(table))
}

fn target_of(command: &TriggerCmd) -> Option<String> {
    match command {
        TriggerCmd::Insert { tbl_name, .. } | TriggerCmd::Update { tbl_name, .. } => {
            Some(target(tbl_name.as_str(), false))
        }
        TriggerCmd::Delete { tbl_name, .. } => Some(target(tbl_name.as_str(), true)),
        TriggerCmd::Select(_) => None,
    }
}

pub(super) fn call(what: &str, name: &str) -> String {
    format!("{}('{what}', {}, NULL)", Tracing::FUNCTION, literal(name))
}

fn report(what: &str, name: &str) -> Result<TriggerCmd> {
    select_of(&format!("SELECT {}", call(what, name))).map(TriggerCmd::Select)
}
