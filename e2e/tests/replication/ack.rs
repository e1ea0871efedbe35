//! `ack = 1`: what was answered is on the replica's disk, whatever becomes of the primary.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tidegate_e2e::Pair;
use tidegate_e2e::checker::{self, Stored};
use tidegate_e2e::client::{Client, Outcome, integer};
use tidegate_e2e::fleet::Fleet;
use tidegate_e2e::node::signal;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::proxy::{Conditions, Proxy};
use tidegate_e2e::rng::Rng;
use tidegate_e2e::sizes::seeds;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::workload::{self, Ledgers, Mix, Plan};

/// Times a primary is killed.
const ROUNDS: u64 = 4;
/// What makes writes wait for the replica.
const MORE: [&str; 4] = ["--ack", "1", "--ack-timeout", "5s"];
/// Requests under way when it is.
const IN_FLIGHT_MIN: usize = 8;
/// No client waits longer than this.
const HANG_LIMIT: Duration = Duration::from_secs(40);

/// A pair whose writes wait for the replica.
async fn pair(statements: &[String], ack_timeout: &str) -> Result<Pair> {
    let more = ["--ack", "1", "--ack-timeout", ack_timeout];
    let mut pair = Pair::start(&[], &more).await?;
    until_taken(&mut pair).await?;
    for statement in statements {
        let client = pair.primary.client();
        let is_done = async || client.execute(statement, &[]).await.is_acknowledged();
        pair.primary
            .wait_for(statement, READY_LIMIT, is_done)
            .await?;
    }
    Ok(pair)
}

/// Waits until the primary has a replica to wait for.
async fn until_taken(pair: &mut Pair) -> Result<()> {
    let client = pair.primary.client();
    pair.primary
        .wait_for("to have a replica", READY_LIMIT, async || {
            in_sync(&client).await.is_ok_and(|count| count == 1)
        })
        .await
}

async fn in_sync(client: &Client) -> Result<u64> {
    let (_, text) = client.health("/metrics").await?;
    let mut lines = text.lines();
    let count = lines.find_map(|line| line.strip_prefix("tidegate_in_sync_replicas "));
    let count: f64 = count.context("no such metric")?.parse()?;
    Ok(count as u64)
}

fn code(outcome: &Outcome) -> &str {
    match outcome {
        Outcome::Acknowledged(_) => "",
        Outcome::Indeterminate(_) => "TIDEGATE_INDETERMINATE",
        Outcome::Failed(code, _) => code,
    }
}

/// One write, which must not hang.
async fn insert(client: &Client, id: i64) -> Outcome {
    let started = Instant::now();
    let outcome = client
        .execute("INSERT INTO t VALUES (?, 'a')", &[integer(id)])
        .await;
    assert!(started.elapsed() < HANG_LIMIT, "{outcome:?}");
    outcome
}

/// Writes until the code is the one wanted; gives the ids of everything that was not refused.
async fn write_until(
    client: &Client,
    ids: &mut std::ops::RangeFrom<i64>,
    wanted: &str,
) -> Vec<i64> {
    let wait = Wait::new(format!("{wanted:?}"));
    let mut ran = Vec::new();
    for id in ids {
        let outcome = insert(client, id).await;
        if !matches!(outcome, Outcome::Failed(..)) {
            ran.push(id);
        }
        if code(&outcome) == wanted {
            return ran;
        }
        wait.check()
            .unwrap_or_else(|expired| panic!("{expired}: {outcome:?}"));
    }
    unreachable!("ids do not end")
}

#[tokio::test]
async fn a_primary_killed_at_random_has_answered_nothing_that_the_replica_lacks() -> Result<()> {
    for round in seeds(0, ROUNDS) {
        kill_under_load(round).await?;
    }
    Ok(())
}

