//! The primary that takes an order chooses the shard that must carry it out.

use super::Orders;
use crate::model::error::Result;
use crate::model::map::FIRST;
use crate::model::term::Term;
use crate::peers::messages::{Done, Order};
use crate::peers::retry::follow_name;
use crate::peers::shard_messages::ShardOrder;

impl Orders {
    /// On the primary of any shard.
    pub(super) async fn dispatch_order(&self, term: &Term, order: Order) -> Result<Done> {
        if !matches!(order, Order::Enable) {
            self.catalog.refresh().await?;
        }
        if self.catalog.shard().is_none()
            || matches!(
                order,
                Order::Enable | Order::Shards(ShardOrder::Replace(..))
            )
        {
            return self.obey(term, order).await;
        }
        self.host.view().check_included()?;
        // Two creations of one name may choose different shards for it.
        if matches!(
            order,
            Order::Create(..) | Order::Fork { .. } | Order::Shards(ShardOrder::Create { .. })
        ) {
            return Box::pin(follow_name(|| self.send_to_shard(order.clone()))).await;
        }
        self.send_to_shard(order).await
    }

    async fn send_to_shard(&self, order: Order) -> Result<Done> {
        let shard = match &order {
            Order::Create(name, _) => self.routing.place(name, None).await?,
            Order::Fork { from, name, at } => {
                if at.is_none() {
                    self.routing.check_exists(from).await?;
                }
                self.routing.place_new(name, Some(from), None).await?
            }
            Order::Undrop(name) => self.routing.keeper_of_dropped(name).await?,
            Order::Drop(name)
            | Order::Limit(name, _)
            | Order::Sync(name, _)
            | Order::Restore(name, _)
            | Order::Import { name, .. }
            | Order::Shards(ShardOrder::Move(name, _) | ShardOrder::Cancel(name)) => {
                self.routing.home_of(name).await?.home.shard
            }
            Order::Shards(ShardOrder::Create { name, shard, .. }) => {
                self.routing.place_new(name, None, Some(shard)).await?
            }
            Order::Shards(ShardOrder::Place(name)) => self.routing.place(name, None).await?,
            Order::Shards(ShardOrder::Reclaim(name)) => self.membership.keeper_of(name).await?,
            Order::Shards(ShardOrder::Drain(shard) | ShardOrder::Reopen(shard)) => shard.clone(),
            Order::Enable
            | Order::Shards(
                ShardOrder::Add(..) | ShardOrder::Remove { .. } | ShardOrder::Replace(..),
            ) => FIRST.clone(),
        };
        let names_shard = matches!(
            order,
            Order::Create(..) | Order::Shards(ShardOrder::Create { .. })
        );
        let mut done = self.routing.order_at(&shard, order).await?;
        if names_shard {
            done.message = format!("{} on shard {shard}", done.message);
        }
        Ok(done)
    }
}
