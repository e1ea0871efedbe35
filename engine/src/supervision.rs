//! Watches a client's statement while the engine runs it: its memory, and its time slice.
//!
//! The engine has no limit on what a statement builds: an aggregate of all rows, a text that doubles
//! at each step, a hash table. But it asks every few instructions whether to go on, and
//! [`should_stop`] answers. Once a millisecond that asks the kernel how much memory the process has
//! and how much of it this thread has taken. Near the limit the statements that have taken much are
//! stopped, and the others go on. A function that can make a huge value in one instruction asks
//! [`may_allocate`] first. A statement that meets a large row or parameter is asked before each instruction from then
//! on, because any of them may copy it. Statements [take turns](Duty::for_statement) for such steps, so that no two
//! count on the same free memory.

mod tick;

use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;

use crate::error::{Error, Result};
use crate::memory::duties::Duty;
use crate::memory::pressure::{ceiling, measure};
use crate::memory::usage::{ThreadUsage, resident_bytes};
use crate::memory::{self, Reservation};
use tick::{Heard, Tick};

/// The kernel is asked this often. In this time a thread can fill a few megabytes.
const INTERVAL: Duration = Duration::from_millis(1);
/// A value below this size is made without asking.
const UNASKED_BYTES: usize = 1 << 20;
/// After this time, the memory of a turn has been taken and is measured.
const TURN_MAX: Duration = Duration::from_secs(1);
/// The longest text or blob, as in SQLite.
const VALUE_BYTES_MAX: usize = 1_000_000_000;
/// A statement may take so much of its thread's stack. The engine follows a cascade from row to row by recursion.
const STACK_BYTES_MAX: usize = crate::STACK_BYTES / 4 * 3;

/// Is told the CPU time and the elapsed time of a statement. False stops it.
pub(crate) type TimeSlice = Box<dyn FnMut(Duration, Duration) -> bool>;

/// Requests from other threads to stop a statement. The sessions that make them are above the adapter that asks.
pub(crate) trait Cancellation {
    /// True once it is to stop for any reason.
    fn is_cancelled(&self) -> bool;
    /// True once it was killed.
    fn is_killed(&self) -> bool;
    /// True if its database has a size limit.
    fn has_size_limit(&self) -> bool;
}

thread_local! {
    static RUN: RefCell<Option<Run>> = const { RefCell::new(None) };
    /// What the process had lately, and when: reading it takes as long as a short statement.
    static RESIDENT: Cell<Option<(Instant, usize)>> = const { Cell::new(None) };
    /// This thread's turn for the memory of its next steps, and when that began.
    static TURN: RefCell<Option<(Duty, Instant)>> = const { RefCell::new(None) };
    static TIME_SLICE: RefCell<Option<TimeSlice>> = const { RefCell::new(None) };
}

/// The statement that this thread runs.
#[derive(Default)]
struct Run {
    /// When the kernel is asked next. Most statements end before that.
    due: Option<Instant>,
    /// It tells of that time, once the statement has run for so long.
    tick: Option<Tick>,
    start: Option<Start>,
    /// Its time limit. The engine's own does not reach into a trigger, and reads the clock at each question.
    deadline: Option<Instant>,
    /// The engine drops an interrupt that arrives while it still prepares the statement.
    cancel: Option<Arc<dyn Cancellation>>,
    /// Of a schema statement, which only a kill stops.
    kill: Option<Arc<dyn Cancellation>>,
    /// Between two checks it may take so many times what it has.
    growth: usize,
    /// Of its result, which has a budget of its own.
    result_bytes: usize,
    /// What it had taken beside its result when the kernel was last asked.
    own_bytes: usize,
    is_out_of_memory: bool,
    /// The memory that it lacked was held by other work, so a retry can succeed.
    is_crowded_out: bool,
    /// The size of its largest parameter, if that [`is_large`].
    parameter_bytes: usize,
    /// Its thread's stack ended at this address when it began.
    stack: Option<usize>,
    is_too_deep: bool,
    /// It was stopped while it waited for a turn.
    is_interrupted: bool,
    /// Of the overflow pages that were read last in a row. `None` unless rows are watched.
    chain_bytes: Option<usize>,
    /// Of the largest row that it has read, or of its largest parameter, if that [`is_large`].
    large_bytes: usize,
    /// What it has read from temporary files since the kernel was last asked.
    read_back_bytes: usize,
    /// The size of its page cache, if that can hold a large row.
    cache_bytes: usize,
}

