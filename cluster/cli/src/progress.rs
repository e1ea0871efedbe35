//! Shows on a terminal how far a long command is, and how long its present step will take.

use std::io::IsTerminal;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::Duration;

use tidegate_engine::progress::Progress;

/// Nothing is shown of work that is done within this time.
const SHOWN_EVERY: Duration = Duration::from_millis(500);

/// One line on standard error, which is erased when this is dropped.
pub(crate) struct Shown {
    pub progress: Arc<Progress>,
    drawing: Option<(Sender<()>, JoinHandle<()>)>,
}

impl Shown {
    pub fn begin() -> Self {
        let progress = Arc::new(Progress::default());
        let drawing = std::io::stderr().is_terminal().then(|| {
            let ((working, over), progress) = (mpsc::channel(), progress.clone());
            let thread = std::thread::spawn(move || {
                let mut erasure = "";
                while over.recv_timeout(SHOWN_EVERY) == Err(RecvTimeoutError::Timeout) {
                    erasure = "\r\x1b[K";
                    eprint!("{erasure}{}", progress.now());
                }
                eprint!("{erasure}");
            });
            (working, thread)
        });
        Self { progress, drawing }
    }
}

impl Drop for Shown {
    fn drop(&mut self) {
        if let Some((working, thread)) = self.drawing.take() {
            drop(working);
            thread.join().ok();
        }
    }
}

/// Shows the progress of work that blocks.
pub(crate) fn shown<T>(work: impl FnOnce(&Arc<Progress>) -> T) -> T {
    work(&Shown::begin().progress)
}
