//! What is still known of a damaged copy, whether a source may replace it, and what becomes of its files.

use std::fs::File;
use std::path::Path;

use tidegate_engine::damage::{self, Kind};
use tidegate_engine::exits::Purpose;
use tidegate_engine::snapshot::quarantine::QUARANTINE_DIR;
use tidegate_engine::store::high_water::HighWater;
use tidegate_engine::{Engine, Result, Seq, disk};

use crate::history::{Admission, SnapshotReason, SourceFacts, Standing, admit};
use crate::ids::{ClusterId, Epoch};
use crate::{lineage, standing};

/// While this file exists, the kept files go to the quarantine instead of being deleted.
const UNREPLICATED_FILE: &str = "damaged-unreplicated";

/// What can be read of a damaged copy.
pub(super) struct Remains {
    kind: Kind,
    standing: Option<Standing>,
    lineage: Option<(ClusterId, Epoch)>,
    /// The highest position that the copy is known to have held.
    mark: Seq,
}

/// What the damaged copy holds and its source does not.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Surplus {
    /// Its change log has commits of its own after this position.
    pub fork: Option<Seq>,
    /// Its files may have changes that its change log does not show.
    pub is_unknown: bool,
}

impl Remains {
    /// Blocks.
    pub(super) fn read(dir: &Path, engine: Option<&Engine>, kind: Kind) -> Self {
        let standing = engine.and_then(|engine| {
            let mut connection = engine.store().reader_for(Purpose::Local).ok()?;
            Some(standing::read(engine, &mut connection).ok()?.0)
        });
        let mark = HighWater::open(dir).map_or(Seq::ZERO, |it| it.mark());
        let read = standing.as_ref();
        Self {
            kind,
            lineage: (read.and_then(|it| Some((it.cluster?, it.history.epoch()))))
                .or_else(|| lineage::read(dir)),
            mark: mark.max(engine.map_or(Seq::ZERO, |it| it.head().borrow().seq)),
            standing,
        }
    }

    /// Decides whether `source` may replace the copy. `is_ours` says that something else shows it to be of this cluster.
    pub(super) fn against(&self, source: &Standing, is_ours: bool) -> Result<Surplus, String> {
        let Some((cluster, first)) = source.cluster.zip(source.history.openings().first()) else {
            return Err("the source has no data".to_owned());
        };
        let epoch = match self.lineage {
            Some((ours, epoch)) if ours == cluster => epoch,
            Some(_) => return Err("the source belongs to another cluster".to_owned()),
            None if is_ours => first.epoch,
            None => return Err("the source has never had this node as a replica".to_owned()),
        };
        if (source.history.epoch(), source.seq) < (epoch, self.mark) {
            return Err(format!(
                "the source lacks changes that this node held, up to position {} of epoch {epoch}",
                self.mark
            ));
        }
        // Only a promotion cuts commits off.
        let was_promoted = source.history.epoch() > epoch;
        let is_log_whole = self.standing.is_some() && self.kind != Kind::LostCommits;
        Ok(Surplus {
            fork: self.fork(source)?,
            // A successor withdraws its verdict for a wrong index here, although its own rows may be the wrong ones.
            is_unknown: self.kind == Kind::Edited
                || (was_promoted && (!is_log_whole || self.kind == Kind::Index)),
        })
    }

    fn fork(&self, source: &Standing) -> Result<Option<Seq>, String> {
        let facts = SourceFacts {
            floor: source.seq,
            may_write: true,
        };
        match self.standing.as_ref().map(|it| admit(source, facts, it)) {
            Some(Admission::Refused(code)) => Err(format!(
                "the source's history conflicts with this node's ({})",
                code.word()
            )),
            Some(Admission::SnapshotRequired(SnapshotReason::Forked { fork })) => fork
                .map(Some)
                .ok_or_else(|| "the source has no history in common with this node".to_owned()),
            _ => Ok(None),
        }
    }
}

/// Records durably that the damaged files may hold changes that no other node has.
pub(super) fn mark_unreplicated(dir: &Path) -> Result<()> {
    File::create(dir.join(UNREPLICATED_FILE))?.sync_all()?;
    disk::sync_dir(dir)
}

/// Deletes the kept files, or moves them to the quarantine. The rows of their replacement must be proven.
pub(super) fn release(dir: &Path) -> Result<()> {
    let (marker, quarantine) = (dir.join(UNREPLICATED_FILE), dir.join(QUARANTINE_DIR));
    if marker.try_exists()? {
        disk::create_dir(&quarantine)?;
        for folder in damage::kept(dir) {
            let name = format!(
                "damaged-{}",
                folder.file_name().unwrap_or_default().display()
            );
            // The status counts the SQL files of the quarantine.
            let note = format!(
                "-- Tidegate quarantine 1\n-- The folder {name} holds damaged files, which may have changes that no \
                 other node has.\n"
            );
            let to = quarantine.join(name);
            std::fs::write(to.with_extension("sql"), note)?;
            std::fs::rename(folder, &to)?;
            tracing::warn!(folder = %to.display(), "damaged files were quarantined, because they may hold unreplicated changes");
        }
        disk::sync_dir(&quarantine)?;
        std::fs::remove_file(marker)?;
    }
    damage::discard_kept(dir)
}
