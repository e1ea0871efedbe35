//! A replica's connection to the primary, and its pool of idle forwarded sessions.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tidegate_engine::ErrorCode;
use tidegate_engine::protocol::Members;
use tidegate_engine::{Lease, Params, Role, Seq};
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::StatusReceiver;
use tidegate_proto::peer::v1::SessionKill;
use tidegate_proto::peer::v1::replication_client::ReplicationClient;
use tidegate_replica::dial;
use tidegate_replica::follower::SourceAddress;
use tidegate_replica::sessions::remote_session::{CallError, OpenError, RemoteSession};
use tidegate_replica::settings::Settings;
use tidegate_replica::wire::{Call, Terms};
use tokio_util::sync::CancellationToken;
use tonic::transport::Channel;

use super::DefaultTransactions;
use super::currency::Currency;
use super::handover::Gap;
use super::not_ready;
use super::samples::Samples;
use crate::error::WireError;
use crate::position::Position;

/// For a call under way when its primary is replaced, or this node stops. A frozen primary would never answer.
const TIME_TO_ANSWER: Duration = Duration::from_secs(1);

/// Bounds of forwarding.
#[derive(Debug, Clone, Copy)]
pub struct ForwardLimits {
    /// The primary must have opened a session within this time.
    pub open_deadline: Duration,
    /// A statement must be answered within this time. The primary's own limits (a wait for
    /// the write lock, the statement's time) end before; a dead connection is noticed by pings.
    pub answer_deadline: Duration,
    /// The same for a script.
    pub script_deadline: Duration,
    /// An answer waits this long for this node to apply what it stands for.
    pub applied_wait: Duration,
    /// Open sessions kept for the next statement; more are closed.
    pub idle_sessions_max: usize,
}

impl Default for ForwardLimits {
    fn default() -> Self {
        Self {
            open_deadline: Duration::from_secs(5),
            answer_deadline: Duration::from_secs(120),
            script_deadline: Duration::from_secs(600),
            applied_wait: Duration::from_secs(5),
            idle_sessions_max: 32,
        }
    }
}

/// The address of a primary, and the [generation](Settings::generation) of connections to it.
type Destination = (String, u64);

/// The way to the primary, shared by all sessions of a replica. When another node becomes the
/// primary, new sessions go there; those that hold a transaction end with the old one.
pub struct Forwarder {
    primary: SourceAddress,
    node: String,
    pub(super) status: StatusReceiver,
    pub(super) engine: EngineSlot,
    settings: Settings,
    pub(super) limits: ForwardLimits,
    pub(crate) transactions: DefaultTransactions,
    pub currency: Currency,
    /// This node stops, and applies nothing more.
    pub(super) stopping: CancellationToken,
    pub(super) gap: Mutex<Option<Gap>>,
    pub(super) samples: Samples,
    /// The latest in which a position was waited for.
    awaited_epoch: AtomicU64,
    /// See [`Self::removal`].
    pub(super) removal: Mutex<CancellationToken>,
    client: tokio::sync::Mutex<Option<(Destination, ReplicationClient<Channel>)>>,
    /// Open, and between two calls, with the address of the primary that has them.
    idle: Mutex<Vec<(String, RemoteSession)>>,
    /// Each session whose transaction is open at the primary holds a clone.
    pub(super) open_transactions: Arc<()>,
}

impl Forwarder {
    /// To the primary whose peer address this tells, from the node of this name.
    pub fn new(
        primary: SourceAddress,
        node: String,
        status: StatusReceiver,
        engine: EngineSlot,
        settings: Settings,
        limits: ForwardLimits,
        stopping: CancellationToken,
    ) -> Self {
        Self {
            primary,
            node,
            currency: Currency {
                lease: Lease::unlimited(),
                is_awaited: false,
                node: status.clone(),
            },
            status,
            engine,
            settings,
            limits,
            transactions: DefaultTransactions::default(),
            stopping,
            client: tokio::sync::Mutex::default(),
            idle: Mutex::default(),
            open_transactions: Arc::default(),
            gap: Mutex::default(),
            samples: Samples::default(),
            awaited_epoch: AtomicU64::default(),
            removal: Mutex::default(),
        }
    }

