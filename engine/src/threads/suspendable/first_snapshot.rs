//! Shows a transaction its first snapshot with its own rows, after others have changed what it reads (ADR 477).
//!
//! A private copy reads the pages of that moment. It is given the present values of the rows that the transaction has
//! written, and triggers do not fire, because the rows that they have written are among those.

use std::time::Duration;

use super::Suspendable;
use crate::adapter::Connection;
use crate::adapter::recording::Recording;
use crate::error::{Error, Result};
use crate::statement_gate::search::WORDS_PREFIX;
use crate::threads::access::Access;
use crate::threads::images::Images;
use crate::threads::known::Known;
use crate::threads::private::pool::{Private, Purpose};
use crate::threads::statement::Reply;
use crate::threads::step::Request;
use crate::threads::touched::Touched;

impl Suspendable<'_> {
    /// Runs a plain read in the first snapshot. Returns nothing if that cannot be shown.
    pub(super) fn read_first_snapshot(
        &mut self,
        request: &Request,
        (known, access): (&Known, &Access),
        recording: &mut Recording,
        time_left: Duration,
    ) -> Option<Result<Reply>> {
        // The index of a search is not among the written rows.
        let searches = access.is_open_ended || known.sql.contains(WORDS_PREFIX);
        if access.pin.is_some() || (searches && self.journal.reads.has_written_any(access)) {
            return None;
        }
        let mut private = self.first_snapshot()?;
        let connection = private.transaction.connection();
        let outcome = recording.play(|| self.transaction.read_on(connection, request, time_left));
        let has_failed = connection.copy_failure().is_some();
        if connection.is_autocommit() {
            private.copy.filled = None;
        }
        self.shared.copies.put_back(self.holder.id, private);
        self.shared.locks.count("read_of_first_snapshot");
        (!has_failed).then_some(outcome)
    }

    fn first_snapshot(&mut self) -> Option<Private> {
        let (copies, id) = (&self.shared.copies, self.holder.id);
        let moment = self.journal.reads.pages()?;
        let (run, before) = (self.journal.reads.run(), self.transaction.head_before()?);
        let own = copies.take_own(id, Purpose::Snapshot);
        let filled = own.as_ref().and_then(|it| it.copy.filled);
        let (mut private, mut mark) = match (own, filled) {
            (Some(own), Some((of_run, mark))) if of_run == run => (own, mark),
            (own, _) => {
                copies.open_real(self.shared).ok()?;
                let kept = own.or_else(|| copies.take_free(self.shared, id, Purpose::Snapshot));
                let kept = kept.and_then(|mut it| it.move_to(moment.clone()).then_some(it));
                let open = || copies.open(self.shared, (id, Purpose::Snapshot), moment);
                let mut private = kept.or_else(open)?;
                let connection = private.transaction.connection();
                connection.execute("BEGIN IMMEDIATE", &[]).ok()?;
                (private, before)
            }
        };
        let connection = private.transaction.connection();
        let is_filled = self.fill(connection, &mut mark).is_ok_and(|it| it);
        private.copy.filled = Some((run, mark));
        if !is_filled {
            // The same would happen at each further read.
            self.journal.reads.forget_pages();
        }
        is_filled.then_some(private)
    }

    /// Copies the rows that were written behind a mark. Returns false if the schema has changed or they are too large.
    /// It fails where an own row has a unique value that another row had in the snapshot.
    fn fill(&mut self, snapshot: &mut Connection, mark: &mut crate::change::Seq) -> Result<bool> {
        let facts = self.transaction.facts()?;
        let own = self.transaction.parts().0;
        let rows = Touched::since(own, mark)?;
        let Some(rows) = rows.filter(|it| !it.has_other_changes) else {
            return Ok(false);
        };
        if !facts.are_of(snapshot)? {
            return Ok(false);
        }
        let Some(images) = Images::of(&rows, own, &facts)? else {
            return Ok(false);
        };
        let tables = rows.rows().chunk_by(|a, b| a.0 == b.0).map(|it| &*it[0].0);
        snapshot.without_triggers(tables, |snapshot| {
            images.write(|sql, values| {
                Ok::<_, Error>(snapshot.execute(&sql, &values)?.unsigned_abs())
            })
        })?;
        Ok(true)
    }
}
