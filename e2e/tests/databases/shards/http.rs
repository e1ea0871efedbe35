//! HTTP and WebSockets through a node of another shard.

use std::cell::Cell;

use anyhow::{Context, Result, ensure};
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use tidegate_e2e::client::Client;
use tidegate_e2e::{certs, tokens};

use super::{Shards, shard_order};
use crate::socket::Socket;
use crate::{LIMIT, eventually, number, run};

const INSERT: &str = "INSERT INTO t (v) VALUES ('row')";
const LEVEL: &str = "PRAGMA tidegate_freshness";
const COUNT: &str = "SELECT count(*) FROM t";

fn url(client: &Client, path: &str) -> String {
    format!("{}{path}", client.url().trim_end_matches('/'))
}

/// A GET, or a POST of this body. The response is not read.
async fn request(
    client: &Client,
    path: &str,
    token: Option<&str>,
    body: Option<Value>,
) -> Result<reqwest::Response> {
    let http = tidegate_e2e::client::plain_http().timeout(LIMIT).build()?;
    let mut request = match body {
        Some(body) => http.post(url(client, path)).json(&body),
        None => http.get(url(client, path)),
    };
    if let Some(token) = token {
        request = request.bearer_auth(token);
    }
    Ok(request.send().await?)
}

async fn read_until(feed: &mut reqwest::Response, part: &str) -> Result<String> {
    let mut text = String::new();
    while !text.contains(part) {
        text += &String::from_utf8_lossy(
            &feed
                .chunk()
                .await?
                .with_context(|| format!("no {part} in {text}"))?,
        );
    }
    Ok(text)
}

/// A body that each of Hrana's routes takes.
fn hrana(sql: &str) -> Value {
    let stmt = json!({"sql": sql});
    json!({"requests": [{"type": "execute", "stmt": stmt}], "stmt": stmt, "batch": {"steps": [{"stmt": stmt}]}})
}

/// Runs a statement on the stream of a baton, and gives the next.
async fn resume(client: &Client, baton: Value, sql: &str) -> Result<Value> {
    let mut body = hrana(sql);
    body["baton"] = baton;
    let (_, answer) = client.post("/v3/pipeline", &body).await?;
    ensure!(
        answer["results"][0]["type"] == "ok",
        "{sql} at {}: {answer}",
        client.url()
    );
    Ok(answer["baton"].clone())
}

#[track_caller]
fn fails<T>(outcome: Result<T>, part: &str) {
    let error = format!("{:#}", outcome.err().expect(part));
    assert!(error.contains(part), "no {part} in {error}");
}

/// A client of `shop` at each node.
fn everywhere(shards: &Shards) -> Vec<Client> {
    let nodes = shards.all.iter().flat_map(|it| &it.nodes);
    nodes.map(|it| it.client().in_database("shop")).collect()
}

/// Of one of two shards, ordered through the other.
async fn switch_over(shards: &Shards, shard: usize) -> Result<()> {
    let cluster = &shards.all[shard];
    let old = cluster.primary().await?;
    let to = json!({"to": cluster.nodes[(old + 1) % 3].options().id});
    let path = format!("/shard/s{}/admin/v1/switchover", shard + 1);
    let (status, answer) = shards.primary(1 - shard).await?.post(&path, &to).await?;
    ensure!(status == 200, "{answer}");
    cluster
        .wait_in_sync(cluster.successor(Some(old)).await?, 3)
        .await?;
    Ok(())
}

