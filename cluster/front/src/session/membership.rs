//! A node outside its cluster runs no statement. One that has not joined yet would answer from an empty database, and
//! one that was removed from frozen rows.

use std::convert::Infallible;
use std::sync::Arc;

use tidegate_engine::ErrorCode;
use tidegate_engine::exits::Purpose;
use tidegate_node::exits;
use tidegate_node::status::{NodeStatus, State};
use tokio_util::sync::CancellationToken;

use super::{Forwarder, Session, not_ready};
use crate::error::WireError;

impl Forwarder {
    /// True on a node that its managed cluster does not list: it was removed, or is not added yet.
    pub fn is_removed(&self) -> bool {
        is_removed(&self.status.borrow())
    }

    /// An error on a node that must not answer from its database.
    pub fn require_database(&self) -> Result<(), WireError> {
        let refusal = {
            let status = self.status.borrow();
            if is_removed(&status) {
                WireError::new(
                    ErrorCode::NotReady,
                    format!(
                        "{} is not a member of the cluster: it was removed, or has not been added yet. Nothing was \
                         run; connect to another node",
                        status.node
                    ),
                )
            } else if status.state != State::Ready && self.hides_edit(&status) {
                return Err(WireError::new(
                    ErrorCode::NotReady,
                    "another program has changed this node's database. Nothing was run; see `tidegate status`",
                ));
            } else if has_no_data(&status) || self.awaits_first_batch(&status) {
                not_ready("this node has not copied the primary's data yet")
            } else {
                return Ok(());
            }
        };
        // The status of a node that has just become the primary may be behind.
        if self.is_needed() {
            Err(refusal)
        } else {
            Ok(())
        }
    }

    /// Cancelled when this node is removed, and from the start while it is. Connections then close, so that their clients
    /// go to another node.
    pub fn removal(&self) -> CancellationToken {
        self.removal.lock().child_token()
    }

    /// Keeps [`Self::removal`] until the node stops. Connections do not watch the status, which changes with each batch.
    pub async fn watch_membership(self: Arc<Self>) -> Result<(), Infallible> {
        let mut status = self.status.clone();
        let watching = async {
            while status.wait_for(is_removed).await.is_ok() {
                self.removal.lock().cancel();
                if status.wait_for(|status| !is_removed(status)).await.is_err() {
                    break;
                }
                *self.removal.lock() = CancellationToken::new();
            }
            std::future::pending::<()>().await;
        };
        self.stopping.run_until_cancelled(watching).await;
        Ok(())
    }

    /// A new replica takes over the cluster's id before it has any of its rows. The status may be behind the engine.
    fn awaits_first_batch(&self, status: &NodeStatus) -> bool {
        status.head.seq == 0
            && status.primary_head.is_some_and(|head| head.seq > 0)
            && (self.engine.get()).is_some_and(|engine| engine.head().borrow().seq.get() == 0)
    }

    /// Other damage fails the reads that meet it, but an edited file would give wrong rows.
    fn hides_edit(&self, status: &NodeStatus) -> bool {
        (self.engine.get()).is_some_and(|it| exits::hides_edit(status, &it, Purpose::Client))
    }

    fn has_databases(&self) -> bool {
        (self.engine.get()).is_some_and(|engine| *engine.has_databases().borrow())
    }
}

impl Session {
    /// [`Forwarder::require_database`], except that an open transaction may end.
    pub(super) fn require_database(&self) -> Result<(), WireError> {
        match &self.forwarder {
            Some(way) if self.is_autocommit() => way.require_database().and_then(|()| {
                match self.began_empty && way.has_databases() {
                    true => Err(WireError::new(
                        ErrorCode::StreamLost,
                        "this node has joined its cluster since the stream began. Nothing was run; open a new stream",
                    )),
                    false => Ok(()),
                }
            }),
            _ => Ok(()),
        }
    }

    /// A node without data takes `default` for its own. If it then joins a later shard, that one's `default` is no client's.
    pub(crate) fn end_if_it_joins_databases(&mut self) {
        let is_empty = |way: &Arc<Forwarder>| has_no_data(&way.status.borrow()) && way.is_needed();
        self.began_empty = self.forwarder.as_ref().is_some_and(is_empty);
    }
}

pub(super) fn is_removed(status: &NodeStatus) -> bool {
    status.control.as_ref().is_some_and(|control| {
        !control.members.is_empty()
            && control
                .members
                .iter()
                .all(|member| member.node != status.node)
    })
}

/// A restored or imported database belongs to no cluster either, but its rows are its own, and conflict with a primary's.
fn has_no_data(status: &NodeStatus) -> bool {
    status.cluster_id.is_empty() && status.head.seq == 0 && status.state != State::ConfigConflict
}
