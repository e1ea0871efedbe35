//! What was asked and what came of it.

use std::collections::BTreeMap;
use std::fmt;

use tidegate_testing::cases::Cases;
use tidegate_testing::sizes::repeat;

use crate::judge::{Difference, OTHER_NAMES, OTHER_ROWS};
use crate::script::Script;

/// Counts, and the smallest script of each kind of difference.
#[derive(Default)]
pub struct Tally {
    pub asked: u64,
    pub equal: u64,
    /// Questions with no single right answer, by cause.
    pub open: BTreeMap<&'static str, u64>,
    pub skipped: BTreeMap<&'static str, u64>,
    pub refused: BTreeMap<&'static str, u64>,
    /// Errors of a kind that was found before.
    pub again: u64,
    found: Vec<Found>,
}

struct Found {
    seed: u64,
    script: Script,
    difference: Difference,
}

impl Tally {
    /// An error that was found before needs no second script.
    pub fn is_found(&self, difference: &Difference) -> bool {
        let same = |found: &&Found| found.difference.what == difference.what;
        ![OTHER_ROWS, OTHER_NAMES].contains(&&*difference.what)
            && self.found.iter().filter(same).count() > 1
    }

    /// Notes a difference under its smallest script.
    pub fn differs(&mut self, seed: u64, script: Script, difference: Difference) {
        let found = Found {
            seed,
            script,
            difference,
        };
        // At once: a long run may be stopped.
        println!("{found}");
        self.found.push(found);
    }

    pub fn add(&mut self, other: Self) {
        self.asked += other.asked;
        self.equal += other.equal;
        self.again += other.again;
        for (mine, theirs) in [
            (&mut self.open, other.open),
            (&mut self.skipped, other.skipped),
            (&mut self.refused, other.refused),
        ] {
            for (cause, count) in theirs {
                *mine.entry(cause).or_default() += count;
            }
        }
        self.found.extend(other.found);
    }

    pub fn cases(&self) -> Cases {
        Cases {
            compared: self.equal,
            skipped: self.skipped.values().chain(self.refused.values()).sum(),
            excused: self.open.values().sum(),
        }
    }

    pub fn differences(&self) -> usize {
        self.found.len()
    }

    /// Share of the questions that the statement gate refused.
    pub fn refused_share(&self) -> f64 {
        self.refused.values().sum::<u64>() as f64 / self.asked.max(1) as f64
    }
}

impl fmt::Display for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Difference { what, ours, theirs } = &self.difference;
        writeln!(f, "-- {}: {what}", repeat(self.seed))?;
        write!(f, "{}", self.script)?;
        writeln!(f, "-- Tidegate: {ours}\n-- SQLite:   {theirs}\n")
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{} questions, {} answered as SQLite does, {} differences, {} the same again",
            self.asked,
            self.equal,
            self.found.len(),
            self.again
        )?;
        for (title, counts) in [
            ("no single right answer", &self.open),
            ("skipped", &self.skipped),
            ("refused", &self.refused),
        ] {
            for (cause, count) in counts {
                writeln!(f, "  {count:6}  {title}: {cause}")?;
            }
        }
        Ok(())
    }
}
