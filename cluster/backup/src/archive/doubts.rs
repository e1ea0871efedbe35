//! What follows when the archive is whole, but a copy that feeds it is not to be trusted (ADR 378).
//!
//! | The copy | The archive |
//! |---|---|
//! | is damaged | gets log segments from it while their rows can be read, but no base backup and no digests |
//! | was found diverged | gets a new base backup, if its newest state relies on that copy |
//! | is the primary's, and was edited, accepted or reindexed | begins anew, because no log segment leads to its rows |

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::damage::{self, Damage};
use tidegate_engine::exits::Purpose;
use tidegate_engine::{Engine, Role, Store, clock};
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::{NodeStatus, State};

use super::overtaking::{move_past, newest, with_engine};
use super::tip::Tip;
use super::{Archive, Course};
use crate::{Error, distrust, edits, renewal, soundness};

impl Archive {
    /// Notes that a node's rows were found to differ from its primary's.
    pub fn distrust(&mut self, node: &str) {
        self.distrusted.insert(node.to_owned());
        self.sweep.add(&self.folder, node);
        if node == self.maker.node {
            self.making.distrust();
        }
    }

    /// Returns true until the archive has a mark on each base backup that relies on such a node.
    pub fn has_unrecorded_doubts(&self) -> bool {
        !self.sweep.is_done()
    }

    /// Does so for this node and its replicas. The count of passes shows a divergence that is already repaired.
    pub(crate) fn distrust_diverged(&mut self, status: &NodeStatus) {
        let before = std::mem::replace(&mut self.diverged_passes, status.passes.diverged);
        if status.state == State::Diverged || status.passes.diverged > before {
            self.distrust(&status.node);
        }
        for replica in status
            .replicas
            .iter()
            .filter(|it| it.state == State::Diverged)
        {
            self.distrust(&replica.node);
        }
    }

    /// Notes whether this copy is unfit for a base backup. Fails if it may not feed the log either.
    pub(super) fn note_soundness(&mut self, store: &Store) -> Result<(), String> {
        let permit = |purpose| soundness::permit(store, purpose).map_err(|it| it.to_string());
        let found = permit(Purpose::Backup).err();
        if found.is_some() != self.copy_damage.is_some() {
            self.making.end_pause();
            self.making.forget_problem();
            // The log may still go on from an earlier base backup.
            if found.is_some() && matches!(self.course, Course::Begin(_)) {
                self.course = Course::Look;
            }
        }
        self.copy_damage = found;
        permit(Purpose::Archive)
    }

    /// Decides after a [look](Self::look) whether the archive can be continued. Only a node that `serves` may commit for that.
    pub(crate) fn review(
        &mut self,
        slot: &EngineSlot,
        writes: bool,
        serves: bool,
    ) -> Result<(), Error> {
        self.doubts.record(&self.folder);
        self.review_history(slot, serves)?;
        if self.ends_elsewhere() {
            return Ok(());
        }
        self.review_uploaders();
        let may_forget =
            self.distrusted.is_empty() && !self.is_making() && self.doubts.are_recorded();
        self.sweep.go_on(&self.folder, may_forget);
        let is_sound_primary =
            |it: &Arc<Engine>| serves && it.role() == Role::Primary && it.damage().is_none();
        let Some(engine) = slot.get().filter(is_sound_primary) else {
            return Ok(());
        };
        let (head, change) = (
            engine.head().borrow().seq,
            damage::unlogged_change(engine.store().dir()),
        );
        let edit_ms = damage::unaccepted_edit(engine.store().dir()).map(|it| it.found_ms);
        drop(engine);
        if edit_ms != self.lookout.edit_ms {
            edits::record(&self.folder, edit_ms)?;
            self.lookout.edit_ms = edit_ms;
        }
        let is_stuck =
            self.was_there && matches!(self.course, Course::Begin(None) | Course::Wait(_));
        if is_stuck || self.lookout.lost.is_some() {
            self.review_position(slot)?;
        }
        // A base backup is named by its position, so an idle database needs another one.
        if let Some(tip) = self.tip().filter(|tip| tip.base.position == head.get())
            && renewal::doubt(&self.folder, &tip.base).is_some()
        {
            move_past(slot, head.get())?;
        }
        // After the clock was set back, no base backup would count as later.
        match change.filter(|it| it.found_ms <= clock::now_ms()) {
            Some(change) => self.review_change(slot, &change, writes),
            None => Ok(()),
        }
    }

    fn review_uploaders(&mut self) {
        if self.distrusted.is_empty() || matches!(self.course, Course::Look) {
            return;
        }
        self.review_tip();
        // The audit may not have found the newest base backup yet. After an error the next turn looks again.
        let listed = self.sweep.list(&self.folder);
        let Ok(found) = listed.and_then(|()| renewal::newest(&self.folder)) else {
            return;
        };
        if let (Some(found), Course::GoOn(work)) = (found, &mut self.course)
            && found.base.seal != work.tip.base.seal
            && work.tip.adopt(found.base)
        {
            self.review_tip();
        }
        self.distrusted.clear();
    }

    fn review_tip(&mut self) {
        if let Some(tip) = self.tip()
            && let Some(node) = self.distrusted.iter().find(|node| tip.relies_on(node))
        {
            let (tip, why) = (tip.clone(), distrust::reason(node, tip.base.position));
            self.doubt(&tip, &why);
        }
    }

    fn review_change(
        &mut self,
        slot: &EngineSlot,
        change: &Damage,
        writes: bool,
    ) -> Result<(), Error> {
        let is_earlier = |ms: i64| ms <= change.found_ms;
        let outdated = self
            .tip()
            .filter(|tip| is_earlier(tip.base.committed_ms))
            .cloned();
        let begins = writes && matches!(self.course, Course::Begin(None));
        if outdated.is_none() && !begins {
            return Ok(());
        }
        let own = newest(slot)?;
        if outdated
            .as_ref()
            .is_some_and(|tip| tip.mark.epoch > own.mark.epoch)
        {
            return Ok(());
        }
        // A base backup bears the time of its last commit, in whole seconds.
        if is_earlier(own.committed_ms) {
            let rest_ms = (change.found_ms / 1000 + 1) * 1000 - clock::now_ms();
            std::thread::sleep(Duration::from_millis(rest_ms.clamp(0, 1000).unsigned_abs()));
            with_engine(slot, Engine::tick)?;
        }
        if writes && let Some(end) = self.end_of_epoch(own.mark)? {
            move_past(slot, end)?;
        }
        match outdated {
            Some(_) if writes => {
                (self.course, self.looked) = (self.begin_anew(&change.detail), None)
            }
            Some(tip) => self.doubt(&tip, &format!("on {}, {change}", self.maker.node)),
            None => {}
        }
        Ok(())
    }

    /// Raises the alarm. The request also outlasts a restart, and makes restores warn.
    fn doubt(&mut self, tip: &Tip, why: &str) {
        let why = self.doubts.cast(&self.folder, &tip.base, why);
        self.note_at(why, Some(tip));
    }
}
