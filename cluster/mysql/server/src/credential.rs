//! What proves who a client is, for as long as its connection stands.

use tidegate_access::auth::tokens::Hash;
use tidegate_access::auth::{Scope, Who};
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;

use super::MysqlServer;

/// A client's credential. It is checked with each command: a token ends, or is revoked, while its
/// connection stands.
#[derive(Debug, Clone)]
pub enum Credential {
    /// Authentication was not required.
    Nothing,
    /// The token itself.
    Said(String),
    /// The hash of the client's token.
    Proven(Hash),
    /// The database of a tenant's token, and the token's hash.
    Tenant(String, Hash),
    /// A node of another shard has it, and checks it.
    Vouched(Who, Scope),
}

impl Credential {
    /// Waits until this node can judge the credential. A JWT waits only for the database that is given, or else for all.
    pub async fn prepare(
        &self,
        server: &MysqlServer,
        database: Option<&str>,
    ) -> Result<(), MysqlError> {
        check_prepared(match (server.guards.desk, self) {
            (Some(authenticator), Self::Said(token)) => {
                authenticator.prepare(token, database).await
            }
            (Some(authenticator), Self::Tenant(database, hash)) => {
                authenticator
                    .keyrings()
                    .prepare(database, Some(*hash))
                    .await
            }
            _ => true,
        })
    }

    /// Who has it now.
    pub fn identify(&self, server: &MysqlServer) -> Result<(Who, Scope), MysqlError> {
        let known = match (server.guards.desk, self) {
            (_, Self::Vouched(who, scope)) => return Ok((who.clone(), scope.clone())),
            (None, _) => return Ok((Who::ANYBODY, Scope::ALL)),
            (Some(authenticator), Self::Nothing) => authenticator.identify_scoped(None),
            (Some(authenticator), Self::Said(token)) => authenticator.identify_scoped(Some(token)),
            (Some(authenticator), Self::Tenant(database, hash)) => authenticator
                .identify_tenant(database, |key| key.hash == *hash)
                .map(|(who, scope, _)| (who, scope)),
            (Some(authenticator), Self::Proven(hash)) => authenticator
                .identify_hash(hash)
                .map(|who| (who, authenticator.scope_of_hash(hash))),
        };
        let ended = "Access denied (this token has expired, or was revoked)";
        known.map_err(|_| MysqlError::of(errors::ACCESS_DENIED, ended))
    }
}

pub(crate) fn check_prepared(is_prepared: bool) -> Result<(), MysqlError> {
    match is_prepared {
        true => Ok(()),
        false => Err(super::error::closing(
            "the token cannot be checked, because its database has no primary that answers",
        )),
    }
}
