//! Sends the answer of a statement. An error takes the place of the next row, and of the result's end.

use tidegate_engine::Value;
use tidegate_engine::memory::Reservation;
use tidegate_mysql_dialect::{Column, MysqlError};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::charsets::{to_latin1, to_own_charsets};
use tidegate_mysql_wire::reply;
use tidegate_mysql_wire::reply::{Answer, Form, status};

use super::{Connection, PIECE_BYTES, gone, manner};
use crate::cursor::Cursor;
use crate::handshake::Broken;

/// A client may pause with a streamed piece of up to this size, even while other results lack memory.
const MODEST_BYTES: usize = 2 << 20;

/// Where the rows of a result go.
enum Sink<'c> {
    Client(Form),
    Cursor(&'c mut Cursor),
}

impl Connection {
    pub(super) async fn show(
        &mut self,
        answer: Answer,
        form: Form,
        has_more: bool,
    ) -> Result<(), Broken> {
        let more = if has_more { status::MORE_RESULTS } else { 0 };
        let status = self.transaction.status(&self.session) | more;
        self.show_with(answer, form, status).await
    }

    /// Sends the result sets of a CALL. Its own answer follows, with its warnings.
    pub(super) async fn show_results(&mut self, form: Form) -> Result<(), Broken> {
        let raised = std::mem::take(&mut self.session.history_mut().diagnostics.raised);
        for (answer, flags, _memory) in std::mem::take(&mut self.session.history_mut().results) {
            let status = self.transaction.status(&self.session) | status::MORE_RESULTS | flags;
            self.show_with(answer, form, status).await?;
        }
        self.session.history_mut().diagnostics.raised = raised;
        Ok(())
    }

    /// Sends the answer with these status flags.
    pub(super) async fn show_with(
        &mut self,
        answer: Answer,
        form: Form,
        status: u16,
    ) -> Result<(), Broken> {
        let (columns, mut rows) = match answer {
            Answer::Done { changes, last_id } => {
                drop(self.transaction.take_result_memory());
                let (warnings, info) = self.session.conclude(None);
                let counts = (changes, last_id);
                reply::done(&mut self.packets, counts, status, warnings, &info);
                return Ok(());
            }
            Answer::Rows { columns, rows } => (columns, rows),
        };
        if self.transaction.is_streaming() {
            manner(&self.session).columns(&mut self.packets, &columns, status);
            Box::pin(self.show_streamed(&columns, rows, Sink::Client(form))).await?;
        } else {
            let _memory = self.prepare_rows(&columns, &mut rows)?;
            manner(&self.session).columns(&mut self.packets, &columns, status);
            self.show_rows(&columns, rows, &mut Sink::Client(form))
                .await?;
        }
        let (warnings, _) = self.session.conclude(None);
        manner(&self.session).end(&mut self.packets, status, warnings);
        Ok(())
    }

    /// Keeps all rows of a prepared statement for [`Self::fetch`], and sends their columns.
    pub(super) async fn open_cursor(
        &mut self,
        id: u32,
        columns: &[Column],
        mut rows: Vec<Vec<Value>>,
    ) -> Result<(), Broken> {
        // Without an engine only the session itself answers, and its results need no file.
        let engine = self.session.server().front.engine.get();
        let mut cursor = Box::new(Cursor::new(
            engine
                .map(|it| it.store().dir().to_owned())
                .unwrap_or_default(),
        ));
        let mut sink = Sink::Cursor(&mut cursor);
        if self.transaction.is_streaming() {
            self.show_streamed(columns, rows, sink).await?;
        } else {
            let _memory = self.prepare_rows(columns, &mut rows)?;
            self.show_rows(columns, rows, &mut sink).await?;
        }
        self.session.prepared_mut().keep_cursor(id, cursor)?;
        let (warnings, _) = self.session.conclude(None);
        let status = self.transaction.status(&self.session);
        manner(&self.session).cursor(&mut self.packets, columns, status, warnings);
        Ok(())
    }

