//! Converts replication state into the node's status.
//!
//! The conversions do no I/O. One task per role applies them on every change, and periodically, so that lag and
//! heartbeat age grow while nothing happens.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::{Seq, SlotState};
use tidegate_replica::follower::SourceAddress;
use tidegate_replica::follower::replays::Replays;
use tidegate_replica::follower::state::{FollowerState, Phase};
use tidegate_replica::history::Refusal;
use tidegate_replica::proof::repair;
use tidegate_replica::proof::{self, PassReport};
use tidegate_replica::source::followers::{FollowerStatus, Followers};
use tidegate_replica::source::service::{DATABASES_UNREADY, NodeFacts};
use tidegate_replica::wire::ProofDescription;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::mounted::EngineSlot;
use crate::status::readiness::PROOF_AGE_MAX;
use crate::status::{
    Lag, LinkStatus, NodeStatus, Position, Proof, Reason, ReplicaStatus, Role, SlotStatus, State,
    StatusReceiver, StatusSender, Verdict,
};

/// Lag and silence are looked at this often.
const PERIOD: Duration = Duration::from_millis(100);
/// The same on a ready replica that will have no lag by then.
const LEVEL_PERIOD: Duration = Duration::from_millis(750);
/// The same for replicas that say nothing.
const AWAY_PERIOD: Duration = Duration::from_secs(1);
/// A replica's positions are shown no more often: each change of the status wakes many tasks.
const POSITIONS_PERIOD: Duration = Duration::from_millis(10);

/// Bounds of readiness in time.
#[derive(Debug, Clone, Copy)]
pub struct LagBounds {
    /// A replica becomes ready at this lag or less.
    pub enter: Duration,
    /// It stays ready up to this lag,
    pub leave: Duration,
    /// and beyond it for this long.
    pub hold: Duration,
    /// Silence that is no lag yet.
    pub silence: Duration,
    /// A proof older than this does not count.
    pub proof_age_max: Duration,
}

impl Default for LagBounds {
    fn default() -> Self {
        Self {
            enter: Duration::from_secs(1),
            leave: Duration::from_secs(5),
            hold: Duration::from_secs(2),
            silence: Duration::from_secs(2),
            proof_age_max: PROOF_AGE_MAX,
        }
    }
}

/// Keeps a replica from flapping: it enters at a narrow bound and leaves at a wide one, after
/// a while.
#[derive(Debug, Clone, Copy, Default)]
pub struct Hysteresis {
    inside: bool,
    outside_since: Option<Instant>,
}

impl Hysteresis {
    /// Whether a replica with this lag counts as near enough.
    pub fn admit(&mut self, lag: Option<Duration>, bounds: &LagBounds, now: Instant) -> bool {
        let within = |bound: Duration| lag.is_some_and(|lag| lag <= bound);
        if within(if self.inside {
            bounds.leave
        } else {
            bounds.enter
        }) {
            self.inside = true;
            self.outside_since = None;
        } else if self.inside {
            // A lag is an age: it has been over the bound for as long as it is over it.
            let over = lag.map_or(Duration::ZERO, |lag| lag.saturating_sub(bounds.leave));
            let since = now.checked_sub(over).unwrap_or(now);
            let since = self.outside_since.map_or(since, |seen| seen.min(since));
            self.outside_since = Some(since);
            self.inside = now.saturating_duration_since(since) < bounds.hold;
        }
        self.inside
    }
}

/// What a follower says of itself, in the words of the status.
pub fn of_follower(
    status: &mut NodeStatus,
    state: &FollowerState,
    source_url: &str,
    near: bool,
    bounds: &LagBounds,
    now: Instant,
) {
    let lag = state.lag(now, bounds.silence);
    status.role = Role::Replica;
    status.epoch = status.epoch.max(state.epoch.get());
    if let Some(source) = &state.source {
        status.primary = Some(source.to_string());
    }
    status.primary_head = Some(Position {
        seq: state.head.get().max(state.applied.get()),
        committed_ms: i64::try_from(state.head_committed_ms).unwrap_or(i64::MAX),
    });
    status.link = Some(LinkStatus {
        peer: source_url.to_owned(),
        attached: state.is_attached(),
        heartbeat: state.heard.unwrap_or(status.since),
        connects: state.connects,
        failures: state.failures,
        snapshots: state.snapshots,
        rejoins: state.rejoins,
        transfer: state.transfer,
        taken: state.taken.clone(),
        error: (!state.is_attached() && !state.detail.is_empty()).then(|| state.detail.clone()),
    });
    status.lag = lag.map(|lag| Lag {
        changes: state.changes_behind(),
        transactions: state.commits_behind,
        bytes: state.bytes_waiting,
        seconds: lag.as_secs_f64(),
    });
    status.proof = proof_of(&state.proof, bounds, now);
    status.passes = state.proof.passes;
    status.pass_rows = state.proof.running.as_ref().map(|pass| pass.rows);
    status.stalled = (state.phase == Phase::Stalled).then(|| state.detail.clone());
    let (next, reason) = state_of(state, status.proof.as_ref(), near);
    if !status.draining {
        status.state = next;
    }
    status.reason = reason;
    status.detail.clone_from(&state.detail);
}

