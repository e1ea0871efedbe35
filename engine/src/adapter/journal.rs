//! Bounds the time and the memory that undoing a large write takes (ADR 379).
//!
//! The engine keeps a copy of each overwritten page in memory, for the running statement and for open savepoints. To undo,
//! it forces the copies into the page cache, and searches the whole cache for each one that does not fit.
//!
//! So the cache is enlarged for an undo. The engine undoes a failed statement before it returns, but only if that
//! statement's savepoint is the newest. A *shield*, which is a further savepoint, leaves that work to this module.
//!
//! Past a limit the copies are discarded. Whatever would have needed them then rolls back the whole transaction.

use std::cell::RefCell;
use std::collections::HashSet;
use std::sync::Arc;

use tidegate_sql::ErrorCode;
use turso_core as tc;
use turso_parser::ast::ResolveType;

use super::cache_loan::{STEP_PAGES, resize};
use super::statements::first_word;
use super::translate::contain;
use super::{Connection, Watermark};
use crate::error::{Error, Result};
use crate::memory;

const SHIELD: &str = "_tidegate_shield";
/// The capacity of the cache during an undo.
const UNDO_PAGES: usize = 1 << 32;
/// What a client can do about a write that is too large.
pub(crate) const IN_RANGES: &str =
    "Split it into smaller transactions; `tidegate backfill` runs a statement in key ranges";

thread_local! {
    /// The journal of the connection whose statement runs on this thread.
    static LENT: RefCell<Option<Box<Journal>>> = const { RefCell::new(None) };
}

/// What is known of the pages that a transaction has spilled to the write-ahead log.
pub(super) struct Journal {
    pager: Arc<tc::Pager>,
    page_bytes: u64,
    bytes_max: u64,
    first_frame: u64,
    /// What the transaction spills beyond this is an [overdraft](crate::overdraft).
    log_bytes: Option<u64>,
    /// The place in the log of its first spill.
    spilled_from: Option<u64>,
    cache_pages: usize,
    /// The cache holds so many pages more since an undo.
    extra_pages: usize,
    /// The pages that were spilled since the last look.
    fresh: Vec<u32>,
    changed: HashSet<u32>,
    /// Those of `changed` that an undo may have to restore.
    overwritten: HashSet<u32>,
    /// The length of the database at the transaction's first spill.
    old_pages: Option<u32>,
    /// The quoted names of the open savepoints, oldest first, each with the value of `inherited` at its start.
    savepoints: Vec<(String, usize)>,
    /// The number of copies that finished statements have left to those savepoints. Each statement makes its own.
    inherited: usize,
    /// So many of the oldest savepoints have lost their copies.
    lost: usize,
    changes_schema: bool,
    run: Run,
}

/// The state of the running statement.
#[derive(Default)]
struct Run {
    writes: bool,
    /// The length of the database at its first spill.
    old_pages: Option<u32>,
    undo: Undo,
    is_cache_enlarged: bool,
    /// One of its spills was refused.
    is_overdrawn: bool,
}

/// How the running statement would be undone.
#[derive(Default, Clone, Copy, PartialEq)]
enum Undo {
    #[default]
    ByEngine,
    Shielded,
    Lost,
    /// It is being stopped, because its transaction is too large.
    Refused,
}

impl Connection {
    /// Limits the open transaction, which has these savepoints and has not written yet.
    pub(crate) fn limit_transaction(
        &mut self,
        begun: Watermark,
        bytes_max: u64,
        log_bytes: Option<u64>,
        savepoints: &[String],
    ) {
        self.has_lacked_undo = false;
        *self.journal = Some(Box::new(Journal {
            pager: self.inner.get_pager(),
            page_bytes: self.page_bytes(),
            bytes_max,
            first_frame: begun.max_frame,
            log_bytes,
            spilled_from: None,
            cache_pages: (self.cache_bytes() / self.page_bytes()) as usize,
            extra_pages: 0,
            fresh: Vec::new(),
            changed: HashSet::new(),
            overwritten: HashSet::new(),
            old_pages: None,
            savepoints: savepoints
                .iter()
                .map(|name| (crate::names::quote(name), 0))
                .collect(),
            inherited: 0,
            lost: 0,
            changes_schema: false,
            run: Run::default(),
        }));
    }

