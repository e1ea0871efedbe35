//! A session reports to its database's [`Meter`], and obeys its suspension. Every protocol ends in a session, and a
//! statement succeeds in only one, so nothing is missed or counted twice.

use std::sync::atomic::Ordering::Relaxed;

use super::Session;
use crate::error::{Error, Result};
use crate::metering::{Meter, PROBE, SUSPENDED};
use crate::result::ResultSet;
use crate::statement_gate::Kind;
use crate::statement_options::{Piece, StatementOptions};

const READ_ONLY: &str =
    "this database is suspended for writes: an operator can lift that with `tidegate db resume`";

impl Session {
    /// Returns the rows that the engine has visited for all of this session's successful statements.
    pub fn rows_scanned(&self) -> u64 {
        self.rows_scanned
    }

    fn meter(&self) -> Option<&Meter> {
        let tenant = self.engine.tenant().filter(|_| !self.is_internal)?;
        Some(tenant.meter())
    }

    pub(super) fn is_restricted(&self) -> bool {
        self.meter().is_some_and(|meter| !meter.allows_writes())
    }

    pub(super) fn check_readable(&self) -> Result<()> {
        match self.meter().is_none_or(Meter::allows_reads) {
            true => Ok(()),
            false => Err(Error::refused("role", SUSPENDED)),
        }
    }

    /// Refuses a statement of a restricted session, or ends a transaction that must not go on.
    pub(super) fn restrict(&mut self, sql: &str) -> Result<()> {
        let (readable, read_only) = (self.check_readable(), Error::refused("role", READ_ONLY));
        if self.transaction.is_some() && (self.has_written || readable.is_err()) {
            (self.streamed, self.transaction) = (None, None);
            self.ended = Some(readable.err().unwrap_or(read_only));
            return Ok(());
        }
        if self.ended.is_some() {
            return Ok(());
        }
        readable?;
        match self.classify(sql)? {
            Kind::Write(_) | Kind::Ddl(_) | Kind::HeaderPragma { .. } => Err(read_only),
            _ => Ok(()),
        }
    }

    pub(super) fn note_outcome(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        outcome: &Result<ResultSet>,
    ) {
        let wrote = match outcome {
            Ok(result) => result.last_insert_rowid.is_some(),
            // OR FAIL keeps the rows before the violation.
            Err(error) => error.code().is_constraint(),
        };
        self.has_written = self.transaction.is_some() && (self.has_written || wrote);
        let mut scanned = self.remarks.scanned.swap(0, Relaxed);
        let Ok(result) = outcome else {
            return;
        };
        // What a COMMIT or a SAVEPOINT has scanned is a replay of earlier statements.
        if !wrote && result.columns.is_empty() {
            scanned = 0;
        }
        self.rows_scanned += scanned;
        if let Some(activity) = self.activity.as_ref().filter(|_| scanned > 0) {
            activity.note_scanned(scanned);
        }
        if let Some(meter) = self.meter().filter(|_| !result.replayed && sql != PROBE) {
            meter.count(options.piece != Some(Piece::Next), scanned, result);
        }
    }

    pub(super) fn note_whole(&mut self, outcomes: &[Result<ResultSet>]) {
        let mut scanned = self.remarks.scanned.swap(0, Relaxed);
        if outcomes.iter().any(Result::is_ok) {
            self.rows_scanned += scanned;
        }
        if let Some(meter) = self.meter() {
            for result in outcomes.iter().flatten() {
                meter.count(true, std::mem::take(&mut scanned), result);
            }
        }
    }
}
