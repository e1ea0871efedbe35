//! What a plan does about a damaged backup on its way, and about a hole at its end.

use std::collections::BTreeSet;

use tidegate_replica::archive::line::Mark;

use super::{Plan, Target};
use crate::folder::{BASES, COPIES, Folder};
use crate::{Error, edits};

/// So many earlier base backups are tried. Each has a longer log to apply.
const EARLIER_MAX: usize = 3;

impl Plan {
    /// Plans a plain restore, which must get as far as this epoch and position.
    pub(crate) fn reaching(folder: &Folder, least: (u64, u64)) -> Result<Self, Error> {
        let plan = Self::to(folder, Target::End)?;
        let end = plan.end();
        if (end.epoch.get(), end.at.get()) < least {
            let context = format!(
                "a restore ends at position {} of epoch {}",
                end.at, end.epoch
            );
            return Err(Error::missing(folder.site(), &folder.link_name(end)).within(&context));
        }
        Ok(plan)
    }

    /// Another way to the same state after this one has failed with `error`: from a copy of that very state, or from an
    /// earlier base backup if this one is damaged. The base backup is read to find that out.
    pub fn detour(&self, folder: &Folder, error: &Error) -> Option<Self> {
        if !matches!(error, Error::Damaged(_) | Error::WrongKey(_)) {
            return None;
        }
        let earlier = || {
            self.base
                .check()
                .err()
                .and_then(|_| self.by_earlier_bases(folder).next())
        };
        self.by_copy(folder).or_else(earlier)
    }

    /// The way from an on-demand backup of the same state.
    pub(crate) fn by_copy(&self, folder: &Folder) -> Option<Self> {
        self.by(Self::of_base(folder.base_backup(COPIES, self.end()).ok()?))
    }

    /// The ways to the same state from earlier base backups, the shortest first.
    pub(crate) fn by_earlier_bases(&self, folder: &Folder) -> impl Iterator<Item = Self> {
        let bases = folder.list_bases(BASES).unwrap_or_default().into_iter();
        let earlier = bases.rev().filter(|mark| *mark < self.base.base.mark());
        let way = move |mark| self.by(Self::spanning(folder, mark, self.end()).ok()?);
        earlier.take(EARLIER_MAX).filter_map(way)
    }

    fn by(&self, other: Self) -> Option<Self> {
        (other.end() == self.end() && other.base.dir() != self.base.dir()).then(|| Self {
            base: other.base,
            stages: other.stages,
            ..self.clone()
        })
    }

    /// True when the target names the last state before a hole, as `backup list` does. A restore to that second warns
    /// that more commits of it may lie before the later backup.
    pub(super) fn ends_at(&self, target: Target) -> bool {
        let reached = self.reached();
        let is_its_second = target == Target::Second(reached.committed_ms.div_euclid(1000));
        target == Target::Position(reached.position) || (is_its_second && self.later().is_some())
    }

    /// What lies behind the last state that was found, and before something that the archive has later, is unknown.
    /// `starts`: where a restore can begin. `line_end`: how far log segments lead from a base backup.
    pub(super) fn require_no_hole(
        &self,
        folder: &Folder,
        target: Target,
        (all, starts): (&BTreeSet<Mark>, &BTreeSet<Mark>),
        line_end: Option<Mark>,
    ) -> Result<(), Error> {
        let at = self.reached().position;
        let is_beyond = |mark: &&Mark| mark.at.get() > at && !mark.is_left(all);
        let begins_anew = |mark: Mark| {
            folder
                .base_backup(BASES, mark)
                .is_ok_and(|it| it.base.follows.is_empty())
        };
        let why = match (&self.broken, all.iter().find(is_beyond), line_end) {
            (None, None, _) => return Ok(()),
            (Some(why), ..) => why.to_string(),
            (None, Some(mark), _) if begins_anew(*mark) => {
                if let Target::Second(second) = target
                    && edits::was_found_in(folder, second)?
                {
                    return Ok(());
                }
                format!(
                    "the archive has a gap after position {at}, and restarts from a new base backup"
                )
            }
            (None, Some(mark), Some(end)) => {
                let missing = Mark::new(end.at.get(), mark.epoch.get());
                format!("{} is missing", folder.link_place(missing))
            }
            (None, Some(_), None) => {
                "no log segment continues from the preceding backup".to_owned()
            }
        };
        let later = starts
            .iter()
            .find(is_beyond)
            .map_or_else(String::new, |mark| {
                format!(", or a state from position {} on", mark.at)
            });
        Err(Error::NotRecoverable(format!(
            "not_recoverable: {why}. Restore an earlier state with --at {at}{later}"
        )))
    }
}
