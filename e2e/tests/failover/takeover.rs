//! What a takeover leaves behind: nodes with changes that the new primary does not have.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::Node;
use tidegate_e2e::client::{Client, Outcome, as_integer, integer};
use tidegate_e2e::listed::{listed, promote, run, started, stop_and_compare};
use tidegate_e2e::node::{converge, signal};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::rng::Rng;
use tidegate_e2e::sizes::{first_seed, sized};

/// Rows that are changed again and again, so that tails and what is written elsewhere meet.
const KEYS: u64 = 60;

const SETUP: [&str; 4] = [
    "CREATE TABLE item (id INTEGER PRIMARY KEY, name UNIQUE, n)",
    "CREATE TABLE event (id INTEGER PRIMARY KEY AUTOINCREMENT, what)",
    "CREATE TRIGGER seen AFTER UPDATE ON item BEGIN INSERT INTO event (what) VALUES (new.n); END",
    "CREATE TRIGGER gone AFTER DELETE ON item BEGIN DELETE FROM event WHERE id % 7 = old.id % 7; END",
];

/// One statement of a kind that needs no snapshot when it is cut off.
fn statement(rng: &mut Rng, round: u64) -> String {
    let (id, other) = (rng.below(KEYS), rng.below(KEYS));
    let n = rng.below(1_000_000);
    match rng.below(10) {
        0..=3 => format!(
            "INSERT INTO item VALUES ({id}, 'name {other}', {n}) \
             ON CONFLICT (id) DO UPDATE SET n = excluded.n"
        ),
        4 | 5 => format!("UPDATE item SET n = n + {n} WHERE id BETWEEN {id} AND {id} + 5"),
        6 => format!("UPDATE item SET name = 'round {round} {n}' WHERE id = {id}"),
        7 => format!("DELETE FROM item WHERE id = {id}"),
        8 => format!("UPDATE item SET id = id + {KEYS} WHERE id = {id}"),
        _ => format!("PRAGMA user_version = {n}"),
    }
}

/// Runs some; one that a constraint forbids is as good as any.
async fn write(node: &Node, rng: &mut Rng, round: u64) {
    for _ in 0..=rng.below(20) {
        let sql = statement(rng, round);
        node.client().execute(&sql, &[]).await;
    }
}

/// The last node hears the least and is promoted; each of the others has a tail of its own.
async fn rotate(nodes: &mut [Node], rng: &mut Rng, round: u64) -> Result<()> {
    let (primary, replicas) = nodes.split_first_mut().context("nodes")?;
    write(primary, rng, round).await;
    for replica in replicas.iter_mut().rev() {
        replica.kill()?;
        write(primary, rng, round).await;
    }
    primary.kill()?;
    let (next, others) = nodes.split_last_mut().context("nodes")?;
    next.spawn()?;
    next.wait_for("to be up", READY_LIMIT, {
        let client = next.client();
        move || {
            let client = client.clone();
            async move {
                client
                    .inspecting()
                    .execute("SELECT 1", &[])
                    .await
                    .is_acknowledged()
            }
        }
    })
    .await?;
    promote(next, &["--accept-loss", "any"]).await?;
    write(next, rng, round).await;
    for node in others.iter_mut() {
        node.spawn()?;
        if rng.percent(40) {
            // Somewhere on its way back.
            tokio::time::sleep(Duration::from_millis(rng.below(400))).await;
            node.kill()?;
            node.spawn()?;
        }
        write(next, rng, round).await;
    }
    for node in nodes.iter_mut() {
        node.wait_ready(READY_LIMIT).await?;
    }
    nodes.rotate_right(1);
    let (code, said) = converge(&nodes[0], &[]).await?;
    ensure!(code == 0, "round {round}: {said}");
    Ok(())
}

#[tokio::test]
async fn primaries_that_rotate_with_partial_tails_converge_without_a_snapshot() -> Result<()> {
    let (rounds, mut rng) = (sized(3, 3, 40), Rng::new(first_seed(1)));
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2", "n3"]).await?;
    for statement in SETUP {
        run(&nodes[0], statement).await?;
    }
    for node in &mut nodes {
        node.wait_ready(READY_LIMIT).await?;
    }
    for round in 0..rounds {
        rotate(&mut nodes, &mut rng, round).await?;
    }
    let count = |words: &str| -> usize {
        let logs = nodes.iter().map(|node| node.log().matches(words).count());
        logs.sum()
    };
    let (rejoined, snapshots) = (
        count("this node rejoined by copying the rows that differed"),
        count("a snapshot was installed"),
    );
    println!("{rounds} rounds: {rejoined} tails given up by rows, {snapshots} by snapshot");
    ensure!(
        snapshots == 0 && rejoined as u64 >= rounds,
        "{}",
        nodes[1].log_tail()
    );
    let mut all: Vec<_> = nodes.iter_mut().collect();
    stop_and_compare(&mut all)
}

