//! From an archive to a database.
//!
//! It goes the way of a replica: a snapshot, then batches. On the way it is compared with digests that were read from
//! live rows, at the last place where there are some. All of it happens beside the target; one step puts it in place.

use std::path::{Path, PathBuf};

use tidegate_engine::Seq;
use tidegate_engine::log::meta;
use tidegate_engine::snapshot::Installer;
use tidegate_engine::snapshot::restored::Restoring;
use tidegate_node::autosize::Limits;
use tidegate_replica::archive::replay::Replay;

use super::base::{Base, Holds};
use super::destination::{PIECES, read_ahead};
use super::folder::Folder;
use super::plan::{Plan, Point, Stage};
use super::scratch::Scratch;
use super::segment::{State, Stored};
use crate::Error;

#[doc(hidden)]
pub use crate::released::{replay, run};

/// Of the memory that this process may use, for changed pages. A commit takes as much again, and it may be a node that
/// serves.
const CACHE_SHARE: u64 = 16;
/// Other ways to the same state that are tried when one meets a damaged object.
const DETOURS_MAX: usize = 3;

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
}

/// A backup that arrives from a running node, on its way into a plain SQLite file.
pub struct Export {
    installer: Installer,
    file: PathBuf,
    _scratch: Scratch,
}

/// Why one way to a state has failed.
struct Failure {
    error: Error,
    /// The error arose while the base backup was read, so an earlier base backup may avoid it.
    is_in_base: bool,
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

    /// Takes the next pages.
    pub fn append(&mut self, chunk: &[u8]) -> Result<(), Error> {
        self.installer.write(chunk).map_err(of_engine)
    }

    /// Compares it with the digests of the live rows, and creates the file.
    pub fn finish(self, base: &Base) -> Result<(), Error> {
        let content = base.content().map_err(Error::Failed)?;
        let restoring = self
            .installer
            .finish_restored(content)
            .map_err(of_engine)?
            .hurried();
        restoring
            .prove(&base.fingerprint().map_err(Error::Failed)?)
            .map_err(of_engine)?;
        restoring.into_file(&self.file).map_err(of_engine)
    }
}

/// Goes it, and says what was proven last.
pub fn restore(folder: &Folder, plan: &Plan, into: &Becomes) -> Result<Proven, Error> {
    restore_once(folder, plan, into).map(|(proven, _)| proven)
}

/// Restores by the plan, or by another way to the same state. If none works, the error is that of the first.
/// Also tells whether it is the `default` of a cluster with named databases.
pub fn with_detours(
    folder: &Folder,
    plan: &Plan,
    into: &Becomes,
    warnings: &mut Vec<String>,
) -> Result<(Proven, bool), Error> {
    let (mut plan, mut failures) = (plan.clone(), Vec::new());
    loop {
        let Failure { error, is_in_base } = match attempt(folder, &plan, into) {
            Ok(proven) => {
                let told =
                    |why| format!("the archive is damaged, and another backup was used: {why}");
                warnings.extend(failures.into_iter().map(told));
                return Ok(proven);
            }
            Err(failure) => failure,
        };
        let detour = plan.detour_if(folder, &error, || is_in_base);
        failures.push(error);
        match detour.filter(|_| failures.len() <= DETOURS_MAX) {
            Some(other) => plan = other,
            None => return Err(failures.swap_remove(0)),
        }
    }
}

pub(crate) fn restore_once(
    folder: &Folder,
    plan: &Plan,
    into: &Becomes,
) -> Result<(Proven, bool), Error> {
    attempt(folder, plan, into).map_err(|failure| failure.error)
}

fn attempt(folder: &Folder, plan: &Plan, into: &Becomes) -> Result<(Proven, bool), Failure> {
    let failed = |is_in_base| move |error| Failure { error, is_in_base };
    let scratch;
    let dir = match into {
        Becomes::Node(dir) | Becomes::Replica(dir) => dir.as_path(),
        Becomes::File(file) => {
            scratch = Scratch::beside(file).map_err(failed(false))?;
            scratch.dir()
        }
    };
    let restoring = fetch_base(plan, dir).map_err(failed(true))?;
    complete(folder, plan, restoring.hurried(), into).map_err(failed(false))
}