    /// The same for sessions that begin with these transactions.
    #[must_use]
    pub fn with_transactions(self, transactions: DefaultTransactions) -> Self {
        Self {
            transactions,
            ..self
        }
    }

    /// Has the sessions read this node's copy only while it is current.
    #[must_use]
    pub fn with_currency(self, currency: Currency) -> Self {
        Self { currency, ..self }
    }

    /// Returns whether a client of this node has a transaction at the primary, which a closing here would end.
    pub fn has_transactions(&self) -> bool {
        Arc::strong_count(&self.open_transactions) > 1
    }

    /// This node does not write itself: it is a replica, or closes its database.
    pub(super) fn is_needed(&self) -> bool {
        let engine = self.engine.get();
        engine.is_none_or(|engine| engine.role() == Role::Replica)
    }

    /// Tells whether this node has already found that its primary does not answer.
    pub(super) fn is_cut_off(&self) -> bool {
        let (primary, status) = (self.primary.borrow().clone(), self.status.borrow());
        let peer = status
            .peers
            .iter()
            .find(|it| Some(&it.url) == primary.as_ref());
        peer.is_some_and(|it| !it.reachable && it.problem.is_some())
    }

    /// Where this node's copy ends, while it is open.
    pub(super) fn head(&self) -> Option<Position> {
        self.engine.get().map(|engine| Position::head_of(&engine))
    }

    pub(super) fn holds(&self, position: Seq) -> bool {
        let epoch = self.awaited_epoch.load(Ordering::Relaxed);
        self.head()
            .is_some_and(|head| head.epoch >= epoch && head.seq >= position)
    }

    /// The epoch of a session's answers.
    pub(super) fn epoch_of(&self, session: &RemoteSession) -> u64 {
        let told = session.epoch();
        told.unwrap_or_else(|| self.status.borrow().epoch)
    }

    /// Waits until this node has applied a position.
    pub(super) async fn wait_applied(&self, position: Position) -> bool {
        self.awaited_epoch
            .fetch_max(position.epoch, Ordering::Relaxed);
        let Some(reached) = self.engine.get().map(|engine| position.reached_by(&engine)) else {
            return false;
        };
        let mut engine = self.engine.clone();
        tokio::select! {
            biased;
            reached = tokio::time::timeout(self.limits.applied_wait, reached) => {
                matches!(reached, Ok(true))
            }
            () = self.stopping.cancelled() => false,
            // Another primary is being chosen, and may never have had it.
            () = engine.closed() => false,
        }
    }

    /// An open session. An error means that nothing was asked of anybody.
    pub(super) async fn open(&self) -> Result<(String, RemoteSession), WireError> {
        let Some(url) = self.primary.borrow().clone() else {
            return Err(not_ready("no primary is known to this node at the moment"));
        };
        loop {
            let idle = self.idle().pop();
            let Some((of, mut idle)) = idle else { break };
            if of == url && idle.is_current() && idle.is_alive().await {
                return self.check_release(&idle).map(|()| (of, idle));
            }
        }
        let opened = tokio::select! {
            opened = tokio::time::timeout(self.limits.open_deadline, self.open_new(&url)) => opened,
            () = replaced(self.primary.clone(), &url) => return Err(not_ready("the primary has changed")),
        };
        let opened = opened.unwrap_or_else(|_| Err(unreached(&url, "it did not answer in time")));
        Ok((url, opened?))
    }

    /// Refuses a primary whose release is too old.
    fn check_release(&self, session: &RemoteSession) -> Result<(), WireError> {
        let engine = self.engine.get();
        let members = engine.map_or_else(Members::unknown, |it| it.members().clone());
        let refusal = session.refusal(&members);
        refusal.map_or(Ok(()), |why| Err(WireError::new(ErrorCode::Refused, why)))
    }

