//! The nodes that follow this one, as this one sees them.
//!
//! One value in a `watch`: `/lag`, metrics, the trimming of the log and clients that wait for
//! replicas all read it, and none of them asks a stream. A follower stays in it after its
//! stream ended (a node that is away is the one an operator looks for), the longest absent
//! evicting one when there are more than [`FOLLOWERS_MAX`].
//!
//! One node has one stream. When a second one opens under the same name the newer wins,
//! because the older is most often a connection that died without a word; if both belong to
//! different processes that live, the log says so each time.

use std::collections::BTreeMap;
use std::time::Instant;

use parking_lot::{Mutex, MutexGuard};
use tidegate_engine::Seq;
use tidegate_engine::protocol::Protocol;
use tokio::sync::{Notify, mpsc, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::ids::{BootId, NodeId};
use crate::proof::counts::Passes;
use crate::proof::{PassProgress, PassReport};
use crate::source::awaited::Awaited;
use crate::source::backlogs::Backlogs;
use crate::source::resumption::Transfers;
use crate::source::retention::Held;
use crate::source::ring;
use crate::source::stalls::Stall;
use crate::wire::Hello;

/// Why a node cannot have a slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoSlot {
    /// What it lacks is trimmed, or about to be: the log begins here.
    BelowFloor(Seq),
    /// There are [`SLOTS_MAX`](tidegate_engine::log::slots::SLOTS_MAX) of them.
    TooMany,
}

/// Followers remembered.
const FOLLOWERS_MAX: usize = 256;
/// Commands that may wait for a stream.
const COMMANDS_MAX: usize = 4;

/// One follower.
#[derive(Debug, Clone)]
pub struct FollowerStatus {
    /// Its number in a managed cluster, as it said with its newest stream; zero in a static one.
    pub member: u64,
    /// Its newest stream has announced this protocol.
    pub protocol: Protocol,
    /// A stream is open.
    pub connected: bool,
    /// Streams it has opened since this process started.
    pub connects: u64,
    /// Why the last stream ended, or this one was refused.
    pub ended: String,
    /// When it was heard last.
    pub heard: Instant,
    /// Sent to it.
    pub sent: Seq,
    /// Wholly received by it.
    pub received: Seq,
    /// Durably applied by it.
    pub applied: Seq,
    /// Bytes sent and not yet applied.
    pub bytes_under_way: u64,
    /// Bytes of batches sent since this process started.
    pub bytes_sent: u64,
    /// Bytes of snapshots sent since this process started.
    pub snapshot_bytes_sent: u64,
    /// Age of the oldest change it lacks when it was last looked at, milliseconds.
    pub lag_ms: u64,
    /// Commits of this node that it lacks, as far as they were seen one by one.
    pub lag_commits: u64,
    /// When `lag_ms` was taken.
    pub lag_taken: Instant,
    /// It is known to hold other rows.
    pub differs: bool,
    /// The pass under way.
    pub pass: Option<PassProgress>,
    /// The pass that ended last, as this side saw it.
    pub report: Option<PassReport>,
    /// Passes that ended.
    pub passes: Passes,
    /// What of the log is kept for it. `None` if it was never let in.
    pub slot: Option<Held>,
}

/// A request to a stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Command {
    /// Begin a pass, at full speed.
    Pass,
    /// Have the follower take over this side.
    Repair,
}

/// See the module's head.
pub struct Followers {
    pub(crate) status: watch::Sender<BTreeMap<NodeId, FollowerStatus>>,
    streams: Mutex<BTreeMap<NodeId, Stream>>,
    /// The floor as far as it is decided: see `slots`.
    pub(crate) claimed: Mutex<Seq>,
    /// See [`Self::serve_in`].
    granted: Mutex<Option<crate::ids::Epoch>>,
    /// What an archive has of this node's log: see `retention`.
    pub(crate) archived: Mutex<Seq>,
    /// The log is kept from here on for the change feed.
    pub(crate) kept_for_feed: Mutex<Seq>,
    /// The same for a mirror.
    pub(crate) kept_for_mirror: Mutex<Option<Seq>>,

