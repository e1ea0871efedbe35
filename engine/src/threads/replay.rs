//! The replay of a journal, and the comparison of its answers and rows with the recorded ones.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::adapter::Connection;
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::locking::table::Name;
use crate::log::logged;
use crate::result::Params;
use crate::statement_options::StatementOptions;
use crate::threads::cancel::Cancel;
use crate::threads::journal::{
    Effect, Entry, Journal, LockedRows, Recorded, Written, digest_of, is_repeatable,
};
use crate::threads::snapshot_reads::Read;
use crate::threads::step::Request;
use crate::threads::touched::Touched;
use crate::threads::transaction::Transaction;

/// What to replay, and for whom.
#[derive(Clone, Copy)]
pub(crate) struct Replay<'a> {
    /// Of the statement that needs it.
    pub(crate) cancel: &'a Arc<Cancel>,
    pub(crate) time_left: Duration,
    /// In a shared commit: the end of what other transactions have written.
    pub(crate) from: Option<Seq>,
    /// The plain reads that others may have changed are repeated too, each in its place.
    pub(crate) checks_reads: bool,
}

impl Replay<'_> {
    /// Runs a plain read again.
    pub(crate) fn digest_of_read(
        self,
        read: &mut Read,
        transaction: &mut Transaction<'_>,
    ) -> Result<u64> {
        read.request.cancel = self.cancel.clone();
        let again = (read.recording).play(|| transaction.run(&read.request, self.time_left))?;
        Ok(again.result.digest())
    }
}

impl Journal {
    /// The rows that were changed since this was last asked; `None` when they are too many.
    pub(crate) fn touched(&mut self, transaction: &mut Transaction<'_>) -> Result<Option<Touched>> {
        let before = transaction.head_before().ok_or(Error::Closed)?;
        Touched::since(transaction.parts().0, self.mark.get_or_insert(before))
    }

    /// Returns the digest of those rows, however many they are.
    pub(crate) fn digest_of_touched(&mut self, transaction: &mut Transaction<'_>) -> Result<u128> {
        let before = transaction.head_before().ok_or(Error::Closed)?;
        let ((connection, facts), mut digest) = (transaction.parts(), 0_u128);
        loop {
            let (rows, are_all) = Touched::next(connection, self.mark.get_or_insert(before))?;
            digest = digest.rotate_left(1) ^ rows.digest(connection, facts)?;
            if are_all {
                return Ok(digest);
            }
        }
    }

    /// After a ROLLBACK TO the log gives its positions again.
    pub(crate) fn note_undone(&mut self, transaction: &mut Transaction<'_>) -> Result<()> {
        if let Some(mark) = &mut self.mark {
            *mark = logged::head(transaction.parts().0)?.min(*mark);
        }
        Ok(())
    }

    /// Runs the entries in a transaction that has just begun. False when something differs.
    pub(crate) fn replay(
        &mut self,
        transaction: &mut Transaction<'_>,
        replay: Replay<'_>,
    ) -> Result<bool> {
        let started = Instant::now();
        self.mark = replay.from;
        let shown = self.reads.shown.take().map(|(place, _)| place);
        let mut entries = std::mem::take(&mut self.entries);
        let mut outcome = Ok(true);
        for at in 0..entries.len() {
            self.note_shown(shown.filter(|it| *it == at), transaction);
            outcome = self.check_reads(at, transaction, replay);
            if !matches!(outcome, Ok(true)) {
                break;
            }
            outcome = match &mut entries[at] {
                Entry::Statement(recorded) => self.repeat(recorded, transaction, replay),
                Entry::Refused(sql) => Ok(transaction.describe(sql).is_err()),
                Entry::Rows(locked) => self.compare(locked, transaction, replay),
            };
            match &outcome {
                Ok(true) => continue,
                Err(error) if !is_repeatable(error) => {}
                _ => self.has_fallen_back = fall_back(&mut entries[at..]),
            }
            break;
        }
        self.entries = entries;
        if matches!(outcome, Ok(true)) {
            self.note_shown(shown.filter(|it| *it == self.entries.len()), transaction);
            outcome = self.check_reads(self.entries.len(), transaction, replay);
        }
        if matches!(outcome, Ok(true)) {
            self.suspects = Default::default();
            if !replay.checks_reads {
                self.cost = started.elapsed();
            }
        }
        outcome
    }

