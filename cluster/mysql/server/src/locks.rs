//! Locking reads, in the engine's terms.

use tidegate_engine::locking::{Extent, LockMode, OnLocked, locking_read_of, locks_of_read};
use tidegate_engine::names;
use tidegate_mysql_dialect::row_plan::{RowPlan, Work};
use tidegate_mysql_dialect::{Answers, Definitions, Plan, Step, Translation};
use tidegate_mysql_wire::words::{each_word, words};

use super::mentions::defined_program;
use super::verb::Verb;

/// Makes locking reads of the steps that need locks.
pub(super) fn mark_locking_reads(shape: &str, plan: &mut Plan) {
    let Plan::Run(steps) = plan else {
        return;
    };
    let verb = Verb::of(shape);
    let may_lock = matches!(verb, Verb::Reads | Verb::Writes);
    let clause = may_lock.then(|| clause_of(shape)).flatten();
    let inserts = || {
        words(shape, 1)
            .iter()
            .any(|word| word.is("INSERT") || word.is("REPLACE"))
    };
    // A write locks tables, in which there is no row to skip.
    let in_write = match clause {
        Some((.., OnLocked::Fail)) => OnLocked::Fail,
        _ => OnLocked::Wait,
    };
    for step in steps {
        let (extent, mode, on_locked) = match (&step.answers, clause) {
            // Whichever step has the query.
            (_, Some((_, mode, _)))
                if verb == Verb::Writes
                    && !step.is_ddl
                    && !matches!(step.answers, Answers::Keep) =>
            {
                (Extent::WholeTables, mode, in_write)
            }
            (Answers::Rows(_), Some(clause)) if !step.explains() => clause,
            // The steps behind it write according to what it has read. Of an INSERT that is the highest id.
            (Answers::Keep, _) if verb == Verb::Writes => match inserts() {
                true => (Extent::NextIds, LockMode::Exclusive, in_write),
                false => (Extent::Everything, LockMode::Exclusive, in_write),
            },
            _ => continue,
        };
        step.sql = locking_read_of(extent, &step.sql, mode, on_locked);
    }
}

/// Makes locking reads of a row plan's sources. The rows that they find then stay as they are until their turn.
pub(super) fn mark_row_locks(shape: &str, plan: &mut RowPlan) {
    let clause = clause_of(shape);
    let (extent, mode) = match (&plan.work, clause) {
        (Work::Insert(_), Some((_, mode, _))) => (Extent::Everything, mode),
        (Work::Insert(_), None) if each_word(shape).any(|word| word.is("FROM")) => {
            (Extent::Everything, LockMode::Shared)
        }
        (Work::Insert(_), None) => return,
        (_, Some(_)) => (Extent::Everything, LockMode::Exclusive),
        (_, None) => (Extent::OuterQuery, LockMode::Exclusive),
    };
    let on_locked = match clause {
        Some((.., OnLocked::Fail)) => OnLocked::Fail,
        _ => OnLocked::Wait,
    };
    for step in &mut plan.sources {
        step.sql = locking_read_of(extent, &step.sql, mode, on_locked);
    }
}

/// The reads by which a statement that changes tables waits for their other users. Its first step would pin its
/// transaction, which could then only end them.
pub(super) fn locks_of_definition(shape: &str, definitions: &Definitions) -> Vec<String> {
    let all = words(shape, usize::MAX);
    let program = defined_program(shape);
    let names_no_table = match &program {
        Some((kind, _)) => *kind != tidegate_mysql_schema::program::Kind::Trigger,
        None => {
            all.first().is_some_and(|word| word.is("CREATE"))
                && !all.iter().take(3).any(|word| word.is("INDEX"))
        }
    };
    let dropped =
        program.and_then(|(kind, name)| definitions.program(kind, &name)?.trigger.clone());
    let parts = all.iter().filter(|_| !names_no_table).flat_map(|word| {
        let name = word.name();
        let last = name.rsplit_once('.').map(|(_, last)| last.to_owned());
        std::iter::once(name).chain(last)
    });
    let parts = parts.chain(dropped.map(|trigger| trigger.table));
    let mut tables = Vec::from_iter(parts.filter_map(|name| Some(&definitions.table(&name)?.name)));
    tables.sort();
    tables.dedup();
    let lock = |table: &String| {
        let sql = format!("SELECT 1 FROM {} LIMIT 1", names::quote(table));
        locking_read_of(
            Extent::WholeTables,
            &sql,
            LockMode::Exclusive,
            OnLocked::Wait,
        )
    };
    tables.into_iter().map(lock).collect()
}

/// True for a step that [`mark_locking_reads`] has changed.
pub(super) fn is_locking(step: &Step) -> bool {
    locks_of_read(&step.sql).is_some()
}

/// Returns NOWAIT or SKIP LOCKED, if a step of the plan has it.
pub(super) fn impatience_of(made: &Translation) -> Option<OnLocked> {
    let steps = match (&made.plan, &made.outline.by_row) {
        (_, Some(by_row)) => &by_row.sources,
        (Plan::Run(steps), None) => steps,
        _ => return None,
    };
    let locks = steps.iter().filter_map(|step| locks_of_read(&step.sql));
    locks
        .map(|(_, on_locked)| on_locked)
        .find(|it| *it != OnLocked::Wait)
}

/// The strongest locking clause of a query.
pub(super) fn clause_of(shape: &str) -> Option<(Extent, LockMode, OnLocked)> {
    let (all, mut found) = (words(shape, usize::MAX), None);
    let is = |at: usize, text: &str| all.get(at).is_some_and(|word| word.is(text));
    let (mut depth, mut extent) = (0, Extent::OuterQuery);
    for at in 0..all.len() {
        depth += i32::from(is(at, "(")) - i32::from(is(at, ")"));
        let updates = is(at, "FOR") && is(at + 1, "UPDATE");
        let shares = (is(at, "FOR") && is(at + 1, "SHARE")) || (is(at, "LOCK") && is(at + 1, "IN"));
        if (updates || shares) && depth > 0 {
            extent = Extent::Everything;
        }
        if updates {
            found = Some((LockMode::Exclusive, OnLocked::Wait));
        } else if shares {
            found = found.or(Some((LockMode::Shared, OnLocked::Wait)));
        } else if is(at, "NOWAIT") {
            found = found.map(|(mode, _)| (mode, OnLocked::Fail));
        } else if is(at, "SKIP") && is(at + 1, "LOCKED") {
            found = found.map(|(mode, _)| (mode, OnLocked::Skip));
        }
    }
    found.map(|(mode, on_locked)| (extent, mode, on_locked))
}
