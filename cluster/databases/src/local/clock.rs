//! One clock serves all open databases. It wakes only those that have something due, so an idle one costs no task
//! (ADR 463).

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_node::status::{MemberStatus, Role, State};

use super::LocalCopies;

/// The clock looks at the databases this often.
pub(super) const TICK: Duration = Duration::from_millis(500);

/// What open databases must learn of their node, although nothing tells them.
#[derive(PartialEq)]
struct Outline {
    role: Role,
    state: State,
    epoch: u64,
    primary: Option<String>,
    draining: bool,
    /// The epoch and the members of a managed cluster.
    control: Option<(u64, Vec<MemberStatus>)>,
    /// On the primary: whether each replica reports.
    linked: Vec<bool>,
}

impl LocalCopies {
    /// Runs until the databases stop.
    pub(crate) async fn keep_time(self: Arc<Self>) {
        self.has_resident.notified().await;
        let (mut before, mut outline) = (Instant::now(), self.outline());
        loop {
            tokio::time::sleep(TICK).await;
            if std::mem::replace(&mut outline, self.outline()) != outline {
                self.host.stir().raise();
            }
            let round = std::mem::replace(&mut before, Instant::now())..before;
            for database in self.resident() {
                if database.is_due(&round) {
                    database.demand.wake.notify_one();
                }
            }
        }
    }

    fn outline(&self) -> Outline {
        let linked = {
            let (ledger, now) = (self.host.ledger(), Instant::now());
            let replicas = ledger.replicas.all.values();
            replicas.map(|it| it.is_linked(now)).collect()
        };
        let status = self.host.parts().frontend.status.borrow();
        Outline {
            role: status.role,
            state: status.state,
            epoch: status.epoch,
            primary: status.primary.clone(),
            draining: status.draining,
            control: (status.control.as_ref()).map(|it| (it.epoch, it.members.clone())),
            linked,
        }
    }
}
