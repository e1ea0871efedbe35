//! The source's end of a stream, from the follower's first word to its last.
//!
//! A task reads what the follower says and hands it to the source's thread; another says at
//! each interval that this node is alive. The handshake is decided on the thread, because it
//! reads the database.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use tidegate_engine::adapter::Connection;
use tidegate_engine::exits::Purpose;
use tidegate_engine::pool::Running;
use tidegate_engine::protocol::Protocol;
use tidegate_engine::{Engine, Error as EngineError, STACK_BYTES, Seq};
use tidegate_proto::peer::v1 as pb;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::{Status, Streaming};
use tracing::Instrument;

use crate::condition::against_stream;
use crate::error::{Error, Result};
use crate::history::{Admission, Refusal, SnapshotReason, SourceFacts, Standing, admit};
use crate::ids::ClusterId;
use crate::previous_release;
use crate::source::account::Account;
use crate::source::backlogs::Bookmark;
use crate::source::beating::Beating;
use crate::source::caller::Caller;
use crate::source::followers::Attached;
use crate::source::offering::Offering;
use crate::source::peer::{Met, Peer};
use crate::source::slots::{self, NoSlot};
use crate::source::{Inbound, Outbound, Source};
use crate::standing;
use crate::wire::{Accepted, FromFollower, Greeting, Hello, Refused};

/// Messages of a follower that wait for the source's thread. When they are full the stream is
/// not read: the follower feels it.
const INBOUND_MAX: usize = 64;

/// What the task that reads a stream shares with the others.
#[derive(Default)]
struct Hearing {
    /// The follower's clock as it was heard last.
    stream_ms: Arc<AtomicU64>,
    /// Once the follower is accepted.
    account: OnceLock<Arc<Account>>,
}

/// What a follower has asked for in the metadata of its call.
#[derive(Clone, Copy, Default)]
pub(super) struct Wishes {
    pub takes_offers: bool,
    pub bookmark: Option<Bookmark>,
    /// Neither side sends heartbeats.
    pub is_quiet: bool,
}

/// What a follower says of the program that it runs.
struct Build {
    protocol: Protocol,
    /// This is the fingerprint of its collation data.
    fingerprint: Option<String>,
}

/// A stream that was just opened.
pub struct Incoming {
    /// Who opened it.
    pub caller: Caller,
    /// This node.
    pub peer: Peer,
    /// Its database.
    pub engine: Arc<Engine>,
    /// What the follower says.
    pub messages: Streaming<pb::FollowerMessage>,
    /// Where answers go.
    pub outbound: Outbound,
    /// Ends the stream.
    pub stop: CancellationToken,
}

impl Incoming {
    /// Reads the first message, starts the source's thread, and passes on what follows.
    pub(super) async fn run(mut self, wishes: Wishes) {
        let (hello, build) = match self.hello().await {
            Ok((hello, build)) => match self.caller.check(hello.node.as_str()) {
                Ok(()) => (hello, build),
                Err(status) => return drop(self.outbound.send(Err(status)).await),
            },
            Err(error) => {
                tracing::info!(%error, "a replication stream ended during the handshake");
                self.outbound
                    .send(Err(Status::invalid_argument(error.to_string())))
                    .await
                    .ok();
                return;
            }
        };
        let (sender, inbound) = mpsc::channel(INBOUND_MAX);
        let stop = self.stop.clone();
        self.watch_engine();
        let hearing = Arc::new(Hearing::default());
        if let Err(error) = self.spawn(hello, build, wishes, inbound, hearing.clone()) {
            tracing::error!(%error, "cannot start a thread for a replica");
            return;
        }
        let pump = pump(self.messages, sender, hearing);
        tokio::select! {
            () = stop.cancelled() => {}
            () = pump => {}
        }
    }

    /// With what the follower's release supports.
    async fn hello(&mut self) -> Result<(Hello, Build)> {
        let deadline = self.peer.settings.dial_deadline;
        let first = tokio::time::timeout(deadline, self.messages.message()).await;
        let first = first.map_err(|_| Error::network("no Hello in time"))??;
        let build = Build {
            protocol: previous_release::of_follower(self.caller.protocol(), first.as_ref()),
            fingerprint: first.as_ref().and_then(Hello::fingerprint_of),
        };
        match first.map(FromFollower::decode).transpose()? {
            Some(FromFollower::Hello(hello)) => Ok((hello, build)),
            _ => Err(Error::protocol("the first message is not Hello")),
        }
    }

