//! A forwarded session, on the side of the primary.
//!
//! One stream is one session of the engine. It lives as long as its stream: whatever ends
//! the stream, a lost connection included, drops the session and so rolls back what is open.
//! A statement whose replica is gone is stopped.

use std::sync::Arc;

use tidegate_engine::ErrorCode;
use tidegate_engine::activity::Activity;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::meta;
use tidegate_engine::memory::Reservation;
use tidegate_engine::protocol::Protocol;
use tidegate_engine::request_cost::{self, of_sql, of_values};
use tidegate_engine::{Engine, Failure, Params, Role, Seq, Session, Value};
use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::session_request::Kind;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio_util::sync::CancellationToken;
use tonic::{Status, Streaming};

use super::activity::Served;
use super::parking::{PARK_AFTER, Parked, Reopen};
use crate::error::Result;
use crate::ids::NodeId;
use crate::parts::{self, Joiner};
use crate::previous_release::comments::Translator;
use crate::previous_release::{self, NOT_TAKEN};
use crate::settings::Settings;
use crate::source::caller::Caller;
use crate::wire::{Answer, Call, SessionAnswer, SessionCall, Step};
use tidegate_engine::blocking::blocking;

/// When the results of a batch have so many bytes, what is left of it is asked for again.
const BATCH_ANSWER_BYTES: usize = 1 << 20;

/// A stream that asks to be a session.
pub(crate) struct IncomingSession {
    pub(crate) caller: Caller,
    pub(crate) node: NodeId,
    pub(crate) engine: watch::Receiver<Option<Arc<Engine>>>,
    pub(crate) settings: Settings,
    pub(crate) permits: Arc<Semaphore>,
    /// Only a named database has this.
    pub(crate) reopen: Option<Arc<dyn Reopen>>,
    pub(crate) messages: Streaming<pb::SessionRequest>,
    pub(crate) outbound: mpsc::Sender<Result<pb::SessionReply, Status>>,
    pub(crate) stop: CancellationToken,
    /// Comes before `stop`, while followers are still fed.
    pub(crate) dismissed: CancellationToken,
}

impl IncomingSession {
    pub(crate) async fn run(mut self) {
        let mut joiner = Joiner::new(self.settings.session_request_bytes_max);
        let Some(first) = self.receive(&mut joiner, None, true).await else {
            return;
        };
        let (mut session, mut served, _permit) = match self.open(first.call).await {
            Ok(opened) => opened,
            Err(failure) => {
                self.send(refusal(failure)).await;
                return;
            }
        };
        let hello = Answer::Opened {
            node: self.node.to_string(),
            epoch: Some(session.epoch()),
        };
        if !self.send(self.answer(&session, None, hello)).await {
            return;
        }
        let mut comments = (self.caller.protocol() < Protocol::V6).then(Translator::default);
        loop {
            let next = match served.lock_holder(&session) {
                Some(holder) if self.reopen.is_some() => {
                    let waiting = Box::pin(self.receive_parking(&mut joiner, holder, session));
                    let Some((resumed, next)) = waiting.await else {
                        return;
                    };
                    session = resumed;
                    Some(next)
                }
                holder => self.receive(&mut joiner, holder, true).await,
            };
            let Some(mut request) = next else {
                return;
            };
            let terms = std::mem::take(&mut request.terms);
            if let Some(comments) = &mut comments {
                comments.read_options(&mut request.call, terms.client.as_ref());
            }
            session.expect_schema(terms.schema_read_at);
            session.set_freshness(terms.freshness);
            session.set_lock_timeout(terms.lock_timeout);
            session.set_table_lock_timeout(terms.table_lock_timeout);
            served.serve(&mut session, terms.client, request.rights);
            if let Some(kill) = &terms.kill {
                served.kill(kill);
            }
            let scanned = session.rows_scanned();
            let gone = self.outbound.clone();
            // Until the answer is sent.
            let mut memory = Reservation::default();
            let answer = tokio::select! {
                answer = serve(&mut session, &served, request, joiner.take_refusal(), &mut memory) => answer,
                () = gone.closed() => return,
            };
            let Some((position, mut answer)) = answer else {
                return;
            };
            if let Some(comments) = &mut comments {
                comments.write_reports(&mut answer);
            }
            let mut answer = self.answer(&session, position, answer);
            answer.rows_scanned = terms
                .wants_rows_scanned
                .then(|| session.rows_scanned() - scanned);
            if !self.send(answer).await {
                return;
            }
        }
    }

