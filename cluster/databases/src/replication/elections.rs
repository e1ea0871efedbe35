//! The control plane asks these questions about the named databases.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Instant;

use futures_util::future::{join_all, try_join_all};
use tidegate_control::control::full_set::{Awaited, Seen};
use tidegate_control::control::quorum::MemberId;
use tidegate_control::named::{Extent, Later, NamedDatabases, Shortfalls, Written};
use tidegate_engine::Engine;

use super::Replication;
use crate::local::database::Database;
use crate::model::ledger::{Entry, Fault, Ledger, Mark, absent};
use crate::model::name::Id;
use crate::model::records::State;

impl Replication {
    /// Returns the catalog's fault, which concerns the whole node. The copy of any other database abstains.
    pub(super) fn first_fault(&self) -> Option<(Id, Fault)> {
        self.find_fault(|_, id, _| id == Id::CATALOG)
    }

    /// Describes the catalog's fault, or with `of_any` that of any live database.
    fn describe_fault(&self, of_any: bool) -> Option<String> {
        // One that the primary had lost too must not stop every election. A member that has it keeps it.
        let (id, fault) = self.find_fault(|ledger, id, fault| {
            id == Id::CATALOG
                || of_any
                    && !(matches!(fault, Fault::Missing(_)) && ledger.upstream.faulty.contains(&id))
        })?;
        Some(format!(
            "database {} is {fault}",
            self.host.view().label(id)
        ))
    }

    /// Returns the first fault that `counts`, of the catalog or of a live database.
    fn find_fault(&self, counts: impl Fn(&Ledger, Id, &Fault) -> bool) -> Option<(Id, Fault)> {
        let (view, ledger) = (self.host.view(), self.host.ledger());
        let live = ledger
            .faults
            .iter()
            .filter(|(id, _)| view.state(**id) == Some(State::Live));
        let no_catalog = ledger
            .own
            .get(Id::CATALOG)
            .mark
            .is_none()
            .then(|| (Id::CATALOG, absent()));
        live.map(|(id, fault)| (*id, fault.clone()))
            .chain(no_catalog)
            .find(|(id, fault)| counts(&ledger, *id, fault))
    }

    /// A line for each database in which another node is ahead.
    fn shortfall<'a>(
        &self,
        own: &HashMap<Id, Entry>,
        others: impl Iterator<Item = (&'a str, &'a HashMap<Id, Entry>)>,
    ) -> Vec<String> {
        let mut farthest: HashMap<Id, (Mark, &str)> = HashMap::new();
        for (node, entries) in others {
            for (id, mark) in entries
                .iter()
                .filter_map(|(id, it)| Some((*id, it.head()?)))
            {
                let known = farthest.entry(id).or_insert((mark, node));
                *known = (mark, node).max(*known);
            }
        }
        let view = self.host.view();
        farthest.retain(|id, _| view.state(*id).is_none_or(State::has_files));
        let line = |(id, (mark, node)): (Id, (Mark, &str))| match own.get(&id).and_then(Entry::head)
        {
            None => Some(format!(
                "{}: everything ({node} is at {})",
                view.label(id),
                mark.seq
            )),
            Some(at) => (at < mark).then(|| {
                format!(
                    "{}: {} changes ({node} is at {})",
                    view.label(id),
                    mark.seq.saturating_sub(at.seq).max(1),
                    mark.seq
                )
            }),
        };
        let mut lines: Vec<String> = farthest.into_iter().filter_map(line).collect();
        lines.sort();
        lines
    }
}

impl NamedDatabases for Replication {
    fn is_ready(&self) -> bool {
        // A switch back to this node would take a database out of service.
        let lacking = self.find_fault(|ledger, id, _| ledger.upstream.offers(id));
        lacking.is_none() && !matches!(self.readiness(), Some(Err(_)))
    }

    fn is_enabled(&self) -> bool {
        self.host.is_enabled()
    }

