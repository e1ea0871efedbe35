//! What operators and probes are told.

use std::time::{Duration, Instant};

use serde::Serialize;
use tidegate_node::status::replication_status::LagBounds;

use crate::catalog::{Row, State};
use crate::databases::Databases;
use crate::ledger::{Fault, Verification};
use crate::name::Id;

/// A replica that has not heard its primary's inventory for so long is not ready.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// A line of `tidegate db list`.
#[derive(Debug, Clone, Serialize)]
pub struct Listed {
    /// What the catalog says.
    #[serde(flatten)]
    pub row: Row,
    /// Its engine is open on this node.
    pub open: bool,
    /// Of its file here.
    pub bytes: u64,
    /// Its head here.
    pub position: Option<u64>,
    /// What is wrong with this node's copy.
    pub fault: Option<Fault>,
}

impl Databases {
    /// Those that have files, by name.
    pub fn list(&self) -> Vec<Listed> {
        let open: std::collections::HashSet<Id> = self
            .resident()
            .iter()
            .filter(|it| it.frontend.engine.get().is_some())
            .map(|it| it.id)
            .collect();
        let (view, ledger) = (self.host.view.borrow(), self.host.ledger());
        let list = |row: &Row| {
            let entry = ledger.own.get(row.id);
            Listed {
                row: row.clone(),
                open: open.contains(&row.id),
                bytes: entry.bytes,
                position: entry.mark.map(|it| it.seq),
                fault: entry.fault.clone(),
            }
        };
        let mut all: Vec<Listed> = view
            .rows
            .values()
            .filter(|row| row.state != State::Gone)
            .map(list)
            .collect();
        drop((view, ledger));
        all.sort_by(|a, b| (&a.row.name, a.row.dropped_ms).cmp(&(&b.row.name, b.row.dropped_ms)));
        all
    }

    /// Whether the named databases let this node be ready; `None` until they are enabled. It names none of them, because
    /// probes have no token.
    pub fn readiness(&self) -> Option<Result<String, String>> {
        self.is_enabled().then(|| self.judge(Instant::now()))
    }

    /// Has every database verified again: on the primary by all replicas, and on a replica by itself. That is done when
    /// their [`Verification`] shows the number that is returned, and none pending.
    pub fn verify_all(&self) -> u64 {
        let leads = self.host.term().leading.is_some();
        let mut ledger = self.host.ledger();
        if leads {
            ledger.replicas.request += 1;
            self.host.news.send_replace(());
            return ledger.replicas.request;
        }
        ledger.checks.required_after = Some(Instant::now());
        self.chores.notify_waiters();
        ledger.checks.request
    }

    /// On a replica: how far its checks have come.
    pub(crate) fn verification(&self) -> Verification {
        let (is_ready, is_sound) = (
            self.judge(Instant::now()).is_ok(),
            self.first_fault().is_none(),
        );
        let ledger = self.host.ledger();
        let due = ledger
            .checks
            .iter()
            .take_while(|(at, _)| at.is_none() || *at < ledger.checks.required_after);
        let pending = due
            .filter(|(_, id)| !ledger.faults.get(id).is_some_and(stops))
            .count();
        Verification {
            request: ledger.checks.request,
            pending,
            is_ready,
            is_sound,
        }
    }

    fn judge(&self, now: Instant) -> Result<String, String> {
        let term = self.host.term();
        let (view, mut ledger) = (self.host.view.borrow(), self.host.ledger());
        let count = view.live.len();
        if let Some(fault) = ledger.faults.get(&Id::CATALOG) {
            return Err(format!("the catalog is {}", fault.word()));
        }
        if view.term != Some(term.number) {
            return Err("the catalog is not open yet".to_owned());
        }
        if term.leading.is_some() {
            return Ok(format!("this node is the reference for {count}"));
        }
        let upstream = &ledger.upstream;
        if upstream.heard.is_none_or(|heard| now - heard > SILENCE_MAX) {
            return Err(format!(
                "no inventory from the primary: {}",
                upstream.problem.as_deref().unwrap_or("connecting")
            ));
        }
        let stopped = ledger
            .faults
            .iter()
            .filter(|(id, fault)| stops(fault) && view.state(**id) == Some(State::Live))
            .count();
        if stopped > 0 {
            return Err(format!(
                "{stopped} diverged or stalled: see `tidegate db list`"
            ));
        }
        let bounds = LagBounds::default();
        if upstream
            .behind
            .since(Id::CATALOG)
            .is_some_and(|since| now - since > bounds.leave)
        {
            return Err("the catalog is behind the primary's".to_owned());
        }
        // What the primary has lost cannot be compared.
        let checks = || {
            ledger
                .checks
                .iter()
                .filter(|(_, id)| upstream.mirror.get(*id).fault.is_none())
        };
        if checks()
            .find_map(|(at, _)| at)
            .is_some_and(|at| now - at > bounds.proof_age_max)
        {
            return Err("the oldest verification has expired".to_owned());
        }
        let verified = count.saturating_sub(checks().take_while(|(at, _)| at.is_none()).count());
        let text = format!("{verified} of {count} verified");
        let knows_all = upstream.mirror.is_complete
            && upstream.behind.since(Id::CATALOG).is_none()
            && upstream
                .mirror
                .get(Id::CATALOG)
                .mark
                .is_some_and(|it| it.seq <= view.position);
        let passes = knows_all && checks().next().is_some_and(|(at, _)| at.is_some());
        ledger.checks.has_passed |= passes;
        if ledger.checks.has_passed {
            Ok(text)
        } else {
            Err(text)
        }
    }
}

/// Only an operator ends it.
fn stops(fault: &Fault) -> bool {
    !matches!(fault, Fault::Missing(_))
}
