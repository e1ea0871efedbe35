//! What the keeper does when the primary's own copy is damaged, edited or rolled back.
//!
//! Damage that is found while the node serves leaves it serving. Damage that was found at an opening fences writes until it
//! is cured or accepted. A replica's damage is its follower's business, and [`crate::control`] moves a managed primary.

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::damage::{Damage, Kind, before_edit, unaccepted_edit};
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::{openings, slots};
use tidegate_engine::{Engine, RolledBack};
use tidegate_node::blocking::blocking;
use tidegate_node::error::Error;
use tidegate_node::status::damage::RESTORE;
use tidegate_replica::proof;

use super::{RoleKeeper, Task};
use crate::roles::peer_conflicts::{Own, Verdict};

/// A primary with a concern looks this often whether it is over.
const PERIOD: Duration = Duration::from_millis(200);
/// Why a primary refuses writes.
pub(super) const REFUSAL: &str = "the database was found damaged when it was opened, so this node refuses writes; \
                                  `tidegate status` names the way out";

/// What was wrong with the primary's copy when it began to lead, and still is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Concern {
    pub(super) refuses_writes: bool,
    /// When the first edit was found that nobody has accepted.
    edited_ms: Option<i64>,
    /// This is remembered, because new commits soon pass the high-water mark.
    rolled_back: Option<RolledBack>,
}

impl Concern {
    /// Examines a copy that is about to lead, and fences it if it must refuse writes. Blocks.
    pub(super) fn enforce(engine: &Engine) -> Self {
        let concern = Self::of(engine);
        if concern.refuses_writes {
            engine.fence(REFUSAL);
            tracing::error!("{REFUSAL}");
        } else if let Some(warning) = concern.warning() {
            tracing::warn!("{warning}");
        }
        concern
    }

    fn of(engine: &Engine) -> Self {
        let edit = engine
            .edit()
            .and_then(|_| unaccepted_edit(engine.store().dir()));
        Self {
            refuses_writes: refuses_writes(engine),
            edited_ms: edit.map(|it| it.found_ms),
            rolled_back: engine.rolled_back(),
        }
    }

    /// The alarm of a primary that serves nevertheless.
    pub(super) fn warning(&self) -> Option<String> {
        let restore = self.edited_ms.map(before_edit).map_or(RESTORE.to_owned(), |at| {
            format!("restore the state before the change into an empty data directory (`tidegate restore --at {at}`)")
        });
        match self.rolled_back {
            Some(RolledBack { mark, head }) => Some(format!(
                "the database was rolled back: it had reached position {mark} or later, and started at {head}. Put the \
                 newer files back, or {restore}. To accept the loss, run `tidegate scrub --accept` and restart the node"
            )),
            None => self.edited_ms.map(|_| {
                format!(
                    "another program has changed the database. If that was intended, run `tidegate scrub --accept`; \
                     otherwise {restore}. `tidegate scrub` names the pages"
                )
            }),
        }
    }

    /// What is left of it now. Blocks.
    fn renewed(self, engine: &Engine) -> Self {
        let now = Self::of(engine);
        let head = engine.head().borrow().seq;
        let is_accepted = |it: &RolledBack| {
            (now.rolled_back.is_none() && head < it.mark)
                || (now.refuses_writes, now.edited_ms) != (self.refuses_writes, self.edited_ms)
        };
        Self {
            rolled_back: self.rolled_back.filter(|it| !is_accepted(it)),
            ..now
        }
    }
}

pub(super) fn refuses_writes(engine: &Engine) -> bool {
    engine.damage().is_some_and(|damage| damage.at_startup)
}

/// Lifts the fence of a handover, but not that of damage.
pub(super) fn resume_writes(engine: &Engine) {
    match refuses_writes(engine) {
        true => engine.fence(REFUSAL),
        false => engine.lift_fence(),
    }
}

/// True if the copy may end before commits that it has acknowledged, now or after its next opening.
pub(crate) fn loses_commits(damage: Option<Damage>) -> bool {
    damage.is_some_and(|it| matches!(it.kind, Kind::Frame | Kind::LostCommits))
}

