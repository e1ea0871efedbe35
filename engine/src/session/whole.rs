//! A session's side of a [transaction that has arrived whole](crate::threads::whole).

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;

use super::Session;
use crate::activity::Activity;
use crate::error::{Error, Result};
use crate::locking::is_lock_command;
use crate::parsing;
use crate::result::{Params, ResultSet};
use crate::statement_gate::{BeginKind, Kind, Verb, search};
use crate::statement_options::StatementOptions;
use crate::stats::Asked;
use crate::threads::facts::Facts;
use crate::threads::jobs::Whole;
use crate::threads::known::Known;
use crate::threads::rebuilds::Wish;
use crate::threads::statement::{Reply, Statement};
use crate::threads::writer;

/// A transaction may have so many statements between its BEGIN and its COMMIT.
const STATEMENTS_MAX: usize = 1_000;

/// A text, its options, its parameters, and whether its rows are wanted.
type Step<'a> = (&'a str, &'a StatementOptions, &'a Params, bool);

impl Session {
    /// True if these statements are worth a call of [`Self::execute_whole`], on this node or on its primary.
    pub fn may_be_whole(&self, steps: &[Step<'_>]) -> bool {
        self.inspect_whole(&self.shared().facts.get(), steps)
            .is_some()
    }

    /// Runs a transaction from its BEGIN to its COMMIT, and shares its sync with other writes.
    ///
    /// No outcomes mean that nothing has happened, and that the statements have to be run one by one. Otherwise each has its
    /// outcome, of which only the COMMIT's can be an error, or there is one error for all.
    pub async fn execute_whole(&mut self, steps: &[Step<'_>]) -> Vec<Result<ResultSet>> {
        let (began, facts) = (Instant::now(), self.shared().facts.get());
        let outcomes = match self.inspect_whole(&facts, steps) {
            Some(known) => self.commit_whole(facts, &known, &steps[1..]).await,
            None => Ok(Vec::new()),
        };
        self.schema_read_at = None;
        let mut outcomes = match outcomes {
            Err(error) if is_final(&error) => vec![Err(self.explain("", error))],
            Err(_) if self.activity.as_ref().is_some_and(Activity::must_stop) => {
                vec![Err(self.explain("", Error::Interrupted))]
            }
            outcomes => outcomes.unwrap_or_default(),
        };
        self.note_whole(&outcomes);
        let ran: Duration = outcomes.iter().flatten().map(|result| result.elapsed).sum();
        let rest = began.elapsed().saturating_sub(ran);
        if let Some(Ok(commit)) = outcomes.last_mut() {
            commit.elapsed = rest;
        }
        for outcome in &outcomes {
            let took = outcome.as_ref().map_or(rest, |result| result.elapsed);
            self.shared()
                .counters
                .answered(Asked::Transaction, outcome.is_ok(), took);
        }
        outcomes
    }

    /// Returns what is known of the statements behind the BEGIN.
    fn inspect_whole(&self, facts: &Facts, steps: &[Step<'_>]) -> Option<Vec<Arc<Known>>> {
        let bytes = steps.iter().map(|(sql, ..)| sql.len()).sum();
        parsing::aside(bytes, || self.inspect_steps(facts, steps))
    }

    fn inspect_steps(&self, facts: &Facts, steps: &[Step<'_>]) -> Option<Vec<Arc<Known>>> {
        let [begin, body @ .., commit] = steps else {
            return None;
        };
        let is_plain =
            self.is_autocommit() && self.freshness.is_any() && !self.holds_session_locks();
        if !is_plain
            || self.is_restricted()
            || body.len() > STATEMENTS_MAX
            || (self.foreign_keys && facts.of_gate().has_deferred_keys())
        {
            return None;
        }
        let inspect = |(sql, options, ..): &Step<'_>| {
            self.known(facts, sql, &options.plan)
                .ok()
                .filter(|it| self.check_rights(&it.kind).is_ok())
        };
        inspect(begin).filter(|it| {
            matches!(
                it.kind,
                Kind::Begin(BeginKind::Deferred | BeginKind::Immediate)
            )
        })?;
        let commit = inspect(commit).filter(|it| it.kind == Kind::Commit);
        let body = body
            .iter()
            .map(|step| inspect(step).filter(|known| self.is_ordinary(step, known)));
        let all: Vec<_> = body.chain([commit]).collect::<Option<_>>()?;
        all.iter()
            .any(|it| matches!(it.kind, Kind::Write(_)))
            .then_some(all)
    }

    /// True for a read or a write to which an interactive transaction adds nothing.
    fn is_ordinary(&self, (sql, options, ..): &Step<'_>, known: &Known) -> bool {
        if known.kind == Kind::Read {
            return !(is_lock_command(sql) || known.sql.contains(search::FUNCTION))
                && options.locks.is_none()
                && Wish::of(sql, &self.shared().options.limits).is_none();
        }
        writer::may_share(known, self.foreign_keys)
            && known.outline.verb != Verb::Other
            && (options.plan.foreign_keys).is_none_or(|checks| checks == self.foreign_keys)
    }

    async fn commit_whole(
        &mut self,
        facts: Arc<Facts>,
        known: &[Arc<Known>],
        steps: &[Step<'_>],
    ) -> Result<Vec<Result<ResultSet>>> {
        let _unanswered = self.shared().admit()?;
        let (reply, whole) = self.send_whole(facts, known, steps).await?;
        let (results, memory) = std::mem::take(&mut *whole.results.lock());
        self.result_memory = memory;
        self.shared().locks.count("whole");
        let commit = self.keep(reply);
        let commit = self
            .wait_for_replicas(commit.position)
            .await
            .map(|()| commit);
        let before = [ResultSet::default()].into_iter().chain(results);
        Ok(before.map(Ok).chain([commit]).collect())
    }

    /// Sends it again after it has had to wait for its turn.
    async fn send_whole(
        &mut self,
        facts: Arc<Facts>,
        known: &[Arc<Known>],
        steps: &[Step<'_>],
    ) -> Result<(Reply, Arc<Whole>)> {
        let mut waits = self.waits();
        loop {
            let (cancel, mut statements) = (self.new_cancel(), Vec::with_capacity(known.len()));
            for (known, &(_, options, params, want_rows)) in known.iter().zip(steps) {
                statements.push(Statement {
                    inspected: known.clone(),
                    rewritten: None,
                    report: options.report,
                    params: params.clone(),
                    want_rows,
                    values: self.values,
                    cancel: cancel.clone(),
                });
            }
            let bytes = statements.iter().map(Statement::size_bytes).sum();
            let commit = statements.pop().expect("it ends with a COMMIT");
            let results = Default::default();
            let whole = Arc::new(Whole {
                statements,
                results,
            });
            let outcome = self
                .send_write(commit, facts.clone(), "", None, Some(whole.clone()))
                .await?;
            match cancel.take_blocked(&outcome) {
                Some((turn, _)) => self.wait_for(&mut waits, turn, bytes).await?,
                None => return Ok((outcome?, whole)),
            }
        }
    }
}

/// True if the transaction may have been committed, must not run, or has already waited as long as it may.
fn is_final(error: &Error) -> bool {
    matches!(
        error,
        Error::Indeterminate(_) | Error::Panicked(_) | Error::Overloaded(_)
    ) || [ErrorCode::Interrupt, ErrorCode::LockTimeout].contains(&error.code())
}
