//! A transaction that reads a snapshot before its first write or lock.
//!
//! A concurrent one reads one snapshot on this node, and the primary knows nothing of it. A snapshot takes a thread and holds up
//! checkpoints, so it may be ended, and not every transaction can keep one between its statements. The transaction
//! then takes a new one and repeats its reads. It goes on if they give the same rows, and ends with 1213 otherwise.
//!
//! The snapshot of one WITH CONSISTENT SNAPSHOT is **fixed**: it stands for its moment, and no other takes its place.
//! Such a transaction repeats its reads when it begins to write. Any other passes them on to the engine if it reads again
//! after that (ADR 477).

use std::sync::Arc;

use tidegate_engine::locking::Isolation;
use tidegate_engine::statement_options::Repeatable;
use tidegate_engine::{ResultSet, StatementOptions, Value, names};
use tidegate_front::retained::Retained;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::session_commands::Begin;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::Transaction;
use super::engine::Request;
use crate::error::{ends_transaction, is_interrupted, no_savepoint, schema_changed};
use crate::session::Session;

/// What a transaction remembers of its reads, and of its savepoints.
const BYTES_MAX: usize = 256 << 10;

/// See the module's head.
pub(crate) struct Reading {
    /// What it is from its first write on.
    isolation: Isolation,
    slot: Option<OwnedSemaphorePermit>,
    /// `None` when they cannot be repeated: they were too many, or one was random or streamed.
    reads: Option<Vec<Read>>,
    bytes: usize,
    memory: Retained,
    savepoints: Vec<String>,
}

/// A read that may have to be repeated.
struct Read {
    sql: String,
    options: StatementOptions,
    values: Vec<Value>,
    digest: u64,
}

impl Reading {
    pub(super) fn new(isolation: Isolation, memory: Retained) -> Self {
        Self {
            isolation,
            slot: None,
            reads: Some(Vec::new()),
            bytes: 0,
            memory,
            savepoints: Vec::new(),
        }
    }

    /// Carries out SAVEPOINT, ROLLBACK TO or RELEASE. False when there are too many to remember.
    pub(super) fn savepoint(&mut self, words: &str, name: &str) -> Result<bool, MysqlError> {
        const SAVEPOINTS_MAX: usize = 16;
        if words == "SAVEPOINT" {
            let has_place = self.savepoints.len() < SAVEPOINTS_MAX;
            self.savepoints.extend(has_place.then(|| name.to_owned()));
            return Ok(has_place);
        }
        let mut known = self.savepoints.iter();
        let at = known.rposition(|known| known.eq_ignore_ascii_case(name));
        let at = at.ok_or_else(|| no_savepoint(name))?;
        self.savepoints
            .truncate(at + usize::from(words != "RELEASE"));
        Ok(true)
    }

    /// Returns what the engine must know of it later. No other moment may take the place of a fixed one.
    fn into_earlier(self) -> Self {
        let is_fixed = self.is_fixed();
        Self {
            slot: None,
            reads: self.reads.filter(|_| !is_fixed),
            ..self
        }
    }

    fn is_fixed(&self) -> bool {
        matches!(
            self.isolation,
            Isolation::Serial | Isolation::SerializableLocking
        )
    }

    fn remember(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        values: Vec<Value>,
        result: &ResultSet,
    ) {
        self.bytes += size_of::<Read>()
            + sql.len()
            + options.plan.size_bytes()
            + values.iter().map(Value::size_bytes).sum::<usize>();
        match &mut self.reads {
            Some(reads) if self.bytes <= BYTES_MAX && self.memory.resize(self.bytes) => {
                reads.push(Read {
                    sql: sql.to_owned(),
                    options: options.clone(),
                    values,
                    digest: result.digest(),
                });
            }
            _ => self.reads = None,
        }
    }
}

impl Transaction {
    /// Returns true if the session holds nothing that it would lose by being idle until a whole file has arrived.
    pub(crate) fn may_spool(&self) -> bool {
        let is_free = match self.current.reading {
            Some(_) => !self.has_fixed_snapshot(),
            None => !self.has_engine_transaction(),
        };
        is_free && !self.holds_any_lock()
    }

    /// Before a write or a lock: the transaction leaves its snapshot, and begins on the primary.
    pub(crate) async fn begin_writing(&mut self, session: &Session) -> Result<(), MysqlError> {
        // With reads that cannot be repeated, it can write only if nobody has committed since its snapshot.
        let reading = self.current.reading.as_ref();
        self.leave_reading(
            session,
            reading.is_some_and(|it| it.is_fixed() && it.reads.is_none()),
        )
        .await
    }

