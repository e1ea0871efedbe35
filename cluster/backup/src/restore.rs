//! From an archive to a database.
//!
//! It goes the way of a replica: a snapshot, then batches. On the way it is compared with digests that were read from
//! live rows, at the last place where there are some. All of it happens beside the target; one step puts it in place.

mod attempt;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tidegate_engine::Result as EngineResult;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::meta;
use tidegate_engine::progress::Progress;
use tidegate_engine::snapshot::Installer;
use tidegate_engine::snapshot::restored::Restoring;

use super::base::{Base, Holds};
use super::folder::Folder;
use super::plan::{Plan, Point};
use super::scratch::Scratch;
use crate::{Error, edits, notes, renewal, rivals};
pub(crate) use attempt::Attempt;
use attempt::{Obstacle, of_engine};

const WITHOUT_DUTIES: &str = "SQLite runs none of the triggers, routines and computed defaults that MySQL clients \
    have defined; they work again after `tidegate import`";

/// What is to become of it.
#[derive(Debug, Clone)]
pub enum Becomes {
    /// The database of a node, in this data directory.
    Node(PathBuf),
    /// The same, which follows the primary of the cluster it came from.
    Replica(PathBuf),
    /// A plain SQLite file.
    File(PathBuf),
}

/// What was proven.
#[derive(Debug, Clone)]
pub struct Proven {
    /// Where.
    pub at: Point,
    /// What was found there.
    pub holds: Holds,
    /// Whether the archive has a record that these rows may not be the cluster's. A warning gives the cause.
    pub is_doubted: bool,
}

/// A backup that arrives from a running node, on its way into a plain SQLite file.
pub struct Export {
    installer: Installer,
    file: PathBuf,
    _scratch: Scratch,
}

impl Export {
    /// Fails when it would not fit beside the file.
    pub fn begin(base: &Base, file: &Path) -> Result<Self, Error> {
        let scratch = Scratch::beside(file)?;
        Ok(Self {
            installer: Installer::begin(scratch.dir(), base.bytes).map_err(of_engine)?,
            file: file.to_owned(),
            _scratch: scratch,
        })
    }

    /// Returns the same export for a caller that watches its checks.
    #[must_use]
    pub fn shown_by(mut self, progress: Arc<Progress>) -> Self {
        self.installer = self.installer.shown_by(progress);
        self
    }

    /// Takes the next pages.
    pub fn append(&mut self, chunk: &[u8]) -> Result<(), Error> {
        self.installer.write(chunk).map_err(of_engine)
    }

    /// Compares it with the digests of the live rows, and creates the file. Returns a warning if SQLite ignores a part of it.
    pub fn finish(self, base: &Base) -> Result<Option<&'static str>, Error> {
        let content = base.content().map_err(Error::Failed)?;
        let restoring = self
            .installer
            .finish_restored(content)
            .map_err(of_engine)?
            .hurried();
        restoring
            .prove(&base.fingerprint().map_err(Error::Failed)?)
            .map_err(of_engine)?;
        let has_duties = has_duties(&restoring).map_err(of_engine)?;
        restoring.into_file(&self.file).map_err(of_engine)?;
        Ok(has_duties.then_some(WITHOUT_DUTIES))
    }
}

impl Becomes {
    /// The directory in which it is prepared. That of a file lasts as long as the [`Scratch`].
    fn workplace(&self) -> Result<(PathBuf, Option<Scratch>), Error> {
        match self {
            Self::Node(dir) | Self::Replica(dir) => Ok((dir.clone(), None)),
            Self::File(file) => Scratch::beside(file).map(|it| (it.dir().to_owned(), Some(it))),
        }
    }

    /// Checks a copy and puts it in place. Returns whether it is the `default` of a cluster with named databases.
    fn install(&self, restoring: Restoring, plan: &Plan) -> EngineResult<bool> {
        let has_databases =
            meta::has_databases(&mut restoring.store().reader_for(Purpose::Local)?)?;
        match self {
            Self::Node(_) => restoring.into_cluster(plan.archived)?.install()?,
            Self::Replica(_) => restoring.into_replica()?.install()?,
            Self::File(file) => restoring.into_file(file)?,
        }
        Ok(has_databases)
    }
}

