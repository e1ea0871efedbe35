//! Tables of an earlier release whose definition has `document ->> '[1]'`, or an operand that may have such a value.
//!
//! The gate stores such an operand as a path, which every release reads correctly. No ALTER TABLE changes an expression,
//! so a primary makes the table again from its declared text.
//!
//! It also creates the partial indexes again that an earlier release has left with a former name of their table.

use std::collections::BTreeSet;

use crate::adapter::Connection;
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::log::logged::Ledger;
use crate::schema::{parse_one, qualified_indexes, texts};
use crate::search::computed::Content;
use crate::statement_gate::Limits;
use crate::statement_gate::arrow_paths::has_misread_arrow;
use crate::threads::commit::{CommitFailure, commit};
use crate::threads::facts::Facts;
use crate::threads::remake::Remake;
use crate::threads::shared::Shared;

impl Engine {
    /// On a primary: makes the tables again in whose definition the engine misreads an arrow, and gives their names.
    /// One whose rows would then break a constraint stays as it is, and a warning names it. Indexes that a rename has broken
    /// are repaired first. Writes wait meanwhile. Blocks.
    pub fn renew_tables(&self) -> Result<Vec<String>> {
        let objects = {
            let _pass = self.store().gate().enter();
            texts::objects(&mut *self.store().kept_reader()?, None)?
        };
        self.renew_indexes(&objects);
        let mut renewed = Vec::new();
        for table in objects.into_iter().filter(is_misread).map(|it| it.name) {
            let name = table.clone();
            match self.with_own_connection(move |it, shared| renew(it, shared, &name)) {
                Ok(()) => {
                    tracing::info!(%table, "a table with an arrow such as ->> '[1]' in its definition was recreated");
                    renewed.push(table);
                }
                Err(error) => {
                    tracing::warn!(%table, %error, "an arrow such as ->> '[1]' in this table's definition gives NULL, and the table could not be recreated; the next start tries again");
                }
            }
        }
        Ok(renewed)
    }

    fn renew_indexes(&self, objects: &[texts::Object]) {
        let broken = objects.iter().filter(|it| qualified_indexes::is_broken(it));
        for table in BTreeSet::from_iter(broken.map(|it| &it.table)) {
            let name = table.clone();
            let outcome = self.with_own_connection(move |connection, shared| {
                connection.execute("BEGIN IMMEDIATE", &[])?;
                let ledger = Ledger::begin(connection)?;
                qualified_indexes::correct(connection, &name, None)?;
                commit(connection, ledger, shared).map_err(CommitFailure::into_error)?;
                shared.refresh_facts(connection);
                Ok(())
            });
            match outcome {
                Ok(()) => {
                    tracing::info!(%table, "a partial index with a former name of its table was recreated")
                }
                Err(error) => {
                    tracing::warn!(%table, %error, "a partial index has a former name of its table; drop it and create it again")
                }
            }
        }
    }
}

fn is_misread(object: &texts::Object) -> bool {
    object.kind == "table" && parse_one(&object.sql).is_ok_and(|it| has_misread_arrow(&it))
}

fn renew(connection: &mut Connection, shared: &Shared, name: &str) -> Result<()> {
    connection.execute("BEGIN IMMEDIATE", &[])?;
    let ledger = Ledger::begin(connection)?;
    let (facts, limits) = (&Facts::read(connection)?, &Limits::default());
    let Some(table) = facts.of_gate().table(name) else {
        return Ok(());
    };
    let contents = Content::of(connection, connection.dependent_searches())?;
    let parts = parts_of(connection, name)?;
    Remake {
        facts,
        limits,
        table,
    }
    .run(connection, |declared| Ok(declared.to_owned()))?;
    // The hidden indexes and triggers behind MySQL's keys are not made again.
    if let Some(lost) = parts.difference(&parts_of(connection, name)?).next() {
        return Err(Error::sql(format!("{lost} would be lost")));
    }
    for content in contents {
        content.follow(connection)?;
    }
    commit(connection, ledger, shared).map_err(CommitFailure::into_error)?;
    shared.refresh_facts(connection);
    Ok(())
}

fn parts_of(connection: &mut Connection, table: &str) -> Result<BTreeSet<String>> {
    let objects = texts::objects(connection, Some(table))?;
    Ok(objects.into_iter().map(|object| object.name).collect())
}
