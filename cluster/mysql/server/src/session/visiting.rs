//! Opens a session for the same client on another shard.

use std::sync::Arc;

use tidegate_access::auth::{Principal, Who};
use tidegate_databases::DEFAULT;
use tidegate_databases::shards::Route;
use tidegate_engine::log::meta::ClusterId;
use tidegate_engine::tenant::Tenant;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::pack::FORMAT;
use tidegate_mysql_wire::packet::HEAD;
use tidegate_tunnel::Protocol;

use super::Session;
use super::routing::Router;
use crate::crossing::{Frame, Head, Visit};

impl Session {
    pub(crate) fn principal(&self) -> Principal {
        let who = Who {
            role: self.selection.role,
            ..self.client.who.clone()
        };
        Principal::new(
            &who,
            self.selection.scope.clone(),
            self.client.listed().address,
        )
    }

    /// Lists it under a database of another shard. That decides who may see and kill it.
    pub(crate) fn list_in(&self, name: &str) {
        let tenant = Tenant::new(ClusterId::from_bytes([0xff; 16]), Default::default());
        tenant.set_name(name);
        self.activity
            .set_database((name != DEFAULT).then(|| Arc::new(tenant)));
        let mut listed = self.client.listed();
        listed.rights = self.selection.role.rights();
        self.activity.set_client(listed);
    }
}

impl Router<'_> {
    /// Opens a session for its client on another shard.
    pub(crate) async fn visit(&mut self, route: Route) -> Result<Visit, MysqlError> {
        self.identify_for(None).await?;
        let root = self.session.root.clone();
        let (databases, tunnels) = root
            .enabled()
            .zip(root.tunnels.as_ref())
            .ok_or_else(|| MysqlError::unsupported("shards"))?;
        let head = Head {
            format: FORMAT,
            principal: self.session.principal(),
            user: self.session.client.user.clone(),
            can: self.session.client.can,
            connection: self.session.client.connection,
        };
        let bytes = serde_json::to_vec(&head).expect("it has no map");
        match self
            .transaction
            .meanwhile(self.session, tunnels.open(&route, Protocol::Mysql, bytes))
            .await
        {
            Ok(tunnel) => Ok(Visit::new(route, head.principal, tunnel)),
            Err(error) => {
                databases.distrust(&route);
                Err(self.session.refusal(&error))
            }
        }
    }

    /// Runs a statement without rows in a fresh session on another shard.
    pub(crate) async fn run_at(&mut self, route: Route, sql: &str) -> Result<(), MysqlError> {
        const QUERY: &[u8] = &[3];
        let mut visit = self.visit(route).await?;
        visit
            .send(((0, 1), None), &[QUERY, sql.as_bytes()].concat())
            .await;
        let Some(Frame::Data(answer)) =
            self.transaction.meanwhile(self.session, visit.next()).await
        else {
            return Err(unknown_outcome(&visit.route));
        };
        visit.close().await;
        match answer.0.get(HEAD..) {
            // Its number and its state come first.
            Some([0xff, error @ ..]) => Err(MysqlError::of(
                errors::UNKNOWN_ERROR,
                String::from_utf8_lossy(error.get(8..).unwrap_or_default()),
            )),
            _ => Ok(()),
        }
    }
}

pub(crate) fn unknown_outcome(route: &Route) -> MysqlError {
    let message = format!(
        "indeterminate: the connection to shard {} was lost, and this statement may or may not have taken effect",
        route.shard
    );
    MysqlError::of(errors::UNKNOWN_ERROR, message)
}