    /// Counts the signs that the feed is in use, here or on a peer.
    pub(crate) feed_uses: watch::Sender<u64>,
    /// The newest base backup of that archive, as peers are told it.
    base_backup: watch::Sender<Option<String>>,
    /// Commits wait for these replicas.
    pub(super) awaited: Mutex<Awaited>,
    /// A read lease was granted or returned.
    pub(super) leases_changed: Notify,
    /// The batches that their sources share.
    pub(super) ring: Mutex<ring::Current>,
    /// The snapshots that they have asked for.
    pub(super) transfers: Transfers,
    /// The batches that they may resume.
    pub(super) backlogs: Backlogs,
    /// The reports of those that have stalled.
    pub(super) stalls: Mutex<BTreeMap<NodeId, Stall>>,
    /// The sessions that followers forward to this node.
    pub(crate) sessions: TaskTracker,
    /// Those take no more calls.
    pub(crate) dismissed: CancellationToken,
}

struct Stream {
    boot: BootId,
    number: u64,
    cancel: CancellationToken,
    commands: mpsc::Sender<Command>,
}

/// A stream's place in the register. Given up when dropped.
pub struct Attached<'a> {
    pub(super) followers: &'a Followers,
    place: Place,
    /// Since when it has lacked something, as far as an earlier stream told.
    pub behind_since: Option<Instant>,
    /// Cancelled when a newer stream of the same node takes over.
    pub cancel: CancellationToken,
    /// What others want from the stream.
    pub commands: mpsc::Receiver<Command>,
}

/// The entry of one stream in the register.
#[derive(Clone)]
pub(super) struct Place {
    register: watch::Sender<BTreeMap<NodeId, FollowerStatus>>,
    node: NodeId,
    number: u64,
}

impl Default for Followers {
    fn default() -> Self {
        Self::new()
    }
}

impl Followers {
    /// The epoch of this primary, which promises are about. A database that has changed its shard has other numbers in its history.
    pub fn serve_in(&self, epoch: u64) {
        *self.granted.lock() = Some(crate::ids::Epoch::new(epoch));
    }

    pub(crate) fn granted(&self) -> Option<crate::ids::Epoch> {
        *self.granted.lock()
    }

    /// Nobody follows.
    pub fn new() -> Self {
        Self {
            status: watch::Sender::new(BTreeMap::new()),
            streams: Mutex::new(BTreeMap::new()),
            claimed: Mutex::new(Seq::ZERO),
            granted: Mutex::default(),
            archived: Mutex::new(Seq::new(u64::MAX)),
            kept_for_feed: Mutex::new(Seq::new(u64::MAX)),
            kept_for_mirror: Mutex::default(),
            feed_uses: watch::Sender::new(0),
            base_backup: watch::Sender::new(None),
            awaited: Mutex::default(),
            leases_changed: Notify::new(),
            ring: Mutex::default(),
            transfers: Transfers::default(),
            backlogs: Backlogs::default(),
            stalls: Mutex::default(),
            sessions: TaskTracker::new(),
            dismissed: CancellationToken::new(),
        }
    }

    /// Sets what [`dial::base_backup`](crate::dial::base_backup) answers for this node.
    pub fn name_base_backup(&self, name: Option<String>) {
        self.base_backup.send_replace(name);
    }

    pub(crate) fn base_backup(&self) -> Option<String> {
        self.base_backup.borrow().clone()
    }

    /// All followers, by name.
    pub fn status(&self) -> watch::Receiver<BTreeMap<NodeId, FollowerStatus>> {
        self.status.subscribe()
    }

    /// For a node that stops: forwarded sessions take no more calls.
    pub fn dismiss_sessions(&self) {
        self.dismissed.cancel();
        self.sessions.close();
    }

    /// Returns when the sessions are dismissed, and their last calls are answered.
    pub async fn sessions_ended(&self) {
        self.sessions.wait().await;
    }

    /// Asks all open streams, or the one of `node`, to begin a pass. Gives the names of those
    /// that will.
    pub fn begin_pass(&self, node: Option<&NodeId>) -> Vec<NodeId> {
        self.command(node, &Command::Pass)
    }