impl RoleKeeper {
    /// Returns when the primary's concern is to be reviewed.
    pub(super) fn review_due(&self) -> impl Future<Output = ()> + use<> {
        let is_concerned = self.duty == Task::Leading && self.concern != Concern::default();
        async move {
            match is_concerned {
                true => tokio::time::sleep(PERIOD).await,
                false => std::future::pending().await,
            }
        }
    }

    /// Takes writes again, and ends the alarm, once the copy is cured, accepted or proven.
    pub(super) async fn review_concern(&mut self) {
        let Some(engine) = self.parts.slot.get() else {
            return;
        };
        let (before, reviewed) = (self.concern, engine.clone());
        // A replica that an operator has named as the source of a repair reports itself as equal.
        self.has_differed |= self.has_verdict(proof::Verdict::Diverged);
        let is_proven = before.rolled_back.is_none()
            && !self.has_differed
            && self.has_verdict(proof::Verdict::Equal);
        let review = move || {
            if is_proven && reviewed.damage().is_some_and(|it| it.kind == Kind::Edited) {
                tracing::warn!("the edited database is sound: its rows equal those of a replica");
                reviewed.accept_damage()?;
            } else if is_proven {
                // A lone node has gained a replica, which has copied the edit.
                reviewed.accept_edit()?;
            }
            Ok(before.renewed(&reviewed))
        };
        self.concern = blocking(review).await.unwrap_or(before);
        if self.concern.refuses_writes != before.refuses_writes && self.verdict == Verdict::Free {
            resume_writes(&engine);
        }
        if self.concern != before {
            self.show();
        }
    }

    fn has_verdict(&self, verdict: proof::Verdict) -> bool {
        let register = self.parts.followers.status();
        let register = register.borrow();
        let mut reports = register.values().filter_map(|it| it.report.as_ref());
        reports.any(|it| it.verdict == verdict && Some(it.ended) > self.leads_since)
    }

    /// Before an edited copy leads: it counts as damaged if there are other copies that it should equal.
    pub(super) async fn judge_edit(&self, engine: &Arc<Engine>) -> Result<(), Error> {
        let (engine, id, is_alone) = (engine.clone(), self.parts.id.to_string(), self.is_alone());
        let judge = move || {
            let Some(edit) = engine.edit() else {
                return Ok(());
            };
            let connection = &mut *engine.store().kept_reader_for(Purpose::Local)?;
            let has_followed = openings::openings(connection)?
                .iter()
                .any(|it| it.node != id);
            if !slots::slots(connection)?.is_empty() || (has_followed && !is_alone) {
                engine.reject_edit(&format!("{edit}, and no replica has confirmed its rows"));
            }
            Ok(())
        };
        Ok(blocking(judge).await?)
    }

    /// After a failed start, a damaged node waits for a primary to rebuild it, if it knows of other nodes.
    pub(super) async fn start_damaged(&mut self, error: Error) -> Result<(), Error> {
        let (Error::Engine(_), Some(damage)) = (&error, self.parts.slot.damage()) else {
            return Err(error);
        };
        self.leave().await?;
        let dir = &self.parts.mount.options().data_dir;
        // The error may be that another process has the directory.
        drop(tidegate_engine::disk::lock_dir(dir)?);
        if self.is_alone() {
            return Err(Error::Fatal(format!(
                "the database in {} is damaged and cannot be opened: {damage}. If it has a replica, promote that, and \
                 start this node with --primary and the replica's peer address. Otherwise {RESTORE}",
                dir.display()
            )));
        }
        tracing::error!(%error, "the damaged database cannot be opened; this node waits for a primary to rebuild it");
        self.follow()
    }

    /// Like [`Self::own`], for a primary that must notice a successor and step down although its history is unreadable.
    pub(super) async fn own_if_readable(&self, engine: &Arc<Engine>) -> Result<Own, Error> {
        match self.own(engine).await {
            Err(_) if engine.damage().is_some() => {
                let known = self.led_as.clone().filter(|_| self.duty == Task::Leading);
                let mut own = known.unwrap_or_else(|| self.without_data());
                own.standing.seq = engine.head().borrow().seq;
                Ok(own)
            }
            own => own.map(|mut own| {
                own.standing.seq = own.standing.seq.max(engine.offered());
                own
            }),
        }
    }
}
