//! Decides whether an archive ends on the history of a node, or on a rival one (ADR 430).
//!
//! A plain restore takes the highest position of the highest epoch. After all disks of a cluster were rolled back or
//! cloned, that state may belong to another history. A primary that finds this leaves a note. The note tells its
//! replicas, and keeps the finding when the cluster's epoch later passes the archive's.

use std::fmt;

use tidegate_engine::Seq;
use tidegate_replica::archive::line::{Mark, Place};
use tidegate_replica::history::Standing;
use tidegate_replica::ids::Nonce;

use crate::clock::utc;
use crate::folder::{BASES, COPIES, Folder, LINKS};
use crate::{Error, notes};

const RIVAL: &str = "rival-";
/// So many objects of a kind are tried from its end, because some may be unfinished or damaged.
const CANDIDATES_MAX: usize = 8;
/// A listing of S3 has so many names on a page.
const PAGE: usize = 1_000;

/// Names a state in a way that no other history shares.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct StateId {
    pub mark: Mark,
    pub opening: Nonce,
}

/// The state in which an object of the archive ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct End {
    pub id: StateId,
    pub committed_ms: i64,
}

/// What one listing of a whole archive has shown.
pub(crate) struct Sight {
    pub notes: Vec<String>,
    pub newest: Option<End>,
    /// Retention has given up what lies before this position.
    first: Seq,
    /// The listing of the log had so many pages.
    pub pages: u32,
}

/// How the newest state of an archive relates to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// It is on the node's history, or the node's next upload supersedes it, as after a failover.
    Clear,
    /// It is a commit that the primary has lost within its epoch.
    Lost(End),
    /// It is not on the node's history. A replica may merely be behind.
    Foreign(End),
    /// A primary of the node's history has found the archive at this foreign state.
    Noted(Mark),
}

impl StateId {
    pub fn is_on(self, own: &Standing) -> bool {
        self.mark.place(self.opening, own) == Place::Here
    }

    fn new(mark: Mark, opening: &str) -> Option<Self> {
        let opening = Nonce::new(u128::from_str_radix(opening, 16).ok()?.to_be_bytes());
        Some(Self { mark, opening })
    }

    fn parse(text: &str) -> Option<Self> {
        let (mark, opening) = text.split_once('.')?;
        Self::new(mark.parse().ok()?, opening)
    }
}

impl fmt::Display for StateId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.mark, self.opening)
    }
}

impl End {
    /// Reads the head of a backup or of a log segment. Returns `None` if it is unfinished or damaged.
    pub fn of(folder: &Folder, kind: &str, mark: Mark) -> Result<Option<Self>, Error> {
        let end = |mark, opening: &str, committed_ms| {
            StateId::new(mark, opening).map(|id| Self { id, committed_ms })
        };
        let read = match kind {
            LINKS => folder.segment(mark).map(|stored| {
                let segment = stored?.link;
                let last = segment.end()?;
                end(
                    Mark::new(last.position, segment.epoch),
                    &segment.opening,
                    last.committed_ms,
                )
            }),
            _ => folder
                .base_backup(kind, mark)
                .map(|it| end(mark, &it.base.opening, it.base.committed_ms)),
        };
        match read.map_err(Error::with_right_keys) {
            Err(error) if error.is_unreadable() => Ok(None),
            read => read,
        }
    }
}

impl Sight {
    /// The notes are listed first, because a take-back removes them last.
    pub fn read(folder: &Folder) -> Result<Self, Error> {
        let notes = notes::of_history(folder)?;
        let (first, segments) = (folder.first()?, folder.list_segments(Seq::ZERO)?);
        let pages = u32::try_from(segments.len() / PAGE + 1).unwrap_or(u32::MAX);
        let mut ends = Vec::new();
        for (kind, marks) in [
            (COPIES, folder.marks(COPIES)?),
            (BASES, folder.marks(BASES)?),
            (LINKS, segments),
        ] {
            let mut marks = Vec::from_iter(marks.into_iter().filter(|it| it.at >= first));
            marks.sort_unstable_by_key(|mark| rank(*mark));
            let mut last = marks.into_iter().rev().take(CANDIDATES_MAX);
            ends.extend(
                last.find_map(|mark| End::of(folder, kind, mark).transpose())
                    .transpose()?,
            );
        }
        let newest = ends.into_iter().max_by_key(|end| rank(end.id.mark));
        Ok(Self {
            notes,
            newest,
            first,
            pages,
        })
    }

