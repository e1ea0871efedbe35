//! The node that takes writes: its database, and one feeding for each stream.
//!
//! What a node does with threads and sockets is done here in turns. Decisions are the
//! production code's: who is let in, when a view is opened, what is sent, what is trimmed.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Instant;

use tidegate_e2e::rng::Rng;
use tidegate_engine::{FinalsKnown, Seq, Slot, SlotState};
use tidegate_proto::peer::v1 as pb;
use tidegate_replica::history::{Admission, Refusal, SnapshotReason, admit};
use tidegate_replica::ids::{BootId, NodeId};
use tidegate_replica::settings::Settings;
use tidegate_replica::source::feeding::Feeding;
use tidegate_replica::source::followers::{Attached, Followers};
use tidegate_replica::source::retention::{Above, Limits, Log};
use tidegate_replica::wire::{self, Accepted, FromFollower, Greeting, Hello, Refused, SourceClock};
use tokio_util::sync::CancellationToken;

use crate::database::{Database, Trouble, View};
use crate::network::Network;

/// Positions trimmed at a time.
const CHUNK: u64 = 20_000;

/// See the module's head.
pub struct Primary {
    /// What is durable. A commit is seen by others only when it is.
    pub disk: Database,
    pub run: Option<Run>,
    pub settings: Settings,
    pub limits: Limits,
}

/// One run of the process.
pub struct Run {
    boot: BootId,
    /// Leaked, because a stream's place in it borrows it; a run of the simulation has few.
    pub followers: &'static Followers,
    pub feeds: BTreeMap<u64, Feed>,
    stop: CancellationToken,
}

/// One stream, from the handshake on.
pub struct Feed {
    pub node: NodeId,
    pub boot: BootId,
    pub feeding: Feeding,
    pub attached: Attached<'static>,
    known: FinalsKnown,
}

impl Primary {
    pub fn new(settings: Settings, limits: Limits) -> Self {
        Self {
            disk: Database::default(),
            run: None,
            settings,
            limits,
        }
    }

    /// The process starts: an opening, and what is stored of the slots.
    pub fn start(&mut self, boot: BootId, nonce: i64) {
        self.disk.open(1, nonce, 1);
        let followers: &'static Followers = Box::leak(Box::new(Followers::new()));
        let stored: Vec<Slot> = self.disk.slots.values().cloned().collect();
        followers.opened(&stored, self.disk.floor);
        self.run = Some(Run {
            boot,
            followers,
            feeds: BTreeMap::new(),
            stop: CancellationToken::new(),
        });
    }

    /// A message of a follower arrived.
    pub fn hear(
        &mut self,
        number: u64,
        message: pb::FollowerMessage,
        net: &mut Network,
        rng: &mut Rng,
        now: Instant,
    ) {
        let Some(run) = &mut self.run else {
            return net.close_source(number);
        };
        let heard = FromFollower::decode(message);
        let Some(feed) = run.feeds.get_mut(&number) else {
            return match heard {
                Ok(FromFollower::Hello(hello)) => self.greet(number, &hello, net, rng, now),
                _ => net.close_source(number),
            };
        };
        match heard.and_then(|heard| feed.feeding.heard(heard, now)) {
            Ok(_) => feed.publish(),
            Err(_) => self.end(number, net),
        }
    }

    /// The source's thread has a turn: the clock, then what is due.
    pub fn turn(
        &mut self,
        number: u64,
        trouble: Trouble,
        net: &mut Network,
        rng: &mut Rng,
        now: Instant,
    ) {
        let Some(feed) = self.run.as_mut().and_then(|run| run.feeds.get_mut(&number)) else {
            return;
        };
        let over = feed.attached.cancel.is_cancelled()
            || feed.feeding.look_at_clock(now).is_err()
            || !feed.ship(&self.disk, trouble, number, net, rng, now);
        match over {
            true => self.end(number, net),
            false => feed.publish(),
        }
    }

    /// A heartbeat on every stream.
    pub fn beat(&mut self, net: &mut Network, rng: &mut Rng) {
        let clock = SourceClock {
            head: self.disk.head,
            floor: self.disk.floor,
            now_ms: 0,
            head_committed_ms: 0,
            answers_ms: None,
            in_doubt: false,
        };
        let numbers: Vec<u64> = self
            .run
            .iter()
            .flat_map(|run| run.feeds.keys().copied())
            .collect();
        for number in numbers {
            net.send_to_follower(number, clock.encode(), rng);
        }
    }

    /// One round of the trimmer.
    pub fn trim(&mut self, now: Instant) {
        let Some(run) = &self.run else {
            return;
        };
        let disk = &mut self.disk;
        let log = Log {
            head: disk.head,
            floor: disk.floor,
            claimed: disk.floor,
            source: Above::Nobody,
            archived: Seq::new(u64::MAX),
        };
        let decision = run.followers.claim(log, &self.limits, now);
        for node in &decision.take_back {
            let Ok(()) = run.followers.save_with(node, |slots| store(disk, slots));
        }
        for (node, _) in &decision.give_up {
            let head = disk.head;
            let store = |slots: &[Slot]| store(disk, slots);
            let Ok(_) = run
                .followers
                .give_up_with(node, head, &self.limits, now, store);
        }
        if let Some(up_to) = decision.up_to {
            let chunk = Seq::new(disk.floor.get() + CHUNK);
            let Ok(()) = store(disk, &run.followers.slots());
            disk.trim(up_to.min(chunk));
        }
    }

