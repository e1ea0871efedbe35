//! What metrics tell of replication: streams, lag, proofs, and the log that is kept.

use tidegate_engine::{SlotState, clock};
use tidegate_node::status::{LinkStatus, NodeStatus, ReplicaStatus, State, Verdict};

use super::out::{Labels, Out};

type Written = Result<(), std::fmt::Error>;

/// All of it.
pub(super) fn write(out: &mut Out<'_>, status: &NodeStatus) -> Written {
    out.gauge(
        "applied_seq",
        "Latest position of this node",
        status.head.seq as f64,
    )?;
    let head = status.primary_head.unwrap_or(status.head);
    out.gauge(
        "head_seq",
        "Latest known position of the primary",
        head.seq as f64,
    )?;
    if let Some(link) = &status.link {
        following(out, link)?;
    }
    let replicas = status.replica_list();
    if status.link.is_none() {
        feeding(out, &replicas)?;
    }
    lags(out, &replicas)?;
    passes(out, &replicas)?;
    slots(out, &replicas, head.seq)?;
    let states = replicas.iter().flat_map(|replica| {
        State::ALL.iter().map(|state| {
            let labels = vec![
                ("replica", replica.node.as_str()),
                ("state", state.as_str()),
            ];
            (labels, f64::from(u8::from(replica.state == *state)))
        })
    });
    out.gauges(
        "replica_state",
        "1 for the current state of each replica",
        states,
    )
}

/// What came in.
fn following(out: &mut Out<'_>, link: &LinkStatus) -> Written {
    let connects = [
        (vec![("outcome", "accepted")], link.connects),
        (vec![("outcome", "failed")], link.failures),
    ];
    out.counters(
        "stream_connects",
        "Replication streams started, and connection attempts and streams that failed",
        connects,
    )?;
    let resyncs = [
        (vec![("by", "snapshot")], link.snapshots),
        (vec![("by", "rows")], link.rejoins),
    ];
    out.counters(
        "resyncs",
        "Times this node was resynchronized with the primary outside the replication stream",
        resyncs,
    )?;
    let taken = &link.taken;
    out.counters(
        "applied_transactions",
        "Applied batches; one may contain many of the primary's transactions",
        [(vec![], taken.batches)],
    )?;
    let errors = taken.errors.iter();
    out.counters(
        "apply_errors",
        "Database errors while applying changes, by error code",
        errors.map(|(kind, count)| (vec![("kind", *kind)], *count)),
    )?;
    out.histograms(
        "commit_to_apply_seconds",
        "Time from a commit on the primary until it was durable on this node",
        [(vec![], &taken.apply_seconds)],
    )?;
    out.counters(
        "snapshot_bytes",
        "Snapshot bytes transferred",
        [(vec![("direction", "in")], taken.snapshot_bytes)],
    )?;
    out.histograms(
        "snapshot_seconds",
        "Time from requesting a snapshot until it was installed",
        [(vec![], &taken.snapshot_seconds)],
    )
}

/// What went out.
fn feeding(out: &mut Out<'_>, replicas: &[ReplicaStatus]) -> Written {
    let sent = replicas.iter().map(|replica| replica.sent);
    let (batches, snapshots) = sent.fold((0, 0), |all, one| (all.0 + one.0, all.1 + one.1));
    out.counters(
        "shipped_bytes",
        "Bytes of changes sent to replicas",
        [(vec![], batches)],
    )?;
    out.counters(
        "snapshot_bytes",
        "Snapshot bytes transferred",
        [(vec![("direction", "out")], snapshots)],
    )
}

/// Comparisons of all rows.
fn passes(out: &mut Out<'_>, replicas: &[ReplicaStatus]) -> Written {
    let of = |count: fn(&ReplicaStatus) -> u64| replicas.iter().map(count).sum();
    let verdicts: [(&str, u64); 3] = [
        ("equal", of(|r| r.passes.equal)),
        ("diverged", of(|r| r.passes.diverged)),
        ("inconclusive", of(|r| r.passes.inconclusive)),
    ];
    out.counters(
        "convergence_checks",
        "Consistency checks completed",
        verdicts.map(|(verdict, count)| (vec![("verdict", verdict)], count)),
    )?;
    out.counters(
        "convergence_rows",
        "Rows compared by completed consistency checks",
        [(vec![], of(|r| r.passes.rows))],
    )
}

/// One value for each replica.
fn each<'r>(
    replicas: &'r [ReplicaStatus],
    value: impl Fn(&ReplicaStatus) -> f64,
) -> Vec<(Labels<'r>, f64)> {
    let of = |r: &'r ReplicaStatus| (vec![("replica", r.node.as_str())], value(r));
    replicas.iter().map(of).collect()
}

/// How far replicas are behind, and whether they are proven equal.
fn lags(out: &mut Out<'_>, replicas: &[ReplicaStatus]) -> Written {
    out.gauges(
        "replication_lag_seconds",
        "Age of the oldest change not yet applied",
        each(replicas, |r| r.lag.seconds),
    )?;
    out.gauges(
        "replication_lag_changes",
        "Changes not yet applied",
        each(replicas, |r| r.lag.changes as f64),
    )?;
    out.gauges(
        "replication_lag_bytes",
        "Bytes not yet applied",
        each(replicas, |r| r.lag.bytes as f64),
    )?;
    let diverged = |r: &ReplicaStatus| {
        let verdict = r.proof.as_ref().map(|proof| proof.verdict);
        f64::from(u8::from(verdict == Some(Verdict::Diverged)))
    };
    out.gauges(
        "diverged",
        "1 for a replica that has diverged from the primary",
        each(replicas, diverged),
    )?;
    out.gauges(
        "convergence_last_equal_timestamp_seconds",
        "When a replica was last proven equal; absent without a valid proof",
        replicas.iter().filter_map(last_equal),
    )
}

/// What of the log is kept for whom.
fn slots(out: &mut Out<'_>, replicas: &[ReplicaStatus], head: u64) -> Written {
    let held = |r: &ReplicaStatus| match r.slot {
        Some(slot) if slot.state == SlotState::Active => head.saturating_sub(slot.from_seq) as f64,
        _ => 0.0,
    };
    out.gauges(
        "slot_held_changes",
        "Changes retained for each replica",
        each(replicas, held),
    )?;
    let given_up = |r: &ReplicaStatus| {
        let state = r.slot.map(|slot| slot.state);
        f64::from(u8::from(state == Some(SlotState::NeedsSnapshot)))
    };
    out.gauges(
        "slot_needs_snapshot",
        "1 for a replica for which the change log is no longer retained",
        each(replicas, given_up),
    )
}

fn last_equal(replica: &ReplicaStatus) -> Option<(Labels<'_>, f64)> {
    let proof = replica.proof.as_ref()?;
    let seconds = clock::now_ms() as f64 / 1e3 - proof.at.elapsed().as_secs_f64();
    let labels = vec![("replica", replica.node.as_str())];
    (proof.verdict == Verdict::Equal).then(|| (labels, seconds.round()))
}