    /// Returns the archive's newest state if a later epoch of the node's history has begun without it.
    pub fn abandoned(&self, own: &Standing) -> Option<Mark> {
        let (end, oldest) = (self.newest?.id, own.history.openings().first()?);
        let earlier = oldest.epoch..own.history.epoch();
        (earlier.contains(&end.mark.epoch) && !end.is_on(own)).then_some(end.mark)
    }

    /// `own` must have been read after the sight. `has_uploaded` says that the archive has a state of its last opening.
    pub fn judge(&self, own: &Standing, has_uploaded: bool) -> Verdict {
        if let Some((_, rival)) = binding(&self.notes, own).next() {
            return Verdict::Noted(rival);
        }
        let (Some(end), Some((last, earlier))) = (self.newest, own.history.openings().split_last())
        else {
            return Verdict::Clear;
        };
        let mark = end.id.mark;
        let is_superseded = mark.epoch < last.epoch && self.first <= own.seq;
        if end.id.opening == last.nonce || end.id.is_on(own) || is_superseded {
            return Verdict::Clear;
        }
        let has_restarted_since =
            earlier.last().is_some_and(|it| it.epoch == last.epoch) && precedes(end, own);
        match mark.epoch == last.epoch && (has_restarted_since || has_uploaded) {
            true if mark.at < own.seq => Verdict::Clear,
            true => Verdict::Lost(end),
            false => Verdict::Foreign(end),
        }
    }
}

/// Orders states as a plain restore does.
pub(crate) fn rank(mark: Mark) -> (u64, u64) {
    (mark.epoch.get(), mark.at.get())
}

/// Returns true if a state was committed before the node's present primary began.
pub(crate) fn precedes(end: End, own: &Standing) -> bool {
    own.history
        .last()
        .is_some_and(|it| i128::from(end.committed_ms) <= i128::from(it.opened_ms))
}

/// Records that a primary has found the archive at a foreign state.
pub(crate) fn note(folder: &Folder, own: &Standing, rival: End) -> Result<(), Error> {
    let Some(last) = own.history.last() else {
        return Ok(());
    };
    let finder = StateId {
        mark: Mark {
            at: last.first_seq,
            epoch: last.epoch,
        },
        opening: last.nonce,
    };
    let time = utc(rival.committed_ms);
    tracing::error!(state = %rival.id.mark, committed = time, "the archive ends on another history");
    notes::put(folder, &format!("{RIVAL}{}_{finder}", rival.id))
}

/// Returns the notes that concern a node, each with the foreign state that it names.
pub(crate) fn binding<'a>(
    notes: &'a [String],
    own: &'a Standing,
) -> impl Iterator<Item = (&'a String, Mark)> {
    notes.iter().filter_map(move |name| {
        let (rival, finder) = parse(name)?;
        (finder.is_on(own) && !rival.is_on(own)).then_some((name, rival.mark))
    })
}

fn parse(note: &str) -> Option<(StateId, StateId)> {
    let (rival, finder) = note.strip_prefix(RIVAL)?.split_once('_')?;
    StateId::parse(rival).zip(StateId::parse(finder))
}

pub(crate) fn alarm(rival: Mark) -> String {
    format!(
        "archive_ahead: the archive holds another history (epoch {}, position {}), so a restore does not give this \
         database. If the disks were rolled back or cloned, and this is the cluster to keep, run `tidegate backup \
         take-back` on its primary",
        rival.epoch, rival.at
    )
}

/// Returns a warning for a restore that ends at a state which a running primary has found to be foreign.
pub(crate) fn warning(notes: &[String], end: Mark) -> Option<String> {
    let (_, finder) = notes
        .iter()
        .filter_map(|it| parse(it))
        .find(|(rival, _)| rival.mark == end)?;
    Some(format!(
        "archive_ahead: a primary in epoch {} has reported that this state is not on its history. If its cluster is \
         the live one, these rows were discarded: see `tidegate backup take-back`",
        finder.mark.epoch
    ))
}
