//! `foreign_key_checks`, which MySQL lets a client change at any time.
//!
//! The engine's session takes the setting only outside a transaction. Inside of one that began with the other setting,
//! each write carries it as an option.

use tidegate_mysql_dialect::MysqlError;

use super::Transaction;
use crate::session::Session;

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
}
