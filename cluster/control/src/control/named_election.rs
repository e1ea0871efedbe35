//! An election without an in-sync set, in a cluster with named databases.
//!
//! The ballot compares only `default`. At the first election, and when an operator accepts a loss, that says nothing of
//! the other databases. So they are compared too, and the winner begins alone in the set.

use super::ballot::Ballot;
use super::state::Grant;
use super::{Control, Members};
use crate::named::summary;

impl Control {
    /// The grant, or one for another of the members that are level in `default`.
    pub(super) async fn with_all_databases(
        &self,
        ballot: &Ballot,
        members: &Members,
        grant: Grant,
    ) -> Result<Grant, String> {
        let Some(named) = self
            .named
            .get()
            .filter(|_| ballot.state.epoch == 0 || ballot.accepts_loss)
        else {
            return Ok(grant);
        };
        let spoken = ballot.answers.iter().filter(|(_, it)| it.holding.is_some());
        let nodes = spoken.filter_map(|(id, _)| members.all.get(id));
        let shortfalls = named
            .compare(nodes.map(|it| (it.name.clone(), self.url(it))).collect())
            .await?;
        let name = |id| ballot.candidates.get(&id).map_or("", String::as_str);
        let lacks = |id| shortfalls.get(name(id)).map_or(&[][..], Vec::as_slice);
        let mut level = std::iter::once(grant.primary).chain(grant.in_sync.iter().copied());
        let primary = match level.find(|id| lacks(*id).is_empty()) {
            Some(complete) => complete,
            None => {
                let loss = format!(
                    "{} would lose: {}",
                    name(grant.primary),
                    summary(lacks(grant.primary))
                );
                if !ballot.accepts_loss {
                    return Err(format!(
                        "no member is ahead in all databases. {loss}. To accept that, run `tidegate promote \
                         --accept-loss any` on it"
                    ));
                }
                tracing::warn!("an operator has accepted the loss. {loss}");
                grant.primary
            }
        };
        Ok(Grant {
            primary,
            in_sync: [primary].into(),
            ..grant
        })
    }
}
