//! A shard forgets a row only when every other shard has released it (ADR 387).

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use super::Orders;
use crate::model::error::Result;
use crate::model::name::Id;
use crate::model::term::Term;
use crate::peers::tenant_orders::TenantOrder;

/// Rounds are `databases.keep_dropped` apart, within these bounds.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(3600);
/// A round rests this long after each row.
const REST: Duration = Duration::from_millis(20);

impl Orders {
    pub(crate) async fn keep_pruning(self: Arc<Self>) {
        loop {
            let keep = self.host.parts().config.databases.keep_dropped;
            sleep(keep.clamp(PAUSE_MIN, PAUSE_MAX)).await;
            let term = self.host.term();
            if term.leading.is_none() {
                continue;
            }
            for id in self.lifecycle.long_gone(keep) {
                if let Err(error) = self.prune(&term, id).await {
                    tracing::debug!(error = error.message, "the catalog is pruned later");
                    break;
                }
                sleep(REST).await;
            }
        }
    }

    async fn prune(&self, term: &Term, id: Id) -> Result<()> {
        let Some(row) = self.lifecycle.unneeded_row(term, id).await else {
            return Ok(());
        };
        let others = self.host.view().map.others();
        for shard in &others {
            let order = TenantOrder::Release(Box::new(row.clone()));
            if !self
                .ask_shard_about::<bool>(shard, &row.name, order)
                .await?
            {
                return Ok(());
            }
        }
        self.lifecycle.forget_row(term, row).await
    }
}
