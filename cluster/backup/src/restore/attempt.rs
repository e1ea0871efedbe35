//! One way from a base backup to a checked database. Restores and verifications both go it.

use std::cell::Cell;
use std::path::Path;
use std::sync::Arc;

use tidegate_engine::batch::deferred::Deferred;
use tidegate_engine::progress::{Progress, Step};
use tidegate_engine::snapshot::Installer;
use tidegate_engine::snapshot::restored::Restoring;
use tidegate_engine::{Error as EngineError, Result as EngineResult, Seq};
use tidegate_node::capacity;
use tidegate_replica::archive::replay::Replay;

use super::Proven;
use crate::Error;
use crate::destination::{pieces_ahead, read_ahead};
use crate::folder::Folder;
use crate::plan::{Plan, Point, Stage};
use crate::segment::{State, Stored};

/// Of the memory that this process may use, for changed pages. A commit takes as much again, and it may be a node that
/// serves.
const CACHE_SHARE: u64 = 16;

/// What has ended an attempt, and so what another one could do better.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Obstacle {
    /// The base backup cannot be read.
    Base,
    /// The objects are whole, but the database fails a proof or a check, or a batch does not fit it.
    Contents,
    /// Any way from an earlier base backup would meet it too.
    Other,
}

/// See the module's head.
pub(crate) struct Attempt<'a> {
    pub(super) folder: &'a Folder,
    dir: &'a Path,
    /// No node serves from the same disk, so the copy is synced only at its end.
    pub(super) is_hurried: bool,
    progress: Arc<Progress>,
    pub(super) obstacle: Cell<Obstacle>,
}

impl<'a> Attempt<'a> {
    /// The copy is made below `dir`.
    pub fn new(folder: &'a Folder, dir: &'a Path) -> Self {
        Self {
            folder,
            dir,
            is_hurried: false,
            progress: folder.progress(),
            obstacle: Cell::new(Obstacle::Other),
        }
    }

    /// Restores and proves the rows. `finish` checks the file, as each conversion of a [`Restoring`] does.
    pub fn run<T>(
        &self,
        plan: &Plan,
        finish: impl FnOnce(Restoring) -> EngineResult<T>,
    ) -> Result<(T, Proven), Error> {
        self.complete(plan, self.fetch_base(plan)?, None, finish)
    }

    /// Does the same, with a second try if the contents were wrong. That rebuilds bad indexes first, because a batch
    /// cannot be applied to them. A third try builds the indexes last, and leaves out those that fail.
    pub(super) fn run_or_rebuild<T>(
        &self,
        plan: &Plan,
        finish: &impl Fn(Restoring) -> EngineResult<T>,
        warnings: &mut Vec<String>,
    ) -> Result<(T, Proven), Error> {
        let error = match self.run(plan, finish) {
            Err(error) if self.obstacle.get() == Obstacle::Contents => error,
            outcome => return outcome,
        };
        let fetch = || match self.fetch_base(plan)?.rebuild_bad_indexes() {
            Ok(rebuilt) => Ok(rebuilt),
            Err(full @ EngineError::NoSpace(_)) => Err(of_engine(full)),
            // A malformed table can fail in any way.
            Err(_) => {
                self.obstacle.set(Obstacle::Contents);
                Err(error.clone())
            }
        };
        let ((restoring, rebuilt), mut left_out) = (fetch()?, Vec::new());
        let done = match self.complete(plan, restoring, None, finish) {
            Err(_) if self.obstacle.get() == Obstacle::Contents => {
                self.complete(plan, fetch()?.0, Some(&mut left_out), finish)?
            }
            done => done?,
        };
        if !left_out.is_empty() {
            warnings.append(&mut left_out);
            return Ok(done);
        }
        let base = plan.base.dir();
        warnings.push(match rebuilt.is_empty() {
            true => format!("{base} passed its checks only at a second attempt: {error}"),
            false => format!(
                "{base} has damaged indexes, which were rebuilt from the proven rows: {}",
                rebuilt.join(", ")
            ),
        });
        Ok(done)
    }

