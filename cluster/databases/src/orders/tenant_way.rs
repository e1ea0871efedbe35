//! An order about a tenant travels from any node to the primary of its name's home.

use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde_json::Value;
use tidegate_engine::ErrorCode;

use super::Orders;
use crate::model::error::{Result, in_doubt, not_enabled};
use crate::model::name::Name;
use crate::model::term::Term;
use crate::peers::messages::Question;
use crate::peers::retry::{Patience, follow_name};
use crate::peers::tenant_orders::TenantOrder;

impl Orders {
    /// Has the home of a name carry out an order. Check the caller's rights first.
    pub(crate) async fn order_tenant<T: DeserializeOwned>(
        self: &Arc<Self>,
        name: Name,
        order: TenantOrder,
    ) -> Result<T> {
        let mut patience = Patience::default();
        loop {
            let (name, order) = (name.clone(), order.clone());
            let outcome = match self.await_primary(&mut patience).await? {
                None => self.take_tenant_order(name, order, false).await,
                Some(url) => {
                    self.forward_order(&url, Question::Tenant(name, Box::new(order)))
                        .await
                }
            };
            match outcome {
                Err(error) if error.code == ErrorCode::NotLeading => patience.bear(error).await?,
                outcome => {
                    return T::deserialize(outcome?)
                        .map_err(|_| in_doubt("the primary's answer cannot be read"));
                }
            }
        }
    }

    /// Runs an order on a primary, even if the caller goes away. Unless it `is_dispatched`, it may be for another shard.
    pub(crate) async fn take_tenant_order(
        self: &Arc<Self>,
        name: Name,
        order: TenantOrder,
        is_dispatched: bool,
    ) -> Result<Value> {
        let term = self.term_for_changes().await?;
        if !self.host.is_enabled() {
            return Err(not_enabled());
        }
        let ((answer, answered), this) = (tokio::sync::oneshot::channel(), self.clone());
        self.host.spawn_until_stop("tenant order", async move {
            let done = this.dispatch_tenant_order(&term, name, order, is_dispatched);
            answer.send(done.await).ok();
        });
        answered
            .await
            .map_err(|_| in_doubt("the primary is stopping"))?
    }

    async fn dispatch_tenant_order(
        &self,
        term: &Term,
        name: Name,
        order: TenantOrder,
        is_dispatched: bool,
    ) -> Result<Value> {
        self.catalog.refresh().await?;
        if is_dispatched || self.catalog.shard().is_none() {
            self.catalog.await_trust().await?;
            return Box::pin(self.obey_tenant(term, name, order)).await;
        }
        self.host.view().check_included()?;
        follow_name(|| self.send_to_home(name.clone(), order.clone())).await
    }

    async fn send_to_home(&self, name: Name, order: TenantOrder) -> Result<Value> {
        let shard = self.shard_for(&name, &order).await?;
        let question = move || Question::ObeyTenant(name.clone(), Box::new(order.clone()));
        self.routing.ask_once(&shard, question).await
    }
}