/// What its use is measured from.
struct Start {
    at: Instant,
    thread: ThreadUsage,
    /// The least that the process has had since.
    resident: usize,
}

/// Runs a client's statement under supervision.
pub(crate) fn supervise<T>(statement: impl FnOnce() -> Result<T>) -> Result<T> {
    struct Ends;
    impl Drop for Ends {
        fn drop(&mut self) {
            RUN.set(None);
            end_turn();
        }
    }
    RUN.set(Some(Run {
        stack: Some(end_of_stack()),
        ..Run::default()
    }));
    let _ends = Ends;
    statement().map_err(|error| {
        let why = with_run(|run| (run.is_out_of_memory, run.is_too_deep, run.is_interrupted));
        match why.filter(|_| matches!(error, Error::Interrupted | Error::TooLarge(_))) {
            Some((true, ..)) => out_of_memory(),
            Some((_, true, _)) => too_deep(),
            Some((.., true)) => Error::Interrupted,
            _ => error,
        }
    })
}

/// Sets what decides how long the statements of this thread may run.
pub(crate) fn set_time_slice(slice: Option<TimeSlice>) {
    TIME_SLICE.set(slice);
}

/// The statement can take much memory in a few instructions, so it is measured from the first.
/// `growth` is how many times what it has.
pub(crate) fn note_large_values(growth: usize) {
    with_run(|run| {
        run.growth = growth;
        if memory::limit().is_some() {
            run.start.get_or_insert_with(Start::now);
        }
    });
}

/// The statement is stopped at this time, or when it is cancelled.
pub(crate) fn stop_at(deadline: Option<Instant>, cancel: Arc<dyn Cancellation>) {
    with_run(|run| (run.deadline, run.cancel) = (deadline, Some(cancel)));
}

/// The statement is stopped when it is killed; what undoes it afterwards is not.
pub(crate) fn stop_when_killed(cancel: Arc<dyn Cancellation>) {
    with_run(|run| run.kill = Some(cancel));
}

/// From now on [`note_page`] counts for this statement.
pub(crate) fn watch_rows() {
    with_run(|run| run.chain_bytes = Some(0));
}

/// A page was read from a file, with so many bytes of a row's overflow. True when this makes it the first large row.
pub(crate) fn note_page(overflow_bytes: usize, chain_goes_on: bool) -> bool {
    let note = |run: &mut Run| {
        let row_bytes = run.chain_bytes? + overflow_bytes;
        run.chain_bytes = Some(if chain_goes_on { row_bytes } else { 0 });
        Some(is_large(row_bytes) && run.note_large(row_bytes))
    };
    with_run(note).flatten().unwrap_or(false)
}

/// The statement has a parameter that [`is_large`].
pub(crate) fn note_parameter(bytes: usize) {
    with_run(|run| {
        run.parameter_bytes = run.parameter_bytes.max(bytes);
        run.note_large(bytes)
    });
}

/// The statement reads through a page cache of this size. A large row that is found there is not read from a file, and
/// so not recognized. Gives the number of instructions whose copies of such a row fit into the memory above the [`ceiling`].
pub(crate) fn note_cache(bytes: usize) -> usize {
    let Some(limit) = memory::limit().filter(|_| is_large(bytes)) else {
        return usize::MAX;
    };
    with_run(|run| {
        run.cache_bytes = bytes;
        run.start.get_or_insert_with(Start::now);
    });
    ((limit - ceiling(limit)) / bytes).max(1)
}

/// True for a value whose copies between two usual checks would not fit into the memory above the [`ceiling`].
pub(crate) fn is_large(bytes: usize) -> bool {
    memory::limit().is_some_and(|limit| bytes > (limit - ceiling(limit)) / 32)
}

/// The statement's result has grown to this size.
pub(crate) fn note_result(bytes: usize) {
    with_run(|run| run.result_bytes = bytes);
}

/// The thread has taken its memory, or is about to wait for a client. Nobody must wait for its turn from now on.
pub(crate) fn end_turn() {
    TURN.take();
}

/// The answer to the engine, between two instructions.
pub(crate) fn should_stop() -> bool {
    with_run(Run::should_stop).unwrap_or(false)
}

