//! An oracle that passes must have compared most of its cases.

use crate::sizes::count;

/// Each generated case of an oracle adds to one of these counts.
#[derive(Debug, Clone, Copy, Default)]
pub struct Cases {
    /// Both sides answered, and the answers were compared.
    pub compared: u64,
    /// There was nothing to compare, as when one side rejected the case.
    pub skipped: u64,
    /// The answers differed in a way that the oracle allows.
    pub excused: u64,
}

impl Cases {
    /// Reports the counts to the runner.
    ///
    /// # Panics
    /// It panics if nothing was compared, or if the share of skipped or excused cases exceeds its bound in percent.
    #[track_caller]
    pub fn require(self, skipped_percent_max: u32, excused_percent_max: u32) {
        count("compared", self.compared);
        count("skipped", self.skipped);
        count("excused", self.excused);
        eprintln!("{self:?}");
        assert!(self.compared > 0, "the oracle compared nothing: {self:?}");
        for (name, cases, percent) in [
            ("skipped", self.skipped, skipped_percent_max),
            ("excused", self.excused, excused_percent_max),
        ] {
            assert!(
                self.allows(cases, percent),
                "the oracle {name} more than {percent} % of its cases: {self:?}"
            );
        }
    }

    /// A short run may exceed the share by chance, so three standard deviations are added.
    fn allows(self, cases: u64, percent: u32) -> bool {
        let share = f64::from(percent) / 100.0;
        let expected = (self.compared + self.skipped + self.excused) as f64 * share;
        cases as f64 <= expected + 3.0 * (expected * (1.0 - share)).sqrt()
    }
}

#[cfg(test)]
mod tests {
    use super::Cases;

    #[test]
    fn chance_excuses_a_short_run_but_not_a_long_one() {
        let allows = |compared, skipped, percent| {
            let excused = 0;
            Cases {
                compared,
                skipped,
                excused,
            }
            .allows(skipped, percent)
        };
        assert!(allows(8, 2, 10));
        assert!(!allows(800, 200, 10));
        assert!(!allows(1000, 1, 0));
    }
}
