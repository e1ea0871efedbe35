//! Runs what blocks on a thread that may.

/// Waits for work of the engine without holding up the runtime.
pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, tidegate_engine::Error> + Send + 'static,
) -> Result<T, tidegate_engine::Error> {
    tidegate_engine::blocking::blocking(work).await
}
