//! Which definitions of the tables a transaction's next statement meets.

use std::sync::Arc;

use tidegate_engine::Freshness;
use tidegate_mysql_dialect::{Definitions, MysqlError, Plan, Temporary};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::session_commands::Begin;
use tidegate_mysql_wire::uses::Uses;
use tidegate_mysql_wire::words::words;

use super::Transaction;
use crate::error::{ends_transaction, is_schema_changed, schema_changed};
use crate::plans::Schema;
use crate::session::Session;
use crate::verb::Verb;

impl Transaction {
    /// This node's, unless the open transaction has found it outdated, or reads a snapshot from before its last change.
    pub(crate) async fn schema(
        &mut self,
        session: &Session,
        shape: &str,
    ) -> Result<Schema, MysqlError> {
        let of_session = |definitions: &Arc<Definitions>| Schema {
            definitions: definitions.clone(),
            read_at: None,
        };
        match (self.shared_snapshot(), &self.current.definitions) {
            (Some(snapshot), _) => return Ok(of_session(&snapshot.definitions)),
            (_, Some(definitions)) if self.is_in_transaction() => {
                return Ok(of_session(definitions));
            }
            _ => {}
        }
        let local = self.local_schema(session).await?;
        let may_be_older = self.has_snapshot(session)
            && !Arc::ptr_eq(&local.definitions, &self.current.before_snapshot)
            && Verb::of(shape) == Verb::Reads
            && (self.current.reading.is_none() || Uses::of_shape(shape).locking.is_none());
        if !may_be_older {
            return Ok(local);
        }
        let seen = match self.current.in_snapshot.clone() {
            Some(seen) => seen,
            None => match Box::pin(self.definitions_seen(session)).await {
                // The read itself finds that the snapshot has ended, and takes another if it may.
                Err(refusal) if ends_transaction(&refusal) => return Ok(local),
                seen => seen?,
            },
        };
        Ok(of_session(self.current.in_snapshot.insert(seen)))
    }

    /// As it is where such a statement runs.
    pub(crate) async fn current_schema(
        &mut self,
        session: &Session,
        verb: Verb,
    ) -> Result<Schema, MysqlError> {
        let visits = self.runs_on_primary(session, verb) && !self.is_in_transaction();
        if visits {
            self.begin(session, Begin::Write).await?;
        }
        let seen = self.definitions_seen(session).await;
        if visits {
            self.forget_transaction(session).await;
        }
        let definitions = seen?;
        let stay = self.is_in_transaction() && !self.is_in_concurrent_transaction();
        self.current.definitions = stay.then(|| definitions.clone());
        Ok(Schema {
            definitions,
            read_at: None,
        })
    }

    /// The tables as this session's reads see them, here or at the primary.
    pub(crate) async fn definitions_seen(
        &mut self,
        session: &Session,
    ) -> Result<Arc<Definitions>, MysqlError> {
        let server = session.server().clone();
        if server.name().is_none() {
            return Ok(server.plans.known());
        }
        let seen = server.plans.seen_by(self.rows(session)?).await;
        seen.map_err(|error| session.refusal(&error))
    }

    fn runs_on_primary(&self, session: &Session, verb: Verb) -> bool {
        verb != Verb::Reads
            || !(session.variables().usual().autocommit || self.is_read_only(session))
    }

    /// A plan without steps takes no position to the primary, and may be as outdated: an unknown table, or
    /// nothing to do for IF EXISTS. So a replica asks.
    pub(crate) async fn confirm(
        &mut self,
        session: &Session,
        schema: &Schema,
        shape: &str,
        plan: &Plan,
    ) -> Result<(), MysqlError> {
        let level = session.freshness();
        let is_fresh_read = session.reads_fresh() && Verb::of(shape) == Verb::Reads;
        // Its transaction may take a snapshot on this node, which catches up first, perhaps with a change of the schema.
        let may_catch_up = is_fresh_read
            && level != Freshness::Linearizable
            && !self.has_engine_transaction()
            && (self.is_in_transaction() || !session.variables().usual().autocommit);
        let stands_alone = match plan {
            Plan::Run(_) if may_catch_up => true,
            Plan::Run(_) => return Ok(()),
            Plan::Refuse(error) if error.is(errors::PARSE_ERROR) => return Ok(()),
            Plan::Temporary(Temporary::Drop { steps, .. }) if steps.is_empty() => return Ok(()),
            // Applications say CREATE TABLE IF NOT EXISTS as they start, and then may only read.
            Plan::Nothing => words(shape, 1).iter().any(|word| word.is("CREATE")),
            _ => true,
        };
        let Some(read_at) = schema.read_at else {
            return Ok(());
        };
        let verb = Verb::of(shape);
        let writes = self.runs_on_primary(session, verb)
            && !matches!(plan, Plan::Rows { .. } | Plan::Run(_));
        let rows = self.rows(session)?;
        let Err(error) = rows
            .confirm_schema(read_at, writes, session.reads_fresh())
            .await
        else {
            return Ok(());
        };
        let refusal = session.refusal(&error);
        match is_schema_changed(&refusal) || ends_transaction(&refusal) || is_fresh_read {
            true => Err(refusal),
            // The primary cannot be reached. The second try waits for it, as a write does.
            false if !stands_alone => Err(schema_changed()),
            false => Ok(()),
        }
    }
}
