//! The shared reader: one cursor for all subscribers that are caught up.
//!
//! A subscriber reads for itself until it has reached the head, and then asks to join. The hub takes the subscriber's
//! last step in the same view as its own, so both stand at one position, and no event is lost or repeated. A member
//! whose outbox is full leaves with a copy of the hub's cursor: the hub waits for no subscriber.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::{ReadView, Result, Seq};
use tidegate_front::error::WireError;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{sleep, sleep_until, timeout};

use crate::blocks::Blocks;
use crate::cursor::{Cursor, Step};
use crate::events::Reset;
use crate::filter::Filter;
use crate::health::{self, Ending};
use crate::held::Held;
use crate::named::Named;
use crate::parts::Parts;
use crate::reader::Reader;
use crate::subscriber::{Reached, Subscriber};

/// Commits are gathered between two steps, which bounds the share of a processor that the feed takes from writers:
/// for this long, and longer for each member and for each one that the last step was sent to.
const GATHER: Duration = Duration::from_millis(2);
const GATHER_PER_MEMBER: Duration = Duration::from_micros(10);
const GATHER_PER_RECEIVER: Duration = Duration::from_micros(250);
const GATHER_MAX: Duration = Duration::from_millis(500);
/// A step is taken this often although nothing was committed.
const IDLE_STEP: Duration = Duration::from_secs(1);
/// A subscriber of a named database rests when nothing was committed, or it has read nothing, for this long.
const REST_AFTER: Duration = Duration::from_secs(1);
/// One view serves joining subscribers for about this long, and at most so many.
const JOINING_MAX: Duration = Duration::from_millis(10);
const JOINERS_MAX: usize = 256;

/// The feed of one open database. Its task ends when this is dropped.
pub(crate) struct Hub {
    pub(crate) reader: Arc<Reader>,
    held: Arc<Held>,
    /// At most one for each subscriber.
    joins: mpsc::UnboundedSender<Joiner>,
    ending: watch::Receiver<Option<Ending>>,
    is_named: bool,
}

/// A subscriber that the hub no longer feeds.
pub(crate) struct Left {
    pub(crate) subscriber: Subscriber,
    pub(crate) cursor: Cursor,
    /// It lacks nothing.
    pub(crate) is_idle: bool,
}

struct Member {
    subscriber: Subscriber,
    back: oneshot::Sender<Result<Left, WireError>>,
}

struct Joiner {
    member: Member,
    cursor: Cursor,
}

/// The hub's task.
struct Shared {
    parts: Parts,
    reader: Arc<Reader>,
    held: Arc<Held>,
    joins: mpsc::UnboundedReceiver<Joiner>,
    joiners: VecDeque<Joiner>,
    members: Vec<Member>,
    /// Of all members together.
    filter: Arc<Filter>,
    cursor: Cursor,
    /// Of a named database: its head, and since when.
    quiet: Option<(Seq, Instant)>,
}

impl Hub {
    pub(crate) fn start(parts: Parts, named: Option<Arc<dyn Named>>, reader: Reader) -> Self {
        let is_named = named.is_some();
        let (reader, held) = (Arc::new(reader), Arc::new(Held::new(parts.clone(), named)));
        let (joins, joining) = mpsc::unbounded_channel();
        let (end, ending) = watch::channel(None);
        let mut shared = Shared {
            parts: parts.clone(),
            reader: reader.clone(),
            held: held.clone(),
            joins: joining,
            joiners: VecDeque::new(),
            members: Vec::new(),
            filter: Arc::default(),
            cursor: Cursor::default(),
            quiet: is_named.then(|| (Seq::ZERO, Instant::now())),
        };
        parts.tasks.clone().spawn_short(async move {
            tokio::select! {
                biased;
                () = end.closed() => {}
                ending = health::ending(&parts) => drop(end.send(Some(ending))),
                never = shared.run() => match never {},
            }
        });
        Self {
            reader,
            held,
            joins,
            ending,
            is_named,
        }
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.ending.borrow().is_some() || self.joins.is_closed()
    }

