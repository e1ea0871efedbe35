//! The home of a name leads its erasure on all shards (ADR 387).

use std::collections::BTreeSet;

use serde::de::DeserializeOwned;

use super::Orders;
use crate::model::erasure::{Erasure, Request, inherited_advice, joined};
use crate::model::error::Result;
use crate::model::name::{Id, Name};
use crate::model::records::{Row, State};
use crate::model::rules::check_home;
use crate::model::term::Term;
use crate::peers::messages::Question;
use crate::peers::tenant_answers::{Erased, Lifetime};
use crate::peers::tenant_orders::TenantOrder;

const UNREACHED: [&str; 3] = [
    "forks, exported files, embedded replicas, subscribers' copies and statements in logs",
    "backups outside backup.to, and old object versions or snapshots that the storage keeps",
    "the disks of removed nodes and of other clusters",
];
const VERSIONED: &str = "the old versions of its archive, because the bucket is versioned: delete them in the store, \
                         or let noncurrent versions expire";

impl Orders {
    pub(super) async fn erase(&self, term: &Term, name: &Name, request: Request) -> Result<Erased> {
        self.catalog.check_named(name)?;
        check_home(&self.host.view(), name)?;
        let others = self.host.view().map.others();
        let mut rows = self.rows_here(name);
        let mut keepers = Vec::new();
        for shard in &others {
            let theirs: Vec<Row> = self.ask_shard_about(shard, name, TenantOrder::Rows).await?;
            let dropped = theirs.iter().filter(|row| row.state == State::Dropped);
            keepers.extend(dropped.map(|row| (shard.clone(), row.id)));
            rows.extend(theirs);
        }
        let found = request.select(name, &rows)?;
        let ids: Vec<Id> = found.ids.iter().copied().collect();
        let keeps_versions = self.lifecycle.keeps_versions(ids.clone()).await;
        let mut pending = Vec::new();
        let message = if request.confirm.is_some() {
            keepers.retain(|(_, id)| found.ids.contains(id));
            pending = self
                .erase_everywhere(term, name, &others, &keepers, &ids)
                .await?;
            // Inherited ids have archives, and a shard may keep their files from before a move.
            if !found.inherited.is_empty() {
                pending.push(inherited_advice(&found.inherited));
            }
            let state = if pending.is_empty() {
                "was"
            } else {
                "is being"
            };
            tracing::warn!(database = %name, ids = %joined(&found.ids), "an erasure was confirmed");
            format!("database `{name}` {state} erased")
        } else if found.ids.is_empty() {
            format!(
                "nothing was changed, and {}",
                inherited_advice(&found.inherited)
            )
        } else {
            format!("nothing was changed: confirm the ids to erase database `{name}`")
        };
        let mut unreached = Vec::from(UNREACHED.map(str::to_owned));
        if keeps_versions {
            unreached.push(VERSIONED.to_owned());
        }
        if !found.inherited.is_empty() {
            unreached.push(format!("the archives {} of a former cluster or shard: add --inherited if that no longer runs", joined(&found.inherited)));
        }
        Ok(Erased {
            message,
            ids,
            inherited: Vec::from_iter(found.inherited),
            spared: Vec::from_iter(found.spared),
            history: history(rows),
            complete: request.confirm.is_some() && pending.is_empty(),
            pending,
            unreached,
        })
    }

    /// Returns what remains. A shard that keeps dropped files could take the name back and serve them, so it must
    /// give them up before any other shard may remove their archive.
    async fn erase_everywhere(
        &self,
        term: &Term,
        name: &Name,
        others: &[Name],
        keepers: &[(Name, Id)],
        ids: &[Id],
    ) -> Result<Vec<String>> {
        for shard in others {
            self.routing.check_leads(shard).await?;
        }
        for (shard, id) in keepers {
            self.ask_shard_about::<()>(shard, name, TenantOrder::RecordErasure(vec![*id]))
                .await?;
        }
        check_home(&self.host.view(), name)?;
        self.lifecycle.record_erasure(term, name, ids).await?;
        let mut pending = Vec::new();
        for shard in others {
            match self.erase_on(shard, name, ids).await {
                Ok(left) => pending.extend(left.iter().map(|it| format!("shard {shard}: {it}"))),
                Err(error) => pending.push(format!(
                    "shard {shard} needs this request again: {}",
                    error.message
                )),
            }
        }
        pending.extend(self.lifecycle.finish_erasure(ids).await);
        Ok(pending)
    }

    async fn erase_on(&self, shard: &Name, name: &Name, ids: &[Id]) -> Result<Vec<String>> {
        self.ask_shard_about::<()>(shard, name, TenantOrder::RecordErasure(ids.to_vec()))
            .await?;
        self.ask_shard_about(shard, name, TenantOrder::FinishErasure(ids.to_vec()))
            .await
    }

    pub(super) fn rows_here(&self, name: &Name) -> Vec<Row> {
        let view = self.host.view();
        let forgotten = view
            .erasures
            .values()
            .filter(|it| it.name == *name && !view.rows.contains_key(&it.id));
        view.rows_named(name)
            .cloned()
            .chain(forgotten.map(Erasure::to_row))
            .collect()
    }

    pub(super) async fn ask_shard_about<T: DeserializeOwned>(
        &self,
        shard: &Name,
        name: &Name,
        order: TenantOrder,
    ) -> Result<T> {
        let name = name.clone();
        let question = move || Question::ObeyTenant(name.clone(), Box::new(order.clone()));
        self.routing.ask_once(shard, question).await
    }
}

/// Describes each id once, as its own shard knows it.
fn history(mut rows: Vec<Row>) -> Vec<Lifetime> {
    rows.sort_by_key(|row| (row.created_ms.unwrap_or(i64::MAX), row.state.is_elsewhere()));
    let mut seen = BTreeSet::new();
    rows.retain(|row| seen.insert(row.id));
    rows.iter()
        .map(|row| Lifetime {
            id: row.id,
            created_ms: row.created_ms,
            dropped_ms: row.dropped_ms,
        })
        .collect()
}
