//! What running a statement depends on besides its kind, read from its tree.

use std::collections::BTreeSet;

use turso_parser::ast::{Cmd, ResolveType, Stmt};

use super::buffers::Buffers;
use super::evictions::Watched;
use super::mentions::Named;
use super::mysql_duties::Skipped;
use super::replace_cycles::ReplaceCycle;
use super::schema_facts::{Action, Command, Event, SchemaFacts, TriggerFacts, cascades};
use super::steps::{self, Cause, Step};
use super::traced::{self, Tracing};
use super::walk::Tree;
use super::workarounds::validity::Mistake;
use super::{Inspected, Kind, names, refusals};
use crate::error::Error;

/// Describes a statement as it runs: a write to a view is an INSERT.
#[derive(Debug, Clone, Default)]
pub struct Outline {
    /// What it does.
    pub verb: Verb,
    /// Its OR clause.
    pub resolution: Option<ResolveType>,
    /// How the number of its changed rows is found.
    pub count: Count,
    /// It can change other rows than those, through triggers or the actions of foreign keys.
    pub changes_more: bool,
    /// A BEFORE trigger can move an AUTOINCREMENT counter, even if no row changes in the end.
    pub may_count_early: bool,
    /// The tables whose deletes in the log are no changes, but evictions or the first half of a new row id.
    pub uncounted_deletes: Vec<String>,
    /// It, a trigger or a constraint within its reach says FAIL.
    pub may_keep_rows: bool,
    /// The engine can miss an orphan: an action can meet a constraint that ignores conflicts, or RAISE(IGNORE) can
    /// skip an action's row or discard the violations that its trigger has counted.
    pub may_miss_orphans: bool,
    /// FAIL within the action of a foreign key can keep a parent's row, and skip the trigger of its FULLTEXT index. It can
    /// also keep index entries of a row that REPLACE has not inserted yet.
    may_spoil_index: bool,
    /// One of its triggers can give an FTS5 table another command than `delete`.
    pub gives_commands: bool,
    /// The tables that need triggers of ours while it runs.
    pub watched: Watched,
    /// The tables to which the actions of their own evicted rows lead back.
    pub cycles: Vec<ReplaceCycle>,
    /// How it is compiled, if not as it stands.
    pub tracing: Option<Tracing>,
    /// It renames a table, and `PRAGMA legacy_alter_table` can change the result.
    pub is_legacy_rename: bool,
    /// What it names.
    pub named: Named,
    /// The tables with a stored expression that it can change, and whether it can store rows there or only delete them.
    pub computing: BTreeSet<(String, bool)>,
    /// It reads tables, so a [`Plan`](crate::Plan) may make it faster.
    pub has_choices: bool,
    /// Each row after its first would get a wrong `last_insert_rowid()`.
    pub(super) is_for_one_row: bool,
    /// Why it is invalid as the client wrote it.
    pub(super) mistake: Option<Mistake>,
    /// What only the MySQL listener could do for it.
    skipped: Option<Skipped>,
}

/// What a statement does, whatever clause it begins with.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Verb {
    /// INSERT or REPLACE, without DO UPDATE.
    Insert,
    /// INSERT with DO UPDATE.
    Upsert,
    /// UPDATE.
    Update,
    /// DELETE.
    Delete,

    /// EXPLAIN, of any statement.
    Explain,
    /// Anything else.
    #[default]
    Other,
}

/// Where the number of changed rows comes from. The engine's own includes the rows that a query buffers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Count {
    /// The engine is right.
    #[default]
    Reported,
    /// Each changed row leaves so many rows in the log.
    Logged(i64),
    /// From its [`Tracing`], which also tells the last row id.
    Traced,
}

