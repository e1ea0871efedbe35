//! A read view: one read transaction, in which everything is of one snapshot.
//!
//! The tail, the digest and the snapshot all stand on it: the head, the keys touched up to
//! it and the rows those keys have now are read in one view and so belong together.
//!
//! Two traps of the engine are kept out here. The snapshot is taken at the first read, not
//! at BEGIN, so the view reads its head at once. And some errors roll the transaction back
//! and leave the connection in autocommit (a bad JSON text in a SELECT is enough), after
//! which later reads would see other commits; so the view checks after every statement that
//! it still stands, and an abandoned view answers nothing any more.

use std::ops::ControlFlow;
use std::sync::Arc;

use crate::adapter::{Connection, Row, Watermark, table_exists};
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::gate::{Pass, ReadGate};
use crate::log::logged;
use crate::names;
use crate::sqlite_file::scrub::FreePages;
use crate::value::Value;

pub use crate::adapter::Reads;

/// A read transaction. Ends when dropped.
pub struct ReadView<'c> {
    connection: &'c mut Connection,
    head: Seq,
    _pass: Pass,
}

impl<'c> ReadView<'c> {
    /// Begins a read transaction and reads the head, which fixes the snapshot.
    /// Waits while a checkpoint holds the gate.
    pub fn begin(connection: &'c mut Connection, gate: &Arc<ReadGate>) -> Result<Self> {
        let pass = gate.enter();
        Self::begin_inside(connection, pass)
    }

    /// The same for reading the whole file: checkpoints do not try to wait for it.
    pub fn begin_long(connection: &'c mut Connection, gate: &Arc<ReadGate>) -> Result<Self> {
        let pass = gate.enter_long();
        Self::begin_inside(connection, pass)
    }

    fn begin_inside(connection: &'c mut Connection, pass: Pass) -> Result<Self> {
        let mut view = Self {
            connection,
            head: Seq::ZERO,
            _pass: pass,
        };
        view.head = begin_snapshot(view.connection)?;
        view.check_open()?;
        Ok(view)
    }

    /// The log's head in this snapshot.
    pub fn head(&self) -> Seq {
        self.head
    }

    /// When the newest transaction in this snapshot was committed, by the primary's clock, in milliseconds
    /// since 1970. The log keeps whole seconds.
    pub fn committed_ms(&mut self) -> Result<i64> {
        let sql = "SELECT change_time FROM turso_cdc WHERE change_id = ?";
        let mut seconds = 0;
        self.query(sql, &[self.head.to_sql().into()], |row| {
            seconds = row.integer(0)?;
            Ok(())
        })?;
        Ok(seconds.saturating_mul(1000))
    }

    /// Runs a query inside the view.
    pub fn query(
        &mut self,
        sql: &str,
        params: &[Value],
        each: impl FnMut(&Row<'_>) -> Result<()>,
    ) -> Result<()> {
        self.with(|connection| connection.query(sql, params, each).map(drop))
    }

    /// Runs a query inside the view until `each` breaks.
    pub fn query_until(
        &mut self,
        sql: &str,
        params: &[Value],
        each: impl FnMut(&Row<'_>) -> Result<ControlFlow<()>>,
    ) -> Result<()> {
        let params = params.iter().map(Value::as_ref);
        self.with(|connection| connection.run_until(sql, params, each).map(drop))
    }

    /// All rows of a query, owned.
    pub fn query_all(&mut self, sql: &str, params: &[Value]) -> Result<Vec<Vec<Value>>> {
        let mut rows = Vec::new();
        self.query(sql, params, |row| {
            rows.push(row.to_values()?);
            Ok(())
        })?;
        Ok(rows)
    }

    /// Runs several queries inside the view, for readers that also work outside one.
    pub(crate) fn with<T>(&mut self, work: impl FnOnce(&mut Connection) -> Result<T>) -> Result<T> {
        self.check_open()?;
        let outcome = crate::memory::duties::reading(|| work(self.connection))?;
        self.check_open()?;
        Ok(outcome)
    }

    /// The pages of this snapshot.
    pub fn watermark(&mut self) -> Result<Watermark> {
        self.check_open()?;
        self.connection.watermark()
    }

    /// Reads one page of this snapshot; see [`Connection::read_page`].
    pub fn read_page(&mut self, page: u32, at: Watermark, buffer: &mut [u8]) -> Result<bool> {
        self.check_open()?;
        self.connection.read_page(page, at, buffer)
    }

    /// The free list of this snapshot.
    pub(crate) fn free_pages(&mut self) -> Result<FreePages> {
        let (at, page_bytes) = (self.watermark()?, self.connection.page_bytes());
        FreePages::read(|number| {
            let mut page = vec![0; page_bytes as usize];
            self.read_page(number, at, &mut page)?;
            Ok(page)
        })
    }

    fn check_open(&self) -> Result<()> {
        if self.connection.is_autocommit() {
            Err(Error::Io(
                "the read transaction was ended by an error; nothing it read is used".into(),
            ))
        } else {
            Ok(())
        }
    }
}

impl Reads for ReadView<'_> {
    fn read(
        &mut self,
        sql: &str,
        params: &[Value],
        each: impl FnMut(&Row<'_>) -> Result<()>,
    ) -> Result<()> {
        self.query(sql, params, each)
    }
}

impl Drop for ReadView<'_> {
    fn drop(&mut self) {
        if !self.connection.is_autocommit() && self.connection.execute("COMMIT", &[]).is_err() {
            // The connection is of no use if it cannot even end a read transaction.
            self.connection.execute("ROLLBACK", &[]).ok();
        }
    }
}

/// Begins a read transaction, and gives its head.
///
/// A schema change at that moment can leave the connection with another schema than its snapshot has, for good.
pub(crate) fn begin_snapshot(connection: &mut Connection) -> Result<Seq> {
    const TRIES_MAX: usize = 100;
    let mut tries = 1..TRIES_MAX;
    loop {
        connection.execute("BEGIN", &[])?;
        match read_head(connection) {
            Err(error) if error.is_schema_change() && tries.next().is_some() => {
                connection.execute("ROLLBACK", &[])?;
                std::thread::yield_now();
            }
            head => return head,
        }
    }
}

/// The head of the log: the highest position written. An absent table is an empty log, but
/// only where nothing was ever recorded; with a history it means that the log was dropped.
pub fn read_head(connection: &mut Connection) -> Result<Seq> {
    // One statement where there is a log, which is nearly always.
    if let Ok(head) = logged::head(connection) {
        return Ok(head);
    }
    if table_exists(connection, names::CAPTURE_TABLE)? {
        return logged::head(connection);
    }
    let sql = format!("SELECT count(*) FROM {}", names::HISTORY_TABLE);
    match connection.query_integer(&sql, &[])? {
        Some(0) => Ok(Seq::ZERO),
        _ => Err(Error::Fatal(
            "the capture table is missing although this database has a history".into(),
        )),
    }
}
