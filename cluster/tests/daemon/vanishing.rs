//! A client that goes away while its query runs: the query stops, whatever protocol it came through.
//!
//! The node has no time limit that could help.

use std::time::Duration;

use serde_json::json;
use tidegate_testing::waiting::in_time;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::support::{Node, execute, websocket};

const ENDLESS: &str =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";

async fn connect(node: &Node) -> TcpStream {
    let address = node.url.strip_prefix("http://").expect("an address");
    TcpStream::connect(address).await.expect("connects")
}

/// Waits until the query runs, lets its client vanish and waits until it has stopped.
async fn vanish(node: &Node, client: TcpStream, route: &str) {
    let until_running = async |reads: u64| {
        while node.engine.upgrade().expect("open").stats().open_reads != reads {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    until_running(1).await;
    drop(client);
    in_time("the query to stop", until_running(0))
        .await
        .expect(route);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_query_of_a_vanished_client_stops_behind_each_http_route() {
    let node = Node::start().await;
    let stmt = json!({"sql": ENDLESS});
    let batch = json!({"steps": [{"stmt": stmt}]});
    for (path, body) in [
        ("/v2/pipeline", json!({"requests": [execute(ENDLESS)]})),
        (
            "/v3/pipeline",
            json!({"requests": [{"type": "batch", "batch": batch}]}),
        ),
        ("/v3/cursor", json!({"batch": batch})),
        ("/v1/execute", json!({"stmt": stmt})),
        ("/v1/batch", json!({"batch": batch})),
    ] {
        let mut client = connect(&node).await;
        let body = body.to_string();
        let request = format!(
            "POST {path} HTTP/1.1\r\nhost: node\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        client.write_all(request.as_bytes()).await.expect("writes");
        vanish(&node, client, path).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_only_stays_does_not_keep_the_database_open() {
    let node = Node::start().await;
    let mut idle = websocket::begin(&node, "SELECT 1").await;
    websocket::answer(&mut idle).await;
    let mut slow = connect(&node).await;
    let rows = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 30) \
                SELECT randomblob(1000000) FROM n";
    let body = json!({"batch": {"steps": [{"stmt": {"sql": rows}}]}}).to_string();
    let length = body.len();
    let request =
        format!("POST /v3/cursor HTTP/1.1\r\nhost: node\r\ncontent-length: {length}\r\n\r\n{body}");
    slow.write_all(request.as_bytes()).await.expect("writes");
    slow.read_exact(&mut [0; 64]).await.expect("it begins");
    node.close_database().await;
    drop((idle, slow));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_query_of_a_vanished_websocket_stops_too() {
    let node = Node::start().await;
    let client = websocket::begin(&node, ENDLESS).await;
    vanish(&node, client, "WebSocket").await;
}
