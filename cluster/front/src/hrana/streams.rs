//! Streams between two HTTP requests, found again by their batons.
//!
//! A request takes its stream out and puts it back under a fresh ticket, so a baton is good
//! once and a stream serves one request at a time. A request that dies half-way drops its
//! stream, which rolls its transaction back. A stream that held nothing is not missed: a client that comes with its
//! baton after a long pause, or after a restart, goes on with a fresh one.

mod slots;

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_engine::ErrorCode;
use tidegate_engine::session::SessionState;
use tidegate_engine::statement_gate::SessionValues;

use super::baton::{
    Holder, Holds, IN_TRANSACTION, Issuer, NO_EPOCH, Reading, Ticket, with_settings,
};
use super::lost;
use super::relay::Relay;
use super::stream::Stream;
use crate::error::WireError;
use crate::session::Settings;
use slots::{Evictable, Loss, Rank, Slots};

/// Tickets of expired streams that are remembered, to tell their clients what happened.
const EXPIRED_MAX: usize = 16_384;
/// An idle stream takes about this much beside its stored SQL.
const STREAM_BYTES: usize = 2 << 10;

/// The streams of one node.
pub struct Streams {
    issuer: Issuer,
    max: usize,
    idle: Duration,
    shelf: Mutex<Shelf>,
    /// All databases of a node share it.
    relay: Arc<OnceLock<Weak<dyn Relay>>>,
}

/// What a baton leads to.
pub enum Found {
    /// Its stream.
    Stream(Box<Stream>),
    /// None any more, and nothing is lost with it.
    State(SessionState),
    /// The same for one whose settings were those of every fresh one. `None`: what the session functions
    /// answered is lost.
    Values(Option<SessionValues>),
}

/// A place for a stream whose request is still running.
pub struct Reserved {
    ticket: Ticket,
    pub(super) epoch: u64,
    pub(super) is_in_transaction: bool,
    pub(super) settings: Option<Settings>,
}

impl Reserved {
    /// What its baton names.
    pub fn ticket(&self) -> Ticket {
        self.ticket
    }
}

#[derive(Default)]
struct Shelf {
    slots: Slots<Slot>,
    /// With the state of those that held nothing else.
    expired: HashMap<Ticket, Option<SessionState>>,
    expired_order: VecDeque<Ticket>,
    /// The tickets that were unused when a change of the primary closed their streams.
    unused: VecDeque<Ticket>,
    /// Streams were closed without a record.
    was_cleared: bool,
}

enum Slot {
    Idle {
        stream: Box<Stream>,
        /// `None` while its client still reads the last answer.
        since: Option<Instant>,
    },
    Busy,
}

impl Evictable for Slot {
    fn rank(&self) -> Option<Rank> {
        let Self::Idle { stream, since } = self else {
            return None;
        };
        let since = since.filter(|_| stream.is_autocommit())?;
        let loss = match (stream.is_stateless(), stream.session.has_temporary_tables()) {
            (true, _) => Loss::Nothing,
            (false, false) => Loss::StoredSql,
            (false, true) => Loss::TemporaryTables,
        };
        let bytes = STREAM_BYTES + stream.stored.kept_bytes();
        Some(Rank { loss, since, bytes })
    }
}

impl Streams {
    /// None yet.
    pub fn new(node: &str, max: usize, idle: Duration) -> Self {
        Self {
            issuer: Issuer::new(node),
            max,
            idle,
            shelf: Mutex::default(),
            relay: Arc::default(),
        }
    }

    /// Returns an empty table for another database of the same node.
    pub fn beside(&self, node: &str) -> Self {
        Self {
            relay: self.relay.clone(),
            ..Self::new(node, self.max, self.idle)
        }
    }

    /// From now on, the batons of other nodes are relayed.
    pub fn relay_through(&self, relay: Weak<dyn Relay>) {
        self.relay.set(relay).ok();
    }

