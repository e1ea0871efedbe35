//! What a session remembers of the databases that it uses; `routing` changes it.

use std::sync::Arc;

use tidegate_access::auth::{Role, Scope};
use tidegate_databases::Id;
use tidegate_engine::Seq;
use tidegate_front::seats::Seat;
use tidegate_mysql_dialect::Surroundings;
use tidegate_node::mounted::InUse;

/// See the module's head.
pub(super) struct Selection {
    /// The token's databases, as of this command.
    pub scope: Scope,
    /// The token's role, which may be lower in one of them.
    pub role: Role,
    /// The client has dropped the selected database. Its next statements are not meant for `default`.
    pub was_dropped: bool,
    /// Keeps a named database open: for one command, or for a transaction or a lock.
    pub hold: Option<InUse>,
    /// The running statement leaves a transaction free to move to another database.
    pub is_unbound: bool,
    /// Of the running statement, unless it knows only the selected database.
    pub surroundings: Option<Arc<Surroundings>>,
    /// What it has committed in other databases, and this node had not applied.
    pub awaited: Vec<(Option<Id>, Seq)>,
    /// Its part in the connections of a named database.
    pub seat: Seat,
}

impl Selection {
    pub fn new(role: Role) -> Self {
        Self {
            scope: Scope::DEFAULT,
            role,
            was_dropped: false,
            hold: None,
            is_unbound: false,
            surroundings: None,
            awaited: Vec::new(),
            seat: Seat::default(),
        }
    }

    /// What the token may do in a database.
    pub fn role_in(&self, name: &str) -> Option<Role> {
        self.scope.role_in(name, self.role)
    }
}
