//! What a failover may lose when writes wait for no replica, and where it must be found then.
//!
//! An answered insert that is not in the database must be in a file of a node's quarantine, and
//! must be no older than what the primary last published as its replicas' lag before it was lost.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use tidegate_engine::snapshot::quarantine;

use crate::checker::Stored;
use crate::client::Client;
use crate::node::Node;
use crate::quarantined;
use crate::scenario::freshness;
use crate::workload::{self, Ledgers};

/// What a primary publishes is so old at most, the way of the answer included.
const PUBLISHED_MAX: Duration = Duration::from_millis(1_200);
/// One that was cut off goes on answering while its lease lasts.
const LEASE: Duration = Duration::from_millis(1_500);

/// The times from which answered writes may be lost.
#[derive(Debug, Default)]
pub(super) struct Losses(Vec<(Instant, Instant)>);

impl Losses {
    /// Something happens to this primary now: what does it say that its replicas lack?
    pub(super) async fn expect(&mut self, primary: &Client) -> Result<()> {
        let lag = primary.health_json("/lag").await?;
        let replicas = lag["replicas"].as_array().cloned().unwrap_or_default();
        let lags = replicas.iter().map(|r| r["lag"]["seconds"].as_f64());
        let lag = lags.flatten().fold(0.0, f64::max);
        let now = Instant::now();
        let since = now.checked_sub(Duration::from_secs_f64(lag) + PUBLISHED_MAX);
        self.0.push((since.unwrap_or(now), now));
        Ok(())
    }

    /// It has happened.
    pub(super) fn struck(&mut self) {
        if let Some((_, until)) = self.0.last_mut() {
            *until = Instant::now() + PUBLISHED_MAX + LEASE;
        }
    }

    /// Takes back what clients were told of inserts that were quarantined: those may be anywhere.
    /// Gives their number, and fails if one was lost at a time at which none may be.
    pub(super) fn excuse(&self, nodes: &[Node], ledgers: &Ledgers) -> Result<usize> {
        let mut aside = BTreeSet::new();
        for node in nodes {
            aside.extend(set_aside(node)?);
        }
        let stored = Stored::copy_of(&nodes[0].options().data_dir)?;
        let stored = stored.rows("SELECT key FROM set_items", |row| row.get(0))?;
        let stored: BTreeSet<i64> = stored.into_iter().collect();
        let lost = ledgers
            .set
            .doubt(|insert| aside.contains(&insert.key) && !stored.contains(&insert.key));
        for record in &lost {
            // An answer may have lain on its way for a while, in a process that stood still.
            let asked = ledgers.set.began() + record.started;
            let answered = ledgers.set.began() + record.ended;
            let may_be_lost = |(from, to): &(Instant, Instant)| answered >= *from && asked < *to;
            let may_be_lost = self.0.iter().any(may_be_lost);
            ensure!(may_be_lost, "{record:?} was lost and is older than the lag");
        }
        Ok(lost.len())
    }
}

/// The keys in a node's quarantine.
fn set_aside(node: &Node) -> Result<Vec<i64>> {
    let mut keys = Vec::new();
    for file in quarantine::list(&node.options().data_dir)? {
        let path = file.path;
        ensure!(quarantine::is_whole(&path)?, "{}", path.display());
        let mut statements = workload::setup();
        statements.extend(freshness::SETUP.map(str::to_owned));
        statements.push(quarantined::statements(&std::fs::read_to_string(path)?));
        let held = Stored::of_statements(&statements)?;
        keys.extend(held.rows("SELECT key FROM set_items", |row| row.get::<_, i64>(0))?);
    }
    Ok(keys)
}
