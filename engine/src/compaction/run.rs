//! One compaction from its first pass to the swap.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use super::copy::{Compacted, Image};
use super::pace::Pace;
use super::source::Live;
use super::swap::{self, Pause};
use super::{Report, Step, Usage, backlog, space};
use crate::adapter::Connection;
use crate::adapter::data_file::{Replaced, Tracker};
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::log::view::ReadView;
use crate::sqlite_file::Header;
use crate::store::staging::Staging;
use crate::threads::cancel::Reason;
use crate::threads::checkpoint::Checkpointer;
use crate::threads::shared::{Role, Shared};

/// Progress is reported, and a shutdown noticed, after so many bytes.
const REPORT_BYTES: u64 = 1 << 20;
/// Time for a long read to end, between two attempts at the swap.
const RETRY_AFTER: Duration = Duration::from_millis(250);
/// After so many attempts, and only then, reads outside transactions are restarted.
const ATTEMPTS_BEFORE_RESTART: u32 = 8;
/// By default the write-ahead log may grow to the size of the database, or to this if that is more.
const WAL_BYTES_ALLOWED: u64 = 1 << 30;

/// What a compaction may cost the clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The longest pause of writes to plan for. A last pass that has taken half of it lets them go on, and is repeated.
    pub pause_max: Duration,
    /// How long it goes on catching up, and waiting for reads to end, before it gives up. At least four times as long as
    /// the first pass took.
    pub wait_max: Duration,
    /// It gives up when the write-ahead log, which no checkpoint empties during a pass, exceeds this. By default the size
    /// of the database, and at least 1 GiB.
    pub wal_bytes_max: Option<u64>,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            pause_max: Duration::from_secs(1),
            wait_max: Duration::from_secs(60),
            wal_bytes_max: None,
        }
    }
}

/// Compacts the database.
pub(super) fn run(engine: &Engine, limits: Limits, reporter: &Reporter<'_>) -> Result<()> {
    let shared = engine.shared();
    require_no_link(&shared.store.database_path())?;
    let mut reader = shared.store.reader()?;
    let header = read_header(shared, &mut reader)?;
    let loan = shared.store.database().reserve().lend();
    let usage = space::require(engine, &loan)?;
    let staging = Staging::unchecked(shared.store.dir())?;
    let mut run = Run {
        engine,
        limits,
        wal_bytes_max: (limits.wal_bytes_max).unwrap_or(usage.bytes.max(WAL_BYTES_ALLOWED)),
        reporter,
        tracker: shared
            .store
            .database()
            .hooks()
            .track_writes(header.page_bytes.into()),
        copy: Some(Compacted::create(
            &staging.database_path(),
            header.clone(),
            shared.options.checksums,
        )?),
        header,
        staging,
        pace: Pace::new(limits.pause_max),
        attempts: 0,
        obstacle: Obstacle::Writes,
    };
    let replaced = run.until_swapped(&mut reader, usage)?;
    drop(run);
    reporter.begin(Step::Releasing, 0);
    if let Some(Err(error)) = replaced.map(Replaced::release) {
        tracing::warn!(%error, "the space of the old database file is released only at the next restart");
    }
    Ok(())
}

/// The copy would take the place of the link, so the data would leave its volume.
fn require_no_link(database: &Path) -> Result<()> {
    let Ok(target) = std::fs::read_link(database) else {
        return Ok(());
    };
    Err(refused(format!(
        "{} is a symbolic link to {}, which a compaction would replace with a file. Stop the node, and move the whole \
         data directory to that volume; the directory may be a link",
        database.display(),
        target.display()
    )))
}

/// Keeps the report up to date.
pub(super) struct Reporter<'a> {
    pub shared: &'a Shared,
    pub begun: Instant,
    pub report: RefCell<Report>,
    pub observe: &'a dyn Fn(&Report),
    /// Bytes of this step, of which the report may lack the last.
    pub bytes: Cell<u64>,
}

impl Reporter<'_> {
    /// Changes the report and publishes it.
    pub fn change(&self, change: impl FnOnce(&mut Report)) {
        let mut report = self.report.borrow_mut();
        report.took = self.begun.elapsed();
        change(&mut report);
        self.shared.compaction.publish(&report);
        (self.observe)(&report);
    }

    pub fn begin(&self, step: Step, expected: u64) {
        self.bytes.set(0);
        self.change(|report| (report.step, report.bytes, report.expected) = (step, 0, expected));
    }

    /// An error when the compaction must end.
    pub fn reach(&self, bytes: u64) -> Result<()> {
        if self.bytes.replace(bytes) / REPORT_BYTES == bytes / REPORT_BYTES {
            return Ok(());
        }
        self.change(|report| match report.expected {
            0 => report.bytes = bytes,
            expected => report.bytes = bytes.min(expected),
        });
        self.check()
    }

    fn check(&self) -> Result<()> {
        match self.shared.role() {
            Role::Closed => Err(Error::Closed),
            _ => space::check_left(&self.shared.store),
        }
    }

    fn resume_after(&self, pause: &mut Option<Pause<'_>>, limit: Duration) {
        if let Some(pause) = pause.take_if(|pause| pause.since.elapsed() > limit) {
            self.resume(pause);
        }
    }

    pub fn resume(&self, pause: Pause<'_>) {
        let took = pause.since.elapsed();
        drop(pause);
        let pauses = &self.shared.counters.compaction_pause_seconds;
        pauses.observe_time(took);
        let mut report = self.report.borrow_mut();
        report.longest_pause = report.longest_pause.max(took);
    }
}

