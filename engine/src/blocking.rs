//! Runs what blocks on a thread that may.

use std::any::Any;
use std::sync::Arc;

use crate::engine::Engine;
use crate::error::Error;

/// Boxed, because the runtime's code around work is compiled once for each type of it.
type Work = Box<dyn FnOnce() -> Box<dyn Any + Send> + Send>;

/// Waits for work of the engine without holding up the runtime. A panic is an error.
pub async fn blocking<T, E>(work: impl FnOnce() -> Result<T, E> + Send + 'static) -> Result<T, E>
where
    T: Send + 'static,
    E: From<Error> + Send + 'static,
{
    let span = tracing::Span::current();
    let work: Work = Box::new(move || Box::new(span.in_scope(work)));
    match tokio::task::spawn_blocking(work).await {
        Ok(outcome) => *outcome
            .downcast()
            .expect("the work returns what was asked for"),
        Err(error) => Err(Error::Panicked(error.to_string()).into()),
    }
}

impl Engine {
    /// Calls one of the methods that block by way of [`blocking`].
    pub async fn off_thread<T: Send + 'static>(
        self: &Arc<Self>,
        method: fn(&Self) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let engine = self.clone();
        blocking(move || method(&engine)).await
    }
}
