//! What `FLUSH TABLES WITH READ LOCK` is for a token that only reads: one snapshot for all its dump connections.
//!
//! A dump tool takes the lock, begins a snapshot on each of its connections, and unlocks. Such a token must not stop
//! writers, and the engine cannot open a snapshot of an earlier moment. So the lock opens one, and those connections
//! take turns in it.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_front::session::Session as RowSession;
use tidegate_mysql_dialect::Definitions;
use tokio::sync::Semaphore;

/// The name of a token.
type Token = Option<Arc<str>>;

/// An open read transaction, which ends with its last user.
pub(super) struct SharedSnapshot {
    pub(super) reader: Arc<tokio::sync::Mutex<Reader>>,
    /// The tables as they are in it.
    pub(super) definitions: Arc<Definitions>,
    pub(super) taken: Instant,
    pub(super) level: tidegate_engine::Freshness,
}

/// The session of a shared snapshot.
pub(super) struct Reader {
    pub(super) rows: RowSession,
    pub(super) last_read: Instant,
}

/// One connection's use of that session.
pub(super) type Turn = tokio::sync::OwnedMutexGuard<Reader>;

impl SharedSnapshot {
    /// True when nobody has read in it for this long.
    pub(super) fn has_idled(&self, time: Duration) -> bool {
        (self.reader.try_lock()).is_ok_and(|reader| reader.last_read.elapsed() >= time)
    }
}

/// While one of these exists, further connections of its token join the snapshot.
pub(super) struct Offer(pub(super) Arc<SharedSnapshot>);

/// The offers of all tokens on this node.
#[derive(Default)]
pub(super) struct SharedSnapshots(Mutex<HashMap<Token, Weak<Offer>>>);

impl SharedSnapshots {
    pub(super) fn find(&self, token: &Token) -> Option<Arc<Offer>> {
        self.0.lock().get(token)?.upgrade()
    }

    /// Offers a snapshot in the place of `ended`, unless another connection has been faster.
    pub(super) fn offer(
        &self,
        token: &Token,
        snapshot: SharedSnapshot,
        ended: Option<&Arc<Offer>>,
    ) -> Arc<Offer> {
        let mut all = self.0.lock();
        all.retain(|_, offer| offer.strong_count() > 0);
        let other = all.get(token).and_then(Weak::upgrade);
        let other = other.filter(|other| ended.is_none_or(|ended| !Arc::ptr_eq(ended, other)));
        let offer = other.unwrap_or_else(|| Arc::new(Offer(Arc::new(snapshot))));
        all.insert(token.clone(), Arc::downgrade(&offer));
        offer
    }
}

/// What a connection has from `FLUSH TABLES WITH READ LOCK`.
pub(super) enum ReadLock {
    /// Nobody else writes.
    Held,
    Offered(Arc<Offer>),
}

/// The snapshots of all connections. They leave a part of `sql.transactions_max` to other transactions.
#[derive(Default)]
pub(crate) struct Snapshots {
    /// Those that last between statements, and those for one statement.
    pub slots: OnceLock<[Arc<Semaphore>; 2]>,
}
