//! The settings of a Hrana stream, and what they make of its statements.
//!
//! The engine has no such settings. The node that a client is connected to chooses the text of its BEGIN by whether
//! its transactions are serial or concurrent, and gives its statements the [`switches`] that are on.

use std::borrow::Cow;

use tidegate_engine::ErrorCode;
use tidegate_engine::locking::{Isolation, is_lock_command, may_be_concurrent};
use tidegate_engine::parsing;
use tidegate_engine::result::{Params, ResultSet};
use tidegate_engine::statement_gate::temporary::creates_table;
use tidegate_engine::statement_gate::{BeginKind, Kind, without_byte_order_mark};
use tidegate_engine::{Rights, StatementOptions};
use tidegate_node::config::Transactions;
use tidegate_sql::stored_text::without_comments;

use super::{Session, switches};
use crate::error::WireError;

/// The names of the pragmas.
const PRAGMA: &str = "tidegate_transactions";
const FRESHNESS: &str = "tidegate_freshness";

impl Session {
    pub(crate) fn has_temporary_tables(&self) -> bool {
        self.temporary.is_some()
    }

    /// [`Self::execute`] for a statement of Hrana, which may name TEMP tables.
    pub(super) async fn execute_of_stream(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        wants_rows: bool,
    ) -> Result<ResultSet, WireError> {
        match self.may_name_temporary(sql) {
            true => Box::pin(self.execute_with_temporary(sql, options, params, wants_rows)).await,
            false if self.is_for_cursor && wants_rows => {
                Box::pin(self.execute_streaming(sql, options, params, None)).await
            }
            false => self.execute_with(sql, options, params, wants_rows).await,
        }
    }

    /// Returns other options for a statement whose result a switch that is on can change.
    pub(super) fn with_switches(
        &self,
        sql: &str,
        options: &StatementOptions,
    ) -> Option<Box<StatementOptions>> {
        let concern_queries = self.switches.concern_queries();
        let is_concerned = self.switches.any()
            && match self.local.classify(sql) {
                // The engine answers that one before the gate sees it.
                Ok(Kind::Read) => concern_queries && value_of(sql, "defer_foreign_keys").is_none(),
                Ok(Kind::Write(_) | Kind::Ddl(_)) | Err(_) => {
                    concern_queries || !creates_table(sql)
                }
                Ok(_) => false,
            };
        is_concerned.then(|| {
            let mut options = Box::new(options.clone());
            options.plan.switches = self.switches.as_option();
            options
        })
    }

