//! One copy at a time is damaged. A replica then acknowledges nothing until a primary with a lease has rebuilt it, and a
//! primary asks for an election without sending its last commits.

use tidegate_control::control::quorum::MemberId;

use super::World;

impl World {
    /// A world like [`World::new`] whose disks also damage pages and logs.
    pub fn damaging(seed: u64) -> Self {
        Self {
            damages: true,
            ..Self::new(seed)
        }
    }

    pub(super) fn damage(&mut self, member: usize) {
        let id = self.members[member].id;
        if self.members[member].is_witness || self.members.iter().any(|m| m.is_damaged) {
            return;
        }
        let loses_commits = self.members[member].run.is_none() && self.may_roll_back(id);
        let m = &mut self.members[member];
        if loses_commits {
            m.rows.truncate(m.rows.len() / 2);
            m.synced = m.rows.len();
        }
        m.is_damaged = true;
        self.tally.damaged += 1;
        self.tell(format!("{id} is damaged; loses commits: {loses_commits}"));
    }

    /// A damaged replica has heard from its primary.
    pub(super) fn rebuild(&mut self, member: usize, from: MemberId) {
        let source = from as usize - 1;
        if !self.members[source].speaks(self.clock(source)) || !self.rng.percent(3) {
            return;
        }
        let rows = self.members[source].rows.clone();
        let m = &mut self.members[member];
        (m.rows, m.mark, m.is_damaged) = (rows, 0, false);
        m.sync();
        self.tell(format!("{} is rebuilt from {from}", member + 1));
    }

    /// True now and then while the primary is damaged, and another member is in sync.
    pub(super) fn asks_for_handover(&mut self) -> bool {
        let primary = self.latest.primary.map(|id| &self.members[id as usize - 1]);
        let is_damaged = primary.is_some_and(|m| m.is_damaged && m.run.is_some());
        is_damaged && self.latest.in_sync.len() > 1 && self.rng.percent(1)
    }
}
