//! Is this node ready? A pure decision over one [`NodeStatus`].
//!
//! A replica is ready while all its checks hold: it is attached to its primary or has just lost it,
//! applies what arrives, is near, and a convergence pass has proven its rows equal, not too long ago. A primary
//! is what the others are compared with, so it needs no stream and no proof; its storage must
//! answer, and every write must have left its trace in the log.
//!
//! **Silence is not health.** A number that is missing or too old fails its check.
//!
//! **Unready has to help a client.** What another node lacks never takes this one out of traffic:
//! such a check is an alarm. Liveness asks even less, only whether the storage answers, so that a
//! partition restarts nothing.
//!
//! Each check gives a detail when it holds and a reason when it does not, in the same words for
//! `/readyz?verbose`, `/status` and the log. Comparisons are `<=`, so that a bound of zero can be
//! met.

use std::time::{Duration, Instant};

use tidegate_access::expiry;
use tidegate_engine::SlotState;
use tidegate_replica::source::retention;

use crate::archive_end::ArchiveEnd;
use crate::config::units;
use crate::seen::{REACHABLE_FOR, leads};
use crate::status::{NodeStatus, Probe, ReplicaStatus, Role, State, Verdict};

/// A node with fewer free bytes than this is low on disk space.
pub const DISK_FREE_MIN: u64 = 64 << 20;

/// A proof older than this no longer makes a replica ready.
pub(super) const PROOF_AGE_MAX: Duration = Duration::from_secs(24 * 3600);

/// Bounds that the checks compare with.
#[derive(Debug, Clone, Copy)]
pub struct Bounds {
    /// A self-test older than this fails.
    pub probe_age_max: Duration,
    /// The same for the writer, which an interactive transaction may keep for its whole life.
    pub write_probe_age_max: Duration,
    /// A stream silent for longer than this is not alive.
    pub heartbeat_age_max: Duration,
    /// A proof older than this holds no longer.
    pub proof_age_max: Duration,
    /// Less free space than this fails.
    pub disk_free_min: u64,
    /// A replica that lacks more than half of this is told of: its slot will be given up.
    pub log_keep_rows: u64,
    /// The same for a replica that is away and lacks something.
    pub log_keep_age: Duration,
}

impl Default for Bounds {
    fn default() -> Self {
        Self {
            probe_age_max: Duration::from_secs(10),
            write_probe_age_max: Duration::from_secs(90),
            heartbeat_age_max: Duration::from_secs(5),
            proof_age_max: PROOF_AGE_MAX,
            disk_free_min: DISK_FREE_MIN,
            log_keep_rows: retention::Limits::default().keep_rows,
            log_keep_age: retention::Limits::default().keep_age,
        }
    }
}

/// Lag that a caller of `/readyz` or `/replica` accepts.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum LagBound {
    /// `5s`, `250ms`.
    Seconds(f64),
    /// `500changes`.
    Changes(u64),
    /// `16MB`.
    Bytes(u64),
}

/// One check's result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    /// Its fixed name.
    pub name: &'static str,
    /// A detail, or the reason why it fails.
    pub outcome: Result<String, String>,
}

impl Check {
    /// True unless it makes the node unready. An alarm never does: taking traffic from a primary
    /// because of a replica that is away would help nobody.
    pub fn passes(&self) -> bool {
        self.outcome.is_ok()
            || ALARMS.contains(&self.name)
            || [
                DAMAGE_ALARM,
                DATABASES_ALARM,
                EARLY_TABLES_ALARM,
                FAILOVER_ALARM,
                SHARD_ALARM,
            ]
            .contains(&self.name)
    }
}

/// The alarm of a node whose copy of `default` is damaged, edited or rolled back.
pub const DAMAGE_ALARM: &str = "damage";
/// The check that a node has once named databases are enabled.
pub const DATABASES_CHECK: &str = "databases";
/// The alarm that it has then.
pub const DATABASES_ALARM: &str = "database_copies";
/// The alarm of a node whose `default` has MySQL tables of an early release.
pub const EARLY_TABLES_ALARM: &str = "early_tables";
/// The alarm of a status that names databases whose clients cannot read or cannot write. It is no check of a probe.
pub const UNAVAILABLE_ALARM: &str = "unavailable";
/// The alarm of a status that counts quarantine files. It is no check of a probe.
pub const QUARANTINE_ALARM: &str = "quarantine";
/// The alarm of a node of a shard.
pub const SHARD_ALARM: &str = "shard";
/// The alarm of a managed cluster that could not replace its primary.
pub const FAILOVER_ALARM: &str = "failover";

