//! What a primary does about the schema objects of earlier releases. Nothing waits for it.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::{Corrected, Engine, Error};
use tidegate_node::seen::Sightings;
use tidegate_node::status::StatusReceiver;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// While a step is due, the members' versions are looked at so often.
const PERIOD: Duration = Duration::from_millis(500);
/// A failed rebuild has held the write lock. The pause before the next is so many times as long.
const PAUSE_FACTOR: u32 = 100;

type Work<T> = fn(&Engine) -> Result<T, Error>;

/// A rebuild of indexes that the primary replicates.
struct Step {
    /// What it is due for.
    due: Work<Vec<String>>,
    /// It waits until every member has this node's collation data.
    awaits_members: bool,
    take: Work<Corrected>,
    /// What the log says before and behind the names that it is due for, and once it is taken.
    words: [&'static str; 3],
}

/// ADR 300 and ADR 312.
const STEPS: [Step; 2] = [
    Step {
        due: Engine::held_functions,
        awaits_members: false,
        take: Engine::correct_functions,
        words: [
            "the functions",
            "keep the results of version 0.2.0",
            "indexes now use the corrected functions",
        ],
    },
    Step {
        due: Engine::outdated_keys,
        awaits_members: true,
        take: Engine::renew_keys,
        words: [
            "the indexes",
            "are not rebuilt yet",
            "indexes now use this version's collation data",
        ],
    },
];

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
        let is_repaired = noted.is_some() || self.repair(&stop).await;
        let mut steps = STEPS.map(|step| (step, noted, String::new()));
        let mut changes = self.engine.schema_changes();
        while !stop.is_cancelled() {
            changes.mark_unchanged();
            let version = self.engine.schema_version();
            let mut pause = Duration::ZERO;
            for (step, settled, said) in &mut steps {
                if *settled == Some(version) {
                    continue;
                }
                match self.take(step, &mut pause).await {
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

    /// Renews what needs no other member. Returns whether all of it has succeeded.
    async fn repair(&self, stop: &CancellationToken) -> bool {
        let words = self.blocking(Engine::drop_foreign_words).await;
        if let Err(error) = &words
            && self.leads()
        {
            tracing::warn!(%error, "the FULLTEXT indexes of another build could not be dropped");
        }
        let triggers = stop.run_until_cancelled(self.renew_triggers()).await;
        if stop.is_cancelled() {
            return false;
        }
        let tables = self.blocking(Engine::renew_tables).await;
        if let Err(error) = &tables
            && self.leads()
        {
            tracing::warn!(%error, "tables stored by an earlier version could not be checked; the next start tries again");
        }
        words.is_ok() && triggers == Some(true) && tables.is_ok()
    }

    /// Work that a change of role interrupts has not failed: the next primary does it.
    fn leads(&self) -> bool {
        self.engine.role() == tidegate_engine::Role::Primary
            && self.engine.own_fence().check().is_ok()
    }

    /// Returns whether that has succeeded.
    async fn renew_triggers(&self) -> bool {
        let renewed = self.engine.renew_triggers().await;
        match &renewed {
            Ok(names) if names.is_empty() => {}
            Ok(names) => {
                tracing::info!(triggers = %names.join(", "), "triggers stored by an earlier version were recreated");
            }
            Err(tidegate_engine::Error::Closed | tidegate_engine::Error::Fenced(_)) => {}
            Err(_) if !self.leads() => {}
            Err(error) => {
                tracing::warn!(%error, "triggers stored by an earlier version could not be recreated; the next start tries again");
            }
        }
        renewed.is_ok()
    }

    /// Takes a step if it is due, or says what it waits for.
    async fn take(&self, step: &Step, pause: &mut Duration) -> Result<(), String> {
        let due = self.blocking(step.due).await?.join(", ");
        if due.is_empty() {
            return Ok(());
        }
        let [before, behind, taken] = step.words;
        let stays = |why| format!("{before} {due} {behind}: {why}");
        let mut older = Vec::new();
        if step.awaits_members {
            older = self.blocking(Engine::members_with_other_keys).await?;
            older.extend(self.unseen_peers());
        }
        older.sort();
        older.dedup();
        if !older.is_empty() {
            let older = older.join(", ");
            return Err(stays(format!("waiting for {older} to run this version")));
        }
        let began = Instant::now();
        let corrected = self.blocking(step.take).await;
        let corrected = corrected.inspect_err(|_| *pause = began.elapsed() * PAUSE_FACTOR);
        let corrected = corrected.map_err(stays)?;
        let rebuilt = corrected.rebuilt.join(", ");
        tracing::info!(due, rebuilt, "{taken}");
        for duplicates in corrected.duplicates {
            tracing::warn!("{duplicates}");
        }
        // The target of an upsert must be spelled as its index now is.
        if !rebuilt.is_empty() {
            self.renew_triggers().await;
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

    async fn blocking<T: Send + 'static>(&self, work: Work<T>) -> Result<T, String> {
        let engine = self.engine.clone();
        let done = tokio::task::spawn_blocking(move || work(&engine)).await;
        (done.map_err(|error| error.to_string())?).map_err(|error| error.to_string())
    }
}
