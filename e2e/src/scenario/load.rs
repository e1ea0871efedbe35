//! Clients that write and read all the time, at a gentle pace.
//!
//! The storm finds out what happens under pressure. Here the load is a witness: enough of it
//! that something is under way at every moment, little enough that several scenarios can run
//! on two cores at once. Each node has clients of its own, so those of a node that does not
//! answer keep nobody else from working.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::task::JoinSet;

use crate::client::Client;
use crate::fleet::{Fleet, Worker};
use crate::history::Tally;
use crate::waiting::in_time;
use crate::workload::{Ledgers, Mix, Mixed};

/// Pause of a client between two operations.
const PAUSE: Duration = Duration::from_millis(20);

/// The clients of a cluster.
pub struct Load {
    nodes: Vec<Client>,
    mix: Mix,
    /// One for each node and each start.
    fleets: Vec<Arc<Fleet>>,
    ledgers: Arc<Ledgers>,
    workers: JoinSet<()>,
    /// Numbers given to workers.
    numbers: usize,
}

impl Load {
    /// Nobody yet, for the nodes behind these clients.
    pub fn new(nodes: Vec<Client>, mix: Mix) -> Self {
        Self {
            nodes,
            mix,
            fleets: Vec::new(),
            ledgers: Ledgers::new(Instant::now()),
            workers: JoinSet::new(),
            numbers: 0,
        }
    }

    /// So many clients of each node begin.
    pub fn start(&mut self, clients: usize) {
        for node in &self.nodes {
            let fleet = Fleet::new(vec![node.clone()]);
            for _ in 0..clients {
                let worker = Worker::new(fleet.clone(), self.numbers, 1);
                self.numbers += 1;
                let mixed = Mixed::new(self.ledgers.clone(), self.mix);
                self.workers.spawn(work(fleet.clone(), worker, mixed));
            }
            self.fleets.push(fleet);
        }
    }

    /// All clients stop after what they are doing.
    pub async fn stop(&mut self) -> Result<()> {
        self.fleets.iter().for_each(|fleet| fleet.stop());
        let all = async {
            while let Some(ended) = self.workers.join_next().await {
                ended.expect("a client does not panic");
            }
        };
        in_time("the last answers", all)
            .await
            .context("requests that are never answered")
    }

    /// All requests by fate.
    pub fn tally(&self) -> Tally {
        let mut sum = Tally::default();
        for tally in self.fleets.iter().map(|fleet| fleet.tally()) {
            sum.acknowledged += tally.acknowledged;
            sum.failed += tally.failed;
            sum.indeterminate += tally.indeterminate;
        }
        sum
    }

    /// What the clients know.
    pub fn ledgers(&self) -> &Ledgers {
        &self.ledgers
    }
}

async fn work(fleet: Arc<Fleet>, mut worker: Worker, mut mixed: Mixed) {
    while !fleet.is_stopping() {
        mixed.step(&mut worker).await;
        tokio::time::sleep(PAUSE).await;
    }
}