    /// Tells all followers that have a stream or have stalled, or only `node`, to take over this node's side: the
    /// whole of it is copied over theirs. Gives the names of those that will.
    pub fn begin_repair(&self, node: Option<&NodeId>) -> Vec<NodeId> {
        [
            self.command(node, &Command::Repair),
            self.order_stalled(node),
        ]
        .concat()
    }

    fn command(&self, node: Option<&NodeId>, command: &Command) -> Vec<NodeId> {
        self.lock()
            .iter()
            .filter(|(name, _)| node.is_none_or(|wanted| wanted == *name))
            .filter(|(_, stream)| stream.commands.try_send(command.clone()).is_ok())
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// The follower that has introduced itself with this.
    pub fn attach_member(
        &self,
        hello: &Hello,
        protocol: Protocol,
        stop: &CancellationToken,
    ) -> Result<Attached<'_>, NoSlot> {
        let who = (hello.boot, protocol, hello.member, hello.differs);
        self.attach_as(&hello.node, who, hello.standing.seq, stop)
    }

    /// A stream opened, and the log is held for it from `applied` on. One of the same name that
    /// is still open is cancelled.
    pub fn attach(
        &self,
        node: &NodeId,
        boot: BootId,
        applied: Seq,
        stop: &CancellationToken,
    ) -> Result<Attached<'_>, NoSlot> {
        self.attach_as(node, (boot, Protocol::CURRENT, 0, false), applied, stop)
    }

    fn attach_as(
        &self,
        node: &NodeId,
        (boot, protocol, member, differs): (BootId, Protocol, u64, bool),
        applied: Seq,
        stop: &CancellationToken,
    ) -> Result<Attached<'_>, NoSlot> {
        self.stalls.lock().remove(node);
        self.take_slot(node, applied)?;
        let cancel = stop.child_token();
        let (sender, commands) = mpsc::channel(COMMANDS_MAX);
        let (mut number, mut is_doubted) = (0, false);
        let behind_since = self.behind_since(node);
        // Held until the stream has its place: of two that begin at once the newer must win.
        let mut streams = self.lock();
        self.update(node, applied, |status| {
            status.connected = true;
            status.member = member;
            status.protocol = protocol;
            // What is known here already holds until a pass has shown that it was repaired.
            status.differs |= differs;
            is_doubted = status.differs && !differs;
            status.connects += 1;
            number = status.connects;
            status.break_off_pass();
            // What it held before counts no more: it may have been restored from a backup.
            (status.sent, status.received, status.applied) = (applied, applied, applied);
        });
        if is_doubted {
            // It may have been repaired under another primary, and would ask for no pass itself.
            sender.try_send(Command::Pass).ok();
        }
        let stream = Stream {
            boot,
            number,
            cancel: cancel.clone(),
            commands: sender,
        };
        let before = streams.insert(node.clone(), stream);
        drop(streams);
        if let Some(before) = before {
            if before.boot != boot {
                tracing::warn!(%node, "two replicas use the same node.id; the newer stream replaces the older");
            }
            before.cancel.cancel();
        }
        Ok(Attached {
            followers: self,
            place: Place {
                register: self.status.clone(),
                node: node.clone(),
                number,
            },
            behind_since,
            cancel,
            commands,
        })
    }

    /// A follower that returns has been behind since it was last known to be level.
    fn behind_since(&self, node: &NodeId) -> Option<Instant> {
        let all = self.status.borrow();
        let status = all.get(node).filter(|status| status.connects > 0)?;
        let lag = std::time::Duration::from_millis(status.lag_ms);
        status.lag_taken.checked_sub(lag)
    }

    /// Tells whether a snapshot is being sent, or a snapshot or a batch is kept for a receiver that may return.
    pub fn has_transfers(&self) -> bool {
        !self.transfers.is_empty() || !self.backlogs.is_empty()
    }

    /// A copy of the whole database was sent to it.
    pub(crate) fn sent_copy(&self, node: &NodeId, bytes: u64) {
        self.update(node, Seq::ZERO, |status| {
            status.snapshot_bytes_sent += bytes
        });
    }

    /// A follower was turned away.
    pub fn refused(&self, node: &NodeId, applied: Seq, why: &str) {
        self.update(node, applied, |status| why.clone_into(&mut status.ended));
    }

    pub(crate) fn update(
        &self,
        node: &NodeId,
        applied: Seq,
        change: impl FnOnce(&mut FollowerStatus),
    ) {
        self.status.send_modify(|all| {
            if !all.contains_key(node) && all.len() >= FOLLOWERS_MAX {
                forget_longest_absent(all);
            }
            let status = all
                .entry(node.clone())
                .or_insert_with(|| FollowerStatus::new(applied));
            change(status);
        });
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Stream>> {
        self.streams.lock()
    }
}

