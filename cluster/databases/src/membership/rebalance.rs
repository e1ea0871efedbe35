//! A rebalancing gives databases other shards to move to, as a drain does.

use std::collections::{BTreeMap, HashMap};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_node::blocking::blocking;

use super::Membership;
use crate::model::balance::{Room, Tenant, balance};
use crate::model::error::{Result, in_doubt, not_ready, refused};
use crate::model::map::FIRST;
use crate::model::name::{Id, Name};
use crate::model::records::{ROWS_MAX, State};
use crate::model::term::Term;
use crate::peers::shard_messages::Call;
use crate::routing::primaries::COMMIT_MAX;

/// The request of `POST shards/rebalance`.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RebalanceShards {
    /// Begins the moves of the plan.
    #[serde(default)]
    pub apply: bool,
}

/// The answer to `POST shards/rebalance`.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Rebalancing {
    /// A summary for people.
    pub message: String,
    /// The planned moves, and those that are under way.
    pub moves: Vec<PlannedMove>,
}

/// A rebalancing consists of such moves.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct PlannedMove {
    /// The database's id.
    pub id: Id,
    /// Its name.
    pub name: Name,
    /// Its present shard.
    pub from: Name,
    /// Its new shard.
    pub to: Name,
    /// Its size.
    pub bytes: u64,
    /// Its statements and changes per second.
    pub load: f64,
}

impl Membership {
    /// Plans the moves, and begins them if it `applies`. Any data node may call it.
    pub(crate) async fn rebalance(&self, applies: bool) -> Result<Rebalancing> {
        if self.catalog.shard().is_none() {
            return Err(refused(
                "this cluster has no shards: see `tidegate shard add`",
            ));
        }
        self.catalog.refresh().await?;
        let moves = self.plan_balance().await?;
        if applies {
            let mut by_source = BTreeMap::<Name, Vec<(Id, Name)>>::new();
            for it in &moves {
                by_source
                    .entry(it.from.clone())
                    .or_default()
                    .push((it.id, it.to.clone()));
            }
            for (source, targets) in by_source {
                for part in targets.chunks(ROWS_MAX) {
                    let begun =
                        self.routing
                            .call::<()>(&source, Call::Aim(part.to_vec()), COMMIT_MAX);
                    begun.await.map_err(|error| in_doubt(error.message))?;
                }
            }
        }
        let message = match moves.len() {
            0 => "no move would make the shards more even".to_owned(),
            count if applies => format!("moves begun: {count}"),
            count => format!("moves planned: {count}"),
        };
        Ok(Rebalancing { message, moves })
    }

    async fn plan_balance(&self) -> Result<Vec<PlannedMove>> {
        let open = self.routing.open_shards().await?;
        let (all, silent) = self.routing.list_everywhere(None).await;
        if let Some(shard) = silent.first() {
            return Err(not_ready(format!("shard {shard} does not answer")).into());
        }
        // After a move, the load fades at the source as fast as it rises at the target.
        let mut loads = HashMap::<Id, f64>::new();
        for it in &all {
            *loads.entry(it.row.id).or_default() += it.load.statements + it.load.changes;
        }
        // Half of the free space is left for growth and compactions.
        let mut rooms: Vec<Room> = open
            .iter()
            .map(|(_, it)| Room {
                databases: it.databases_max.saturating_sub(it.databases),
                bytes: it.free_bytes / 2,
            })
            .collect();
        let (mut tenants, mut moves) = (Vec::new(), Vec::new());
        for it in all {
            let (row, bytes) = (it.row, it.bytes);
            let Some(from) = it
                .shard
                .filter(|_| matches!(row.state, State::Live | State::Incoming))
            else {
                continue;
            };
            let to = row.travel.to.unwrap_or_else(|| from.clone());
            let Some(shard) = open.iter().position(|(name, _)| *name == to) else {
                continue;
            };
            if to != from {
                rooms[shard].databases = rooms[shard].databases.saturating_sub(1);
                rooms[shard].bytes = rooms[shard].bytes.saturating_sub(bytes);
            }
            let load = loads[&row.id];
            tenants.push(Tenant {
                shard,
                weight: [bytes, (load * 1000.0) as u64],
                is_pinned: to != from || row.state == State::Incoming || it.fault.is_some(),
            });
            moves.push(PlannedMove {
                id: row.id,
                name: row.name,
                from,
                to,
                bytes,
                load,
            });
        }
        let tenants = blocking(move || {
            balance(&mut tenants, rooms);
            Ok(tenants)
        })
        .await?;
        for (planned, tenant) in moves.iter_mut().zip(tenants) {
            planned.to = open[tenant.shard].0.clone();
        }
        moves.retain(|it| it.from != it.to);
        Ok(moves)
    }

    /// Begins moves on their source's primary. A database that is moving already keeps its target.
    pub(crate) async fn aim(&self, term: &Term, targets: Vec<(Id, Name)>) -> Result<()> {
        let _alone = self.changing.lock().await;
        self.host.check_may_pass_on(term)?;
        self.greet(term, &FIRST).await?;
        let plan = {
            let view = self.host.view();
            let resting = targets
                .into_iter()
                .filter(|(id, _)| !view.leaving.contains(id));
            resting.map(|(id, to)| (id, Some(to))).collect()
        };
        self.set_targets(term, plan).await
    }
}
