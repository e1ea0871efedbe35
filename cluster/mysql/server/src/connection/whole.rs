//! Runs a query that consists of one whole transaction as one job of the primary.
//!
//! The transaction has committed before its first result is read. So a statement qualifies only if it depends on no
//! earlier result, and if its own result cannot make it fail. In any other query the statements run one by one.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::locking::Isolation;
use tidegate_engine::{Params, ResultSet, Rights, Value};
use tidegate_front::body::Held;
use tidegate_front::session::Step as EngineStep;
use tidegate_mysql_dialect::{
    Answers, MysqlError, Parameter, Place, Plan, Step, Translation, Variant,
};
use tidegate_mysql_functions::warnings::Warnings;
use tidegate_mysql_wire::bulk::pieces;
use tidegate_mysql_wire::literals::{Slot, Statement, is_over};
use tidegate_mysql_wire::reply::{Answer, Form, status};
use tidegate_mysql_wire::session_commands::SessionCommand;
use tidegate_mysql_wire::sql_mode::check_dates;
use tidegate_mysql_wire::words::each_word;

use super::{Connection, gone};
use crate::dump_state::DumpState;
use crate::handshake::Broken;
use crate::locks::is_locking;
use crate::mentions::Mentions;
use crate::outcome::Outcome;
use crate::planning::{Schema, Verb};
use crate::selection::remember;
use crate::session::Session;
use crate::step::{add_report, range_of, reporting, writes};

/// A longer query runs statement by statement, so that it has only one plan in memory at a time.
const TEXT_BYTES_MAX: usize = 64 << 10;
/// The same holds for a query with more statements between BEGIN and COMMIT.
const STATEMENTS_MAX: usize = 1_000;

/// A transaction that is ready to run.
pub(super) struct Whole<'t> {
    /// The statements after BEGIN. The last is COMMIT, which has no plan.
    statements: Vec<Scanned<'t>>,
    plans: Vec<Planned>,
    steps: Vec<EngineStep>,
    read_at: Option<u64>,
}

struct Scanned<'t> {
    text: &'t [u8],
    statement: Statement,
    _memory: Vec<Held>,
}

struct Planned {
    made: Arc<Translation>,
    answers: Answers,
    given: Vec<Value>,
    early: Warnings,
}

