//! An election in a cluster with named databases.
//!
//! The ballot compares only `default`. Within an in-sync set that is enough, but the member that is farthest in the other
//! databases is preferred: another's disk may have been restored, or `ack` may be 0. At the first election, and when an
//! operator accepts a loss, there is no such set. Then every database is compared, and the winner begins alone.

use std::collections::BTreeMap;

use super::ballot::Ballot;
use super::preference::Candidacy;
use super::quorum::MemberId;
use super::state::Grant;
use super::{Control, Members};
use crate::named::{Extent, summary};

impl Control {
    /// The grant, or one for another of the members that are level in `default`.
    pub(super) async fn with_all_databases(
        &self,
        ballot: &Ballot,
        members: &Members,
        grant: Grant,
        extents: &BTreeMap<MemberId, Extent>,
        candidacies: &BTreeMap<MemberId, Candidacy>,
    ) -> Result<Grant, String> {
        let Some(named) = self.named.get().filter(|_| !extents.is_empty()) else {
            return Ok(grant);
        };
        if ballot.state.epoch > 0 && !ballot.accepts_loss {
            let rank = |id: &MemberId| {
                (
                    ballot.wanted == Some(*id),
                    extents.get(id),
                    *id == grant.primary,
                    candidacies.get(id).map(Candidacy::rank),
                )
            };
            let primary = grant
                .in_sync
                .iter()
                .copied()
                .max_by_key(rank)
                .unwrap_or(grant.primary);
            return Ok(Grant { primary, ..grant });
        }
        if !ballot.accepts_loss && extents.values().all(|it| *it == Extent::default()) {
            return Err("no member has the catalog of named databases: put the directory `databases` back, or give them up with `tidegate promote --accept-loss any`".to_owned());
        }
        let spoken = ballot.answers.iter().filter(|(_, it)| it.holding.is_some());
        let nodes = spoken.filter_map(|(id, _)| members.all.get(id));
        let nodes: Vec<_> = nodes.map(|it| (it.name.clone(), self.url(it))).collect();
        let named = named.clone();
        let comparing = async move { named.compare(nodes).await };
        let shortfalls = self.on_workers(comparing).await??;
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
