//! The turns of a named database's archive, which are taken only while it is behind.

use std::time::Instant;

use tidegate_engine::exits::Purpose;
use tidegate_engine::{Engine, ReadView, Role, Seq};
use tidegate_node::mounted::EngineSlot;
use tidegate_replica::archive::reading;

use super::{Archive, Course};
use crate::gaps;

impl Archive {
    /// Reads the next state if this node `writes`, and writes what was read if that is due or `is_urgent`.
    pub fn visit(
        &mut self,
        slot: &EngineSlot,
        writes: bool,
        is_urgent: bool,
    ) -> Result<(), String> {
        let outcome = self.take_turn(slot, writes, is_urgent);
        let behind = self
            .is_held()
            .then_some("its archive is further than this node's copy");
        self.rivalry()
            .or(behind)
            .map_or(outcome, |alarm| Err(alarm.to_owned()))
    }

    fn take_turn(
        &mut self,
        slot: &EngineSlot,
        writes: bool,
        is_urgent: bool,
    ) -> Result<(), String> {
        let (now, open) = (Instant::now(), || {
            slot.get().ok_or("the database was closed")
        });
        self.shared = Some(slot.clone());
        if is_urgent || self.is_due(now) {
            let (own, floor) =
                reading::standing(open()?.store()).map_err(|error| error.to_string())?;
            let looked = self.look(&own, floor, now);
            self.foresee_after(looked, slot, writes)?;
            self.review(slot, writes, true)?;
            // This may be the only log segment for days, so a base backup cannot wait for a second one.
            (self.looked, self.is_well) = (None, true);
        }
        if !writes || self.is_held() {
            self.rest(now);
            return Ok(());
        }
        let prepared = self.prepare();
        self.foresee_after(prepared, slot, writes)?;
        let engine = open()?;
        let head = engine.head().borrow().seq;
        self.read(engine.store(), head, now, &|| slot.get().is_none())?;
        let found = if self.is_due(now) {
            self.gaps(&engine)
        } else {
            Vec::new()
        };
        drop(engine);
        for (position, since_ms) in found {
            gaps::note(&self.folder, position, since_ms)?;
        }
        self.write(now)?;
        self.check_readable()?;
        match &self.copy_damage {
            Some(why) if std::mem::take(&mut self.is_renewing) => Err(why.clone()),
            _ => Ok(()),
        }
    }

    /// Passes on the outcome of a step, whose failure ends the turn before anything is read.
    fn foresee_after(
        &mut self,
        outcome: Result<(), String>,
        slot: &EngineSlot,
        writes: bool,
    ) -> Result<(), String> {
        if let Some(engine) = slot.get().filter(|_| writes && outcome.is_err()) {
            self.foresee(engine.store());
        }
        outcome
    }

    /// Has the next visit begin anew, with a base backup.
    pub fn restart(&mut self) {
        (self.course, self.looked) = (Course::Begin(None), None);
        // A damaged copy is then noticed again, and goes on with its log instead.
        self.copy_damage = None;
    }

    /// Has the next visits take a base backup to which the log segments lead, so that no second is lost.
    pub fn renew(&mut self) {
        self.making.end_pause();
        self.is_renewing = true;
    }

    /// Returns true after [`Self::renew`] until a base backup is complete or has failed.
    pub fn is_renewing(&self) -> bool {
        self.is_renewing
    }

    /// The states of the next log segment that span more than two seconds: where and when each begins.
    fn gaps(&self, engine: &Engine) -> Vec<(u64, i64)> {
        let Course::GoOn(work) = &self.course else {
            return Vec::new();
        };
        let (mut before, mut found) = ((work.tip.mark.at.get(), work.tip.committed_ms), Vec::new());
        for state in work
            .link(&self.maker)
            .into_iter()
            .flat_map(|(segment, _)| segment.states)
        {
            let (position, before_ms) =
                std::mem::replace(&mut before, (state.position, state.committed_ms));
            let is_early = |ms: i64| ms + 1000 < state.committed_ms;
            if is_early(before_ms) {
                let since_ms = first_change_ms(engine, position).unwrap_or(before_ms);
                found.extend(is_early(since_ms).then_some((position, since_ms)));
            }
        }
        found
    }
}

/// The time of the first change after a position. A replica's log has only the times of whole batches.
fn first_change_ms(engine: &Engine, after: u64) -> Option<i64> {
    let store = (engine.role() == Role::Primary).then(|| engine.store())?;
    let (mut connection, mut found) = (store.reader_for(Purpose::Local).ok()?, None);
    let sql = "SELECT change_time FROM turso_cdc WHERE change_id > ? ORDER BY change_id LIMIT 1";
    let mut view = ReadView::begin(&mut connection, store.gate()).ok()?;
    view.query(sql, &[Seq::new(after).to_sql().into()], |row| {
        found = Some(row.integer(0)?.saturating_mul(1000));
        Ok(())
    })
    .ok()?;
    found
}
