//! A node that follows another, from its start to its end.
//!
//! ```text
//!            ┌──────────── wait (back-off) ◄───────────────┐
//!            ▼                                             │ lost, refused
//!   open ─► dial, Hello ─► follow ─────────────────────────┤
//!    ▲                       │                             │ snapshot required
//!    │                       │ engine failed               ▼
//!    └── close ◄─────────────┘              receive, close, install, open
//! ```
//!
//! Changes that only this node has are quarantined first, and giving them up needs less than a
//! snapshot: see `forked`.
//!
//! The follower owns the opening and closing of its database, because a snapshot replaces the
//! file. Errors sort themselves by what has to happen: the network is tried again, a full disk
//! too; a batch that cannot be applied stops the node where it is, with the reason, until
//! an operator does something about it. A damaged copy is replaced without one: see `healing`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;

use tidegate_engine::exits::Purpose;
use tidegate_engine::{Applier, Engine, Error as EngineError, Seq};
use tokio::sync::{mpsc, watch};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::backoff::Backoff;
use crate::error::{Error, Result};
use crate::follower::applying::Applying;
use crate::follower::healing::Healing;
use crate::follower::interrupted::Interrupted;
use crate::follower::mount::Mount;
use crate::follower::replays::Replays;
use crate::follower::sink::Ended;
use crate::follower::state::{FollowerState, Phase};
use crate::follower::trunk::Trunk;
use crate::history::{Refusal, SnapshotReason};
use crate::ids::{BootId, NodeId};
use crate::lag::{HeadTrail, LevelClock};
use crate::promise::Promise;
use crate::proof::Prover;
use crate::proof::tables::Tables;
use crate::proof::trust::{Trust, Trusts};
use crate::settings::Settings;
use crate::standing;
use crate::wire::Hello;
use tidegate_engine::blocking::blocking;

pub(crate) mod applying;
pub mod following;
pub mod mount;
pub mod replays;
pub(crate) mod sink;
pub mod state;
pub mod trunk;

mod copying;
mod forked;
mod healing;
mod interrupted;
mod overwritten;
mod streaming;

/// Requests that may wait for the follower.
const REQUESTS_MAX: usize = 8;

/// Whom to follow, published by the task that knows it.
pub type SourceAddress = watch::Receiver<Option<String>>;

/// An address that does not change.
pub fn fixed_source(url: String) -> SourceAddress {
    watch::Sender::new(Some(url)).subscribe()
}

/// Whom to follow, and as whom.
#[derive(Debug, Clone)]
pub struct FollowerConfig {
    /// This node's name.
    pub node: NodeId,
    /// Tells this run of the process from others.
    pub boot: BootId,
    /// Peer address of the source, `http://host:9070`; `None` while nobody knows one. When it
    /// changes the stream ends and the new one is dialled: a stream is worth nothing when its
    /// source does not lead any more.
    pub source: SourceAddress,
    /// Bounds.
    pub settings: Settings,
    /// Its number in a managed cluster; zero in a static one.
    pub member: u64,
    /// What it has promised there.
    pub promise: Promise,
}

/// What others may ask of a running follower.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Request {
    /// A convergence pass, at full speed.
    Pass {
        /// Why, for people.
        why: String,
    },
    /// The source's side, whatever this node holds: also repairs a node that is stalled.
    Repair {
        /// Why, for people.
        why: String,
    },
}

/// A handle on a running follower.
#[derive(Clone)]
pub struct FollowerHandle {
    /// What it knows of itself.
    pub state: watch::Receiver<FollowerState>,
    replays: Replays,
    requests: mpsc::Sender<Request>,
    tables: watch::Receiver<Tables>,
    trusts: Trusts,
    is_resuming: Arc<AtomicBool>,
    basis: Arc<AtomicU64>,
}

