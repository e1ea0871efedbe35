//! What happens when rows differ: who agrees with whom, and whose rows may overwrite the others (ADR 376).
//!
//! Any data node takes an operator's call. It asks the primary, which alone knows all replicas. Rows flow only from the
//! primary, so a replica that is named as the source becomes the primary first.

mod agreement;
mod checking;
mod findings;
mod handover;
mod passes;
mod peers;
mod routes;
mod source;

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tidegate_databases::{Databases, Hold};
use tidegate_engine::Engine;
use tidegate_replica::follower::FollowerHandle;

pub(crate) use routes::router;

use crate::admin::Admin;
pub(crate) use crate::scrub::LocalCopy as Target;
use tidegate_node::status::{NodeStatus, Role};

/// Progress is looked at this often.
const PERIOD: Duration = Duration::from_millis(50);

/// No repair is waited for longer than a day.
const REPAIR_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// The error is a sentence for the operator.
type Result<T> = std::result::Result<T, String>;

/// One node's part in comparing and repairing. It has no state of its own.
#[derive(Clone)]
pub(crate) struct Repairs {
    /// That of `default`.
    pub admin: Arc<Admin>,
    pub databases: Arc<Databases>,
}

/// The databases that a call concerns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Scope {
    One(Target),
    /// The named databases and the catalog.
    Named,
    All,
}

/// This node's open copy of a database.
struct Open {
    engine: Arc<Engine>,
    follower: Option<FollowerHandle>,
    hold: Option<Hold>,
}

impl Scope {
    fn covers(self, target: Target) -> bool {
        match self {
            Self::One(only) => only == target,
            Self::Named => target != Target::Default,
            Self::All => true,
        }
    }
}

impl Repairs {
    fn status(&self) -> NodeStatus {
        self.admin.status.borrow().clone()
    }

    fn node(&self) -> String {
        self.admin.status.borrow().node.clone()
    }

    fn is_primary(&self) -> bool {
        self.admin.status.borrow().role == Role::Primary
    }

    fn label(&self, target: Target) -> String {
        target.label(&self.databases)
    }

    /// A replica catches up while the copy is held.
    async fn open(&self, target: Target) -> Result<Open> {
        let (engine, follower, hold) = match target {
            Target::Default => {
                let follower = self.admin.follower.borrow().clone();
                (self.admin.engine.get(), follower, None)
            }
            Target::Named(id) => {
                let database = self.databases.local_copy(id);
                let hold = database.stream().await.map_err(|error| error.message)?;
                let follower = database.follower.borrow().clone();
                (database.frontend.engine.get(), follower, Some(hold))
            }
        };
        let closed = || {
            format!(
                "{} has closed `{}`; try again",
                self.node(),
                self.label(target)
            )
        };
        Ok(Open {
            engine: engine.ok_or_else(closed)?,
            follower,
            hold,
        })
    }
}

/// Waits for a condition at most so long, and returns whether it holds.
async fn until(at_most: Duration, holds: impl Fn() -> bool) -> bool {
    let began = std::time::Instant::now();
    while !holds() && began.elapsed() < at_most {
        tokio::time::sleep(PERIOD).await;
    }
    holds()
}

/// Joins names as in a sentence.
fn listed(names: &[String]) -> String {
    match names {
        [first @ .., last] if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => names.concat(),
    }
}