    /// Waits for the next call of a session with locks. Returns it with the session that has those locks by then.
    async fn receive_parking(
        &mut self,
        joiner: &mut Joiner,
        holder: Activity,
        mut session: Session,
    ) -> Option<(Session, SessionCall)> {
        let mut parked = loop {
            let soon = self.receive(joiner, Some(holder.clone()), true);
            if let Ok(next) = tokio::time::timeout(PARK_AFTER, soon).await {
                return Some((session, next?));
            }
            // A wait for room must not begin anew for ever.
            if joiner.pending_bytes() > 0 {
                let next = self.receive(joiner, Some(holder), true).await?;
                return Some((session, next));
            }
            if let Some(parked) =
                Parked::take(&mut session, self.reopen.clone(), self.engine.clone())
            {
                break parked;
            }
        };
        drop(session);
        let next = tokio::select! {
            next = self.receive(joiner, Some(holder.clone()), false) => Some(next?),
            () = parked.lost() => None,
        };
        let Some(next) = next else {
            self.dismiss();
            return None;
        };
        let resumed = tokio::select! {
            resumed = parked.resume() => resumed,
            () = self.outbound.closed() => None,
            () = self.dismissed.cancelled() => None,
        };
        let Some((mut session, stop)) = resumed.filter(|_| !holder.is_terminated()) else {
            self.dismiss();
            return None;
        };
        self.stop = stop;
        session.set_activity(holder);
        Some((session, next))
    }

    /// Tells the replica that no unanswered call has run.
    fn dismiss(&self) {
        self.outbound.try_send(Err(Status::aborted(NOT_TAKEN))).ok();
    }

    /// The next call; `None` when the stream is to end, as when `holder` is killed.
    async fn receive(
        &mut self,
        joiner: &mut Joiner,
        holder: Option<Activity>,
        holds_engine: bool,
    ) -> Option<SessionCall> {
        loop {
            let killed = async {
                holder.as_ref()?.terminated().await;
                Some(())
            };
            let messages = &mut self.messages;
            // This may be cancelled, so it waits for room before it takes a part.
            let next = async {
                // The parts so far are copied when they grow, and when they are decoded.
                let copied = joiner.pending_bytes();
                if let Err(error) = request_cost::room_for(copied).await {
                    joiner.refuse(error.into())?;
                }
                messages.message().await.ok().flatten()
            };
            let message = tokio::select! {
                Some(()) = killed => None,
                message = next => Some(message?),
                () = self.stop.cancelled(), if holds_engine => None,
                () = self.dismissed.cancelled() => None,
                // Nobody may hold an engine that is to be closed.
                _ = self.engine.wait_for(Option::is_none), if holds_engine => None,
            };
            let is_killed = holder.as_ref().is_some_and(Activity::is_terminated);
            let is_over = is_killed || self.dismissed.is_cancelled();
            let Some(message) = message.filter(|_| !is_over) else {
                self.dismiss();
                return None;
            };
            let decoded = joiner.push(message).and_then(|whole| {
                let whole = whole.map(|mut whole| {
                    // An emptied statement may not be valid. A script gets the same answer.
                    if joiner.is_refused() && !matches!(whole.kind, Some(Kind::Batch(_))) {
                        whole.kind = Some(Kind::Script(pb::SessionScript::default()));
                    }
                    SessionCall::decode(whole)
                });
                whole.transpose()
            });
            match decoded {
                Ok(Some(call)) => return Some(call),
                Ok(None) => {}
                Err(error) => {
                    tracing::warn!(%error, "a forwarded session ended");
                    let status = Status::invalid_argument(error.to_string());
                    self.outbound.send(Err(status)).await.ok();
                    return None;
                }
            }
        }
    }

    async fn open(&self, call: Call) -> Result<(Session, Served, OwnedSemaphorePermit), Failure> {
        let Call::Open { cluster, node } = call else {
            let message = "the first message of a session must be SessionOpen";
            return Err(Failure::new(ErrorCode::Malformed, message));
        };
        if let Err(status) = self.caller.check(&node) {
            return Err(Failure::new(ErrorCode::Refused, status.message()));
        }
        let permit = self.permits.clone().try_acquire_owned();
        let permit = permit.map_err(|_| {
            let message = format!("{} has reached its limit of forwarded sessions", self.node);
            Failure::new(ErrorCode::Overloaded, message)
        })?;
        let engine = self.engine.borrow().clone();
        let engine = engine.ok_or_else(|| {
            let message = format!("{} has no database open at the moment", self.node);
            Failure::new(ErrorCode::NotReady, message)
        })?;
        if engine.role() != Role::Primary {
            let message = format!("{} does not accept writes", self.node);
            return Err(Failure::new(ErrorCode::NotReady, message));
        }
        let ours = cluster_of(engine.clone()).await?;
        if ours != cluster {
            let message = format!("{} belongs to another cluster ({ours})", self.node);
            return Err(Failure::new(ErrorCode::Refused, message));
        }
        Ok((engine.session(), Served::new(&node), permit))
    }

    fn answer(&self, session: &Session, at: Option<Seq>, answer: Answer) -> SessionAnswer {
        let is_autocommit = session.is_autocommit();
        let head = || {
            let engine = self.engine.borrow();
            engine.as_ref().map(|engine| engine.head().borrow().seq)
        };
        SessionAnswer {
            is_autocommit,
            state: session.state(),
            position: at.or_else(|| head().filter(|_| is_autocommit)),
            answer,
            rows_scanned: None,
        }
    }

    async fn send(&self, answer: SessionAnswer) -> bool {
        let mut reply = answer.encode();
        let is_parted = previous_release::wants_parts(self.caller.protocol());
        if is_parted {
            previous_release::confirm_terms(&mut reply);
        }
        for message in parts::cut_as(reply, is_parted) {
            let sent = self.outbound.send(Ok(message));
            let sent = tokio::time::timeout(self.settings.send_deadline, sent).await;
            if !matches!(sent, Ok(Ok(()))) {
                return false;
            }
        }
        true
    }
}

