//! The consistency checks that a repair runs for itself, and what earlier ones have found.

use std::collections::BTreeSet;
use std::time::Instant;

use tidegate_node::bodies::checks::Finding;
use tidegate_node::convergence::{Passes, TRIES_MAX};
use tidegate_node::status::{State, Verdict};

use super::findings::findings;
use super::{PERIOD, Repairs, Result, Scope, Target};

impl Repairs {
    /// Returns the copies that are known to be diverged or stalled, with their nodes. A replica knows only its own.
    pub(super) fn differing(&self) -> BTreeSet<(Target, String)> {
        let status = self.status();
        let diverged = status.replica_list().into_iter().filter(|it| {
            let verdict = it.proof.as_ref().map(|proof| proof.verdict);
            it.state == State::Diverged || verdict == Some(Verdict::Diverged) || it.is_stalled()
        });
        let stalled = status.stalled.is_some().then(|| status.node.clone());
        let default = diverged.map(|it| it.node).chain(stalled);
        let named = self.databases.differing_copies().into_iter();
        let named = named.map(|(id, node)| (Target::Named(id), node));
        named
            .chain(default.map(|node| (Target::Default, node)))
            .collect()
    }

    /// Returns the databases of which such a copy is known.
    pub(super) fn differing_in(&self, scope: Scope) -> BTreeSet<Target> {
        let all = self.differing().into_iter().map(|(target, _)| target);
        all.filter(|target| scope.covers(*target)).collect()
    }

    /// Returns the replicas whose copies count. A static cluster cannot tell one that is away from one that is gone.
    pub(super) fn voters(&self) -> BTreeSet<String> {
        let status = self.status();
        let mut all: BTreeSet<String> = match status.control {
            Some(control) => {
                let with_rows = control.members.into_iter().filter(|it| !it.is_witness);
                with_rows.map(|it| it.node).collect()
            }
            None => {
                let replicas = status.replicas.into_iter();
                let attached = replicas.filter(|it| it.state != State::Disconnected);
                let peers = status.peers.into_iter().filter(|it| it.reachable);
                (attached.map(|it| it.node))
                    .chain(peers.filter_map(|it| it.node))
                    .chain(self.differing().into_iter().map(|(_, node)| node))
                    .collect()
            }
        };
        all.remove(&status.node);
        all
    }

    /// Compares all replicas with this primary, or this replica with its source.
    pub(super) async fn check(&self, scope: Scope) -> Result<Vec<Finding>> {
        let mut verdicts = Vec::new();
        if scope.covers(Target::Default) {
            let asked = Instant::now();
            let passes = Passes::of_check(&self.admin.start_check(), asked);
            verdicts = self.await_passes(passes).await;
        }
        verdicts.extend(self.inspect(scope, false).await?);
        Ok(verdicts)
    }

    /// Does the same, and repeats an inconclusive check.
    pub(super) async fn check_patiently(&self, scope: Scope) -> Result<Vec<Finding>> {
        for _ in 1..TRIES_MAX {
            let verdicts = self.check(scope).await?;
            if verdicts
                .iter()
                .all(|it| it.verdict != Verdict::Inconclusive)
            {
                return Ok(verdicts);
            }
        }
        self.check(scope).await
    }

    pub(super) async fn await_passes(&self, passes: Passes) -> Vec<Finding> {
        loop {
            let found = passes.judge(&self.status().body(), Instant::now());
            if found.ended {
                return found.nodes;
            }
            tokio::time::sleep(PERIOD).await;
        }
    }

    /// Checks or repairs the named databases of a scope.
    pub(super) async fn inspect(&self, scope: Scope, repairs: bool) -> Result<Vec<Finding>> {
        let only = match scope {
            Scope::One(Target::Named(id)) => Some(id),
            Scope::Named | Scope::All if self.databases.is_enabled() => None,
            _ => return Ok(Vec::new()),
        };
        let started = self.databases.inspect(only, repairs);
        let number = started.map_err(|error| error.message)?;
        loop {
            let found = findings(&self.databases, number, only)
                .ok_or("too many other checks have been started; try again")?;
            if found.ended {
                return Ok(found.nodes);
            }
            tokio::time::sleep(PERIOD).await;
        }
    }
}
