//! Brings the survivor of a lost quorum up to the end of the archive, before its node opens the database.
//!
//! The archive's states are a second apart, and the survivor's position is seldom one of them. So the latest state is
//! restored and verified beside the database, and then takes its place, as a snapshot would.

use std::path::Path;

use tidegate_engine::exits::Purpose;
use tidegate_engine::snapshot::quarantine;
use tidegate_engine::{ReadView, Seq, Store};
use tidegate_replica::archive::line::Mark;
use tidegate_replica::archive::reading;
use tidegate_replica::history::{Standing, shared_up_to};

use super::folder::{BASES, Folder};
use super::plan::{Plan, Point, Target};
use super::{notes, restore, rivals};
use crate::Error;

/// How far a cluster's archive reaches.
#[derive(Debug, Clone)]
pub struct Reach {
    /// Its latest state, with the epoch.
    pub end: (u64, Point),
    /// The latest epoch that it names, also in a note.
    pub epoch: u64,
}

/// Reads only names and heads.
pub fn reach(folder: &Folder) -> Result<Reach, Error> {
    let plan = latest(folder)?;
    Ok(Reach {
        end: (plan.end().epoch.get(), plan.reached()),
        epoch: latest_epoch(folder)?,
    })
}

/// The same epoch, also of an archive that cannot be restored.
pub fn latest_epoch(folder: &Folder) -> Result<u64, Error> {
    let marks = &folder.list_segments(Seq::ZERO)? | &folder.list_bases(BASES)?;
    let written = marks.iter().map(|mark: &Mark| mark.epoch.get()).max();
    Ok(written.max(notes::recovered_in(folder)?).unwrap_or(0))
}

/// Where the database of a data directory stands that no node has open.
pub fn standing(data_dir: &Path) -> Result<Standing, Error> {
    let store = Store::open(data_dir).map_err(Error::failed)?;
    let (own, _) = reading::standing(&store).map_err(Error::failed)?;
    store.close().map_err(Error::failed)?;
    Ok(own)
}

/// Replaces the database by the archive's latest state if that is further, and gives its epoch and point. Commits that only the
/// database had, which a failover has cut off, are quarantined first. After an error the database is unchanged.
pub fn catch_up(folder: &Folder, data_dir: &Path) -> Result<Option<(u64, Point)>, Error> {
    let store = Store::open(data_dir).map_err(Error::failed)?;
    let (own, _) = reading::standing(&store).map_err(Error::failed)?;
    let plan = latest(folder)?;
    if (plan.end().epoch, plan.end().at) <= (own.history.epoch(), own.seq) {
        return store.close().map(|()| None).map_err(Error::failed);
    }
    if rivals::binding(&notes::of_history(folder)?, &own)
        .next()
        .is_some()
    {
        return Err(Error::failed(
            "archive_ahead: the archive holds another history than this node's, which would replace the live rows",
        ));
    }
    let (archived, checked) = restore::in_node(folder, &plan, data_dir, |restoring| {
        let (archived, _) = reading::standing(restoring.store())?;
        Ok((archived, restoring.into_replica()?))
    })?;
    let exchange = || {
        set_aside(&store, shared_up_to(&archived, &own))?;
        store.close()?;
        checked.install()
    };
    exchange().map_err(Error::failed)?;
    Ok(Some((plan.end().epoch.get(), plan.reached())))
}

fn latest(folder: &Folder) -> Result<Plan, Error> {
    if folder.is_unfinished()? {
        let place = folder.site().place(folder.cluster());
        return Err(Error::Unavailable(format!(
            "{place} holds no backup; is the destination mounted?"
        )));
    }
    Plan::to(folder, Target::End)
}

fn set_aside(store: &Store, fork: Seq) -> Result<(), tidegate_engine::Error> {
    let mut connection = store.reader_for(Purpose::Local)?;
    let mut view = ReadView::begin(&mut connection, store.gate())?;
    if fork >= view.head() {
        return Ok(());
    }
    let about = ["the archive continues from an earlier state, in a later epoch".to_owned()];
    if let Some(written) = quarantine::write(&mut view, store.dir(), fork, &about)? {
        let file = written.path.display();
        tracing::error!(%file, "changes that only this node held were quarantined");
    }
    Ok(())
}
