//! Forwarded sessions: statements one way, results the other.

use std::time::Duration;

use tidegate_engine::ErrorCode;
use tidegate_engine::functions::{error_text, stored::Stop};
use tidegate_engine::result::{Column, Described, Params, ResultSet};
use tidegate_engine::session::SessionState;
use tidegate_engine::statement_gate::SessionValues;
use tidegate_engine::{Cause, Failure, Freshness, Rights, Seq, StatementOptions, Value};
use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::session_reply::Kind as ReplyKind;
use tidegate_proto::peer::v1::session_request::Kind as RequestKind;
use tidegate_proto::peer::v1::session_value::Kind as ValueKind;

use super::statement_options::{put_options, put_report, take_options, take_report};
use super::{put_text, seq};
use crate::error::{Error, Result};

/// What a session is asked.
#[derive(Debug, Clone)]
pub enum Call {
    /// May this node forward to you?
    Open {
        /// The cluster that the asking node belongs to.
        cluster: String,
        /// The asking node.
        node: String,
    },
    /// Run one statement.
    Execute {
        /// Its text.
        sql: String,
        /// How it runs.
        options: StatementOptions,
        /// Values of its parameters.
        params: Params,
        /// The rows are wanted.
        wants_rows: bool,
        /// It must happen once, however often it is sent under this key.
        key: Option<String>,
    },
    /// Run statements of the open transaction, until one fails or there is enough to answer.
    Batch(Vec<Step>),
    /// Run several.
    Script(String),
    /// What would this statement be?
    Describe(String),
    /// The end.
    Close,
}

/// A statement of a batch.
#[derive(Debug, Clone)]
pub struct Step {
    /// Its text.
    pub sql: String,
    /// How it runs.
    pub options: StatementOptions,
    /// Values of its parameters.
    pub params: Params,
    /// The rows are wanted.
    pub wants_rows: bool,
}

impl Step {
    /// Returns the steps as the engine takes them.
    pub fn borrowed(steps: &[Self]) -> Vec<(&str, &StatementOptions, &Params, bool)> {
        steps
            .iter()
            .map(|it| (it.sql.as_str(), &it.options, &it.params, it.wants_rows))
            .collect()
    }
}

/// A call with what the session knows, which is given outside a transaction only.
#[derive(Debug, Clone)]
pub struct SessionCall {
    /// What the session knows.
    pub state: Option<SessionState>,
    /// What the client may do for whom it is asked.
    pub rights: Rights,
    /// What is asked.
    pub call: Call,
    pub terms: Terms,
}

/// What holds for one call, beside what it runs.
#[derive(Debug, Clone, Default)]
pub struct Terms {
    /// The statement runs only if the schema has not changed behind this position.
    pub schema_read_at: Option<u64>,
    /// The primary lists the call under this client.
    pub client: Option<pb::SessionClient>,
    /// The primary carries this out before the call.
    pub kill: Option<pb::SessionKill>,
    pub lock_timeout: Option<Duration>,
    pub table_lock_timeout: Option<Duration>,
    pub freshness: Freshness,
    pub wants_rows_scanned: bool,
}

/// What a session answers.
#[derive(Debug, Clone)]
pub enum Answer {
    /// It is open.
    Opened {
        /// This is the name of the primary.
        node: String,
        /// Every position of the session is in this epoch.
        epoch: Option<u64>,
    },
    /// A statement's result.
    Result(ResultSet),
    /// Of the first statements of a batch, and why the next one failed, if it did.
    Results(Vec<ResultSet>, Option<Failure>),
    /// A script ran to its end.
    Done,
    /// What a statement would be.
    Description(Described),
    /// The call failed.
    Failed(Failure),
}

