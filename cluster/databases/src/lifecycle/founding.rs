//! `tidegate db enable` founds the catalog.

use tidegate_node::blocking::blocking;

use super::Lifecycle;
use crate::catalog;
use crate::model::error::{Result, in_doubt, refused};
use crate::model::name::{Id, random};
use crate::peers::messages::Done;

impl Lifecycle {
    pub(crate) async fn enable(&self) -> Result<Done> {
        let _alone = self.founding.lock().await;
        let has_catalog = self.host.mark(Id::CATALOG).is_some();
        if !has_catalog {
            self.check_peers().await?;
            let attempt = random();
            let founded = self.found_catalog(attempt).await;
            if founded.is_err() && !self.host.files().dir(Id::CATALOG).exists() {
                self.withdraw(attempt).await;
            }
            founded?;
        }
        let engine = self
            .host
            .parts()
            .frontend
            .engine
            .get()
            .ok_or_else(|| in_doubt("this node is no longer the primary"))?;
        blocking(move || engine.enable_databases()).await?;
        self.replication.await_ready_replicas().await;
        self.catalog
            .refresh()
            .await
            .map_err(|error| in_doubt(error.message))?;
        self.check_all_told()?;
        let message = if has_catalog {
            "named databases are enabled already"
        } else {
            "named databases are enabled"
        };
        Ok(Done {
            message: message.to_owned(),
            database: None,
        })
    }

    async fn found_catalog(&self, attempt: u64) -> Result<()> {
        self.announce(attempt).await?;
        let catalog = self.local.get(Id::CATALOG);
        let _files = catalog.file_lock().lock().await;
        if self.host.files().dir(Id::CATALOG).exists() {
            self.host.files().quarantine(Id::CATALOG)?;
        }
        catalog::found(&self.host.parts().config.node.data_dir, &[]).await?;
        catalog.survey().await;
        Ok(())
    }

    /// Every node must answer, and none may have a catalog that a new one would contradict.
    async fn check_peers(&self) -> Result<()> {
        if self.host.has_named_copies() {
            return Err(refused(
                "this node has named databases, but has lost their catalog: switch over to another node, or restore the cluster",
            ));
        }

        for (node, url) in self.host.other_nodes() {
            let inventory = self.host.peers().inventory(&url).await;
            let inventory = inventory.map_err(|error| {
                refused(format!(
                    "every node must be running this version, and {node} is not: {}",
                    error.message
                ))
            })?;
            if inventory.get(Id::CATALOG).mark.is_some() {
                return Err(refused(format!(
                    "{node} has a catalog that this node lacks: run `tidegate switchover --to {node}`"
                )));
            }
        }
        Ok(())
    }
}
