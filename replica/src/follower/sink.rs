//! One stream, seen from the follower: from the first message to the reason why it ended.
//!
//! Everything happens in one loop over a few events, and nothing in it waits for a commit: parts
//! go into a spool, whole batches to the applying thread, and what that thread reports goes
//! back to the source as an acknowledgement. While the thread has enough to do the stream is not
//! read; the source's window fills up, and it reads nothing more for this follower.
//!
//! Steps of a convergence pass take the same way. Each is queued behind the batch that it belongs
//! to, so the thread compares exactly the position that the source speaks of.
//!
//! A stream never repairs anything. It ends, with the reason as a value ([`Ended`]), and the follower
//! decides what comes next.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use prost::bytes::Bytes;
use tidegate_engine::batch::spool::Spool;
use tidegate_engine::{Engine, Error as EngineError, Seq};
use tidegate_proto::peer::v1 as pb;
use tokio::sync::{mpsc, oneshot};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::Streaming;

use crate::dial;
use crate::error::{Error, Result};
use crate::follower::applying::{Applied, Applying, Event, Received, Work};
use crate::follower::following::Following;
use crate::follower::state::Phase;
use crate::follower::trunk::Seat;
use crate::follower::{Follower, Request};
use crate::history::{History, Refusal, SnapshotReason, Standing};
use crate::ids::{Epoch, NodeId};
use crate::intake::{PartHead, Verdict as Judged};
use crate::previous_release;
use crate::proof::Verdict;
use crate::proof::comparing::{Compared, Comparison};
use crate::wire::{self, Accepted, FromSource, Hello, Refused, SourceClock};
use tidegate_engine::blocking::blocking;

/// Messages that wait for the network. A source that takes none of them is gone.
const OUTBOUND_MAX: usize = 256;

/// Why a stream ended.
#[derive(Debug)]
pub enum Ended {
    /// This process stops.
    Stop,
    /// The connection is gone, silent, or the source broke the protocol.
    Lost(Error),
    /// The log cannot feed this node.
    SnapshotRequired(SnapshotReason, String),
    /// The source does not want this node.
    Refused(Refused),
    /// An operator wants the source's side here, whatever this node holds.
    Repair(String),
    /// The database of this node failed.
    Failed(EngineError),
}

/// A stream that was accepted.
pub struct Sink<'a> {
    follower: &'a mut Follower,
    engine: &'a Arc<Engine>,
    applying: &'a mut Applying,
    number: u64,
    /// When Hello was said: the beginning of this stream's clock.
    opened: Instant,
    /// When anything arrived last.
    heard: Instant,
    /// The source is of a version that does not say how old its words are.
    is_undated: bool,
    /// This is the name of a source that announces no protocol.
    unannounced: Option<NodeId>,
    /// The source's, when the stream began.
    epoch: Epoch,
    messages: Streaming<pb::SourceMessage>,
    out: mpsc::Sender<pb::FollowerMessage>,
    following: Following,
    spool: Option<Spool>,
    /// The source has continued the batch of an earlier stream.
    has_resumed: bool,
    /// Work that the applying thread has no capacity for yet; while there is some the stream is
    /// not read.
    pending: Option<Work>,
    /// When a batch was applied last, until the time after it was used.
    busy: Option<Instant>,
    /// This node looks at the time so often, as long as it has a reason to.
    interval: Duration,
    ticked: Option<Instant>,
    /// This is `None` on a quiet stream, which has no heartbeats.
    silence_max: Option<Duration>,
    /// The basis of a proof that this stream makes.
    basis: u64,
    _seat: Option<Seat>,
    takes_offers: bool,
    /// The last batch was an offer that ends here. It is undone if this is dropped.
    unconfirmed: Option<(Seq, oneshot::Sender<()>)>,
}