    /// Waits until all streams must end.
    pub(crate) async fn ending(&self) -> Ending {
        let mut ending = self.ending.clone();
        let ending = ending.wait_for(Option::is_some).await;
        let ending = ending.ok().and_then(|ending| ending.clone());
        ending.unwrap_or_else(|| Ending {
            error: tidegate_front::closed(),
            has_diverged: false,
        })
    }

    /// Feeds a subscriber, alone while it is behind and with the others while it keeps up. Returns when one of a named
    /// database should rest.
    pub(crate) async fn feed(
        &self,
        mut subscriber: Subscriber,
        mut cursor: Cursor,
    ) -> Result<Left, WireError> {
        loop {
            if !self.is_named || subscriber.seen.is_none() {
                subscriber.outbox.emptied().await;
            } else if timeout(REST_AFTER, subscriber.outbox.emptied())
                .await
                .is_err()
            {
                return Ok(Left {
                    subscriber,
                    cursor,
                    is_idle: false,
                });
            }
            let (filter, blocks) = (subscriber.filter.clone(), self.reader.blocks.clone());
            let read = self
                .reader
                .read_in_turn(move |view, _| cursor.step(view, &blocks, &filter));
            let (step, position) = read.await?;
            self.held.wait(&self.reader.engine, position.seq).await?;
            subscriber.deliver(&step, &Reached::new(position));
            cursor = step.cursor;
            drop(step.sections);
            if step.is_complete {
                let left = self.join(subscriber, cursor).await?;
                if left.is_idle {
                    return Ok(left);
                }
                (subscriber, cursor) = (left.subscriber, left.cursor);
            }
        }
    }

    /// Returns when the subscriber has fallen behind, or is idle.
    async fn join(&self, subscriber: Subscriber, cursor: Cursor) -> Result<Left, WireError> {
        let (back, left) = oneshot::channel();
        let member = Member { subscriber, back };
        self.joins.send(Joiner { member, cursor }).ok();
        match left.await {
            Ok(left) => left,
            // The task has ended, and `ending` has the reason.
            Err(_) => std::future::pending().await,
        }
    }
}

impl Member {
    fn leave(self, cursor: Cursor) {
        self.send_back(cursor, false);
    }

    fn send_back(self, cursor: Cursor, is_idle: bool) {
        let Self { subscriber, back } = self;
        back.send(Ok(Left {
            subscriber,
            cursor,
            is_idle,
        }))
        .ok();
    }
}

impl Shared {
    async fn run(&mut self) -> Infallible {
        let mut head = self.reader.engine.head();
        loop {
            head.mark_unchanged();
            let began = tokio::time::Instant::now();
            let gather = match self.step().await {
                Ok(Some(gather)) if self.joiners.is_empty() => gather,
                Ok(_) => continue,
                Err(error) => {
                    self.end_all(&error);
                    GATHER
                }
            };
            let has_members = !self.members.is_empty();
            let committed = async {
                sleep_until(began + gather).await;
                head.changed().await.ok();
            };
            tokio::select! {
                Some(joiner) = self.joins.recv() => self.joiners.push_back(joiner),
                () = committed, if has_members => {}
                () = sleep(IDLE_STEP) => {}
            }
        }
    }