/// An answer with what the session is like afterwards.
#[derive(Debug, Clone)]
pub struct SessionAnswer {
    /// No transaction is open.
    pub is_autocommit: bool,
    /// What the session knows.
    pub state: SessionState,
    /// Where everything it did is committed; `None` inside a transaction.
    pub position: Option<Seq>,
    /// The answer.
    pub answer: Answer,
    /// The engine has visited so many rows for a call that asked for the number.
    pub rows_scanned: Option<u64>,
}

impl SessionCall {
    /// For the wire.
    pub fn encode(self) -> pb::SessionRequest {
        let kind = match self.call {
            Call::Open { cluster, node } => RequestKind::Open(pb::SessionOpen {
                cluster_id: cluster,
                node_id: node,
            }),
            Call::Execute {
                sql,
                options,
                params,
                wants_rows,
                key,
            } => {
                let execute = put_execute(Step {
                    sql,
                    options,
                    params,
                    wants_rows,
                });
                match key {
                    None => RequestKind::Execute(execute),
                    Some(key) => RequestKind::ExecuteOnce(pb::SessionExecuteOnce {
                        execute: Some(execute),
                        key,
                    }),
                }
            }
            Call::Batch(steps) => RequestKind::Batch(pb::SessionBatch {
                steps: steps.into_iter().map(put_execute).collect(),
            }),
            Call::Script(sql) => RequestKind::Script(pb::SessionScript { sql }),
            Call::Describe(sql) => RequestKind::Describe(pb::SessionDescribe { sql }),
            Call::Close => RequestKind::Close(pb::SessionClose {}),
        };
        let (terms, millis) = (self.terms, |limit: Duration| limit.as_millis() as u64);
        let is_open = matches!(kind, RequestKind::Open(_));
        pb::SessionRequest {
            state: self.state.map(put_state),
            rights: put_rights(self.rights).into(),
            kind: Some(kind),
            schema_read_at: terms.schema_read_at,
            client: terms.client,
            kill: terms.kill,
            lock_timeout_ms: terms.lock_timeout.map(millis),
            table_lock_timeout_ms: terms.table_lock_timeout.map(millis),
            freshness: (!terms.freshness.is_any()).then(|| terms.freshness.to_string()),
            wants_rows_scanned: terms.wants_rows_scanned,
            wants_epoch: is_open,
            wants_causes: is_open,
        }
    }

    /// From the wire.
    pub fn decode(request: pb::SessionRequest) -> Result<Self> {
        let call = match request.kind {
            Some(RequestKind::Open(open)) => Call::Open {
                cluster: open.cluster_id,
                node: open.node_id,
            },
            Some(RequestKind::Execute(execute)) => take_execute(execute)?.once(None),
            Some(RequestKind::ExecuteOnce(once)) => {
                let execute = once.execute;
                let execute = execute.ok_or_else(|| Error::invalid("execute", "is missing"))?;
                take_execute(execute)?.once(Some(once.key))
            }
            Some(RequestKind::Batch(batch)) => {
                let steps = batch.steps.into_iter().map(take_execute);
                Call::Batch(steps.collect::<Result<_>>()?)
            }
            Some(RequestKind::Script(script)) => Call::Script(script.sql),
            Some(RequestKind::Describe(describe)) => Call::Describe(describe.sql),
            Some(RequestKind::Close(_)) => Call::Close,
            Some(RequestKind::Part(_)) => return Err(Error::protocol("a part within parts")),
            None => return Err(Error::protocol("a request of an unknown kind")),
        };
        Ok(Self {
            state: request.state.map(take_state),
            rights: take_rights(request.rights),
            call,
            terms: Terms {
                schema_read_at: request.schema_read_at,
                client: request.client,
                kill: request.kill,
                lock_timeout: request.lock_timeout_ms.map(Duration::from_millis),
                table_lock_timeout: request.table_lock_timeout_ms.map(Duration::from_millis),
                // A level that this version does not know is taken for the strictest.
                freshness: (request.freshness).map_or(Freshness::Any, |text| {
                    text.parse().unwrap_or(Freshness::Linearizable)
                }),
                wants_rows_scanned: request.wants_rows_scanned,
            },
        })
    }
}