/// Dials, introduces this node, and gives the stream if it was accepted.
pub async fn open<'a>(
    follower: &'a mut Follower,
    engine: &'a Arc<Engine>,
    applying: &'a mut Applying,
    hello: Hello,
) -> Result<(Sink<'a>, Accepted), Ended> {
    let settings = follower.settings();
    let url = follower.source_url().to_owned();
    let (out, outgoing) = mpsc::channel(OUTBOUND_MAX);
    let applied = hello.standing.seq;
    let bookmark = follower.interrupted.bookmark(applied);
    // The target of a move is no member of the source's cluster.
    let takes_offers = hello.member != 0 && engine.overlaps_syncs() && {
        let engine = engine.clone();
        blocking(move || engine.expect_offers()).await.is_ok()
    };
    let trunk = follower.trunk.clone();
    let shared = trunk.as_ref().map(|it| it.client(&url, &settings));
    let (client, seat) = shared.transpose().map_err(Ended::Lost)?.unzip();
    let opened = Instant::now();
    out.try_send(hello.encode()).expect("the queue is empty");
    let greeting = async {
        let mut client = match client {
            Some(client) => client,
            None => dial::dial(&url, &settings).await?,
        };
        let mut request = dial::request(ReceiverStream::new(outgoing));
        previous_release::name_databases(request.metadata_mut());
        if let Some(bookmark) = bookmark {
            bookmark.put(request.metadata_mut());
        }
        if takes_offers {
            request
                .metadata_mut()
                .insert(dial::OVERLAP_METADATA, 1.into());
        }
        if seat.is_some() {
            let metadata = request.metadata_mut();
            metadata.insert(dial::QUIET_METADATA, 1.into());
        }
        let response = client.follow(request).await?;
        let granted = response.metadata().clone();
        let mut messages = response.into_inner();
        let first = messages.message().await?;
        let first = first.ok_or_else(|| Error::protocol("the stream ended without a message"))?;
        Ok::<_, Error>((messages, FromSource::decode(first)?, granted))
    };
    let greeted = tokio::time::timeout(settings.dial_deadline * 2, greeting).await;
    if let (Err(_), Some(trunk), Some(seat)) = (&greeted, &trunk, &seat) {
        trunk.forget(seat);
    }
    let (messages, first, granted) = greeted
        .map_err(|_| Ended::Lost(Error::network(format!("{url} did not answer in time"))))?
        .map_err(Ended::Lost)?;
    let accepted = greeting_of(first)?;
    let unannounced = (dial::announced(&granted).is_none()).then(|| accepted.node.clone());
    check_release(engine, unannounced.as_ref())?;
    if granted.contains_key(dial::DATABASES_METADATA) {
        // Before anything is applied: from here on the node is not ready without them.
        let engine = engine.clone();
        blocking(move || engine.enable_databases())
            .await
            .map_err(Ended::Failed)?;
    }
    let interval = Duration::from_millis(u64::from(accepted.heartbeat_interval_ms));
    let is_quiet = seat.is_some() && granted.contains_key(dial::QUIET_METADATA);
    let epoch = granted.get(dial::EPOCH_METADATA);
    let epoch = epoch.and_then(|it| it.to_str().ok()?.parse().ok());
    let sink = Sink {
        number: follower.next_stream(),
        opened,
        heard: Instant::now(),
        is_undated: false,
        unannounced,
        epoch: epoch.map_or(accepted.history.epoch(), Epoch::new),
        follower,
        engine,
        applying,
        messages,
        out,
        following: Following::new(applied, accepted.head, settings.batch_bytes_max),
        spool: None,
        has_resumed: false,
        pending: None,
        busy: Some(Instant::now()),
        interval: settings.heartbeat_interval,
        ticked: None,
        silence_max: (!is_quiet).then(|| interval * settings.silent_intervals_max),
        basis: basis_of(&accepted.history),
        _seat: seat,
        takes_offers,
        unconfirmed: None,
    };
    Ok((sink, accepted))
}

/// Refuses a source that is too old. If it announces no protocol, only its description tells, which may arrive later.
fn check_release(engine: &Engine, unannounced: Option<&NodeId>) -> Result<(), Ended> {
    match unannounced.and_then(|source| engine.members().refusal(source.as_str())) {
        Some(text) => Err(Ended::Refused(Refused {
            code: Refusal::Protocol,
            text,
            epoch: Epoch::default(),
        })),
        None => Ok(()),
    }
}

fn basis_of(history: &History) -> u64 {
    let newest = history.last();
    newest.map_or(0, |it| u128::from_le_bytes(it.nonce.bytes()) as u64)
}

