//! The archive held against itself.
//!
//! A base is made from live pages, and log segments lead to the same state from the base before. So a caller that
//! restores the older one and goes all the way must find exactly what the newer one holds. It is a restore like any
//! other, and finds whatever would have been in the way of one: parts, keys, rights, rows and indexes. Unlike a
//! restore it takes no other way and rebuilds nothing, because it is there to report such things.
//!
//! The node that writes the archive does it now and then. That it went well is written there, by the time, so that
//! every node knows when that was last.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tidegate_engine::checks::fingerprint::Fingerprint;
use tidegate_engine::{Seq, clock};
use tidegate_replica::archive::line::Mark;

use super::destination::fresh;
use super::folder::{BASES, COPIES, EXAMS, Folder};
use super::plan::{Plan, Target};
use super::restore::Attempt;
use super::survey::Survey;
use crate::Error;

/// How often it is looked when the last one was, and how long one that failed is not repeated, unless they are due more
/// often.
const PAUSE: Duration = Duration::from_secs(3600);

/// Examines now and then, beside everything else.
pub struct Verifier {
    every: Duration,
    /// A directory with space for the whole database.
    scratch: PathBuf,
    looked: Option<Instant>,
    /// When one went well, in milliseconds since 1970; before the first one, when the archive began.
    passed_ms: i64,
    thread: Option<JoinHandle<Result<Passed, Error>>>,
    problem: Option<String>,
    /// A lost or damaged object that the last one met, until it is taken.
    damage: Option<String>,
}

/// The newest base backup can be restored.
struct Passed {
    at_ms: i64,
    /// Why the way to it from the one before cannot.
    damage: Option<String>,
}

impl Verifier {
    /// Zero examines nothing.
    pub fn new(every: Duration, scratch: &Path) -> Self {
        Self {
            every,
            scratch: scratch.to_owned(),
            looked: None,
            passed_ms: 0,
            thread: None,
            problem: None,
            damage: None,
        }
    }

    /// When the last one went well, as far as it is known.
    pub fn passed_ms(&self) -> i64 {
        self.passed_ms
    }

    /// What the last one found.
    pub fn problem(&self) -> Option<&str> {
        self.problem.as_deref()
    }

    pub(super) fn take_damage(&mut self) -> Option<String> {
        self.damage.take()
    }

    /// There is a new base backup: a restore verification that failed is repeated at once.
    pub(super) fn renewed(&mut self) {
        if self.problem.is_some() {
            self.looked = None;
        }
    }

    /// Sees how it went, and begins another one when that is due and this node `writes`.
    pub fn go_on(&mut self, folder: &Folder, now: Instant, writes: bool) -> Result<(), String> {
        if let Some(thread) = self.thread.take_if(|thread| thread.is_finished()) {
            let outcome = thread
                .join()
                .unwrap_or_else(|_| Err(Error::failed("it was interrupted")));
            self.problem = outcome
                .as_ref()
                .err()
                .map(|why| format!("restore verification failed: {why}"));
            match outcome {
                Ok(passed) => (self.passed_ms, self.damage) = (passed.at_ms, passed.damage),
                Err(Error::Damaged(why)) => self.damage = Some(why),
                Err(_) => self.damage = None,
            }
        }
        let paused = self
            .looked
            .map(|looked| now.saturating_duration_since(looked));
        let is_begun = self.passed_ms > 0;
        let pause = match &self.problem {
            _ if self.every.is_zero() => PAUSE,
            Some(_) => PAUSE.min(self.every),
            // So that one begins at most a tenth of the interval late.
            None => PAUSE.min(self.every / 10),
        };
        if self.thread.is_some() || is_begun && paused.is_some_and(|paused| paused < pause) {
            return Ok(());
        }
        self.passed_ms = last(folder)?.max(self.passed_ms);
        self.looked = Some(now);
        let since_ms = u128::try_from(clock::now_ms() - self.passed_ms).unwrap_or(0);
        let is_due =
            !self.every.is_zero() && self.passed_ms > 0 && since_ms >= self.every.as_millis();
        if writes && is_due {
            let (folder, scratch) = (folder.clone(), self.scratch.clone());
            let started = tidegate_node::threads::spawn(move || newest(&folder, &scratch));
            self.thread = Some(started.map_err(|error| error.to_string())?);
        }
        Ok(())
    }
}

