//! The shell's line to its node: one stream, kept by its baton.

use serde::Deserialize;
use serde_json::json;
use tidegate_engine::ErrorCode;
use tidegate_engine::{Params, Session, Value};
use tokio::sync::watch;

use super::literals;
use crate::Failure;
use crate::address::Node;
use tidegate_front::hrana::Dialect;
use tidegate_front::hrana::value::{WireValue, write_integer, write_string, write_value};

/// A stream.
pub struct Client {
    node: Node,
    baton: Option<String>,
    in_transaction: bool,
    /// Answers in the place of the node.
    copy: Option<Box<Session>>,
    /// Once this is true, [`Self::execute`] runs nothing.
    interrupted: Option<watch::Receiver<bool>>,
}

/// A statement with its arguments.
#[derive(Debug, Clone, Default)]
pub struct Call {
    /// The text.
    pub sql: String,
    /// Values for `?` in order.
    pub args: Vec<Value>,
}

/// The answer to a statement.
#[derive(Debug, Default)]
pub struct Answer {
    /// Names of the columns.
    pub columns: Vec<String>,
    /// Rows.
    pub rows: Vec<Vec<Value>>,
    /// Rows changed.
    pub changes: u64,
}

/// What became of several statements: the answers up to the first failure, and that.
#[derive(Debug, Default)]
pub struct Answers {
    /// Of those that succeeded, in order.
    pub answers: Vec<Answer>,
    /// Of the one after them. The rest was not run.
    pub failure: Option<Refusal>,
}

/// Why there is no answer.
#[derive(Debug)]
pub enum Refusal {
    /// The statement failed.
    Sql {
        /// A word for programs.
        code: String,
        /// A sentence for people.
        message: String,
    },
    /// The node cannot be asked.
    Node(Failure),
}

impl Refusal {
    /// True if the statement or its result exceeds a limit.
    pub fn is_too_large(&self) -> bool {
        matches!(self, Self::Sql { code, .. } if code == ErrorCode::TooLarge.as_str())
    }
}

impl Client {
    /// A stream that is opened with the first statement.
    pub fn new(node: Node) -> Self {
        Self {
            node,
            baton: None,
            in_transaction: false,
            copy: None,
            interrupted: None,
        }
    }

    /// The same, but [`Self::execute`] asks a database of this process.
    pub fn on_copy(self, session: Session) -> Self {
        let copy = Some(Box::new(session));
        Self { copy, ..self }
    }

    /// The same, but it fails once this is true. A request to the node is not abandoned: only its answer has the baton
    /// that closes the stream.
    pub fn until(self, interrupted: &watch::Receiver<bool>) -> Self {
        Self {
            interrupted: Some(interrupted.clone()),
            ..self
        }
    }

    /// An error once it is interrupted.
    pub fn require_uninterrupted(&self) -> Result<(), Failure> {
        match self.interrupted.as_ref().is_some_and(|is| *is.borrow()) {
            true => Err(interruption()),
            false => Ok(()),
        }
    }

    /// Another stream of the same node.
    pub fn beside(&self) -> Self {
        Self::new(self.node.clone())
    }

    /// The node's address.
    pub fn base(&self) -> &str {
        self.node.base()
    }

    /// True while a transaction is open.
    pub fn in_transaction(&self) -> bool {
        self.in_transaction
    }

    /// Runs one statement.
    pub async fn execute(&mut self, sql: &str) -> Result<Answer, Refusal> {
        self.require_uninterrupted().map_err(Refusal::Node)?;
        if let Some(session) = &mut self.copy {
            let interrupted = async {
                self.interrupted
                    .as_mut()?
                    .wait_for(|is| *is)
                    .await
                    .ok()
                    .map(drop)
            };
            let result = tokio::select! {
                result = session.execute(sql, Params::default(), true) => result,
                Some(()) = interrupted => return Err(Refusal::Node(interruption())),
            };
            let result = result.map_err(|error| Refusal::Sql {
                code: error.code().to_string(),
                message: error.to_string(),
            })?;
            return Ok(Answer {
                columns: result
                    .columns
                    .iter()
                    .map(|column| column.name.clone())
                    .collect(),
                changes: result.changes,
                rows: result.rows,
            });
        }
        let mut answers = self.execute_all(&[Call::from(sql)]).await;
        match (answers.answers.pop(), answers.failure) {
            (Some(answer), None) => Ok(answer),
            (_, Some(failure)) => Err(failure),
            (None, None) => Err(self.garbled("no result")),
        }
    }

    /// Runs statements in one request, each only when the one before it succeeded. If this
    /// future is dropped half-way, the node stops and rolls back what is open.
    pub async fn execute_all(&mut self, calls: &[Call]) -> Answers {
        let body = request(self.baton.take().as_deref(), calls);
        let was_open = std::mem::take(&mut self.in_transaction);
        // /v2 writes infinities as numbers; /v3 would lose them.
        let (status, text) = match self.node.post("/v2/pipeline", body).await {
            Ok(answered) => answered,
            Err(failure) => return Answers::failed(Refusal::Node(failure)),
        };
        if status != 200 {
            return Answers::failed(self.refused(status, &text, was_open));
        }
        match self.read(&text) {
            Ok(answers) => answers,
            Err(garbled) => Answers::failed(self.garbled(garbled)),
        }
    }

    /// Closes the stream, which rolls back what is open.
    pub async fn close(mut self) {
        if let Some(baton) = self.baton.take() {
            let body = json!({"baton": baton, "requests": [{"type": "close"}]});
            self.node.post("/v2/pipeline", body.to_string()).await.ok();
        }
    }

