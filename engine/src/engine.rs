//! The engine of one node: opens the data directory, starts the threads, gives out sessions.
//!
//! It starts without a role and only reads. [`Engine::start_primary`] makes it take writes;
//! a replica is fed from outside instead. Either way the newest committed position is
//! watched with [`Engine::head`], and [`Engine::fatal`] tells when the process must exit.

mod named;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

use crate::adapter::{Connection, table_exists};
use crate::batch::apply::Applier;
use crate::change::Seq;
use crate::clock;
use crate::error::{Error, Result};
use crate::failure::Cause;
use crate::locking::{LockWait, TransactionStats};
use crate::log::logged;
use crate::log::meta;
use crate::log::openings::{self, NextEpoch, Opening};
use crate::log::slots::Slot;
use crate::log::trim::{self, Trimmed};
use crate::log::view::read_head;
use crate::names;
use crate::options::Options;
use crate::pool::Running;
use crate::result::Head;
use crate::stats::Stats;
use crate::store::high_water::HighWater;
use crate::store::lost_files::OpenFiles;
use crate::store::summary::{COMPARES, Step};
use crate::store::{Store, Synchronous};
use crate::tenant::Tenant;
use crate::threads::cancel::Reason;
use crate::threads::checkpoint::Checkpointer;
use crate::threads::facts::CurrentFacts;
use crate::threads::inline_reads::Here;
use crate::threads::jobs::{Asker, WriteJob, WriterJob};
use crate::threads::keeper::Keeper;
use crate::threads::read_queue::{self, Waiting};
use crate::threads::reader;
use crate::threads::shared::{Role, Shared};
use crate::threads::writer::{self, Writer};

/// See the module's head.
pub struct Engine {
    shared: Arc<Shared>,
    threads: Mutex<Vec<Running>>,
    /// Reader threads that are started when reads need them.
    unstarted: AtomicUsize,
    here: Here,
    /// There is one from the moment that this node takes writes.
    writer: OnceLock<Arc<Writer>>,
    keeper: Mutex<Option<Keeper>>,
    /// What a replica needs to look after its file; unused on a primary.
    maintenance: Mutex<Maintenance>,
}

/// A database below its high-water mark: see `high_water`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RolledBack {
    /// The highest position this node is known to have held.
    pub mark: Seq,
    /// Where its log ends now.
    pub head: Seq,
}

struct Maintenance {
    connection: Option<Connection>,
    /// For the node's own tables.
    internal: Option<Connection>,
    checkpointer: Checkpointer,
}

impl Engine {
    /// Opens a data directory and starts its reader threads.
    pub fn open(options: Options) -> Result<Arc<Self>> {
        Self::open_for(options, None)
    }

    /// The same for a named database, if `tenant` is one.
    pub fn open_for(mut options: Options, tenant: Option<Arc<Tenant>>) -> Result<Arc<Self>> {
        if clock::offset_ms() != 0 {
            tracing::warn!(
                offset_ms = clock::offset_ms(),
                "the clock is shifted for a test"
            );
        }
        let store = options.open_store()?;
        if let Some(tenant) = &tenant {
            options.readers = (options.readers / 2).max(1);
            if meta::cluster_id(&mut *store.kept_reader()?)? != Some(tenant.id()) {
                meta::set_cluster_id(&mut store.internal()?, tenant.id())?;
            }
        }
        store.database().reserve().keep();
        let syncs_commits = options.synchronous == Synchronous::Full;
        store.guard().update(|it| it.syncs_commits = syncs_commits);
        let mut kept = store.kept_reader()?;
        let connection = &mut *kept;
        let facts = CurrentFacts::read(connection, tenant.is_some())?;
        if table_exists(connection, names::STATISTICS_TABLE)? {
            tracing::info!(
                "queries are planned by the statistics of an imported file, which are never updated and can make \
                 joins slower; `DROP TABLE sqlite_stat1` removes them"
            );
        }
        let log = (read_head(connection)?, meta::floor(connection)?);
        let epoch = openings::last_epoch(connection)?;
        let has_databases = tenant.is_none() && meta::has_databases(connection)?;
        drop(kept);
        let files = OpenFiles::of(&store.database_path())?;
        let files = (HighWater::open(store.dir())?, files);
        let shared = Shared::new(options, store, facts, log, files, tenant);
        shared.has_databases.send_replace(has_databases);
        shared.epoch.send_replace(epoch);
        let shared = Arc::new(shared);
        let here = Here::open(&shared)?;
        let readers = read_queue::threads(&shared.options);
        let unstarted = shared.tenant.as_ref().map_or(0, |_| readers);
        let threads = (unstarted..readers).map(|slot| reader::spawn(&shared, slot));
        let threads = threads.collect::<Result<_>>()?;
        let keeper = Keeper::spawn(&shared)?;
        Ok(Arc::new(Self {
            threads: Mutex::new(threads),
            unstarted: unstarted.into(),
            here,
            writer: OnceLock::new(),
            keeper: Mutex::new(Some(keeper)),
            maintenance: Mutex::new(Maintenance {
                connection: None,
                internal: None,
                checkpointer: Checkpointer::new(),
            }),
            shared,
        }))
    }

