//! The replicas' databases, as the primary of one epoch sees them.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tidegate_control::control::full_set::{Awaited, Seen};
use tidegate_control::control::quorum::MemberId;

use super::inventory::{Entry, Inventory, Mark, Mirror, Page};
use super::lags::Lags;
use super::rulings::Abstentions;
use crate::model::name::Id;

/// A replica that has not reported for so long is away.
const SILENCE_MAX: Duration = Duration::from_secs(3);
/// A replica is near when it has been watched for so long, and is not further behind in any database.
const NEAR: Duration = Duration::from_secs(2);

/// See the module's head.
#[derive(Debug, Default)]
pub struct Replicas {
    /// The epoch.
    pub epoch: u64,
    /// Whom writes wait for.
    pub awaited: Awaited,
    /// Those, and all that have reported.
    pub all: BTreeMap<MemberId, Replica>,
    /// The databases in which this process has written the epoch's record, with their marks before and after it.
    pub recorded: HashMap<Id, (Option<Mark>, Mark)>,
    /// Of those, the ones whose files nothing has touched since their newest record. Any other gets a record when it is
    /// opened, which makes the replicas check it. The value is the version of the schema that needs no renewal.
    pub untouched: HashMap<Id, Option<i64>>,
}

/// What a replica says, twice a second and at each change.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Report {
    /// Tells one run of its process from the next.
    pub boot: u64,
    /// Of its inventory.
    pub page: Page,
    /// It is shutting down.
    pub is_leaving: bool,
    /// Its checks.
    pub verification: Verification,
}

/// How far a replica's checks have come.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Verification {
    /// Its databases let it be ready.
    pub is_ready: bool,
    /// None of the live ones has a fault.
    pub is_sound: bool,
    /// The age of its oldest check; `None` while a live database has neither a check nor a fault that stops it.
    pub oldest: Option<Duration>,
}

/// One replica.
#[derive(Debug, Default)]
pub struct Replica {
    /// Its name; empty until it reports.
    pub node: String,
    /// Its inventory.
    pub mirror: Mirror,
    /// The databases whose head it lacks.
    pub behind: Lags,
    /// Those that have a fault there, and are served here.
    pub wrong: BTreeSet<Id>,
    /// As it has last reported.
    pub verification: Verification,
    /// When that was.
    pub heard: Option<Instant>,
    /// It is shutting down.
    pub is_leaving: bool,
    pub(super) abstentions: Abstentions,
    boot: u64,
    former_boot: Option<u64>,
    /// Since when its whole inventory is known.
    known: Option<Instant>,
    /// What its streams have acknowledged.
    streamed: HashMap<Id, Mark>,
    /// Of `behind`, those that clients write.
    delaying: Lags,
    /// Of a candidate: the heads that it has yet to reach.
    goals: HashMap<Id, Mark>,
    /// What an earlier run of it held, and this one has not shown. Its disk may have been restored.
    owed: HashMap<Id, Mark>,
}

impl Replicas {
    /// Writes wait for these from now on. True if that is a change.
    pub fn wait_for(
        &mut self,
        epoch: u64,
        awaited: Awaited,
        own: &Inventory,
        now: Instant,
    ) -> bool {
        if epoch < self.epoch || epoch == self.epoch && awaited == self.awaited {
            return false;
        }
        if epoch > self.epoch {
            *self = Self {
                epoch,
                ..Self::default()
            };
        }
        for member in awaited.all() {
            let replica = self.all.entry(member).or_default();
            replica.abstentions.has_belonged |= awaited.members.contains(&member);
            if awaited.candidates.contains(&member) && !self.awaited.candidates.contains(&member) {
                replica.goals = own
                    .iter()
                    .map(|(id, it)| (id, it.mark.unwrap_or_default()))
                    .collect();
                replica.compare_all(own, now);
            }
        }
        self.awaited = awaited;
        true
    }

