//! What the threads of one engine share.

use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::adapter::Connection;
use crate::change::Seq;
use crate::clock;
use crate::compaction::report::Latest;
use crate::error::{Error, Result};
use crate::failure::Cause;
use crate::fence::Fence;
use crate::locking::manager::Locks;
use crate::options::Options;
use crate::overlap::{self, Overlap};
use crate::result::Head;
use crate::schema_position::LastChange;
use crate::stats::{Counters, Family};
use crate::store::Store;
use crate::store::high_water::HighWater;
use crate::store::lost_files::OpenFiles;
use crate::tenant::Tenant;
use crate::threads::acks::Acks;
use crate::threads::cancel::{Cancel, Reason};
use crate::threads::facts::{CurrentFacts, Facts};
use crate::threads::jobs::WriterJob;
use crate::threads::lasting::Lasting;
use crate::threads::private::changes::Changes;
use crate::threads::private::moments::{Moment, Moments};
use crate::threads::private::pool::Copies;
use crate::threads::private::stage::Stage;
use crate::threads::queue::{Queue, Refused};
use crate::threads::ranges::Ranges;
use crate::threads::read_queue::{self, ReadQueue, Waiting};
use crate::threads::step::Step;
use crate::threads::transaction_link::{OpenTransaction, Start};
use crate::threads::transactions::Transactions;

pub use tidegate_sql::STACK_BYTES;

/// The time that is left to a transaction without limits. An instant can still be that far away.
pub(crate) const UNLIMITED: Duration = Duration::from_secs(1 << 30);

/// Why a node that leads does not answer.
const NO_LEASE: &str = "this node has lost contact with the majority and its lease has expired";

/// So many panics of the engine ...
const PANICS_MAX: usize = 3;
/// ... within this time end the process.
const PANIC_WINDOW: Duration = Duration::from_secs(10);

/// What this node may do at the moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Role {
    /// Open, but neither primary nor replica yet: only reads.
    Starting,
    /// Takes writes.
    Primary,
    /// Follows a primary: clients only read.
    Replica,
    /// Shut down.
    Closed,
}

/// See the module's head.
pub(crate) struct Shared {
    pub(crate) options: Options,
    pub(crate) counters: Counters,
    pub(crate) acks: Acks,
    pub(crate) facts: CurrentFacts,
    pub(crate) schema_changed: LastChange,
    pub(crate) writes: Queue<WriterJob>,
    pub(crate) reads: ReadQueue,
    /// What each reader thread is running, and behind them each connection of `here`.
    pub(crate) reading: Vec<Mutex<Option<Arc<Cancel>>>>,
    pub(crate) transactions: Transactions,
    pub(crate) lasting: Lasting,
    /// Reads that began while a checkpoint copied pages have prevented the last reset of the log.
    pub(crate) was_overtaken: AtomicBool,
    pub(crate) locks: Locks,
    pub(super) ranges: Ranges,
    pub(crate) copies: Copies,
    pub(crate) moments: Moments,
    pub(super) changes: Changes,
    pub(super) stage: Stage,
    pub(crate) overlap: Overlap,
    pub(crate) head: watch::Sender<Head>,
    pub(crate) floor: watch::Sender<Seq>,
    /// The floor of the node that this one follows, as far as it was told; zero before.
    pub(crate) source_floor: watch::Sender<Seq>,
    pub(crate) fatal: watch::Sender<Option<String>>,
    pub(crate) high_water: Mutex<HighWater>,
    pub(crate) files: OpenFiles,
    pub(crate) compaction: Latest,
    pub(crate) fence: Fence,
    /// Of a named database on the primary: the fence of `default`.
    pub(crate) node_fence: OnceLock<Fence>,
    /// Of a named database.
    pub(crate) tenant: Option<Arc<Tenant>>,
    /// Of `default`: its cluster has named databases.
    pub(crate) has_databases: watch::Sender<bool>,
    /// See `Engine::epoch`.
    pub(crate) epoch: watch::Sender<u64>,
    pub(crate) role_changed: watch::Sender<()>,
    /// When the engine panicked lately.
    panics: Mutex<Vec<Instant>>,
    /// Since when a COMMIT or a checkpoint is running; there is one at a time.
    pub(crate) committing: Mutex<Option<Instant>>,
    /// Shared with each write, and each step of a transaction, until it is answered.
    pub(crate) unanswered: Arc<()>,
    /// Shared with each BEGIN that waits for its turn, which counts as an open transaction.
    pub(crate) beginning: Arc<()>,
    role: AtomicU8,
    /// When it became the primary. While it closes it may still be answering what it was asked as that.
    led_since: OnceLock<Instant>,
    /// Dropped last.
    pub(crate) store: Store,
}