    /// Ends the stream when the database it reads from is closed.
    fn watch_engine(&self) {
        let mut current = self.peer.engine.clone();
        let (ours, stop) = (Arc::downgrade(&self.engine), self.stop.clone());
        tokio::spawn(async move {
            let is_other = |engine: &Option<Arc<Engine>>| {
                !engine
                    .as_ref()
                    .is_some_and(|engine| std::ptr::eq(Arc::as_ptr(engine), ours.as_ptr()))
            };
            tokio::select! {
                () = stop.cancelled() => {}
                _ = current.wait_for(is_other) => stop.cancel(),
            }
        });
    }

    fn spawn(
        &self,
        hello: Hello,
        build: Build,
        wishes: Wishes,
        inbound: Inbound,
        hearing: Arc<Hearing>,
    ) -> Result<()> {
        let serving = Serving {
            peer: self.peer.clone(),
            engine: self.engine.clone(),
            outbound: self.outbound.clone(),
            stop: self.stop.clone(),
            hearing,
            build,
            wishes,
            runtime: Handle::current(),
        };
        let thread = std::thread::Builder::new()
            .name(format!("source-{}", hello.node))
            .stack_size(STACK_BYTES);
        let work = serving.run(hello, inbound).instrument(self.engine.span());
        Running::start(self.engine.tenant(), thread, Box::pin(work)).map_err(Error::network)?;
        Ok(())
    }
}

/// Reads the stream until it ends or says something wrong.
async fn pump(
    mut messages: Streaming<pb::FollowerMessage>,
    sender: mpsc::Sender<Result<FromFollower>>,
    hearing: Arc<Hearing>,
) {
    for before in 0.. {
        let heard = match messages.message().await {
            Ok(Some(message)) => FromFollower::decode(message),
            Ok(None) => return,
            Err(status) => Err(status.into()),
        };
        if let Ok(FromFollower::Progress { stream_ms, .. }) = &heard
            && let Some(ms) = stream_ms
        {
            hearing.stream_ms.store(*ms, Ordering::Release);
        }
        let left = heard.and_then(|heard| match hearing.account.get() {
            Some(account) => account.offer(heard, before),
            None => Ok(Some(heard)),
        });
        let Some(heard) = left.transpose() else {
            continue;
        };
        let is_last = heard.is_err();
        if sender.send(heard).await.is_err() || is_last {
            return;
        }
    }
}

/// The thread's side.
struct Serving {
    peer: Peer,
    engine: Arc<Engine>,
    outbound: Outbound,
    stop: CancellationToken,
    hearing: Arc<Hearing>,
    /// What the follower's release supports.
    build: Build,
    wishes: Wishes,
    runtime: Handle,
}

impl Serving {
    async fn run(self, hello: Hello, inbound: Inbound) {
        let _ended = self.stop.clone().drop_guard();
        let node = &hello.node;
        match self.serve(&hello, inbound).await {
            Ok(()) => tidegate_engine::routine!(%node, "a replica's stream ended"),
            Err(error) => tracing::warn!(%node, %error, "a replica's stream ended"),
        }
    }

    async fn serve(&self, hello: &Hello, inbound: Inbound) -> Result<()> {
        // A refusal tells the history too, so it is the greeting that asks whether a stream may begin.
        let mut connection = self.engine.store().reader_for(Purpose::Local)?;
        let Some(attached) = self.greet(&mut connection, hello)? else {
            return Ok(());
        };
        let applied = hello.standing.seq;
        let beating = Beating {
            outbound: self.outbound.clone(),
            head: self.engine.head(),
            floor: self.engine.floor(),
            facts: self.peer.facts.clone(),
            stream_ms: self.hearing.stream_ms.clone(),
        };
        let interval = (!self.wishes.is_quiet).then_some(self.peer.settings.heartbeat_interval);
        self.runtime
            .spawn(beating.clone().run(interval, attached.cancel.clone()));
        tidegate_engine::routine!(node = %hello.node, %applied, "a replica's stream started");
        let mut source = Source::new(
            self.engine.clone(),
            self.peer.settings,
            self.runtime.clone(),
            attached,
            (inbound, self.outbound.clone()),
            applied,
        );
        let protocol = self.build.protocol;
        source.older = (protocol < Protocol::CURRENT).then(|| (hello.node.clone(), protocol));
        source.bookmark = self.wishes.bookmark;
        if self.wishes.takes_offers && self.engine.overlaps_syncs() {
            source.offering = Some(Offering::new(self.engine.offers(), beating));
        }
        source.account.lock().feeding.is_quiet = self.wishes.is_quiet;
        source.account.lock().feeding.pipeline();
        self.hearing.account.set(source.account.clone()).ok();
        source.serve(&mut connection).await
    }

