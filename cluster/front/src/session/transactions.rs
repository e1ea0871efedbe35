//! Whether a session's transactions are serial or concurrent, and what that makes of Hrana's statements.
//!
//! The engine has no such setting: the node that a client is connected to chooses the text of its BEGIN.

use tidegate_engine::locking::{Isolation, is_lock_command, may_be_concurrent};
use tidegate_engine::result::Params;
use tidegate_engine::statement_gate::{BeginKind, Kind};
use tidegate_node::config::Transactions;

use super::Session;
use crate::error::WireError;

/// The name of the pragma.
const PRAGMA: &str = "tidegate_transactions";

impl Session {
    /// True when its client has chosen other transactions than the node's.
    pub(crate) fn has_own_transactions(&self) -> bool {
        let of_node = self.forwarder.as_ref().map(|way| way.transactions);
        self.transactions != of_node.unwrap_or_default()
    }

    /// The text that runs for a statement of Hrana.
    pub(super) fn text_for<'s>(&mut self, sql: &'s str) -> Result<&'s str, WireError> {
        if is_lock_command(sql) {
            let message = "named locks and table locks are available to MySQL clients only";
            return Err(WireError::new("TIDEGATE_REFUSED", message));
        }
        let Some(value) = pragma_value(sql) else {
            return Ok(match self.begins_concurrently(sql) {
                true => Isolation::Serializable.begin_sql(),
                false => sql,
            });
        };
        if !value.is_empty() {
            self.transactions = Transactions::parse(value).ok_or_else(|| {
                let message = format!("PRAGMA {PRAGMA} takes `serial` or `concurrent`");
                WireError::new("SQLITE_ERROR", message)
            })?;
        }
        Ok(query(self.transactions))
    }

    /// A text with the same columns, which the engine can describe.
    pub(super) fn text_to_describe<'s>(&self, sql: &'s str) -> &'s str {
        pragma_value(sql).map_or(sql, |_| query(self.transactions))
    }

    /// Runs a script statement by statement if it has the pragma, or leaves a concurrent transaction open. False for
    /// any other: one that ends its own transaction never waits for its client, and cannot conflict when it is serial.
    pub(super) async fn run_script_in_steps(&mut self, sql: &str) -> Result<bool, WireError> {
        let is_name = |bytes: &[u8]| bytes.eq_ignore_ascii_case(PRAGMA.as_bytes());
        let is_serial = self.transactions == Transactions::Serial;
        if is_serial && !sql.as_bytes().windows(PRAGMA.len()).any(is_name) {
            return Ok(false);
        }
        let statements = self.local.split(sql)?;
        let is_boundary = |sql: &&String| {
            let kind = self.local.classify(sql);
            matches!(kind, Ok(Kind::Begin(_) | Kind::Commit | Kind::Rollback))
        };
        let last = statements.iter().rfind(is_boundary);
        let is_left_open = last.is_some_and(|sql| self.begins_concurrently(sql));
        let has_pragma = statements.iter().any(|sql| pragma_value(sql).is_some());
        if !(is_left_open || has_pragma) || !statements.iter().all(|sql| self.may_run(sql)) {
            return Ok(false);
        }
        for sql in &statements {
            let sql = self.text_for(sql)?;
            self.execute(sql, Params::default(), false).await?;
        }
        Ok(true)
    }

    fn begins_concurrently(&self, sql: &str) -> bool {
        self.transactions == Transactions::Concurrent
            && matches!(
                self.local.classify(sql),
                Ok(Kind::Begin(BeginKind::Immediate))
            )
            && may_be_concurrent(sql)
    }
}

/// True for a statement that must pass [`Session::text_for`].
pub(super) fn is_own(sql: &str) -> bool {
    is_lock_command(sql) || pragma_value(sql).is_some()
}

fn query(transactions: Transactions) -> &'static str {
    match transactions {
        Transactions::Serial => "SELECT 'serial' AS tidegate_transactions",
        Transactions::Concurrent => "SELECT 'concurrent' AS tidegate_transactions",
    }
}

/// What the pragma is set to; empty where it is only read. `None` for another statement.
fn pragma_value(sql: &str) -> Option<&str> {
    fn behind<'s>(text: &'s str, word: &str) -> Option<&'s str> {
        let (first, rest) = text.trim_start().split_at_checked(word.len())?;
        first.eq_ignore_ascii_case(word).then_some(rest)
    }
    let rest = behind(behind(sql, "PRAGMA")?, PRAGMA)?;
    let rest = rest.trim().trim_end_matches(';').trim_end();
    let value = match rest.strip_prefix('=') {
        _ if rest.is_empty() => return Some(rest),
        Some(value) => value,
        None => rest.strip_prefix('(')?.strip_suffix(')')?,
    };
    Some(value.trim().trim_matches(['\'', '"'])).filter(|value| !value.is_empty())
}
