//! These public methods sign tenants up, and manage their tokens.

use std::sync::Arc;

use tidegate_access::auth::Who;
use tidegate_access::auth::tenants::{Directory, Key};
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;

use super::Databases;
use crate::model::error::{ForClient, Result};
use crate::model::name::Name;
use crate::peers::tenant_answers::{SignedUp, TokenList};
use crate::peers::tenant_orders::{Signup, TenantOrder, TokenOrder};
use crate::routing::keyrings::Homes;

impl Databases {
    /// Returns the directory in which an authenticator finds tenants' tokens.
    pub fn token_directory(&self) -> Box<dyn Directory> {
        Box::new(Homes(Arc::downgrade(&self.routing)))
    }

    /// Applies `databases.restrict_jwts` to a client that creates or drops a database.
    pub fn check_jwt(&self, who: &Who) -> Result<()> {
        if self.parts().config.databases.restrict_jwts && who.is_like_jwt() {
            let why = "a JWT may neither create nor drop databases (databases.restrict_jwts): use an admin's token";
            return Err(WireError::new(ErrorCode::Forbidden, why));
        }
        Ok(())
    }

    /// Creates a database with its first token. Check the caller's rights first.
    pub async fn sign_up(
        &self,
        name: Name,
        template: Option<Name>,
        size_limit: Option<u64>,
        key: Key,
    ) -> Result<SignedUp> {
        let order = TenantOrder::Signup(Signup {
            template,
            size_limit,
            key,
        });
        self.orders.order_tenant(name, order).await.for_client()
    }

    /// Lists or changes the tokens of a database. Check the caller's rights first.
    pub async fn order_tokens(&self, name: Name, order: TokenOrder) -> Result<TokenList> {
        self.orders
            .order_tenant(name, TenantOrder::Tokens(order))
            .await
            .for_client()
    }
}
