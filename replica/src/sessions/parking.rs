//! An idle forwarded session parks its named locks, so that its database may close.
//!
//! Its stream stays open, and ends if the locks do. The replica therefore need not know about the parking.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::exits::Purpose;
use tidegate_engine::session::ParkedLocks;
use tidegate_engine::{Engine, Session};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// A session parks its locks when it has been idle for this long.
pub(super) const PARK_AFTER: Duration = Duration::from_millis(500);
const CHECK_EVERY: Duration = Duration::from_millis(100);
/// A call waits so many times for its database to open, and then gives the locks up.
const OPENINGS_MAX: usize = 12;

/// This keeps a resource until it is dropped.
pub type Kept = Box<dyn Send + Sync>;
/// This yields a hold on the database, and a token that is cancelled when the database closes.
pub type Opening<'a> = Pin<Box<dyn Future<Output = Option<(Kept, CancellationToken)>> + Send + 'a>>;

/// The owner of a named database adds this to the extensions of a `Session` request, as an `Arc<dyn Reopen>`.
pub trait Reopen: Send + Sync {
    /// Returns false after a change of role, a move or a drop.
    fn is_served(&self) -> bool;
    /// Accounts for a socket that outlasts the opening, if the node can spare one.
    fn reserve_socket(&self) -> Option<Kept>;
    /// Opens the database for one call.
    fn open(&self) -> Opening<'_>;
}

/// Dropping this releases the locks.
pub(super) struct Parked {
    locks: ParkedLocks,
    owner: Arc<dyn Reopen>,
    engine: watch::Receiver<Option<Arc<Engine>>>,
    _socket: Kept,
}

impl Parked {
    /// Takes the named locks out of a session that holds nothing else.
    pub(super) fn take(
        session: &mut Session,
        owner: Option<Arc<dyn Reopen>>,
        engine: watch::Receiver<Option<Arc<Engine>>>,
    ) -> Option<Self> {
        let owner = owner?;
        let socket = owner.reserve_socket()?;
        Some(Self {
            locks: session.park_locks()?,
            owner,
            engine,
            _socket: socket,
        })
    }

    fn engine(&self) -> Option<Arc<Engine>> {
        self.engine.borrow().clone()
    }

    fn is_in_force(&self) -> bool {
        self.owner.is_served() && self.engine().is_none_or(|it| it.has_parked(&self.locks))
    }

    /// Returns when the locks have ended.
    pub(super) async fn lost(&mut self) {
        while self.is_in_force() {
            tokio::time::sleep(CHECK_EVERY).await;
        }
    }

    /// Gives the locks to a new session, unless they have ended. The token is that of its [`Opening`].
    pub(super) async fn resume(self) -> Option<(Session, CancellationToken)> {
        let owner = self.owner.clone();
        for _ in 0..OPENINGS_MAX {
            let opened = owner.open().await;
            if !self.is_in_force() {
                break;
            }
            if let Some((_hold, stop)) = opened {
                let engine = self.engine()?;
                engine.store().permit(Purpose::Client).ok()?;
                let mut session = engine.session();
                return session.resume_locks(self.locks).then_some((session, stop));
            }
            tokio::time::sleep(CHECK_EVERY).await;
        }
        None
    }
}