impl Shared {
    pub(crate) fn new(
        options: Options,
        store: Store,
        facts: CurrentFacts,
        (head, floor): (Seq, Seq),
        (high_water, files): (HighWater, OpenFiles),
        tenant: Option<Arc<Tenant>>,
    ) -> Self {
        let is_named = tenant.is_some();
        let here = options.reads_here + usize::from(options.reads_here > 0);
        let readers = read_queue::threads(&options) + here;
        Self {
            counters: Counters::new(),
            acks: Acks::new(options.ack, options.ack_wait_max).quiet(is_named),
            facts,
            schema_changed: LastChange::default(),
            writes: Queue::of_database(options.write_queue_max, options.queue_bytes_max, is_named),
            reads: ReadQueue::new(&options, is_named),
            reading: (0..readers).map(|_| Mutex::new(None)).collect(),
            transactions: Transactions::new(options.transactions_max),
            lasting: Lasting::new(options.transactions_max),
            was_overtaken: AtomicBool::new(false),
            locks: Locks::new(tenant.as_deref()),
            ranges: Ranges::default(),
            copies: Copies::new(is_named),
            moments: Moments::new(is_named),
            changes: Changes::default(),
            stage: Stage::default(),
            overlap: Overlap::of(&store, head),
            head: watch::Sender::new(Head {
                seq: head,
                committed_ms: clock::now_ms(),
            }),
            floor: watch::Sender::new(floor),
            source_floor: watch::Sender::new(Seq::ZERO),
            fatal: watch::Sender::new(None),
            high_water: Mutex::new(high_water),
            files,
            compaction: Latest::default(),
            fence: Fence::default(),
            node_fence: OnceLock::new(),
            tenant,
            has_databases: watch::Sender::new(false),
            epoch: watch::Sender::new(0),
            role_changed: watch::Sender::new(()),
            panics: Mutex::new(Vec::new()),
            committing: Mutex::new(None),
            unanswered: Arc::default(),
            beginning: Arc::default(),
            role: AtomicU8::new(Role::Starting as u8),
            led_since: OnceLock::new(),
            options,
            store,
        }
    }

    /// Call it first on each thread that runs statements: their results count for this database, and its log lines
    /// name it.
    pub(crate) fn adopt_thread(&self) -> Option<tracing::span::EnteredSpan> {
        let tenant = self.tenant.as_ref()?;
        crate::memory::count_thread_in(tenant.results.clone());
        Some(tenant.span().entered())
    }

    /// Returns the runtime whose blocking threads it shares with other databases.
    pub(crate) fn pool(&self) -> Option<&tokio::runtime::Handle> {
        self.tenant.as_ref()?.pool()
    }

    pub(crate) fn role(&self) -> Role {
        const ROLES: [Role; 4] = [Role::Starting, Role::Primary, Role::Replica, Role::Closed];
        ROLES[usize::from(self.role.load(Ordering::Acquire))]
    }

    pub(crate) fn set_role(&self, role: Role) {
        if role == Role::Primary {
            self.led_since.get_or_init(Instant::now);
            self.store.leads.store(true, Ordering::Release);
        }
        self.role.store(role as u8, Ordering::Release);
        self.role_changed.send_replace(());
    }

