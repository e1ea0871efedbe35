//! The routes of embedded replicas: their settings, their way to the primary, and their tokens.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use reqwest::{RequestBuilder, Response};
use serde_json::{Value, json};
use tidegate_e2e::client::Client;
use tidegate_e2e::embedded::long_poll_behind;
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::Pair;
use tidegate_e2e::pushing::CREATE_MARKERS;
use tidegate_e2e::tokens;
use tokio::task::JoinHandle;

use crate::shards::Shards;
use crate::{LIMIT, create, eventually, listed, number, order, pair, run};

const ON: &str = "--sync-enabled=true";
const TABLE: &str = "CREATE TABLE t (id INTEGER PRIMARY KEY, v)";
const INSERT: &str = "INSERT INTO t (v) VALUES ('row')";

fn request(client: &Client, method: &str, path: &str) -> Result<RequestBuilder> {
    let http = tidegate_e2e::client::plain_http().timeout(LIMIT).build()?;
    Ok(http.request(
        method.parse()?,
        format!("{}{path}", client.url().trim_end_matches('/')),
    ))
}

async fn expect(client: &Client, path: &str, status: u16, part: &str) -> Result<Value> {
    let (found, text) = client.get(path).await?;
    ensure!(
        found == status && text.contains(part),
        "{path} at {}: {found} {text}",
        client.url()
    );
    Ok(serde_json::from_str(&text)?)
}

async fn generation(client: &Client) -> Result<u64> {
    expect(client, "/info", 200, "").await?["current_generation"]
        .as_u64()
        .context("a generation")
}

async fn command(words: &str) -> Result<String> {
    let (code, said) = tidegate(&Vec::from_iter(words.split(' ')), LIMIT).await?;
    ensure!(code == 0, "{words}: {said}");
    Ok(said)
}

/// Pulls everything, and then waits for a change for as long as the primary allows.
async fn long_poll(client: &Client, token: &str) -> Result<JoinHandle<reqwest::Result<Response>>> {
    let pull = || anyhow::Ok(request(client, "POST", "//pull-updates")?.bearer_auth(token));
    let all = pull()?.send().await?.error_for_status()?.bytes().await?;
    let body = long_poll_behind(&all)?;
    let poll = tokio::spawn(pull()?.body(body).send());
    tokio::time::sleep(Duration::from_millis(300)).await;
    ensure!(!poll.is_finished(), "{:?}", poll.await);
    Ok(poll)
}

#[tokio::test]
async fn sync_is_off_until_it_is_turned_on_and_the_setting_outlasts_a_restore() -> Result<()> {
    let archive = tidegate_e2e::scratch()?;
    let pair = pair(&[&format!("--backup-to={}", archive.path().display())]).await?;
    let (entry, primary) = (pair.replica.client(), pair.primary.client());
    let shop = create(&entry, "shop").await?;
    expect(&entry, "/info", 400, "TIDEGATE_SYNC_ENABLED").await?;
    expect(&shop, "/info", 400, "db set shop --sync").await?;
    ensure!(!pair.primary.options().data_dir.join("mirrors").exists());

    let at = shop.execute_at(INSERT).await.1;
    command(&format!("db set shop --sync --url {}", entry.url())).await?;
    let first = generation(&shop).await?;
    let by_header = request(&entry, "GET", "//info")?.header("x-namespace", "shop");
    ensure!(by_header.send().await?.json::<Value>().await?["current_generation"] == first);
    let poll = long_poll(&shop, "").await?;
    let status = command(&format!("status {}", primary.url())).await?;
    ensure!(status.contains("mirror of shop"), "{status}");
    ensure!(
        primary
            .health("/metrics")
            .await?
            .1
            .contains("tidegate_sync_builds_total 1")
    );

    order(&entry, "restore", json!({"name": "shop", "at": at})).await?;
    ensure!(poll.await??.status().is_client_error());
    ensure!(listed(&entry, "shop").await?["sync"] == true);
    expect(&shop, &format!("/sync/{first}/1/129"), 409, "delete it").await?;

    let poll = long_poll(&shop, "").await?;
    command(&format!("db set shop --no-sync --url {}", entry.url())).await?;
    ensure!(poll.await??.text().await?.contains("are off"));
    Ok(())
}

#[tokio::test]
async fn a_replica_passes_on_lengths_and_breaks_and_no_client_holds_up_a_stop() -> Result<()> {
    let mut pair = Pair::start(&[TABLE.to_owned()], &[ON]).await?;
    let (entry, primary) = (pair.replica.client(), pair.primary.client());
    // More than the buffers on the way hold.
    for _ in 0..24 {
        run(&primary, "INSERT INTO t (v) VALUES (zeroblob(1000000))").await?;
    }
    let current = generation(&entry).await?;
    let end = expect(&entry, &format!("//sync/{current}/1/129"), 400, "").await?;
    ensure!(end == json!({"generation": current}));
    let export = async |at: &Client| {
        anyhow::Ok(
            request(at, "GET", &format!("/export/{current}"))?
                .send()
                .await?,
        )
    };
    let (file, forwarded) = (
        export(&primary).await?.bytes().await?,
        export(&entry).await?,
    );
    ensure!(forwarded.content_length() == Some(file.len() as u64));
    ensure!(forwarded.bytes().await? == file);

    let stalled = [export(&entry).await?, export(&primary).await?];
    let poll = long_poll(&primary, "").await?;
    pair.primary.stop_in_order()?;
    ensure!(!pair.primary.log().contains("requests were aborted"));
    ensure!(poll.await??.status() == 503);
    for download in stalled {
        ensure!(download.bytes().await.is_err());
    }
    Ok(())
}

