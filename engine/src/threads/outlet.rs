//! Runs a read whose rows leave in pieces. The thread is one piece ahead of its session, and waits there.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;
use tokio::sync::oneshot;

use crate::adapter::{Connection, Row};
use crate::error::{Error, Result};
use crate::log::view::read_head;
use crate::memory::{self, Reservation};
use crate::result::ResultSet;
use crate::streaming::{self, Limits, NO_RESULT_MEMORY};
use crate::supervision;
use crate::threads::loan::Loan;
use crate::threads::rows::row_bytes;
use crate::threads::statement::{self, MEMORY_POLL, RunLimits, Statement};

/// A piece is complete when it takes this much memory, with its encoded copy.
const PIECE_BYTES: usize = 1 << 20;
/// A thread that waits for its client looks this often whether it has to stop.
const POLL: Duration = Duration::from_millis(20);

/// A session's request for the next piece.
pub(crate) type Ask = oneshot::Sender<(ResultSet, Reservation)>;

/// The way from a transaction's thread to its session.
pub(crate) struct Outlet<'a> {
    asks: Receiver<Ask>,
    /// Counts the steps that are sent to the transaction. Any further one stops the read.
    loan: &'a Loan,
    steps_sent: u64,
    limits: Limits,
}

struct Pieces<'a> {
    outlet: &'a Outlet<'a>,
    statement: &'a Statement,
    /// The limits of a whole result apply to each row, and to the time for each piece.
    of_piece: RunLimits,
    began: Instant,
    piece: ResultSet,
    /// What the piece needs, and what it has.
    cost: usize,
    memory: Reservation,
    /// Of all pieces so far.
    bytes: u64,
    rows: u64,
}

impl<'a> Outlet<'a> {
    pub(crate) fn new(asks: Receiver<Ask>, loan: &'a Loan, limits: Limits) -> Self {
        Self {
            asks,
            loan,
            steps_sent: loan.steps_sent(),
            limits,
        }
    }

    /// Runs a read in the connection's snapshot, and returns the piece without rows.
    pub(crate) fn run(
        &self,
        connection: &mut Connection,
        statement: &Statement,
        of_piece: RunLimits,
    ) -> Result<ResultSet> {
        let mut pieces = Pieces {
            outlet: self,
            statement,
            of_piece,
            began: Instant::now(),
            piece: ResultSet::default(),
            cost: 0,
            memory: Reservation::default(),
            bytes: 0,
            rows: 0,
        };
        pieces.piece.position = Some(read_head(connection)?);
        statement::supervised(connection, statement, of_piece.time_max, |connection| {
            let columns = statement.run_planned(connection, |connection, sql, bindings| {
                let columns = connection.describe(sql)?.columns;
                pieces.piece.columns.clone_from(&columns);
                let written = statement.inspected.parameters.as_ref();
                let each = |row: &Row<'_>| pieces.push(row);
                connection.run_rewritten(sql, bindings, written, None, None, each)?;
                Ok(columns)
            })?;
            if !pieces.piece.rows.is_empty() {
                pieces.memory.resize(pieces.cost);
                pieces.send()?;
            }
            Ok(ResultSet {
                columns,
                rows_read: pieces.rows,
                ..ResultSet::default()
            })
        })
    }
}

impl Pieces<'_> {
    fn push(&mut self, row: &Row<'_>) -> Result<()> {
        let bytes = row_bytes(row);
        (self.bytes, self.rows) = (self.bytes + bytes as u64, self.rows + 1);
        if bytes > self.of_piece.result_bytes_max {
            return Err(streaming::too_large(self.of_piece.result_bytes_max));
        }
        if let Some(max) = self.outlet.limits.bytes_max.filter(|max| self.bytes > *max) {
            return Err(Error::TooLarge(format!(
                "the streamed result is larger than {max} bytes (sql.streaming_bytes_max)"
            )));
        }
        self.cost += memory::cost_of_row(row.values());
        let is_complete = self.cost >= PIECE_BYTES;
        if is_complete {
            self.reserve()?;
        }
        self.piece.rows.push(row.to_values()?);
        if is_complete { self.send() } else { Ok(()) }
    }

    fn reserve(&mut self) -> Result<()> {
        let since = Instant::now();
        while !self.memory.try_resize(self.cost) {
            supervision::end_turn();
            self.check()?;
            if since.elapsed() >= self.of_piece.time_max {
                return Err(Error::Overloaded(NO_RESULT_MEMORY.into()));
            }
            std::thread::sleep(MEMORY_POLL);
        }
        supervision::note_result(self.cost);
        Ok(())
    }

    /// Waits until the session asks for the piece.
    fn send(&mut self) -> Result<()> {
        supervision::end_turn();
        let (since, idle_max) = (Instant::now(), self.outlet.limits.idle_max);
        let ask = loop {
            self.check()?;
            match self.outlet.asks.recv_timeout(POLL) {
                Ok(ask) => break ask,
                Err(RecvTimeoutError::Disconnected) => return Err(Error::Interrupted),
                Err(RecvTimeoutError::Timeout) if since.elapsed() < idle_max => {}
                Err(RecvTimeoutError::Timeout) => {
                    return Err(stopped(&format!(
                        "its client took no rows for {idle_max:?} (sql.streaming_idle)"
                    )));
                }
            }
        };
        self.cost = 0;
        let (piece, memory) = (&mut self.piece, &mut self.memory);
        let sent = ask.send((std::mem::take(piece), std::mem::take(memory)));
        let deadline = Instant::now().checked_add(self.of_piece.time_max);
        supervision::stop_at(deadline, self.statement.cancel.clone());
        sent.map_err(|_| Error::Interrupted)
    }

    fn check(&self) -> Result<()> {
        let (outlet, time_max) = (self.outlet, self.outlet.limits.time_max);
        if self.statement.cancel.is_cancelled() || outlet.loan.steps_sent() != outlet.steps_sent {
            return Err(Error::Interrupted);
        }
        match self.began.elapsed() < time_max {
            true => Ok(()),
            false => Err(stopped(&format!(
                "it took longer than {time_max:?} (sql.streaming_timeout)"
            ))),
        }
    }
}

fn stopped(why: &str) -> Error {
    Error::Sql {
        code: ErrorCode::Interrupt,
        message: format!("the result is incomplete, because {why}"),
    }
}
