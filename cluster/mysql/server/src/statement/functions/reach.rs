//! Finds what stored functions may do, through all routines and views that they name.

use std::collections::HashSet;
use std::sync::Arc;

use tidegate_mysql_dialect::{Definitions, MysqlError};
use tidegate_mysql_schema::program::{Kind, Program};
use tidegate_mysql_wire::literals::{Slot, variable_key};
use tidegate_mysql_wire::words::words;

use crate::locks::clause_of;
use crate::session::Session;
use crate::verb::Verb;

/// The built-in functions for which it matters how often they are called.
const VOLATILE: [&str; 9] = [
    "RAND",
    "UUID",
    "UUID_SHORT",
    "RANDOM_BYTES",
    "SYS_GUID",
    "SLEEP",
    "GET_LOCK",
    "RELEASE_LOCK",
    "RELEASE_ALL_LOCKS",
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
            for statement in body.statements() {
                reach.add(&statement.shape, definitions);
                for slot in &statement.slots {
                    if let Slot::Variable(name) = slot {
                        reach.variables.insert(variable_key(name));
                    }
                }
            }
            reach.has_effects |= body.has_effects() || reach.writes;
        }
        Ok(reach)
    }

    fn add(&mut self, shape: &str, definitions: &Definitions) {
        let mut texts = vec![shape];
        while let Some(text) = texts.pop() {
            self.writes |= Verb::of(text) != Verb::Reads || clause_of(text).is_some();
            let all = words(text, usize::MAX);
            for (at, word) in all.iter().enumerate() {
                let qualified = word.name();
                let name = match word.text.starts_with('`') {
                    true => qualified.as_str(),
                    false => qualified.rsplit('.').next().unwrap_or_default(),
                };
                self.reads |= word.is("FROM");
                if all.get(at + 1).is_some_and(|next| next.is("(")) {
                    self.has_effects |= VOLATILE.iter().any(|it| word.is(it));
                    self.open
                        .extend(definitions.program(Kind::Function, name).cloned());
                } else if let Some(view) = definitions.view(name)
                    && self.views.insert(view.table.name.clone())
                {
                    texts.push(view.query.as_str());
                }
            }
        }
    }
}
