//! The thread that owns a replica's only writing connection.
//!
//! Work comes in the order of the stream: batches, and comparisons that belong between them. Small batches that
//! wait together share a transaction.
//! The first batch that cannot be applied is the last: nothing behind it is looked at, and
//! nothing is ever skipped.

use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;
use tidegate_engine::batch::spool::Spool;
use tidegate_engine::disk::DATABASE_FILE;
use tidegate_engine::memory::duties::Duty;
use tidegate_engine::pool::Running;
use tidegate_engine::{Applier, Engine, Error as EngineError, Head, STACK_BYTES, Seq};
use tokio::sync::{mpsc, oneshot};
use tracing::Instrument;

use crate::error::{Error, Result};
use crate::follower::replays::{Replays, has_migration};
use crate::proof::comparing::{Compared, Comparer, Comparison};

/// Results that wait to be read. When they are full the thread waits.
const EVENTS_MAX: usize = 256;

/// Something to do.
pub enum Work {
    /// A whole batch.
    Batch(Received),
    /// A comparison, of the stream with this number.
    Compare(u64, Comparison),
    /// Nothing has come for a while: time for what can wait.
    Idle,
    /// Answers when everything before it is done, with the position reached.
    Barrier(oneshot::Sender<Seq>),
}

/// A batch that is wholly here.
pub struct Received {
    /// Its bytes.
    pub spool: Spool,
    /// Position after it.
    pub to: Seq,
    /// When the source committed it, on its clock.
    pub committed_ms: u64,
}

/// What came of it.
#[derive(Debug)]
pub enum Event {
    /// A batch is durable.
    Applied(Applied),
    /// A comparison of the stream with this number is done.
    Compared(u64, Box<Compared>),
    /// A batch could not be applied. Nothing else follows.
    Failed(EngineError),
}

/// A durable batch.
#[derive(Debug, Clone, Copy)]
pub struct Applied {
    /// Position after it.
    pub to: Seq,
    /// When the source committed it, on its clock.
    pub committed_ms: u64,
    /// Rows put.
    pub rows: u64,
    /// Bytes.
    pub bytes: u64,
}

/// The end of the batch that is only offered, and the way of its confirmation. There is one such batch at a time.
#[derive(Clone, Default)]
struct Offered(Arc<Mutex<Option<(Seq, Confirmation)>>>);

/// It fails when the stream has ended.
type Confirmation = oneshot::Receiver<()>;

impl Offered {
    fn set(&self, offer: Option<(Seq, Confirmation)>) {
        *self.0.lock() = offer;
    }

    fn take(&self, to: Seq) -> Option<Confirmation> {
        let mut offer = self.0.lock();
        offer.take_if(|it| it.0 == to).map(|it| it.1)
    }
}

/// The running thread.
pub struct Applying {
    /// Where work goes.
    pub work: mpsc::Sender<Work>,
    /// Where results come from.
    pub events: mpsc::Receiver<Event>,
    thread: Running,
    offered: Offered,
}

impl Applying {
    /// Starts the thread.
    pub(super) fn start(
        engine: Arc<Engine>,
        applier: Applier,
        work_queued_max: usize,
        replays: Replays,
    ) -> Result<Self> {
        let (work, queue) = mpsc::channel(work_queued_max);
        let (results, events) = mpsc::channel(EVENTS_MAX);
        let offered = Offered::default();
        let worker = Worker {
            offered: offered.clone(),
            engine: engine.clone(),
            applier,
            comparer: None,
            replays,
            results,
        };
        let thread = std::thread::Builder::new()
            .name("apply".into())
            .stack_size(STACK_BYTES);
        let applying = Box::pin(worker.run(queue).instrument(engine.span()));
        let thread = Running::start(engine.tenant(), thread, applying).map_err(Error::network)?;
        Ok(Self {
            work,
            events,
            thread,
            offered,
        })
    }

    /// The next batch, which ends here, is undone unless it is confirmed in this way.
    pub(super) fn expect_offer(&self, to: Seq) -> oneshot::Sender<()> {
        let (confirm, confirmation) = oneshot::channel();
        self.offered.set(Some((to, confirmation)));
        confirm
    }

    /// Position reached when all work queued so far is done. Results of that work are dropped.
    pub async fn settle(&mut self) -> Result<Seq, EngineError> {
        let (reached, position) = oneshot::channel();
        let barrier = Work::Barrier(reached);
        let work = self.work.clone();
        let events = &mut self.events;
        let answer = async {
            work.send(barrier).await.map_err(|_| EngineError::Closed)?;
            position.await.map_err(|_| EngineError::Closed)
        };
        tokio::pin!(answer);
        loop {
            tokio::select! {
                biased;
                event = events.recv() => match event {
                    Some(Event::Failed(error)) => return Err(error),
                    Some(_) => {}
                    None => return Err(EngineError::Closed),
                },
                position = &mut answer => return position,
            }
        }
    }

    /// Finishes the work queued and ends the thread. Blocks.
    pub fn stop(self) {
        drop(self.work);
        drop(self.events);
        if !self.thread.join() {
            tracing::error!("the applying thread had panicked");
        }
    }
}

