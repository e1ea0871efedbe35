//! Large statements, blobs and interactive transactions through the proxy, in `default` and in many filled databases.
//!
//! Each write tags its rows of `bulk` with its key, and leaves a receipt, whose id is the negative of that key.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::Value;

use super::balancer::{HOST, PORT};
use super::site::Targets;
use crate::checker::guarantees::Keys;
use crate::client::{Client, Outcome, as_integer, blob, integer};
use crate::history::{Fate, History};
use crate::rng::Rng;

pub(super) const PREFIX: &str = "filled_";
/// These statements may run twice.
pub(super) const SETUP: [&str; 2] = [
    "CREATE TABLE IF NOT EXISTS bulk (id INTEGER PRIMARY KEY, tag, v)",
    "REPLACE INTO bulk SELECT 100000 + value, 0, zeroblob(1000) FROM generate_series(1, 2000)",
];
const ROWS: i64 = 35_000;
const PATIENCE: Duration = Duration::from_secs(20);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    LargeStatement,
    Blob,
    InteractiveTransaction,
}

#[derive(Debug, Clone)]
pub(super) struct Write {
    pub key: i64,
    pub kind: Kind,
    pub database: String,
    /// The proxy may have chosen any of these machines.
    pub machines: Vec<String>,
}

pub(super) struct Bulk {
    /// The first is `default`.
    pub databases: Vec<String>,
    pub writes: History<Write>,
    pub client: Client,
    targets: Targets,
    next_key: AtomicI64,
}

impl Bulk {
    pub fn new(filled: usize, targets: Targets, began: Instant) -> Arc<Self> {
        let mut databases = vec!["default".to_owned()];
        databases.extend((0..filled).map(|number| format!("{PREFIX}{number}")));
        Arc::new(Self {
            databases,
            writes: History::new(began),
            client: Client::new(HOST, [PORT; 3]).with_patience(PATIENCE),
            targets,
            next_key: AtomicI64::new(1),
        })
    }

    pub fn client_of(&self, database: &str) -> Client {
        match database {
            "default" => self.client.clone(),
            name => self.client.in_database(name),
        }
    }

    /// Large writes go to only two databases, because the disks are small.
    pub async fn write_any(&self, rng: &mut Rng) {
        let all = self.databases.len() as u64;
        let (kind, among) = match rng.below(4) {
            0 => (Kind::LargeStatement, all.min(2)),
            1 => (Kind::Blob, all.min(2)),
            _ => (Kind::InteractiveTransaction, all),
        };
        let database = &self.databases[rng.below(among) as usize];
        self.write(kind, database).await;
    }

    pub async fn write(&self, kind: Kind, database: &str) -> Outcome {
        let key = self.next_key.fetch_add(1, Ordering::Relaxed);
        let machines: Vec<String> = self.targets.borrow().keys().cloned().collect();
        let (client, started) = (self.client_of(database), Instant::now());
        let mut sql = format!("REPLACE INTO bulk VALUES (-{key}, {key}, NULL)");
        let outcome = match kind {
            Kind::LargeStatement => {
                sql.extend((1..=ROWS).map(|id| format!(",({id},{key},{id})")));
                client.execute(&sql, &[]).await
            }
            Kind::Blob => {
                sql += &format!(", (0, {key}, ?)");
                client.execute(&sql, &[blob_of(key)]).await
            }
            Kind::InteractiveTransaction => transact(&client, key).await,
        };
        let write = Write {
            key,
            kind,
            database: database.to_owned(),
            machines,
        };
        self.writes.note(write, Fate::from(&outcome), started);
        outcome
    }

    /// Gives the keys of the receipts. It fails unless the filling and every write are whole.
    pub async fn read(&self, database: &str) -> Result<Keys> {
        let client = self.client_of(database);
        let sql = format!(
            "SELECT (SELECT count(*) = 2000 FROM bulk WHERE id > 100000 AND v = zeroblob(1000)), \
             (SELECT count(*) IN (0, {ROWS}) AND count(DISTINCT tag) < 2 AND total(v IS NOT id) = 0 \
              FROM bulk WHERE id BETWEEN 1 AND {ROWS}), \
             (SELECT count(*) = 0 FROM bulk WHERE id < 0 AND tag <> -id), \
             (SELECT count(*) = 0 FROM bulk WHERE id IN (0, 1) AND -tag NOT IN (SELECT id FROM bulk WHERE id < 0)), \
             (SELECT tag FROM bulk WHERE id = 0)"
        );
        let row = client.execute(&sql, &[]).await.rows()?.concat();
        let is_whole = row[..4].iter().all(|it| as_integer(it) == Some(1));
        ensure!(is_whole, "{database} holds a part of a write: {row:?}");
        if let Some(key) = as_integer(&row[4]) {
            let sql = "SELECT 1 FROM bulk WHERE id = 0 AND tag = ? AND v IS NOT ?";
            let wrong = client.execute(sql, &[integer(key), blob_of(key)]).await;
            ensure!(wrong.rows()?.is_empty(), "blob {key} has other bytes");
        }
        let sql = "SELECT tag FROM bulk WHERE id < 0";
        let rows = client.execute(sql, &[]).await.rows()?;
        Ok(rows.iter().filter_map(|row| as_integer(&row[0])).collect())
    }
}

/// A blob has about 1 to 4 MiB, and no two neighboring pages of it are alike.
fn blob_of(key: i64) -> Value {
    let piece = Rng::new(key as u64).bytes(4_099);
    blob(&piece.repeat(256 << (key % 3)))
}

/// Each statement is a request of its own, which the proxy gives to its next node.
async fn transact(client: &Client, key: i64) -> Outcome {
    let mut stream = client.stream();
    for sql in [
        "BEGIN IMMEDIATE".to_owned(),
        format!("INSERT INTO bulk VALUES (-{key}, 0, NULL)"),
        format!("UPDATE bulk SET tag = {key} WHERE id = -{key}"),
    ] {
        let outcome = stream.execute(&sql, &[]).await;
        if !outcome.is_acknowledged() {
            stream.close().await;
            return Outcome::Failed("no COMMIT was sent".to_owned(), format!("{outcome:?}"));
        }
    }
    let outcome = stream.execute("COMMIT", &[]).await;
    stream.close().await;
    outcome
}