/// False when a value of this size must not be made. The next instructions will copy it.
pub(crate) fn may_allocate(bytes: usize) -> bool {
    bytes < UNASKED_BYTES
        || bytes <= VALUE_BYTES_MAX
            && with_run(|run| run.make_room(bytes, 4 * bytes)).unwrap_or(true)
}

/// Returns false if this thread must not take so much memory in one step. Outside a statement, the caller must
/// call [`end_turn`] afterwards.
pub(crate) fn may_take(bytes: usize) -> bool {
    let fits = |run: &mut Run| run.make_room(bytes, bytes);
    with_run(fits).unwrap_or_else(|| fits(&mut Run::default()))
}

/// Returns false if the statement must not read so many bytes of a temporary file. A sort reads the first rows of all
/// its runs, and then copies each, within one instruction.
pub(crate) fn may_read_back(bytes: usize) -> bool {
    let fits = |run: &mut Run| {
        run.read_back_bytes += bytes;
        let next = run.read_back_bytes + bytes;
        run.make_room(next, next)
    };
    with_run(fits).unwrap_or(true)
}

/// True while this thread runs a client's statement in a database that has a size limit.
pub(crate) fn has_size_limit() -> bool {
    let has = |run: &mut Run| {
        run.cancel
            .iter()
            .chain(&run.kill)
            .any(|it| it.has_size_limit())
    };
    with_run(has).unwrap_or(false)
}

/// True while this thread runs a client's statement.
pub(crate) fn is_running() -> bool {
    with_run(|_| ()).is_some()
}

/// Up to so much memory that the statement could do without. It counts as the statement's own, several times if that
/// builds values, so there is none where it might get the statement stopped.
pub(crate) fn spare_memory(bytes_max: usize) -> Option<Reservation> {
    let limit = memory::limit().unwrap_or(usize::MAX);
    let is_modest = with_run(|run| run.large_bytes == 0 && run.growth <= 2)?;
    if bytes_max == 0 || !is_modest || resident_bytes() > limit / 4 {
        return None;
    }
    Reservation::for_write(bytes_max.min(limit / 16))
}

fn with_run<T>(work: impl FnOnce(&mut Run) -> T) -> Option<T> {
    RUN.with_borrow_mut(|run| run.as_mut().map(work))
}

impl Run {
    /// True for the first such value.
    fn note_large(&mut self, bytes: usize) -> bool {
        let is_first = self.large_bytes == 0;
        self.large_bytes = self.large_bytes.max(bytes);
        self.start.get_or_insert_with(Start::now);
        is_first
    }

    /// Waits until a statement whose own use is `own` may take `next` more bytes. Returns false if it must stop.
    fn make_room(&mut self, own: usize, next: usize) -> bool {
        let Some(limit) = memory::limit() else {
            return true;
        };
        let has_turn =
            TURN.with_borrow(|turn| turn.as_ref().is_some_and(|it| it.0.bytes() >= next));
        if !has_turn && (UNASKED_BYTES..=ceiling(limit)).contains(&next) {
            // A statement that kept its turn while it waited could wait for one that waits for it.
            end_turn();
            let is_stopped = || {
                self.is_ended(Instant::now()) || self.kill.as_ref().is_some_and(|it| it.is_killed())
            };
            let Some(turn) = Duty::for_statement(next, limit, is_stopped) else {
                self.is_interrupted = is_stopped();
                self.is_out_of_memory = !self.is_interrupted;
                self.is_crowded_out = true;
                self.kill.take_if(|it| it.is_killed());
                return false;
            };
            TURN.set(Some((turn, Instant::now())));
        }
        if own > allowance(limit)
            && resident_bytes() + next > ceiling(limit)
            && measure(next) + next > ceiling(limit)
        {
            self.is_out_of_memory = true;
            // Only a parameter tells how much a statement needs in all. Its request holds it twice more.
            self.is_crowded_out = self.parameter_bytes > 0
                && memory::fits_idle_node(own + next + 2 * self.parameter_bytes);
        }
        !self.is_out_of_memory
    }

    fn is_ended(&self, now: Instant) -> bool {
        self.deadline.is_some_and(|deadline| now >= deadline)
            || self.cancel.as_ref().is_some_and(|it| it.is_cancelled())
    }

