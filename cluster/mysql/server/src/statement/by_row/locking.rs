//! The locks that LOCK TABLES takes for triggers.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use tidegate_engine::locking::LockMode;
use tidegate_mysql_dialect::{Definitions, MysqlError};
use tidegate_mysql_schema::program::{Kind, Program};

use crate::session::Session;

/// Adds the tables that the triggers of the written ones reach. The first table that a write names is its target.
pub(crate) fn with_tables_of_triggers(
    session: &Session,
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
        let body = session.body_of(program, table)?;
        programs.extend(
            body.procedures()
                .filter_map(|name| definitions.program(Kind::Procedure, name)),
        );
        for uses in body.uses() {
            let called = uses.functions.iter();
            programs.extend(called.filter_map(|name| definitions.program(Kind::Function, name)));
            let written = uses.targets.first().map(|it| (it, LockMode::Exclusive));
            let read = uses.tables.iter().map(|it| (it, LockMode::Shared));
            for (name, mode) in written.into_iter().chain(read) {
                tables.extend(definitions.table(name).map(|it| (it.name.clone(), mode)));
            }
        }
    }
}
