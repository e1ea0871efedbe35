//! Whether a node may answer a read from its own copy without asking the primary.

use std::time::Duration;

use tidegate_engine::damage::Kind;
use tidegate_engine::exits::{Condition, Purpose, Ruling};
use tidegate_engine::{Freshness, Lease, Role};
use tidegate_node::exits;
use tidegate_node::status::{self, NodeStatus, State, StatusReceiver};

use super::Forwarder;

/// A replica of a static cluster counts as cut off after this silence.
const SILENCE_MAX: Duration = Duration::from_secs(2);

/// What a node knows of the age of its copies. All its databases share this.
#[derive(Clone)]
pub struct Currency {
    /// While this lasts the node holds every acknowledged write. It never ends on a node that promises no current reads.
    pub lease: Lease,
    /// The node belongs to a static cluster whose primary waits for the replicas that keep pace.
    pub is_awaited: bool,
    /// This is the status of the node, not of a named database.
    pub node: StatusReceiver,
}

/// Why a node must ask the primary before it answers a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Doubt {
    /// Its copy may lack an acknowledged write.
    Old,
    /// Its rows may be wrong.
    Unfit(Condition),
}

impl Doubt {
    /// Returns what a client can do if no primary answers.
    pub(super) fn advice(self) -> String {
        match self {
            Self::Old => {
                "This node's own rows may be old; to read them, ask for the freshness `any`"
                    .to_owned()
            }
            Self::Unfit(condition) => format!(
                "This node {}, so it shows no rows of its own; `tidegate backup --file` saves them",
                condition.words()
            ),
        }
    }
}

impl Forwarder {
    /// Returns why a read that begins now, and asks for this level, cannot rely on this node alone.
    pub(super) fn doubt(&self, level: Freshness) -> Option<Doubt> {
        if !self.is_needed() {
            return (level.is_auto() && self.shortfall().is_some()).then_some(Doubt::Old);
        }
        if let Some(condition) = self.unfit() {
            return Some(Doubt::Unfit(condition));
        }
        (level.is_auto() && !self.is_current()).then_some(Doubt::Old)
    }

    /// Returns whether this node's schema may be too old for such a read, also on a primary that has lost its lease.
    pub fn doubts_schema(&self, level: Freshness) -> bool {
        match self.engine.get().filter(|it| it.role() != Role::Replica) {
            Some(engine) => !engine.options().lease.is_valid(),
            None => self.doubt(level).is_some() || self.engine.is_behind(),
        }
    }

    /// Says why this primary may lack acknowledged writes: it knows of another history, or its log has lost commits.
    pub(super) fn shortfall(&self) -> Option<String> {
        let node = self.currency.node.borrow();
        let has_one = match node.state {
            State::Fenced | State::ConfigConflict => true,
            State::IoError => (self.engine.get().and_then(|it| it.damage()))
                .is_some_and(|it| it.kind == Kind::LostCommits),
            _ => false,
        };
        (has_one && node.role == status::Role::Primary).then(|| node.detail.clone())
    }

    /// Returns what is wrong with the rows of a replica's `default`. A named database has checks of its own.
    fn unfit(&self) -> Option<Condition> {
        match self.engine.is_on_demand() {
            true => None,
            false => exits::condition(&self.status.borrow(), Purpose::Client, Ruling::No),
        }
    }

    fn is_current(&self) -> bool {
        let Currency {
            lease,
            is_awaited,
            node,
        } = &self.currency;
        match lease.left(std::time::Instant::now()) {
            Some(left) => !left.is_zero() && !self.engine.is_outside_lease(),
            None => !(*is_awaited && lags_within_reach(&node.borrow())),
        }
    }

    /// Returns the strictest level that the cluster can give whenever it accepts writes.
    pub(super) fn newest(&self) -> Freshness {
        match &self.currency.node.borrow().control {
            Some(control) if control.ack > 0 && !control.asked.goes_on => Freshness::Linearizable,
            _ => Freshness::WithinMs(0),
        }
    }
}

/// A static primary does not wait for such a replica, but can answer for it.
fn lags_within_reach(status: &NodeStatus) -> bool {
    let lags = matches!(status.state, State::CatchingUp | State::Lagging)
        || status.lag.is_some_and(|it| it.seconds > 1.0);
    let link = status.link.as_ref();
    lags && link.is_some_and(|it| it.attached && it.heartbeat.elapsed() < SILENCE_MAX)
}
