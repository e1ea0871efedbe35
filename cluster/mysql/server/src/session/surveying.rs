//! Gathers the rows of `information_schema` from several databases, for a query that asks about all of them.
//!
//! A second session of the same client visits the databases in turn. It has the client's rights, and leaves the
//! client's transaction and locks where they are.

use std::sync::Arc;

use tidegate_engine::Value;
use tidegate_mysql_dialect::{Gathered, MysqlError, Survey};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::variables::FRESHNESS;

use super::routing::{Found, Router};
use super::{Client, Session};
use crate::environment::Environment;
use crate::mentions::Mentions;
use crate::statement::Execution;
use crate::transaction::Transaction;

/// A query about more databases is refused, because each has to be opened.
const DATABASES_MAX: usize = 100;
/// A query whose gathered rows have more values is refused.
const VALUES_MAX: usize = 1_000_000;
/// The same holds for the bytes of their strings.
const BYTES_MAX: usize = 8 << 20;

impl Router<'_> {
    /// Returns the databases that a [`Survey`] is about, and none for another statement. If there are several, their
    /// rows are left in the router.
    pub(super) async fn survey(
        &mut self,
        mentions: &Mentions,
        (statement, given): (&Statement, &[Value]),
        home: Option<&str>,
    ) -> Result<Vec<String>, MysqlError> {
        // A statement that is being prepared lacks its values, and needs no rows.
        let Ok(values) = self.session.values(statement, given) else {
            return Ok(Vec::new());
        };
        let compared = mentions
            .compared
            .iter()
            .filter_map(|at| values.get(*at)?.as_text());
        let compared = Vec::from_iter(compared.map(str::to_owned));
        let Some(survey) = read_survey(self.session, &statement.shape, values, home).await? else {
            return Ok(Vec::new());
        };
        let mut names = match survey.names() {
            Some(mut named) => {
                named.extend(compared.iter().map(String::as_str));
                named.sort_unstable();
                named.dedup();
                self.visible_among(named).await?
            }
            None => self.visible_names().await?,
        };
        names.retain(|name| survey.admits(name) || compared.contains(name));
        names.sort();
        names.dedup();
        if names.len() > DATABASES_MAX {
            return Err(too_wide(&format!("more than {DATABASES_MAX} databases")));
        }
        if names.len() > 1 {
            let mut parts = Box::new((self.session.visitor()?, Transaction::default()));
            let mut visitor = Router::new(&mut parts.0, &mut parts.1);
            let gathered = self
                .transaction
                .meanwhile(self.session, Box::pin(visitor.gather(&survey, &names)))
                .await?;
            self.gathered = Some(Arc::new(gathered));
        }
        Ok(names)
    }

    async fn gather(&mut self, survey: &Survey, names: &[String]) -> Result<Gathered, MysqlError> {
        self.identify()?;
        let environment = Environment::default();
        let (mut gathered, mut values, mut bytes) = (Gathered::new(), 0, 0);
        for name in names {
            match self.resolve_anew(name).await {
                Ok(Found::Here(server)) => self.move_to(server).await?,
                Ok(Found::At(_)) => {
                    return Err(too_wide(&format!(
                        "several databases, of which `{name}` is on another shard"
                    )));
                }
                // Another client has dropped it.
                Err(error) if error.is(errors::BAD_DB) => continue,
                Err(error) => return Err(error),
            }
            for table in &survey.tables {
                let query = format!("SELECT * FROM information_schema.{table}");
                let execution = Execution::new(self.session, self.transaction, &environment);
                if let Answer::Rows { rows, .. } = execution.answer_part(&query, &[]).await? {
                    values += rows.iter().map(Vec::len).sum::<usize>();
                    bytes += rows
                        .iter()
                        .flatten()
                        .filter_map(Value::as_text)
                        .map(str::len)
                        .sum::<usize>();
                    gathered.entry(table.clone()).or_default().extend(rows);
                }
                if values > VALUES_MAX || bytes > BYTES_MAX {
                    return Err(too_wide(&format!(
                        "more than {VALUES_MAX} values or {} MiB",
                        BYTES_MAX >> 20
                    )));
                }
            }
        }
        Ok(gathered)
    }
}

impl Session {
    fn visitor(&self) -> Result<Self, MysqlError> {
        let client = Client {
            connection: tidegate_engine::activity::next_id(),
            ..self.client.clone()
        };
        let mut visitor = Self::new(self.root.clone(), client);

        for name in [FRESHNESS, "time_zone"] {
            let value = self.variables.system(name).map(Value::from);
            visitor.variables.set(name, value.as_ref())?;
        }
        Ok(visitor)
    }
}

/// The statement can be long, so it is parsed in its turn on a thread that may block.
async fn read_survey(
    session: &Session,
    shape: &str,
    values: Vec<Value>,
    home: Option<&str>,
) -> Result<Option<Survey>, MysqlError> {
    let (shape, home, modes) = (
        shape.to_owned(),
        home.map(str::to_owned),
        session.variables().modes(),
    );
    let turn = session.root().plans.turn().await;
    let read = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        Survey::of(&shape, modes, &values, home.as_deref())
    });
    read.await.map_err(|error| {
        MysqlError::of(
            errors::UNKNOWN_ERROR,
            format!("the statement could not be read: {error}"),
        )
    })
}

fn too_wide(what: &str) -> MysqlError {
    MysqlError::unsupported(&format!(
        "a query of information_schema about {what} (narrow TABLE_SCHEMA with =, IN or LIKE)"
    ))
}
