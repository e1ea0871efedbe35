//! A primary with a faulty copy of a named database hands over, and fetches the copy as a replica (ADR 377).

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::{Control, membership};

const PERIOD: Duration = Duration::from_millis(200);
/// An attempt may pause the writes of all databases, so the wait after a failed one doubles from the first to the second.
const RETRY: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(300));

impl Control {
    pub(super) async fn keep_named_served(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let keep = async {
            let mut retry = RETRY.0;
            loop {
                tokio::time::sleep(PERIOD).await;
                self.tell_named_of_members();
                match self.hand_to_heir().await {
                    Ok(()) => retry = RETRY.0,
                    Err(why) => {
                        tracing::warn!(
                            "a named database is faulty here, and no member took over: {why}"
                        );
                        tokio::time::sleep(retry).await;
                        retry = (2 * retry).min(RETRY.1);
                    }
                }
            }
        };
        stop.run_until_cancelled(keep).await;
        Ok(())
    }

    pub(super) fn tell_named_of_members(&self) {
        if let Some(named) = self.named.get() {
            let level = self.records().values().map(|it| it.level).min();
            named.allow_abstention(level >= Some(membership::ABSTENTION_LEVEL));
        }
    }

    async fn hand_to_heir(&self) -> Result<(), String> {
        let epoch = self.agreed().epoch;
        let named = self.named().filter(|_| self.leads_in(epoch));
        let heirs = named.map(|it| it.heirs()).unwrap_or_default();
        if heirs.is_empty() || membership::is_paused(&self.records()) {
            return Ok(());
        }
        let mut looked = self.probe().await;
        looked.retain(|id, _| heirs.contains(id));
        let mut outcome = Ok(());
        for next in self.successors(&looked) {
            if !self.leads_in(epoch) {
                return Ok(());
            }
            tracing::warn!(
                to = next.name,
                "a named database is faulty on this primary: handing over"
            );
            outcome = self.move_to(&next.name, false).await.map(drop);
            if outcome.is_ok() {
                break;
            }
        }
        outcome
    }
}