    /// Returns how long commits are gathered for the next step; `None` when there is more to send already.
    async fn step(&mut self) -> Result<Option<Duration>, WireError> {
        self.dismiss_slow_members();
        while let Ok(joiner) = self.joins.try_recv() {
            self.joiners.push_back(joiner);
        }
        if self.members.is_empty() && self.joiners.is_empty() {
            return Ok(Some(GATHER));
        }
        let own = (!self.members.is_empty()).then(|| (self.cursor.clone(), self.filter.clone()));
        let joining = self.joiners.iter().take(JOINERS_MAX);
        let joining: Vec<_> = joining
            .map(|joiner| {
                (
                    joiner.cursor.clone(),
                    joiner.member.subscriber.filter.clone(),
                )
            })
            .collect();
        let blocks = self.reader.blocks.clone();
        let read = self
            .reader
            .read(move |view, _| read_steps(view, &blocks, own.as_ref(), &joining));
        let is_for_some = |step: &Step| step.reset == Some(Reset::Keys);
        let outcome = read.await.ok();
        let outcome = outcome.filter(|((own, _), _)| !own.as_ref().is_some_and(is_for_some));
        let Some(((own, joining), position)) = outcome else {
            self.dismiss_all();
            return Ok(Some(GATHER));
        };
        self.held.wait(&self.reader.engine, position.seq).await?;
        let reached = Reached::new(position);
        let mut receivers = 0;
        if let Some(step) = own {
            for member in &mut self.members {
                receivers += u32::from(member.subscriber.deliver(&step, &reached));
            }
            self.cursor = step.cursor;
            if !step.is_complete {
                return Ok(None);
            }
        }
        for step in joining {
            self.admit(step, &reached);
        }
        health::check_current(&self.parts.status.borrow())?;
        self.dismiss_if_quiet(position.seq, &reached);
        let members = u32::try_from(self.members.len()).unwrap_or(u32::MAX);
        let gather = GATHER + GATHER_PER_MEMBER * members + GATHER_PER_RECEIVER * receivers;
        Ok(Some(gather.min(GATHER_MAX)))
    }

    /// `step` is that of the first joiner, in the view that the members have reached.
    fn admit(&mut self, step: Step, reached: &Reached) {
        let Some(Joiner { mut member, .. }) = self.joiners.pop_front() else {
            return;
        };
        member.subscriber.deliver(&step, reached);
        if !step.is_complete {
            return member.leave(step.cursor);
        }
        Arc::make_mut(&mut self.filter).add(&member.subscriber.filter);
        self.members.push(member);
        self.cursor = step.cursor;
    }

    fn dismiss_if_quiet(&mut self, head: Seq, reached: &Reached) {
        match self.quiet {
            Some((seq, _)) if seq != head => self.quiet = Some((head, Instant::now())),
            Some((_, since)) if since.elapsed() >= REST_AFTER => {
                for mut member in self.members.drain(..) {
                    member.subscriber.settle(reached);
                    member.send_back(self.cursor.clone(), true);
                }
                self.filter = Arc::default();
            }
            _ => {}
        }
    }

    fn dismiss_slow_members(&mut self) {
        let before = self.members.len();
        let leaves = |m: &mut Member| m.back.is_closed() || m.subscriber.outbox.is_full();
        for member in self.members.extract_if(.., leaves) {
            member.leave(self.cursor.clone());
        }
        if self.members.len() < before {
            let mut filter = Filter::default();
            for member in &self.members {
                filter.add(&member.subscriber.filter);
            }
            self.filter = Arc::new(filter);
        }
    }

    /// A step has failed or lacks keys, which may concern only some: a row does not fit into memory, or a generated
    /// column has no value. Those meet it alone, and the others join again at once.
    fn dismiss_all(&mut self) {
        for member in self.members.drain(..) {
            member.leave(self.cursor.clone());
        }
        for joiner in self.joiners.drain(..) {
            joiner.member.leave(joiner.cursor);
        }
        self.filter = Arc::default();
    }

    fn end_all(&mut self, error: &WireError) {
        let joiners = self.joiners.drain(..).map(|joiner| joiner.member);
        for member in self.members.drain(..).chain(joiners) {
            member.back.send(Err(error.clone())).ok();
        }
        self.filter = Arc::default();
    }
}

/// The members' step and, if that is complete, those of the first joiners.
fn read_steps(
    view: &mut ReadView<'_>,
    blocks: &Blocks,
    own: Option<&(Cursor, Arc<Filter>)>,
    joining: &[(Cursor, Arc<Filter>)],
) -> Result<(Option<Step>, Vec<Step>)> {
    let own = own.map(|(cursor, filter)| cursor.step(view, blocks, filter));
    let own = own.transpose()?;
    let (mut steps, began) = (Vec::new(), Instant::now());
    if own.as_ref().is_none_or(|step| step.is_complete) {
        for (cursor, filter) in joining {
            steps.push(cursor.step(view, blocks, filter)?);
            if began.elapsed() > JOINING_MAX {
                break;
            }
        }
    }
    Ok((own, steps))
}
