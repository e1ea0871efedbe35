//! Runs leaves, computes expressions, and assigns their values.

use std::borrow::Cow;

use tidegate_engine::Value;
use tidegate_mysql_dialect::{Column, ColumnKind, MysqlError, wire};
use tidegate_mysql_programs::{Expression, Local, Machine, Target};
use tidegate_mysql_schema::declared::Fitting;
use tidegate_mysql_schema::types::flags;
use tidegate_mysql_wire::literals::{Slot, Statement};
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::sql_mode::check_dates;
use tidegate_mysql_wire::value::ANY_TEXT;

use super::Interpreter;
use crate::session::Session;
use crate::statement::Boxed;
use crate::statement::set::user_value;
use crate::statement_memory;
use crate::user_variables::UserValue;
use crate::verb::is_order;

pub(super) type Rows = (Vec<Column>, Vec<Vec<Value>>);

impl Interpreter<'_> {
    pub(super) fn run_leaf<'a>(
        &'a mut self,
        statement: &'a Statement,
        given: &'a [Value],
        is_expression: bool,
    ) -> Boxed<'a, Answer> {
        Box::pin(async move {
            if self.environment.depth() > 0 && is_order(&statement.shape) {
                return Err(MysqlError::unsupported(
                    "creating or dropping a database in a stored program",
                ));
            }
            check_dates(self.session.rules(), statement, given)?;
            let _memory = statement_memory::admit_nested(statement, given)?;
            self.execution()
                .answer_as(statement, given, is_expression)
                .await
        })
    }

    /// Runs a query whose rows go to variables.
    pub(super) async fn query_leaf(
        &mut self,
        statement: &Statement,
        given: &[Value],
    ) -> Result<Rows, MysqlError> {
        let row_count = self.session.history().row_count;
        let answer = self.run_leaf(statement, given, true).await;
        self.session.history_mut().row_count = row_count;
        drop(self.transaction.take_result_memory());
        Ok(match answer? {
            Answer::Rows { columns, rows } => (columns, rows),
            Answer::Done { .. } => Rows::default(),
        })
    }

    /// Runs the query of an expression, which `FOUND_ROWS()` does not count.
    pub(super) async fn scalar_leaf(
        &mut self,
        statement: &Statement,
        given: &[Value],
    ) -> Result<(Value, ColumnKind), MysqlError> {
        let found_rows = self.session.history().found_rows;
        let (columns, rows) = self.query_leaf(statement, given).await?;
        self.session.history_mut().found_rows = found_rows;
        let value = rows.into_iter().flatten().next().unwrap_or(Value::Null);
        Ok((value, columns.first().map_or(ANY_TEXT, |it| it.kind)))
    }

    /// Returns the value of an expression as a user variable holds it.
    pub(super) async fn untyped_value(
        &mut self,
        machine: &Machine<'_>,
        expression: &Expression,
    ) -> Result<UserValue, MysqlError> {
        if let Some(value) = machine.certain(expression) {
            return Ok(value.into());
        }
        let leaf = &expression.leaf;
        let query = Cow::Borrowed(&*leaf.statement);
        let query = (self.environment).expression_query(query, self.session, self.transaction);
        let (value, kind) = self.scalar_leaf(&query, &machine.given(leaf)).await?;
        Ok(user_value(value, Some(kind)))
    }

    /// Returns the value of an expression as this variable stores it.
    pub(super) async fn typed_value(
        &mut self,
        machine: &Machine<'_>,
        expression: &Expression,
        to: &Local,
        how: Fitting,
    ) -> Result<Value, MysqlError> {
        if let Some(value) = machine.certain_for(expression, to) {
            return Ok(value);
        }
        let (statement, given) = (expression.fitted(to, how), machine.given(&expression.leaf));
        let query = Cow::Owned(statement);
        let query = (self.environment).expression_query(query, self.session, self.transaction);
        Ok(self.scalar_leaf(&query, &given).await?.0)
    }

    /// Assigns an expression, whose variables are those of `source` if that is given.
    pub(super) async fn assign_expression(
        &mut self,
        machine: &mut Machine<'_>,
        target: &Target,
        expression: &Expression,
        source: Option<&Machine<'_>>,
    ) -> Result<(), MysqlError> {
        let source = source.unwrap_or(&*machine);
        match target {
            Target::Local(at) => {
                let value = self
                    .typed_value(
                        source,
                        expression,
                        &machine.body.locals[*at],
                        Fitting::Write,
                    )
                    .await?;
                machine.values[*at] = value;
                Ok(())
            }
            Target::User(name) => {
                let value = self.untyped_value(source, expression).await?;
                assign_user(self.session, name, value)
            }
        }
    }

    /// Assigns a value of a result.
    pub(super) async fn assign_cell(
        &mut self,
        machine: &mut Machine<'_>,
        target: &Target,
        value: Value,
        kind: ColumnKind,
    ) -> Result<(), MysqlError> {
        let value = user_value(value, Some(kind));
        let at = match target {
            Target::User(name) => return assign_user(self.session, name, value),
            Target::Local(at) => *at,
        };
        let local = &machine.body.locals[at];
        // MySQL assigns the member's number, which a result lacks.
        if kind.flags & (flags::ENUM | flags::SET) != 0 && local.column.kind.class().is_number() {
            return Err(MysqlError::unsupported(
                "selecting an ENUM or a SET into a number (select column + 0)",
            ));
        }
        // Whether MySQL keeps the zeros depends on the column's expression, which a result lacks too.
        if kind.flags & flags::ZEROFILL != 0
            && kind.wire != wire::YEAR
            && ["text", "blob"]
                .into_iter()
                .any(|it| local.column.kind.word.ends_with(it))
        {
            return Err(MysqlError::unsupported(
                "selecting a ZEROFILL number into a TEXT or a BLOB (select CONCAT(column) or column + 0)",
            ));
        }
        if value.digits.is_none() && local.keeps(&value.value) {
            machine.values[at] = value.value;
            return Ok(());
        }
        let operand = operand(&value, kind, local);
        let statement = Statement {
            shape: format!(
                "SELECT {}",
                local.declared.fitted(&operand, Fitting::Assignment)
            ),
            slots: vec![Slot::Given],
            ..Statement::default()
        };
        let given = [value.digits.map_or(value.value, Value::Text)];
        machine.values[at] = self.scalar_leaf(&statement, &given).await?.0;
        Ok(())
    }
}

fn assign_user(session: &mut Session, name: &str, value: UserValue) -> Result<(), MysqlError> {
    let staged = session.user_variables_mut().stage(name, value);
    session.user_variables_mut().settle(staged.is_ok());
    staged
}

/// Returns a parameter with as much of its column's type as matters for this variable.
fn operand(value: &UserValue, kind: ColumnKind, to: &Local) -> String {
    let (class, decimals) = (to.column.kind.class(), kind.decimals.min(6));
    let cast = match (&value.digits, kind.wire) {
        (Some(digits), _) => format!(
            "DECIMAL(65,{})",
            digits.split_once('.').map_or(0, |it| it.1.len().min(30))
        ),
        (_, wire::DATE) if class.is_number() => "DATE".to_owned(),
        (_, wire::DATETIME | wire::TIMESTAMP) if class.is_number() => {
            format!("DATETIME({decimals})")
        }
        (_, wire::TIME) if class.is_number() || class.is_time() => format!("TIME({decimals})"),
        _ => return "?".to_owned(),
    };
    format!("CAST(? AS {cast})")
}