fn state_of(state: &FollowerState, proof: Option<&Proof>, near: bool) -> (State, Reason) {
    let verdict = proof.map(|proof| proof.verdict);
    match state.phase {
        Phase::Starting => (State::Recovering, Reason::None),
        Phase::Snapshotting => (State::Snapshotting, Reason::SnapshotRequired),
        Phase::Refused(Refusal::Fenced) => (State::Fenced, Reason::History),
        Phase::Refused(Refusal::NotReady | Refusal::Protocol | Refusal::Invalid) => {
            (State::CatchingUp, Reason::Network)
        }
        Phase::Refused(_) | Phase::Forked => (State::ConfigConflict, Reason::History),
        Phase::Stalled => (State::Stalled, Reason::Apply),
        Phase::NoSpace => (State::NoSpace, Reason::Disk),
        Phase::IoError => (State::IoError, Reason::Disk),
        Phase::Stopped => (State::Draining, Reason::None),
        _ if verdict == Some(Verdict::Diverged) => (State::Diverged, Reason::None),
        // A stream that ended is a source that is silent. Until that is a lag, nothing is worse
        // than it was: a primary that is started again leaves its clients a node to ask.
        Phase::Connecting if near && verdict == Some(Verdict::Equal) => {
            (State::Ready, Reason::Network)
        }
        Phase::Connecting => (State::CatchingUp, Reason::Network),
        Phase::CatchingUp | Phase::Following if verdict != Some(Verdict::Equal) => {
            match state.phase {
                Phase::Following => (State::Verifying, Reason::None),
                _ => (State::CatchingUp, Reason::None),
            }
        }
        Phase::CatchingUp | Phase::Following if near => (State::Ready, Reason::None),
        Phase::CatchingUp => (State::CatchingUp, Reason::None),
        Phase::Following => (State::Lagging, Reason::Overload),
    }
}

fn proof_of(proof: &proof::Proof, bounds: &LagBounds, now: Instant) -> Option<Proof> {
    if let Some(report) = &proof.diverged {
        return Some(told(report));
    }
    match (proof.check(now, bounds.proof_age_max), &proof.running) {
        (Ok(report), _) => Some(told(report)),
        (Err(why), Some(_)) => Some(Proof {
            verdict: Verdict::Running,
            at_seq: 0,
            at: now,
            detail: why,
            rows: 0,
            differing: Vec::new(),
            repair: None,
        }),
        (Err(why), None) => proof.last.as_ref().map(|last| Proof {
            verdict: Verdict::Inconclusive,
            at_seq: last.at_seq.get(),
            at: last.ended,
            detail: why,
            rows: last.rows,
            differing: Vec::new(),
            repair: None,
        }),
    }
}

/// A report in the words of the status, with the first rows that differ.
pub fn told(report: &PassReport) -> Proof {
    let mut detail = report.summary();
    if report.verdict == proof::Verdict::Diverged {
        for difference in report.differences.iter().take(DIFFERENCES_TOLD) {
            let row = &difference.row;
            let word = row.kind.word();
            detail += &format!("\n{} row {}: {word}", difference.table, row.rowid);
        }
        for range in report.unequal.iter().take(DIFFERENCES_TOLD) {
            if !range.text.is_empty() && !detail.contains(&range.text) {
                detail += &format!("\n{}", range.text);
            }
        }
    }
    Proof {
        verdict: match report.verdict {
            proof::Verdict::Equal => Verdict::Equal,
            proof::Verdict::Diverged => Verdict::Diverged,
            proof::Verdict::Inconclusive => Verdict::Inconclusive,
        },
        at_seq: report.at_seq.get(),
        at: report.ended,
        detail,
        rows: report.rows,
        differing: differing_tables(report),
        repair: (report.verdict == proof::Verdict::Diverged).then(|| repair::plan(report).text()),
    }
}

/// The empty name stands for what is no table's alone.
fn differing_tables(report: &PassReport) -> Vec<String> {
    let ranges = report.unequal.iter().map(|range| &range.table);
    let rows = report
        .differences
        .iter()
        .map(|difference| &difference.table);
    let mut tables: BTreeSet<String> = ranges.chain(rows).cloned().collect();
    if report.verdict == proof::Verdict::Diverged && !report.why.is_empty() {
        tables.insert(String::new());
    }
    tables.into_iter().collect()
}

