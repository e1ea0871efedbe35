//! Any node gets the keyring of a name from the primary of its home.

use std::sync::Weak;

use tidegate_access::auth::tenants::{Directory, Keyring, Lookup};

use super::Routing;
use crate::model::account::Seal;
use crate::model::error::{Result, not_ready};
use crate::model::name::Name;
use crate::peers::messages::ANSWER_MAX;
use crate::peers::shard_messages::Call;

/// The authenticator outlives the databases, and must not keep them.
pub(crate) struct Homes(pub Weak<Routing>);

impl Directory for Homes {
    fn look_up(&self, database: &str) -> Lookup {
        let (routing, name) = (self.0.upgrade(), Name::parse(database).ok());
        // Another spelling would give one token a second user name.
        let name = name.filter(|it| it.as_str() == database);
        Box::pin(async move {
            let routing = routing?;
            match name {
                Some(name) if routing.host.is_enabled() => routing.keyring(name).await.ok(),
                _ => Some(Keyring::default()),
            }
        })
    }

    fn has_revoked_jwts(&self, database: &str) -> Option<bool> {
        let routing = self.0.upgrade()?;
        if !routing.host.is_enabled() || routing.catalog.is_default(database) {
            return Some(false);
        }
        let Ok(name) = Name::parse(database) else {
            return Some(false);
        };
        let view = routing.host.view();
        let has_revoked = view
            .accounts
            .get(&name)
            .is_some_and(|it| it.jwt_not_before.is_some());
        let has_all_names = view.revision > 0 && view.map.own.is_none();
        (has_revoked || has_all_names || view.named(&name).is_some()).then_some(has_revoked)
    }
}

impl Routing {
    async fn keyring(&self, name: Name) -> Result<Keyring> {
        let is_here = self.host.view().map.holds(&name);
        let route = match is_here {
            true if self.host.leads() => return self.own_keyring(&name).await,
            true => self.route_to_primary()?,
            false => self.route_to(&self.search(&name).await?.home.shard).await?,
        };
        self.call_at::<Keyring>(&route, Call::Keyring(name), ANSWER_MAX)
            .await
    }

    /// Answers on the primary of the name's home, while that has its lease.
    pub(crate) async fn own_keyring(&self, name: &Name) -> Result<Keyring> {
        self.catalog.refresh().await?;
        let term = self.host.term();
        let view = self.host.view();
        view.check_trusted()?;
        if term.leading.is_none() || view.term != Some(term.number) || !view.map.holds(name) {
            return Err(not_ready(format!("database `{name}` is changing its primary")).into());
        }
        let mut keyring = Keyring::default();
        if let Some(account) = view.accounts.get(name) {
            let seal = Seal::new(&term, view.map.home(name).number);
            let enabled = account.tokens.iter().filter(|it| it.is_enabled(seal));
            keyring.keys = enabled.map(|it| it.key.clone()).collect();
            keyring.jwt_not_before = account.jwt_not_before;
        }
        Ok(keyring)
    }
}
