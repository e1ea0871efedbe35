//! Publishes the state of the control plane in the node's status.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tidegate_node::status::{ControlStatus, MemberStatus, Reason, Role, State};
use tokio_util::sync::CancellationToken;

use super::Control;

/// It is told this often at least; a change of the primary at once.
const PERIOD: Duration = Duration::from_millis(500);

/// Keeps the status until this node stops.
pub(super) async fn run(control: Arc<Control>, stop: CancellationToken) -> Result<(), Infallible> {
    let mut state = control.state.clone();
    loop {
        control.tell().await;
        tokio::select! {
            () = tokio::time::sleep(PERIOD) => {}
            changed = state.changed() => if changed.is_err() { stop.cancelled().await },
            () = stop.cancelled() => return Ok(()),
        }
    }
}

impl Control {
    async fn tell(&self) {
        let Ok(members) = self.members().await else {
            return tidegate_engine::overlap::pause(true);
        };
        tidegate_engine::overlap::pause(super::membership::is_paused(&members.records));
        let (agreed, is_removed) = (self.latest(), *self.removed.borrow());
        let leader = self.raft.metrics().borrow().current_leader;
        let leader = leader.filter(|leader| *leader != self.id || self.coordinates());
        let named = |id| members.all.get(&id).map(|member| member.name.clone());
        let mut told: Vec<MemberStatus> = members
            .all
            .iter()
            .filter(|(id, _)| !(is_removed && **id == self.id))
            .map(|(id, member)| MemberStatus {
                node: member.name.clone(),
                url: self.url(member),
                is_witness: member.is_witness,
                votes: members.agreed.rests_on(*id),
                coordinates: leader == Some(*id),
                leads: agreed.primary == Some(*id),
                in_sync: agreed.in_sync.contains(id),
                probed: None,
            })
            .collect();
        told.sort_by(|a, b| a.node.cmp(&b.node));
        let (leads, asked) = (agreed.primary == Some(self.id), self.asked());
        let withheld = self.withheld().or_else(|| self.unlisted());
        self.parts.status.send_modify(|status| {
            status.epoch = status.epoch.max(agreed.epoch);
            if let Some(primary) = agreed.primary {
                status.primary = named(primary);
            }
            status.control = Some(ControlStatus {
                epoch: agreed.epoch,
                members: told,
                withheld,
                lease: leads.then(|| self.parts.lease.clone()),
                waits_for_only: (leads && agreed.is_lowered(asked)).then_some(agreed.ack),
                asked,
                ack: agreed.ack,
            });
            if self.is_witness() {
                status.role = Role::Witness;
                let (state, reason, detail) = match leader {
                    Some(_) if members.agreed.rests_on(self.id) => {
                        (State::Ready, Reason::None, "votes, and holds no rows")
                    }
                    // An operator who waits for it may take the next member away.
                    Some(_) => (State::CatchingUp, Reason::None, "is joining"),
                    None => (
                        State::CatchingUp,
                        Reason::Network,
                        "the cluster has no coordinator",
                    ),
                };
                (status.state, status.reason) = (state, reason);
                detail.clone_into(&mut status.detail);
            }
        });
    }
}