/// When one went well last; before the first one, when the oldest base was committed.
pub(crate) fn last(folder: &Folder) -> Result<i64, Error> {
    let names = folder.site().names(&folder.below(EXAMS))?;
    let passed = names.iter().filter_map(|name| name.parse().ok()).max();
    if let Some(passed) = passed {
        return Ok(passed);
    }
    for mark in folder.list_bases(BASES)? {
        match folder
            .base_backup(BASES, mark)
            .map_err(Error::with_right_keys)
        {
            Ok(found) => return Ok(found.base.committed_ms.min(clock::now_ms())),
            Err(error) if error.is_unreadable() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(0)
}

/// Restores the newest state and the way to the newest base, and writes that it went well.
fn newest(folder: &Folder, scratch: &Path) -> Result<Passed, Error> {
    let base = line(folder)?.pop_last();
    let base = base.ok_or_else(|| Error::NotRecoverable("there is no base backup".to_owned()))?;
    let began = Instant::now();
    verify_latest(folder, scratch)?;
    let is_linked = !folder.base_backup(BASES, base)?.base.follows.is_empty();
    let damage = match is_linked
        .then(|| verify_base(folder, base, scratch))
        .transpose()
    {
        Ok(_) => None,
        // This base backup may be the repair of that very damage.
        Err(Error::Damaged(why)) => Some(why),
        Err(error) => return Err(error),
    };
    let seconds = began.elapsed().as_secs();
    tracing::info!(base = %base, seconds, "restore verification passed");
    Ok(Passed {
        at_ms: note_passed(folder, base)?,
        damage,
    })
}

/// Records that one has passed now, and gives that time.
pub(crate) fn note_passed(folder: &Folder, base: Mark) -> Result<i64, Error> {
    let passed_ms = clock::now_ms();
    let name = format!("{}/{passed_ms:020}", folder.below(EXAMS));
    folder
        .site()
        .create(&name, format!("{base}\n").into_bytes())?;
    Ok(passed_ms)
}

/// Bases from which the archive goes on, and not those of what only a former primary had.
fn line(folder: &Folder) -> Result<BTreeSet<Mark>, Error> {
    let mut bases = folder.list_bases(BASES)?;
    let all: BTreeSet<Mark> = folder
        .list_segments(Seq::ZERO)?
        .union(&bases)
        .copied()
        .collect();
    bases.retain(|mark| !mark.is_left(&all));
    Ok(bases)
}

/// Restores the base before this one, goes on to it, and compares. Where no log segments lead to it, it is restored
/// itself.
pub fn verify_base(folder: &Folder, mark: Mark, scratch: &Path) -> Result<(), Error> {
    let base = folder.base_backup(BASES, mark)?;
    let expected = base.base.fingerprint().map_err(Error::Failed)?;
    let line = line(folder)?;
    let before = line.range(..mark).next_back();
    let before = before.filter(|_| !base.base.follows.is_empty() && line.contains(&mark));
    let plan = match before {
        None => Plan::of_base(base),
        Some(before) => Plan::spanning(folder, *before, mark)?,
    };
    let compared = rehearse(folder, &plan, Some(&expected), scratch);
    compared.map_err(|error| error.within(&folder.base_place(mark)))
}

/// Restores the newest state, which no base holds yet.
pub fn verify_latest(folder: &Folder, scratch: &Path) -> Result<(), Error> {
    rehearse(folder, &Plan::to(folder, Target::End)?, None, scratch)
}

/// Restores every backup of a surveyed archive, and applies every log segment of its periods. Returns what has failed.
pub fn verify_all(folder: &Folder, survey: &Survey, scratch: &Path) -> Result<Vec<Error>, Error> {
    let mut failed = Vec::new();
    for base in folder.list_bases(BASES)? {
        failed.extend(verify_base(folder, base, scratch).err());
    }
    let before_gaps = survey.stretches.iter().rev().skip(1);
    let ends = before_gaps.map(|it| Plan::to(folder, Target::Position(it.to.position)));
    let copies = folder.list_bases(COPIES)?.into_iter();
    for plan in ends.chain(copies.map(|it| folder.base_backup(COPIES, it).map(Plan::of_base))) {
        let go = |plan: Plan| {
            rehearse(folder, &plan, None, scratch).map_err(|it| it.within(&plan.base.dir()))
        };
        failed.extend(plan.and_then(go).err());
    }
    failed.extend(verify_latest(folder, scratch).err());
    Ok(failed)
}

/// Does all that a restore does but the last rename, in a directory that is gone afterwards.
fn rehearse(
    folder: &Folder,
    plan: &Plan,
    expected: Option<&Fingerprint>,
    scratch: &Path,
) -> Result<(), Error> {
    let dir = scratch.join(format!("incoming-exam-{}", fresh()?));
    let outcome = Attempt::new(folder, &dir).run(plan, |copy| {
        expected.map_or(Ok(()), |it| copy.prove(it))?;
        copy.into_cluster(plan.archived).map(drop)
    });
    std::fs::remove_dir_all(&dir).ok();
    outcome.map(drop)
}
