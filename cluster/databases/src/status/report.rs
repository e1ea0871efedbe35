//! What operators and probes are told.

use std::time::Instant;

use tidegate_engine::damage::before_edit;
use tidegate_engine::protocol::Protocol;
use tidegate_node::bodies::summary::Summary;
use tidegate_node::status::replication_status::LagBounds;

use super::Reports;
use crate::model::error::ways_out_at;
use crate::model::ledger::Lags;
use crate::model::load::Load;
use crate::model::name::Id;
use crate::model::records::{Row, State};
use crate::model::view::View;

pub use crate::peers::listed::Listed;

impl Reports {
    /// Their numbers now.
    pub(crate) fn summary(&self) -> Summary {
        let (tally, now) = (self.host.tally(), Instant::now());
        let (open, quarantined) = (tally.open(), tally.quarantined());
        let shard = self.shard_summary();
        let follows = self.host.term().leading.is_none();
        let (view, ledger) = (self.host.view(), self.host.ledger());
        let late = |lags: &Lags| {
            lags.iter(now)
                .take_while(|(_, it)| *it > LagBounds::default().leave)
                .count()
        };
        let replicas = ledger.replicas.all.values().filter(|it| it.is_linked(now));
        Summary {
            live: view.live.len(),
            dropped: view.dropped.len(),
            open,
            unverified: ledger
                .checks
                .iter()
                .take_while(|(at, _)| follows && at.is_none())
                .count(),
            lagging: replicas
                .map(|it| late(&it.behind))
                .fold(late(&ledger.upstream.behind), usize::max),
            faulty: ledger.faults.len() + self.host.edited().len(),
            faulty_on_primary: ledger.upstream.lost().count(),
            quarantined,
            shard,
        }
    }

    /// Returns this node's faulty copies of live databases, each with the word for its fault.
    pub(crate) fn faulty(&self) -> Vec<(Id, &'static str)> {
        let (view, ledger) = (self.host.view(), self.host.ledger());
        let live = ledger
            .faults
            .iter()
            .filter(|(id, _)| view.state(**id) == Some(State::Live));
        let edited = self
            .host
            .edited()
            .clone()
            .into_keys()
            .map(|id| (id, "edited"));
        live.map(|(id, fault)| (*id, fault.word()))
            .chain(edited)
            .collect()
    }

    /// Returns the highest protocol that a named database needs, and one that needs it.
    pub(crate) fn needed_protocol(&self) -> Option<(Protocol, Id)> {
        let resident = self.local.resident();
        let of_open = resident
            .iter()
            .filter_map(|it| Some((it.frontend.engine.get()?.needed_protocol(), it.id)));
        of_open.chain(self.host.highest_need()).max()
    }

    /// Says what ends the fault of a copy.
    pub(crate) fn advice(&self, id: Id) -> String {
        if self.host.term().leading.is_some() {
            let at = self.host.edited().get(&id).copied().map(before_edit);
            let name = self.catalog.label(id);
            return ways_out_at(id, &name, self.host.has_replicas(), at.as_deref());
        }
        let ledger = self.host.ledger();
        let advice = match ledger.faults.get(&id).map(|it| it.word()) {
            _ if !ledger.upstream.offers(id) => "It waits for a primary that has a sound copy",
            Some("diverged") => "See `tidegate converge`",
            Some("stalled") => "If this lasts, run `tidegate converge --repair --from PRIMARY`",
            _ => "It is being fetched from the primary",
        };
        advice.to_owned()
    }

    /// Those that have files, by name.
    pub(crate) fn list(&self) -> Vec<Listed> {
        let mut all = self.listed(|view| {
            view.rows
                .values()
                .filter(|row| row.state.has_files())
                .collect()
        });
        all.sort_by(Listed::order);
        all
    }

    pub(super) fn listed(&self, choose: impl FnOnce(&View) -> Vec<&Row>) -> Vec<Listed> {
        let (shard, progress) = (self.catalog.shard(), self.moves.progress());
        let open: std::collections::HashSet<Id> = self
            .local
            .resident()
            .iter()
            .filter(|it| it.frontend.engine.get().is_some())
            .map(|it| it.id)
            .collect();
        let (view, ledger) = (self.host.view(), self.host.ledger());
        let list = |row: &Row| {
            let entry = ledger.own.get(row.id);
            Listed {
                row: row.clone(),
                access: None,
                open: open.contains(&row.id),
                bytes: entry.bytes,
                load: Load::default(),
                position: entry.mark.map(|it| it.seq),
                fault: entry.fault.clone(),
                shard: shard.clone(),
                progress: progress.get(&row.id).cloned(),
                in_transit: row.state.is_elsewhere()
                    && view.map.pending.contains(&row.name)
                    && view.map.home(&row.name).id == Some(row.id),
            }
        };
        let mut all: Vec<Listed> = choose(&view).into_iter().map(list).collect();
        drop((view, ledger));
        for one in &mut all {
            one.load = self.host.tally().load(Some(one.row.id));
        }
        all
    }
}
