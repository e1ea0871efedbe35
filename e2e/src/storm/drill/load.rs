//! The drill's writers: a ledger of unique keys, and transfers over both protocols, through every node that runs.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use tokio::sync::{OwnedRwLockWriteGuard, RwLock};

use super::consumer::Consumer;
use super::plan::{Course, Offer};
use super::readers::Readers;
use super::receipts;
use super::shape::Shape;
use super::site::{MYSQL_PORT, Targets};
use super::syncers::Syncers;
use super::tls::Tls;
use crate::checker::guarantees::{Position, Write};
use crate::client::{Client, Outcome, as_integer};
use crate::history::{Fate, History};
use crate::rng::Rng;
use crate::wire::Wire;
use crate::workload::bank::{self, ACCOUNTS, Transfer};

/// The pause between two writes. The drill looks for faults of order, not of load.
const PERIOD: Duration = Duration::from_millis(70);
const STAGING_PERIOD: Duration = Duration::from_secs(3);
const MYSQL_PATIENCE: Duration = Duration::from_secs(3);
/// How a transfer over MySQL begins: mostly in the mode of its node.
const BEGINNINGS: [&[&str]; 6] = [
    &["BEGIN"],
    &["SET autocommit = 0"],
    &["SET TRANSACTION ISOLATION LEVEL READ COMMITTED", "BEGIN"],
    &["START TRANSACTION WITH CONSISTENT SNAPSHOT"],
    &["SET tidegate_transactions = serial", "BEGIN"],
    &["SET tidegate_transactions = concurrent", "BEGIN"],
];

/// See the module's head.
pub(super) struct Load {
    pub writes: Arc<History<Write>>,
    pub readers: Readers,
    pub syncers: Syncers,
    pub consumer: Consumer,
    pub staging_consumer: Consumer,
    targets: Targets,
    /// Each write holds it for reading.
    pub turn: Arc<RwLock<()>>,
}

/// The tables. `spare` is for procedures that drop or replace one.
pub(super) fn setup() -> Vec<String> {
    let own = [
        "CREATE TABLE ledger (id INTEGER PRIMARY KEY)",
        // With a corrected function, which every start, snapshot and restore looks after.
        "CREATE INDEX ledger_json ON ledger (json_array(id))",
        "CREATE TABLE staging (id INTEGER PRIMARY KEY, v UNIQUE)",
        "CREATE TABLE spare AS SELECT value AS id, random() / 7.0 AS v FROM generate_series(1, 50)",
    ];
    // Last, so that whatever holds this row holds all tables.
    let mark = "INSERT OR IGNORE INTO ledger VALUES (0)".to_owned();
    own.map(str::to_owned)
        .into_iter()
        .chain(bank::setup())
        .chain([mark])
        .collect()
}

impl Load {
    pub fn new(targets: Targets, began: Instant) -> Self {
        Self {
            writes: Arc::new(History::new(began)),
            readers: Readers::new(None, "ledger", began),
            syncers: Syncers::default(),
            consumer: Consumer::default(),
            staging_consumer: Consumer::default(),
            targets,
            turn: Arc::default(),
        }
    }

