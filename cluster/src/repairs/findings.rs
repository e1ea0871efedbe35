//! The verdicts of a check of named databases, in the form that `default` has.

use tidegate_databases::ledger::{self, Fault};
use tidegate_databases::{Databases, Id};
use tidegate_node::bodies::checks::{Finding, Findings};
use tidegate_node::status::Verdict;

/// Returns what a check has found so far, if it is known here.
pub(super) fn findings(databases: &Databases, id: u64, only: Option<Id>) -> Option<Findings> {
    let findings = databases.findings(id, only)?;
    let nodes = findings
        .iter()
        .flat_map(|(node, it)| verdicts(databases, id, only, node, it));
    Some(Findings {
        ended: findings.iter().all(|(_, it)| it.has_ended),
        nodes: nodes.collect(),
    })
}

/// One for each database with a fault, and one for the others.
fn verdicts(
    databases: &Databases,
    check: u64,
    only: Option<Id>,
    node: &str,
    finding: &ledger::Finding,
) -> Vec<Finding> {
    let differing = databases.differing_tables(check, node);
    let of_fault = |(id, fault): &(Id, Fault)| {
        let label = databases.label(*id);
        let repair = (!matches!(fault, Fault::Missing(_)))
            .then(|| format!("copies {label} from the primary"));
        let verdict = if matches!(fault, Fault::Diverged(_)) {
            Verdict::Diverged
        } else {
            Verdict::Inconclusive
        };
        Finding {
            database: Some(label),
            verdict,
            differing: Some(differing.clone()),
            repair: Some(repair),
            ..Finding::inconclusive(node, fault.detail())
        }
    };
    let mut all: Vec<Finding> = finding.faults.iter().map(of_fault).collect();
    let ledger::Finding { equal, others, .. } = finding;
    let (verdict, detail) = match &finding.problem {
        _ if only.is_some() && !all.is_empty() => return all,
        Some(problem) => (Verdict::Inconclusive, problem.clone()),
        None if !finding.has_ended || *others > all.len() => (
            Verdict::Inconclusive,
            format!("{equal} equal, {others} not proven equal"),
        ),
        None if only.is_some() => (Verdict::Equal, "all rows are equal".to_owned()),
        None => (
            Verdict::Equal,
            format!("named databases found equal: {equal}"),
        ),
    };
    let label = only.map_or_else(|| "*".to_owned(), |id| databases.label(id));
    all.push(Finding {
        node: node.to_owned(),
        database: Some(label),
        verdict,
        detail,
        ..Finding::default()
    });
    all
}
