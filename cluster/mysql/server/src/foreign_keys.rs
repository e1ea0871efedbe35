//! `foreign_key_checks`, which MySQL lets a client change at any time.
//!
//! The engine's session takes the setting only outside a transaction. Inside of one that began with the other setting,
//! each write carries a switch.

use tidegate_engine::foreign_key_switch::with_foreign_keys;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;

use super::session::Session;

/// Fails on a primary that would ignore the switch: the function came with the same release.
const PROBE: &str = "SELECT mysql_soundex('')";

impl Session {
    /// Passes the setting on, if no transaction is in the way.
    pub(super) async fn pass_on_foreign_keys(&mut self) -> Result<(), MysqlError> {
        match self
            .pending_foreign_keys()
            .filter(|_| !self.has_engine_transaction())
        {
            Some(on) => {
                Box::pin(self.run(&format!("PRAGMA foreign_keys = {}", u8::from(on)))).await
            }
            None => Ok(()),
        }
    }

    /// The setting, where the engine's session has the other one.
    pub(super) fn pending_foreign_keys(&self) -> Option<bool> {
        let wanted = self.variables.usual().foreign_key_checks;
        (self.rows.as_ref()?.state().foreign_keys != wanted).then_some(wanted)
    }

    /// A write of the open transaction, with the switch.
    pub(super) async fn switched(&mut self, write: &str, on: bool) -> Result<String, MysqlError> {
        if !self.transaction.can_switch_foreign_keys {
            self.run(PROBE).await.map_err(|error| match error.code() {
                errors::SP_DOES_NOT_EXIST | errors::NOT_SUPPORTED_YET => MysqlError::unsupported(
                    "a change of foreign_key_checks inside a transaction while the primary runs an earlier release",
                ),
                _ => error,
            })?;
            self.transaction.can_switch_foreign_keys = true;
        }
        Ok(with_foreign_keys(write, on))
    }
}
