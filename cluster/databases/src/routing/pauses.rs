//! New requests for a database wait while its move is handed over.

use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::Routing;
use crate::model::name::Id;

/// A pause ends by itself after this time, in case its primary is lost.
const PAUSE_MAX: Duration = Duration::from_secs(6);
/// Requests that are under way get so long before a move ends them.
pub(crate) const REQUESTS_MAX: Duration = Duration::from_secs(1);

impl Routing {
    pub(super) fn is_paused(&self, id: Id) -> bool {
        self.paused
            .lock()
            .get(&id)
            .is_some_and(|until| Instant::now() < *until)
    }

    /// Has new requests for a database wait, and gives those that are under way time to end. Or lets them go on.
    pub(crate) async fn pause_requests(&self, id: Id, pauses: bool) {
        let began = Instant::now();
        {
            let mut paused = self.paused.lock();
            paused.retain(|other, until| *other != id && began < *until);
            paused.extend(pauses.then_some((id, began + PAUSE_MAX)));
        }
        let database = self.local.get(id);
        while pauses && database.has_requests() && began.elapsed() < REQUESTS_MAX {
            sleep(Duration::from_millis(1)).await;
        }
    }

    pub(crate) fn resume_requests(&self, id: Id) {
        self.paused.lock().remove(&id);
    }
}
