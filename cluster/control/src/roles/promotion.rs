//! What a promotion by hand would lose, and whether it may be done. Pure.
//!
//! Static roles know no quorum, so nobody but the operator can say that the primary is gone for
//! good. What the node can do is to say what it knows: who leads and answers, how far the
//! primary was when it was last heard, and how much of that is not here. An operator who promotes must
//! have accepted that number; and where nobody knows, must accept any loss.
//!
//! What was last heard of a primary is not its end: it may have been cut off, and have gone on. So the loss is known only
//! if the old primary answers now and still has its data, or if it could acknowledge nothing without this node.
//!
//! A head counts only if it is on this node's own history, because positions compare along one
//! history only. A node that went another way (two that opened one epoch) holds what it wrote
//! since the two parted, and a promotion cuts that off.

use std::borrow::Cow;
use std::time::{Duration, Instant};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use tidegate_access::expiry;
use tidegate_replica::follower::state::FollowerState;
use tidegate_replica::history::{self, Standing};

use crate::roles::peers::Sightings;
use tidegate_node::seen::{Own, leads};

/// A loss that the operator takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Accept {
    /// So many transactions at most.
    Transactions(u64),
    /// Whatever it is.
    Any,
}

/// Generated clients know the first variant by a name of its own, which a derived schema would lack.
impl JsonSchema for Accept {
    fn schema_name() -> Cow<'static, str> {
        "Accept".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        #[derive(JsonSchema)]
        #[schemars(deny_unknown_fields)]
        #[expect(dead_code, reason = "only its schema is used")]
        struct AcceptedLoss {
            transactions: u64,
        }
        let counted = generator.subschema_for::<AcceptedLoss>();
        json_schema!({"anyOf": [counted, {"type": "string", "enum": ["any"]}, {"type": "null"}]})
    }
}

/// What this node lacks of what others are known to have held.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Loss {
    /// False when the primary may have acknowledged writes of which this node knows nothing.
    pub is_known: bool,
    /// That is known only from the number of replicas that the primary's writes have waited for.
    #[serde(skip)]
    pub rests_on_ack: bool,
    /// Writes from this time on may be missing, in milliseconds since 1970.
    pub missing_since_ms: Option<i64>,
    /// Commits, at least one when there are changes.
    pub transactions: u64,
    /// Changes.
    pub changes: u64,
    /// Time between the newest commit that is here and the newest one known of.
    pub seconds: f64,
    /// Who holds them, or held them.
    pub holder: Option<String>,
    /// How far that node was.
    pub head: u64,
    /// How far this node is.
    pub applied: u64,
    /// How long ago it was heard.
    pub heard_seconds: Option<f64>,
}

/// What a follower knew of its primary.
#[derive(Debug, Clone)]
pub struct Known {
    /// The follower's own account; `None` where none ran.
    pub follower: Option<FollowerState>,
    /// Name of the node it followed.
    pub primary: Option<String>,
    /// When the newest commit that is here was made, milliseconds since 1970.
    pub committed_ms: i64,
    /// The present time, in the same unit.
    pub now_ms: i64,
}

/// What a promotion would lose; an error says why it may not be done and what to do instead.
pub fn assess(own: &Own, seen: &Sightings, known: &Known, now: Instant) -> Result<Loss, String> {
    if own.standing.history.last().is_none() {
        return Err(format!(
            "{} has no data of any cluster, so it cannot be promoted",
            own.node
        ));
    }
    objection(own, seen, now)?;
    let mut loss = Loss {
        // A silent peer may have been promoted since.
        is_known: last_opener(own) == Some(own.node.as_str())
            && seen.peers.values().all(|it| it.is_reachable(now)),
        rests_on_ack: false,
        missing_since_ms: None,
        transactions: 0,
        changes: 0,
        seconds: 0.0,
        holder: None,
        head: own.standing.seq.get(),
        applied: own.standing.seq.get(),
        heard_seconds: None,
    };
    of_follower(known, now, &mut loss);
    of_peers(own, seen, now, &mut loss);
    let level_ms = loss.heard_seconds.filter(|_| loss.changes == 0);
    let level_ms = level_ms.map(|seconds| known.now_ms - (seconds * 1e3) as i64);
    loss.missing_since_ms = (!loss.is_none()).then(|| level_ms.unwrap_or(known.committed_ms));
    Ok(loss)
}

/// A node that leads, or who has seen more, and answers.
fn objection(own: &Own, seen: &Sightings, now: Instant) -> Result<(), String> {
    for sighting in seen.peers.values().filter(|s| s.is_reachable(now)) {
        let Some(peer) = &sighting.described else {
            continue;
        };
        let is_other = peer.boot != Some(own.boot) && peer.cluster == own.standing.cluster;
        if is_other && leads(&peer.role, &peer.state) {
            return Err(format!(
                "{} at {} is the primary in epoch {} and is reachable. Stop it first (or `tidegate demote` it) to \
                 promote {} instead",
                peer.node,
                sighting.url,
                peer.history.epoch(),
                own.node
            ));
        }
        if is_other && peer.history.epoch() > own.standing.history.epoch() {
            return Err(format!(
                "{} at {} has seen epoch {}, this node only epoch {}: promote {} instead",
                peer.node,
                sighting.url,
                peer.history.epoch(),
                own.standing.history.epoch(),
                peer.node
            ));
        }
    }
    Ok(())
}