    /// Makes this node take writes, again within the present epoch. `why` goes into the
    /// history.
    pub fn start_primary(&self, node: &str, why: &str) -> Result<()> {
        self.start_primary_in(node, why, NextEpoch::Same).map(drop)
    }

    /// Makes this node take writes in the epoch given: a promotion, when it is a new one. The
    /// opening is durable before this returns, and nothing is served before. On a replica the
    /// applier must be gone.
    pub fn start_primary_in(&self, node: &str, why: &str, epoch: NextEpoch) -> Result<Opening> {
        if !matches!(self.role(), Role::Starting | Role::Replica) {
            return Err(Error::Io(format!("this node is already {:?}", self.role())));
        }
        self.check_schema()?;
        test_capture(&self.shared.store)?;
        let mut connection = self.shared.store.capturing(false)?;
        let now_ms = clock::now_ms();
        let opening = openings::open_as_primary(&mut connection, node, why, now_ms, epoch)?;
        self.set_epoch(opening.epoch);
        self.accept_writes(connection)?;
        crate::routine!(node, why, epoch = opening.epoch, "accepting writes");
        Ok(opening)
    }

    /// The latest epoch whose history is known to contain all of this copy. Its positions mean nothing in a later one.
    pub fn epoch(&self) -> u64 {
        *self.shared.epoch.borrow()
    }

    /// Follows [`Self::epoch`].
    pub fn epochs(&self) -> tokio::sync::watch::Receiver<u64> {
        self.shared.epoch.subscribe()
    }

    /// The history of this epoch was found to contain all of this copy.
    pub fn set_epoch(&self, epoch: u64) {
        self.shared.epoch.send_replace(epoch);
    }

    /// Starts the writer, once the newest epoch record is this node's.
    fn accept_writes(&self, mut connection: Connection) -> Result<()> {
        if crate::overlap::has_failed() {
            self.shared
                .fail("a commit that was offered to the replicas has failed".to_owned());
        }
        self.fill_defaults(&mut connection)?;
        self.shared.publish(logged::head(&mut connection)?);
        self.shared.publish_floor(meta::floor(&mut connection)?);
        self.shared.facts.refresh(&mut connection)?;
        self.shared
            .schema_changed
            .set(self.shared.head.borrow().seq);
        // The writer takes the connection over, unless it has counted changes.
        let unused = match connection.total_changes() {
            0 => Some(connection),
            _ => connection.close().map(|()| None)?,
        };
        let (writer, thread) = writer::spawn(&self.shared, unused)?;
        self.lock_threads().push(thread);
        self.writer.get_or_init(|| writer);
        self.shared.overlap.marker.lead();
        self.shared.set_role(Role::Primary);
        Ok(())
    }

    fn fill_defaults(&self, connection: &mut Connection) -> Result<()> {
        let summary = &self.shared.store.summary;
        let is_filled = summary.has(Step::Defaults, connection.schema_version()?);
        if is_filled && !COMPARES {
            return Ok(());
        }
        let rows = crate::migrate::opening::before_writes(connection)?;
        assert!(rows == 0 || !is_filled, "a stale summary");
        summary.note(Step::Defaults, connection.schema_version()?);
        Ok(())
    }

    /// Makes this node a replica: clients only read, and the applier feeds it. The caller that applies
    /// calls [`Self::note_applied`] and [`Self::maintain`] on the same thread.
    pub fn start_replica(&self) -> Result<Applier> {
        if self.role() != Role::Starting {
            return Err(Error::Io(format!("this node is already {:?}", self.role())));
        }
        let bytes_max = self.shared.options.transaction_bytes_max;
        let mut applier = Applier::open(&self.shared.store)?.with_bytes_max(bytes_max);
        self.shared.facts.refresh(applier.connection())?;
        self.shared.set_role(Role::Replica);
        Ok(applier)
    }