async fn check_routes(entry: &Client, reader: &str) -> Result<()> {
    let (select, insert) = (|| Some(hrana("SELECT v FROM t")), || Some(hrana(INSERT)));
    let mut cases = vec![
        ("/db/shop/status", None, 200, "\"s2"),
        ("/db/shop/admin/v1/activity", None, 200, ""),
        ("/db/shop/admin/v1/compact", Some(json!({})), 403, "admin"),
        ("/v1/namespaces/shop/stats", None, 200, "storage_bytes_used"),
        ("/db/shop/ui/api/session", Some(json!({})), 200, "\"s2a\""),
        (
            "/db/shop/ui/api/nodes/s2b/report",
            Some(json!({})),
            200,
            "\"s2b\"",
        ),
        ("/db/shop/ui/api/nodes/s1b/read", select(), 200, "\"row\""),
        (
            "/db/shop/fresh/linearizable/v2/pipeline",
            Some(hrana(LEVEL)),
            200,
            "linearizable",
        ),
        ("/db/shoe/v2/pipeline", select(), 404, "UNKNOWN_DATABASE"),
        ("/db/blog/v2/pipeline", select(), 403, "FORBIDDEN"),
        ("/v1/namespaces/blog/stats", None, 403, "FORBIDDEN"),
        ("/shard/s2/status", None, 403, "admin"),
        ("/db/shop/v2/pipeline", insert(), 200, "FORBIDDEN"),
        ("/db/shop/v1/execute", insert(), 403, "FORBIDDEN"),
    ];
    let routes = [
        "v1/execute",
        "v1/batch",
        "v2/pipeline",
        "v3/pipeline",
        "v3/cursor",
    ]
    .map(|it| format!("/db/shop/{it}"));
    cases.extend(
        routes
            .iter()
            .map(|path| (path.as_str(), select(), 200, "\"row\"")),
    );
    let mut socket = Socket::open(
        &entry.in_database("shop").with_freshness("5s"),
        Some(reader),
    )
    .await?;
    ensure!(socket.run(LEVEL).await?.contains("5000ms"));
    let of_admin = [
        ("/shard/s2/status", None, 200, "\"s2a\""),
        ("/shard/s1/db/shop/v2/pipeline", select(), 200, "\"row\""),
        ("/shard/s2/ui/api/session", Some(json!({})), 200, "\"s2a\""),
        ("/shard/s9/status", None, 400, "no shard"),
        ("/shard/s2", None, 400, "must follow"),
        ("/shard/s2/shard/s1/status", None, 400, "at most one"),
        ("/db/shop/admin/v1/copy", None, 200, ""),
        ("/db/shop/admin/v1/compact", None, 404, "no compaction"),
    ];
    for (token, cases) in [(Some(reader), cases), (None, of_admin.into())] {
        for (path, body, status, part) in cases {
            let response = request(entry, path, token, body).await?;
            let (found, text) = (response.status(), response.text().await?);
            ensure!(
                found == status && text.contains(part),
                "{path}: {found} {text}"
            );
        }
    }
    Ok(())
}

#[tokio::test]
async fn every_route_is_forwarded_over_tls_with_the_rights_of_its_token() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("tokens").display().to_string();
    let admin = tokens::create(&file, "boss", "admin").await?;
    let without_reader = std::fs::read_to_string(&file)?;
    let reader = tokens::create(&file, "reader", "read").await?;
    std::fs::write(
        &file,
        format!(
            "{} db=sho*,default\n",
            std::fs::read_to_string(&file)?.trim_end()
        ),
    )?;
    let tls = certs::flags(&certs::certificates(dir.path(), &["*"]).await?.join("all"));
    let mut flags = vec!["--tokens-file", &file, "--auth-mode=prefer"];
    flags.extend(tls.iter().map(String::as_str));
    let shards = Shards::start(&flags).await?;
    run(&shards.create("shop", 1).await?, INSERT).await?;
    let entry = shards.primary(0).await?;
    check_routes(&entry, &reader).await?;

    // A transaction finds its node through any other.
    let shop = entry.in_database("shop");
    let mut baton = resume(&shop, Value::Null, "BEGIN IMMEDIATE").await?;
    for client in everywhere(&shards) {
        baton = resume(&client, baton, INSERT).await?;
    }
    fails(
        resume(&shop.with_token(&reader), baton.clone(), "COMMIT").await,
        "STREAM_NOT_FOUND",
    );
    resume(&shop, baton, "COMMIT").await?;
    for _ in 0..2 {
        run(&shop.with_key("once"), INSERT).await?;
    }
    assert_eq!(number(&shop, COUNT).await?, 8);

    // A response that nobody reads holds up no other.
    let unread = request(
        &shop,
        "/v3/cursor",
        None,
        Some(hrana("SELECT zeroblob(1000000) FROM t")),
    )
    .await?;
    let long = "x".repeat(300_000);
    let echo = format!("SELECT '{long}'");
    assert_eq!(run(&shop, &echo).await?[0][0]["value"], long);
    assert!(unread.bytes().await?.len() > 10_000_000);

    fails(
        Socket::open(&entry.in_database("blog"), Some(&reader)).await,
        "FORBIDDEN",
    );
    fails(
        Socket::open(&entry.in_database("shoe"), Some(&reader)).await,
        "UNKNOWN_DATABASE",
    );
    let mut socket = Socket::open(&shop, Some(&admin)).await?;
    let mut feed = request(&shop, "/v1/changes", Some(&reader), None).await?;
    socket.run(INSERT).await?;
    read_until(&mut feed, "event: put").await?;
    socket.say(json!({"type": "hello", "jwt": reader})).await?;
    fails(socket.run(INSERT).await, "FORBIDDEN");
    assert!(socket.run(&echo).await?.contains(&long));
    std::fs::write(&file, without_reader)?;
    read_until(&mut feed, "UNAUTHENTICATED").await?;
    fails(socket.run(COUNT).await, "UNAUTHENTICATED");
    Ok(())
}