    /// True if the latest transaction was rolled back because a statement could not be undone alone.
    pub(crate) fn has_lacked_undo(&self) -> bool {
        self.has_lacked_undo
    }

    /// A client's next statement begins.
    pub(crate) fn forget_lacked_undo(&mut self) {
        self.has_lacked_undo = false;
    }

    /// Has `drive` run a statement.
    pub(super) fn journaled(
        &mut self,
        statement: &mut tc::Statement,
        drive: impl FnOnce(&mut Self, &mut tc::Statement) -> Result<i64>,
    ) -> Result<i64> {
        let Some(mut journal) = self.journal.take() else {
            return drive(self, statement);
        };
        let mut outcome = match journal.begin(statement) {
            Step::Skip(outcome) => outcome,
            Step::End => drive(self, statement),
            Step::Run => {
                let outer = LENT.replace(Some(journal));
                let outcome = drive(self, statement);
                journal = LENT.replace(outer).expect("the journal was lent");
                outcome
            }
        };
        if self.broken {
            return outcome;
        }
        let undo = journal.run.undo;
        if undo == Undo::Refused {
            outcome = Err(too_large(journal.bytes_max));
        }
        if journal.run.is_overdrawn {
            outcome = Err(overdrawn());
            self.give_up_transaction();
        } else if outcome.is_err() && matches!(undo, Undo::Lost | Undo::Refused) {
            self.give_up_transaction();
        }
        if !self.is_autocommit() && !self.broken {
            journal.end(&statement.get_program().sql, outcome.is_ok());
            *self.journal = Some(journal);
            return outcome;
        }
        self.forget_large_statements();
        if journal.extra_pages > 0 || journal.run.is_cache_enlarged {
            self.spoiled |= self.broken || !resize(&journal.pager, journal.cache_pages);
        }
        outcome
    }

    fn give_up_transaction(&mut self) {
        let counted = self.counted;
        // What has stopped the statement must not stop its rollback.
        self.inner.set_progress_handler(0, None);
        self.broken |= !self.is_autocommit() && self.execute("ROLLBACK", &[]).is_err();
        (self.has_lacked_undo, self.counted) = (true, counted);
    }
}

/// The error of a transaction that changes more than `bytes_max`.
pub(crate) fn too_large(bytes_max: u64) -> Error {
    Error::TooLarge(format!(
        "the transaction changes more than the {} MiB that this node has memory for (node.memory); nothing was \
         changed. {IN_RANGES}",
        bytes_max >> 20
    ))
}

/// The error of a transaction that needed the copies which were discarded.
pub(crate) fn lacks_undo() -> Error {
    Error::TooLarge(format!(
        "the transaction overwrites too much to undo a part of it, as ROLLBACK TO and some checks of foreign keys must \
         (node.memory); nothing was changed. {IN_RANGES}"
    ))
}

fn overdrawn() -> Error {
    Error::Sql {
        code: ErrorCode::Full,
        message: format!(
            "the transaction writes more than the size limit of its database, and the disk cannot spare the \
             excess; nothing was changed. {IN_RANGES}"
        ),
    }
}

/// Returns whether this thread may write so many bytes at this place of the log. `may_overdraw` is told by how much a
/// client's transaction would exceed its size limit. Neither a COMMIT nor a replica's batch is ever refused.
pub(super) fn may_spill(at: u64, bytes: u64, may_overdraw: impl FnOnce(u64) -> bool) -> bool {
    let is_refused = |journal: &mut Journal| {
        let Some(allowed) = journal.log_bytes.filter(|_| journal.run.writes) else {
            return false;
        };
        let spilled = (at + bytes).saturating_sub(*journal.spilled_from.get_or_insert(at));
        journal.run.is_overdrawn |= !may_overdraw(spilled.saturating_sub(allowed));
        journal.run.is_overdrawn
    };
    !with_lent(is_refused).unwrap_or(false)
}

