//! Keeps the parsing of large texts off the workers of an async runtime (ADR 451).
//!
//! Those workers also carry replication and short statements. A thread that has to parse a large text first hands its
//! other tasks to a new worker. The work stays in its caller's task, so nothing outlives a future that is dropped.

use std::cell::Cell;
use std::sync::LazyLock;

use parking_lot::{Condvar, Mutex};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::{Semaphore, SemaphorePermit};

/// Parsing and inspecting so much text takes about three milliseconds.
const INLINE_BYTES_MAX: usize = 16 << 10;

static PROCESSORS: LazyLock<usize> =
    LazyLock::new(|| std::thread::available_parallelism().map_or(1, usize::from));
static QUEUE: LazyLock<Semaphore> = LazyLock::new(|| Semaphore::new(*PROCESSORS));
static TURNS_TAKEN: Mutex<usize> = Mutex::new(0);
static TURN_ENDED: Condvar = Condvar::new();

thread_local! {
    static HAS_TURN: Cell<bool> = const { Cell::new(false) };
}

/// Returns whether so many bytes of SQL are too many for a worker.
#[inline]
pub fn is_large(bytes: usize) -> bool {
    bytes > INLINE_BYTES_MAX
}

/// Runs `work`, which parses so many bytes of SQL and waits for nothing. Large texts take turns, one for each processor.
#[inline]
pub fn aside<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    match is_large(bytes) {
        true => in_turn(work),
        false => work(),
    }
}

/// Lets a caller of [`aside`] wait without a thread. The caller drops the result before it awaits anything else.
pub(crate) async fn queue() -> Option<SemaphorePermit<'static>> {
    QUEUE.acquire().await.ok()
}

#[cold]
fn in_turn<T>(work: impl FnOnce() -> T) -> T {
    let has_workers = |runtime: Handle| runtime.runtime_flavor() == RuntimeFlavor::MultiThread;
    if HAS_TURN.get() || !Handle::try_current().is_ok_and(has_workers) {
        return work();
    }
    tokio::task::block_in_place(|| {
        let _turn = Turn::take();
        work()
    })
}

struct Turn;

impl Turn {
    fn take() -> Self {
        let mut taken = TURNS_TAKEN.lock();
        while *taken >= *PROCESSORS {
            TURN_ENDED.wait(&mut taken);
        }
        *taken += 1;
        HAS_TURN.set(true);
        Self
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        HAS_TURN.set(false);
        *TURNS_TAKEN.lock() -= 1;
        TURN_ENDED.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    #[test]
    fn large_texts_take_turns_and_leave_the_only_worker_free() {
        const LIMIT: Duration = Duration::from_secs(60);
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(1).build().unwrap();
        let (tell, told) = mpsc::channel();
        let start = || {
            let (tell, (end, ended)) = (tell.clone(), mpsc::channel::<()>());
            let parse = move || (tell.send("large"), ended.recv());
            runtime.spawn(async { aside(usize::MAX, || aside(usize::MAX, parse)) });
            end
        };
        let mut ends = Vec::new();
        for _ in 0..*PROCESSORS {
            ends.push(start());
            assert_eq!(told.recv_timeout(LIMIT), Ok("large"));
        }
        let _waiting = start();
        runtime.spawn(async move { aside(1, || tell.send("short")) });
        assert_eq!(told.recv_timeout(LIMIT), Ok("short"));
        drop(ends);
        assert_eq!(told.recv_timeout(LIMIT), Ok("large"));
    }
}
