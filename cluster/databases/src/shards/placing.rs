//! Takes each order to the shard that must carry it out, and chooses the shards of new databases.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::calling::{COMMIT_MAX, Route};
use super::calls::{Call, Capacity, Located, ShardOrder};
use super::map::{FIRST, Standing};
use super::rules;
use crate::catalog::State;
use crate::databases::Databases;
use crate::error::{Result, exists, not_ready, refused, unknown};
use crate::host::{Term, WAIT_MAX};
use crate::name::Name;
use crate::patience::Patience;
use crate::wire::{ANSWER_MAX, Done, Order};

/// Free space that differs by less than one part in so many counts as equal. The number of databases decides then.
const EQUAL_WITHIN: u64 = 50;

impl Databases {
    /// On the primary of any shard.
    pub(crate) async fn dispatch_order(
        self: &Arc<Self>,
        term: &Term,
        order: Order,
    ) -> Result<Done> {
        if !matches!(order, Order::Enable) {
            self.refresh().await?;
        }
        if self.shard().is_none()
            || matches!(
                order,
                Order::Enable | Order::Shards(ShardOrder::Replace(..))
            )
        {
            return self.obey(term, order).await;
        }
        self.host.view.borrow().check_included()?;
        let shard = match &order {
            Order::Create(name, _) => self.place(name, None).await?,
            Order::Fork { from, name, at } => {
                let found = self.home_of(from).await?;
                if !found.exists && at.is_none() && !self.is_default(from.as_str()) {
                    return Err(unknown(from).into());
                }
                self.place(name, Some(&found.home.shard)).await?
            }
            Order::Undrop(name) => self.keeper_of_dropped(name).await?,
            Order::Drop(name)
            | Order::Limit(name, _)
            | Order::Sync(name, _)
            | Order::Restore(name, _)
            | Order::Import { name, .. }
            | Order::Shards(ShardOrder::Move(name, _) | ShardOrder::Cancel(name)) => {
                self.home_of(name).await?.home.shard
            }
            Order::Shards(ShardOrder::Create { name, shard, .. }) => {
                self.check_takes(shard).await?;
                self.place(name, Some(shard)).await?
            }
            Order::Shards(ShardOrder::Place(name)) => self.place(name, None).await?,
            Order::Shards(ShardOrder::Reclaim(name)) => self.keeper_of(name).await?,
            Order::Shards(ShardOrder::Drain(shard) | ShardOrder::Reopen(shard)) => shard.clone(),
            Order::Enable
            | Order::Shards(
                ShardOrder::Add(..) | ShardOrder::Remove { .. } | ShardOrder::Replace(..),
            ) => FIRST.clone(),
        };
        let names_shard = matches!(
            order,
            Order::Create(..) | Order::Shards(ShardOrder::Create { .. })
        );
        let mut done = self.order_at(&shard, order).await?;
        if names_shard {
            done.message = format!("{} on shard {shard}", done.message);
        }
        Ok(done)
    }

    /// On the shard that the order concerns.
    pub(crate) async fn obey_shard_order(
        self: &Arc<Self>,
        term: &Term,
        order: ShardOrder,
    ) -> Result<Done> {
        let message = match order {
            ShardOrder::Add(shard, url) => self.add_shard(term, shard, &url).await?,
            ShardOrder::Place(name) => format!("the name `{name}` has a shard"),
            ShardOrder::Create {
                name,
                size_limit,
                shard,
            } if shard == self.shard().unwrap_or_else(|| FIRST.clone()) => {
                return self.create_empty(term, name, size_limit).await;
            }
            _ if self.shard().is_none() => {
                return Err(refused(
                    "this cluster has no shards: see `tidegate shard add`",
                ));
            }
            ShardOrder::Create { shard, .. } => {
                return Err(refused(format!("this is not shard {shard}")));
            }
            ShardOrder::Replace(shard, url) => self.replace_shard(term, shard, &url).await?,
            ShardOrder::Remove {
                shard,
                accepts_loss,
            } => self.remove_shard(term, shard, accepts_loss).await?,
            ShardOrder::Drain(shard) => self.drain(term, shard).await?,
            ShardOrder::Reopen(shard) => self.reopen(term, shard).await?,
            ShardOrder::Move(name, to) => self.begin_move(term, name, to).await?,
            ShardOrder::Cancel(name) => self.cancel_move(term, name).await?,
            ShardOrder::Reclaim(name) => self.reclaim(term, name).await?,
        };
        Ok(Done {
            message,
            database: None,
        })
    }

    /// Waits through the end of a move.
    pub(super) async fn home_of(&self, name: &Name) -> Result<Located> {
        let began = Instant::now();
        loop {
            match self.search(name).await {
                Err(_) if began.elapsed() < WAIT_MAX => {
                    tokio::time::sleep(Duration::from_millis(50)).await
                }
                found => return found,
            }
        }
    }

    /// A creation that failed may have taken a name away from the files of its last database. It goes back to them.
    async fn keeper_of_dropped(&self, name: &Name) -> Result<Name> {
        let (found, (all, silent)) = (
            self.home_of(name).await?,
            self.list_everywhere(Some(name)).await,
        );
        let served = all.into_iter().filter(|it| it.row.created_ms.is_some());
        let last = served.max_by_key(|it| (it.row.dropped_ms, it.row.state == State::Dropped));
        match last
            .filter(|it| it.row.state == State::Dropped && !found.exists)
            // Only the home is sure to know which one was the last.
            .filter(|_| !silent.contains(&found.home.shard))
            .and_then(|it| it.shard)
        {
            Some(shard) => self.place(name, Some(&shard)).await,
            None => Ok(found.home.shard),
        }
    }

