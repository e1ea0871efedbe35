//! Slots of the nodes that follow: in memory, and their shadow in the database.
//!
//! What counts is in memory, beside what else is known of a follower, and changes with each
//! acknowledgement. The database holds a shadow that may lag behind: a position there is never
//! higher than what its node holds. A restart, where only the shadow is left, therefore keeps
//! too much, never too little.
//!
//! One lock decides between a follower that comes and a trim that begins. The thread that trims takes
//! the floor it is about to make ([`Followers::claim`]); a follower below it is turned away from
//! that moment on, and one at or above it holds the log from the moment it was let in.

use std::sync::Arc;
use std::time::Instant;

use tidegate_engine::adapter::Connection;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::meta;
use tidegate_engine::log::openings;
use tidegate_engine::log::slots::{self, SLOTS_MAX, slots};
use tidegate_engine::{Engine, Error as EngineError, Opening, Seq, Slot, SlotState, clock};

use crate::error::Result;
use crate::ids::NodeId;
use crate::source::followers::{FollowerStatus, Followers};
use crate::source::retention::{self, Decision, Held, Limits, Log, SlotView};

pub use crate::source::followers::NoSlot;

/// The reason in the first epoch record on a new shard. The former primary does not come back.
pub const ARRIVED: &str = "moved from another shard";

/// A named database does not store a slot again while the stored one is within so many positions of the head.
const RECENT_POSITIONS: u64 = 64;

/// What became of a wish to forget a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Forgotten {
    /// Its slot is gone.
    Yes,
    /// Nothing was known of it.
    Unknown,
    /// It has a stream, and would be back at once.
    IsConnected,
}

impl Followers {
    /// Decides what becomes of the log. What is to be trimmed counts as gone from here on.
    pub fn claim(&self, log: Log, limits: &Limits, now: Instant) -> Decision {
        let mut claimed = self.claimed.lock();
        *claimed = log.floor.max(*claimed);
        let log = Log {
            claimed: *claimed,
            archived: self.kept_beside_slots(log, limits),
            ..log
        };
        let decision = retention::decide(log, &self.slot_views(), limits, now);
        for node in &decision.take_back {
            self.change(node, |held| {
                held.state = SlotState::Active;
                held.durable = false;
            });
        }
        *claimed = decision.up_to.unwrap_or(*claimed);
        decision
    }

    /// Keeps everything after `archived` for an archive, from now on.
    pub fn keep_for_archive(&self, archived: Seq) {
        *self.archived.lock() = archived;
    }

    /// Keeps everything after `position` for the change feed, as far as [`Limits::keep_rows`] allows.
    pub fn keep_for_feed(&self, position: Seq) {
        *self.kept_for_feed.lock() = position;
    }

    /// The same for the mirror that embedded replicas download, if there is one.
    pub fn keep_for_mirror(&self, position: Option<Seq>) {
        *self.kept_for_mirror.lock() = position;
    }

    /// The change feed has a subscriber, here or on a peer.
    pub fn note_feed_used(&self) {
        self.feed_uses.send_modify(|uses| *uses += 1);
    }

    /// How often [`Self::note_feed_used`] was called.
    pub fn feed_uses(&self) -> tokio::sync::watch::Receiver<u64> {
        self.feed_uses.subscribe()
    }

    /// What the archive and the change feed need together. Past the limit an archive needs a new base backup, and so
    /// nothing of the log, whereas subscribers can use what there is.
    fn kept_beside_slots(&self, log: Log, limits: &Limits) -> Seq {
        let oldest = Seq::new(log.head.get().saturating_sub(limits.keep_rows));
        let archive = *self.archived.lock();
        let feed = *self.kept_for_feed.lock();
        let mirror = *self.kept_for_mirror.lock();
        let readers = mirror.map_or(feed, |at| at.min(feed)).max(oldest);
        match archive >= oldest {
            true => archive.min(readers),
            false => readers,
        }
    }

    /// Lets a node in at `applied`: the log is held for it from there on.
    pub(crate) fn take_slot(&self, node: &NodeId, applied: Seq) -> Result<(), NoSlot> {
        let claimed = self.claimed.lock();
        if applied < *claimed {
            return Err(NoSlot::BelowFloor(*claimed));
        }
        let anew = Held {
            from: applied,
            state: SlotState::Active,
            durable: false,
        };
        self.hold(node, applied, anew, |present| {
            let goes_on = present.state == SlotState::Active && present.from <= applied;
            Held {
                durable: present.durable && goes_on,
                ..anew
            }
        })
    }

