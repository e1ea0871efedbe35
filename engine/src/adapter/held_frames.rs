//! Frames that wait in memory, because a checkpoint is about to make them needless.
//!
//! A large COMMIT makes all its frames in memory, and the checkpoint behind it takes the same pages from the cache. In a copy
//! that syncs nothing, nobody looks at the log between the two. So the frames are written only when another program
//! could tell: before they are read, before a sync or another kind of write, and when the checkpoint has not cut the
//! log after all.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;
use turso_core as tc;

/// Of one log.
#[derive(Default)]
pub(super) struct HeldFrames(Mutex<Option<VecDeque<Write>>>);

struct Write {
    file: Arc<dyn tc::File>,
    at: u64,
    frames: Vec<Arc<tc::Buffer>>,
}

impl HeldFrames {
    /// From now on frames wait.
    pub fn begin(&self) {
        self.0.lock().get_or_insert_default();
    }

    /// False when they are to be written now.
    pub fn hold(&self, file: &Arc<dyn tc::File>, at: u64, frames: &[Arc<tc::Buffer>]) -> bool {
        let mut held = self.0.lock();
        if let Some(writes) = held.as_mut() {
            let (file, frames) = (file.clone(), frames.to_vec());
            writes.push_back(Write { file, at, frames });
        }
        held.is_some()
    }

    /// Makes the file what the engine takes it for, up to this place at least. What cannot be written goes on waiting.
    pub fn write_below(&self, end: u64) -> tc::Result<()> {
        let mut held = self.0.lock();
        let Some(writes) = held
            .as_mut()
            .filter(|all| all.iter().any(|one| one.at < end))
        else {
            return Ok(());
        };
        while let Some(Write { file, at, frames }) = writes.front() {
            // The engine's files on Unix have written all, or failed, when they return.
            drop(file.pwritev(*at, frames.clone(), tc::Completion::new_write(|_| {}))?);
            writes.pop_front();
        }
        Ok(())
    }

    /// The same for all of the file.
    pub fn write(&self) -> tc::Result<()> {
        self.write_below(u64::MAX)
    }

    /// Nothing waits any longer: it was written, or the log is cut.
    pub fn forget(&self) {
        self.0.lock().take();
    }
}