/// Checks that only tell.
const ALARMS: [&str; 5] = ["log_retention", "copies", "tls_cert", "tokens", "backup"];

/// Names of all checks, in the order in which they are told.
pub const CHECKS: [&str; 16] = [
    "engine_read",
    "engine_write",
    "capture",
    "role",
    "link",
    "schema",
    "apply",
    "lag",
    "convergence",
    "disk",
    "log_retention",
    "copies",
    "tls_cert",
    "tokens",
    "backup",
    "draining",
];

impl LagBound {
    /// Reads a duration, a size with its unit, or `500changes`.
    pub fn parse(text: &str) -> Option<Self> {
        let has_unit = text.ends_with(|c: char| c.is_ascii_alphabetic());
        let seconds = || units::span(text).map(|span| Self::Seconds(span.as_secs_f64()));
        let bytes = || {
            units::bytes(text)
                .ok()
                .filter(|_| has_unit)
                .map(Self::Bytes)
        };
        Self::parse_number(text).or_else(seconds).or_else(bytes)
    }

    /// Any floating-point number before one of the first release's units.
    fn parse_number(text: &str) -> Option<Self> {
        let number = |digits: &str| digits.trim().parse::<f64>().ok().filter(|n| *n >= 0.0);
        if let Some(digits) = text.strip_suffix("changes") {
            return digits.trim().parse().ok().map(Self::Changes);
        }
        for (unit, factor) in [("kB", 1e3), ("MB", 1e6), ("GB", 1e9)] {
            if let Some(digits) = text.strip_suffix(unit) {
                return number(digits).map(|n| Self::Bytes((n * factor) as u64));
            }
        }
        if let Some(digits) = text.strip_suffix("ms") {
            return number(digits).map(|n| Self::Seconds(n / 1e3));
        }
        number(text.strip_suffix('s')?).map(Self::Seconds)
    }

    /// True when the lag is within it.
    pub fn admits(self, lag: &crate::status::Lag) -> bool {
        match self {
            Self::Seconds(max) => lag.seconds <= max,
            Self::Changes(max) => lag.changes <= max,
            Self::Bytes(max) => lag.bytes <= max,
        }
    }
}

/// All checks of the node's role.
pub fn checks(status: &NodeStatus, bounds: &Bounds, now: Instant) -> Vec<Check> {
    let probe = |probe: &Probe| probe_outcome(probe, bounds.probe_age_max, now);
    let writer = |probe: &Probe| probe_outcome(probe, bounds.write_probe_age_max, now);
    let replica = status.role == Role::Replica;
    let witness = status.role == Role::Witness;
    let of_data = |outcome: Outcome| match witness {
        true => ok("a witness holds no rows"),
        false => outcome,
    };
    let of_primary = |outcome: Outcome| match replica || witness {
        true => ok("does not apply to this node"),
        false => outcome,
    };
    let of_replica = |outcome: Outcome| match replica {
        true => outcome,
        false => ok("this node is the reference"),
    };
    let outcomes = [
        of_data(probe(&status.probes.engine_read)),
        of_primary(writer(&status.probes.engine_write)),
        of_primary(probe(&status.probes.capture)),
        role(status, now),
        of_replica(link(status, bounds, now)),
        of_replica(schema(status)),
        of_replica(apply(status)),
        of_replica(lag(status, None)),
        of_replica(convergence(status, bounds, now)),
        disk(status, bounds),
        log_retention(status, bounds, now),
        copies(status),
        tls_cert(status),
        tokens(status),
        backup(status, now),
        draining(status),
    ];
    CHECKS
        .into_iter()
        .zip(outcomes)
        .map(|(name, outcome)| Check { name, outcome })
        .collect()
}

/// The lag check with a caller's own bound instead of the node's.
pub fn lag_check(status: &NodeStatus, bound: LagBound) -> Check {
    Check {
        name: "lag",
        outcome: match status.role {
            Role::Replica => lag(status, Some(bound)),
            _ => ok("this node is the reference"),
        },
    }
}