#[tokio::test]
async fn moves_and_switchovers_fail_no_request_and_streams_resume() -> Result<()> {
    // The first move waits until the idle transactions have timed out.
    let shards = Shards::start(&["--transaction-idle=5s"]).await?;
    let shop = shards.create("shop", 0).await?;
    let clients = everywhere(&shards);
    let mut open = Vec::new();
    for client in &clients {
        let mut feed = request(client, "/v1/changes", None, None).await?;
        let events = read_until(&mut feed, "event: position").await?;
        let position = events
            .lines()
            .find_map(|it| it.strip_prefix("id: "))
            .context("a position")?
            .to_owned();
        let batons = [
            resume(client, Value::Null, "SELECT 1").await?,
            resume(client, Value::Null, "BEGIN").await?,
        ];
        open.push((
            client,
            feed,
            position,
            Socket::open(client, None).await?,
            batons,
        ));
    }
    run(&shards.relocate("shop", 1).await?, INSERT).await?;
    for (client, mut feed, position, mut socket, [idle, begun]) in open {
        read_until(&mut feed, "TIDEGATE_NOT_READY").await?;
        let mut feed =
            request(client, &format!("/v1/changes?since={position}"), None, None).await?;
        assert!(!read_until(&mut feed, "event: put").await?.contains("reset"));
        fails(socket.hear().await, "connect again");
        Socket::open(client, None).await?.run(COUNT).await?;
        resume(client, idle, COUNT).await?;
        fails(resume(client, begun, INSERT).await, "STREAM_LOST");
    }

    let (rows, is_done) = (Cell::new(1), Cell::new(false));
    let write = async |client: &Client| {
        let mut baton = Value::Null;
        while !is_done.get() {
            for sql in [INSERT, COUNT, "BEGIN IMMEDIATE", INSERT, "COMMIT"] {
                baton = resume(client, baton, sql).await?;
            }
            rows.set(rows.get() + 2);
        }
        anyhow::Ok(())
    };
    let disturb = async {
        for shard in [0, 1] {
            shards.relocate("shop", shard).await?;
            switch_over(&shards, shard).await?;
        }
        is_done.set(true);
        Ok(())
    };
    tokio::try_join!(try_join_all(clients.iter().map(write)), disturb)
        .with_context(|| shards.logs())?;
    assert_eq!(number(&shop, COUNT).await?, rows.get());
    Ok(())
}

#[tokio::test]
async fn a_database_keeps_its_own_epochs_on_a_shard_that_has_had_more() -> Result<()> {
    let shards = Shards::start(&[]).await?;
    shards.create("shop", 0).await?;
    for _ in 0..3 {
        // It is refused until the target has attached to the primary of the last one.
        eventually(async || switch_over(&shards, 1).await).await?;
    }
    let (_, position) = shards.relocate("shop", 1).await?.execute_at(INSERT).await;
    let position = position.context("a position")?;
    assert_eq!(position.split(':').nth(1), Some("2"));
    let http = tidegate_e2e::client::plain_http().build()?;
    for client in everywhere(&shards) {
        run(&client, INSERT).await?;
        let asked = http.post(url(&client, "/v3/pipeline")).json(&hrana(COUNT));
        let asked = asked.header("tidegate-position", position.replace(":2:", ":3:"));
        let answer = asked.send().await?.text().await?;
        assert!(answer.contains("in epoch 2"), "{}: {answer}", client.url());
    }
    Ok(())
}