#[tokio::test]
async fn a_long_poll_outlasts_a_switchover_and_a_failover() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &["--lease=3s", ON]).await?;
    cluster.wait_ready().await?;
    let first = cluster.primary().await?;
    cluster.wait_in_sync(first, 3).await?;
    let (entry, next) = (cluster.nodes[first].client(), (first + 1) % 3);
    let poll = long_poll(&entry, "").await?;
    let to = json!({"to": format!("n{}", next + 1)});
    ensure!(entry.post("/admin/v1/switchover", &to).await?.0 == 200);
    poll.await??.error_for_status()?;
    cluster.wait_in_sync(next, 3).await?;
    let poll = long_poll(&entry, "").await?;
    cluster.nodes[next].kill()?;
    poll.await??.error_for_status()?;
    Ok(())
}

#[tokio::test]
async fn a_token_counts_for_its_databases_and_until_it_is_revoked() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("tokens").display().to_string();
    let admin = tokens::create(&file, "admin", "admin").await?;
    let said = command(&format!(
        "token create reader --role read --database shop --database default --file {file}"
    ))
    .await?;
    let reader = said
        .lines()
        .find(|it| it.starts_with("tgt_"))
        .context("a token")?;
    let pair = Pair::start(&[], &[ON, "--tokens-file", &file]).await?;
    let (admin, entry) = (
        pair.primary.client().with_token(&admin),
        pair.replica.client().with_token(reader),
    );
    order(&admin, "enable", json!({})).await?;
    let shop = create(&admin, "shop").await?;
    generation(&create(&admin, "secret").await?).await?;
    eventually(async || generation(&entry.in_database("shop")).await).await?;
    expect(&entry, "/db/secret/info", 403, "not valid").await?;
    expect(&pair.replica.client(), "//info", 401, "").await?;
    let status = expect(
        &pair.primary.client().with_token(reader),
        "/status",
        200,
        "shop",
    )
    .await?;
    ensure!(
        !status.to_string().contains("secret")
            && !admin.health("/status").await?.1.contains("secret")
    );

    let poll = long_poll(&entry.in_database("shop"), reader).await?;
    command(&format!("token revoke reader --file {file}")).await?;
    eventually(async || expect(&entry, "/db/shop/info", 401, "").await).await?;
    run(&shop, INSERT).await?;
    ensure!(poll.await??.status() == 401);
    Ok(())
}

#[tokio::test]
async fn the_role_write_may_create_the_table_of_a_push_and_no_other() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("tokens").display().to_string();
    let writer = tokens::create(&file, "writer", "write").await?;
    let reader = tokens::create(&file, "reader", "read").await?;
    let pair = Pair::start(&[], &[ON, "--tokens-file", &file]).await?;
    let (insert, other) = (
        "INSERT INTO turso_sync_last_change_id VALUES (hex(randomblob(8)), 0, 1)",
        CREATE_MARKERS.replace("pull_gen", "other"),
    );
    let mut generations = Vec::new();
    for node in [&pair.replica, &pair.primary, &pair.replica] {
        ensure!(
            run(&node.client().with_token(&reader), CREATE_MARKERS)
                .await
                .is_err()
        );
        let mut steps = vec![json!({"stmt": {"sql": "BEGIN IMMEDIATE"}})];
        let within = json!({"type": "not", "cond": {"type": "is_autocommit"}});
        steps.extend(
            [CREATE_MARKERS, &other, insert, "COMMIT"]
                .map(|sql| json!({"stmt": {"sql": sql}, "condition": within})),
        );
        let (client, push) = (
            node.client().with_token(&writer),
            json!({"requests": [{"type": "batch", "batch": {"steps": steps}}]}),
        );
        let (_, answer) = client.post("//v2/pipeline", &push).await?;
        let errors = &answer["results"][0]["response"]["result"]["step_errors"];
        let codes = Vec::from_iter((0..5).map(|at| errors[at]["code"].as_str()));
        ensure!(
            codes == [None, None, Some("TIDEGATE_FORBIDDEN"), None, None],
            "{answer}"
        );
        generations.push(generation(&client).await?);
    }
    ensure!(
        generations[0] == generations[2],
        "a push has replaced the mirror"
    );
    ensure!(
        number(
            &pair.primary.client().with_token(&reader),
            "SELECT count(*) FROM turso_sync_last_change_id"
        )
        .await?
            == 3
    );
    Ok(())
}

#[tokio::test]
async fn long_polls_at_every_node_follow_a_move() -> Result<()> {
    let shards = Shards::start(&[ON]).await?;
    shards.create("shop", 0).await?;
    let first = shards.all[0].nodes[0].client();
    order(&first, "set", json!({"name": "shop", "sync": true})).await?;
    for to in [1, 0] {
        let mut polls = Vec::new();
        for node in shards.all.iter().flat_map(|it| &it.nodes) {
            ensure!(generation(&node.client()).await? == generation(&first).await?);
            polls.push(long_poll(&node.client().in_database("shop"), "").await?);
        }
        run(&shards.relocate("shop", to).await?, INSERT).await?;
        for poll in polls {
            let answer = poll.await??;
            ensure!(answer.status() == 200, "{}", answer.text().await?);
            ensure!(answer.bytes().await?.len() > 4096);
        }
        ensure!(listed(&first, "shop").await?["sync"] == true);
    }
    Ok(())
}