    /// Enters a report with the notes of its page. Gives the ids that changed.
    pub fn hear(
        &mut self,
        member: MemberId,
        node: &str,
        report: Report,
        notes: BTreeMap<Id, u64>,
        own: &Inventory,
        now: Instant,
    ) -> Vec<Id> {
        // A node that has lost its disk returns as another member.
        self.all.retain(|other, it| {
            *other == member || it.node != node || self.awaited.all().any(|it| it == *other)
        });
        let replica = self.all.entry(member).or_default();
        // A late report of its last run may name notes that are gone.
        if replica.former_boot == Some(report.boot) && replica.is_linked(now) {
            return Vec::new();
        }
        if replica.heard.is_some() && replica.boot != report.boot {
            replica.restart(own);
        }
        node.clone_into(&mut replica.node);
        (replica.boot, replica.heard, replica.is_leaving) =
            (report.boot, Some(now), report.is_leaving);
        replica.verification = report.verification;
        let was_complete = replica.mirror.is_complete;
        let ids = replica.mirror.apply(report.page);
        for id in &ids {
            let number = notes.get(id).copied();
            replica.abstentions.enter(*id, number);
            if replica.mirror.get(*id).fault.is_some() && !replica.endures(*id) {
                replica.streamed.remove(id);
            }
            replica.compare(*id, own.get(*id), now);
        }
        if replica.mirror.is_complete && !was_complete {
            replica.known = Some(now);
            replica.compare_all(own, now);
        }
        ids
    }

    /// A stream of an open database has acknowledged this.
    pub fn note_stream(
        &mut self,
        member: MemberId,
        id: Id,
        mark: Mark,
        own: &Inventory,
        now: Instant,
    ) {
        if let Some(replica) = self.all.get_mut(&member)
            && replica.streamed.insert(id, mark) != Some(mark)
        {
            replica.compare(id, own.get(id), now);
        }
    }

    /// The position up to which a database is acknowledged; `None` while too few members of the set count in it.
    pub fn held(&self, id: Id, head: Mark, ack: usize) -> Option<u64> {
        let mark = |member| {
            self.all
                .get(&member)?
                .confirmed(id)
                .filter(|it| it.nonce == head.nonce)
        };
        let excused = |member| self.all.get(&member).filter(|it| it.is_excused(id));
        let absent = self.awaited.members.iter().filter_map(|it| excused(*it));
        let needed = ack + absent.filter(|it| !it.abstentions.goes_on).count();
        self.awaited
            .held(needed, head.seq, |member| match excused(member) {
                Some(_) => head.seq,
                None => mark(member).map_or(0, |it| it.seq),
            })
    }

    /// The members of the set that could confirm a write to a database now.
    pub fn available(&self, id: Id, now: Instant) -> usize {
        let members = self
            .awaited
            .members
            .iter()
            .filter_map(|member| self.all.get(member));
        members
            .filter(|it| it.is_linked(now))
            .filter(|it| {
                !it.wrong.contains(&id)
                    || it.endures(id)
                    || it.abstentions.goes_on && it.is_excused(id)
            })
            .count()
    }

    /// For the decisions about the in-sync set.
    pub fn seen(&self, now: Instant) -> Vec<Seen> {
        let see = |(member, it): (&MemberId, &Replica)| Seen {
            member: *member,
            is_near: it.is_linked(now) && it.is_near(now),
            has_heads: self.awaited.candidates.contains(member)
                && it.mirror.is_complete
                && it.goals.is_empty()
                && self.doubts(it).next().is_none(),
            is_unfit: it.is_unfit(self.awaited.members.contains(member)),
            delay: it
                .delaying
                .iter(now)
                .find(|(id, _)| !it.abstentions.spared.contains(id))
                .map_or(Duration::ZERO, |(_, delay)| delay),
        };
        self.all.iter().map(see).collect()
    }

    pub(super) fn compare(&mut self, id: Id, own: &Entry, now: Instant) {
        for replica in self.all.values_mut() {
            replica.compare(id, own, now);
        }
    }
}

impl Replica {
    /// It has reported lately.
    pub fn is_linked(&self, now: Instant) -> bool {
        self.heard
            .is_some_and(|heard| now.saturating_duration_since(heard) <= SILENCE_MAX)
    }

    /// How far its copy has come, if that counts.
    pub fn mark(&self, id: Id) -> Option<Mark> {
        self.reach(id)
            .filter(|_| self.mirror.get(id).fault.is_none())
    }

    /// Returns how far its copy has come, if that acknowledges writes.
    fn confirmed(&self, id: Id) -> Option<Mark> {
        self.reach(id)
            .filter(|_| self.mirror.get(id).fault.is_none() || self.endures(id))
    }

