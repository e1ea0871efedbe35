//! What has been committed behind the base of each private copy: tables, rows, and the unique values of those rows.
//!
//! A commit is noted before it happens. One that then fails costs a needless rebase.

use parking_lot::{Mutex, MutexGuard};
use rustc_hash::FxHashMap;

use crate::adapter::{Connection, Watermark};
use crate::change::Seq;
use crate::ddl::fold;
use crate::error::Result;
use crate::locking::table::{Claim, Name, Resource};
use crate::log::logged::Sealed;
use crate::threads::facts::Facts;
use crate::threads::touched::Touched;

/// A commit with more records in the change log counts as a change of everything.
const RECORDS_MAX: u64 = 2_000;
/// Beyond so many rows and values, the older half is forgotten.
const RESOURCES_MAX: usize = 8_192;

/// A copy has the commits up to this number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) struct Base(u64);

/// The changes of one database.
#[derive(Default)]
pub(crate) struct Changes(Mutex<State>);

#[derive(Default)]
pub(crate) struct State {
    /// This numbers the last commit.
    last: Base,
    /// Nothing is known of the commits up to this one.
    forgotten: Base,
    /// The last commit has left this position. Another one shows that the head has moved in another way.
    head: Seq,
    /// The last commit is under way, and has found this position and watermark.
    under_way: Option<(Seq, Watermark)>,
    /// Each has its last commit and the highest id of a changed row.
    tables: FxHashMap<Name, (Base, i64)>,
    resources: FxHashMap<Resource, Base>,
}

/// The rows and values of one commit, and its tables with their highest changed ids.
pub(crate) struct Changed {
    claims: Vec<Claim>,
    tables: Vec<(Name, i64)>,
}

impl Changed {
    /// Reads them before the COMMIT. Returns nothing if the transaction has changed more than a few rows.
    pub(crate) fn of(
        sealed: Sealed,
        connection: &mut Connection,
        facts: &Facts,
    ) -> Result<Option<Self>> {
        if sealed.head.get() - sealed.before.get() > RECORDS_MAX || !facts.are_of(connection)? {
            return Ok(None);
        }
        let rows = Touched::next(connection, &mut { sealed.before })?.0;
        let mut tables = Vec::new();
        for of_table in rows.rows().chunk_by(|a, b| a.0 == b.0) {
            let (name, highest) = &of_table[of_table.len() - 1];
            // Statements reach an FTS5 table under its own name.
            let search = facts.of_gate().shadow_table(name);
            tables.extend(search.map(|(table, _)| (fold(&table.name).into(), 0)));
            tables.push((name.clone(), *highest));
        }
        if rows.has_other_changes {
            return Ok(None);
        }
        let claims = rows.write_claims(connection, facts)?;
        Ok(Some(Self { claims, tables }))
    }
}

impl Changes {
    /// A transaction that began at this position and watermark is about to commit.
    pub(crate) fn begin_commit(&self, began: (Seq, Watermark), changed: Option<Changed>) {
        let state = &mut *self.at(began.0);
        state.last.0 += 1;
        state.under_way = Some(began);
        let (Some(changed), last) = (changed, state.last) else {
            return state.forget_all();
        };
        for (table, id) in changed.tables {
            let noted = state.tables.entry(table).or_insert((last, id));
            *noted = (last, id.max(noted.1));
        }
        let resources = changed.claims.into_iter().map(|it| (it.resource, last));
        state.resources.extend(resources);
        while state.resources.len() > RESOURCES_MAX {
            let forgotten = Base(state.forgotten.0.midpoint(last.0 + 1));
            state.resources.retain(|_, it| *it > forgotten);
            state.tables.retain(|_, it| it.0 > forgotten);
            state.forgotten = forgotten;
        }
    }

    /// The COMMIT has ended, and has left this head.
    pub(crate) fn end_commit(&self, head: Seq) {
        let mut state = self.0.lock();
        (state.under_way, state.head) = (None, head);
    }

    /// Returns what is known while the database has this head.
    pub(crate) fn at(&self, head: Seq) -> MutexGuard<'_, State> {
        let mut state = self.0.lock();
        if state.under_way.is_none() && state.head != head {
            (state.head, state.last.0) = (head, state.last.0 + 1);
            state.forget_all();
        }
        state
    }
}

impl State {
    /// Returns the newest base that is complete. During a COMMIT, its position and watermark come with it.
    pub(super) fn newest(&self) -> (Base, Option<(Seq, Watermark)>) {
        let base = Base(self.last.0 - u64::from(self.under_way.is_some()));
        (base, self.under_way)
    }

    /// Returns the newest position, unless a COMMIT is about to move it.
    pub(crate) fn settled_head(&self) -> Option<Seq> {
        self.under_way.is_none().then_some(self.head)
    }

    pub(crate) fn has_any(&self, base: Base) -> bool {
        self.last > base
    }

    /// Returns whether the other questions have answers for this base.
    pub(crate) fn knows(&self, base: Base) -> bool {
        self.forgotten <= base
    }

    /// Returns the highest changed id of a table, if a row of it has changed.
    pub(crate) fn of_table(&self, base: Base, table: &Name) -> Option<i64> {
        let (last, highest) = self.tables.get(table)?;
        (*last > base).then_some(*highest)
    }

    pub(crate) fn has(&self, base: Base, resource: &Resource) -> bool {
        self.resources.get(resource).is_some_and(|it| *it > base)
    }

    fn forget_all(&mut self) {
        self.forgotten = self.last;
        if !self.tables.is_empty() {
            (self.tables, self.resources) = Default::default();
        }
    }
}