    /// What a primary reads claims to be the newest there is, so it must still be the primary, also
    /// while it closes: what is queued then is still run.
    pub(crate) fn check_current(&self) -> Result<()> {
        match self.led_since.get().is_some() || self.node_fence.get().is_some() {
            // One that hands over has given its lease up, and its fence says so.
            true => self.check_lease().or_else(|_| self.check_fence()),
            false => Ok(()),
        }
    }

    /// An error unless this node takes writes.
    pub(crate) fn check_writable(&self) -> Result<()> {
        if let Some(why) = self.fatal.borrow().as_ref() {
            return Err(Error::Fatal(why.clone()));
        }
        match self.role() {
            Role::Primary => self.check_fence(),
            Role::Closed => Err(Error::Closed),
            Role::Replica => Err(Error::ReadOnly(
                "this node is a replica: send writes to the primary".into(),
            )),
            // A node that would lead but may not never gets beyond this.
            Role::Starting => {
                self.check_fence()?;
                Err(Error::ReadOnly("this node is starting".into()))
            }
        }
    }

    /// An error while this node must not commit for clients. Asked when a write comes in
    /// and once more before its COMMIT, so that what was under way is refused too.
    pub(crate) fn check_fence(&self) -> Result<()> {
        self.fence.check()?;
        self.node_fence.get().map_or(Ok(()), Fence::check)?;
        match self.files.lost() {
            Some(why) => Err(Error::Fenced(format!("{why}; nothing was changed"))),
            None => self.check_lease(),
        }
    }

    /// The cause of a refusal with [`Error::Fenced`]. If the obstacle has gone since the refusal, the statement is
    /// worth another attempt, as after a handover.
    pub(crate) fn cause_of_fencing(&self) -> Option<Cause> {
        let of_node = || self.node_fence.get()?.refuses_for();
        // A primary that hands over raises its fence before it gives up its lease, so the fence is read last.
        let lasts = self.files.lost().is_some()
            || matches!(self.check_lease(), Err(Error::Fenced(_)))
            || self.has_no_second_copy()
            || self.is_excluded();
        let raised = self.fence.refuses_for().or_else(of_node);
        raised.unwrap_or((!lasts).then_some(Cause::Handover))
    }

    /// True for the database `default` of a cluster that is becoming a later shard.
    pub(crate) fn is_excluded(&self) -> bool {
        self.tenant.is_none() && self.options.lease.excludes_default()
    }

    /// An error when this node's time as the primary is over. Nothing was changed.
    pub(crate) fn check_lease(&self) -> Result<()> {
        match self.options.lease.is_valid() {
            _ if self.has_outlived_role() => Err(Error::Closed),
            true => Ok(()),
            false => Err(Error::Fenced(format!("{NO_LEASE}; nothing was changed"))),
        }
    }

    /// The last thing before a commit is answered: a promise that another primary may already
    /// have made void is not given.
    pub(crate) fn confirm_commit(&self) -> Result<()> {
        if let Some(why) = self.files.lost() {
            return Err(Error::Indeterminate(format!(
                "committed on this node, but {why}. Check before you send it again"
            )));
        }
        match self.options.lease.is_valid() {
            _ if self.has_outlived_role() => Err(Error::Indeterminate(
"committed on this node, which has changed its role since. Check before you send it again".to_owned())),
true => Ok(()),
            false => Err(Error::Indeterminate(format!(
                "committed on this node, but {NO_LEASE}, and may not keep it. Check before you \
                 send it again"
            ))),
        }
    }

    /// An error when fewer replicas are attached than must hold a commit. Asked like the fence.
    pub(crate) fn check_replicas(&self) -> Result<()> {
        let enough = self.acks.check();
        if enough.is_err() {
            self.counters.count(Family::Rejected, "replicas");
        }
        enough
    }

