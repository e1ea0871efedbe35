//! These functions tell the time, and wait for a calm cluster to agree.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::Result;

pub(super) const AGREEMENT_MAX: Duration = Duration::from_secs(45);
pub(super) const PERIOD: Duration = Duration::from_millis(500);

pub(super) fn unix_time() -> Duration {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default()
}

pub(super) async fn eventually<T>(attempt: impl AsyncFn() -> Result<T>) -> Result<T> {
    let deadline = Instant::now() + AGREEMENT_MAX;
    loop {
        match attempt().await {
            Err(_) if Instant::now() < deadline => tokio::time::sleep(PERIOD).await,
            result => return result,
        }
    }
}