    /// The text that runs for a statement of Hrana.
    pub(super) fn text_for<'s>(&mut self, sql: &'s str) -> Result<Cow<'s, str>, WireError> {
        let sql = without_byte_order_mark(sql);
        match value_of(sql, FRESHNESS) {
            None => self.fixed_text_for(sql).map(Cow::Borrowed),
            Some("") => Ok(format!("SELECT '{}' AS {FRESHNESS}", self.wish.named()).into()),
            Some(value) => {
                self.wish.own = value
                    .parse()
                    .map_err(|why: String| WireError::new(ErrorCode::Error, why))?;
                Ok("".into())
            }
        }
    }

    fn fixed_text_for<'s>(&mut self, sql: &'s str) -> Result<&'s str, WireError> {
        if is_lock_command(sql) {
            let message = "named locks and table locks are available to MySQL clients only";
            return Err(WireError::new(ErrorCode::Refused, message));
        }
        if let Some((index, value)) = switch_value(sql) {
            return Ok(self.switches.apply(index, value));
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
                WireError::new(ErrorCode::Error, message)
            })?;
        }
        Ok(query(self.transactions))
    }

    /// A text with the same columns, which the engine can describe.
    pub(super) fn text_to_describe<'s>(&self, sql: &'s str) -> &'s str {
        if let Some((index, value)) = switch_value(sql) {
            let mut unused = self.switches;
            return unused.apply(index, value);
        }
        match value_of(sql, FRESHNESS) {
            None => pragma_value(sql).map_or(sql, |_| query(self.transactions)),
            Some("") => "SELECT '' AS tidegate_freshness",
            Some(_) => "",
        }
    }

    /// Runs a script statement by statement if the stream's state matters to it or is changed by it, or if it leaves a concurrent transaction open. False for
    /// any other: one that ends its own transaction never waits for its client, and cannot conflict when it is serial.
    pub(super) async fn run_script_in_steps(&mut self, sql: &str) -> Result<bool, WireError> {
        let Some(statements) = parsing::aside(sql.len(), || self.steps_of_script(sql))? else {
            return Ok(false);
        };
        for sql in &statements {
            let sql = self.text_for(sql)?;
            self.execute_of_stream(&sql, StatementOptions::NONE, Params::default(), false)
                .await?;
        }
        Ok(true)
    }

    /// Returns the statements of a script that has to run in steps.
    fn steps_of_script(&self, sql: &str) -> Result<Option<Vec<String>>, WireError> {
        let has = |word: &str| {
            sql.as_bytes()
                .windows(word.len())
                .any(|at| at.eq_ignore_ascii_case(word.as_bytes()))
        };
        let is_serial = self.transactions == Transactions::Serial;
        // A script that ends a replica's snapshot must not take the next one unchecked.
        let has_snapshot =
            !self.local.is_autocommit() && self.forwarder.as_ref().is_some_and(|it| it.is_needed());
        let has_state = self.switches.any()
            || has_snapshot
            || self.temporary.is_some()
            || !(self.wish.level().is_any() || self.is_autocommit());
        let mut words = switches::ALL
            .iter()
            .map(|switch| switch.name)
            .chain([PRAGMA, FRESHNESS, "temp"]);
        if is_serial && !has_state && !words.any(has) {
            return Ok(None);
        }
        let statements = self.local.split(sql)?;
        let is_boundary = |sql: &&String| {
            let kind = self.local.classify(sql);
            matches!(kind, Ok(Kind::Begin(_) | Kind::Commit | Kind::Rollback))
        };
        let last = statements.iter().rfind(is_boundary);
        let is_left_open = last.is_some_and(|sql| self.begins_concurrently(sql));
        let changes_state = statements
            .iter()
            .any(|sql| is_pragma(sql) || self.may_name_temporary(sql));
        if !(is_left_open || has_state || changes_state)
            || !statements.iter().all(|sql| self.may_run(sql))
        {
            return Ok(None);
        }
        Ok(Some(statements))
    }

    /// True when `first` begins a transaction that could end in a conflict, and that one of the statements `behind` it
    /// commits. It never waits for its client, so it may as well be serial.
    pub(crate) fn is_whole<'s>(&self, first: &str, behind: impl Iterator<Item = &'s str>) -> bool {
        if !begins_with(first, &["BEGIN"]) || self.rights == Rights::Read {
            return false;
        }
        let (mut may_conflict, mut has_read) = (self.begins_concurrently(first), false);
        if !may_conflict
            && !matches!(
                self.local.classify(first),
                Ok(Kind::Begin(BeginKind::Deferred))
            )
        {
            return false;
        }
        for sql in behind {
            // A batch may be long, and nothing else runs on this thread meanwhile.
            if may_conflict && !begins_with(sql, &["COMMIT", "END", "ROLLBACK", "BEGIN"]) {
                continue;
            }
            match self.local.classify(sql) {
                Ok(Kind::Commit) => return may_conflict,
                Ok(Kind::Begin(_) | Kind::Rollback) => return false,
                Ok(Kind::Read) => has_read = true,
                Ok(Kind::Write(_) | Kind::Ddl(_)) if has_read => may_conflict = true,
                // It takes the write lock before it has a snapshot.
                Ok(Kind::Write(_) | Kind::Ddl(_)) => return false,
                _ => {}
            }
        }
        false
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

/// True if a text begins with one of these words, in either case. Comments do not count.
pub(crate) fn begins_with(sql: &str, words: &[&str]) -> bool {
    let sql = without_comments(sql);
    let is_it = |word: &&str| {
        let head = sql.get(..word.len());
        head.is_some_and(|head| head.eq_ignore_ascii_case(word))
    };
    words.iter().any(is_it)
}

/// True for a statement that must pass [`Session::text_for`].
pub(super) fn is_own(sql: &str) -> bool {
    is_lock_command(sql) || is_pragma(sql)
}

fn is_pragma(sql: &str) -> bool {
    pragma_value(sql).is_some() || value_of(sql, FRESHNESS).is_some() || switch_value(sql).is_some()
}

/// The index of the switch that the statement reads or sets, and the value as in [`pragma_value`].
fn switch_value(sql: &str) -> Option<(usize, &str)> {
    let mut all = switches::ALL.iter().enumerate();
    all.find_map(|(index, switch)| Some((index, value_of(sql, switch.name)?)))
}

fn query(transactions: Transactions) -> &'static str {
    match transactions {
        Transactions::Serial => "SELECT 'serial' AS tidegate_transactions",
        Transactions::Concurrent => "SELECT 'concurrent' AS tidegate_transactions",
    }
}

/// What the pragma is set to; empty where it is only read. `None` for another statement.
fn pragma_value(sql: &str) -> Option<&str> {
    value_of(sql, PRAGMA)
}

/// The same for any pragma.
fn value_of<'s>(sql: &'s str, pragma: &str) -> Option<&'s str> {
    fn behind<'s>(text: &'s str, word: &str) -> Option<&'s str> {
        let (first, rest) = without_comments(text).split_at_checked(word.len())?;
        first.eq_ignore_ascii_case(word).then_some(rest)
    }
    let rest = without_comments(behind(behind(sql, "PRAGMA")?, pragma)?);
    let (rest, closing) = match rest.strip_prefix('=') {
        _ if is_blank(rest) => return Some(""),
        Some(rest) => (without_comments(rest), ""),
        None => (without_comments(rest.strip_prefix('(')?), ")"),
    };
    let ends = [";", ")", "--", "/*"].map(|end| rest.find(end).unwrap_or(rest.len()));
    let (value, rest) = rest.split_at(ends.into_iter().min()?);
    let is_last = is_blank(without_comments(rest).strip_prefix(closing)?);
    Some(value.trim().trim_matches(['\'', '"'])).filter(|value| is_last && !value.is_empty())
}

/// Returns true for a text of nothing but white space, comments and semicolons.
fn is_blank(mut text: &str) -> bool {
    while let Some(rest) = without_comments(text).strip_prefix(';') {
        text = rest;
    }
    without_comments(text).is_empty()
}