/// This thread writes these frames to the log.
pub(super) fn note_frames(frames: &[Arc<tc::Buffer>]) {
    let numbers = frames
        .iter()
        .filter_map(|frame| frame.as_slice().first_chunk());
    with_lent(|journal| {
        journal
            .fresh
            .extend(numbers.map(|it| u32::from_be_bytes(*it)))
    });
}

/// Called between two instructions. True stops the statement.
pub(super) fn should_stop() -> bool {
    with_lent(|journal| {
        if !journal.fresh.is_empty() {
            journal.after_spill();
        }
        journal.run.undo == Undo::Refused
    })
    .unwrap_or(false)
}

/// Called after the last step of a statement, before it is reset. Does what the shield has kept the engine from doing.
pub(super) fn settle(statement: &tc::Statement, error: Option<&tc::LimboError>) -> tc::Result<()> {
    let settle = |journal: &mut Journal| {
        let keeps_rows = || match error {
            None | Some(tc::LimboError::Raise(ResolveType::Fail, _)) => true,
            Some(tc::LimboError::Constraint(_)) => {
                statement.get_program().resolve_type == ResolveType::Fail
            }
            Some(_) => false,
        };
        match journal.run.undo {
            Undo::Shielded => journal.unshield(keeps_rows()),
            Undo::Lost if error.is_some() && keeps_rows() => {
                journal.run.undo = Undo::ByEngine;
                Ok(())
            }
            _ => Ok(()),
        }
    };
    with_lent(settle).unwrap_or(Ok(()))
}

fn with_lent<T>(work: impl FnOnce(&mut Journal) -> T) -> Option<T> {
    LENT.with_borrow_mut(|journal| journal.as_deref_mut().map(work))
}

/// What to do with a statement.
enum Step {
    Run,
    /// It ends the transaction, so its frames are no spill.
    End,
    /// It names a savepoint that the engine no longer has.
    Skip(Result<i64>),
}

impl Journal {
    /// Clients' statements about transactions never reach the engine as they were written, so these spellings are ours.
    fn begin(&mut self, statement: &tc::Statement) -> Step {
        let program = statement.get_program();
        let sql = program.sql.as_str();
        self.run = Run {
            writes: !program.is_readonly(),
            ..Run::default()
        };
        if matches!(sql, "COMMIT" | "ROLLBACK") {
            return Step::End;
        }
        if self.named(sql, "RELEASE ").is_some_and(|at| at < self.lost) {
            return Step::Skip(contain(|| self.pager.clear_savepoints()).map(|()| 0));
        }
        match self.named(sql, "ROLLBACK TO ") {
            Some(at) if at < self.lost => {
                self.run.undo = Undo::Lost;
                return Step::Skip(Err(lacks_undo()));
            }
            Some(_) if !self.changed.is_empty() => self.enlarge_cache(),
            _ => {}
        }
        let word = first_word(sql);
        self.changes_schema |= ["CREATE", "ALTER", "DROP"]
            .iter()
            .any(|it| word.eq_ignore_ascii_case(it));
        Step::Run
    }

    /// The transaction goes on after this statement.
    fn end(&mut self, sql: &str, has_succeeded: bool) {
        if self.run.is_cache_enlarged {
            self.shrink_cache();
        }
        if !self.fresh.is_empty() {
            self.run.writes = false;
            self.after_spill();
        }
        if has_succeeded {
            if let Some(name) = sql.strip_prefix("SAVEPOINT ") {
                self.savepoints.push((name.to_owned(), self.inherited));
            } else if let Some(at) = self.named(sql, "RELEASE ") {
                self.savepoints.truncate(at);
                self.lost = self.lost.min(at);
            } else if let Some(at) = self.named(sql, "ROLLBACK TO ") {
                self.savepoints.truncate(at + 1);
                self.inherited = self.savepoints[at].1;
                if at == self.lost {
                    self.overwritten = HashSet::new();
                }
            }
        }
        if self.savepoints.len() == self.lost && self.inherited + self.overwritten.len() > 0 {
            (self.inherited, self.overwritten) = (0, HashSet::new());
        }
    }