impl FollowerStatus {
    pub(crate) fn new(applied: Seq) -> Self {
        let now = Instant::now();
        Self {
            member: 0,
            protocol: Protocol::FLOOR,
            connected: false,
            connects: 0,
            ended: String::new(),
            heard: now,
            sent: applied,
            received: applied,
            applied,
            bytes_under_way: 0,
            bytes_sent: 0,
            snapshot_bytes_sent: 0,
            lag_ms: 0,
            lag_commits: 0,
            lag_taken: now,
            differs: false,
            pass: None,
            report: None,
            passes: Passes::default(),
            slot: None,
        }
    }

    /// A stream took the pass with it.
    fn break_off_pass(&mut self) {
        if self.pass.take().is_some() {
            self.passes.note_broken_off();
        }
    }

    /// The lag in milliseconds at `now`: it goes on growing while nothing is heard.
    pub fn lag_ms_at(&self, head: Seq, now: Instant) -> u64 {
        if self.applied >= head {
            return 0;
        }
        let since = now.saturating_duration_since(self.lag_taken).as_millis();
        self.lag_ms
            .saturating_add(u64::try_from(since).unwrap_or(u64::MAX))
    }
}

impl Place {
    /// Does nothing once the stream has ended, or a newer one has taken over.
    pub fn publish(&self, change: impl FnOnce(&mut FollowerStatus)) {
        self.register.send_if_modified(|all| {
            let status = all.get_mut(&self.node);
            let status = status.filter(|status| status.connected && status.connects == self.number);
            match status {
                Some(status) => {
                    change(status);
                    true
                }
                None => false,
            }
        });
    }
}

impl Attached<'_> {
    /// Publishes a change of this follower. Does nothing once a newer stream has taken over.
    pub fn publish(&self, change: impl FnOnce(&mut FollowerStatus)) {
        self.place.publish(change);
    }

    pub(super) fn node(&self) -> &NodeId {
        &self.place.node
    }

    pub(super) fn place(&self) -> Place {
        self.place.clone()
    }

    /// True while its acknowledgements count.
    pub(super) fn counts(&self) -> bool {
        self.followers.counts(&self.place.node)
    }

    /// Why the stream ends.
    pub fn ended(&self, why: &str) {
        self.publish(|status| why.clone_into(&mut status.ended));
    }
}

impl Drop for Attached<'_> {
    fn drop(&mut self) {
        self.publish(|status| {
            status.connected = false;
            status.break_off_pass();
            status.bytes_under_way = 0;
        });
        let mut streams = self.followers.lock();
        if streams
            .get(&self.place.node)
            .is_some_and(|stream| stream.number == self.place.number)
        {
            streams.remove(&self.place.node);
        }
    }
}

