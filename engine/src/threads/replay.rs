//! The replay of a journal, and the comparison of its answers and rows with the recorded ones.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::change::Seq;
use crate::error::{Error, Result};
use crate::log::logged;
use crate::threads::cancel::Cancel;
use crate::threads::journal::{Entry, Journal, Recorded, digest_of};
use crate::threads::touched::Touched;
use crate::threads::transaction::Transaction;

/// What to replay, and for whom.
#[derive(Clone, Copy)]
pub(crate) struct Replay<'a> {
    /// Of the statement that needs it.
    pub(crate) cancel: &'a Arc<Cancel>,
    pub(crate) time_left: Duration,
    /// See [`Journal::entries_for`]. `None` for all.
    pub(crate) chosen: Option<&'a [bool]>,
    /// In a shared commit: the end of what other transactions have written.
    pub(crate) from: Option<Seq>,
}

impl Journal {
    /// The rows that were changed since this was last asked; `None` when they are too many.
    pub(crate) fn touched(&mut self, transaction: &mut Transaction<'_>) -> Result<Option<Touched>> {
        let before = transaction.head_before().ok_or(Error::Closed)?;
        Touched::since(transaction.parts().0, self.mark.get_or_insert(before))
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
        let mut entries = std::mem::take(&mut self.entries);
        let is_chosen = |at: &usize| replay.chosen.is_none_or(|chosen| chosen[*at]);
        let chosen = entries
            .iter_mut()
            .enumerate()
            .filter(|(at, _)| is_chosen(at));
        let mut outcomes = chosen.map(|(_, entry)| match entry {
            Entry::Statement(recorded) => {
                recorded.request.cancel = replay.cancel.clone();
                self.repeat(recorded, transaction, replay.time_left)
            }
            Entry::Rows(rows, digest) => {
                let (connection, facts) = transaction.parts();
                Ok(rows.digest(connection, facts)? == *digest)
            }
        });
        let stopped = outcomes.find(|same| !matches!(same, Ok(true)));
        self.entries = entries;
        if stopped.is_none() && replay.chosen.is_none() {
            self.cost = started.elapsed();
        }
        stopped.unwrap_or(Ok(true))
    }

    fn repeat(
        &mut self,
        recorded: &mut Recorded,
        transaction: &mut Transaction<'_>,
        time_left: Duration,
    ) -> Result<bool> {
        let run = || transaction.run(&recorded.request, time_left);
        let started = Instant::now();
        let outcome = recorded.recording.play(run);
        recorded.took = started.elapsed();
        if digest_of(&outcome) != recorded.answer
            || !transaction.is_writing()
            || !transaction.is_open()
        {
            return outcome.map(|_| false);
        }
        if recorded.undoes {
            self.note_undone(transaction)?;
        }
        let Some(digest) = recorded.rows else {
            return Ok(true);
        };
        let Some(rows) = self.touched(transaction)? else {
            return Ok(false);
        };
        let (connection, facts) = transaction.parts();
        Ok(rows.digest(connection, facts)? == digest)
    }
}
