//! Judges a consistency check that an operator has asked for. It does no I/O.
//!
//! A check of any database gives [`Verdicts`]. The replicas of a named database report theirs. Those of `default` are
//! read from the node's status by [`Passes`], which works on JSON so that a command can use it with nodes of any release.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde::Serialize;
use serde_json::{Value, json};

/// The detail for a replica whose pass gave no verdict.
pub const BROKEN_OFF: &str = "no consistency check was completed; try again";
/// A node remembers so many checks of `default`, and as many of named databases. One more displaces the oldest.
pub const KEPT_MAX: usize = 32;
/// The status shows a replica that has just attached within this time.
const STATUS_AGE_MAX: Duration = Duration::from_secs(2);

/// What a check has found so far.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Verdicts {
    /// No verdict will change any more.
    pub ended: bool,
    /// Each has at least `node`, `verdict` and `detail`.
    pub nodes: Vec<Value>,
}

/// The passes over `default` that a request has started.
#[derive(Debug)]
pub struct Passes {
    /// How many passes each replica had ended before.
    before: BTreeMap<String, u64>,
    asked: Instant,
    /// A primary forgets a request with the stream, whereas a replica keeps its own for the next stream.
    ends_with_stream: bool,
}

impl Verdicts {
    /// Collects the verdicts of a check.
    pub fn new(ended: bool, nodes: impl Iterator<Item = Value>) -> Self {
        Self {
            ended,
            nodes: nodes.collect(),
        }
    }
}

impl Passes {
    /// Reads the answer to `POST /admin/v1/converge`.
    pub fn of_check(started: &Value, asked: Instant) -> Self {
        Self {
            ends_with_stream: started["role"] == "primary",
            ..Self::of_repair(started, asked)
        }
    }

    /// Reads the answer to `POST /admin/v1/repair`. The pass follows the repair, on a new stream.
    pub fn of_repair(started: &Value, asked: Instant) -> Self {
        let nodes = started["nodes"].as_array().into_iter().flatten();
        let before = nodes
            .filter(|node| node["started"] == true)
            .filter_map(|node| {
                let name = node["node"].as_str()?.to_owned();
                Some((name, node["passes_before"].as_u64()?))
            });
        Self {
            before: before.collect(),
            asked,
            ends_with_stream: false,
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
    pub fn replicas<'a>(&self, status: &'a Value) -> Vec<&'a Value> {
        let all = status["replicas"].as_array().into_iter().flatten();
        all.filter(|replica| self.passes_before(replica).is_some())
            .collect()
    }

    /// Judges by a node's `/status`. The check ends when each replica has ended one more pass, or its request is lost.
    pub fn judge(&self, status: &Value, now: Instant) -> Verdicts {
        let (replicas, age) = (self.replicas(status), now - self.asked);
        let has_passed = |it: &Value| it["passes"].as_u64() > self.passes_before(it);
        let is_lost = |it: &Value| {
            self.ends_with_stream && it["state"] == "disconnected" && age > STATUS_AGE_MAX
        };
        // A pass that was broken off ends too, and leaves the verdict of the pass before.
        let judge = |it: &&Value| {
            let is_old = it["proof"]["age_seconds"].as_f64() > Some(age.as_secs_f64());
            let counts = !is_old || it["proof"]["verdict"] != "equal";
            let mut verdict = verdict_of(it, has_passed(it) && counts);
            // An old divergence still holds, but it does not show that the other tables are equal now.
            if is_old && verdict["verdict"] == "diverged" {
                verdict["differing"] = Value::Null;
            }
            verdict
        };
        Verdicts::new(
            replicas.len() == self.before.len()
                && replicas.iter().all(|it| has_passed(it) || is_lost(it)),
            replicas.iter().map(judge),
        )
    }

    fn passes_before(&self, replica: &Value) -> Option<u64> {
        self.before.get(replica["node"].as_str()?).copied()
    }
}

fn verdict_of(replica: &Value, ended: bool) -> Value {
    let proof = &replica["proof"];
    let verdict = match ended {
        true => proof["verdict"].as_str().unwrap_or("inconclusive"),
        false => "inconclusive",
    };
    let detail = match ended {
        true => proof["detail"].as_str().unwrap_or_default(),
        false => BROKEN_OFF,
    };
    json!({
        "node": replica["node"],
        "verdict": verdict,
        "at_seq": proof["at_seq"],
        "applied_seq": replica["applied_seq"],
        "detail": detail,
        "differing": proof["differing"],
        "repair": proof["repair"].as_str().filter(|_| ended),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_earlier_divergence_clears_no_other_table() {
        let started = json!({"nodes": [{"node": "n2", "started": true, "passes_before": 1}]});
        let asked = Instant::now();
        for (age, differing) in [(1, json!(["a"])), (9, Value::Null)] {
            let proof = json!({"verdict": "diverged", "age_seconds": age, "differing": ["a"]});
            let status = json!({"replicas": [{"node": "n2", "passes": 2, "proof": proof}]});
            let found =
                Passes::of_check(&started, asked).judge(&status, asked + Duration::from_secs(5));
            assert_eq!(found.nodes[0]["verdict"], "diverged");
            assert_eq!(found.nodes[0]["differing"], differing);
        }
    }

    #[test]
    fn an_earlier_verdict_is_not_the_answer() {
        let replica = json!({"node": "n2", "proof": {"verdict": "equal", "at_seq": 3}});
        assert_eq!(verdict_of(&replica, false)["verdict"], "inconclusive");
        assert_eq!(verdict_of(&replica, true)["verdict"], "equal");
    }
}