struct Run<'a> {
    engine: &'a Engine,
    limits: Limits,
    wal_bytes_max: u64,
    reporter: &'a Reporter<'a>,
    tracker: Tracker,
    header: Header,
    /// Closed before the swap.
    copy: Option<Compacted>,
    staging: Staging,
    pace: Pace,
    attempts: u32,
    obstacle: Obstacle,
}

/// Why there has been no swap yet.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Obstacle {
    Writes,
    Reads,
}

impl Run<'_> {
    fn until_swapped(&mut self, reader: &mut Connection, usage: Usage) -> Result<Option<Replaced>> {
        self.first_pass(reader, usage)?;
        let patience = self.limits.wait_max.max(self.reporter.begun.elapsed() * 4);
        let since = Instant::now();
        loop {
            self.reporter.check()?;
            match self.next_pass(reader) {
                Err(Error::Busy) if since.elapsed() < patience => {}
                Err(Error::Busy) => return Err(self.give_up(since.elapsed())),
                outcome => return outcome,
            }
        }
    }

    fn first_pass(&mut self, reader: &mut Connection, usage: Usage) -> Result<()> {
        let reporter = self.reporter;
        reporter.begin(Step::Copying, usage.used_bytes());
        let pause = Pause::begin(self.engine)?;
        let (mut view, written) = self.begin_view(reader, &pause)?;
        reporter.resume(pause);
        let verifying = || reporter.begin(Step::Verifying, usage.used_bytes());
        let image = match self.pass(&mut view, &written, &mut None, verifying) {
            Ok(image) => image,
            Err(error) => return Err(self.abandon(view, None, error)),
        };
        self.end_view(view)?;
        reporter.begin(Step::Checking, image.bytes());
        image.check(&mut |bytes| reporter.reach(bytes))
    }

    /// Catches up, and swaps if the pause allows it. [`Error::Busy`] when another pass is needed.
    fn next_pass(&mut self, reader: &mut Connection) -> Result<Option<Replaced>> {
        let reporter = self.reporter;
        let step = match self.obstacle {
            Obstacle::Writes => Step::CatchingUp,
            Obstacle::Reads => Step::Waiting,
        };
        reporter.begin(step, 0);
        let pause = Pause::begin(self.engine)?;
        let has_long_read =
            self.engine.store().gate().has_long() || self.engine.shared().lasting.any();
        let (mut view, written) = self.begin_view(reader, &pause)?;
        let wants_pause = self.pace.wants_pause(written.len());
        let mut pause = Some(pause);
        if let Some(pause) = pause.take_if(|_| !wants_pause || has_long_read) {
            reporter.resume(pause);
        }
        let begun = Instant::now();
        let image = match self.pass(&mut view, &written, &mut pause, || ()) {
            Ok(image) => image,
            Err(error) => return Err(self.abandon(view, pause, error)),
        };
        let (took, pages) = (begun.elapsed(), written.len());
        tracing::debug!(?took, pages, span = self.pace.span(), "compaction pass");
        self.pace.note_pass(took, pages);
        reporter.resume_after(&mut pause, self.pace.hold_max());
        let is_blocked = pause.is_some() || (wants_pause && has_long_read);
        if let Some(pause) = pause {
            drop(view);
            let swapped = self.swap(&pause, image);
            reporter.resume(pause);
            if !matches!(swapped, Err(Error::Busy)) {
                return swapped;
            }
        } else if has_long_read {
            drop(view);
        } else {
            self.end_view(view)?;
        }
        if is_blocked {
            self.obstacle = Obstacle::Reads;
            std::thread::sleep(RETRY_AFTER);
        } else if wants_pause {
            self.obstacle = Obstacle::Writes;
        }
        Err(Error::Busy)
    }

    /// A read transaction, and exactly the pages that were written between the one before and it.
    fn begin_view<'c>(
        &self,
        reader: &'c mut Connection,
        _pause: &Pause<'_>,
    ) -> Result<(ReadView<'c>, BTreeSet<u32>)> {
        let shared = self.engine.shared();
        // One view follows another, so nobody else gets to it.
        Checkpointer::new().when_due(shared);
        // The engine's own lock also covers what a promotion or a handshake writes.
        let mut connection = shared.store.internal()?;
        connection.execute("BEGIN IMMEDIATE", &[])?;
        let view = ReadView::begin_long(reader, shared.store.gate());
        let begun = view.and_then(|view| Ok((view, self.tracker.take()?)));
        shared.retire(connection);
        begun
    }

    fn end_view(&self, view: ReadView<'_>) -> Result<()> {
        let sizes = (u64::from(self.header.page_bytes), self.pace.share());
        backlog::checkpoint(self.engine, view, sizes, self.reporter)
    }

    /// A pass that has given up leaves no long log either, whose checkpoint would be one long pause.
    fn abandon(&self, view: ReadView<'_>, pause: Option<Pause<'_>>, error: Error) -> Error {
        if let Some(pause) = pause {
            self.reporter.resume(pause);
        }
        if matches!(error, Error::Refused { .. }) {
            self.end_view(view).ok();
        }
        error
    }

    /// Ends the pause, if there is one, when its time is up.
    fn pass(
        &mut self,
        view: &mut ReadView<'_>,
        written: &BTreeSet<u32>,
        pause: &mut Option<Pause<'_>>,
        between: impl FnOnce(),
    ) -> Result<Image> {
        let (reporter, page_bytes) = (self.reporter, u64::from(self.header.page_bytes));
        let copy = self.copy.as_mut().ok_or(Error::Closed)?;
        let mut live = Live {
            page_count: (Usage::read(view)?.bytes / page_bytes) as usize,
            watermark: view.watermark()?,
            view,
            page_bytes: page_bytes as usize,
            usable_bytes: self.header.usable_bytes(),
            on_page: &mut || {
                reporter.resume_after(pause, self.pace.hold_max());
                check_wal(reporter.shared, self.wal_bytes_max)?;
                reporter.reach(reporter.bytes.get() + page_bytes)
            },
        };
        let mut image = copy.update(&mut live, written, self.pace.span())?;
        between();
        copy.compare(&mut live, &mut image)?;
        let mut report = reporter.report.borrow_mut();
        (report.passes, report.bytes_after) = (report.passes + 1, image.bytes());
        Ok(image)
    }

    fn swap(&mut self, pause: &Pause<'_>, image: Image) -> Result<Option<Replaced>> {
        let (shared, reporter) = (self.engine.shared(), self.reporter);
        self.attempts += 1;
        if self.attempts == ATTEMPTS_BEFORE_RESTART {
            shared.stop_reads(Reason::Checkpoint);
        }
        let share = self.pace.share();
        let drained = shared
            .store
            .gate()
            .drain(share.min(shared.options.checkpoint_drain_max));
        let drained = drained.ok_or(Error::Busy)?;
        let finish = || self.copy.take().ok_or(Error::Closed)?.finish(image);
        let (locks, copy) = (
            (pause, &drained, &self.tracker),
            self.staging.database_path(),
        );
        swap::swap(shared, locks, &copy, finish, &mut || {
            reporter.begin(Step::Swapping, 0)
        })
    }

    fn give_up(&self, waited: Duration) -> Error {
        let seconds = waited.as_secs_f64();
        refused(match self.obstacle {
            Obstacle::Reads => format!(
                "a read transaction, a long query or a backup has kept the database file in use for {seconds:.0} s; \
                 end it (see `tidegate top`), or raise --wait"
            ),
            Obstacle::Writes => format!(
                "after {seconds:.0} s of catching up, the last pass would still pause writes for more than {:?}; try \
                 again under less load, or raise --max-pause",
                self.limits.pause_max
            ),
        })
    }
}

pub(super) fn refused(message: String) -> Error {
    Error::refused("compaction", message)
}

fn check_wal(shared: &Shared, bytes_max: u64) -> Result<()> {
    match shared.wal_bytes() <= bytes_max {
        true => Ok(()),
        false => Err(refused(format!(
            "the write-ahead log grew beyond {} MiB while the database was copied; try again under less load, or raise \
             --max-wal",
            bytes_max >> 20
        ))),
    }
}

fn read_header(shared: &Shared, reader: &mut Connection) -> Result<Header> {
    let mut view = ReadView::begin(reader, shared.store.gate())?;
    let mut first = vec![0; view.with(|connection| Ok(connection.page_bytes()))? as usize];
    let watermark = view.watermark()?;
    view.read_page(1, watermark, &mut first)?;
    let header = Header::parse(&first)?;
    match header.auto_vacuum {
        true => Err(refused(
            "a database with auto_vacuum cannot be compacted".into(),
        )),
        false => Ok(header),
    }
}