    /// A copy for a follower that needs one, as long as this node runs.
    pub fn snapshot(&self, node: &NodeId) -> Option<Database> {
        let run = self.run.as_ref()?;
        run.followers.hold_for_snapshot(node, self.disk.head).ok()?;
        let mut copy = self.disk.clone();
        copy.slots.clear();
        Some(copy)
    }

    /// The process is gone, and with it everything that was not on the disk.
    pub fn crash(&mut self, net: &mut Network) {
        if let Some(run) = self.run.take() {
            for number in run.feeds.keys() {
                net.close_source(*number);
            }
        }
    }

    /// The stream is over.
    pub fn end(&mut self, number: u64, net: &mut Network) {
        net.close_source(number);
        if let Some(run) = &mut self.run {
            run.feeds.remove(&number);
        }
    }

    fn greet(
        &mut self,
        number: u64,
        hello: &Hello,
        net: &mut Network,
        rng: &mut Rng,
        now: Instant,
    ) {
        let standing = self.disk.standing();
        let facts = self.disk.facts(true);
        let is_itself = self.run.as_ref().is_some_and(|run| run.boot == hello.boot);
        let verdict = match is_itself {
            true => Admission::Refused(Refusal::Itself),
            false => admit(&standing, facts, &hello.standing),
        };
        let greeting = match verdict {
            Admission::Accepted => self.accept(number, hello, now),
            Admission::SnapshotRequired(reason) => snapshot_first(reason),
            Admission::Refused(code) => Greeting::Refused(Refused {
                code,
                text: String::new(),
                epoch: standing.history.epoch(),
            }),
        };
        let is_accepted = matches!(greeting, Greeting::Accepted(_));
        net.send_to_follower(number, greeting.encode(), rng);
        if !is_accepted {
            net.close_source(number);
        }
    }

    /// The follower has a durable slot before it hears that it is accepted.
    fn accept(&mut self, number: u64, hello: &Hello, now: Instant) -> Greeting {
        let run = self.run.as_mut().expect("it was asked");
        let applied = hello.standing.seq;
        let attached = run
            .followers
            .attach(&hello.node, hello.boot, applied, &run.stop);
        let Ok(attached) = attached else {
            return snapshot_first(SnapshotReason::BelowFloor);
        };
        let disk = &mut self.disk;
        let Ok(()) = run
            .followers
            .save_with(&hello.node, |slots| store(disk, slots));
        let mut feeding = Feeding::new(self.settings, applied, now);
        feeding.pipeline();
        let feed = Feed {
            node: hello.node.clone(),
            boot: hello.boot,
            feeding,
            attached,
            known: FinalsKnown::default(),
        };
        run.feeds.insert(number, feed);
        let standing = self.disk.standing();
        Greeting::Accepted(Accepted {
            cluster: standing.cluster.expect("a primary has a cluster"),
            node: NodeId::new("primary").expect("a name"),
            head: standing.seq,
            history: standing.history,
            floor: self.disk.floor,
            heartbeat_interval_ms: 500,
            source_is_proven: true,
        })
    }
}

impl Feed {
    /// True while the log is held for this follower.
    pub fn holds_log(&self, followers: &Followers) -> bool {
        let held = followers.slot(&self.node);
        held.is_some_and(|held| held.state == SlotState::Active)
    }

    fn publish(&self) {
        self.attached.publish(|status| self.feeding.show(status));
    }

    /// One view. False if the stream is over.
    fn ship(
        &mut self,
        disk: &Database,
        trouble: Trouble,
        number: u64,
        net: &mut Network,
        rng: &mut Rng,
        now: Instant,
    ) -> bool {
        if let Some(message) = self.feeding.farewell() {
            net.send_to_follower(number, message, rng);
        }
        let Some(due) = self.feeding.view_due(disk.head, now) else {
            return true;
        };
        let mut view = View { of: disk, trouble };
        let sent = self.feeding.progress().sent();
        let Ok(batch) = disk.read_batch(sent, &mut self.known) else {
            net.send_to_follower(
                number,
                snapshot_first(SnapshotReason::BelowFloor).encode(),
                rng,
            );
            return false;
        };
        let reached = batch.as_ref().map_or(sent, |batch| batch.to);
        let question = match due.step {
            true => self.feeding.question(&mut view, reached, now),
            false => None,
        };
        if let Some(batch) = batch {
            let mut offset = 0;
            let next = |feeding: &mut Feeding, offset| feeding.next_part(&batch, offset, 0);
            while let Some((place, bytes)) = next(&mut self.feeding, offset).expect("in memory") {
                offset += bytes.len() as u64;
                net.send_to_follower(number, wire::batch_part(&place, bytes.into()), rng);
            }
        }
        if let Some(question) = question
            && let Some(message) = self.feeding.ask(question, now)
        {
            net.send_to_follower(number, message, rng);
        }
        true
    }
}

fn store(disk: &mut Database, slots: &[Slot]) -> Result<(), Infallible> {
    let by_node = slots.iter().map(|slot| (slot.node.clone(), slot.clone()));
    disk.slots.extend(by_node);
    Ok(())
}

fn snapshot_first(reason: SnapshotReason) -> Greeting {
    Greeting::SnapshotRequired(reason, String::new())
}