    /// Waits while the replicas of a new primary are on their way to it.
    pub(crate) async fn expect_replicas(&self) {
        const ATTACHED_WITHIN: Duration = Duration::from_secs(2);
        let is_new = |since: &Instant| since.elapsed() < ATTACHED_WITHIN;
        while self.acks.check().is_err() && self.led_since.get().is_some_and(is_new) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// The node's lease may be that of a later epoch by now.
    fn has_outlived_role(&self) -> bool {
        self.node_fence.get().is_some_and(Fence::is_closed)
    }

    /// Lets a write or a transaction begin, which counts as unanswered while this is kept.
    pub(crate) fn admit(&self) -> Result<Arc<()>> {
        let own = || self.fence.admit(|| self.unanswered.clone());
        self.node_fence
            .get()
            .map_or_else(own, |fence| fence.admit(own)?)
    }

    /// Returns the size limit of a named database that has one.
    pub(crate) fn size_limit(&self) -> Option<u64> {
        self.tenant.as_ref()?.size_limit()
    }

    /// Hands a job to the writer, or says at once why not.
    pub(crate) fn push_write(&self, job: WriterJob, bytes: usize) -> Result<()> {
        self.check_writable()?;
        if job.is_of_client() {
            self.check_replicas()?;
        }
        match self.writes.push(job, bytes) {
            Ok(()) => {
                self.transactions.want_write_lock();
                Ok(())
            }
            Err((_, Refused::Closed)) => Err(Error::Closed),
            Err((_, Refused::Full)) => Err(self.overloaded(
                "write_queue",
                "too many writes are waiting; try again in a moment",
            )),
        }
    }

    /// Sends a step to a transaction, wherever that is. When it has ended, tells why.
    pub(crate) fn send_step(&self, transaction: &OpenTransaction, step: Step) -> Result<()> {
        if let Some(start) = transaction.send(step)? {
            self.push_resume(start);
        }
        Ok(())
    }

    /// Keeps the pages of a position readable for as long as the result is kept, if they still are.
    pub(crate) fn moment(&self, position: Seq) -> Option<Arc<Moment>> {
        self.moments.of(position, || self.head.borrow().seq)
    }

    /// Keeps a suspended transaction until its next step.
    pub(crate) fn park(&self, start: Box<Start>) {
        if let Some(start) = start.leave_thread() {
            self.push_resume(start);
        }
    }

    /// Hands a suspended transaction with its next step to the writer. A full queue does not end it.
    pub(crate) fn push_resume(&self, start: Box<Start>) {
        match self.writes.push_admitted(WriterJob::Resume(start)) {
            Ok(()) => self.transactions.want_write_lock(),
            Err((job, _)) => job.refuse(Error::Closed),
        }
    }

    /// Hands a read to the readers, or answers it at once with the reason why not.
    pub(crate) fn push_read(&self, read: Waiting) {
        match self.reads.push(read) {
            Ok(()) => {}
            Err((job, Refused::Closed)) => job.refuse(Error::Closed),
            Err((job, Refused::Full)) => job.refuse(self.overloaded(
                "read_queue",
                "too many reads are waiting; try again in a moment",
            )),
        }
    }

    /// Counts a request that was refused because a queue is full, and makes its error.
    pub(crate) fn overloaded(&self, queue: &'static str, message: &str) -> Error {
        self.counters.count(Family::Rejected, queue);
        Error::Overloaded(message.to_owned())
    }

    /// Announces a committed position.
    pub(crate) fn publish(&self, seq: Seq) {
        self.publish_head(Head {
            seq,
            committed_ms: clock::now_ms(),
        });
    }

    pub(crate) fn publish_head(&self, head: Head) {
        self.head.send_if_modified(|current| {
            let newer = head.seq > current.seq;
            if newer {
                *current = head;
            }
            newer
        });
    }

    /// Announces the floor of the log, which never falls.
    pub(crate) fn publish_floor(&self, floor: Seq) {
        self.floor.send_if_modified(|current| {
            let higher = floor > *current;
            if higher {
                *current = floor;
            }
            higher
        });
    }

    /// Durability can no longer be promised: nothing is acknowledged from now on, and the
    /// process must exit.
    pub(crate) fn fail(&self, why: String) {
        tracing::error!(%why, "fatal: this node stops acknowledging writes");
        self.fatal.send_if_modified(|current| {
            let first = current.is_none();
            if first {
                *current = Some(why);
            }
            first
        });
    }

    /// Reads the schema again after a commit that changed it. The commit stands, whatever comes of
    /// this.
    pub(crate) fn refresh_facts(&self, connection: &mut Connection) {
        self.refresh_facts_from(&self.facts.get(), connection);
    }

    /// The same for a transaction that has read its own.
    pub(crate) fn refresh_facts_from(&self, own: &Facts, connection: &mut Connection) {
        let before = self.facts.get().version();
        if let Err(error) = self.facts.refresh_from(own, connection) {
            tracing::error!(%error, "the schema cannot be read after it changed");
        }
        if self.facts.get().version() != before {
            self.schema_changed.set(self.head.borrow().seq);
        }
    }

    /// Size of the write-ahead log's file.
    pub(crate) fn wal_bytes(&self) -> u64 {
        self.store.log_bytes()
    }

    /// Notes what a reader thread is running, so that a checkpoint can stop it.
    pub(crate) fn set_reading(&self, slot: usize, cancel: Option<Arc<Cancel>>) {
        let mut reading = self.reading[slot].lock();
        *reading = cancel;
    }

    /// Stops what the reader threads are running.
    pub(crate) fn stop_reads(&self, reason: Reason) {
        for slot in &self.reading {
            let reading = slot.lock();
            if let Some(cancel) = reading.as_ref() {
                cancel.cancel(reason);
            }
        }
    }

    /// Runs the node's own work on the connection that is kept for it. A broken one is not kept.
    pub(crate) fn on_internal<T>(
        &self,
        kept: &mut Option<Connection>,
        work: impl FnOnce(Result<&mut Connection>) -> T,
    ) -> T {
        let mut connection = match kept.take().map_or_else(|| self.store.internal(), Ok) {
            Ok(connection) => connection,
            Err(error) => return work(Err(error)),
        };
        let outcome = work(Ok(&mut connection));
        let clean = connection.is_autocommit() || connection.execute("ROLLBACK", &[]).is_ok();
        if connection.is_broken() || !clean {
            self.retire(connection);
        } else {
            *kept = Some(connection);
        }
        outcome
    }

    /// Gets rid of a connection. After a panic its locks must go too, so it is closed even
    /// then; what is left of it is not our concern any more.
    pub(crate) fn retire(&self, connection: Connection) {
        if connection.is_broken() {
            self.note_panic(connection.panicked_planning());
        }
        if let Err(error) = connection.close() {
            tracing::warn!(%error, "closing a connection failed");
        }
    }

    /// The engine has failed by its panics, and not by its storage.
    pub(crate) fn has_panicked(&self) -> bool {
        self.panics.lock().len() >= PANICS_MAX && !overlap::has_failed()
    }

    /// One panic is a statement's own misfortune. Several in a short time are not, and what
    /// the engine holds in memory is no longer to be trusted: starting again is. Planning changes
    /// nothing there, and a page that asks in vain may ask often.
    fn note_panic(&self, was_planning: bool) {
        self.counters.engine_panics.fetch_add(1, Ordering::Relaxed);
        if was_planning {
            return;
        }
        let mut panics = self.panics.lock();
        panics.retain(|at| at.elapsed() < PANIC_WINDOW);
        panics.push(Instant::now());
        if panics.len() >= PANICS_MAX {
            self.fail(format!(
                "the engine panicked {PANICS_MAX} times within {PANIC_WINDOW:?}"
            ));
        }
    }

    /// Time limit of an interactive statement with so much of its transaction left.
    pub(crate) fn statement_time(&self, left: Duration) -> Duration {
        if left == UNLIMITED {
            return left;
        }
        // Zero would mean no limit at all.
        self.options
            .statement_time_max
            .min(left)
            .max(Duration::from_millis(1))
    }
}
