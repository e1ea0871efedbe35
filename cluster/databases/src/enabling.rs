//! A replica hears of `tidegate db enable` only when its stream attaches. Until then it has to ask.

use std::time::Duration;

use crate::databases::Databases;
use crate::error::{Result, not_ready};
use crate::name::Id;

/// A client's request waits for the answer.
const ASKING_MAX: Duration = Duration::from_secs(1);

impl Databases {
    /// An error if the primary is found to have named databases. Call it on a detached replica that knows of none.
    pub async fn check_none_at_primary(&self) -> Result<()> {
        let asking = async { self.host.peers.inventory(&self.primary_url()?).await };
        let answer = tokio::time::timeout(ASKING_MAX, asking).await;
        let front = &self.parts().frontend;
        let has_catalog = match answer {
            Ok(Ok(all)) => all.get(Id::CATALOG).mark.is_some(),
            // It could answer nothing now, and the request would wait for the cluster that it joins.
            _ => front.status.borrow().cluster_id.is_empty(),
        };
        match has_catalog || self.is_enabled() {
            true => Err(not_ready("this node has not copied the list of databases yet").into()),
            false => Ok(()),
        }
    }
}
