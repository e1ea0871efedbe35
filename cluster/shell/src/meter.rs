//! Shows the progress of a command on standard error. A terminal gets one line, which is redrawn.

use std::io::{IsTerminal, Write};
use std::time::{Duration, Instant};

use crate::{Output, terminal};

const ERASE: &str = "\r\x1b[K";
/// A file or a pipe gets a line this often.
const PRINT_EVERY: Duration = Duration::from_secs(5);

/// The line of progress, which is erased when this is dropped.
pub struct Meter {
    is_redrawn: bool,
    is_printed: bool,
    is_drawn: bool,
    printed: Instant,
    step: &'static str,
    /// The amount that was done at the first estimate of this step, and its time.
    first: Option<(u64, Instant)>,
}

impl Meter {
    /// Nothing is shown beside JSON.
    pub fn new(output: Output) -> Self {
        let (is_text, is_terminal) = (output == Output::Text, std::io::stderr().is_terminal());
        Self {
            is_redrawn: is_text && is_terminal,
            is_printed: is_text && !is_terminal,
            is_drawn: false,
            printed: Instant::now(),
            step: "",
            first: None,
        }
    }

    /// Returns a meter only if standard error is a terminal.
    pub fn on_terminal() -> Option<Self> {
        Some(Self::new(Output::Text)).filter(|it| it.is_redrawn)
    }

    /// Replaces the line on a terminal.
    pub fn draw(&mut self, line: &str) {
        if self.is_redrawn {
            let line: String = line.chars().map(terminal::picture).collect();
            write(&format!("{ERASE}{line}"));
            self.is_drawn = true;
        }
    }

    /// Replaces the line on a terminal, and elsewhere prints it every five seconds.
    pub fn show(&mut self, line: &str) {
        self.draw(line);
        if self.is_printed && self.printed.elapsed() >= PRINT_EVERY {
            self.printed = Instant::now();
            write(&format!("{line}\n"));
        }
    }

    /// Names the present step. A file or a pipe gets a line for each new one.
    pub fn enter(&mut self, step: &'static str) {
        if step != self.step {
            (self.step, self.first) = (step, None);
            if self.is_printed {
                write(&format!("{step}\n"));
            }
        }
    }

    /// Estimates the rest of this step from the advance since the first call.
    pub fn seconds_left(&mut self, done: u64, all: u64, now: Instant) -> Option<u64> {
        self.first = self.first.filter(|(before, _)| *before <= done);
        let (before, since) = *self.first.get_or_insert((done, now));
        (before < done && done < all).then(|| {
            let ratio = (all - done) as f64 / (done - before) as f64;
            ((now - since).as_secs_f64() * ratio).ceil() as u64
        })
    }
}

impl Drop for Meter {
    fn drop(&mut self) {
        if self.is_drawn {
            write(ERASE);
        }
    }
}

/// A command goes on when its reader has gone.
fn write(text: &str) {
    std::io::stderr().write_all(text.as_bytes()).ok();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_follows_the_pace_of_this_run_and_this_step() {
        let (mut meter, start) = (Meter::new(Output::Json), Instant::now());
        let at = |seconds| start + Duration::from_secs(seconds);
        assert_eq!(meter.seconds_left(50, 100, at(0)), None);
        assert_eq!(meter.seconds_left(60, 100, at(2)), Some(8));
        meter.enter("checking");
        assert_eq!(meter.seconds_left(70, 100, at(3)), None);
        assert_eq!(meter.seconds_left(0, 100, at(4)), None);
        assert_eq!(meter.seconds_left(25, 100, at(5)), Some(3));
    }
}
