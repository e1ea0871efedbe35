//! A client as one node describes it to another.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::{Role, Scope, Who};

/// An authenticated client, without its credential.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Principal {
    /// `None` for a client that did not have to say.
    pub name: Option<String>,
    /// What it may do.
    pub role: Role,
    /// The databases that it may use.
    pub scope: Scope,
    /// Where it is, unless it uses a Unix socket.
    pub address: Option<IpAddr>,
}

impl Who {
    /// True if the client has a name and a role that JWTs get. A file's token that is called `jwt` can have them too.
    pub fn is_like_jwt(&self) -> bool {
        let name = self.name.as_deref().unwrap_or_default();
        self.role != Role::Admin && (name == "jwt" || name.starts_with("jwt:"))
    }
}

impl Principal {
    /// Of a client of this node.
    pub fn new(who: &Who, scope: Scope, address: Option<IpAddr>) -> Self {
        Self {
            name: who.name.as_deref().map(str::to_owned),
            role: who.role,
            scope,
            address,
        }
    }

    /// Its name and role.
    pub fn who(&self) -> Who {
        Who {
            name: self.name.as_deref().map(Into::into),
            role: self.role,
        }
    }
}
