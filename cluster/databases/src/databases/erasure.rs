//! This public method erases a dropped database.

use std::collections::BTreeSet;

use serde_json::Value;

use super::Databases;
use crate::model::erasure::Request;
use crate::model::error::{ForClient, Result};
use crate::model::name::{Id, Name};
use crate::peers::tenant_orders::TenantOrder;

impl Databases {
    /// Lists the ids of a dropped database, and erases them if `confirm` names them. Check the caller's rights first.
    pub async fn erase(
        &self,
        name: Name,
        id: Option<Id>,
        confirm: Option<BTreeSet<Id>>,
        inherited: bool,
    ) -> Result<Value> {
        let request = Request {
            id,
            confirm,
            inherited,
        };
        self.orders
            .order_tenant(name, TenantOrder::Erase(request))
            .await
            .for_client()
    }
}
