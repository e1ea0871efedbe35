//! Whether a new session's transactions are serial or concurrent.

use tidegate_engine::protocol::{Members, Protocol};
use tidegate_node::config::Transactions;

/// See the module's head.
#[derive(Clone)]
pub struct DefaultTransactions {
    /// The value of `sql.transactions`, unless that is `auto`.
    pub chosen: Option<Transactions>,
    /// The other members of the cluster.
    pub members: Members,
}

impl Default for DefaultTransactions {
    fn default() -> Self {
        Self {
            chosen: None,
            members: Members::none(),
        }
    }
}

impl DefaultTransactions {
    /// A SQLite program does not expect a conflict after BEGIN IMMEDIATE.
    pub(crate) fn of_hrana(&self) -> Transactions {
        self.chosen.unwrap_or(Transactions::Serial)
    }

    /// Any member may become the primary, and one of release 0.5.0 does not keep concurrent reads repeatable.
    pub fn of_mysql(&self) -> Transactions {
        self.chosen
            .unwrap_or(match self.members.lowest() >= Protocol::V6 {
                true => Transactions::Concurrent,
                false => Transactions::Serial,
            })
    }
}