    /// The savepoint that a statement with these first words names.
    fn named(&self, sql: &str, words: &str) -> Option<usize> {
        let name = sql.strip_prefix(words)?;
        self.savepoints
            .iter()
            .rposition(|it| it.0.eq_ignore_ascii_case(name))
    }

    fn after_spill(&mut self) {
        let pages = self.database_pages();
        let of_transaction = *self.old_pages.get_or_insert(pages);
        let of_statement = *self.run.old_pages.get_or_insert(pages);
        for page in self.fresh.drain(..) {
            // The engine keeps no copy of a page that the statement has added.
            let was_spilled = !self.changed.insert(page);
            if page <= of_statement && (was_spilled || page <= of_transaction) {
                self.overwritten.insert(page);
            }
        }
        while self.extra_pages > 0 && self.resize(self.extra_pages.saturating_sub(STEP_PAGES)) {}
        let has_journal = self.pager.subjournal_in_use();
        if self.run.undo == Undo::Refused || self.is_too_large() {
            self.discard_copies();
            self.run.undo = Undo::Refused;
        } else if (self.inherited + self.overwritten.len()) as u64 * self.page_bytes
            > memory::held_pages_max(self.bytes_max)
        {
            self.discard_copies();
            if has_journal {
                self.run.undo = Undo::Lost;
            }
        } else if has_journal
            && self.run.undo == Undo::ByEngine
            && self
                .pager
                .open_named_savepoint(SHIELD.into(), of_statement, false, 0)
                .is_ok()
        {
            self.run.undo = Undo::Shielded;
        }
    }

    /// Each count alone is too high: a page may be spilled twice, and an undo takes frames back.
    fn is_too_large(&self) -> bool {
        let pages_max = self.bytes_max / self.page_bytes;
        self.run.writes
            && !self.changes_schema
            && self.changed.len() as u64 > pages_max
            && (self.pager.wal_state())
                .is_ok_and(|log| log.max_frame.saturating_sub(self.first_frame) > pages_max)
    }

    fn discard_copies(&mut self) {
        // This only frees memory.
        self.pager.clear_savepoints().ok();
        (self.lost, self.inherited, self.overwritten) = (self.savepoints.len(), 0, HashSet::new());
    }

    fn unshield(&mut self, keeps_rows: bool) -> tc::Result<()> {
        // An error here must end the transaction.
        self.run.undo = Undo::Lost;
        self.pager.release_named_savepoint(SHIELD)?;
        if self.pager.subjournal_in_use() {
            // The statement was left at a row, and its reset ends it.
            self.enlarge_cache();
        } else if keeps_rows {
            self.pager.release_savepoint()?;
            self.inherited += std::mem::take(&mut self.overwritten).len();
        } else {
            self.enlarge_cache();
            self.pager.rollback_to_newest_savepoint()?;
        }
        self.fresh.clear();
        self.run.undo = Undo::ByEngine;
        Ok(())
    }

    /// The length of the database by its first page, which never leaves the cache.
    fn database_pages(&self) -> u32 {
        const OFFSET: usize = 28;
        let first = self
            .pager
            .cache_get(1)
            .ok()
            .flatten()
            .filter(|page| page.is_loaded());
        first.map_or(u32::MAX, |page| {
            page.get_contents().read_u32_no_offset(OFFSET)
        })
    }

    fn enlarge_cache(&mut self) {
        self.run.is_cache_enlarged = resize(&self.pager, UNDO_PAGES);
    }

    /// Restored pages cannot leave the cache before they are spilled, and the engine does not tell their number.
    fn shrink_cache(&mut self) {
        let mut extra = self.extra_pages;
        while !self.resize(extra) && extra < UNDO_PAGES {
            extra += extra / 4 + self.cache_pages.max(STEP_PAGES);
        }
    }

    fn resize(&mut self, extra_pages: usize) -> bool {
        let is_done = resize(&self.pager, self.cache_pages + extra_pages);
        if is_done {
            self.extra_pages = extra_pages;
        }
        is_done
    }
}
