//! Finds what stored functions may do, through all routines and views that they use.

use std::collections::HashSet;
use std::sync::Arc;

use tidegate_mysql_dialect::{Definitions, MysqlError};
use tidegate_mysql_schema::program::{Kind, Program};
use tidegate_mysql_wire::literals::{Slot, variable_key};
use tidegate_mysql_wire::uses::Uses;

use crate::session::Session;

/// The built-in functions for which it matters how often they are called.
const VOLATILE: [&str; 9] = [
    "rand",
    "uuid",
    "uuid_short",
    "random_bytes",
    "sys_guid",
    "sleep",
    "get_lock",
    "release_lock",
    "release_all_locks",
];

#[derive(Default)]
pub(super) struct Reach {
    pub reads: bool,
    /// They write or lock rows.
    pub writes: bool,
    /// A call may neither be shared nor be made in vain.
    pub has_effects: bool,
    /// The variables that they read.
    pub variables: HashSet<String>,
    open: Vec<Arc<Program>>,
    views: HashSet<String>,
}

impl Reach {
    pub fn of(
        session: &Session,
        functions: Vec<Arc<Program>>,
        definitions: &Definitions,
    ) -> Result<Self, MysqlError> {
        let mut reach = Self {
            open: functions,
            ..Self::default()
        };
        let mut seen = HashSet::new();
        while let Some(program) = reach.open.pop() {
            if !seen.insert(Arc::as_ptr(&program)) {
                continue;
            }
            let body = session.body_of(&program, None)?;
            let called = body
                .procedures()
                .filter_map(|name| definitions.program(Kind::Procedure, name));
            reach.open.extend(called.cloned());
            for uses in body.uses() {
                let mut views = reach.add(uses, definitions);
                while let Some(query) = views.pop() {
                    let uses = session.server().bodies.uses_of_view(query);
                    views.extend(reach.add(&uses, definitions));
                }
            }
            for slot in body.statements().flat_map(|it| &it.slots) {
                if let Slot::Variable(name) = slot {
                    reach.variables.insert(variable_key(name));
                }
            }
            reach.has_effects |= body.has_effects() || reach.writes;
        }
        Ok(reach)
    }

    /// Adds a statement, and returns the queries of the views that it is the first to read.
    fn add<'d>(&mut self, uses: &Uses, definitions: &'d Definitions) -> Vec<&'d str> {
        self.reads |= !uses.tables.is_empty();
        self.writes |= uses.writes || uses.locking.is_some();
        for name in &uses.functions {
            self.has_effects |= VOLATILE.contains(&name.as_str());
            self.open
                .extend(definitions.program(Kind::Function, name).cloned());
        }
        let views = uses.tables.iter().filter_map(|name| definitions.view(name));
        let new = views.filter(|view| self.views.insert(view.table.name.clone()));
        new.map(|view| view.query.as_str()).collect()
    }
}
