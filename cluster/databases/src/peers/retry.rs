//! How long an order waits for an election.

use std::time::{Duration, Instant};

use tidegate_front::error::WireError;

use crate::model::error::{NOT_LEADING, Result, not_ready};

/// A client waits so long for a database to open.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(50);

/// Counts from the first failure.
#[derive(Default)]
pub(crate) struct Patience(Option<Instant>);

impl Patience {
    /// Pauses before another attempt, or gives the error back. Only for an attempt that has certainly changed nothing.
    pub async fn bear(&mut self, mut error: WireError) -> Result<()> {
        if error.code == NOT_LEADING {
            error = not_ready(error.message).into();
        }
        if error.code != "TIDEGATE_NOT_READY"
            || self.0.get_or_insert_with(Instant::now).elapsed() > WAIT_MAX
        {
            return Err(error);
        }
        tokio::time::sleep(PAUSE).await;
        Ok(())
    }
}
