//! Reads that ask for a level of freshness, each for a row that was acknowledged just long enough ago.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Result;
use tokio::time::{sleep, timeout};

use super::load::connect;
use super::site::Targets;
use crate::checker::guarantees::{Keys, Miss};
use crate::client::{Client, as_integer};
use crate::rng::Rng;

/// Each level, and its bound in milliseconds.
const LEVELS: [(&str, u64); 9] = [
    ("auto", 0),
    ("auto", 0),
    ("auto", 0),
    ("auto", 0),
    ("linearizable", 0),
    ("linearizable", 0),
    ("0ms", 0),
    ("300ms", 300),
    ("2s", 2_000),
];
const PATIENCE: Duration = Duration::from_secs(6);

/// The readers of one table. Clones are the same.
#[derive(Clone)]
pub(super) struct Readers {
    database: Option<&'static str>,
    table: &'static str,
    began: Instant,
    notes: Arc<Mutex<Notes>>,
}

#[derive(Default)]
struct Notes {
    answered: BTreeMap<&'static str, usize>,
    misses: Vec<Miss>,
    acknowledged: Keys,
}

impl Readers {
    pub fn new(database: Option<&'static str>, table: &'static str, began: Instant) -> Self {
        Self {
            database,
            table,
            began,
            notes: Arc::default(),
        }
    }

    /// The row with this key has just been acknowledged. Any node is asked for it.
    pub fn look_for(&self, key: i64, targets: &Targets) {
        self.notes().acknowledged.insert(key);
        let mut rng = Rng::new(key.cast_unsigned());
        let all: Vec<_> = targets.borrow().clone().into_iter().collect();
        let (Some((via, client)), Some(&(level, bound_ms))) =
            (rng.choose(&all).cloned(), rng.choose(&LEVELS))
        else {
            return;
        };
        let this = self.clone();
        tokio::spawn(async move {
            sleep(Duration::from_millis(bound_ms)).await;
            let node = client.clone();
            let (at, sql) = (
                this.began.elapsed(),
                format!("SELECT count(*) FROM {} WHERE id = {key}", this.table),
            );
            let found = match rng.percent(25) {
                true => {
                    timeout(
                        PATIENCE,
                        this.over_mysql(&via, level, &sql, rng.percent(50)),
                    )
                    .await
                }
                false => {
                    timeout(
                        PATIENCE,
                        this.over_http(client, level, &sql, rng.percent(30)),
                    )
                    .await
                }
            };
            if let Ok(Ok(is_found)) = found {
                if !is_found && level == "auto" && !promises_current_reads(&node, &via).await {
                    return;
                }
                let mut notes = this.notes();
                *notes.answered.entry(level).or_default() += 1;
                notes.misses.extend((!is_found).then_some(Miss {
                    key,
                    via,
                    level,
                    at,
                }));
            }
        });
    }

    /// The present time, and the rows that were acknowledged by then.
    pub fn acknowledged(&self) -> (Duration, Keys) {
        (self.began.elapsed(), self.notes().acknowledged.clone())
    }

    /// A sync that began at this time has not brought these.
    pub fn note_unsynced(&self, keys: Keys, via: &str, at: Duration) {
        self.notes().misses.extend(keys.into_iter().map(|key| Miss {
            key,
            via: via.to_owned(),
            level: "sync",
            at,
        }));
    }

    /// A client of their database.
    pub fn select(&self, client: &Client) -> Client {
        self.database
            .map_or(client.clone(), |name| client.in_database(name))
    }

    /// The reads since the last call that did not find their rows.
    pub fn take_misses(&self) -> Vec<Miss> {
        std::mem::take(&mut self.notes().misses)
    }

    /// How many were answered.
    pub fn summary(&self) -> String {
        format!(
            "fresh reads of {}: {}",
            self.table,
            serde_json::json!(self.notes().answered)
        )
    }

    async fn over_http(
        &self,
        client: Client,
        level: &str,
        sql: &str,
        begins: bool,
    ) -> Result<bool> {
        let client = self.select(&client).with_freshness(level);
        let statements = [("BEGIN READONLY", &[][..]), (sql, &[])];
        let mut outcomes = client.pipeline(&statements[usize::from(!begins)..]).await;
        Ok(as_integer(&outcomes.remove(usize::from(begins)).rows()?[0][0]) == Some(1))
    }

    async fn over_mysql(&self, via: &str, level: &str, sql: &str, begins: bool) -> Result<bool> {
        let mut wire = connect(via).await?;
        wire.run(&format!(
            "SET tidegate_freshness = '{level}', autocommit = {}",
            u8::from(!begins)
        ))
        .await?;
        if let Some(name) = self.database {
            wire.run(&format!("USE {name}")).await?;
        }
        Ok(wire.value(sql).await? == "1")
    }

    fn notes(&self) -> MutexGuard<'_, Notes> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns false only if the node says that it is no voter of a managed cluster whose writes wait for replicas.
async fn promises_current_reads(client: &Client, node: &str) -> bool {
    let Ok(status) = client.health_json("/status?setup").await else {
        return true;
    };
    let mut members = status["control"]["members"]
        .as_array()
        .into_iter()
        .flatten();
    status["setup"]["ack"] != 0 && members.any(|it| it["node"] == node && it["votes"] == true)
}
