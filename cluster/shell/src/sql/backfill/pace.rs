//! Keeps a backfill from outrunning the replicas.
//!
//! A replica applies all that it lacks in one transaction. One that is slower than its primary would get ever larger
//! batches, and at last a snapshot.

use std::collections::{HashMap, VecDeque};
use std::time::{Duration, Instant};

use tidegate_node::bodies::status::Lags;

use crate::address::Node;
use crate::meter::Meter;

/// A replica may lack so many ranges.
const RANGES_AHEAD: usize = 3;
/// A replica that applies nothing for so long is left behind, until it advances again.
const STALL_MAX: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(50);

pub(super) struct Pace {
    node: Node,
    /// The primary's positions after the last ranges.
    heads: VecDeque<u64>,
    /// Each replica's position, and since when the backfill waits for it there.
    waits: HashMap<String, (u64, Instant)>,
}

impl Pace {
    pub fn new(node: Node) -> Self {
        Self {
            node,
            heads: VecDeque::new(),
            waits: HashMap::new(),
        }
    }

    /// Waits between two ranges. A node that does not report its lag is not waited for.
    pub async fn keep(&mut self, meter: &mut Meter) {
        let mut lag = self.lag().await;
        self.heads.extend(lag.as_ref().map(|it| it.head.seq));
        if self.heads.len() <= RANGES_AHEAD {
            return;
        }
        let (goal, begun) = (self.heads.pop_front().unwrap_or(0), Instant::now());
        while let Some(name) = lag.and_then(|it| self.laggard(&it, goal, Instant::now())) {
            if begun.elapsed() > Duration::from_secs(1) {
                meter.show(&format!("waiting for the replica {name}"));
            }
            tokio::time::sleep(POLL).await;
            lag = self.lag().await;
        }
    }

    async fn lag(&self) -> Option<Lags> {
        serde_json::from_value(self.node.get_json("/lag").await.ok()?).ok()
    }

    /// Names a replica that is before `goal` and has not stalled.
    fn laggard(&mut self, lag: &Lags, goal: u64, now: Instant) -> Option<String> {
        // A failover may have moved the head back.
        let goal = goal.min(lag.head.seq);
        let behind = lag.replicas.iter().filter_map(|replica| {
            let name = replica.node.as_str();
            let applied = Some(replica.applied_seq).filter(|it| *it < goal)?;
            let wait = self.waits.entry(name.to_owned()).or_insert((applied, now));
            if wait.0 != applied {
                *wait = (applied, now);
            }
            (now - wait.1 < STALL_MAX).then_some((applied, name))
        });
        behind.min().map(|(_, name)| name.to_owned())
    }
}
