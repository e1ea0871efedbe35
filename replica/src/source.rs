//! Feeding one follower: a thread that reads views and sends batches.
//!
//! The thread waits for one of a few events: the log's head moved (the commit itself wakes it,
//! nothing polls), the follower said something, a timer is due, the stream must end. Then it
//! opens at most one read view, reads the batch from what was sent last to the view's head
//! into a spool, computes at most one step of a convergence pass in the same view, ends the
//! view, and only then talks to the network. So no view and no write-ahead log is ever held
//! up by a slow follower; while the window is full nothing is read at all.
//!
//! Several sources share their small batches (`ring`), and most acknowledgements never reach the thread (`account`).
//!
//! A step of a pass always goes out right behind the batch that ends at its position, or
//! alone when the follower already has that position.
//!
//! The thread blocks in the engine and waits on the runtime's primitives; it is not itself a
//! task, because the engine does its I/O where it is called. Heartbeats are a task beside it,
//! so that reading a large batch is not taken for silence. A named database gives the thread back while it waits for
//! an event: see [`tidegate_engine::pool`].

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_engine::adapter::Connection;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::meta;
use tidegate_engine::protocol::Protocol;
use tidegate_engine::{
    Batch, BatchLimits, Engine, Error as EngineError, FinalsKnown, Head, ReadView, Seq, clock,
};
use tidegate_proto::peer::v1 as pb;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};
use tonic::Status;

use crate::error::{Error, Result};
use crate::history::SnapshotReason;
use crate::ids::NodeId;
use crate::proof::asking::Question;
use crate::settings::Settings;
use crate::source::account::Account;
use crate::source::backlogs::{Bookmark, Keeping};
use crate::source::feeding::Feeding;
use crate::source::followers::{Attached, Command};
use crate::source::offering::Offering;
use crate::source::ring::{Dated, Ring};
use crate::wire::{self, FromFollower, Greeting};

mod account;
pub mod acknowledging;
pub mod awaited;
pub(crate) mod backlogs;
mod beating;
pub mod caller;
pub mod connections;
pub mod feeding;
pub mod followers;
pub(crate) mod greeting;
mod offering;
pub(crate) mod peer;
pub(crate) mod progress;
pub mod rejoining;
pub(crate) mod resumption;
pub mod retention;
mod ring;
pub mod service;
pub mod slots;
pub(crate) mod stalls;
pub mod transfer;
pub mod trimmer;
pub mod window;

/// How many views in a row may be spoiled by changes of the schema before the stream ends.
const SCHEMA_RETRIES_MAX: u32 = 20;
/// So long commits are gathered, for each follower of the node. A batch costs both sides as much as some dozens of rows
/// in it, and the follower an fsync.
const GATHER: Duration = Duration::from_millis(1);
const GATHER_MAX: Duration = Duration::from_millis(4);

/// What the follower's side of the stream delivers.
pub type Inbound = mpsc::Receiver<Result<FromFollower>>;
/// Where messages go.
pub type Outbound = mpsc::Sender<Result<pb::SourceMessage, Status>>;

/// Feeds one follower. Made after the handshake; runs on a thread that may block.
pub struct Source<'a> {
    engine: Arc<Engine>,
    settings: Settings,
    runtime: Handle,
    attached: Attached<'a>,
    inbound: Inbound,
    outbound: Outbound,
    head: watch::Receiver<Head>,
    account: Arc<Account>,
    ring: Arc<Mutex<Ring>>,
    known: FinalsKnown,
    offering: Option<Offering>,
    bookmark: Option<Bookmark>,
    keeping: Option<Keeping>,
    /// This is the name and the protocol of a follower that runs an earlier release.
    older: Option<(NodeId, Protocol)>,
}

enum Event {
    Head,
    Offer,
    Room,
    Heard(Result<FromFollower>),
    Command(Command),
    Timer,
    Closed,
}

/// Tells a follower that the database needs a later protocol than its own.
fn needs_later(needed: Protocol) -> String {
    let release = needed.release();
    format!(
        "the database has stored forms of release {release}, which your version would misread; upgrade"
    )
}

