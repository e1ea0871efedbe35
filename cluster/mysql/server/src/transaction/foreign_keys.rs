//! `foreign_key_checks`, which MySQL lets a client change at any time.
//!
//! The engine's session takes the setting only outside a transaction. Inside of one that began with the other setting,
//! each write carries a switch.

use tidegate_engine::foreign_key_switch::with_foreign_keys;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;

use super::Transaction;
use crate::session::Session;

/// Fails on a primary that would ignore the switch: the function came with the same release.
const PROBE: &str = "SELECT mysql_soundex('')";

impl Transaction {
    /// Passes the setting on, if no transaction is in the way.
    pub(crate) async fn pass_on_foreign_keys(
        &mut self,
        session: &Session,
    ) -> Result<(), MysqlError> {
        match self
            .pending_foreign_keys(session)
            .filter(|_| !self.has_engine_transaction())
        {
            Some(on) => {
                Box::pin(self.run(session, &format!("PRAGMA foreign_keys = {}", u8::from(on))))
                    .await
            }
            None => Ok(()),
        }
    }

    /// The setting, where the engine's session has the other one.
    pub(crate) fn pending_foreign_keys(&self, session: &Session) -> Option<bool> {
        let wanted = session.variables().usual().foreign_key_checks;
        (self.rows.as_ref()?.state().foreign_keys != wanted).then_some(wanted)
    }

    /// A write of the open transaction, with the switch.
    pub(crate) async fn switched(
        &mut self,
        session: &Session,
        write: &str,
        on: bool,
    ) -> Result<String, MysqlError> {
        if !self.current.can_switch_foreign_keys {
            self.run(session, PROBE).await.map_err(|error| match error.code() {
                errors::SP_DOES_NOT_EXIST | errors::NOT_SUPPORTED_YET => MysqlError::unsupported(
                    "a change of foreign_key_checks inside a transaction while the primary runs an earlier release",
                ),
                _ => error,
            })?;
            self.current.can_switch_foreign_keys = true;
        }
        Ok(with_foreign_keys(write, on))
    }
}
