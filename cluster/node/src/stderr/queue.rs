//! Decides which log lines are kept, and how long their callers wait. It does no I/O.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The queue holds so many bytes, or one longer line.
const BYTES_MAX: usize = 1 << 20;
/// A caller waits at most this long, which is well below the time after which voters suspect a primary.
const WAIT_MAX: Duration = Duration::from_millis(200);
/// A wait is paid off after so many times its length. A slow reader therefore costs at most a tenth of the time.
const REST_FACTOR: u32 = 10;
/// A reader that stays behind is told of dropped lines this often.
const REPORT_EVERY: Duration = Duration::from_secs(10);

/// The kind of a line decides how soon it is dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// The line is dropped only if audit lines fill the queue.
    Audit,
    /// The line gives way to any later one.
    Other,
}

/// Counts dropped lines by their kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Dropped {
    /// The number of audit lines.
    pub audit: u64,
    /// The number of all other lines.
    pub other: u64,
}

pub(super) struct Line {
    pub(super) number: u64,
    pub(super) kind: Kind,
    pub(super) text: Vec<u8>,
}

#[derive(Default)]
struct Lane {
    lines: VecDeque<Line>,
    bytes: usize,
}

impl Lane {
    fn pop(&mut self) -> Option<Line> {
        let line = self.lines.pop_front()?;
        self.bytes -= line.text.len();
        Some(line)
    }

    fn first_number(&self) -> u64 {
        self.lines.front().map_or(u64::MAX, |it| it.number)
    }
}

pub(super) struct Queue {
    audit: Lane,
    other: Lane,
    /// The number of the latest line.
    pub(super) accepted: u64,
    /// All lines up to this number are written or dropped.
    pub(super) written: u64,
    pub(super) dropped: Dropped,
    reported: Dropped,
    reported_at: Instant,
    /// A wait has expired, and the queue has not been empty since.
    is_behind: bool,
    /// All waits are paid off at this time.
    rested_at: Instant,
}

impl Queue {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            audit: Lane::default(),
            other: Lane::default(),
            accepted: 0,
            written: 0,
            dropped: Dropped::default(),
            reported: Dropped::default(),
            reported_at: now,
            is_behind: false,
            rested_at: now,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.audit.lines.is_empty() && self.other.lines.is_empty()
    }

    /// Returns the line's number, unless it is dropped. Old lines give way, because the last ones explain an exit.
    pub(super) fn push(&mut self, kind: Kind, text: &[u8]) -> Option<u64> {
        let needed = self.audit.bytes + text.len();
        if needed > BYTES_MAX && self.audit.bytes > 0 {
            self.note_dropped(kind);
            return None;
        }
        while needed + self.other.bytes > BYTES_MAX && self.other.pop().is_some() {
            self.note_dropped(Kind::Other);
        }
        self.accepted += 1;
        let (number, text) = (self.accepted, text.to_vec());
        let lane = match kind {
            Kind::Audit => &mut self.audit,
            Kind::Other => &mut self.other,
        };
        lane.bytes += text.len();
        lane.lines.push_back(Line { number, kind, text });
        Some(number)
    }

    pub(super) fn pop(&mut self) -> Option<Line> {
        match self.audit.first_number() < self.other.first_number() {
            true => self.audit.pop(),
            false => self.other.pop(),
        }
    }

    /// Returns how long a caller may wait for its line, if at all.
    pub(super) fn patience(&self, now: Instant) -> Option<Duration> {
        let owed = self.rested_at.saturating_duration_since(now) / REST_FACTOR;
        WAIT_MAX.checked_sub(owed).filter(|_| !self.is_behind)
    }

    pub(super) fn note_wait(&mut self, number: u64, began: Instant, now: Instant) {
        self.is_behind |= self.written < number;
        let rested_at = self.rested_at.max(now) + (now - began) * REST_FACTOR;
        self.rested_at = rested_at.min(now + WAIT_MAX * REST_FACTOR);
    }

    pub(super) fn note_written(&mut self, number: u64) {
        self.written = number;
        self.is_behind &= number < self.accepted;
    }

    pub(super) fn note_dropped(&mut self, kind: Kind) {
        match kind {
            Kind::Audit => self.dropped.audit += 1,
            Kind::Other => self.dropped.other += 1,
        }
    }

    /// Counts the lines that were dropped since the last report, if another report is due.
    pub(super) fn take_report(&mut self, now: Instant) -> Option<Dropped> {
        let is_due = self.is_empty() || now >= self.reported_at + REPORT_EVERY;
        if !is_due || self.dropped == self.reported {
            return None;
        }
        let before = std::mem::replace(&mut self.reported, self.dropped);
        self.reported_at = now;
        Some(Dropped {
            audit: self.dropped.audit - before.audit,
            other: self.dropped.other - before.other,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn audit_lines_are_dropped_last_and_the_rest_keep_their_order() {
        // Each letter is a line of a quarter of the queue, and a capital is an audit line.
        for (given, kept, audit, other) in [("AbcDeF", "ADeF", 0, 2), ("aBCDEfG", "BCDE", 1, 2)] {
            let now = Instant::now();
            let mut queue = Queue::new(now);
            for letter in given.bytes() {
                let kind = match letter.is_ascii_uppercase() {
                    true => Kind::Audit,
                    false => Kind::Other,
                };
                queue.push(kind, &vec![letter; BYTES_MAX / 4]);
            }
            let lines = std::iter::from_fn(|| queue.pop());
            let found: String = lines.map(|it| char::from(it.text[0])).collect();
            assert_eq!(found, kept);
            assert_eq!(queue.take_report(now), Some(Dropped { audit, other }));
            assert_eq!(queue.take_report(now), None);
        }
    }

    #[test]
    fn nobody_waits_for_a_stalled_reader_until_it_has_caught_up() {
        let now = Instant::now();
        let (mut queue, later) = (Queue::new(now), now + WAIT_MAX * 100);
        queue.push(Kind::Other, b"1");
        queue.note_wait(1, now, now + WAIT_MAX);
        queue.push(Kind::Other, b"2");
        queue.note_written(1);
        assert_eq!(queue.patience(later), None);
        queue.note_written(2);
        assert_eq!(queue.patience(later), Some(WAIT_MAX));
    }

    #[test]
    fn a_slow_reader_costs_a_tenth_of_the_time() {
        let (mut now, mut waited, step) = (Instant::now(), Duration::ZERO, WAIT_MAX / 4);
        let mut queue = Queue::new(now);
        for _ in 0..1000 {
            let number = queue.push(Kind::Other, b"line").expect("there is room");
            let wait = queue.patience(now).unwrap_or_default().min(step);
            queue.note_written(number);
            queue.note_wait(number, now, now + wait);
            (now, waited) = (now + step, waited + wait);
        }
        assert!((step * 90..step * 110).contains(&waited), "{waited:?}");
    }
}
