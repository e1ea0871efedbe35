//! Judges a consistency check that an operator has asked for. It does no I/O.
//!
//! A check of any database gives [`Findings`]. The replicas of a named database report theirs. Those of `default` are
//! read from the node's status by [`Passes`], which works on the body of `/status` so that a command can use it too.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::bodies::checks::{CheckStarted, Finding, Findings};
use crate::bodies::status::{Replica, Status};
use crate::status::{Role, Verdict};

/// The detail for a replica whose pass gave no verdict.
pub const BROKEN_OFF: &str = "no consistency check was completed; try again";
/// The detail for every replica once the node that was asked has another role.
pub const ROLE_ENDED: &str =
    "the node that was asked has changed its role; ask the present primary";
/// A pass breaks off when a node restarts or its stream is lost. So many are begun.
pub const TRIES_MAX: usize = 3;
/// A request is lost if no replica has been compared or has been catching up for so long.
const IDLE_MAX: Duration = Duration::from_secs(8);
/// A node remembers so many checks of `default`, and as many of named databases. One more displaces the oldest.
pub const KEPT_MAX: usize = 32;
/// The status shows a replica that has just attached within this time.
const STATUS_AGE_MAX: Duration = Duration::from_secs(2);

/// The passes over `default` that a request has started.
#[derive(Debug)]
pub struct Passes {
    /// How many passes each replica had ended before.
    before: BTreeMap<String, u64>,
    asked: Instant,
    /// A repair begins long after it was asked for, because its source is scrubbed first.
    begun: Instant,
    /// The role and epoch of the node when it was asked. The request ends with either.
    role: Role,
    epoch: u64,
    /// A repair ends the stream, and may take long before its pass begins.
    is_repair: bool,
    /// When work was last seen.
    busy: Mutex<Instant>,
}

impl Passes {
    /// Reads the answer to `POST /admin/v1/converge`.
    pub fn of_check(started: &CheckStarted, asked: Instant) -> Self {
        Self {
            is_repair: false,
            ..Self::of_repair(started, asked)
        }
    }

    /// Reads the answer to `POST /admin/v1/repair`. The pass follows the repair, on a new stream.
    pub fn of_repair(started: &CheckStarted, asked: Instant) -> Self {
        let nodes = started.nodes.iter().flatten().filter(|it| it.started);
        let before = nodes.map(|it| (it.node.clone(), it.passes_before));
        Self {
            before: before.collect(),
            asked,
            begun: Instant::now(),
            role: started.role.unwrap_or_default(),
            epoch: started.epoch.unwrap_or_default(),
            is_repair: true,
            busy: Mutex::new(asked),
        }
    }

    /// Returns true if no replica is compared.
    pub fn is_empty(&self) -> bool {
        self.before.is_empty()
    }

    /// Returns the names of the replicas that are compared.
    pub fn nodes(&self) -> impl Iterator<Item = &String> {
        self.before.keys()
    }

    /// Returns their entries in a node's `/status`.
    pub fn replicas<'a>(&self, status: &'a Status) -> Vec<&'a Replica> {
        let all = status.replicas.iter();
        all.filter(|it| self.before.contains_key(&it.node))
            .collect()
    }

    /// Judges by a node's `/status`. The check ends when each replica has ended one more pass, or its request is lost.
    pub fn judge(&self, status: &Status, now: Instant) -> Findings {
        if status.role != self.role {
            let nodes = self.nodes().map(|it| Finding::inconclusive(it, ROLE_ENDED));
            return Findings {
                ended: true,
                nodes: nodes.collect(),
            };
        }
        let (replicas, age) = (self.replicas(status), now - self.asked);
        let is_old = |it: &Replica| {
            it.proof
                .as_ref()
                .is_some_and(|it| it.age_seconds > age.as_secs_f64())
        };
        let has_passed = |it: &Replica| it.passes > self.before[&it.node];
        // A repair breaks off the pass that it meets, and that pass is counted too.
        let is_done = |it: &Replica| {
            let is_amid = it.is_disconnected() || it.pass_rows.is_some();
            has_passed(it) && !(self.is_repair && (is_old(it) || is_amid))
        };
        let is_lost = |it: &Replica| {
            let is_away = it.is_disconnected() && age > STATUS_AGE_MAX;
            match self.is_repair {
                // It has stalled again.
                true => it.is_stalled() && now - self.begun > IDLE_MAX,
                false => is_away || status.stalled.is_some(),
            }
        };
        let is_busy = replicas.iter().any(|it| match self.is_repair {
            true => !has_passed(it) || is_old(it) && is_in_repair(it, status),
            false => !has_passed(it) && is_busy(it, status),
        });
        let is_over = self.is_idle(is_busy, now) || status.epoch != self.epoch;
        // A pass that was broken off ends too, and leaves the verdict of the pass before.
        let judge = |it: &&Replica| {
            let was_equal = it
                .proof
                .as_ref()
                .is_some_and(|it| it.verdict == Verdict::Equal);
            let mut found = verdict_of(it, has_passed(it) && !(is_old(it) && was_equal));
            // An old divergence still holds, but it does not show that the other tables are equal now.
            if is_old(it) && found.verdict == Verdict::Diverged {
                found.differing = Some(None);
            }
            let reported = it.is_stalled().then_some("its own status has the reason");
            if let Some(why) = status.stalled.as_deref().or(reported) {
                found.detail = format!("it cannot apply the primary's changes: {why}");
                found.repair = Some(Some("copies the whole database".to_owned()));
            }
            found
        };
        Findings {
            ended: is_over
                || replicas.len() == self.before.len()
                    && replicas.iter().all(|it| is_done(it) || is_lost(it)),
            nodes: replicas.iter().map(judge).collect(),
        }
    }

    fn is_idle(&self, is_busy: bool, now: Instant) -> bool {
        let mut busy = self.busy.lock();
        if is_busy {
            *busy = now;
        }
        now - *busy > IDLE_MAX
    }
}

