//! Shards, and what their tests share.

mod failures;
mod http;
mod losses;
mod moves;
mod mysql;
mod operating;
mod orders;
mod resuming;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;
use tidegate_e2e::client::Client;
use tidegate_e2e::managed::Managed;

use crate::{eventually, listed, order, run};

/// `all[0]` is `s1`, with the nodes `s1a`, `s1b` and so on.
pub(crate) struct Shards {
    pub(crate) all: Vec<Managed>,
    dir: TempDir,
}

impl Shards {
    /// Two of three nodes each. `{dir}` in a flag stands for a shared directory.
    pub(crate) async fn start(extra: &[&str]) -> Result<Self> {
        Self::of(&["s1", "s2"], extra).await
    }

    async fn of(names: &[&str], extra: &[&str]) -> Result<Self> {
        let mut shards = Self {
            all: Vec::new(),
            dir: tidegate_e2e::scratch()?,
        };
        let each = names
            .iter()
            .map(|&name| shards.cluster(name.to_owned(), extra));
        shards.all = futures_util::future::try_join_all(each).await?;
        let first = shards.primary(0).await?;
        order(&first, "enable", json!({})).await?;
        for (at, cluster) in shards.all.iter().enumerate().skip(1) {
            let (name, url) = (
                format!("s{}", at + 1),
                cluster.nodes[0].options().peer_url(),
            );
            shard_order(&first, "add", json!({"name": name, "url": url})).await?;
        }
        for cluster in &mut shards.all {
            cluster.wait_ready().await?;
        }
        Ok(shards)
    }

    /// A cluster that could become a shard.
    async fn cluster(&self, prefix: String, extra: &[&str]) -> Result<Managed> {
        let dir = self.dir.path().display().to_string();
        let names: Vec<_> = ('a'..).take(3).map(|it| format!("{prefix}{it}")).collect();
        let flags: Vec<_> = ["--lease=3s", "--ack=1"]
            .iter()
            .chain(extra)
            .map(|it| it.replace("{dir}", &dir))
            .collect();
        let [names, flags] =
            [&names, &flags].map(|all| Vec::from_iter(all.iter().map(String::as_str)));
        let mut cluster = Managed::start(self.dir.path(), &names, &flags).await?;
        cluster.wait_ready().await?;
        cluster.wait_in_sync(cluster.primary().await?, 3).await?;
        Ok(cluster)
    }

    async fn primary(&self, shard: usize) -> Result<Client> {
        let cluster = &self.all[shard];
        Ok(cluster.nodes[cluster.primary().await?].client())
    }

    /// Creates a database with an empty table `t (id INTEGER PRIMARY KEY, v)`, and gives a client of it at its primary.
    pub(crate) async fn create(&self, name: &str, shard: usize) -> Result<Client> {
        let body = json!({"name": name, "shard": format!("s{}", shard + 1)});
        order(&self.primary(0).await?, "create", body).await?;
        let client = self.primary(shard).await?.in_database(name);
        run(&client, "CREATE TABLE t (id INTEGER PRIMARY KEY, v)").await?;
        Ok(client)
    }

    /// Moves a database, and gives a client of it at its new primary.
    pub(crate) async fn relocate(&self, name: &str, shard: usize) -> Result<Client> {
        let (client, to) = (self.primary(shard).await?, format!("s{}", shard + 1));
        order(&client, "move", json!({"name": name, "to": to})).await?;
        let arrived = wait_on(&client, name, &to).await;
        arrived.with_context(|| self.logs())?;
        Ok(client.in_database(name))
    }

    fn logs(&self) -> String {
        let nodes = self.all.iter().flat_map(|it| &it.nodes);
        Vec::from_iter(nodes.map(|it| it.log_tail())).join("\n\n")
    }
}

async fn shard_order(client: &Client, action: &str, body: Value) -> Result<Value> {
    let (status, answer) = client
        .post(&format!("/admin/v1/shards/{action}"), &body)
        .await?;
    ensure!(status == 200, "{action} {body}: {status} {answer}");
    Ok(answer)
}

/// Waits until a database is live on a shard.
async fn wait_on(client: &Client, name: &str, shard: &str) -> Result<()> {
    eventually(async || {
        let entry = listed(client, name).await?;
        ensure!(entry["shard"] == shard, "{entry}");
        Ok(())
    })
    .await
}
