//! `tidegate converge` for named databases.
//!
//! The replica does the work and judges it. Its primary passes the request on with the inventory, because a copy that
//! cannot be opened has no stream.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_node::status::Role;
use tidegate_node::status::replication_status::told;
use tidegate_replica::follower::state::Phase;
use tidegate_replica::proof::{PassReport, Verdict};

use super::Replication;
use crate::model::error::{Result, not_enabled, not_ready, unknown};
use crate::model::ledger::{Fault, Finding, Found, Inspection, Ledger, stops};
use crate::model::name::{Id, random};
use crate::peers::messages::{ANSWER_MAX, Question};

const LOOK_EVERY: Duration = Duration::from_millis(50);
const TELL_EVERY: Duration = Duration::from_millis(500);
/// So many faults fit into a message.
const FAULTS_MAX: usize = 50;
/// So many bytes of table names fit into a message. The empty name stands for the others.
const NAMES_BYTES_MAX: usize = 64 << 10;
/// A pass that was requested has begun after this time, or is requested again.
const ASK_EVERY: Duration = Duration::from_millis(200);
/// A check or a repair of one database that has failed so often is given up.
const FAILURES_MAX: u64 = 5;
/// The queue gets so long to compare a database, and a second more for each 16 MiB.
const QUEUED_MAX: Duration = Duration::from_secs(5);

impl Replication {
    /// Has one database or all compared anew: on the primary by every replica, and on a replica by itself. Gives the
    /// number for [`Self::findings`].
    pub(crate) fn inspect(self: &Arc<Self>, only: Option<Id>, repairs: bool) -> Result<u64> {
        if !self.host.is_enabled() {
            return Err(not_enabled());
        }
        // Exact as a number of JSON.
        let asked = Inspection {
            number: random() >> 16,
            only,
            repairs,
        };
        let (status, now) = (
            self.host.parts().frontend.status.borrow().clone(),
            Instant::now(),
        );
        if status.role == Role::Replica {
            self.take_on(asked, None);
            return Ok(asked.number);
        }
        let mut ledger = self.host.ledger();
        let members = status
            .control
            .iter()
            .flat_map(|it| &it.members)
            .filter(|it| !it.is_witness)
            .map(|it| &it.node);
        let linked = ledger
            .replicas
            .all
            .values()
            .filter(|it| it.is_linked(now))
            .map(|it| &it.node);
        // A recovery by hand leaves slots of former members.
        let nodes = status
            .replicas
            .iter()
            .filter(|_| status.control.is_none())
            .map(|it| &it.node)
            .chain(members)
            .chain(linked);
        let nodes = nodes
            .filter(|node| **node != status.node)
            .cloned()
            .collect();
        ledger.inspections.begin(asked, nodes, now);
        self.host.news().raise();
        Ok(asked.number)
    }

    /// What each replica has found so far. `None` if the request is not known here.
    pub(crate) fn findings(&self, number: u64, only: Option<Id>) -> Option<Vec<(String, Finding)>> {
        self.host
            .ledger()
            .inspections
            .findings(number, only, Instant::now())
    }

    pub(crate) fn differing_tables(&self, number: u64, node: &str) -> Option<Vec<String>> {
        self.host.ledger().inspections.differing(number, node)
    }

    pub(crate) fn differing_copies(&self) -> Vec<(Id, String)> {
        let (leads, ledger) = (self.host.term().leading.is_some(), self.host.ledger());
        if !leads {
            let own = ledger
                .faults
                .iter()
                .filter(|(id, it)| awaits_repair(it) && ledger.upstream.offers(**id));
            return own
                .map(|(id, _)| (*id, self.host.parts().node.to_string()))
                .collect();
        }
        let mut all = Vec::new();
        for replica in ledger.replicas.all.values() {
            let is_stopped = |id: &&Id| {
                replica
                    .mirror
                    .get(**id)
                    .fault
                    .as_ref()
                    .is_some_and(awaits_repair)
            };
            all.extend(
                replica
                    .wrong
                    .iter()
                    .filter(is_stopped)
                    .map(|id| (*id, replica.node.clone())),
            );
        }
        all
    }

