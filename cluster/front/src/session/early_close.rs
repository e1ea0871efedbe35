//! libSQL's native client closes streams whose transaction its application still relies on (ADR 415).

use std::time::Duration;

use tidegate_engine::Rights;
use tidegate_engine::ending::Ending;
use tidegate_engine::names::same;
use tidegate_engine::statement_gate::Kind;
use tidegate_replica::previous_release;

use super::place::Stake;
use super::{Forwarded, Session, begins_with};
use crate::error::WireError;

/// A stream closes after this time even if the primary has not heard of its PRAGMA.
const REPORT_MAX: Duration = Duration::from_secs(5);

/// A statement that begins or ends a transaction starts with one of these.
const CONTROL: [&str; 6] = ["BEGIN", "SAVEPOINT", "COMMIT", "END", "ROLLBACK", "RELEASE"];

/// The transaction that is lost if a stream closes after some statements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Discards {
    /// None is open then.
    Nothing,
    /// They begin one, and none was open before.
    Begun,
    /// One is open before and after them.
    Open,
    /// One is open before them, and only their run can tell whether a RELEASE ends it.
    UnlessReleased,
}

impl Session {
    /// Tells what a close after these statements discards, provided that all of them succeed.
    pub(crate) fn discarded_after<'s>(
        &self,
        statements: impl Iterator<Item = &'s str>,
    ) -> Discards {
        let (unended, mut discards) = match self.is_autocommit() {
            true => (Discards::Begun, Discards::Nothing),
            false => (Discards::Open, Discards::Open),
        };
        // The savepoints of a transaction that a SAVEPOINT among these statements has begun.
        let mut savepoints = Vec::new();
        // The other statements are not inspected, because a batch may have very many.
        let controls = statements.filter(|sql| begins_with(sql, &CONTROL));
        for kind in controls.filter_map(|sql| self.local.classify(sql).ok()) {
            let place = |name: &str| savepoints.iter().rposition(|it: &String| same(it, name));
            match kind {
                Kind::Commit | Kind::Rollback => {
                    (discards, savepoints) = (Discards::Nothing, Vec::new())
                }
                Kind::Begin(_) if discards == Discards::Nothing => discards = unended,
                Kind::Savepoint(name) if discards == Discards::Nothing => {
                    (discards, savepoints) = (unended, vec![name]);
                }
                Kind::Savepoint(name) if !savepoints.is_empty() => savepoints.push(name),
                Kind::RollbackTo(name) => {
                    savepoints.truncate(place(&name).map_or(usize::MAX, |at| at + 1))
                }
                Kind::Release(name) => match place(&name) {
                    Some(0) => (discards, savepoints) = (Discards::Nothing, Vec::new()),
                    Some(at) => savepoints.truncate(at),
                    None if discards == Discards::Open => discards = Discards::UnlessReleased,
                    None => {}
                },
                _ => {}
            }
        }
        discards
    }

    /// Rolls the transaction back, and answers its further statements with this error until the client ends it.
    pub(crate) async fn abandon(&mut self, why: WireError) {
        self.roll_back().await;
        (self.forwarded, self.ending) = (Forwarded::Lost, Ending::default());
        self.abandoned = Some(Box::new(why));
    }

    /// Sends [`previous_release::lost_pragma`] if another node is the primary.
    pub(crate) async fn report_lost_pragma(&mut self) {
        let is_replica = self.forwarder.as_ref().is_some_and(|way| way.is_needed());
        if is_replica && self.rights == Rights::Schema && self.is_autocommit() {
            // A replica answers this PRAGMA without a primary, so a failure is not the client's.
            let report = self.forward(previous_release::lost_pragma(), Stake::Nothing);
            tokio::time::timeout(REPORT_MAX, report).await.ok();
        }
    }
}