    fn wait_for(&self, epoch: u64, awaited: Awaited) {
        let ledger = &mut *self.host.ledger();
        if ledger
            .replicas
            .wait_for(epoch, awaited, &ledger.own, Instant::now())
        {
            self.host.stir().raise();
            self.host.progress().raise();
        }
    }

    fn replicas(&self) -> Vec<Seen> {
        // Only members can have the head of what the primary has lost, so nobody may join without a note.
        let held_by_member = self.find_fault(|Ledger { replicas, .. }, id, _| {
            let mut members = replicas
                .awaited
                .members
                .iter()
                .map(|it| replicas.all.get(it));
            id == Id::CATALOG
                && members.any(|it| {
                    it.is_none_or(|it| !it.mirror.is_complete || it.mirror.get(id).mark.is_some())
                })
        });
        let mut seen = self.host.ledger().replicas.seen(Instant::now());
        if held_by_member.is_some() {
            for it in &mut seen {
                it.has_heads = false;
            }
        }
        seen
    }

    fn is_leaving(&self, member: MemberId) -> bool {
        let ledger = self.host.ledger();
        ledger
            .replicas
            .all
            .get(&member)
            .is_some_and(|it| it.is_leaving)
    }

    fn extent(&self) -> Extent {
        let (view, ledger) = (self.host.view(), self.host.ledger());
        let mark = |id: &Id| {
            let mark = ledger.own.get(*id).sound_mark();
            mark.filter(|_| !ledger.own.abstains(*id))
                .unwrap_or_default()
        };
        let (catalog, live) = (mark(&Id::CATALOG), view.live.values().map(mark));
        let (epochs, positions) = live.fold((0, 0), |(epochs, positions), it| {
            (epochs + u128::from(it.epoch), positions + it.seq)
        });
        [
            catalog.epoch,
            catalog.seq,
            (epochs >> 64) as u64,
            epochs as u64,
            positions,
        ]
    }

    fn last_written(&self, epoch: u64, earlier: &[Written]) -> Vec<Written> {
        self.host.ledger().own.last_written(epoch, earlier)
    }

    fn lacks(&self, written: &[Written]) -> bool {
        let (view, ledger) = (self.host.view(), self.host.ledger());
        let is_live = |id| view.state(id).is_none_or(|it| it == State::Live);
        ledger.own.lacks(written, is_live)
    }

    fn unsound(&self) -> Option<String> {
        self.describe_fault(false)
    }

    fn vouch_for(&self, epoch: u64, members: &BTreeSet<MemberId>) {
        self.host.ledger().replicas.vouch_for(epoch, members);
    }

    fn heirs(&self) -> Vec<MemberId> {
        if self.cannot_write().is_some() {
            return Vec::new();
        }
        let (view, ledger) = (self.host.view(), self.host.ledger());
        let mut faulty = Vec::from_iter(ledger.faults.keys().copied());
        faulty.retain(|id| view.state(*id) == Some(State::Live));
        ledger.heirs(&faulty, Instant::now())
    }

    /// Only where the others can do better: a database that is lost everywhere must not stop the rest.
    fn cannot_write(&self) -> Option<String> {
        // A catalog that was read and is still served permits an orderly handover.
        let term = self.host.term_number();
        let is_read = self.host.view().term == Some(term);
        let (id, _) = self
            .first_fault()
            .filter(|(_, it)| !it.is_partial() || !is_read)?;
        let can_take_over = {
            let replicas = &self.host.ledger().replicas;
            let mut members = replicas
                .awaited
                .members
                .iter()
                .filter_map(|member| replicas.all.get(member))
                .peekable();
            members.peek().is_some()
                && members.all(|it| {
                    it.is_linked(Instant::now())
                        && it.verification.is_sound
                        && it.mark(id).is_some()
                })
        };
        self.unsound().filter(|_| can_take_over)
    }

