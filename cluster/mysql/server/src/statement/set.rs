//! SET: all values are computed first, and then all of them are set or none.

use std::borrow::Cow;

use tidegate_engine::Value;
use tidegate_engine::functions::convert::from_bytes;
use tidegate_mysql_dialect::{ColumnKind, MysqlError, wire};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::literals::{Rules, Slot, Statement};
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::{Assignment, SessionCommand, syntax_error};
use tidegate_mysql_wire::variables::system_name;
use tidegate_mysql_wire::words::{Kind, Word, each_word, words};
use tidegate_mysql_wire::{literals, variables};

use super::used_variables::UsedVariables;
use super::{Destination, Execution};
use crate::prepared;
use crate::session::settings::Setting;
use crate::user_variables::{UserValue, is_user_variable, number};

impl Execution<'_> {
    /// `given` are the parameters of a prepared SET.
    pub(super) async fn set(
        &mut self,
        assignments: Vec<Assignment>,
        given: &[Value],
    ) -> Result<(), MysqlError> {
        let before = self.session.variables().usual();
        let names_grouping = assignments.iter().any(|Assignment { name, value, .. }| {
            system_name(name) == "sql_mode" && names_mode(value, "ONLY_FULL_GROUP_BY")
        });
        let computed = self.compute(assignments, given).await;
        let mut set =
            computed.and_then(|settings| self.session.apply_all(self.transaction, &settings));
        // The span ends early, because a change of autocommit commits.
        if self.environment.within().is_none() {
            set = self.transaction.close_span(self.session, set).await;
        }
        self.session.user_variables_mut().settle(set.is_ok());
        set?;
        self.session.note_grouping(names_grouping);
        let now = self.session.variables().usual();
        if now.autocommit && !before.autocommit && !self.transaction.is_locked() {
            self.transaction.commit_open(self.session).await?;
        }
        self.transaction.pass_on_foreign_keys(self.session).await
    }

    /// Sets the variables that a query has assigned, and those of its INTO.
    pub(super) fn assign(
        &mut self,
        statement: &Statement,
        answer: Result<Answer, MysqlError>,
    ) -> Result<Answer, MysqlError> {
        let row = std::mem::take(&mut self.assigned);
        let last = &row[row.len().saturating_sub(2 * statement.assigned.len())..];
        let (values, scales) = last.split_at(last.len() / 2);
        let assigned = values
            .iter()
            .zip(scales)
            .map(|(value, scale)| match scale.as_integer() {
                Some(scale) => UserValue::exact(value.clone(), scale.clamp(0, 30) as u32),
                None => value.clone().into(),
            });
        let mut answer = answer?;
        if statement.assigned.is_empty() && statement.into.is_empty() {
            return Ok(answer);
        }
        let mut values = Vec::from_iter(statement.assigned.iter().zip(assigned));
        if !statement.into.is_empty() {
            let row = only_row(answer, statement.into.len())?;
            if row.is_empty() {
                let message = "No data - zero rows fetched, selected, or processed";
                self.session
                    .history_mut()
                    .diagnostics
                    .warn(errors::SP_FETCH_NO_DATA, message);
            }
            answer = Answer::Done {
                changes: u64::from(!row.is_empty()),
                last_id: 0,
            };
            values.extend(statement.into.iter().zip(row));
        }
        let mut values = values.into_iter();
        let staged = values
            .try_for_each(|(name, value)| self.session.user_variables_mut().stage(name, value));
        self.session.user_variables_mut().settle(staged.is_ok());
        staged.map(|()| answer)
    }

    /// Stages the user variables, and gives the others.
    async fn compute(
        &mut self,
        assignments: Vec<Assignment>,
        mut given: &[Value],
    ) -> Result<Vec<Setting>, MysqlError> {
        // A dump with GTIDs says which of them a binary log need not replay. There is no such log.
        let is_for_binary_log =
            |assignment: &Assignment| system_name(&assignment.name) == "gtid_purged";
        if matches!(&assignments[..], [only] if only.is_global && is_for_binary_log(only)) {
            return Ok(Vec::new());
        }
        if assignments.iter().any(|assignment| assignment.is_global) {
            let message = "Access denied; you need SUPER privilege(s) for this operation (set it for the session; ALTER DATABASE … SET gives time_zone and sql_mode a default)";
            return Err(MysqlError::of(errors::SPECIFIC_ACCESS_DENIED, message));
        }
        let mut settings = Vec::new();
        for Assignment { name, value, .. } in assignments {
            if is_user_variable(&name) {
                let value = self.evaluate(&value, &mut given).await?;
                self.session.user_variables_mut().stage(&name, value)?;
                continue;
            }
            let value = match bare_word(&value) {
                Some(value) => value,
                None => Some(self.evaluate(&value, &mut given).await?.value),
            };
            variables::check_length(&name, value.as_ref())?;
            settings.push((name, value));
        }
        Ok(settings)
    }

    /// The value of an expression, which takes its parameters from the front of `given`.
    pub(super) async fn evaluate(
        &mut self,
        written: &str,
        given: &mut &[Value],
    ) -> Result<UserValue, MysqlError> {
        if let Some(number) = number(written) {
            return Ok(number);
        }
        if let Some(bytes) = bits(written) {
            return Ok(bytes.into());
        }
        let is_keyword = |word: &Word<'_>| word.is("DEFAULT") || word.is("ON");
        if matches!(&words(written, 2)[..], [only] if is_keyword(only)) {
            return Err(syntax_error(written));
        }
        // In brackets, what follows the expression is a syntax error, and no alias or clause.
        let statement = scan(&format!("SELECT ({written})"))?;
        if !statement.assigned.is_empty() {
            return Err(MysqlError::unsupported(":= inside the value of a SET"));
        }
        let count = prepared::given(&statement).min(given.len());
        let own = given.split_off(..count).unwrap_or_default();
        match (statement.shape.as_str(), &statement.slots[..]) {
            ("SELECT (?)", [Slot::Variable(name)]) if is_user_variable(name) => {
                return Ok(self.session.user_variables().get(name));
            }
            ("SELECT (?)", [Slot::Given]) if self.session.rules().latin1 => {}
            ("SELECT (?)", [_]) => {
                return Ok(self.session.values(&statement, own)?.remove(0).into());
            }
            _ => {}
        }
        let answer = match SessionCommand::read(&scan(&format!("SELECT {written}"))?)? {
            Some(SessionCommand::Ask(items))
                if each_word(written).last().is_some_and(|it| it.is(")")) =>
            {
                self.ask(&items).await?
            }
            _ => {
                self.used_variables = UsedVariables::of(&statement);
                let statement = self
                    .session
                    .user_variables()
                    .inlined(&statement)
                    .unwrap_or(statement);
                let statement = self.environment.expression_query(
                    Cow::Owned(statement),
                    self.session,
                    self.transaction,
                );
                let values = self.session.values(&statement, own)?;
                self.wording = statement.wording();
                self.destination = Destination::Variables;
                self.planned(&statement.shape, &values).await?
            }
        };
        Ok(first_value(answer))
    }
}

