//! Decides whether the next pass runs while writes pause, and how tightly it packs. No I/O.

use std::time::Duration;

/// Leaves in a segment at first. Half a page of each segment stays empty; a write to one leaf repacks all of them.
const SPAN_MAX: usize = 32;
/// So many written pages are never too many for the last pass.
const FEW_PAGES: usize = 256;

/// See the module's head.
pub(super) struct Pace {
    pause_max: Duration,
    span: usize,
    /// How long the last pass took, and for how many written pages.
    previous: Option<(Duration, usize)>,
    /// That pass was long, and hardly shorter than the one before.
    is_stalled: bool,
}

impl Pace {
    /// Before the first pass.
    pub fn new(pause_max: Duration) -> Self {
        Self {
            pause_max,
            span: SPAN_MAX,
            previous: None,
            is_stalled: false,
        }
    }

    /// Leaves in a new segment at most.
    pub fn span(&self) -> usize {
        self.span
    }

    /// A pass that is still running after this much of a pause ends the pause. The rest is for the swap.
    pub fn hold_max(&self) -> Duration {
        self.pause_max / 2
    }

    /// A pass of this length is short, and the swap waits as long for reads.
    pub fn share(&self) -> Duration {
        self.pause_max / 5
    }

    /// True when a pass over so many pages is likely to be short, or when only slowing the writes can make one short.
    pub fn wants_pause(&self, pages: usize) -> bool {
        let is_short = |(took, before): (Duration, usize)| {
            took <= self.share() && pages <= FEW_PAGES.max(before + before / 4)
        };
        self.is_stalled || self.previous.is_some_and(is_short)
    }

    /// Passes that do not get shorter repack less around each written page.
    pub fn note_pass(&mut self, took: Duration, pages: usize) {
        let is_no_shorter = |(before, _): (Duration, usize)| took > before * 3 / 4;
        self.is_stalled = took > self.share() && self.previous.is_some_and(is_no_shorter);
        if self.is_stalled {
            self.span = (self.span / 4).max(1);
        }
        self.previous = Some((took, pages));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_pause_for_a_short_pass_or_when_the_copy_does_not_gain_on_them() {
        let mut pace = Pace::new(Duration::from_secs(1));
        assert!(!pace.wants_pause(0));
        for (ms, pauses, span) in [
            (4000, false, 32),
            (2000, false, 32),
            (1900, true, 8),
            (600, false, 8),
            (150, true, 8),
        ] {
            pace.note_pass(Duration::from_millis(ms), 1000);
            assert_eq!(
                (pace.wants_pause(1000), pace.span()),
                (pauses, span),
                "{ms}"
            );
        }
        assert!(!pace.wants_pause(5000));
    }
}
