//! Tells a disk that hangs from one that is busy: a job may take any time, as long as each of its calls returns.
//!
//! Each thread counts the beginnings and ends of its calls in a slot of its own, without a lock or a clock. The observer
//! reads the clock, and notes since when it has seen each count. The watchdog covers all databases of the process, and
//! touches no disk.

use std::marker::PhantomData;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};

/// A call that takes longer hangs.
pub const CALL_MAX: Duration = Duration::from_secs(10);
/// A thread that runs or waits for a processor gets so many times as long.
pub const RUNNABLE_FACTOR: u32 = 6;
/// The state of a thread whose call lasts is read this often.
const SAMPLE_PERIOD: Duration = Duration::from_secs(1);
/// A call gets one more second for so many bytes that it must bring to the disk.
const BYTES_PER_SECOND_MIN: u64 = 8 << 20;

static THREADS: Mutex<Vec<Observed>> = Mutex::new(Vec::new());

thread_local! {
    static SLOT: Arc<Slot> = register();
}

/// Only its thread writes a slot. The alignment gives it a cache line of its own.
#[derive(Default)]
#[repr(align(64))]
struct Slot {
    events: AtomicU64,
    depth: AtomicU64,
    bytes: AtomicU64,
}

struct Observed {
    slot: Weak<Slot>,
    events: u64,
    since: Instant,
    /// The most bytes that have been under way since then.
    bytes: u64,
    /// The thread's directory in `/proc`, and when its state was last read there.
    task: Option<PathBuf>,
    sampled: Instant,
}

/// The thread is watched until this is dropped. A call inside another one counts as its progress.
pub(crate) struct Call(PhantomData<*const ()>);

impl Call {
    pub(crate) fn begin(bytes: u64) -> Self {
        note(1, bytes);
        Self(PhantomData)
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        note(-1, 0);
    }
}

/// Runs a call that brings so many bytes to the disk.
pub fn watch<T>(bytes: u64, call: impl FnOnce() -> T) -> T {
    let _call = Call::begin(bytes);
    call()
}

/// True while a call hangs. Its time counts from the first question that saw it, so the caller must ask regularly.
pub fn hangs() -> bool {
    overdue(&mut threads(), Instant::now()) > CALL_MAX
}

/// True unless a call has been waiting for a second longer than its bytes explain.
pub fn advances() -> bool {
    overdue(&mut threads(), Instant::now()) < Duration::from_secs(1)
}

/// Returns the name of the thread with this directory in `/proc`, if it runs or waits for a processor.
pub fn runnable_name(task: &Path) -> Option<String> {
    let stat = std::fs::read_to_string(task.join("stat")).ok()?;
    let (name, fields) = stat.split_once('(')?.1.rsplit_once(") ")?;
    fields.starts_with('R').then(|| name.to_owned())
}

fn own_task() -> Option<PathBuf> {
    Some(Path::new("/proc").join(std::fs::read_link("/proc/thread-self").ok()?))
}

/// The age of the oldest call, less the time for the bytes that are under way.
fn overdue(threads: &mut [Observed], now: Instant) -> Duration {
    // A small sync may have to wait for a large one.
    let slots = threads.iter().filter_map(|thread| thread.slot.upgrade());
    let bytes: u64 = slots.map(|slot| slot.bytes.load(Relaxed)).sum();
    let mut longest = Duration::ZERO;
    for thread in threads {
        let Some(slot) = thread.slot.upgrade() else {
            continue;
        };
        let events = slot.events.load(Relaxed);
        if events != thread.events || slot.depth.load(Relaxed) == 0 {
            (thread.events, thread.since, thread.bytes) = (events, now, 0);
        }
        thread.excuse_starvation(now);
        thread.bytes = thread.bytes.max(bytes);
        let due = thread.since + Duration::from_secs(thread.bytes / BYTES_PER_SECOND_MIN);
        longest = longest.max(now.saturating_duration_since(due));
    }
    longest
}

fn note(deeper: i64, bytes: u64) {
    // A thread that is ending may have lost its slot before it closes a file.
    SLOT.try_with(|slot| {
        slot.events.store(slot.events.load(Relaxed) + 1, Relaxed);
        slot.bytes.store(bytes, Relaxed);
        let depth = slot.depth.load(Relaxed).saturating_add_signed(deeper);
        slot.depth.store(depth, Relaxed);
    })
    .ok();
}

fn register() -> Arc<Slot> {
    let (slot, task, mut threads) = (Arc::default(), own_task(), threads());
    threads.retain(|it| it.slot.strong_count() > 0);
    threads.push(Observed {
        task,
        ..Observed::new(&slot)
    });
    slot
}

impl Observed {
    fn new(slot: &Arc<Slot>) -> Self {
        Self {
            slot: Arc::downgrade(slot),
            events: 0,
            bytes: 0,
            since: Instant::now(),
            task: None,
            sampled: Instant::now(),
        }
    }

    fn excuse_starvation(&mut self, now: Instant) {
        let passed = now.saturating_duration_since(self.sampled.max(self.since));
        if passed < SAMPLE_PERIOD {
            return;
        }
        self.sampled = now;
        if self.task.as_deref().and_then(runnable_name).is_some() {
            self.since += passed - passed / RUNNABLE_FACTOR;
        }
    }
}

fn threads() -> MutexGuard<'static, Vec<Observed>> {
    THREADS.lock()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Gives a function that lets some seconds pass, and tells whether this thread hangs then.
    fn observer() -> impl FnMut(u64) -> bool {
        let (mut own, mut now) = ([SLOT.with(Observed::new)], Instant::now());
        move |seconds| {
            overdue(&mut own, now);
            now += Duration::from_secs(seconds);
            overdue(&mut own, now) > CALL_MAX
        }
    }

    #[test]
    fn a_job_hangs_only_while_none_of_its_calls_returns() {
        let mut hangs_after = observer();
        assert!(!hangs_after(100));
        let job = Call::begin(0);
        for _ in 0..10 {
            assert!(!watch(0, || hangs_after(9)));
        }
        assert!(watch(0, || hangs_after(11)));
        assert!(!hangs_after(9));
        assert!(hangs_after(2));
        drop(job);
        assert!(!hangs_after(100));
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_runnable_thread_hangs_only_after_a_minute() {
        let (mut own, start) = ([SLOT.with(Observed::new)], Instant::now());
        own[0].task = own_task();
        let _job = Call::begin(0);
        let hangs = |at: &u64| overdue(&mut own, start + Duration::from_secs(*at)) > CALL_MAX;
        assert_eq!((0..100).find(hangs), Some(61));
    }

    #[test]
    fn a_large_sync_gets_time_for_its_bytes() {
        let mut hangs_after = observer();
        let _sync = Call::begin(800 << 20);
        assert!(!hangs_after(110));
        assert!(hangs_after(1));
    }
}
