//! These methods decide whether the named databases let this node be ready.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tidegate_node::status::replication_status::LagBounds;

use super::Replication;
use crate::model::ledger::{Verification, stops};
use crate::model::name::Id;
use crate::model::records::State;

/// A replica that has not heard its primary's inventory for so long is not ready.
const SILENCE_MAX: Duration = Duration::from_secs(5);

impl Replication {
    /// Whether the named databases let this node be ready; `None` until they are enabled. It names none of them, because
    /// probes have no token.
    pub(crate) fn readiness(&self) -> Option<Result<String, String>> {
        self.host.is_enabled().then(|| self.judge(Instant::now()))
    }

    /// On a replica: how far its checks have come.
    pub(super) fn verification(&self) -> Verification {
        let (is_ready, is_sound) = (
            self.judge(Instant::now()).is_ok(),
            self.first_fault().is_none(),
        );
        let ledger = self.host.ledger();
        let oldest = ledger.checks.iter().find(|(_, id)| {
            !ledger.faults.get(id).is_some_and(stops)
                && ledger.upstream.mirror.get(*id).fault.is_none()
        });
        Verification {
            oldest: oldest.and_then(|(at, _)| Some(at?.elapsed())),

            is_ready,
            is_sound,
        }
    }

    /// On a replica: [`Self::readiness`] as of the last word of its primary.
    pub(crate) fn readiness_when_heard(&self) -> Option<Result<String, String>> {
        let heard = self.host.ledger().upstream.heard;
        heard.map(|at| self.judge(at))
    }

    fn judge(&self, now: Instant) -> Result<String, String> {
        let term = self.host.term();
        let (view, mut ledger) = (self.host.view(), self.host.ledger());
        let count = view.live.len();
        if let Some(fault) = ledger.faults.get(&Id::CATALOG)
            && !(fault.is_partial() && term.leading.is_some())
        {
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
        // No read is answered from such a copy. A new member first copies everything.
        let excuses = self.has_bulletin.load(Ordering::Acquire);
        let is_excused = |id: &Id| {
            excuses
                && (ledger.own.abstains(*id)
                    || ledger.faults.get(id).is_some_and(|it| !it.is_absence()))
        };
        let stopped = ledger
            .faults
            .iter()
            .filter(|(id, fault)| {
                stops(fault) && !is_excused(id) && view.state(**id) == Some(State::Live)
            })
            .count();
        if stopped > 0 {
            return Err(format!(
                "{stopped} damaged, diverged or stalled: see `tidegate db list --local`"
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
        // Without a copy this node cannot even forward its statements.
        let is_lacking = |id: &Id| {
            !is_excused(id)
                && view.state(*id) == Some(State::Live)
                && upstream
                    .behind
                    .since(*id)
                    .is_some_and(|since| now - since > bounds.leave)
        };
        if ledger.faults.keys().any(is_lacking) {
            return Err("a database is missing here, and is being copied".to_owned());
        }
        // What the primary has lost cannot be compared.
        let checks = || {
            ledger
                .checks
                .iter()
                .filter(|(_, id)| upstream.mirror.get(*id).fault.is_none() && !is_excused(id))
        };
        if checks()
            .find_map(|(at, _)| at)
            .is_some_and(|at| now - at > bounds.proof_age_max)
        {
            return Err("the oldest verification has expired".to_owned());
        }
        let verified = count.saturating_sub(
            ledger
                .checks
                .iter()
                .take_while(|(at, _)| at.is_none())
                .count(),
        );
        let text = format!("{verified} of {count} verified");
        let knows_all = upstream.mirror.is_complete
            && upstream.behind.since(Id::CATALOG).is_none()
            && upstream
                .mirror
                .get(Id::CATALOG)
                .mark
                .is_some_and(|it| it.seq <= view.position);
        let passes = knows_all
            && checks().next().map_or(
                upstream.feeds(Id::CATALOG) && upstream.faulty.contains(&Id::CATALOG),
                |(at, _)| at.is_some(),
            );
        ledger.checks.has_passed |= passes;
        if ledger.checks.has_passed {
            Ok(text)
        } else {
            Err(text)
        }
    }
}
