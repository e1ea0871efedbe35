//! Checkpoints the write-ahead log that has grown during a pass, in steps between which writes continue.
//!
//! One checkpoint of all of it would pause them for longer the larger the database is.

use std::time::Duration;

use super::Step;
use super::run::Reporter;
use super::swap::Pause;
use crate::adapter::data_file::FRAME_HEADER_BYTES;
use crate::engine::Engine;
use crate::error::Result;
use crate::log::view::ReadView;
use crate::threads::checkpoint::Checkpointer;

/// Frames in the first step. A shorter log is left to the usual checkpoint.
const STEP_MIN: u64 = 1024;
const STEP_MAX: u64 = 32 * STEP_MIN;

/// Ends the read transaction of a pass. Each step aims to take no longer than `share`. Stops early when a read is in the
/// way, or when the steps cannot gain on the writes.
pub(super) fn checkpoint(
    engine: &Engine,
    view: ReadView<'_>,
    (page_bytes, share): (u64, Duration),
    reporter: &Reporter<'_>,
) -> Result<()> {
    let (shared, frame_bytes) = (engine.shared(), FRAME_HEADER_BYTES + page_bytes);
    let frames = || shared.wal_bytes() / frame_bytes;
    let backlog = frames();
    if backlog <= STEP_MIN {
        return Ok(());
    }
    // Keeps the writer's own checkpoint away.
    let mut reserved = shared.store.gate().enter_long();
    drop(view);
    reporter.begin(Step::Checkpointing, backlog * frame_bytes);
    let (mut done, mut step) = (0, STEP_MIN);
    loop {
        let pause = Pause::begin(engine)?;
        drop(reserved);
        let until = Some(done + step).filter(|until| *until < frames().min(2 * backlog));
        let has_moved = Checkpointer::new().in_part(shared, until);
        reserved = shared.store.gate().enter_long();
        let took = pause.since.elapsed();
        reporter.resume(pause);
        let Some(until) = until.filter(|_| has_moved) else {
            return Ok(());
        };
        (done, step) = (until, next_step(step, took, share));
        reporter.reach(done * frame_bytes)?;
        // A replica's lock is not fair.
        std::thread::sleep(took.min(share) / 2);
    }
}

fn next_step(step: u64, took: Duration, share: Duration) -> u64 {
    if took < share / 2 {
        (step * 2).min(STEP_MAX)
    } else if took > share {
        (step / 2).max(STEP_MIN)
    } else {
        step
    }
}
