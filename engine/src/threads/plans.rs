//! The plan under which a statement runs: its text with the indexes and the order of joins that the gate has chosen.
//!
//! A plan is made on the thread that is about to run the statement, because it may need a sample of the tables. All
//! other code sees the inspected text, which gives the same rows and remains the fallback.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use parking_lot::Mutex;
use tidegate_sql::sentences::Mistake;
use xxhash_rust::xxh3::xxh3_64;

use crate::adapter::{Connection, recording};
use crate::error::{Error, Result};
use crate::opaque::Opaque;
use crate::statement_gate::{Plan, SchemaFacts, ValueOf};
use crate::statement_options::Hint;
use crate::value::Value;

/// A statement earns one row of credit for so many that it scans, and can save up for so many new plans.
const SCANNED_PER_CREDIT: u64 = 8;
const SAVED_PLANS_MAX: u64 = 32;

/// The plans of one inspected statement.
pub(crate) struct Plans {
    facts: Arc<Opaque<SchemaFacts>>,
    hints: Vec<Hint>,
    /// The last plan of the statement, and that of the query for its keys.
    kept: Mutex<[Option<Kept>; 2]>,
    /// A plan that was made for particular values is made again, for those of the next run, while this pays for it.
    credit: AtomicU64,
}

/// A plan, with the digest of its text unless that is the inspected one.
type Kept = (Option<u64>, Arc<Plan>);

/// What is to run.
#[derive(Clone, Copy)]
pub(super) enum Text<'s> {
    Inspected(&'s str),
    /// Something was put into the statement's text.
    Rewritten(&'s str),
    /// It finds the rows of a write that goes row by row.
    Keys(&'s str),
}

impl std::fmt::Debug for Plans {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("Plans")
    }
}

impl Plans {
    pub(super) fn new(facts: &Arc<Opaque<SchemaFacts>>, hints: Vec<Hint>) -> Self {
        Self {
            facts: facts.clone(),
            hints,
            kept: Mutex::default(),
            credit: AtomicU64::new(0),
        }
    }

    /// Returns true if the inspected text can run without being planned first.
    pub(super) fn is_ready(&self) -> bool {
        self.current(0, None).is_some()
    }

    /// Calls `run` with the planned text.
    pub(super) fn run<T>(
        plans: Option<&Self>,
        connection: &mut Connection,
        text: Text<'_>,
        values: &ValueOf<'_>,
        mut run: impl FnMut(&mut Connection, &str) -> Result<T>,
    ) -> Result<T> {
        let (Text::Inspected(sql) | Text::Rewritten(sql) | Text::Keys(sql)) = text;
        let Some(plans) = plans else {
            return run(connection, sql);
        };
        let plan = plans.plan(connection, text, values)?;
        // A replay must give its rows in the order of the first run.
        let planned = recording::planned(sql, plan.sql.as_ref());
        let before = connection.rows_scanned;
        let outcome = match run(connection, planned.as_deref().unwrap_or(sql)) {
            // The index was dropped after the statement had been inspected. Nothing has run yet.
            Err(Error::Sql { message, .. })
                if planned.is_some() && Mistake::of(&message) == Mistake::NoIndex =>
            {
                run(connection, sql)
            }
            outcome => outcome,
        };
        let scanned = connection.rows_scanned.saturating_sub(before);
        plan.note_scanned(scanned);
        if let Some(cost) = plan.cost() {
            plans.change_credit(|it| {
                (it + scanned / SCANNED_PER_CREDIT).min(cost * SAVED_PLANS_MAX)
            });
        }
        outcome
    }

    fn current(&self, slot: usize, digest: Option<u64>) -> Option<Arc<Plan>> {
        let kept = self.kept.lock();
        let (of, plan) = kept[slot].as_ref()?;
        let is_due = plan
            .cost()
            .is_some_and(|it| it <= self.credit.load(Relaxed));
        (*of == digest && plan.is_current() && !is_due).then(|| plan.clone())
    }

    /// Of two simultaneous changes one may be lost, which only moves the next planning.
    fn change_credit(&self, change: impl FnOnce(u64) -> u64) {
        self.credit
            .store(change(self.credit.load(Relaxed)), Relaxed);
    }

    fn plan(
        &self,
        connection: &mut Connection,
        text: Text<'_>,
        values: &ValueOf<'_>,
    ) -> Result<Arc<Plan>> {
        let (sql, slot, digest) = match text {
            Text::Inspected(sql) => (sql, 0, None),
            Text::Rewritten(sql) => (sql, 0, Some(xxh3_64(sql.as_bytes()))),
            Text::Keys(sql) => (sql, 1, Some(xxh3_64(sql.as_bytes()))),
        };
        if let Some(plan) = self.current(slot, digest).filter(|it| it.suits(values)) {
            return Ok(plan);
        }
        let (scanned, was_autocommit) = (connection.rows_scanned, connection.is_autocommit());
        let mut read = |sql: &str, values: &[Value], each: &mut dyn FnMut(Vec<Value>) -> bool| {
            connection.query_once(sql, values, |row| {
                Ok(match each(row.to_values()?) {
                    true => ControlFlow::Continue(()),
                    false => ControlFlow::Break(()),
                })
            })
        };
        let planned = Plan::of(sql, &self.hints, &self.facts, values, &mut read);
        connection.rows_scanned = scanned;
        let is_harmless = |connection: &Connection, error: &Error| {
            matches!(error, Error::Sql { .. }) && connection.is_autocommit() == was_autocommit
        };
        let mut plan = match planned {
            // The schema may have changed. The statement's own run will tell.
            Err(error) if is_harmless(connection, &error) => return Ok(Arc::default()),
            planned => planned?,
        };
        if let (Some(planned), Some(digest)) = (&mut plan.sql, digest) {
            // A comment may have kept the text apart from one that is compiled under other triggers.
            *planned = format!("{planned} /*{digest:x}*/").into();
        }
        match plan.sql.as_deref().map(|it| connection.prepare(it)) {
            Some(Err(error)) if is_harmless(connection, &error) => plan.sql = None,
            prepared => prepared.unwrap_or(Ok(()))?,
        }
        self.change_credit(|it| it.saturating_sub(plan.cost().unwrap_or(0)));
        let plan = Arc::new(plan);
        self.kept.lock()[slot] = Some((digest, plan.clone()));
        Ok(plan)
    }
}
