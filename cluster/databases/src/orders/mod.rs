//! [`Orders`] takes an operator's order from any node to the primary of the shard that it concerns. It owns no state.
//! It may call `host`, `catalog`, `lifecycle`, `routing`, `membership` and `moves`. Its rule is that an order is sent
//! again only after the answer that it has not begun.

mod dispatch;
mod erasure;
mod execution;
mod forks;
mod pruning;
mod signup;
mod tenant_execution;
mod tenant_way;
mod upload;

use std::sync::Arc;

use serde::de::DeserializeOwned;
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;

use crate::catalog::Catalog;
use crate::host::Host;
use crate::lifecycle::Lifecycle;
use crate::membership::Membership;
use crate::model::error::{Result, in_doubt, not_enabled};
use crate::model::term::Term;
use crate::moves::Moves;
use crate::peers::messages::{ANSWER_MAX, Done, ORDER_MAX, Order, Question};
use crate::peers::retry::Patience;
use crate::peers::shard_messages::Call;
use crate::routing::Routing;

pub(crate) struct Orders {
    host: Arc<Host>,
    catalog: Arc<Catalog>,
    lifecycle: Arc<Lifecycle>,
    routing: Arc<Routing>,
    membership: Arc<Membership>,
    moves: Arc<Moves>,
}

impl Orders {
    pub(crate) fn new(
        host: &Arc<Host>,
        catalog: &Arc<Catalog>,
        lifecycle: &Arc<Lifecycle>,
        routing: &Arc<Routing>,
        membership: &Arc<Membership>,
        moves: &Arc<Moves>,
    ) -> Arc<Self> {
        Arc::new(Self {
            host: host.clone(),
            catalog: catalog.clone(),
            lifecycle: lifecycle.clone(),
            routing: routing.clone(),
            membership: membership.clone(),
            moves: moves.clone(),
        })
    }

    /// Has the primary carry out an order, and waits until this node's catalog shows it. Check the caller's rights first.
    pub(crate) async fn order(self: &Arc<Self>, order: Order) -> Result<Done> {
        let mut patience = Patience::default();
        loop {
            let outcome = match self.await_primary(&mut patience).await? {
                None => self.carry_out(order.clone(), false).await,
                Some(url) => {
                    self.forward_order(&url, Question::Order(order.clone()))
                        .await
                }
            };
            match outcome {
                Err(error) if error.code == ErrorCode::NotLeading => patience.bear(error).await?,
                outcome => return outcome,
            }
        }
    }

    /// The address of a primary that answers; `None` for this node. So one that is gone leaves no order in doubt.
    async fn await_primary(&self, patience: &mut Patience) -> Result<Option<String>> {
        while self.host.leading_term().await.is_none() {
            let asking = async {
                let (url, question) = (self.host.primary_url()?, Question::Shards(Call::Leads));
                self.host
                    .peers()
                    .ask(&url, question, ANSWER_MAX)
                    .await
                    .map(|()| url)
            };
            match asking.await {
                Ok(url) => return Ok(Some(url)),
                Err(error) => patience.bear(error).await?,
            }
        }
        Ok(None)
    }

    async fn forward_order<T: DeserializeOwned>(&self, url: &str, question: Question) -> Result<T> {
        let answer = self.host.peers().call(url, question, ORDER_MAX);
        let done = answer.await.map_err(in_doubt)??;
        if !self.host.parts().config.cluster.is_witness {
            self.catalog.refresh().await.ok();
        }
        Ok(done)
    }

    async fn term_for_changes(&self) -> Result<Term> {
        self.host
            .leading_term()
            .await
            .filter(|term| {
                self.host.leads() && term.leading.iter().all(|it| it.fence.check().is_ok())
            })
            .ok_or_else(|| {
                WireError::new(
                    ErrorCode::NotLeading,
                    "no primary takes changes at the moment",
                )
            })
    }

    /// On the primary. It goes on if the caller goes away.
    /// Unless it `is_dispatched`, it may be for another shard. [`ErrorCode::NotLeading`] means that it has not begun.
    pub(crate) async fn carry_out(
        self: &Arc<Self>,
        order: Order,
        is_dispatched: bool,
    ) -> Result<Done> {
        let term = self.term_for_changes().await?;
        if !self.host.is_enabled() && !matches!(order, Order::Enable) {
            return Err(not_enabled());
        }
        // Building a database may take hours, and only its next commit would notice that the term is over.
        let builds_here = (is_dispatched || self.catalog.shard().is_none())
            && matches!(
                order,
                Order::Fork { .. } | Order::Restore(..) | Order::Import { .. } | Order::Undrop(_)
            );
        let began_in = term.clone();
        let deposed = async {
            self.host.ended(&began_in).await;
            tokio::time::sleep(ANSWER_MAX).await;
        };
        let ((answer, answered), this) = (tokio::sync::oneshot::channel(), self.clone());
        self.host.spawn_until_stop("database order", async move {
            let done = if is_dispatched {
                this.obey(&term, order).await
            } else {
                this.dispatch_order(&term, order).await
            };
            answer.send(done).ok();
        });
        tokio::select! {
            done = answered => done.map_err(|_| in_doubt("the primary is stopping"))?,
            () = deposed, if builds_here => Err(in_doubt("the primary has changed")),
        }
    }
}
