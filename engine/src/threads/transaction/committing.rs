//! The COMMIT of an interactive transaction, and what a rebuild has left for it to do.

use std::time::Duration;

use super::Transaction;
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::log::logged;
use crate::names;
use crate::result::{Params, ResultSet};
use crate::statement_options::StatementOptions;
use crate::store::set_foreign_keys;
use crate::threads::commit::CommitFailure;
use crate::threads::keys;
use crate::threads::rebuilds::LateActions;
use crate::threads::step::Request;

impl Transaction<'_> {
    pub(super) fn commit(&mut self, step: &Request, time_left: Duration) -> Result<ResultSet> {
        if self.state.is_doomed {
            self.roll_back();
            return Err(Error::sql("cannot commit - a schema statement has failed"));
        }
        if !self.state.changed_schema || !self.is_writing() {
            return self.check_and_commit();
        }
        // These failures end the transaction. Lost children cannot be put right in it, and if it stayed open,
        // `@libsql/client` would report the error of its own ROLLBACK in their place.
        self.settle_children(step, time_left)
            .inspect_err(|_| self.roll_back())?;
        let outcome = self.check_and_commit();
        if outcome.is_err() && self.state.rebuild.was_exempted() {
            self.roll_back();
        }
        outcome
    }

    fn settle_children(&mut self, step: &Request, time_left: Duration) -> Result<()> {
        let facts = self.facts()?;
        let rebuild = &self.state.rebuild;
        rebuild.check_children(&mut self.connection, &facts)?;
        let late = rebuild.late_actions(&mut self.connection, &facts)?;
        match late.writes.is_empty() {
            true => Ok(()),
            false => self.apply(&late, step, time_left),
        }
    }

    fn check_and_commit(&mut self) -> Result<ResultSet> {
        self.check_rebuild()?;
        let Some(writing) = self.state.writing.take() else {
            self.state.pending = false;
            if self.stands() {
                self.connection.execute("COMMIT", &[])?;
            }
            let read = self.state.reading.as_ref().map(|reading| reading.head);
            return Ok(ended_at(read));
        };
        let ledger = writing.ledger.clone();
        if self.state.rebuild.has_gone_unchecked() {
            // Its count of violated keys is not the truth, and they have been checked.
            set_foreign_keys(&mut self.connection, false)?;
        }
        match keys::commit(
            &mut self.connection,
            ledger,
            self.facts.of_gate(),
            self.shared,
            self.shared.options.statement_time_max,
        ) {
            Ok(position) => {
                self.committed = Some(position);
                if self.state.changed_schema {
                    self.shared
                        .refresh_facts_from(&self.facts, &mut self.connection);
                }
                Ok(ended_at(Some(position)))
            }
            Err(CommitFailure::ForeignKey(error)) => {
                // Still open, as in SQLite: the client may correct it, or roll back.
                self.state.writing = Some(writing);
                Err(error)
            }
            Err(failure) => {
                self.roll_back();
                Err(failure.into_error())
            }
        }
    }

    /// What a rebuild has left open must be settled first; the transaction stays open otherwise.
    fn check_rebuild(&mut self) -> Result<()> {
        if !self.is_writing() {
            return Ok(());
        }
        let facts = self.facts()?;
        let shared = self.shared;
        let committed = || Ok((shared.store.reader()?, shared.facts.get()));
        let rebuild = &self.state.rebuild;
        rebuild.check(&mut self.connection, &facts, committed)
    }

    /// Runs the writes as the client's own, beside empty tables in the place of their parents.
    fn apply(&mut self, late: &LateActions, step: &Request, time_left: Duration) -> Result<()> {
        for sql in late.parents.iter().flat_map(|(_, texts)| texts) {
            logged::run_ddl(&mut self.connection, sql)?;
        }
        for sql in &late.writes {
            let request = Request {
                sql: sql.clone(),
                options: StatementOptions::default(),
                params: Params::default(),
                cancel: step.cancel.clone(),
                ..*step
            };
            self.run_one(&request, sql, time_left)?;
        }
        for (name, _) in &late.parents {
            let sql = format!("DROP TABLE {}", names::quote(name));
            self.connection
                .without_foreign_keys(|it| logged::run_ddl(it, &sql))?;
        }
        Ok(())
    }
}

fn ended_at(position: Option<Seq>) -> ResultSet {
    ResultSet {
        position,
        ..ResultSet::default()
    }
}