impl Outline {
    /// `command` is the tree of `inspected`.
    pub(super) fn of(command: &Cmd, inspected: &Inspected, facts: &SchemaFacts) -> Self {
        let plain = |verb| Self {
            verb,
            ..Self::default()
        };
        let statement = match command {
            Cmd::Stmt(statement) => statement,
            Cmd::Explain(stmt) | Cmd::ExplainQueryPlan { stmt, .. } => {
                return Self {
                    named: Named::by(stmt, &[], facts),
                    ..plain(Verb::Explain)
                };
            }
        };
        let Some(write) = Command::of(statement) else {
            return Self {
                skipped: Skipped::by_schema_change(statement, facts),
                named: Named::by(statement, &[], facts),
                ..plain(Verb::Other)
            };
        };
        let is_alone = matches!(&inspected.kind, Kind::Write(info) if !info.sets_off_more)
            && !write.replaces
            && !facts.table(&write.table).is_some_and(|t| t.replaces);
        let steps = match is_alone {
            true => steps::own(&write, None).into_iter().collect(),
            false => steps::of(facts, std::slice::from_ref(&write)),
        };
        match statement {
            Stmt::DropTable { .. } => Self {
                watched: Watched::of_steps(&steps, Some(&write.table), facts),
                cycles: ReplaceCycle::among(&steps, facts)
                    .into_iter()
                    .filter(|it| !names::same(&it.table, &write.table))
                    .collect(),
                may_miss_orphans: may_miss_orphans(&steps, facts),
                skipped: Skipped::by_write(statement, &write, &steps, facts),
                computing: computing(
                    steps
                        .iter()
                        .filter(|it| !names::same(&it.table, &write.table)),
                    facts,
                ),
                // The table's own triggers do not fire.
                tracing: Tracing::of(&write, &steps, false, false, facts)
                    .filter(|_| steps.iter().any(|it| it.cause == Cause::ForeignKey)),
                ..plain(Verb::Other)
            },
            _ => Self::of_write(statement, &write, &steps, facts),
        }
    }

    /// The error of a statement that FAIL has stopped: a refusal, if its rows cannot be kept.
    pub fn error_of_fail(&self, error: Error) -> Error {
        match self.may_spoil_index {
            true => refusals::CONFLICT_CLAUSE.refuse(&error.to_string()),
            false => error,
        }
    }

    /// Refuses a statement that has changed so many rows, if it is right only for one. The caller must undo it.
    pub fn check_changes(&self, changes: i64) -> Result<(), Error> {
        match self.is_for_one_row && changes > 1 {
            true => Err(refusals::RUNNING_ID.refuse("")),
            false => Ok(()),
        }
    }

    /// Refuses a statement that would skip a duty of the MySQL listener. `is_translated` says that the listener sent it.
    pub fn check_duties(&self, is_translated: bool) -> Result<(), Error> {
        self.skipped
            .as_ref()
            .map_or(Ok(()), |it| it.check(is_translated))
    }

    /// Refuses a statement that is invalid as the client wrote it. `is_translated` says that the MySQL listener sent it.
    ///
    /// The node that runs the statement asks this, because the schema of a node that forwards it may be behind.
    pub fn check_validity(&self, is_translated: bool) -> Result<(), Error> {
        self.mistake
            .as_ref()
            .map_or(Ok(()), |it| it.check(is_translated))
    }

    /// True for an INSERT of any kind.
    pub fn inserts(&self) -> bool {
        matches!(self.verb, Verb::Insert | Verb::Upsert)
    }

    /// True for an INSERT whose own clauses neither update nor replace.
    pub fn only_adds_rows(&self) -> bool {
        self.verb == Verb::Insert && self.resolution != Some(ResolveType::Replace)
    }