/// On a replica of a static cluster whose primary is away: passes the checks that only a primary could satisfy, and is
/// true. No other node takes over there, so clients have none with newer rows to go to.
pub fn excuse_absent_primary(checks: &mut [Check], status: &NodeStatus, now: Instant) -> bool {
    /// Several heartbeats, and less than any check tolerates.
    const SILENCE_MIN: Duration = Duration::from_secs(2);
    let is_static_replica = status.control.is_none() && status.role == Role::Replica;
    let Some(link) = status.link.as_ref().filter(|_| is_static_replica) else {
        return false;
    };
    let silence = now.saturating_duration_since(link.heartbeat);
    // A primary that has vanished counts as reachable for a while.
    let is_shut_out = silence > REACHABLE_FOR * 2
        && status.peers.iter().any(|peer| {
            let said = peer.role.as_deref().zip(peer.state.as_deref());
            peer.reachable && said.is_some_and(|(role, state)| leads(role, state))
        });
    let is_sound = matches!(
        status.state,
        State::Ready | State::Lagging | State::CatchingUp
    );
    if silence < SILENCE_MIN || is_shut_out || !is_sound {
        return false;
    }
    for check in checks
        .iter_mut()
        .filter(|it| matches!(it.name, "link" | "lag"))
    {
        check.outcome = Ok(format!(
            "no primary for {} s: only reads are served",
            silence.as_secs()
        ));
    }
    true
}

/// True when the loops turn and the storage answers. Never depends on peers or lag.
pub fn alive(status: &NodeStatus, now: Instant) -> Outcome {
    /// Longer than any statement may run, so that a busy node is not killed.
    const SILENCE_MAX: Duration = Duration::from_secs(60);
    let started = status.probes.engine_read.at.unwrap_or(status.since);
    let age = now.saturating_duration_since(started);
    if status.role == Role::Witness {
        return ok("a witness has no storage");
    }
    if age <= SILENCE_MAX {
        ok("the storage responds")
    } else {
        Err(format!(
            "the storage has not responded for {:.0} s",
            age.as_secs_f64()
        ))
    }
}

/// Verbose text as Kubernetes writes it.
pub fn verbose(checks: &[Check], endpoint: &str, passed: bool) -> String {
    let mut text = String::new();
    for check in checks {
        text += &match &check.outcome {
            Ok(detail) => format!("[+]{} ok: {detail}\n", check.name),
            Err(reason) if check.passes() => {
                format!("[-]{} failed (an alarm only): {reason}\n", check.name)
            }
            Err(reason) => format!("[-]{} failed: {reason}\n", check.name),
        };
    }
    text + endpoint
        + if passed {
            " check passed\n"
        } else {
            " check failed\n"
        }
}

/// A detail or a reason.
pub type Outcome = Result<String, String>;

fn ok(detail: &str) -> Outcome {
    Ok(detail.to_owned())
}

/// Connections that stand go on with a certificate that has ended; new ones do not come about.
fn tls_cert(status: &NodeStatus) -> Outcome {
    let all = [&status.tls, &status.client_tls].into_iter().flatten();
    let problems: Vec<String> = all.clone().filter_map(|tls| tls.problem.clone()).collect();
    match (problems.is_empty(), all.map(|tls| tls.ends).min()) {
        (false, _) => Err(problems.join("; ")),
        (true, None) => ok("not in use"),
        (true, Some(ends)) => Ok(format!("valid until {}", expiry::utc(ends))),
    }
}

/// Newer files that cannot be used leave the older ones in force. One open listener exposes all rows.
fn tokens(status: &NodeStatus) -> Outcome {
    let open = status
        .peers
        .iter()
        .find(|peer| peer.asks_clients == Some(false));
    match (status.auth.as_ref().map(|auth| &auth.problem), open) {
        (None, _) => ok("not in use"),
        (Some(Some(problem)), _) => Err(problem.clone()),
        (Some(None), Some(peer)) if status.asks_clients() => Err(format!(
            "{} serves clients without a token, so the cluster is open to any client",
            peer.node.as_deref().unwrap_or(&peer.url)
        )),
        (Some(None), _) => ok("good"),
    }
}

/// A large base takes its time, and links wait for it.
const ARCHIVE_STILL_MAX: Duration = Duration::from_secs(600);