    /// Writes until the runtime ends. A write that waits holds up no other, except in a dense mode, whose load
    /// shrinks on a busy machine. With `tls`, every second write uses it.
    pub fn start(&self, seed: u64, shape: Shape, tls: Option<Arc<Tls>>) {
        let (offer, is_light) = (shape.offer, shape.has_light_load());
        let (writes, targets, turn) =
            (self.writes.clone(), self.targets.clone(), self.turn.clone());
        self.start_beside(seed, shape);
        let readers = self.readers.clone();
        tokio::spawn(async move {
            let mut rng = Rng::new(seed);
            for key in 1..=i64::MAX {
                tokio::time::sleep(if is_light { PERIOD * 4 } else { PERIOD }).await;
                let turn = turn.clone().read_owned().await;
                let all: Vec<_> = targets.borrow().clone().into_iter().collect();
                let Some((via, client)) = rng.choose(&all).cloned() else {
                    continue;
                };
                let (writes, rng) = (writes.clone(), Rng::new(rng.next_u64()));
                let (readers, targets) = (readers.clone(), targets.clone());
                let is_read = offer >= Offer::Db && (shape.dense.is_none() || key % 4 == 0);
                let (started, tls) = (Instant::now(), tls.clone().filter(|_| key % 2 == 1));
                let writing = tokio::spawn(async move {
                    let (outcome, position) =
                        write(key, &via, client, tls.as_deref(), shape, rng).await;
                    let fate = Fate::from(&outcome);
                    // Only a row of the ledger has a position.
                    if fate == Fate::Acknowledged && position.is_some() && is_read {
                        readers.look_for(key, &targets);
                    }
                    let error = (outcome.rows().err()).map_or(String::new(), |it| it.to_string());
                    let write = Write {
                        key,
                        via,
                        position,
                        error,
                    };
                    writes.note(write, fate, started);
                    drop(turn);
                });
                if shape.dense.is_some() {
                    writing.await.ok();
                    tokio::time::sleep(started.elapsed().min(PERIOD * 10)).await;
                }
            }
        });
    }

    /// Starts the consumers of the feed, and the writer of `staging`.
    fn start_beside(&self, seed: u64, shape: Shape) {
        let follow = |consumer: &Consumer, table: &'static str, seed| {
            if shape.offer >= Offer::Changes {
                let targets = self.targets.clone();
                tokio::spawn(consumer.clone().follow(String::new(), table, targets, seed));
            }
        };
        follow(&self.consumer, "ledger", seed);
        if shape.dense.is_none() {
            follow(&self.staging_consumer, "staging", !seed);
            tokio::spawn(fill_and_clear(
                self.targets.clone(),
                self.turn.clone(),
                if shape.course == Course::Random {
                    STAGING_PERIOD
                } else {
                    STAGING_PERIOD * 3
                },
                seed,
            ));
        }
    }

    /// Waits for the writes that are under way. No other begins until the result is dropped.
    pub async fn hold(&self) -> OwnedRwLockWriteGuard<()> {
        self.turn.clone().write_owned().await
    }
}

/// Gives `staging` enough rows to be cleared with one record, and clears it, by turns. Either may fail.
async fn fill_and_clear(targets: Targets, turn: Arc<RwLock<()>>, period: Duration, seed: u64) {
    let mut rng = Rng::new(seed);
    for round in 0..=u64::MAX {
        tokio::time::sleep(period).await;
        let _turn = turn.read().await;
        let sql = match round % 2 {
            0 => format!(
                "INSERT OR IGNORE INTO staging SELECT {round} + value, value FROM generate_series(1, 1000)"
            ),
            _ => "DELETE FROM staging".to_owned(),
        };
        let clients: Vec<_> = targets.borrow().values().cloned().collect();
        if let Some(client) = rng.choose(&clients) {
            client.execute(&sql, &[]).await;
        }
    }
}

async fn write(
    key: i64,
    via: &str,
    client: Client,
    tls: Option<&Tls>,
    shape: Shape,
    mut rng: Rng,
) -> (Outcome, Option<Position>) {
    let source = rng.integer_below(ACCOUNTS);
    let transfer = Transfer {
        id: key,
        source,
        target: (source + 1 + rng.integer_below(ACCOUNTS - 1)) % ACCOUNTS,
        amount: 1 + rng.integer_below(100),
    };
    let way = rng.below(6);
    let is_mysql = matches!(way, 1 | 2) && shape.offer >= Offer::Backup && shape.dense.is_none();
    let client = match tls.filter(|_| !is_mysql) {
        Some(tls) => match tls.client(via).await {
            Ok(client) => client,
            Err(why) => return (Outcome::Failed("CONNECT".to_owned(), why.to_string()), None),
        },
        None => client,
    };
    let written = match way {
        0 => (client.transaction(&bank::statements(&transfer)).await, None),
        _ if is_mysql => (
            over_mysql(via, tls, &transfer, shape.offer, rng).await,
            None,
        ),
        _ => {
            let (outcome, at) = client
                .execute_at(&format!("INSERT INTO ledger VALUES ({key})"))
                .await;
            (outcome, at.as_deref().and_then(Position::parse))
        }
    };
    if let Some(tls) = tls.filter(|_| written.0.is_acknowledged()) {
        tls.note_write(is_mysql);
    }
    written
}

