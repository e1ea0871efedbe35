//! Writes to standard error so that its reader cannot stop a node (ADR 447).
//!
//! After [`start`], one thread writes all lines. A caller waits for its line while the reader keeps up, so the line
//! survives a kill. Before that call, and in a program that never makes it, the caller writes the line itself.

mod queue;

use std::backtrace::{Backtrace, BacktraceStatus};
use std::cell::Cell;
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::os::fd::AsFd;
use std::panic::PanicHookInfo;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex, MutexGuard};

use queue::Queue;
pub use queue::{Dropped, Kind};

use crate::threads;

/// An orderly exit waits this long for the reader.
const FLUSH_MAX: Duration = Duration::from_secs(5);
/// An immediate exit waits this long.
const HURRIED_FLUSH_MAX: Duration = Duration::from_millis(500);
/// A full pipe that does not block is tried again after this time.
const FULL_PAUSE: Duration = Duration::from_millis(10);

static IS_STARTED: AtomicBool = AtomicBool::new(false);
static QUEUE: LazyLock<Mutex<Queue>> = LazyLock::new(|| Mutex::new(Queue::new(Instant::now())));
static QUEUED: Condvar = Condvar::new();
static WRITTEN: Condvar = Condvar::new();

thread_local! {
    static IS_WRITER: Cell<bool> = const { Cell::new(false) };
}

/// Waits a bounded time for the queued lines when it is dropped, which a panic also does.
pub struct FlushOnDrop;

impl Drop for FlushOnDrop {
    fn drop(&mut self) {
        flush(FLUSH_MAX);
    }
}

/// Takes each write as a whole line of this kind, and never fails.
pub struct Lines(pub Kind);

impl Write for Lines {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        submit(self.0, line);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Starts the writing thread, unless standard error is a regular file, which has no reader to wait for. Call it once.
/// The process must then end through [`exit`] or a [`FlushOnDrop`].
pub fn start() -> io::Result<()> {
    let own = io::stderr().as_fd().try_clone_to_owned();
    let metadata = own.and_then(|it| File::from(it).metadata());
    if metadata.is_ok_and(|it| it.is_file()) {
        return Ok(());
    }
    let writer = thread::Builder::new().name("log".to_owned());
    writer.spawn(write_queued).map_err(threads::refused)?;
    IS_STARTED.store(true, Ordering::Release);
    std::panic::set_hook(Box::new(report_panic));
    Ok(())
}

/// Writes a line. A node uses this in place of `eprintln!`.
pub fn say(text: &str) {
    submit(Kind::Other, format!("{text}\n").as_bytes());
}

/// Ends the process after a short wait for the queued lines. A node uses this in place of [`std::process::exit`].
pub fn exit(code: i32) -> ! {
    flush(HURRIED_FLUSH_MAX);
    std::process::exit(code)
}

/// Counts the lines that found no room in the queue, or whose write failed.
pub fn dropped() -> Dropped {
    lock().dropped
}

fn lock() -> MutexGuard<'static, Queue> {
    QUEUE.lock()
}

fn submit(kind: Kind, line: &[u8]) {
    if !IS_STARTED.load(Ordering::Acquire) || IS_WRITER.get() {
        write_now(kind, line);
        return;
    }
    let mut queue = lock();
    let Some(number) = queue.push(kind, line) else {
        return;
    };
    QUEUED.notify_one();
    let began = Instant::now();
    if let Some(patience) = queue.patience(began) {
        WRITTEN.wait_while_for(&mut queue, |it| it.written < number, patience);
        queue.note_wait(number, began, Instant::now());
    }
}

fn flush(time_max: Duration) {
    let mut queue = lock();
    let last = queue.accepted;
    WRITTEN.wait_while_for(&mut queue, |it| it.written < last, time_max);
}

fn write_queued() {
    IS_WRITER.set(true);
    loop {
        let mut queue = lock();
        QUEUED.wait_while(&mut queue, |it| it.is_empty());
        let next = queue.pop();
        drop(queue);
        let Some(line) = next else { continue };
        if write_now(line.kind, &line.text) {
            let unreported = lock().take_report(Instant::now());
            if let Some(Dropped { audit, other }) = unreported {
                tracing::error!(
                    audit,
                    other,
                    "log lines were dropped: check the reader of standard error"
                );
            }
        }
        lock().note_written(line.number);
        WRITTEN.notify_all();
    }
}

/// Returns false, and counts the line as dropped, if the write fails.
fn write_now(kind: Kind, mut rest: &[u8]) -> bool {
    let mut out = io::stderr().lock();
    while !rest.is_empty() {
        match out.write(rest).map_err(|error| error.kind()) {
            Ok(count) if count > 0 => rest = &rest[count..],
            Err(ErrorKind::Interrupted) => {}
            Err(ErrorKind::WouldBlock) if IS_WRITER.get() => thread::sleep(FULL_PAUSE),
            _ => {
                lock().note_dropped(kind);
                return false;
            }
        }
    }
    true
}

/// Replaces the standard hook, which would block a thread whose panic is caught.
fn report_panic(panic: &PanicHookInfo<'_>) {
    let (thread, trace) = (thread::current(), Backtrace::capture());
    let name = thread.name().unwrap_or("<unnamed>");
    say(&match trace.status() {
        BacktraceStatus::Captured => format!("thread '{name}' {panic}\nstack backtrace:\n{trace}"),
        _ => format!("thread '{name}' {panic}"),
    });
}
