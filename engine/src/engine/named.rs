//! What a node with named databases asks of their engines, and of that of `default`.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tokio::sync::watch;

use super::Engine;
use crate::error::Result;
use crate::fence::Fence;
use crate::log::meta;
use crate::session::ParkedLocks;
use crate::tenant::Tenant;

/// An engine that has found itself idle is closed within this time.
const CLOSING_MAX: Duration = Duration::from_secs(60);

impl Engine {
    /// The named database that it serves; `None` for `default`.
    pub fn tenant(&self) -> Option<&Arc<Tenant>> {
        self.shared.tenant.as_ref()
    }

    /// Log lines within it name the database, unless that is `default`.
    pub fn span(&self) -> tracing::Span {
        self.tenant()
            .map_or_else(tracing::Span::none, |it| it.span())
    }

    /// Of `default`: true once its cluster has named databases.
    pub fn has_databases(&self) -> watch::Receiver<bool> {
        self.shared.has_databases.subscribe()
    }

    /// Records that durably. Earlier releases do not open the directory afterwards. Blocks.
    pub fn enable_databases(&self) -> Result<()> {
        if !*self.shared.has_databases.borrow() {
            self.with_permit(|connection| {
                connection.in_transaction(|it| meta::set_has_databases(it, true))
            })?;
            self.shared.has_databases.send_replace(true);
        }
        Ok(())
    }

    /// For other engines to [obey](Self::obey).
    pub fn own_fence(&self) -> Fence {
        self.shared.fence.clone()
    }

    /// From now on it is fenced with the engine of that fence, and answers nothing once that one has closed.
    pub fn obey(&self, fence: Fence) {
        self.shared.node_fence.get_or_init(|| fence);
    }

    /// Accepts writes without a new epoch record. The newest one must be this process's, and of the present epoch.
    pub fn resume_primary(&self) -> Result<()> {
        self.check_schema()?;
        self.accept_writes(self.shared.store.capturing(false)?)
    }

    /// True when [`Self::fatal`] is due to panics. The storage is sound then.
    pub fn has_panicked(&self) -> bool {
        self.shared.has_panicked()
    }

    /// Returns the number of its checkpoints, after each of which its file may have another size.
    pub fn checkpoints(&self) -> u64 {
        let counters = &self.shared.counters;
        counters.checkpoints_complete.load(Ordering::Relaxed)
    }

    /// It has a write, a transaction, a lock or a compaction.
    pub fn is_busy(&self) -> bool {
        self.must_stay_open() || self.shared.locks.is_used()
    }

    /// True if these locks are in force in this engine.
    pub fn has_parked(&self, locks: &ParkedLocks) -> bool {
        locks.parking.is_in(&self.shared.locks)
    }

    /// It [is busy](Self::is_busy) with more than parked locks, which outlast an idle closing.
    pub fn must_stay_open(&self) -> bool {
        let shared = &self.shared;
        self.owes_answers()
            || shared.transactions.len() > 0
            || !shared.locks.is_at_rest()
            || self.is_compacting()
    }

    /// Lets no write and no transaction begin any more. False, and nothing changes, if it [must stay open](Self::must_stay_open).
    pub fn wind_down_if_idle(&self, why: &str) -> bool {
        let fence = &self.shared.fence;
        fence.wind_down(Some((why.to_owned(), Instant::now() + CLOSING_MAX)));
        let is_busy = self.must_stay_open();
        if is_busy {
            fence.wind_down(None);
        } else if let Some(tenant) = self.tenant() {
            tenant.locks.leave(&self.shared.locks);
        }
        !is_busy
    }
}