fn greeting_of(first: FromSource) -> Result<Accepted, Ended> {
    match first {
        FromSource::Accepted(accepted) => Ok(accepted),
        FromSource::SnapshotRequired(reason, text) => Err(Ended::SnapshotRequired(reason, text)),
        FromSource::Refused(refused) => Err(Ended::Refused(refused)),
        _ => Err(Ended::Lost(Error::protocol(
            "the first message is not a greeting",
        ))),
    }
}

impl Sink<'_> {
    /// Takes note of the source's first word.
    pub async fn accept(mut self, ours: &Standing, accepted: &Accepted) -> Result<Self, Ended> {
        if ours.history.epoch() != accepted.history.epoch() {
            self.following.note_new_source();
        }
        if self.follower.is_proven_on(self.basis) {
            self.following.note_proven();
        }
        if self.following.has_caught_up() {
            self.follower.interrupted.clear();
        }
        let (follower, engine) = (&mut *self.follower, self.engine);
        follower
            .accepted(engine, ours, accepted, self.opened)
            .await?;
        Ok(self)
    }

    /// Follows until the stream ends.
    pub async fn follow(mut self, stop: &CancellationToken) -> Ended {
        let ended = match self.run(stop).await {
            Ok(()) => Ended::Stop,
            Err(ended) => ended,
        };
        let why = match &ended {
            Ended::Stop => "this node is stopping".to_owned(),
            Ended::Lost(error) => error.to_string(),
            other => format!("{other:?}"),
        };
        self.follower
            .prover()
            .interrupt(&why, self.following.applied(), Instant::now());
        self.keep_unfinished(&ended);
        ended
    }

    fn keep_unfinished(&mut self, ended: &Ended) {
        if !matches!(ended, Ended::Stop | Ended::Lost(Error::Network(_))) {
            self.follower.interrupted.clear();
            return;
        }
        if self.has_resumed {
            self.follower.backoff.reset();
        }
        if let Some((batch, spool)) = self.following.intake.open.take().zip(self.spool.take()) {
            tracing::info!(received = spool.len(), "a batch was interrupted");
            self.follower.interrupted.keep(batch, spool);
        }
    }

    async fn run(&mut self, stop: &CancellationToken) -> Result<(), Ended> {
        let mut tick = pin!(tokio::time::sleep_until(self.opened.into()));
        let work = self.applying.work.clone();
        loop {
            if let Some(next) = self.pending.take()
                && let Err(refused) = work.try_send(next)
            {
                self.pending = Some(refused.into_inner());
            }
            self.publish();
            let next_tick = self.next_tick().map(Into::into);
            if let Some(at) = next_tick.filter(|at| *at != tick.deadline()) {
                tick.as_mut().reset(at);
            }
            tokio::select! {
                biased;
                () = stop.cancelled() => return Ok(()),
                event = self.applying.events.recv() => self.on_event(event)?,
                permit = work.reserve(), if self.pending.is_some() => {
                    let permit = permit.map_err(|_| Ended::Failed(EngineError::Closed))?;
                    permit.send(self.pending.take().expect("checked in this branch"));
                }
                message = self.messages.message(), if self.pending.is_none() => {
                    self.on_message(message)?;
                }
                Some(request) = self.follower.requests().recv() => self.on_request(request)?,
                () = &mut tick, if next_tick.is_some() => self.on_tick()?,
            }
        }
    }

    fn on_message(
        &mut self,
        message: Result<Option<pb::SourceMessage>, tonic::Status>,
    ) -> Result<(), Ended> {
        let lost = |error: Error| Ended::Lost(error);
        let message = message.map_err(|status| lost(status.into()))?;
        let message = message.ok_or_else(|| lost(Error::network("the source ended the stream")))?;
        check_release(self.engine, self.unannounced.as_ref())?;
        self.heard = Instant::now();
        if self.is_undated {
            self.follower.heard(self.heard);
        }
        match FromSource::decode(message).map_err(lost)? {
            FromSource::Part(..) if self.unconfirmed.is_some() => {
                Err(lost(Error::protocol("a batch follows an unconfirmed one")))
            }
            FromSource::Part(head, data) => self.on_part(&head, &data),
            FromSource::Heartbeat(clock) => {
                self.on_clock(clock);
                Ok(())
            }
            FromSource::PassBegin(begin) => self.compare(Comparison::Begin(begin)),
            FromSource::Check(check) => self.compare(Comparison::Range(check)),
            FromSource::PassEnd(end) => self.compare(Comparison::End(end)),
            FromSource::SnapshotRequired(reason, text) => {
                Err(Ended::SnapshotRequired(reason, text))
            }
            FromSource::RepairOrder(why) => Err(Ended::Repair(why)),
            FromSource::Refused(refused) => Err(Ended::Refused(refused)),
            FromSource::Accepted(_) => Err(lost(Error::protocol("accepted twice"))),
        }
    }

    fn on_part(&mut self, head: &PartHead, data: &Bytes) -> Result<(), Ended> {
        if let Some((batch, spool)) = self.follower.interrupted.take_for(head) {
            (self.following.intake.open, self.spool) = (Some(batch), Some(spool));
            self.has_resumed = true;
        }
        let judged = self.following.part(head, data).map_err(Ended::Lost)?;
        let spool = match judged {
            Judged::Duplicate => return Ok(()),
            Judged::First => self.spool.insert(Spool::new(
                self.engine.store().dir(),
                self.follower.settings().spool_memory_bytes,
            )),
            Judged::Next => self.spool.as_mut().expect("a first part came before"),
        };
        spool.append(data).map_err(Ended::Failed)?;
        if let Some(mut end) = head.end {
            let spool = self.spool.take().expect("it was just appended to");
            self.follower.interrupted.clear();
            if self.takes_offers && end.committed_ms == wire::NOT_COMMITTED {
                self.unconfirmed = Some((head.to, self.applying.expect_offer(head.to)));
                end.committed_ms = self.follower.time_of_offer();
            } else {
                self.follower
                    .note_received(head.to, end.committed_ms, spool.len());
            }
            self.pending = Some(Work::Batch(Received {
                spool,
                to: head.to,
                committed_ms: end.committed_ms,
            }));
        }
        Ok(())
    }

    /// A message may have lain on its way, or here while this process stood still. Its age is
    /// that of the heartbeat which it answers.
    fn on_clock(&mut self, clock: SourceClock) {
        if let Some((to, confirm)) = self.unconfirmed.take_if(|it| it.0 <= clock.head) {
            confirm.send(()).ok();
            self.follower.note_received(to, clock.head_committed_ms, 0);
        }
        self.is_undated = clock.answers_ms.is_none();
        let at = clock.answers_ms.map_or(self.heard, |ms| {
            let answered = self.opened.checked_add(Duration::from_millis(ms));
            answered.map_or(self.heard, |at| at.min(self.heard))
        });
        self.follower.note_clock(clock, at);
        self.engine.note_source_floor(clock.floor);
    }

    /// A comparison is queued behind the batch that it belongs to.
    fn compare(&mut self, comparison: Comparison) -> Result<(), Ended> {
        self.following.compare(&comparison).map_err(Ended::Lost)?;
        self.pending = Some(Work::Compare(self.number, comparison));
        Ok(())
    }

    fn on_event(&mut self, event: Option<Event>) -> Result<(), Ended> {
        match event {
            Some(Event::Applied(applied)) => self.on_applied(applied),
            Some(Event::Compared(stream, compared)) if stream == self.number => {
                self.on_compared(*compared)
            }
            // Of a stream that is gone; so is the pass.
            Some(Event::Compared(..)) => Ok(()),
            Some(Event::Failed(error)) => Err(Ended::Failed(error)),
            None => Err(Ended::Failed(EngineError::Closed)),
        }
    }

    fn on_applied(&mut self, applied: Applied) -> Result<(), Ended> {
        let had_caught_up = self.following.has_caught_up();
        self.following.note_applied(applied.to);
        self.busy = Some(Instant::now());
        self.follower.note_applied(applied);
        self.say(wire::ack(self.following.received(), applied.to))?;
        match had_caught_up {
            true => Ok(()),
            false => self.ask_if_due(Instant::now()),
        }
    }

    /// Enters the result into the book and answers the source.
    fn on_compared(&mut self, compared: Compared) -> Result<(), Ended> {
        let entered = self
            .following
            .compared(self.follower.prover(), compared, Instant::now());
        let (answer, verdict) = entered.map_err(|error| match error {
            Error::Engine(error) => Ended::Failed(error),
            other => Ended::Lost(other),
        })?;
        if let Some(verdict) = verdict {
            if verdict == Verdict::Equal {
                self.follower.basis.store(self.basis, Ordering::Release);
            }
            self.announce(verdict);
            self.follower.note_verdict(self.engine, verdict);
        }
        self.say(wire::check_result(&answer, verdict))
    }

    fn announce(&mut self, verdict: Verdict) {
        let proof = self.follower.prover().proof();
        let Some(report) = &proof.last else {
            return;
        };
        let summary = report.summary();
        match verdict {
            Verdict::Equal => tidegate_engine::routine!(summary, "a consistency check finished"),
            Verdict::Inconclusive => tracing::warn!(summary, "a consistency check finished"),
            Verdict::Diverged => tracing::error!(summary, "this node has diverged"),
        }
    }

    fn on_request(&mut self, request: Request) -> Result<(), Ended> {
        match request {
            Request::Pass { why } => self.ask_for_pass(&why, false),
            Request::Repair { why } => Err(Ended::Repair(why)),
        }
    }

    /// A quiet stream ticks only for a checkpoint or a pass.
    fn next_tick(&mut self) -> Option<Instant> {
        let Some(ticked) = self.ticked else {
            return Some(self.opened);
        };
        let (soon, settings) = (ticked + self.interval, self.follower.settings());
        let prover = self.follower.prover();
        if self.silence_max.is_some() || prover.has_overruled() {
            return Some(soon);
        }
        let pass = self.following.next_pass(prover.proof(), &settings, soon);
        let idle = self.engine.options().checkpoint_idle;
        let checkpoint = self.busy.and_then(|since| since.checked_add(idle));
        Some(pass.into_iter().chain(checkpoint).min()?.max(soon))
    }

    fn on_tick(&mut self) -> Result<(), Ended> {
        if let Some(why) = self.engine.lost_files() {
            return Err(Ended::Failed(EngineError::Fatal(why)));
        }
        let now = *self.ticked.insert(Instant::now());
        if let Some(silence_max) = self.silence_max {
            self.beat(now, silence_max)?;
        }
        self.use_idle_time(now);
        self.ask_if_due(now)
    }

    fn beat(&mut self, now: Instant, silence_max: Duration) -> Result<(), Ended> {
        let silence = now.saturating_duration_since(self.heard);
        // While there is work to hand over nobody listens.
        if self.pending.is_none() && silence > silence_max {
            return Err(Ended::Lost(Error::network(format!(
                "the source has been silent for {} ms",
                silence.as_millis()
            ))));
        }
        let stream_ms = now.saturating_duration_since(self.opened).as_millis();
        self.say(wire::follower_heartbeat(
            self.following.received(),
            self.following.applied(),
            u64::try_from(stream_ms).unwrap_or(u64::MAX),
        ))
    }

    fn ask_if_due(&mut self, now: Instant) -> Result<(), Ended> {
        let settings = self.follower.settings();
        let proof = self.follower.prover().proof();
        match self.following.pass_to_ask(proof, &settings, now) {
            Some((why, background)) => self.ask_for_pass(why, background),
            None => Ok(()),
        }
    }

    /// Once after each busy time; a full queue is not idle.
    fn use_idle_time(&mut self, now: Instant) {
        let idle = self.engine.options().checkpoint_idle;
        let is_idle = |since: &Instant| now.duration_since(*since) >= idle;
        if self.busy.take_if(|since| is_idle(since)).is_some() {
            self.applying.work.try_send(Work::Idle).ok();
        }
    }

    fn ask_for_pass(&mut self, why: &str, background: bool) -> Result<(), Ended> {
        self.following.note_asked(Instant::now());
        self.say(wire::pass_request(why, background))
    }

    /// Everything said here may count as an acknowledgement, so a promise is looked at last.
    fn say(&self, message: pb::FollowerMessage) -> Result<(), Ended> {
        if !self.follower.may_acknowledge(self.engine) {
            return Err(Ended::Stop);
        }
        let promised = self.follower.promised();
        if promised > self.epoch {
            return Err(Ended::Lost(Error::network(format!(
                "this node has promised not to follow a primary older than epoch {promised}"
            ))));
        }
        self.out
            .try_send(message)
            .map_err(|_| Ended::Lost(Error::network("the source does not accept messages")))
    }

    fn publish(&mut self) {
        let phase = match self.following.has_caught_up() {
            true => Phase::Following,
            false => Phase::CatchingUp,
        };
        self.follower.publish(phase, "");
    }
}
