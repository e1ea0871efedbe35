//! Row locks, table locks and named locks: their holders are named, listed and killed.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::in_time;

use super::{PATIENT, QUERY, get, kill, listed, pair, server, start, sum, waiting_for};
use crate::{Server, Wire, error};

const ADD_TWO: &str = "UPDATE n SET v = v + 2 WHERE id = 1";

/// A concurrent session that has run these statements.
async fn session(server: &Server, statements: &str) -> Result<Wire> {
    let mut wire = server.login().await?;
    wire.run("SET tidegate_transactions = concurrent").await?;
    for sql in statements.split("; ") {
        wire.run(sql).await?;
    }
    Ok(wire)
}

fn names(answer: &[u8], number: u16, holder: &Value) -> Result<()> {
    let (said, id) = (String::from_utf8_lossy(answer), &holder["id"]);
    let name = format!("held by session {id} (client 127.0.0.1, ");
    ensure!(
        error(answer)? == number && said.contains(&name),
        "not {id}: {said}"
    );
    Ok(())
}

#[tokio::test]
async fn the_error_for_a_lock_names_its_holder() -> Result<()> {
    let server = server(&["--permit-wait=300ms", PATIENT[3], PATIENT[4], PATIENT[5]]).await?;
    let (mut holder, mut other) = (server.login().await?, server.login().await?);
    let id = String::from_utf8(holder.values(b"SELECT CONNECTION_ID()").await?.remove(0))?;
    holder.run("BEGIN").await?;
    holder.run("UPDATE n SET v = 1 WHERE id = 1").await?;
    let answer = other.ask("UPDATE n SET v = 2 WHERE id = 1").await?;
    let said = String::from_utf8_lossy(&answer);
    let name = format!("session {id} (client 127.0.0.1, idle in transaction)");
    ensure!(error(&answer)? == 1205 && said.contains(&name), "{said}");
    Ok(())
}

#[tokio::test]
async fn errors_for_rows_name_the_present_holder_also_through_a_replica() -> Result<()> {
    const FIRST: &str = "UPDATE n SET v = 1 WHERE id = 1";
    let (primary, replica) = pair().await?;
    let client = primary.client();
    // The holder gets a forwarded session that has served another client.
    session(&replica, "BEGIN; DELETE FROM n WHERE id = 9; COMMIT").await?;
    let mut first = session(&replica, &format!("BEGIN; {FIRST}")).await?;
    let holder = listed(&client, "idle in transaction", "UPDATE").await?;
    let mut second = session(&replica, "SET innodb_lock_wait_timeout = 1; BEGIN").await?;
    for sql in ["SELECT v FROM n WHERE id = 1 FOR UPDATE NOWAIT", ADD_TWO] {
        names(&second.ask(sql).await?, 1205, &holder)?;
    }
    second.run("SET innodb_lock_wait_timeout = 600").await?;
    second.run("DELETE FROM n WHERE id = 2").await?;
    first.run("SET innodb_lock_wait_timeout = 600").await?;
    first
        .send(QUERY, b"UPDATE n SET v = 1 WHERE id = 2")
        .await?;
    waiting_for(&client, "", "row 2 of table \"n\"").await?;
    names(&second.ask(ADD_TWO).await?, 1213, &holder)?;
    ensure!(first.read().await?[0] == 0);
    Ok(())
}

#[tokio::test]
async fn the_holder_of_any_lock_is_listed_and_a_kill_frees_it_on_either_node() -> Result<()> {
    const NAME: &str = "DO GET_LOCK('job', 600)";
    let (primary, replica) = pair().await?;
    let (far, near) = (primary.client(), replica.node.client());
    for (holding, state, waiting, lock) in [
        (
            "BEGIN; UPDATE n SET v = 100 WHERE id = 1",
            "idle in transaction",
            ADD_TWO,
            "row 1 of table \"n\"",
        ),
        (
            "LOCK TABLES n WRITE",
            "idle with locks",
            ADD_TWO,
            "table \"n\"",
        ),
        (NAME, "idle with locks", NAME, "the lock named \"job\""),
    ] {
        for is_on_primary in [true, false] {
            let mut holder = session(&replica, holding).await?;
            let id = String::from_utf8(holder.values(b"SELECT CONNECTION_ID()").await?.remove(0))?;
            let mut waiter = session(&replica, "SET innodb_lock_wait_timeout = 600").await?;
            waiter.send(QUERY, waiting.as_bytes()).await?;
            let blocked = waiting_for(&far, "", lock).await?;
            let there = listed(&far, state, "").await?;
            ensure!(
                blocked["blocked_by"] == there["id"],
                "{blocked} behind {there}"
            );
            let blocker = &get(&far, "/status").await?["blocker"];
            ensure!(
                blocker["session"] == there["id"] && blocker["waiting"] == 1,
                "{blocker}"
            );
            match is_on_primary {
                true => kill(&far, &there, "session").await?,
                false => kill(&near, &json!({"id": id.parse::<u32>()?}), "session").await?,
            }
            let answer = in_time("an answer", waiter.read()).await;
            ensure!(answer.context("it still waits")??[0] == 0, "{holding}");
            // It must not go on as if it had the lock.
            let next = holder.ask("UPDATE n SET v = 100 WHERE id = 2").await;
            ensure!(!next.is_ok_and(|answer| answer[0] == 0), "{holding}");
            waiter.run("DO RELEASE_ALL_LOCKS()").await?;
        }
    }
    ensure!(sum(&primary).await? == 8);
    Ok(())
}

#[tokio::test]
async fn status_top_and_processlist_name_a_suspended_holder() -> Result<()> {
    let server = server(&PATIENT).await?;
    let client = server.node.client();
    let _holder = session(&server, "BEGIN; UPDATE n SET v = 100 WHERE id = 1").await?;
    let id = listed(&client, "idle in transaction", "UPDATE").await?["id"].clone();
    let waiter = start(&client, ADD_TWO);
    waiting_for(&client, "", "row 1 of table \"n\"").await?;
    // `status` leaves out shorter waits.
    tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    for (command, expected) in [
        (
            "status",
            format!("1 behind session {id} (idle in transaction)"),
        ),
        (
            "top",
            format!("Session {id} holds a lock; 1 waiting for it"),
        ),
    ] {
        let (_, shown) = tidegate(&[command, &client.url()], READY_LIMIT).await?;
        ensure!(shown.contains(&expected), "{shown}");
    }
    let mut operator = server.login().await?;
    let rows = operator.rows("SHOW PROCESSLIST").await?;
    let waits = format!("waiting for lock held by {id}");
    ensure!(
        rows.contains("idle in transaction") && rows.contains(&waits),
        "{rows}"
    );
    operator.run(&format!("KILL {id}")).await?;
    waiter.await?.rows()?;
    ensure!(sum(&server.node).await? == 2);
    Ok(())
}
