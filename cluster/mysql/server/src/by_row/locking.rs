//! The locks of a write by row, and those that LOCK TABLES takes for triggers.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use tidegate_engine::locking::{Extent, LockMode, OnLocked, locking_read_of};
use tidegate_mysql_dialect::row_plan::{RowPlan, Work};
use tidegate_mysql_dialect::{Definitions, MysqlError};
use tidegate_mysql_schema::program::{Kind, Program};
use tidegate_mysql_wire::words::each_word;

use crate::locks::clause_of;
use crate::planning::Verb;
use crate::session::Session;

/// Makes locking reads of the sources. The rows that they find then stay as they are until their turn.
pub(crate) fn mark_row_locks(shape: &str, plan: &mut RowPlan) {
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

impl Session {
    /// Adds the tables that the triggers of the written ones reach. The first table that a write names is its target.
    pub(crate) fn with_tables_of_triggers(
        &self,
        definitions: &Definitions,
        named: Vec<(String, LockMode)>,
    ) -> Result<Vec<(String, LockMode)>, MysqlError> {
        if !definitions.has_programs() {
            return Ok(named);
        }
        let (mut all, mut seen) = (BTreeMap::new(), HashSet::new());
        let (mut tables, mut programs) = (named, Vec::<&Arc<Program>>::new());
        loop {
            for (name, mode) in tables.drain(..) {
                if mode == LockMode::Exclusive {
                    programs.extend(definitions.triggers_on(&name));
                    all.insert(name, mode);
                } else {
                    all.entry(name).or_insert(mode);
                }
            }
            let Some(program) = programs.pop() else {
                return Ok(all.into_iter().collect());
            };
            if !seen.insert(Arc::as_ptr(program)) {
                continue;
            }
            let table = program
                .trigger
                .as_ref()
                .and_then(|it| definitions.stored(&it.table));
            let body = self.body_of(program, table)?;
            programs.extend(
                body.procedures()
                    .filter_map(|name| definitions.program(Kind::Procedure, name)),
            );
            for statement in body.statements() {
                let mut target =
                    (Verb::of(&statement.shape) == Verb::Writes).then_some(LockMode::Exclusive);
                for word in each_word(&statement.shape) {
                    let name = word.name();
                    let name = name.rsplit('.').next().unwrap_or_default();
                    programs.extend(definitions.program(Kind::Function, name));
                    if let Some(table) = definitions.table(name) {
                        tables.push((
                            table.name.clone(),
                            target.take().unwrap_or(LockMode::Shared),
                        ));
                    }
                }
            }
        }
    }
}
