//! Locking reads, LOCK TABLES and named locks, in the engine's terms.
//!
//! Table locks and named locks last as long as the session on the primary. A connection that loses them is closed:
//! its client would otherwise go on as if it still held them.

use std::time::Duration;

use tidegate_engine::functions::convert;
use tidegate_engine::locking::{Extent, LockCommand, LockMode, OnLocked, locking_read_of};
use tidegate_engine::{Rights, Value, names};
use tidegate_front::error::WireError;
use tidegate_mysql_dialect::row_plan::{RowPlan, Work};
use tidegate_mysql_dialect::{Answers, Definitions, MysqlError, Plan, Step};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::session_commands::Begin;
use tidegate_mysql_wire::words::{each_word, words};

use super::error::{conflicting_read_lock, no_database, read_only};
use super::mentions::defined_program;
use super::planning::Verb;
use super::session::Session;
use super::shared_snapshots::ReadLock;
use super::takeover::Patience;

/// The engine's limit for the name of a lock.
const NAME_BYTES_MAX: usize = 192;

/// Makes locking reads of the steps that need locks.
pub(super) fn mark_locking_reads(shape: &str, plan: &mut Plan) {
    let Plan::Run(steps) = plan else {
        return;
    };
    let verb = Verb::of(shape);
    let may_lock = matches!(verb, Verb::Reads | Verb::Writes);
    let clause = may_lock.then(|| clause_of(shape)).flatten();
    let inserts = || {
        words(shape, 1)
            .iter()
            .any(|word| word.is("INSERT") || word.is("REPLACE"))
    };
    // A write locks tables, in which there is no row to skip.
    let in_write = match clause {
        Some((.., OnLocked::Fail)) => OnLocked::Fail,
        _ => OnLocked::Wait,
    };
    for step in steps {
        let (extent, mode, on_locked) = match (&step.answers, clause) {
            // Whichever step has the query.
            (_, Some((_, mode, _)))
                if verb == Verb::Writes
                    && !step.is_ddl
                    && !matches!(step.answers, Answers::Keep) =>
            {
                (Extent::WholeTables, mode, in_write)
            }
            (Answers::Rows(_), Some(clause)) if !step.explains() => clause,
            // The steps behind it write according to what it has read. Of an INSERT that is the highest id.
            (Answers::Keep, _) if verb == Verb::Writes => match inserts() {
                true => (Extent::NextIds, LockMode::Exclusive, in_write),
                false => (Extent::Everything, LockMode::Exclusive, in_write),
            },
            _ => continue,
        };
        step.sql = locking_read_of(extent, &step.sql, mode, on_locked);
    }
}

/// Makes locking reads of a row plan's sources. The rows that they find then stay as they are until their turn.
pub(super) fn mark_row_locks(shape: &str, plan: &mut RowPlan) {
    let clause = clause_of(shape);
    let (extent, mode) = match (&plan.work, clause) {
        (Work::Insert(_), Some((_, mode, _))) => (Extent::Everything, mode),
        (Work::Insert(_), None) if each_word(shape).any(|word| word.is("FROM")) => {
            (Extent::Everything, LockMode::Shared)
        }
        (Work::Insert(_), None) => return,
        (_, Some(_)) => (Extent::Everything, LockMode::Exclusive),
        (_, None) => (Extent::OuterQuery, LockMode::Exclusive),
    };
    let on_locked = match clause {
        Some((.., OnLocked::Fail)) => OnLocked::Fail,
        _ => OnLocked::Wait,
    };
    for step in &mut plan.sources {
        step.sql = locking_read_of(extent, &step.sql, mode, on_locked);
    }
}

