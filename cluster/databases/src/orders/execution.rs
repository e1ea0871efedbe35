//! The shard that an order concerns hands it to the owner that carries it out.

use super::Orders;
use crate::lifecycle::Extras;
use crate::model::error::{Result, refused};
use crate::model::map::FIRST;
use crate::model::records::Row;
use crate::model::term::Term;
use crate::peers::messages::{Done, Order};
use crate::peers::shard_messages::ShardOrder;

impl Orders {
    /// On the shard that the order concerns, which alone logs it.
    pub(super) async fn obey(&self, term: &Term, order: Order) -> Result<Done> {
        let is_step = matches!(order, Order::Shards(ShardOrder::Place(_)));
        let done = self.perform(term, order).await?;
        if !is_step {
            tracing::info!("{}", done.message);
        }
        Ok(done)
    }

    async fn perform(&self, term: &Term, order: Order) -> Result<Done> {
        // Each order that needs this checks it when it commits.
        self.catalog.await_trust().await.ok();
        let (row, what) = match order {
            Order::Enable => return self.lifecycle.enable().await,
            Order::Create(name, size_limit) => {
                return self.lifecycle.create_empty(term, name, size_limit).await;
            }
            Order::Shards(order) => return Box::pin(self.obey_shard_order(term, order)).await,
            Order::Drop(name) => {
                self.catalog.check_named(&name)?;
                let stranded = self.moves.stranded(&name).await?;
                (
                    self.lifecycle.drop_database(term, name, stranded).await?,
                    "was dropped",
                )
            }
            Order::Fork { from, name, at } => {
                return Box::pin(self.fork(term, from, name, at, Extras::default())).await;
            }
            Order::Restore(name, at) => return self.lifecycle.restore(term, name, Some(at)).await,
            Order::Import {
                name,
                upload,
                bytes,
            } => return self.lifecycle.adopt(term, name, upload, bytes).await,
            Order::Undrop(name) if self.lifecycle.needs_archive(&name) => {
                return self.lifecycle.restore(term, name, None).await;
            }
            Order::Undrop(name) => (self.lifecycle.undrop(term, name).await?, "is back"),
            Order::Sync(name, sync) => (
                self.lifecycle
                    .set(term, name, move |row| Row { sync, ..row })
                    .await?,
                match sync {
                    Some(true) => "serves embedded replicas",
                    Some(false) => "serves no embedded replicas",
                    None => "follows sync.enabled",
                },
            ),
            Order::Limit(name, size_limit) => {
                let row = self.lifecycle.set_limit(term, name, size_limit).await?;
                (
                    row,
                    if size_limit.is_some() {
                        "has its new size limit"
                    } else {
                        "has no size limit"
                    },
                )
            }
        };
        Ok(Done {
            message: format!("database `{}` {what}", row.name),
            database: Some(row),
        })
    }

    /// On the shard that the order concerns.
    async fn obey_shard_order(&self, term: &Term, order: ShardOrder) -> Result<Done> {
        let message = match order {
            ShardOrder::Add(shard, url) => self.membership.add_shard(term, shard, &url).await?,
            ShardOrder::Place(name) => format!("the name `{name}` has a shard"),
            ShardOrder::Create {
                name,
                size_limit,
                shard,
            } if shard == self.catalog.shard().unwrap_or_else(|| FIRST.clone()) => {
                return self.lifecycle.create_empty(term, name, size_limit).await;
            }
            _ if self.catalog.shard().is_none() => {
                return Err(refused(
                    "this cluster has no shards: see `tidegate shard add`",
                ));
            }
            ShardOrder::Create { shard, .. } => {
                return Err(refused(format!("this is not shard {shard}")));
            }
            ShardOrder::Replace(shard, url) => {
                self.membership.replace_shard(term, shard, &url).await?
            }
            ShardOrder::Remove {
                shard,
                accepts_loss,
            } => {
                self.membership
                    .remove_shard(term, shard, accepts_loss)
                    .await?
            }
            ShardOrder::Drain(shard) => self.membership.drain(term, shard).await?,
            ShardOrder::Reopen(shard) => self.membership.reopen(term, shard).await?,
            ShardOrder::Move(name, to) => self.moves.begin_move(term, name, to).await?,
            ShardOrder::Cancel(name) => self.moves.cancel_move(term, name).await?,
            ShardOrder::Reclaim(name) => self.membership.reclaim(term, name).await?,
        };
        Ok(Done {
            message,
            database: None,
        })
    }
}
