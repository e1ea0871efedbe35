//! Tells a long statement that a millisecond has passed, without a reading of the clock.
//!
//! The engine may ask after each instruction whether to go on, and the clock costs more than most instructions. So a
//! statement that has run for [`INTERVAL`] orders a tick from a thread, and watches a counter. The thread sleeps while
//! nobody has ordered one.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, Thread};

use super::INTERVAL;

/// The thread may be kept from running, so the clock is read after so many questions in any case.
const QUESTIONS_MAX: u32 = 32;

static TICKS: AtomicU64 = AtomicU64::new(0);
static IS_ORDERED: AtomicBool = AtomicBool::new(false);

/// A tick that was ordered.
pub(super) struct Tick {
    before: u64,
    questions: u32,
}

/// What a statement learns from its tick.
pub(super) enum Heard {
    Nothing,
    /// The tick has not come, but the clock must be read.
    Doubt,
    Tick,
}

impl Tick {
    /// Orders one, which comes within [`INTERVAL`]. Returns `None` if the thread could not be started.
    pub(super) fn order() -> Option<Self> {
        static TIMER: OnceLock<Option<Thread>> = OnceLock::new();
        let timer = TIMER.get_or_init(|| {
            let started = thread::Builder::new().name("tick".into()).spawn(serve);
            Some(started.ok()?.thread().clone())
        });
        let (timer, before) = (timer.as_ref()?, TICKS.load(Ordering::SeqCst));
        if !IS_ORDERED.swap(true, Ordering::SeqCst) {
            timer.unpark();
        }
        Some(Self {
            before,
            questions: 0,
        })
    }

    #[inline]
    pub(super) fn listen(&mut self) -> Heard {
        self.questions = (self.questions + 1) % QUESTIONS_MAX;
        match TICKS.load(Ordering::Relaxed) == self.before {
            false => Heard::Tick,
            true if self.questions == 0 => Heard::Doubt,
            true => Heard::Nothing,
        }
    }
}

fn serve() {
    loop {
        while !IS_ORDERED.load(Ordering::SeqCst) {
            thread::park();
        }
        thread::sleep(INTERVAL);
        IS_ORDERED.store(false, Ordering::SeqCst);
        TICKS.fetch_add(1, Ordering::SeqCst);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_order_is_served_and_the_clock_is_read_without_it() {
        for _ in 0..3 {
            let (mut tick, mut unread) = (Tick::order().unwrap(), 0);
            loop {
                match tick.listen() {
                    Heard::Tick => break,
                    Heard::Doubt => unread = 0,
                    Heard::Nothing => unread += 1,
                }
                assert!(unread < QUESTIONS_MAX);
                thread::yield_now();
            }
        }
    }
}