impl<'a> Source<'a> {
    /// A source for a follower that was accepted at `applied`, which may be far behind.
    pub fn new(
        engine: Arc<Engine>,
        settings: Settings,
        runtime: Handle,
        attached: Attached<'a>,
        channels: (Inbound, Outbound),
        applied: Seq,
    ) -> Self {
        let (inbound, outbound) = channels;
        let head = engine.head();
        let goal = head.borrow().seq;
        let feeding = Feeding::new(settings, applied, Instant::now());
        let ring = attached.followers.ring.lock().of(&engine);
        Self {
            head,
            account: Arc::new(Account::new(feeding, &attached, goal)),
            ring,
            engine,
            settings,
            runtime,
            attached,
            inbound,
            outbound,
            known: FinalsKnown::default(),
            offering: None,
            bookmark: None,
            keeping: None,
            older: None,
        }
    }

    /// Feeds the follower until the stream ends. The error is the reason; `Ok` means that the other side, or a newer
    /// stream, ended it. This is a [loop](tidegate_engine::pool), which blocks and must not be a task of a runtime.
    async fn serve(mut self, connection: &mut Connection) -> Result<()> {
        let outcome = self.feed(connection).await;
        self.release_if_received();
        let why = match &outcome {
            Ok(()) => "closed".to_owned(),
            Err(error) => error.to_string(),
        };
        self.attached.ended(&why);
        if let Err(error) = &outcome {
            self.outbound.try_send(Err(status(error))).ok();
        }
        outcome
    }

    async fn feed(&mut self, connection: &mut Connection) -> Result<()> {
        self.resume()?;
        loop {
            self.release_if_received();
            let shipped = Instant::now();
            // Ends with the ranges that may be outstanding, as no answer is read meanwhile.
            while self.ship(connection)? {}
            self.offer()?;
            self.look_ahead(connection);
            let event = self.wait().await;
            if matches!(event, Event::Head) {
                self.gather(shipped);
            }
            if self.handle(event)?.is_break() {
                return Ok(());
            }
            while let Ok(heard) = self.inbound.try_recv() {
                self.account.lock().enter(heard?)?;
            }
            self.account.lock().look_at_clock()?;
        }
    }

    /// Commits that come faster than the followers apply them share a batch, unless their answers wait for it.
    fn gather(&self, shipped: Instant) {
        let progress = *self.account.lock().feeding.progress();
        // A forwarded write waits for its own replica, whatever `ack` is.
        let is_idle = progress.applied() == progress.sent();
        let options = self.engine.options();
        if is_idle || (options.ack > 0 || options.awaits_attached) && self.attached.counts() {
            return;
        }
        let sources = Arc::strong_count(&self.ring);
        let since = match self.ring.lock().end().filter(|_| sources > 1) {
            Some((end, since)) if end == progress.sent() => since,
            Some(_) => return,
            None => shipped,
        };
        let time = GATHER.saturating_mul(u32::try_from(sources).unwrap_or(u32::MAX));
        std::thread::sleep(time.min(GATHER_MAX).saturating_sub(since.elapsed()));
    }

    /// Returns the timer of the next look at the clock. A quiet stream has none between passes.
    fn timer(&self, is_unconfirmed: bool) -> Option<tokio::time::Sleep> {
        let usual = Instant::now() + self.settings.heartbeat_interval;
        let entries = self.account.lock();
        let feeding = &entries.feeding;
        let wake_at = match feeding.wake_at() {
            Some(at) if !is_unconfirmed => usual.min(at),
            _ if feeding.is_quiet && !feeding.has_pass() && self.kept().is_none() => return None,
            _ => usual,
        };
        drop(entries);
        let _runtime = self.runtime.enter();
        Some(tokio::time::sleep_until(wake_at.into()))
    }

    /// Waits for the next event, outside of any view.
    async fn wait(&mut self) -> Event {
        let is_unconfirmed = self.offering.as_ref().is_some_and(|it| it.is_unconfirmed);
        let timer = self.timer(is_unconfirmed);
        let timer = async {
            timer?.await;
            Some(())
        };
        let has_room = self.account.lock().feeding.has_room();
        let (head, inbound) = (&mut self.head, &mut self.inbound);
        let attached = &mut self.attached;
        tokio::select! {
            biased;
            () = attached.cancel.cancelled() => Event::Closed,
            heard = inbound.recv() => heard.map_or(Event::Closed, Event::Heard),
            Some(command) = attached.commands.recv() => Event::Command(command),
            () = self.account.room.notified() => Event::Room,
            moved = head.changed(), if has_room || is_unconfirmed => match moved {
                Ok(()) => Event::Head,
                Err(_) => Event::Closed,
            },
            Some(()) = Offering::next(&mut self.offering) => Event::Offer,
            Some(()) = timer => Event::Timer,
        }
    }

