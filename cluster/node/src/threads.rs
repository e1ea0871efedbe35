//! Starts threads so that a limit of the system is an error that names its setting, and not a panic.

use std::fmt::Display;
use std::io;
use std::thread::{self, Builder, JoinHandle};

use parking_lot::RwLock;

/// These settings limit the threads of a process.
pub(crate) const SETTINGS: &str = "pids.max, TasksMax or `ulimit -Hu`";

/// Starts a thread with the default stack.
pub fn spawn<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<JoinHandle<T>> {
    Builder::new().spawn(work).map_err(refused)
}

/// Fails unless so many more threads can run now. A runtime panics or hangs if it lacks its threads, and the limits
/// do not tell how many of them other processes have taken.
pub fn require(count: usize) -> io::Result<()> {
    let gate = RwLock::new(());
    thread::scope(|scope| {
        let closed = gate.write();
        let threads: io::Result<Vec<_>> = (0..count)
            .map(|_| Builder::new().spawn_scoped(scope, || drop(gate.read())))
            .collect();
        drop(closed);
        for thread in threads.map_err(refused)? {
            thread.join().ok();
        }
        Ok(())
    })
}

/// Adds the way out to the reason why a thread has not started.
pub fn refused(why: impl Display) -> io::Error {
    io::Error::other(format!("cannot start a thread ({why}): raise {SETTINGS}"))
}
