//! Runs what blocks on a thread that may.

use std::any::Any;

use tidegate_engine::Error as EngineError;

/// Boxed, because the runtime's code around work is compiled once for each type of it.
type Work = Box<dyn FnOnce() -> Box<dyn Any + Send> + Send>;

/// Waits for work of the engine without holding up the runtime. A panic is an error.
pub async fn blocking<T, E>(work: impl FnOnce() -> Result<T, E> + Send + 'static) -> Result<T, E>
where
    T: Send + 'static,
    E: From<EngineError> + Send + 'static,
{
    let span = tracing::Span::current();
    let work: Work = Box::new(move || Box::new(span.in_scope(work)));
    match tokio::task::spawn_blocking(work).await {
        Ok(outcome) => *outcome
            .downcast()
            .expect("the work returns what was asked for"),
        Err(error) => Err(EngineError::Panicked(error.to_string()).into()),
    }
}