    /// On a replica: does it, and keeps the primary at this address informed.
    pub(super) fn take_on(self: &Arc<Self>, asked: Inspection, url: Option<&str>) {
        let (this, url, began) = (self.clone(), url.map(str::to_owned), Instant::now());
        if !self.host.ledger().inspections.begin(
            asked,
            vec![self.host.parts().node.to_string()],
            began,
        ) {
            return;
        }
        let upstream = self.host.ledger().upstream.term;
        self.host.spawn_until_stop("database inspection", async move {
            let is_lost = |it: &Ledger| (it.upstream.url.is_none() || it.upstream.term != upstream).then_some(());
            let tell = |finding| {
                let differing = asked.only.and_then(|id| this.differing_since(id, began));
                this.tell(asked.number, url.as_deref(), Found { finding, differing })
            };
            let report = async {
                while tell(this.finding(asked.only, began)).await {
                    tokio::time::sleep(TELL_EVERY).await;
                }
            };
            let outcome = tokio::select! {
                outcome = this.examine(asked, began) => outcome,
                () = this.host.until(is_lost) => Err(not_ready("the primary does not answer, or has changed").into()),
                () = report => return,
            };
            let finding = outcome.unwrap_or_else(|error| Finding { problem: Some(error.message), ..this.finding(asked.only, began) });
            tell(Finding { has_ended: true, ..finding }).await;
        });
    }

    /// False if nobody waits for it any more.
    async fn tell(&self, number: u64, url: Option<&str>, found: Found) -> bool {
        if let Some(url) = url {
            let question = Question::Found(number, found.clone());
            self.host
                .peers()
                .ask::<bool>(url, question, ANSWER_MAX)
                .await
                .ok();
        }
        self.note_found(number, self.host.parts().node.as_str(), found)
    }

    async fn examine(&self, asked: Inspection, began: Instant) -> Result<Finding> {
        if asked.repairs {
            // The catalog comes first.
            let mut faults = self.host.ledger().faults.clone();
            faults.retain(|id, it| awaits_repair(it) && asked.only.is_none_or(|only| only == *id));
            for id in faults.into_keys() {
                self.repair(id).await;
            }
        }
        // Every database that was live at the request is known afterwards.
        self.catalog.refresh().await?;
        if let Some(id) = asked.only {
            self.decide(id, began).await?;
            self.compare_diverged(id, began).await;
        } else {
            self.decide_all(began).await;
        }
        Ok(self.finding(asked.only, began))
    }

    /// Compares one database until it has a verdict, or has failed too often.
    async fn decide(&self, id: Id, began: Instant) -> Result<()> {
        for _ in 0..FAILURES_MAX {
            if !self.host.view().admits(id) {
                return Err(unknown(self.catalog.label(id)).into());
            }
            if is_decided(&self.host.ledger(), id, began) {
                break;
            }
            self.verify(id).await;
        }
        Ok(())
    }

