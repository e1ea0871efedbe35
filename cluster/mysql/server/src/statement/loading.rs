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

use super::Execution;
use super::raised::shift_row;
use super::used_variables::UsedVariables;
use crate::environment::Environment;
use crate::error::lost;
use crate::history::History;
use crate::session::Session;
use crate::statement_memory;
use crate::transaction::Transaction;
use crate::transaction::frames::Frame;
use crate::verb::Verb;
use crate::written::Info;

/// A load in progress.
pub(crate) struct Loading<'a> {
    pub lines: Lines<'a>,
    /// Each of its INSERTs runs in this.
    environment: Environment,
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

/// Checks the table, its columns and the client's rights in a frame that it rolls back. Needs
/// [`Transaction::may_spool`]. The result is for [`Loading::check_columns`].
pub(crate) async fn rehearse_load(
    session: &mut Session,
    transaction: &mut Transaction,
    environment: &Environment,
    load: &Load,
) -> Result<Vec<Value>, MysqlError> {
    admit_load(session, transaction).await?;
    let of_client = transaction.step_aside(session).await;
    let frame = match session.is_concurrent() {
        true => Frame::Concurrent,
        false => Frame::Transaction,
    };
    let checked = match transaction.open_frame(session, frame).await {
        Ok(()) => Loading::new(session, transaction, environment, load)
            .await
            .map(|it| it.columns),
        Err(error) => Err(error),
    };
    let closed = transaction.close_frame(session, frame, false).await;
    transaction.step_back(session, of_client);
    checked.and_then(|columns| closed.map(|()| columns))
}

/// Opens the span of a load.
pub(crate) async fn begin_load(
    session: &Session,
    transaction: &mut Transaction,
) -> Result<(), MysqlError> {
    admit_load(session, transaction).await?;
    transaction.begin_implicitly(session).await?;
    transaction.begin_writing(session).await?;
    transaction.pass_on_foreign_keys(session).await?;
    transaction.open_span(session).await
}

async fn admit_load(session: &Session, transaction: &mut Transaction) -> Result<(), MysqlError> {
    if transaction.is_lost() {
        return Err(lost());
    }
    transaction
        .check_access(session, Verb::Writes, &Plan::Nothing)
        .await?;
    transaction.settle_temporary(session).await
}

impl<'a> Loading<'a> {
    /// Looks the table up, inside the frame.
    pub(crate) async fn new(
        session: &mut Session,
        transaction: &mut Transaction,
        environment: &Environment,
        load: &'a Load,
    ) -> Result<Self, MysqlError> {
        let variables = load.targets.iter().filter_map(|target| match target {
            Target::Variable(key) => Some(key.clone()),
            Target::Column(_) => None,
        });
        let environment = environment.in_load(session, variables.collect());
        // A write makes a replica that lags take the primary's definitions.
        let shape = format!("DELETE FROM {} WHERE 0", load.table);
        Execution::new(session, transaction, &environment)
            .answer_part(&shape, &[])
            .await?;
        let shape = format!("SHOW COLUMNS FROM {}", load.table);
        let shown = Execution::new(session, transaction, &environment)
            .answer_part(&shape, &[])
            .await?;
        let Answer::Rows { rows, .. } = shown else {
            return Err(MysqlError::unsupported("LOAD DATA into this table"));
        };
        let charset = match &load.charset {
            Some(name) => name.clone(),
            None => {
                Box::pin(transaction.local_schema(session))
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
            environment,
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
    pub(crate) fn check_columns(&self, rehearsed: &[Value]) -> Result<(), MysqlError> {
        let message = "Table definition has changed while the file arrived, and nothing was loaded: check its columns, and load it again";
        match self.columns == rehearsed {
            true => Ok(()),
            false => Err(MysqlError::of(errors::TABLE_DEF_CHANGED, message)),
        }
    }

    /// Takes a packet of the file. An empty one is the last.
    pub(crate) async fn feed(
        &mut self,
        session: &mut Session,
        transaction: &mut Transaction,
        packet: &[u8],
    ) -> Result<(), MysqlError> {
        let is_strict = self.replaces && session.variables().modes().strict;
        self.lines.push(packet);
        while let Some(row) = self.lines.next_row(self.inserts.width()) {
            self.read += 1;
            self.check_width(&row, is_strict)?;
            if self.inserts.add(&row)? {
                self.write(session, transaction).await?;
            }
        }
        if packet.is_empty() {
            self.write(session, transaction).await?;
        }
        check_length(self.lines.incomplete_bytes())
    }

    /// Returns the answer of a load that has succeeded.
    pub(crate) fn answer(self, history: &mut History) -> Answer {
        history.last_id = self.first_id.unwrap_or(history.last_id);
        history.diagnostics.raised = self.warnings;
        history.diagnostics.info = Info::Loaded {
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

    async fn write(
        &mut self,
        session: &mut Session,
        transaction: &mut Transaction,
    ) -> Result<(), MysqlError> {
        // Without its transaction, each INSERT would commit.
        if transaction.is_lost() || !transaction.is_in_transaction() {
            return Err(lost());
        }
        if session.activity().must_stop() {
            return Err(MysqlError::of(
                errors::QUERY_INTERRUPTED,
                "Query execution was interrupted",
            ));
        }
        let Some(statement) = next(&self.inserts.take(), &mut 0, Rules::default())? else {
            return Ok(());
        };
        let used_variables = UsedVariables::of(&statement);
        let statement = session
            .user_variables()
            .inlined(&statement)
            .unwrap_or(statement);
        check_dates(session.rules(), &statement, &[])?;
        let _memory = statement_memory::admit(&statement, &[], true).await?;
        let (values, id_before) = (session.values(&statement, &[])?, session.history().last_id);
        let execution = Execution {
            used_variables,
            ..Execution::new(session, transaction, &self.environment)
        };
        let answer = execution.answer_part(&statement.shape, &values).await;
        drop(transaction.take_result_memory());
        let id = std::mem::replace(&mut session.history_mut().last_id, id_before);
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
        let mut raised = std::mem::take(&mut session.history_mut().diagnostics.raised);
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