    /// The position that each attached replica has acknowledged, whenever one of them moves,
    /// comes or goes: what commits wait for when [`Options::ack`] asks for it.
    pub fn note_replicas(&self, applied: Vec<Seq>) {
        self.note_replicas_within(applied, None);
    }

    /// Notes these positions, and acknowledges nothing beyond `bound`, which is what all the replicas hold that a
    /// commit must wait for in any case.
    pub fn note_replicas_within(&self, applied: Vec<Seq>, bound: Option<Seq>) {
        self.shared.acks.note(applied, bound);
    }

    /// As many replicas as a commit waits for hold everything up to here; nothing beyond it was
    /// answered.
    pub fn held(&self) -> Seq {
        self.shared.acks.held()
    }

    /// Waits until [`Self::held`] reaches a position, for as long as a commit would. False when it has not.
    pub async fn wait_held(&self, position: Seq) -> bool {
        self.shared.acks.wait(position).await.is_ok()
    }

    /// For how long a COMMIT or a checkpoint has been running.
    pub fn committing_for(&self) -> Option<Duration> {
        let since = self.shared.committing.lock();
        since.map(|since| since.elapsed())
    }

    /// True while a client waits for a write, or for a step of a transaction.
    pub fn owes_answers(&self) -> bool {
        Arc::strong_count(&self.shared().unanswered) > 1
    }

    /// The same, or a transaction is open. One that is suspended and has been idle for a second does not count: it
    /// may stay open for days.
    pub fn has_work_under_way(&self) -> bool {
        let dormant = || self.shared.locks.dormant(Duration::from_secs(1));
        self.owes_answers() || self.shared.transactions.len() > dormant()
    }

    /// For so long, or until [`Self::lift_fence`], no write and no transaction begins, and each is told why. Those under way go on.
    pub fn wind_down(&self, why: &str, at_most: Duration) {
        self.shared
            .fence
            .wind_down(Some((why.to_owned(), std::time::Instant::now() + at_most)));
    }

    /// From now on no answer waits for replicas: what they do not hold is indeterminate. For the
    /// end of the process, when nobody is fed any more.
    pub fn stop_waiting(&self) {
        self.shared.acks.close();
    }

    /// From now on nothing is committed for clients, and each is told why: another node leads,
    /// or claims to. Transactions under way fail at their COMMIT at the latest; one that has
    /// begun its COMMIT may still succeed. Reads go on.
    pub fn fence(&self, why: &str) {
        self.shared.fence.set(Some((why.to_owned(), None)));
    }

    /// Like [`Self::fence`], when another node is about to lead. Refusals have the cause [`Cause::Handover`].
    pub fn fence_for_handover(&self, why: &str) {
        let raised = (why.to_owned(), Some(Cause::Handover));
        self.shared.fence.set(Some(raised));
    }

    /// Writes are taken again.
    pub fn lift_fence(&self) {
        self.shared.fence.set(None);
        self.shared.fence.wind_down(None);
    }

    /// Why nothing that this node writes would be there after a restart, if that is so: another process
    /// removed, moved or replaced its files. Then it commits nothing; reads go on. Known within half
    /// a second, unless the process has many named databases open and this one is idle.
    pub fn lost_files(&self) -> Option<String> {
        self.shared.files.lost()
    }

    /// An error when that is so now. Blocks for as long as the file system takes to look.
    pub fn check_files(&self) -> Result<()> {
        match self.shared.files.look() {
            Some(why) => Err(Error::Fatal(why)),
            None => Ok(()),
        }
    }

    /// Announces what was applied, and looks at the schema again if it moved.
    pub fn note_applied(&self, head: Head) -> Result<()> {
        self.with_maintenance(|maintenance, shared| {
            shared.facts.refresh(maintenance.connection(shared)?)
        })?;
        self.shared.overlap.marker.confirm(head.seq);
        self.shared.publish_head(head);
        Ok(())
    }

    /// The same right after this applier has committed, which knows whether the schema moved.
    pub fn note_applied_by(&self, applier: &mut Applier, head: Head) -> Result<()> {
        if applier.connection().last_schema_version() != self.shared.facts.get().version() {
            return self.note_applied(head);
        }
        self.shared.overlap.marker.confirm(head.seq);
        self.shared.publish_head(head);
        Ok(())
    }

