//! Metrics of the named databases.

use std::fmt;
use std::sync::{Arc, OnceLock};

use tidegate_databases::Databases;
use tidegate_node::bodies::summary::Summary;
use tidegate_node::status::{NodeStatus, State, Verdict};

use super::out::Out;

/// This is empty while the node starts.
pub(super) struct Slot<T = Databases>(pub(super) Arc<OnceLock<Arc<T>>>);

impl<T> Default for Slot<T> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<T> fmt::Debug for Slot<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Slot").finish_non_exhaustive()
    }
}

pub(super) fn write(out: &mut Out<'_>, all: &Summary, bytes: u64) -> fmt::Result {
    let counts = [
        ("live", all.live),
        ("dropped", all.dropped),
        ("open", all.open),
        ("unverified", all.unverified),
        ("lagging", all.lagging),
        ("faulty", all.faulty),
        ("quarantined", all.quarantined),
    ];
    out.gauges(
        "databases",
        "Named databases; one may be in several states",
        counts.map(|(state, count)| (vec![("state", state)], count as f64)),
    )?;
    if let Some(shard) = &all.shard {
        out.gauge(
            "shard_in_doubt",
            "1 while this shard serves no named database",
            f64::from(shard.in_doubt),
        )?;
        out.gauge(
            "shard_moves",
            "Databases that are leaving this shard or arriving",
            shard.moving as f64,
        )?;
        out.gauge(
            "shard_moves_held_up",
            "Moves whose last attempt on this node has failed",
            shard.held_up as f64,
        )?;
    }
    out.gauge(
        "databases_bytes",
        "Size of the files of all named databases",
        bytes as f64,
    )
}

/// The metrics of divergence go by proofs, which are `default`'s. This adds the verdicts on the named databases.
pub(super) fn mark_diverged(databases: &Databases, status: &mut NodeStatus) {
    let mut diverged = databases.standings(status, None);
    diverged.retain(|it| it.verdict == Verdict::Diverged);
    let replicas = status
        .replicas
        .iter_mut()
        .map(|it| (&it.node, it.state, &mut it.proof));
    for (node, state, proof) in replicas.chain([(&status.node, status.state, &mut status.proof)]) {
        if let Some(proof) = proof
            && (state == State::Diverged || diverged.iter().any(|it| it.node == *node))
        {
            proof.verdict = Verdict::Diverged;
        }
    }
}