impl Connection {
    /// Plans the query if it qualifies. Its first statement has been routed, and ends at `at`.
    pub(super) async fn plan_whole<'t>(
        &mut self,
        first: &Statement,
        text: &'t [u8],
        at: usize,
    ) -> Option<Whole<'t>> {
        let begins = matches!(
            SessionCommand::read(first),
            Ok(Some(SessionCommand::Begin {
                read_only: None | Some(false),
                snapshot: false
            }))
        );
        if !begins || text.len() > TEXT_BYTES_MAX || !self.session.may_run_whole() {
            return None;
        }
        let statements = self.scan_to_commit(text, at)?;
        let (_, body) = statements.split_last()?;
        if !body
            .iter()
            .any(|it| Verb::of(&it.statement.shape) == Verb::Writes)
        {
            return None;
        }
        let schema = self.session.local_schema().await.ok()?;
        let (mut plans, mut steps) = (Vec::new(), vec![bare(Isolation::Serial.begin_sql())]);
        for scanned in body {
            tokio::task::coop::consume_budget().await;
            let (planned, step) = self.session.plan_ahead(&schema, &scanned.statement).await?;
            plans.push(planned);
            steps.push(step);
        }
        steps.push(bare("COMMIT"));
        Some(Whole {
            statements,
            plans,
            steps,
            read_at: schema.read_at,
        })
    }

    /// Runs and answers the query. Returns false if only BEGIN has run, and the caller has to go on after it.
    pub(super) async fn run_whole(
        &mut self,
        text: &[u8],
        begin: &Statement,
        whole: Whole<'_>,
    ) -> Result<bool, Broken> {
        let Whole {
            statements,
            plans,
            steps,
            read_at,
        } = whole;
        let mut running = self.session.begin_statement(text, begin);
        let began = Instant::now();
        let mut results = tokio::select! {
            biased;
            results = self.session.execute_whole(steps, read_at) => results.into_iter(),
            () = gone(&mut self.wire, None) => return Err(Broken::Gone),
        };
        let mut times = times_of(results.as_slice(), began.elapsed()).into_iter();
        let Some(begun) = results.next() else {
            let answer = tokio::select! {
                biased;
                answer = self.session.answer(begin, &[]) => answer,
                () = gone(&mut self.wire, None) => return Err(Broken::Gone),
            };
            self.session.end_statement(running, &answer);
            let has_more = !self.is_over();
            self.show(answer?, Form::Text, has_more).await?;
            return Ok(!has_more);
        };
        let _memory = self.session.take_result_memory();
        let inside = self.session.status() | status::IN_TRANSACTION | status::MORE_RESULTS;
        running.set_elapsed(times.next().unwrap_or_default());
        let answer = begun.map(|_| Answer::NOTHING);
        self.session.end_statement(running, &answer);
        self.show_with(answer?, Form::Text, inside).await?;
        // An error that ends the connection must follow the answers before it.
        self.resume_at = text.len();
        let mut plans = plans.into_iter();
        for (scanned, result) in statements.iter().zip(results) {
            let (session, statement) = (&mut self.session, &scanned.statement);
            let mut running = session.begin_statement(scanned.text, statement);
            running.set_elapsed(times.next().unwrap_or_default());
            let (answer, status) = match plans.next() {
                Some(planned) => (
                    result.and_then(|it| session.answer_ahead(statement, planned, it)),
                    inside,
                ),
                None => (result.map(|_| Answer::NOTHING), session.status()),
            };
            session.end_statement(running, &answer);
            let answer = answer?;
            session.note_row_count(&answer);
            self.show_with(answer, Form::Text, status).await?;
        }
        Ok(true)
    }

    /// Returns the rest of the query, if that is plain statements and a final COMMIT.
    fn scan_to_commit<'t>(&self, text: &'t [u8], mut at: usize) -> Option<Vec<Scanned<'t>>> {
        let mut all = Vec::new();
        while all.len() <= STATEMENTS_MAX {
            let start = at;
            let (statement, _memory) = self.scan(text, &mut at).ok()?;
            let is_last = is_over(text, at);
            match SessionCommand::read(&statement).ok()? {
                Some(SessionCommand::End {
                    keeps: true,
                    chain: false,
                    release: false,
                }) if is_last => {}
                None if !is_last && self.session.is_self_contained(&statement) => {}
                _ => return None,
            }
            all.push(Scanned {
                text: text[start..at].trim_ascii(),
                statement,
                _memory,
            });
            if is_last {
                return Some(all);
            }
        }
        None
    }
}

impl Session {
    /// Returns true if the session may write in its selected database, and has no state that needs other steps.
    fn may_run_whole(&self) -> bool {
        let usual = self.variables.usual();
        let is_at_home = self
            .home()
            .is_some_and(|home| Some(self.root.proper_name(&home)) == self.server.name());
        is_at_home
            && self.server.front.engine.get().is_some()
            && self.client.who.role.rights() != Rights::Read
            && !(self.is_guest() || self.is_pinned() || self.is_read_only())
            && self.lost.is_none()
            && self.transaction.next_read_only.is_none()
            && self.transaction.next_isolation.is_none()
            && self.temporary.is_empty()
            && self.pending_foreign_keys().is_none()
            && usual.foreign_key_checks
            && usual.select_limit.is_none()
            && !(usual.reads_bytes || self.restoring.is_compact)
    }

    /// Returns true for a read or write of the selected database that has no variables and no limits of its own.
    fn is_self_contained(&self, statement: &Statement) -> bool {
        let (shape, mentions) = (&statement.shape, Mentions::of(&statement.shape));
        (Verb::of(shape) == Verb::Writes
            || each_word(shape).next().is_some_and(|it| it.is("SELECT")))
            && mentions.named.is_empty()
            && !(mentions.catalogue || mentions.lists || mentions.sessions)
            && statement
                .slots
                .iter()
                .all(|it| matches!(it, Slot::Literal(..)))
            && statement.assigned.is_empty()
            && statement.into.is_empty()
            && statement.lock_wait.is_none()
            && self.time_limit(statement).is_none()
            && pieces(shape, statement.slots.len()).is_none()
            && check_dates(self.rules(), statement, &[]).is_ok()
    }

