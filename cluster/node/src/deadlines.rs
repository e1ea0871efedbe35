//! The threads that keep deadlines, and their watch over the runtime workers (ADR 450).
//!
//! Only `tidegate serve` starts them. In another program, their tasks run on the caller's runtime.

use std::io;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use tidegate_engine::watchdog::{self, CALL_MAX, RUNNABLE_FACTOR};
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::time::{sleep, timeout};

/// The name of the threads that serve clients and replication.
pub const WORKER_NAME: &str = "tidegate-async";
/// These threads run whether or not the workers hang.
const BYSTANDERS: [&str; 4] = ["control", "probes", "memory", "log"];
/// Each of the two runtimes needs its own thread and a blocking one.
pub const THREADS_MIN: usize = 4;
/// The workers are tested this often, and are late if a test takes longer.
const PERIOD: Duration = Duration::from_millis(500);
/// Workers that were late count as busy for so long, because streams need time to resume.
const BUSY_FOR: Duration = Duration::from_secs(10);
/// Blocking threads are kept, because clients may later use up the threads that the system allows.
const KEPT_FOR: Duration = Duration::from_secs(24 * 3600);

static CONTROL: OnceLock<Handle> = OnceLock::new();
static PROBES: OnceLock<Handle> = OnceLock::new();
static ARE_BUSY: AtomicBool = AtomicBool::new(false);
static HANG: AtomicBool = AtomicBool::new(false);

/// Starts the threads, once in a process. The caller shuts the runtimes down after that of `workers`.
pub fn start(workers: Handle) -> io::Result<[Runtime; 2]> {
    let (control, probes) = (runtime("control", 8)?, runtime("probes", 2)?);
    CONTROL.get_or_init(|| control.handle().clone());
    PROBES.get_or_init(|| probes.handle().clone());
    probes.spawn(watch(workers));
    Ok([control, probes])
}

/// Returns the runtime of leases, Raft and their connections.
pub fn control() -> Handle {
    CONTROL.get().cloned().unwrap_or_else(Handle::current)
}

/// Returns the runtime that answers probes and accepts the connections of peers.
pub fn probes() -> Handle {
    PROBES.get().cloned().unwrap_or_else(Handle::current)
}

/// Returns whether the workers were late a short while ago, but do not hang.
pub fn workers_are_busy() -> bool {
    ARE_BUSY.load(Relaxed)
}

/// Returns an error while the workers hang.
pub fn check_workers() -> Result<(), String> {
    match HANG.load(Relaxed) {
        true => Err("the threads that serve clients hang".to_owned()),
        false => Ok(()),
    }
}

fn runtime(name: &str, blocking_max: usize) -> io::Result<Runtime> {
    Builder::new_multi_thread()
        .worker_threads(1)
        .max_blocking_threads(blocking_max)
        .thread_keep_alive(KEPT_FOR)
        .thread_name(name)
        .thread_stack_size(tidegate_engine::STACK_BYTES)
        .enable_all()
        .build()
}

async fn watch(workers: Handle) {
    let mut pulse = Pulse::default();
    loop {
        // The timer shows that the workers also attend to events.
        let mut test = workers.spawn(async { sleep(Duration::from_millis(1)).await });
        while timeout(PERIOD, &mut test).await.is_err() {
            pulse.miss(is_any_work_runnable());
            pulse.publish();
        }
        pulse.beat();
        pulse.publish();
        sleep(PERIOD).await;
    }
}

/// A worker may sleep on a lock whose holder waits for a processor, so the threads of the engine count too.
fn is_any_work_runnable() -> bool {
    let threads = std::fs::read_dir("/proc/self/task").into_iter().flatten();
    threads.flatten().any(|it| {
        watchdog::runnable_name(&it.path()).is_some_and(|name| !BYSTANDERS.contains(&name.as_str()))
    })
}

/// Counts periods instead of reading a clock, so that a pause of the whole process is no hang.
#[derive(Default)]
struct Pulse {
    stalled: Duration,
    busy_left: Duration,
}

impl Pulse {
    fn miss(&mut self, is_runnable: bool) {
        self.stalled += PERIOD / if is_runnable { RUNNABLE_FACTOR } else { 1 };
        self.busy_left = BUSY_FOR;
    }

    fn beat(&mut self) {
        self.stalled = Duration::ZERO;
        self.busy_left = self.busy_left.saturating_sub(PERIOD);
    }

    fn hangs(&self) -> bool {
        self.stalled > CALL_MAX
    }

    fn is_busy(&self) -> bool {
        !self.busy_left.is_zero() && !self.hangs()
    }

    fn publish(&self) {
        HANG.store(self.hangs(), Relaxed);
        ARE_BUSY.store(self.is_busy(), Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocked_workers_hang_after_ten_seconds_and_runnable_ones_after_a_minute() {
        for (is_runnable, periods) in [(false, 20), (true, 120)] {
            let mut pulse = Pulse::default();
            for _ in 0..periods {
                pulse.miss(is_runnable);
                assert!(pulse.is_busy() && !pulse.hangs());
            }
            pulse.miss(is_runnable);
            assert!(pulse.hangs() && !pulse.is_busy());
            for _ in 0..19 {
                pulse.beat();
                assert!(pulse.is_busy() && !pulse.hangs());
            }
            pulse.beat();
            assert!(!pulse.is_busy());
        }
    }
}
