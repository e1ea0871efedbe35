//! Starts the passes that check and repair `default`, and remembers them under the ids that operators follow.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;
use tidegate_node::bodies::checks::{CheckStarted, CheckedNode, Findings};
use tidegate_node::bodies::status::Status;
use tidegate_node::convergence::{KEPT_MAX, Passes};
use tidegate_node::status::{NodeStatus, Role, State};
use tidegate_replica::follower::FollowerHandle;
use tidegate_replica::ids::NodeId;
use tidegate_replica::source::followers::Followers;

use crate::admin::Admin;

/// The latest checks, the newest first.
#[derive(Clone, Default)]
pub(super) struct Checks(Arc<Mutex<VecDeque<Check>>>);

struct Check {
    id: u64,
    passes: Passes,
    /// What was answered when the check had ended.
    outcome: Option<Findings>,
}

impl Checks {
    /// Runs `start`, and adds an id to its answer if it has started a pass.
    pub(super) fn begin(
        &self,
        read: fn(&CheckStarted, Instant) -> Passes,
        start: impl FnOnce() -> CheckStarted,
    ) -> Result<CheckStarted, getrandom::Error> {
        // The id is random so that none from before a restart is known, and short so that it is exact in JSON.
        let id = getrandom::u64()? >> 16;
        let (asked, mut started) = (Instant::now(), start());
        let passes = read(&started, asked);
        if passes.is_empty() {
            return Ok(started);
        }
        started.id = Some(id);
        let mut all = self.0.lock();
        all.truncate(KEPT_MAX - 1);
        all.push_front(Check {
            id,
            passes,
            outcome: None,
        });
        Ok(started)
    }

    pub(super) fn judge(&self, id: u64, status: &Status) -> Option<Findings> {
        let mut all = self.0.lock();
        let check = all.iter_mut().find(|it| it.id == id)?;
        let outcome = check.outcome.take();
        let verdicts = outcome.unwrap_or_else(|| check.passes.judge(status, Instant::now()));
        check.outcome = verdicts.ended.then(|| verdicts.clone());
        Some(verdicts)
    }
}

impl Admin {
    /// Returns the replicas that were found different or have stalled.
    pub(super) fn in_need_of_repair(&self) -> Vec<String> {
        let replicas = self.status.borrow().replica_list().into_iter();
        let faulty = replicas.filter(|it| it.state == State::Diverged || it.is_stalled());
        faulty.map(|it| it.node).collect()
    }

    /// Starts a pass of every attached replica, or of this one. The answer names them with the number of passes that had
    /// ended before, so that the caller knows a new one.
    pub(crate) fn start_check(&self) -> CheckStarted {
        let asked = |follower: &FollowerHandle| follower.request_pass("operator");
        // A stalled replica begins no pass, but it must get a verdict.
        self.start(asked, |followers| {
            [followers.begin_pass(None), followers.stalled()].concat()
        })
    }

    /// A replica repairs itself, whichever nodes are named.
    pub(crate) fn start_repair(&self, nodes: &[String]) -> CheckStarted {
        let asked = |follower: &FollowerHandle| follower.request_repair("operator");
        self.start(asked, |followers| {
            let nodes = nodes.iter().filter_map(|node| NodeId::new(node).ok());
            nodes
                .flat_map(|node| followers.begin_repair(Some(&node)))
                .collect()
        })
    }

    fn start(
        &self,
        of_replica: impl FnOnce(&FollowerHandle) -> bool,
        of_primary: impl FnOnce(&Followers) -> Vec<NodeId>,
    ) -> CheckStarted {
        let status = self.status.borrow().clone();
        let follower = self.follower.borrow().clone();
        let passes_before = self.passes_before(&status);
        let started: Vec<String> = match (status.role, &follower) {
            (Role::Replica, Some(follower)) if of_replica(follower) => vec![status.node.clone()],
            (Role::Replica, _) => Vec::new(),
            _ => of_primary(&self.followers)
                .iter()
                .map(ToString::to_string)
                .collect(),
        };
        answer(&status, passes_before, &started)
    }

    /// Counts each replica's passes, with the one under way: that may have compared already what was changed since.
    fn passes_before(&self, status: &NodeStatus) -> BTreeMap<String, u64> {
        let shown = status.replica_list().into_iter();
        let mut counts = BTreeMap::from_iter(shown.map(|it| {
            (
                it.node,
                it.passes.ended() + u64::from(it.pass_rows.is_some()),
            )
        }));
        // The status of a primary lags behind its streams.
        if status.role != Role::Replica {
            for (node, it) in self.followers.status().borrow().iter() {
                if let Some(count) = counts.get_mut(node.as_str()) {
                    *count = it.passes.ended() + u64::from(it.pass.is_some());
                }
            }
        }
        counts
    }
}

fn answer(
    status: &NodeStatus,
    mut passes_before: BTreeMap<String, u64>,
    started: &[String],
) -> CheckStarted {
    // The status may not show a replica that has just attached.
    for name in started {
        passes_before.entry(name.clone()).or_default();
    }
    let nodes =
        Vec::from_iter(
            passes_before
                .into_iter()
                .map(|(node, passes_before)| CheckedNode {
                    started: started.contains(&node),
                    node,
                    passes_before,
                }),
        );
    CheckStarted {
        role: Some(status.role),
        epoch: Some(status.epoch),
        nodes: Some(nodes),
        ..CheckStarted::default()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_replica_that_the_status_lacks_is_waited_for() {
        let nodes = answer(
            &NodeStatus::starting("n1", "c"),
            BTreeMap::new(),
            &["n2".to_owned()],
        )
        .nodes;
        assert_eq!(
            json!(nodes),
            json!([{"node": "n2", "started": true, "passes_before": 0}])
        );
    }
}
