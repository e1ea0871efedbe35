//! For how long nobody led and nobody could write, by what had happened.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use comfy_table::presets::ASCII_MARKDOWN;
use comfy_table::{CellAlignment, Table};

use super::fault::Fault;

/// All that was measured.
#[derive(Debug, Default)]
pub(super) struct Gaps(BTreeMap<Fault, Vec<Gap>>);

/// What one loss cost.
#[derive(Debug, Clone, Copy)]
pub(super) struct Gap {
    /// Until another node led.
    pub leading: Duration,
    /// Between two writes that were answered.
    pub writing: Duration,
}

impl Gaps {
    pub(super) fn add(&mut self, fault: Fault, gap: Gap) {
        self.0.entry(fault).or_default().push(gap);
    }
}

impl fmt::Display for Gaps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut table = Table::new();
        let header = [
            "the primary",
            "times",
            "until another led",
            "without writes",
        ];
        table.load_style(ASCII_MARKDOWN).set_header(header);
        let mut all = Vec::new();
        for (fault, gaps) in &self.0 {
            table.add_row(row(fault.name(), gaps));
            all.extend(gaps);
        }
        table.add_row(row("all", &all));
        for column in table.column_iter_mut().skip(1) {
            column.set_cell_alignment(CellAlignment::Right);
        }
        write!(f, "{table}\n(ms: median, 95th of 100, longest)")
    }
}

fn row(name: &str, gaps: &[Gap]) -> [String; 4] {
    let leading = gaps.iter().map(|gap| gap.leading).collect();
    let writing = gaps.iter().map(|gap| gap.writing).collect();
    [
        name.to_owned(),
        gaps.len().to_string(),
        spread(leading),
        spread(writing),
    ]
}

/// Median, 95th percentile and maximum, in milliseconds.
pub(super) fn spread(mut times: Vec<Duration>) -> String {
    times.sort_unstable();
    let at = |percent: usize| {
        let index = times.len().saturating_sub(1) * percent / 100;
        times.get(index).map(Duration::as_millis)
    };
    let all = [at(50), at(95), at(100)].map(|ms| ms.map_or("–".to_owned(), |ms| ms.to_string()));
    all.join(" / ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_spread_is_of_sorted_times_and_of_none_at_all() {
        let ms = |times: &[u64]| times.iter().copied().map(Duration::from_millis).collect();
        assert_eq!(spread(ms(&[30, 10, 20])), "20 / 20 / 30");
        assert_eq!(spread(ms(&[])), "– / – / –");
    }
}
