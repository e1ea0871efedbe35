//! The services that run beside an open engine, whether that is `default` or a named database.

use std::convert::Infallible;
use std::time::Duration;

use tidegate_node::tasks::Tasks;
use tidegate_replica::source::trimmer::Trimmer;

use crate::Frontend;
use crate::session::sweep_temporary;

/// A request that is under way puts its stream back a moment after the engine was taken away.
const RELEASE_PAUSE_MIN: Duration = Duration::from_millis(10);
/// The pause grows to this while the engine stays away, as it always does on a witness.
const RELEASE_PAUSE_MAX: Duration = Duration::from_millis(50);

impl Frontend {
    /// Trims the change log and drops leftover TEMP tables, in either role, until `tasks` stop.
    pub fn start_services(&self, trimmer: Trimmer, tasks: &Tasks) {
        let sweeping = sweep_temporary(self.engine.clone(), self.forwarder.clone());
        let trimming = trimmer.run(tasks.stopping());
        tasks.spawn("log trimmer and TEMP tables", async move {
            tokio::select! {
                () = trimming => Ok::<(), Infallible>(()),
                never = sweeping => Err(never),
            }
        });
    }

    /// Runs `work`. Meanwhile idle streams let go of the engine whenever that is taken away, so that it can close.
    pub async fn releasing<T>(&self, work: impl Future<Output = T>) -> T {
        let (mut slot, mut pause) = (self.engine.clone(), RELEASE_PAUSE_MIN);
        let release = async {
            loop {
                slot.closed().await;
                self.streams.let_go();
                tokio::time::sleep(pause).await;
                pause = match slot.get() {
                    Some(_) => RELEASE_PAUSE_MIN,
                    None => RELEASE_PAUSE_MAX.min(pause + pause / 8),
                };
            }
        };
        tokio::select! {
            done = work => done,
            never = release => never,
        }
    }
}