    fn of_write(
        statement: &Stmt,
        write: &Command,
        steps: &BTreeSet<Step<'_>>,
        facts: &SchemaFacts,
    ) -> Self {
        let fired: Vec<&TriggerFacts> = steps.iter().flat_map(|s| s.triggers(facts)).collect();
        let buffers = Buffers::of(statement, facts);
        let (verb, count) = (Verb::of(write.action), Count::of(write, buffers, facts));
        let uncounted: BTreeSet<&String> = (steps.iter())
            .filter(|step| step.evicts(facts) || step.moves_row(facts))
            .map(|step| &step.table)
            .collect();
        let deletes =
            |step: &&Step<'_>| step.event == Event::Delete && step.cause != Cause::Eviction;
        let changes_more = fired.iter().any(|t| !names::is_auxiliary(&t.name))
            || steps.iter().any(|step| step.cause == Cause::ForeignKey);
        let fails = write.resolution == Some(ResolveType::Fail);
        let tallies = count == Count::Traced
            || fails && (changes_more || verb == Verb::Upsert)
            || steps
                .iter()
                .filter(deletes)
                .any(|s| uncounted.contains(&s.table))
            || verb == Verb::Upsert && hides_insert(write, steps, &fired, facts)
            || write.resolution == Some(ResolveType::Rollback)
                && steps.iter().any(|step| ends_clause(step, facts))
            || has_ambiguous_conflict(steps, facts)
            || are_misled(&fired, buffers, facts)
            || traced::is_asked_by(statement);
        let counts = |step: &Step<'_>| {
            step.event == Event::Insert && facts.table(&step.table).is_some_and(|t| t.autoincrement)
        };
        let may_keep_rows = fails || steps.iter().any(|step| may_fail(step, facts));
        Self {
            verb,
            resolution: write.resolution,
            count,
            changes_more,
            may_count_early: fired.iter().any(|t| t.is_before) && steps.iter().any(counts),
            has_choices: false,
            mistake: None,
            uncounted_deletes: uncounted.into_iter().cloned().collect(),
            may_keep_rows,
            may_miss_orphans: may_miss_orphans(steps, facts),
            may_spoil_index: may_keep_rows && may_spoil_index(steps, facts),
            gives_commands: fired.iter().any(|trigger| trigger.body.gives_commands),
            watched: Watched::of_steps(steps, None, facts),
            cycles: ReplaceCycle::among(steps, facts),
            tracing: Tracing::of(write, steps, tallies, may_keep_rows, facts),
            is_legacy_rename: false,
            named: Named::by(statement, &fired, facts),
            computing: computing(steps.iter(), facts),
            is_for_one_row: false,
            skipped: Skipped::by_write(statement, write, steps, facts),
        }
    }
}

fn computing<'a, 'b: 'a>(
    steps: impl Iterator<Item = &'a Step<'b>>,
    facts: &SchemaFacts,
) -> BTreeSet<(String, bool)> {
    steps
        .filter(|it| facts.computed_from(&it.table).next().is_some())
        .map(|it| (it.table.clone(), it.event != Event::Delete))
        .collect()
}

impl Verb {
    fn of(action: Action) -> Self {
        match action {
            Action::Insert { upsert: true, .. } => Self::Upsert,
            Action::Insert { .. } => Self::Insert,
            Action::Update => Self::Update,
            Action::Delete => Self::Delete,
        }
    }
}

impl Count {
    fn of(write: &Command, buffers: Buffers, facts: &SchemaFacts) -> Self {
        if buffers == Buffers::Nothing {
            return Self::Reported;
        }
        let own = steps::own(write, None);
        let moves = own.iter().any(|step| step.moves_row(facts));
        let evicts = own.iter().any(|step| step.evicts(facts));
        match write.action {
            Action::Insert { .. } if buffers == Buffers::Window || moves || evicts => Self::Traced,
            _ => Self::Logged(1 + i64::from(moves)),
        }
    }
}

impl Buffers {
    /// The most that a tree does, with the views that it reads.
    pub(super) fn of(tree: &impl Tree, facts: &SchemaFacts) -> Self {
        let mut read = Vec::new();
        Self::without_views(tree, &mut read).max(Self::of_views(read, facts))
    }

    /// True when a trigger has such a query.
    fn are_in(trigger: &TriggerFacts, facts: &SchemaFacts) -> bool {
        let of_views = Self::of_views(trigger.reads.iter().cloned().collect(), facts);
        trigger.body.buffers.max(of_views) != Self::Nothing
    }

    fn of_views(mut open: Vec<String>, facts: &SchemaFacts) -> Self {
        let (mut most, mut seen) = (Self::Nothing, BTreeSet::new());
        while let Some(name) = open.pop() {
            if let Some(view) = facts.views.get(&name).filter(|_| seen.insert(name)) {
                most = most.max(Self::without_views(&view.definition.select, &mut open));
            }
        }
        most
    }
}

