//! Writes the rows of a LOAD DATA, as INSERTs in one transaction or savepoint (ADR 391).

use tidegate_engine::Value;
use tidegate_mysql_dialect::{MysqlError, Plan};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::warnings::{Level, Warnings};
use tidegate_mysql_wire::delimited::{Lines, Row};
use tidegate_mysql_wire::literals::{Rules, next};
use tidegate_mysql_wire::load_data::{Load, Target};
use tidegate_mysql_wire::load_inserts::{Inserts, check_length};
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::sql_mode::check_dates;

use super::error::ends_transaction;
use super::planning::Verb;
use super::program_state::{RunningLoad, UsedVariables};
use super::raised::shift_row;
use super::run::Frame;
use super::session::Session;
use super::statement_memory;
use super::transaction::lost;
use super::written::Info;

/// A load in progress.
pub(super) struct Loading<'a> {
    pub(super) lines: Lines<'a>,
    /// The names of the columns that take the fields in order, unless the statement lists them.
    columns: Vec<Value>,
    inserts: Inserts<'a>,
    replaces: bool,
    read: u64,
    written: u64,
    changes: u64,
    first_id: Option<i64>,
    warnings: Warnings,
}

impl Session {
    /// Returns true if the session holds nothing that it would lose by being idle until a whole file has arrived.
    pub(super) fn may_spool(&self) -> bool {
        let is_free = match self.transaction.reading {
            Some(_) => !self.has_fixed_snapshot(),
            None => !self.has_engine_transaction(),
        };
        is_free && !self.holds_any_lock()
    }

    /// Checks the table, its columns and the client's rights in a frame that it rolls back. Needs [`Self::may_spool`].
    /// The result is for [`Loading::check_columns`].
    pub(super) async fn rehearse_load(&mut self, load: &Load) -> Result<Vec<Value>, MysqlError> {
        self.admit_load().await?;
        // The client's transaction has at most a snapshot, which its first write would give up anyway.
        let of_client = std::mem::take(&mut self.transaction);
        self.forget_transaction().await;
        let frame = match self.is_concurrent() {
            true => Frame::Concurrent,
            false => Frame::Transaction,
        };
        let checked = match self.open_frame(frame).await {
            Ok(()) => Loading::new(self, load).await.map(|it| it.columns),
            Err(error) => Err(error),
        };
        let closed = self.close_frame(frame, false).await;
        self.transaction = of_client;
        self.note_new_snapshot();
        checked.and_then(|columns| closed.map(|()| columns))
    }

    async fn admit_load(&mut self) -> Result<(), MysqlError> {
        if self.lost.is_some() {
            return Err(lost());
        }
        (
            self.is_for_variables,
            self.is_for_client,
            self.own_lock_wait,
        ) = (false, false, None);
        self.check_access(Verb::Writes, &Plan::Nothing).await?;
        self.settle_temporary().await
    }

    /// Opens the span of a load.
    pub(super) async fn begin_load(&mut self, load: &Load) -> Result<(), MysqlError> {
        self.admit_load().await?;
        self.begin_implicitly().await?;
        self.begin_writing().await?;
        self.pass_on_foreign_keys().await?;
        self.open_span().await?;
        let variables = load.targets.iter().filter_map(|target| match target {
            Target::Variable(key) => Some(key.clone()),
            Target::Column(_) => None,
        });
        self.programs.load = Some(RunningLoad {
            now_us: self.now_us(),
            variables: variables.collect(),
        });
        Ok(())
    }

    /// Notes what the answer of a load means for the session.
    pub(super) async fn note_load(&mut self, answer: &Result<Answer, MysqlError>) {
        match answer {
            Ok(answer) => self.note_row_count(answer),
            Err(error) if ends_transaction(error) => self.lose().await,
            Err(_) => {}
        }
    }
}

impl<'a> Loading<'a> {
    /// Looks the table up, inside the frame.
    pub(super) async fn new(session: &mut Session, load: &'a Load) -> Result<Self, MysqlError> {
        // A write makes a replica that lags take the primary's definitions.
        Box::pin(session.planned(&format!("DELETE FROM {} WHERE 0", load.table), &[])).await?;
        let shape = format!("SHOW COLUMNS FROM {}", load.table);
        let Answer::Rows { rows, .. } = Box::pin(session.planned(&shape, &[])).await? else {
            return Err(MysqlError::unsupported("LOAD DATA into this table"));
        };
        let charset = match &load.charset {
            Some(name) => name.clone(),
            None => {
                Box::pin(session.local_schema())
                    .await?
                    .definitions
                    .charset()
                    .resolved()
                    .0
            }
        };
        let implied = rows.iter().filter(|_| load.targets.is_empty());
        Ok(Self {
            columns: implied.map(|row| row[0].clone()).collect(),
            lines: load.lines(),
            inserts: Inserts::new(load, &rows, &charset)?,
            replaces: load.replaces,
            read: 0,
            written: 0,
            changes: 0,
            first_id: None,
            warnings: Warnings::default(),
        })
    }