/// See the module's head.
pub struct Follower {
    config: FollowerConfig,
    /// The source of the present attempt.
    url: String,
    mount: Arc<Mount>,
    state: watch::Sender<FollowerState>,
    requests: mpsc::Receiver<Request>,
    prover: Prover,
    backoff: Backoff,
    streams: u64,
    /// Why this node is to be repaired, until it is.
    repair: Option<String>,
    healing: Healing,
    interrupted: Interrupted,
    /// So many batches of a rejoin or a repair have broken off in a row.
    broken_fetches: u32,
    trail: HeadTrail,
    level: LevelClock,
    replays: Replays,
    /// The source's clock at an instant of ours.
    source_clock: Option<(Instant, u64)>,
    draft: FollowerState,
    /// See [`FollowerHandle::basis`].
    basis: Arc<AtomicU64>,
    /// See [`Self::on_trunk`].
    trunk: Option<Arc<Trunk>>,
}

/// The open database with its thread.
struct Open {
    engine: Arc<Engine>,
    applying: Applying,
}

/// What the outer loop does next.
enum Next {
    /// Dial again after a wait.
    Wait,
    /// Wait, close the database, open it again.
    Reopen,
    /// A snapshot first.
    Snapshot,
    /// The source's side, because an operator wants it.
    Repair,
    /// What this node has changed since this position is quarantined and has to go.
    Rejoin(Seq),
    /// Nothing, until the process stops.
    Rest,
    /// End.
    Stop,
}

impl FollowerHandle {
    /// Returns the record of its long schema statements.
    pub fn replays(&self) -> Replays {
        self.replays.clone()
    }

    /// Tells whether it has a part of a batch whose stream has broken. Closing the database would discard that.
    pub fn is_resuming(&self) -> bool {
        self.is_resuming.load(Ordering::Relaxed)
    }

    /// Returns the basis of its proof, or zero. That is the first half of the nonce in the epoch record that was the
    /// source's newest during the pass.
    pub fn basis(&self) -> u64 {
        self.basis.load(Ordering::Acquire)
    }

    /// How far the pass under way, or the last one, has come in each table.
    pub fn tables(&self) -> Tables {
        self.tables.borrow().clone()
    }

    /// Has the following passes count this copy as the right one.
    pub fn trust(&self) -> Trust {
        self.trusts.give()
    }

    /// Asks for a convergence pass. False if too much is waiting already.
    pub fn request_pass(&self, why: &str) -> bool {
        self.requests
            .try_send(Request::Pass { why: why.into() })
            .is_ok()
    }

    /// Asks for the source's side to be copied over this node's. The node is not ready until
    /// a new pass has proven it. False if too much is waiting already.
    pub fn request_repair(&self, why: &str) -> bool {
        self.requests
            .try_send(Request::Repair { why: why.into() })
            .is_ok()
    }
}

impl Follower {
    /// A follower and a handle on it. [`Follower::run`] makes it go.
    pub fn new(config: FollowerConfig, mount: Arc<Mount>) -> (Self, FollowerHandle) {
        let (sender, requests) = mpsc::channel(REQUESTS_MAX);
        let state = watch::Sender::new(FollowerState::starting());
        let prover = Prover::new();
        let interrupted = Interrupted::default();
        let handle = FollowerHandle {
            is_resuming: interrupted.is_resuming.clone(),
            tables: prover.tables(),
            trusts: prover.trusts(),
            state: state.subscribe(),
            requests: sender,
            replays: Replays::default(),
            basis: Arc::default(),
        };
        let follower = Self {
            backoff: Backoff::new(config.settings.backoff),
            url: String::new(),
            config,
            mount,
            state,
            requests,
            prover,
            streams: 0,
            repair: None,
            healing: Healing::default(),
            interrupted,
            broken_fetches: 0,
            trail: HeadTrail::default(),
            level: LevelClock::new(Instant::now()),
            replays: handle.replays.clone(),
            source_clock: None,
            draft: FollowerState::starting(),
            basis: handle.basis.clone(),
            trunk: None,
        };
        (follower, handle)
    }

    /// The same for a database that this process has checked before.
    #[must_use]
    pub fn with_proof(mut self, proof: crate::proof::Proof) -> Self {
        self.prover.resume(proof);
        self.publish(Phase::Starting, "");
        self
    }

    /// Tells the [basis](FollowerHandle::basis) of that proof. A stream of a named database asks for no pass of its own
    /// while that record is the newest, because its primary writes another when it starts or finds its file touched.
    #[must_use]
    pub fn with_basis(self, basis: u64) -> Self {
        self.basis.store(basis, Ordering::Release);
        self
    }

