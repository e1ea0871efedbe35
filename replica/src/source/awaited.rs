//! The replicas that a commit waits for in any case, whatever number `cluster.ack` asks for (ADR 470). It does no I/O.
//!
//! In a managed cluster those are the holders of read leases. A static primary with `ack = "auto"` waits for each
//! replica that is attached and keeps pace.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use tidegate_engine::Seq;

use crate::ids::NodeId;
use crate::source::followers::FollowerStatus;

/// A static primary begins to wait for a replica that has reached its head within this time.
const JOINS_WITHIN: Duration = Duration::from_secs(1);
/// It goes on without one that has lacked a commit for longer.
const DELAY_MAX: Duration = Duration::from_secs(2);
/// It waits only so long for one that was sent the commit and says nothing. A replica with a slow disk still sends heartbeats.
const SILENCE_MAX: Duration = Duration::from_millis(750);
/// It looks this often whether one has, because a frozen replica causes no event.
const PACE_PERIOD: Duration = Duration::from_millis(100);

/// All followers of a node, by name.
pub type Register = BTreeMap<NodeId, FollowerStatus>;

/// The holder of a read lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reader {
    pub member: u64,
    /// Each run of the member has another number, so that a late return does not end a later lease.
    pub run: u64,
}

/// A primary keeps this beside its register.
#[derive(Debug, Default)]
pub struct Awaited {
    /// The acknowledgements of these members count. In a static cluster this is `None`, and those of all replicas do.
    pub counted: Option<BTreeSet<u64>>,
    /// Commits wait for each of these until this moment.
    readers: BTreeMap<Reader, Instant>,
    paces: BTreeMap<NodeId, Pace>,
}

/// This measures how long an attached replica takes to reach a head.
#[derive(Debug)]
struct Pace {
    goal: Seq,
    since: Instant,
    is_awaited: bool,
}

impl Awaited {
    /// Returns whether this replica's acknowledgements count.
    pub fn counts(&self, status: &FollowerStatus) -> bool {
        let is_counted = |members: &BTreeSet<u64>| members.contains(&status.member);
        status.is_attached() && self.counted.as_ref().is_none_or(is_counted)
    }

    /// Has commits wait for a reader until a lease of this length has ended on the reader's clock, which may run a
    /// tenth slow while this node's runs a tenth fast.
    pub fn grant(&mut self, reader: Reader, length: Duration, now: Instant) {
        let until = self.readers.entry(reader).or_insert(now);
        *until = (*until).max(now + length * 5 / 4);
    }

    /// Stops waiting for a reader that has given up its lease.
    pub fn release(&mut self, reader: Reader) {
        self.readers.remove(&reader);
    }

    /// Returns for how long each member may still hold a lease.
    pub fn leases_left(&self, now: Instant) -> BTreeMap<u64, Duration> {
        let mut left = BTreeMap::new();
        for (reader, until) in self.readers.iter().filter(|(_, until)| **until > now) {
            let longest: &mut Duration = left.entry(reader.member).or_default();
            *longest = (*longest).max(*until - now);
        }
        left
    }

    /// Returns what the slowest holder of a lease has applied. One without a stream holds up every commit.
    pub fn bound_of_readers(&mut self, all: &Register, now: Instant) -> Option<Seq> {
        self.readers.retain(|_, until| *until > now);
        let applied = |reader: &Reader| {
            let is_its = |it: &&FollowerStatus| it.member == reader.member && it.is_attached();
            all.values().find(is_its).map_or(Seq::ZERO, |it| it.applied)
        };
        self.readers.keys().map(applied).min()
    }

    /// Returns what the slowest of the replicas that are attached and keep pace has applied.
    pub fn bound_of_attached(&mut self, all: &Register, head: Seq, now: Instant) -> Option<Seq> {
        self.paces
            .retain(|node, _| all.get(node).is_some_and(FollowerStatus::is_attached));
        let mut bound = None;
        for (node, status) in all.iter().filter(|(_, it)| it.is_attached()) {
            let next = |is_awaited| Pace {
                goal: head,
                since: now,
                is_awaited,
            };
            if !self.paces.contains_key(node) {
                self.paces.insert(node.clone(), next(false));
            }
            let pace = self.paces.get_mut(node).expect("it was entered above");
            let delay = now - pace.since;
            let silence = now.saturating_duration_since(status.heard).min(delay);
            if status.applied >= pace.goal {
                *pace = next(pace.is_awaited || delay <= JOINS_WITHIN || status.applied >= head);
            } else if delay > DELAY_MAX || (silence > SILENCE_MAX && status.sent >= pace.goal) {
                pace.is_awaited = false;
            }
            if pace.is_awaited && bound.is_none_or(|it| status.applied < it) {
                bound = Some(status.applied);
            }
        }
        bound
    }

