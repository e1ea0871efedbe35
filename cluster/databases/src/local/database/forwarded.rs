//! The primary opens a database for the sessions that replicas forward.

use std::sync::Arc;

use tidegate_node::capacity::Descriptor;
use tidegate_node::mounted::Unavailable;
use tidegate_replica::sessions::parking::{Kept, Opening, Reopen};

use super::Database;
use crate::local::demand::Hold;

struct Reopener {
    database: Arc<Database>,
    term: u64,
}

impl Database {
    /// Opens it for a forwarded session, and has the replicas attach their streams.
    pub(crate) async fn acquire_forwarded(self: &Arc<Self>) -> Result<Hold, Unavailable> {
        let hold = self.acquire().await?;
        self.note_write();
        self.wake();
        Ok(hold)
    }

    /// Lets a session with parked locks open it again in the present term.
    pub(crate) fn reopener(self: &Arc<Self>) -> Arc<dyn Reopen> {
        Arc::new(Reopener {
            database: self.clone(),
            term: self.host.term_number(),
        })
    }
}

impl Reopen for Reopener {
    fn is_served(&self) -> bool {
        self.database.frontend.engine.serving_term() == Some(self.term)
    }

    fn reserve_socket(&self) -> Option<Kept> {
        Some(Box::new(Descriptor::take()?))
    }

    fn open(&self) -> Opening<'_> {
        Box::pin(async {
            let hold: Kept = Box::new(self.database.acquire_forwarded().await.ok()?);
            let stop = self.database.server.lock().as_ref()?.1.child_token();
            Some((hold, stop))
        })
    }
}