/// Applies the log to a base backup, and puts the result in place.
fn complete(
    folder: &Folder,
    plan: &Plan,
    restoring: Restoring,
    into: &Becomes,
) -> Result<(Proven, bool), Error> {
    let proven = follow_segments(folder, plan, &restoring)?;
    let has_databases = restoring
        .store()
        .reader()
        .and_then(|mut it| meta::has_databases(&mut it))
        .map_err(of_engine)?;
    let installed = match into {
        Becomes::Node(_) => restoring
            .into_cluster(plan.archived)
            .and_then(|c| c.install()),
        Becomes::Replica(_) => restoring.into_replica().and_then(|c| c.install()),
        Becomes::File(file) => restoring.into_file(file),
    };
    installed
        .map(|()| (proven, has_databases))
        .map_err(of_engine)
}

/// Goes it in a directory of its own, up to where a caller can make something of it.
pub fn stage(folder: &Folder, plan: &Plan, dir: &Path) -> Result<(Restoring, Proven), Error> {
    let restoring = fetch_base(plan, dir)?;
    let proven = follow_segments(folder, plan, &restoring)?;
    Ok((restoring, proven))
}

fn fetch_base(plan: &Plan, dir: &Path) -> Result<Restoring, Error> {
    let base = &plan.base.base;
    let mut installer = Installer::begin(dir, base.bytes).map_err(of_engine)?;
    plan.base
        .stream(&mut |chunk| installer.write(chunk).map_err(of_engine))?;
    installer
        .finish_restored(base.content().map_err(Error::Failed)?)
        .map_err(of_engine)
}

fn follow_segments(folder: &Folder, plan: &Plan, restoring: &Restoring) -> Result<Proven, Error> {
    let base = &plan.base.base;
    let cache_bytes = Limits::read().memory / CACHE_SHARE;
    let mut copy = Replay::begin(restoring.store(), cache_bytes).map_err(of_engine)?;
    let last = last_proof(plan);
    // A later proof would cover it.
    if last.is_none() {
        copy.prove(&base.fingerprint().map_err(Error::Failed)?)
            .map_err(of_engine)?;
    }
    let mut proven = Proven {
        at: Point::of(&plan.base),
        holds: base.holds.clone(),
    };
    let mut stages = plan.stages.iter();
    read_ahead(
        PIECES,
        &plan.stages,
        |stage| open(folder, stage),
        |stored| {
            let (mut stored, passed) = (stored?, stages.next().map_or(0, |stage| stage.states));
            for state in &stored.link.states.clone()[..passed] {
                let mut batch = stored.next_batch(state, restoring.store().dir())?;
                let reached = copy.apply(&mut batch).map_err(of_engine)?;
                if reached != Seq::new(state.position) {
                    return Err(Error::Failed(format!(
                        "{} does not end at the position that it declares",
                        stored.at()
                    )));
                }
                if let Some(holds) = state
                    .holds
                    .as_ref()
                    .filter(|_| last == Some(state.position))
                {
                    let expected = holds
                        .fingerprint(state.position, state.committed_ms)
                        .map_err(Error::Failed)?;
                    copy.prove(&expected).map_err(of_engine)?;
                    (proven.at, proven.holds) = (Point::from(state), holds.clone());
                }
            }
            Ok(())
        },
    )?;
    copy.end().map_err(of_engine)?;
    Ok(proven)
}

/// It may have been exchanged since the way was planned.
fn open(folder: &Folder, stage: &Stage) -> Result<Stored, Error> {
    let mark = stage.link.mark();
    match folder.segment(mark)? {
        Some(mut stored) if stored.link.seal == stage.link.seal => {
            stored.reader()?;
            Ok(stored)
        }
        _ => Err(Error::Unavailable(format!(
            "{} is gone",
            folder.link_place(mark)
        ))),
    }
}

fn last_proof(plan: &Plan) -> Option<u64> {
    let states = plan.stages.iter().rev();
    let mut states = states.flat_map(|stage| stage.link.states[..stage.states].iter().rev());
    let proven = states.find(|state: &&State| state.holds.is_some());
    proven.map(|state| state.position)
}

fn of_engine(error: tidegate_engine::Error) -> Error {
    Error::Failed(match error {
        // Only the size of the base is known beforehand.
        tidegate_engine::Error::NoSpace(_) => format!(
            "{error}. The target needs disk space for the base backup and the changes after it: free some, or \
             choose another disk"
        ),
        _ => error.to_string(),
    })
}
