//! Locking reads, in the engine's terms.

use tidegate_engine::locking::{Extent, LockMode, OnLocked, ReadLocks};
use tidegate_engine::statement_options::Repeatable;
use tidegate_engine::{StatementOptions, names};
use tidegate_mysql_dialect::row_plan::{RowPlan, Work};
use tidegate_mysql_dialect::{Action, Answers, Definitions, Plan, Step, Translation};
use tidegate_mysql_wire::uses::{Locking, Uses};

use super::statement::step;
use super::verb::Verb;

/// The fields of [`ReadLocks`].
type Clause = (Extent, LockMode, OnLocked);

/// Makes locking reads of the steps that need locks, and repeatable reads of the steps of a plain query.
pub(super) fn mark_locking_reads(verb: Verb, made: &mut Translation) {
    let outline = &mut made.outline;
    let clause = outline
        .uses
        .locking
        .filter(|_| matches!(verb, Verb::Reads | Verb::Writes))
        .map(clause_of);
    if let Some(by_row) = &mut outline.by_row {
        mark_row_locks(by_row, clause, &outline.uses);
    }
    let Plan::Run(steps) = &mut made.plan else {
        return;
    };
    let (writes, inserts) = (
        verb == Verb::Writes,
        matches!(outline.action, Action::Insert { .. }),
    );
    // A write locks tables, in which there is no row to skip.
    let in_write = match clause {
        Some((.., OnLocked::Fail)) => OnLocked::Fail,
        _ => OnLocked::Wait,
    };
    // A locking clause in a subquery leaves the query around it a plain one.
    let is_plain_query = verb == Verb::Reads
        && clause.is_none_or(|(extent, ..)| extent == Extent::Everything)
        && !outline.reads_no_table;
    for step in steps {
        if is_plain_query && !step::writes(step) && !step.explains() {
            step.options.repeatable = Some(Repeatable::Now);
        }
        let (extent, mode, on_locked) = match (&step.answers, clause) {
            // Whichever step has the query.
            (_, Some((_, mode, _)))
                if writes && !step.is_ddl && !matches!(step.answers, Answers::Keep) =>
            {
                (Extent::WholeTables, mode, in_write)
            }
            (Answers::Rows(_), Some(clause)) if !step.explains() => clause,
            // The steps behind it write according to what it has read. Of an INSERT that is the highest id.
            (Answers::Keep, _) if writes => match inserts {
                true => (Extent::NextIds, LockMode::Exclusive, in_write),
                false => (Extent::Everything, LockMode::Exclusive, in_write),
            },
            _ => continue,
        };
        step.options.locks = Some(ReadLocks {
            extent,
            mode,
            on_locked,
        });
    }
}

/// Makes locking reads of a row plan's sources. The rows that they find then stay as they are until their turn.
fn mark_row_locks(plan: &mut RowPlan, clause: Option<Clause>, uses: &Uses) {
    let (extent, mode) = match (&plan.work, clause) {
        (Work::Insert(_), Some((_, mode, _))) => (Extent::Everything, mode),
        (Work::Insert(_), None) if uses.reads_tables => (Extent::Everything, LockMode::Shared),
        (Work::Insert(_), None) => return,
        (_, Some(_)) => (Extent::Everything, LockMode::Exclusive),
        (_, None) => (Extent::OuterQuery, LockMode::Exclusive),
    };
    let on_locked = match clause {
        Some((.., OnLocked::Fail)) => OnLocked::Fail,
        _ => OnLocked::Wait,
    };
    for step in &mut plan.sources {
        step.options.locks = Some(ReadLocks {
            extent,
            mode,
            on_locked,
        });
    }
}

/// The reads by which a statement that changes tables waits for their other users. Its first step would pin its
/// transaction, which could then only end them. They run with [`whole_tables`].
pub(super) fn locks_of_definition(uses: &Uses, definitions: &Definitions) -> Vec<String> {
    let named = uses.targets.iter();
    let mut tables = Vec::from_iter(named.filter_map(|name| Some(&definitions.table(name)?.name)));
    tables.sort();
    tables.dedup();
    let lock = |table: &String| format!("SELECT 1 FROM {} LIMIT 1", names::quote(table));
    tables.into_iter().map(lock).collect()
}

/// Returns the options of a read that waits until nobody else uses its tables.
pub(super) fn whole_tables() -> StatementOptions {
    StatementOptions::locking(Extent::WholeTables, LockMode::Exclusive, OnLocked::Wait)
}

/// True for a step that [`mark_locking_reads`] has changed.
pub(super) fn is_locking(step: &Step) -> bool {
    step.options.locks.is_some()
}

/// Returns NOWAIT or SKIP LOCKED, if a step of the plan has it.
pub(super) fn impatience_of(made: &Translation) -> Option<OnLocked> {
    let steps = match (&made.plan, &made.outline.by_row) {
        (_, Some(by_row)) => &by_row.sources,
        (Plan::Run(steps), None) => steps,
        _ => return None,
    };
    let mut all = steps.iter().map(|step| step.options.on_locked());
    all.find(|it| *it != OnLocked::Wait)
}

fn clause_of(locking: Locking) -> Clause {
    let extent = match locking.is_nested {
        true => Extent::Everything,
        false => Extent::OuterQuery,
    };
    let mode = match locking.is_exclusive {
        true => LockMode::Exclusive,
        false => LockMode::Shared,
    };
    let on_locked = match locking {
        Locking { fails: true, .. } => OnLocked::Fail,
        Locking { skips: true, .. } => OnLocked::Skip,
        _ => OnLocked::Wait,
    };
    (extent, mode, on_locked)
}
