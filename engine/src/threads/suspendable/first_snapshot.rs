//! Shows a transaction its first snapshot with its own rows, after others have changed what it reads (ADR 477).
//!
//! A private copy reads the pages of that moment. It is given the present values of the rows that the transaction has
//! written, and triggers do not fire, because the rows that they have written are among those.

use std::collections::BTreeSet;
use std::time::Duration;

use tidegate_sql::schema_rows::{SchemaRow, SchemaRows};

use super::Suspendable;
use crate::adapter::Connection;
use crate::adapter::recording::Recording;
use crate::change::Seq;
use crate::error::Result;
use crate::locking::manager::LOCK_BYTES;
use crate::statement_gate::search::WORDS_PREFIX;
use crate::threads::access::Access;
use crate::threads::known::Known;
use crate::threads::named::Naming;
use crate::threads::private::own_rows::{OwnRows, key_of, values_of};
use crate::threads::private::pool::{Private, Purpose};
use crate::threads::statement::Reply;
use crate::threads::step::Request;
use crate::threads::touched::Touched;
use crate::value::Value;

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
        let mut private = self.first_snapshot(access)?;
        let connection = private.transaction.connection();
        let outcome = recording.play(|| self.transaction.read_on(connection, request, time_left));
        let has_failed = connection.copy_failure().is_some();
        if connection.is_autocommit() {
            private.copy.own_rows = None;
        }
        self.shared.copies.put_back(self.holder.id, private);
        self.shared.locks.count("read_of_first_snapshot");
        (!has_failed).then_some(outcome)
    }

    /// After a write: notes the keys that it may have given to these rows.
    pub(super) fn note_given_keys(&mut self, rows: &Touched, known: &Known) -> Result<()> {
        if !self.journal.reads.keeps_pages() {
            return Ok(());
        }
        let may_set_keys = known.naming.get().is_none_or(Naming::offers_keys);
        let ((connection, facts), journal) = (self.transaction.parts(), &mut *self.journal);
        rows.for_each(connection, facts, |connection, table, id| {
            let row = (table.name.clone(), id);
            let has_own_key =
                table.shape.integer_primary_key.is_none() && !table.identity.is_empty();
            if has_own_key
                && (may_set_keys || rows.is_inserted(&row))
                && let Some(key) =
                    values_of(connection, table, id)?.and_then(|it| key_of(table, &it))
            {
                let keys = journal.reads.given_keys.entry(row).or_default();
                let bytes = LOCK_BYTES + key.iter().map(Value::size_bytes).sum::<usize>();
                match keys.iter().any(|it| it.1 == key) {
                    true => {}
                    false if journal.charge.grow(bytes) => keys.push((journal.entries.len(), key)),
                    false => journal.reads.forget_pages(),
                }
            }
            Ok(())
        })
    }

    fn first_snapshot(&mut self, access: &Access) -> Option<Private> {
        let (copies, id) = (&self.shared.copies, self.holder.id);
        let moment = self.journal.reads.pages()?;
        let (shown, before) = (
            self.journal.reads.shown.take(),
            self.transaction.head_before()?,
        );
        let mut own = copies.take_own(id, Purpose::Snapshot);
        let own_rows = own.as_mut().and_then(|it| it.copy.own_rows.take());
        let (mut private, mut own_rows, mut mark) = match (own, own_rows.zip(shown)) {
            (Some(own), Some((own_rows, (_, mark)))) => (own, own_rows, mark),
            (own, _) => {
                copies.with_real(&self.shared.store, |_| Ok(())).ok()?;
                let kept = own
                    .or_else(|| copies.take_free(self.shared.facts.get(), id, Purpose::Snapshot));
                let kept = kept.and_then(|mut it| it.move_to(moment.clone()).then_some(it));
                let open = || {
                    copies.open(
                        (&self.shared.store, self.shared.facts.get()),
                        (id, Purpose::Snapshot),
                        moment,
                    )
                };
                let mut private = kept.or_else(open)?;
                let connection = private.transaction.connection();
                connection.execute("BEGIN IMMEDIATE", &[]).ok()?;
                (private, OwnRows::default(), before)
            }
        };
        let snapshot = private.transaction.connection();
        let Ok(Some(redefined)) = self.fill(snapshot, &mut own_rows, &mut mark) else {
            // The same would happen at each further read.
            self.journal.reads.forget_pages();
            return None;
        };
        private.copy.own_rows = Some(own_rows);
        self.journal.reads.shown = Some((self.journal.entries.len(), mark));
        let may_be_read =
            |name: &String| access.is_open_ended || access.tables().any(|it| **it == **name);
        if redefined.iter().any(may_be_read) {
            copies.put_back(id, private);
            return None;
        }
        Some(private)
    }

    /// Adds the rows that were written since the last read, and returns the tables whose definitions have changed since the
    /// snapshot. Returns nothing if the rows are too many, or a view has changed. It fails where an own row has a unique
    /// value that another row had in the snapshot.
    fn fill(
        &mut self,
        snapshot: &mut Connection,
        own_rows: &mut OwnRows,
        mark: &mut Seq,
    ) -> Result<Option<BTreeSet<String>>> {
        let (facts, shared) = (self.transaction.facts()?, self.shared);
        let own = self.transaction.parts().0;
        let Some(touched) = Touched::since(own, mark)? else {
            return Ok(None);
        };
        let Some(redefined) = redefined(&own.schema_rows()?, &snapshot.schema_rows()?) else {
            return Ok(None);
        };
        let mut rows = Vec::new();
        touched.for_each(own, &facts, |_, table, id| {
            rows.extend((!redefined.contains(&*table.name)).then(|| (table.clone(), id)));
            Ok(())
        })?;
        // The transaction has locked these rows, so their committed values stay.
        let committed = |table: &_, id| {
            (shared.copies).with_real(&shared.store, |real| values_of(real, table, id))
        };
        let tables = touched.rows().chunk_by(|a, b| a.0 == b.0);
        let is_filled = snapshot.without_triggers(tables.map(|it| &*it[0].0), |snapshot| {
            own_rows.put(
                (&rows, &touched, &self.journal.reads.given_keys),
                (own, snapshot),
                committed,
            )
        })?;
        Ok(is_filled.then_some(redefined))
    }
}

/// Returns the tables whose definitions or indexes differ in two versions of the schema, unless a view differs.
fn redefined(now: &SchemaRows, then: &SchemaRows) -> Option<BTreeSet<String>> {
    fn texts<'r>(rows: impl Iterator<Item = &'r SchemaRow>) -> BTreeSet<&'r str> {
        (rows.filter(|it| it.kind != "trigger").map(SchemaRow::text)).collect()
    }
    if now.version == then.version {
        return Some(BTreeSet::new());
    }
    let mut tables = now.changed_tables(then);
    tables.retain(|name| texts(now.of_table(name)) != texts(then.of_table(name)));
    (texts(now.dependents()) == texts(then.dependents())).then_some(tables)
}
