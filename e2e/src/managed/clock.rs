//! A number that only rises: the node that speaks as the primary shows no older one than was answered.
//!
//! It is written through every node. Each write raises it, and counts only if its answer says that
//! it did: then replicas hold it, and every later primary must. A reader notes first what was
//! answered until then. Replicas may lag, so two kinds of reads are judged: those in a transaction
//! that may write, because only a primary runs these; and plain ones of a node that says before and
//! after that it leads in one and the same epoch.
//!
//! The answers also tell for how long nobody could write.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Result;
use tokio::task::JoinHandle;

use crate::client::{Client, Outcome, as_integer, integer};
use crate::waiting::in_time;

/// Pause between writes through one node, and between looks at it.
const PERIOD: Duration = Duration::from_millis(5);
/// A write through a node that does not answer is given up; the next one may find it well.
const PATIENCE: Duration = Duration::from_secs(2);

const RAISE: &str = "UPDATE clock SET tick = ? WHERE tick < ? RETURNING tick";
const READ: &str = "SELECT tick FROM clock";

/// The running clock, and those who look at it.
pub(super) struct Clock {
    tasks: Vec<JoinHandle<()>>,
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    issued: AtomicI64,
    /// The highest that was answered.
    answered: AtomicI64,
    /// When each answer came.
    answers: Mutex<Vec<Instant>>,
    judged: AtomicU64,
    stale: Mutex<Vec<String>>,
}

impl Clock {
    /// Begins to write through all of these nodes, and to read from those that lead unless answered
    /// writes may be lost.
    pub(super) fn start(nodes: Vec<(String, Client)>, is_read: bool) -> Self {
        let (shared, mut tasks) = (Arc::new(Shared::default()), Vec::new());
        for (name, client) in nodes {
            let hurried = client.with_patience(PATIENCE);
            tasks.push(tokio::spawn(write(hurried, shared.clone())));
            if !is_read {
                continue;
            }
            let plain = look(name.clone(), client.clone(), shared.clone(), read_plainly);
            tasks.push(tokio::spawn(plain));
            let certain = look(name, client, shared.clone(), read_as_primary);
            tasks.push(tokio::spawn(certain));
        }
        Self { tasks, shared }
    }

    /// Waits for so many more writes.
    pub(super) async fn wait_for(&self, writes: usize) -> Result<()> {
        let goal = lock(&self.shared.answers).len() + writes;
        let reached = async {
            while lock(&self.shared.answers).len() < goal {
                tokio::time::sleep(PERIOD).await;
            }
        };
        Ok(in_time("a node that takes writes", reached).await?)
    }

    /// The longest time without a write since the last one before `moment`.
    pub(super) fn longest_pause(&self, moment: Instant) -> Duration {
        longest_pause(&lock(&self.shared.answers), moment)
    }

    /// Ends. How many reads were judged, and what was wrong with some.
    pub(super) fn stop(self) -> (u64, Vec<String>) {
        self.tasks.iter().for_each(JoinHandle::abort);
        let judged = self.shared.judged.load(Ordering::SeqCst);
        (judged, std::mem::take(&mut lock(&self.shared.stale)))
    }
}

async fn write(client: Client, shared: Arc<Shared>) {
    loop {
        let tick = shared.issued.fetch_add(1, Ordering::SeqCst) + 1;
        let outcome = client.execute(RAISE, &[integer(tick), integer(tick)]).await;
        // Without a row another write was faster, and its own answer counts.
        if matches!(outcome, Outcome::Acknowledged(rows) if !rows.is_empty()) {
            shared.answered.fetch_max(tick, Ordering::SeqCst);
            lock(&shared.answers).push(Instant::now());
        }
        tokio::time::sleep(PERIOD).await;
    }
}

async fn look(
    name: String,
    client: Client,
    shared: Arc<Shared>,
    read: impl AsyncFn(&Client) -> Option<i64>,
) {
    loop {
        tokio::time::sleep(PERIOD).await;
        if reign(&client).await.is_none() {
            continue;
        }
        let least = shared.answered.load(Ordering::SeqCst);
        let Some(shown) = read(&client).await else {
            continue;
        };
        shared.judged.fetch_add(1, Ordering::SeqCst);
        if shown < least {
            let what = format!("{name} led and showed {shown}, but {least} was answered before");
            lock(&shared.stale).push(what);
        }
    }
}

/// Only a primary answers this.
async fn read_as_primary(client: &Client) -> Option<i64> {
    let statements = ["BEGIN IMMEDIATE", READ, "COMMIT"].map(|sql| (sql, &[][..]));
    let outcomes = client.pipeline(&statements).await;
    let [begun, shown, ended] = <[Outcome; 3]>::try_from(outcomes).ok()?;
    let is_whole = begun.is_acknowledged() && ended.is_acknowledged();
    tick_of(shown).filter(|_| is_whole)
}

/// A replica answers this too, so it counts if the node led all the time.
async fn read_plainly(client: &Client) -> Option<i64> {
    let before = reign(client).await?;
    let shown = tick_of(client.execute(READ, &[]).await)?;
    (reign(client).await? == before).then_some(shown)
}

fn tick_of(outcome: Outcome) -> Option<i64> {
    as_integer(outcome.rows().ok()?.first()?.first()?)
}

/// The epoch in which this node says that it leads.
async fn reign(client: &Client) -> Option<u64> {
    let status = client.health_json("/status").await.ok()?;
    status["epoch"]
        .as_u64()
        .filter(|_| status["role"] == "primary")
}

fn longest_pause(answers: &[Instant], moment: Instant) -> Duration {
    let before = answers.partition_point(|at| *at < moment);
    let since = &answers[before.saturating_sub(1)..];
    let pauses = since.windows(2).map(|pair| pair[1] - pair[0]);
    pauses.max().unwrap_or_default()
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_that_began_before_the_fault_counts_whole_and_earlier_ones_do_not() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let answers = [at(0), at(900), at(910), at(1_500), at(1_510)];
        assert_eq!(longest_pause(&answers, at(915)).as_millis(), 590);
        assert_eq!(longest_pause(&answers, at(5)).as_millis(), 900);
        assert_eq!(longest_pause(&answers, at(1_600)).as_millis(), 0);
    }
}