    /// The queue of checks never gives up. So a database that stays at its front is tried here, and then left undecided.
    async fn decide_all(&self, began: Instant) {
        self.verify_all();
        let (mut tried, mut front) = (HashSet::new(), (None, began));
        loop {
            let next = {
                let ledger = self.host.ledger();
                let mut ids = ledger.checks.iter().map(|(_, id)| id);
                ids.find(|id| !tried.contains(id) && !is_decided(&ledger, *id, began))
            };
            let Some(id) = next else { return };
            if front.0 != next {
                front = (next, Instant::now());
            } else if front.1.elapsed()
                > QUEUED_MAX + Duration::from_secs(self.host.files().bytes(id) >> 24)
            {
                self.decide(id, began).await.ok();
                tried.insert(id);
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// Compares a copy that was already known to be diverged, because more of its tables may differ by now.
    async fn compare_diverged(&self, id: Id, began: Instant) -> Option<()> {
        let is_due = || {
            let is_known = self.differing_since(id, began).is_some();
            let ledger = self.host.ledger();
            !is_known
                && ledger.upstream.offers(id)
                && matches!(ledger.faults.get(&id), Some(Fault::Diverged(_)))
        };
        let database = is_due().then(|| self.local.get(id))?;
        let _stream = database.stream().await.ok()?;
        let follower = database.follower.borrow().clone()?;
        let failures = follower.state.borrow().failures;
        while is_due() && follower.state.has_changed().is_ok() {
            let now = follower.state.borrow().clone();
            let last = now.proof.last.filter(|it| is_since(it, began));
            if now.failures > failures + FAILURES_MAX
                || last
                    .as_ref()
                    .is_some_and(|it| it.verdict != Verdict::Diverged)
            {
                break;
            }
            if last.is_none() && now.phase == Phase::Following && now.proof.running.is_none() {
                follower.request_pass("operator");
            }
            tokio::time::sleep(ASK_EVERY).await;
        }
        Some(())
    }

    /// Returns the tables that differ, if a pass has found a difference since then.
    fn differing_since(&self, id: Id, began: Instant) -> Option<Vec<String>> {
        let report = self.host.ledger().checks.proof(id).diverged;
        let mut tables = told(&report.filter(|it| is_since(it, began))?).differing;
        let mut bytes = 0;
        let excess = tables.iter().position(|name| {
            bytes += name.len();
            bytes > NAMES_BYTES_MAX
        });
        if let Some(first) = excess {
            tables.truncate(first);
            tables.push(String::new());
        }
        Some(tables)
    }

    /// Returns when the new copy has been compared, or cannot be made. Its fault tells which.
    async fn repair(&self, id: Id) -> Option<()> {
        let database = self.local.get(id);
        let _stream = database.stream().await.ok()?;
        let follower = database.follower.borrow().clone()?;
        let before = follower.state.borrow().clone();
        if !self.host.ledger().upstream.offers(id) || !follower.request_repair("operator") {
            return None;
        }
        while follower.state.has_changed().is_ok() {
            tokio::time::sleep(LOOK_EVERY).await;
            let now = follower.state.borrow().clone();
            let is_copied = (now.repairs, now.snapshots) != (before.repairs, before.snapshots);
            let differs_again = is_copied
                && now.proof.diverged.is_some()
                && now.proof.passes.diverged > before.proof.passes.diverged;
            let is_stuck = now.phase == Phase::Forked
                || is_copied
                    && matches!(now.phase, Phase::Stalled | Phase::IoError)
                    && now.failures > before.failures;
            let ledger = self.host.ledger();
            let is_sound = !ledger.faults.contains_key(&id) && ledger.checks.verified(id).is_some();
            if is_sound
                || differs_again
                || is_stuck
                || now.proof.passes.inconclusive > before.proof.passes.inconclusive + FAILURES_MAX
                || now.failures > before.failures + FAILURES_MAX
                || !ledger.upstream.offers(id)
            {
                break;
            }
        }
        Some(())
    }

    fn finding(&self, only: Option<Id>, began: Instant) -> Finding {
        finding_in(&self.host.ledger(), only, began)
    }

    /// Records what a replica has found. Returns false if nobody expects it.
    pub(crate) fn note_found(&self, number: u64, node: &str, found: Found) -> bool {
        let inspections = &mut self.host.ledger().inspections;
        inspections.note_found(number, node, found, Instant::now())
    }
}

/// A missing or damaged copy is replaced unasked.
fn awaits_repair(fault: &Fault) -> bool {
    stops(fault) && !fault.is_damage()
}

fn is_since(pass: &PassReport, began: Instant) -> bool {
    pass.ended >= began + pass.took
}

fn is_equal(ledger: &Ledger, id: Id, began: Instant) -> bool {
    ledger.checks.verified(id) >= Some(began) && !ledger.faults.contains_key(&id)
}

/// Waiting longer would not change its verdict.
fn is_decided(ledger: &Ledger, id: Id, began: Instant) -> bool {
    is_equal(ledger, id, began)
        || ledger.faults.get(&id).is_some_and(awaits_repair)
        || ledger.upstream.mirror.get(id).fault.is_some()
}

fn finding_in(ledger: &Ledger, only: Option<Id>, began: Instant) -> Finding {
    let ids = only.map_or_else(
        || ledger.checks.iter().map(|(_, id)| id).collect(),
        |id| vec![id],
    );
    let (equal, others): (Vec<Id>, Vec<Id>) =
        ids.iter().partition(|id| is_equal(ledger, **id, began));
    let own = ledger
        .faults
        .iter()
        .filter(|(_, it)| stops(it))
        .map(|(id, it)| (*id, it.clone()));
    let lost = ledger.upstream.lost().filter(|(id, _)| others.contains(id));
    let lost = lost.map(|(id, it)| (id, Fault::Missing(format!("the primary's copy is {it}"))));
    Finding {
        equal: equal.iter().filter(|id| **id != Id::CATALOG).count(),
        others: others.len(),
        faults: own
            .chain(lost)
            .filter(|(id, _)| only.is_none_or(|only| only == *id))
            .take(FAULTS_MAX)
            .collect(),
        ..Finding::default()
    }
}