struct Worker {
    engine: Arc<Engine>,
    applier: Applier,
    /// The first comparison starts it.
    comparer: Option<Comparer>,
    replays: Replays,
    offered: Offered,
    results: mpsc::Sender<Event>,
}

impl Worker {
    async fn run(mut self, mut queue: mpsc::Receiver<Work>) {
        let mut next: Option<Work> = None;
        loop {
            if next.is_none() {
                next = queue.recv().await;
            }
            let Some(work) = next.take() else {
                break;
            };
            match work {
                Work::Batch(received) => {
                    let mut run = vec![received];
                    for _ in 0..queue.len() {
                        match queue.try_recv() {
                            Ok(Work::Batch(received)) => run.push(received),
                            other => {
                                next = other.ok();
                                break;
                            }
                        }
                    }
                    if let Err(error) = self.apply_recorded(run) {
                        tracing::error!(%error, "a batch cannot be applied; the stream stops here");
                        self.tell(Event::Failed(error));
                        break;
                    }
                }
                Work::Idle => self.engine.maintain(true),
                Work::Compare(stream, comparison) => self.compare(stream, comparison),
                Work::Barrier(reached) => {
                    // A stream may have ended before it handed its offer over.
                    self.offered.set(None);
                    reached.send(self.applier.position()).ok();
                }
            }
        }
        if let Some(comparer) = self.comparer.take() {
            comparer.stop();
        }
    }

    fn apply_recorded(&mut self, run: Vec<Received>) -> Result<(), EngineError> {
        if !run.iter().any(|received| has_migration(&received.spool)) {
            return self.apply_all(run);
        }
        let file = std::fs::metadata(self.engine.store().dir().join(DATABASE_FILE));
        self.replays
            .begin(file.map_or(0, |it| it.len()), Instant::now());
        let applied = self.apply_all(run);
        self.replays.end(Instant::now());
        applied
    }

    fn apply_all(&mut self, mut run: Vec<Received>) -> Result<(), EngineError> {
        while !run.is_empty() {
            self.apply(&mut run)?;
            self.engine.maintain(false);
        }
        Ok(())
    }

    /// Takes the batches of one transaction from the front.
    fn apply(&mut self, run: &mut Vec<Received>) -> Result<(), EngineError> {
        if let Some(why) = self.engine.fatal().borrow().clone() {
            // The log may be the only durable copy of what was acknowledged.
            return Err(EngineError::Fatal(why));
        }
        // A node that waits for this node's word would be told of rows that no restart finds.
        self.engine.check_files()?;
        let _memory = (run.first()).and_then(|first| Duty::for_rows(first.spool.len()));
        let spools = Vec::from_iter(run.iter().map(|received| &received.spool));
        let all = match run.last().and_then(|last| self.offered.take(last.to)) {
            Some(confirmation) => {
                let is_confirmed = || confirmation.blocking_recv().is_ok();
                self.applier
                    .apply_offered(&self.engine, &spools, is_confirmed)?
            }
            None => self.applier.apply_run(&spools)?,
        };
        let Some(last) = all.last() else {
            tracing::info!("undid a commit that the primary has not confirmed");
            run.pop();
            return Ok(());
        };
        if let Some((applied, received)) = all.iter().zip(&*run).find(|(a, r)| a.to != r.to) {
            return Err(EngineError::Diverging(format!(
                "a batch announced as ending at {} ends at {}",
                received.to, applied.to
            )));
        }
        let head = Head {
            seq: last.to,
            committed_ms: last.committed_ms,
        };
        self.engine.note_applied_by(&mut self.applier, head)?;
        for (applied, received) in all.iter().zip(run.drain(..all.len())) {
            self.tell(Event::Applied(Applied {
                to: applied.to,
                committed_ms: received.committed_ms,
                rows: applied.rows,
                bytes: received.spool.len(),
            }));
        }
        Ok(())
    }

    fn compare(&mut self, stream: u64, comparison: Comparison) {
        if let Err(error) = self.engine.check_files() {
            let compared = Compared::failed(comparison, error.to_string());
            return self.tell(Event::Compared(stream, Box::new(compared)));
        }
        let position = self.applier.position();
        if comparison.seq() != position {
            let why = format!("this node is at {position}, not at {}", comparison.seq());
            let compared = Compared::failed(comparison, why);
            return self.tell(Event::Compared(stream, Box::new(compared)));
        }
        let started = self.comparer.take();
        let comparer = match started.map_or_else(|| Comparer::start(self.engine.clone()), Ok) {
            Ok(comparer) => comparer,
            Err(error) => {
                let compared = Compared::failed(comparison, error.to_string());
                return self.tell(Event::Compared(stream, Box::new(compared)));
            }
        };
        let results = self.results.clone();
        self.comparer
            .insert(comparer)
            .begin(comparison, move |compared| {
                results
                    .blocking_send(Event::Compared(stream, Box::new(compared)))
                    .ok();
            });
    }

    fn tell(&self, event: Event) {
        self.results.blocking_send(event).ok();
    }
}