/// Goes it, and says what was proven last.
pub fn restore(folder: &Folder, plan: &Plan, into: &Becomes) -> Result<Proven, Error> {
    let (dir, _scratch) = into.workplace()?;
    let mut attempt = Attempt::new(folder, &dir);
    attempt.is_hurried = true;
    Ok(attempt.run(plan, |it| into.install(it, plan))?.1)
}

/// Restores by the plan, or by another way to the same state. If none works, the error is that of the first.
/// Also tells whether it is the `default` of a cluster with named databases.
pub fn with_detours(
    folder: &Folder,
    plan: &Plan,
    into: &Becomes,
    warnings: &mut Vec<String>,
) -> Result<(Proven, bool), Error> {
    let (dir, _scratch) = into.workplace()?;
    let mut attempt = Attempt::new(folder, &dir);
    attempt.is_hurried = true;
    let finish = |it: Restoring| -> EngineResult<(bool, bool)> {
        let has_duties = has_duties(&it)?;
        Ok((into.install(it, plan)?, has_duties))
    };
    let ((has_databases, has_duties), proven) = by_any_way(&attempt, plan, finish, warnings)?;
    if has_duties && matches!(into, Becomes::File(_)) {
        warnings.push(WITHOUT_DUTIES.to_owned());
    }
    Ok((proven, has_databases))
}

/// Does the same within a node, which logs the warnings. `finish` makes something of the copy below `dir`.
pub fn in_node<T>(
    folder: &Folder,
    plan: &Plan,
    dir: &Path,
    finish: impl Fn(Restoring) -> EngineResult<T>,
) -> Result<T, Error> {
    let mut warnings = Vec::new();
    let (made, _) = by_any_way(&Attempt::new(folder, dir), plan, finish, &mut warnings)?;
    warnings.iter().for_each(|it| tracing::warn!("{it}"));
    Ok(made)
}

/// Goes it in a directory of its own, up to where a caller can make something of it.
pub fn stage(folder: &Folder, plan: &Plan, dir: &Path) -> Result<(Restoring, Proven), Error> {
    Attempt::new(folder, dir).run(plan, Ok)
}

fn has_duties(restoring: &Restoring) -> EngineResult<bool> {
    meta::has_mysql_duties(&mut restoring.store().reader_for(Purpose::Local)?)
}

fn by_any_way<T>(
    attempt: &Attempt<'_>,
    plan: &Plan,
    finish: impl Fn(Restoring) -> EngineResult<T>,
    warnings: &mut Vec<String>,
) -> Result<(T, Proven), Error> {
    let folder = attempt.folder;
    // A single backup can be restored without the right to list.
    let notes = notes::of_history(folder).unwrap_or_default();
    let mut go = |way: &Plan| {
        let (made, mut proven) = attempt.run_or_rebuild(way, &finish, warnings)?;
        let doubts = [
            rivals::warning(&notes, plan.end()),
            edits::warning(&notes, &plan.base.base),
            renewal::doubt(folder, &way.base.base)
                .map(|why| format!("{why}: the restored rows may differ from the cluster's")),
        ];
        proven.is_doubted = doubts.iter().any(Option::is_some);
        warnings.extend(doubts.into_iter().flatten());
        Ok((made, proven))
    };
    let error = match go(plan) {
        Err(error @ (Error::Damaged(_) | Error::WrongKey(_))) => error,
        outcome => return outcome,
    };
    let earlier =
        (attempt.obstacle.get() != Obstacle::Other).then(|| plan.by_earlier_bases(folder));
    let mut others = plan
        .by_copy(folder)
        .into_iter()
        .chain(earlier.into_iter().flatten());
    let Some((done, used)) = others.find_map(|way| Some((go(&way).ok()?, way.base.dir()))) else {
        return Err(error);
    };
    warnings.push(format!("the archive is damaged, and another backup was used: {error}. The restore began with {used}"));
    Ok(done)
}