    #[inline]
    fn should_stop(&mut self) -> bool {
        self.is_too_deep |=
            (self.stack).is_some_and(|it| it.abs_diff(end_of_stack()) > STACK_BYTES_MAX);
        if self.is_too_deep {
            return true;
        }
        let has_ticked = match self.tick.as_mut().map(Tick::listen) {
            // A few copies of a large value are too many to wait for a tick that may be late.
            Some(Heard::Nothing) if self.large_bytes == 0 && self.own_bytes == 0 => return false,
            heard => matches!(heard, Some(Heard::Tick)),
        };
        let now = Instant::now();
        (has_ticked || now >= *self.due.get_or_insert(now + INTERVAL)) && self.is_over(now)
    }

    /// Looks at all reasons to stop.
    fn is_over(&mut self, now: Instant) -> bool {
        self.tick = Tick::order();
        (self.due, self.read_back_bytes) = (Some(now + INTERVAL), 0);
        let expired = TURN.with_borrow_mut(|turn| turn.take_if(|it| now - it.1 > TURN_MAX));
        if let Some((turn, _)) = expired {
            turn.make_way();
        }
        let is_killed = self.kill.take_if(|cancel| cancel.is_killed()).is_some();
        if is_killed || self.is_ended(now) {
            return true;
        }
        let start = self.start.get_or_insert_with(Start::now);
        let thread = ThreadUsage::now();
        let cpu = thread.cpu.saturating_sub(start.thread.cpu);
        let elapsed = now.saturating_duration_since(start.at);
        let touched = thread.touched_since(&start.thread);
        if let Some(limit) = memory::limit().filter(|limit| touched > allowance(*limit)) {
            let resident = resident_bytes();
            start.resident = start.resident.min(resident);
            // Either figure alone is too high: one has what was freed, the other what others took.
            let taken = touched.min(resident - start.resident);
            let own = taken.saturating_sub(self.result_bytes);
            let grown = own.saturating_sub(std::mem::replace(&mut self.own_bytes, own));
            if is_large(grown) {
                self.large_bytes = self.large_bytes.max(grown.min(self.cache_bytes));
            }
            // What it may take before it is asked again.
            let next = (self.growth * own).max(match self.large_bytes {
                0 => 2 * grown,
                // One instruction copies the value once more, or puts all copies so far into a record.
                large => large.max(own.saturating_sub(large)),
            });
            if own > allowance(limit) && !self.make_room(own, next) {
                return true;
            }
        }
        let is_over = |slice: &mut Option<TimeSlice>| {
            slice.as_mut().is_some_and(|goes_on| !goes_on(cpu, elapsed))
        };
        self.is_out_of_memory || TIME_SLICE.with_borrow_mut(is_over)
    }
}

impl Start {
    fn now() -> Self {
        let at = Instant::now();
        let recent = RESIDENT.get().filter(|(read, _)| at - *read < INTERVAL);
        let (read, resident) = recent.unwrap_or_else(|| (at, resident_bytes()));
        RESIDENT.set(Some((read, resident)));
        Self {
            at,
            thread: ThreadUsage::now(),
            resident,
        }
    }
}

/// A statement that has taken no more than this is never stopped.
fn allowance(limit: usize) -> usize {
    (limit / 64).max(4 << 20)
}

/// An error of the statement, so that its client is told if the transaction ended with it.
pub(crate) fn out_of_memory() -> Error {
    if with_run(|run| run.is_crowded_out) == Some(true) {
        return Error::Sql {
            code: ErrorCode::Overloaded,
            message: "the statement was stopped because other requests hold the memory that it needs (node.memory): \
                      try again"
                .into(),
        };
    }
    Error::Sql {
        code: ErrorCode::TooLarge,
        message: "the statement was stopped because it needs more memory than this node has free \
                  (node.memory): work on fewer rows or smaller values at a time"
            .into(),
    }
}

fn too_deep() -> Error {
    Error::Sql {
        code: ErrorCode::TooLarge,
        message: "the statement was stopped because the actions of its foreign keys follow a chain of more than 1,000 rows: \
                  delete or change the rows in parts, from the last child upwards"
            .into(),
    }
}

/// Returns an address in the frame of the caller, or next to it.
fn end_of_stack() -> usize {
    let local = 0_u8;
    std::ptr::from_ref(&local).addr()
}