    /// Checkpoints when it is due; with `idle` also what little there is. On a replica the
    /// applying thread calls it between two batches; a primary's writer does it by itself.
    pub fn maintain(&self, idle: bool) {
        let done = self.with_maintenance(|maintenance, shared| {
            maintenance.checkpointer.when_due(shared);
            if idle {
                shared.overlap.marker.sync();
                maintenance.checkpointer.when_idle(shared);
            }
            Ok(())
        });
        if let Err(error) = done {
            tracing::warn!(%error, "maintenance failed");
        }
    }

    /// Tells whether this database was rolled back behind its own high-water mark.
    pub fn rolled_back(&self) -> Option<RolledBack> {
        let head = self.shared.head.borrow().seq;
        let mark = self.lock_high_water();
        let rolled_back = mark.is_rolled_back(head);
        rolled_back.then(|| RolledBack {
            mark: mark.mark(),
            head,
        })
    }

    /// The newest committed position.
    pub fn head(&self) -> watch::Receiver<Head> {
        self.shared.head.subscribe()
    }

    /// The position from which the log is complete: a follower below it needs a snapshot.
    pub fn floor(&self) -> watch::Receiver<Seq> {
        self.shared.floor.subscribe()
    }

    /// The floor of the node that this one follows; zero until it was told. A replica keeps
    /// as much of the log as its source does, so that it can take its place.
    pub fn source_floor(&self) -> Seq {
        *self.shared.source_floor.borrow()
    }

    /// Follows [`Self::source_floor`].
    pub fn source_floors(&self) -> watch::Receiver<Seq> {
        self.shared.source_floor.subscribe()
    }

    /// Notes what the source says of its floor.
    pub fn note_source_floor(&self, floor: Seq) {
        let told = &self.shared.source_floor;
        told.send_if_modified(|told| std::mem::replace(told, floor) != floor);
    }

    /// Trims one chunk of the log, up to `up_to` at most, between two groups of the writer or
    /// two batches. `slots` is asked in that very moment; what it gives is stored with the new
    /// floor. Blocks.
    pub fn trim(
        &self,
        up_to: Seq,
        rows_max: u32,
        slots: impl FnOnce() -> Vec<Slot> + Send + 'static,
    ) -> Result<Trimmed> {
        let trimmed = self.with_permit(move |connection| {
            trim::trim_chunk(connection, up_to, rows_max, &slots())
        })?;
        self.shared.publish_floor(trimmed.floor);
        Ok(trimmed)
    }

    /// Moves the head of a primary by a record that says nothing, so that there is a batch to it.
    /// Blocks.
    pub fn tick(&self) -> Result<()> {
        self.tick_by(1)
    }

    /// Does the same with so many records in one transaction.
    pub fn tick_by(&self, records: u64) -> Result<()> {
        let shared = self.shared.clone();
        let head = self.with_permit(move |_| {
            let mut connection = shared.store.capturing(false)?;
            connection
                .in_transaction(|it| (0..records).try_for_each(|_| logged::tick(it).map(drop)))?;
            let head = logged::head(&mut connection)?;
            connection.close()?;
            Ok(head)
        })?;
        self.shared.publish(head);
        Ok(())
    }