    /// The engine takes the transaction over: a new one of its own, or that of the snapshot if it `stays` there.
    pub(super) async fn leave_reading(
        &mut self,
        session: &Session,
        stays: bool,
    ) -> Result<(), MysqlError> {
        if self.current.joined.is_some() {
            return Ok(());
        }
        let Some(reading) = self.current.reading.take() else {
            return Ok(());
        };
        let checks_reads = !stays
            && matches!(
                reading.isolation,
                Isolation::ReadCommitted | Isolation::SerializableLocking
            );
        let has_read = reading.is_fixed() || reading.reads.as_ref().is_none_or(|it| !it.is_empty());
        let position = match checks_reads && has_read {
            true => Some(self.snapshot_position(session).await),
            false => None,
        };
        let mut options = StatementOptions::default();
        if let Some(position) = position.filter(|it| *it > 0) {
            // A checkpoint may be waiting for the snapshot to end. Another primary learns of it with the BEGIN.
            (self.rows.iter_mut()).for_each(|rows| rows.keep_snapshot(position));
            let digest = None;
            options.repeatable = Some(Repeatable::Earlier { position, digest });
        }
        let mut begun = match stays {
            true if self.has_engine_transaction() => Ok(()),
            true => Err(changed()),
            false => {
                self.forget_transaction(session).await;
                self.note_new_snapshot(session);
                self.current.begun = Begin::Write;
                let (sql, params) = (
                    reading.isolation.begin_sql(),
                    reading.isolation.begin_params(),
                );
                match reading.isolation {
                    Isolation::Serial => self.take_turn(session, sql).await,
                    _ => {
                        self.run_as(session, sql, &options, &params.positional)
                            .await
                    }
                }
            }
        };
        if begun.is_ok() && reading.is_fixed() && !stays {
            begun = self.repeat(session, &reading).await;
        }
        for name in &reading.savepoints {
            if begun.is_ok() {
                begun = self
                    .run(session, &format!("SAVEPOINT {}", names::quote(name)))
                    .await;
            }
        }
        if begun.is_err() {
            // The client's transaction is as it was.
            self.forget_transaction(session).await;
            self.current.reading = Some(reading);
            return begun;
        }
        self.current.checks_reads = checks_reads;
        self.current.repeats_reads = reading.isolation == Isolation::SerializableLocking;
        self.current.earlier =
            position.map(|position| Box::new((reading.into_earlier(), position)));
        Ok(())
    }

    /// Returns zero if the snapshot has ended.
    async fn snapshot_position(&mut self, session: &Session) -> u64 {
        if !self.has_engine_transaction() {
            return 0;
        }
        let version = self.query(session, "PRAGMA data_version", Vec::new()).await;
        let version = version
            .ok()
            .and_then(|it| it.rows.first()?.first()?.as_integer());
        version.map_or(0, i64::cast_unsigned)
    }

    /// Returns whether the engine has to keep the plain reads at one moment.
    pub(crate) fn checks_reads(&self) -> bool {
        self.current.checks_reads && self.sees_commits()
    }

    /// Runs a read of the tables' sizes outside a transaction whose COMMIT would repeat it. Returns `None` in any other
    /// transaction, and if this node cannot run it.
    pub(crate) async fn read_sizes(
        &mut self,
        session: &Session,
        sql: &str,
        values: Vec<Value>,
        request: Request<'_>,
    ) -> Option<ResultSet> {
        if !self.current.repeats_reads || !self.sees_commits() {
            return None;
        }
        let request = Request {
            may_stream: false,
            ..request
        };
        let mut outside = Self::default();
        let result = outside.execute(session, sql, values, request).await;
        self.keep_result_memory(outside.take_result_memory());
        result.ok()
    }

    pub(crate) fn has_earlier_reads(&self) -> bool {
        self.current.earlier.is_some()
    }

    /// Tells the engine what the transaction has read before its first write. Most never read again, and are spared this.
    pub(crate) async fn pass_on_reads(&mut self, session: &Session) -> Result<(), MysqlError> {
        let Some(mut earlier) = self.current.earlier.take() else {
            return Ok(());
        };
        let passed = self.pass_on(session, &mut earlier).await;
        if passed.is_err() {
            self.current.earlier = Some(earlier);
            self.note_if_lost();
        }
        passed
    }

    async fn pass_on(
        &mut self,
        session: &Session,
        (reading, position): &mut (Reading, u64),
    ) -> Result<(), MysqlError> {
        let noting = |options: &StatementOptions, digest| StatementOptions {
            repeatable: Some(Repeatable::Earlier {
                position: *position,
                digest,
            }),
            ..options.clone()
        };
        let Some(reads) = &mut reading.reads else {
            let options = noting(StatementOptions::NONE, None);
            return self.run_as(session, "SELECT 1", &options, &[]).await;
        };
        while let Some(read) = reads.last() {
            let request = Request {
                options: &noting(&read.options, Some(read.digest)),
                ..Request::ROWS
            };
            (self.execute(session, &read.sql, read.values.clone(), request)).await?;
            reads.pop();
        }
        Ok(())
    }

