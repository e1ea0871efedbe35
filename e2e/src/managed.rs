//! Clusters whose members decide who leads, and what tests do to their primaries.

mod clock;
pub mod drill;
mod fault;
mod gaps;
mod losses;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use tokio::task::JoinSet;

use crate::client::Client;
use crate::listed::LIMIT;
use crate::node::{Node, NodeOptions, signal};
use crate::waiting::{Wait, in_time};

/// The members of a managed cluster.
pub struct Managed {
    /// Those with rows first, then the witness if there is one.
    pub nodes: Vec<Node>,
    /// How many of them have rows.
    pub with_rows: usize,
}

impl Managed {
    /// Starts members of these names, of which `w` is a witness, and waits until one leads.
    pub async fn start(dir: &Path, names: &[&str], extra: &[&str]) -> Result<Self> {
        let options = names
            .iter()
            .map(|name| NodeOptions::primary(name, &dir.join(name)));
        Self::of(options.collect::<Result<_>>()?, extra).await
    }

    /// The same, wherever these members run. `{node}` in a flag stands for each one's name.
    pub async fn of(mut all: Vec<NodeOptions>, extra: &[&str]) -> Result<Self> {
        for options in &mut all {
            let is_witness = options.id == "w" || options.role == "witness";
            let role = if is_witness { "witness" } else { "data" };
            options.role = role.to_owned();
            let words = ["--mode", "managed"].iter().chain(extra);
            let words = words.map(|word| word.replace("{node}", &options.id));
            options.extra.splice(0..0, words);
            // Tests of failovers run with the shipped lease, and keep the other shipped limits too.
            options.has_shipped_limits |= !options.extra.iter().any(|it| it.starts_with("--lease"));
        }
        let known = all.clone();
        let mut nodes = Vec::new();
        for mut options in all {
            let others: Vec<_> = known.iter().filter(|o| o.id != options.id).collect();
            options.know(&others);
            nodes.push(Node::start(options)?);
        }
        let cluster = Self {
            with_rows: known.iter().filter(|o| o.role == "data").count(),
            nodes,
        };
        cluster.primary().await?;
        Ok(cluster)
    }

    /// Index of the node that leads, once one does and says that it is ready.
    pub async fn primary(&self) -> Result<usize> {
        self.successor(None).await
    }

    /// The same, of a node other than the one that was lost.
    pub async fn successor(&self, lost: Option<usize>) -> Result<usize> {
        let wait = Wait::new("a primary");
        let with_rows = || self.nodes[..self.with_rows].iter().enumerate();
        loop {
            for (index, node) in with_rows().filter(|(index, _)| Some(*index) != lost) {
                if leads(&node.client().with_patience(PATIENCE)).await {
                    return Ok(index);
                }
            }
            if let Err(expired) = wait.pause().await {
                bail!("{expired}\n{}", self.account().await);
            }
        }
    }

    /// Waits until every member is ready.
    pub async fn wait_ready(&mut self) -> Result<()> {
        for node in &mut self.nodes {
            node.wait_well(LIMIT).await?;
        }
        Ok(())
    }

    /// Waits until so many members are in sync, as this one knows.
    pub async fn wait_in_sync(&self, node: usize, count: usize) -> Result<()> {
        let (node, wait) = (
            &self.nodes[node],
            Wait::new(format!("{count} members in sync")),
        );
        loop {
            let status = node.client().health_json("/status").await?;
            let members = status["control"]["members"].as_array().cloned();
            let members = members.unwrap_or_default();
            let in_sync = members.iter().filter(|member| member["in_sync"] == true);
            if in_sync.count() == count {
                return Ok(());
            }
            wait.pause()
                .await
                .with_context(|| format!("{members:#?}\n{}", node.log_tail()))?;
        }
    }

    /// What every member says of itself, and the end of its log.
    pub async fn account(&self) -> String {
        let mut text = String::new();
        for node in &self.nodes {
            let client = node.client().with_patience(PATIENCE);
            let said = client.readyz_verbose().await;
            text += &format!("{}: {said}\n{}\n", node.options().id, node.log_tail());
        }
        text
    }

    /// How long after `moment` a write was taken by any of these nodes. Table `probe` must exist.
    pub async fn first_write(&self, nodes: &[usize], moment: Instant) -> Result<Duration> {
        let mut trying = JoinSet::new();
        for &node in nodes {
            let client = self.nodes[node].client().with_patience(PATIENCE);
            trying.spawn(async move {
                loop {
                    let write = client.execute("INSERT INTO probe VALUES (1)", &[]);
                    if write.await.is_acknowledged() {
                        return moment.elapsed();
                    }
                    tokio::time::sleep(Duration::from_millis(5)).await;
                }
            });
        }
        match in_time("a node that takes writes", trying.join_next()).await {
            Ok(first) => Ok(first.context("nodes to ask")??),
            Err(expired) => bail!("{expired}\n{}", self.account().await),
        }
    }

    /// Stops a process without ending it, or lets it go on.
    pub fn freeze(&self, node: usize, on: bool) -> Result<()> {
        let pid = self.nodes[node].pid().context("it runs")?;
        signal(pid, if on { "STOP" } else { "CONT" })
    }

    /// Fails unless every epoch was opened by one node, as all of them tell.
    pub async fn check_history(&self) -> Result<usize> {
        let mut told = Vec::new();
        for node in &self.nodes[..self.with_rows] {
            let url = format!("{}/admin/v1/history", node.client().url());
            let history: Value = crate::client::plain_http()
                .build()?
                .get(url)
                .send()
                .await?
                .json()
                .await?;
            let openings = history["openings"].as_array().context("openings")?.clone();
            let epochs: Vec<_> = openings.iter().map(|o| o["epoch"].as_u64()).collect();
            ensure!(
                epochs.windows(2).all(|pair| pair[0] < pair[1]),
                "an epoch was opened twice: {openings:#?}"
            );
            told.push(openings);
        }
        ensure!(told.windows(2).all(|pair| pair[0] == pair[1]), "{told:#?}");
        Ok(told[0].len())
    }
}

/// A node that is frozen does not answer at all.
const PATIENCE: Duration = Duration::from_millis(700);

async fn leads(client: &Client) -> bool {
    matches!(client.health("/primary").await, Ok((200, _)))
}
