//! Reads with a level of freshness or without one, each for a row that was acknowledged just long enough ago.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Result;
use tokio::time::{sleep, timeout};

use super::balancer::{HOST, PORT};
use super::load::connect;
use super::site::Targets;
use crate::checker::guarantees::{Keys, Miss, NO_LEVEL};
use crate::client::{Client, as_integer};
use crate::rng::Rng;

/// Each level, and its bound in milliseconds.
const LEVELS: [(&str, u64); 9] = [
    (NO_LEVEL, 0),
    (NO_LEVEL, 0),
    (NO_LEVEL, 0),
    (NO_LEVEL, 0),
    ("linearizable", 0),
    ("linearizable", 0),
    ("0ms", 0),
    ("300ms", 300),
    ("2s", 2_000),
];
const PATIENCE: Duration = Duration::from_secs(6);
/// The summary counts the reads through the proxy under this name.
const PROXIED: &str = "none, through the proxy";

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
    proxy: Option<Client>,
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

    /// From now on the proxy is asked for each row too.
    pub fn use_proxy(&self) {
        self.notes().proxy = Some(Client::new(HOST, [PORT; 3]).with_patience(PATIENCE));
    }

    /// The row with this key has just been acknowledged. Any node is asked for it.
    pub fn look_for(&self, key: i64, targets: &Targets) {
        self.notes().acknowledged.insert(key);
        let mut rng = Rng::new(key.cast_unsigned());
        let all: Vec<_> = targets.borrow().clone().into_iter().collect();
        if let (Some(node), Some(&level)) = (rng.choose(&all).cloned(), rng.choose(&LEVELS)) {
            tokio::spawn(self.clone().ask_node(key, node, level, rng));
        }
        if let Some(proxy) = self.notes().proxy.clone() {
            tokio::spawn(self.clone().ask_proxy(key, proxy, all));
        }
    }

    async fn ask_node(
        self,
        key: i64,
        node: (String, Client),
        (level, bound_ms): (&'static str, u64),
        mut rng: Rng,
    ) {
        sleep(Duration::from_millis(bound_ms)).await;
        let (at, sql) = (self.began.elapsed(), self.query(key));
        let read = async {
            match rng.percent(25) {
                true => self.over_mysql(&node.0, level, &sql, rng.percent(50)).await,
                false => self.over_http(&node.1, level, &sql, rng.percent(30)).await,
            }
        };
        if let Ok(Ok(is_found)) = timeout(PATIENCE, read).await {
            *self.notes().answered.entry(level).or_default() += 1;
            if !is_found {
                self.note_miss(key, vec![node], level, at).await;
            }
        }
    }

    /// The proxy gives the read to the next of these nodes.
    async fn ask_proxy(self, key: i64, proxy: Client, nodes: Vec<(String, Client)>) {
        let (at, sql) = (self.began.elapsed(), self.query(key));
        if let Ok(is_found) = self.over_http(&proxy, NO_LEVEL, &sql, false).await {
            *self.notes().answered.entry(PROXIED).or_default() += 1;
            if !is_found {
                self.note_miss(key, nodes, NO_LEVEL, at).await;
            }
        }
    }

    /// One of these nodes has not found the row. Without a level, only a voter owes it.
    async fn note_miss(
        &self,
        key: i64,
        nodes: Vec<(String, Client)>,
        level: &'static str,
        at: Duration,
    ) {
        for (name, client) in &nodes {
            if level == NO_LEVEL && !may_be_voter(client, name).await {
                return;
            }
        }
        let via = nodes.into_iter().map(|(name, _)| name).collect();
        self.notes().misses.push(Miss {
            key,
            via,
            level,
            at,
        });
    }

    fn query(&self, key: i64) -> String {
        format!("SELECT count(*) FROM {} WHERE id = {key}", self.table)
    }

    /// The present time, and the rows that were acknowledged by then.
    pub fn acknowledged(&self) -> (Duration, Keys) {
        (self.began.elapsed(), self.notes().acknowledged.clone())
    }

    /// A sync that began at this time has not brought these.
    pub fn note_unsynced(&self, keys: Keys, via: &str, at: Duration) {
        self.notes().misses.extend(keys.into_iter().map(|key| Miss {
            key,
            via: vec![via.to_owned()],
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
        client: &Client,
        level: &str,
        sql: &str,
        begins: bool,
    ) -> Result<bool> {
        let client = match level {
            NO_LEVEL => self.select(client),
            _ => self.select(client).with_freshness(level),
        };
        let statements = [("BEGIN READONLY", &[][..]), (sql, &[])];
        let mut outcomes = client.pipeline(&statements[usize::from(!begins)..]).await;
        Ok(as_integer(&outcomes.remove(usize::from(begins)).rows()?[0][0]) == Some(1))
    }

    async fn over_mysql(&self, via: &str, level: &str, sql: &str, begins: bool) -> Result<bool> {
        let mut wire = connect(via).await?;
        let mut set = format!("SET autocommit = {}", u8::from(!begins));
        if level != NO_LEVEL {
            set += &format!(", tidegate_freshness = '{level}'");
        }
        wire.run(&set).await?;
        if let Some(name) = self.database {
            wire.run(&format!("USE {name}")).await?;
        }
        Ok(wire.value(sql).await? == "1")
    }

    fn notes(&self) -> MutexGuard<'_, Notes> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns false only if the node says that it is no voter of a managed cluster.
async fn may_be_voter(client: &Client, node: &str) -> bool {
    let Ok(status) = client.health_json("/status").await else {
        return true;
    };
    let mut members = status["control"]["members"]
        .as_array()
        .into_iter()
        .flatten();
    members.any(|it| it["node"] == node && it["votes"] == true)
}
