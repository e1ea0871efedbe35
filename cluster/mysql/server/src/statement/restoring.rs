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
use tidegate_mysql_wire::bulk::is_plain_list;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::SessionCommand;
use tidegate_mysql_wire::words::{each_word, words};

use super::Execution;
use crate::session::Session;

/// An INSERT or a REPLACE.
struct Rows<'a> {
    table: String,
    /// The statement from INTO on.
    rest: &'a str,
    /// It would drop a row instead of failing.
    drops: bool,
}

impl<'a> Rows<'a> {
    fn of(shape: &'a str) -> Option<Self> {
        let (into, name, drops) = match words(shape, 4)[..] {
            [verb, how, into, name] if verb.is("INSERT") && how.is("IGNORE") => (into, name, true),
            [verb, into, name, _] if verb.is("INSERT") => (into, name, false),
            [verb, into, name, _] if verb.is("REPLACE") => (into, name, true),
            _ => return None,
        };
        into.is("INTO").then(|| Self {
            table: name.name(),
            rest: &shape[into.at..],
            drops,
        })
    }

    /// False for a query or an upsert, which no dump has.
    fn are_listed(&self) -> bool {
        is_plain_list(&format!("INSERT {}", self.rest))
    }
}

fn breaks_constraint(error: &MysqlError) -> bool {
    matches!(
        error.code(),
        errors::DUP_ENTRY | errors::CHECK_CONSTRAINT_VIOLATED | errors::DATA_OUT_OF_RANGE
    )
}

/// True for an error that IGNORE or REPLACE may avoid. The statement has changed nothing.
fn is_of_row(error: &MysqlError) -> bool {
    matches!(error.state.get(..2), Some("01" | "22" | "23"))
        || breaks_constraint(error)
        || error.is(errors::NO_DEFAULT_FOR_FIELD)
        || error.is(errors::TRUNCATED_WRONG_VALUE_FOR_FIELD)
}

impl Execution<'_> {
    /// Looks at a command before it runs.
    pub(super) fn note_for_restoring(&mut self, command: &SessionCommand) {
        let own = &mut self.session.history_mut().restoring;
        own.has_work &= self.transaction.is_in_transaction();
        match command {
            SessionCommand::Set(all) => {
                own.is_compact = all.iter().any(|it| it.value.trim() == "@saved_cs_client");
            }
            SessionCommand::Savepoint(_) => (own.has_work, own.filled) = (true, None),
            _ => {}
        }
    }

    /// Runs a statement that may be a part of a dump.
    pub(super) async fn planned_or_restored(
        &mut self,
        shape: &str,
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        let had_work =
            self.session.history().restoring.has_work && self.transaction.is_in_transaction();
        self.session.history_mut().restoring.has_work = true;
        let has_settings = has_dump_settings(self.session);
        let own = &mut self.session.history_mut().restoring;
        if (has_settings || own.is_compact)
            && let Some(rows) = Rows::of(shape)
            && (has_settings || own.created.as_ref() == Some(&rows.table))
        {
            return Box::pin(self.restore(&rows, had_work, shape, given)).await;
        }
        (own.filled, own.is_compact, own.created) = (None, false, created_by(shape));
        if let Some(table) = self.dumped_table(shape) {
            return Box::pin(self.dumped_definition(shape, given, table)).await;
        }
        self.planned(shape, given).await
    }

    async fn restore(
        &mut self,
        rows: &Rows<'_>,
        had_work: bool,
        shape: &str,
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        // ALTER TABLE commits. The only transaction of a dump is that of one table, and goes on without a BEGIN.
        let is_locked = self.transaction.holds_tables();
        let is_begun =
            self.session.variables().usual().autocommit && self.transaction.is_in_transaction();
        let may_loosen = match self.session.history_mut().restoring.filled.take() {
            _ if is_begun && !is_locked => false,
            Some((table, may_loosen)) if table == rows.table => may_loosen,
            _ => (is_locked || !had_work) && self.is_empty_and_exact(&rows.table).await?,
        } && rows.are_listed();
        self.session.history_mut().restoring.filled = Some((rows.table.clone(), may_loosen));
        if !may_loosen {
            return self.planned(shape, given).await;
        }
        let insert = format!("INSERT {}", rows.rest);
        let mut answer = self.planned(&insert, given).await;
        if answer.as_ref().is_err_and(breaks_constraint) {
            self.session.history_mut().restoring.filled = Some((rows.table.clone(), false));
            if let Some(done) = self.insert_loosely(&rows.table, &insert, given).await? {
                answer = Ok(done);
            }
        }
        match answer {
            Err(error) if rows.drops && is_of_row(&error) => self.planned(shape, given).await,
            answer => answer,
        }
    }

    /// True for a table without rows that `FORCE` would make again as it is, after it has been loose.
    async fn is_empty_and_exact(&mut self, name: &str) -> Result<bool, MysqlError> {
        let definitions = self.transaction.definitions_seen(self.session).await?;
        if !definitions.stored(name).is_some_and(|it| {
            it.has_exact_rules() && !it.has_loose_rules() && it.has_current_forms()
        }) {
            return Ok(false);
        }
        let any = format!("SELECT 1 FROM {} LIMIT 1", quote_name(name));
        let found = self.planned(&any, &[]).await?;
        Ok(matches!(found, Answer::Rows { rows, .. } if rows.is_empty()))
    }

    /// `None` if the rows break a loose constraint too. The table is then exact again.
    async fn insert_loosely(
        &mut self,
        name: &str,
        shape: &str,
        given: &[Value],
    ) -> Result<Option<Answer>, MysqlError> {
        let alter = format!("ALTER TABLE {}", quote_name(name));
        let loosen = format!("{alter} SECONDARY_ENGINE_ATTRIBUTE='{LOOSE_ATTRIBUTE}'");
        self.planned(&loosen, &[]).await?;
        let answer = match self.planned(shape, given).await {
            Ok(answer) => answer,
            Err(error) => {
                self.planned(&format!("{alter} FORCE"), &[]).await?;
                return if is_of_row(&error) {
                    Ok(None)
                } else {
                    Err(error)
                };
            }
        };
        tracing::warn!(
            table = name,
            "rows of a dump break a constraint, which is now loose; CHECK TABLE names them"
        );
        self.session.history_mut().diagnostics.raised.push(Level::Warning, errors::UNKNOWN_ERROR, || {
            format!("Rows break a constraint of '{name}', which is now loose. CHECK TABLE names them")
        });
        Ok(Some(answer))
    }
}

/// True under the settings with which `mysqldump` and myloader begin. `--no-create-info` leaves `unique_checks` on.
fn has_dump_settings(session: &Session) -> bool {
    !session.variables().usual().foreign_key_checks
        && session.variables().modes().no_auto_value_on_zero
        && !session.variables().modes().strict
        && ["unique_checks", "sql_notes"]
            .iter()
            .any(|name| !session.variables().is_on(name))
}

/// The name in a CREATE TABLE.
fn created_by(shape: &str) -> Option<String> {
    let mut all = each_word(shape);
    let is_create = all.next()?.is("CREATE") && all.next()?.is("TABLE");
    is_create.then(|| all.next())?.map(|name| name.name())
}
