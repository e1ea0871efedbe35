//! The plain reads of a concurrent MySQL transaction at REPEATABLE READ. See `snapshot_reads` for the rule.

use std::time::Duration;

use tidegate_sql::ErrorCode;

use super::{Stop, Suspendable};
use crate::adapter::recording::Recording;
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::log::meta;
use crate::threads::access::{Access, Table};
use crate::threads::journal::is_repeatable;
use crate::threads::known::Known;
use crate::threads::named::Naming;
use crate::threads::private::own_rows::values_of;
use crate::threads::replay::Replay;
use crate::threads::snapshot_reads::{CHANGED_SQL, Read};
use crate::threads::statement::Reply;
use crate::threads::step::Request;

/// This query finds a change of a row in a stretch of the change log.
const CHANGE_SQL: &str = "SELECT 1 FROM turso_cdc WHERE change_id > ? AND change_id <= ? AND id = ? \
                          AND table_name = ? COLLATE NOCASE LIMIT 1";
/// A read that names more rows is judged by its table, because each row costs a search of the change log.
const NAMED_ROWS_MAX: usize = 16;

impl Suspendable<'_> {
    /// Notes a read that the client's node has answered before the first write.
    pub(super) fn note_earlier_read(
        &mut self,
        request: &mut Request,
        position: Seq,
        digest: Option<u64>,
    ) {
        let known = self.transaction.known(request);
        let access = known.and_then(|known| self.access(&known, &known.sql));
        let journal = &mut *self.journal;
        journal.reads.begin_at(position);
        journal.reads.keep_pages(|it| self.shared.moment(it));
        let (Ok(access), Some(digest)) = (access, digest) else {
            return journal.reads.note_unknown_reads();
        };
        let read = Read {
            request: request.take(),
            recording: Recording::default(),
            access,
            digest,
            place: 0,
            writes: 0,
        };
        journal.reads.remember(read, &mut journal.charge);
    }

    /// Before a read that is in the journal: makes sure that it will show the moment.
    pub(super) fn hold_moment(
        &mut self,
        request: &Request,
        time_left: Duration,
    ) -> Result<(), Stop> {
        let known = self.transaction.known(request)?;
        let access = self.access(&known, &known.sql)?;
        match self.shows_moment(request, (&known, &access), time_left)? {
            true => Ok(()),
            false => self.move_moment(request, time_left),
        }
    }

    /// Returns whether a read in the open transaction of the engine gives the rows of the moment.
    fn shows_moment(
        &mut self,
        request: &Request,
        (known, access): (&Known, &Access),
        time_left: Duration,
    ) -> Result<bool, Stop> {
        let seen = self.transaction.head_before().ok_or(Error::Closed)?;
        if self.base.is_some() && self.journal.reads.is_after(seen) {
            // What has not changed from the copy's base until now was the same at the moment in between.
            self.require_newest(request, known, access, time_left)?;
            if !self.journal.reads.has_moment() {
                // Others may already see a commit that is under way, so the writer must wait for its end.
                let newest = self.changes().and_then(|it| it.1.settled_head());
                self.journal.reads.begin_at(newest.ok_or(Stop::Unfit)?);
            }
            self.journal.reads.keep_pages(|it| self.shared.moment(it));
            if !self.journal.reads.is_after(self.shared.head.borrow().seq) {
                return Ok(true);
            }
        }
        if let Some(bounds) = self.journal.reads.stretch_to(seen) {
            let records = self.transaction.parts().0.query_all(CHANGED_SQL, &bounds)?;
            self.journal.reads.note_stretch(seen, &records);
        }
        self.journal.reads.keep_pages(|it| self.shared.moment(it));
        Ok(!self.journal.reads.is_outdated_for(access)
            || self.names_settled_rows(request, known, seen, time_left)?)
    }

    /// Runs a read that neither a lock nor a replay keeps true, and remembers it.
    pub(super) fn read_repeatably(
        &mut self,
        request: &mut Request,
        known: &Known,
        time_left: Duration,
    ) -> Result<Reply, Stop> {
        let (access, mut recording) = (self.access(known, &known.sql)?, Recording::default());
        let mut outcome = None;
        if !self.shows_moment(request, (known, &access), time_left)? {
            outcome =
                self.read_first_snapshot(request, (known, &access), &mut recording, time_left);
            if outcome.is_none() {
                self.move_moment(request, time_left)?;
            }
        }
        let outcome =
            outcome.unwrap_or_else(|| recording.play(|| self.transaction.run(request, time_left)));
        let (reply, journal) = (outcome?, &mut *self.journal);
        let read = Read {
            request: request.take(),
            recording,
            access,
            digest: reply.result.digest(),
            place: journal.entries.len(),
            writes: journal.reads.writes(),
        };
        journal.reads.remember(read, &mut journal.charge);
        Ok(reply)
    }

    /// Returns whether a read depends only on rows that are as they were at the moment, or that this transaction has
    /// changed. InnoDB shows those in their newest version too.
    fn names_settled_rows(
        &mut self,
        request: &Request,
        known: &Known,
        newest: Seq,
        time_left: Duration,
    ) -> Result<bool> {
        let moment = self.journal.reads.traceable_moment();
        let limits = self.transaction.limits(time_left);
        let (connection, facts) = self.transaction.parts();
        let floor = meta::floor(connection)?;
        let moment = moment.filter(|it| floor <= *it);
        let naming = Naming::of(connection, facts, known)?;
        let found = naming.all_rows(connection, &request.params, &request.cancel, limits)?;
        let Some((table, ids)) = found.filter(|(_, ids)| ids.len() <= NAMED_ROWS_MAX) else {
            return Ok(false);
        };
        let Some(described) = Table::named(connection, facts, table)? else {
            return Ok(false);
        };
        for id in ids {
            let mut is_logged = |from: Seq, to: i64| -> Result<bool> {
                let params = [from.to_sql().into(), to.into(), id.into(), (**table).into()];
                Ok(!connection.query_all(CHANGE_SQL, &params)?.is_empty())
            };
            if let Some(moment) = moment
                && !is_logged(moment, newest.to_sql())?
            {
                continue;
            }
            if !is_logged(newest, i64::MAX)? {
                return Ok(false);
            }
            // The change log also has the UPDATEs that have left their rows as they were.
            let (own, shared) = (values_of(connection, &described, id)?, self.shared);
            let committed = |real: &mut _| values_of(real, &described, id);
            if own.is_some() && own == shared.copies.with_real(&shared.store, committed)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Moves the moment to the commit that the engine sees, or ends the transaction if an earlier read would differ there.
    fn move_moment(&mut self, request: &Request, time_left: Duration) -> Result<(), Stop> {
        let seen = self.transaction.head_before().ok_or(Error::Closed)?;
        (self.check_earlier_reads(request, time_left)).map_err(with_advice)?;
        self.journal.reads.move_to(seen);
        self.journal.reads.keep_pages(|it| self.shared.moment(it));
        Ok(())
    }

    fn check_earlier_reads(&mut self, request: &Request, time_left: Duration) -> Result<(), Stop> {
        let replay = Replay {
            cancel: &request.cancel,
            time_left,
            from: None,
            checks_reads: true,
        };
        let reads = &mut self.journal.reads;
        if !reads.begin_move() {
            return Err(self.conflict().into());
        }
        if self.journal.pin.is_some() {
            match reads.check_in_place(|read| replay.digest_of_read(read, &mut self.transaction)) {
                Ok(true) => {}
                Err(error) if !is_repeatable(&error) => return Err(error.into()),
                _ => return Err(self.conflict().into()),
            }
        } else if reads.needs_check() {
            // Nobody commits in between, and a copy keeps its base, so the replay begins at the same commit.
            self.set_aside();
            self.resume(replay, &request.cancel, false)?;
        }
        Ok(())
    }
}

/// A long transaction beside busy writers would fail again, so its client learns the other ways.
fn with_advice(stop: Stop) -> Stop {
    match stop {
        Stop::Failed(Error::TransactionGone { code, message })
            if code == ErrorCode::BusySnapshot =>
        {
            let message = format!(
                "{message}. Its next read could not show the same moment as the earlier ones. If that recurs, read before \
                 the first write, or use the level READ COMMITTED or SERIALIZABLE"
            );
            Stop::Failed(Error::TransactionGone { code, message })
        }
        other => other,
    }
}