/// Differing rows named in a status; the admin calls name more.
const DIFFERENCES_TOLD: usize = 10;

/// A follower as its primary sees it.
pub fn of_replica(
    node: &str,
    follower: &FollowerStatus,
    head: Seq,
    bounds: &LagBounds,
    now: Instant,
) -> ReplicaStatus {
    let changes = head.get().saturating_sub(follower.applied.get());
    let lag = lag_of(follower, head, bounds, now);
    let proof = follower.report.as_ref().map(told);
    let verdict = proof.as_ref().map(|proof| proof.verdict);
    let slot = follower.slot.map(|held| SlotStatus {
        state: held.state,
        from_seq: held.from.get(),
    });
    let given_up = slot.is_some_and(|slot| slot.state == SlotState::NeedsSnapshot);
    let (state, reason) = match (follower.connected, verdict) {
        (false, _) if given_up => (State::Disconnected, Reason::SnapshotRequired),
        (false, _) => (State::Disconnected, Reason::Network),
        (true, _) if follower.differs => (State::Diverged, Reason::None),
        (true, Some(Verdict::Diverged)) => (State::Diverged, Reason::None),
        (true, Some(Verdict::Equal)) if lag <= bounds.leave => (State::Ready, Reason::None),
        (true, Some(Verdict::Equal)) => (State::Lagging, Reason::Overload),
        (true, _) if lag > bounds.leave => (State::CatchingUp, Reason::None),
        (true, _) => (State::Verifying, Reason::None),
    };
    ReplicaStatus {
        node: node.to_owned(),
        state,
        reason,
        received_seq: follower.received.get(),
        applied_seq: follower.applied.get(),
        lag: Lag {
            changes,
            transactions: follower.lag_commits,
            bytes: follower.bytes_under_way,
            seconds: lag.as_secs_f64(),
        },
        heartbeat: follower.heard,
        proof,
        ready: state == State::Ready,
        passes: follower.passes,
        pass_rows: follower.pass.as_ref().map(|pass| pass.rows),
        sent: (follower.bytes_sent, follower.snapshot_bytes_sent),
        slot,
    }
}

/// Silence counts as lag.
fn lag_of(follower: &FollowerStatus, head: Seq, bounds: &LagBounds, now: Instant) -> Duration {
    let silence = now.saturating_duration_since(follower.heard);
    let lag = Duration::from_millis(follower.lag_ms_at(head, now));
    match silence > bounds.silence {
        true => lag.max(silence),
        false => lag,
    }
}

/// Keeps a replica's status. A replica that is ready stays so while its replays explain its lag.
pub async fn watch_follower(
    mut state: watch::Receiver<FollowerState>,
    replays: Replays,
    source: SourceAddress,
    slot: EngineSlot,
    status: StatusSender,
    bounds: LagBounds,
    stopping: CancellationToken,
) -> Result<(), std::convert::Infallible> {
    let mut near = Hysteresis::default();
    loop {
        let now = Instant::now();
        let snapshot = state.borrow_and_update().clone();
        if !snapshot.is_attached() && snapshot.phase != Phase::Connecting {
            // What it was before says nothing of what comes next: the narrow bound again.
            near = Hysteresis::default();
        }
        let lag = match snapshot.lag(now, bounds.silence) {
            Some(lag) if near.inside && replays.explain(lag, now) => snapshot.silence(now),
            lag => lag,
        };
        let admitted = near.admit(lag, &bounds, now);
        let identity = match status.borrow().cluster_id.is_empty() {
            true => slot
                .get()
                .and_then(|engine| crate::identity::Identity::read(&engine).ok()),
            false => None,
        };
        let source_url = source.borrow().clone().unwrap_or_default();
        status.send_modify(|status| {
            if let Some(identity) = identity {
                status.cluster_id = identity.cluster_id;
                status.epoch = status.epoch.max(identity.epoch);
            }
            of_follower(status, &snapshot, &source_url, admitted, &bounds, now);
        });
        let stays_level = snapshot.is_attached()
            && snapshot.lag(now + LEVEL_PERIOD, bounds.silence) == Some(Duration::ZERO)
            && status.borrow().state == State::Ready;
        let period = if stays_level { LEVEL_PERIOD } else { PERIOD };
        tokio::select! {
            changed = state.changed() => if changed.is_err() { stopping.cancelled().await },
            () = tokio::time::sleep(period) => {}
            () = stopping.cancelled() => return Ok(()),
        }
        let is_news = |it: &FollowerState| {
            snapshot.phase != Phase::Following
                || it.phase != snapshot.phase
                || it.proof != snapshot.proof
        };
        let pause = POSITIONS_PERIOD.saturating_sub(now.elapsed());
        tokio::time::timeout(pause, state.wait_for(is_news))
            .await
            .ok();
    }
}