    /// Fails if the fields would go to other columns than when the statement began. No lock keeps an ALTER TABLE out.
    pub(super) fn check_columns(&self, rehearsed: &[Value]) -> Result<(), MysqlError> {
        let message = "Table definition has changed while the file arrived, and nothing was loaded: check its columns, and load it again";
        match self.columns == rehearsed {
            true => Ok(()),
            false => Err(MysqlError::of(errors::TABLE_DEF_CHANGED, message)),
        }
    }

    /// Takes a packet of the file. An empty one is the last.
    pub(super) async fn feed(
        &mut self,
        session: &mut Session,
        packet: &[u8],
    ) -> Result<(), MysqlError> {
        let is_strict = self.replaces && session.variables.modes().strict;
        self.lines.push(packet);
        while let Some(row) = self.lines.next_row(self.inserts.width()) {
            self.read += 1;
            self.check_width(&row, is_strict)?;
            if self.inserts.add(&row)? {
                self.write(session).await?;
            }
        }
        if packet.is_empty() {
            self.write(session).await?;
        }
        check_length(self.lines.incomplete_bytes())
    }

    /// Returns the answer of a load that has succeeded.
    pub(super) fn answer(self, session: &mut Session) -> Answer {
        session.last_id = self.first_id.unwrap_or(session.last_id);
        session.diagnostics.raised = self.warnings;
        session.diagnostics.info = Info::Loaded {
            rows: self.read,
            changes: self.changes,
        };
        Answer::Done {
            changes: self.changes,
            last_id: 0,
        }
    }

    fn check_width(&mut self, row: &Row, is_strict: bool) -> Result<(), MysqlError> {
        let (times, code, what) = match self.inserts.width() - row.fields.len() {
            0 if row.is_cut => (
                1,
                errors::WARN_TOO_MANY_RECORDS,
                "was truncated; it contained more data than there were input columns",
            ),
            0 => return Ok(()),
            missing => (
                missing as u64,
                errors::WARN_TOO_FEW_RECORDS,
                "doesn't contain data for all columns",
            ),
        };
        let message = format!("Row {} {what}", self.read);
        if is_strict {
            return Err(MysqlError::of(code, message));
        }
        self.warnings
            .push_times(times, Level::Warning, code, || message);
        Ok(())
    }

    async fn write(&mut self, session: &mut Session) -> Result<(), MysqlError> {
        // Without its transaction, each INSERT would commit.
        if session.lost.is_some() || !session.is_in_transaction() {
            return Err(lost());
        }
        if session.activity.must_stop() {
            return Err(MysqlError::of(
                errors::QUERY_INTERRUPTED,
                "Query execution was interrupted",
            ));
        }
        let Some(statement) = next(&self.inserts.take(), &mut 0, Rules::default())? else {
            return Ok(());
        };
        session.programs.variables = UsedVariables::of(&statement);
        let statement = session
            .user_variables
            .inlined(&statement)
            .unwrap_or(statement);
        check_dates(session.rules(), &statement, &[])?;
        let _memory = statement_memory::admit(&statement, &[], true).await?;
        let (values, id_before) = (session.values(&statement, &[])?, session.last_id);
        let answer = Box::pin(session.planned(&statement.shape, &values)).await;
        drop(session.take_result_memory());
        let id = std::mem::replace(&mut session.last_id, id_before);
        let before = std::mem::replace(&mut self.written, self.read);
        match answer {
            Ok(Answer::Done { changes, last_id }) => {
                self.changes += changes;
                if id != 0 && id.cast_unsigned() == last_id {
                    self.first_id.get_or_insert(id);
                }
            }
            Ok(_) => {}
            Err(mut error) => {
                shift_row(&mut error.message, before);
                if error.is(errors::TRUNCATED_WRONG_VALUE_FOR_FIELD) {
                    // The connection's character set does not apply to a file.
                    error.message = error.message.replace(
                        "connect with utf8mb4",
                        "name the file's CHARACTER SET, such as latin1",
                    );
                }
                return Err(error);
            }
        }
        let mut raised = std::mem::take(&mut session.diagnostics.raised);
        for (_, code, message) in &mut raised.kept {
            shift_row(message, before);
            if *code == errors::BAD_NULL {
                *code = errors::WARN_NULL_TO_NOTNULL;
            }
        }
        self.warnings.append(raised);
        Ok(())
    }
}
