//! Each order about a tenant has a shard, and an owner there that carries it out.

use serde_json::Value;

use super::Orders;
use crate::model::error::Result;
use crate::model::name::Name;
use crate::model::term::Term;
use crate::peers::tenant_orders::TenantOrder;

impl Orders {
    /// Chooses the shard that carries out an order.
    pub(super) async fn shard_for(&self, name: &Name, order: &TenantOrder) -> Result<Name> {
        if let TenantOrder::Signup(signup) = order {
            return self.place_signup(name, signup).await;
        }
        Ok(self.routing.home_of(name).await?.home.shard)
    }

    /// Carries out an order. The name may have left meanwhile, so each order checks its home when it commits.
    pub(super) async fn obey_tenant(
        &self,
        term: &Term,
        name: Name,
        order: TenantOrder,
    ) -> Result<Value> {
        match order {
            TenantOrder::Erase(request) => self.erase(term, &name, request).await,
            TenantOrder::Rows => Ok(serde_json::json!(self.rows_here(&name))),
            TenantOrder::RecordErasure(ids) => self
                .lifecycle
                .record_erasure(term, &name, &ids)
                .await
                .map(|()| Value::Null),
            TenantOrder::FinishErasure(ids) => {
                Ok(Value::from(self.lifecycle.finish_erasure(&ids).await))
            }
            TenantOrder::Release(row) => self
                .lifecycle
                .release_row(term, *row)
                .await
                .map(Value::from),
            TenantOrder::Signup(signup) => Box::pin(self.sign_up(term, name, signup)).await,
            TenantOrder::Tokens(order) => self.lifecycle.obey_tokens(term, name, order).await,
            TenantOrder::Access(access) => self.lifecycle.set_access(term, name, access).await,
            TenantOrder::StrictQuotes(on) => self.lifecycle.set_strict_quotes(term, name, on).await,
        }
    }
}
