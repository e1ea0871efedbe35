//! With shards: moves, and which databases an accepted loss may concern.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use serde_json::json;

use super::{LASTING, Tenants, Visit, send};
use crate::checker::databases::Act;
use crate::history::Record;
use crate::storm::drill::site::SHARDS;

/// What an operator has given up.
#[derive(Debug, Clone, Copy)]
pub(in crate::storm::drill) enum Loss {
    /// The shard, and what has happened to it.
    Shard(&'static str, &'static str),
    Database(&'static str),
}

/// Since the last calm.
#[derive(Default)]
pub(super) struct Homes {
    /// The shards of the databases that no order may have moved.
    pub certain: BTreeMap<&'static str, &'static str>,
    pub losses: Vec<(Loss, Range<Duration>)>,
    pub is_reset_allowed: bool,
}

impl Homes {
    /// Names the cause for which this change may be lost.
    pub fn excuse(&self, act: &Record<Act>) -> Option<String> {
        let mut losses = self.losses_of(act.op.name);
        Some(
            match losses
                .find(|(_, during)| during.start <= act.ended && act.started < during.end)?
                .0
            {
                Loss::Shard(shard, what) => format!("{what} in {shard}"),
                Loss::Database(_) => "the source of a move reclaimed it".to_owned(),
            },
        )
    }

    pub fn excuses_reset(&self) -> bool {
        self.is_reset_allowed || self.losses_of(LASTING).next().is_some()
    }

    fn losses_of(&self, name: &str) -> impl Iterator<Item = &(Loss, Range<Duration>)> {
        self.losses.iter().filter(move |(loss, _)| match loss {
            Loss::Shard(shard, _) => self.certain.get(name).is_none_or(|it| it == shard),
            Loss::Database(lost) => *lost == name,
        })
    }
}

impl Tenants {
    pub fn accept(&self, loss: Loss, during: Range<Duration>) {
        self.notes().homes.losses.push((loss, during));
    }

    pub fn allow_reset(&self) {
        self.notes().homes.is_reset_allowed = true;
    }

    pub fn may_move(&self, name: &str) {
        self.notes().homes.certain.remove(name);
    }
}

impl Visit {
    /// To either shard. The next order for this name does not wait for the move to end.
    pub(super) async fn relocate(mut self) {
        let (tenants, name, to) = (self.tenants, self.name, SHARDS[self.rng.below(2) as usize]);
        tenants.may_move(name);
        let request = tenants
            .http
            .post(format!("{}/admin/v1/databases/move", self.url));
        let answer = send(request.json(&json!({"name": name, "to": to}))).await;
        if answer.is_ok_and(|(done, _)| done["message"].to_string().contains("moving")) {
            tenants.count("moves begun", 1);
            let step = format!("    {name} via {}: moves to {to}", self.via);
            tenants.notes().steps.push((tenants.began.elapsed(), step));
        }
    }
}
