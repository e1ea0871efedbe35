//! A session's side of its interactive transaction: beginning it, and sending it statements.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tokio::sync::oneshot;
use tokio::task::coop::consume_budget;

use super::Session;
use crate::activity::Phase;
use crate::adapter::recording::Recording;
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::locking::table::TURN;
use crate::locking::{Isolation, OnLocked};
use crate::result::{Params, ResultSet};
use crate::statement_gate::{BeginKind, Kind};
use crate::statement_options::{Piece, Repeatable, StatementOptions};
use crate::threads::cancel::{Cancel, CancelOnDrop};
use crate::threads::inline_reads;
use crate::threads::journal::Journal;
use crate::threads::private::running;
use crate::threads::shared::Role;
use crate::threads::snapshot_reads::{CHANGED_SQL, Read};
use crate::threads::statement::{Reply, RunLimits};
use crate::threads::step::{Request, RunStep, Step, StepReply};
use crate::threads::transaction_pool;
use crate::threads::writing_loan::{Offered, make_way};

/// No longer text is inspected to see whether it is a COMMIT that may join a group.
const COMMIT_BYTES_MAX: usize = 24;

/// What a suspended transaction needs no replay for.
enum Shortcut {
    Rollback,
    /// It has written nothing, and all that it read was true at its last statement.
    Commit,
    /// It sees the newest commit, and no table that the transaction has written.
    Read,
}

impl Session {
    /// The next transaction will go on from the snapshot of this position, so its pages are kept, if this node is the primary.
    pub fn keep_snapshot(&mut self, position: u64) {
        let (shared, position) = (self.shared(), Seq::new(position));
        let kept = self.snapshot.clone().filter(|it| it.position == position);
        let keep = || (shared.role() == Role::Primary).then(|| shared.moment(position))?;
        self.snapshot = kept.or_else(keep);
    }

    pub(super) async fn open_transaction(
        &mut self,
        sql: &str,
        kind: BeginKind,
        params: &Params,
    ) -> Result<ResultSet> {
        let snapshot = self.snapshot.take();
        if self.shared().role() == Role::Closed {
            return Err(Error::Closed);
        }
        let _unanswered = self.shared().admit()?;
        let named = Isolation::named_by(sql, params);
        let is_concurrent = named.is_some_and(|isolation| isolation != Isolation::Serial);
        self.introduce();
        let mut waits = self.waits();
        waits.on_locked = OnLocked::of_begin(&params.positional);
        if kind == BeginKind::Immediate {
            self.shared().check_writable()?;
            self.shared().check_replicas()?;
            // The turn is granted for this statement; a waiter takes no thread.
            while !is_concurrent && !self.is_granted(&TURN) {
                let _beginning = self.shared().beginning.clone();
                Box::pin(self.wait_for(&mut waits, TURN, 0)).await?;
            }
        }
        let opened =
            transaction_pool::open(self.shared(), self.locks.owner, self.foreign_keys, named)?;
        if let Some(activity) = &self.activity {
            activity.note_transaction(Box::new(opened.handle()));
        }
        opened.when_suspended(|journal| journal.reads.expect(snapshot));
        self.transaction = Some(opened);
        self.has_strict_definitions = true;
        match is_concurrent {
            true => Ok(ResultSet::default()),
            false => {
                self.step(sql, StatementOptions::NONE, Params::default(), false)
                    .await
            }
        }
    }

