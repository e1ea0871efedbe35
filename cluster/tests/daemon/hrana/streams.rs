//! Streams: batons, cursors, and what becomes of a stream whose client goes away.

use std::time::Duration;

use serde_json::{Value, json};

use crate::support::{Node, execute, integer};

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_lives_across_requests_by_its_baton_which_is_good_once() {
    let node = Node::start().await;
    node.run(&["CREATE TABLE t (x)"]).await;
    let begun = node
        .pipeline(
            &Value::Null,
            json!([execute("BEGIN"), execute("INSERT INTO t VALUES (1)")]),
        )
        .await;
    let first = begun["baton"].clone();
    assert_eq!(node.value("SELECT count(*) FROM t").await, integer(0));
    let next = node
        .pipeline(&first, json!([{"type": "get_autocommit"}]))
        .await;
    assert_eq!(next["results"][0]["response"]["is_autocommit"], false);
    let body = json!({"baton": first, "requests": [execute("COMMIT")]});
    let (status, used) = node.json("/v3/pipeline", body).await;
    assert_eq!((status, &used["code"]), (404, &json!("STREAM_NOT_FOUND")));
    let ended = node
        .pipeline(
            &next["baton"],
            json!([execute("COMMIT"), {"type": "close"}]),
        )
        .await;
    assert_eq!(ended["baton"], Value::Null);
    assert_eq!(node.value("SELECT count(*) FROM t").await, integer(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_baton_says_why_its_stream_is_gone() {
    let node = Node::start_with(|config, _| {
        config.http.stream_idle = Duration::ZERO;
    })
    .await;
    let opened = node.pipeline(&Value::Null, json!([execute("BEGIN")])).await;
    let body = json!({"baton": opened["baton"], "requests": [execute("SELECT 1")]});
    let (status, reply) = node.json("/v3/pipeline", body).await;
    assert_eq!((status, &reply["code"]), (410, &json!("STREAM_EXPIRED")));
    let opened = node.pipeline(&Value::Null, json!([execute("BEGIN")])).await;
    node.status.send_modify(|status| status.epoch = 2);
    let body = json!({"baton": opened["baton"], "requests": []});
    let (status, reply) = node.json("/v3/pipeline", body).await;
    assert_eq!((status, &reply["code"]), (410, &json!("STREAM_LOST")));
    let body = json!({"baton": "made up", "requests": []});
    let (status, reply) = node.json("/v3/pipeline", body).await;
    assert_eq!((status, &reply["code"]), (404, &json!("STREAM_NOT_FOUND")));
    assert!(reply["error"].is_string() && reply["message"].is_string());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_outlasts_the_news_of_its_own_epoch_only() {
    let node = Node::start().await;
    node.run(&["CREATE TABLE t (v)"]).await;
    let engine = node.engine.upgrade().expect("open");
    let begin = json!([execute("BEGIN"), execute("INSERT INTO t VALUES (1)")]);
    let commit = async |begun: &Value| {
        let body = json!({"baton": begun["baton"], "requests": [execute("COMMIT")]});
        node.json("/v3/pipeline", body).await
    };

    engine.set_epoch(2);
    let begun = node.pipeline(&Value::Null, begin.clone()).await;
    node.status.send_modify(|status| status.epoch = 2);
    let (_, reply) = commit(&begun).await;
    assert_eq!(reply["results"][0]["type"], "ok", "{reply}");

    let begun = node.pipeline(&Value::Null, begin).await;
    node.status.send_modify(|status| status.epoch = 3);
    for _ in 0..2 {
        let (status, reply) = commit(&begun).await;
        assert_eq!((status, &reply["code"]), (410, &json!("STREAM_LOST")));
        engine.set_epoch(3);
    }
    assert_eq!(node.value("SELECT count(*) FROM t").await, integer(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_that_may_have_committed_is_not_called_undone() {
    const UNKNOWN: &str = "TIDEGATE_INDETERMINATE";
    const INSERT: &str = "INSERT INTO t VALUES (1)";
    // A second node of the same name is to a baton what the first is after a restart.
    let (node, restarted) = (Node::start().await, Node::start().await);
    node.run(&["CREATE TABLE t (v)"]).await;
    for (opening, resent, code) in [
        ("BEGIN", &["COMMIT"][..], UNKNOWN),
        ("BEGIN", &[INSERT, "/* done */ end"], UNKNOWN),
        ("BEGIN", &["ROLLBACK", INSERT], UNKNOWN),
        ("SAVEPOINT s", &["RELEASE s"], UNKNOWN),
        ("CREATE TEMP TABLE own (v)", &[INSERT], UNKNOWN),
        ("BEGIN", &[INSERT, "SELECT 1"], "STREAM_LOST"),
        ("BEGIN", &["ROLLBACK"], "STREAM_LOST"),
    ] {
        let opened = node.pipeline(&Value::Null, json!([execute(opening)])).await;
        let mut requests: Vec<_> = resent.iter().copied().map(execute).collect();
        let cursor = json!({"baton": opened["baton"], "batch": {"steps": requests}});
        requests.push(json!({"type": "close"}));
        let pipeline = json!({"baton": opened["baton"], "requests": requests});
        assert_eq!(node.json("/v3/pipeline", pipeline.clone()).await.0, 200);
        node.status.send_modify(|status| status.epoch += 1);
        for asked in [&node, &restarted] {
            for (path, body) in [("/v3/pipeline", &pipeline), ("/v3/cursor", &cursor)] {
                let (_, reply) = asked.json(path, body.clone()).await;
                assert_eq!(reply["code"], code, "{resent:?} at {path}");
                assert_eq!(reply["retryable"], code != UNKNOWN);
            }
        }
    }
    assert_eq!(node.value("SELECT count(*) FROM t").await, integer(3));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cursor_gives_lines_and_its_baton_goes_on_in_a_pipeline() {
    let node = Node::start().await;
    let batch = json!({"steps": [
        {"stmt": {"sql": "BEGIN"}},
        {"stmt": {"sql": "SELECT 'a' UNION ALL SELECT char(0x2028)"}},
        {"stmt": {"sql": "SELECT 1"}, "condition": {"type": "is_autocommit"}},
        {"stmt": {"sql": "SELECT * FROM nowhere"}},
    ]});
    let (status, headers, text) = node.post("/v3/cursor", json!({"batch": batch})).await;
    assert_eq!(status, 200, "{text}");
    assert!(
        headers.contains_key("content-length"),
        "a small body leaves in one write"
    );
    assert!(!text.contains('\u{2028}'), "clients split lines there");
    let lines: Vec<Value> = text
        .lines()
        .map(|l| serde_json::from_str(l).expect("JSON"))
        .collect();
    let kinds: Vec<&str> = lines[1..]
        .iter()
        .map(|l| l["type"].as_str().expect("a type"))
        .collect();
    let expected = [
        "step_begin",
        "step_end",
        "step_begin",
        "row",
        "row",
        "step_end",
        "step_error",
        "replication_index",
    ];
    assert_eq!(kinds, expected);
    assert_eq!(lines[7]["step"], 3);
    let next = node
        .pipeline(&lines[0]["baton"], json!([{"type": "get_autocommit"}]))
        .await;
    assert_eq!(next["results"][0]["response"]["is_autocommit"], false);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_cursor_is_streamed_and_whole() {
    let node = Node::start().await;
    let sql = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000) \
               SELECT i, 'some text to fill the line' FROM n";
    let body = json!({"batch": {"steps": [{"stmt": {"sql": sql}}]}});
    let (_, headers, text) = node.post("/v3/cursor", body).await;
    assert!(!headers.contains_key("content-length"));
    assert_eq!(
        text.lines()
            .filter(|l| l.starts_with(r#"{"type":"row""#))
            .count(),
        50_000
    );
    assert!(text.ends_with("}\n") && text.contains(r#"{"type":"replication_index""#));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stream_is_not_idle_while_its_client_reads_the_answer() {
    // Any time is too long for an idle stream here.
    let node = Node::start_with(|config, _| config.http.stream_idle = Duration::ZERO).await;
    let stmt = json!({"sql": "SELECT zeroblob(30000000)"});
    let request = node.http.post(format!("{}/v3/cursor", node.url));
    let request = request.body(json!({"batch": {"steps": [{"stmt": stmt}]}}).to_string());
    let mut answer = request.send().await.expect("an answer");
    let begin = answer.chunk().await.expect("arrives").expect("a body");
    let head = begin.split(|byte| *byte == b'\n').next().expect("a line");
    let head: Value = serde_json::from_slice(head).expect("JSON");
    // The rest waits in the socket; the batch has run as soon as its stream is there.
    let body = json!({"baton": head["baton"], "requests": []});
    let (status, reply) = loop {
        match node.json("/v3/pipeline", body.clone()).await {
            (404, _) => tokio::task::yield_now().await,
            answered => break answered,
        }
    };
    assert_eq!(status, 200, "{reply}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_vanishes_in_mid_request_takes_its_transaction_along() {
    let node = Node::start().await;
    node.run(&["CREATE TABLE t (x)"]).await;
    let endless =
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";
    let body = json!({"requests": [
        execute("BEGIN IMMEDIATE"), execute("INSERT INTO t VALUES (1)"), execute(endless)]});
    let request = node
        .http
        .post(format!("{}/v3/pipeline", node.url))
        .body(body.to_string());
    // The client gives up; its socket closes.
    let given_up = request.timeout(Duration::from_millis(300)).send().await;
    assert!(given_up.expect_err("endless").is_timeout());
    // This waits for the write lock that the transaction held.
    let results = node.run(&["INSERT INTO t VALUES (2)"]).await;
    assert_eq!(results[0]["type"], "ok", "{}", results[0]);
    assert_eq!(node.value("SELECT sum(x) FROM t").await, integer(2));
}

#[tokio::test(flavor = "multi_thread")]
async fn when_no_stream_can_be_kept_a_stateless_one_is_closed_and_a_transaction_is_told() {
    let node = Node::start_with(|config, _| config.http.streams_max = 1).await;
    let first = node.pipeline(&Value::Null, json!([execute("BEGIN")])).await;
    assert!(first["baton"].is_string());
    let second = node
        .pipeline(&Value::Null, json!([execute("SELECT 1")]))
        .await;
    assert_eq!(second["baton"], Value::Null);
    // What was committed before the transaction is answered, and its end is told.
    let requests = json!([execute("CREATE TABLE t (v)"), execute("BEGIN")]);
    let third = node.pipeline(&Value::Null, requests).await;
    assert_eq!(third["results"][0]["type"], "ok", "{third}");
    let insert = execute("INSERT INTO t VALUES (1)");
    let body = json!({"baton": third["baton"], "requests": [insert]});
    let (status, reply) = node.json("/v3/pipeline", body).await;
    assert_eq!((status, &reply["code"]), (410, &json!("STREAM_EXPIRED")));
    assert_eq!(node.value("SELECT count(*) FROM t").await, integer(0));
    node.pipeline(&first["baton"], json!([{"type": "close"}]))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stream_that_held_nothing_goes_on_after_a_pause_and_a_restart() {
    let node = Node::start_with(|config, _| {
        config.http.stream_idle = Duration::ZERO;
    })
    .await;
    let opened = node
        .pipeline(
            &Value::Null,
            json!([
                execute("CREATE TABLE t (x)"),
                execute("INSERT INTO t VALUES (1)")
            ]),
        )
        .await;
    let asked = json!([execute("SELECT last_insert_rowid()")]);
    let later = node.pipeline(&opened["baton"], asked.clone()).await;
    let value = |reply: &Value| reply["results"][0]["response"]["result"]["rows"][0][0].clone();
    assert_eq!(value(&later), integer(1), "{later}");
    // Another epoch stands for another process, or another node behind a proxy.
    node.status.send_modify(|status| status.epoch = 2);
    let after = node.pipeline(&later["baton"], asked.clone()).await;
    assert_eq!(value(&after), integer(1), "{after}");
    // So it does after a cursor, whose baton is known at its end when the answer is short.
    let cursor = async |baton: &Value, sqls: &[&str]| {
        let steps: Vec<Value> = sqls
            .iter()
            .map(|sql| json!({"stmt": {"sql": sql}}))
            .collect();
        let body = json!({"baton": baton, "batch": {"steps": steps}});
        let lines = node.post("/v3/cursor", body).await.2;
        node.status.send_modify(|status| status.epoch += 1);
        let head = lines.lines().next().unwrap_or_default();
        serde_json::from_str::<Value>(head).expect("JSON")["baton"].clone()
    };
    let insert = "INSERT INTO t VALUES (2)";
    let baton = cursor(&after["baton"], &["BEGIN", insert, "COMMIT"]).await;
    let after = node.pipeline(&baton, asked.clone()).await;
    assert_eq!(value(&after), integer(2), "{after}");
    // The baton of a longer one is given before: what it does not know it does not make up.
    let long = "SELECT hex(zeroblob(40000))";
    let baton = cursor(&after["baton"], &[insert, long]).await;
    let after = node.pipeline(&baton, asked.clone()).await;
    assert_eq!(
        after["results"][0]["error"]["code"], "STREAM_LOST",
        "{after}"
    );
    let insert = json!([execute("INSERT INTO t VALUES (3)")]);
    let after = node.pipeline(&after["baton"], insert).await;
    let after = node.pipeline(&after["baton"], asked).await;
    assert_eq!(value(&after), integer(4), "{after}");
    // A setting travels in the baton.
    let baton = cursor(&Value::Null, &["PRAGMA foreign_keys = OFF"]).await;
    let after = node
        .pipeline(&baton, json!([execute("PRAGMA foreign_keys")]))
        .await;
    assert_eq!(value(&after), integer(0), "{after}");
    // With a text or a transaction there is something to tell.
    for state in [
        execute("BEGIN"),
        json!({"type": "store_sql", "sql_id": 1, "sql": "SELECT 1"}),
    ] {
        let held = node.pipeline(&Value::Null, json!([state])).await;
        node.status.send_modify(|status| status.epoch += 1);
        let body = json!({"baton": held["baton"], "requests": [execute("SELECT 1")]});
        let (status, reply) = node.json("/v3/pipeline", body).await;
        assert_eq!((status, &reply["code"]), (410, &json!("STREAM_LOST")));
    }
}