impl SessionAnswer {
    /// For the wire.
    pub fn encode(self) -> pb::SessionReply {
        let (epoch, cause) = match &self.answer {
            Answer::Opened { epoch, .. } => (*epoch, None),
            Answer::Failed(failure) | Answer::Results(_, Some(failure)) => {
                (None, Some(failure.cause))
            }
            _ => (None, None),
        };
        let kind = match self.answer {
            Answer::Opened { node, .. } => ReplyKind::Opened(pb::SessionOpened {
                node_id: node,
                batches: true,
                rights: true,
            }),
            Answer::Result(result) => ReplyKind::Result(put_result(result)),
            Answer::Results(results, failure) => ReplyKind::Results(pb::SessionResults {
                results: results.into_iter().map(put_result).collect(),
                error: failure.map(put_failure),
            }),
            Answer::Done => ReplyKind::Done(pb::SessionDone {}),
            Answer::Description(described) => ReplyKind::Description(put_description(described)),
            Answer::Failed(failure) => ReplyKind::Error(put_failure(failure)),
        };
        pb::SessionReply {
            is_autocommit: self.is_autocommit,
            state: Some(put_state(self.state)),
            position: self.position.map_or(0, Seq::get),
            kind: Some(kind),
            epoch,
            cause: cause.map(|cause| put_cause(cause).into()),
            result_not_held: cause.map(|cause| cause == Some(Cause::ResultNotHeld)),
            rows_scanned: self.rows_scanned,
            ..Default::default()
        }
    }

    /// From the wire.
    pub fn decode(reply: pb::SessionReply) -> Result<Self> {
        let position = seq("position", reply.position)?;
        let position = (position > Seq::default()).then_some(position);
        let cause = take_cause(&reply);
        let take_failure = |error: pb::SessionError| Failure {
            code: ErrorCode::received(&error.code),
            message: error.message,
            retryable: error.retryable,
            cause,
        };
        let answer = match reply.kind {
            Some(ReplyKind::Opened(opened)) => Answer::Opened {
                node: opened.node_id,
                epoch: reply.epoch,
            },
            Some(ReplyKind::Result(result)) => Answer::Result(ResultSet {
                position,
                ..take_result(result)
            }),
            Some(ReplyKind::Done(_)) => Answer::Done,
            Some(ReplyKind::Description(description)) => {
                Answer::Description(take_description(description))
            }
            Some(ReplyKind::Results(results)) => Answer::Results(
                results.results.into_iter().map(take_result).collect(),
                results.error.map(take_failure),
            ),
            Some(ReplyKind::Error(error)) => Answer::Failed(take_failure(error)),
            Some(ReplyKind::Part(_)) => return Err(Error::protocol("a part within parts")),
            None => return Err(Error::protocol("a reply of an unknown kind")),
        };
        Ok(Self {
            is_autocommit: reply.is_autocommit,
            state: reply.state.map(take_state).unwrap_or_default(),
            position,
            answer,
            rows_scanned: reply.rows_scanned,
        })
    }
}

fn put_rights(rights: Rights) -> pb::SessionRights {
    match rights {
        Rights::Read => pb::SessionRights::Read,
        Rights::Write => pb::SessionRights::Write,
        Rights::Schema => pb::SessionRights::Unspecified,
    }
}

fn take_rights(rights: i32) -> Rights {
    match pb::SessionRights::try_from(rights) {
        Ok(pb::SessionRights::Unspecified) => Rights::Schema,
        Ok(pb::SessionRights::Write) => Rights::Write,
        Ok(pb::SessionRights::Read) | Err(_) => Rights::Read,
    }
}

fn put_state(state: SessionState) -> pb::SessionState {
    pb::SessionState {
        foreign_keys: state.foreign_keys,
        drops_cascade: state.drops_cascade,
        begin_immediate: state.begin_immediate,
        last_insert_rowid: state.values.last_insert_rowid,
        changes: state.values.changes,
        total_changes: state.values.total_changes,
    }
}

