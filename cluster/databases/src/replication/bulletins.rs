//! The primary offers its databases to the replicas, and hears their reports.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_replica::previous_release::Supported;

use super::Replication;
use crate::local::database::Database;
use crate::model::error::{Result, not_ready};
use crate::model::ledger::{Report, member_of};
use crate::model::name::Id;
use crate::model::records::State;
use crate::peers::messages::{Bulletin, Receipt};

/// A replica hears of the heads of active databases this often, and of nothing at least this often.
const HEADS_EVERY: Duration = Duration::from_millis(250);
const HEARTBEAT: Duration = Duration::from_secs(1);

impl Replication {
    /// A database of which this node is the primary.
    pub(crate) fn offered(&self, id: Id) -> Result<Arc<Database>> {
        self.host.leading()?;
        let is_incoming = self.host.view().state(id) == Some(State::Incoming);
        if is_incoming && !self.local.building().contains(&id) {
            return Err(not_ready("this database is arriving from another shard").into());
        }
        self.host
            .mark(id)
            .ok_or_else(|| not_ready("the primary has no copy of this database"))?;
        Ok(self.local.get(id))
    }

    pub(crate) async fn bulletin(&self, node: &str, known: u64, after: u64) -> Result<Bulletin> {
        let mut news = self.host.news().subscribe();
        if self.host.leading()?.0 == known && self.host.ledger().announced <= after {
            let has_moved = self.host.ledger().own.version() > after;
            tokio::time::timeout(
                if has_moved { HEADS_EVERY } else { HEARTBEAT },
                news.changed(),
            )
            .await
            .ok();
        }
        let (term, leading) = self.host.leading()?;
        let trusted_at = {
            let view = self.host.view();
            (view.term == Some(term) && view.check_trusted().is_ok()).then_some(view.revision)
        };
        let ledger = self.host.ledger();
        let page = ledger.own.page(if term == known { after } else { 0 });
        Ok(Bulletin {
            term,
            epoch: leading.epoch,
            is_proven: leading.is_proven,
            trusted_at,
            inspections: ledger.inspections.due(node, Instant::now()),
            page,
            may_abstain: Supported,
            sends_files: Supported,
        })
    }

    pub(crate) fn hear(
        &self,
        term: u64,
        member: u64,
        node: &str,
        report: Report,
        notes: BTreeMap<Id, u64>,
    ) -> Result<Receipt> {
        let (present, leading) = self.host.leading()?;
        let (member, now) = (member_of(member, node), Instant::now());
        let rules = self.rules(&leading);
        let mut guard = self.host.ledger();
        let ledger = &mut *guard;
        let replicas = &mut ledger.replicas;
        if present != term || replicas.epoch != leading.epoch {
            return Err(not_ready("the primary has begun another epoch").into());
        }
        let was_linked = replicas
            .all
            .get(&member)
            .is_some_and(|it| it.is_linked(now));
        let ids = replicas.hear(member, node, report, notes, &ledger.own, now);
        let awaited = &replicas.awaited;
        let could_leave = awaited.candidates.contains(&member)
            || awaited.members.contains(&member) && awaited.members.len() > leading.ack;
        let receipt = Receipt {
            version: replicas.all[&member].mirror.version,
            could_leave,
            ruling: ledger.rule(member, &rules, now),
        };
        let readmitted = ledger.readmit_own(&rules, now);
        drop(guard);
        self.host.erase_notes(readmitted);
        if was_linked {
            self.local.wake(&ids);
        } else {
            self.host.stir().raise();
        }
        self.host.progress().raise();
        self.reported.notify_one();
        Ok(receipt)
    }
}
