//! Two histories meet, and each member judges by the answers that have reached it.

use std::collections::BTreeSet;

use tidegate_control::control::contest::{Claim, Verdict};
use tidegate_control::control::quorum::{MemberId, Quorum};
use tidegate_control::control::state::{Grant, Loss, Stamp};
use tidegate_control::control::trail::Trail;
use tidegate_e2e::rng::Rng;
use tidegate_e2e::sizes::{seeds, sized};

/// What the members on one history have agreed on.
#[derive(Clone)]
struct History {
    trail: Trail,
    voters: BTreeSet<MemberId>,
}

impl History {
    fn of(voters: &[MemberId]) -> Self {
        let founded = Self {
            trail: Trail::default(),
            voters: BTreeSet::new(),
        };
        founded.voting(voters).granting(0, Loss::None)
    }

    fn granting(&self, nonce: u64, loss: Loss) -> Self {
        let (mut next, revision) = (self.clone(), self.trail.end() + 1);
        let grant = Grant {
            revision,
            epoch: revision,
            primary: 1,
            in_sync: [1].into(),
            ack: 1,
            reach: (0, 0),
            stamp: Some(Stamp { nonce, loss }),
        };
        next.trail.note_grant(revision, &grant);
        next
    }

    fn voting(&self, voters: &[MemberId]) -> Self {
        let (mut trail, digest) = (self.trail.clone(), voters.iter().map(|id| 1 << id).sum());
        trail.note_members(trail.end() + 1, digest, true);
        let voters = voters.iter().copied().collect();
        Self { trail, voters }
    }

    /// Grants some epochs, and perhaps replaces a voter or accepts a loss.
    fn continued(&self, rng: &mut Rng, newcomer: MemberId) -> Self {
        let mut next = self.clone();
        for _ in 0..=rng.below(4) {
            let loss = if rng.percent(8) {
                Loss::Accepted
            } else {
                Loss::None
            };
            next = next.granting(rng.next_u64(), loss);
        }
        if rng.percent(40) {
            let mut voters = Vec::from_iter(next.voters.clone());
            let retired = rng.below(voters.len() as u64) as usize;
            voters[retired] = newcomer;
            next = next.voting(&voters);
        }
        next
    }

    fn held_by(&self, member: MemberId) -> Claim {
        Claim {
            member,
            trail: self.trail.clone(),
            quorum: Quorum::new(vec![self.voters.clone()]),
            has_rows: true,
            is_chosen: false,
        }
    }
}

/// Returns the members that give way, or `None` if all of them see a stand-off.
fn losers(all: &[Claim]) -> Option<Vec<MemberId>> {
    let yields = |it: &&Claim| matches!(it.judge(all), Verdict::YieldsTo(_));
    let is_stuck = all
        .iter()
        .all(|it| matches!(it.judge(all), Verdict::StandOff(..)));
    (!is_stuck).then(|| all.iter().filter(yields).map(|it| it.member).collect())
}

#[test]
fn the_real_voters_decide_unless_an_operator_has() {
    let common = History::of(&[1, 2, 3]);
    let (old, new) = (
        common.granting(1, Loss::None),
        common.granting(2, Loss::None),
    );
    let far = old.granting(3, Loss::Recorded).granting(4, Loss::None);
    assert_eq!(
        losers(&[new.held_by(1), new.held_by(2), far.held_by(3)]),
        Some(vec![3])
    );
    assert_eq!(losers(&[common.held_by(1), far.held_by(3)]), Some(vec![]));
    let mut pair = [new.held_by(1), far.held_by(3)];
    assert_eq!(losers(&pair), None);
    pair[1].is_chosen = true;
    assert_eq!(losers(&pair), Some(vec![1]));

    let accepted = old.granting(5, Loss::Accepted);
    let mut all = [new.held_by(1), new.held_by(2), accepted.held_by(3)];
    assert_eq!(losers(&all), Some(vec![1, 2]));
    all[2].has_rows = false;
    assert_eq!(losers(&all), Some(vec![3]));

    let replaced = common.voting(&[1, 2, 4]);
    let all = [
        new.held_by(1),
        new.held_by(3),
        replaced.held_by(2),
        replaced.held_by(4),
    ];
    assert_eq!(losers(&all), Some(vec![1, 3]));
    assert_eq!(losers(&all[..3]), None);
    let both = new.voting(&[1, 3, 5]);
    assert_eq!(
        losers(&[
            both.held_by(1),
            both.held_by(3),
            replaced.held_by(2),
            replaced.held_by(4)
        ]),
        None
    );
}

#[test]
fn members_that_hear_different_answers_never_give_way_to_each_other() {
    for seed in seeds(0, sized(500, 5_000, 100_000)) {
        let mut rng = Rng::new(seed);
        let common = History::of(&[1, 2, 3, 4, 5][..if rng.percent(50) { 3 } else { 5 }]);
        let sides = [6, 7].map(|newcomer| common.continued(&mut rng, newcomer));
        let held = [&sides[0], &sides[1], &sides[0], &sides[1], &common];
        let mut all: Vec<_> = (1..=7)
            .map(|id| held[rng.below(5) as usize].held_by(id))
            .collect();
        let mut winner = None;
        for _ in 0..30 {
            let at = rng.below(7) as usize;
            let mut heard = all.clone();
            heard.retain(|it| it.member == all[at].member || rng.percent(70));
            let goes_on = match all[at].judge(&heard) {
                Verdict::Prevails => all[at].clone(),
                Verdict::YieldsTo(other) => all[other as usize - 1].clone(),
                Verdict::Undisputed | Verdict::StandOff(..) => continue,
            };
            assert_eq!(*winner.get_or_insert(goes_on.trail.clone()), goes_on.trail);
            all[at] = Claim {
                member: all[at].member,
                ..goes_on
            };
        }
    }
}