const INSERT: &str = "INSERT INTO t VALUES (?)";

/// Clients that write at the same time, half of them through the replica.
const CLIENTS: i64 = 16;
/// Writes before the primary is killed.
const ANSWERED_MIN: usize = 300;

/// Writes numbers, each under a key of its own, until one is not answered. Gives the numbers
/// that were, and the one in doubt.
async fn write_until_doubt(
    client: Client,
    first: i64,
    answered: Arc<AtomicUsize>,
) -> (Vec<i64>, Option<i64>) {
    let mut done = Vec::new();
    for number in (first..).step_by(CLIENTS as usize) {
        let keyed = client.with_key(&key(number));
        match keyed.execute(INSERT, &[integer(number)]).await {
            Outcome::Acknowledged(_) => done.push(number),
            Outcome::Indeterminate(_) => return (done, Some(number)),
            Outcome::Failed(..) => return (done, None),
        }
        answered.fetch_add(1, Ordering::Relaxed);
    }
    unreachable!("numbers do not end")
}

fn key(number: i64) -> String {
    format!("write-{number}")
}

#[tokio::test]
async fn writes_in_doubt_are_sent_again_to_the_new_primary_and_happen_once() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = Vec::new();
    for mut options in listed(dir.path(), &["n1", "n2"])? {
        let ack = ["--ack", "1", "--ack-timeout", "5s"];
        options.extra.extend(ack.map(str::to_owned));
        nodes.push(Node::found(options)?);
        nodes
            .last_mut()
            .context("started")?
            .wait_ready(READY_LIMIT)
            .await?;
    }
    let [first, second] = &mut nodes[..] else {
        unreachable!("two were started");
    };
    until_taken(first, "CREATE TABLE IF NOT EXISTS t (a)").await?;
    second.wait_ready(READY_LIMIT).await?;

    let answered = Arc::new(AtomicUsize::new(0));
    let mut writers = Vec::new();
    for number in 0..CLIENTS {
        let client = if number % 2 == 0 {
            first.client()
        } else {
            second.client()
        };
        writers.push(tokio::spawn(write_until_doubt(
            client,
            number,
            answered.clone(),
        )));
    }
    first
        .wait_for("to be written to", READY_LIMIT, async || {
            answered.load(Ordering::Relaxed) >= ANSWERED_MIN
        })
        .await?;
    // What it has answered arrives, and what it has not is in doubt.
    signal(first.pid().context("it runs")?, "STOP")?;
    tokio::time::sleep(Duration::from_millis(200)).await;
    first.kill()?;
    let (mut sure, mut doubtful) = (Vec::new(), Vec::new());
    for writer in writers {
        let (done, doubt) = writer.await?;
        sure.extend(done);
        doubtful.extend(doubt);
    }
    promote(second, &["--accept-loss", "any"]).await?;
    first.spawn()?;
    first.wait_ready(READY_LIMIT).await?;
    until_taken(second, "CREATE TABLE IF NOT EXISTS taken (a)").await?;
    let survived = numbers(second).await?;
    let held = doubtful.iter().filter(|n| survived.contains(n)).count();
    // Once more to the node that leads, and once more through the other node.
    for node in [&*second, &*first] {
        for &number in &doubtful {
            let client = node.client().with_key(&key(number));
            client.execute(INSERT, &[integer(number)]).await.rows()?;
        }
    }
    println!(
        "{} answered, {} in doubt, of which {held} had taken effect",
        sure.len(),
        doubtful.len()
    );
    ensure!(doubtful.len() >= 4, "hardly anything was in doubt");
    let mut expected = [sure, doubtful].concat();
    expected.sort_unstable();
    ensure!(
        numbers(second).await? == expected,
        "something is lost or doubled"
    );
    stop_and_compare(&mut [second, first])
}

/// Runs a statement as soon as the node has a replica to wait for.
async fn until_taken(node: &mut Node, sql: &str) -> Result<()> {
    let client = node.client();
    node.wait_for("to take writes", READY_LIMIT, async || {
        client.execute(sql, &[]).await.is_acknowledged()
    })
    .await
}

async fn numbers(node: &Node) -> Result<Vec<i64>> {
    let rows = run(node, "SELECT a FROM t ORDER BY a").await?;
    let numbers = rows
        .iter()
        .map(|row| as_integer(&row[0]).context("an integer"));
    numbers.collect()
}