fn of_follower(known: &Known, now: Instant, loss: &mut Loss) {
    let Some(state) = &known.follower else {
        return;
    };
    let Some(heard) = state.heard else {
        return;
    };
    loss.holder.clone_from(&known.primary);
    loss.heard_seconds = Some(now.saturating_duration_since(heard).as_secs_f64());
    if state.head.get() > loss.applied {
        loss.head = state.head.get();
        loss.changes = loss.head - loss.applied;
        loss.transactions = state.commits_behind.max(1);
        let head_ms = i64::try_from(state.head_committed_ms).unwrap_or(i64::MAX);
        let behind_ms = u64::try_from(head_ms.saturating_sub(known.committed_ms));
        loss.seconds = Duration::from_millis(behind_ms.unwrap_or(0)).as_secs_f64();
    }
}

fn of_peers(own: &Own, seen: &Sightings, now: Instant, loss: &mut Loss) {
    let (has_followed, mut has_later_epoch) = (loss.heard_seconds.is_some(), false);
    for sighting in seen.peers.values() {
        let Some(peer) = &sighting.described else {
            continue;
        };
        let is_other = peer.boot != Some(own.boot) && peer.node != own.node;
        if !is_other || !peer.is_open || peer.cluster != own.standing.cluster {
            continue;
        }
        if peer.history.epoch() > own.standing.history.epoch() {
            // It answers no more, else that were an objection.
            has_later_epoch = true;
        } else if last_opener(own) == Some(peer.node.as_str()) {
            let needed_all = peer.ack >= peer.followers.len().max(seen.peers.len()) as u64;
            loss.rests_on_ack = !sighting.is_reachable(now) && has_followed && needed_all;
            // One that holds less than this node has lost its own end.
            let tells_end = sighting.is_reachable(now) && peer.head >= own.standing.seq;
            loss.is_known |= tells_end || loss.rests_on_ack;
        }
        if peer.history.epoch() < own.standing.history.epoch() {
            // What it holds beyond this history was given up by an earlier promotion.
            continue;
        }
        let theirs = Standing {
            cluster: peer.cluster,
            history: peer.history.clone(),
            seq: peer.head,
        };
        let shared = history::shared_up_to(&own.standing, &theirs);
        let lacking = peer.head.get().saturating_sub(shared.get());
        if lacking > loss.changes {
            loss.changes = lacking;
            loss.transactions = loss.transactions.max(1);
            loss.head = peer.head.get();
            loss.holder = Some(peer.node.to_string());
            let heard = sighting
                .heard
                .map(|heard| now.saturating_duration_since(heard));
            loss.heard_seconds = heard.map(|age| age.as_secs_f64());
        }
    }
    loss.is_known &= !has_later_epoch;
}

fn last_opener(own: &Own) -> Option<&str> {
    own.standing.history.last().map(|last| last.node.as_str())
}

impl Loss {
    /// Nothing is known to be lost.
    pub fn is_none(&self) -> bool {
        self.is_known && self.changes == 0
    }

    /// Whether what the operator takes covers it.
    pub fn is_accepted(&self, accept: Option<Accept>) -> bool {
        match accept {
            _ if self.is_none() => true,
            Some(Accept::Any) => true,
            Some(Accept::Transactions(most)) => self.is_known && self.transactions <= most,
            None => false,
        }
    }

    /// What would be lost, for people; also what the history keeps of it.
    pub fn text(&self) -> String {
        let holder = self.holder.as_deref().unwrap_or("the primary");
        let heard = self.heard_seconds.map_or_else(String::new, |seconds| {
            format!(", last contact {seconds:.1} s earlier")
        });
        let since = expiry::utc(self.missing_since_ms.unwrap_or_default() / 1000);
        if !self.is_known {
            let least = match self.changes {
                0 => String::new(),
                changes => format!("; {holder}, at {}, has {changes} more changes", self.head),
            };
            return format!(
                "the loss is unknown: writes that {holder} has acknowledged since {since} may be missing on this node, \
                 which is at {}{least}",
                self.applied
            );
        }
        if self.changes == 0 {
            let unless = match self.rests_on_ack {
                true => ", unless it was restarted with another cluster.ack since",
                false => "",
            };
            return format!(
                "no known loss ({holder} was at {}{heard}){unless}",
                self.head
            );
        }
        format!(
            "would be lost from {holder}: {} or more transactions, {} changes, {:.1} s since {since} ({holder} \
             was at {}{heard}; this node at {})",
            self.transactions, self.changes, self.seconds, self.head, self.applied
        )
    }

    /// What to say to have it done nevertheless.
    pub fn advice(&self) -> String {
        let accept = match self.is_known {
            true => self.transactions.to_string(),
            false => "any".to_owned(),
        };
        format!(
            "If possible, start the node that holds it, and use `tidegate switchover`. To accept the loss, repeat with \
             --accept-loss {accept}"
        )
    }
}

/// The epoch that a promotion opens: later than any that was ever seen.
pub fn next_epoch(own: &Own, seen: &Sightings) -> u64 {
    let described = seen.peers.values().filter_map(|s| s.described.as_ref());
    let theirs = described
        .filter(|peer| peer.cluster == own.standing.cluster)
        .map(|peer| peer.history.epoch());
    let met = seen.met.iter().map(|met| &met.standing);
    let met = met.filter(|standing| standing.cluster == own.standing.cluster);
    let theirs = theirs.chain(met.map(|standing| standing.history.epoch()));
    let highest = theirs.fold(own.standing.history.epoch(), Ord::max);
    highest.get() + 1
}

#[cfg(test)]
#[path = "promotion_tests.rs"]
mod tests;
