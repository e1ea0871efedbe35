//! Finds where the archive ends for a node that knows nothing of it yet, or has lost track of it.

use std::time::Instant;

use tidegate_engine::Seq;
use tidegate_replica::archive::line::{Mark, Place};
use tidegate_replica::history::Standing;

use super::chain::{Step, follow};
use super::tip::Tip;
use super::work::Work;
use super::{Archive, Course};
use crate::Error;
use crate::folder::BASES;
use crate::heads::Heads;

impl Archive {
    /// Goes on from the last state on this node's history, or begins again. Another one may be at it, and has read
    /// states that this one has not: so the node that has just come lets it write first, and waits twice as long as
    /// between log segments. `damage`: what was lost, if that is why it is looked for.
    pub(super) fn find(
        &mut self,
        (own, floor): (&Standing, Seq),
        mut damage: Option<String>,
        now: Instant,
    ) -> Result<(), Error> {
        self.course = Course::Look;
        let mut bases: Vec<Mark> = self.folder.list_bases(BASES)?.into_iter().collect();
        bases.sort_unstable_by_key(|mark| (mark.epoch, mark.at));
        if bases.is_empty() {
            self.require_mounted(&mut damage)?;
        }
        self.was_there |= !bases.is_empty();
        let found = self.newest(bases, own, &mut damage)?;
        if let Some(why) = damage {
            self.note_at(why, found.as_ref().map(|(tip, _)| tip));
        }
        let end = found.as_ref().map(|(tip, _)| tip.mark.at);
        self.loose_end = end.filter(|end| *end < floor).map(Seq::get);
        self.course = match found {
            None => Course::Begin(None),
            Some((tip, Step::Further)) => Course::Wait(Box::new(tip)),
            Some((_, Step::Taken(why))) => self.begin_anew(&why),
            Some((tip, Step::Damaged(why))) => self.begin_behind_damage(why, &tip),
            Some((tip, Step::Free(_))) if tip.mark.at < floor => self.begin_anew(&format!(
                "the log begins after {floor}, and the archive ends at {}",
                tip.mark.at
            )),
            Some((tip, Step::Free(_))) => Course::GoOn(Box::new(Work::from(tip))),
        };
        self.looked = match self.course {
            Course::Begin(_) => None,
            Course::GoOn(_) if !self.is_alone => Some(now + self.pace.every),
            _ => Some(now),
        };
        Ok(())
    }

    /// There is no base backup. A folder of which nothing at all is left is probably not mounted, and a new archive in
    /// the mount point would be on this node's own disk.
    fn require_mounted(&self, damage: &mut Option<String>) -> Result<(), Error> {
        let has_log = !self.folder.list_segments(Seq::ZERO)?.is_empty();
        if self.was_there && !has_log && self.folder.marks(BASES)?.is_empty() {
            return Err(Error::Unavailable(format!(
                "{} is empty, although it held an archive: mount it again, or restart the node to begin a new \
                 archive",
                self.folder.site().place("")
            )));
        }
        if has_log {
            let below = self.folder.below(BASES);
            damage.get_or_insert(format!(
                "{} holds no base backup",
                self.folder.site().place(&below)
            ));
        }
        Ok(())
    }

    /// The end of the line that begins with the newest of these bases that is on this history.
    fn newest(
        &self,
        bases: Vec<Mark>,
        own: &Standing,
        damage: &mut Option<String>,
    ) -> Result<Option<(Tip, Step)>, Error> {
        for mark in bases.into_iter().rev() {
            let found = match self.folder.base_backup(BASES, mark) {
                Ok(found) => found,
                Err(Error::Damaged(why) | Error::TooNew(why)) => {
                    damage.get_or_insert(why);
                    continue;
                }
                Err(error) => return Err(error),
            };
            let mut tip = Tip::of(&found)?;
            match mark.place(tip.opening, own) {
                Place::Apart => {}
                Place::Ahead => return Ok(Some((tip, Step::Further))),
                Place::Here => {
                    let segments = self.folder.list_segments(mark.at)?;
                    let epoch = own.history.epoch();
                    let last = segments
                        .iter()
                        .rfind(|segment| segment.epoch == epoch)
                        .copied();
                    let step = follow(Heads::new(&self.folder, segments), &mut tip, own)?;
                    if matches!(step, Step::Free(_))
                        && last.is_some_and(|last| last.at > tip.mark.at)
                    {
                        let lost = self.folder.link_name(tip.mark);
                        damage.get_or_insert(Error::missing(self.folder.site(), &lost).into());
                    }
                    return Ok(Some((tip, step)));
                }
            }
        }
        Ok(None)
    }
}
