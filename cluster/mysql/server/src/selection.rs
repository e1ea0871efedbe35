//! What a session remembers of the databases that it uses; `routing` changes it.

use std::sync::Arc;

use tidegate_access::auth::{Role, Scope};
use tidegate_databases::Id;
use tidegate_databases::shards::{Pass, Route};
use tidegate_engine::Seq;
use tidegate_front::seats::Seat;
use tidegate_mysql_dialect::{Gathered, Surroundings};
use tidegate_node::mounted::InUse;

/// A session remembers so many of the databases that it has used, and of those that it has created.
const REMEMBERED_MAX: usize = 64;

/// Where the next statement has to run.
pub(super) enum Departure {
    /// On the shard of the database with this name.
    To(Route, String),
    /// On the entry node.
    Back,
}

/// See the module's head.
pub(super) struct Selection {
    /// The token's databases, as of this command.
    pub scope: Scope,
    /// The token's role, which may be lower in one of them.
    pub role: Role,
    /// A migration may write only to this database, whatever its token allows.
    pub confined_to: Option<String>,
    /// The client has dropped the selected database. Its next statements are not meant for `default`.
    pub was_dropped: bool,
    /// Keeps a named database open: for one command, or for a transaction or a lock.
    pub hold: Option<InUse>,
    /// The running statement leaves a transaction free to move to another database.
    pub is_unbound: bool,
    /// Of the running statement, unless it knows only the selected database.
    pub surroundings: Option<Arc<Surroundings>>,
    /// The catalogue of the running statement, if that is about several databases.
    pub gathered: Option<Arc<Gathered>>,
    /// What it has committed in other databases, and this node had not applied.
    pub awaited: Vec<(Option<Id>, Seq)>,
    /// Its part in the connections of a named database.
    pub seat: Seat,
    /// Has a move wait for the running statement.
    pub pass: Option<Pass>,
    pub departure: Option<Departure>,
    /// Where a database was last found may be outdated.
    pub doubts_routes: bool,
    /// The databases that it has selected or used, with the latest at the end.
    pub used: Vec<String>,
    /// Nodes of releases up to 0.3.0 let it change its shard only for these, and for those that it has used.
    pub created: Vec<String>,
}

impl Selection {
    pub fn new(role: Role) -> Self {
        Self {
            scope: Scope::DEFAULT,
            role,
            confined_to: None,
            was_dropped: false,
            hold: None,
            is_unbound: false,
            surroundings: None,
            gathered: None,
            awaited: Vec::new(),
            seat: Seat::default(),
            pass: None,
            departure: None,
            doubts_routes: false,
            used: Vec::new(),
            created: Vec::new(),
        }
    }

    /// What the token may do in a database.
    pub fn role_in(&self, name: &str) -> Option<Role> {
        let role = match &self.confined_to {
            Some(own) if !own.eq_ignore_ascii_case(name) => Role::Read,
            _ => self.role,
        };
        self.scope.role_in(name, role)
    }
}

/// Makes a name the last of a list.
pub(super) fn remember(names: &mut Vec<String>, name: &str) {
    if !names.last().is_some_and(|it| it.eq_ignore_ascii_case(name)) {
        names.retain(|it| !it.eq_ignore_ascii_case(name));
        names.push(name.to_ascii_lowercase());
        names.drain(..names.len().saturating_sub(REMEMBERED_MAX));
    }
}
