//! One row for each scenario: what was wrong for how long, and what it cost.
//!
//! Each test prints its row. With `TIDEGATE_TEST_MATRIX` set to a directory, all rows of a run are
//! one table there, `matrix.md`: each test adds its own, because tests are processes that know
//! nothing of each other.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;

use anyhow::Result;
use comfy_table::presets::ASCII_MARKDOWN;
use comfy_table::{CellAlignment, Table};

use crate::checker::{self, Stored};
use crate::dump;
use crate::history::Tally;
use crate::node::Node;
use crate::readiness::Samples;
use crate::workload::Ledgers;

/// Names the directory.
const VARIABLE: &str = "TIDEGATE_TEST_MATRIX";

const COLUMNS: [&str; 10] = [
    "scenario",
    "under fault",
    "acknowledged",
    "failed",
    "indeterminate",
    "lost",
    "divergent rows",
    "false ready",
    "of samples",
    "ready again",
];

/// What was seen of one scenario.
#[derive(Debug, Clone, Default)]
pub struct Row {
    scenario: String,
    /// Seconds during which something was wrong.
    pub fault_seconds: f64,
    /// Requests by fate.
    pub operations: Tally,
    /// Operations whose effect is not what their clients were told.
    pub lost: u64,
    /// Rows that differ between two nodes in the end.
    pub divergent: u64,
    /// Times that a node was ready and should not have been.
    pub false_ready: u64,
    /// Times that `/readyz` was answered.
    pub samples: u64,
    /// Longest time in seconds from the end of a fault until all nodes were ready.
    pub ready_again: f64,
    /// Everything that speaks against the nodes.
    pub objections: Vec<String>,
}

impl Row {
    /// Before anything happened.
    pub fn of(scenario: &str) -> Self {
        Self {
            scenario: scenario.to_owned(),
            ..Self::default()
        }
    }

    /// Takes in what one node's sampler saw.
    pub fn add_samples(&mut self, node: &str, samples: &Samples) {
        self.samples += samples.asked;
        self.false_ready += samples.false_ready;
        let told = samples.problems.iter();
        let told = told.map(|problem| format!("{node} was ready although {problem}"));
        self.objections.extend(told);
    }

    /// Takes in what ready nodes showed although it was too old.
    pub fn add_stale(&mut self, stale: Vec<String>) {
        self.false_ready += stale.len() as u64;
        self.objections.extend(stale);
    }

    /// Compares what stopped nodes hold with what the clients know, and the nodes with each other.
    pub fn judge(&mut self, nodes: &[Node], ledgers: &Ledgers) -> Result<()> {
        for node in nodes {
            let stored = Stored::copy_of(&node.options().data_dir)?;
            for report in checker::judge(ledgers, &stored)? {
                self.lost += report.wrong;
                let told = report.problems.iter();
                let id = &node.options().id;
                let told = told.map(|p| format!("{id}, {}: {p}", report.workload));
                self.objections.extend(told);
            }
        }
        for other in &nodes[1..] {
            let compared = dump::compare(&nodes[0].database(), &other.database())?;
            self.divergent += compared.differences;
            self.objections.extend(compared.named);
        }
        Ok(())
    }

    fn cells(&self) -> Vec<String> {
        let Tally {
            acknowledged,
            failed,
            indeterminate,
        } = self.operations;
        let counts = [
            acknowledged,
            failed,
            indeterminate,
            self.lost,
            self.divergent,
            self.false_ready,
            self.samples,
        ];
        let seconds = |seconds: f64| format!("{seconds:.1} s");
        let mut cells = vec![self.scenario.clone(), seconds(self.fault_seconds)];
        cells.extend(counts.map(|count| count.to_string()));
        cells.push(seconds(self.ready_again));
        cells
    }
}

/// Prints a row and puts it into the table of this run.
pub fn add(row: &Row) -> Result<()> {
    tell(row.cells())
}

/// Says that a scenario did not run, and why.
pub fn skip(scenario: &str, why: &str) -> Result<()> {
    crate::skipped::skip(why);
    tell(vec![scenario.to_owned(), format!("skipped: {why}")])
}

fn tell(cells: Vec<String>) -> Result<()> {
    println!("{}", table([cells.clone()]));
    match std::env::var_os(VARIABLE) {
        Some(dir) => keep(Path::new(&dir), cells),
        None => Ok(()),
    }
}

/// Rows are kept beside the table, so that the next test can write it again.
fn keep(dir: &Path, cells: Vec<String>) -> Result<()> {
    std::fs::create_dir_all(dir)?;
    let lock = File::create(dir.join("lock"))?;
    lock.lock()?;
    let file = dir.join("rows.tsv");
    let text = std::fs::read_to_string(&file).unwrap_or_default();
    let split = |line: &str| line.split('\t').map(str::to_owned).collect::<Vec<_>>();
    let mut rows: BTreeMap<_, _> = text
        .lines()
        .map(split)
        .map(|row| (row[0].clone(), row))
        .collect();
    rows.insert(cells[0].clone(), cells);
    let lines: Vec<_> = rows.values().map(|row| row.join("\t")).collect();
    std::fs::write(&file, lines.join("\n") + "\n")?;
    let table = table(rows.into_values());
    std::fs::write(dir.join("matrix.md"), format!("{table}\n"))?;
    Ok(())
}

fn table(rows: impl IntoIterator<Item = Vec<String>>) -> Table {
    let mut table = Table::new();
    table.load_style(ASCII_MARKDOWN).set_header(COLUMNS);
    table.add_rows(rows);
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_of_several_tests_are_one_table_and_the_newest_of_a_name_counts() {
        let dir = tempfile::tempdir().unwrap();
        for (name, lost) in [("b", 7), ("a", 1), ("b", 2)] {
            let mut row = Row::of(name);
            row.lost = lost;
            keep(dir.path(), row.cells()).unwrap();
        }
        let table = std::fs::read_to_string(dir.path().join("matrix.md")).unwrap();
        let cells: Vec<_> = table
            .lines()
            .skip(2)
            .map(|line| line.split('|').map(str::trim).collect::<Vec<_>>())
            .map(|cells| (cells[1].to_owned(), cells[6].to_owned()))
            .collect();
        let expected = [("a", "1"), ("b", "2")].map(|(a, b)| (a.to_owned(), b.to_owned()));
        assert_eq!(cells, expected);
    }
}