    /// Runs a statement inside the open transaction, again after each lock that it had to wait for.
    pub(super) async fn step(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        mut params: Params,
        want_rows: bool,
    ) -> Result<ResultSet> {
        let _unanswered = self.shared().unanswered.clone();
        let mut waits = self.waits();
        waits.on_locked = options.on_locked();
        if let Err(why) = self.shared().locks.begin_statement(self.locks.owner) {
            self.transaction = None;
            return Err(why);
        }
        match options.piece {
            Some(Piece::First) => return Box::pin(self.first_piece(sql, options, params)).await,
            Some(Piece::Next) => return Box::pin(self.next_piece()).await,
            None => {}
        }
        match (self.shortcut(sql, options), options.repeatable) {
            (Some(Shortcut::Read), Some(Repeatable::Now)) => {
                let read = self.read_at_moment(sql, options, params.clone());
                if let Some(result) = Box::pin(read).await? {
                    return Ok(result);
                }
            }
            (Some(shortcut), None) => {
                return self
                    .take_shortcut(shortcut, sql, options, params, want_rows)
                    .await;
            }
            _ => {}
        }
        let reply = loop {
            let cancel = self.new_cancel();
            if let Some(reply) = self.read_here(sql, options, &mut params, want_rows, &cancel) {
                consume_budget().await;
                break reply;
            }
            let reply = self
                .send_step(sql, options, params, want_rows, cancel.clone())
                .await?;
            let Some((claim, returned)) = cancel.take_blocked(&reply.outcome) else {
                self.keep_after_error(&reply.outcome, &cancel);
                break reply;
            };
            params = returned;
            let bytes = sql.len() + params.size_bytes();
            Box::pin(self.wait_for(&mut waits, claim, bytes)).await?;
        };
        if options.locks.is_some() && reply.outcome.is_ok() {
            self.shared().locks.note_locked(self.locks.owner);
        }
        drop(waits);
        let outcome = reply.outcome.map(|reply| self.keep(reply));
        self.wait_for_replicas(reply.committed).await?;
        if reply.open
            && outcome.is_ok()
            && let Err(error) = self.shared().check_current()
        {
            // The statement has run: sent again, as it may be now, it would run twice.
            self.transaction = None;
            return Err(error);
        }
        outcome
    }

    /// Runs a short read in the snapshot that the transaction has lent.
    fn read_here(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: &mut Params,
        want_rows: bool,
        cancel: &Arc<Cancel>,
    ) -> Option<StepReply> {
        // These two options concern the transaction's thread.
        if options.is_lasting || options.is_untimed {
            return None;
        }
        let (shared, loan) = (self.shared(), self.transaction.as_ref()?.loan());
        let limits = RunLimits {
            time_max: shared.statement_time(inline_reads::TIME_MAX),
            result_bytes_max: shared.options.result_bytes_max,
        };
        let result = loan.read(
            (sql, options, params, want_rows),
            cancel,
            limits,
            shared.options.reads_here,
        )?;
        shared.counters.short_reads.fetch_add(1, Ordering::Relaxed);
        self.result_memory = cancel.take_memory();
        let values = self.values;
        Some(StepReply {
            outcome: Ok(Reply { result, values }),
            open: true,
            committed: None,
        })
    }

    async fn send_step(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        want_rows: bool,
        cancel: Arc<Cancel>,
    ) -> Result<StepReply> {
        let Some(transaction) = &self.transaction else {
            return Err(Error::Closed);
        };
        // Only the transaction knows whether it is still open behind a killed statement.
        cancel.claim();
        if transaction.when_suspended(|_| ()).is_some() {
            cancel.note(Phase::WaitingForLock);
        }
        let guard = CancelOnDrop::new(cancel.clone());
        let (respond, answer) = oneshot::channel();
        let request = Request {
            sql: sql.to_owned(),
            options: options.clone(),
            params,
            want_rows,
            values: self.values,
            schema_read_at: self.schema_read_at,
            cancel,
            reserves_ids: false,
        };
        let step = RunStep {
            request,
            may_join: sql.len() <= COMMIT_BYTES_MAX
                && matches!(self.classify(sql), Ok(Kind::Commit)),
            respond,
        };
        let mut took = Duration::ZERO;
        match transaction.loan().offer(self.shared(), step) {
            Offered::Answered(time) => took = time,
            Offered::Unsettled => transaction.wake(),
            Offered::Declined(step) => match transaction.send(Step::Run(step)) {
                Ok(None) => {}
                Ok(Some(suspended)) => {
                    let started = Instant::now();
                    match running::on_session(self.shared(), suspended) {
                        Some(suspended) => self.shared().push_resume(suspended),
                        None => took = started.elapsed(),
                    }
                }
                Err(error) => {
                    self.transaction = None;
                    return Err(error);
                }
            },
        }
        let answer = guard.answer(answer).await?;
        self.result_memory = guard.disarm();
        let Some(reply) = answer else {
            let error = self.transaction.take().map(|t| t.why_ended());
            return Err(error.unwrap_or(Error::Closed));
        };
        if !reply.open {
            self.transaction = None;
        }
        make_way(took).await;
        Ok(reply)
    }

