//! Checks that the newest state can still be restored: its base backup, and the log segments since.
//!
//! A pass lists them all, which finds what is missing, and reads the next few back, which finds what was changed. It
//! runs beside the archiving, on every node. Stores charge for requests and bytes, so the pause after a pass grows with
//! its listings, and [`Rotation`] decides how much is read. Once under each opening, the uploader also plans a plain
//! restore, which objects of another history could lead astray.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tidegate_replica::archive::line::Mark;
use tidegate_replica::ids::Nonce;

use super::rotation::Rotation;
use super::tip::{Segment, Tip};
use crate::Error;
use crate::base::Base;
use crate::folder::{BASES, Folder, LINKS};
use crate::found::{Found, require_listed};
use crate::pieces::Piece;
use crate::plan::Plan;
use crate::rivals::rank;

/// The pause after a pass, in multiples of `backup.every`, for each page that it listed.
const INTERVALS_PER_PAGE: u32 = 2;
/// Names on a page of S3.
const PAGE: usize = 1_000;
/// Newer base backups that a pass looks at; some may be unfinished.
const CANDIDATES_MAX: usize = 4;

/// What a pass found.
pub(super) enum Finding {
    Whole,
    /// There is a newer base backup than the one that was to be checked.
    Newer(Box<Base>),
    Damaged(String),
}

/// Runs one pass after the other.
#[derive(Default)]
pub(super) struct Auditor {
    thread: Option<JoinHandle<(Pass, Result<Finding, Error>)>>,
    due: Option<Instant>,
    /// When the last pass began.
    began: Option<Instant>,
    /// The seal of the base backup that `rotation` is about.
    seal: String,
    rotation: Rotation,
    /// Base backups that are not on this node's history.
    foreign: BTreeSet<Mark>,
    /// A plain restore was seen to reach a state of this opening.
    planned: Option<Nonce>,
    /// Why the last pass could not be finished.
    problem: Option<String>,
}

struct Pass {
    folder: Folder,
    tip: Tip,
    foreign: BTreeSet<Mark>,
    rotation: Rotation,
    pages: usize,
    plans: bool,
}

enum Object {
    Piece(Piece),
    Head(Arc<Segment>),
}

impl Auditor {
    pub(super) fn is_busy(&self) -> bool {
        let thread = self.thread.as_ref();
        thread.is_some_and(|thread| !thread.is_finished())
    }

    pub(super) fn problem(&self) -> Option<&str> {
        self.problem.as_deref()
    }

    /// This base backup is not reported as newer again.
    pub(super) fn pass_over(&mut self, mark: Mark) {
        self.foreign.insert(mark);
    }

    /// What the pass that has ended since found, unless it was about an earlier base backup.
    pub(super) fn finding(&mut self, tip: &Tip, every: Duration, now: Instant) -> Option<Finding> {
        let thread = self.thread.take_if(|thread| thread.is_finished())?;
        let (pass, outcome) = thread.join().ok()?;
        self.rotation = pass.rotation;
        if pass.plans && matches!(outcome, Ok(Finding::Whole)) {
            self.planned = Some(pass.tip.opening);
        }
        let why = outcome.as_ref().err();
        self.problem = why.map(|why| format!("the archive could not be checked: {why}"));
        // The interval in which it ran counts.
        let pages = u32::try_from(pass.pages).unwrap_or(1).max(1);
        let pause = every * (INTERVALS_PER_PAGE * pages - 1);
        self.due = outcome.is_ok().then(|| now + pause);
        outcome.ok().filter(|_| pass.tip.base.seal == tip.base.seal)
    }

    /// Begins a pass if one is due, as it is at once for a new base backup. `writes`: this node writes the archive.
    pub(super) fn go_on(&mut self, folder: &Folder, tip: &Tip, writes: bool, now: Instant) {
        if self.thread.is_some() {
            return;
        }
        if self.seal != tip.base.seal {
            self.seal.clone_from(&tip.base.seal);
            self.rotation.restart();
            self.due = None;
        }
        if self.due.is_some_and(|due| now < due) {
            return;
        }
        if let Some(last) = self.began.replace(now).filter(|_| writes) {
            self.rotation.wrote_for(now.saturating_duration_since(last));
        }
        let mut pass = Pass {
            folder: folder.clone(),
            tip: tip.clone(),
            foreign: self.foreign.clone(),
            rotation: self.rotation,
            pages: 0,
            plans: writes && self.planned != Some(tip.opening),
        };
        let started = tidegate_node::threads::spawn(move || {
            let outcome = match pass.run() {
                Ok(finding) => Ok(finding),
                Err(Error::Damaged(why) | Error::TooNew(why) | Error::NotRecoverable(why)) => {
                    Ok(Finding::Damaged(why))
                }
                Err(error) => Err(error),
            };
            (pass, outcome)
        });
        match started {
            Ok(thread) => self.thread = Some(thread),
            Err(why) => self.problem = Some(format!("the archive could not be checked: {why}")),
        }
    }
}