    /// Returns whether commits wait for an attached replica of a static primary.
    pub fn has_attached(&self) -> bool {
        self.paces.values().any(|it| it.is_awaited)
    }

    /// Returns when a bound may change although no replica has said anything.
    pub fn review_at(&self, now: Instant) -> Option<Instant> {
        let pace = self.has_attached().then(|| now + PACE_PERIOD);
        self.readers.values().copied().chain(pace).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn register(replicas: &[(u64, u64, bool)]) -> Register {
        let entry = |&(member, applied, connected): &(u64, u64, bool)| {
            let mut status = FollowerStatus::new(Seq::new(applied));
            (status.member, status.connected) = (member, connected);
            (NodeId::new(format!("n{member}")).unwrap(), status)
        };
        replicas.iter().map(entry).collect()
    }

    #[test]
    fn commits_wait_for_a_reader_until_its_lease_is_over_on_any_clock_or_returned() {
        let (mut awaited, start) = (Awaited::default(), Instant::now());
        let at = |ms| start + Duration::from_millis(ms);
        let (earlier, later) = (Reader { member: 3, run: 1 }, Reader { member: 3, run: 2 });
        let (slow, gone) = (
            register(&[(2, 9, true), (3, 7, true)]),
            register(&[(2, 9, true), (3, 7, false)]),
        );
        assert_eq!(awaited.bound_of_readers(&slow, start), None);
        awaited.grant(later, Duration::from_millis(800), start);
        awaited.grant(later, Duration::from_millis(1), at(1));
        awaited.release(earlier);
        assert_eq!(awaited.bound_of_readers(&slow, at(999)), Some(Seq::new(7)));
        assert_eq!(awaited.bound_of_readers(&gone, at(999)), Some(Seq::ZERO));
        assert_eq!(awaited.review_at(at(999)), Some(at(1000)));
        assert_eq!(awaited.bound_of_readers(&gone, at(1000)), None);
        awaited.grant(later, Duration::from_secs(1), at(1000));
        awaited.release(later);
        assert_eq!(awaited.bound_of_readers(&gone, at(1000)), None);
    }

    #[test]
    fn a_static_primary_waits_for_each_replica_that_is_attached_and_keeps_pace() {
        let (mut awaited, start) = (Awaited::default(), Instant::now());
        let mut bound = |ms, head, replicas: &[_]| {
            let now = start + Duration::from_millis(ms);
            let bound = awaited.bound_of_attached(&register(replicas), Seq::new(head), now);
            bound.map(Seq::get)
        };
        assert_eq!(bound(0, 5, &[(2, 5, true), (3, 1, true)]), Some(5));
        assert_eq!(bound(1500, 9, &[(2, 8, true), (3, 6, true)]), Some(8));
        assert_eq!(bound(1600, 12, &[(2, 11, true), (3, 9, true)]), Some(9));
        assert_eq!(bound(3500, 12, &[(2, 12, true), (3, 9, true)]), Some(9));
        assert_eq!(bound(3700, 12, &[(2, 12, true), (3, 9, true)]), Some(12));
        assert_eq!(bound(3800, 13, &[(2, 12, false), (3, 9, true)]), None);
    }

    #[test]
    fn a_static_primary_gives_up_a_silent_replica_sooner_than_a_slow_one() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let waits_after_a_second = |sent, heard| {
            let (mut awaited, mut all) = (Awaited::default(), register(&[(2, 5, true)]));
            awaited.bound_of_attached(&all, Seq::new(5), start);
            awaited.bound_of_attached(&all, Seq::new(6), start);
            for status in all.values_mut() {
                (status.sent, status.heard) = (Seq::new(sent), at(heard));
            }
            (awaited.bound_of_attached(&all, Seq::new(6), at(1000))).is_some()
        };
        assert!(!waits_after_a_second(6, 0));
        assert!(waits_after_a_second(6, 500), "it is still applying");
        assert!(waits_after_a_second(5, 0), "the batch is still being sent");
    }
}
