//! What a repair takes over from the source: the rows that differ, if a pass has named them all, or
//! everything. Pure.
//!
//! All of them or none: some of the rows could stand in the way of others' unique values.

use tidegate_engine::change::Touched;
use tidegate_engine::ddl::fold;

use crate::proof::PassReport;
use crate::proof::pass::DIFFERENCES_MAX;

/// What repairs have overwritten is kept in this folder of a database's directory.
pub const KEPT_DIR: &str = "quarantine/repairs";

/// See the module's head.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Repair {
    /// These rows, and all final values.
    Rows(Touched),
    /// A snapshot, and why.
    Everything(&'static str),
}

/// What repairs the difference that a pass has found.
pub fn plan(report: &PassReport) -> Repair {
    if report.unequal.iter().any(|range| range.table.is_empty()) {
        return Repair::Everything("the schema, a sequence or a header value differs");
    }
    let named = report.differences.len();
    if named >= DIFFERENCES_MAX || report.unequal.len() >= DIFFERENCES_MAX {
        return Repair::Everything("more rows differ than were reported");
    }
    let is_named = |range: &crate::proof::check::UnequalRange| {
        report.differences.iter().any(|difference| {
            difference.table == range.table && range.range.contains(difference.row.rowid)
        })
    };
    if named == 0 || !report.unequal.iter().all(is_named) {
        return Repair::Everything("the differing rows are not known");
    }
    let mut rows = Touched::new();
    for difference in &report.differences {
        let table = rows.entry(fold(&difference.table)).or_default();
        table.push(difference.row.rowid);
    }
    for keys in rows.values_mut() {
        keys.sort_unstable();
        keys.dedup();
    }
    Repair::Rows(rows)
}

impl Repair {
    /// What it does, for people.
    pub fn text(&self) -> String {
        match self {
            Self::Rows(rows) => {
                let count: usize = rows.values().map(Vec::len).sum();
                let tables: Vec<&str> = rows.keys().map(String::as_str).collect();
                let rows = if count == 1 { "row" } else { "rows" };
                format!("fetches {count} {rows} of {}", tables.join(", "))
            }
            Self::Everything(why) => format!("copies the whole database, because {why}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use tidegate_engine::Seq;
    use tidegate_engine::checks::digest::KeyRange;

    use super::*;
    use crate::proof::Verdict;
    use crate::proof::check::{Difference, DifferenceKind, RowDifference, UnequalRange};

    fn report(ranges: &[&str], rows: &[(&str, i64)]) -> PassReport {
        let range = |table: &&str| UnequalRange {
            table: (*table).to_owned(),
            range: KeyRange::ALL,
            seq: Seq::ZERO,
            rows: (0, 0),
            text: String::new(),
        };
        let difference = |(table, rowid): &(&str, i64)| Difference {
            table: (*table).to_owned(),
            row: RowDifference {
                rowid: *rowid,
                kind: DifferenceKind::Changed,
            },
        };
        PassReport {
            unequal: ranges.iter().map(range).collect(),
            differences: rows.iter().map(difference).collect(),
            ..PassReport::of(Verdict::Diverged, Instant::now())
        }
    }

    #[test]
    fn rows_are_fetched_when_all_that_differ_are_named() {
        let found = plan(&report(&["T", "u"], &[("T", 9), ("u", 1), ("T", 2)]));
        let expected = Touched::from([("t".to_owned(), vec![2, 9]), ("u".to_owned(), vec![1])]);
        assert_eq!(found, Repair::Rows(expected));
        assert_eq!(found.text(), "fetches 3 rows of t, u");
    }

    #[test]
    fn what_is_not_known_row_by_row_is_copied_whole() {
        let many: Vec<_> = (0..64).map(|row| ("t", row)).collect();
        for report in [
            report(&["", "t"], &[("t", 1)]),
            report(&["t", "u"], &[("t", 1)]),
            report(&["t"], &many),
            report(&[], &[]),
        ] {
            assert!(matches!(plan(&report), Repair::Everything(_)), "{report:?}");
        }
    }
}
