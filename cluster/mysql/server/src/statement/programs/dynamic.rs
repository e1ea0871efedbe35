//! PREPARE, EXECUTE and DEALLOCATE PREPARE, which name a prepared statement in SQL.

use tidegate_engine::Value;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::bulk;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::syntax_error;

use crate::error::{ends_transaction, is_interrupted};
use crate::named_statements::{executed_statement, key, scan_prepared, tokens, unknown};
use crate::statement::Execution;

impl Execution<'_> {
    pub(super) async fn answer_dynamic(&mut self, shape: &str) -> Result<Answer, MysqlError> {
        let first = Vec::from_iter(tokens(shape).take(4));
        match &first[..] {
            [verb, ..] if verb.is("EXECUTE") => {
                let (statement, home) = executed_statement(self.session, shape)?;
                let is_other = |home: &str| {
                    self.session.root().proper_name(home)
                        != self
                            .session
                            .root()
                            .proper_name(self.environment.own_database(self.session))
                };
                if self.environment.depth() > 0 && home.as_deref().is_some_and(is_other) {
                    return Err(MysqlError::unsupported(
                        "EXECUTE in a procedure of a statement of another database",
                    ));
                }
                if self.environment.depth() == 0
                    && let Some(limit) = self.session.time_limit(&statement)
                {
                    self.session.activity().limit_time(limit, limit);
                }
                return self.interpreter().run_leaf(&statement, &[], false).await;
            }
            [verb, name, from, source] if verb.is("PREPARE") && from.is("FROM") => {
                let name = key(name)?;
                self.session.prepared_mut().close_named(&name);
                let mut nothing: &[Value] = &[];
                let text = Box::pin(self.evaluate(&shape[source.at..], &mut nothing))
                    .await?
                    .value;
                let (statement, home) = (scan_prepared(self.session, text)?, self.session.home());
                Box::pin(self.check_prepared(&statement)).await?;
                self.session
                    .prepared_mut()
                    .add_named(name, statement, home)?;
            }
            [verb, word, name] if verb.is("DEALLOCATE DROP") && word.is("PREPARE") => {
                if !self.session.prepared_mut().close_named(&key(name)?) {
                    return Err(unknown(name, "DEALLOCATE PREPARE"));
                }
            }
            _ => return Err(syntax_error(shape)),
        }
        self.session.history_mut().row_count = 0;
        Ok(Answer::NOTHING)
    }

    /// Fails for a syntax error. Names are left to EXECUTE, which may run in another database.
    async fn check_prepared(&mut self, statement: &Statement) -> Result<(), MysqlError> {
        let first = bulk::first_piece(statement);
        let execution = Execution::new(self.session, self.transaction, self.environment);
        match execution
            .describe(first.as_ref().unwrap_or(statement))
            .await
        {
            Err(error)
                if error.is(errors::PARSE_ERROR)
                    || is_interrupted(&error)
                    || ends_transaction(&error) =>
            {
                Err(error)
            }
            _ => Ok(()),
        }
    }
}