    /// Holds the log for a node that is about to be given a copy taken at `head` or later, and
    /// for what it may already need.
    pub fn hold_for_snapshot(&self, node: &NodeId, head: Seq) -> Result<(), NoSlot> {
        let claimed = self.claimed.lock();
        let anew = Held {
            from: head.max(*claimed),
            state: SlotState::Active,
            durable: false,
        };
        // Of a node that was never seen nothing is known but that it has no data.
        self.hold(node, Seq::ZERO, anew, |present| {
            let is_of_use = present.state == SlotState::Active && present.from >= *claimed;
            if is_of_use { present } else { anew }
        })
    }

    /// Holds the log for a node that led before this one, from the last position that it shares
    /// for certain.
    fn expect_back(&self, node: &NodeId, shared: Seq) {
        let claimed = self.claimed.lock();
        if shared < *claimed {
            return;
        }
        let anew = Held {
            from: shared,
            state: SlotState::Active,
            durable: false,
        };
        // With too many slots already it takes a snapshot.
        self.hold(node, shared, anew, |present| present).ok();
    }

    fn hold(
        &self,
        node: &NodeId,
        applied: Seq,
        anew: Held,
        go_on: impl Fn(Held) -> Held,
    ) -> Result<(), NoSlot> {
        let has_one = |status: &&FollowerStatus| status.slot.is_some();
        let all = self.status.borrow();
        let present = all.get(node).and_then(|status| status.slot);
        let is_full = all.values().filter(has_one).count() >= SLOTS_MAX;
        drop(all);
        if present.is_none() && is_full {
            return Err(NoSlot::TooMany);
        }
        self.update(node, applied, |status| {
            status.slot = Some(status.slot.map_or(anew, go_on));
        });
        Ok(())
    }

    /// The slot of a node.
    pub fn slot(&self, node: &NodeId) -> Option<Held> {
        self.status
            .borrow()
            .get(node)
            .and_then(|status| status.slot)
    }

    /// All slots as they are to be stored now.
    pub fn slots(&self) -> Vec<Slot> {
        let (now, now_ms) = (Instant::now(), clock::now_ms());
        let views = self.slot_views();
        let views = views.into_iter();
        views
            .map(|view| {
                let silent = now.saturating_duration_since(view.heard).as_millis();
                Slot {
                    node: view.node.to_string(),
                    from: view.held.from,
                    seen_ms: now_ms.saturating_sub(i64::try_from(silent).unwrap_or(i64::MAX)),
                    state: view.held.state,
                }
            })
            .collect()
    }

    /// A database was opened: what it knows counts where nothing newer is known.
    pub fn opened(&self, stored: &[Slot], floor: Seq) {
        *self.claimed.lock() = floor;
        self.status.send_modify(|all| {
            for held in all.values_mut().filter_map(|status| status.slot.as_mut()) {
                held.durable = false;
            }
            for slot in stored {
                let Ok(node) = NodeId::new(slot.node.as_str()) else {
                    continue;
                };
                let status = all
                    .entry(node)
                    .or_insert_with(|| FollowerStatus::new(slot.from));
                status.slot.get_or_insert(Held {
                    from: slot.from,
                    state: slot.state,
                    durable: true,
                });
            }
        });
    }

    /// Counts a slot as durable if a recent stored one holds at least as much of the log.
    fn confirm(&self, stored: &[Slot], head: Seq) {
        for slot in stored {
            if slot.state == SlotState::Active
                && head.get().saturating_sub(slot.from.get()) <= RECENT_POSITIONS
                && let Ok(node) = NodeId::new(slot.node.as_str())
            {
                self.change(&node, |held| {
                    held.durable |= held.state == slot.state && held.from >= slot.from;
                });
            }
        }
    }

    /// The slot of a node is as durable as `store` makes it.
    pub fn save_with<E>(
        &self,
        node: &NodeId,
        store: impl FnOnce(&[Slot]) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut slots = self.slots();
        slots.retain(|slot| slot.node == node.as_str());
        store(&slots)?;
        for slot in slots {
            self.change(node, |held| {
                held.durable = held.state == slot.state && held.from >= slot.from;
            });
        }
        Ok(())
    }

