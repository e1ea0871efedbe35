//! Whether the other members could elect a primary if the present one failed now: the alarm `failover`.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::Control;
use super::membership::Records;
use super::quorum::{MemberId, Quorum};
use super::wire::Probes;

/// An obstacle raises the alarm after this time, so that neither a restart nor one slow sync does.
const OBSTACLE_MAX: Duration = Duration::from_secs(10);

/// What the decision depends on.
struct Outlook {
    lease: Duration,
    primary: MemberId,
    in_sync: BTreeSet<MemberId>,
    /// An election must hear so many members of the in-sync set.
    seals_needed: usize,
    has_coordinator: bool,
    quorum: Quorum,
    records: Records,
    probes: Probes,
}

impl Control {
    /// The outcome of the alarm `failover`.
    pub fn failover_alarm(&self) -> Result<String, String> {
        match &*self.failover_obstacle.borrow() {
            Some((since, why)) if since.elapsed() >= OBSTACLE_MAX => Err(format!(
                "the primary might not be replaced if it failed: {why}"
            )),
            _ => Ok("no lasting obstacle is known".to_owned()),
        }
    }

    /// Judges the last probes.
    pub(super) fn note_outlook(&self) {
        let agreed = self.agreed();
        let has_coordinator = self.raft.metrics().borrow().current_leader.is_some();
        let probes = self.probes.borrow().clone();
        let outlook = agreed.primary.map(|primary| Outlook {
            lease: self.terms.lease,
            primary,
            seals_needed: agreed.holders()[0].seals_needed(),
            in_sync: agreed.in_sync,
            has_coordinator,
            quorum: self.quorum(),
            records: self.records(),
            probes,
        });
        let why = outlook
            .filter(|_| !*self.removed.borrow())
            .and_then(|it| it.obstacle());
        self.failover_obstacle.send_modify(|known| {
            let since = known.take().map_or_else(Instant::now, |(since, _)| since);
            *known = why.map(|why| (since, why));
        });
    }
}

impl Outlook {
    /// A cluster whose members could never replace the primary has no obstacle: its operator has chosen that.
    fn obstacle(&self) -> Option<String> {
        let others = || {
            self.records
                .keys()
                .copied()
                .filter(|id| *id != self.primary)
        };
        let may_lead =
            |id: &MemberId| !self.records[id].member.is_witness && !self.records[id].never_primary;
        if !self.quorum.is_met(|id| id != self.primary) || !others().any(|id| may_lead(&id)) {
            return None;
        }
        let voters = || others().filter(|id| self.quorum.contains(*id));
        let able: BTreeSet<_> = others().filter(|id| self.fault(*id).is_none()).collect();
        let could_coordinate = |from: MemberId| {
            able.contains(&from)
                && self
                    .quorum
                    .is_met(|to| able.contains(&to) && self.link_fault(from, to).is_none())
        };
        if !voters().any(could_coordinate) {
            let mut faults: Vec<_> = voters().filter_map(|id| self.fault(id)).collect();
            faults.extend(
                able.iter()
                    .filter_map(|from| able.iter().find_map(|to| self.link_fault(*from, *to))),
            );
            faults.sort_unstable();
            return Some(faults.join("; "));
        }
        if !able
            .iter()
            .any(|id| may_lead(id) && self.in_sync.contains(id))
        {
            return Some("no working replica is in sync".to_owned());
        }
        let working = able.intersection(&self.in_sync).count();
        if working < self.seals_needed {
            return Some(format!(
                "an election must hear {} of the in-sync replicas, and only {working} would answer",
                self.seals_needed
            ));
        }
        (!self.has_coordinator).then(|| "the members have no coordinator".to_owned())
    }

    fn fault(&self, member: MemberId) -> Option<String> {
        let name = self.name(member);
        let Some(Some(looked)) = self.probes.get(&member) else {
            return Some(format!("{name} does not answer"));
        };
        match looked.pace.store {
            Some(store) => self
                .excess(store / 2)
                .map(|it| format!("a sync on {name} {it}")),
            None => Some(format!("the disk of {name} is full, fails or hangs")),
        }
    }

    fn link_fault(&self, from: MemberId, to: MemberId) -> Option<String> {
        let (one, other) = (self.name(from), self.name(to));
        if self.probes.get(&from)?.as_ref()?.unreached.contains(&to) {
            return Some(format!("{one} cannot reach {other}"));
        }
        let excess = self.excess(self.round_trip(from, to)?)?;
        Some(format!("a round trip from {one} to {other} {excess}"))
    }

    fn round_trip(&self, from: MemberId, to: MemberId) -> Option<Duration> {
        let pace = &self.probes.get(&from)?.as_ref()?.pace;
        pace.round_trips.get(&to).copied()
    }

    fn excess(&self, time: Duration) -> Option<String> {
        (time > self.lease / 3).then(|| {
            format!(
                "takes {} ms, over a third of cluster.lease",
                time.as_millis()
            )
        })
    }

    fn name(&self, member: MemberId) -> &str {
        self.records
            .get(&member)
            .map_or("a member", |it| &it.member.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::membership::Record;
    use crate::control::wire::Looked;
    use crate::control::wire::Pace;

    /// Gives voters with these times in milliseconds, of which n1 is the primary.
    fn cluster(size: u64, sync: u64, round_trip: u64) -> Outlook {
        let mut looked: Looked = serde_json::from_str(r#"{"promised": 1}"#).unwrap();
        looked.pace = Pace {
            store: Some(Duration::from_millis(sync * 2)),
            round_trips: (1..=size)
                .map(|id| (id, Duration::from_millis(round_trip)))
                .collect(),
        };
        let record = |id: MemberId| {
            let mut record = Record::default();
            record.member.name = format!("n{id}");
            (id, record)
        };
        Outlook {
            lease: Duration::from_millis(1500),
            primary: 1,
            in_sync: (1..=size).collect(),
            seals_needed: 1,
            has_coordinator: true,
            quorum: Quorum::new(vec![(1..=size).collect()]),
            records: (1..=size).map(record).collect(),
            probes: (1..=size).map(|id| (id, Some(looked.clone()))).collect(),
        }
    }

    fn answer(outlook: &mut Outlook, member: MemberId) -> &mut Looked {
        outlook.probes.get_mut(&member).unwrap().as_mut().unwrap()
    }

    #[test]
    fn an_obstacle_is_what_leaves_no_majority_or_no_successor() {
        let says = |words: &str, change: fn(&mut Outlook)| {
            let mut trio = cluster(3, 300, 300);
            assert_eq!(trio.obstacle(), None);
            change(&mut trio);
            let why = trio.obstacle().expect(words);
            assert!(why.contains(words), "{why}");
        };
        says("a sync on n2 takes 600 ms", |it| *it = cluster(3, 600, 1));
        says("a round trip from n2", |it| *it = cluster(3, 1, 600));
        says("n3 does not answer", |it| drop(it.probes.insert(3, None)));
        says("in sync", |it| it.in_sync = [1].into());
        says("must hear 3", |it| it.seals_needed = 3);
        says("no coordinator", |it| it.has_coordinator = false);
        says("n2 cannot reach n3", |it| {
            answer(it, 2).unreached.insert(3);
            answer(it, 3).unreached.insert(2);
        });
    }

    #[test]
    fn a_spare_voter_and_a_cluster_that_never_fails_over_raise_no_alarm() {
        for size in [1, 2, 5] {
            let mut outlook = cluster(size, 1, 1);
            outlook.probes.insert(size, None);
            assert_eq!(outlook.obstacle(), None, "of {size}");
        }
    }
}