    /// Says the first word. A follower that is accepted has a durable slot before it hears so.
    fn greet(&self, connection: &mut Connection, hello: &Hello) -> Result<Option<Attached<'_>>> {
        let (ours, facts) = standing::read(&self.engine, connection)?;
        let verdict = if self.build.protocol < Protocol::FLOOR {
            Admission::Refused(Refusal::Protocol)
        } else if hello.boot == self.peer.boot || hello.node == self.peer.node {
            Admission::Refused(Refusal::Itself)
        } else if hello.promised
            > self
                .peer
                .followers
                .granted()
                .unwrap_or(ours.history.epoch())
        {
            // Its word belongs to a later primary already.
            Admission::Refused(Refusal::Fenced)
        } else if (ours.seq.next()..=self.engine.offered()).contains(&hello.standing.seq)
            || self.engine.is_in_doubt()
        {
            // One of the two may hold a commit that is not durable on the primary.
            Admission::Refused(Refusal::NotReady)
        } else {
            match admit(&ours, facts, &hello.standing) {
                refused @ Admission::Refused(_) => refused,
                _ if self.build.protocol < self.engine.needed_protocol() => {
                    Admission::Refused(Refusal::Protocol)
                }
                admission => admission,
            }
        };
        let withheld = match verdict {
            Admission::Refused(_) => None,
            _ if !facts.may_write && self.is_former_primary_behind(hello, &ours) => Some(format!(
                "{} was the last primary, and has lost commits since. Put its data back, or run `tidegate promote \
                 --accept-loss any` on a replica",
                hello.node
            )),
            Admission::Accepted => against_stream(&self.engine, connection, hello.standing.seq),
            Admission::SnapshotRequired(_) => None,
        };
        let (greeting, attached) = match (verdict, ours.cluster, withheld) {
            (_, _, Some(why)) => (not_ready(why, &ours.history), None),
            (Admission::Accepted, Some(cluster), _) => match self.attach(hello)? {
                Ok(attached) => (self.accept(cluster, ours, facts), Some(attached)),
                Err(no_slot) => (no_slot_greeting(no_slot, hello, &ours.history), None),
            },
            (Admission::SnapshotRequired(reason), ..) => {
                let text = explain_snapshot(reason, hello.standing.seq, facts.floor);
                (Greeting::SnapshotRequired(reason, text), None)
            }
            (Admission::Refused(code), ..) => (self.refuse(code, hello, &ours.history), None),
            (Admission::Accepted, None, _) => {
                (self.refuse(Refusal::NotReady, hello, &ours.history), None)
            }
        };
        if let Admission::Refused(code) = verdict {
            self.note_meeting(code, hello);
        }
        if attached.is_none() {
            let why = format!("{verdict:?}");
            let _span = self.engine.span().entered();
            tracing::info!(node = %hello.node, why, "a replica was refused");
            self.peer
                .followers
                .refused(&hello.node, hello.standing.seq, &why);
        }
        let sent = self.outbound.blocking_send(Ok(greeting.encode()));
        sent.map_err(|_| Error::network("the replica disconnected"))?;
        Ok(attached)
    }

    /// Returns whether the follower has opened the newest epoch of `default`, and holds less than this node. With a copy
    /// of this node's rows it would pass for a primary that has lost nothing.
    fn is_former_primary_behind(&self, hello: &Hello, ours: &Standing) -> bool {
        let has_opened = (ours.history.last()).is_some_and(|it| it.node == hello.node.as_str());
        has_opened && hello.standing.seq < ours.seq && self.engine.tenant().is_none()
    }

    /// From here on the log is held for the follower, also after a restart of this process.
    fn attach(&self, hello: &Hello) -> Result<Result<Attached<'_>, NoSlot>> {
        let followers = &self.peer.followers;
        match followers.attach_member(hello, self.build.protocol, &self.stop) {
            Ok(attached) => {
                let fingerprint = self.build.fingerprint.clone();
                let recorded = slots::note_fingerprint(&self.engine, &hello.node, fingerprint)
                    .and_then(|()| slots::save(&self.engine, followers, &hello.node));
                match recorded {
                    Err(_) if self.engine.damage().is_some() => self.end_when_cured(),
                    recorded => recorded?,
                }
                Ok(Ok(attached))
            }
            Err(no_slot) => Ok(Err(no_slot)),
        }
    }

    /// A damaged source may be unable to record a follower, and must still pass its commits on. The slot in memory
    /// holds the log meanwhile, and the next stream makes the records.
    fn end_when_cured(&self) {
        let (mut damages, stop) = (self.engine.damages(), self.stop.clone());
        self.runtime.spawn(async move {
            let cured = async { damages.wait_for(Option::is_none).await.is_ok() };
            stop.run_until_cancelled(cured).await;
            stop.cancel();
        });
    }

    fn accept(&self, cluster: ClusterId, ours: Standing, facts: SourceFacts) -> Greeting {
        Greeting::Accepted(Accepted {
            cluster,
            node: self.peer.node.clone(),
            head: ours.seq,
            floor: facts.floor,
            heartbeat_interval_ms: interval_ms(&self.peer),
            source_is_proven: self.peer.facts.borrow().is_proven,
            history: ours.history,
        })
    }

    /// A follower that knows of another primary says something about this node too.
    fn note_meeting(&self, code: Refusal, hello: &Hello) {
        if let Refusal::Fenced | Refusal::ConfigConflict | Refusal::Ahead = code {
            self.peer.met.send_replace(Some(Met {
                node: hello.node.clone(),
                standing: hello.standing.clone(),
                url: None,
            }));
        }
    }

    fn refuse(&self, code: Refusal, hello: &Hello, ours: &crate::history::History) -> Greeting {
        let theirs = &hello.standing.history;
        let text = match code {
            Refusal::WrongCluster => "this node belongs to another cluster".to_owned(),
            Refusal::Fenced => format!(
                "this node is at epoch {}, you have seen epoch {}",
                ours.epoch(),
                theirs.epoch().max(hello.promised)
            ),
            Refusal::ConfigConflict => {
                let opener = |history: &crate::history::History| {
                    history.last().map_or_else(String::new, |o| o.node.clone())
                };
                format!(
                    "epoch {} was opened by {} and, independently, by {} (split brain); an operator must decide \
                     which data to keep",
                    ours.epoch(),
                    opener(ours),
                    opener(theirs),
                )
            }
            Refusal::Ahead => format!(
                "you have applied {}, which this node does not have (any more)",
                hello.standing.seq
            ),
            Refusal::Itself => {
                "a node cannot replicate from itself, or from a node of the same name".to_owned()
            }
            Refusal::Protocol => (self.build.protocol.refusal(hello.node.as_str()))
                .unwrap_or_else(|| super::needs_later(self.engine.needed_protocol())),
            Refusal::Invalid => "the handshake is not valid".to_owned(),
            Refusal::NotReady => "this node has no data to replicate yet".to_owned(),
        };
        Greeting::Refused(Refused {
            code,
            text,
            epoch: ours.epoch(),
        })
    }
}