/// Kills the primary while many wait for an answer, and judges what is left without it. In
/// every other round its network dies a moment before it does.
async fn kill_under_load(round: u64) -> Result<()> {
    let mut proxy = None;
    let started = Pair::start_by_way_of(&[], &MORE, async |options| {
        let started = Proxy::start(options.ports[1]).await?;
        let url = started.url();
        proxy = Some(started);
        Ok(url)
    });
    let mut pair = started.await?;
    let proxy = proxy.context("started with the pair")?;
    until_taken(&mut pair).await?;
    pair.execute(&workload::setup()).await?;
    let loses_link = round % 2 == 1;
    let fleet = Fleet::new(vec![pair.primary.client(), pair.replica.client()]);
    // Clients of the replica count too: their writes are forwarded. On a dead link they would
    // hold the write lock, and nothing would be written that could be lost.
    if loses_link {
        fleet.write_to_the_first_only();
    }
    let ledgers = Ledgers::new(fleet.started());
    let load = {
        let (fleet, ledgers) = (fleet.clone(), ledgers.clone());
        tokio::spawn(async move { workload::run(&fleet, &ledgers, plan(round)).await })
    };
    let goal = 300 + Rng::new(round).below(900);
    pair.primary
        .wait_for("to be written to", READY_LIMIT, async || {
            fleet.statements() >= goal && fleet.in_flight(0) >= IN_FLIGHT_MIN
        })
        .await?;
    if loses_link {
        proxy.set(Conditions::silent());
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    pair.primary.kill()?;
    proxy.set(Conditions::loud());
    fleet.stop();
    load.await?;
    // What the replica holds now is all that there is without the primary.
    ensure!(pair.replica.stop()? == Some(0));
    let stored = Stored::copy_of(&pair.replica.options().data_dir)?;
    println!("round {round}: {:?}", fleet.tally());
    for report in checker::judge(&ledgers, &stored)? {
        ensure!(report.wrong == 0, "round {round}: {report:#?}");
    }
    ensure!(fleet.tally().acknowledged > 100, "it was hardly used");
    Ok(())
}

fn plan(seed: u64) -> Plan {
    Plan {
        workers: 16,
        statements: u64::MAX,
        seed,
        mix: Mix {
            blobs: 1,
            reads: 4,
            ..Mix::default()
        },
    }
}

#[tokio::test]
async fn a_frozen_replica_makes_writes_indeterminate_then_refused_and_all_heals() -> Result<()> {
    let create = "CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, v)".to_owned();
    let mut pair = pair(&[create], "500ms").await?;
    let client = pair.primary.client();
    let mut ids = 1..;
    write_until(&client, &mut ids, "").await;
    let replica = pair.replica.pid().context("it runs")?;
    signal(replica, "STOP")?;
    let mut ran = write_until(&client, &mut ids, "TIDEGATE_INDETERMINATE").await;
    // Nothing is heard any more: the link is given up, and with it all doubt.
    ran.extend(write_until(&client, &mut ids, "TIDEGATE_NOT_ENOUGH_REPLICAS").await);
    ensure!(in_sync(&client).await? == 0);
    let refused = ids.start;
    ensure!(code(&insert(&client, refused).await) == "TIDEGATE_NOT_ENOUGH_REPLICAS");
    let reads = client.execute("SELECT count(*) FROM t", &[]).await.rows()?;
    signal(replica, "CONT")?;
    let mut ids = refused + 1..;
    write_until(&client, &mut ids, "").await;
    // What was in doubt is there, and what was refused is not.
    let found = pair.replica.client();
    let query = "SELECT count(*) FROM t";
    pair.wait_same(query, READY_LIMIT).await?;
    for id in ran {
        let query = "SELECT count(*) FROM t WHERE id = ?";
        let rows = found.execute(query, &[integer(id)]).await.rows()?;
        ensure!(rows == [[integer(1)]], "{id} was run");
    }
    let query = "SELECT count(*) FROM t WHERE id = ?";
    let rows = found.execute(query, &[integer(refused)]).await.rows()?;
    ensure!(rows == [[integer(0)]], "{refused} was refused");
    ensure!(reads.len() == 1, "reads went on");
    pair.stop_and_compare()
}

#[tokio::test]
async fn writes_under_way_are_answered_when_the_primary_is_stopped() -> Result<()> {
    let create = "CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, v)".to_owned();
    let mut pair = pair(&[create], "10s").await?;
    let clients: Vec<_> = (0..16)
        .map(|client| {
            let node = pair.primary.client();
            tokio::spawn(async move {
                let mut outcomes = Vec::new();
                for id in client * 100_000.. {
                    let outcome = insert(&node, id).await;
                    let ended = !outcome.is_acknowledged();
                    outcomes.push((id, outcome));
                    if ended {
                        break;
                    }
                }
                outcomes
            })
        })
        .collect();
    let probe = pair.primary.client();
    pair.primary
        .wait_for("to be written to", READY_LIMIT, async || {
            let count = probe.execute("SELECT count(*) >= 500 FROM t", &[]).await;
            count.rows().is_ok_and(|rows| rows == [[integer(1)]])
        })
        .await?;
    ensure!(pair.primary.stop()? == Some(0));
    ensure!(pair.replica.stop()? == Some(0));
    let stored = Stored::copy_of(&pair.replica.options().data_dir)?;
    let stored: std::collections::BTreeSet<i64> = stored
        .rows("SELECT id FROM t", |row| row.get(0))?
        .into_iter()
        .collect();
    for client in clients {
        for (id, outcome) in client.await? {
            match outcome {
                Outcome::Acknowledged(_) => ensure!(stored.contains(&id), "{id} is lost"),
                Outcome::Failed(..) => ensure!(!stored.contains(&id), "{id} failed: {outcome:?}"),
                // A connection that the stopping node closes says nothing; a wait that it
                // gives up says so, and an ordered stop gives none up.
                Outcome::Indeterminate(text) => ensure!(!text.contains("cluster.ack"), "{text}"),
            }
        }
    }
    Ok(())
}
