//! Rebuilds the indexes of a backup that do not match their tables.
//!
//! REINDEX walks the old tree to free it, and a malformed tree may lead into a table. So the tree is first cut off at its
//! root, without the engine, and the pages that then have no owner are freed.

use super::Restoring;
use crate::batch::deferred::Deferred;
use crate::checks::trees::{self, Table};
use crate::ddl::parse_one;
use crate::error::{Error, Result};
use crate::names;
use crate::progress::Progress;
use crate::schema::texts::{self, Object};
use crate::sqlite_file::Pages;
use crate::sqlite_file::rewrite::put_u16;
use crate::sqlite_file::tree::LEAF_INDEX;
use crate::sqlite_file::walk::{Seen, each_cell};
use crate::statement_gate::SchemaFacts;
use crate::threads::applicable::check_definition;

/// A page's header says here where its cells begin.
const CONTENT_AT: usize = 5;

impl Restoring {
    /// Rebuilds each index that is malformed or differs from its table, and returns their names. It trusts the tables,
    /// so the caller must [prove](Self::prove) their rows afterwards. An index that cannot be built is left empty, and
    /// fails the check of the file.
    pub fn rebuild_bad_indexes(self) -> Result<(Self, Vec<String>)> {
        let (this, bad) = self.empty_bad_indexes()?;
        let mut rebuilt = Vec::new();
        for name in bad {
            if this
                .build(&format!("REINDEX main.{}", names::quote(&name)))?
                .is_ok()
            {
                rebuilt.push(name);
            }
        }
        Ok((this, rebuilt))
    }

    /// Builds deferred indexes from the proven rows. Returns a warning for each one that is left out.
    pub fn build_indexes(self, indexes: &Deferred) -> Result<(Self, Vec<String>)> {
        let (mut warnings, mut built) = (Vec::new(), Vec::new());
        let mut leave_out = |index: &Object, shown: &str, why: &str| {
            warnings.push(format!(
                "index {} was left out, because {why}. It was: {shown}",
                index.name
            ));
        };
        let facts = SchemaFacts::read(&mut self.store.internal()?)?;
        for index in &indexes.0 {
            let shown = texts::shown(&mut self.store.reader()?, "index", &index.name, &index.sql)?;
            match self.create(&index.sql, &facts)? {
                Ok(()) => built.push((index, shown)),
                Err(error) => leave_out(
                    index,
                    &shown,
                    &format!("it cannot be built from the rows ({error})"),
                ),
            }
        }
        let (this, bad) = self.empty_bad_indexes()?;
        for (index, shown) in built {
            if bad.iter().any(|name| names::same(name, &index.name)) {
                this.build(&format!("DROP INDEX {}", names::quote(&index.name)))??;
                leave_out(
                    index,
                    &shown,
                    "it does not match its table even when it is built anew",
                );
            }
        }
        Ok((this, warnings))
    }

    /// Creates an index unless a primary would refuse it. One that reads the clock may match its table for a while.
    fn create(&self, sql: &str, facts: &SchemaFacts) -> Result<Result<()>> {
        let statement = parse_one(sql)?;
        of_index(self.store.internal()?.in_transaction(|connection| {
            connection.execute(sql, &[])?;
            check_definition(connection, facts, &statement)
        }))
    }

    /// Runs a statement about an index. The inner error is the fault of that index.
    fn build(&self, sql: &str) -> Result<Result<()>> {
        of_index(self.store.internal()?.execute(sql, &[]).map(drop))
    }

    fn empty_bad_indexes(self) -> Result<(Self, Vec<String>)> {
        let mut connection = self.store.reader()?;
        let tables = trees::tables(&mut connection)?;
        let indexes = || tables.iter().flat_map(|table| &table.indexes);
        let expected = indexes().map(|index| of_index(index.ask(&mut self.store.reader()?)));
        let expected = expected.collect::<Result<Vec<_>>>()?;
        drop(connection);
        self.store.close()?;

        let (mut pages, mut bad) = (Pages::open(&self.staging.database_path())?, Vec::new());
        let progress = Progress::default();
        for (index, expected) in indexes().zip(expected) {
            let found = index.read(&pages, &Seen::new(&pages, &progress)).ok();
            if found.is_none() || found != expected.ok() {
                let mut root = vec![0; pages.page_bytes()];
                root[0] = LEAF_INDEX;
                put_u16(&mut root, CONTENT_AT, pages.usable_bytes());
                pages.write(index.root, root);
                bad.push(index.name.clone());
            }
        }
        free_unowned(&mut pages, &tables)?;
        pages.write_in_place()?;

        Ok((Self::open(self.staging, self.bytes, self.progress)?, bad))
    }
}

/// Separates what an index's definition can cause, as the inner error, from faults of the file or of this machine.
fn of_index<T>(outcome: Result<T>) -> Result<Result<T>> {
    match outcome {
        Ok(_)
        | Err(
            Error::Sql { .. }
            | Error::Refused { .. }
            | Error::TransactionGone { .. }
            | Error::TooLarge(_)
            | Error::Panicked(_),
        ) => Ok(outcome),
        Err(error) => Err(error),
    }
}

fn free_unowned(pages: &mut Pages, tables: &[Table]) -> Result<()> {
    let progress = Progress::default();
    let seen = Seen::new(pages, &progress);
    for table in tables {
        each_cell(pages, &seen, (table.root, false), |_| Ok(()))?;
        for index in &table.indexes {
            each_cell(pages, &seen, (index.root, true), |_| Ok(()))?;
        }
    }
    trees::read_rest(pages, &seen)?;
    let mut unowned = (1..=pages.page_count()).filter(|page| seen.claim(*page).is_ok());
    unowned.try_for_each(|page| pages.free(page))
}
