//! Deferred foreign keys at COMMIT.
//!
//! The engine counts one violation for a parent whose children it finds by an index, and takes one back for each
//! of them. So its count is not believed where a parent lost its key, nor where it refuses.
//!
//! Rows are compared with the committed state by table name and row id. Neither can be relied on for a table that
//! the transaction created, altered or dropped. The keys of such tables are checked in full, and only an orphan
//! whose values were those of an orphan before is excused.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use turso_parser::ast::Stmt;

use super::orphans::{Effect, Excuse, Places, Search};
use super::violation;
use crate::adapter::Connection;
use crate::change::Seq;
use crate::ddl::{self, DdlEffect, fold};
use crate::error::Result;
use crate::log::logged::Ledger;
use crate::names;
use crate::statement_gate::{Reference, SchemaFacts};
use crate::threads::commit::{self, CommitFailure};
use crate::threads::shared::Shared;

/// Commits unless a deferred key is violated. The search for orphans may take `time_max`.
pub(crate) fn commit(
    connection: &mut Connection,
    ledger: Ledger,
    facts: &SchemaFacts,
    shared: &Shared,
    time_max: Duration,
) -> Result<Seq, CommitFailure> {
    crate::search::queue::index_all(connection, facts).map_err(CommitFailure::NotTried)?;
    (shared.check_archivable(connection, &ledger)).map_err(CommitFailure::NotTried)?;
    if !connection.has_foreign_keys() {
        return commit::commit(connection, ledger, shared);
    }
    let from = ledger.before();
    let refuses = |connection: &mut Connection, is_refused| {
        let check = Check {
            from,
            shared,
            time_max,
        };
        // Without deferred keys only a statement that ran with deferred ones can have left a count.
        match facts.has_deferred_keys() {
            true => check.finds_orphan(connection, facts, is_refused),
            false => Ok(false),
        }
        .map_err(CommitFailure::NotTried)
    };
    if refuses(connection, false)? {
        return Err(CommitFailure::ForeignKey(violation()));
    }
    let outcome = commit::commit(connection, ledger.clone(), shared);
    if !matches!(outcome, Err(CommitFailure::ForeignKey(_))) || refuses(connection, true)? {
        return outcome;
    }
    let position = connection.without_foreign_keys(|c| commit::commit(c, ledger, shared))?;
    // Only a transaction that ends with the checks on resets the count.
    for sql in ["BEGIN", "ROLLBACK"] {
        if let Err(error) = connection.execute(sql, &[]) {
            shared.fail(format!("{sql} after a COMMIT failed: {error}"));
        }
    }
    Ok(position)
}

/// One comparison of a transaction with the committed state.
struct Check<'a> {
    /// The head of the log before the transaction.
    from: Seq,
    shared: &'a Shared,
    time_max: Duration,
}

/// The folded names of the tables that a transaction created, altered or dropped.
struct Altered(BTreeSet<String>);

impl Check<'_> {
    /// True when the transaction leaves a new orphan. Unless the engine has refused it, it is searched only if a
    /// parent may have lost its key.
    fn finds_orphan(
        &self,
        connection: &mut Connection,
        facts: &SchemaFacts,
        is_refused: bool,
    ) -> Result<bool> {
        let started = Instant::now();
        let altered = Altered::since(connection, self.from)?;
        let (mut facts, mut changed) = (facts, Vec::new());
        let current;
        if !altered.0.is_empty() {
            changed = self
                .search(Vec::new(), started)
                .changed_tables(connection)?;
            if changed.is_empty() && !is_refused {
                return Ok(false);
            }
            // A schema statement outside a transaction brings the facts from before it.
            if facts.version() != connection.schema_version()? {
                current = facts.read_again(connection)?;
                facts = &current;
            }
        }
        let (unstable, stable): (Vec<_>, Vec<_>) =
            deferred(facts).partition(|key| altered.concerns(key));
        let may_be_parent = |table: &String, key: &Reference<'_>| {
            names::same(table, &key.key.parent)
                || altered.has(table) && altered.has(&key.key.parent)
        };
        let is_unsure = (changed.iter()).any(|t| unstable.iter().any(|key| may_be_parent(t, key)));
        let search = self.search(stable, started);
        let effects = search.effects(connection)?;
        // The log does not tell whether an old orphan was assigned its key, or only moved. The engine's count does,
        // unless a parent has upset it.
        let has_parents = is_unsure || effects.iter().any(Effect::has_parents);
        let search = search.excusing(match (is_refused, has_parents) {
            (false, false) => return Ok(false),
            (false, true) => Excuse::SameKey,
            (true, true) => Excuse::SameRow,
            (true, false) => Excuse::Never,
        });
        let mut committed = self.shared.store.reader()?;
        for effect in &effects {
            let earlier = [search.earlier(&mut committed, effect.clone())?];
            if search.has_new_orphan(connection, effect, &earlier)? {
                return Ok(true);
            }
        }
        let search = self.search(unstable, started);
        if !search.all_orphans(connection, |_| ControlFlow::Break(()))? {
            return Ok(false);
        }
        let mut excused = self.old_orphans(&mut committed, &altered, started)?;
        search.all_orphans(connection, |key| match excused.take(key) {
            true => ControlFlow::Continue(()),
            false => ControlFlow::Break(()),
        })
    }

    /// How many committed orphans have each key, among the keys of the altered tables.
    fn old_orphans(
        &self,
        committed: &mut Connection,
        altered: &Altered,
        started: Instant,
    ) -> Result<Places> {
        let facts = SchemaFacts::read(committed)?;
        let keys = deferred(&facts).filter(|key| altered.concerns(key));
        let mut found = Places::default();
        self.search(keys.collect(), started)
            .all_orphans(committed, |key| {
                found.add(key);
                ControlFlow::Continue(())
            })?;
        Ok(found)
    }

    fn search<'f>(&self, keys: Vec<Reference<'f>>, started: Instant) -> Search<'f> {
        Search::new(keys, None, self.from).limited(started, self.time_max)
    }
}

impl Altered {
    fn since(connection: &mut Connection, from: Seq) -> Result<Self> {
        let mut tables = BTreeSet::new();
        let sql = format!("SELECT sql FROM {} WHERE id > ?1", names::DDL_TABLE);
        connection.query(&sql, &[from.to_sql().into()], |row| {
            let statement = ddl::parse_one(row.text(0)?)?;
            if let Stmt::AlterTable(alter) = &statement {
                tables.insert(fold(alter.name.name.as_str()));
            }
            if let DdlEffect::CreateTable(name)
            | DdlEffect::DropTable(name)
            | DdlEffect::RenameTable { to: name, .. } = DdlEffect::of_statement(&statement)
            {
                tables.insert(name);
            }
            Ok(())
        })?;
        Ok(Self(tables))
    }

    fn has(&self, table: &str) -> bool {
        !self.0.is_empty() && self.0.contains(&fold(table))
    }

    fn concerns(&self, key: &Reference<'_>) -> bool {
        self.has(&key.child.name) || self.has(&key.key.parent)
    }
}

fn deferred(facts: &SchemaFacts) -> impl Iterator<Item = Reference<'_>> {
    facts.references().filter(|found| found.key.deferred)
}