    fn engines(&self) -> Vec<Arc<Engine>> {
        self.local
            .resident()
            .iter()
            .filter_map(|it| it.frontend.engine.get())
            .collect()
    }

    fn is_near(&self, node: &str) -> bool {
        let (ledger, now) = (self.host.ledger(), Instant::now());
        ledger.replicas.seen(now).iter().any(|it| {
            let replica = &ledger.replicas.all[&it.member];
            replica.node == node
                && it.is_near
                && !it.is_unfit
                && ledger.may_succeed(replica, self.host.parts().member != 0, now)
        })
    }

    fn is_level(&self, node: &str) -> bool {
        let head =
            |it: &Arc<Database>| Some((it.id, it.frontend.engine.get()?.head().borrow().seq.get()));
        let heads: Vec<_> = self.local.resident().iter().filter_map(head).collect();
        let waits = self.host.term().leading.is_some_and(|it| it.ack > 0);
        let (view, ledger, now) = (self.host.view(), self.host.ledger(), Instant::now());
        let is_entered = heads
            .iter()
            .all(|(id, seq)| ledger.own.get(*id).mark.is_some_and(|it| it.seq >= *seq));
        let mut found = ledger
            .replicas
            .all
            .iter()
            .filter(|(_, it)| it.node == node && it.is_linked(now) && it.mirror.is_complete);
        // Reads go on, and each first one writes an epoch record, which is no loss.
        is_entered
            && found.any(|(member, it)| {
                // A damaged file may never yield its last commits, which then were not acknowledged.
                let has_acknowledged = waits && ledger.replicas.awaited.members.contains(member);
                it.behind.iter(now).all(|(id, _)| {
                    !matches!(view.state(id), Some(State::Live | State::Dropped))
                        || has_acknowledged && ledger.faults.contains_key(&id)
                        || ledger
                            .replicas
                            .recorded
                            .get(&id)
                            .is_some_and(|(before, after)| {
                                before.is_some()
                                    && it.mark(id) == *before
                                    && ledger.own.get(id).mark == Some(*after)
                            })
                })
            })
    }

    fn compare(&self, nodes: Vec<(String, String)>) -> Later<'_, Result<Shortfalls, String>> {
        Box::pin(async move {
            let all = try_join_all(
                nodes
                    .iter()
                    .map(|(_, url)| self.host.peers().inventory(url)),
            )
            .await;
            let all = all.map_err(|error| {
                format!("the named databases cannot be compared: {}", error.message)
            })?;
            let named = || {
                nodes
                    .iter()
                    .map(|(node, _)| node.as_str())
                    .zip(all.iter().map(|it| &it.entries))
            };
            Ok(named()
                .map(|(node, own)| (node.to_owned(), self.shortfall(own, named())))
                .collect())
        })
    }

    fn promotion_loss(&self) -> Later<'_, Vec<String>> {
        Box::pin(async {
            let peers = self.host.other_nodes();
            let answers = join_all(
                peers
                    .iter()
                    .map(|(_, url)| self.host.peers().inventory(url)),
            )
            .await;
            let (own, last, is_known) = {
                let ledger = self.host.ledger();
                let (own, last) = (
                    ledger.own.iter().map(|(id, it)| (id, it.clone())),
                    &ledger.upstream.mirror,
                );
                (
                    own.collect(),
                    last.entries.clone(),
                    last.is_complete
                        || ledger.replicas.epoch > 0 && ledger.upstream.heard.is_none(),
                )
            };
            let others = peers
                .iter()
                .zip(&answers)
                .filter_map(|((node, _), it)| Some((node.as_str(), &it.as_ref().ok()?.entries)));
            let mut lines = self.shortfall(&own, others.chain([("the primary", &last)]));
            if !is_known && (answers.is_empty() || answers.iter().any(Result::is_err)) {
                lines.push("an unknown amount, because this node has not received the primary's inventory since it started".to_owned());
            }
            lines.extend(self.describe_fault(true));
            lines
        })
    }
}
