//! A start without data may be the first one, or follow the loss of a volume. The node founds a cluster only if it finds
//! no [predecessor](super::predecessors), or if `cluster.new_cluster` says so (ADR 474).

use std::sync::Arc;
use std::time::Duration;

use tidegate_control::roles::RoleKeeper;
use tidegate_engine::store::has_database;
use tidegate_node::config::{Config, Mode, RoleSetting};
use tidegate_node::status::StatusSender;
use tokio::task::spawn_blocking;

use super::{Error, Node, predecessors};

/// A backup destination that cannot be read is tried again after this time, for as long as the node runs.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
const NEW_START: &str = "To begin with an empty database instead, start it once with --new-cluster";

impl Node {
    /// Refuses the start of a lone node before its database is created, so that a restore can use the directory.
    pub(super) async fn check_lone_start(&self) -> Result<(), Error> {
        let (config, cluster) = (&self.config, &self.config.cluster);
        let is_lone = cluster.mode == Mode::Static
            && cluster.role == RoleSetting::Primary
            && cluster.peers.is_empty()
            && cluster.primary.is_none();
        if !is_lone || config.new_cluster || has_database(&config.node.data_dir) {
            return Ok(());
        }
        check(Arc::new(config.clone()), &self.status).await
    }

    /// Answers the keeper whenever it is about to found a cluster.
    pub(super) fn guard_founding(&self, keeper: &mut RoleKeeper) {
        if self.config.new_cluster {
            return tracing::warn!(
                "cluster.new_cluster is set, so a lost database would be replaced by an empty one: remove it once the \
                 cluster has started"
            );
        }
        let mut inquiries = keeper.ask_before_founding();
        let (config, status) = (Arc::new(self.config.clone()), self.status.clone());
        let answering = async move {
            while let Some(inquiry) = inquiries.recv().await {
                inquiry.send(check(config.clone(), &status).await).ok();
            }
        };
        let stopping = self.tasks.stopping();
        self.tasks.spawn_short(async move {
            stopping.run_until_cancelled(answering).await;
        });
    }
}

/// Fails if there was an earlier cluster. It waits while the archive cannot tell.
async fn check(config: Arc<Config>, status: &StatusSender) -> Result<(), Error> {
    let mut told = String::new();
    loop {
        let asked = config.clone();
        let found = spawn_blocking(move || predecessors::find(&asked)).await;
        let error = match found.map_err(|error| Error::Task("founding", error.to_string()))? {
            Ok(None) => return Ok(()),
            Ok(Some(evidence)) => return Err(refusal(&config, &evidence)),
            Err(error) => error,
        };
        let why = format!(
            "this node is empty, and waits until it can read backup.to, which may hold its data: {error}. {NEW_START}"
        );
        if why != told {
            tracing::warn!("{why}");
        }
        status.send_modify(|status| status.detail.clone_from(&why));
        told = why;
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

fn refusal(config: &Config, evidence: &str) -> Error {
    let restore = match config.cluster.mode {
        Mode::Static => "run `tidegate restore` into an empty data directory",
        Mode::Managed => {
            "stop all members, empty their data directories, and run `tidegate restore` into one of them"
        }
    };
    Error::Unsupported(format!(
        "this node has no data, but {evidence}. It does not serve an empty database in its place: put the files of \
         {} back, or {restore}. {NEW_START}",
        config.node.data_dir.display()
    ))
}
