//! Sends the answer of a statement. An error takes the place of the next row, and of the result's end.

use tidegate_engine::Value;
use tidegate_engine::memory::Reservation;
use tidegate_mysql_dialect::Column;
use tidegate_mysql_wire::charsets::{to_latin1, to_own_charsets};
use tidegate_mysql_wire::reply;
use tidegate_mysql_wire::reply::{Answer, Form, status};

use super::{Connection, PIECE_BYTES, gone, manner};
use crate::handshake::Broken;

/// A client may pause with a streamed piece of up to this size, even while other results lack memory.
const MODEST_BYTES: usize = 2 << 20;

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
            Box::pin(self.show_streamed(&columns, rows, form)).await?;
        } else {
            let _memory = self.prepare_rows(&columns, &mut rows)?;
            manner(&self.session).columns(&mut self.packets, &columns, status);
            self.show_rows(&columns, rows, form).await?;
        }
        let (warnings, _) = self.session.conclude(None);
        manner(&self.session).end(&mut self.packets, status, warnings);
        Ok(())
    }

    async fn show_streamed(
        &mut self,
        columns: &[Column],
        first: Vec<Vec<Value>>,
        form: Form,
    ) -> Result<(), Broken> {
        // A move of the database must not wait for this client.
        self.session.drop_pass();
        let sent = self.show_pieces(columns, first, form).await;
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
        form: Form,
    ) -> Result<u64, Broken> {
        let mut sent = 0;
        let of_guest = (self.session.is_guest()).then(|| self.session.activity().clone());
        while !rows.is_empty() {
            sent += rows.len() as u64;
            let memory = self.prepare_rows(columns, &mut rows)?;
            self.transaction
                .set_may_pause(memory.bytes() <= MODEST_BYTES);
            self.show_rows(columns, rows, form).await?;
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
        form: Form,
    ) -> Result<(), Broken> {
        for mut row in rows {
            if self.session.variables().usual().reads_latin1 {
                to_latin1(&mut row, columns);
            }
            reply::row(&mut self.packets, columns, &row, form);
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