/// Keeps a primary's view of its followers. One that `has_peers` should have a replica, even if none has attached yet.
pub async fn watch_followers(
    has_peers: bool,
    followers: Arc<Followers>,
    slot: EngineSlot,
    status: StatusSender,
    bounds: LagBounds,
    stopping: CancellationToken,
) -> Result<(), std::convert::Infallible> {
    let mut register = followers.status();
    loop {
        let now = Instant::now();
        let head = slot
            .get()
            .map_or(Seq::ZERO, |engine| engine.head().borrow().seq);
        let mut replicas: Vec<ReplicaStatus> = register
            .borrow_and_update()
            .iter()
            .map(|(node, follower)| of_replica(node.as_str(), follower, head, &bounds, now))
            .collect();
        let stalled = followers.stalled();
        for replica in &mut replicas {
            if replica.state == State::Disconnected
                && stalled.iter().any(|it| it.as_str() == replica.node)
            {
                replica.reason = Reason::Apply;
            }
        }
        let goes_on_alone = (has_peers || !replicas.is_empty())
            && slot.get().is_some_and(|it| it.options().awaits_attached)
            && !followers.awaits_any();
        status.send_modify(|status| {
            (status.replicas, status.goes_on_alone) = (replicas, goes_on_alone);
        });
        tokio::select! {
            _ = register.changed() => {}
            // Nothing is heard of a replica that is away, but its lag grows.
            () = tokio::time::sleep(AWAY_PERIOD) => {}
            () = stopping.cancelled() => return Ok(()),
        }
        // A busy stream changes the register for each batch; people need less.
        tokio::select! {
            () = tokio::time::sleep(PERIOD) => {}
            () = stopping.cancelled() => return Ok(()),
        }
    }
}

/// What has to be said of a node whose files were taken from under it, whatever else it is.
pub fn of_lost_files(status: &mut NodeStatus, why: &str) {
    status.state = State::IoError;
    status.reason = Reason::Disk;
    status.detail = format!(
        "{why}. It refuses writes. Before you stop it, promote a replica, or save the rows with `tidegate sql URL \
         -c .dump`"
    );
    if status.primary.as_ref() == Some(&status.node) {
        status.primary = None;
    }
}

/// Keeps what the peer listener says of this node.
pub async fn tell_peers(
    are_databases_ready: impl Fn() -> bool,
    mut status: StatusReceiver,
    facts: watch::Sender<NodeFacts>,
    stopping: CancellationToken,
) -> Result<(), std::convert::Infallible> {
    loop {
        let mut now = facts_of(&status.borrow_and_update());
        if now.state == State::Ready.as_str() && !are_databases_ready() {
            DATABASES_UNREADY.clone_into(&mut now.reason);
        }
        facts.send_replace(now);
        tokio::select! {
            _ = status.changed() => {}
            () = stopping.cancelled() => return Ok(()),
        }
    }
}

fn facts_of(status: &NodeStatus) -> NodeFacts {
    let proof = status.proof.as_ref().map(|proof| ProofDescription {
        verdict: match proof.verdict {
            Verdict::Equal => Some(proof::Verdict::Equal),
            Verdict::Diverged => Some(proof::Verdict::Diverged),
            Verdict::Inconclusive => Some(proof::Verdict::Inconclusive),
            Verdict::Running => None,
        },
        at_seq: Seq::new(proof.at_seq),
        age_ms: u64::try_from(proof.at.elapsed().as_millis()).unwrap_or(u64::MAX),
        valid: proof.verdict == Verdict::Equal,
        text: proof.detail.clone(),
    });
    NodeFacts {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        role: status.role.as_str().to_owned(),
        state: status.state.as_str().to_owned(),
        reason: status.reason.as_str().to_owned(),
        detail: status.detail.clone(),
        source: None,
        is_in_doubt: status.role == Role::Replica && !proof.as_ref().is_some_and(|p| p.valid),
        is_proven: match status.role {
            Role::Primary => status.is_proven_primary,
            Role::Unknown | Role::Witness => false,
            Role::Replica => proof.as_ref().is_some_and(|p| p.valid),
        },
        proof,
        asks_clients: status.asks_clients(),
    }
}

#[cfg(test)]
#[path = "replication_status_tests.rs"]
mod tests;