    async fn open_new(&self, url: &str) -> Result<RemoteSession, WireError> {
        let cluster = self.status.borrow().cluster_id.clone();
        // A new replica knows its primary before its cluster, and would be refused for good as a node of another one.
        if cluster.is_empty() {
            return Err(not_ready("this node has not copied the primary's data yet"));
        }
        let mut client = self.client(url).await?;
        let opened = RemoteSession::open(&mut client, &cluster, &self.node, &self.settings).await;
        match opened {
            Ok(session) => self.check_release(&session).map(|()| session),
            Err(OpenError::Refused(failure)) => Err(failure.into()),
            Err(OpenError::Unreached(error)) => {
                // The next one resolves the name anew.
                *self.client.lock().await = None;
                Err(unreached(url, error))
            }
        }
    }

    async fn client(&self, url: &str) -> Result<ReplicationClient<Channel>, WireError> {
        let wanted = (url.to_owned(), self.settings.generation());
        let mut client = self.client.lock().await;
        if let Some((of, client)) = &*client
            && *of == wanted
        {
            return Ok(client.clone());
        }
        let dialled = dial::dial(url, &self.settings).await;
        let dialled = dialled.map_err(|error| unreached(url, error))?;
        Ok(client.insert((wanted, dialled)).1.clone())
    }

    /// Has the primary kill what it runs for a session of this node.
    pub(crate) async fn kill(&self, kill: SessionKill) -> Result<(), String> {
        let (of, mut remote) = self.open().await.map_err(|error| error.message)?;
        let terms = Terms {
            kill: Some(kill),
            ..Terms::default()
        };
        let nothing = Call::Execute {
            sql: String::new(),
            options: Default::default(),
            params: Params::default(),
            wants_rows: false,
            key: None,
        };
        let answer = remote
            .ask(None, nothing, terms, self.limits.open_deadline)
            .await;
        answer.map_err(|error| error.to_string())?;
        self.keep(of, remote);
        Ok(())
    }

    /// Closes the idle sessions and the connection: a closed database holds no socket.
    pub fn disconnect(&self) {
        self.idle().clear();
        if let Ok(mut client) = self.client.try_lock() {
            *client = None;
        }
    }

    pub(super) fn keep(&self, of: String, session: RemoteSession) {
        let mut idle = self.idle();
        if idle.len() < self.limits.idle_sessions_max {
            idle.push((of, session));
        }
    }

    fn idle(&self) -> parking_lot::MutexGuard<'_, Vec<(String, RemoteSession)>> {
        self.idle.lock()
    }
}

/// An answer of the primary at this address, unless it cannot come any more.
pub(super) async fn while_it_leads<T>(
    forwarder: &Forwarder,
    url: &str,
    answer: impl Future<Output = Result<T, CallError>>,
) -> Result<T, CallError> {
    let lost = |why: &str| Err(CallError::Lost(tidegate_replica::Error::network(why)));
    let mut engine = forwarder.engine.clone();
    let silent = async {
        replaced(forwarder.primary.clone(), url).await;
        tokio::time::sleep(TIME_TO_ANSWER).await;
    };
    let closed = async {
        engine.closed().await;
        if forwarder.stopping.is_cancelled() {
            tokio::time::sleep(TIME_TO_ANSWER).await;
        }
    };
    tokio::select! {
        answer = answer => answer,
        () = silent => lost("another node is the primary now"),
        // A snapshot takes the file's place, and nobody may hold the old one.
        () = closed => lost("this node's database was closed"),
    }
}

/// Waits until the node at this address is not the primary any more.
async fn replaced(mut primary: SourceAddress, url: &str) {
    let other = |present: &Option<String>| present.as_deref() != Some(url);
    if primary.wait_for(other).await.is_err() {
        std::future::pending::<()>().await;
    }
}

fn unreached(url: &str, why: impl std::fmt::Display) -> WireError {
    not_ready(format!(
        "this node is a replica and could not reach the primary at {url}: {why}"
    ))
}
