//! Disks go back to snapshots, with their high-water marks and their floors, so no member knows it of itself. Promises
//! and the consensus are taken to stay.

use tidegate_control::control::ballot::Ballot;
use tidegate_control::control::floor::Outcome;
use tidegate_control::control::quorum::MemberId;
use tidegate_control::control::state::{Grant, Loss, Stamp};

use super::{Flaw, Message, World};
use crate::member::{Member, Row, Snapshot};

impl World {
    /// A world whose disks go back. Every third one also changes its members.
    pub fn going_back(seed: u64) -> Self {
        let world = match seed % 3 {
            0 => Self::changing(seed / 3),
            _ => Self::new(seed),
        };
        Self {
            has_snapshots: true,
            ..world
        }
    }

    pub(super) fn take_snapshot(&mut self, member: usize) {
        let m = &mut self.members[member];
        m.snapshot = Some(Snapshot {
            rows: m.rows[..m.synced].to_vec(),
            mark: m.mark,
            memory: m.stored.clone(),
        });
    }

    /// One disk goes back, or several, or all.
    pub(super) fn go_back(&mut self, first: usize) {
        let percent = [0, 0, 50, 100][self.rng.below(4) as usize];
        for member in 0..self.members.len() {
            let is_hit = member == first || self.rng.percent(percent);
            let m = &mut self.members[member];
            let Some(snapshot) = m.snapshot.clone().filter(|_| is_hit) else {
                continue;
            };
            m.crash();
            let taken = m.rows.iter().filter(|row| !snapshot.rows.contains(row));
            self.taken.extend(taken);
            (m.synced, m.mark, m.stored) = (snapshot.rows.len(), snapshot.mark, snapshot.memory);
            m.rows = snapshot.rows;
            let (id, rows) = (m.id, m.synced);
            self.messages
                .retain(|(.., it)| !matches!(it, Message::Sealed { by, .. } if *by == id));
            self.tally.gone_back += 1;
            self.tell(format!("{id} goes back to {rows} rows"));
        }
    }

    /// Decides a ballot as the daemon does. While no disk has gone back, the floor must make no difference.
    pub(super) fn judge(&mut self, ballot: &Ballot) -> Result<Outcome, String> {
        if self.flaw == Some(Flaw::NoFloor) {
            self.evidence.floor = Default::default();
        }
        let choose = |it: &Ballot| it.choose_with_damaged(&self.last_resorts);
        let (plain, outcome) = (choose(ballot), self.evidence.judge(ballot, choose));
        let is_same = match &outcome {
            Ok(it) => it.loss.is_none() && plain.as_ref() == Ok(&it.choice),
            Err(_) => plain.is_err(),
        };
        if !is_same && self.tally.gone_back == 0 && ballot.state == self.latest {
            self.problem = Some(format!("the floor turns {plain:?} into {outcome:?}"));
        }
        if let (Ok(_), Err(why)) = (&plain, &outcome) {
            self.tally.held_back += 1;
            // The operator does what the message says.
            let named = why.rsplit(' ').next().and_then(|it| it.parse().ok());
            self.promoted = named.filter(|_| self.is_calm && why.contains("holds more"));
        }
        outcome
    }

    /// A member whose floor the trail drops stops following. While no disk has gone back, that must never happen.
    pub(super) fn extend_trail(&mut self, ballot: &Ballot, outcome: Outcome) {
        let loss = match (ballot.accepts_loss, outcome.loss) {
            (true, _) => Loss::Accepted,
            (false, Some(_)) => Loss::Recorded,
            (false, None) => Loss::None,
        };
        let grant = Grant {
            stamp: Some(Stamp { nonce: 0, loss }),
            ..outcome.choice.grant
        };
        self.trail.note_grant(self.latest.revision, &grant);
        for member in &self.members {
            let memory = member.run.as_ref().map_or(&member.stored, |it| &it.memory);
            if self.tally.gone_back == 0 && self.trail.drops(memory.floor.reach) {
                self.problem = Some(format!("{} sees a loss without a rollback", member.id));
            }
        }
    }

    /// A grant may lose only writes that a snapshot has taken from some disk. If a member that answered had heard of
    /// one, the loss must be recorded, and no member may hold the write unless an operator has accepted that.
    pub(super) fn account_for(&mut self, ballot: &Ballot, winner: MemberId, is_recorded: bool) {
        self.tally.recorded_losses += u64::from(is_recorded);
        let kept = &self.members[winner as usize - 1].rows;
        let answered = self.answers.iter().map(|it| (it.epoch, it.write));
        let lost: Vec<Row> = answered
            .filter(|row| {
                self.taken.contains(row) && !self.lost.contains(row) && !kept.contains(row)
            })
            .collect();
        for row in lost.iter().filter(|row| **row <= self.remembered) {
            let holds = |m: &Member| self.is_member(m.id) && m.rows.contains(row);
            if self.members.iter().any(holds) && !ballot.accepts_loss {
                self.problem = Some(format!(
                    "{winner} is elected while another member holds {row:?}"
                ));
            } else if !is_recorded {
                self.problem = Some(format!("the loss of {row:?} is not recorded"));
            }
        }
        self.lost.extend(lost);
    }
}
