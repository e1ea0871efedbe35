//! A shard is removed when it is empty, or when an operator gives it up.

use super::Membership;
use super::joins::unfinished;
use crate::model::error::{Result, not_ready, refused};
use crate::model::map::{FIRST, Standing};
use crate::model::name::Name;
use crate::model::records::Record;
use crate::model::term::Term;
use crate::peers::messages::ANSWER_MAX;
use crate::peers::shard_messages::{Call, Capacity};
use crate::routing::primaries::{COMMIT_MAX, Route};

impl Membership {
    /// On the first shard, which becomes the home of the names that were there.
    pub(crate) async fn remove_shard(
        &self,
        term: &Term,
        name: Name,
        accepts_loss: bool,
    ) -> Result<String> {
        let _alone = self.changing.lock().await;
        if name == *FIRST {
            return Err(refused(
                "shard s1 has `default` and the directory, and cannot be removed",
            ));
        }
        let shard = self.host.view().map.shards.get(&name).cloned();
        let shard = shard.ok_or_else(|| {
            refused(format!(
                "there is no shard `{name}`: see `tidegate shard list`"
            ))
        })?;
        let route = self.routing.probe(&shard).await.ok();
        match &route {
            _ if shard.is_removed() => {}
            Some(route) => {
                let capacity: Capacity = self
                    .routing
                    .call_at(route, Call::Capacity, ANSWER_MAX)
                    .await?;
                check_drained(&name, capacity.databases)?;
                // Afterwards no move to it can commit.
                self.set_standing(term, &name, Standing::Draining).await?;
                if let Err(error) = self.retire_at(term, route, accepts_loss).await {
                    self.set_standing(term, &name, shard.standing.value).await?;
                    self.spread(term).await;
                    return Err(error);
                }
            }
            None if accepts_loss => {}
            None => {
                return Err(refused(format!(
                    "shard {name} does not answer, so it may not be empty. If it is lost for good, restore it, or give up its databases with --accept-loss"
                )));
            }
        }
        self.set_standing(term, &name, Standing::Removed).await?;
        let inherited = self.compare_names(term, route).await;
        inherited.map_err(|error| {
            unfinished(
                "the shard is removed, but its names are not free",
                &error.message,
            )
        })?;
        Ok(format!("shard {name} was removed: stop its nodes"))
    }

    /// Has a shard leave, once all others know that it takes nothing, and owe it nothing.
    async fn retire_at(&self, term: &Term, route: &Route, accepts_loss: bool) -> Result<()> {
        let name = &route.shard;
        let mut rest = self.greet_all(term, Some(name)).await?;
        rest.push(FIRST.clone());
        for (other, owes) in self
            .routing
            .call_each::<bool>(rest, Call::Owes(name.clone()))
            .await
        {
            if owes? {
                return Err(not_ready(format!(
                    "a database is on its way from shard {other} to {name}"
                ))
                .into());
            }
        }
        self.routing
            .call_at::<()>(route, Call::Retire(accepts_loss), COMMIT_MAX)
            .await
    }

    pub(crate) async fn retire(&self, term: &Term, accepts_loss: bool) -> Result<()> {
        self.catalog.record(term, move |view| {
            let Some(own) = view.map.shards.get(view.map.name()).filter(|it| !it.is_removed()) else {
                return Ok(Vec::new());
            };
            view.check_trusted()?;
            check_drained(&own.name, view.live.len() + view.creating.len() + view.arriving.len() + view.map.pending.len())?;
            if !view.dropped.is_empty() && !accepts_loss {
                return Err(refused(format!(
                    "shard {} keeps {} dropped databases: wait until databases.keep_dropped has passed, or use --accept-loss",
                    own.name, view.dropped.len()
                )));
            }
            Ok(vec![Record::Shard(own.with_standing(Standing::Removed))])
        })
        .await?;
        Ok(())
    }
}

fn check_drained(shard: &Name, databases: usize) -> Result<()> {
    match databases {
        0 => Ok(()),
        count => Err(refused(format!(
            "shard {shard} has {count} databases: run `tidegate shard drain {shard}` first"
        ))),
    }
}
