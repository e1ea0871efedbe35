//! With `ack` above 0 every protocol keeps the promise: what is written through it is refused, in
//! doubt, or held by a replica.

use std::time::Duration;

use serde_json::{Value, json};
use tidegate_engine::Seq;

use crate::support::{Node, execute, integer, websocket};

/// Everything that a client can write through.
const ROUTES: [&str; 10] = [
    "pipeline v2",
    "pipeline v3",
    "batch",
    "sequence",
    "cursor",
    "v1 execute",
    "v1 batch",
    "transaction",
    "savepoint",
    "websocket",
];

async fn node() -> Node {
    let node = Node::start_with(|_, options| {
        options.ack = 1;
        options.ack_wait_max = Duration::from_millis(20);
    })
    .await;
    attach(&node, &[1]);
    // In doubt, but there.
    node.run(&["CREATE TABLE t (v)"]).await;
    node
}

fn attach(node: &Node, positions: &[u64]) {
    let engine = node.engine.upgrade().expect("it is open");
    engine.note_replicas(positions.iter().copied().map(Seq::new).collect());
}

/// Writes a row through a protocol: the answer as text.
async fn write(node: &Node, route: &str) -> String {
    let sql = "INSERT INTO t VALUES (1)";
    let step = json!({"steps": [{"stmt": {"sql": sql}}]});
    let batch = json!({"type": "batch", "batch": step});
    let sequence = |sql: &str| json!({"type": "sequence", "sql": sql});
    let body = |request: Value| json!({"baton": null, "requests": [request, {"type": "close"}]});
    let (path, body) = match route {
        "pipeline v2" => ("/v2/pipeline", body(execute(sql))),
        "pipeline v3" => ("/v3/pipeline", body(execute(sql))),
        "batch" => ("/v3/pipeline", body(batch)),
        "sequence" => ("/v3/pipeline", body(sequence(sql))),
        "transaction" => {
            let script = format!("BEGIN; {sql}; COMMIT");
            ("/v3/pipeline", body(sequence(&script)))
        }
        "savepoint" => {
            let script = format!("SAVEPOINT a; {sql}; RELEASE a");
            ("/v3/pipeline", body(sequence(&script)))
        }
        "cursor" => ("/v3/cursor", json!({"batch": step})),
        "v1 execute" => ("/v1/execute", json!({"stmt": {"sql": sql}})),
        "v1 batch" => ("/v1/batch", json!({"batch": step})),
        "websocket" => return websocket_answer(node, sql).await,
        other => panic!("no route {other}"),
    };
    node.post(path, body).await.2
}

async fn rows(node: &Node) -> Value {
    node.value("SELECT count(*) FROM t").await
}

#[tokio::test(flavor = "multi_thread")]
async fn no_listener_answers_a_write_before_a_replica_holds_it() {
    let node = node().await;
    for route in ROUTES {
        attach(&node, &[]);
        let before = rows(&node).await;
        let answer = write(&node, route).await;
        assert!(
            answer.contains("TIDEGATE_NOT_ENOUGH_REPLICAS"),
            "{route}: {answer}"
        );
        assert_eq!(rows(&node).await, before, "{route}: nothing was run");
    }
    let mut stored = 0;
    for route in ROUTES {
        attach(&node, &[1]);
        let answer = write(&node, route).await;
        assert!(
            answer.contains("TIDEGATE_INDETERMINATE"),
            "{route}: {answer}"
        );
        stored += 1;
        assert_eq!(rows(&node).await, integer(stored), "{route}: it was run");
    }
    attach(&node, &[u64::MAX - 1]);
    for route in ROUTES {
        let answer = write(&node, route).await;
        assert!(!answer.contains("TIDEGATE_"), "{route}: {answer}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn too_few_replicas_are_a_reason_to_try_again() {
    let node = node().await;
    attach(&node, &[]);
    let body = json!({"stmt": {"sql": "INSERT INTO t VALUES (1)"}});
    let (status, headers, text) = node.post("/v1/execute", body).await;
    assert_eq!(status, 503, "{text}");
    assert!(headers.contains_key("retry-after"));
    attach(&node, &[1]);
    let body = json!({"stmt": {"sql": "INSERT INTO t VALUES (1)"}});
    let (status, headers, text) = node.post("/v1/execute", body).await;
    assert_eq!(status, 504, "{text}");
    assert!(!headers.contains_key("retry-after"));
}

/// One statement in `hrana3`: the text of its answer.
async fn websocket_answer(node: &Node, sql: &str) -> String {
    websocket::answer(&mut websocket::begin(node, sql).await).await
}
