//! A transaction that `execute("BEGIN")` of `@libsql/client` has begun and lost (ADR 415).
//!
//! That client gives each call a stream of its own, and closes it. The close arrives after BEGIN was admitted, so the
//! connection refuses the calls that follow instead, until the application ends its transaction.

use std::collections::HashMap;

use tidegate_engine::ErrorCode;

use crate::error::WireError;
use crate::hrana::request::{Request, Sql, Statement};
use crate::session::begins_with;

/// What the streams of one connection have been asked, in the order in which the client sent it.
#[derive(Default)]
pub(super) struct LoneBegins {
    /// A stream that has been asked anything else is absent.
    streams: HashMap<i32, Asked>,
    is_lost: bool,
}

#[derive(PartialEq, Eq)]
enum Asked {
    Nothing,
    Begin,
}

impl LoneBegins {
    pub(super) fn open(&mut self, stream: i32) {
        self.streams.insert(stream, Asked::Nothing);
    }

    pub(super) fn close(&mut self, stream: i32) {
        self.is_lost |= self.streams.remove(&stream) == Some(Asked::Begin);
    }

    /// Refuses the first request of a stream while the application relies on a lost transaction.
    pub(super) fn admit(
        &mut self,
        stream: i32,
        request: Option<&Request>,
    ) -> Result<(), WireError> {
        if self.streams.remove(&stream) != Some(Asked::Nothing) {
            return Ok(());
        }
        // A client that begins a transaction of its own accord wants no rows, and may well close it unused.
        let sql = match request {
            Some(Request::Execute(Statement {
                sql: Sql::Text(sql),
                want_rows: true,
                ..
            })) => sql,
            _ => "",
        };
        self.is_lost &= !begins_with(sql, &["COMMIT", "END", "ROLLBACK", "RELEASE"]);
        if self.is_lost {
            return Err(WireError::new(
                ErrorCode::Refused,
                "an earlier call began a transaction and closed its stream, so this one would commit alone. Nothing has \
                 run since. Send ROLLBACK, and use `transaction()` or `batch()`",
            ));
        }
        if begins_with(sql, &["BEGIN", "SAVEPOINT"]) {
            self.streams.insert(stream, Asked::Begin);
        }
        Ok(())
    }
}
