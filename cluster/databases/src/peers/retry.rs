//! How long an order waits for an election.

use std::time::{Duration, Instant};

use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_front::retry::{Repeat, Retry, Setback};
use tidegate_replica::previous_release::is_being_created;

use crate::model::error::{Result, not_ready};

/// A client waits so long for a database to open.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(5);
/// A second creation of a name waits so long for the first.
pub(crate) const RIVAL_MAX: Duration = Duration::from_secs(60);

/// The attempts of one order, which must not be carried out twice.
pub(crate) struct Patience(Retry);

impl Default for Patience {
    fn default() -> Self {
        Self(Retry::new(WAIT_MAX, Repeat::IfNotRun))
    }
}

/// Repeats an order for a while if it was not run, because its name may be changing its shard, or
/// another shard may be creating it.
pub(crate) async fn follow_name<T, F: Future<Output = Result<T>>>(
    attempt: impl Fn() -> F,
) -> Result<T> {
    let began = Instant::now();
    let mut patience = Patience(Retry::new(RIVAL_MAX, Repeat::IfNotRun));
    let limit = |error: &WireError| match is_being_created(&error.message) {
        true => RIVAL_MAX,
        false => WAIT_MAX,
    };
    loop {
        match attempt().await {
            Err(error) if error.code == ErrorCode::NotReady && began.elapsed() < limit(&error) => {
                patience.bear(error).await?
            }
            outcome => return outcome,
        }
    }
}

impl Patience {
    /// Pauses before another attempt, or gives the error back. Only for an attempt that has certainly changed nothing.
    pub async fn bear(&mut self, mut error: WireError) -> Result<()> {
        if error.code == ErrorCode::NotLeading {
            error = not_ready(error.message).into();
        }
        let pause = self.0.after(Setback::of(error.code), Instant::now());
        tokio::time::sleep(pause.ok_or(error)?).await;
        Ok(())
    }
}
