//! The checks and repairs that operators have asked for, and what the replicas have found.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tidegate_node::convergence::KEPT_MAX;

use super::inventory::Fault;
use crate::model::name::Id;

/// A replica that has said nothing of a request for so long is not working on it, and is no longer told of it.
const SILENCE_MAX: Duration = Duration::from_secs(6);

/// What an operator has asked for.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Inspection {
    /// Random, so that no answer to an earlier one can count for it.
    pub number: u64,
    /// `None` for all, with the catalog.
    pub only: Option<Id>,
    /// Copies that are diverged or stalled are replaced first.
    pub repairs: bool,
}

/// What one replica has found.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Finding {
    /// Nothing more will come.
    pub has_ended: bool,
    /// Live databases that were found equal by a check that began after the request.
    pub equal: usize,
    /// Those that were not. The catalog counts here.
    pub others: usize,
    /// The first faults.
    pub faults: Vec<(Id, Fault)>,
    /// Why it was broken off.
    pub problem: Option<String>,
}

/// A finding as a replica reports it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Found {
    #[serde(flatten)]
    pub finding: Finding,
    /// In a check of one database, the tables that were found different after the request.
    pub differing: Option<Vec<String>>,
}

/// See the module's head.
#[derive(Debug, Default)]
pub struct Inspections(VecDeque<Case>);

#[derive(Debug)]
struct Case {
    asked: Inspection,
    began: Instant,
    findings: BTreeMap<String, (Instant, Finding)>,
    differing: BTreeMap<String, Vec<String>>,
}

impl Inspections {
    /// Expects an answer from each of these nodes. False if it has begun before.
    pub fn begin(&mut self, asked: Inspection, nodes: Vec<String>, now: Instant) -> bool {
        if self.0.iter().any(|it| it.asked.number == asked.number) {
            return false;
        }
        self.0.truncate(KEPT_MAX - 1);
        let findings = nodes
            .into_iter()
            .map(|node| (node, (now, Finding::default())))
            .collect();
        self.0.push_front(Case {
            asked,
            began: now,
            findings,
            differing: BTreeMap::new(),
        });
        true
    }

    /// Those that this replica has yet to begin. So it does not repeat a repair after a restart.
    pub fn due(&self, node: &str, now: Instant) -> Vec<Inspection> {
        let is_due = |it: &&Case| {
            now - it.began < SILENCE_MAX
                && it.findings.get(node).is_some_and(|(at, _)| *at == it.began)
        };
        self.0
            .iter()
            .rev()
            .filter(is_due)
            .map(|it| it.asked)
            .collect()
    }

    /// False if nobody expects it.
    pub fn note(&mut self, number: u64, node: &str, finding: Finding, now: Instant) -> bool {
        let case = self.0.iter_mut().find(|it| it.asked.number == number);
        case.and_then(|it| it.findings.get_mut(node))
            .filter(|(_, it)| !it.has_ended)
            .map(|it| *it = (now, finding))
            .is_some()
    }

    /// Does the same as [`Self::note`], and keeps the tables that differ.
    pub(crate) fn note_found(
        &mut self,
        number: u64,
        node: &str,
        found: Found,
        now: Instant,
    ) -> bool {
        let is_expected = self.note(number, node, found.finding, now);
        let case = self.0.iter_mut().find(|it| it.asked.number == number);
        if let (true, Some(case), Some(tables)) = (is_expected, case, found.differing) {
            case.differing.insert(node.to_owned(), tables);
        }
        is_expected
    }

    pub(crate) fn differing(&self, number: u64, node: &str) -> Option<Vec<String>> {
        let case = self.0.iter().find(|it| it.asked.number == number)?;
        case.differing.get(node).cloned()
    }

    /// By node.
    pub fn findings(
        &self,
        number: u64,
        only: Option<Id>,
        now: Instant,
    ) -> Option<Vec<(String, Finding)>> {
        let case = self
            .0
            .iter()
            .find(|it| (it.asked.number, it.asked.only) == (number, only))?;
        let each = case.findings.iter().map(|(node, (at, finding))| {
            let mut finding = finding.clone();
            if !finding.has_ended && now - *at > SILENCE_MAX {
                finding.has_ended = true;
                finding.problem = Some("it does not answer, or has restarted".to_owned());
            }
            (node.clone(), finding)
        });
        Some(each.collect())
    }
}
