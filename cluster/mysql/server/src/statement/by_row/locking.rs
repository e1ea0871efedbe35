//! The locks that LOCK TABLES takes for triggers.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use tidegate_engine::locking::LockMode;
use tidegate_mysql_dialect::{Definitions, MysqlError};
use tidegate_mysql_schema::program::{Kind, Program};
use tidegate_mysql_wire::words::each_word;

use crate::session::Session;
use crate::verb::Verb;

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