/// Returns whether a replica is being compared, or has work that comes before its pass.
fn is_busy(replica: &Replica, status: &Status) -> bool {
    let is_behind = replica.lag.seconds > STATUS_AGE_MAX.as_secs_f64();
    let is_attached =
        !replica.is_disconnected() && status.link.as_ref().is_none_or(|it| it.attached);
    replica.pass_rows.is_some() || replica.state == "snapshotting" || is_behind && is_attached
}

/// Returns whether a replica has left its stream for a repair, or is not through with what follows that.
fn is_in_repair(replica: &Replica, status: &Status) -> bool {
    replica.is_disconnected() || is_busy(replica, status)
}

fn verdict_of(replica: &Replica, ended: bool) -> Finding {
    let proof = replica.proof.as_ref();
    let new = proof.filter(|_| ended);
    let otherwise = if ended { "" } else { BROKEN_OFF };
    Finding {
        verdict: new.map_or(Verdict::Inconclusive, |it| it.verdict),
        at_seq: Some(proof.map(|it| it.at_seq)),
        applied_seq: Some(Some(replica.applied_seq)),
        differing: Some(proof.map(|it| it.differing.clone())),
        repair: Some(new.and_then(|it| it.repair.clone())),
        ..Finding::inconclusive(&replica.node, new.map_or(otherwise, |it| &it.detail))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn read<T: serde::de::DeserializeOwned>(body: &Value) -> T {
        T::deserialize(body).unwrap()
    }

    #[test]
    fn an_earlier_divergence_clears_no_other_table() {
        let started = json!({"nodes": [{"node": "n2", "started": true, "passes_before": 1}]});
        let asked = Instant::now();
        for (age, differing) in [(1, json!(["a"])), (9, Value::Null)] {
            let proof = json!({"verdict": "diverged", "age_seconds": age, "differing": ["a"]});
            let status = json!({"replicas": [{"node": "n2", "passes": 2, "proof": proof}]});
            let found = Passes::of_check(&read(&started), asked)
                .judge(&read(&status), asked + Duration::from_secs(5));
            assert_eq!(found.nodes[0].verdict, Verdict::Diverged);
            assert_eq!(json!(found.nodes[0].differing), differing);
        }
    }

    #[test]
    fn a_check_ends_with_the_role_the_epoch_or_the_last_sign_of_work() {
        let nodes = json!([{"node": "n2", "started": true, "passes_before": 1}]);
        let started = json!({"role": "primary", "epoch": 1, "nodes": nodes});
        for (role, epoch, rows, seconds, ended) in [
            ("primary", 1, None, 1, false),
            ("primary", 1, Some(5), 60, false),
            ("primary", 1, None, 60, true),
            ("primary", 3, None, 1, true),
            ("replica", 1, None, 1, true),
        ] {
            let replicas = json!([{"node": "n2", "passes": 1, "pass_rows": rows}]);
            let status = json!({"role": role, "epoch": epoch, "replicas": replicas});
            let asked = Instant::now();
            let found = Passes::of_check(&read(&started), asked)
                .judge(&read(&status), asked + Duration::from_secs(seconds));
            assert_eq!(found.ended, ended, "{status}");
            assert_eq!(found.nodes[0].verdict, Verdict::Inconclusive);
        }
    }

    #[test]
    fn a_repair_outlasts_the_pass_that_it_breaks_off() {
        let started = json!({"nodes": [{"node": "n2", "started": true, "passes_before": 1}]});
        for (state, verdict, proof_age, seconds, ended) in [
            ("disconnected", "diverged", 2, 1, false),
            ("disconnected", "equal", 0, 1, false),
            ("disconnected", "equal", 50, 60, true),
            ("disconnected", "diverged", 61, 60, false),
            ("diverged", "diverged", 2, 1, false),
            ("diverged", "diverged", 61, 60, true),
            ("diverged", "diverged", 0, 1, true),
            ("ready", "equal", 0, 1, true),
        ] {
            let proof = json!({"verdict": verdict, "age_seconds": proof_age});
            let replica = json!({"node": "n2", "passes": 2, "state": state, "proof": proof});
            let asked = Instant::now();
            let found = Passes::of_repair(&read(&started), asked).judge(
                &read(&json!({"replicas": [replica]})),
                asked + Duration::from_secs(seconds),
            );
            assert_eq!(found.ended, ended, "{replica}");
        }
    }

    #[test]
    fn an_earlier_verdict_is_not_the_answer() {
        let replica = json!({"node": "n2", "proof": {"verdict": "equal", "at_seq": 3}});
        assert_eq!(
            verdict_of(&read(&replica), false).verdict,
            Verdict::Inconclusive
        );
        assert_eq!(verdict_of(&read(&replica), true).verdict, Verdict::Equal);
    }
}