    async fn plan_ahead(
        &mut self,
        schema: &Schema,
        statement: &Statement,
    ) -> Option<(Planned, EngineStep)> {
        let given = self.values(statement, &[]).ok()?;
        (self.variant, self.is_for_variables) = (Variant::Usual, false);
        self.wording = statement.wording();
        let made = self
            .plan_for(&schema.definitions, &statement.shape, &given)
            .await;
        self.wording = None;
        let step = match &made.plan {
            Plan::Run(steps) if steps.len() == 1 && is_independent(&steps[0]) => &steps[0],
            _ => return None,
        };
        let moment = self.moment(self.now_us(), &[]);
        let (values, early) = self.bind((step, &made.outline), &given, &moment).ok()?;
        let answers = step.answers.clone();
        let bound = EngineStep {
            sql: reporting(step, &made.outline).into_owned(),
            params: Params::positional(values),
            wants_rows: !writes(step) || matches!(answers, Answers::Upserted(_)),
        };
        Some((
            Planned {
                made,
                answers,
                given,
                early,
            },
            bound,
        ))
    }

    /// Returns no results if nothing took effect. An error is never retried, as the transaction may have committed.
    async fn execute_whole(
        &mut self,
        steps: Vec<EngineStep>,
        read_at: Option<u64>,
    ) -> Vec<Result<ResultSet, MysqlError>> {
        let (of_rows, of_tables) = (self.lock_timeout(), self.variables.usual().table_lock_wait);
        let Ok(rows) = self.rows() else {
            return Vec::new();
        };
        rows.set_lock_timeout(of_rows);
        rows.set_table_lock_timeout(of_tables);
        let results = Box::pin(rows.execute_whole(steps, read_at)).await;
        if !results.is_empty() {
            (self.restoring, self.transaction.unbound) = (DumpState::default(), None);
            if let Some(name) = self.server.name() {
                remember(&mut self.selection.used, name);
            }
        }
        results
            .into_iter()
            .map(|it| it.map_err(|error| self.refusal(&error)))
            .collect()
    }

    fn answer_ahead(
        &mut self,
        statement: &Statement,
        planned: Planned,
        result: ResultSet,
    ) -> Result<Answer, MysqlError> {
        let Planned {
            made,
            answers,
            given,
            early,
        } = planned;
        let mut outcome = Outcome::default();
        outcome.begin_plan(&made);
        add_report(&answers, &result, early, &mut outcome);
        self.note(&answers, result, &given, &mut outcome)?;
        outcome.end_plan(&made, self.counts_found());
        let mut answer = self.answer_of(outcome);
        if let Answer::Rows { columns, .. } = &mut answer {
            self.wording = statement.wording();
            self.name_as_written(&made, &statement.shape, columns);
            self.wording = None;
        }
        self.add_skipped_rows(&made, &statement.shape, &given);
        Ok(answer)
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
        && step.role().is_none()
        && !(looks_back
            || step.is_ddl
            || step.must_be_empty
            || step.ignores_errors
            || is_locking(step))
}

/// Gives each statement the time that it ran. The last gets the rest, which includes the waits for the writer and the sync.
fn times_of(results: &[Result<ResultSet, MysqlError>], total: Duration) -> Vec<Duration> {
    let mut times: Vec<Duration> = results
        .iter()
        .map(|result| result.as_ref().map_or(Duration::ZERO, |it| it.elapsed))
        .collect();
    if let Some((last, others)) = times.split_last_mut() {
        *last = total.saturating_sub(others.iter().sum());
    }
    times
}

fn bare(sql: &str) -> EngineStep {
    EngineStep {
        sql: sql.to_owned(),
        params: Params::default(),
        wants_rows: false,
    }
}