/// The reads by which a statement that changes tables waits for their other users. Its first step would pin its
/// transaction, which could then only end them.
pub(super) fn locks_of_definition(shape: &str, definitions: &Definitions) -> Vec<String> {
    let all = words(shape, usize::MAX);
    let program = defined_program(shape);
    let names_no_table = match &program {
        Some((kind, _)) => *kind != tidegate_mysql_schema::program::Kind::Trigger,
        None => {
            all.first().is_some_and(|word| word.is("CREATE"))
                && !all.iter().take(3).any(|word| word.is("INDEX"))
        }
    };
    let dropped =
        program.and_then(|(kind, name)| definitions.program(kind, &name)?.trigger.clone());
    let parts = all.iter().filter(|_| !names_no_table).flat_map(|word| {
        let name = word.name();
        let last = name.rsplit_once('.').map(|(_, last)| last.to_owned());
        std::iter::once(name).chain(last)
    });
    let parts = parts.chain(dropped.map(|trigger| trigger.table));
    let mut tables = Vec::from_iter(parts.filter_map(|name| Some(&definitions.table(&name)?.name)));
    tables.sort();
    tables.dedup();
    let lock = |table: &String| {
        let sql = format!("SELECT 1 FROM {} LIMIT 1", names::quote(table));
        locking_read_of(
            Extent::WholeTables,
            &sql,
            LockMode::Exclusive,
            OnLocked::Wait,
        )
    };
    tables.into_iter().map(lock).collect()
}

/// True for a step that [`mark_locking_reads`] has changed.
pub(super) fn is_locking(step: &Step) -> bool {
    tidegate_engine::locking::locks_of_read(&step.sql).is_some()
}

/// The strongest locking clause of a query.
pub(super) fn clause_of(shape: &str) -> Option<(Extent, LockMode, OnLocked)> {
    let (all, mut found) = (words(shape, usize::MAX), None);
    let is = |at: usize, text: &str| all.get(at).is_some_and(|word| word.is(text));
    let (mut depth, mut extent) = (0, Extent::OuterQuery);
    for at in 0..all.len() {
        depth += i32::from(is(at, "(")) - i32::from(is(at, ")"));
        let updates = is(at, "FOR") && is(at + 1, "UPDATE");
        let shares = (is(at, "FOR") && is(at + 1, "SHARE")) || (is(at, "LOCK") && is(at + 1, "IN"));
        if (updates || shares) && depth > 0 {
            extent = Extent::Everything;
        }
        if updates {
            found = Some((LockMode::Exclusive, OnLocked::Wait));
        } else if shares {
            found = found.or(Some((LockMode::Shared, OnLocked::Wait)));
        } else if is(at, "NOWAIT") {
            found = found.map(|(mode, _)| (mode, OnLocked::Fail));
        } else if is(at, "SKIP") && is(at + 1, "LOCKED") {
            found = found.map(|(mode, _)| (mode, OnLocked::Skip));
        }
    }
    found.map(|(mode, on_locked)| (extent, mode, on_locked))
}

impl Session {
    /// True when it has been granted a named lock or a table lock.
    pub(super) fn holds_locks(&self) -> bool {
        self.rows.as_ref().is_some_and(|rows| rows.holds_locks())
    }

    /// True when the connection has to be closed, because they are gone.
    pub(super) fn has_lost_locks(&self) -> bool {
        self.dropped_locks || self.rows.as_ref().is_some_and(|rows| rows.has_lost_locks())
    }

    /// `innodb_lock_wait_timeout`. A serial session that has not set it waits for `sql.permit_wait`.
    pub(super) fn lock_timeout(&self) -> Option<Duration> {
        let usual = self.variables.usual();
        (usual.is_concurrent || self.has_lock_timeout).then_some(usual.lock_wait)
    }