    /// Has its streams share these connections, and go without heartbeats. The caller learns in another way whether
    /// the source is alive and how far it is, and takes the source's address away when it is not.
    #[must_use]
    pub fn on_trunk(mut self, trunk: Arc<Trunk>) -> Self {
        self.trunk = Some(trunk);
        self
    }

    /// Follows until `stop`. The database is closed at the end.
    pub async fn run(mut self, stop: CancellationToken) {
        let mut open = None;
        loop {
            let begun = Instant::now();
            let next = self.step(&mut open, &stop).await;
            if !matches!(next, Next::Wait) {
                self.interrupted.clear();
            }
            match next {
                Next::Stop => break,
                // A repair that waits for a source.
                Next::Rest if self.repair.is_some() => self.pause(begun, &stop).await,
                Next::Rest => self.rest_watchfully(&mut open, &stop).await,
                Next::Snapshot | Next::Rejoin(_) | Next::Repair => {
                    let done = match next {
                        Next::Rejoin(fork) => self.rejoin(&mut open, fork, &stop).await,
                        Next::Repair => self.repair_fork(&mut open, &stop).await,
                        _ => self.take_snapshot(&mut open, &stop).await,
                    };
                    if let Err(error) = done {
                        self.snapshot_failed(&error);
                        self.pause(begun, &stop).await;
                    }
                }
                Next::Reopen => {
                    // Reads go on until then.
                    self.pause(begun, &stop).await;
                    self.close(&mut open).await;
                }
                Next::Wait => self.pause(begun, &stop).await,
            }
            if stop.is_cancelled() {
                break;
            }
        }
        self.close(&mut open).await;
        self.publish(Phase::Stopped, "");
    }