/// Runs a call: the position it is committed at if it says so, and the answer. `None` ends
/// the stream.
async fn serve(
    session: &mut Session,
    served: &Served,
    request: SessionCall,
    refused: Option<Failure>,
    memory: &mut Reservation,
) -> Option<(Option<Seq>, Answer)> {
    let bytes = match &request.call {
        Call::Execute { sql, .. } | Call::Script(sql) | Call::Describe(sql) => sql.len(),
        Call::Batch(steps) => steps.iter().map(|step| step.sql.len()).sum(),
        _ => 0,
    };
    crate::rounds::enter(bytes).await;
    if let Some(state) = request.state {
        session.restore(state);
    }
    session.set_rights(request.rights);
    let may_hold_locks = !session.is_autocommit();
    let admitted = match refused {
        Some(failure) => Err(failure),
        None => request_cost::admit(cost(&request.call), may_hold_locks)
            .await
            .map_err(Failure::from),
    };
    let _admission = match admitted {
        Ok(admission) => admission,
        Err(error) if matches!(request.call, Call::Batch(_)) => {
            return Some((None, Answer::Results(Vec::new(), Some(error))));
        }
        Err(error) => return Some((None, Answer::Failed(error))),
    };
    let outcome = match request.call {
        Call::Execute {
            sql,
            options,
            params,
            wants_rows,
            key,
        } => {
            session.set_key(key);
            let result = served
                .execute(session, &sql, &options, params, wants_rows)
                .await;
            memory.merge(session.take_result_memory());
            result.map(|result| (result.position, Answer::Result(result)))
        }
        Call::Batch(steps) if session.is_autocommit() => {
            let mut outcomes = served.execute_whole(session, &steps).await;
            memory.merge(session.take_result_memory());
            let failure = outcomes
                .pop_if(|last| last.is_err())
                .and_then(|last| last.err());
            let results = Vec::from_iter(outcomes.into_iter().flatten());
            let position = results.last().and_then(|commit| commit.position);
            Ok((
                position,
                Answer::Results(results, failure.map(|error| session.failure(error))),
            ))
        }
        Call::Batch(steps) => Ok((None, run_all(session, served, steps, memory).await)),
        Call::Script(sql) => served
            .execute_script(session, &sql)
            .await
            .map(|()| (None, Answer::Done)),
        Call::Describe(sql) => {
            let described = session.describe(&sql).await;
            described.map(|described| (None, Answer::Description(described)))
        }
        Call::Open { .. } | Call::Close => return None,
    };
    // After an error the head stands for what was committed before it.
    Some(outcome.unwrap_or_else(|error| (None, Answer::Failed(session.failure(error)))))
}

/// Returns the memory that a call takes while it runs.
fn cost(call: &Call) -> usize {
    let of =
        |sql: &str, params: &Params| of_sql(sql) + of_values(&params.positional, &params.named);
    match call {
        Call::Execute { sql, params, .. } => of(sql, params),
        Call::Batch(steps) => steps
            .iter()
            .map(|it| of(&it.sql, &it.params))
            .max()
            .unwrap_or(0),
        Call::Script(sql) | Call::Describe(sql) => of_sql(sql),
        Call::Open { .. } | Call::Close => 0,
    }
}

/// Runs statements of one transaction until one fails.
async fn run_all(
    session: &mut Session,
    served: &Served,
    steps: Vec<Step>,
    memory: &mut Reservation,
) -> Answer {
    let (mut results, mut bytes) = (Vec::with_capacity(steps.len()), 0);
    for step in steps {
        // Outside a transaction each would be committed by itself, and be answered for.
        if session.is_autocommit() || bytes > BATCH_ANSWER_BYTES {
            break;
        }
        match served
            .execute(
                session,
                &step.sql,
                &step.options,
                step.params,
                step.wants_rows,
            )
            .await
        {
            Ok(result) => {
                bytes += result
                    .rows
                    .iter()
                    .flatten()
                    .map(Value::size_bytes)
                    .sum::<usize>();
                memory.merge(session.take_result_memory());
                results.push(result);
            }
            Err(error) => return Answer::Results(results, Some(session.failure(error))),
        }
    }
    Answer::Results(results, None)
}

fn refusal(failure: Failure) -> SessionAnswer {
    SessionAnswer {
        is_autocommit: true,
        state: Default::default(),
        position: None,
        answer: Answer::Failed(failure),
        rows_scanned: None,
    }
}

/// Reads one row, away from the threads that must not block.
async fn cluster_of(engine: Arc<Engine>) -> Result<String, Failure> {
    let read = blocking(move || {
        let mut connection = engine.store().reader_for(Purpose::Local)?;
        let cluster = meta::cluster_id(&mut connection)?;
        connection.close()?;
        Ok::<_, tidegate_engine::Error>(cluster.map_or_else(String::new, |id| id.to_string()))
    });
    Ok(read.await?)
}