    /// The way to a name's home, unless that is this shard.
    pub(crate) async fn route_to_home(&self, name: &Name) -> Result<Option<Route>> {
        if self.host.view.borrow().map.holds(name) {
            return Ok(None);
        }
        self.route_to(&self.home_of(name).await?.home.shard)
            .await
            .map(Some)
    }

    /// Takes an unused name to a shard, and gives that.
    pub(super) async fn place(&self, name: &Name, wanted: Option<&Name>) -> Result<Name> {
        let found = self.home_of(name).await?;
        if found.exists || self.is_default(name.as_str()) {
            return Err(exists(name));
        }
        let shard = match wanted {
            Some(shard) => shard.clone(),
            None => roomiest(&mut self.open_shards().await?, 0)?,
        };
        if shard != found.home.shard {
            self.call::<()>(
                &found.home.shard,
                Call::Cede(name.clone(), shard.clone()),
                COMMIT_MAX,
            )
            .await?;
        }
        Ok(shard)
    }

    /// Passes an unused name on, and waits until its new home and the directory know.
    pub(super) async fn cede(self: &Arc<Self>, term: &Term, name: Name, to: Name) -> Result<()> {
        self.check_may_pass_on(term)?;
        self.greet(term, &FIRST).await?;
        let ceded = name.clone();
        self.record(term, move |view| rules::cede(view, &ceded, &to))
            .await?;
        let mut view = self.host.view.subscribe();
        let told = view.wait_for(|view| !view.map.pending.contains(&name));
        match tokio::time::timeout(2 * WAIT_MAX, told).await {
            Ok(_) => Ok(()),
            Err(_) => Err(not_ready(format!("the new shard of `{name}` does not answer")).into()),
        }
    }

    /// A commit that passes a name on must outlast this node.
    pub(super) fn check_may_pass_on(&self, term: &Term) -> Result<()> {
        match self.parts().member != 0 && term.leading.as_ref().is_some_and(|it| it.ack > 0) {
            true => Ok(()),
            false => Err(refused(format!(
                "writes on {} wait for no replica: shards need cluster.mode = managed, and an in-sync replica with cluster.ack of 1 or more",
                self.parts().node
            ))),
        }
    }

    /// An error unless a shard could take a database. Waits through an election there.
    pub(super) async fn check_takes(&self, shard: &Name) -> Result<Capacity> {
        let mut patience = Patience::default();
        loop {
            match self.check_takes_now(shard).await {
                Err(error) => patience.bear(error).await?,
                capacity => return capacity,
            }
        }
    }

    async fn check_takes_now(&self, shard: &Name) -> Result<Capacity> {
        rules::check_open(&self.host.view.borrow(), shard)?;
        let capacity: Capacity = self.call(shard, Call::Capacity, ANSWER_MAX).await?;
        match &capacity.problem {
            Some(why) => Err(tidegate_front::error::WireError::new(
                "TIDEGATE_NOT_READY",
                why,
            )),
            None if capacity.databases >= capacity.databases_max => {
                Err(full(shard, capacity.databases_max))
            }
            None => Ok(capacity),
        }
    }

    /// Those that take databases, and answer.
    pub(super) async fn open_shards(&self) -> Result<Vec<(Name, Capacity)>> {
        let open = self
            .host
            .view
            .borrow()
            .map
            .members()
            .filter(|it| it.standing.value == Standing::Open)
            .map(|it| it.name.clone())
            .collect();
        let answers = self.call_each::<Capacity>(open, Call::Capacity).await;
        let well: Vec<_> = answers
            .into_iter()
            .filter_map(|(shard, it)| Some((shard, it.ok().filter(|it| it.problem.is_none())?)))
            .collect();
        match well.is_empty() {
            true => Err(not_ready(
                "no shard takes databases at the moment: see `tidegate shard list`",
            )
            .into()),
            false => Ok(well),
        }
    }
}

/// The shard with the most free space, which is charged with a database of this size.
pub(super) fn roomiest(shards: &mut Vec<(Name, Capacity)>, bytes: u64) -> Result<Name> {
    shards.retain(|(_, it)| it.databases < it.databases_max);
    let most = shards
        .iter()
        .map(|(_, it)| it.free_bytes)
        .max()
        .unwrap_or(0);
    let equal = shards
        .iter_mut()
        .filter(|(_, it)| it.free_bytes >= (most - most / EQUAL_WITHIN).max(bytes));
    let (shard, capacity) = equal.min_by_key(|(_, it)| it.databases).ok_or_else(|| {
        refused("no shard that answers has room, on its disk and below databases.max: add one with `tidegate shard add`")
    })?;
    (capacity.databases, capacity.free_bytes) =
        (capacity.databases + 1, capacity.free_bytes - bytes);
    Ok(shard.clone())
}

pub(super) fn full(shard: &Name, max: usize) -> tidegate_front::error::WireError {
    refused(format!(
        "shard {shard} has reached its limit of {max} databases (databases.max): choose another"
    ))
}
