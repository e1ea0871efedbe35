//! What ran in one seed or in many, and what became of the damages and crashes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

/// The outcome of a fault after which a rule was violated.
pub(super) const FAILED: &str = "FAILED";

/// The counts that the drill reports at its end.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Tally {
    /// The number of damages and crashes.
    pub injected: u64,
    /// One line for each failed seed.
    pub failures: Vec<String>,
    /// So many of those have failed only because a wait expired.
    pub late: usize,
    /// The number of acknowledged writes.
    pub compared: u64,
    /// For each cause, how many of them were lost.
    excused: BTreeMap<String, u64>,
    /// What must have happened in the end.
    due: BTreeSet<String>,
    /// What this machine cannot do, and what it would need.
    unable: BTreeMap<String, String>,
    /// How often each fault, procedure and long job ran.
    runs: BTreeMap<String, usize>,
    /// For each circumstance, how often each outcome followed.
    outcomes: BTreeMap<String, BTreeMap<String, u64>>,
    /// For each role, the seconds from finding damage until the node was sound and ready.
    healings: BTreeMap<String, Vec<f64>>,
}

impl Tally {
    /// Adds the counts of another seed.
    pub fn add(&mut self, other: Self) {
        self.injected += other.injected;
        self.failures.extend(other.failures);
        self.late += other.late;
        self.compared += other.compared;
        self.due.extend(other.due);
        self.unable.extend(other.unable);
        for (cause, count) in other.excused {
            *self.excused.entry(cause).or_default() += count;
        }
        self.note_runs(other.runs);
        for (circumstance, more) in other.outcomes {
            let counts = self.outcomes.entry(circumstance).or_default();
            for (outcome, count) in more {
                *counts.entry(outcome).or_default() += count;
            }
        }
        for (role, times) in other.healings {
            self.healings.entry(role).or_default().extend(times);
        }
    }

    /// What was due, and has not happened.
    pub fn lacking(&self) -> Vec<&str> {
        let all = self.due.iter().map(String::as_str);
        all.filter(|it| !self.has(it)).collect()
    }

    /// What this machine would need for it, if that is why it has not happened.
    pub fn need(&self, what: &str) -> Option<&str> {
        self.unable.get(what).map(String::as_str)
    }

    /// The number of acknowledged writes that were lost for an established cause.
    pub fn excused(&self) -> u64 {
        self.excused.values().sum()
    }

    pub(super) fn has(&self, what: &str) -> bool {
        self.runs.get(what).is_some_and(|count| *count > 0) || self.outcomes.contains_key(what)
    }

    pub(super) fn owe(&mut self, names: impl IntoIterator<Item = String>) {
        self.due.extend(names);
    }

    pub(super) fn runs(&self) -> String {
        serde_json::json!(self.runs).to_string()
    }

    /// One line for each cause.
    pub(super) fn losses(&self) -> impl Iterator<Item = String> {
        (self.excused.iter()).map(|(cause, count)| format!("{count} writes lost: {cause}"))
    }

    pub(super) fn note_losses<'a>(&mut self, causes: impl Iterator<Item = &'a String>) {
        for cause in causes {
            *self.excused.entry(cause.clone()).or_default() += 1;
        }
    }

    pub(super) fn note_need(&mut self, what: &str, need: &str) {
        self.unable.insert(what.to_owned(), need.to_owned());
    }

    pub(super) fn note(&mut self, circumstances: &[String], outcome: &str) {
        self.injected += 1;
        for circumstance in circumstances.iter().cloned().chain(["all".to_owned()]) {
            let counts = self.outcomes.entry(circumstance).or_default();
            *counts.entry(outcome.to_owned()).or_default() += 1;
        }
    }

    pub(super) fn note_runs(&mut self, runs: impl IntoIterator<Item = (String, usize)>) {
        for (what, count) in runs {
            *self.runs.entry(what).or_default() += count;
        }
    }

    pub(super) fn note_healing(&mut self, role: &str, seconds: f64) {
        for role in [role, "all"] {
            let times = self.healings.entry(role.to_owned()).or_default();
            times.push(seconds);
        }
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (what, count) in &self.runs {
            writeln!(f, "{what:23} {count}")?;
        }
        for (circumstance, counts) in &self.outcomes {
            let counts = Vec::from_iter(counts.iter().map(|(what, it)| format!("{it} {what}")));
            writeln!(f, "{circumstance:24}{}", counts.join(", "))?;
        }
        for (role, mut times) in self.healings.clone() {
            times.sort_by(f64::total_cmp);
            let [median, p90, longest] = [50, 90, 100].map(|it| (times.len() - 1) * it / 100);
            writeln!(
                f,
                "time to heal, {role}: median {:.1} s, p90 {:.1} s, longest {:.1} s, of {}",
                times[median],
                times[p90],
                times[longest],
                times.len()
            )?;
        }
        self.losses().try_for_each(|line| writeln!(f, "{line}"))?;
        (self.failures.iter()).try_for_each(|line| writeln!(f, "{line}"))
    }
}
