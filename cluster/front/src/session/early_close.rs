//! libSQL's native client closes streams whose setting or transaction its application still relies on (ADR 415).

use std::time::Duration;

use tidegate_engine::Rights;
use tidegate_engine::ending::Ending;
use tidegate_engine::foreign_key_switch::LOST_PRAGMA;
use tidegate_engine::result::Params;
use tidegate_engine::statement_gate::Kind;
use tidegate_replica::wire::Call;

use super::place::Stake;
use super::{Forwarded, Session, begins_with};
use crate::error::WireError;

/// A stream closes after this time even if the primary has not heard of its PRAGMA.
const REPORT_MAX: Duration = Duration::from_secs(5);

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

    /// Tells the primary that the client may go on in the belief that foreign keys are off.
    pub(crate) async fn report_lost_pragma(&mut self) {
        if self.rights != Rights::Schema || !self.is_autocommit() {
            return;
        }
        // This node may be the primary by the time of the next step.
        if let Ok(local) = self.local.open() {
            local
                .execute(LOST_PRAGMA, Params::default(), false)
                .await
                .ok();
        }
        if self.forwarder.as_ref().is_some_and(|way| way.is_needed()) {
            let call = Call::Execute {
                sql: LOST_PRAGMA.to_owned(),
                params: Params::default(),
                wants_rows: false,
                key: None,
            };
            // A replica answers this PRAGMA without a primary, so a failure is not the client's.
            tokio::time::timeout(REPORT_MAX, self.forward(call, Stake::Nothing))
                .await
                .ok();
        }
    }
}