fn take_state(state: pb::SessionState) -> SessionState {
    SessionState {
        foreign_keys: state.foreign_keys,
        drops_cascade: state.drops_cascade,
        begin_immediate: state.begin_immediate,
        values: SessionValues {
            last_insert_rowid: state.last_insert_rowid,
            changes: state.changes,
            total_changes: state.total_changes,
        },
    }
}

fn put_failure(failure: Failure) -> pb::SessionError {
    // The list of the stored functions that a query needs is an error's message, and is useless unless it is whole.
    let message = match error_text::parse(&failure.message).and_then(|it| Stop::read(it.2)) {
        Some(_) => failure.message,
        None => put_text(&failure.message),
    };
    pb::SessionError {
        code: failure.code.to_string(),
        message,
        retryable: failure.retryable,
    }
}

fn put_cause(cause: Option<Cause>) -> pb::SessionCause {
    match cause {
        Some(Cause::Handover) => pb::SessionCause::Handover,
        Some(Cause::Killed) => pb::SessionCause::Killed,
        Some(Cause::TimeLimit) => pb::SessionCause::TimeLimit,
        Some(Cause::ResultNotHeld) | None => pb::SessionCause::Unspecified,
    }
}

fn take_cause(reply: &pb::SessionReply) -> Option<Cause> {
    match reply.cause() {
        pb::SessionCause::Handover => Some(Cause::Handover),
        pb::SessionCause::Killed => Some(Cause::Killed),
        pb::SessionCause::TimeLimit => Some(Cause::TimeLimit),
        _ => reply.result_not_held().then_some(Cause::ResultNotHeld),
    }
}

impl Step {
    /// As a call of its own.
    fn once(self, key: Option<String>) -> Call {
        Call::Execute {
            sql: self.sql,
            options: self.options,
            params: self.params,
            wants_rows: self.wants_rows,
            key,
        }
    }
}

fn put_execute(step: Step) -> pb::SessionExecute {
    let (names, named): (Vec<_>, Vec<_>) = step.params.named.into_iter().unzip();
    let positional = step.params.positional.into_iter();
    pb::SessionExecute {
        sql: step.sql,
        options: put_options(&step.options),
        positional: positional.map(put_value).collect(),
        names,
        named: named.into_iter().map(put_value).collect(),
        wants_rows: step.wants_rows,
    }
}

fn take_execute(execute: pb::SessionExecute) -> Result<Step> {
    if execute.names.len() != execute.named.len() {
        return Err(Error::invalid("names", "does not have the declared length"));
    }
    let named = execute.named.into_iter().map(take_value);
    Ok(Step {
        sql: execute.sql,
        options: take_options(execute.options)?,
        params: Params {
            positional: execute.positional.into_iter().map(take_value).collect(),
            named: execute.names.into_iter().zip(named).collect(),
        },
        wants_rows: execute.wants_rows,
    })
}

fn put_value(value: Value) -> pb::SessionValue {
    let kind = match value {
        Value::Null => None,
        Value::Integer(integer) => Some(ValueKind::Integer(integer)),
        Value::Real(real) => Some(ValueKind::Real(real)),
        Value::Text(text) => Some(ValueKind::Text(text)),
        Value::Blob(blob) => Some(ValueKind::Blob(blob)),
    };
    pb::SessionValue { kind }
}

fn take_value(value: pb::SessionValue) -> Value {
    match value.kind {
        None => Value::Null,
        Some(ValueKind::Integer(integer)) => Value::Integer(integer),
        Some(ValueKind::Real(real)) => Value::Real(real),
        Some(ValueKind::Text(text)) => Value::Text(text),
        Some(ValueKind::Blob(blob)) => Value::Blob(blob),
    }
}

