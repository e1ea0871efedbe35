//! A fact that takes blocking work to learn, and that anybody may ask for.

use std::time::{Duration, Instant};

use tidegate_node::threads;
use tokio::sync::{Mutex, oneshot};

/// The fact counts as unknown after this time, which is shorter than the patience of the dashboard's relay.
const READ_MAX: Duration = Duration::from_secs(3);
/// A reading is reused for so long, because the health listener asks for no token.
const REUSE_MAX: Duration = Duration::from_secs(2);

/// The reading thread holds the lock, so a source that hangs occupies only one thread.
pub(super) struct Reading<T>(Mutex<Option<Known<T>>>);

struct Known<T> {
    cluster: String,
    at: Instant,
    fact: Option<T>,
}

impl<T: Copy + Send + 'static> Reading<T> {
    pub(super) const fn new() -> Self {
        Self(Mutex::const_new(None))
    }

    /// Returns `None` if the fact cannot be read in time.
    pub(super) async fn get(
        &'static self,
        cluster: String,
        read: impl FnOnce() -> Option<T> + Send + 'static,
    ) -> Option<T> {
        let reading = async move {
            let mut last = self.0.lock().await;
            if let Some(known) = &*last
                && known.cluster == cluster
                && known.at.elapsed() < REUSE_MAX
            {
                return known.fact;
            }
            let (sender, receiver) = oneshot::channel::<Option<T>>();
            threads::spawn(move || {
                let fact = read();
                sender.send(fact).ok();
                let at = Instant::now();
                *last = Some(Known { cluster, at, fact });
            })
            .ok()?;
            receiver.await.ok()?
        };
        tokio::time::timeout(READ_MAX, reading).await.ok()?
    }
}