    /// For a transaction that has only read: returns whether each read gives the same answer on another connection.
    pub(crate) fn has_same_answers(
        &mut self,
        transaction: &mut Transaction<'_>,
        connection: &mut Connection,
        cancel: &Arc<Cancel>,
        time_left: Duration,
    ) -> bool {
        let is_same = |entry: &mut Entry| match entry {
            Entry::Statement(recorded) if matches!(recorded.effect, Effect::Nothing) => {
                recorded.request.cancel = cancel.clone();
                let read = || transaction.read_on(connection, &recorded.request, time_left);
                digest_of(&recorded.recording.play(read)) == recorded.answer
            }
            _ => true,
        };
        self.pin.is_none() && !self.has_written && self.entries.iter_mut().all(is_same)
    }

    /// The first snapshot has the rows of the entries before this place, which now have other positions in the log.
    fn note_shown(&mut self, place: Option<usize>, transaction: &Transaction<'_>) {
        if place.is_some() {
            self.reads.shown = place.zip(self.mark.or(transaction.head_before()));
        }
    }

    fn check_reads(
        &mut self,
        place: usize,
        transaction: &mut Transaction<'_>,
        replay: Replay<'_>,
    ) -> Result<bool> {
        let repeat = |read: &mut Read| replay.digest_of_read(read, transaction);
        Ok(!replay.checks_reads || self.reads.check_at(place, repeat)?)
    }

    /// False when the rows have changed, or a suspect has appeared beside them.
    fn compare(
        &self,
        locked: &mut LockedRows,
        transaction: &mut Transaction<'_>,
        replay: Replay<'_>,
    ) -> Result<bool> {
        let (connection, facts) = transaction.parts();
        if locked.rows.digest(connection, facts)? != locked.digest {
            return Ok(false);
        }
        let query = locked.query.as_mut().filter(|_| !self.suspects.is_empty());
        let Some((request, recording, tables)) = query else {
            return Ok(true);
        };
        request.cancel = replay.cancel.clone();
        let again = recording.play(|| transaction.run(request, replay.time_left))?;
        let is_suspect =
            |row: &(Name, i64)| self.suspects.contains(row) && !locked.rows.contains(row);
        let found = Touched::of_result(tables, &again.result.rows);
        Ok(!found.rows().iter().any(is_suspect))
    }

    fn repeat(
        &mut self,
        recorded: &mut Recorded,
        transaction: &mut Transaction<'_>,
        replay: Replay<'_>,
    ) -> Result<bool> {
        recorded.request.cancel = replay.cancel.clone();
        let (request, started) = (&recorded.request, Instant::now());
        let is_same = match &recorded.effect {
            Effect::Write(Written {
                images: Some(images),
                uses_images: true,
                ..
            }) => {
                images.write(|sql, values| {
                    let request = Request {
                        sql,
                        options: StatementOptions::default()
                            .with_foreign_keys(request.options.plan.foreign_keys),
                        params: Params::positional(values),
                        cancel: request.cancel.clone(),
                        reserves_ids: false,
                        ..*request
                    };
                    Ok(transaction.run(&request, replay.time_left)?.result.changes)
                })?;
                true
            }
            _ => {
                let outcome =
                    (recorded.recording).play(|| transaction.run(request, replay.time_left));
                if outcome.is_err() {
                    // They are not those of the statement that needs the replay.
                    replay.cancel.take_values();
                }
                digest_of(&outcome) == recorded.answer || outcome.map(|_| false)?
            }
        };
        recorded.took = started.elapsed();
        if !is_same || !transaction.is_writing() || !transaction.is_open() {
            return Ok(false);
        }
        if recorded.undoes {
            self.note_undone(transaction)?;
        }
        let Some(digest) = recorded.rows else {
            return Ok(true);
        };
        Ok(self.digest_of_touched(transaction)? == digest)
    }
}

/// The first of these entries has differed. If it has images, it and all later ones use theirs, and this is true.
fn fall_back(entries: &mut [Entry]) -> bool {
    let switch = |entry: &mut Entry| match entry {
        Entry::Statement(recorded) => match &mut recorded.effect {
            Effect::Write(written) if written.images.is_some() => {
                !std::mem::replace(&mut written.uses_images, true)
            }
            _ => false,
        },
        Entry::Rows(_) | Entry::Refused(_) => false,
    };
    let mut switched = entries.iter_mut().map(switch);
    let is_first_switched = switched.next() == Some(true);
    if is_first_switched {
        switched.for_each(drop);
    }
    is_first_switched
}
