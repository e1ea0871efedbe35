//! Statements that were derived from this node's schema, which the primary may have changed since.

use tidegate_engine::StatementOptions;
pub(super) use tidegate_engine::metering::PROBE;
use tidegate_engine::result::{Params, ResultSet};
use tidegate_engine::statement_gate::Kind;
use tidegate_replica::wire::Call;

use super::Session;
use super::place::{Place, Stake};
use crate::error::WireError;

impl Session {
    /// Calls [`Self::execute_with`], unless the schema has changed behind `read_at` where the statement runs.
    pub async fn execute_for_schema(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        wants_rows: bool,
        read_at: Option<u64>,
    ) -> Result<ResultSet, WireError> {
        self.schema_read_at = read_at;
        let outcome = self.execute_with(sql, options, params, wants_rows).await;
        self.schema_read_at = None;
        outcome
    }

    /// An error if the schema has changed behind `read_at` at the primary, and a statement would run there. It
    /// takes no lock, and asks nobody on the primary itself. Also an error if that schema is too old for a read that
    /// `must_be_fresh`.
    pub async fn confirm_schema(
        &mut self,
        read_at: u64,
        writes: bool,
        must_be_fresh: bool,
    ) -> Result<(), WireError> {
        if !writes && must_be_fresh {
            let probe = self.execute_for_schema(
                PROBE,
                StatementOptions::NONE,
                Params::default(),
                false,
                Some(read_at),
            );
            return Box::pin(probe).await.map(drop);
        }
        let is_replica = self.forwarder.as_ref().is_some_and(|way| way.is_needed());
        let is_there = match writes && self.is_autocommit() {
            true => is_replica,
            false => self.place(PROBE) != Place::Here,
        };
        if !is_there {
            return Ok(());
        }
        self.schema_read_at = Some(read_at);
        let outcome = self.probe().await;
        self.schema_read_at = None;
        outcome
    }

    /// True while its transaction is open on this node.
    pub fn has_local_transaction(&mut self) -> bool {
        !self.local.is_autocommit() && self.place(PROBE) == Place::Here
    }

    /// The table that a statement writes to.
    pub fn table_written_by(&self, sql: &str) -> Option<String> {
        match self.local.classify(sql) {
            Ok(Kind::Write(info)) => Some(info.table),
            _ => None,
        }
    }

    pub(super) async fn probe(&mut self) -> Result<(), WireError> {
        let call = Call::Execute {
            sql: PROBE.to_owned(),
            options: Default::default(),
            params: Params::default(),
            wants_rows: false,
            key: None,
        };
        self.forward(call, Stake::Nothing).await.map(drop)
    }
}