fn interval_ms(peer: &Peer) -> u32 {
    u32::try_from(peer.settings.heartbeat_interval.as_millis()).unwrap_or(u32::MAX)
}

fn no_slot_greeting(no_slot: NoSlot, hello: &Hello, ours: &crate::history::History) -> Greeting {
    match no_slot {
        NoSlot::BelowFloor(floor) => {
            let reason = SnapshotReason::BelowFloor;
            let text = explain_snapshot(reason, hello.standing.seq, floor);
            Greeting::SnapshotRequired(reason, text)
        }
        NoSlot::TooMany => not_ready(EngineError::from(no_slot).to_string(), ours),
    }
}

fn not_ready(text: String, ours: &crate::history::History) -> Greeting {
    Greeting::Refused(Refused {
        code: Refusal::NotReady,
        text,
        epoch: ours.epoch(),
    })
}

fn explain_snapshot(reason: SnapshotReason, applied: Seq, floor: Seq) -> String {
    match reason {
        SnapshotReason::BelowFloor => {
            format!("position {applied} is below {floor}, where this node's log begins")
        }
        SnapshotReason::Backlog => "the backlog costs more than a snapshot".to_owned(),
        SnapshotReason::Forked { fork: Some(fork) } => {
            format!("changes after {fork} are not on this history")
        }
        SnapshotReason::Forked { fork: None } => {
            format!(
                "position {applied} has no epoch record in common with this history. To replicate from it, move \
                 this node's data directory away and start it with an empty one"
            )
        }
    }
}