    fn shortcut(&self, sql: &str, options: &StatementOptions) -> Option<Shortcut> {
        let transaction = self.transaction.as_ref()?;
        let (isolation, has_written) =
            transaction.when_suspended(|j| (j.isolation, j.has_written))?;
        let known = self
            .known(&self.shared().facts.get(), sql, &options.plan)
            .ok()?;
        match known.kind {
            Kind::Rollback => Some(Shortcut::Rollback),
            Kind::Commit if !has_written => Some(Shortcut::Commit),
            Kind::Read if isolation.reads_committed() && options.locks.is_none() => {
                // The writer has looked its tables up if it has run it in such a transaction before.
                let access = known.access[usize::from(self.foreign_keys)].get();
                let is_apart =
                    || transaction.when_suspended(|j| Some(j.is_invisible_to(access?)))?;
                (!has_written || is_apart()?).then_some(Shortcut::Read)
            }
            _ => None,
        }
    }

    /// Runs a repeatable read outside its suspended transaction. Returns nothing if others have changed its tables since
    /// the transaction's moment: only the writer can tell whether that matters.
    async fn read_at_moment(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
    ) -> Result<Option<ResultSet>> {
        let known = self.inspect(&self.shared().facts.get(), sql, &options.plan)?;
        let Some(access) = known.access[usize::from(self.foreign_keys)].get().cloned() else {
            return Ok(None);
        };
        if self.with_journal(|it| it.reads.is_outdated_for(&access)) != Some(false) {
            return Ok(None);
        }
        let statement = self.statement(known, options.report, params.clone(), true)?;
        let cancel = statement.cancel.clone();
        let mut result = self.read(statement).await?;
        let Some(position) = result.position.take() else {
            return Ok(None);
        };
        if let Some(bounds) = self
            .with_journal(|it| it.reads.stretch_to(position))
            .flatten()
        {
            let memory = self.take_result_memory();
            let records = self.read_own(CHANGED_SQL, bounds).await?;
            self.with_journal(|it| it.reads.note_stretch(position, &records.rows));
            self.result_memory = memory;
        }
        let request = Request {
            sql: sql.to_owned(),
            options: options.clone(),
            params,
            want_rows: true,
            values: self.values,
            schema_read_at: None,
            cancel,
            reserves_ids: false,
        };
        let remembered = self.with_journal(|journal| {
            journal.reads.keep_pages(|it| self.shared().moment(it));
            let read = Read {
                request,
                recording: Recording::default(),
                access,
                digest: result.digest(),
                place: journal.entries.len(),
                writes: journal.reads.writes(),
            };
            let is_true = !journal.reads.is_outdated_for(&read.access);
            is_true.then(|| journal.reads.remember(read, &mut journal.charge))
        });
        Ok(remembered.flatten().map(|()| result))
    }

    fn with_journal<T>(&self, work: impl FnOnce(&mut Journal) -> T) -> Option<T> {
        self.transaction.as_ref()?.when_suspended(work)
    }

    async fn take_shortcut(
        &mut self,
        shortcut: Shortcut,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        want_rows: bool,
    ) -> Result<ResultSet> {
        let position = match shortcut {
            Shortcut::Read => {
                let inspected = self.inspect(&self.shared().facts.get(), sql, &options.plan)?;
                let result = self
                    .read(self.statement(inspected, options.report, params, want_rows)?)
                    .await?;
                return Ok(ResultSet {
                    position: None,
                    ..result
                });
            }
            Shortcut::Rollback => None,
            Shortcut::Commit => Some(self.shared().head.borrow().seq),
        };
        self.transaction = None;
        self.wait_for_replicas(position).await?;
        Ok(ResultSet {
            position,
            ..ResultSet::default()
        })
    }
}