async fn over_mysql(
    host: &str,
    tls: Option<&Tls>,
    transfer: &Transfer,
    offer: Offer,
    rng: Rng,
) -> Outcome {
    let Ok(Ok(mut wire)) =
        tokio::time::timeout(MYSQL_PATIENCE, begin(host, tls, transfer, offer, rng)).await
    else {
        return Outcome::Failed("MySQL".to_owned(), "no COMMIT was sent".to_owned());
    };
    let Ok(Ok(answer)) = tokio::time::timeout(MYSQL_PATIENCE, wire.ask("COMMIT")).await else {
        return Outcome::Indeterminate("no answer".to_owned());
    };
    match String::from_utf8_lossy(&answer).into_owned() {
        _ if answer[0] == 0 => Outcome::Acknowledged(Vec::new()),
        error if error.contains("indeterminate") => Outcome::Indeterminate(error),
        error => Outcome::Failed("MySQL".to_owned(), error),
    }
}

/// A connection on which only the COMMIT of a transfer is missing.
async fn begin(
    host: &str,
    tls: Option<&Tls>,
    transfer: &Transfer,
    offer: Offer,
    mut rng: Rng,
) -> Result<Wire> {
    let mut wire = match tls {
        Some(tls) => tls.wire(host).await?,
        None => connect(host).await?,
    };
    for sql in BEGINNINGS[rng.below(BEGINNINGS.len() as u64) as usize] {
        wire.run(sql).await?;
    }
    if rng.percent(30) {
        let source = transfer.source;
        wire.value(&format!(
            "SELECT balance FROM bank_accounts WHERE id = {source} FOR UPDATE"
        ))
        .await?;
    }
    for (mut sql, values) in bank::statements(transfer) {
        for value in values.iter().filter_map(as_integer) {
            sql = sql.replacen('?', &value.to_string(), 1);
        }
        wire.run(&sql).await?;
    }
    if offer >= Offer::Db {
        wire.run(&receipts::of_transfer(transfer.id)).await?;
    }
    // So that others meet its locks, and have it replayed.
    tokio::time::sleep(PERIOD * rng.below(3) as u32).await;
    Ok(wire)
}

pub(super) async fn connect(host: &str) -> Result<Wire> {
    let mut wire = Wire::connect(host, MYSQL_PORT).await?;
    wire.log_in().await?;
    Ok(wire)
}

/// Begins two snapshots as a dump tool does, and gives what each says of the number of writes.
pub(super) async fn dump(host: &str) -> Result<[String; 2]> {
    const COUNT: &str =
        "SELECT (SELECT count(*) FROM ledger) + (SELECT transfers FROM bank_counter)";
    let mut wires = [connect(host).await?, connect(host).await?];
    wires[0].run("FLUSH TABLES WITH READ LOCK").await?;
    for wire in &mut wires {
        wire.run("START TRANSACTION WITH CONSISTENT SNAPSHOT")
            .await?;
        tokio::time::sleep(PERIOD * 3).await;
    }
    wires[0].run("UNLOCK TABLES").await?;
    let first = wires[0].value(COUNT).await?;
    tokio::time::sleep(PERIOD * 3).await;
    Ok([first, wires[1].value(COUNT).await?])
}