    /// Tells whether another node has issued a baton.
    pub(crate) fn is_foreign(&self, baton: &str) -> bool {
        self.issuer.is_foreign(baton)
    }

    /// Returns the way to the other node that alone can continue a baton's stream, and that node.
    pub(super) fn elsewhere(&self, baton: Option<&str>) -> Option<(Arc<dyn Relay>, Holder)> {
        let holder = Holder::of(baton.filter(|it| self.is_foreign(it))?)?;
        Some((self.relay.get()?.upgrade()?, holder))
    }

    /// How long a stream may be idle.
    pub fn idle(&self) -> Duration {
        self.idle
    }

    /// Takes the stream that a baton names. A client with a name finds only its own streams.
    pub fn take_for(&self, who: Option<&str>, baton: &str, epoch: u64) -> Result<Found, WireError> {
        match self.issuer.read(baton, epoch) {
            Reading::Ours(ticket) => self.take_ticket(ticket, who).or_else(|error| {
                match self.issuer.read(baton, NO_EPOCH) {
                    Reading::Empty(values) if self.shelf.lock().may_have_forgotten(&ticket) => {
                        Ok(Found::Values(values))
                    }
                    _ => Err(error),
                }
            }),
            Reading::Empty(values) => Ok(Found::Values(values)),
            Reading::Lost => self.take_ticket(self.outlasting(who, baton, epoch)?, who),
            Reading::Elsewhere => Err(WireError::new(
                ErrorCode::StreamNotFound,
                "this baton belongs to another node: send all requests of a stream to the node \
                 that opened it (see `base_url`)",
            )),
            Reading::Garbage => Err(not_found()),
        }
    }

    /// Keeps a stream for its next request; gives its baton.
    pub fn put(&self, stream: Stream, epoch: u64) -> Result<String, WireError> {
        let mut reserved = self.reserve(epoch)?;
        reserved.is_in_transaction = !stream.is_autocommit();
        reserved.settings = stream.own_settings();
        let baton = self.baton(&reserved, stream.holds());
        self.shelve(reserved, stream, Some(Instant::now()));
        Ok(baton)
    }

    /// A baton of a stream for which there was no capacity: a client that comes with it is told so.
    pub fn issue_expired(&self, epoch: u64) -> String {
        let ticket = Issuer::ticket();
        let baton = self.issuer.issue(ticket, epoch, Holds::State);
        let nothing = self.shelf.lock().expire(ticket);
        debug_assert!(nothing.is_none(), "a ticket is used once");
        baton
    }

    /// The baton of a place, for a stream that will hold this.
    pub fn baton(&self, reserved: &Reserved, holds: Holds) -> String {
        let mark = if reserved.is_in_transaction {
            IN_TRANSACTION
        } else {
            0
        };
        let baton = self
            .issuer
            .issue(reserved.ticket, reserved.epoch | mark, holds);
        with_settings(baton, reserved.settings.filter(|_| holds != Holds::State))
    }

    /// Returns a baton that carries all of a stream for which there is no place.
    pub(super) fn issue_unkept(&self, holds: Holds, settings: Settings) -> String {
        with_settings(
            self.issuer.issue(Issuer::ticket(), NO_EPOCH, holds),
            Some(settings),
        )
    }

    /// Keeps a place for a stream whose request is still running.
    pub fn reserve(&self, epoch: u64) -> Result<Reserved, WireError> {
        let ticket = Issuer::ticket();
        // What is evicted is dropped after the lock is given back: it rolls back.
        let mut evicted = None;
        let mut shelf = self.shelf.lock();
        if shelf.slots.len() >= self.max {
            evicted = shelf.evict(Loss::Nothing);
            if evicted.is_none() {
                return Err(WireError::new(
                    ErrorCode::Overloaded,
                    format!("{} streams are open and none can be evicted", self.max),
                ));
            }
        }
        shelf.slots.insert(ticket, Slot::Busy);
        drop(shelf);
        drop(evicted);
        Ok(Reserved {
            ticket,
            epoch,
            is_in_transaction: false,
            settings: None,
        })
    }

