//! Finds the copies that are due, and scrubs them one at a time at the configured rate.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_databases::Databases;
use tidegate_engine::damage::{self, Depth, Scrub};
use tidegate_engine::{Role, clock};
use tidegate_node::mounted::EngineSlot;
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::copies::LocalCopy;

const PERIOD: Duration = Duration::from_secs(1);
/// The files of so many databases are looked at in each period. That opens none of them.
const FILES_AT_ONCE: usize = 100;
/// A scrub that could not finish waits at least so long, and ten times as long as it ran.
const RETRY_AFTER: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct Scrubber {
    copies: Mutex<BTreeMap<LocalCopy, Seen>>,
    running: watch::Sender<Option<(LocalCopy, Arc<Scrub>)>>,
}

#[derive(Default)]
struct Seen {
    is_damaged: bool,
    /// The time of its last scrub. For a copy that has had none, this is when the node first saw it.
    scrubbed_ms: i64,
    awaits_first: bool,
    due: Option<Depth>,
    /// Nothing that was seen before this moment makes a scrub due.
    rests_until: Option<Instant>,
}

/// What the metrics show.
#[derive(Debug, Default)]
pub(crate) struct Figures {
    /// The number of copies that these figures cover.
    pub copies: usize,
    pub damaged: usize,
    /// The age of the oldest scrub.
    pub age_seconds: f64,
    /// A copy is due that has never been scrubbed, so its age says nothing.
    pub awaits_first: bool,
}

impl Scrubber {
    pub(crate) fn figures(&self) -> Figures {
        let copies = self.copies.lock();
        let oldest = copies.values().map(|it| it.scrubbed_ms).min();
        Figures {
            copies: copies.len(),
            damaged: copies.values().filter(|it| it.is_damaged).count(),
            age_seconds: oldest.map_or(0, |ms| (clock::now_ms() - ms).max(0)) as f64 / 1e3,
            awaits_first: copies.values().any(|it| it.awaits_first),
        }
    }

    /// Ends the scheduled scrub of a copy. It reads an earlier state, and could report an index that was repaired since.
    pub(super) async fn give_way(&self, copy: LocalCopy) {
        let mut running = self.running.subscribe();
        let scheduled = running.borrow_and_update().clone();
        if let Some((_, scrub)) = scheduled.filter(|(of, _)| *of == copy) {
            scrub.stop();
            running.changed().await.ok();
        }
    }

    /// Runs until the node stops.
    pub(crate) async fn run(
        self: Arc<Self>,
        node: Arc<Databases>,
        stopping: CancellationToken,
    ) -> Result<(), Infallible> {
        tokio::select! {
            () = self.survey(&node) => {}
            () = self.work(&node) => {}
            () = stopping.cancelled() => {}
        }
        Ok(())
    }

    /// Looks at every open or damaged copy in each period, and at the others in turns.
    async fn survey(self: &Arc<Self>, node: &Arc<Databases>) {
        loop {
            let mut all = LocalCopy::all(node);
            all.sort_unstable();
            self.copies
                .lock()
                .retain(|it, _| all.binary_search(it).is_ok());
            for turn in all.chunks(FILES_AT_ONCE) {
                let mut copies: BTreeMap<_, _> = turn.iter().map(|it| (*it, None)).collect();
                let damaged =
                    |(copy, seen): (&LocalCopy, &Seen)| seen.is_damaged.then_some((*copy, None));
                copies.extend(self.copies.lock().iter().filter_map(damaged));
                copies.insert(
                    LocalCopy::Default,
                    Some(node.parts().frontend.engine.clone()),
                );
                for database in node.resident() {
                    let slot = &database.frontend.engine;
                    if slot.get().is_some() {
                        copies.insert(LocalCopy::Named(database.id), Some(slot.clone()));
                    }
                }
                copies.retain(|it, _| all.binary_search(it).is_ok());
                let (this, node) = (self.clone(), node.clone());
                let look = move || {
                    for (copy, slot) in copies {
                        this.look(&node, copy, slot);
                    }
                };
                tokio::task::spawn_blocking(look).await.ok();
                sleep(PERIOD).await;
            }
        }
    }

    fn look(&self, node: &Databases, copy: LocalCopy, slot: Option<EngineSlot>) {
        let (dir, began) = (|| copy.dir(node), Instant::now());
        let schedule = &node.parts().config.scrub.schedule;
        let engine = slot.and_then(|slot| slot.get());
        let is_damaged = match &engine {
            Some(engine) => engine.damage().is_some(),
            None => damage::recorded(&dir()).is_some(),
        };
        let (due, checksums) = match engine {
            Some(engine) => {
                let is_free = engine.role() != Role::Closed && !engine.is_compacting();
                (
                    engine.scrub_due(schedule).filter(|_| is_free),
                    engine.checksums(),
                )
            }
            None if is_damaged || copy == LocalCopy::Default => (None, damage::checksums(&dir())),
            None => (
                // Without checksums a closed database remembers no scrub, and needs none.
                damage::scrub_due(&dir(), schedule).filter(|_| node.parts().config.scrub.checksums),
                damage::checksums(&dir()),
            ),
        };
        let mut copies = self.copies.lock();
        let seen = copies.entry(copy).or_default();
        seen.is_damaged = is_damaged;
        seen.awaits_first = checksums.scrubbed_ms == 0 && due.is_some();
        seen.due = due.filter(|_| seen.rests_until <= Some(began));
        seen.scrubbed_ms = match checksums.scrubbed_ms {
            0 if seen.scrubbed_ms == 0 || due.is_none() => clock::now_ms(),
            0 => seen.scrubbed_ms,
            ms => ms,
        };
    }

    async fn work(&self, node: &Databases) {
        loop {
            let Some((copy, depth)) = self.most_overdue() else {
                sleep(PERIOD / 4).await;
                continue;
            };
            let scrub = Scrub::new(depth, Some(node.parts().config.scrub.bytes_per_second));
            let began = Instant::now();
            self.running.send_replace(Some((copy, scrub.clone())));
            let outcome = copy.scrub(node, scrub).await;
            self.running.send_replace(None);
            let rest = match outcome {
                Ok(_) => Duration::ZERO,
                Err(why) => {
                    tracing::info!(
                        database = copy.label(node),
                        why,
                        "a scrub did not finish, and will be repeated"
                    );
                    RETRY_AFTER.max(10 * began.elapsed())
                }
            };
            if let Some(seen) = self.copies.lock().get_mut(&copy) {
                (seen.due, seen.rests_until) = (None, Some(Instant::now() + rest));
            }
            // Opening a small database costs more than its bytes, so the rate alone would not pace thousands of them.
            sleep(PERIOD.min(4 * began.elapsed())).await;
        }
    }

    fn most_overdue(&self) -> Option<(LocalCopy, Depth)> {
        let copies = self.copies.lock();
        let due = copies
            .iter()
            .filter_map(|(copy, seen)| Some((seen.scrubbed_ms, *copy, seen.due?)));
        due.min().map(|(_, copy, depth)| (copy, depth))
    }
}
