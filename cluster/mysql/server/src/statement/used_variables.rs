//! The user variables that a statement shares with its stored functions.

use std::collections::BTreeSet;

use tidegate_mysql_wire::literals::{Slot, Statement, variable_key};
use tidegate_mysql_wire::uses::Uses;

use crate::user_variables::is_user_variable;

/// The user variables of the running statement, which reads them before its functions run and assigns them afterwards.
#[derive(Clone, Default)]
pub(crate) struct UsedVariables {
    /// Each has its place among the parameters.
    read: Vec<(usize, String)>,
    /// The shape, if it reads any. That of the plan may have their values in their places.
    shape: String,
    pub assigned: BTreeSet<String>,
}

impl UsedVariables {
    pub fn of(statement: &Statement) -> Self {
        let slots = statement.slots.iter().enumerate();
        let read = Vec::from_iter(slots.filter_map(|(at, slot)| match slot {
            Slot::Variable(name) if is_user_variable(name) => Some((at, variable_key(name))),
            _ => None,
        }));
        Self {
            shape: match read.is_empty() {
                true => String::new(),
                false => statement.shape.clone(),
            },
            read,
            assigned: statement
                .assigned
                .iter()
                .map(|it| variable_key(it))
                .collect(),
        }
    }

    /// Returns all that it reads.
    pub fn read(&self) -> BTreeSet<String> {
        self.read_from(0)
    }

    /// Returns those that MySQL may read after a function of a query has run.
    pub fn read_late(&self) -> BTreeSet<String> {
        if self.read.is_empty() {
            return BTreeSet::new();
        }
        let uses = Uses::of_shape(&self.shape);
        // A bare select list is computed in the order of its text.
        match uses.writes || uses.has_condition {
            true => self.read(),
            false => self.read_from(uses.leading_parameters),
        }
    }

    fn read_from(&self, first: usize) -> BTreeSet<String> {
        let late = self.read.iter().filter(|(at, _)| *at >= first);
        late.map(|(_, name)| name.clone()).collect()
    }
}
