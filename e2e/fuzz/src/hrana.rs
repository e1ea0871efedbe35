//! Hrana requests: what is taken is exact, looks only back, and stays in its bounds.

use tidegate_engine::Value;
use tidegate_front::hrana::Dialect;
use tidegate_front::hrana::condition::Condition;
use tidegate_front::hrana::request::{
    BATCH_STEPS_MAX, Batch, CursorRequest, PIPELINE_REQUESTS_MAX, Pipeline, Request, Sql, Statement,
};
use tidegate_front::hrana::value::{write_string, write_value};

/// Parses a body as each kind of request.
pub fn run(data: &[u8]) {
    if let Ok(pipeline) = Pipeline::parse(data) {
        check_pipeline(&pipeline);
    }
    if let Ok(cursor) = CursorRequest::parse(data) {
        check_batch(&cursor.batch);
    }
    if let Ok(statement) = Statement::parse_v1(data) {
        check_statement(&statement);
    }
    if let Ok(batch) = Batch::parse_v1(data) {
        check_batch(&batch);
    }
}

fn check_pipeline(pipeline: &Pipeline) {
    assert!(pipeline.requests.len() <= PIPELINE_REQUESTS_MAX);
    let last = pipeline.requests.len().saturating_sub(1);
    for (at, request) in pipeline.requests.iter().enumerate() {
        match request {
            Request::Execute(statement) => check_statement(statement),
            Request::Batch(batch) => check_batch(batch),
            Request::Close => assert_eq!(at, last, "something comes after the end"),
            _ => {}
        }
    }
}

/// A condition that looks forward would be found only when half of the batch has run; and
/// every condition has a value, whatever became of the steps before.
fn check_batch(batch: &Batch) {
    assert!(batch.steps.len() <= BATCH_STEPS_MAX);
    for (own, step) in batch.steps.iter().enumerate() {
        check_statement(&step.statement);
        if let Some(condition) = &step.condition {
            assert!(looks_back(condition, own), "{condition:?} of step {own}");
            for succeeded in [false, true] {
                condition.holds(&vec![succeeded; own], succeeded);
            }
        }
    }
}

fn looks_back(condition: &Condition, own: usize) -> bool {
    match condition {
        Condition::Ok(step) | Condition::Error(step) => *step < own,
        Condition::Not(inner) => looks_back(inner, own),
        Condition::And(all) | Condition::Or(all) => all.iter().all(|c| looks_back(c, own)),
        Condition::IsAutocommit => true,
    }
}

/// Written down again and read once more, a statement is the same to the last bit.
fn check_statement(statement: &Statement) {
    let mut json = br#"{"stmt":{"#.to_vec();
    match &statement.sql {
        Sql::Text(text) => {
            json.extend_from_slice(br#""sql":"#);
            write_string(&mut json, text);
        }
        Sql::Stored(id) => json.extend_from_slice(format!("\"sql_id\":{id}").as_bytes()),
    }
    json.extend_from_slice(br#","args":["#);
    for (at, value) in statement.args.iter().enumerate() {
        comma(&mut json, at);
        write_value(&mut json, value, Dialect::Libsql);
    }
    json.extend_from_slice(br#"],"named_args":["#);
    for (at, (name, value)) in statement.named_args.iter().enumerate() {
        comma(&mut json, at);
        json.extend_from_slice(br#"{"name":"#);
        write_string(&mut json, name);
        json.extend_from_slice(br#","value":"#);
        write_value(&mut json, value, Dialect::Libsql);
        json.push(b'}');
    }
    json.extend_from_slice(format!("],\"want_rows\":{}}}}}", statement.want_rows).as_bytes());
    let again = Statement::parse_v1(&json);
    let again = again.unwrap_or_else(|error| panic!("{}: {error}", String::from_utf8_lossy(&json)));
    assert_eq!(again.sql, statement.sql);
    assert_eq!(again.want_rows, statement.want_rows);
    assert_eq!(bits(&again), bits(statement));
}

fn comma(json: &mut Vec<u8>, at: usize) {
    if at > 0 {
        json.push(b',');
    }
}

/// Names and values in a form whose equality is that of bits: `-0.0` is not `0.0`.
fn bits(statement: &Statement) -> Vec<(&str, String)> {
    let positional = statement.args.iter().map(|value| ("", value));
    let named = statement
        .named_args
        .iter()
        .map(|(name, value)| (name.as_str(), value));
    positional
        .chain(named)
        .map(|(name, value)| (name, exact(value)))
        .collect()
}

fn exact(value: &Value) -> String {
    match value {
        Value::Real(number) => format!("{:016x}", number.to_bits()),
        other => format!("{other:?}"),
    }
}
