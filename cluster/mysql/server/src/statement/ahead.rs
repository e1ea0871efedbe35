//! Plans the statements of a whole transaction before any of them runs, and answers them afterwards.

use std::sync::Arc;

use tidegate_engine::{Params, ResultSet, StatementOptions, Value};
use tidegate_front::session::Step as EngineStep;
use tidegate_mysql_dialect::{Answers, MysqlError, Parameter, Place, Plan, Step, Translation};
use tidegate_mysql_functions::warnings::Warnings;
use tidegate_mysql_wire::general::General;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::reply::Answer;

use super::Execution;
use super::found_rows::add_skipped_rows;
use super::outcome::Outcome;
use super::step::{add_report, reporting, writes};
use crate::locks::is_locking;
use crate::plans::Schema;
use crate::transaction::streaming::range_of;

pub(crate) struct Planned {
    made: Arc<Translation>,
    answers: Answers,
    given: Vec<Value>,
    general: Option<General>,
    early: Warnings,
}

impl Execution<'_> {
    pub(crate) async fn plan_ahead(
        mut self,
        schema: &Schema,
        statement: &Statement,
    ) -> Option<(Planned, EngineStep)> {
        let given = self.session.values(statement, &[]).ok()?;

        self.wording = statement.wording();
        let (made, general) = self
            .general_plan_for(&schema.definitions, &statement.shape, &given)
            .await;
        let planned = general.as_ref().map_or(&given, |it| &it.values);
        let step = independent_step(&made)?;
        let moment = self
            .session
            .moment(self.environment.now_us(self.session), &[]);
        let (values, early) = self.bind((step, &made.outline), planned, &moment).ok()?;
        let answers = step.answers.clone();
        let bound = for_engine(step, reporting(step, &made.outline), values);
        Some((
            Planned {
                made,
                answers,
                given,
                general,
                early,
            },
            bound,
        ))
    }

    pub(crate) fn answer_ahead(
        mut self,
        statement: &Statement,
        planned: Planned,
        result: ResultSet,
    ) -> Result<Answer, MysqlError> {
        let Planned {
            made,
            answers,
            given,
            general,
            early,
        } = planned;
        let written = (statement.shape.as_str(), given.as_slice());
        let (shape, given) = general
            .as_ref()
            .map_or(written, |it| (&it.shape, &it.values));
        let mut outcome = Outcome::default();
        outcome.begin_plan(&made);
        add_report(&answers, &result, early, &mut outcome);
        self.session
            .history_mut()
            .note(&answers, result, given, &mut outcome)?;
        outcome.end_plan(&made, self.session.counts_found());
        let mut answer = self.session.history_mut().answer_of(outcome);
        if let Answer::Rows { columns, .. } = &mut answer {
            self.wording = statement.wording();
            self.name_as_written(&made, shape, columns);
        }
        add_skipped_rows(self.session, (&made, given), written);
        Ok(answer)
    }
}

/// Returns the only step of a plan, if it can be sent before the statements in front of it are answered.
pub(super) fn independent_step(made: &Translation) -> Option<&Step> {
    match &made.plan {
        Plan::Run(steps) if steps.len() == 1 && is_independent(&steps[0]) => Some(&steps[0]),
        _ => None,
    }
}

/// Returns such a step as the engine takes it.
pub(super) fn for_engine(step: &Step, options: StatementOptions, values: Vec<Value>) -> EngineStep {
    EngineStep {
        sql: step.sql.clone(),
        options,
        params: Params::positional(values),
        wants_rows: !writes(step) || matches!(step.answers, Answers::Upserted(_)),
    }
}

/// Returns true for a step that needs no earlier result, and that has succeeded once the engine has run it.
fn is_independent(step: &Step) -> bool {
    let is_final = match &step.answers {
        Answers::Count | Answers::Inserted { .. } | Answers::Upserted(_) => true,
        Answers::Rows(columns) => columns.iter().all(|it| range_of(it).is_none()),
        _ => false,
    };
    let looks_back = step.parameters.iter().any(|it| {
        matches!(
            it,
            Parameter::LastId | Parameter::RowCount | Parameter::FoundRows | Parameter::Kept(_)
        )
    });
    is_final
        && step.place == Place::Inside
        && step.role.is_none()
        && !(looks_back
            || step.is_ddl
            || step.must_be_empty
            || step.ignores_errors
            || is_locking(step))
}