fn put_result(result: ResultSet) -> pb::SessionResult {
    let rows = result.rows.into_iter().map(|row| pb::SessionRow {
        values: row.into_iter().map(put_value).collect(),
    });
    pb::SessionResult {
        columns: result.columns.into_iter().map(put_column).collect(),
        rows: rows.collect(),
        changes: result.changes,
        last_insert_rowid: result.last_insert_rowid,
        rows_read: result.rows_read,
        rows_written: result.rows_written,
        elapsed_us: u64::try_from(result.elapsed.as_micros()).unwrap_or(u64::MAX),
        replayed: result.replayed,
        report: result.report.map(|it| put_report(*it)),
    }
}

fn take_result(result: pb::SessionResult) -> ResultSet {
    let rows = result.rows.into_iter();
    let rows = rows.map(|row| row.values.into_iter().map(take_value).collect());
    ResultSet {
        columns: result.columns.into_iter().map(take_column).collect(),
        rows: rows.collect(),
        changes: result.changes,
        last_insert_rowid: result.last_insert_rowid,
        position: None,
        rows_read: result.rows_read,
        rows_written: result.rows_written,
        replayed: result.replayed,
        elapsed: Duration::from_micros(result.elapsed_us),
        report: result.report.map(|it| Box::new(take_report(it))),
    }
}

fn put_column(column: Column) -> pb::SessionColumn {
    pb::SessionColumn {
        name: column.name,
        decltype: column.decltype,
    }
}

fn take_column(column: pb::SessionColumn) -> Column {
    Column {
        name: column.name,
        decltype: column.decltype,
    }
}

fn put_description(described: Described) -> pb::SessionDescription {
    let parameters = described.parameters.into_iter();
    pb::SessionDescription {
        columns: described.columns.into_iter().map(put_column).collect(),
        parameters: parameters.map(Option::unwrap_or_default).collect(),
        is_readonly: described.is_readonly,
        is_explain: described.is_explain,
    }
}

fn take_description(description: pb::SessionDescription) -> Described {
    let parameters = description.parameters.into_iter();
    Described {
        columns: description.columns.into_iter().map(take_column).collect(),
        parameters: parameters
            .map(|name| (!name.is_empty()).then_some(name))
            .collect(),
        is_readonly: description.is_readonly,
        is_explain: description.is_explain,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_comes_back_as_it_was() {
        let values = vec![
            Value::Null,
            Value::Integer(i64::MIN),
            Value::Real(-0.0),
            Value::Text("a\0ü".into()),
            Value::Text(String::new()),
            Value::Blob(vec![0, 255]),
            Value::Blob(Vec::new()),
        ];
        let call = SessionCall {
            state: None,
            rights: Rights::Write,
            terms: Terms::default(),
            call: Call::Execute {
                sql: "SELECT ?".into(),
                options: StatementOptions::default(),
                params: Params {
                    positional: values.clone(),
                    named: vec![(":a".into(), Value::Integer(1))],
                },
                wants_rows: true,
                key: Some("once".into()),
            },
        };
        let decoded = SessionCall::decode(call.encode()).expect("valid");
        assert_eq!(decoded.rights, Rights::Write);
        let Call::Execute { params, key, .. } = decoded.call else {
            panic!("another call");
        };
        assert_eq!(key.as_deref(), Some("once"));
        assert_eq!(params.positional, values);
        assert_eq!(params.named, [(":a".to_owned(), Value::Integer(1))]);
        let answer = SessionAnswer {
            is_autocommit: true,
            state: SessionState::default(),
            position: Some(Seq::new(7)),
            rows_scanned: None,
            answer: Answer::Result(ResultSet {
                rows: vec![values.clone()],
                ..ResultSet::default()
            }),
        };
        let decoded = SessionAnswer::decode(answer.encode()).expect("valid");
        let Answer::Result(result) = decoded.answer else {
            panic!("another answer");
        };
        assert_eq!(
            (result.rows, result.position),
            (vec![values], Some(Seq::new(7)))
        );
    }
}