    fn fetch_base(&self, plan: &Plan) -> Result<Restoring, Error> {
        let base = &plan.base.base;
        self.obstacle.set(Obstacle::Base);
        self.progress.begin(Step::Copying, base.bytes);
        let installer = Installer::begin(self.dir, base.bytes).map_err(of_engine)?;
        let mut installer = installer.shown_by(self.progress.clone());
        plan.base
            .stream(&mut |chunk| installer.write(chunk).map_err(of_engine))?;
        let restoring = match installer.finish_restored(base.content().map_err(Error::Failed)?) {
            Err(error) if is_of_contents(&error) || matches!(error, EngineError::Format(_)) => {
                return Err(Error::Damaged(format!("{}: {error}", plan.base.dir())));
            }
            opened => opened.map_err(of_engine)?,
        };
        self.obstacle.set(Obstacle::Other);
        Ok(restoring)
    }

    /// With `left_out`, the indexes are built last, and it takes the warnings about those that fail.
    fn complete<T>(
        &self,
        plan: &Plan,
        mut restoring: Restoring,
        left_out: Option<&mut Vec<String>>,
        finish: impl FnOnce(Restoring) -> EngineResult<T>,
    ) -> Result<(T, Proven), Error> {
        if self.is_hurried {
            restoring = restoring.hurried();
        }
        let log_bytes = plan
            .stages
            .iter()
            .map(|it| it.link.bytes())
            .fold(0, u64::saturating_add);
        self.progress.begin(Step::Copying, log_bytes);
        let (proven, deferred) = self.follow_segments(plan, &restoring, left_out.is_some())?;
        if let Some((indexes, left_out)) = deferred.zip(left_out) {
            (restoring, *left_out) = self.judge(restoring.build_indexes(&indexes))?;
        }
        Ok((self.judge(finish(restoring))?, proven))
    }

    fn follow_segments(
        &self,
        plan: &Plan,
        restoring: &Restoring,
        defers_indexes: bool,
    ) -> Result<(Proven, Option<Deferred>), Error> {
        let (folder, base, last) = (self.folder, &plan.base.base, last_proof(plan));
        let cache_bytes = capacity::memory() / CACHE_SHARE;
        let mut copy = self.judge(Replay::begin(restoring.store(), cache_bytes))?;
        if defers_indexes {
            self.judge(copy.defer_indexes())?;
        }
        // A later proof would cover it.
        if last.is_none() {
            self.judge(copy.prove(&base.fingerprint().map_err(Error::Failed)?))?;
        }
        let mut proven = Proven {
            at: Point::of(&plan.base),
            holds: base.holds.clone(),
            is_doubted: false,
        };
        let mut stages = plan.stages.iter();
        let apply = |stored: Result<Stored, Error>| {
            let (mut stored, passed) = (stored?, stages.next().map_or(0, |stage| stage.states));
            for state in &stored.link.states.clone()[..passed] {
                let mut batch = stored.next_batch(state, restoring.store().dir())?;
                let place = |it: Error| it.within(&format!("at position {}", state.position));
                if self.judge(copy.apply(&mut batch)).map_err(place)? != Seq::new(state.position) {
                    return Err(Error::Failed(format!(
                        "{} does not end at the position that it declares",
                        stored.at()
                    )));
                }
                if let Some(holds) = &state.holds
                    && last == Some(state.position)
                {
                    let expected = holds.fingerprint(state.position, state.committed_ms);
                    self.judge(copy.prove(&expected.map_err(Error::Failed)?))?;
                    (proven.at, proven.holds) = (Point::from(state), holds.clone());
                }
            }
            self.progress.add(stored.link.bytes());
            Ok(())
        };
        read_ahead(
            pieces_ahead(),
            &plan.stages,
            |stage| open(folder, stage),
            apply,
        )?;
        self.progress.begin(Step::Checking, 0);
        Ok((proven, self.judge(copy.end())?))
    }

    /// Tells a fault of the backup from one of this machine.
    fn judge<T>(&self, outcome: EngineResult<T>) -> Result<T, Error> {
        outcome.map_err(|error| {
            if !is_of_contents(&error) {
                return of_engine(error);
            }
            self.obstacle.set(Obstacle::Contents);
            Error::Damaged(error.to_string())
        })
    }
}

fn is_of_contents(error: &EngineError) -> bool {
    use EngineError::{Corrupt, Diverging, Panicked, Sql};
    matches!(error, Corrupt(_) | Diverging(_) | Panicked(_) | Sql { .. })
        || error.code().is_constraint()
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

pub(super) fn of_engine(error: EngineError) -> Error {
    Error::Failed(match error {
        // Only the size of the base is known beforehand.
        EngineError::NoSpace(_) => format!(
            "{error}. The target needs disk space for the base backup and the changes after it: free some, or \
             choose another disk"
        ),
        _ => error.to_string(),
    })
}
