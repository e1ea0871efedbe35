//! How fast a pass goes: how many rows it takes at once, and how long it pauses between steps.
//!
//! A range is right when the slower side needs a few milliseconds for it, because it delays the
//! batches behind it by as much. A pass in the background pauses after each step; any pass does so
//! while clients write, because they share the processors.

use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

use tidegate_engine::Seq;

/// What a range should take on the slower side.
const RANGE_TARGET: Duration = Duration::from_millis(5);
const RANGE_ROWS: RangeInclusive<u64> = 256..=262_144;

/// Share of the time that a pass may compare while clients write, in percent: at full speed it
/// cost them a quarter of the writes (`bench/LIMITS.md`).
const BESIDE_WRITES_PERCENT: u32 = 25;
/// The same while they move the log by so many positions from one step to the next, thousands a second.
const BESIDE_MANY_WRITES_PERCENT: u32 = 10;
const MANY_WRITES: u64 = 64;
/// Such a pause is no longer than this: a step may have taken its time for another reason.
const BESIDE_WRITES_PAUSE_MAX: Duration = Duration::from_millis(250);

/// The pace of one pass.
#[derive(Debug)]
pub struct Pace {
    duty_percent: u32,
    /// Rows to take at once.
    pub(super) rows: u64,
    resume_at: Option<Instant>,
    last_seq: Option<Seq>,
    /// What writes left of the duty at the last step.
    beside_writes: u32,
}

impl Pace {
    /// Of a pass that may compare for this share of the time.
    pub fn new(duty_percent: u32) -> Self {
        Self {
            duty_percent: duty_percent.clamp(1, 100),
            rows: 4_096,
            resume_at: None,
            last_seq: None,
            beside_writes: 100,
        }
    }

    /// An operator waits for the verdict: no pauses any more, but beside writes.
    pub fn hurry(&mut self) {
        self.duty_percent = 100;
        self.resume();
    }

    /// When the next step is due, if there is a pause.
    pub fn resume_at(&self) -> Option<Instant> {
        self.resume_at
    }

    /// Ends a pause.
    pub fn resume(&mut self) {
        self.resume_at = None;
    }

    /// A range took so long on the slower side.
    pub fn adapt_rows(&mut self, took: Duration) {
        if took < RANGE_TARGET / 2 {
            self.rows *= 2;
        } else if took > RANGE_TARGET * 2 {
            self.rows /= 2;
        }
        self.rows = self.rows.clamp(*RANGE_ROWS.start(), *RANGE_ROWS.end());
    }

    /// The time that so much comparing takes with its pauses.
    pub fn with_pauses(&self, work: Duration) -> Duration {
        work * 100 / self.duty_percent.min(self.beside_writes)
    }

    /// A step at this position took so long: pauses as long as it should.
    pub fn pause(&mut self, seq: Seq, took: Duration, now: Instant) {
        let last = self.last_seq.replace(seq).unwrap_or(seq);
        let beside_writes = match seq.get().saturating_sub(last.get()) {
            0 => 100,
            1..MANY_WRITES => BESIDE_WRITES_PERCENT,
            _ => BESIDE_MANY_WRITES_PERCENT,
        };
        self.beside_writes = beside_writes;
        let pause_at = |duty: u32| took * (100 - duty) / duty;
        let for_writes = pause_at(beside_writes).min(BESIDE_WRITES_PAUSE_MAX);
        let pause = pause_at(self.duty_percent).max(for_writes);
        self.resume_at = (!pause.is_zero()).then(|| now + pause);
    }
}
