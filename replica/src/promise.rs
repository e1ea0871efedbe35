//! What a member of a managed cluster has promised: to hold nothing any more for an epoch older
//! than this.
//!
//! Before a new primary is chosen, each member that answers makes this promise and then says how
//! far it is. For that to be worth something no acknowledgement may leave afterwards for the old
//! epoch: its primary would answer a client, and the new one might lack the write. So the stream
//! asks here before each word that carries a position, and the handshake carries the promise, so
//! that an older source turns this node away.
//!
//! A member that promises stores it durably first, raises it here, and only then reads how far the
//! node is; a node that acknowledges has applied first and looks here last. So of two that run at
//! once either the acknowledgement is not sent or the position covers it.
//!
//! A member also quarantines nothing for a primary whose history it has not compared with its own. The address that it
//! dials may by now belong to a history that must give way.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::watch;

use crate::ids::Epoch;

/// See the module's head. Clones are the same promise; the default binds to nothing, as in
/// static mode.
#[derive(Debug, Clone, Default)]
pub struct Promise {
    epoch: Arc<AtomicU64>,
    /// The epoch of the latest primary that was compared. It is `None` where no control plane compares any.
    compared: watch::Sender<Option<Epoch>>,
}

impl Promise {
    /// Nothing is held for older epochs than this.
    pub fn epoch(&self) -> Epoch {
        Epoch::new(self.epoch.load(Ordering::SeqCst))
    }

    /// Promises. Never takes anything back.
    pub fn raise(&self, epoch: Epoch) {
        self.epoch.fetch_max(epoch.get(), Ordering::SeqCst);
    }

    /// Notes that the primary of this epoch is on this member's history, and records every loss that this member knows of.
    pub fn note_compared(&self, epoch: Epoch) {
        self.compared.send_if_modified(|latest| {
            let is_later = *latest < Some(epoch);
            *latest = Some(epoch).max(*latest);
            is_later
        });
    }

    /// Returns whether a control plane compares the primaries.
    pub(crate) fn needs_comparison(&self) -> bool {
        self.compared.borrow().is_some()
    }

    /// Waits until the primary of this epoch is the latest that was compared.
    pub(crate) async fn compared(&self, epoch: Epoch) {
        let mut latest = self.compared.subscribe();
        latest.wait_for(|it| *it == Some(epoch)).await.ok();
    }
}
