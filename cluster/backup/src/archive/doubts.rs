//! What follows when the archive is whole, but a copy that feeds it is not to be trusted (ADR 378).
//!
//! | The copy | The archive |
//! |---|---|
//! | is damaged | gets log segments from it, but no base backup and no digests |
//! | was found diverged | gets a new base backup, if its newest state relies on that copy |
//! | is the primary's, and was edited or accepted | begins anew, because no log segment leads to its rows |

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::damage::{self, Damage};
use tidegate_engine::{Engine, ReadView, Role, Seq, clock};
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::{NodeStatus, State};
use tidegate_replica::archive::line::Mark;
use tidegate_replica::archive::reading::Reading;

use super::tip::Tip;
use super::{Archive, Course};
use crate::folder::BASES;
use crate::{Error, renewal, soundness};

/// Clients' writes wait for at most so many empty records at a time.
const TICKS_MAX: u64 = 1_000;

impl Archive {
    /// Notes that a node's rows were found to differ from its primary's.
    #[doc(hidden)]
    pub fn distrust(&mut self, node: &str) {
        self.distrusted.insert(node.to_owned());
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

    /// Notes whether the copy in this directory is damaged.
    pub(super) fn note_soundness(&mut self, dir: &Path) {
        let found = soundness::require_undamaged(dir).err();
        if found.is_some() != self.copy_damage.is_some() {
            self.making.end_pause();
            self.making.forget_problem();
            // The log may still go on from an earlier base backup.
            if found.is_some() && matches!(self.course, Course::Begin(_)) {
                self.course = Course::Look;
            }
        }
        self.copy_damage = found.map(|why| why.to_string());
    }

    /// Decides after a [look](Self::look) whether the archive can be continued. Only a node that `serves` may commit for that.
    pub(crate) fn review(
        &mut self,
        slot: &EngineSlot,
        writes: bool,
        serves: bool,
    ) -> Result<(), Error> {
        self.review_uploaders();
        let is_sound_primary =
            |it: &Arc<Engine>| serves && it.role() == Role::Primary && it.damage().is_none();
        let Some(engine) = slot.get().filter(is_sound_primary) else {
            return Ok(());
        };
        let (head, change) = (
            engine.head().borrow().seq,
            damage::unlogged_change(engine.store().dir()),
        );
        drop(engine);
        // A base backup is named by its position, so an idle database needs another one.
        if let Some(tip) = self.tip().filter(|tip| tip.base.position == head.get())
            && renewal::doubt(&self.folder, &tip.base).is_some()
        {
            tick(slot, 1)?;
        }
        // After the clock was set back, no base backup would count as later.
        match change.filter(|it| it.found_ms <= clock::now_ms()) {
            Some(change) => self.review_change(slot, &change, writes),
            None => Ok(()),
        }
    }

    fn review_uploaders(&mut self) {
        if let Some(tip) = self.tip()
            && let Some(node) = self.distrusted.iter().find(|node| tip.relies_on(node))
        {
            let (tip, at) = (tip.clone(), tip.base.position);
            let why = format!(
                "{node} uploaded the base backup of position {at} or log segments after it, and was then found diverged"
            );
            self.doubt(&tip, &why);
        }
        if !matches!(self.course, Course::Look) {
            self.distrusted.clear();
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
            tick(slot, 1)?;
        }
        if writes || matches!(self.course, Course::Wait(_)) {
            self.overtake(slot, own.mark)?;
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

    /// Moves the primary past all that is archived of its epoch. A restore takes the highest position for the newest
    /// state, and the archive may hold commits that the database has lost.
    fn overtake(&self, slot: &EngineSlot, own: Mark) -> Result<(), Error> {
        let is_of_epoch = |mark: &Mark| mark.epoch == own.epoch;
        let base = self
            .folder
            .list_bases(BASES)?
            .into_iter()
            .rfind(is_of_epoch);
        let last = self
            .folder
            .list_segments(Seq::ZERO)?
            .into_iter()
            .rfind(is_of_epoch);
        let mut end = base.max(last).map_or(0, |mark| mark.at.get());
        match last.map_or(Ok(None), |mark| self.folder.segment(mark)) {
            Ok(Some(stored)) => end = end.max(stored.link.end().map_or(0, |it| it.position)),
            Err(error @ Error::Unavailable(_)) => return Err(error),
            Ok(None) | Err(_) => {}
        }
        while let Some(behind) = end.checked_sub(newest(slot)?.mark.at.get()) {
            tick(slot, behind.clamp(1, TICKS_MAX))?;
        }
        Ok(())
    }

    /// Raises the alarm. The request also outlasts a restart, and makes restores warn.
    fn doubt(&mut self, tip: &Tip, why: &str) {
        let why = format!("{}: {why}", renewal::IN_DOUBT);
        renewal::request(&self.folder, &renewal::name(&self.folder, &tip.base), &why).ok();
        self.note_at(why, Some(tip));
    }
}

/// The name and the time of the database's newest state.
fn newest(slot: &EngineSlot) -> Result<Reading, Error> {
    with_engine(slot, |engine| {
        let (store, mut connection) = (engine.store(), engine.store().reader()?);
        Reading::of_view(&mut ReadView::begin(&mut connection, store.gate())?, store)
    })
}

fn tick(slot: &EngineSlot, records: u64) -> Result<(), Error> {
    with_engine(slot, |engine| engine.tick_by(records))
}

/// The database is not held while the destination is asked.
fn with_engine<T>(
    slot: &EngineSlot,
    work: impl FnOnce(&Engine) -> tidegate_engine::Result<T>,
) -> Result<T, Error> {
    let engine = slot.get().ok_or(tidegate_engine::Error::Closed);
    engine.and_then(|it| work(&it)).map_err(Error::failed)
}