    /// LOCK TABLES. Each name is SQL, and has true for WRITE.
    pub(super) async fn lock_tables(
        &mut self,
        tables: &[(String, bool)],
        wait_s: Option<u64>,
    ) -> Result<(), MysqlError> {
        self.commit_open().await?;
        if self.read_lock.is_none() {
            self.unlock_tables().await?;
        }
        let names: Vec<String> = tables.iter().map(|(name, _)| name.clone()).collect();
        self.check_tables(&names).await?;
        let writes = tables.iter().any(|(_, writes)| *writes);
        if writes && self.is_read_only() {
            return Err(read_only());
        }
        // All tables stand still already.
        if self.read_lock.is_some() {
            return if writes {
                Err(conflicting_read_lock())
            } else {
                Ok(())
            };
        }
        let is_concurrent = self.variables.usual().is_concurrent;
        // A dump by a serial session, or with a token that only reads, gets a snapshot and blocks no writer.
        if self.client.who.role.rights() == Rights::Read || !(writes || is_concurrent) {
            return self.lock_by_transaction(writes).await;
        }
        let definitions = self.local_schema().await?.definitions;
        let definitions = definitions.with_temporary(&self.temporary_names());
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
            tables: self.with_tables_of_triggers(&definitions, named.flatten().collect())?,
            serial: !is_concurrent,
        };
        let limit = wait_s
            .map(Duration::from_secs)
            .or(self.variables.usual().table_lock_wait);
        let limit = limit.or(self.lock_timeout());
        match self.lock_command(command, limit).await? {
            Ok(_) => Ok(()),
            Err(error) if is_unknown(&error) => self.lock_by_transaction(writes).await,
            Err(error) => Err(self.refusal(&error)),
        }
    }

    /// A transaction stands for the locks, as it must with a primary of an earlier release.
    async fn lock_by_transaction(&mut self, writes: bool) -> Result<(), MysqlError> {
        match writes {
            true => self.begin(Begin::Write).await?,
            false => self.begin_lasting(Begin::Read).await?,
        }
        self.is_locked = true;
        Ok(())
    }

    /// UNLOCK TABLES. It commits only under LOCK TABLES.
    pub(super) async fn unlock_tables(&mut self) -> Result<(), MysqlError> {
        if self.is_locked {
            return self.end(true).await;
        }
        let committed = match self.read_lock.take() {
            Some(ReadLock::Held) => Ok(()),
            _ if self.rows.as_ref().is_some_and(|rows| rows.holds_tables()) => {
                self.commit_open().await
            }
            _ => return Ok(()),
        };
        let unlocked = self.lock_command(LockCommand::UnlockTables, None).await?;
        committed.and(unlocked.map(drop).map_err(|error| self.refusal(&error)))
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
                if !self.has_fixed_snapshot() {
                    self.begin_writing().await?;
                }
                LockCommand::Get { name, timeout }
            }
            ("release_lock", name) => LockCommand::Release { name },
            ("release_all_locks", _) => LockCommand::ReleaseAll,
            (_, name) => LockCommand::Holder { name },
        };
        let answer = self.lock_command(command, None).await?;
        let answer = answer.map_err(|error| self.refusal_of_named_lock(&error))?;
        let own = i64::from(self.client.connection);
        let answer = match function {
            "is_free_lock" => Some(i64::from(answer.is_none())),
            "is_used_lock" if self.rows()?.holds_lock(&name) => Some(own),
            // The primary's number for another session may be this node's number for this one, or the entry node's for any.
            "is_used_lock" if answer == Some(own) || (answer.is_some() && self.is_guest()) => {
                Some(i64::from(u32::MAX))
            }
            _ => answer,
        };
        Ok(answer.map_or(Value::Null, Value::Integer))
    }

    fn refusal_of_named_lock(&self, error: &WireError) -> MysqlError {
        if error.code == tidegate_engine::locking::DEADLOCK {
            let message = format!(
                "Deadlock found when trying to get user-level lock ({})",
                error.message
            );
            return MysqlError::of(errors::USER_LOCK_DEADLOCK, message);
        }
        match is_unknown(error) {
            true => {
                MysqlError::unsupported("named locks while the primary runs an earlier release")
            }
            false => self.refusal(error),
        }
    }

    /// The inner error is the primary's answer.
    pub(super) async fn lock_command(
        &mut self,
        command: LockCommand,
        limit: Option<Duration>,
    ) -> Result<Result<Option<i64>, WireError>, MysqlError> {
        self.server.name().ok_or_else(no_database)?;
        let mut patience = Patience::default();
        loop {
            let rows = self.rows()?;
            rows.set_lock_timeout(limit);
            rows.set_table_lock_timeout(None);
            let answer = Box::pin(rows.lock(command.clone())).await;
            self.nobody_could = answer
                .as_ref()
                .is_err_and(|error| rows.awaits_takeover(error));
            if !self.may_try_again(&mut patience).await {
                return Ok(answer);
            }
        }
    }
}

/// How a primary of an earlier release answers a lock command.
fn is_unknown(error: &WireError) -> bool {
    error.code == "TIDEGATE_REFUSED"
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
