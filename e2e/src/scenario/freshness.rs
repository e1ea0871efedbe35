//! How old is what a ready node shows?
//!
//! A condition on committed states cannot tell: an old state was committed too. So a clock
//! ticks in the database. Its row is written on the primary, and every node that says it is
//! ready must show a tick that is young enough.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::task::JoinHandle;

use crate::client::{Client, as_integer, integer};

/// A replica is ready up to 5 s behind, and beyond that for 2 s, as far as it knows; the rest is
/// for the way that its knowledge takes over a bad cable.
pub const AGE_MAX: Duration = Duration::from_secs(9);
/// Pause between ticks, and between looks at a node.
const PERIOD: Duration = Duration::from_millis(100);

/// The table with the clock.
pub(crate) const SETUP: [&str; 2] = [
    "CREATE TABLE clock (id INTEGER PRIMARY KEY, tick INTEGER NOT NULL)",
    "INSERT INTO clock VALUES (1, 0)",
];

/// A running clock, and those who look at it.
pub(super) struct Freshness {
    tasks: Vec<JoinHandle<()>>,
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    /// Acknowledged ticks, with the time at which that was known.
    ticks: Mutex<Vec<(Instant, i64)>>,
    /// What was too old.
    stale: Mutex<Vec<String>>,
}

impl Freshness {
    /// Ticks on the first node, looks at all.
    pub(super) fn watch(nodes: Vec<(String, Client)>) -> Self {
        let shared = Arc::new(Shared::default());
        let mut tasks = vec![tokio::spawn(tick(nodes[0].1.clone(), shared.clone()))];
        for (name, client) in nodes {
            tasks.push(tokio::spawn(look(name, client, shared.clone())));
        }
        Self { tasks, shared }
    }

    /// Ends, and tells each time that a ready node showed something too old.
    pub(super) fn stop(self) -> Vec<String> {
        self.tasks.iter().for_each(JoinHandle::abort);
        std::mem::take(&mut lock(&self.shared.stale))
    }
}

async fn tick(primary: Client, shared: Arc<Shared>) {
    for tick in 1..=i64::MAX {
        let sql = "UPDATE clock SET tick = ? WHERE id = 1";
        if primary
            .execute(sql, &[integer(tick)])
            .await
            .is_acknowledged()
        {
            lock(&shared.ticks).push((Instant::now(), tick));
        }
        tokio::time::sleep(PERIOD).await;
    }
}

async fn look(name: String, client: Client, shared: Arc<Shared>) {
    loop {
        tokio::time::sleep(PERIOD).await;
        let asked = Instant::now();
        if !client.is_ready().await {
            continue;
        }
        let shown = client.execute("SELECT tick FROM clock", &[]).await;
        let Some(shown) = shown.rows().ok().and_then(|rows| as_integer(&rows[0][0])) else {
            continue;
        };
        let least = oldest_allowed(&lock(&shared.ticks), asked);
        if shown < least {
            let what = format!(
                "{name} was ready and showed tick {shown}, although {least} was acknowledged \
                 over {AGE_MAX:?} before"
            );
            lock(&shared.stale).push(what);
        }
    }
}

/// The newest tick that was acknowledged long enough before `asked`.
fn oldest_allowed(ticks: &[(Instant, i64)], asked: Instant) -> i64 {
    let old = ticks.partition_point(|(at, _)| *at + AGE_MAX < asked);
    old.checked_sub(1).map_or(0, |last| ticks[last].1)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_acknowledged_long_ago_must_be_shown() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let ticks = [(at(0), 1), (at(1), 2), (at(10), 3)];
        assert_eq!(oldest_allowed(&ticks, at(9)), 0);
        assert_eq!(oldest_allowed(&ticks, at(10)), 1);
        assert_eq!(oldest_allowed(&ticks, at(11)), 2);
        assert_eq!(oldest_allowed(&ticks, at(19)), 2);
        assert_eq!(oldest_allowed(&ticks, at(20)), 3);
    }
}
