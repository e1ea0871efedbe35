//! A table whose primary keys keep changing, and a consumer of the change feed that knows no rowid (G60).

use std::time::{Duration, Instant};

use anyhow::Result;

use super::Drill;
use super::consumer::Consumer;
use super::plan::Offer;
use crate::checker::guarantees::{Keys, Rule};
use crate::client::as_integer;
use crate::rng::Rng;

const PERIOD: Duration = Duration::from_millis(250);
const CATCHING_UP_MAX: Duration = Duration::from_secs(60);
const SETUP: [&str; 2] = [
    "PRAGMA change_feed_keys = ON",
    "CREATE TABLE IF NOT EXISTS keyed (id INT PRIMARY KEY, place INT UNIQUE)",
];

/// See the module's head.
#[derive(Clone)]
pub(super) struct Keyed {
    pub consumer: Consumer,
    seed: u64,
}

impl Keyed {
    /// Two seeds in three have one, unless the daemon is a release without keys. Their other choices stay as they are.
    pub fn choose(seed: u64, offer: Offer) -> Option<Self> {
        (offer >= Offer::Db && !seed.is_multiple_of(3)).then(|| Self {
            consumer: Consumer::keyed(),
            seed,
        })
    }
}

impl Drill {
    /// Writes until the runtime ends. Any write may fail.
    pub(super) async fn start_keyed(&mut self) -> Result<()> {
        let Some(Keyed { consumer, seed }) = self.keyed.clone() else {
            return Ok(());
        };
        for sql in SETUP {
            self.execute(sql).await?;
        }
        let (targets, turn) = (self.site.targets(), self.load.turn.clone());
        tokio::spawn(consumer.follow(String::new(), "keyed", targets.clone(), seed));
        tokio::spawn(async move {
            let mut rng = Rng::new(seed);
            for id in 1_000..=u64::MAX {
                tokio::time::sleep(PERIOD).await;
                let _turn = turn.read().await;
                let clients: Vec<_> = targets.borrow().values().cloned().collect();
                let sql = statement(id, &mut rng);
                if let Some(client) = rng.choose(&clients) {
                    client.execute(&sql, &[]).await;
                }
            }
        });
        Ok(())
    }

    /// While writes are held, the consumer must come to have the table's keys.
    pub(super) async fn check_keyed(&mut self) -> Result<()> {
        let Some(Keyed { consumer, .. }) = self.keyed.clone() else {
            return Ok(());
        };
        let deadline = Instant::now() + CATCHING_UP_MAX;
        loop {
            let rows = self.execute("SELECT id FROM keyed").await?;
            let live: Keys = rows.iter().filter_map(|row| as_integer(&row[0])).collect();
            let copy = consumer.keys();
            if copy == live {
                self.step(format!(
                    "the feed's consumer by key has {} keys",
                    live.len()
                ));
                return Ok(());
            }
            if Instant::now() > deadline {
                let what = format!("the feed's consumer by key has {copy:?}, not {live:?}");
                self.checker.violated(Rule::CommittedState, what);
                return Ok(());
            }
            tokio::time::sleep(PERIOD).await;
        }
    }
}

/// `id` is new, so no later write hides a key that the consumer should have removed.
fn statement(id: u64, rng: &mut Rng) -> String {
    let (place, other) = (rng.below(8), rng.below(8));
    match rng.below(7) {
        0 => format!("DELETE FROM keyed WHERE place = {place}"),
        1 => format!("UPDATE keyed SET id = {id} WHERE place = {place}"),
        2 => format!("UPDATE OR REPLACE keyed SET place = {other} WHERE place = {place}"),
        3 => format!("REPLACE INTO keyed SELECT id, place FROM keyed WHERE place = {place}"),
        _ => format!("REPLACE INTO keyed VALUES ({id}, {place})"),
    }
}
