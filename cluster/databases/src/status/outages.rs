//! Finds the named databases that refuse all requests, or all writes, because of faulty copies.

use std::collections::BTreeMap;
use std::time::Instant;

use tidegate_engine::damage::stalls_archive;

use super::Reports;
use crate::model::name::Id;
use crate::model::records::State;

const UNUSABLE: &str = "refuses all requests: the primary's copy cannot be used";
const TOO_FEW: &str = "refuses writes: fewer replicas have a sound copy than cluster.ack requires";
const UNARCHIVED: &str = "refuses writes: damage has stalled its archive";

impl Reports {
    /// Lists them with what they refuse. A replica knows only of those that its primary cannot use.
    pub(crate) fn unavailable(&self) -> Vec<(Id, &'static str)> {
        let mut found = match self.host.term().leading {
            Some(leading) => self.unavailable_on_primary(leading.ack),
            None => {
                let ledger = self.host.ledger();
                let lost = ledger.upstream.lost().map(|(id, _)| id);
                lost.filter(|id| ledger.upstream.mirror.get(*id).head().is_none())
                    .map(|id| (id, UNUSABLE))
                    .collect()
            }
        };
        let view = self.host.view();
        found.retain(|id, _| *id == Id::CATALOG || view.state(*id) == Some(State::Live));
        found.into_iter().collect()
    }

    fn unavailable_on_primary(&self, ack: usize) -> BTreeMap<Id, &'static str> {
        let (ledger, now) = (self.host.ledger(), Instant::now());
        let wrong = ledger.replicas.all.values().flat_map(|it| &it.wrong);
        let short = wrong.filter(|id| ledger.replicas.available(**id, now) < ack);
        let mut found = BTreeMap::from_iter(short.map(|id| (*id, TOO_FEW)));
        let mut alone = Vec::new();
        for &id in ledger.faults.keys() {
            if ledger.own.get(id).head().is_none() {
                found.insert(id, UNUSABLE);
            } else if ledger.replicas.available(id, now) == 0 {
                alone.push(id);
            }
        }
        drop(ledger);
        let is_archived = self.host.parts().config.backup.is_some();
        alone.retain(|id| is_archived && stalls_archive(&self.host.files().dir(*id)));
        found.extend(alone.into_iter().map(|id| (id, UNARCHIVED)));
        found
    }
}
