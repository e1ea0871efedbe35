//! Finds the shard of a WebSocket's database, at the entry node.

use std::sync::Arc;

use axum::extract::Request;
use futures_util::future::BoxFuture;
use serde::{Deserialize, Serialize};
use tidegate_access::auth::Principal;
use tidegate_databases::Name;
use tidegate_databases::shards::{Location, Route};
use tidegate_front::error::WireError;
use tidegate_front::hrana::websocket::Whereabouts;
use tidegate_front::seats::Seat;
use tidegate_replica::link::Link;

use crate::gateway::{Gateway, attempts};
use crate::messages::{Refusal, Verdict};
use crate::tunnels::Protocol;

/// The head of a WebSocket's tunnel.
#[derive(Serialize, Deserialize)]
pub(crate) struct Hello {
    pub database: Option<Name>,
    pub caller: Principal,
}

pub(crate) struct Search {
    pub gateway: Arc<Gateway>,
    pub name: Option<Name>,
    pub seat: Arc<Seat>,
}

impl Gateway {
    /// Prepares a request that may become a WebSocket. Also without shards: the cluster may become one meanwhile.
    pub fn accompany(
        self: &Arc<Self>,
        name: Option<Name>,
        request: &mut Request,
        seat: Option<Arc<Seat>>,
    ) {
        let search = Search {
            gateway: self.clone(),
            name,
            seat: seat.unwrap_or_default(),
        };
        request
            .extensions_mut()
            .insert::<Arc<dyn Whereabouts>>(Arc::new(search));
    }
}

impl Search {
    async fn open(&self, route: &Route, hello: &Hello) -> Verdict<Link> {
        let head = serde_json::to_vec(hello).expect("names and numbers are JSON");
        let mut tunnel = self
            .gateway
            .tunnels
            .open(route, Protocol::WebSocket, head)
            .await?;
        let lost = |_| {
            Refusal::Unavailable(format!(
                "the connection to shard {} was lost; try again",
                route.shard
            ))
        };
        tunnel.receive::<Verdict<()>>().await.map_err(lost)??;
        Ok(Box::new(tunnel))
    }
}

impl Whereabouts for Search {
    fn may_be_elsewhere(&self) -> bool {
        self.gateway.databases.may_have_shards()
    }

    fn reach(&self, caller: Principal) -> BoxFuture<'_, Result<Option<Link>, WireError>> {
        Box::pin(async move {
            let (gateway, name) = (&self.gateway, self.name.as_ref());
            gateway.take_seat(name, &self.seat)?;
            let hello = Hello {
                database: self.name.clone(),
                caller,
            };
            let mut retry = attempts();
            while let Location::At(route) = gateway.databases.locate(name, false).await? {
                match self.open(&route, &hello).await {
                    Ok(link) => return Ok(Some(link)),
                    Err(refusal) => gateway.learn(name, &route, refusal, &mut retry).await?,
                }
            }
            Ok(None)
        })
    }

    fn departure(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move { self.gateway.databases.departure(self.name.as_ref()).await })
    }
}