    pub(crate) fn has_fixed_snapshot(&self) -> bool {
        (self.current.reading.as_ref()).is_some_and(Reading::is_fixed)
    }

    /// True when reads of tables have to pass [`Self::read_repeatably`].
    pub(crate) fn reads_repeatably(&self) -> bool {
        let reading = self.current.reading.as_ref();
        reading.is_some_and(|reading| reading.isolation != Isolation::RowsOnly)
            || self.shared_snapshot().is_some()
    }

    /// Runs a read in a snapshot in which all earlier reads of the transaction are true.
    pub(crate) async fn read_repeatably(
        &mut self,
        session: &Session,
        sql: &str,
        values: Vec<Value>,
        request: Request<'_>,
    ) -> Result<ResultSet, MysqlError> {
        let request = Request {
            wants_rows: true,
            ..request
        };
        if let Some(snapshot) = self.shared_snapshot().cloned() {
            return Box::pin(self.read_shared(session, &snapshot, sql, values, request)).await;
        }
        let mut outcome = None;
        if self.has_engine_transaction() {
            let ran = self.execute(session, sql, values.clone(), request).await;
            let has_ended = ran.as_ref().is_err_and(ends_transaction);
            outcome = (!has_ended || self.has_fixed_snapshot()).then_some(ran);
        }
        let result = match outcome {
            Some(outcome) => outcome?,
            None if self.has_fixed_snapshot() => return Err(changed()),
            None => {
                Box::pin(self.read_in_new_snapshot(session, sql, values.clone(), request)).await?
            }
        };
        if let Some(reading) = &mut self.current.reading {
            match self.streamed {
                Some(_) => reading.reads = None,
                // It would differ although nothing has changed.
                None if request.is_random && reading.is_fixed() => reading.reads = None,
                None => reading.remember(sql, request.options, values, &result),
            }
        }
        Ok(result)
    }

    async fn read_in_new_snapshot(
        &mut self,
        session: &Session,
        sql: &str,
        values: Vec<Value>,
        request: Request<'_>,
    ) -> Result<ResultSet, MysqlError> {
        let [lasting, brief] = snapshot_slots(session);
        let mut reading = self.current.reading.take().ok_or_else(changed)?;
        self.forget_transaction(session).await;
        let was_for_old_tables = self.current.in_snapshot.is_some();
        self.note_new_snapshot(session);
        if was_for_old_tables {
            self.current.reading = Some(reading);
            return Err(schema_changed());
        }
        reading.slot = (reading.slot.take()).or_else(|| lasting.try_acquire_owned().ok());
        let _brief = match reading.slot {
            Some(_) => None,
            None => brief.acquire_owned().await.ok(),
        };
        let mut repeated = self.run(session, "BEGIN READONLY").await;
        if repeated.is_ok() {
            repeated = self.repeat(session, &reading).await;
        }

        let keeps = repeated.is_ok() && reading.slot.is_some();
        let outcome = match repeated {
            Ok(()) => self.execute(session, sql, values, request).await,
            Err(refusal) => Err(refusal),
        };
        if !keeps && self.streamed.is_none() {
            self.forget_transaction(session).await;
        }
        self.current.reading = Some(reading);
        outcome
    }

    /// Checks the earlier reads in the engine's new transaction.
    async fn repeat(&mut self, session: &Session, reading: &Reading) -> Result<(), MysqlError> {
        let reads = reading.reads.as_ref().ok_or_else(changed)?;
        for read in reads {
            let request = Request {
                options: &read.options,
                ..Request::ROWS
            };
            let again = self
                .execute(session, &read.sql, read.values.clone(), request)
                .await;
            // Their table or column may be gone.
            let is_passing = |refusal: &MysqlError| {
                is_interrupted(refusal) || refusal.is(errors::LOCK_WAIT_TIMEOUT)
            };
            let again = again.map_err(|refusal| {
                if is_passing(&refusal) {
                    refusal
                } else {
                    changed()
                }
            })?;
            drop(self.take_result_memory());
            if again.digest() != read.digest {
                return Err(changed());
            }
        }
        Ok(())
    }
}

fn snapshot_slots(session: &Session) -> [Arc<Semaphore>; 2] {
    let slots = session.server().snapshots.slots.get_or_init(|| {
        let engine = session.server().front.engine.get();
        let all = engine.map_or(16, |engine| engine.options().transactions_max);
        [all - all.div_ceil(4), all.div_ceil(8).max(1)].map(|count| Arc::new(Semaphore::new(count)))
    });
    slots.clone()
}

fn changed() -> MysqlError {
    let message = "Deadlock found when trying to get lock; try restarting transaction (its snapshot could not be \
                   kept, and what it has read may have changed: commit sooner, use READ COMMITTED, or raise \
                   sql.transactions_max)";
    MysqlError::of(errors::LOCK_DEADLOCK, message)
}