    fn handle(&mut self, event: Event) -> Result<ControlFlow<()>> {
        match event {
            Event::Closed => return Ok(ControlFlow::Break(())),
            Event::Heard(heard) => self.account.lock().enter(heard?)?,
            Event::Command(Command::Pass) => self.account.lock().feeding.want_pass(false),
            Event::Command(Command::Repair) => {
                self.send(wire::repair_order("requested at the source"))?;
            }
            Event::Head | Event::Offer | Event::Room | Event::Timer => {}
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Uses the time in which the follower compares a range. Nothing may be due meanwhile.
    fn look_ahead(&mut self, connection: &mut Connection) {
        let Some(step) = self.account.lock().feeding.ahead() else {
            return;
        };
        let gate = self.engine.store().gate().clone();
        if let Ok(mut view) = ReadView::begin(connection, &gate)
            && view.head() == self.sent()
        {
            self.account.lock().feeding.look_ahead(&mut view, step);
        }
    }

    /// Ships what is due. When the schema changes between the view's snapshot and one of its
    /// statements the view is of no use, and another one is begun: nothing was sent yet. True if a step was.
    fn ship(&mut self, connection: &mut Connection) -> Result<bool> {
        for _ in 0..SCHEMA_RETRIES_MAX {
            match self.ship_one_view(connection) {
                Err(error) if error.is_schema_change() => {}
                shipped => return shipped,
            }
        }
        self.ship_one_view(connection)
    }

    /// Reads and sends what is due: a batch, a step of a pass, or both of one view.
    fn ship_one_view(&mut self, connection: &mut Connection) -> Result<bool> {
        let head = *self.head.borrow_and_update();
        if !self.confirm(head.seq)? {
            return Ok(false);
        }
        let mut entries = self.account.lock();
        entries.note_head(head);
        let farewell = entries.feeding.farewell();
        let due = entries.feeding.view_due(head.seq, Instant::now());
        drop(entries);
        if let Some(message) = farewell {
            self.send(message)?;
        }
        let Some(due) = due else {
            return Ok(false);
        };
        let (batches, question) = self.read(connection, head, due.step)?;
        self.check_protocol(connection)?;
        for dated in batches {
            self.send_committed(&dated, 0)?;
        }
        if self.sent() < head.seq {
            // The ring ended earlier.
            self.head.mark_changed();
        }
        let message = question.and_then(|it| self.account.lock().feeding.ask(it, Instant::now()));
        let asked = message.map(|message| self.send(message)).transpose()?;
        self.account.lock().publish(None);
        Ok(asked.is_some())
    }

    /// Ends the stream of a follower that has turned out to be too old, or would misread what was just read for it. The
    /// primary does not know the followers of a replica, so it may have begun to store new forms nevertheless.
    fn check_protocol(&self, connection: &mut Connection) -> Result<()> {
        let Some((node, protocol)) = &self.older else {
            return Ok(());
        };
        let _pass = self.engine.store().gate().enter();
        let needed = meta::needed_protocol(connection)?;
        let refusal = self.engine.members().refusal(node.as_str());
        let refusal = refusal.or_else(|| (*protocol < needed).then(|| needs_later(needed)));
        refusal.map_or(Ok(()), |why| Err(Error::network(why)))
    }

    /// The batches that follow what was sent, and the step of a pass that belongs behind them.
    fn read(
        &mut self,
        connection: &mut Connection,
        head: Head,
        has_step: bool,
    ) -> Result<(Vec<Arc<Dated>>, Option<Question>)> {
        let (from, now) = (self.sent(), Instant::now());
        let room = self.account.lock().feeding.room();
        if has_step && self.account.lock().feeding.is_between_passes() {
            // Without writes it keeps its cached pages, and a pass has to read the file.
            *connection = self.engine.store().reader_for(Purpose::Stream)?;
        }
        // Before the view: a checkpoint waits for views, and whoever has the ring may wait for the checkpoint.
        let mut ring = (Arc::strong_count(&self.ring) > 1).then(|| self.ring.lock());
        let mut batches = Vec::new();
        if let (Some(ring), false) = (&ring, has_step) {
            batches = ring.lend(from, &mut self.known, room);
            if !batches.is_empty() {
                return Ok((batches, None));
            }
        }
        let mut view = ReadView::begin(connection, self.engine.store().gate())?;
        let limits = BatchLimits {
            bytes_max: self.settings.batch_bytes_max,
            memory_max: self.settings.spool_memory_bytes,
            committed_ms: committed_ms(view.head(), head),
            ..BatchLimits::default()
        };
        if let Some(ring) = &mut ring {
            ring.extend(&mut view, self.engine.store().dir(), &limits);
            batches = ring.lend(from, &mut self.known, room);
        }
        drop(ring);
        if batches.is_empty() && view.head() > from {
            let batch = self.read_batch(&mut view, from, &limits)?;
            batches.extend(batch.map(|batch| Dated::new(batch, &limits)));
        }
        let reached = batches.last().map_or(from, |it| it.batch.to);
        let question = has_step.then(|| {
            self.account
                .lock()
                .feeding
                .question(&mut view, reached, now)
        });
        Ok((batches, question.flatten()))
    }

    fn read_batch(
        &mut self,
        view: &mut ReadView<'_>,
        from: Seq,
        limits: &BatchLimits,
    ) -> Result<Option<Batch>> {
        let dir = self.engine.store().dir();
        match view.read_batch(from, &mut self.known, dir, limits) {
            Ok(batch) => Ok(batch),
            Err(EngineError::SnapshotRequired(text)) => {
                let reason = if from < *self.engine.floor().borrow() {
                    SnapshotReason::BelowFloor
                } else {
                    SnapshotReason::Backlog
                };
                self.send(Greeting::SnapshotRequired(reason, text.clone()).encode())?;
                Err(EngineError::SnapshotRequired(text).into())
            }
            Err(error) => Err(error.into()),
        }
    }

    fn send_committed(&mut self, dated: &Arc<Dated>, offset: u64) -> Result<()> {
        self.keep_if_first(dated);
        let committed_ms = dated.committed_ms.max(wire::NOT_COMMITTED + 1);
        self.send_batch(&dated.batch, offset, committed_ms)
    }

    fn send_batch(&mut self, batch: &Batch, mut offset: u64, committed_ms: u64) -> Result<()> {
        loop {
            let mut entries = self.account.lock();
            let Some((place, bytes)) = entries.feeding.next_part(batch, offset, committed_ms)?
            else {
                return Ok(());
            };
            offset += bytes.len() as u64;
            entries.bytes_sent += bytes.len() as u64;
            drop(entries);
            self.send(wire::batch_part(&place, bytes.into()))?;
        }
    }

    /// Hands a message to the network. Waits while it is slow, up to the send deadline.
    fn send(&mut self, message: pb::SourceMessage) -> Result<()> {
        let message = match self.outbound.try_send(Ok(message)) {
            Ok(()) => return Ok(()),
            Err(mpsc::error::TrySendError::Closed(_)) => return Err(gone()),
            Err(mpsc::error::TrySendError::Full(message)) => message,
        };
        let deadline = self.settings.send_deadline;
        let (outbound, cancel) = (&self.outbound, &self.attached.cancel);
        self.runtime.block_on(async {
            tokio::select! {
                () = cancel.cancelled() => Err(Error::network("the stream was ended")),
                sent = tokio::time::timeout(deadline, outbound.send(message)) => match sent {
                    Ok(Ok(())) => Ok(()),
                    Ok(Err(_)) => Err(gone()),
                    Err(_) => Err(Error::network(format!(
                        "the replica read nothing for {} s",
                        deadline.as_secs()
                    ))),
                },
            }
        })
    }

    fn sent(&self) -> Seq {
        self.account.lock().feeding.progress().sent()
    }
}

/// When the end of a batch was committed. A view may be newer than the head that was watched,
/// but not by much.
fn committed_ms(to: Seq, head: Head) -> i64 {
    if to == head.seq {
        head.committed_ms
    } else {
        clock::now_ms()
    }
}

fn gone() -> Error {
    Error::network("the replica disconnected")
}

/// What a follower is told about an error.
pub(crate) fn status(error: &Error) -> Status {
    match error {
        Error::Protocol(_) | Error::Invalid { .. } => Status::invalid_argument(error.to_string()),
        Error::Engine(EngineError::SnapshotRequired(_)) => {
            Status::failed_precondition(error.to_string())
        }
        Error::Engine(_) => Status::internal(error.to_string()),
        Error::Network(_) => Status::unavailable(error.to_string()),
    }
}
