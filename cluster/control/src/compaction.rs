//! Compacts each database whose free pages pass a threshold, when it is this node's [turn](turns).

pub mod turns;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::compaction::Limits;
use tidegate_node::blocking::blocking;
use tidegate_node::config::CompactionConfig;
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::{Role, State, StatusReceiver};
use tidegate_replica::follower::SourceAddress;
use tokio_util::sync::CancellationToken;

use crate::control::Links;
use crate::control::wire::Question;
use crate::named::{Later, NamedDatabases};
use turns::{Need, Turns};

/// Between two questions to the primary, and between two looks at the databases.
const PERIOD: Duration = Duration::from_millis(500);
const ANSWER_MAX: Duration = Duration::from_secs(1);
/// Named databases that one look covers.
const LOOK_MAX: usize = 16;
/// A database that fills and empties all the time rests for this multiple of its compaction's duration,
const REST_FACTOR: u32 = 20;
/// and at least so long.
const REST_MIN: Duration = Duration::from_secs(60);
/// The same after a failure.
const RETRY_MIN: Duration = Duration::from_secs(600);

/// A database that stays open until this is dropped.
pub type Opened = (EngineSlot, Box<dyn Send + Sync>);

/// The databases of a node, `default` among them.
pub trait Compactable: NamedDatabases {
    /// `default`, and up to `count` others from position `from`, which wraps around.
    fn some_names(&self, from: usize, count: usize) -> Vec<String>;

    /// The bytes of all pages, and of the free ones. Opens no database.
    fn usage<'a>(&'a self, name: &'a str) -> Later<'a, Option<(u64, u64)>>;

    /// `None` if it is gone, or cannot be opened.
    fn keep_open<'a>(&'a self, name: &'a str) -> Later<'a, Option<Opened>>;
}

/// See the module's head.
pub struct Compactor {
    /// The threshold.
    pub config: CompactionConfig,
    /// What is compacted.
    pub databases: Arc<dyn Compactable>,
    /// The engine of `default`.
    pub engine: EngineSlot,
    /// Of this node.
    pub status: StatusReceiver,
    /// Whom a replica asks for its turn.
    pub primary: SourceAddress,
    /// How it asks.
    pub links: Arc<Links>,
    /// Where the primary asks.
    pub turns: Arc<Turns>,
}

impl Compactor {
    /// Until the node stops.
    pub async fn run(self, stop: CancellationToken) -> Result<(), Infallible> {
        stop.run_until_cancelled(self.keep_looking()).await;
        Ok(())
    }

    async fn keep_looking(&self) {
        let (mut from, mut resting) = (0_usize, BTreeMap::new());
        loop {
            tokio::time::sleep(PERIOD).await;
            if self.is_compacting() {
                self.ask(Need::Runs).await;
                continue;
            }
            if self.status.borrow().state != State::Ready {
                continue;
            }
            resting.retain(|_, until| Instant::now() < *until);
            let Some(name) = self.first_due(from, &resting).await else {
                from = from.wrapping_add(LOOK_MAX);
                continue;
            };
            if !self.ask(Need::Wants).await {
                continue;
            }
            let begun = Instant::now();
            tracing::info!(database = name, "an automatic compaction begins");
            let outcome = tokio::select! {
                outcome = self.compact(&name) => outcome,
                never = self.renew() => match never {},
            };
            match &outcome {
                Ok(()) => tracing::info!(database = name, "an automatic compaction is done"),
                Err(why) => {
                    tracing::warn!(database = name, "an automatic compaction failed: {why}");
                }
            }
            self.ask(Need::Done).await;
            let rest = outcome
                .map_or(RETRY_MIN, |()| REST_MIN)
                .max(begun.elapsed() * REST_FACTOR);
            resting.insert(name, Instant::now() + rest);
        }
    }

    async fn first_due(&self, from: usize, resting: &BTreeMap<String, Instant>) -> Option<String> {
        for name in self.databases.some_names(from, LOOK_MAX) {
            if !resting.contains_key(&name)
                && let Some((bytes, free)) = self.databases.usage(&name).await
                && free >= self.config.free_min
                && free * 100 >= bytes * self.config.free_percent
            {
                return Some(name);
            }
        }
        None
    }

    async fn compact(&self, name: &str) -> Result<(), String> {
        const CLOSED: &str = "the database is not open";
        let (slot, _open) = self.databases.keep_open(name).await.ok_or(CLOSED)?;
        let engine = slot.get().ok_or(CLOSED)?;
        let started = blocking(move || engine.start_compaction(Limits::default())).await;
        started.map_err(|error| error.to_string())?;
        while slot.get().is_some_and(|engine| engine.is_compacting()) {
            tokio::time::sleep(PERIOD / 10).await;
        }
        let report = slot.get().and_then(|engine| engine.compaction());
        report.ok_or(CLOSED)?.error.map_or(Ok(()), Err)
    }

    fn is_compacting(&self) -> bool {
        let mut all = self
            .databases
            .engines()
            .into_iter()
            .chain(self.engine.get());
        all.any(|engine| engine.is_compacting())
    }

    async fn renew(&self) -> Infallible {
        loop {
            tokio::time::sleep(PERIOD).await;
            self.ask(Need::Runs).await;
        }
    }

    /// A primary that does not answer gives no turn.
    async fn ask(&self, need: Need) -> bool {
        let node = self.status.borrow().node.clone();
        if self.status.borrow().role == Role::Primary {
            return self.turns.ask(&node, need);
        }
        let Some(url) = self.primary.borrow().clone() else {
            return false;
        };
        let question = Question::Turn { node, need };
        self.links
            .ask(&url, &question, ANSWER_MAX)
            .await
            .unwrap_or(false)
    }
}

/// [`Compactable::usage`] from the header of a database file that no engine has open. Blocks.
pub fn usage_of_closed(path: &std::path::Path) -> std::io::Result<(u64, u64)> {
    let (mut file, mut header) = (std::fs::File::open(path)?, [0; 40]);
    std::io::Read::read_exact(&mut file, &mut header)?;
    let page_bytes = match u16::from_be_bytes([header[16], header[17]]) {
        1 => 1 << 16,
        bytes => u64::from(bytes),
    };
    let free_pages = u32::from_be_bytes([header[36], header[37], header[38], header[39]]);
    Ok((file.metadata()?.len(), u64::from(free_pages) * page_bytes))
}
