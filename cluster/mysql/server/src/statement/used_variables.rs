//! The user variables that a statement shares with its stored functions.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use tidegate_mysql_wire::literals::{Slot, Statement, variable_key};
use tidegate_mysql_wire::words::each_word;

use crate::user_variables::is_user_variable;

/// The user variables of the running statement, which reads them before its functions run and assigns them afterwards.
#[derive(Clone, Default)]
pub(crate) struct UsedVariables {
    /// MySQL may read these after a function has run.
    pub read_late: BTreeSet<String>,
    pub assigned: BTreeSet<String>,
}

impl UsedVariables {
    pub fn of(statement: &Statement) -> Self {
        let shape = statement.shape.as_str();
        // In a bare select list, no call has run before the first bracket closes.
        let early = LazyCell::new(|| {
            let is_list = each_word(shape)
                .next()
                .is_some_and(|it| it.is("SELECT") || it.is("DO"))
                && !each_word(shape).any(|it| it.is("WHERE") || it.is("HAVING"));
            each_word(shape)
                .take_while(|it| is_list && !it.is(")"))
                .filter(|it| it.is("?"))
                .count()
        });
        let late = statement
            .slots
            .iter()
            .enumerate()
            .filter_map(|(at, slot)| match slot {
                Slot::Variable(name) if is_user_variable(name) && at >= *early => {
                    Some(variable_key(name))
                }
                _ => None,
            });
        Self {
            read_late: late.collect(),
            assigned: statement
                .assigned
                .iter()
                .map(|it| variable_key(it))
                .collect(),
        }
    }
}
