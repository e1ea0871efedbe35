//! What a session remembers of the databases that it uses; `routing` changes it.

use tidegate_access::auth::{Role, Scope};
use tidegate_databases::shards::{Pass, Route};
use tidegate_front::seats::Seat;

/// A session remembers so many of the databases that it has used.
const REMEMBERED_MAX: usize = 64;

/// Where the next statement has to run.
pub(crate) enum Departure {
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

    /// Its part in the connections of a named database.
    pub seat: Seat,
    /// Has a move wait for the running statement.
    pub pass: Option<Pass>,
    pub departure: Option<Departure>,
    /// Where a database was last found may be outdated.
    pub doubts_routes: bool,
    /// The databases that it has selected or used, with the latest at the end.
    pub used: Vec<String>,
}

impl Selection {
    pub fn new(role: Role) -> Self {
        Self {
            scope: Scope::DEFAULT,
            role,
            confined_to: None,
            was_dropped: false,

            seat: Seat::default(),
            pass: None,
            departure: None,
            doubts_routes: false,
            used: Vec::new(),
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