/// The node that writes the archive may have died, so every node watches it.
fn backup(status: &NodeStatus, now: Instant) -> Outcome {
    let Some(backup) = &status.backup else {
        return ok("not in use");
    };
    let still = ArchiveEnd::from(backup).stalled(ARCHIVE_STILL_MAX, now);
    match (&backup.problem, still) {
        (Some(problem), _) => Err(problem.clone()),
        (None, Some(still)) => Err(format!(
            "the archive ends at {}, and has not advanced for {:.0} s",
            backup.position,
            still.as_secs_f64()
        )),
        (None, _) => Ok(format!("archived up to {}", backup.position)),
    }
}

fn probe_outcome(probe: &Probe, age_max: Duration, now: Instant) -> Outcome {
    let detail = probe.outcome.clone()?;
    let at = probe.at.ok_or("not tested yet")?;
    let age = now.saturating_duration_since(at);
    if age <= age_max {
        Ok(detail)
    } else {
        Err(format!("last answered {:.0} s ago", age.as_secs_f64()))
    }
}

fn role(status: &NodeStatus, now: Instant) -> Outcome {
    if !status.started {
        return Err("starting".to_owned());
    }
    let lease = status.control.as_ref().and_then(|c| c.lease_left(now));
    if status.role == Role::Primary && lease == Some(Duration::ZERO) {
        return Err(
            "the primary has lost contact with the majority and serves no requests".to_owned(),
        );
    }
    if is_outside(status) {
        return Err(
            "this node is not a member of the cluster: stop it, or run `tidegate members add`"
                .to_owned(),
        );
    }
    if let Some(why) = status.control.as_ref().and_then(|it| it.withheld.clone()) {
        return Err(why);
    }
    // An operator who replaces one node after the other waits for this, or loses the majority.
    if status.role != Role::Primary && has_former_self(status) {
        return Err(
            "the earlier member of this name, whose disk was lost, has not been replaced yet"
                .to_owned(),
        );
    }
    match (status.role, status.state) {
        (Role::Unknown, _) => Err("not decided yet".to_owned()),
        (Role::Witness, state) if state != State::Ready => Err(status.detail.clone()),
        (_, state @ (State::Fenced | State::ConfigConflict | State::IoError)) => {
            Err(format!("{}: {}", state.as_str(), status.detail))
        }
        (role, _) => Ok(format!("{} in epoch {}", role.as_str(), status.epoch)),
    }
}

fn is_outside(status: &NodeStatus) -> bool {
    let mut members = status.control.iter().flat_map(|control| &control.members);
    members.clone().next().is_some() && members.all(|member| member.node != status.node)
}

fn has_former_self(status: &NodeStatus) -> bool {
    let members = status.control.iter().flat_map(|control| &control.members);
    members.filter(|member| member.node == status.node).count() > 1
}

fn link(status: &NodeStatus, bounds: &Bounds, now: Instant) -> Outcome {
    let link = status.link.as_ref().ok_or("no stream yet")?;
    let age = now.saturating_duration_since(link.heartbeat);
    let (peer, seconds) = (&link.peer, age.as_secs_f64());
    let why = link.error.as_deref().unwrap_or("reason unknown");
    match (link.attached, age <= bounds.heartbeat_age_max) {
        (true, true) => Ok(format!("attached to {peer}")),
        (true, false) => Err(format!("{peer} has been silent for {seconds:.1} s")),
        (false, true) if link.connects > 0 => {
            Ok(format!("{peer} was lost {seconds:.1} s ago: {why}"))
        }
        (false, _) if peer.is_empty() => Err(format!("not attached: {why}")),
        (false, _) => Err(format!("not attached to {peer}: {why}")),
    }
}

fn schema(status: &NodeStatus) -> Outcome {
    match status.reason {
        crate::status::Reason::Schema => Err(status.detail.clone()),
        _ => ok("matches the primary's"),
    }
}

fn apply(status: &NodeStatus) -> Outcome {
    match &status.stalled {
        Some(why) => Err(format!("stalled: {why}. Run `{}`", status.repair_command())),
        None => Ok(format!("applied up to {}", status.head.seq)),
    }
}

fn lag(status: &NodeStatus, bound: Option<LagBound>) -> Outcome {
    let lag = status.lag.ok_or("lag is not known")?;
    let text = format!("{} changes, {:.3} s behind", lag.changes, lag.seconds);
    let is_near = matches!(
        status.state,
        State::Ready | State::Verifying | State::Draining
    );
    match bound {
        Some(bound) if bound.admits(&lag) => Ok(text),
        Some(_) => Err(text),
        None if is_near => Ok(text),
        None => Err(format!("{text}; the state is {}", status.state.as_str())),
    }
}

