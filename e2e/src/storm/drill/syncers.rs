//! Embedded replicas that sync through any node, and keep their files through every fault (G62).
//!
//! C SQLite reads each file after each sync. It must have the rows that were acknowledged before, and the checker counts
//! each row that it has as acknowledged.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use rusqlite::Connection;

use super::readers::Readers;
use super::site::Targets;
use crate::checker::guarantees::{Checker, Keys, Rule};
use crate::embedded::Embedded;
use crate::history::{Fate, Record};
use crate::rng::Rng;
use crate::workload::bank::{BALANCE, BALANCED};

const PAUSE_MS_MAX: u64 = 1_500;
/// A libSQL sync so soon after a failed one owes only what that one did (docs/embedded-replicas.md).
const CONTINUED_WITHIN: Duration = Duration::from_secs(2);

/// Those of one database. Clones are the same.
#[derive(Clone, Default)]
pub(super) struct Syncers(Arc<Mutex<Notes>>);

#[derive(Default)]
struct Notes {
    seen: Keys,
    damage: Option<String>,
    /// By outcome.
    counts: BTreeMap<String, usize>,
}

impl Syncers {
    /// Syncs the database of these readers until the runtime ends.
    pub fn start(&self, readers: &Readers, targets: &Targets, seed: u64) -> Result<()> {
        for (replica, seed) in Embedded::both()?.into_iter().zip([seed, !seed]) {
            tokio::spawn(self.clone().keep_syncing(
                replica,
                readers.clone(),
                targets.clone(),
                Rng::new(seed),
            ));
        }
        Ok(())
    }

    /// Reports damaged files, and marks the writes that a file has had as acknowledged.
    pub fn judge<T>(
        &self,
        checker: &mut Checker,
        writes: &mut [Record<T>],
        key_of: fn(&T) -> Option<i64>,
    ) {
        let mut notes = self.notes();
        if let Some(damage) = notes.damage.take() {
            checker.violated(Rule::CommittedState, damage);
        }
        for write in writes {
            match key_of(&write.op).filter(|key| notes.seen.contains(key)) {
                Some(key) if write.fate == Fate::Failed => checker.violated(
                    Rule::CommittedState,
                    format!("an embedded replica had the failed write {key}"),
                ),
                Some(_) => write.fate = Fate::Acknowledged,
                None => {}
            }
        }
    }

    pub fn summary(&self) -> String {
        format!("syncs: {}", serde_json::json!(self.notes().counts))
    }

    async fn keep_syncing(self, empty: Embedded, readers: Readers, targets: Targets, mut rng: Rng) {
        let (mut replica, mut failed) = (empty.clone(), None::<(Instant, Keys)>);
        loop {
            tokio::time::sleep(Duration::from_millis(rng.below(PAUSE_MS_MAX))).await;
            let all: Vec<_> = targets.borrow().clone().into_iter().collect();
            let Some((via, client)) = rng.choose(&all).cloned() else {
                continue;
            };
            let (at, due) = readers.acknowledged();
            let continued = failed
                .take()
                .filter(|(ended, _)| ended.elapsed() < CONTINUED_WITHIN);
            let due = continued.map_or(due, |(_, earlier)| earlier);
            let synced = replica.sync(&readers.select(&client).url()).await;
            if synced.is_err() && replica.pulls_frames() {
                failed = Some((Instant::now(), due.clone()));
            }
            let outcome = match synced {
                Ok(()) => {
                    match replica.read(keys_of) {
                        Ok(keys) => {
                            readers.note_unsynced(&due - &keys, &via, at);
                            self.notes().seen.extend(keys);
                        }
                        Err(error) => drop(self.notes().damage.get_or_insert(format!(
                            "after a sync through {via} at {at:.1?}: {error:#}"
                        ))),
                    }
                    if replica.received < replica.file.len() {
                        "changes"
                    } else {
                        "whole"
                    }
                    .to_owned()
                }
                Err(error) if error.is::<reqwest::Error>() => "broken".to_owned(),
                Err(error) => format!("{:.3}", error.to_string()),
            };
            // The database was restored.
            if outcome == "409" {
                replica = empty.clone();
            }
            *self.notes().counts.entry(outcome).or_default() += 1;
        }
    }

    fn notes(&self) -> MutexGuard<'_, Notes> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn keys_of(file: &Connection) -> Result<Keys> {
    let mut keys = Keys::new();
    for table in ["bank_transfers", "ledger", "items"] {
        if file.table_exists(None, table)? {
            let mut select = file.prepare(&format!("SELECT id FROM {table}"))?;
            keys.extend(
                select
                    .query_map([], |row| row.get(0))?
                    .collect::<Result<Keys, _>>()?,
            );
        }
        if table == "bank_transfers" && !keys.is_empty() {
            ensure!(
                file.query_row(BALANCED, [BALANCE], |row| row.get::<_, bool>(0))?,
                "the balances are not what the transfers make"
            );
        }
    }
    Ok(keys)
}
