//! These methods choose the shard of a new database, and take its name there.

use std::time::{Duration, Instant};

use tidegate_engine::ErrorCode;

use super::Routing;
use super::primaries::{COMMIT_MAX, Route};
use crate::model::error::{Result, exists, full, not_ready, refused, unknown};
use crate::model::map::Standing;
use crate::model::name::Name;
use crate::model::records::State;
use crate::model::rules;
use crate::peers::messages::ANSWER_MAX;
use crate::peers::parcels::FileCall;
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

    /// Returns an error unless some shard has this database.
    pub(crate) async fn check_exists(&self, name: &Name) -> Result<()> {
        match self.catalog.is_default(name.as_str()) || self.home_of(name).await?.exists {
            true => Ok(()),
            false => Err(unknown(name).into()),
        }
    }

    /// Takes the name of a new database, which may be a copy of `from`, to the `wanted` shard or else to the one with the
    /// most room. Returns that shard.
    pub(crate) async fn place_new(
        &self,
        name: &Name,
        from: Option<&Name>,
        wanted: Option<&Name>,
    ) -> Result<Name> {
        let found = self.home_of_unused(name).await?;
        let mut shard = match wanted {
            Some(shard) => self.check_takes(shard).await.map(|_| shard.clone())?,
            None => roomiest(&mut self.open_shards().await?, 0)?,
        };
        if let Some(from) = from {
            let origin = self.home_of(from).await?.home.shard;
            if origin != shard && !self.pass_files(vec![origin.clone(), shard.clone()]).await {
                if wanted.is_some() {
                    return Err(not_ready(format!("the primary of shard {origin} or {shard} is silent, or must be upgraded to fork between shards")).into());
                }
                shard = origin;
            }
        }
        self.take_name(name, found, shard).await
    }

    /// Returns whether the primaries of these shards all answer calls about files.
    async fn pass_files(&self, shards: Vec<Name>) -> bool {
        let answers = self
            .call_each::<()>(shards, Call::Files(FileCall::Probe))
            .await;
        answers.iter().all(|(_, answer)| answer.is_ok())
    }

    /// Does the same as [`Self::place_new`], but a `wanted` shard need not take new databases.
    pub(crate) async fn place(&self, name: &Name, wanted: Option<&Name>) -> Result<Name> {
        match wanted {
            Some(shard) => {
                self.take_name(name, self.home_of_unused(name).await?, shard.clone())
                    .await
            }
            None => self.place_new(name, None, None).await,
        }
    }

    async fn home_of_unused(&self, name: &Name) -> Result<Located> {
        let found = self.home_of(name).await?;
        if found.exists || self.catalog.is_default(name.as_str()) {
            return Err(exists(name));
        }
        Ok(found)
    }

    async fn take_name(&self, name: &Name, found: Located, shard: Name) -> Result<Name> {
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
                ErrorCode::NotReady,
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
