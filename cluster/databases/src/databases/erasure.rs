//! This public method erases a dropped database.

use super::Databases;
use crate::model::erasure::Request;
use crate::model::error::{ForClient, Result};
use crate::peers::tenant_answers::Erased;
use crate::peers::tenant_orders::TenantOrder;
use crate::status::bodies::EraseDatabase;

impl Databases {
    /// Lists the ids of a dropped database, and erases them if `confirm` names them. Check the caller's rights first.
    pub async fn erase(&self, asked: EraseDatabase) -> Result<Erased> {
        let EraseDatabase {
            name,
            id,
            confirm,
            inherited,
        } = asked;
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
