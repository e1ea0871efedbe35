//! What the rounds of a measurement can resolve.

use std::fmt;

use crate::targets::median;

/// A figure, with the least and the most that a round gave.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Spread {
    figure: f64,
    least: f64,
    most: f64,
    /// A single round shows nothing of the noise, so it supports no verdict.
    is_repeated: bool,
}

/// The outcomes are ordered so that the greatest one stands for several conditions together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Outcome {
    Met,
    /// The target lies within the spread, or the spread is unknown.
    Unresolved,
    Missed,
}

impl Spread {
    /// The figure is the median of the rounds.
    pub(crate) fn of(rounds: &[f64]) -> Option<Self> {
        Some(Self {
            figure: median(rounds.iter().copied())?,
            least: rounds.iter().copied().reduce(f64::min)?,
            most: rounds.iter().copied().reduce(f64::max)?,
            is_repeated: rounds.len() > 1,
        })
    }

    /// The figure is the ratio of the medians, and the range is that of the rounds' own ratios.
    pub(crate) fn ratio(ours: &[f64], theirs: &[f64]) -> Option<Self> {
        let pairs = ours.iter().zip(theirs);
        let ratios: Vec<_> = pairs.map(|(our, their)| our / their).collect();
        let mut spread = Self::of(&ratios)?;
        spread.figure = Self::of(ours)?.figure / Self::of(theirs)?.figure;
        Some(spread)
    }

    /// The range is a mean's doubt to either side. One sample has a doubt that is no number.
    pub(crate) fn around(figure: f64, doubt: f64) -> Self {
        Self {
            figure,
            least: figure - doubt,
            most: figure + doubt,
            is_repeated: doubt.is_finite(),
        }
    }

    pub(crate) fn at_least(self, bound: f64) -> Outcome {
        self.outcome(self.least >= bound, self.most < bound)
    }

    pub(crate) fn at_most(self, bound: f64) -> Outcome {
        self.outcome(self.most <= bound, self.least > bound)
    }

    fn outcome(self, is_always_met: bool, is_never_met: bool) -> Outcome {
        match (self.is_repeated, is_always_met, is_never_met) {
            (true, true, _) => Outcome::Met,
            (true, _, true) => Outcome::Missed,
            _ => Outcome::Unresolved,
        }
    }
}

/// The precision applies to all three numbers, and is two places by default.
impl fmt::Display for Spread {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let places = out.precision().unwrap_or(2);
        let (figure, least, most) = (self.figure, self.least, self.most);
        write!(out, "{figure:.places$}")?;
        if self.is_repeated {
            write!(out, " ({least:.places$} to {most:.places$})")?;
        }
        Ok(())
    }
}

impl Outcome {
    /// This is for a condition that has no rounds, such as a count of errors.
    pub(crate) fn exact(is_met: bool) -> Self {
        if is_met { Self::Met } else { Self::Missed }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::Met => "met",
            Self::Unresolved => "unresolved",
            Self::Missed => "**missed**",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_within_the_spread_gets_no_verdict() {
        let spread = Spread::of(&[2.9, 3.2, 2.5]).unwrap();
        assert_eq!(format!("{spread:.1}"), "2.9 (2.5 to 3.2)");
        assert_eq!(spread.at_least(2.5), Outcome::Met);
        assert_eq!(spread.at_least(3.0), Outcome::Unresolved);
        assert_eq!(spread.at_least(3.3), Outcome::Missed);
        assert_eq!(spread.at_most(3.2), Outcome::Met);
        assert_eq!(spread.at_most(3.0), Outcome::Unresolved);
        assert_eq!(spread.at_most(2.4), Outcome::Missed);
    }

    #[test]
    fn a_single_round_gets_no_verdict() {
        let spread = Spread::of(&[9.0]).unwrap();
        assert_eq!(spread.to_string(), "9.00");
        assert_eq!(spread.at_least(1.0), Outcome::Unresolved);
        let mean = Spread::around(9.0, f64::NAN);
        assert_eq!(mean.at_most(1.0), Outcome::Unresolved);
    }

    #[test]
    fn noise_that_meets_both_sides_leaves_their_ratio_alone() {
        let ratio = Spread::ratio(&[2.0, 8.0, 4.0], &[1.0, 4.0, 2.0]).unwrap();
        assert_eq!(ratio.to_string(), "2.00 (2.00 to 2.00)");
        assert_eq!(ratio.at_least(1.9), Outcome::Met);
    }

    #[test]
    fn one_missed_condition_decides_among_several() {
        assert_eq!(Outcome::Met.max(Outcome::Unresolved), Outcome::Unresolved);
        assert_eq!(Outcome::Missed.max(Outcome::Unresolved), Outcome::Missed);
    }
}