    /// Sends up to `rows` rows of a statement's cursor, and closes one that has fewer.
    pub(super) async fn fetch(&mut self, id: u32, rows: u64) -> Result<(), Broken> {
        let closed = || {
            MysqlError::of(
                errors::STMT_HAS_NO_OPEN_CURSOR,
                format!("The statement ({id}) has no open cursor."),
            )
        };
        let mut cursor = self
            .session
            .prepared_mut()
            .take_cursor(id)?
            .ok_or_else(closed)?;
        let mut state = status::CURSOR_EXISTS;
        for _ in 0..rows {
            let Some(row) = cursor.pop().await? else {
                state = status::LAST_ROW_SENT;
                break;
            };
            self.packets.add(|out| out.extend_from_slice(&row));
            if self.packets.len() > PIECE_BYTES {
                self.flush().await?;
            }
        }
        if state == status::CURSOR_EXISTS {
            self.session.prepared_mut().keep_cursor(id, cursor)?;
        }
        let status = self.transaction.status(&self.session) | state;
        manner(&self.session).end(&mut self.packets, status, 0);
        Ok(())
    }

    async fn show_streamed(
        &mut self,
        columns: &[Column],
        first: Vec<Vec<Value>>,
        sink: Sink<'_>,
    ) -> Result<(), Broken> {
        // A move of the database must not wait for this client.
        self.session.drop_pass();
        let sent = self.show_pieces(columns, first, sink).await;
        match &sent {
            Ok(rows) => {
                self.transaction
                    .end_streaming(&self.session, Ok(*rows))
                    .await
            }
            Err(Broken::Told(refusal)) => {
                self.transaction
                    .end_streaming(&self.session, Err(refusal))
                    .await;
                // An error that ends the connection is sent by itself.
                self.flush().await?;
                self.wire.sequence = self.packets.sequence();
            }
            Err(Broken::Gone) => self.transaction.drop_streamed(),
        }
        sent.map(drop)
    }

    /// Returns the number of rows.
    async fn show_pieces(
        &mut self,
        columns: &[Column],
        mut rows: Vec<Vec<Value>>,
        mut sink: Sink<'_>,
    ) -> Result<u64, Broken> {
        let mut sent = 0;
        let of_guest = (self.session.is_guest()).then(|| self.session.activity().clone());
        while !rows.is_empty() {
            sent += rows.len() as u64;
            let memory = self.prepare_rows(columns, &mut rows)?;
            self.transaction
                .set_may_pause(memory.bytes() <= MODEST_BYTES);
            self.show_rows(columns, rows, &mut sink).await?;
            self.flush().await?;
            drop(memory);
            rows = tokio::select! {
                biased;
                () = gone(&mut self.wire, of_guest.as_ref()) => return Err(Broken::Gone),
                next = self.transaction.next_rows(&mut self.session, columns) => next?,
            };
        }
        Ok(sent)
    }

    /// Returns the memory of the rows, which is to be kept until they have been sent.
    fn prepare_rows(
        &mut self,
        columns: &[Column],
        rows: &mut [Vec<Value>],
    ) -> Result<Reservation, Broken> {
        let mut memory = self.transaction.take_result_memory();
        if self.session.variables().usual().reads_bytes {
            (rows.iter_mut()).try_for_each(|row| to_own_charsets(row, columns))?;
        }
        release_copy(&mut memory, rows);
        Ok(memory)
    }

    async fn show_rows(
        &mut self,
        columns: &[Column],
        rows: Vec<Vec<Value>>,
        sink: &mut Sink<'_>,
    ) -> Result<(), Broken> {
        for mut row in rows {
            if self.session.variables().usual().reads_latin1 {
                to_latin1(&mut row, columns);
            }
            match sink {
                Sink::Client(form) => reply::row(&mut self.packets, columns, &row, *form),
                Sink::Cursor(cursor) => Box::pin(cursor.push(columns, &row)).await?,
            }
            if self.packets.len() > PIECE_BYTES {
                self.flush().await?;
            }
        }
        Ok(())
    }
}

/// Rows are encoded one by one, so what was reserved for a copy of them all is released.
fn release_copy(memory: &mut Reservation, rows: &[Vec<Value>]) {
    /// A vector or a value, with what the allocator adds.
    const OVERHEAD: usize = 56;
    if memory.bytes() == 0 {
        return;
    }
    let (mut all, mut largest) = (0, 0);
    for row in rows {
        let bytes = row.iter().map(Value::size_bytes).sum::<usize>() + OVERHEAD * (row.len() + 1);
        (all, largest) = (all + bytes, largest.max(bytes));
    }
    memory.resize(memory.bytes().min(all + 2 * largest));
}
