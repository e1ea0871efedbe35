//! This node's copy of any database, as far as a scrub needs it.

use std::path::PathBuf;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tidegate_databases::files::Files;
use tidegate_databases::{DEFAULT, Databases, Id};
use tidegate_engine::Engine;
use tidegate_engine::damage::{Scrub, Scrubbed};
use tidegate_node::blocking::blocking;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum LocalCopy {
    Default,
    /// A named database, or their catalog.
    Named(Id),
}

/// Stops a scrub whose future is dropped.
struct Stopper(Arc<Scrub>);

impl Drop for Stopper {
    fn drop(&mut self) {
        self.0.stop();
    }
}

impl LocalCopy {
    pub(super) fn all(node: &Databases) -> Vec<Self> {
        let named = node.live_ids().into_iter().map(Self::Named);
        [Self::Default].into_iter().chain(named).collect()
    }

    pub(crate) fn label(self, node: &Databases) -> String {
        match self {
            Self::Default => DEFAULT.to_owned(),
            Self::Named(id) => node.label(id),
        }
    }

    pub(super) fn dir(self, node: &Databases) -> PathBuf {
        let data_dir = &node.parts().config.node.data_dir;
        match self {
            Self::Default => data_dir.clone(),
            Self::Named(id) => Files::of(data_dir).dir(id),
        }
    }

    /// Opens the copy if it is closed, and runs blocking work on its engine.
    pub(crate) async fn with<T: Send + 'static>(
        self,
        node: &Databases,
        work: impl FnOnce(&Engine) -> tidegate_engine::Result<T> + Send + 'static,
    ) -> Result<T, String> {
        let (engine, _hold) = match self {
            Self::Default => (node.parts().frontend.engine.get(), None),
            Self::Named(id) => {
                let database = node.local_copy(id);
                let hold = database.open().await.map_err(|why| why.message)?;
                (database.frontend.engine.get(), Some((hold, database)))
            }
        };
        let engine = engine.ok_or("the node is starting, receiving a snapshot, or a witness")?;
        let done = blocking(move || work(&engine)).await;
        done.map_err(|error| error.to_string())
    }

    pub(crate) async fn scrub(
        self,
        node: &Databases,
        scrub: Arc<Scrub>,
    ) -> Result<Scrubbed, String> {
        let _stopper = Stopper(scrub.clone());
        self.with(node, move |engine| engine.scrub(&scrub)).await
    }
}
