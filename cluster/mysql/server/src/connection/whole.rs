//! Runs a query that consists of one whole transaction as one job of the primary.
//!
//! The transaction has committed before its first result is read. So a statement qualifies only if it depends on no
//! earlier result, and if its own result cannot make it fail. In any other query the statements run one by one.

use std::time::{Duration, Instant};

use tidegate_engine::locking::Isolation;
use tidegate_engine::{Params, ResultSet};
use tidegate_front::body::Held;
use tidegate_front::session::Step as EngineStep;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_wire::bulk::pieces;
use tidegate_mysql_wire::literals::{Slot, Statement, is_over};
use tidegate_mysql_wire::reply::{Answer, Form, status};
use tidegate_mysql_wire::session_commands::SessionCommand;
use tidegate_mysql_wire::sql_mode::check_dates;
use tidegate_mysql_wire::words::each_word;

use super::{Connection, gone};
use crate::dump_state::DumpState;
use crate::environment::Environment;
use crate::handshake::Broken;
use crate::mentions::Mentions;
use crate::session::Session;
use crate::statement::Execution;
use crate::statement::ahead::Planned;
use crate::transaction::Transaction;
use crate::verb::Verb;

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

impl Connection {
    /// Plans the query if it qualifies. Its first statement has been routed, and ends at `at`.
    pub(super) async fn plan_whole<'t>(
        &mut self,
        (first, environment): (&Statement, &Environment),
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
        if !begins
            || text.len() > TEXT_BYTES_MAX
            || !may_run_whole(&self.session, &self.transaction)
        {
            return None;
        }
        self.router().take_defaults().await.ok()?;
        let statements = self.scan_to_commit(text, at)?;
        let (_, body) = statements.split_last()?;
        if !body
            .iter()
            .any(|it| Verb::of(&it.statement.shape) == Verb::Writes)
        {
            return None;
        }
        let schema = self.transaction.local_schema(&self.session).await.ok()?;
        let (mut plans, mut steps) = (Vec::new(), vec![bare(Isolation::Serial.begin_sql())]);
        for scanned in body {
            tokio::task::coop::consume_budget().await;
            let (planned, step) = self
                .execution(environment)
                .plan_ahead(&schema, &scanned.statement)
                .await?;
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
        (begin, environment): (&Statement, &Environment),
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
            results = self.transaction.execute_whole(&self.session, steps, read_at) => results.into_iter(),
            () = gone(&mut self.wire, None) => return Err(Broken::Gone),
        };
        let mut times = times_of(results.as_slice(), began.elapsed()).into_iter();
        let Some(begun) = results.next() else {
            let answer = tokio::select! {
                biased;
                answer = Execution::new(&mut self.session, &mut self.transaction, environment).answer(begin, &[]) => answer,
                () = gone(&mut self.wire, None) => return Err(Broken::Gone),
            };
            self.session
                .end_statement(&self.transaction, running, &answer);
            let has_more = !self.is_over();
            self.show(answer?, Form::Text, has_more).await?;
            return Ok(!has_more);
        };
        self.session.history_mut().restoring = DumpState::default();
        self.session.note_used();
        let _memory = self.transaction.take_result_memory();
        let inside =
            self.transaction.status(&self.session) | status::IN_TRANSACTION | status::MORE_RESULTS;
        running.set_elapsed(times.next().unwrap_or_default());
        let answer = begun.map(|_| Answer::NOTHING);
        self.session
            .end_statement(&self.transaction, running, &answer);
        self.show_with(answer?, Form::Text, inside).await?;
        // An error that ends the connection must follow the answers before it.
        self.resume_at = text.len();
        let mut plans = plans.into_iter();
        for (scanned, result) in statements.iter().zip(results) {
            let statement = &scanned.statement;
            let mut running = self.session.begin_statement(scanned.text, statement);
            running.set_elapsed(times.next().unwrap_or_default());
            let (answer, status) = match plans.next() {
                Some(planned) => (
                    result.and_then(|it| {
                        self.execution(environment)
                            .answer_ahead(statement, planned, it)
                    }),
                    inside,
                ),
                None => (
                    result.map(|_| Answer::NOTHING),
                    self.transaction.status(&self.session),
                ),
            };
            self.session
                .end_statement(&self.transaction, running, &answer);
            let answer = answer?;
            self.session.history_mut().note_row_count(&answer);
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
                None if !is_last && is_self_contained(&self.session, &statement) => {}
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

/// Returns true if the session may write in its selected database, and has no state that needs other steps.
fn may_run_whole(session: &Session, transaction: &Transaction) -> bool {
    let usual = session.variables().usual();
    let is_at_home = session
        .home()
        .is_some_and(|home| Some(session.root().proper_name(&home)) == session.server().name());
    is_at_home
        && session.server().front.engine.get().is_some()
        && !session.only_reads()
        && !session.is_guest()
        && transaction.is_plain(session)
        && usual.foreign_key_checks
        && usual.select_limit.is_none()
        && !(usual.reads_bytes || session.history().restoring.is_compact)
}

/// Returns true for a read or write of the selected database that has no variables and no limits of its own.
fn is_self_contained(session: &Session, statement: &Statement) -> bool {
    let (shape, mentions) = (&statement.shape, Mentions::of(&statement.shape));
    (Verb::of(shape) == Verb::Writes || each_word(shape).next().is_some_and(|it| it.is("SELECT")))
        && mentions.named.is_empty()
        && !(mentions.catalogue || mentions.lists || mentions.sessions)
        && statement
            .slots
            .iter()
            .all(|it| matches!(it, Slot::Literal(..)))
        && statement.assigned.is_empty()
        && statement.into.is_empty()
        && statement.lock_wait.is_none()
        && session.time_limit(statement).is_none()
        && pieces(shape, statement.slots.len()).is_none()
        && check_dates(session.rules(), statement, &[]).is_ok()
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
        options: Default::default(),
        params: Params::default(),
        wants_rows: false,
    }
}
