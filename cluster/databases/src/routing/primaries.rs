//! Reaching the primary of a shard. This node's own shard is called in the same way.

use std::time::Duration;

use futures_util::future::{join_all, select_ok};
use serde::de::DeserializeOwned;

use tidegate_engine::ErrorCode;

use super::Routing;
use crate::model::error::{Result, in_doubt, not_ready};
use crate::model::map::Shard;
use crate::model::name::Name;
use crate::model::rules;
use crate::peers::messages::{ANSWER_MAX, Done, ORDER_MAX, Order, Question};
use crate::peers::retry::Patience;
use crate::peers::shard_messages::Call;

/// A node says within this time whether it leads.
const PROBE_MAX: Duration = Duration::from_millis(1500);
/// For a call that waits for commits.
pub(crate) const COMMIT_MAX: Duration = Duration::from_secs(20);

/// The way to a shard.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Route {
    /// Its name.
    pub shard: Name,
    /// The id of its cluster. A node of another cluster must refuse what is sent there.
    pub cluster: String,
    /// The peer address of the node that last led it.
    pub url: String,
}

impl Routing {
    /// The way to a shard's primary. Call [`Self::distrust`] if it leads nowhere.
    pub(crate) async fn route_to(&self, shard: &Name) -> Result<Route> {
        let record = {
            let view = self.host.view();
            view.check_included()?;
            rules::member(&view, shard)?.clone()
        };
        let known = self.primaries.lock().get(&record.cluster.value).cloned();
        match known {
            Some(url) => Ok(Route {
                shard: record.name,
                cluster: record.cluster.value,
                url,
            }),
            None => self.probe(&record).await,
        }
    }

    /// The node at the end of this way does not answer, or does not lead.
    pub(crate) fn distrust(&self, route: &Route) {
        let mut primaries = self.primaries.lock();
        if primaries.get(&route.cluster) == Some(&route.url) {
            primaries.remove(&route.cluster);
        }
    }

    /// Asks all nodes of a shard which one leads.
    pub(crate) async fn probe(&self, shard: &Shard) -> Result<Route> {
        let ask = async |url: &String| {
            let route = Route {
                shard: shard.name.clone(),
                cluster: shard.cluster.value.clone(),
                url: url.clone(),
            };
            self.call_at::<()>(&route, Call::Leads, PROBE_MAX)
                .await
                .map(|()| route)
        };
        let mut all = Vec::new();
        for (_, url) in &shard.nodes.value {
            all.push(Box::pin(ask(url)));
        }
        let found = if all.is_empty() {
            None
        } else {
            select_ok(all).await.ok()
        };
        let (route, _) = found.ok_or_else(|| {
            not_ready(format!("shard {} has no primary that answers", shard.name))
        })?;
        self.primaries
            .lock()
            .insert(route.cluster.clone(), route.url.clone());
        Ok(route)
    }

    /// For a call that may be repeated.
    pub(crate) async fn call<T: DeserializeOwned>(
        &self,
        shard: &Name,
        call: Call,
        deadline: Duration,
    ) -> Result<T> {
        let route = self.route_to(shard).await?;
        let error = match self.call_at(&route, call.clone(), deadline).await {
            Ok(answer) => return Ok(answer),
            Err(error) => error,
        };
        match self.route_to(shard).await? {
            same if same == route => Err(error),
            other => self.call_at(&other, call, deadline).await,
        }
    }

    /// The same for several at once.
    pub(crate) async fn call_each<T: DeserializeOwned>(
        &self,
        shards: Vec<Name>,
        call: Call,
    ) -> Vec<(Name, Result<T>)> {
        let answers = join_all(
            shards
                .iter()
                .map(|it| self.call(it, call.clone(), ANSWER_MAX)),
        )
        .await;
        shards.into_iter().zip(answers).collect()
    }

    pub(crate) async fn call_at<T: DeserializeOwned>(
        &self,
        route: &Route,
        call: Call,
        deadline: Duration,
    ) -> Result<T> {
        self.send(route, Question::Shards(call), deadline)
            .await
            .map_err(not_ready)?
    }

    /// Has a shard carry out an order itself. It is sent again only after the answer that it has not begun.
    pub(crate) async fn order_at(&self, shard: &Name, order: Order) -> Result<Done> {
        self.ask_once(shard, move || Question::Obey(order.clone()))
            .await
    }

    /// Fails unless a shard has a primary that answers.
    pub(crate) async fn check_leads(&self, shard: &Name) -> Result<()> {
        self.call(shard, Call::Leads, ANSWER_MAX).await
    }

    /// Sends a shard's primary a question that must not be carried out twice.
    pub(crate) async fn ask_once<T: DeserializeOwned>(
        &self,
        shard: &Name,
        question: impl Fn() -> Question,
    ) -> Result<T> {
        let mut patience = Patience::default();
        loop {
            while let Err(error) = self.call::<()>(shard, Call::Leads, PROBE_MAX).await {
                patience.bear(error).await?;
            }
            let Route { cluster, url, .. } = self.route_to(shard).await?;
            let answer = self
                .host
                .peers()
                .call_in(cluster, &url, question(), ORDER_MAX);
            match answer
                .await
                .map_err(|why| in_doubt(format!("shard {shard}: {why}")))?
            {
                Err(error) if error.code == ErrorCode::NotLeading => patience.bear(error).await?,
                outcome => return outcome,
            }
        }
    }

    /// The outer error says why no answer came.
    pub(crate) async fn send<T: DeserializeOwned>(
        &self,
        route: &Route,
        question: Question,
        deadline: Duration,
    ) -> Result<Result<T>, String> {
        let outcome = self
            .host
            .peers()
            .call_in(route.cluster.clone(), &route.url, question, deadline)
            .await;
        match outcome {
            Ok(Err(error)) if error.code == ErrorCode::NotLeading => {
                self.distrust(route);
                Ok(Err(not_ready(format!(
                    "shard {} is changing its primary",
                    route.shard
                ))
                .into()))
            }
            Ok(answer) => Ok(answer),
            Err(why) => {
                self.distrust(route);
                Err(format!("shard {}: {why}", route.shard))
            }
        }
    }
}
