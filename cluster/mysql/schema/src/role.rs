//! What a session does with the result of a step, beyond what its answers say.
//!
//! The fields of [`Step`] are released, so the role is a comment at the end of its text. Only this module writes and reads
//! it. No text of a client can stand there: names are quoted, and strings are parameters.

use std::fmt::Display;

use super::types::Step;

/// See the module's head.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// See [`Step::assigns_variables`].
    Assigns,
    /// See [`Step::chooses_id`].
    ChoosesId,
    /// See [`Step::explains`].
    Explains,
    /// See [`Step::calls_lock_function`].
    CallsLockFunction,
    /// Its rows are those that an UPDATE matches, which can change none.
    Matches,
}

const COMMENTS: [(Role, &str); 5] = [
    (Role::Assigns, " /*assigned*/"),
    (Role::ChoosesId, " /*last insert id*/"),
    (Role::Explains, " /*explained*/"),
    (Role::CallsLockFunction, " /*named lock*/"),
    (Role::Matches, " /*matched*/"),
];

impl Role {
    /// The text of a step with this role, in place of any other.
    pub fn given_to(self, sql: impl Display) -> String {
        format!("{sql}{}", self.comment())
    }

    /// How that text ends.
    pub fn comment(self) -> &'static str {
        let found = COMMENTS.iter().find(|(role, _)| *role == self);
        found.map_or("", |(_, comment)| comment)
    }
}

impl Step {
    /// Most steps have none.
    #[doc(hidden)]
    pub fn role(&self) -> Option<Role> {
        let found = COMMENTS.iter().find(|(_, end)| self.sql.ends_with(end));
        found.map(|(role, _)| *role)
    }

    /// Its last row ends with the values of the variables that it assigns. In a write, that whole row is kept.
    pub fn assigns_variables(&self) -> bool {
        self.role() == Some(Role::Assigns)
    }

    /// The value in its row, if it has one, is `LAST_INSERT_ID()` from now on. It is not kept.
    pub fn chooses_id(&self) -> bool {
        self.role() == Some(Role::ChoosesId)
    }

    /// Its rows are the engine's query plan, which the client gets in MySQL's columns.
    pub fn explains(&self) -> bool {
        self.role() == Some(Role::Explains)
    }

    /// Its row is a lock function's name in lower case, and the arguments. The function's result is what is kept.
    pub fn calls_lock_function(&self) -> bool {
        self.role() == Some(Role::CallsLockFunction)
    }
}