    /// Puts the stream where its baton finds it. It is idle from [`Self::answer_was_read`] on.
    pub fn fill(&self, reserved: Reserved, stream: Stream) {
        self.shelve(reserved, stream, None);
    }

    fn shelve(&self, reserved: Reserved, stream: Stream, since: Option<Instant>) {
        let stream = Box::new(stream);
        let slot = Slot::Idle { stream, since };
        let mut shelf = self.shelf.lock();
        let evicted = shelf.shrink();
        shelf.slots.insert(reserved.ticket, slot);
        drop(shelf);
        drop(evicted);
    }

    /// The client has the whole answer, or has gone away. A large answer may take it longer than
    /// a stream may be idle.
    pub fn answer_was_read(&self, ticket: Ticket) {
        let mut shelf = self.shelf.lock();
        if let Some(mut slot) = shelf.slots.remove(&ticket) {
            if let Slot::Idle { since, .. } = &mut slot {
                since.get_or_insert_with(Instant::now);
            }
            shelf.slots.insert(ticket, slot);
        }
    }

    /// The request died: its baton finds nothing.
    pub fn abandon(&self, reserved: Reserved) {
        self.shelf.lock().slots.remove(&reserved.ticket);
    }

    /// Closes streams that have been idle for too long, or whose memory is needed. Call it once a second.
    pub fn expire(&self, now: Instant) -> usize {
        let mut shelf = self.shelf.lock();
        let late = |slot: &mut Slot| match slot {
            Slot::Idle { since, .. } => {
                since.is_some_and(|since| now.saturating_duration_since(since) > self.idle)
            }
            Slot::Busy => false,
        };
        let tickets = shelf.slots.find(late);
        let mut gone = Vec::from_iter(tickets.iter().filter_map(|it| shelf.expire(*it)));
        gone.append(&mut shelf.shrink());
        drop(shelf);
        gone.len()
    }

    /// Closes all of them.
    pub fn clear(&self) {
        let mut shelf = self.shelf.lock();
        let slots = std::mem::take(&mut shelf.slots);
        shelf.was_cleared |= slots.len() > 0;
        drop(shelf);
        drop(slots);
    }

    /// Has all of them let go of the database, and closes those that cannot.
    pub fn let_go(&self) {
        let cannot = |slot: &mut Slot| match slot {
            Slot::Idle { stream, .. } => !stream.let_go(),
            Slot::Busy => true,
        };
        let mut shelf = self.shelf.lock();
        let mut closed = Vec::new();
        for ticket in shelf.slots.find(cannot) {
            if let Some(Slot::Idle { stream, .. }) = shelf.slots.remove(&ticket) {
                shelf.note_unused(ticket);
                closed.push(stream);
            }
        }
        drop(shelf);
        drop(closed);
    }

    /// Streams that are kept or reserved.
    pub fn len(&self) -> usize {
        self.shelf.lock().slots.len()
    }

    /// True when there are none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// A node learns of a new epoch later than a transaction that it has forwarded to the new primary. So the stream
    /// decides whether a baton of the epoch before is lost. If it is, the stream is closed, as its client will be told.
    fn outlasting(&self, who: Option<&str>, baton: &str, epoch: u64) -> Result<Ticket, WireError> {
        let Reading::Ours(ticket) = self.issuer.read_in(baton, None) else {
            return Err(lost::unrecorded());
        };
        let mut shelf = self.shelf.lock();
        let is_lost = |slot: &Slot| match slot {
            Slot::Idle { stream, .. } => stream.owner() == who && stream.epoch() < Some(epoch),
            Slot::Busy => false,
        };
        if !shelf.slots.get(&ticket).is_none_or(is_lost) {
            return Ok(ticket);
        }
        let closed = shelf.slots.remove(&ticket);
        if closed.is_some() {
            shelf.note_unused(ticket);
        }
        let was_unused =
            shelf.unused.contains(&ticket) || matches!(shelf.expired.get(&ticket), Some(None));
        drop(shelf);
        drop(closed);
        Err(match was_unused {
            true => lost::rolled_back(),
            false => lost::unrecorded(),
        })
    }

