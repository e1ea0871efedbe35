//! A session without a connection, in which the node itself runs the statements of a file.

use std::sync::Arc;

use tidegate_access::auth::{Scope, Who};
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_schema::column_type::quote_name;
use tidegate_mysql_wire::literals::{Rules, next};
use tidegate_mysql_wire::login::can;
use tidegate_mysql_wire::sql_mode::check_dates;
use tidegate_mysql_wire::{bulk, delimiters};

use super::MysqlServer;
use super::credential::Credential;
use super::session::{Client, Session};
use super::statement::Execution;
use super::transaction::Transaction;
use crate::session::routing::Router;
use crate::statement_memory;

/// Runs statements with the rights of a caller whose token has been checked.
pub struct Script {
    session: Box<Session>,
    transaction: Box<Transaction>,
}

impl Script {
    /// Splits a text into its statements. It may have DELIMITER lines.
    pub fn split(text: &str) -> Result<Vec<String>, MysqlError> {
        let mut all = Vec::new();
        for text in delimiters::parts(text.as_bytes()) {
            let (mut start, mut at) = (0, 0);
            while next(text, &mut at, Rules::default())?.is_some() {
                all.push(String::from_utf8_lossy(text[start..at].trim_ascii()).into_owned());
                start = at;
            }
        }
        Ok(all)
    }

    /// Opens a session in a database of this shard. The session cannot write to any other.
    pub async fn open(
        server: Arc<MysqlServer>,
        who: Who,
        scope: Scope,
        database: &str,
    ) -> Result<Self, MysqlError> {
        let client = Client {
            credential: Credential::Vouched(who.clone(), scope),
            who,
            user: "migration@localhost".to_owned(),
            can: can::MULTI_RESULTS,
            connection: 0,
        };
        let mut session = Box::new(Session::new(server, client));
        let mut transaction = Box::<Transaction>::default();
        session.confine_to(database);
        let mut router = Router::new(&mut session, &mut transaction);
        router.identify()?;
        Box::pin(router.choose(database)).await?;
        Ok(Self {
            session,
            transaction,
        })
    }

    /// Runs a statement, and discards its rows.
    pub async fn run(&mut self, sql: &str) -> Result<(), MysqlError> {
        let (session, transaction, mut at) = (&mut *self.session, &mut *self.transaction, 0);
        Router::new(session, transaction).take_defaults().await?;
        while let Some(statement) = next(sql.as_bytes(), &mut at, session.rules())? {
            bulk::check_size(&statement, || session.server().sql_bytes_max())?;
            check_dates(session.rules(), &statement, &[])?;
            let _memory =
                statement_memory::admit(&statement, &[], transaction.may_hold_locks()).await?;
            let environment =
                Box::pin(Router::new(session, transaction).route(&statement, &[], None)).await?;
            let running = session.begin_statement(sql.as_bytes(), &statement);
            let answer = Execution::new(session, transaction, &environment)
                .answer(&statement, &[])
                .await;
            if transaction.is_streaming() {
                transaction.end_streaming(session, Ok(0)).await;
            }
            session.end_statement(transaction, running, &answer);
            drop(transaction.take_result_memory());
            session.history_mut().results.clear();
            session.conclude(answer.as_ref().err());
            session.drop_pass();
            transaction.rest(session);
            answer?;
        }
        Ok(())
    }

    /// Converts an early table, unless it has an obstacle in the schema that the conversion's transaction sees.
    pub(crate) async fn convert(&mut self, table: &str) -> Result<(), MysqlError> {
        self.session.converted_table = Some(table.to_owned());
        self.run(&format!("ALTER TABLE {} FORCE", quote_name(table)))
            .await
    }

    /// Returns the value of `LAST_INSERT_ID()`.
    pub fn last_id(&self) -> i64 {
        self.session.history().last_id
    }

    /// Tells whether everything that has run is committed.
    pub fn is_committed(&self) -> bool {
        !self.transaction.may_hold_locks()
    }

    /// Ends the session, and rolls back what is open.
    pub async fn close(mut self) {
        Box::pin(self.transaction.close(&self.session)).await;
    }
}