impl Pass {
    fn run(&mut self) -> Result<Finding, Error> {
        self.pages = 3;
        if let Some(newer) = self.newer()? {
            return Ok(Finding::Newer(Box::new(newer.base)));
        }
        let found = self.folder.base_backup(BASES, self.tip.base.mark());
        let found = found.map_err(Error::with_right_keys)?;
        if found.base.seal != self.tip.base.seal {
            return Ok(Finding::Newer(Box::new(found.base)));
        }
        self.pages += found.base.pieces.len() / PAGE;
        found.require_pieces()?;
        let logged = self.logged();
        if let Some(first) = self.tip.segments.first() {
            let (destination, below) = (self.folder.site(), self.folder.below(LINKS));
            let listed =
                destination.names_from(&below, &Mark::new(first.mark.at.get(), 0).to_string())?;
            self.pages += listed.len() / PAGE;
            require_listed(
                destination,
                listed,
                logged.iter().map(|object| self.name(object)),
            )?;
        }
        let pieces = found.all_pieces().into_iter().map(Object::Piece);
        self.read_back(&pieces.chain(logged).collect::<Vec<_>>())?;
        if self.plans {
            Plan::reaching(&self.folder, rank(self.tip.mark))?;
        }
        Ok(Finding::Whole)
    }

    fn newer(&self) -> Result<Option<Found>, Error> {
        let age = |mark: &Mark| (mark.epoch, mark.at);
        let mut marks = Vec::from_iter(self.folder.marks(BASES)?);
        marks.retain(|mark| age(mark) > age(&self.tip.base.mark()) && !self.foreign.contains(mark));
        marks.sort_unstable_by_key(age);
        for mark in marks.into_iter().rev().take(CANDIDATES_MAX) {
            match self.folder.base_backup(BASES, mark) {
                Ok(found) => return Ok(Some(found)),
                Err(error) if error.is_unreadable() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(None)
    }

    /// The objects of the log segments.
    fn logged(&self) -> Vec<Object> {
        let mut all = Vec::new();
        for segment in &self.tip.segments {
            all.push(Object::Head(segment.clone()));
            if !segment.upload.is_empty() {
                let before = format!(
                    "{}.{}-",
                    self.folder.link_name(segment.mark),
                    segment.upload
                );
                let pieces = Piece::all(&before, &segment.pieces, true);
                all.extend(pieces.into_iter().map(Object::Piece));
            }
        }
        all
    }

    fn name(&self, object: &Object) -> String {
        match object {
            Object::Piece(piece) => piece.name.clone(),
            Object::Head(segment) => self.folder.link_name(segment.mark),
        }
    }

    fn read_back(&mut self, all: &[Object]) -> Result<(), Error> {
        let mut rotation = self.rotation;
        let outcome = rotation.pass(all.len(), |index| self.check(&all[index]));
        self.rotation = rotation;
        outcome
    }

    /// Says how many bytes were read at most.
    fn check(&self, object: &Object) -> Result<u64, Error> {
        let (destination, name) = (self.folder.site(), self.name(object));
        let segment = match object {
            Object::Piece(piece) => return piece.check(destination),
            Object::Head(segment) => segment,
        };
        let stored = self
            .folder
            .segment(segment.mark)
            .map_err(Error::with_right_keys)?;
        let mut stored = stored.ok_or_else(|| Error::missing(destination, &name))?;
        if stored.link.seal != segment.seal {
            return Err(Error::changed(destination, &name));
        }
        // Compares the piece behind the head with its hash; separate pieces are objects of their own.
        stored.reader().map_err(Error::with_right_keys)?;
        Ok(match segment.upload.is_empty() {
            true => segment.bytes,
            false => 0,
        })
    }
}