    /// Gives a slot up if it is past the limits: first as `store` makes it durable, then here.
    /// False if it is not past them.
    pub fn give_up_with<E>(
        &self,
        node: &NodeId,
        head: Seq,
        limits: &Limits,
        now: Instant,
        store: impl FnOnce(&[Slot]) -> Result<(), E>,
    ) -> Result<bool, E> {
        // Nobody is let in while this is undecided.
        let _claimed = self.claimed.lock();
        let is_past = |view: &SlotView| retention::past_limits(head, view, limits, now).is_some();
        let views = self.slot_views();
        if !views.iter().any(|view| view.node == *node && is_past(view)) {
            return Ok(false);
        }
        let mut slots = self.slots();
        slots.retain(|slot| slot.node == node.as_str());
        for slot in &mut slots {
            slot.state = SlotState::NeedsSnapshot;
        }
        store(&slots)?;
        self.change(node, |held| {
            held.state = SlotState::NeedsSnapshot;
            held.durable = false;
        });
        Ok(true)
    }

    fn change(&self, node: &NodeId, change: impl FnOnce(&mut Held)) {
        self.status.send_modify(|all| {
            if let Some(held) = all.get_mut(node).and_then(|status| status.slot.as_mut()) {
                change(held);
            }
        });
    }

    /// Takes a slot, and everything else that is known of a node that is not connected.
    fn release(&self, node: &NodeId) -> Forgotten {
        let mut outcome = Forgotten::Unknown;
        self.status.send_modify(|all| match all.get(node) {
            Some(status) if status.connected => outcome = Forgotten::IsConnected,
            Some(_) => {
                all.remove(node);
                outcome = Forgotten::Yes;
            }
            None => {}
        });
        outcome
    }

    fn slot_views(&self) -> Vec<SlotView> {
        let all = self.status.borrow();
        let with_slot = all.iter().filter_map(|(node, status)| {
            Some(SlotView {
                node: node.clone(),
                held: status.slot?,
                connected: status.connected,
                heard: status.heard,
            })
        });
        with_slot.collect()
    }
}

/// Reads what the database knows. Nothing may be trimmed before.
pub fn load(engine: &Engine, followers: &Followers) -> Result<()> {
    let _pass = engine.store().gate().enter();
    let connection = &mut *engine.store().kept_reader_for(Purpose::Local)?;
    let stored = slots(connection)?;
    followers.opened(&stored, meta::floor(connection)?);
    if engine.tenant().is_some() {
        let head = engine.head().borrow().seq;
        followers.confirm(&stored, head);
    }
    Ok(())
}

/// Holds the log for the node that this one has replaced: it may come back with changes of its
/// own, and gives them up by what was logged since.
pub fn expect_former(engine: &Engine, followers: &Followers) -> Result<()> {
    let _pass = engine.store().gate().enter();
    let connection = &mut *engine.store().kept_reader_for(Purpose::Local)?;
    if let Some((node, shared)) = former(&openings::openings(connection)?) {
        followers.expect_back(&NodeId::new(node)?, shared);
    }
    Ok(())
}

/// Who led the epoch before the newest, if it was another node, and the position at which it was
/// replaced.
fn former(openings: &[Opening]) -> Option<(&str, Seq)> {
    let last = openings.last()?;
    let first = openings.iter().position(|o| o.epoch == last.epoch)?;
    let before = &openings[first.checked_sub(1)?];
    let shared = openings[first].first_seq.get().saturating_sub(1);
    (before.node != last.node && openings[first].why != ARRIVED)
        .then_some((before.node.as_str(), Seq::new(shared)))
}

/// Makes the slot of a node durable, if it is not. Blocks.
pub fn save(engine: &Engine, followers: &Arc<Followers>, node: &NodeId) -> Result<()> {
    if followers.slot(node).is_some_and(|held| held.durable) {
        return Ok(());
    }
    let (followers, node) = (followers.clone(), node.clone());
    let saved = engine.with_permit(move |connection| {
        followers.save_with(&node, |slots| slots::store(connection, slots))
    });
    Ok(saved?)
}