    pub(super) fn reach(&self, id: Id) -> Option<Mark> {
        self.mirror
            .get(id)
            .mark
            .max(self.streamed.get(&id).copied())
    }

    fn is_unfit(&self, is_member: bool) -> bool {
        self.is_leaving
            || self
                .wrong
                .iter()
                .any(|id| self.is_disqualified_by(*id, is_member))
            || self.mirror.is_complete && self.owed.keys().any(|id| !self.wrong.contains(id))
    }

    fn is_near(&self, now: Instant) -> bool {
        let worst = self
            .behind
            .iter(now)
            .find(|(id, _)| !self.abstentions.impaired.contains(id));
        self.known
            .is_some_and(|known| worst.is_none_or(|(_, lag)| lag < NEAR && now >= known + NEAR))
    }

    fn restart(&mut self, own: &Inventory) {
        (self.known, self.former_boot) = (None, Some(self.boot));
        for id in std::mem::take(&mut self.abstentions.notes).into_keys() {
            self.owed.extend(own.get(id).mark.map(|head| (id, head)));
        }
        for (id, entry) in own.iter() {
            if let (Some(held), Some(head)) = (self.mark(id), entry.mark)
                && held.nonce == head.nonce
            {
                self.owed.entry(id).or_insert(held.min(head));
            }
        }
        self.mirror = Mirror::default();
        self.streamed.clear();
    }

    fn compare_all(&mut self, own: &Inventory, now: Instant) {
        for (id, entry) in own.iter() {
            self.compare(id, entry, now);
        }
        self.goals.shrink_to_fit();
        self.owed.shrink_to_fit();
    }

    /// A note takes the place of the heads that the replica has yet to show. It must show one before the note goes.
    fn compare_note(&mut self, id: Id, own: &Entry, head: Option<Mark>) {
        let (at, known) = (self.mark(id), &mut self.abstentions);
        let is_level = at
            .zip(head)
            .is_some_and(|(at, head)| at.has_reached(head, head));
        if own.fault.is_some() && !own.is_dropped && !own.is_incoming && !is_level {
            known.doubts.extend(self.goals.remove(&id).map(|_| id));
        } else if known.doubts.remove(&id) {
            self.goals.extend(head.map(|head| (id, head)));
        }
        if own.fault.is_some() && head.is_some() {
            known.impaired.insert(id)
        } else {
            known.impaired.remove(&id)
        };
        let Some(note) = known.notes.get_mut(&id) else {
            return;
        };
        if !note.is_released {
            let (goal, owed) = (self.goals.remove(&id), self.owed.remove(&id));
            if known.doubts.remove(&id) || goal.or(owed).is_some() {
                note.goal = None;
            }
        }
        note.goal = at.and(head).map(|head| note.goal.unwrap_or(head));
    }

    fn compare(&mut self, id: Id, own: &Entry, now: Instant) {
        // Dropping a database is one way to deal with its fault.
        let is_given_up = own.is_dropped && self.mirror.get(id).fault.is_some();
        // Nobody can copy it before its arrival opens it, which needs an in-sync set and then waits for all of that.
        let is_withheld = own.is_incoming && !own.is_active;
        let (at, head) = (
            self.mark(id),
            own.head().filter(|_| !is_given_up && !is_withheld),
        );
        self.compare_note(id, own, head);
        let is_written = own.is_active || self.delaying.since(id).is_some();
        let has =
            |goal: &Mark| head.is_none_or(|head| at.is_some_and(|at| at.has_reached(*goal, head)));
        for goals in [&mut self.goals, &mut self.owed] {
            if goals.get(&id).is_some_and(has) {
                goals.remove(&id);
            }
        }
        let lacks = head.filter(|head| !has(head) && !self.is_excused(id));
        self.behind.note(id, at, lacks, now);
        self.delaying.note(
            id,
            at,
            lacks.filter(|_| is_written && !own.is_building && own.fault.is_none()),
            now,
        );
        let reported = self.mirror.get(id);
        if head.is_some() && reported.fault.is_some() {
            self.wrong.insert(id)
        } else {
            self.wrong.remove(&id)
        };
        if !own.is_active && reported.mark == at {
            self.streamed.remove(&id);
        }
    }
}