    /// Says why this primary refuses the writes of all clients although it is not fenced, if it does.
    pub fn write_obstacle(&self) -> Option<&'static str> {
        if self.role() != Role::Primary {
            None
        } else if self.shared.has_no_second_copy() {
            Some("damage has stalled its archive")
        } else {
            let few = "fewer replicas are attached than cluster.ack requires";
            self.shared.acks.check().is_err().then_some(few)
        }
    }

    /// Becomes `Some` when durability can no longer be promised: the process must exit.
    pub fn fatal(&self) -> watch::Receiver<Option<String>> {
        self.shared.fatal.subscribe()
    }

    /// What this node may do at the moment.
    pub fn role(&self) -> Role {
        self.shared.role()
    }

    /// The receiver changes after [`Self::role`] has.
    pub fn role_changes(&self) -> watch::Receiver<()> {
        self.shared.role_changed.subscribe()
    }

    /// A position for [`Session::expect_schema`](crate::Session::expect_schema). The schema that is read after this
    /// call has every change up to it.
    pub fn schema_position(&self) -> u64 {
        let shared = self.shared();
        match self.role() {
            Role::Replica => shared.head.borrow().seq.get(),
            // A primary announces a commit before it has read the schema again.
            _ => shared.schema_changed.get(),
        }
    }

    /// Changes with each commit that changes the schema, also on a replica that applies it.
    pub fn schema_version(&self) -> i64 {
        self.shared.facts.get().version()
    }

    /// The receiver changes after [`Self::schema_version`] has.
    pub fn schema_changes(&self) -> watch::Receiver<()> {
        self.shared.facts.replaced.subscribe()
    }

    /// The stored names of the TEMP tables of all sessions.
    pub fn temporary_tables(&self) -> Vec<String> {
        let facts = self.shared.facts.get();
        let tables = facts.of_gate().tables().map(|table| &table.name);
        tables
            .filter(|name| crate::names::is_temporary(name))
            .cloned()
            .collect()
    }

    /// The data directory and its connections.
    pub fn store(&self) -> &Store {
        &self.shared.store
    }

    /// The settings in force.
    pub fn options(&self) -> &Options {
        &self.shared.options
    }

    /// Runs work of the node itself (trimming, slots, the floor) with the write lock, on a
    /// connection whose writes are not captured. On a replica that is between two batches.
    /// Blocks until it is done: call it from a thread that may.
    pub fn with_permit<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Connection) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.as_task(Asker::Node, work)
    }

    /// Returns when the writer has shown that it is alive. [`Error::Overloaded`] means that it is, and is busy.
    pub fn probe_writer(&self) -> Result<()> {
        self.as_task(Asker::Probe, |_| Ok(()))
    }

    fn as_task<T: Send + 'static>(
        &self,
        asker: Asker,
        work: impl FnOnce(&mut Connection) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        if self.role() == Role::Replica {
            return self.between_batches(work);
        }
        let (respond, answer) = std::sync::mpsc::sync_channel(1);
        let task = Box::new(move |connection: Result<&mut Connection>| {
            respond.send(connection.and_then(work)).ok();
        });
        self.shared.push_write(WriterJob::Task(task, asker), 0)?;
        answer.recv().map_err(|_| Error::Closed)?
    }

    /// What [`Self::with_permit`] is where no writer thread runs.
    fn between_batches<T>(&self, work: impl FnOnce(&mut Connection) -> Result<T>) -> Result<T> {
        let (mut maintenance, _turn) = self.take_turn()?;
        let work = |connection: Result<&mut Connection>| connection.and_then(work);
        self.shared.on_internal(&mut maintenance.internal, work)
    }

    /// A replica neither applies nor checkpoints until this is dropped.
    pub(crate) fn pause_applying(&self) -> Result<impl Sized> {
        self.take_turn()
    }

    fn take_turn(&self) -> Result<(MutexGuard<'_, Maintenance>, MutexGuard<'_, ()>)> {
        let turn = self.shared.store.turn();
        let turn = turn.lock();
        let maintenance = self.lock_maintenance();
        if self.role() != Role::Replica {
            return Err(Error::Closed);
        }
        if let Some(why) = self.shared.fatal.borrow().clone() {
            return Err(Error::Fatal(why));
        }
        Ok((maintenance, turn))
    }

    /// All counters and gauges of this moment.
    pub fn stats(&self) -> Stats {
        let shared = &self.shared;
        let database = std::fs::metadata(shared.store.database_path());
        Stats {
            head: shared.head.borrow().seq,
            floor: *shared.floor.borrow(),
            wal_bytes: shared.wal_bytes(),
            database_bytes: database.map_or(0, |meta| meta.len()),
            write_queue_depth: (shared.writes.len() + shared.locks.waiting()) as u64,
            read_queue_depth: shared.reads.len() as u64,
            open_transactions: (shared.transactions.len() + Arc::strong_count(&shared.beginning)
                - 1) as u64,
            open_reads: shared.store.gate().inside() as u64,
            in_sync_replicas: shared.acks.attached() as u64,
            ack_waiting: shared.acks.waiting() as u64,
            ..shared.counters.snapshot()
        }
    }

    /// The sessions that wait for a lock, the longest wait first.
    pub fn lock_waits(&self) -> Vec<LockWait> {
        self.shared.locks.waits()
    }

    /// The numbers about suspended transactions and locks.
    pub fn transaction_stats(&self) -> TransactionStats {
        self.shared.locks.stats()
    }

    /// Takes no more work, finishes what is queued, rolls open transactions back, empties the
    /// write-ahead log and ends the threads. Blocks. Calling it again does nothing.
    pub fn shutdown(&self) {
        self.shared.set_role(Role::Closed);
        self.shared.fence.close();
        self.shared.store.kept.close();
        self.shared.acks.close();
        self.shared.transactions.close();
        self.shared.writes.finish();
        self.shared.reads.finish();
        self.shared.stop_reads(Reason::Closing);
        let threads = std::mem::take(&mut *self.lock_threads());
        for thread in threads {
            if !thread.join() {
                tracing::error!("a thread of the engine had panicked");
            }
        }
        self.shared.transactions.wait_for_threads();
        self.here.close();
        self.lock_maintenance().close(&self.shared);
        let mut keeper = self.keeper.lock();
        *keeper = None;
    }

    /// Runs a write on the thread that asks, if that may be; gives it back otherwise.
    pub(crate) fn write_here(&self, job: WriteJob) -> Option<WriteJob> {
        match self.writer.get() {
            Some(writer) if self.shared.check_writable().is_ok() => writer.run_here(job),
            _ => Some(job),
        }
    }

    /// Hands a read to the readers, and starts one if none is free.
    pub(crate) fn push_read(&self, read: Waiting) {
        if self.unstarted.load(Ordering::Relaxed) == 0 {
            return self.shared.push_read(read);
        }
        // Held until the read is queued: two reads must not count on the same thread.
        let mut threads = self.lock_threads();
        if self.role() == Role::Closed {
            return read.job.refuse(Error::Closed);
        }
        if let Some(slot) = self.unstarted.load(Ordering::Relaxed).checked_sub(1)
            && !self.shared.reads.has_spare_thread()
        {
            match reader::spawn(&self.shared, slot) {
                Ok(thread) => threads.push(thread),
                Err(error) => return read.job.refuse(error),
            }
            self.unstarted.store(slot, Ordering::Relaxed);
        }
        self.shared.push_read(read);
    }

    pub(crate) fn here(&self) -> &Here {
        &self.here
    }

    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// A schema that would not replicate came in behind the gate's back.
    fn check_schema(&self) -> Result<()> {
        let facts = self.shared.facts.get();
        let Some(first) = facts.objections().first() else {
            return Ok(());
        };
        let count = facts.objections().len();
        Err(Error::refused(
            first.reason,
            format!(
                "{count} objects of this database would not replicate; the first is {}: {}",
                first.object, first.message
            ),
        ))
    }

    fn with_maintenance<T>(
        &self,
        work: impl FnOnce(&mut Maintenance, &Shared) -> Result<T>,
    ) -> Result<T> {
        work(&mut self.lock_maintenance(), &self.shared)
    }

    fn lock_maintenance(&self) -> MutexGuard<'_, Maintenance> {
        self.maintenance.lock()
    }

    fn lock_high_water(&self) -> MutexGuard<'_, HighWater> {
        self.shared.high_water.lock()
    }

    fn lock_threads(&self) -> MutexGuard<'_, Vec<Running>> {
        self.threads.lock()
    }
}

