//! Each order about a tenant has a shard, and an owner there that carries it out.

use serde_json::{Value, json};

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
        let lifecycle = &self.lifecycle;
        Ok(match order {
            TenantOrder::Erase(request) => json!(self.erase(term, &name, request).await?),
            TenantOrder::Rows => json!(self.rows_here(&name)),
            TenantOrder::RecordErasure(ids) => {
                lifecycle.record_erasure(term, &name, &ids).await?;
                Value::Null
            }
            TenantOrder::FinishErasure(ids) => json!(lifecycle.finish_erasure(&ids).await),
            TenantOrder::Release(row) => json!(lifecycle.release_row(term, *row).await?),
            TenantOrder::Signup(signup) => json!(Box::pin(self.sign_up(term, name, signup)).await?),
            TenantOrder::Tokens(order) => json!(lifecycle.obey_tokens(term, name, order).await?),
            TenantOrder::Access(access) => json!(lifecycle.set_access(term, name, access).await?),
            TenantOrder::StrictQuotes(on) => {
                json!(lifecycle.set_strict_quotes(term, name, on).await?)
            }
        })
    }
}