fn convergence(status: &NodeStatus, bounds: &Bounds, now: Instant) -> Outcome {
    let proof = status.proof.as_ref().ok_or("not proven equal yet")?;
    let age = now.saturating_duration_since(proof.at);
    match proof.verdict {
        Verdict::Equal if age <= bounds.proof_age_max => Ok(format!(
            "equal at {} ({:.1} s ago)",
            proof.at_seq,
            age.as_secs_f64()
        )),
        Verdict::Equal => Err(format!("the proof is {:.0} s old", age.as_secs_f64())),
        verdict if proof.detail.starts_with(verdict.as_str()) => Err(proof.detail.clone()),
        verdict => Err(format!("{}: {}", verdict.as_str(), proof.detail)),
    }
}

fn disk(status: &NodeStatus, bounds: &Bounds) -> Outcome {
    if status.state == State::NoSpace {
        return Err("no space left".to_owned());
    }
    let free = status.disk.free_bytes;
    let text = format!("{} MiB free", free >> 20);
    if free >= bounds.disk_free_min {
        Ok(text)
    } else if status.disk.total_bytes == 0 {
        Err("not measured yet".to_owned())
    } else {
        let needed = bounds.disk_free_min.div_ceil(1 << 20);
        Err(format!("{text}, and {needed} MiB are needed"))
    }
}

fn log_retention(status: &NodeStatus, bounds: &Bounds, now: Instant) -> Outcome {
    for replica in &status.replicas {
        if let Some(why) = endangered(replica, status.head.seq, bounds, now) {
            return Err(format!("{}: {why}", replica.node));
        }
    }
    Ok(format!("{} changes retained", status.log_records()))
}

/// On a primary that goes on although replicas are away.
fn copies(status: &NodeStatus) -> Outcome {
    let counted = status.control.as_ref().and_then(|c| c.waits_for_only);
    let is_alone = status.goes_on_alone && status.role == Role::Primary;
    let Some(others) = counted.or(is_alone.then_some(0)) else {
        return ok("writes wait for as many replicas as cluster.ack requires");
    };
    let slots = status.replicas.iter().filter_map(|replica| replica.slot);
    let mut held: Vec<u64> = slots.map(|slot| slot.from_seq).collect();
    held.sort_unstable_by(|a, b| b.cmp(a));
    let held = usize::try_from(others).ok().and_then(|at| held.get(at));
    let what = match held {
        Some(held) => format!("the last {} changes", status.head.seq.saturating_sub(*held)),
        None => "everything".to_owned(),
    };
    let who = match others {
        0 => "this disk alone holds".to_owned(),
        _ => format!("only {} disks hold", others + 1),
    };
    Err(format!(
        "{who} {what}, and writes continue (cluster.ack, cluster.ack_when_alone): bring the missing replica back"
    ))
}

/// Why a replica needs, or soon will need, a snapshot.
fn endangered(replica: &ReplicaStatus, head: u64, bounds: &Bounds, now: Instant) -> Option<String> {
    let slot = replica.slot?;
    if slot.state == SlotState::NeedsSnapshot {
        return Some("the change log is no longer retained for it; it will need a snapshot".into());
    }
    let lacks = head.saturating_sub(slot.from_seq);
    if lacks > bounds.log_keep_rows / 2 {
        let most = bounds.log_keep_rows;
        return Some(format!(
            "{lacks} changes are retained for it, of at most {most}"
        ));
    }
    let away = now.saturating_duration_since(replica.heartbeat);
    let is_away = replica.state == State::Disconnected && lacks > 0;
    (is_away && away > bounds.log_keep_age / 2).then(|| {
        let (hours, most) = (away.as_secs() / 3600, bounds.log_keep_age.as_secs() / 3600);
        format!("disconnected for {hours} h; the change log is retained for it for {most} h")
    })
}

fn draining(status: &NodeStatus) -> Outcome {
    if status.draining {
        Err("the node is draining or stopping".to_owned())
    } else {
        ok("no")
    }
}

#[cfg(test)]
#[path = "readiness_tests.rs"]
mod tests;
