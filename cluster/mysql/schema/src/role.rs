//! What a session does with the result of a step, beyond what its answers say.

use super::types::Step;

/// See the module's head.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Its last row ends with the values of the variables that it assigns. In a write, that whole row is kept.
    Assigns,
    /// The value in its row, if it has one, is `LAST_INSERT_ID()` from now on. It is not kept.
    ChoosesId,
    /// See [`Step::explains`].
    Explains,
    /// See [`Step::calls_lock_function`].
    CallsLockFunction,
    /// Its rows are those that an UPDATE matches, which can change none.
    Matches,
}

impl Step {
    /// Returns the step with this role, in place of any other.
    pub fn with_role(self, role: Role) -> Self {
        Self {
            role: Some(role),
            ..self
        }
    }

    /// Its rows are the engine's query plan, which the client gets in MySQL's columns.
    pub fn explains(&self) -> bool {
        self.role == Some(Role::Explains)
    }

    /// Its row is a lock function's name in lower case, and the arguments. The function's result is what is kept.
    pub fn calls_lock_function(&self) -> bool {
        self.role == Some(Role::CallsLockFunction)
    }
}
