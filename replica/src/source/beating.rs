//! The heartbeats of a source, which tell its durable position and its clock.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tidegate_engine::{Seq, clock};
use tokio::sync::watch;
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;

use crate::source::Outbound;
use crate::source::peer::NodeFacts;
use crate::wire::SourceClock;

/// What heartbeats are made of.
#[derive(Clone)]
pub(super) struct Beating {
    pub outbound: Outbound,
    pub head: watch::Receiver<tidegate_engine::Head>,
    pub floor: watch::Receiver<Seq>,
    pub facts: watch::Receiver<NodeFacts>,
    /// The follower's clock as it was heard last.
    pub stream_ms: Arc<AtomicU64>,
}

impl Beating {
    /// Says at each interval that this node is alive and how far its log is. A quiet stream has no interval, and is
    /// told at first and whenever the floor has moved. It waits for its place in the queue, and only then looks: what
    /// it says is new when it leaves.
    pub async fn run(mut self, interval: Option<Duration>, stop: CancellationToken) {
        let mut ticks = interval.map(|interval| {
            let mut ticks = tokio::time::interval(interval);
            ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            ticks
        });
        self.floor.mark_changed();
        loop {
            let is_due = async {
                match &mut ticks {
                    Some(ticks) => _ = ticks.tick().await,
                    None => self.floor.changed().await.ok()?,
                }
                Some(())
            };
            if stop.run_until_cancelled(is_due).await.flatten().is_none() {
                return;
            }
            let place = tokio::select! {
                () = stop.cancelled() => return,
                place = self.outbound.reserve() => place,
            };
            let Ok(place) = place else {
                return;
            };
            place.send(Ok(self.clock().encode()));
        }
    }

    pub fn clock(&self) -> SourceClock {
        // Before the head is read, so that the head is no older.
        let answers_ms = Some(self.stream_ms.load(Ordering::Acquire));
        let head = *self.head.borrow();
        SourceClock {
            head: head.seq,
            floor: *self.floor.borrow(),
            now_ms: clock::unsigned(clock::now_ms()),
            head_committed_ms: clock::unsigned(head.committed_ms),
            answers_ms,
            in_doubt: self.facts.borrow().is_in_doubt,
        }
    }
}
