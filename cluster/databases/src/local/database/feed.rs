//! A named database as its change feed sees it.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use tidegate_engine::Seq;
use tidegate_feed::{Feed, Named, Parts, Retention};
use tidegate_front::Frontend;
use tidegate_node::mounted::InUse;
use tidegate_node::options::to_usize;
use tidegate_node::tasks::Tasks;

use super::Database;
use crate::local::demand::Purpose;
use crate::model::error::{ForClient, Result};

/// An idle subscriber looks at the ledger this often. Watching it would wake each for every commit on the node.
const LOOK_EVERY: Duration = Duration::from_secs(1);

struct Subscribed(Arc<Database>);

impl Database {
    /// Its streams belong to `tasks`.
    pub(crate) fn feed(self: &Arc<Self>, tasks: &Tasks) -> Arc<Feed> {
        Feed::of_named(self.feed_parts(tasks), Arc::new(Subscribed(self.clone())))
    }

    /// Call it at each opening, before the log is first trimmed.
    pub(super) fn retain_for_feed(&self, tasks: &Tasks) {
        Retention::start_named(
            self.feed_parts(tasks),
            self.host.parts().config.changes.retention,
            &self.host.files().dir(self.id),
        );
    }

    fn feed_parts(&self, tasks: &Tasks) -> Parts {
        let parts = self.host.parts();
        Parts {
            node: parts.node.to_string(),
            engine: self.frontend.engine.clone(),
            status: self.status.subscribe(),
            followers: self.followers.clone(),
            settings: parts.settings,
            ack: to_usize(parts.config.cluster.ack_least()),
            subscribers_max: parts.config.changes.subscribers_max,
            tasks: tasks.clone(),
        }
    }

    /// Waits until its history no longer ends here, or its copy is not served. Keeps nothing open.
    async fn moved(&self, epoch: u64, seq: Seq) {
        let mut engine = self.mount.current();
        loop {
            let head = engine.borrow_and_update().as_ref().map(|it| it.head());
            let mark = match self.host.term().leading {
                Some(_) => self.host.ledger().own.get(self.id).head(),
                None => self.host.sound_mark(self.id),
            };
            if mark.is_none_or(|mark| (mark.epoch, mark.seq) > (epoch, seq.get())) {
                return;
            }
            let committed = async { head?.wait_for(|head| head.seq != seq).await.ok().map(drop) };
            tokio::select! {
                Some(()) = committed => return,
                _ = engine.changed() => {}
                () = tokio::time::sleep(LOOK_EVERY) => {}
            }
        }
    }
}

impl Named for Subscribed {
    fn node(&self) -> &Frontend {
        &self.0.host.parts().frontend
    }

    fn check(&self) -> Result<()> {
        self.0.check_readable()?;
        self.0
            .host
            .view()
            .refusal(self.0.id)
            .map_or(Ok(()), |it| Err(it.for_client().into()))
    }

    fn acquire(&self) -> BoxFuture<'_, Result<InUse>> {
        Box::pin(async move {
            self.0.check_readable()?;
            let client = self.0.acquire().await?;
            Ok(Box::new((self.0.demand.hold(Purpose::Subscriber), client)) as InUse)
        })
    }

    fn open_when_moved(&self, epoch: u64, seq: Seq) -> BoxFuture<'_, Result<InUse>> {
        Box::pin(async move {
            self.0.moved(epoch, seq).await;
            self.check()?;
            // Without a place: whoever has written to it has opened it already.
            Ok(Box::new(self.0.open().await.for_client()?) as InUse)
        })
    }

    fn wait_held(&self, seq: Seq) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move { self.0.wait_held(seq).await.for_client() })
    }
}
