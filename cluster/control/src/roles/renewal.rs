//! Runs the migrations that a primary takes beside its clients. Nothing waits for it.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::migrate::primary;
use tidegate_engine::migrate::{Migration, Stage};
use tidegate_engine::{Engine, Error};
use tidegate_node::seen::Sightings;
use tidegate_node::status::StatusReceiver;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// While a step is due, the members' versions are looked at so often.
const PERIOD: Duration = Duration::from_millis(500);
/// A failed rebuild has held the write lock. The pause before the next is so many times as long.
const PAUSE_FACTOR: u32 = 100;

/// The work of one term as primary.
pub struct Renewal {
    pub engine: Arc<Engine>,
    pub sightings: watch::Receiver<Sightings>,
    pub status: StatusReceiver,
}

impl Renewal {
    /// Returns after `stop`, when it has let go of the database.
    pub async fn run(self, stop: CancellationToken) -> Result<(), Infallible> {
        self.go_on(None, |_| (), stop).await
    }

    /// Does the same, and calls `note` with each version of the schema that needs nothing more. `noted` is such a
    /// version of an earlier opening, if nothing else has touched the file since.
    pub async fn go_on(
        self,
        noted: Option<i64>,
        note: impl Fn(i64),
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let is_repaired = noted.is_some() || self.repair(|_| true, &stop).await;
        let due = Stage::WhenDue.migrations();
        let mut steps = Vec::from_iter(due.map(|step| (step, noted, String::new())));
        let mut changes = self.engine.schema_changes();
        while !stop.is_cancelled() {
            changes.mark_unchanged();
            let version = self.engine.schema_version();
            let mut pause = Duration::ZERO;
            for (step, settled, said) in &mut steps {
                if *settled == Some(version) {
                    continue;
                }
                match self.take(*step, &mut pause, &stop).await {
                    Ok(()) => *settled = Some(version),
                    Err(why) if why == *said || !self.leads() => {}
                    Err(why) => {
                        tracing::warn!("{why}");
                        *said = why;
                    }
                }
            }
            if steps
                .iter()
                .all(|(_, settled, _)| *settled == Some(version))
            {
                if is_repaired {
                    note(version);
                }
                stop.run_until_cancelled(changes.changed()).await;
            }
            stop.run_until_cancelled(tokio::time::sleep(PERIOD + pause))
                .await;
        }
        Ok(())
    }

    /// Runs the chosen ones of the migrations that need no other member. Returns whether all have succeeded.
    async fn repair(&self, is_chosen: fn(Migration) -> bool, stop: &CancellationToken) -> bool {
        let mut is_repaired = true;
        for (migration, name) in Stage::InTerm.migrations().filter(|it| is_chosen(it.0)) {
            let running = primary::run(migration, &self.engine);
            // Only statements can be abandoned. Other work would keep the database open.
            let outcome = match migration {
                _ if stop.is_cancelled() => return false,
                Migration::Triggers => {
                    (stop.run_until_cancelled(running).await).unwrap_or(Err(Error::Closed))
                }
                _ => running.await,
            };
            is_repaired &= outcome.is_ok();
            match outcome {
                Err(Error::Closed | Error::Fenced(_)) => {}
                Err(error) if self.leads() => {
                    tracing::warn!(%error, "{name} could not be repaired; the next start tries again");
                }
                _ => {}
            }
        }
        is_repaired
    }

    /// Work that a change of role interrupts has not failed: the next primary does it.
    fn leads(&self) -> bool {
        self.engine.role() == tidegate_engine::Role::Primary
            && self.engine.own_fence().check().is_ok()
    }

    /// Takes a step if it is due, or says what it waits for.
    async fn take(
        &self,
        (migration, name): (Migration, &str),
        pause: &mut Duration,
        stop: &CancellationToken,
    ) -> Result<(), String> {
        let step = primary::rebuild(migration);
        let failed = |error: Error| format!("{name} could not be examined: {error}");
        let due = self
            .engine
            .off_thread(step.due)
            .await
            .map_err(failed)?
            .join(", ");
        if due.is_empty() {
            return Ok(());
        }
        let stays = |why: String| format!("{name} are not rebuilt yet ({due}): {why}");
        let mut older = Vec::new();
        if step.awaits_members {
            older = self
                .engine
                .off_thread(Engine::members_with_other_keys)
                .await
                .map_err(failed)?;
            older.extend(self.unseen_peers());
        }
        older.sort();
        older.dedup();
        if !older.is_empty() {
            let older = older.join(", ");
            return Err(stays(format!("waiting for {older} to run this version")));
        }
        let began = Instant::now();
        let corrected = self.engine.off_thread(step.take).await;
        let corrected = corrected.inspect_err(|_| *pause = began.elapsed() * PAUSE_FACTOR);
        let corrected = corrected.map_err(|error| stays(error.to_string()))?;
        let rebuilt = corrected.rebuilt.join(", ");
        tracing::info!(due, rebuilt, "rebuilt {name}");
        for duplicates in corrected.duplicates {
            tracing::warn!("{duplicates}");
        }
        if !rebuilt.is_empty() {
            // The target of an upsert must be spelled as its index now is.
            self.repair(|it| it == Migration::Triggers, stop).await;
        }
        Ok(())
    }

    /// A new primary has no replication slots yet for the members that have not connected.
    fn unseen_peers(&self) -> Vec<String> {
        let (own, control) = {
            let status = self.status.borrow();
            (status.node.to_string(), status.control.clone())
        };
        let (mut expected, mut seen) = (Vec::new(), vec![own]);
        for peer in self.sightings.borrow().peers.values() {
            match &peer.described {
                Some(it) if peer.refusal().is_some() => expected.push(it.node.to_string()),
                Some(it) => seen.push(it.node.to_string()),
                None => expected.push(peer.name.as_ref().unwrap_or(&peer.url).clone()),
            }
        }
        if let Some(control) = control {
            expected = control.members.into_iter().map(|it| it.node).collect();
        }
        expected.retain(|node| !seen.contains(node));
        expected
    }
}