/// True when an expression has this mode as a word, or in the list of a string.
fn names_mode(written: &str, mode: &str) -> bool {
    each_word(written).any(|word| {
        word.name()
            .split(',')
            .any(|it| it.trim().eq_ignore_ascii_case(mode))
    })
}

/// Reads a part of a shape, which is in one dialect whatever `sql_mode` says.
fn scan(text: &str) -> Result<Statement, MysqlError> {
    let statement = literals::next(text.as_bytes(), &mut 0, Rules::default())?;
    Ok(statement.unwrap_or_default())
}

/// For a system variable a single word stands for itself, as in `sql_mode = ANSI`.
fn bare_word(written: &str) -> Option<Option<Value>> {
    let [only] = words(written, 2)[..] else {
        return None;
    };
    match only.kind {
        Kind::Plain if only.is("DEFAULT") => Some(None),
        Kind::Plain if only.is("NULL") => Some(Some(Value::Null)),
        Kind::Plain if only.text.starts_with('@') => None,
        Kind::Plain | Kind::Name => {
            let name = only.name();
            let number = name.parse::<i64>().map(Value::Integer);
            Some(Some(number.unwrap_or(Value::Text(name))))
        }
        _ => None,
    }
}

fn first_value(answer: Answer) -> UserValue {
    let Answer::Rows { columns, rows, .. } = answer else {
        return Value::Null.into();
    };
    let value = rows.into_iter().flatten().next().unwrap_or(Value::Null);
    user_value(value, columns.first().map(|column| column.kind))
}

/// For `SELECT … INTO` with so many variables. Empty when there is no row.
fn only_row(answer: Answer, variables: usize) -> Result<Vec<UserValue>, MysqlError> {
    match answer {
        Answer::Rows { rows, .. } if rows.len() > 1 => Err(MysqlError::of(
            errors::TOO_MANY_ROWS,
            "Result consisted of more than one row",
        )),
        Answer::Rows { columns, rows } if columns.len() == variables => {
            let row = rows.into_iter().flatten().zip(columns);
            Ok(Vec::from_iter(row.map(|(value, column)| {
                user_value(value, Some(column.kind))
            })))
        }
        _ => {
            let message = "The used SELECT statements have a different number of columns";
            Err(MysqlError::of(
                errors::WRONG_NUMBER_OF_COLUMNS_IN_SELECT,
                message,
            ))
        }
    }
}

/// `b'1000001'`, which a variable holds as a string.
fn bits(written: &str) -> Option<Value> {
    let digits = written
        .strip_prefix(['b', 'B'])?
        .strip_prefix('\'')?
        .strip_suffix('\'')?;
    let bytes = u64::from_str_radix(digits, 2).ok()?.to_be_bytes();
    Some(from_bytes(
        bytes[8_usize.checked_sub(digits.len().div_ceil(8))?..].to_vec(),
    ))
}

pub(super) fn user_value(value: Value, kind: Option<ColumnKind>) -> UserValue {
    match kind {
        Some(kind) if matches!(kind.wire, wire::DECIMAL | wire::LONGLONG | wire::BIT) => {
            UserValue::exact(value, kind.decimals.into())
        }
        Some(kind)
            if kind.is_short_year()
                && let Value::Integer(year) = value =>
        {
            Value::Integer(year % 100).into()
        }
        _ => value.into(),
    }
}
