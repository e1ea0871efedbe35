//! What follows when the archive has lost something, or a base backup is requested: an alarm, and a new base backup.
//!
//! The new one is written beside the log segments like any other, so no second is lost while it is on its way. A node
//! that does not write the archive passes its finding on as a [request](crate::renewal).

use std::time::{Duration, Instant};

use tidegate_replica::archive::line::Mark;

use super::audit::Finding;
use super::tip::Tip;
use super::{Archive, Course};
use crate::renewal;

/// The alarm outlasts the repair by so many times `backup.every`, so that monitoring sees it.
const HOLD_INTERVALS: u32 = 12;
const HOLD_MAX: Duration = Duration::from_secs(600);
/// A store that loses everything is not sent the database over and over: pauses double, up to this.
const PAUSE_MAX: Duration = Duration::from_secs(3600);
/// So long after a repair the next one counts as the first.
const CALM: Duration = Duration::from_secs(2 * 3600);
const FALLEN: &str = "a wrong clock dated commits in the future, which hides later times from point-in-time recovery";

/// See the module's head.
#[derive(Default)]
pub(super) struct Repair {
    damage: Option<Damage>,
    /// What was repaired last, and when.
    repaired: Option<(String, Instant)>,
    /// When the database was last read for a repair, and the pause after that.
    attempt: Option<(Instant, Duration)>,
    /// A base backup of the newest state that was read back whole: there is nothing to renew until the next commit.
    verified: Option<String>,
    /// The seal of the base backup whose renewal was begun last.
    renewing: Option<String>,
    /// This node is to take a base backup now.
    is_wanted: bool,
}

struct Damage {
    why: String,
    /// The base backup that it concerns, as a request names it; a different one ends it.
    base: Option<String>,
    /// The node that writes can know of it.
    is_passed_on: bool,
}

impl Repair {
    pub(super) fn is_wanted(&self) -> bool {
        self.is_wanted
    }

    pub(super) fn is_needed(&self) -> bool {
        self.damage.is_some()
    }

    /// The database is being read for it.
    pub(super) fn begun(&mut self, tip: &Tip, every: Duration, now: Instant) {
        if !std::mem::take(&mut self.is_wanted) {
            return;
        }
        self.renewing = Some(tip.base.seal.clone());
        if self.damage.is_some() {
            let recent = self.attempt.filter(|(at, _)| now < *at + CALM);
            let pause = recent.map_or(every, |(_, pause)| pause * 2);
            self.attempt = Some((now, pause.min(PAUSE_MAX)));
        }
    }

    /// A base backup is complete. If it is the one that was to be renewed, it has proved whole.
    pub(super) fn made(&mut self, seal: &str, now: Instant) {
        if self
            .renewing
            .take()
            .is_some_and(|renewing| renewing == seal)
        {
            self.verified = Some(seal.to_owned());
            self.proved_whole(now);
        }
    }

    /// Whole objects may still hold wrong rows, so only another base backup ends a doubt.
    fn proved_whole(&mut self, now: Instant) {
        if !self.is_in_doubt() {
            self.end(now);
        }
    }

    fn is_in_doubt(&self) -> bool {
        let damage = self.damage.as_ref();
        damage.is_some_and(|damage| renewal::is_doubt(&damage.why))
    }

    fn is_passed_on(&self) -> bool {
        self.damage
            .as_ref()
            .is_some_and(|damage| damage.is_passed_on)
    }

    fn end(&mut self, now: Instant) {
        if let Some(Damage { why, .. }) = self.damage.take() {
            tracing::info!(
                why,
                "the archive is repaired: its newest state can be restored"
            );
            self.repaired = Some((why, now));
        }
    }
}

