//! Frames hold the steps of a statement together, so that it happens as a whole or not at all.
//!
//! A **span** is one frame around a statement that can still fail after one of its queries has succeeded. Except for
//! LOAD DATA, it opens only when a function that writes is reached.

use tidegate_engine::locking::{BEGIN_WHOLE, Isolation};
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_wire::session_commands::Begin;

use super::reading::Reading;
use super::{Current, Lost, Transaction};
use crate::error::{is_interrupted, lost};
use crate::session::Session;

/// See the module's head.
#[derive(Default, PartialEq, Eq)]
pub(super) enum Span {
    #[default]
    Nothing,
    /// It opens before the first function that writes.
    Wanted,
    Transaction,
    Savepoint,
}

/// A statement outside a transaction is tried so often in a concurrent frame, and then in one that cannot conflict.
pub(crate) const CONCURRENT_TRIES: usize = 3;

/// What holds several steps together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Frame {
    Transaction,
    /// A transaction that waits only for the holders of its rows.
    Concurrent,
    /// A savepoint around a statement that runs inside so many programs.
    Savepoint(usize),
    /// A savepoint around queries or writes that have frames of their own.
    OuterSavepoint,
}

/// What holds a query and the statements of its functions together.
pub(crate) enum Bracket {
    Nothing,
    Frame(Frame),
    /// A snapshot stands in for this READ COMMITTED transaction, which has not written yet.
    Snapshot(Box<Reading>),
}

impl Transaction {
    pub(crate) async fn open_frame(
        &mut self,
        session: &Session,
        frame: Frame,
    ) -> Result<(), MysqlError> {
        match frame {
            Frame::Transaction => self.begin_frame(session).await,
            Frame::Concurrent => self.begin_concurrent_frame(session).await,
            Frame::Savepoint(_) | Frame::OuterSavepoint => {
                self.at_savepoint(session, "SAVEPOINT", frame).await
            }
        }
    }

    pub(crate) async fn close_frame(
        &mut self,
        session: &Session,
        frame: Frame,
        keeps: bool,
    ) -> Result<(), MysqlError> {
        if matches!(frame, Frame::Transaction | Frame::Concurrent) {
            let ended = self.end(session, keeps).await;
            if ended.is_err() {
                // The client began no transaction, and its next statements must not run in this one.
                self.forget_transaction(session).await;
            }
            return ended;
        }
        let released = match keeps {
            true => self.at_savepoint(session, "RELEASE", frame).await,
            false => Ok(()),
        };
        match keeps && released.is_ok() {
            true => Ok(()),
            false => released.and(Box::pin(self.undo_frame(session, frame)).await),
        }
    }

    /// The same for one that holds the write lock.
    pub(super) async fn begin_frame(&mut self, session: &Session) -> Result<(), MysqlError> {
        if session.only_reads() {
            return self.begin(session, Begin::Write).await;
        }
        self.note_begin(session, Begin::Write, false);
        self.take_turn(session, BEGIN_WHOLE).await
    }

    /// Begins a concurrent transaction around the steps of one statement.
    async fn begin_concurrent_frame(&mut self, session: &Session) -> Result<(), MysqlError> {
        self.note_begin(session, Begin::Write, true);
        self.run(session, Isolation::ReadCommitted.begin_sql())
            .await
    }

    /// Returns to a frame's savepoint. If that fails the transaction is lost, since it would commit half a statement.
    async fn undo_frame(&mut self, session: &Session, frame: Frame) -> Result<(), MysqlError> {
        let mut undone = self.at_savepoint(session, "ROLLBACK TO", frame).await;
        if undone.as_ref().is_err_and(is_interrupted) {
            // A kill or a time limit stops one statement of the engine.
            undone = self.at_savepoint(session, "ROLLBACK TO", frame).await;
        }
        if undone.is_ok() {
            self.at_savepoint(session, "RELEASE", frame).await.ok();
            return Ok(());
        }
        self.lost.get_or_insert(Lost::Untold);
        self.forget_transaction(session).await;
        Err(lost())
    }

    /// Runs a command on a frame's savepoint, whose name differs from those of the frames around it.
    async fn at_savepoint(
        &mut self,
        session: &Session,
        words: &str,
        frame: Frame,
    ) -> Result<(), MysqlError> {
        if self.lost.is_some() {
            return Err(lost());
        }
        let sql = match frame {
            Frame::Savepoint(depth) => format!("{words} mysql_statement_{depth}"),
            _ => format!("{words} mysql_span"),
        };
        self.run(session, &sql).await
    }

