//! A name that is taken over without a move keeps its suspension and its revocation of JWTs.

use std::collections::BTreeMap;

use tidegate_backup::copy::off_thread;

use super::Membership;
use crate::archive::offline::Archived;
use crate::model::account::Account;
use crate::model::entry::Entry;
use crate::model::error::Result;
use crate::model::name::Name;
use crate::model::records::ROWS_MAX;
use crate::model::term::Term;
use crate::model::view::View;
use crate::peers::shard_messages::Call;
use crate::routing::primaries::{COMMIT_MAX, Route};

type Accounts = BTreeMap<Name, Account>;

impl Membership {
    /// Commits the strictest of the copies that this shard, the others and an archive have, because their order is
    /// unknown. A retired shard has lost nothing, so its word on the access is final.
    pub(super) async fn inherit_restrictions(
        &self,
        term: &Term,
        names: Vec<Name>,
        routes: &[Route],
        removed: Option<&Name>,
    ) -> Result<()> {
        let mut archived = match removed {
            Some(shard) if !names.is_empty() => self.archived_accounts(shard).await,
            _ => Accounts::new(),
        };
        for part in names.chunks(ROWS_MAX) {
            let mut found =
                Accounts::from_iter(part.iter().filter_map(|it| archived.remove_entry(it)));
            let mut retired = Accounts::new();
            for route in routes {
                for (name, account) in self.restrictions_at(route, part).await? {
                    found.entry(name.clone()).or_default().restrict_as(&account);
                    if removed == Some(&route.shard) {
                        retired.insert(name, account);
                    }
                }
            }
            if changes(&self.host.view(), &found, &retired).is_empty() {
                continue;
            }
            self.catalog
                .enter(term, move |view| Ok(changes(view, &found, &retired)))
                .await?;
        }
        Ok(())
    }

    async fn restrictions_at(&self, route: &Route, names: &[Name]) -> Result<Vec<(Name, Account)>> {
        let call = Call::Restrictions(names.to_vec());
        self.routing
            .call_at::<Vec<(Name, Account)>>(route, call, COMMIT_MAX)
            .await
    }

    /// Answers with this shard's accounts of these names, without their tokens.
    pub(crate) fn restrictions(
        &self,
        term: &Term,
        names: Vec<Name>,
    ) -> Result<Vec<(Name, Account)>> {
        self.catalog.read_settled(term, |view| {
            let known = names.into_iter().filter_map(|name| {
                let mut account = Account::default();
                account.restrict_as(view.accounts.get(&name)?);
                Some((name, account))
            });
            known.collect()
        })
    }

    /// Returns the accounts in the archived catalog of a lost shard.
    pub(super) async fn archived_accounts(&self, shard: &Name) -> Accounts {
        let cluster = self
            .host
            .view()
            .map
            .shards
            .get(shard)
            .map(|it| it.cluster.value.clone());
        let Some((config, cluster)) = self.host.parts().config.backup.clone().zip(cluster) else {
            return Accounts::new();
        };
        let archives = self.archives.clone();
        let read = off_thread(move || {
            Archived::read(&archives.destination(&config)?, &cluster)?
                .map_or(Ok(Accounts::new()), |it| it.accounts())
        })
        .await;
        if let Err(error) = &read {
            tracing::warn!(%shard, %error, "its archived accounts cannot be read: repeat suspensions and revocations");
        }
        read.unwrap_or_default()
    }
}

fn changes(view: &View, found: &Accounts, retired: &Accounts) -> Vec<Entry> {
    let changed = found.iter().filter_map(|(name, other)| {
        let before = view.accounts.get(name).cloned().unwrap_or_default();
        let mut account = before.clone();
        account.restrict_as(other);
        account.access = retired.get(name).map_or(account.access, |it| it.access);
        (account != before).then(|| Entry::Account(name.clone(), account))
    });
    changed.collect()
}