impl Archive {
    /// Checks now and then that the newest state can be restored, and decides whether this node, if it `writes`, takes
    /// a new base backup. To be called after a [look](Self::look) that succeeded.
    pub fn audit(&mut self, now: Instant, writes: bool) {
        self.repair.is_wanted = false;
        if self.ends_elsewhere() {
            return;
        }
        self.take_finding(now);
        let Course::GoOn(work) = &self.course else {
            return self.pass_on(writes);
        };
        let tip = &work.tip;
        self.auditor.go_on(&self.folder, tip, writes, now);
        let name = renewal::name(&self.folder, &tip.base);
        let damage = self.repair.damage.as_ref();
        if damage.is_some_and(|damage| damage.base.as_ref() != Some(&name)) {
            self.repair.end(now);
            self.examiner.renewed();
        }
        let is_verified = is_at_base(tip) && self.repair.verified.as_ref() == Some(&tip.base.seal);
        let fallen = tip.has_fallen().then(|| FALLEN.to_owned());
        // A request that cannot be read now is read next time.
        let request = (writes && !is_verified).then(|| renewal::read(&self.folder, &name));
        let request = request.flatten();
        let reported = request.clone().filter(|why| !why.is_empty());
        if let Some(why) = self.examiner.take_damage().or(fallen).or(reported) {
            self.note(why, Some(name.clone()));
        }
        let is_rested = self
            .repair
            .attempt
            .is_none_or(|(at, pause)| now >= at + pause);
        let is_urgent = || renewal::read(&self.folder, &renewal::urgent(&name)).is_some();
        self.repair.is_wanted = match self.repair.is_needed() {
            true => writes && (is_rested || is_urgent()),
            false => request.is_some(),
        };
        self.pass_on(writes);
    }

    fn pass_on(&mut self, writes: bool) {
        if let Some(damage) = &mut self.repair.damage
            && let Some(name) = &damage.base
            && !writes
            && !damage.is_passed_on
        {
            damage.is_passed_on = renewal::request(&self.folder, name, &damage.why).is_ok();
        }
    }

    /// Why the newest state cannot be restored, or is not known to be restorable.
    pub fn damage(&self) -> Option<String> {
        let damage = self.repair.damage.as_ref().map(|damage| {
            let why = &damage.why;
            let next = self.copy_damage.as_ref().map_or_else(
                || "and is taken automatically, or at once by `tidegate backup base`".to_owned(),
                |obstacle| format!("but {obstacle}"),
            );
            format!("archive_damaged: {why}; a new base backup is needed, {next}")
        });
        damage.or_else(|| self.auditor.problem().map(str::to_owned))
    }

    /// Damage that was repaired a moment ago.
    pub(crate) fn recent_repair(&self, now: Instant) -> Option<String> {
        let hold = HOLD_MAX.min(self.pace.every.saturating_mul(HOLD_INTERVALS));
        let (why, _) = self
            .repair
            .repaired
            .as_ref()
            .filter(|(_, at)| now < *at + hold)?;
        Some(format!(
            "archive_repaired: {why}; the newest state can be restored again, and `tidegate backup verify` shows \
             which earlier ones can"
        ))
    }

    /// Reports archived commits that the node's history has lost. After all disks went back, nothing else shows the loss.
    pub(super) fn note_abandoned(&mut self, end: Mark, now: Instant) {
        let why = format!(
            "archive_ahead: the archive has commits up to position {} that this database lacks, which `tidegate \
             restore --epoch {}` gives back",
            end.at, end.epoch
        );
        tracing::error!("{why}");
        self.repair.repaired = Some((why, now));
    }

    /// Raises the alarm for the archive that ends at this tip.
    pub(super) fn note_at(&mut self, why: String, tip: Option<&Tip>) {
        let base = tip.map(|tip| renewal::name(&self.folder, &tip.base));
        self.note(why, base);
    }

    fn note(&mut self, why: String, base: Option<String>) {
        let is_new_doubt = renewal::is_doubt(&why) && !self.repair.is_in_doubt();
        let known = self.repair.damage.as_ref();
        if is_new_doubt || known.is_none_or(|known| known.base != base) {
            tracing::error!(why, "the archive is damaged: a new base backup is needed");
            self.repair.damage = Some(Damage {
                why,
                base,
                is_passed_on: false,
            });
        }
    }

    fn take_finding(&mut self, now: Instant) {
        let Course::GoOn(work) = &mut self.course else {
            return;
        };
        match self.auditor.finding(&work.tip, self.pace.every, now) {
            Some(Finding::Newer(base)) => {
                let mark = base.mark();
                if !work.tip.adopt(*base) {
                    // Another node has begun anew, or has gone on behind a log segment that is lost.
                    self.auditor.pass_over(mark);
                    (self.course, self.looked) = (Course::Look, None);
                }
            }
            Some(Finding::Damaged(why)) => {
                let name = renewal::name(&self.folder, &work.tip.base);
                self.repair.verified = None;
                self.note(why, Some(name));
            }
            // The object was put back. No other base backup can come before the next commit, and the node that
            // writes has read all of this one.
            Some(Finding::Whole) if is_at_base(&work.tip) && self.repair.is_passed_on() => {
                self.repair.proved_whole(now)
            }
            Some(Finding::Whole) | None => {}
        }
    }
}

fn is_at_base(tip: &Tip) -> bool {
    tip.mark == tip.base.mark()
}
