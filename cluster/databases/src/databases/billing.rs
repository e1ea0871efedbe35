//! These public methods report usage, and restrict what the clients of a database may do.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;

use super::Databases;
use crate::model::account::Access;
use crate::model::error::{ForClient, Result};
use crate::model::name::Name;
use crate::peers::messages::Done;
use crate::peers::tenant_answers::DatabaseUsage;
use crate::peers::tenant_orders::TenantOrder;

impl Databases {
    /// Returns the totals of one name or of all, and whether every node has contributed.
    pub async fn usage(&self, only: Option<Name>) -> Result<(BTreeMap<Name, DatabaseUsage>, bool)> {
        self.reports.usage(only).await.for_client()
    }

    /// Returns the totals of a name of this shard, also while there is no primary.
    pub async fn usage_here(&self, name: &Name) -> Option<DatabaseUsage> {
        let totals = self.reports.own_totals(Some(name.clone()), None).await;
        totals.ok()?.0.remove(name)
    }

    /// Returns the access of each suspended name of a shard, or else as this node knows it.
    pub async fn suspensions(&self, shard: Option<&Name>) -> Result<BTreeMap<Name, Access>> {
        self.reports.suspensions(shard).await.for_client()
    }

    /// Overrides `sql.strict_quotes` for one name, or follows it again. Check the caller's rights first.
    pub async fn set_strict_quotes(&self, name: Name, on: Option<bool>) -> Result<Done> {
        self.orders
            .order_tenant(name, TenantOrder::StrictQuotes(on))
            .await
            .for_client()
    }

    /// Sets the access to `full`, `read_only` or `none`. Check the caller's rights first.
    pub async fn set_access(&self, name: Name, access: &str) -> Result<Done> {
        let access = serde_json::from_value(Value::from(access)).map_err(|_| {
            WireError::new(
                ErrorCode::Malformed,
                "`access` must be `full`, `read_only` or `none`",
            )
        })?;
        self.orders
            .order_tenant(name, TenantOrder::Access(access))
            .await
            .for_client()
    }
}