    fn read(&mut self, text: &str) -> Result<Answers, String> {
        let wire: WirePipeline<'_> = serde_json::from_str(text).map_err(|e| e.to_string())?;
        self.baton = wire.baton;
        let mut results = wire.results.into_iter();
        let batch = results.next().ok_or("no result")?;
        let state = results.next().and_then(|result| result.response);
        self.in_transaction = state.is_some_and(|r| r.is_autocommit == Some(false));
        if let Some(error) = batch.error {
            return Ok(Answers::failed(error.into()));
        }
        let batch = batch.response.and_then(|response| response.result);
        let batch = batch.ok_or("no result")?;
        let answers = batch.step_results.iter().map_while(Option::as_ref);
        Ok(Answers {
            answers: answers
                .map(WireResultSet::decode)
                .collect::<Result<_, _>>()?,
            failure: batch
                .step_errors
                .into_iter()
                .flatten()
                .next()
                .map(Into::into),
        })
    }

    fn refused(&self, status: u16, text: &str, was_open: bool) -> Refusal {
        match serde_json::from_str::<WireError>(text) {
            Ok(mut error) => {
                if was_open {
                    error.message.push_str(" (the transaction was lost)");
                }
                error.into()
            }
            Err(_) => Refusal::Node(Failure::usage(self.node.unexpected("", status, text))),
        }
    }

    fn garbled(&self, what: impl std::fmt::Display) -> Refusal {
        let message = format!("{} sent an invalid response: {what}", self.base());
        Refusal::Node(Failure::failed(message))
    }
}

fn interruption() -> Failure {
    Failure::failed("interrupted")
}

impl Answers {
    fn failed(failure: Refusal) -> Self {
        Self {
            answers: Vec::new(),
            failure: Some(failure),
        }
    }
}

impl From<&str> for Call {
    fn from(sql: &str) -> Self {
        let (sql, args) = literals::lift(sql).unwrap_or_else(|| (sql.to_owned(), Vec::new()));
        Self { sql, args }
    }
}

/// A batch whose steps each wait for the one before, and the question whether a transaction is
/// open then.
fn request(baton: Option<&str>, calls: &[Call]) -> String {
    let mut out = br#"{"baton":"#.to_vec();
    match baton {
        Some(baton) => write_string(&mut out, baton),
        None => out.extend_from_slice(b"null"),
    }
    out.extend_from_slice(br#","requests":[{"type":"batch","batch":{"steps":["#);
    for (index, call) in calls.iter().enumerate() {
        match index.checked_sub(1) {
            None => out.push(b'{'),
            Some(before) => write_integer(
                &mut out,
                format_args!(r#",{{"condition":{{"type":"ok","step":{before}}},"#),
            ),
        }
        out.extend_from_slice(br#""stmt":{"sql":"#);
        write_string(&mut out, &call.sql);
        out.extend_from_slice(br#","args":["#);
        for (index, value) in call.args.iter().enumerate() {
            if index > 0 {
                out.push(b',');
            }
            write_value(&mut out, value, Dialect::Libsql);
        }
        out.extend_from_slice(b"]}}");
    }
    out.extend_from_slice(br#"]}},{"type":"get_autocommit"}]}"#);
    String::from_utf8(out).expect("the writers write UTF-8")
}

#[derive(Deserialize)]
struct WirePipeline<'a> {
    baton: Option<String>,
    #[serde(borrow)]
    results: Vec<WireResult<'a>>,
}

#[derive(Deserialize)]
struct WireResult<'a> {
    #[serde(borrow)]
    response: Option<WireResponse<'a>>,
    error: Option<WireError>,
}

#[derive(Deserialize)]
struct WireResponse<'a> {
    #[serde(borrow)]
    result: Option<WireBatch<'a>>,
    is_autocommit: Option<bool>,
}

#[derive(Deserialize)]
struct WireBatch<'a> {
    #[serde(borrow)]
    step_results: Vec<Option<WireResultSet<'a>>>,
    step_errors: Vec<Option<WireError>>,
}

#[derive(Deserialize)]
struct WireResultSet<'a> {
    cols: Vec<WireColumn>,
    #[serde(borrow)]
    rows: Vec<Vec<WireValue<'a>>>,
    affected_row_count: u64,
}

#[derive(Deserialize)]
struct WireColumn {
    name: Option<String>,
}

#[derive(Deserialize)]
struct WireError {
    message: String,
    code: Option<String>,
}

impl From<WireError> for Refusal {
    fn from(error: WireError) -> Self {
        Self::Sql {
            code: error.code.unwrap_or_default(),
            message: error.message,
        }
    }
}

impl WireResultSet<'_> {
    fn decode(&self) -> Result<Answer, String> {
        let rows = self.rows.iter();
        let rows = rows.map(|row| row.iter().map(WireValue::decode).collect());
        let columns = self.cols.iter();
        Ok(Answer {
            columns: columns
                .map(|c| c.name.clone().unwrap_or_default())
                .collect(),
            rows: rows.collect::<Result<_, _>>()?,
            changes: self.affected_row_count,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_statement_of_a_request_waits_for_the_one_before() {
        let insert = Call {
            sql: "INSERT INTO t VALUES (?, ?)".into(),
            args: vec![Value::Integer(1), Value::Null],
        };
        let body = request(Some("b"), &[Call::from("BEGIN"), insert]);
        let body: serde_json::Value = serde_json::from_str(&body).expect("JSON");
        assert_eq!(body["baton"], "b");
        let steps = &body["requests"][0]["batch"]["steps"];
        assert_eq!(steps[0], json!({"stmt": {"sql": "BEGIN", "args": []}}));
        assert_eq!(steps[1]["condition"], json!({"type": "ok", "step": 0}));
        assert_eq!(steps[1]["stmt"]["args"][1], json!({"type": "null"}));
    }
}
