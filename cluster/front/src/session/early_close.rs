//! libSQL's native client closes streams whose transaction its application still relies on (ADR 415).

use tidegate_engine::ending::Ending;
use tidegate_engine::statement_gate::Kind;

use super::{Forwarded, Session, begins_with};
use crate::error::WireError;

impl Session {
    /// Tells whether a close after this statement discards nothing that the statement does. A RELEASE gives `None`,
    /// because only its run can tell.
    pub(crate) fn may_be_last(&self, sql: &str) -> Option<bool> {
        match self.local.classify(sql) {
            Ok(Kind::Release(_)) => None,
            Ok(kind) => Some(matches!(
                kind,
                Kind::Commit | Kind::Rollback | Kind::Read | Kind::Empty | Kind::ForeignKeys(None)
            )),
            Err(_) => Some(begins_with(sql, &["COMMIT", "END", "ROLLBACK", "SELECT"])),
        }
    }

    /// Rolls the transaction back, and answers its further statements with this error until the client ends it.
    pub(crate) async fn abandon(&mut self, why: WireError) {
        self.roll_back().await;
        (self.forwarded, self.ending) = (Forwarded::Lost, Ending::default());
        self.abandoned = Some(Box::new(why));
    }
}
