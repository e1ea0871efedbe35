//! Loads a dump of release 0.2.0 whose rows break a constraint that now holds (ADR 310).
//!
//! Nothing that the server gets tells such a dump from a later one. So its tables begin exact, and one becomes loose when
//! that lets its rows in.

use tidegate_engine::Value;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::warnings::Level;
use tidegate_mysql_schema::column_type::quote_name;
use tidegate_mysql_schema::definition::LOOSE_ATTRIBUTE;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::words::words;

use super::session::Session;

impl Session {
    /// True under the settings with which a dump of `mysqldump` begins.
    pub(super) fn is_restoring(&self) -> bool {
        !self.variables.usual().foreign_key_checks
            && self.variables.modes().no_auto_value_on_zero
            && !self.variables.modes().strict
            && !self.variables.is_on("unique_checks")
    }

    /// Runs a statement of such a dump.
    pub(super) async fn restore(
        &mut self,
        shape: &str,
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        let answer = self.planned(shape, given).await;
        let [verb, kind, name] = &words(shape, 3)[..] else {
            return answer;
        };
        if verb.is("CREATE") && kind.is("TABLE") {
            self.restored = (answer.is_ok() && !name.is("IF")).then(|| name.name());
        }
        let is_broken = answer.as_ref().is_err_and(|error| {
            matches!(
                error.code(),
                errors::DUP_ENTRY | errors::CHECK_CONSTRAINT_VIOLATED | errors::DATA_OUT_OF_RANGE
            )
        });
        if is_broken
            && verb.is("INSERT")
            && kind.is("INTO")
            && self.can_loosen(&name.name()).await?
        {
            return Box::pin(self.insert_loosely(&name.name(), shape, given)).await;
        }
        answer
    }

    /// ALTER TABLE commits. The only transaction of a dump is that of the table which it has locked.
    async fn can_loosen(&mut self, name: &str) -> Result<bool, MysqlError> {
        let is_locked = self.rows.as_ref().is_some_and(|rows| rows.holds_tables());
        if self.restored.as_deref() != Some(name) || self.is_in_transaction() && !is_locked {
            return Ok(false);
        }
        let definitions = self.definitions_seen().await?;
        Ok(definitions
            .stored(name)
            .is_some_and(|it| it.has_exact_rules()))
    }

    async fn insert_loosely(
        &mut self,
        name: &str,
        shape: &str,
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        let alter = format!("ALTER TABLE {}", quote_name(name));
        let loosen = format!("{alter} SECONDARY_ENGINE_ATTRIBUTE='{LOOSE_ATTRIBUTE}'");
        self.planned(&loosen, &[]).await?;
        let answer = self.planned(shape, given).await;
        if answer.is_err() {
            self.planned(&format!("{alter} FORCE"), &[]).await?;
            return answer;
        }
        tracing::warn!(
            table = name,
            "rows of a dump break a constraint, which is now loose; CHECK TABLE names them"
        );
        self.diagnostics.raised.push(Level::Warning, errors::UNKNOWN_ERROR, || {
            format!("Rows break a constraint of '{name}', which is now loose. CHECK TABLE names them")
        });
        answer
    }
}
