//! These methods choose the shard of a new database, and take its name there.

use std::time::{Duration, Instant};

use super::Routing;
use super::primaries::{COMMIT_MAX, Route};
use crate::model::error::{Result, exists, full, not_ready, refused};
use crate::model::map::Standing;
use crate::model::name::Name;
use crate::model::records::State;
use crate::model::rules;
use crate::peers::messages::ANSWER_MAX;
use crate::peers::retry::{Patience, WAIT_MAX};
use crate::peers::shard_messages::{Call, Capacity, Located};

/// Free space that differs by less than one part in so many counts as equal. The number of databases decides then.
const EQUAL_WITHIN: u64 = 50;

impl Routing {
    /// Waits through the end of a move.
    pub(crate) async fn home_of(&self, name: &Name) -> Result<Located> {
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
    pub(crate) async fn keeper_of_dropped(&self, name: &Name) -> Result<Name> {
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
        if self.host.view().map.holds(name) {
            return Ok(None);
        }
        self.route_to(&self.home_of(name).await?.home.shard)
            .await
            .map(Some)
    }

    /// Takes an unused name to a shard, and gives that.
    pub(crate) async fn place(&self, name: &Name, wanted: Option<&Name>) -> Result<Name> {
        let found = self.home_of(name).await?;
        if found.exists || self.catalog.is_default(name.as_str()) {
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

    /// An error unless a shard could take a database. Waits through an election there.
    pub(crate) async fn check_takes(&self, shard: &Name) -> Result<Capacity> {
        let mut patience = Patience::default();
        loop {
            match self.check_takes_now(shard).await {
                Err(error) => patience.bear(error).await?,
                capacity => return capacity,
            }
        }
    }

    async fn check_takes_now(&self, shard: &Name) -> Result<Capacity> {
        rules::check_open(&self.host.view(), shard)?;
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
    pub(crate) async fn open_shards(&self) -> Result<Vec<(Name, Capacity)>> {
        let open = self
            .host
            .view()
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
pub(crate) fn roomiest(shards: &mut Vec<(Name, Capacity)>, bytes: u64) -> Result<Name> {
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