/// True when the engine would give one of these triggers wrong values of the session.
fn are_misled(fired: &[&TriggerFacts], buffers: Buffers, facts: &SchemaFacts) -> bool {
    fired.iter().any(|trigger| trigger.uses_session_values)
        && (buffers == Buffers::Window
            || (fired.iter()).any(|t| t.body.asks_total || Buffers::are_in(t, facts)))
}

/// True when a UNIQUE error can be that of DO UPDATE, or stand for an OR REPLACE that the engine has not applied.
fn has_ambiguous_conflict(steps: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> bool {
    steps.iter().any(|step| {
        step.cause == Cause::Upsert
            && step.replaces
            && step.has_only_targets
            && (facts.table(&step.table)).is_some_and(|table| step.changes_key(table, facts))
    })
}

/// No OR clause applies to DO UPDATE, nor to the update of an action, nor to the triggers of a DELETE.
fn ends_clause(step: &Step<'_>, facts: &SchemaFacts) -> bool {
    step.event == Event::Update && step.cause != Cause::Statement
        || step.event == Event::Delete && step.triggers(facts).next().is_some()
}

fn may_fail(step: &Step<'_>, facts: &SchemaFacts) -> bool {
    step.triggers(facts).any(|trigger| trigger.body.says_fail)
        || facts
            .table(&step.table)
            .is_some_and(|table| table.has_on_conflict_fail)
}

fn may_spoil_index(steps: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> bool {
    let is_parent = |step: &Step<'_>| {
        let acts = |event| !cascades(facts, &step.table, event).is_empty();
        let keys = facts.table(&step.table).map_or(0, |table| table.keys.len());
        step.triggers(facts).any(TriggerFacts::feeds_words) && acts(step.event)
            || step.event == Event::Insert
                && step.evicts(facts)
                && acts(Event::Delete)
                && keys + facts.indexes_of(&step.table).count() > 1
    };
    let fails = |step: &Step<'_>| {
        let mut nested = step
            .triggers(facts)
            .flat_map(|it| steps::of(facts, &it.commands));
        may_fail(step, facts) || nested.any(|it| may_fail(&it, facts))
    };
    steps.iter().any(is_parent)
        && steps
            .iter()
            .any(|it| it.cause == Cause::ForeignKey && fails(it))
}

fn may_miss_orphans(steps: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> bool {
    steps.iter().any(|step| {
        may_be_skipped(step, facts)
            || step
                .triggers(facts)
                .any(|t| may_discard_violations(t, facts))
    })
}

fn may_discard_violations(trigger: &TriggerFacts, facts: &SchemaFacts) -> bool {
    let has_keys = |command: &Command| {
        facts
            .table(&command.table)
            .is_some_and(|table| !table.foreign_keys.is_empty())
            || facts.children_of(&command.table).next().is_some()
    };
    trigger.body.skips_late && trigger.commands.iter().any(has_keys)
}

fn may_be_skipped(step: &Step<'_>, facts: &SchemaFacts) -> bool {
    let may_conflict = || {
        (facts.table(&step.table))
            .is_some_and(|t| !t.ignoring_keys.is_empty() || !t.null_conflicts.is_empty())
    };
    step.cause == Cause::ForeignKey
        && (step.event == Event::Update && may_conflict()
            || step.triggers(facts).any(|it| it.is_before && it.body.skips))
}

/// True when the row ids of its table before and after an upsert do not tell what it has inserted.
fn hides_insert(
    write: &Command,
    steps: &BTreeSet<Step<'_>>,
    fired: &[&TriggerFacts],
    facts: &SchemaFacts,
) -> bool {
    let mut own = steps.iter().filter(|s| names::same(&s.table, &write.table));
    let mut commands = fired.iter().flat_map(|trigger| &trigger.commands);
    own.any(|step| step.event == Event::Delete || step.moves_row(facts))
        || commands.any(|c| c.action != Action::Update && names::same(&c.table, &write.table))
}