#[tokio::test]
async fn default_is_the_first_shards_and_a_silent_shard_gives_honest_errors() -> Result<()> {
    let (mut shards, mut early) = (Shards::start(&[]).await?, Vec::new());
    let (first, third) = (
        shards.primary(0).await?,
        shards.cluster("s3".into(), &[]).await?,
    );
    for node in &third.nodes {
        early.push((
            Socket::open(&node.client(), None).await?,
            resume(&node.client(), Value::Null, "BEGIN").await?,
        ));
    }
    shard_order(
        &first,
        "add",
        json!({"name": "s3", "url": third.nodes[0].options().peer_url()}),
    )
    .await?;
    run(&first, "CREATE TABLE t (id INTEGER PRIMARY KEY, v)").await?;
    for (node, (mut socket, baton)) in third.nodes.iter().zip(early) {
        fails(socket.hear().await, "connect again");
        let client = node.client();
        fails(
            resume(&client, baton, "CREATE TABLE own (v)").await,
            "STREAM_LOST",
        );
        let mut feed = request(&client, "/v1/changes", None, None).await?;
        run(&client, INSERT).await?;
        Socket::open(&client, None).await?.run(INSERT).await?;
        let local = format!("unix:{}/local.sock", node.options().data_dir.display());
        tidegate_e2e::node::tidegate(&["sql", &local, "-c", INSERT], LIMIT).await?;
        read_until(&mut feed, "event: put").await?;
    }
    assert_eq!(number(&first, COUNT).await?, 9);

    let (owned, entry) = (shards.create("shop", 1).await?, third.nodes[0].client());
    shards.create("blog", 1).await?;
    let shop = entry.in_database("shop");
    run(&shop, INSERT).await?;
    for node in &mut shards.all[0].nodes {
        node.kill()?;
    }
    run(&owned, INSERT).await?;
    let mut socket = Socket::open(&shop, None).await?;
    run(&shop, INSERT).await?;

    let (owner, patient) = (shards.all[1].primary().await?, entry.with_patience(LIMIT));
    shards.all[1].freeze(owner, true)?;
    let (body, shop) = (hrana(INSERT), patient.in_database("shop"));
    let paths = [
        "/db/blog/v2/pipeline",
        "/db/none/v2/pipeline",
        "/v2/pipeline",
    ];
    let (sent, said, uncached) = tokio::join!(
        shop.post("/v2/pipeline", &body),
        socket.run(INSERT),
        try_join_all(paths.map(|it| patient.post(it, &body)))
    );
    shards.all[1].freeze(owner, false)?;
    assert_eq!(sent?.1["code"], "TIDEGATE_INDETERMINATE");
    fails(said, "TIDEGATE_INDETERMINATE");
    for (status, answer) in uncached? {
        assert_eq!(status, 503, "{answer}");
        let advice = answer["message"].to_string().matches("try again").count();
        assert_eq!(advice, 1, "{answer}");
    }
    let rows = eventually(async || number(&shop, COUNT).await).await?;
    assert!((3..=5).contains(&rows), "{rows}");
    Ok(())
}

#[tokio::test]
async fn a_node_that_joins_a_later_shard_never_reads_its_own_default() -> Result<()> {
    let mut shards = Shards::start(&[]).await?;
    let first = shards.primary(0).await?;
    run(&first, "CREATE TABLE t (v)").await?;
    let second = &mut shards.all[1];
    let primary = second.primary().await?;
    let (wiped, others) = ((primary + 1) % 3, [primary, (primary + 2) % 3]);
    second.nodes[wiped].kill()?;
    std::fs::remove_dir_all(&second.nodes[wiped].options().data_dir)?;
    others.iter().try_for_each(|at| second.freeze(*at, true))?;
    second.nodes[wiped].spawn()?;
    let client = second.nodes[wiped].client();
    eventually(async || client.get("/version").await).await?;
    // The read waits for the node's data.
    let (read, thawed) = tokio::join!(client.execute(COUNT, &[]), async {
        tokio::time::sleep(std::time::Duration::from_millis(300)).await;
        others.iter().try_for_each(|at| second.freeze(*at, false))
    });
    thawed?;
    ensure!(!format!("{read:?}").contains("no such table"), "{read:?}");
    eventually(async || number(&client, COUNT).await.map(drop)).await
}