    fn take_ticket(&self, ticket: Ticket, who: Option<&str>) -> Result<Found, WireError> {
        let mut shelf = self.shelf.lock();
        match shelf.slots.remove(&ticket) {
            Some(Slot::Idle { stream, since }) if stream.owner() != who => {
                shelf.slots.insert(ticket, Slot::Idle { stream, since });
                Err(not_found())
            }
            Some(Slot::Idle { stream, since })
                if since.is_none_or(|since| since.elapsed() <= self.idle) =>
            {
                Ok(Found::Stream(stream))
            }
            Some(slot @ Slot::Idle { .. }) => {
                shelf.slots.insert(ticket, slot);
                let gone = shelf.expire(ticket);
                let state = shelf.expired.get(&ticket).copied().flatten();
                drop(shelf);
                drop(gone);
                self.anew(state)
            }
            Some(Slot::Busy) => {
                shelf.slots.insert(ticket, Slot::Busy);
                Err(WireError::new(
                    ErrorCode::StreamNotFound,
                    "another request is running on this stream: wait for its answer",
                ))
            }
            None => match shelf.expired.remove(&ticket) {
                Some(state) => self.anew(state),
                None => Err(not_found()),
            },
        }
    }

    fn anew(&self, state: Option<SessionState>) -> Result<Found, WireError> {
        match state {
            Some(state) => Ok(Found::State(state)),
            None => Err(self.expired()),
        }
    }

    fn expired(&self) -> WireError {
        let message = format!(
            "the stream expired: it was idle for more than {:?}, or was evicted for a new one or for its memory; an \
             open transaction was rolled back and none of its statements took effect. Open a new stream and run the \
             transaction again",
            self.idle
        );
        WireError::new(ErrorCode::StreamExpired, message)
    }
}

impl Shelf {
    /// True if the ticket may be that of a stream which this node has closed itself.
    fn may_have_forgotten(&self, ticket: &Ticket) -> bool {
        self.slots.get(ticket).is_none()
            && (self.was_cleared
                || self.expired_order.len() >= EXPIRED_MAX
                || self.unused.contains(ticket))
    }

    /// Past [`EXPIRED_MAX`] the oldest ticket is forgotten, and a COMMIT under it is called indeterminate.
    fn note_unused(&mut self, ticket: Ticket) {
        self.unused.truncate(EXPIRED_MAX - 1);
        self.unused.push_front(ticket);
    }

    /// Takes out the first stream in the order of eviction, unless its client would lose more than this.
    fn evict(&mut self, loss_max: Loss) -> Option<Slot> {
        let (ticket, loss) = self.slots.first_to_evict()?;
        (loss <= loss_max).then(|| self.expire(ticket))?
    }

    /// Takes out streams without a transaction while their memory is needed.
    fn shrink(&mut self) -> Vec<Slot> {
        let next = || (self.slots.should_shrink()).then(|| self.evict(Loss::TemporaryTables))?;
        std::iter::from_fn(next).collect()
    }

    fn expire(&mut self, ticket: Ticket) -> Option<Slot> {
        if self.expired_order.len() >= EXPIRED_MAX
            && let Some(oldest) = self.expired_order.pop_front()
        {
            self.expired.remove(&oldest);
        }
        let slot = self.slots.remove(&ticket);
        let state = match &slot {
            Some(Slot::Idle { stream, .. }) if stream.is_stateless() => Some(stream.state()),
            _ => None,
        };
        self.expired.insert(ticket, state);
        self.expired_order.push_back(ticket);
        slot
    }
}

fn not_found() -> WireError {
    WireError::new(
        ErrorCode::StreamNotFound,
        "no such stream: only the newest baton is valid, and only for one request",
    )
}
