//! LOCK TABLES, and the functions for named locks.

use std::time::Duration;

use tidegate_engine::ErrorCode;
use tidegate_engine::Value;
use tidegate_engine::functions::convert;
use tidegate_engine::locking::{LockCommand, LockMode};
use tidegate_front::error::WireError;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::words::words;

use super::Execution;
use crate::error::{conflicting_read_lock, read_only};
use crate::session::Session;
use crate::statement::by_row::locking::with_tables_of_triggers;

/// The engine's limit for the name of a lock.
const NAME_BYTES_MAX: usize = 192;

impl Execution<'_> {
    /// LOCK TABLES. Each name is SQL, and has true for WRITE.
    pub(super) async fn lock_tables(
        &mut self,
        tables: &[(String, bool)],
        wait_s: Option<u64>,
    ) -> Result<(), MysqlError> {
        self.transaction.commit_open(self.session).await?;
        if !self.transaction.has_read_lock() {
            self.transaction.unlock_tables(self.session).await?;
        }
        let names: Vec<String> = tables.iter().map(|(name, _)| name.clone()).collect();
        self.check_tables(&names).await?;
        let writes = tables.iter().any(|(_, writes)| *writes);
        if writes && self.transaction.is_read_only(self.session) {
            return Err(read_only());
        }
        // All tables stand still already.
        if self.transaction.has_read_lock() {
            return if writes {
                Err(conflicting_read_lock())
            } else {
                Ok(())
            };
        }
        let is_concurrent = self.session.variables().usual().is_concurrent;
        // A token that only reads gets a snapshot, because it must not be able to stop writers.
        if self.session.only_reads() {
            return self
                .transaction
                .lock_by_transaction(self.session, writes)
                .await;
        }
        let definitions = self
            .transaction
            .local_schema(self.session)
            .await?
            .definitions;
        let definitions = definitions.with_temporary(&self.transaction.temporary().names());
        let named = tables.iter().filter_map(|(written, writes)| {
            let last = words(written, usize::MAX).pop()?;
            let name = match last.text.rsplit_once('.') {
                Some((_, name)) if !last.text.starts_with('`') => name.to_owned(),
                _ => last.name(),
            };
            let mode = if *writes {
                LockMode::Exclusive
            } else {
                LockMode::Shared
            };
            Some(match definitions.table_or_view(&name) {
                // Which tables a view reads is not known here, so all are locked.
                Some(table) if table.is_view => {
                    let all = definitions.tables();
                    all.map(|table| (table.name.clone(), mode)).collect()
                }
                Some(table) => vec![(table.name.clone(), mode)],
                None => vec![(name, mode)],
            })
        });
        let command = LockCommand::LockTables {
            tables: with_tables_of_triggers(self.session, &definitions, named.flatten().collect())?,
            serial: writes && !is_concurrent,
        };
        let limit =
            wait_s
                .map(Duration::from_secs)
                .or(self.session.variables().usual().table_lock_wait);
        let limit = limit.or(self.session.lock_timeout());
        let answer = self
            .transaction
            .lock_command(self.session, command, limit)
            .await?;
        answer
            .map(drop)
            .map_err(|error| self.session.refusal(&error))
    }

    /// The result of the call that this row describes; see [`Step::calls_lock_function`].
    pub(super) async fn call_lock_function(&mut self, row: &[Value]) -> Result<Value, MysqlError> {
        let function = row.first().and_then(Value::as_text).unwrap_or_default();
        if let ("sleep", [_, seconds]) = (function, row) {
            return self.sleep(seconds).await;
        }
        let name = match row.get(1) {
            Some(name) => lock_name(name)?,
            None => String::new(),
        };
        let command = match (function, name.clone()) {
            ("get_lock", name) => {
                let seconds = row.get(2).and_then(convert::number).unwrap_or_default();
                // A negative time means no limit.
                let timeout = Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX);
                if !self.transaction.has_fixed_snapshot() {
                    self.transaction.begin_writing(self.session).await?;
                }
                LockCommand::Get { name, timeout }
            }
            ("release_lock", name) => LockCommand::Release { name },
            ("release_all_locks", _) => LockCommand::ReleaseAll,
            (_, name) => LockCommand::Holder { name },
        };
        let answer = self
            .transaction
            .lock_command(self.session, command, None)
            .await?;
        let answer = answer.map_err(|error| refusal_of_named_lock(self.session, &error))?;
        let own = i64::from(self.session.client().connection);
        let answer = match function {
            "is_free_lock" => Some(i64::from(answer.is_none())),
            "is_used_lock" if self.transaction.rows(self.session)?.holds_lock(&name) => Some(own),
            // The primary's number for another session may be this node's number for this one, or the entry node's for any.
            "is_used_lock"
                if answer == Some(own) || (answer.is_some() && self.session.is_guest()) =>
            {
                Some(i64::from(u32::MAX))
            }
            _ => answer,
        };
        Ok(answer.map_or(Value::Null, Value::Integer))
    }
}

fn refusal_of_named_lock(session: &Session, error: &WireError) -> MysqlError {
    if error.code == ErrorCode::Deadlock {
        let message = format!(
            "Deadlock found when trying to get user-level lock ({})",
            error.message
        );
        return MysqlError::of(errors::USER_LOCK_DEADLOCK, message);
    }
    session.refusal(error)
}

/// In lower case, as MySQL compares them.
fn lock_name(value: &Value) -> Result<String, MysqlError> {
    let name = convert::text(value).unwrap_or_default().to_lowercase();
    if (1..=NAME_BYTES_MAX).contains(&name.len()) {
        return Ok(name);
    }
    let message = format!(
        "Incorrect user-level lock name '{name:.64}' (a name has 1 to {NAME_BYTES_MAX} bytes)"
    );
    Err(MysqlError::of(errors::USER_LOCK_WRONG_NAME, message))
}