fn forget_longest_absent(all: &mut BTreeMap<NodeId, FollowerStatus>) {
    let longest = all
        .iter()
        .filter(|(_, status)| !status.connected && status.slot.is_none())
        .min_by_key(|(_, status)| status.heard)
        .map(|(node, _)| node.clone());
    if let Some(node) = longest {
        all.remove(&node);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str) -> NodeId {
        NodeId::new(name).unwrap()
    }

    const BOOT: BootId = BootId::new([1; 16]);

    #[test]
    fn the_newer_stream_of_a_node_wins_and_the_older_says_nothing_more() {
        let followers = Followers::new();
        let stop = CancellationToken::new();
        let older = followers
            .attach(&node("n2"), BOOT, Seq::ZERO, &stop)
            .unwrap();
        let newer = followers
            .attach(&node("n2"), BOOT, Seq::ZERO, &stop)
            .unwrap();
        assert!(older.cancel.is_cancelled() && !newer.cancel.is_cancelled());
        newer.publish(|status| status.applied = Seq::new(9));
        older.publish(|status| status.applied = Seq::new(3));
        drop(older);
        let status = followers.status();
        let status = status.borrow()[&node("n2")].clone();
        assert_eq!((status.applied, status.connected), (Seq::new(9), true));
        assert_eq!(followers.begin_pass(None), [node("n2")]);
        drop(newer);
        assert!(!followers.status().borrow()[&node("n2")].connected);
        assert!(followers.begin_pass(None).is_empty());
    }

    #[test]
    fn a_follower_that_returns_with_less_is_believed_to_hold_no_more() {
        let followers = Followers::new();
        let stop = CancellationToken::new();
        let attach = |applied| followers.attach(&node("n2"), BOOT, Seq::new(applied), &stop);
        let first = attach(0).unwrap();
        first.publish(|status| status.applied = Seq::new(436));
        drop(first);
        let _restored = attach(195).unwrap();
        let status = followers.status().borrow()[&node("n2")].clone();
        assert_eq!(
            (status.received, status.applied),
            (Seq::new(195), Seq::new(195))
        );
    }

    #[test]
    fn a_follower_that_says_it_differs_holds_nothing_until_it_is_proven() {
        let (followers, stop) = (Followers::new(), CancellationToken::new());
        let who = |differs| (BOOT, Protocol::CURRENT, 0, differs);
        let attach = |differs| followers.attach_as(&node("n2"), who(differs), Seq::ZERO, &stop);
        let counts = || followers.status().borrow()[&node("n2")].is_attached();
        let _first = attach(false).unwrap();
        assert!(counts());
        let _second = attach(true).unwrap();
        assert!(!counts());
        let _third = attach(false).unwrap();
        assert!(!counts(), "a repair is no proof");
    }

    #[test]
    fn a_pass_that_a_stream_took_with_it_counts_as_ended() {
        let (followers, stop) = (Followers::new(), CancellationToken::new());
        let attach = || {
            followers
                .attach(&node("n2"), BOOT, Seq::ZERO, &stop)
                .unwrap()
        };
        let begin = |stream: &Attached<'_>| {
            let pass = PassProgress { rows: 1, checks: 1 };
            stream.publish(|status| status.pass = Some(pass));
        };
        let first = attach();
        begin(&first);
        let second = attach();
        begin(&second);
        drop((first, second));
        let status = followers.status().borrow()[&node("n2")].clone();
        assert_eq!((status.passes.ended(), status.pass), (2, None));
    }

    #[test]
    fn a_follower_that_left_is_remembered_until_there_are_too_many() {
        let followers = Followers::new();
        let stop = CancellationToken::new();
        let kept = followers
            .attach(&node("kept"), BOOT, Seq::ZERO, &stop)
            .unwrap();
        for i in 0..FOLLOWERS_MAX {
            followers.refused(&node(&format!("n{i}")), Seq::ZERO, "for a test");
        }
        let status = followers.status();
        assert_eq!(status.borrow().len(), FOLLOWERS_MAX);
        assert!(status.borrow().contains_key(&kept.place.node));
        assert!(!status.borrow().contains_key(&node("n0")));
    }

    #[test]
    fn the_lag_of_a_follower_grows_while_it_is_silent() {
        let mut status = FollowerStatus::new(Seq::new(5));
        status.lag_ms = 100;
        let later = status.lag_taken + std::time::Duration::from_secs(2);
        assert_eq!(status.lag_ms_at(Seq::new(6), later), 2_100);
        assert_eq!(status.lag_ms_at(Seq::new(5), later), 0);
    }
}
