//! The clusters of a backup destination, in the order of time.

use std::ops::RangeInclusive;

use tidegate_engine::Seq;

use tidegate_backup::Error;
use tidegate_backup::clock::utc;
use tidegate_backup::folder::{BASES, COPIES, Folder};

/// The backups of one cluster.
pub struct Dated {
    /// Where they are.
    pub folder: Folder,
    /// The commit times of its first and last state, in milliseconds; none if it has no state.
    span: Result<Option<RangeInclusive<i64>>, Error>,
}

/// The oldest first, and last those that cannot be dated.
pub fn by_time(all: Vec<Folder>) -> Vec<Dated> {
    let dated = all.into_iter().map(|folder| Dated {
        span: span(&folder),
        folder,
    });
    let mut dated: Vec<Dated> = dated.collect();
    dated.sort_by_key(|one| match &one.span {
        Ok(Some(span)) => *span.start(),
        _ => i64::MAX,
    });
    dated
}

/// The only cluster whose backups cover this second. None if the times of any cannot be read.
pub fn live_at(all: &[Dated], second: i64) -> Option<&Dated> {
    let mut live = Vec::new();
    for one in all {
        let covers = |span: &RangeInclusive<i64>| {
            (span.start() / 1000..=span.end() / 1000).contains(&second)
        };
        if one.span.as_ref().ok()?.as_ref().is_some_and(covers) {
            live.push(one);
        }
    }
    live.pop().filter(|_| live.is_empty())
}

impl Dated {
    /// When its last state was committed, in milliseconds; `None` if it has none.
    pub fn last_ms(&self) -> Result<Option<i64>, Error> {
        Ok(self.span.clone()?.map(|span| *span.end()))
    }

    /// Its id and times, for people.
    pub fn described(&self) -> String {
        let id = self.folder.cluster();
        match &self.span {
            Ok(Some(span)) => format!(
                "{id} ({} UTC to {} UTC)",
                utc(*span.start()),
                utc(*span.end())
            ),
            _ => id.to_owned(),
        }
    }
}

/// Reads only the first and the last object of each kind.
fn span(folder: &Folder) -> Result<Option<RangeInclusive<i64>>, Error> {
    let mut times = Vec::new();
    for kind in [BASES, COPIES] {
        let marks = folder.list_bases(kind)?;
        for mark in marks.first().into_iter().chain(marks.last()) {
            times.push(folder.base_backup(kind, *mark)?.base.committed_ms);
        }
    }
    if let Some(mark) = folder.list_segments(Seq::ZERO)?.last()
        && let Some(stored) = folder.segment(*mark)?
    {
        times.extend(stored.link.states.last().map(|state| state.committed_ms));
    }
    let ends = times.iter().min().zip(times.iter().max());
    Ok(ends.map(|(first, last)| *first..=*last))
}