    /// The running statement needs a span as soon as one of its functions writes.
    pub(crate) fn want_span(&mut self) {
        self.span = Span::Wanted;
    }

    pub(crate) async fn open_span(&mut self, session: &Session) -> Result<(), MysqlError> {
        let (frame, span) = match self.is_in_transaction() {
            true => (Frame::OuterSavepoint, Span::Savepoint),
            false => (Frame::Transaction, Span::Transaction),
        };
        self.open_frame(session, frame).await?;
        self.span = span;
        Ok(())
    }

    /// Keeps the span's writes if its statement has succeeded, and returns the first error.
    pub(crate) async fn close_span<T, E: From<MysqlError>>(
        &mut self,
        session: &Session,
        ran: Result<T, E>,
    ) -> Result<T, E> {
        let frame = match std::mem::take(&mut self.span) {
            Span::Nothing | Span::Wanted => return ran,
            Span::Transaction => Frame::Transaction,
            Span::Savepoint => Frame::OuterSavepoint,
        };
        let keeps = ran.is_ok();
        let closed = Box::pin(self.close_frame(session, frame, keeps)).await;
        let value = ran?;
        closed?;
        Ok(value)
    }

    /// `depth` counts the programs that the query runs inside. It `is_outermost` if all of those are procedures.
    pub(crate) async fn open_bracket(
        &mut self,
        session: &Session,
        writes: bool,
        depth: usize,
        is_outermost: bool,
    ) -> Result<Bracket, MysqlError> {
        self.begin_implicitly(session).await?;
        self.pass_on_foreign_keys(session).await?;
        // In such a session the function's own write is refused.
        let writes = writes && !self.is_read_only(session) && self.read_lock.is_none();
        if writes {
            self.begin_writing(session).await?;
            if self.span == Span::Wanted && is_outermost {
                self.open_span(session).await?;
            }
        }
        match (self.is_in_transaction(), writes) {
            (true, false) if self.current.reading.is_some() && !self.reads_repeatably() => {
                let memory = session.server().front.bodies.retained();
                let own = self
                    .current
                    .reading
                    .replace(Reading::new(Isolation::ReadCommitted, memory));
                return Ok(own
                    .map(Box::new)
                    .map_or(Bracket::Nothing, Bracket::Snapshot));
            }
            (true, false) => return Ok(Bracket::Nothing),
            (true, true) => {
                self.open_frame(session, Frame::Savepoint(depth)).await?;
                return Ok(Bracket::Frame(Frame::Savepoint(depth)));
            }
            (false, true) => self.open_frame(session, Frame::Transaction).await?,
            (false, false) => self.begin(session, Begin::Read).await?,
        }
        Ok(Bracket::Frame(Frame::Transaction))
    }

    pub(crate) async fn close_bracket(
        &mut self,
        session: &Session,
        bracket: Bracket,
        keeps: bool,
    ) -> Result<(), MysqlError> {
        match bracket {
            Bracket::Nothing => Ok(()),
            Bracket::Snapshot(own) => {
                self.forget_transaction(session).await;
                self.note_new_snapshot(session);
                self.current.reading = self.lost.is_none().then_some(*own);
                Ok(())
            }
            Bracket::Frame(frame) => self.close_frame(session, frame, keeps).await,
        }
    }

    /// Notes that the steps of a statement begin. If they are broken off, nothing of the transaction is kept.
    pub(crate) fn begin_steps(&mut self) {
        self.unfinished += 1;
    }

    pub(crate) fn end_steps(&mut self) {
        self.unfinished -= 1;
    }

    /// Steps aside for a frame of its own, until [`Self::step_back`]. The client's transaction must have at most a
    /// snapshot, which its first write would give up anyway.
    pub(crate) async fn step_aside(&mut self, session: &Session) -> Current {
        let of_client = std::mem::take(&mut self.current);
        self.forget_transaction(session).await;
        of_client
    }

    pub(crate) fn step_back(&mut self, session: &Session, of_client: Current) {
        self.current = of_client;
        self.note_new_snapshot(session);
    }
}