    async fn ensure_open<'o>(
        &mut self,
        open: &'o mut Option<Open>,
    ) -> Result<&'o mut Open, EngineError> {
        if let Some(node) = open {
            return Ok(node);
        }
        let mount = self.mount.clone();
        let opened = mount.clone();
        let (engine, applier) = blocking(move || opened.open()).await?;
        self.draft.applied = applier.position();
        self.draft.received = applier.position();
        match self.start_applying(engine.clone(), applier) {
            Ok(applying) => Ok(open.insert(Open { engine, applying })),
            Err(error) => {
                // Or its own lock would keep this node from opening it again.
                blocking(move || mount.close(engine)).await?;
                Err(error)
            }
        }
    }

    fn start_applying(
        &self,
        engine: Arc<Engine>,
        applier: Applier,
    ) -> Result<Applying, EngineError> {
        let queued = self.config.settings.work_queued_max;
        Applying::start(engine, applier, queued, self.replays.clone())
            .map_err(|e| EngineError::Io(e.to_string()))
    }

    /// Whom to follow from now on. False if there is nobody.
    fn finds_source(&mut self) -> bool {
        let Some(url) = self.config.source.borrow_and_update().clone() else {
            return false;
        };
        // A refusal stands until that source answers otherwise. Alerts and the admission of reads depend on it.
        let is_refused =
            matches!(self.draft.phase, Phase::Refused(_) | Phase::Forked) && self.url == url;
        self.url = url;
        self.draft.is_at_rest = false;
        if !is_refused {
            self.publish(Phase::Connecting, "");
        }
        true
    }

    /// One stream, from dialling to its end.
    async fn attempt(&mut self, node: &mut Open, stop: &CancellationToken) -> Next {
        if !self.finds_source() {
            return self.come_to_rest(node).await;
        }
        if self.repair.is_some() {
            return Next::Repair;
        }
        if let Some(why) = node.engine.lost_files() {
            return self.failed(EngineError::Fatal(why));
        }
        let settled = tokio::select! {
            () = stop.cancelled() => return Next::Stop,
            settled = node.applying.settle() => settled,
        };
        let hello = match settled {
            Ok(applied) => self.hello(&node.engine, applied).await,
            Err(error) => return self.failed(error),
        };
        let hello = match hello {
            Ok(hello) => hello,
            Err(Error::Engine(error)) => return self.failed(error),
            Err(error) => return self.failed(EngineError::Corrupt(error.to_string())),
        };
        let stream = stop.child_token();
        let _moved = cancel_when_moved(self.config.source.clone(), stream.clone());
        let (lookout, mut news) = (self.lookout(), None);
        let watching = async {
            news = Some(lookout.news().await);
            stream.cancel();
            std::future::pending().await
        };
        let ended = tokio::select! {
            ended = self.stream(node, hello, &stream) => ended,
            never = watching => never,
        };
        let next = match ended {
            Ended::SnapshotRequired(SnapshotReason::Forked { fork: Some(fork) }, text) => {
                self.draft.source = None;
                match stream.run_until_cancelled(self.may_discard()).await {
                    Some(true) => self.set_aside(node.engine.clone(), fork, &text).await,
                    _ => self.keep_own(&text),
                }
            }
            ended => self.ended(ended),
        };
        if let (Some(news), Next::Wait) = (news, &next) {
            self.hear(news);
        }
        next
    }

    async fn stream(&mut self, node: &mut Open, hello: Hello, stream: &CancellationToken) -> Ended {
        let ours = hello.standing.clone();
        let opened = tokio::select! {
            () = stream.cancelled() => return Ended::Stop,
            opened = sink::open(self, &node.engine, &mut node.applying, hello) => opened,
        };
        match opened {
            Ok((sink, accepted)) => match sink.accept(&ours, &accepted).await {
                Ok(sink) => sink.follow(stream).await,
                Err(ended) => ended,
            },
            Err(ended) => ended,
        }
    }

    /// There is nobody to follow: what was received is applied, and then nothing moves.
    async fn come_to_rest(&mut self, node: &mut Open) -> Next {
        match node.applying.settle().await {
            Ok(applied) => {
                (self.draft.applied, self.draft.received) = (applied, applied);
                self.draft.is_at_rest = true;
                let waiting = match self.repair {
                    Some(_) => "the repair waits until a primary is known",
                    None => NO_SOURCE,
                };
                self.publish(Phase::Connecting, waiting);
                Next::Wait
            }
            Err(error) => self.failed(error),
        }
    }

    async fn hello(&mut self, engine: &Arc<Engine>, applied: Seq) -> Result<Hello> {
        let engine = engine.clone();
        let standing = blocking(move || {
            let connection = &mut *engine.store().kept_reader_for(Purpose::Local)?;
            standing::read(&engine, connection).map(|(standing, _)| standing)
        })
        .await?;
        if standing.seq != applied {
            return Err(Error::Engine(EngineError::Diverging(format!(
                "the log is at {} but {applied} was applied",
                standing.seq
            ))));
        }
        self.healing
            .note_standing(&standing, self.config.node.as_str());
        self.draft.epoch = standing.history.epoch();
        self.draft.applied = applied;
        self.draft.received = applied;
        Ok(Hello {
            node: self.config.node.clone(),
            boot: self.config.boot,
            standing,
            promised: self.config.promise.epoch(),
            member: self.config.member,
            differs: self.prover.proof().diverged.is_some(),
        })
    }

    fn ended(&mut self, ended: Ended) -> Next {
        self.draft.source = None;
        match ended {
            // Only the stream if the source moved; the caller looks at the process's own token.
            Ended::Stop => Next::Wait,
            Ended::Lost(error) => {
                tidegate_engine::routine!(%error, "the stream ended");
                self.draft.failures += 1;
                self.publish(Phase::Connecting, &error.to_string());
                Next::Wait
            }
            Ended::Refused(refused) => {
                tracing::warn!(code = refused.code.word(), text = refused.text, "refused");
                self.draft.failures += 1;
                let phase = match refused.code {
                    Refusal::NotReady => Phase::Connecting,
                    code => Phase::Refused(code),
                };
                self.publish(phase, &refused.text);
                Next::Wait
            }
            Ended::SnapshotRequired(SnapshotReason::Forked { fork }, text) => {
                // Where they begin is not known, so they cannot be quarantined.
                tracing::error!(
                    ?fork,
                    text,
                    "this node holds changes that the cluster discarded in a failover"
                );
                self.publish(Phase::Forked, &text);
                Next::Wait
            }
            Ended::SnapshotRequired(reason, text) => {
                tracing::info!(?reason, text, "a snapshot is required");
                Next::Snapshot
            }
            Ended::Repair(why) => {
                self.begin_repair(why);
                Next::Repair
            }
            Ended::Failed(error) => self.failed(error),
        }
    }

    /// The database failed: what kind of failure decides what happens next.
    fn failed(&mut self, error: EngineError) -> Next {
        self.prover.void(&format!("an error: {error}"));
        self.draft.failures += 1;
        *self
            .draft
            .taken
            .errors
            .entry(error.code().as_str())
            .or_default() += 1;
        let (phase, next) = match &error {
            EngineError::NoSpace(_) => (Phase::NoSpace, Next::Reopen),
            EngineError::SnapshotRequired(_) => (Phase::Connecting, Next::Snapshot),
            EngineError::Diverging(_) | EngineError::Format(_) => (Phase::Stalled, Next::Rest),
            EngineError::Io(_) | EngineError::Busy | EngineError::Interrupted => {
                (Phase::IoError, Next::Reopen)
            }
            EngineError::Corrupt(_) | EngineError::Fatal(_) => (Phase::IoError, Next::Rest),
            EngineError::Closed => (Phase::Connecting, Next::Reopen),
            _ => (Phase::Stalled, Next::Rest),
        };
        tracing::error!(%error, ?phase, "this node cannot replicate");
        self.publish(phase, &error.to_string());
        next
    }

    /// An error when another program took the files of the open database away. What stands at their path then is
    /// not this node's to replace.
    async fn check_files(&self, open: &Option<Open>) -> Result<()> {
        let Some(node) = open else {
            return Ok(());
        };
        let engine = node.engine.clone();
        blocking(move || engine.check_files().map_err(Error::Engine)).await
    }

    async fn close(&mut self, open: &mut Option<Open>) {
        let Some(Open { engine, applying }) = open.take() else {
            return;
        };
        let mount = self.mount.clone();
        let closed = blocking(move || {
            applying.stop();
            mount.close(engine)
        });
        if let Err(error) = closed.await {
            tracing::error!(%error, "closing the database");
        }
    }

    /// Waits before the next dial.
    async fn pause(&mut self, begun: Instant, stop: &CancellationToken) {
        let wait = self.backoff.after(begun.elapsed(), random());
        // A named database has no source most of the time, and its owner watches its files.
        let is_named = self.mount.is_named() && self.mount.current().borrow().is_some();
        let lookout = self.lookout();
        let is_idle = is_named && self.draft.is_at_rest && self.draft.phase == Phase::Connecting;
        tokio::select! {
            () = stop.cancelled() => {}
            () = tokio::time::sleep(wait), if !is_idle => {}
            () = lookout.damage_changed() => {}
            () = moved(&mut self.config.source) => self.backoff.reset(),
            Some(request) = self.requests.recv() => {
                if let Request::Repair { why } = request {
                    self.begin_repair(why);
                }
            }
        }
    }
}

/// What a follower says while it has nobody to dial.
const NO_SOURCE: &str = "no primary is known; waiting for one to be found among the peers";

/// Waits until the address is another one than last seen.
async fn moved(source: &mut SourceAddress) {
    if source.changed().await.is_err() {
        std::future::pending().await
    }
}

/// Ends a stream when its source is not the one to follow any more. Until the guard is dropped.
fn cancel_when_moved(mut source: SourceAddress, stream: CancellationToken) -> DropGuard {
    let over = CancellationToken::new();
    let guard = over.clone().drop_guard();
    let span = tracing::Span::current();
    tokio::spawn(async move {
        tokio::select! {
            () = over.cancelled() => {}
            () = moved(&mut source) => {
                let _span = span.enter();
                tidegate_engine::routine!(source = ?*source.borrow(), "the replication source changed");
                stream.cancel();
            }
        }
    });
    guard
}

/// Spreads the dials of many followers; when there is no randomness they are merely not
/// spread.
fn random() -> u64 {
    getrandom::u64().unwrap_or_default()
}
