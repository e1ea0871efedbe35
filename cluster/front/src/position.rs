//! A place in the history. A failover can give a sequence number out again, so it means nothing without its epoch.

use tidegate_engine::{Engine, Seq};

/// Later epochs come after earlier ones, whatever their sequence numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    pub epoch: u64,
    pub seq: Seq,
}

impl Position {
    /// Where a copy ends.
    pub fn head_of(engine: &Engine) -> Self {
        Self {
            epoch: engine.epoch(),
            seq: engine.head().borrow().seq,
        }
    }

    /// Waits until a copy has come so far, without holding its engine. False if that is gone first.
    pub fn reached_by(self, engine: &Engine) -> impl Future<Output = bool> + use<> {
        let (mut epochs, mut head) = (engine.epochs(), engine.head());
        async move {
            // Until then its head may be that of a history which it has yet to discard.
            let has_joined = epochs
                .wait_for(|epoch| *epoch >= self.epoch || self.seq == Seq::default())
                .await
                .is_ok();
            has_joined && head.wait_for(|head| head.seq >= self.seq).await.is_ok()
        }
    }
}
