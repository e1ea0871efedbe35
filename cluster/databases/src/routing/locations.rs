//! Finding the shard of a name.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_front::retry::{Repeat, Retry, Setback};
use tokio::time::sleep;

use super::Routing;
use super::primaries::Route;
use crate::local::database::Database;
use crate::local::demand::Hold;
use crate::model::error::{Result, not_ready, unknown};
use crate::model::map::FIRST;
use crate::model::name::Name;
use crate::peers::messages::ANSWER_MAX;
use crate::peers::retry::WAIT_MAX;
use crate::peers::shard_messages::{Call, Located};

/// With so many routes, a node forgets half of them.
const ROUTES_MAX: usize = 100_000;
/// Shards that are asked in one search.
const HOPS_MAX: usize = 6;
const RETRY_MIN: Duration = Duration::from_millis(5);

/// Where a database is.
pub enum Location {
    /// On this shard, if it exists.
    Here(Pass),
    /// On another.
    At(Route),
}

/// A move waits a moment for whoever has one. Keep it for one request; it opens nothing.
#[derive(Default)]
pub struct Pass {
    _held: Option<(Hold, Arc<Database>)>,
}

impl Routing {
    /// The way to a node of any shard, whether or not it leads.
    pub(crate) fn route_to_node(&self, has_name: impl Fn(&str) -> bool) -> Option<Route> {
        let view = self.host.view();
        view.check_included().ok()?;
        view.map.members().find_map(|shard| {
            let (_, url) = shard.nodes.value.iter().find(|(node, _)| has_name(node))?;
            Some(Route {
                shard: shard.name.clone(),
                cluster: shard.cluster.value.clone(),
                url: url.clone(),
            })
        })
    }

    /// The way to this node's own primary, with or without shards.
    pub(crate) fn route_to_primary(&self) -> Result<Route> {
        let (url, shard) = (
            self.host.primary_url()?,
            self.catalog.shard().unwrap_or_else(|| FIRST.clone()),
        );
        let cluster = self.host.cluster_id();
        Ok(Route {
            shard,
            cluster,
            url,
        })
    }

    /// Where a database is; `None` stands for `default`. Waits through the end of a move, and through a failover there.
    /// A request that `continues` a transaction does not wait for a move, which waits for it. Check the caller's rights first.
    pub(crate) async fn locate(&self, name: Option<&Name>, continues: bool) -> Result<Location> {
        let mut retry = Retry::new(WAIT_MAX, Repeat::Freely);
        loop {
            let error = match self.pass(name, continues).await {
                Ok(Some(pass)) => return Ok(Location::Here(pass)),
                Ok(None) => match Box::pin(self.route_of(name)).await {
                    Ok(Some(route)) => return Ok(Location::At(route)),
                    Ok(None) => not_ready("the database is changing its shard").into(),
                    Err(error) => error,
                },
                Err(error) => return Err(error),
            };
            let setback = match error.retryable {
                true => Setback::NotRun,
                false => Setback::Final,
            };
            sleep(retry.after(setback, Instant::now()).ok_or(error)?).await;
        }
    }

    /// The same without asking another shard: `None` if the database is not on this one.
    pub(crate) async fn pass(&self, name: Option<&Name>, continues: bool) -> Result<Option<Pass>> {
        let Some(name) = name else {
            self.catalog.await_catalog().await?;
            return Ok((!self.catalog.is_later_shard()).then(Pass::default));
        };
        let mut is_fresh = !self.host.is_enabled();
        loop {
            let (holds, id, is_sharded) = {
                let view = self.host.view();
                view.check_included()?;
                (
                    view.map.holds(name),
                    view.live.get(name).copied(),
                    view.map.own.is_some(),
                )
            };
            match id {
                _ if !holds => return Ok(None),
                Some(id) if is_sharded => {
                    let database = self.local.get(id);
                    // First, so that a move either waits for it or is seen.
                    let hold = database.hold_request();
                    let is_paused = !continues && self.is_paused(id);
                    if !is_paused && self.host.view().live.get(name) == Some(&id) {
                        return Ok(Some(Pass {
                            _held: Some((hold, database)),
                        }));
                    }
                    drop(hold);
                    sleep(RETRY_MIN).await;
                }
                None if !is_fresh => {
                    Box::pin(self.catalog.refresh()).await?;
                    Box::pin(self.catalog.await_trust()).await?;
                    is_fresh = true;
                }
                _ => return Ok(Some(Pass::default())),
            }
        }
    }

    /// The shard that [`Self::locate`] gave does not have this database.
    pub(crate) fn reroute(&self, name: &Name) {
        if let Some((_, is_confirmed)) = self.routes.lock().get_mut(name) {
            *is_confirmed = false;
        }
    }

    /// `None` if it has come to this shard.
    async fn route_of(&self, name: Option<&Name>) -> Result<Option<Route>> {
        let Some(name) = name else {
            return self.route_to(&FIRST).await.map(Some);
        };
        let cached = self.routes.lock().get(name).cloned();
        if let Some((shard, true)) = cached {
            match self.route_to(&shard).await {
                Ok(route) => return Ok(Some(route)),
                Err(_) => self.reroute(name),
            }
        }
        let Located { home, exists } = self.search(name).await?;
        if !exists {
            return Err(unknown(name).into());
        }
        if self.catalog.shard().as_ref() == Some(&home.shard) {
            return Ok(None);
        }
        {
            let (mut routes, mut keeps) = (self.routes.lock(), false);
            if routes.len() >= ROUTES_MAX {
                routes.retain(|_, _| {
                    keeps = !keeps;
                    keeps
                });
            }
            routes.insert(name.clone(), (home.shard.clone(), true));
        }
        self.route_to(&home.shard).await.map(Some)
    }

    /// Follows hints until a shard says that it is the home. The directory is asked when they end.
    pub(super) async fn search(&self, name: &Name) -> Result<Located> {
        let cached = self.routes.lock().get(name).map(|(shard, _)| shard.clone());
        let mut hints = vec![FIRST.clone(), self.host.view().map.home(name).shard];
        hints.extend(cached);
        let (mut asked, mut failure) = (Vec::new(), None);
        while let Some(shard) = hints.pop().filter(|_| asked.len() < HOPS_MAX) {
            if asked.contains(&shard) {
                continue;
            }
            match self
                .call::<Located>(&shard, Call::Locate(name.clone()), ANSWER_MAX)
                .await
            {
                Ok(found) if found.home.shard == shard => return Ok(found),
                Ok(found) => hints.push(found.home.shard),
                Err(error) => failure = Some(error).filter(|it| it.retryable).or(failure),
            }
            asked.push(shard);
        }
        Err(failure.unwrap_or_else(|| {
            not_ready(format!("database `{name}` is changing its shard")).into()
        }))
    }

    /// This primary's answer to a search.
    pub(crate) async fn located(&self, name: &Name) -> Result<Located> {
        self.catalog.refresh().await?;
        let view = self.host.view();
        if view.map.holds(name) {
            view.check_trusted()?;
        }
        Ok(Located {
            home: view.map.home(name),
            exists: view.named(name).or(view.incoming(name)).is_some(),
        })
    }
}
