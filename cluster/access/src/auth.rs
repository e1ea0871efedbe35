//! Authentication and roles.
//!
//! | module | contents |
//! |---|---|
//! | `role` | the roles that a token can grant |
//! | `scope` | the databases that a token may use |
//! | `tokens` | the file of this cluster's own tokens |
//! | `tenants` | the tokens that the catalog keeps |
//! | `keyrings` | what this node has lately heard of those |
//! | `jwt` | JWTs from another issuer, as libSQL's server accepts them |
//! | `authenticator` | maps a credential to a name and a role |
//! | `principal` | a client as one node describes it to another |
//!
//! A credential is checked once, by the node that the client connects to. Only the role is forwarded, never the
//! credential, and statements run with its rights on whichever node runs them.

mod authenticator;
pub mod jwt;
mod keyrings;
mod principal;
mod role;
mod scope;
pub mod tenants;
pub mod tokens;

pub use crate::routes::{Need, need};
pub use authenticator::{AuthStatus, Authenticator, Sources, Unknown, Who};
pub use keyrings::Keyrings;
pub use principal::Principal;
pub use role::Role;
pub use scope::Scope;
