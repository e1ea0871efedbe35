//! What the steps of a statement have given so far.

use std::sync::Arc;

use tidegate_engine::Value;
use tidegate_mysql_dialect::{Action, Translation};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::warnings::{Level, Warnings};
use tidegate_mysql_wire::reply::Answer;

use super::raised::Raised;
use crate::history::History;
use crate::written::{Info, Written};

/// The engine does not tell which row it was, nor why.
const SKIPPED: &str = "Duplicate entry, or another violated constraint: IGNORE has skipped a row";

/// A try that fails is dropped with all that it has counted and raised.
#[derive(Default)]
pub(super) struct Outcome {
    pub answer: Option<Answer>,
    pub kept: Vec<Value>,
    pub found_rows: Option<i64>,
    /// Where the schema was read that they were made for.
    pub read_at: Option<u64>,
    pub written: Written,
    /// Nothing was done: for the tables as they are now, this is the plan.
    pub instead: Option<Arc<Translation>>,
    /// Of the running plan. A long INSERT has one for each piece.
    pub raised: Raised,
    /// Of the plans that have ended.
    warnings: Warnings,
    pub info: Info,
}

impl Outcome {
    pub fn new(read_at: Option<u64>) -> Self {
        Self {
            read_at,
            ..Self::default()
        }
    }

    pub fn begin_plan(&mut self, made: &Translation) {
        self.kept.clear();
        self.raised.early.clone_from(&made.warnings);
    }

    pub fn end_plan(&mut self, made: &Translation, counts_found: bool) {
        let (mut raised, rows_before) = (std::mem::take(&mut self.raised), self.written.listed());
        let (info, skipped) = self.written.end(&made.outline, counts_found);
        self.info = info;
        if made.outline.action == Action::Update {
            raised.repeat_early(self.written.rows());
            self.answer = Some(self.written.answer());
        }
        self.warnings.append(raised.in_order(rows_before));
        (self.warnings).push_times(skipped, Level::Warning, errors::DUP_ENTRY, || {
            SKIPPED.into()
        });
    }
}

impl History {
    /// The answer of a statement that has succeeded.
    pub(super) fn answer_of(&mut self, outcome: Outcome) -> Answer {
        if let Some(rows) = outcome.found_rows {
            self.set_found_rows(rows);
        }
        self.diagnostics.raised.append(outcome.warnings);
        self.diagnostics.info = outcome.info;
        outcome.answer.unwrap_or(Answer::NOTHING)
    }
}
