//! A span is one frame around a statement that can still fail after one of its queries has succeeded.
//!
//! `Session::answer` asks for one around statements, and the interpreter around its own operations and the arguments of a
//! CALL. Except for LOAD DATA, it opens only when a function that writes is reached.

use tidegate_mysql_dialect::MysqlError;

use crate::program_state::Span;
use crate::run::Frame;
use crate::session::Session;

impl Session {
    /// Returns true if the caller must [close](Self::close_span) a span. A trigger or a function has its caller's frame.
    pub(crate) fn want_span(&mut self) -> bool {
        let is_outermost = self.programs.within().is_none();
        if is_outermost {
            self.programs.span = Span::Wanted;
        }
        is_outermost
    }

    pub(crate) async fn open_span(&mut self) -> Result<(), MysqlError> {
        let (frame, span) = match self.is_in_transaction() {
            true => (Frame::OuterSavepoint, Span::Savepoint),
            false => (Frame::Transaction, Span::Transaction),
        };
        self.open_frame(frame).await?;
        self.programs.span = span;
        Ok(())
    }

    /// Keeps the span's writes if its statement has succeeded, and returns the first error.
    pub(crate) async fn close_span<T, E: From<MysqlError>>(
        &mut self,
        ran: Result<T, E>,
    ) -> Result<T, E> {
        let frame = match std::mem::take(&mut self.programs.span) {
            Span::Nothing | Span::Wanted => return ran,
            Span::Transaction => Frame::Transaction,
            Span::Savepoint => Frame::OuterSavepoint,
        };
        let keeps = ran.is_ok();
        let closed = Box::pin(self.close_frame(frame, keeps)).await;
        let value = ran?;
        closed?;
        Ok(value)
    }
}
