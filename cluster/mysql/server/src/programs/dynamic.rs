//! PREPARE, EXECUTE and DEALLOCATE PREPARE, which name a prepared statement in SQL.

use tidegate_engine::Value;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::bulk;
use tidegate_mysql_wire::literals::{self, Rules, Slot, Statement};
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::syntax_error;
use tidegate_mysql_wire::tokens::{Kind, Token, Tokens};
use tidegate_mysql_wire::variables::text_of;

use crate::error::{ends_transaction, is_interrupted};
use crate::prepared::given;
use crate::session::Session;

const NAME_BYTES_MAX: usize = 256;

impl Session {
    pub(super) async fn answer_dynamic(&mut self, shape: &str) -> Result<Answer, MysqlError> {
        let first = Vec::from_iter(tokens(shape).take(4));
        match &first[..] {
            [verb, ..] if verb.is("EXECUTE") => {
                let (statement, home) = self.executed_statement(shape)?;
                let is_other = |home: &str| {
                    self.root.proper_name(home) != self.root.proper_name(self.own_database())
                };
                if self.program_depth() > 0 && home.as_deref().is_some_and(is_other) {
                    return Err(MysqlError::unsupported(
                        "EXECUTE in a procedure of a statement of another database",
                    ));
                }
                if self.program_depth() == 0
                    && let Some(limit) = self.time_limit(&statement)
                {
                    self.activity.limit_time(limit, limit);
                }
                return self.run_leaf(&statement, &[]).await;
            }
            [verb, name, from, source] if verb.is("PREPARE") && from.is("FROM") => {
                let name = key(name)?;
                self.prepared.close_named(&name);
                let mut nothing: &[Value] = &[];
                let text = Box::pin(self.evaluate(&shape[source.at..], &mut nothing))
                    .await?
                    .value;
                let (statement, home) = (self.scan_prepared(text)?, self.home());
                Box::pin(self.check_prepared(&statement)).await?;
                self.prepared.add_named(name, statement, home)?;
            }
            [verb, word, name] if verb.is("DEALLOCATE DROP") && word.is("PREPARE") => {
                if !self.prepared.close_named(&key(name)?) {
                    return Err(unknown(name, "DEALLOCATE PREPARE"));
                }
            }
            _ => return Err(syntax_error(shape)),
        }
        self.row_count = 0;
        Ok(Answer::NOTHING)
    }

    /// Fails for a syntax error. Names are left to EXECUTE, which may run in another database.
    async fn check_prepared(&mut self, statement: &Statement) -> Result<(), MysqlError> {
        let first = bulk::first_piece(statement);
        let described = self.columns(first.as_ref().unwrap_or(statement)).await;
        self.wording = None;
        match described {
            Err(error) if error.is(errors::PARSE_ERROR) || is_interrupted(&error) => Err(error),
            Err(error) if ends_transaction(&error) => {
                self.lose().await;
                Err(error)
            }
            _ => Ok(()),
        }
    }

    fn scan_prepared(&self, text: Value) -> Result<Statement, MysqlError> {
        let text = match text {
            Value::Blob(bytes) => bytes,
            Value::Text(text) => text.into_bytes(),
            other => return Err(syntax_error(&text_of(&other))),
        };
        // A variable holds no more either.
        if text.len() > 1 << 20 {
            return Err(MysqlError::unsupported(
                "PREPARE of a statement of over 1 MiB",
            ));
        }
        let (mut at, rules) = (
            0,
            Rules {
                latin1: false,
                ..self.rules()
            },
        );
        let statement = literals::next(&text, &mut at, rules)?
            .ok_or_else(|| MysqlError::of(errors::EMPTY_QUERY, "Query was empty"))?;
        if !literals::is_over(&text, at) {
            return Err(syntax_error(&String::from_utf8_lossy(&text[at..])));
        }
        if begins_with(
            &statement,
            "PREPARE EXECUTE DEALLOCATE USE LOCK UNLOCK LOAD",
        ) {
            return Err(MysqlError::of(
                errors::UNSUPPORTED_PS,
                "This command is not supported in the prepared statement protocol yet",
            ));
        }
        bulk::check_size(&statement, || self.server.sql_bytes_max())?;
        Ok(statement)
    }

    /// Returns the statement that an EXECUTE runs, with the variables of USING in it, and the database of its PREPARE.
    pub(crate) fn executed_statement(
        &self,
        shape: &str,
    ) -> Result<(Statement, Option<String>), MysqlError> {
        let mut rest = tokens(shape);
        let name = rest.nth(1).ok_or_else(|| syntax_error(""))?;
        let Some((statement, home)) = self.prepared.named(&key(&name)?) else {
            return Err(match name.is("IMMEDIATE") {
                true => MysqlError::unsupported("EXECUTE IMMEDIATE: use PREPARE and EXECUTE"),
                false => unknown(&name, "EXECUTE"),
            });
        };
        let (mut variables, count) = (Vec::new(), given(statement));
        while variables.len() <= count
            && let Some(separator) = rest.next()
        {
            let expected = if variables.is_empty() { "USING" } else { "," };
            let variable = rest
                .next()
                .filter(|it| it.kind == Kind::Variable && separator.is(expected));
            variables.push(
                variable
                    .ok_or_else(|| syntax_error(&shape[separator.at..]))?
                    .name(),
            );
        }
        if variables.len() != count {
            return Err(MysqlError::of(
                errors::WRONG_ARGUMENTS,
                "Incorrect arguments to EXECUTE",
            ));
        }
        // The shapes of these statements keep their variables, and a CALL may assign to them.
        if count > 0 && begins_with(statement, "SET CALL SIGNAL KILL") {
            let mut names = variables.into_iter();
            let mut bound = statement
                .respelled(|_, _| names.next().map(|it| format!(" {it} ")))
                .ok_or_else(|| syntax_error(shape))?;
            bound.slots.clear();
            return Ok((bound, home));
        }
        let mut bound = statement.clone();
        for (slot, name) in bound
            .slots
            .iter_mut()
            .filter(|it| **it == Slot::Given)
            .zip(variables)
        {
            *slot = Slot::Variable(name);
        }
        Ok((bound, home))
    }
}

fn tokens(shape: &str) -> Tokens<'_> {
    Tokens::new(shape.as_bytes(), 0, Rules::default())
}

fn begins_with(statement: &Statement, any: &str) -> bool {
    tokens(&statement.shape).next().is_some_and(|it| it.is(any))
}

fn key(name: &Token<'_>) -> Result<String, MysqlError> {
    match name.is_name() && name.text.len() <= NAME_BYTES_MAX {
        true => Ok(name.name().to_lowercase()),
        false => Err(syntax_error(&name.name())),
    }
}

fn unknown(name: &Token<'_>, verb: &str) -> MysqlError {
    MysqlError::of(
        errors::UNKNOWN_STMT_HANDLER,
        format!(
            "Unknown prepared statement handler ({}) given to {verb}",
            name.name()
        ),
    )
}
