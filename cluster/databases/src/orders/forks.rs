//! A fork is created on its own shard, wherever its original is.

use std::sync::OnceLock;

use std::sync::Arc;

use super::Orders;
use crate::lifecycle::Extras;
use crate::model::error::{Result, refused};
use crate::model::map::FIRST;
use crate::model::name::Name;
use crate::model::term::Term;
use crate::peers::messages::{ANSWER_MAX, Done, ORDER_MAX, Order};
use crate::peers::parcels::{FileCall, Loan};
use crate::peers::shard_messages::Call;

impl Orders {
    /// Forks onto a chosen shard. Any data node may call it.
    pub(crate) async fn fork_on(
        self: &Arc<Self>,
        shard: Name,
        from: Name,
        name: Name,
        at: Option<String>,
    ) -> Result<Done> {
        self.catalog.refresh().await?;
        if self.catalog.shard().is_none() {
            return match shard == *FIRST {
                true => self.order(Order::Fork { from, name, at }).await,
                false => Err(refused(
                    "this cluster has no shards: see `tidegate shard add`",
                )),
            };
        }
        if at.is_none() {
            self.routing.check_exists(&from).await?;
        }
        self.routing
            .place_new(&name, Some(&from), Some(&shard))
            .await?;
        let done = self
            .routing
            .order_at(&shard, Order::Fork { from, name, at })
            .await?;
        self.catalog.refresh().await.ok();
        Ok(done)
    }

    /// Creates the fork, on the primary of its name's home.
    pub(super) async fn fork(
        &self,
        term: &Term,
        from: Name,
        name: Name,
        at: Option<String>,
        extras: Extras,
    ) -> Result<Done> {
        let Some(route) = self.routing.route_to_home(&from).await? else {
            return self.lifecycle.fork(term, from, name, at, extras).await;
        };
        let lend = Call::Files(FileCall::Lend(from, at));
        let (borrow, taken) = (
            self.routing.call_at::<Loan>(&route, lend, ORDER_MAX),
            OnceLock::new(),
        );
        let done = self
            .lifecycle
            .fork_of_loan(term, name, Box::pin(borrow), &taken, extras)
            .await;
        if let Some(loan) = taken.get() {
            let release = Call::Files(FileCall::Release(loan.id));
            self.routing
                .call_at::<()>(&route, release, ANSWER_MAX)
                .await
                .ok();
        }
        done
    }
}