impl Maintenance {
    fn connection(&mut self, shared: &Shared) -> Result<&mut Connection> {
        if self.connection.as_ref().is_none_or(Connection::is_broken) {
            self.connection = Some(shared.store.reader()?);
        }
        self.connection.as_mut().ok_or(Error::Closed)
    }

    /// The last checkpoint of a replica; a primary's writer has done it already.
    fn close(&mut self, shared: &Shared) {
        let both = [self.connection.take(), self.internal.take()];
        for connection in both.into_iter().flatten() {
            shared.retire(connection);
        }
        self.checkpointer.close(shared);
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        self.shutdown();
    }
}

/// Proves that a write is captured, and takes it back.
fn test_capture(store: &Store) -> Result<()> {
    let mut connection = store.capturing(false)?;
    connection.execute("BEGIN IMMEDIATE", &[])?;
    let before = logged::head(&mut connection)?;
    let touch = format!("UPDATE {} SET n = n + 1", names::TICK_TABLE);
    connection.execute(&touch, &[])?;
    let after = logged::head(&mut connection)?;
    connection.execute("ROLLBACK", &[])?;
    connection.close()?;
    if after > before {
        Ok(())
    } else {
        Err(Error::Fatal(
            "the capture self-test failed: a write left no log row".into(),
        ))
    }
}