/// Records the fingerprint of a node's collation data, if that has changed. Blocks.
pub(crate) fn note_fingerprint(
    engine: &Engine,
    node: &NodeId,
    fingerprint: Option<String>,
) -> Result<()> {
    let before = {
        let _pass = engine.store().gate().enter();
        let reader = &mut *engine.store().kept_reader_for(Purpose::Local)?;
        meta::fingerprint(reader, node.as_str())?
    };
    if before == fingerprint {
        return Ok(());
    }
    let name = node.to_string();
    let note = move |connection: &mut Connection| {
        meta::set_fingerprint(connection, &name, fingerprint.as_deref())
    };
    match engine.with_permit(move |connection| connection.in_transaction(note)) {
        // A full disk must not stop replication.
        Err(EngineError::NoSpace(_)) => Ok(()),
        noted => Ok(noted?),
    }
}

/// Holds the log for a node that is about to be given a copy, so that the node that receives it can be
/// fed from its position when it comes back. Blocks.
pub fn hold_for_copy(engine: &Engine, followers: &Arc<Followers>, node: &NodeId) -> Result<()> {
    let head = engine.head().borrow().seq;
    let held = followers.hold_for_snapshot(node, head);
    held.map_err(EngineError::from)?;
    save(engine, followers, node)
}

/// Gives the slot of a node up, if it still is past the limits: durably first, and only then
/// does it hold nothing. Blocks. False if it was not given up.
pub fn give_up(
    engine: &Engine,
    followers: &Arc<Followers>,
    node: &NodeId,
    limits: &Limits,
) -> Result<bool> {
    let (followers, node, limits) = (followers.clone(), node.clone(), *limits);
    let head = engine.head();
    let given_up = engine.with_permit(move |connection| {
        let head = head.borrow().seq;
        followers.give_up_with(&node, head, &limits, Instant::now(), |slots| {
            slots::store(connection, slots)
        })
    });
    Ok(given_up?)
}

/// Forgets a node that will not come back. Blocks.
pub fn forget(engine: &Engine, followers: &Followers, node: &NodeId) -> Result<Forgotten> {
    let known = followers.release(node);
    if known == Forgotten::IsConnected {
        return Ok(known);
    }
    let name = node.to_string();
    let removed = engine.with_permit(move |connection| slots::remove(connection, &name));
    Ok(match (known, removed?) {
        (Forgotten::Unknown, false) => Forgotten::Unknown,
        _ => Forgotten::Yes,
    })
}

impl From<NoSlot> for EngineError {
    fn from(no_slot: NoSlot) -> Self {
        match no_slot {
            NoSlot::BelowFloor(floor) => {
                Self::SnapshotRequired(format!("the log begins after {floor}"))
            }
            NoSlot::TooMany => Self::Overloaded(format!(
                "{SLOTS_MAX} nodes have replication slots already; remove those that will not come back with \
                 `tidegate forget`"
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn opening(epoch: u64, first_seq: u64, node: &str) -> Opening {
        Opening {
            epoch,
            nonce: [0; 16],
            first_seq: Seq::new(first_seq),
            node: node.to_owned(),
            opened_ms: 0,
            why: String::new(),
        }
    }

    #[test]
    fn only_a_recent_stored_slot_that_holds_enough_spares_a_commit() {
        let node = NodeId::new("n2").expect("a valid name");
        for (state, from, is_durable) in [
            (SlotState::Active, 990, true),
            (SlotState::Active, 996, false),
            (SlotState::Active, 10, false),
            (SlotState::NeedsSnapshot, 990, false),
        ] {
            let followers = Followers::new();
            followers.take_slot(&node, Seq::new(995)).expect("a slot");
            let stored = [Slot {
                node: node.to_string(),
                from: Seq::new(from),
                seen_ms: 0,
                state,
            }];
            followers.confirm(&stored, Seq::new(1000));
            assert_eq!(followers.slot(&node).map(|it| it.durable), Some(is_durable));
        }
    }

    #[test]
    fn the_log_is_held_for_the_previous_primary() {
        let all = [
            opening(1, 1, "n1"),
            opening(2, 40, "n2"),
            opening(2, 90, "n2"),
            opening(3, 120, "n2"),
        ];
        assert_eq!(former(&all[..1]), None);
        assert_eq!(former(&all[..3]), Some(("n1", Seq::new(39))));
        assert_eq!(former(&all), None, "promoted once more by itself");
    }
}
